//! Puts a breach into a sentence: which faults struck, and what followed.

use domain::promise::Promise;

use crate::judge::{Breach, FLOOD_RATE, LockOperation, LockSymptom};
use crate::transcript::{FaultKind, InjectedFault, LinkState, StoreMessage, Transcript};

/// How many faults a sentence names.
const MAX_NAMED_FAULTS: usize = 3;
/// How long before a breach begins a fault is still named as its cause.
const LOOK_BACK_US: u64 = 3_000_000;

impl Breach {
    /// Names the last faults and the consequence in one sentence.
    pub fn sentence(&self, transcript: &Transcript) -> String {
        let mut faults: Vec<String> = self.faults(transcript).map(|injected| injected.describe(transcript)).collect();
        faults.dedup();
        let last_faults = &faults[faults.len().saturating_sub(MAX_NAMED_FAULTS)..];
        let had_earlier_fault = transcript.injected_faults.iter().any(|injected| injected.at_us < self.at_us);
        let consequence = self.consequence();
        let mut sentence = match last_faults {
            [] if had_earlier_fault => consequence,
            [] => format!("without any fault, {consequence}"),
            _ => format!("{}, and {consequence}", last_faults.join(", ")),
        };
        if let Some(first_letter) = sentence.get_mut(..1) {
            first_letter.make_ascii_uppercase();
        }
        match transcript.has_several_locks() {
            true => format!("{sentence} (`{}`, one of several names).", self.lock),
            false => format!("{sentence}."),
        }
    }

    /// The faults that may have led to the breach.
    pub(crate) fn faults<'a>(&self, transcript: &'a Transcript) -> impl Iterator<Item = &'a InjectedFault> {
        // A client that does not recover may suffer from a fault of any age.
        let ignores_fault_age = self.symptom.promise() == Promise::Recovers;
        transcript.injected_faults.iter().filter(move |injected| {
            let is_involved = injected.replica.is_empty() || [&self.replica, &self.other].contains(&&injected.replica);
            let finished_us = transcript.fault_times_of(&injected.replica).next_gap_start_us(injected.at_us, 0);
            // A delay is over when its message is through. What a failure leaves behind can last for a lease.
            let is_delay = matches!(
                injected.kind,
                FaultKind::Cut | FaultKind::LateRequest | FaultKind::SlowReply | FaultKind::SlowLink
            ) && injected.message.is_none_or(|index| transcript.messages[index].reply.is_some());
            let is_recent = if is_delay {
                finished_us >= self.from_us
            } else {
                ignores_fault_age || finished_us + LOOK_BACK_US >= self.from_us
            };
            is_involved && is_recent && injected.at_us <= self.at_us
        })
    }

    /// What went wrong, as the second half of a sentence.
    pub fn consequence(&self) -> String {
        let Breach { replica, other, .. } = self;
        let operation = self.operation.name();
        match self.symptom {
            LockSymptom::TwoHolders => format!("{replica} was granted the lock while {other} held it"),
            LockSymptom::FailedRenewalFreesLock => {
                format!("the failing renew let {other} in before it had told {replica}")
            }
            LockSymptom::FreesOthersLock if self.operation == LockOperation::Renew => {
                format!("{replica}'s renew cut {other}'s lease short")
            }
            LockSymptom::FreesOthersLock => format!("{replica}'s {operation} freed {other}'s lock"),
            LockSymptom::ExtendsOthersLease => format!("{replica}'s renew extended {other}'s lease"),
            LockSymptom::RenewsLostLock => {
                format!("{replica}'s renew answered \"held\" although {other} had got the lock")
            }
            LockSymptom::RenewalDoesNotLast => {
                format!("{other} got the lock although {replica}'s renew had just answered \"held\"")
            }
            LockSymptom::LateDeadline => format!("{replica}'s {operation} called the lock valid while {other} held it"),
            LockSymptom::ExpiredOnArrival => format!("{replica}'s grant had already expired when it arrived"),
            LockSymptom::SilentLoss => {
                format!("{replica} never reported the lock as lost, although {other} had got it")
            }
            LockSymptom::SilentDuringFault => {
                format!("{replica} had not reported the lock as lost when {other} had held it for a whole lease")
            }
            LockSymptom::RenewalsFallBehind => format!("{replica}'s renewals fell behind until its lease ran out"),
            LockSymptom::OverwritesOthersLock if self.operation == LockOperation::Renew => {
                format!("{replica}'s renewal overwrote {other}'s lock")
            }
            LockSymptom::OverwritesOthersLock => format!("{replica}'s {operation} overwrote {other}'s lock"),
            LockSymptom::Floods => {
                format!("{replica} kept sending more than {FLOOD_RATE} requests a second while it held the lock")
            }
            LockSymptom::NotReleased => format!("the lock was still taken after {replica}'s release had returned"),
            LockSymptom::DoesNotExpire => {
                format!("the lock outlived the lease that {replica}'s {operation} had asked for")
            }
            LockSymptom::KeptAfterFailure => {
                format!("{replica} went on renewing the lock after its {operation} had failed")
            }
            LockSymptom::SendsAfterRelease => format!("{replica} still sent requests for the lock after its release"),
            LockSymptom::ReportsLossAfterRelease => {
                format!("{replica} reported the lock as lost after it had released it")
            }
            LockSymptom::MissesWakeUp => format!("{replica} slept on for seconds although the lock was free"),
            LockSymptom::ExceedsWaitLimit => {
                format!("{replica}'s acquire went on waiting long after wait_ms had passed")
            }
            LockSymptom::WaitsInStore => {
                format!("{other}'s call waited for {replica} inside Postgres, far past its limit")
            }
            LockSymptom::MissesScripts => format!("{replica} kept failing with NOSCRIPT, although the lock was free"),
            LockSymptom::RefusedWhileFree => format!("{replica} did not get the lock, although it was free"),
            LockSymptom::Hangs => {
                format!("{replica}'s {operation} never returned, although its link was healthy again")
            }
            LockSymptom::GivesUpEarly => format!("{replica}'s acquire gave up long before wait_ms had passed"),
            LockSymptom::ReportsHeldLockAsLost => {
                format!("{replica}'s {operation} called the lock lost, although its lease had time left")
            }
            LockSymptom::ReleasesLostLock => {
                format!("{replica}'s release answered true although {other} had got the lock")
            }
            LockSymptom::ReportsOwnReleaseAsLoss => {
                format!("{replica}'s release asked again and called the lock lost, although its lease had time left")
            }
            LockSymptom::Crashes => format!("{replica}'s adapter exited or broke the protocol"),
        }
    }
}

