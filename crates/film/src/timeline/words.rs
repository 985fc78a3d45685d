//! Puts labels into words. Each label has several texts, the longest first, of which the drawing takes one that fits.

use std::fmt;

use domain::action::Direction;
use domain::event::{Fault, LoggedWhy, Why};

use super::label::{
    DataLoss, FaultLabel, HoldEnd, HoldLabel, Label, LockForm, PaidTick, PaymentLabel, PlaceInJob, Refusal, Remark,
    SkipKind, StopReason, StoreName, WaitFor,
};
use crate::caption::join_names;
use crate::{ClaimState, TickName, WorkloadKind, endpoint_title, link_of, lock_title, rounded_span, span};

/// Makes a list of texts, each of which is a format string.
macro_rules! texts {
    ($($text:literal),*) => { vec![$(format!($text)),*] };
}

impl Label {
    pub fn words(&self) -> Vec<String> {
        match self {
            Label::Unchanged => Vec::new(),
            Label::Remark(remark) => remark.words().iter().map(|text| (*text).to_owned()).collect(),
            Label::Tick(tick) => vec![tick.in_full(), "tick".to_owned()],
            Label::Unpaid(tick) => vec![format!("{}: never paid", tick.in_full()), "never paid".to_owned()],
            Label::LeftOut(tick) => vec![format!("{}: no replica runs it", tick.in_full()), "never paid".to_owned()],
            Label::SkippedTicks(1) => texts!["this tick is skipped", "skipped"],
            Label::SkippedTicks(count) => texts!["{count} ticks are skipped", "{count} skipped"],
            Label::Overlap(2) => texts!["two jobs at once"],
            Label::Overlap(count) => texts!["{count} jobs at once"],
            Label::NewLock(name) => vec![format!("new lock: {}", lock_title(name)), "new set-up".to_owned()],
            Label::ClockSet { time_ms, is_back } => {
                let (way, time) = (if *is_back { "back" } else { "ahead" }, TickName::At(*time_ms));
                texts!["clock set {way} to {time}", "{way} to {time}"]
            }
            Label::Slept(ms) => vec![format!("this machine sleeps for {}", rounded_span(*ms)), "sleep".to_owned()],
            Label::Breach(promise) => {
                let (title, meaning) = (promise.title(), promise.meaning());
                texts!["breaks “{title}”: {meaning}", "breaks “{title}”"]
            }
            Label::Move(number, Some(replica), text) => texts!["{number}. {replica}: {text}"],
            Label::Move(number, None, text) => texts!["{number}. {text}"],

            Label::Job { workload, is_retry, ms } => job(*workload, *is_retry, *ms),
            Label::Wait(wait_for, ms) => wait(*wait_for, *ms),
            Label::Pause(place, ms) => pause(*place, *ms),
            Label::Down(None) => texts!["down"],
            Label::Down(Some(ms)) => vec![format!("down for {}", span(*ms))],
            Label::TickLate(ms) => {
                let time = rounded_span(*ms);
                texts!["gets the tick {time} late", "{time} late"]
            }
            Label::TimerLate(ms) => {
                let time = rounded_span(*ms);
                texts!["its timer is {time} late", "{time} late"]
            }
            Label::Skip(kind, why) => skip(*kind, skip_reason(why)),
            Label::SkipWhileFree(kind) => skip(*kind, Some("its acquire says no")),
            Label::SkipWhileClaimed(kind) => skip(*kind, Some("the tick is claimed")),
            Label::Paid(payment) => payment.words(),
            Label::Refused(refusal, token) => refused(*refusal, *token),
            Label::GivesUp { reason, has_sent: true } => {
                texts!["stops waiting for the bank: {reason}", "stops waiting"]
            }
            Label::GivesUp { reason: reason @ (StopReason::LeaseOver | StopReason::LockLost), has_sent: false } => {
                texts!["checks, and doesn’t pay: {reason}", "checks, doesn’t pay", "doesn’t pay"]
            }
            Label::GivesUp { reason, has_sent: false } => texts!["doesn’t pay: {reason}", "doesn’t pay"],
            Label::Stuck(request) => texts!["its {request} gets stuck", "{request} stuck"],
            Label::ErrorReply(store, error) => texts!["{store} answers with {error}", "gets an error"],
            Label::LateCommand(command) => texts!["its {command} arrives late", "late {command}"],
            Label::Call { name, lock: Some(lock), reply } => texts!["{name}() of “{lock}”: {reply}", "another lock"],
            Label::Call { name, lock: None, reply } => texts!["{name}(): {reply}", "{reply}"],

            Label::Hold(hold) => hold.words(),
            Label::HoldEnd(end) => end.words(),
            Label::ExtendedBy(name) => texts!["extended by {name}’s renewal", "extended by {name}"],
            Label::RowStays(state) => {
                let state = state.name();
                texts!["the row stays “{state}”", "“{state}”"]
            }
            Label::Fault(fault) => fault.words(),
            Label::ClockJump(store, shift_ms) => {
                let (time, way) = (span(shift_ms.unsigned_abs()), if *shift_ms < 0 { "back" } else { "ahead" });
                texts!["the clock of {store} jumps {time} {way}", "clock jumps"]
            }
            Label::OutsideCommand(store) => texts!["somebody else sends a command to {store}", "outside command"],
        }
    }
}

