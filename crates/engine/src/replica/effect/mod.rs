//! Sends each side effect of a job to its sink, exactly once and exactly as logged. This module checks
//! nothing: the driver has decided that the effect may be sent, and the sink decides whether to accept it.

mod ledger;

use std::rc::Rc;
use std::time::Duration;

use domain::event::EffectAnswer;
use domain::guard::Guard;
use domain::ids::{AttemptId, Endpoint, LockName, SinkName, Slot, Token};
use domain::setup::Setup;
use tokio::sync::oneshot;
use tokio::time::Instant;

use super::context::ReplicaContext;
use super::process::Error;
use super::session::bank::BankClient;
use super::session::postgres::{PostgresCall, PostgresClient, PostgresSettings};
use super::session::{self, SessionHandle};
use crate::protocol::bank::{SETTLEMENTS_PATH, Settlement};
pub(super) use ledger::LEDGER;

/// The sessions that carry a job's side effects are named `<schedule>/bank` and `<schedule>/ledger`.
const BANK_SESSION: &str = "bank";
const LEDGER_SESSION: &str = "ledger";

pub(super) struct Effect {
    pub(super) attempt: AttemptId,
    pub(super) lock: LockName,
    pub(super) slot: Slot,
    pub(super) epoch: Option<u64>,
    pub(super) token: Option<Token>,
}

/// Sends one schedule's side effects to their sink: the bank or the ledger table.
pub(super) struct Sink {
    target: SinkSession,
    timeout: Duration,
}

enum SinkSession {
    Bank(SessionHandle<BankClient>),
    Ledger(SessionHandle<PostgresClient>, Vec<Guard>),
}

pub(super) enum SinkRequest {
    /// The JSON body for the bank.
    Bank(String),
    Ledger(PostgresCall),
}

impl SinkRequest {
    /// The request as shown in the event log.
    pub(super) fn text(&self) -> String {
        match self {
            SinkRequest::Bank(body) => format!("POST {SETTLEMENTS_PATH}\n{body}"),
            SinkRequest::Ledger(call) => ledger::text(call),
        }
    }
}

impl Sink {
    /// Opens a session to the configured sink. The returned receiver completes after the first successful connection.
    pub(super) fn open(
        context: &Rc<ReplicaContext>,
        schedule: &str,
        setup: &Setup,
        settings: &PostgresSettings,
    ) -> Result<(Sink, oneshot::Receiver<()>), Error> {
        let timeout = Duration::from_millis(setup.store_timeout_ms);
        let spec = |endpoint, name: &str| session::SessionConfig {
            endpoint,
            name: name.to_owned(),
            timeout,
            settings: Default::default(),
            on_lost: Box::new(|| {}),
        };
        let (target, opened) = match setup.sink {
            SinkName::Bank => {
                let name = format!("{schedule}/{BANK_SESSION}");
                let bank = BankClient::new(context, &name).ok_or(Error::NoLink(Endpoint::Bank))?;
                let (session, opened) = SessionHandle::start(context.clone(), bank, spec(Endpoint::Bank, &name));
                (SinkSession::Bank(session), opened)
            }
            SinkName::Ledger => {
                let name = format!("{schedule}/{LEDGER_SESSION}");
                let client = PostgresClient::new(context, &name, settings, vec![LEDGER])
                    .ok_or(Error::NoLink(Endpoint::Postgres))?;
                let (session, opened) = SessionHandle::start(context.clone(), client, spec(Endpoint::Postgres, &name));
                (SinkSession::Ledger(session, setup.guard.clone()), opened)
            }
        };
        // Effects get a much longer timeout than store commands, because a timeout leaves the effect's outcome unknown.
        Ok((Sink { target, timeout: session::long_timeout(setup, Duration::from_secs(5)) }, opened))
    }

    pub(super) fn request(&self, effect: Effect) -> SinkRequest {
        match &self.target {
            SinkSession::Bank(_) => {
                let Effect { attempt, lock, slot, epoch, token } = effect;
                let settlement = Settlement { attempt, lock, slot, epoch, token };
                // Cannot fail: a settlement holds only strings and numbers.
                SinkRequest::Bank(serde_json::to_string(&settlement).unwrap_or_default())
            }
            SinkSession::Ledger(_, guards) => SinkRequest::Ledger(ledger::call(&effect, guards)),
        }
    }

    /// Sends an effect to the sink. If `transaction` is given, a ledger effect runs in that session's open transaction.
    pub(super) fn send(
        &self,
        request: SinkRequest,
        transaction: Option<&SessionHandle<PostgresClient>>,
        on_answer: impl FnOnce(EffectAnswer) + 'static,
    ) {
        let deadline = Instant::now() + self.timeout;
        match (request, &self.target) {
            (SinkRequest::Bank(body), SinkSession::Bank(bank)) => {
                let session = bank.clone();
                bank.call(body, deadline, move |answer| {
                    // A late reply on this connection must not be taken for the reply to the next effect.
                    if answer == EffectAnswer::Unknown {
                        session.discard();
                    }
                    on_answer(answer);
                });
            }
            (SinkRequest::Ledger(call), SinkSession::Ledger(ledger_session, _)) => {
                let on_answer = move |reply| on_answer(ledger::answer(reply));
                match transaction {
                    Some(transaction) => transaction.call_on_same_connection(call, deadline, on_answer),
                    None => ledger_session.call(call, deadline, on_answer),
                }
            }
            (_, _) => on_answer(EffectAnswer::Unknown),
        }
    }
}
