//! The state machine of `pg-row-lock` once the lock is held: enter, work, send the effect, end the transaction. The
//! module `acquisition` handles the earlier steps.
//!
//! If the effect goes to the Postgres table `ledger`, it is written in the lock's own transaction, and counts only once
//! Postgres confirms the commit.

use domain::event::Why;
use domain::ids::{At, AttemptId, CommandId, Endpoint, LockName, SinkName, Token};
use domain::machine::Outcome;
use domain::setup::Setup;
use domain::strategy::StrategyInfo;
use domain::strategy::pg_row_lock::sql::{
    ACQUIRE, ACQUIRE_WAITING, BEGIN, BEGIN_REPEATABLE, COMMIT, CONFIRM, ENSURE, ROLLBACK,
};
use domain::strategy::pg_row_lock::{INFO, NO_BOUND, NO_ROW, REPEATABLE_READ};

use super::acquisition::AcquireStep;
use super::statements::{RowLockAction, RowLockStatement};
use crate::contract::{EffectAnswer, Input, Output, Reply, Session, SessionSpec, Strategy};
use crate::critical_section::{AttemptEnd, CriticalSection, HeldLock, end_after_answer};
use crate::epochs::{EPOCHS, EpochStatement};
use crate::lease::LeaseSettings;

/// The session of the lock's transaction.
pub(super) const SESSION: Session = Session("lock");

#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub struct PgRowLock {
    pub(super) settings: LeaseSettings,
    pub(super) variant: Option<&'static str>,
    pub(super) needs_epochs: bool,
    /// The connection on which to write the effect, if it belongs in the lock's transaction. Otherwise `None`.
    effect_session: Option<Session>,
    host: String,
    last_command_id: u32,
    pub(super) row_exists: bool,
    /// Whether an error has ended the loop that handles slots. This happens only in the variant `unhandled-error`.
    pub(super) has_loop_ended: bool,
    attempt: Option<RowLockAttempt>,
}

#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub(super) enum Phase {
    Acquiring(AcquireStep),
    Inside(CriticalSection),
    /// The transaction is being committed or rolled back.
    Releasing {
        command: CommandId,
        end: Option<AttemptEnd>,
        /// Whether the transaction contains the effect. The commit then decides whether the effect counts.
        commits_effect: bool,
    },
    /// Waiting to learn whether the effect was accepted, which determines the attempt's outcome.
    Settling {
        /// Whether the transaction is still open. If so, it is committed only if the effect is accepted.
        is_transaction_open: bool,
    },
}

#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub(super) struct RowLockAttempt {
    pub id: AttemptId,
    pub lock: LockName,
    pub token: Token,
    pub jitter: u16,
    pub tries: u16,
    /// The attempt does not try again after this time.
    pub give_up_at: At,
    pub epoch: Option<u64>,
    /// When the session's latest statement was sent. Postgres' idle timer cannot have started earlier.
    pub last_statement_at: At,
    pub is_cancelled: bool,
    /// Whether the connection was lost after `BEGIN`, which aborts the transaction.
    pub has_lost_session: bool,
    pub answer: Option<EffectAnswer>,
    pub phase: Phase,
}

pub(super) type Outputs = Vec<Output<RowLockStatement>>;

impl Strategy for PgRowLock {
    type Op = RowLockStatement;

