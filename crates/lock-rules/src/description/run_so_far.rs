//! Checks the description of a scripted run against its log. A script has no branches, so it goes on although B was
//! refused, or although a promise was broken before the fault.

use super::RivalProgress;
use crate::judge::LockOperation;
use crate::plan::{PlannedStrike, ScriptKind, ScriptedFault, ScriptedRun, StrikeMoment, Workload};
use crate::transcript::{FaultKind, InjectedFault, LockCall, Transcript, micros};

/// What had happened in a run up to `until_us`.
pub(super) struct RunSoFar<'a> {
    pub transcript: &'a Transcript,
    pub until_us: u64,
}

impl RunSoFar<'_> {
    /// Whether the log so far matches what the description of `scripted_run` says.
    pub fn went_as_planned(&self, scripted_run: &ScriptedRun) -> bool {
        let first_fault = self.injected_faults().next();
        match (&scripted_run.kind, first_fault) {
            (ScriptKind::Healthy(workload), _) => {
                self.shows_workload(*workload, micros(scripted_run.behaviour.lease_ms))
            }
            (ScriptKind::WithStrike(strike), Some(injected)) => {
                self.fault_hit_its_target(strike, injected) && self.fault_was_completed(strike, injected)
            }
            (ScriptKind::Lasting(..), Some(_)) => scripted_run.condition_in(self.transcript).is_some(),
            (_, None) => false,
        }
    }

    /// How far B had come with the lock when the first fault on A's links ended.
    pub fn rival_progress(&self) -> RivalProgress {
        let Some(injected) = self.injected_faults().next() else { return RivalProgress::AskedForLock };
        let healed_us = self.transcript.fault_times_of("A").next_gap_start_us(injected.at_us, 0);
        if healed_us > self.until_us {
            RivalProgress::StillHeldUp
        } else if self.was_granted("B", healed_us) {
            RivalProgress::GotLock
        } else {
            RivalProgress::AskedForLock
        }
    }

    fn shows_workload(&self, workload: Workload, lease_us: u64) -> bool {
        if !self.was_granted("B", self.until_us) {
            return false;
        }
        let waiting_call_of = |replica| self.calls(replica).find(|call| call.wait_us() > 0);
        match workload {
            // A breach can come at any of its calls, and its consequence names that call.
            Workload::Hold => false,
            Workload::Wait => waiting_call_of("A").is_some_and(|call| call.end_us() > call.sent_us + lease_us),
            Workload::GiveUp => waiting_call_of("A").is_some(),
            Workload::Compete => waiting_call_of("A").is_some() && waiting_call_of("C").is_some(),
            Workload::HolderDies => self.injected_faults().any(|kill| self.was_waiting("A", kill.at_us)),
            Workload::RenewAfterTakeover => {
                self.injected_faults().any(|kill| self.has_called("A", LockOperation::Renew, kill.at_us))
            }
        }
    }

    /// Whether the fault met A where it was aimed. A library need not repeat the requests of its baseline run.
    fn fault_hit_its_target(&self, strike: &PlannedStrike, injected: &InjectedFault) -> bool {
        match (&strike.target, injected.message) {
            (Some(target), Some(index)) => {
                let message = &self.transcript.messages[index];
                let operation = self.transcript.call_of(message).map_or(LockOperation::Renew, LockOperation::of);
                message.command() == target.command && Some(operation) == strike.moment.operation()
            }
            (Some(_), None) => false,
            (None, _) if strike.moment == StrikeMoment::Waiting => self.was_waiting("A", injected.at_us),
            (None, _) => self.was_granted("A", injected.at_us),
        }
    }

    /// Whether the rest of the fault followed its first injection.
    fn fault_was_completed(&self, strike: &PlannedStrike, first: &InjectedFault) -> bool {
        let was_injected = |kind| self.injected_faults().any(|injected| injected.kind == kind);
        match strike.fault {
            ScriptedFault::Kill => was_injected(FaultKind::Kill),
            ScriptedFault::LostReply | ScriptedFault::LostRequest => was_injected(FaultKind::Reset),
            ScriptedFault::LostReplyAndRetry => self.has_called("A", LockOperation::Acquire, first.at_us),
            ScriptedFault::ScriptsForgotten => was_injected(FaultKind::ScriptsForgotten),
            ScriptedFault::CancelBefore | ScriptedFault::CancelAfter => was_injected(FaultKind::Cancel),
            ScriptedFault::ErrorReply => was_injected(FaultKind::ErrorReply),
            ScriptedFault::LateRequestAfterRelease => self.rival_progress() != RivalProgress::AskedForLock,
            ScriptedFault::LateRequest | ScriptedFault::SlowReply => match strike.moment {
                StrikeMoment::Wait | StrikeMoment::GiveUp => self.has_called("B", LockOperation::Release, first.at_us),
                _ => true,
            },
        }
    }

    fn injected_faults(&self) -> impl Iterator<Item = &InjectedFault> {
        self.transcript.injected_faults.iter().filter(|injected| injected.at_us <= self.until_us)
    }

    fn calls(&self, replica: &str) -> impl Iterator<Item = &LockCall> {
        self.transcript.calls.iter().filter(move |call| call.replica == replica && call.sent_us <= self.until_us)
    }

    fn has_called(&self, replica: &str, operation: LockOperation, after_us: u64) -> bool {
        self.calls(replica).any(|call| LockOperation::of(call) == operation && call.sent_us > after_us)
    }

    /// Whether the replica's latest answered acquire at `at_us` was granted.
    fn was_granted(&self, replica: &str, at_us: u64) -> bool {
        let latest = self.calls(replica).filter(|call| call.is_acquire() && call.end_us() <= at_us).last();
        latest.is_some_and(|call| call.reported_success() == Some(true))
    }

    fn was_waiting(&self, replica: &str, at_us: u64) -> bool {
        self.calls(replica).any(|call| call.is_acquire() && (call.sent_us..call.end_us()).contains(&at_us))
    }
}
