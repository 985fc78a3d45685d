//! Judges a night by its log. It passes if its rule holds, no two jobs overlap, and each tick is paid exactly once.

use domain::action::Action;
use domain::event::{Blame, Event, Kind};
use domain::grading::{BlamedSetting, Night, WrongSetting};
use domain::judge::Verdict;
use domain::setup::Setup;
use domain::strategy::your_lock::Script;
use film::span;

use super::calls::{ObservedCall, calls};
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

    fn blaming(self, setting: WrongSetting, sentence: Option<String>) -> NightJudgement {
        NightJudgement { setting: sentence.map(|sentence| (setting, sentence)), ..self }
    }

    fn failed(what: impl Into<String>, at: Option<u64>) -> NightJudgement {
        NightJudgement { what: what.into(), at, ..NightJudgement::default() }
    }

    fn because(mut self, cause: Option<impl Into<String>>) -> NightJudgement {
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
                .because(Some(&problem.text));
        }
    }
    let run = NightRun { night, setup, log, verdict, calls: calls(log) };
    let Some(mut finding) = run.broken_rule().or_else(|| run.overlap()).or_else(|| run.wrong_payments()) else {
        return NightJudgement { is_passed: true, what: run.success_text(), ..NightJudgement::default() };
    };
    let mistakes = run.mistakes();
    finding.at = mistakes.first().map(|(seq, _)| *seq).or(finding.at);
    finding.causes.splice(..0, mistakes.into_iter().map(|(_, text)| text));
    finding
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
            Night::Crash => self.crash(),
            Night::LongJob => self.long_job(),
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
                Some(NightJudgement::failed(what, Some(repeat.event)).because(Some(cause)))
            }
            Night::LongPause => {
                let repeat = self.verdict.ticks.iter().find_map(|tick| tick.payments.get(1))?;
                let cause =
                    "The done mark did not help: A had checked it before the pause, and B wrote it during the pause.";
                let finding = NightJudgement::failed(
                    "A’s key expired, so B paid. Then A woke up, and paid too.",
                    Some(repeat.event),
                );
                Some(finding.because(self.setup.done_mark.then_some(cause)))
            }
        }
    }

    fn crash(&self) -> Option<NightJudgement> {
        if self.grant_of("B").is_none() {
            let finding = NightJudgement::failed(
                "B could not take over in time, and the tick was never paid.",
                self.last_call_of("B"),
            );
            let cause = format!(
                "The lease is {}, and a crashed holder blocks the others for that long.",
                span(self.setup.lease_ms)
            );
            return Some(
                finding.blaming(WrongSetting::LongLease, (self.setup.lease_ms > TAKEOVER_MS).then_some(cause)),
            );
        }
        let due = self.first("B", |kind| matches!(kind, Kind::SlotDue { .. }))?;
        let end = self.first("B", |kind| matches!(kind, Kind::Granted { .. } | Kind::Finished { .. }))?;
        let skips = self.log.iter().filter(|event| (due..end).contains(&event.seq)).map(|event| match event.kind {
            Kind::StepBegan { action: Action::Elapse { ms }, .. } => ms,
            _ => 0,
        });
        if skips.fold(0, u64::saturating_add) <= MAX_WAIT_MS {
            return None;
        }
        let wait = span(self.setup.acquire_timeout_ms);
        let cause = format!("A replica waits for up to {wait}, so ticks and their threads pile up behind a busy lock.");
        Some(
            NightJudgement::failed("B was still waiting after a minute.", Some(end))
                .blaming(WrongSetting::LongWait, Some(cause)),
        )
    }

    fn long_job(&self) -> Option<NightJudgement> {
        let job = self.first("A", |kind| matches!(kind, Kind::Entered { .. }))?
            ..self.first("A", |kind| matches!(kind, Kind::WorkEnded { .. }))?;
        let is_loss = |event: &&Event| matches!(event.kind, Kind::Key { value: None, .. } | Kind::StopAsked { .. });
        let loss = self.log.iter().filter(|event| job.contains(&event.seq)).find(is_loss)?;
        Some(NightJudgement::failed("A lost the lock in the middle of its job.", Some(loss.seq)))
    }

    fn overlap(&self) -> Option<NightJudgement> {
        let overlap = self.verdict.overlaps.iter().find(|overlap| overlap.certain)?;
        let [first, second] = overlap.events[..] else { return None };
        let name = |seq| self.log.iter().find(|event| event.seq == seq)?.replica();
        Some(NightJudgement::failed(
            format!("{} got in while {} was still working.", name(second)?, name(first)?),
            Some(second),
        ))
    }

    fn wrong_payments(&self) -> Option<NightJudgement> {
        let tick = self.verdict.ticks.iter().find(|tick| tick.payments.len() != 1)?;
        if let [first, second, ..] = tick.payments.as_slice() {
            let name = &second.attempt.replica;
            let holder = &first.attempt.replica;
            let what = format!("{name} waited while {holder} paid, got the lock next, and paid the same tick again.");
            let cause = format!("The done mark is off, so nothing told {name} that the tick was already paid.");
            let finding = NightJudgement::failed(what, self.grant_of(name));
            return Some(finding.blaming(WrongSetting::NoDoneMark, (!self.setup.done_mark).then_some(cause)));
        }
        if self.night != Night::BusyLock || self.grant_of("B").is_some() {
            return Some(NightJudgement::failed("A tick was never paid.", None));
        }
        let cause = "The wait for the lock is off, so B gave up, although A needed only 10 s more.".to_owned();
        let finding =
            NightJudgement::failed("B did not get the lock, so the next tick was never paid.", self.last_call_of("B"));
        Some(finding.blaming(WrongSetting::NoWait, (self.setup.acquire_timeout_ms == 0).then_some(cause)))
    }

    fn success_text(&self) -> String {
        let stayed_out = |name| match self.first(name, |kind| matches!(kind, Kind::FoundDone { .. })) {
            Some(_) => format!("{name} waited, found the done mark, and did not pay again"),
            None => format!("{name} skipped the tick"),
        };
        match self.night {
            Night::WakeTogether => format!("A paid. {}.", stayed_out("B")),
            Night::Crash => format!(
                "B gave up in time. After A’s lease of {}, somebody fired the tick again, and B paid.",
                span(self.setup.lease_ms)
            ),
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
            let mut own = self.calls.iter().filter(|call| call.script == script);
            own.find_map(|call| Some((call.seq, call.mistake(self.setup.lease_ms)?)))
        };
        let mut all: Vec<_> = Script::ALL.into_iter().filter_map(first_of).collect();
        all.sort();
        all
    }

    fn first(&self, name: &str, is_meant: fn(&Kind) -> bool) -> Option<u64> {
        self.log.iter().find(|event| event.replica() == Some(name) && is_meant(&event.kind)).map(|event| event.seq)
    }

    fn grant_of(&self, name: &str) -> Option<u64> {
        self.first(name, |kind| matches!(kind, Kind::Granted { .. }))
    }

    fn last_call_of(&self, name: &str) -> Option<u64> {
        self.calls.iter().rfind(|call| call.replica == name).map(|call| call.seq)
    }
}