impl Remark {
    fn words(self) -> &'static [&'static str] {
        match self {
            Remark::NewSetup => &["new set-up"],
            Remark::TimersStop => &["the timers stop", "timers stop"],
            Remark::TimersStart => &["the timers start", "timers start"],
            Remark::SameTickLater => &["gets the same tick later", "same tick"],
            Remark::WithoutLock => &["without the lock"],
            Remark::FindsDoneMark => &["skips: finds the done mark", "already done"],
            Remark::WritesDoneMark => &["writes the done mark", "done mark"],
            Remark::NoAnswer => &["gets no answer from the bank", "no answer"],
            Remark::NoAnswerNoDoneMark => &[
                "gets no answer from the bank, so it writes no done mark",
                "gets no answer from the bank",
                "no answer",
            ],
            Remark::RepeatIgnored => &["the bank ignores the repeat: same idempotency key", "repeat ignored"],
            Remark::CleansUp => &["gets no answer in time, so it cleans up", "no answer, cleans up"],
            Remark::ReleasesUnused => &["releases the unused lock", "releases"],
            Remark::Renewed => &["renewed"],
            Remark::KeptForMinimum => &["released, but kept for its minimum time", "kept"],
            Remark::Crashes => &["crashes"],
            Remark::Exits => &["shuts down", "exits"],
            Remark::Joins => &["joins"],
            Remark::UpAgain => &["is up again", "up"],
            Remark::AskedToShutDown => &["is asked to shut down", "told to stop"],
            Remark::AskedToLeave => &["a deployment asks it to leave", "asked to leave"],
            Remark::Cancelled => &["its job is cancelled", "cancelled"],
            Remark::SessionsEnded => &["Postgres ends its sessions", "sessions end"],
            Remark::ScriptsLost => &["the cached Lua scripts are gone", "scripts gone"],
            Remark::KeysLost => &["Redis loses all its keys", "keys lost"],
            Remark::ConnectionsReset => &["connections are reset", "reset"],
            Remark::LongJob => &["the next job runs long", "long job"],
            Remark::PaymentLost => &["the failover loses its payment", "payment lost"],
            Remark::BankFailsBeforePaying => &["the bank fails, and doesn’t pay", "bank fails"],
            Remark::BankFailsAfterPaying => &["gets an error, although the bank has paid", "gets an error"],
            Remark::AdapterFails => &["its lock adapter fails", "adapter fails"],
            Remark::CallsRelease => &["release()"],
            Remark::CancelsCall => &["cancels its call", "cancels"],
            Remark::ToldOfLoss => &["is told that its lock is lost", "told: lost"],
        }
    }
}

fn job(workload: WorkloadKind, is_retry: bool, ms: Option<u64>) -> Vec<String> {
    let [long, verb, short] = match workload {
        WorkloadKind::Calls => ["holds the lock", "holds", "holds"],
        // Aegis cannot tell whether an application retries, or whether its timer was late.
        WorkloadKind::Application if is_retry => ["runs the tick again", "runs again,", "rerun"],
        _ if is_retry => ["retries the job", "retry,", "retry"],
        _ => ["runs the job", "runs", "job"],
    };
    match ms.map(span) {
        Some(time) => texts!["{long} for {time}", "{verb} {time}", "{short}"],
        None => texts!["{long}", "{short}"],
    }
}

fn wait(wait_for: WaitFor, ms: Option<u64>) -> Vec<String> {
    let verb = if wait_for == WaitFor::HeartbeatInRetry { "retries, and waits" } else { "waits" };
    let purpose = if wait_for == WaitFor::Lock { "for the lock" } else { "for a sign of life" };
    match ms.map(span) {
        Some(time) => texts!["{verb} {time} {purpose}", "{verb} {time}", "{verb}", "waits"],
        None => texts!["{verb} {purpose}", "{verb}", "waits"],
    }
}

fn pause(place: Option<PlaceInJob>, ms: Option<u64>) -> Vec<String> {
    // Each wording goes in front of the shorter ones.
    let mut words = texts!["paused"];
    if let Some(ms) = ms {
        words.insert(0, format!("paused for {}", rounded_span(ms)));
    }
    if let Some(place) = place {
        let place = match place {
            PlaceInJob::Asking => "while it asks for the lock",
            PlaceInJob::BeforeCheck => "before it checks its lock",
            PlaceInJob::AfterCheck => "just after it checked its lock",
            PlaceInJob::BeforePaying => "just before it pays",
            PlaceInJob::BeforeRelease => "just before its release",
        };
        words.insert(0, format!("{}, {place}", words[0]));
    }
    words
}

