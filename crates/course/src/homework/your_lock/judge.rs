//! Judges a night by its log. It passes if its rule holds, no two jobs overlap, and each tick is paid exactly once.
//!
//! A night is one scripted run in which real replicas use the learner's lock and meet one kind of trouble, such as a
//! crash.

use domain::event::{Blame, Event, Kind};
use domain::grading::{BlamedSetting, Night, WrongSetting};
use domain::judge::Verdict;
use domain::log_model::RunClock;
use domain::setup::Setup;
use domain::strategy::your_lock::Script;
use film::span;

use super::calls::{ObservedCall, observed_calls};
use super::nights::{MAX_WAIT_MS, TAKEOVER_MS};

/// In its texts, backticks mark code.
#[derive(Debug, Default)]
pub struct NightJudgement {
    pub is_passed: bool,
    pub what: String,
    /// The scripts' mistakes, or why no lock gets through this night.
    pub causes: Vec<String>,
    /// The setting that is to blame, and a sentence that says so.
    setting: Option<(WrongSetting, String)>,
    /// The event at which the night went wrong.
    pub at: Option<u64>,
}

impl NightJudgement {
    /// All that is known, the setting included.
    pub fn text(&self) -> String {
        match &self.setting {
            Some((_, sentence)) => format!("{} {sentence}", self.symptom()),
            None => self.symptom(),
        }
    }

    pub fn blamed(&self) -> Option<BlamedSetting> {
        self.setting.as_ref().map(|(setting, _)| BlamedSetting { setting: *setting, symptom: self.symptom() })
    }

    fn symptom(&self) -> String {
        [std::slice::from_ref(&self.what), &self.causes].concat().join(" ")
    }

    fn with_blamed_setting(self, setting: WrongSetting, sentence: Option<String>) -> NightJudgement {
        NightJudgement { setting: sentence.map(|sentence| (setting, sentence)), ..self }
    }

    fn failed(what: impl Into<String>, at: Option<u64>) -> NightJudgement {
        NightJudgement { what: what.into(), at, ..NightJudgement::default() }
    }

    fn with_cause(mut self, cause: Option<impl Into<String>>) -> NightJudgement {
        self.causes.extend(cause.map(Into::into));
        self
    }
}

pub fn judge(night: Night, setup: &Setup, log: &[Event], verdict: &Verdict) -> NightJudgement {
    for event in log {
        if let Kind::Trouble { problem } = &event.kind
            && problem.whose == Blame::Answer
        {
            return NightJudgement::failed("One of your scripts ended this night early.", None)
                .with_cause(Some(&problem.text));
        }
    }
    let run = NightRun { night, setup, log, verdict, calls: observed_calls(log) };
    let Some(mut judgement) = run.broken_rule().or_else(|| run.overlap()).or_else(|| run.wrong_payments()) else {
        return NightJudgement { is_passed: true, what: run.success_text(), ..NightJudgement::default() };
    };
    let mistakes = run.mistakes();
    judgement.at = mistakes.first().map(|(seq, _)| *seq).or(judgement.at);
    judgement.causes.splice(..0, mistakes.into_iter().map(|(_, text)| text));
    judgement
}

struct NightRun<'a> {
    night: Night,
    setup: &'a Setup,
    log: &'a [Event],
    verdict: &'a Verdict,
    calls: Vec<ObservedCall<'a>>,
}

