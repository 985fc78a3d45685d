//! What a puzzle's judge needs to know about the tick, and the endings that all puzzles share. Undo plays the other
//! moves again on a new tick, so only the latest tick counts.

use domain::event::{CommandName, Fault};
use domain::machine::Outcome;
use domain::outcome::{TickNote, TickOutcome, TickResult};

use super::PuzzleStatus;
use crate::lesson::record::{AttemptRecord, RunRecord};

pub(super) struct PlayedTick<'a> {
    pub record: &'a RunRecord,
    pub tick: TickResult,
    pub attempts: Vec<&'a AttemptRecord>,
}

/// How a lock has let two replicas pay.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum DoublePaymentCause {
    /// The first holder paid after the second had got the lock.
    FormerHolder,
    /// The first holder paid, and lost the lock before it could finish.
    Unfinished,
    /// The second holder came when the first had finished.
    LateTimer,
}

/// Two attempts that have both paid, in the order in which they got the lock.
pub(super) struct DoublePayment<'a> {
    pub first: &'a AttemptRecord,
    pub second: &'a AttemptRecord,
    pub cause: DoublePaymentCause,
}

impl<'a> PlayedTick<'a> {
    pub fn of(record: &'a RunRecord) -> Option<PlayedTick<'a>> {
        let tick = record.verdict().ticks.pop()?;
        Some(PlayedTick { record, attempts: record.attempts_at_slot(&tick.slot), tick })
    }

    pub fn is_never_paid(&self) -> bool {
        self.tick.is_over && self.tick.outcome == Some(TickOutcome::Never)
    }

    /// The faults that began after the tick had fired.
    pub fn faults(&self) -> Vec<&'a Fault> {
        let due_us = self.attempts.first().map_or(u64::MAX, |attempt| attempt.due.at_us);
        self.record.faults.iter().filter(|span| span.began.at_us >= due_us).map(|span| &span.what).collect()
    }

    /// The first replica whose attempt has ended in this way.
    pub fn replica_ended_as(&self, outcome: Outcome) -> Option<&'a str> {
        self.attempts
            .iter()
            .copied()
            .find(|attempt| attempt.outcome() == Some(outcome))
            .map(|attempt| attempt.replica.as_str())
    }

    /// The first attempt that got the lock.
    pub fn holder(&self) -> Option<&'a AttemptRecord> {
        self.attempts.iter().copied().find(|attempt| attempt.granted.is_some())
    }

    /// The first replica whose lease was over before it had started the job.
    fn replica_too_late_to_start(&self) -> Option<&'a str> {
        let mut holders = self.attempts.iter().copied().filter(|attempt| attempt.granted.is_some());
        holders.find(|attempt| attempt.outcome() == Some(Outcome::Skipped)).map(|attempt| attempt.replica.as_str())
    }

    /// How many replicas have had an answer to this command.
    pub fn count_replicas_answered(&self, command: CommandName) -> usize {
        self.attempts.iter().filter(|attempt| attempt.commands(command).any(|sent| sent.answered.is_some())).count()
    }

    pub fn double_payment(&self) -> Option<DoublePayment<'a>> {
        let payers = self.tick.payments.iter().filter_map(|payment| self.record.attempts.get(&payment.attempt));
        let mut payers: Vec<&AttemptRecord> = payers.collect();
        payers.sort_by_key(|payer| payer.held_us());
        let [first, second, ..] = payers[..] else { return None };
        let cause = match first.finished_us() {
            _ if self.tick.notes.contains(&TickNote::ByFormerHolder) => DoublePaymentCause::FormerHolder,
            Some(finished_us) if Some(finished_us) <= second.held_us() => DoublePaymentCause::LateTimer,
            _ => DoublePaymentCause::Unfinished,
        };
        Some(DoublePayment { first, second, cause })
    }

    /// The status of a run that has not reached its goal.
    pub fn unsolved_status(&self) -> PuzzleStatus {
        if let Some(double_payment) = self.double_payment() {
            return PuzzleStatus::OtherHarm(double_payment.explanation());
        }
        if !self.tick.is_over {
            return PuzzleStatus::Open;
        }
        let Some(payment) = self.tick.payments.first() else {
            let text = "Nobody has paid, and no replica is left to try. A lock keeps others out, but it can’t make sure that the job gets done.";
            return PuzzleStatus::OtherHarm(text.to_owned());
        };
        let payer = &payment.attempt.replica;
        PuzzleStatus::DeadEnd(match self.replica_ended_as(Outcome::Lost).or_else(|| self.replica_too_late_to_start()) {
            Some(loser) => format!("{loser} noticed in time that its lease was over, and stopped. Only {payer} paid."),
            None => format!("{payer} paid, and no replica will run this tick again."),
        })
    }
}

impl DoublePayment<'_> {
    pub fn explanation(&self) -> String {
        let first = &self.first.replica;
        let second = &self.second.replica;
        match self.cause {
            DoublePaymentCause::FormerHolder => format!(
                "{first}’s check was true, but {second} had taken the lock by the time {first} paid. A check can’t see a pause that comes after it."
            ),
            DoublePaymentCause::Unfinished => format!(
                "{first} paid, but hadn’t finished. When {second} took over, it couldn’t tell that from a job that \
                 never ran, so it paid again."
            ),
            DoublePaymentCause::LateTimer => format!(
                "{first} had already finished when {second} asked, as happens when a timer fires late. A free lock doesn’t remember that the tick was paid."
            ),
        }
    }
}