    fn info() -> &'static StrategyInfo {
        &INFO
    }

    fn new(setup: &Setup, variant: Option<&'static str>, host: &str) -> Self {
        PgRowLock {
            settings: LeaseSettings::of(setup),
            variant,
            needs_epochs: setup.needs_epochs(),
            effect_session: (setup.sink == SinkName::Ledger).then_some(SESSION),
            host: host.to_owned(),
            last_command_id: 0,
            row_exists: variant == Some(NO_ROW),
            has_loop_ended: false,
            attempt: None,
        }
    }

    fn sessions(&self) -> Vec<SessionSpec> {
        let begin = if self.is_variant(REPEATABLE_READ) { BEGIN_REPEATABLE } else { BEGIN };
        let acquire = if self.blocks_on_locked_row() { ACQUIRE_WAITING } else { ACQUIRE };
        let lock =
            SessionSpec::new(SESSION, Endpoint::Postgres, vec![ENSURE, begin, acquire, CONFIRM, COMMIT, ROLLBACK]);
        let mut sessions = vec![SessionSpec { settings: self.session_settings(), ..lock }];
        if self.needs_epochs {
            sessions.push(EpochStatement::session());
        }
        sessions
    }

    fn on(&mut self, now: At, input: Input) -> Outputs {
        let mut out = Vec::new();
        match (self.attempt.take(), input) {
            (None, Input::Due { attempt, .. }) if self.has_loop_ended => {
                out.push(Output::Finish { attempt, outcome: Outcome::Skipped, why: Why::LoopEnded });
            }
            (None, Input::Due { attempt, lock, token, jitter, .. }) => {
                let mut attempt = RowLockAttempt {
                    id: attempt,
                    lock,
                    token,
                    jitter,
                    tries: 0,
                    give_up_at: now.plus(self.settings.acquire_timeout_ms),
                    epoch: None,
                    last_statement_at: now,
                    is_cancelled: false,
                    has_lost_session: false,
                    answer: None,
                    phase: Phase::Acquiring(AcquireStep::Waiting(now)),
                };
                self.begin_acquisition(&mut attempt, false, &mut out);
                self.attempt = Some(attempt);
            }
            (Some(current), Input::Due { attempt, .. }) => {
                out.push(Output::Finish { attempt, outcome: Outcome::Skipped, why: Why::AnotherAttempt });
                self.attempt = Some(current);
            }
            (Some(mut attempt), input) if input.attempt().is_none_or(|id| *id == attempt.id) => {
                match self.on_attempt(&mut attempt, now, &input, &mut out) {
                    Some((outcome, why)) => out.push(Output::Finish { attempt: attempt.id, outcome, why }),
                    None => self.attempt = Some(attempt),
                }
            }
            (attempt, _) => self.attempt = attempt,
        }
        out
    }

    fn state(&self) -> &'static str {
        match self.attempt.as_ref().map(|attempt| &attempt.phase) {
            None => "idle",
            Some(Phase::Acquiring(step)) => step.into(),
            Some(Phase::Inside(section)) => section.state(),
            Some(Phase::Releasing { .. }) => "releasing",
            Some(Phase::Settling { .. }) => "settling",
        }
    }

    fn next_timer(&self) -> Option<At> {
        match &self.attempt.as_ref()?.phase {
            Phase::Acquiring(AcquireStep::Waiting(until)) => Some(*until),
            Phase::Inside(section) => section.next_timer(),
            Phase::Acquiring(_) | Phase::Releasing { .. } | Phase::Settling { .. } => None,
        }
    }
}

impl PgRowLock {
    pub(super) fn is_variant(&self, variant: &str) -> bool {
        self.variant == Some(variant)
    }

    /// Whether `FOR UPDATE` should block on a locked row instead of failing immediately.
    pub(super) fn blocks_on_locked_row(&self) -> bool {
        self.settings.acquire_timeout_ms > 0
    }

    /// Returns the transaction's idle timeout, or `None` if there is no timeout.
    pub(super) fn idle_limit_ms(&self) -> Option<u64> {
        (!self.is_variant(NO_BOUND)).then(|| domain::strategy::pg_row_lock::idle_limit_ms(self.settings.lease_ms))
    }

    /// Returns when the replica stops trusting the lock. The replica measures the idle timeout from the start of its
    /// last statement. This is safe, because Postgres measures from the statement's end.
    fn deadline(&self, attempt: &RowLockAttempt) -> Option<At> {
        self.idle_limit_ms()
            .map(|idle_limit_ms| attempt.last_statement_at.plus(idle_limit_ms).minus(self.settings.margin_ms))
    }

    fn session_settings(&self) -> Vec<(&'static str, String)> {
        let wait_ms = self.settings.acquire_timeout_ms;
        let mut settings = vec![
            ("lock_timeout", format!("{wait_ms}ms")),
            ("statement_timeout", format!("{}ms", wait_ms.saturating_add(30_000))),
        ];
        match self.idle_limit_ms() {
            Some(idle_limit_ms) => {
                let seconds = idle_limit_ms.div_ceil(1000);
                settings.push(("idle_in_transaction_session_timeout", format!("{idle_limit_ms}ms")));
                settings.push(("tcp_keepalives_idle", seconds.to_string()));
                settings.push(("tcp_keepalives_interval", "1".to_owned()));
                settings.push(("tcp_keepalives_count", "3".to_owned()));
                settings.push(("tcp_user_timeout", format!("{idle_limit_ms}ms")));
            }
            None => settings.push(("idle_in_transaction_session_timeout", "0".to_owned())),
        }
        settings
    }

