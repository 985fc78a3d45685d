//! Passes the request of a `call` step to the adapter. The strategy takes no part in it.

use domain::action::Request;
use domain::event::{Kind, LoggedName, StoreCommand};
use domain::ids::{CommandId, Endpoint, LockName};
use domain::strategy::own;
use strategies::Session;

use super::{Driver, StoreSession};
use crate::clock::now_us;

impl Driver {
    pub(super) fn call_adapter(&self, request: Request, lock: LockName, command: CommandId) {
        let Some(StoreSession::Adapter(adapter)) = self.stores.get(&Session(own::SESSION)) else { return };
        let context = self.context.clone();
        let line = request.line(&lock);
        let name = LoggedName::from(request.name());
        let store = self.setup.info(&self.setup.strategy).and_then(|info| info.uses.first().copied());
        let sent_us = context.emit(Kind::Sent {
            attempt: None,
            lock: lock.clone(),
            command: StoreCommand {
                command,
                name: name.clone(),
                to: store.unwrap_or(Endpoint::Postgres),
                session: format!("{}/{}", self.schedule, own::SESSION),
                text: line.clone(),
                params: Vec::new(),
                timeout_ms: request.wait_ms(),
                binding: None,
            },
        });
        if request == Request::Cancel {
            return adapter.cancel();
        }
        adapter.call(request.name().as_str(), line, move |reply| {
            let took_us = now_us().saturating_sub(sent_us);
            context.emit(Kind::Answered { attempt: None, lock, command, name, reply, took_us });
        });
    }
}