fn skip(kind: SkipKind, reason: Option<&str>) -> Vec<String> {
    let verb = match kind {
        SkipKind::AtOnce => "skips",
        SkipKind::AfterWaiting => "gives up",
        SkipKind::InRetry => "retries in vain",
    };
    match reason {
        Some(reason) => texts!["{verb}: {reason}", "{verb}"],
        None => texts!["{verb}"],
    }
}

fn skip_reason(why: &LoggedWhy) -> Option<&'static str> {
    let LoggedWhy::Known(why) = why else { return Some("no answer") };
    Some(match why {
        Why::Busy => "the lock is taken",
        Why::NoQuorum => "no majority",
        Why::NotLeader => "not the leader",
        Why::NoDueSlot | Why::QueueEmpty => "nothing in the queue",
        Why::AlreadyDone => "the tick is done",
        Why::InDoubt => "it may have been paid",
        Why::Missed => "too late for the tick",
        Why::StillRunning | Why::AnotherAttempt => "still busy",
        Why::ExpiredBeforeEntering | Why::GrantExpired | Why::LeaseExpired => "its lease is over",
        Why::GrantedTooLate | Why::ClaimedTooLate => "asking took too long",
        Why::LockLost | Why::SessionLost | Why::SessionExpired => "it has lost the lock",
        Why::NoAnswer | Why::ClaimFailed => "no answer in time",
        Why::NotSent => "it cannot reach the store",
        Why::Refused | Why::AdapterError => "an error",
        Why::NotReplicated => "the standby has no copy",
        Why::UnhandledError | Why::LoopEnded => "its scheduler has stopped",
        Why::Cancelled => "cancelled",
        _ => return None,
    })
}

fn refused(refusal: Refusal, token: Option<u64>) -> Vec<String> {
    let token = token.map(|token| format!(" {token}")).unwrap_or_default();
    let (why, short) = match refusal {
        Refusal::TooOld => ("is too old", "old fencing token"),
        Refusal::NotCurrent => ("is not current", "old fencing token"),
        Refusal::Unchecked => ("cannot be checked", "no check"),
    };
    texts!["the bank refuses: fencing token{token} {why}", "bank refuses: {short}"]
}

impl PaymentLabel {
    fn words(&self) -> Vec<String> {
        let again = if self.is_again { " again" } else { "" };
        let mut long = match self.tick {
            PaidTick::Obvious => format!("pays{again}"),
            PaidTick::Latest(tick) | PaidTick::Earlier(tick) => format!("pays the {}{again}", tick.in_full()),
            PaidTick::NotShown => format!("pays an earlier tick{again}"),
        };
        long.extend(self.fencing_token.map(|token| format!(", fencing token {token}")));
        long.extend(self.transit_ms.map(|ms| format!(", sent {} earlier", rounded_span(ms))));

        // A bare "pays" would seem to be for the tick that it stands behind.
        match self.tick {
            PaidTick::Earlier(tick @ TickName::At(_)) => texts!["{long}", "pays{again} for {tick}"],
            _ => texts!["{long}", "pays{again}"],
        }
    }
}

impl HoldLabel {
    fn words(&self) -> Vec<String> {
        let holder = self.holder.as_deref().unwrap_or("somebody");
        if self.claim == Some(ClaimState::Doubtful) {
            return texts!["“doubtful”: waits for a person", "“doubtful”"];
        }
        if self.form == LockForm::Hidden {
            return texts!["{holder} is told that it has the lock", "{holder}"];
        }

        let name = format!("{holder}’s {}", self.form);
        let parts = self.parts(&name);
        let mut labels: Vec<String> = (1..=parts.len()).rev().map(|count| parts[..count].join(", ")).collect();

        // If there is room for only one of them, the fencing token matters more than the length of the lease.
        if let Some(token) = self.fencing_token {
            labels.truncate(if self.renewals > 0 { 2 } else { 1 });
            labels.extend(texts!["{name}, fencing token {token}", "{holder}, fencing token {token}"]);
        }
        labels.extend([name, holder.to_owned()]);
        labels.dedup();
        labels
    }

