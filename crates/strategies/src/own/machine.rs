//! Uses a lock library as an ordinary program would: one call at a time, without timeouts or retries. The lock is
//! trusted until its deadline, or until the adapter reports it lost.

use domain::event::{CommandName, Why};
use domain::ids::{At, AttemptId, CommandId, Endpoint, LockName, Token};
use domain::machine::Outcome;
use domain::setup::Setup;
use domain::strategy::StrategyInfo;
use domain::strategy::own::protocol::{self, AdapterReply};
use domain::strategy::own::{INFO, SESSION};

use crate::contract::{CommandLanguage, Input, Op, Output, Param, Reply, Session, SessionSpec, Strategy, WireCommand};
use crate::critical_section::{AttemptEnd, CriticalSection, HeldLock, end_after_answer};
use crate::epochs::{EPOCHS, EpochStatement, EpochTables};

const ADAPTER: Session = Session(SESSION);

#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub enum OwnCommand {
    Acquire { lock: LockName, lease_ms: u64, wait_ms: u64, renew: bool },
    Renew { lock: LockName, lease_ms: u64 },
    Release { lock: LockName },
    Publish(EpochStatement),
}

impl Op for OwnCommand {
    type Store = EpochTables;

    fn wire(&self) -> WireCommand {
        let int = |ms: &u64| Param::Int(ms.cast_signed());
        let (name, text, lock, mut params) = match self {
            OwnCommand::Acquire { lock, lease_ms, wait_ms, renew } => {
                (CommandName::Acquire, protocol::ACQUIRE, lock, vec![int(lease_ms), int(wait_ms), Param::Bool(*renew)])
            }
            OwnCommand::Renew { lock, lease_ms } => (CommandName::Renew, protocol::RENEW, lock, vec![int(lease_ms)]),
            OwnCommand::Release { lock } => (CommandName::Release, protocol::RELEASE, lock, Vec::new()),
            OwnCommand::Publish(statement) => return statement.wire(),
        };
        params.insert(0, Param::Text(lock.clone()));
        WireCommand { name, language: CommandLanguage::Adapter, text, params }
    }

    fn apply(&self, tables: &mut EpochTables, _: At) -> Reply {
        match self {
            OwnCommand::Publish(statement) => statement.apply(tables),
            // The model cannot simulate a user's adapter, so the reply is unknown.
            _ => Reply::Unknown,
        }
    }
}

#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub struct OwnLockMachine {
    stores: &'static [Endpoint],
    lease_ms: u64,
    wait_ms: u64,
    store_timeout_ms: u64,
    renew: bool,
    is_stubborn: bool,
    publishes_fence: bool,
    last_command: CommandId,
    attempt: Option<OwnAttempt>,
}

#[derive(Clone, Debug, PartialEq, Eq, Hash)]
struct OwnAttempt {
    id: AttemptId,
    lock: LockName,
    phase: Phase,
    grant: HeldLock,
    /// The name of the request in flight, such as `acquire`.
    pending: Option<CommandName>,
    /// The duration of the granted lease, which can differ from the requested duration.
    lease_ms: u64,
    renew_at: Option<At>,
    end: Option<AttemptEnd>,
}

#[derive(Clone, Debug, PartialEq, Eq, Hash)]
enum Phase {
    Acquiring,
    Publishing,
    Inside(CriticalSection),
    Releasing,
    /// No more requests need to be sent to the adapter. The attempt finishes as soon as its outcome is known.
    Settling,
}

type Outputs = Vec<Output<OwnCommand>>;

impl Strategy for OwnLockMachine {
    type Op = OwnCommand;