impl InjectedFault {
    /// Whether the store went on answering with errors after this one.
    fn begins_errors(&self, transcript: &Transcript) -> bool {
        let faults = transcript.link_faults_of(&self.replica, self.at_us, self.at_us);
        faults.iter().any(|fault| fault.state == LinkState::Failing)
    }

    pub(crate) fn describe(&self, transcript: &Transcript) -> String {
        let replica = &self.replica;
        let request = match self.message {
            Some(index) => describe_request(&transcript.messages[index], transcript),
            None => format!("a request of {replica}"),
        };
        match self.kind {
            FaultKind::Kill => format!("{replica} was killed"),
            FaultKind::Cut => format!("{replica} was cut off"),
            FaultKind::LateRequest => format!("{request} was held up"),
            FaultKind::SlowReply => format!("the reply to {request} was held up"),
            FaultKind::Reset => format!("{replica}'s connection was reset"),
            FaultKind::SlowLink => format!("{replica}'s link became slow"),
            FaultKind::ErrorReply if self.begins_errors(transcript) => {
                format!("the store kept answering {replica} with errors")
            }
            FaultKind::ErrorReply => format!("the store answered {request} with an error"),
            FaultKind::ScriptsForgotten => "Redis forgot its scripts".to_owned(),
            FaultKind::Cancel => format!("{replica}'s call was cancelled"),
        }
    }
}

fn describe_request(message: &StoreMessage, transcript: &Transcript) -> String {
    let replica = &message.replica;
    let command = message.command().trim_end_matches(';');
    let Some(call) = transcript.call_of(message) else {
        return format!("{replica}'s background request (`{command}`)");
    };
    let nth = transcript.messages_of(call).filter(|other| other.to == message.to && other.seq <= message.seq).count();
    format!("request {nth} of {replica}'s {} (`{command}`)", call.request.name())
}
