//! Lock acquisition for `pg-row-lock`. The replica generates an epoch (fencing token) if effects are fenced, and
//! creates the lock's row in a separate transaction. It then runs `BEGIN` and `SELECT ... FOR UPDATE`, and stores the
//! epoch as the lock's current one.
//!
//! If a statement fails, the transaction is rolled back. If a statement has no answer, its connection is closed.

use domain::event::Why;
use domain::ids::{At, CommandId};
use domain::machine::Outcome;
use domain::strategy::pg_row_lock::{NO_ROW, REPEATABLE_READ, UNHANDLED_ERROR};

use super::machine::{Outputs, PgRowLock, Phase, RowLockAttempt, SESSION};
use super::statements::RowLockAction;
use crate::contract::{Input, Output, Reply, Session};
use crate::critical_section::{AttemptEnd, SESSION_LOST};
use crate::epochs::{EPOCHS, EpochStatement, minted_epoch};

#[derive(Clone, Debug, PartialEq, Eq, Hash, strum::IntoStaticStr)]
#[strum(serialize_all = "lowercase")]
pub(super) enum AcquireStep {
    /// Waiting until this time to retry the acquisition.
    Waiting(At),
    Minting(CommandId),
    /// Creating the row if it is missing.
    Ensuring(CommandId),
    Beginning(CommandId),
    Acquiring(CommandId),
    Confirming(CommandId),
    Publishing(CommandId),
    #[strum(serialize = "rolling back")]
    RollingBack {
        command: CommandId,
        /// The attempt's outcome after the rollback, or `None` to retry the acquisition.
        end: Option<AttemptEnd>,
        /// The reason to report if no time is left for a retry.
        why: Why,
    },
}

impl AcquireStep {
    fn command(&self) -> Option<CommandId> {
        match self {
            AcquireStep::Waiting(_) => None,
            AcquireStep::Minting(command)
            | AcquireStep::Ensuring(command)
            | AcquireStep::Beginning(command)
            | AcquireStep::Acquiring(command)
            | AcquireStep::Confirming(command)
            | AcquireStep::Publishing(command)
            | AcquireStep::RollingBack { command, .. } => Some(*command),
        }
    }
}

const CANCELLED: AttemptEnd = (Outcome::Skipped, Why::Cancelled);
const LOST_BEFORE_ENTERING: AttemptEnd = (Outcome::Skipped, SESSION_LOST.1);

/// Maps the reply of a failed statement to the attempt's outcome. Returns `None` if the statement succeeded.
fn end_if_failed(reply: &Reply) -> Option<AttemptEnd> {
    match reply {
        Reply::Rows { .. } => None,
        Reply::Busy => Some((Outcome::Skipped, Why::Busy)),
        Reply::Refused { .. } => Some((Outcome::Skipped, Why::Refused)),
        Reply::NotSent => Some((Outcome::Skipped, Why::NotSent)),
        Reply::Unknown | Reply::Adapter { .. } | Reply::Redis(_) => Some((Outcome::Skipped, Why::NoAnswer)),
    }
}

impl PgRowLock {
    /// Starts acquiring the lock. First generates an epoch and creates the lock's row, if those steps are still needed.
    pub(super) fn begin_acquisition(&mut self, attempt: &mut RowLockAttempt, has_epoch: bool, out: &mut Outputs) {
        let next = if self.needs_epochs && !has_epoch {
            AcquireStep::Minting(self.send(attempt, RowLockAction::Epoch(EpochStatement::Mint), out))
        } else if !self.row_exists {
            AcquireStep::Ensuring(self.send(attempt, RowLockAction::Ensure, out))
        } else {
            attempt.has_lost_session = false;
            let begin = RowLockAction::Begin {
                repeatable: self.is_variant(REPEATABLE_READ),
                idle_limit_ms: self.idle_limit_ms(),
            };
            AcquireStep::Beginning(self.send(attempt, begin, out))
        };
        attempt.phase = Phase::Acquiring(next);
    }

