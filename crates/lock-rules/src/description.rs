//! Says what a planned run does: where its fault strikes, and what followed.
//!
//! A *strike* is one fault that is aimed at replica A, mostly at one of its store requests. B is A's *rival* for the
//! lock.

mod run_so_far;

use domain::action::Direction;

use self::run_so_far::RunSoFar;
use crate::judge::{Breach, LockOperation};
use crate::plan::{PlannedStrike, ScriptKind, ScriptedFault, ScriptedRun, StrikeMoment, TargetRequest, Workload};
use crate::transcript::Transcript;

/// How far B had come with the lock before a late message arrived.
#[derive(Clone, Copy, PartialEq, Eq)]
enum RivalProgress {
    /// The breach came while the message was still held up.
    StillHeldUp,
    AskedForLock,
    GotLock,
}

impl ScriptedRun {
    /// Says what the run does, without a full stop.
    pub fn title(&self) -> String {
        self.describe(RivalProgress::AskedForLock)
    }

    fn describe(&self, rival: RivalProgress) -> String {
        let text = match &self.kind {
            ScriptKind::WithStrike(strike) => strike.describe(rival),
            ScriptKind::Lasting(condition, _) => condition.describe().to_owned(),
            ScriptKind::Healthy(Workload::Hold) => {
                "Without any fault, A acquired, renewed and released the lock".to_owned()
            }
            ScriptKind::Healthy(Workload::Wait) => "Without any fault, A waited for longer than a lease".to_owned(),
            ScriptKind::Healthy(Workload::GiveUp) => {
                "Without any fault, A waited for B with a limit of one second".to_owned()
            }
            ScriptKind::Healthy(Workload::Compete) => "Without any fault, A and C both waited for B".to_owned(),
            ScriptKind::Healthy(Workload::RenewAfterTakeover) => "A renewed after B had taken over and died".to_owned(),
            ScriptKind::Healthy(Workload::HolderDies) => "B was killed while A waited for its lock".to_owned(),
        };
        let mut chars = text.chars();
        chars.next().map(|first| first.to_uppercase().chain(chars).collect()).unwrap_or_default()
    }

    /// Names the strike and the consequence in one sentence. If the run had not gone as planned up to the breach, it
    /// names the faults in the log instead.
    pub fn sentence(&self, breach: &Breach, transcript: &Transcript) -> String {
        let run_so_far = RunSoFar { transcript, until_us: breach.at_us };
        if !run_so_far.went_as_planned(self) {
            return breach.sentence(transcript);
        }
        format!("{}, and {}.", self.describe(run_so_far.rival_progress()), breach.consequence())
    }

    /// Orders the scripted runs that show one cause. The first explains it best: it has no fault, or strikes the faulty
    /// call itself, in the plainest way and with the fewest steps. A long run makes the slowest regression test.
    pub fn rank(&self, breach: &Breach) -> impl Ord + use<> {
        let strike = self.strike();
        let strikes_other_operation = strike
            .is_some_and(|strike| strike.moment.operation().is_some_and(|operation| operation != breach.operation));
        // A first acquire has fewer steps, but it would suggest that later ones are free of the bug.
        let directness = strike.map(|strike| (strike.splits_call(), strike.moment == StrikeMoment::FirstAcquire));
        let is_long = matches!(self.kind, ScriptKind::Lasting(..));
        // Any program can meet a fault of the network, but only some cancel their calls.
        let cancels = strike
            .is_some_and(|strike| matches!(strike.fault, ScriptedFault::CancelBefore | ScriptedFault::CancelAfter));
        (is_long, strikes_other_operation, cancels, directness, self.steps().len(), strike.map(|strike| strike.fault))
    }
}

impl StrikeMoment {
    fn operation(self) -> Option<LockOperation> {
        match self {
            StrikeMoment::FirstAcquire
            | StrikeMoment::Acquire
            | StrikeMoment::Wait
            | StrikeMoment::GiveUp
            | StrikeMoment::Waiting => Some(LockOperation::Acquire),
            StrikeMoment::Renew | StrikeMoment::LaterRenew | StrikeMoment::BackgroundRenewal => {
                Some(LockOperation::Renew)
            }
            StrikeMoment::Release | StrikeMoment::EarlyRelease => Some(LockOperation::Release),
            StrikeMoment::Holding => None,
        }
    }