    /// All that there is to say, the most important first.
    fn parts(&self, name: &str) -> Vec<String> {
        let mut parts = match (self.votes, self.claim) {
            (Some((votes @ 1.., nodes)), _) => texts!["{name}, set on {votes} of {nodes} nodes"],
            (_, Some(ClaimState::Sending)) => texts!["{name}: “sending”"],
            _ => texts!["{name}"],
        };

        let limit = if self.is_released && self.renewals == 0 { "up to " } else { "" };
        let cut = self.shortened_lease_ms.map(|ms| format!(" cut to {}", span(ms))).unwrap_or_default();
        parts.extend(self.lease_ms.map(|ms| format!("{limit}{}{cut}", span(ms))));
        match self.idle_limit_ms {
            _ if !self.has_no_expiry => {}
            Some(ms) => parts.push(format!("ends if idle for {}", span(ms))),
            None => parts.push("no expiry".to_owned()),
        }

        parts.extend(self.fencing_token.map(|token| format!("fencing token {token}")));
        match self.renewals {
            0 => {}
            1 => parts.push("renewed once".to_owned()),
            count => parts.push(format!("renewed {count} times")),
        }
        parts
    }
}

impl HoldEnd {
    fn words(&self) -> Vec<String> {
        match self {
            HoldEnd::Released => texts!["released"],
            HoldEnd::GivenBack => texts!["given back"],
            HoldEnd::Expired => texts!["expires"],
            HoldEnd::MinimumOver => texts!["lockAtLeastFor ends", "minimum ends", "ends"],
            HoldEnd::OwnerSilent(name) => texts!["{name} has been silent too long", "times out"],
            HoldEnd::TakenOver => texts!["taken over"],
            HoldEnd::PassesTo(name) => texts!["passes to {name}"],
            HoldEnd::FreedBy(name) => texts!["freed by {name}’s release", "freed by {name}"],
            HoldEnd::OverwrittenBy(name) => texts!["overwritten by {name}", "overwritten"],
            HoldEnd::Lost(fault) => texts!["lost in the {fault}", "lost"],
            HoldEnd::MajorityLost(fault) => texts!["majority lost in the {fault}", "majority lost"],
            HoldEnd::SessionEnded => texts!["ends with its session", "session ends"],
            HoldEnd::Gone => texts!["gone without a release", "gone"],
        }
    }
}

impl FaultLabel {
    fn words(&self) -> Vec<String> {
        let target = self.target_names();
        let mut words = match &self.fault {
            fault if link_of(fault).is_some_and(|(_, to)| to.primary().is_some()) => {
                texts!["the standby gets no new writes", "standby lags"]
            }
            Fault::Cut { .. } => texts!["cut off from {target}", "cut off"],
            Fault::Delay { ms, .. } => vec![format!("{} delay to {target}", span(*ms)), "delay".to_owned()],
            Fault::Hold { direction: Direction::Request, .. } => {
                texts!["requests to {target} are stuck", "requests stuck"]
            }
            Fault::Hold { .. } => texts!["replies from {target} are stuck", "replies stuck"],
            Fault::LoseReply { .. } => texts!["its next reply from {target} gets lost", "next reply lost"],
            Fault::Clock { shift_ms, .. } => {
                let (time, side) = (span(shift_ms.unsigned_abs()), if *shift_ms < 0 { "behind" } else { "ahead" });
                texts!["its clock is {time} {side}", "wrong clock"]
            }
            Fault::Failover { .. } => texts!["{target} fails over", "failover"],
            Fault::Pause { .. } => texts!["{target} is frozen", "frozen"],
            Fault::Restart { .. } => texts!["{target} restarts", "restart"],
            Fault::Kill { .. } => {
                // A store that is back has restarted, as its card says.
                let verb = if self.has_ended { "restarts" } else { "crashes" };
                match &self.loss {
                    Some(DataLoss::AllKeys) => texts!["{target} {verb}, and loses all its keys", "{target} {verb}"],
                    Some(DataLoss::KeyOf(name)) => {
                        texts!["{target} {verb}, and forgets {name}’s key", "{target} {verb}"]
                    }
                    None => texts!["{target} {verb}"],
                }
            }
            other => texts!["{other}", "fault"],
        };

        if let (Fault::Cut { .. } | Fault::Hold { .. } | Fault::Pause { .. }, Some(ms)) = (&self.fault, self.ms) {
            words.insert(0, format!("{} for {}", words[0], span(ms)));
        }
        words
    }

    fn target_names(&self) -> String {
        let mut numbers = Vec::new();
        let mut names = Vec::new();
        for target in &self.targets {
            match target {
                StoreName::Node(number) => numbers.push(number.to_string()),
                other => names.push(other.to_string()),
            }
        }

        match numbers.as_slice() {
            [] => {}
            [only] => names.insert(0, format!("node {only}")),
            all if all.len() == self.store_count => names.insert(0, "all nodes".to_owned()),
            _ => names.insert(0, format!("nodes {}", join_names(&numbers))),
        }
        join_names(&names)
    }
}

impl fmt::Display for StoreName {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            StoreName::Node(number) => write!(f, "node {number}"),
            StoreName::Other(endpoint) => f.write_str(endpoint_title(*endpoint)),
        }
    }
}