    /// Handle an input while the lock is being acquired. Returns the attempt's outcome if it has ended.
    pub(super) fn on_acquiring(
        &mut self,
        attempt: &mut RowLockAttempt,
        now: At,
        input: &Input,
        out: &mut Outputs,
    ) -> Option<AttemptEnd> {
        let Phase::Acquiring(step) = &attempt.phase else { return None };
        match (step, input) {
            (AcquireStep::Waiting(_), Input::Cancel { .. } | Input::Shutdown) => return Some(CANCELLED),
            (AcquireStep::Waiting(until), Input::Timer) if now >= *until => {
                self.begin_acquisition(attempt, false, out);
            }
            (AcquireStep::Acquiring(_), Input::Cancel { .. } | Input::Shutdown) => {
                // The statement may be waiting in Postgres. Only closing the connection ends that wait.
                out.push(Output::Discard { session: SESSION });
                attempt.is_cancelled = true;
            }
            (_, Input::Cancel { .. } | Input::Shutdown) => attempt.is_cancelled = true,
            (_, Input::Reply { command, sent, reply }) if step.command() == Some(*command) => {
                return self.on_step_answered(attempt, now, *sent, reply, out);
            }
            _ => {}
        }
        None
    }

    fn on_step_answered(
        &mut self,
        attempt: &mut RowLockAttempt,
        now: At,
        sent: At,
        reply: &Reply,
        out: &mut Outputs,
    ) -> Option<AttemptEnd> {
        let Phase::Acquiring(step) = attempt.phase.clone() else { return None };
        if *reply == Reply::Unknown {
            let session = match step {
                AcquireStep::Minting(_) | AcquireStep::Publishing(_) => EPOCHS,
                _ => SESSION,
            };
            discard_session(session, attempt, out);
        }
        let cancelled = attempt.is_cancelled.then_some(CANCELLED);
        match step {
            AcquireStep::Waiting(_) => None,
            AcquireStep::Minting(_) => match minted_epoch(reply) {
                Some(epoch) if cancelled.is_none() => {
                    attempt.epoch = Some(epoch);
                    self.begin_acquisition(attempt, true, out);
                    None
                }
                _ => cancelled.or(end_if_failed(reply)).or(Some((Outcome::Skipped, Why::NoEpoch))),
            },
            AcquireStep::Ensuring(_) => {
                // `Busy` is not a failure here: it means that another replica has just created the row. At isolation
                // levels above READ COMMITTED, Postgres reports this as a serialization error (40001).
                let failure = end_if_failed(reply).filter(|_| *reply != Reply::Busy);
                self.row_exists = failure.is_none();
                let end = cancelled.or(failure);
                if end.is_none() {
                    self.begin_acquisition(attempt, true, out);
                }
                end
            }
            AcquireStep::Beginning(_) => match (end_if_failed(reply), cancelled) {
                (Some(end), cancelled) => cancelled.or(Some(end)),
                (None, Some(end)) => self.roll_back(attempt, Some(end), Why::Unstated, out),
                (None, None) => {
                    let command =
                        self.send(attempt, RowLockAction::Acquire { waits: self.blocks_on_locked_row() }, out);
                    attempt.phase = Phase::Acquiring(AcquireStep::Acquiring(command));
                    None
                }
            },
            // No rollback is needed, because cancelling the attempt closed the connection.
            AcquireStep::Acquiring(_) if attempt.is_cancelled => Some(CANCELLED),
            AcquireStep::Acquiring(_) if attempt.has_lost_session && *reply != Reply::Unknown => {
                Some(LOST_BEFORE_ENTERING)
            }
            AcquireStep::Acquiring(_) => self.on_lock_answered(attempt, now, sent, reply, out),
            AcquireStep::Confirming(_) | AcquireStep::Publishing(_) if attempt.has_lost_session => {
                cancelled.or(Some(LOST_BEFORE_ENTERING))
            }
            AcquireStep::Confirming(_) => match cancelled.or(end_if_failed(reply)) {
                Some(end) => self.roll_back(attempt, Some(end), Why::Unstated, out),
                None => {
                    attempt.last_statement_at = sent;
                    self.publish_or_enter(attempt, now, out)
                }
            },
            AcquireStep::Publishing(_) => match (reply, cancelled) {
                (_, Some(end)) => self.roll_back(attempt, Some(end), Why::Unstated, out),
                (Reply::Rows { affected: 0, .. }, None) => self.roll_back(attempt, None, Why::RowOvertaken, out),
                (Reply::Rows { .. }, None) => self.enter(attempt, now, out),
                (_, None) => {
                    self.roll_back(attempt, Some((Outcome::Skipped, Why::RowEpochNotPublished)), Why::Unstated, out)
                }
            },
            AcquireStep::RollingBack { end, why, .. } => {
                cancelled.or(end).or_else(|| self.retry_later(attempt, now, why))
            }
        }
    }