impl NightRun<'_> {
    fn broken_rule(&self) -> Option<NightJudgement> {
        if self.grant_of("A").is_none() {
            return Some(NightJudgement::failed("A was the first to ask, and did not get the lock.", None));
        }
        match self.night {
            Night::WakeTogether | Night::BusyLock | Night::LostReplyWithKey => None,
            Night::Crash => self.judge_crash(),
            Night::LongJob => self.judge_long_job(),
            _ if self.grant_of("B").is_none() => Some(NightJudgement::failed(
                "B could not take over, although A’s lease should have been over.",
                self.last_call_of("B"),
            )),
            Night::LateRenewal => {
                let renewal = self.calls.iter().find(|call| call.replica == "A" && call.script == Script::Renew)?;
                renewal.mistake(self.setup.lease_ms)?;
                Some(NightJudgement::failed(
                    "A’s renewal came too late, so your script should have refused it and changed nothing.",
                    Some(renewal.seq),
                ))
            }
            Night::LateRelease => None,
            Night::LostReply => {
                let repeat = self.verdict.ticks.iter().find_map(|tick| tick.payments.get(1))?;
                let what = "A never heard that the bank had paid, so it wrote no done mark and released the lock. B \
                            was waiting, got the lock, and paid again.";
                let cause = "Nobody crashed, and the lock did its job. But every replica that waits is also a retry.";
                Some(NightJudgement::failed(what, Some(repeat.event)).with_cause(Some(cause)))
            }
            Night::LongPause => {
                let repeat = self.verdict.ticks.iter().find_map(|tick| tick.payments.get(1))?;
                let cause =
                    "The done mark did not help: A had checked it before the pause, and B wrote it during the pause.";
                let judgement = NightJudgement::failed(
                    "A’s key expired, so B paid. Then A woke up, and paid too.",
                    Some(repeat.event),
                );
                Some(judgement.with_cause(self.setup.done_mark.then_some(cause)))
            }
        }
    }

    fn judge_crash(&self) -> Option<NightJudgement> {
        if self.grant_of("B").is_none() {
            let judgement = NightJudgement::failed(
                "B could not take over in time, and the tick was never paid.",
                self.last_call_of("B"),
            );
            let cause = format!(
                "The lease is {}, and a crashed holder blocks the others for that long.",
                span(self.setup.lease_ms)
            );
            return Some(
                judgement
                    .with_blamed_setting(WrongSetting::LongLease, (self.setup.lease_ms > TAKEOVER_MS).then_some(cause)),
            );
        }
        let due = self.first_event_seq("B", |kind| matches!(kind, Kind::SlotDue { .. }))?;
        let end = self.first_event_seq("B", |kind| matches!(kind, Kind::Granted { .. } | Kind::Finished { .. }))?;
        let at_us = |seq: u64| Some(self.log.iter().find(|event| event.seq == seq)?.at_us);
        if RunClock::of(self.log).skipped_between(at_us(due)?, at_us(end)?) <= MAX_WAIT_MS {
            return None;
        }
        let wait = span(self.setup.acquire_timeout_ms);
        let cause = format!("A replica waits for up to {wait}, so ticks and their threads pile up behind a busy lock.");
        Some(
            NightJudgement::failed("B was still waiting after a minute.", Some(end))
                .with_blamed_setting(WrongSetting::LongWait, Some(cause)),
        )
    }

    fn judge_long_job(&self) -> Option<NightJudgement> {
        let job = self.first_event_seq("A", |kind| matches!(kind, Kind::Entered { .. }))?
            ..self.first_event_seq("A", |kind| matches!(kind, Kind::WorkEnded { .. }))?;
        let is_loss = |event: &&Event| matches!(event.kind, Kind::Key { value: None, .. } | Kind::StopAsked { .. });
        let loss = self.log.iter().filter(|event| job.contains(&event.seq)).find(is_loss)?;
        Some(NightJudgement::failed("A lost the lock in the middle of its job.", Some(loss.seq)))
    }

    fn overlap(&self) -> Option<NightJudgement> {
        let overlap = self.verdict.overlaps.iter().find(|overlap| overlap.certain)?;
        let [first, second] = overlap.events[..] else { return None };
        let replica_of = |seq| self.log.iter().find(|event| event.seq == seq)?.replica();
        Some(NightJudgement::failed(
            format!("{} got in while {} was still working.", replica_of(second)?, replica_of(first)?),
            Some(second),
        ))
    }

    fn wrong_payments(&self) -> Option<NightJudgement> {
        let tick = self.verdict.ticks.iter().find(|tick| tick.payments.len() != 1)?;
        if let [first, second, ..] = tick.payments.as_slice() {
            let replica = &second.attempt.replica;
            let holder = &first.attempt.replica;
            let what =
                format!("{replica} waited while {holder} paid, got the lock next, and paid the same tick again.");
            let cause = format!("The done mark is off, so nothing told {replica} that the tick was already paid.");
            let judgement = NightJudgement::failed(what, self.grant_of(replica));
            return Some(
                judgement.with_blamed_setting(WrongSetting::NoDoneMark, (!self.setup.done_mark).then_some(cause)),
            );
        }
        if self.night != Night::BusyLock || self.grant_of("B").is_some() {
            return Some(NightJudgement::failed("A tick was never paid.", None));
        }
        let cause = "The wait for the lock is off, so B gave up, although A needed only 10 s more.".to_owned();
        let judgement =
            NightJudgement::failed("B did not get the lock, so the next tick was never paid.", self.last_call_of("B"));
        Some(judgement.with_blamed_setting(WrongSetting::NoWait, (self.setup.acquire_timeout_ms == 0).then_some(cause)))
    }

    fn success_text(&self) -> String {
        let stayed_out = |replica| match self.first_event_seq(replica, |kind| matches!(kind, Kind::FoundDone { .. })) {
            Some(_) => format!("{replica} waited, found the done mark, and did not pay again"),
            None => format!("{replica} skipped the tick"),
        };
        let is_key_without_expiry = |event: &Event| matches!(event.kind, Kind::Key { value: Some(_), pttl_ms: -1, .. });

        match self.night {
            Night::WakeTogether => format!("A paid. {}.", stayed_out("B")),
            Night::Crash => format!(
                "B gave up in time. After A’s lease of {}, somebody fired the tick again, and B paid.",
                span(self.setup.lease_ms)
            ),
            Night::LongJob if self.log.iter().any(is_key_without_expiry) => {
                format!("A’s key never expires, so it outlasted the job. {}.", stayed_out("B"))
            }
            Night::LongJob => format!("A kept the lock by renewing it. {}.", stayed_out("B")),
            Night::LateRenewal => "A stopped when its lease ended, and B paid. Your `renew` told A no.".to_owned(),
            Night::LateRelease => format!("B kept the lock. {}.", stayed_out("C")),
            Night::BusyLock => "B waited until A was done, and then paid the next tick.".to_owned(),
            Night::LongPause | Night::LostReply => "The bank got no second payment.".to_owned(),
            Night::LostReplyWithKey => {
                "B sent the payment again, with the same idempotency key, and the bank ignored the repeat.".to_owned()
            }
        }
    }

    /// The first mistake of each script with its event, the earliest first.
    fn mistakes(&self) -> Vec<(u64, String)> {
        let first_of = |script| {
            let mut script_calls = self.calls.iter().filter(|call| call.script == script);
            script_calls.find_map(|call| Some((call.seq, call.mistake(self.setup.lease_ms)?)))
        };
        let mut mistakes: Vec<_> = Script::ALL.into_iter().filter_map(first_of).collect();
        mistakes.sort();
        mistakes
    }

    fn first_event_seq(&self, replica: &str, predicate: fn(&Kind) -> bool) -> Option<u64> {
        self.log.iter().find(|event| event.replica() == Some(replica) && predicate(&event.kind)).map(|event| event.seq)
    }

    fn grant_of(&self, replica: &str) -> Option<u64> {
        self.first_event_seq(replica, |kind| matches!(kind, Kind::Granted { .. }))
    }

    fn last_call_of(&self, replica: &str) -> Option<u64> {
        self.calls.iter().rfind(|call| call.replica == replica).map(|call| call.seq)
    }
}