    fn info() -> &'static StrategyInfo {
        &INFO
    }

    fn new(setup: &Setup, _: Option<&'static str>, _: &str) -> Self {
        OwnLockMachine {
            stores: setup.profile(&setup.strategy).cloned().unwrap_or_default().info().uses,
            lease_ms: setup.lease_ms,
            wait_ms: setup.acquire_timeout_ms,
            store_timeout_ms: setup.store_timeout_ms,
            renew: setup.renew,
            is_stubborn: setup.handler.is_stubborn(),
            publishes_fence: setup.needs_epochs(),
            last_command: CommandId(0),
            attempt: None,
        }
    }

    fn sessions(&self) -> Vec<SessionSpec> {
        let epochs = self.publishes_fence.then(EpochStatement::session);
        [SessionSpec::new(ADAPTER, self.stores[0], Vec::new())].into_iter().chain(epochs).collect()
    }

    fn on(&mut self, now: At, input: Input) -> Outputs {
        let mut out = Vec::new();
        self.attempt = match (self.attempt.take(), input) {
            (None, Input::Due { attempt, lock, token, .. }) => Some(self.begin_attempt(attempt, lock, token, &mut out)),
            (current, Input::Due { attempt, .. }) => {
                out.push(Output::Finish { attempt, outcome: Outcome::Skipped, why: Why::AnotherAttempt });
                current
            }
            (Some(mut attempt), input) if input.attempt().is_none_or(|id| *id == attempt.id) => {
                self.handle_input(&mut attempt, now, &input, &mut out);
                self.send_next_request(attempt, now, &mut out)
            }
            (current, _) => current,
        };
        out
    }

    fn state(&self) -> &'static str {
        match self.attempt.as_ref().map(|attempt| &attempt.phase) {
            None => "idle",
            Some(Phase::Acquiring) => "acquiring",
            Some(Phase::Publishing) => "publishing",
            Some(Phase::Inside(section)) => section.state(),
            Some(Phase::Releasing) => "releasing",
            Some(Phase::Settling) => "settling",
        }
    }

    fn next_timer(&self) -> Option<At> {
        let attempt = self.attempt.as_ref()?;
        let Phase::Inside(section) = &attempt.phase else { return None };
        section.next_timer().into_iter().chain(attempt.renew_at.filter(|_| section.needs_grant())).min()
    }
}

impl OwnLockMachine {
    fn begin_attempt(&mut self, id: AttemptId, lock: LockName, token: Token, out: &mut Outputs) -> OwnAttempt {
        let OwnLockMachine { lease_ms, wait_ms, renew, .. } = *self;
        let grant = HeldLock { token: Some(token), epoch: None, not_after: None, nodes: self.stores.to_vec() };
        let request = OwnCommand::Acquire { lock: lock.clone(), lease_ms, wait_ms, renew };
        let mut attempt =
            OwnAttempt { id, lock, phase: Phase::Acquiring, grant, pending: None, lease_ms, renew_at: None, end: None };
        self.send(&mut attempt, request, out);
        attempt
    }

    fn handle_input(&mut self, attempt: &mut OwnAttempt, now: At, input: &Input, out: &mut Outputs) {
        match (&mut attempt.phase, input) {
            (_, Input::Reply { command, sent, reply }) if *command == self.last_command => match attempt.pending.take()
            {
                Some(CommandName::Acquire) => self.on_acquire_reply(attempt, now, reply, out),
                Some(CommandName::Publish) => self.on_publish_reply(attempt, reply, out),
                Some(CommandName::Renew) => attempt.on_renew_reply(*sent, reply, out),
                // A release that was never sent is tried again. Any other reply completes the release.
                Some(_) if *reply != Reply::NotSent => attempt.phase = Phase::Settling,
                _ => {}
            },
            (Phase::Inside(section), Input::SessionLost { session: ADAPTER }) => section.lock_lost(out),
            (Phase::Inside(section), _) => section.on(now, input, out),
            (Phase::Publishing, Input::SessionLost { session: ADAPTER }) => {
                attempt.end = Some((Outcome::Skipped, Why::LockLost))
            }
            (Phase::Acquiring | Phase::Publishing, Input::Cancel { .. } | Input::Shutdown) => {
                attempt.end = Some((Outcome::Skipped, Why::Cancelled))
            }
            (Phase::Releasing | Phase::Settling, Input::EffectAnswered { answer, .. }) => {
                attempt.end = Some(end_after_answer(answer))
            }
            _ => {}
        }
    }

    /// Sends the next request if one is due. Returns `None` if the attempt has finished.
    fn send_next_request(&mut self, mut attempt: OwnAttempt, now: At, out: &mut Outputs) -> Option<OwnAttempt> {
        if let Phase::Inside(section) = &attempt.phase
            && let Some(end) = section.exit()
        {
            (attempt.phase, attempt.end) = (Phase::Releasing, end);
        }
        let lock = attempt.lock.clone();
        match (&attempt.phase, attempt.end) {
            (Phase::Inside(section), _) if section.needs_grant() && attempt.renew_at.is_some_and(|at| at <= now) => {
                attempt.renew_at = None;
                self.send(&mut attempt, OwnCommand::Renew { lock, lease_ms: self.lease_ms }, out);
            }
            (Phase::Releasing, _) if attempt.pending.is_none() => {
                self.send(&mut attempt, OwnCommand::Release { lock }, out)
            }
            (Phase::Settling, Some((outcome, why))) => {
                out.push(Output::Finish { attempt: attempt.id, outcome, why });
                return None;
            }
            _ => {}
        }
        Some(attempt)
    }

