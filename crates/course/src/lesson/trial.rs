//! The test that the learner builds in step 7: a fault between two lines of the listing, and a promise that must hold.
//! It becomes a scenario file, which runs under a broken lock and under the lock that it was made from.

mod beats;

use domain::judge::{Finding, Verdict};
use domain::strategy::Anchor;

use super::record::SCHEDULE;
use super::scripts::{CRON, TICK};

/// The lock without a bug.
pub const SOUND_LOCK: &str = "redis-set-nx";

/// One choice of the form. `id` is part of the names under which results are stored.
#[derive(Debug)]
pub struct Pick<T> {
    pub id: &'static str,
    pub text: &'static str,
    pub value: T,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Strike {
    Pause,
    Crash,
}

/// A place between two lines.
#[derive(Debug)]
pub struct Gap {
    /// The line below the gap, or `None` after the last line.
    pub before: Option<Anchor>,
    gate: &'static str,
    is_lock_held: bool,
}

#[derive(Debug)]
pub struct Promise {
    /// The line in the file's `[expect]`.
    expectation: &'static str,
    /// The same as a statement of the test.
    assertion: &'static str,
    holds: fn(&Verdict) -> bool,
}

/// The broken locks. The value is the strategy's name.
pub static BUGS: [Pick<&str>; 2] = [
    Pick { id: "no-check", text: "It never checks its lease", value: "redis-set-nx/leads-on" },
    Pick { id: "plain-del", text: "It releases with a plain DEL", value: "redis-set-nx/plain-del" },
];

pub static STRIKES: [Pick<Strike>; 2] = [
    Pick { id: "pause", text: "A pauses for longer than a lease", value: Strike::Pause },
    Pick { id: "crash", text: "A crashes", value: Strike::Crash },
];

pub static GAPS: [Pick<Gap>; 5] = [
    gap("lock", "before it asks for the lock", Some(Anchor::Acquire), "send:acquire", false),
    gap("work", "just as it starts the job", Some(Anchor::Work), "enter", true),
    gap("pay", "before it pays, after any check", Some(Anchor::Pay), "effect", true),
    gap("release", "before it releases", Some(Anchor::Release), "send:release", true),
    gap("end", "after it has released", None, "done", false),
];

pub static PROMISES: [Pick<Promise>; 4] = [
    promise("once", "The tick is not paid twice", "effects_per_slot = { max = 1 }", "assertNotPaidTwice();", |found| {
        found.most_effects() <= 1
    }),
    promise("paid", "The tick is not missed", "missed_slots = 0", "assertPaid();", |found| {
        found.missed_slots.is_empty()
    }),
    promise("apart", "A and B never run at once", "overlaps = 0", "assertNeverRanTogether();", |found| {
        is_clear(&found.overlaps)
    }),
    promise("own", "A never releases B’s lock", "foreign_releases = 0", "assertReleasedOnlyOwnLock(A);", |found| {
        is_clear(&found.foreign_releases)
    }),
];

const fn gap(
    id: &'static str,
    text: &'static str,
    before: Option<Anchor>,
    gate: &'static str,
    is_lock_held: bool,
) -> Pick<Gap> {
    Pick { id, text, value: Gap { before, gate, is_lock_held } }
}

const fn promise(
    id: &'static str,
    text: &'static str,
    expectation: &'static str,
    assertion: &'static str,
    holds: fn(&Verdict) -> bool,
) -> Pick<Promise> {
    Pick { id, text, value: Promise { expectation, assertion, holds } }
}

fn is_clear(findings: &[Finding]) -> bool {
    findings.iter().all(|finding| !finding.certain)
}

#[derive(Clone, Copy, Debug)]
pub struct Trial {
    pub bug: &'static Pick<&'static str>,
    pub strike: &'static Pick<Strike>,
    pub gap: &'static Pick<Gap>,
    pub promise: &'static Pick<Promise>,
}

impl Default for Trial {
    /// A test that catches nothing, so that the learner has something to find.
    fn default() -> Trial {
        Trial { bug: &BUGS[0], strike: &STRIKES[0], gap: &GAPS[0], promise: &PROMISES[0] }
    }
}

impl Trial {
    /// Takes the ids of the bug, the strike, the gap and the promise.
    pub fn of([bug, strike, gap, promise]: [&str; 4]) -> Option<Trial> {
        fn find<T>(picks: &'static [Pick<T>], id: &str) -> Option<&'static Pick<T>> {
            picks.iter().find(|pick| pick.id == id)
        }
        Some(Trial {
            bug: find(&BUGS, bug)?,
            strike: find(&STRIKES, strike)?,
            gap: find(&GAPS, gap)?,
            promise: find(&PROMISES, promise)?,
        })
    }

    /// Reads one of the two names that [`Trial::scripts`] gives.
    pub fn of_script(script: &str) -> Option<Trial> {
        let (name, _) = script.split_once('@')?;
        let ids: Vec<&str> = name.strip_prefix("test.")?.split('.').collect();
        Trial::of(ids.try_into().ok()?).filter(|trial| trial.scripts().iter().any(|known| known == script))
    }

    /// The names of the two runs: under the broken lock, and under the sound one.
    pub fn scripts(&self) -> [String; 2] {
        let Trial { bug, strike, gap, promise } = self;
        [bug.value, SOUND_LOCK].map(|lock| format!("test.{}.{}.{}.{}@{lock}", bug.id, strike.id, gap.id, promise.id))
    }

    pub fn holds(&self, verdict: &Verdict) -> bool {
        (self.promise.value.holds)(verdict)
    }

    /// Whether A pauses between the sound lock's last check and the payment.
    pub fn pauses_after_the_check(&self) -> bool {
        self.strike.value == Strike::Pause && self.gap.value.before == Some(Anchor::Pay)
    }

    /// The scenario file, set to the broken lock.
    pub fn file(&self) -> String {
        let Gap { gate, is_lock_held, before } = self.gap.value;
        // A replica that is struck before it has entered would skip the tick, and the listing has no line for that.
        let is_in_job = before == Some(Anchor::Work);
        let slow_job = if is_in_job { "[setup.replica.A]\nwork_ms = 60000\n\n" } else { "" };
        let is_pause = self.strike.value == Strike::Pause;
        let advance =
            |replica: &str, gate: &str| format!("advance = {{ replica = \"{replica}\", until = \"{gate}\" }}");
        let steps = [
            Some(format!("fire = {{ schedule = \"{SCHEDULE}\", to = \"A\" }}")),
            Some(advance("A", gate)),
            is_lock_held.then(|| "wait = { lock = \"held\" }".to_owned()),
            is_in_job.then(|| "step = { replica = \"A\", until = \"work\" }".to_owned()),
            Some(if is_pause { "pause = \"A\"" } else { "kill = \"A\"" }.to_owned()),
            Some("pass_lease = true".to_owned()),
            Some(format!("fire = {{ schedule = \"{SCHEDULE}\", to = \"B\", again = true }}")),
            Some(advance("B", "effect")),
            is_pause.then(|| "resume = \"A\"".to_owned()),
            // Unlike `advance`, this skips the rest of a slow job.
            is_pause.then(|| "step = { replica = \"A\", until = \"done\" }".to_owned()),
            Some(advance("B", "done")),
        ];
        let steps: String = steps.into_iter().flatten().map(|step| format!("[[step]]\n{step}\n")).collect();
        format!(
            "name = \"my-test\"\ntitle = \"{promise}\"\n\n{steps}\n[expect]\n{expectation}\n\n\
             [setup]\nstrategy = \"{strategy}\"\nlease_ms = 600000\nstore_timeout_ms = 2000\nstart_time = \"{TICK}\"\n\n\
             {slow_job}[[schedule]]\nname = \"{SCHEDULE}\"\ncron = \"{CRON}\"\n",
            promise = self.promise.text,
            expectation = self.promise.value.expectation,
            strategy = self.bug.value,
        )
    }
}

#[cfg(test)]
mod tests {
    use scenario::{Problem, Scenario};

    use super::*;

    #[test]
    fn every_choice_gives_a_valid_file_and_names_that_can_be_read_again() {
        for (bug, strike) in BUGS.iter().flat_map(|bug| STRIKES.iter().map(move |strike| (bug, strike))) {
            for (gap, promise) in GAPS.iter().flat_map(|gap| PROMISES.iter().map(move |promise| (gap, promise))) {
                let trial = Trial { bug, strike, gap, promise };
                let read = Scenario::parse(&trial.file());
                let read = read.unwrap_or_else(|found| panic!("{}", Problem::render_all(&found, "my-test.toml")));
                assert!(read.expects_something());
                for script in trial.scripts() {
                    assert_eq!(Trial::of_script(&script).unwrap().file(), trial.file());
                }
            }
        }
        assert!(Trial::of_script("test.no-check.pause.pay.once@pg-lease").is_none(), "not one of the two locks");
        assert!(Trial::of_script("test.no-check.pause.pay@redis-set-nx").is_none());
    }
}
