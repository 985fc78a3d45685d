//! "Choose the lease" in step 5: the leases on offer, and the two nights that run with each.
//!
//! A script moves each replica when its time has come. One long skip would let A finish before B has retried.
//!
//! A night is one scripted run with one kind of trouble: a slow job, or a crash.

use film::lease_choice::{LEASE_MINUTES, TAKEOVER_MINUTES};
use film::{Film, SceneResult};

use super::RunRecord;
use super::scene::{self, ExpectedEnding};

const MINUTE_MS: u64 = 60_000;
const SLOW_JOB_MS: u64 = 15 * MINUTE_MS;
const USUAL_JOB_MS: u64 = MINUTE_MS;
const CRASH_AFTER_MS: u64 = 30_000;
/// A replica is moved this long after its time, so that it never ties with a timer.
const MARGIN_MS: u64 = 1000;

/// A lease that is too short, one that is too long, and one that gets through both nights.
pub(super) const GOALS: &[&[ExpectedEnding]] = &[
    &[ExpectedEnding::Twice, ExpectedEnding::Open],
    &[ExpectedEnding::Open, ExpectedEnding::TakenOverAfter(TAKEOVER_MINUTES)],
    &[ExpectedEnding::Once, ExpectedEnding::TakenOverWithin(TAKEOVER_MINUTES)],
];

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum LeaseNight {
    Slow,
    Crash,
}

/// One night with one lease.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct LeaseRun {
    pub night: LeaseNight,
    pub minutes: u64,
    pub is_renewed: bool,
}

impl LeaseRun {
    /// Both nights of each fixed lease, and then those of each renewed one.
    pub fn all() -> impl Iterator<Item = LeaseRun> {
        let leases =
            [false, true].into_iter().flat_map(|is_renewed| LEASE_MINUTES.map(|minutes| (minutes, is_renewed)));
        leases.flat_map(|(minutes, is_renewed)| {
            [LeaseNight::Slow, LeaseNight::Crash].map(|night| LeaseRun { night, minutes, is_renewed })
        })
    }

    pub fn of_script(name: &str) -> Option<LeaseRun> {
        LeaseRun::all().find(|run| run.script() == name)
    }

    /// The name under which the result is stored.
    pub fn script(self) -> String {
        let night = if self.night == LeaseNight::Slow { "slow" } else { "crash" };
        format!("lease-{night}-{}{}", self.minutes, if self.is_renewed { "-renewed" } else { "" })
    }

    pub fn title(self) -> &'static str {
        match self.night {
            LeaseNight::Slow => "The job needs 15 min",
            LeaseNight::Crash => "A crashes after 30 s",
        }
    }

    /// How the run must end for its explanation to be true.
    pub fn ending(self) -> ExpectedEnding {
        if self.night == LeaseNight::Slow && self.runs_out_under_slow_job() {
            ExpectedEnding::Twice
        } else {
            ExpectedEnding::Once
        }
    }

    pub fn explanation(self) -> String {
        let minutes = self.minutes;
        match self.night {
            LeaseNight::Slow if self.runs_out_under_slow_job() => {
                format!("The lease ran out after {minutes} minutes, and B’s retry took over while A was working.")
            }
            LeaseNight::Slow if self.is_renewed => "A kept renewing its lease, so B stayed out.".to_owned(),
            LeaseNight::Slow => format!("A was done before its {minutes} minutes were over."),
            LeaseNight::Crash if self.is_renewed => "The renewals died with A, so its lease ran out.".to_owned(),
            LeaseNight::Crash => format!("B had to wait out all {minutes} minutes."),
        }
    }

    pub fn file(self) -> String {
        let (work_ms, moves) = match self.night {
            LeaseNight::Slow => (SLOW_JOB_MS, self.slow_night()),
            LeaseNight::Crash => (USUAL_JOB_MS, self.crash_night()),
        };
        let opening =
            ["fire = { schedule = \"settle-invoices\" }".to_owned(), step_until("A", "work"), step_until("B", "done")];
        let steps: String = opening.iter().chain(&moves).map(|step| format!("\n[[step]]\n{step}\n")).collect();
        format!(
            "name = \"{}\"\ntitle = \"{}, with a {}lease of {} min\"\n\n[setup]\nstrategy = \"pg-lease\"\n\
             handler = \"stubborn\"\nretry = true\nrenew = {}\nlease_ms = {}\nwork_ms = {work_ms}\n\
             store_timeout_ms = 2000\n{steps}",
            self.script(),
            self.title(),
            if self.is_renewed { "renewed " } else { "" },
            self.minutes,
            self.is_renewed,
            self.lease_ms(),
        )
    }

    fn lease_ms(self) -> u64 {
        self.minutes * MINUTE_MS
    }

    fn runs_out_under_slow_job(self) -> bool {
        !self.is_renewed && self.lease_ms() < SLOW_JOB_MS
    }

    /// B retries when the lease could be over, or else shortly before A's job is.
    fn slow_night(self) -> Vec<String> {
        let retry_ms = self.lease_ms().min(SLOW_JOB_MS - MINUTE_MS) + MARGIN_MS;
        let mut steps = vec![pass_time(retry_ms), RETRY_STEP.to_owned(), step_until("B", "work")];
        steps.extend([pass_time(SLOW_JOB_MS - retry_ms), step_until("A", "done")]);
        if self.runs_out_under_slow_job() {
            steps.push(pass_time(retry_ms));
        }
        steps.push(step_until("B", "done"));
        steps
    }

    /// Even the shortest lease has had no renewal when A crashes.
    fn crash_night(self) -> Vec<String> {
        vec![
            pass_time(CRASH_AFTER_MS),
            "kill = \"A\"".to_owned(),
            pass_time(self.lease_ms() + MARGIN_MS - CRASH_AFTER_MS),
            RETRY_STEP.to_owned(),
            step_until("B", "work"),
            pass_time(USUAL_JOB_MS + MARGIN_MS),
            step_until("B", "done"),
        ]
    }
}

const RETRY_STEP: &str = "step = \"B\"";

fn step_until(replica: &str, until: &str) -> String {
    format!("step = {{ replica = \"{replica}\", until = \"{until}\" }}")
}

fn pass_time(ms: u64) -> String {
    format!("pass_time = {{ ms = {ms} }}")
}

/// Sums up the slow night by its payments, and the crash by the time until B took over.
pub(super) fn result(film: &Film, record: &RunRecord) -> SceneResult {
    let payments = scene::payments(film, record);
    let is_crash = LeaseRun::of_script(record.script()).is_some_and(|run| run.night == LeaseNight::Crash);
    let Some(ms) = scene::takeover_ms(film).filter(|_| is_crash) else { return payments };
    SceneResult {
        words: format!("B waited {} min", (ms + MINUTE_MS / 2) / MINUTE_MS),
        note: payments.words,
        is_harm: ExpectedEnding::TakenOverAfter(TAKEOVER_MINUTES).holds(film, record),
        ..SceneResult::default()
    }
}
