//! Starts the driver for one schedule and opens its sessions.

use std::collections::{BTreeMap, VecDeque};
use std::rc::Rc;
use std::time::Duration;

use domain::ids::{At, Endpoint, LockName, SinkName, Slot};
use domain::setup::Setup;
use domain::strategy::pg_advisory::SHARED_SESSION;
use domain::strategy::{LockScope, SYNC_STANDBY, StrategyInfo};
use strategies::{SessionSpec, Strategy, Visitor};
use tokio::sync::{mpsc, oneshot};
use tokio::task::JoinHandle;

use super::{AnyStrategy, Driver, DriverMessage, Gates, Retries, StoreSession};
use crate::replica::audit::AuditWriter;
use crate::replica::context::ReplicaContext;
use crate::replica::effect::{LEDGER, Sink};
use crate::replica::process::Error;
use crate::replica::session::coordinator::CoordinatorClient;
use crate::replica::session::postgres::{PostgresClient, PostgresSettings};
use crate::replica::session::redis::RedisClient;
use crate::replica::session::{self, SessionHandle};

/// What a driver needs to start.
pub(in crate::replica) struct DriverSpec {
    pub(in crate::replica) context: Rc<ReplicaContext>,
    pub(in crate::replica) schedule: String,
    /// The set-up of the run, without the replica's own overrides.
    pub(in crate::replica) setup: Rc<Setup>,
    pub(in crate::replica) audit: AuditWriter,
}

/// How long a starting replica waits for a Redis node. One dead node out of five must not block the start.
const NODE_CONNECT_TIMEOUT: Duration = Duration::from_secs(2);

/// A session that is being opened for the first time.
pub(in crate::replica) struct OpeningSession {
    /// Notified when the session is open.
    pub(in crate::replica) opened: oneshot::Receiver<()>,
    /// Maximum time to wait for the session. `None` is no limit.
    pub(in crate::replica) timeout: Option<Duration>,
}

/// Handle of a running driver.
pub(in crate::replica) struct DriverHandle {
    messages: mpsc::UnboundedSender<DriverMessage>,
    /// Completes when the driver has ended.
    pub(in crate::replica) task: JoinHandle<()>,
    /// The driver's sessions, which are being opened.
    pub(in crate::replica) openings: Vec<OpeningSession>,
    scope: LockScope,
}

impl DriverHandle {
    /// Sends a message to the driver. Does nothing if the driver has ended.
    pub(in crate::replica) fn send(&self, message: DriverMessage) {
        let _ = self.messages.send(message);
    }

    /// The lock that an attempt at a slot competes for.
    pub(in crate::replica) fn lock_of(&self, slot: &Slot) -> LockName {
        self.scope.lock_of(slot)
    }
}

impl Visitor for DriverSpec {
    type Out = Result<DriverHandle, Error>;

    fn visit<S: Strategy>(self, variant: Option<&'static str>) -> Result<DriverHandle, Error> {
        let replica_setup = self.setup.of_replica(&self.context.name);
        let strategy = S::new(&replica_setup, variant, &self.setup.host_of(&self.context.name));
        self.start(Box::new(strategy), S::info(), variant, replica_setup)
    }
}

impl DriverSpec {
    /// `replica_setup` is the set-up with the replica's overrides.
    fn start(
        self,
        strategy: Box<dyn AnyStrategy>,
        info: &'static StrategyInfo,
        variant: Option<&'static str>,
        replica_setup: Setup,
    ) -> Result<DriverHandle, Error> {
        let DriverSpec { context, schedule, setup, audit } = self;
        let settings = PostgresSettings::for_replica(&setup, &context.name);
        let (messages, inbox) = mpsc::unbounded_channel();
        let timeout = Duration::from_millis(replica_setup.store_timeout_ms);
        let mut openings = Vec::new();
        let mut stores = BTreeMap::new();
        for SessionSpec { session, to, mut prepare, needs_all_keys, settings: mut from_strategy } in strategy.sessions()
        {
            if variant == Some(SYNC_STANDBY.name) {
                from_strategy.push(("synchronous_commit", "on".to_owned()));
            }
            let name = format!("{schedule}/{}", session.0);
            let lost_sender = messages.clone();
            let spec = session::SessionConfig {
                endpoint: to,
                name: name.clone(),
                timeout,
                settings: from_strategy.iter().map(|(name, value)| ((*name).to_owned(), value.clone())).collect(),
                on_lost: Box::new(move || drop(lost_sender.send(DriverMessage::SessionLost(session)))),
            };
            if let Some(lock) = replica_setup.strategy.own().filter(|_| domain::strategy::own::is_session(&name)) {
                let (adapter, opened) = session::adapter::AdapterSession::start(context.clone(), lock.to_owned(), spec);
                openings.push(OpeningSession { opened, timeout: None });
                stores.insert(session, StoreSession::Adapter(adapter));
                continue;
            }
            if matches!(to, Endpoint::Redis(_)) {
                let client = RedisClient::new(&context, to, &name, prepare, needs_all_keys).ok_or(Error::NoLink(to))?;
                let (store, opened) = SessionHandle::start(context.clone(), client, spec);
                openings.push(OpeningSession { opened, timeout: Some(NODE_CONNECT_TIMEOUT) });
                stores.insert(session, StoreSession::Redis(store));
                continue;
            }
            if to.is_coordinator() {
                let client = CoordinatorClient::new(&context, to, &name).ok_or(Error::NoLink(to))?;
                let (store, opened) = SessionHandle::start(context.clone(), client, spec);
                openings.push(OpeningSession { opened, timeout: Some(NODE_CONNECT_TIMEOUT) });
                stores.insert(session, StoreSession::Coordinator(store));
                continue;
            }
            if replica_setup.sink == SinkName::Ledger {
                // Prepare the ledger statement too, because the job's write may run in this session's transaction.
                prepare.push(LEDGER);
            }
            let settings =
                PostgresSettings { from_strategy, is_pooled: variant == Some(SHARED_SESSION), ..settings.clone() };
            let client = PostgresClient::new(&context, &name, &settings, prepare).ok_or(Error::NoLink(to))?;
            let (store, opened) = SessionHandle::start(context.clone(), client, spec);
            openings.push(OpeningSession { opened, timeout: None });
            stores.insert(session, StoreSession::Postgres(store));
        }
        let (sink, opened) = Sink::open(&context, &schedule, &replica_setup, &settings)?;
        openings.push(OpeningSession { opened, timeout: None });
        let driver = Driver {
            gates: Gates::new(replica_setup.gated.clone()),
            setup: replica_setup,
            strategy,
            info,
            stores,
            sink,
            audit,
            attempt: None,
            backlog: VecDeque::new(),
            retries: Retries::new(),
            turn: super::TurnState::NotNeeded,
            inputs: VecDeque::new(),
            blocking_attempt: None,
            last_timer_at: At(0),
            is_ending: false,
            has_sent_commands: false,
            messages: messages.clone(),
            inbox,
            context,
            schedule,
        };
        let task = tokio::task::spawn_local(driver.run());
        Ok(DriverHandle { messages, task, openings, scope: info.scope })
    }
}