    fn on_acquire_reply(&mut self, attempt: &mut OwnAttempt, now: At, reply: &Reply, out: &mut Outputs) {
        let (answer, valid_until) = parse_adapter_reply("acquire", reply);
        if answer.success != Some(true) {
            attempt.end.get_or_insert((Outcome::Skipped, if answer.is_error { Why::AdapterError } else { Why::Busy }));
            attempt.phase = Phase::Settling;
            return;
        }
        (attempt.grant.epoch, attempt.grant.not_after) = (answer.fence, valid_until);
        if valid_until.is_some_and(|deadline| deadline <= now) {
            // The grant has already expired, so skip the attempt without emitting `Enter`. Otherwise the judge would
            // take this grant for a newer one than the current holder's.
            attempt.end.get_or_insert((Outcome::Skipped, Why::ExpiredBeforeEntering));
        }
        attempt.lease_ms = answer.lease_ms.unwrap_or(self.lease_ms);
        attempt.renew_at = (self.renew && !answer.renews).then(|| attempt.next_renewal(now));
        match answer.fence.filter(|_| self.publishes_fence && attempt.end.is_none()) {
            Some(epoch) => {
                attempt.phase = Phase::Publishing;
                let statement = EpochStatement::Publish { lock: attempt.lock.clone(), epoch };
                self.send(attempt, OwnCommand::Publish(statement), out);
            }
            None => self.enter(attempt, out),
        }
    }

    /// Handles the reply to `publish`. The replica enters even if its fencing token is outdated, because rejecting old
    /// tokens is the guard's job.
    fn on_publish_reply(&self, attempt: &mut OwnAttempt, reply: &Reply, out: &mut Outputs) {
        if !matches!(reply, Reply::Rows { .. }) {
            out.push(Output::Discard { session: EPOCHS });
            attempt.end.get_or_insert((Outcome::Skipped, Why::FenceNotPublished));
        }
        self.enter(attempt, out);
    }

    fn enter(&self, attempt: &mut OwnAttempt, out: &mut Outputs) {
        attempt.phase = match attempt.end {
            Some(_) => Phase::Releasing,
            None => {
                Phase::Inside(CriticalSection::enter(attempt.id.clone(), attempt.grant.clone(), self.is_stubborn, out))
            }
        };
    }

    fn send(&mut self, attempt: &mut OwnAttempt, op: OwnCommand, out: &mut Outputs) {
        // Requests to the adapter never time out. Their `timeout_ms` is only logged, to show how long the lock library
        // may wait.
        let (to, session, timeout_ms) = match op {
            OwnCommand::Publish(_) => (Endpoint::Postgres, EPOCHS, self.store_timeout_ms),
            OwnCommand::Acquire { wait_ms, .. } => (self.stores[0], ADAPTER, wait_ms),
            _ => (self.stores[0], ADAPTER, 0),
        };
        self.last_command.0 += 1;
        attempt.pending = Some(op.wire().name);
        out.push(Output::Send {
            command: self.last_command,
            attempt: Some(attempt.id.clone()),
            to,
            session,
            op,
            timeout_ms,
            retry: false,
        });
    }
}

impl OwnAttempt {
    fn next_renewal(&self, after: At) -> At {
        const SHORTEST_INTERVAL_MS: u64 = 10;
        after.plus((self.lease_ms / 3).max(SHORTEST_INTERVAL_MS))
    }

    fn on_renew_reply(&mut self, sent: At, reply: &Reply, out: &mut Outputs) {
        let (answer, valid_until) = parse_adapter_reply("renew", reply);
        self.renew_at = (!answer.is_unsupported && answer.success != Some(false)).then(|| self.next_renewal(sent));
        let Phase::Inside(section) = &mut self.phase else { return };
        match answer.success {
            Some(true) if self.grant.not_after.is_some() => {
                section.extend(valid_until.unwrap_or(sent.plus(self.lease_ms)), out)
            }
            Some(false) => section.lock_lost(out),
            _ => {}
        }
    }
}

fn parse_adapter_reply(op: &str, reply: &Reply) -> (AdapterReply, Option<At>) {
    match reply {
        Reply::Adapter { line, valid_until } => (AdapterReply::parse(op, line).unwrap_or_default(), *valid_until),
        _ => Default::default(),
    }
}