    fn describe(self) -> &'static str {
        match self {
            StrikeMoment::FirstAcquire => "A's first acquire",
            StrikeMoment::Acquire => "A's acquire",
            StrikeMoment::Renew => "A's renew",
            StrikeMoment::LaterRenew => "A's fourth renew",
            StrikeMoment::BackgroundRenewal => "A's own renewals",
            StrikeMoment::Release | StrikeMoment::EarlyRelease => "A's release",
            StrikeMoment::Wait | StrikeMoment::GiveUp | StrikeMoment::Waiting => "A's wait for the lock",
            StrikeMoment::Holding => "A's hold",
        }
    }
}

impl PlannedStrike {
    /// Whether the fault falls between two requests of one call.
    fn splits_call(&self) -> bool {
        let is_polling =
            matches!(self.moment, StrikeMoment::Wait | StrikeMoment::GiveUp | StrikeMoment::BackgroundRenewal);
        let strikes_after_request = self.fault.held_direction() == Direction::Reply;
        let Some(target) = &self.target else { return false };
        let has_request_on_other_side = if strikes_after_request { target.nth < target.total } else { target.nth > 1 };
        !is_polling && has_request_on_other_side
    }

    fn describe(&self, rival: RivalProgress) -> String {
        let Some(TargetRequest { nth, command, .. }) = &self.target else {
            return self.describe_without_request(rival).to_owned();
        };
        let nodes = if self.is_subset { format!(" on {} of the five nodes", self.links.len()) } else { String::new() };
        let request = format!("request {nth} of {} (`{command}`){nodes}", self.moment.describe());
        let is_stuck = rival == RivalProgress::StillHeldUp;
        let rival_verb = if rival == RivalProgress::GotLock { "got" } else { "asked for" };
        match (self.fault, self.moment) {
            (ScriptedFault::LateRequest | ScriptedFault::LateRequestAfterRelease, _) if is_stuck => {
                format!("{request} was held up")
            }
            (ScriptedFault::SlowReply, _) if is_stuck => format!("the reply to {request} was held up"),
            (ScriptedFault::Kill, _) => format!("A was killed after {request}"),
            (ScriptedFault::LateRequest, StrikeMoment::Wait | StrikeMoment::GiveUp) => {
                format!("{request} arrived after B had released")
            }
            (ScriptedFault::LateRequest, _) => format!("{request} arrived after B had {rival_verb} the lock"),
            (ScriptedFault::LateRequestAfterRelease, _) => format!("{request} arrived after B had come and gone"),
            (ScriptedFault::ErrorReply, _) => format!("the store answered {request} with an error"),
            (ScriptedFault::SlowReply, StrikeMoment::Wait) => {
                format!("the reply to {request} came after B had released")
            }
            (ScriptedFault::SlowReply, StrikeMoment::BackgroundRenewal) => {
                format!("the reply to {request} came during A's release")
            }
            (ScriptedFault::SlowReply, _) => format!("the reply to {request} came after B had {rival_verb} the lock"),
            (ScriptedFault::LostReply, _) => format!("the connection was reset after {request}"),
            (ScriptedFault::LostReplyAndRetry, _) => format!("A tried again after the reply to {request} was lost"),
            (ScriptedFault::LostRequest, _) => format!("the connection was reset before {request} arrived"),
            (ScriptedFault::ScriptsForgotten, _) => format!("Redis forgot its scripts before {request}"),
            (ScriptedFault::CancelBefore, _) => format!("the call was cancelled before {request} arrived"),
            (ScriptedFault::CancelAfter, _) => format!("the call was cancelled after {request}"),
        }
    }

    fn describe_without_request(&self, rival: RivalProgress) -> &'static str {
        match (self.fault, self.moment) {
            (ScriptedFault::LateRequest | ScriptedFault::LateRequestAfterRelease, _)
                if rival == RivalProgress::StillHeldUp =>
            {
                "A was cut off"
            }
            (_, StrikeMoment::Waiting) => "A was cut off for a lease while it waited",
            (ScriptedFault::Kill, _) => "A was killed after it had held the lock for a while",
            (ScriptedFault::LateRequest, _) => "A was cut off until its lease was over",
            (ScriptedFault::LateRequestAfterRelease, _) => "A was cut off until B had come and gone",
            (ScriptedFault::ScriptsForgotten, _) => "Redis forgot its scripts while A held the lock",
            _ => "A's connection was reset while it held the lock",
        }
    }
}