    /// Handle an input of the current attempt. Returns the attempt's outcome if it has ended.
    fn on_attempt(
        &mut self,
        attempt: &mut RowLockAttempt,
        now: At,
        input: &Input,
        out: &mut Outputs,
    ) -> Option<AttemptEnd> {
        match input {
            Input::SessionLost { session } => attempt.has_lost_session |= *session == SESSION,
            Input::EffectAnswered { answer, .. } => {
                attempt.answer = Some(answer.clone());
                let is_in_transaction = self.effect_session.is_some();
                if *answer == EffectAnswer::Unknown && is_in_transaction && !attempt.has_lost_session {
                    // The effect may or may not have been written. Close the connection, which rolls back the
                    // transaction in either case.
                    out.push(Output::Discard { session: SESSION });
                    attempt.has_lost_session = true;
                }
            }
            _ => {}
        }
        match (&mut attempt.phase, input) {
            (Phase::Acquiring(_), _) => self.on_acquiring(attempt, now, input, out),
            (Phase::Inside(section), _) => {
                match input {
                    Input::SessionLost { .. } if attempt.has_lost_session => section.session_lost(out),
                    _ => section.on(now, input, out),
                }
                let end = section.exit()?;
                self.end_transaction(attempt, end, out)
            }
            (Phase::Releasing { command, end, commits_effect }, Input::Reply { command: answered, reply, .. })
                if command == answered =>
            {
                let (end, commits_effect) = (*end, *commits_effect);
                if *reply == Reply::Unknown {
                    // Closing the connection undoes what was not committed, and unlocks the row.
                    out.push(Output::Discard { session: SESSION });
                }
                let end = match (commits_effect, reply) {
                    (true, Reply::Unknown) => Some((Outcome::Failed, Why::CommitUnanswered)),
                    (true, Reply::Rows { .. }) if !attempt.has_lost_session => end,
                    (true, _) => Some((Outcome::Failed, Why::NotCommitted)),
                    (false, _) => end.or_else(|| attempt.answer.as_ref().map(end_after_answer)),
                };
                if end.is_none() {
                    attempt.phase = Phase::Settling { is_transaction_open: false };
                }
                end
            }
            (Phase::Settling { is_transaction_open }, Input::EffectAnswered { answer, .. }) => {
                let end = Some(end_after_answer(answer));
                if *is_transaction_open { self.end_transaction(attempt, end, out) } else { end }
            }
            _ => None,
        }
    }

    /// The lock is granted: enter the critical section. If the attempt was cancelled or the grant came too late, roll
    /// back instead.
    pub(super) fn enter(&mut self, attempt: &mut RowLockAttempt, now: At, out: &mut Outputs) -> Option<AttemptEnd> {
        let deadline = self.deadline(attempt);
        if attempt.is_cancelled {
            return self.roll_back(attempt, Some((Outcome::Skipped, Why::Cancelled)), Why::Unstated, out);
        }
        if deadline.is_some_and(|deadline| now >= deadline) {
            return self.roll_back(attempt, Some((Outcome::Skipped, Why::GrantedTooLate)), Why::Unstated, out);
        }
        let grant = HeldLock {
            token: Some(attempt.token.clone()),
            epoch: attempt.epoch,
            not_after: deadline,
            nodes: vec![Endpoint::Postgres],
        };
        let section = CriticalSection::enter(attempt.id.clone(), grant, self.settings.stubborn, out);
        attempt.phase = Phase::Inside(section.in_transaction(self.effect_session));
        None
    }

    /// Commits or rolls back after the critical section. Sends nothing if the connection is lost, or if an effect
    /// inside the transaction still awaits its reply.
    fn end_transaction(
        &mut self,
        attempt: &mut RowLockAttempt,
        end: Option<AttemptEnd>,
        out: &mut Outputs,
    ) -> Option<AttemptEnd> {
        let end = end.or_else(|| attempt.answer.as_ref().map(end_after_answer));
        let is_accepted = attempt.answer == Some(EffectAnswer::Accepted);
        let is_in_transaction = self.effect_session.is_some();
        if is_in_transaction && end.is_none() {
            attempt.phase = Phase::Settling { is_transaction_open: true };
            return None;
        }
        let commits_effect = is_in_transaction && is_accepted;
        if attempt.has_lost_session {
            let end = if commits_effect { Some((Outcome::Failed, Why::NotCommitted)) } else { end };
            if end.is_none() {
                attempt.phase = Phase::Settling { is_transaction_open: false };
            }
            return end;
        }
        // An effect that a guard rejected must not be committed.
        let action = if !is_in_transaction || is_accepted { RowLockAction::Commit } else { RowLockAction::Undo };
        let command = self.send(attempt, action, out);
        attempt.phase = Phase::Releasing { command, end, commits_effect };
        None
    }

    /// Sends a statement. If it times out, the connection is closed and the statement is not resent. So the `retry`
    /// flag is set only when the whole acquisition is retried.
    pub(super) fn send(&mut self, attempt: &RowLockAttempt, action: RowLockAction, out: &mut Outputs) -> CommandId {
        self.last_command_id = self.last_command_id.wrapping_add(1);
        let command = CommandId(self.last_command_id);
        let wait_ms = match &action {
            RowLockAction::Acquire { .. } => self.settings.acquire_timeout_ms,
            _ => 0,
        };
        out.push(Output::Send {
            command,
            attempt: Some(attempt.id.clone()),
            to: Endpoint::Postgres,
            session: if matches!(action, RowLockAction::Epoch(_)) { EPOCHS } else { SESSION },
            op: RowLockStatement { lock: attempt.lock.clone(), host: self.host.clone(), action },
            timeout_ms: self.settings.timeout_ms.saturating_add(wait_ms),
            retry: attempt.tries > 0,
        });
        command
    }
}