    fn on_lock_answered(
        &mut self,
        attempt: &mut RowLockAttempt,
        now: At,
        sent: At,
        reply: &Reply,
        out: &mut Outputs,
    ) -> Option<AttemptEnd> {
        match reply {
            Reply::Rows { affected: 0, .. } if !self.is_variant(NO_ROW) => {
                self.row_exists = false;
                self.roll_back(attempt, None, Why::NoRow, out)
            }
            Reply::Rows { .. } => {
                attempt.tries = 0;
                attempt.last_statement_at = sent;
                if now <= sent.plus(self.settings.timeout_ms) {
                    return self.publish_or_enter(attempt, now, out);
                }
                let command = self.send(attempt, RowLockAction::Confirm, out);
                attempt.phase = Phase::Acquiring(AcquireStep::Confirming(command));
                None
            }
            Reply::Busy if self.is_variant(UNHANDLED_ERROR) => {
                self.has_loop_ended = true;
                out.push(Output::Discard { session: SESSION });
                Some((Outcome::Skipped, Why::UnhandledError))
            }
            Reply::Busy => self.roll_back(attempt, None, Why::Busy, out),
            Reply::Unknown | Reply::Adapter { .. } => end_if_failed(reply),
            Reply::Refused { .. } | Reply::NotSent | Reply::Redis(_) => {
                self.roll_back(attempt, end_if_failed(reply), Why::Unstated, out)
            }
        }
    }

    /// If the attempt has an epoch, stores it as the lock's current one. Otherwise enters the critical section at once.
    fn publish_or_enter(&mut self, attempt: &mut RowLockAttempt, now: At, out: &mut Outputs) -> Option<AttemptEnd> {
        let Some(epoch) = attempt.epoch else { return self.enter(attempt, now, out) };
        let publish = EpochStatement::Publish { lock: attempt.lock.clone(), epoch };
        let command = self.send(attempt, RowLockAction::Epoch(publish), out);
        attempt.phase = Phase::Acquiring(AcquireStep::Publishing(command));
        None
    }

    /// Rolls back the transaction. The attempt then finishes with `end`, or retries if `end` is `None`. `why` is the
    /// reason to report if no time is left for a retry.
    pub(super) fn roll_back(
        &mut self,
        attempt: &mut RowLockAttempt,
        end: Option<AttemptEnd>,
        why: Why,
        out: &mut Outputs,
    ) -> Option<AttemptEnd> {
        let command = self.send(attempt, RowLockAction::Rollback, out);
        attempt.phase = Phase::Acquiring(AcquireStep::RollingBack { command, end, why });
        None
    }

    fn retry_later(&mut self, attempt: &mut RowLockAttempt, now: At, why: Why) -> Option<AttemptEnd> {
        let until = now.plus(self.settings.retry_delay_ms(attempt.tries, Some(attempt.jitter), false));
        if until > attempt.give_up_at {
            return Some((Outcome::Skipped, why));
        }
        attempt.tries = attempt.tries.wrapping_add(1);
        attempt.phase = Phase::Acquiring(AcquireStep::Waiting(until));
        None
    }
}

/// Close a connection after a timeout. This also ends the transaction that is open on it.
fn discard_session(session: Session, attempt: &mut RowLockAttempt, out: &mut Outputs) {
    attempt.has_lost_session |= session == SESSION;
    out.push(Output::Discard { session });
}
