//! The replica's own session on Postgres. It records the outcome of each attempt in the audit table and reads the
//! catalog. Strategies never wait for it, and failures are only logged.

use std::cell::Cell;
use std::rc::Rc;
use std::time::Duration;

use domain::catalog::READ_CATALOG;
use domain::event::{CommandName, Kind, Param, Reply, Schedule, StoreCommand};
use domain::ids::{AttemptId, CommandId, Endpoint, LockName, Slot};
use domain::machine::Outcome;
use domain::setup::Setup;
use tokio::sync::oneshot;
use tokio::time::Instant;

use super::context::ReplicaContext;
use super::process::Error;
use super::session::postgres::{PostgresCall, PostgresClient, PostgresSettings};
use super::session::{self, SessionHandle};
use crate::clock::now_us;

/// The name under which the event log lists this Postgres connection.
const SESSION: &str = "audit";
/// The first id for audit commands. It is large, so that these ids do not collide with those of strategy commands.
const FIRST_COMMAND_ID: u32 = 1_000_000_000;

const INSERT: &str = "insert into audit (attempt, schedule, fire_at, replica, epoch, outcome)\n\
                      values ($1::text, $2::text, $3::timestamptz, $4::text, $5::bigint, $6::text)";

/// The statement for a resent row. The first insert may have worked, although its answer was lost.
const INSERT_IF_MISSING: &str = "insert into audit (attempt, schedule, fire_at, replica, epoch, outcome)\n\
                            select $1::text, $2::text, $3::timestamptz, $4::text, $5::bigint, $6::text\n\
                            where not exists (select from audit where attempt = $1::text)";

#[derive(Clone)]
pub(super) struct AuditWriter {
    context: Rc<ReplicaContext>,
    session: SessionHandle<PostgresClient>,
    next_command_id: Rc<Cell<u32>>,
    timeout: Duration,
    /// Whether a row is sent once more if its connection was lost. In lockstep, the table must not depend on whether
    /// the replica had noticed the loss before it wrote.
    resends_lost_rows: bool,
}

#[derive(Debug, thiserror::Error)]
pub(super) enum CatalogReadError {
    #[error(transparent)]
    Json(serde_json::Error),
    #[error("the catalog of schedules has an unexpected format")]
    Format,
    #[error("{0:?}")]
    NoRows(Reply),
    #[error("the session ended")]
    SessionEnded,
}

impl AuditWriter {
    /// Opens the audit session. The returned receiver completes after the first successful connection.
    pub(super) fn open(
        context: &Rc<ReplicaContext>,
        setup: &Setup,
    ) -> Result<(AuditWriter, oneshot::Receiver<()>), Error> {
        let store_timeout = Duration::from_millis(setup.store_timeout_ms);
        let resends_lost_rows = setup.is_in_lockstep();
        let mut statements = vec![INSERT, READ_CATALOG];
        if resends_lost_rows {
            statements.push(INSERT_IF_MISSING);
        }
        let client = PostgresClient::new(context, SESSION, &PostgresSettings::default(), statements)
            .ok_or(Error::NoLink(Endpoint::Postgres))?;
        let spec = session::SessionConfig {
            endpoint: Endpoint::Postgres,
            name: SESSION.to_owned(),
            timeout: store_timeout,
            settings: Default::default(),
            on_lost: Box::new(|| {}),
        };
        let (session, opened) = SessionHandle::start(context.clone(), client, spec);
        // Use a generous timeout, because no strategy waits for this session.
        let timeout = session::long_timeout(setup, Duration::from_secs(2));
        let next_command_id = Rc::new(Cell::new(FIRST_COMMAND_ID));
        Ok((AuditWriter { context: context.clone(), session, next_command_id, timeout, resends_lost_rows }, opened))
    }

    /// Records the outcome of an attempt.
    pub(super) fn record(
        &self,
        attempt: &AttemptId,
        lock: &LockName,
        slot: &Slot,
        outcome: Outcome,
        epoch: Option<u64>,
    ) {
        let command = CommandId(self.next_command_id.replace(self.next_command_id.get() + 1));
        let params = vec![
            Param::Text(attempt.to_string()),
            Param::Text(slot.schedule.clone()),
            Param::Time(slot.fire_ms.saturating_mul(1000)),
            Param::Text(attempt.replica.clone()),
            epoch.map_or(Param::Null, |epoch| Param::Int(i64::try_from(epoch).unwrap_or(i64::MAX))),
            Param::Text(outcome.name().to_owned()),
        ];
        let sent_us = self.context.emit(Kind::Sent {
            attempt: Some(attempt.clone()),
            lock: lock.clone(),
            command: StoreCommand {
                command,
                name: CommandName::Audit.into(),
                to: Endpoint::Postgres,
                session: SESSION.to_owned(),
                text: INSERT.to_owned(),
                params: params.clone(),
                timeout_ms: u64::try_from(self.timeout.as_millis()).unwrap_or(u64::MAX),
                binding: None,
            },
        });
        let (context, attempt, lock) = (self.context.clone(), attempt.clone(), lock.clone());
        let log_answer = move |reply| {
            let took_us = now_us().saturating_sub(sent_us);
            context.emit(Kind::Answered {
                attempt: Some(attempt),
                lock,
                command,
                name: CommandName::Audit.into(),
                reply,
                took_us,
            });
        };
        let audit = self.clone();
        self.call(INSERT, params.clone(), move |reply| {
            if audit.resends_lost_rows && reply == Reply::Unknown {
                audit.call(INSERT_IF_MISSING, params, log_answer);
            } else {
                log_answer(reply);
            }
        });
    }

    /// Loads the schedules from Postgres. Fails if the reply is missing or malformed.
    pub(super) async fn catalog(&self) -> Result<Vec<Schedule>, CatalogReadError> {
        let (sender, receiver) = oneshot::channel();
        self.call(READ_CATALOG, Vec::new(), move |reply| drop(sender.send(reply)));
        match receiver.await {
            Ok(Reply::Rows { row, .. }) => match row.first() {
                Some(Param::Text(json)) => serde_json::from_str(json).map_err(CatalogReadError::Json),
                _ => Err(CatalogReadError::Format),
            },
            Ok(reply) => Err(CatalogReadError::NoRows(reply)),
            Err(_) => Err(CatalogReadError::SessionEnded),
        }
    }

    /// Waits until Postgres has answered all earlier records, or until they have timed out.
    pub(super) async fn flush(&self) {
        // The session sends its calls in order, so the end of any later call is proof enough.
        _ = self.catalog().await;
    }

    fn call(&self, text: &'static str, params: Vec<Param>, on_reply: impl FnOnce(Reply) + 'static) {
        let session = self.session.clone();
        self.session.call(PostgresCall { text, params }, Instant::now() + self.timeout, move |reply| {
            if reply == Reply::Unknown {
                session.discard();
            }
            on_reply(reply);
        });
    }
}
