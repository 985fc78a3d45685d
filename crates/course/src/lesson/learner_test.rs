//! The test that the learner builds in step 7: a fault between two lines of the listing, and an assertion that must
//! hold. It becomes a scenario file, which runs under a broken lock and under the lock that it was made from.

mod sync_points;

use domain::judge::{Finding, Verdict};
use domain::strategy::Anchor;

use super::record::SCHEDULE;
use super::scripts::{CRON, TICK};

/// The lock without a bug.
pub const CORRECT_LOCK: &str = "redis-set-nx";

/// One choice of the form. `id` is part of the names under which results are stored.
#[derive(Debug)]
pub struct FormOption<T> {
    pub id: &'static str,
    pub text: &'static str,
    pub value: T,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum TestFault {
    Pause,
    Crash,
}

/// A place between two lines of the listing, at which the fault is injected.
#[derive(Debug)]
pub struct FaultPoint {
    /// The line below this point, or `None` after the last line.
    pub next_line: Option<Anchor>,
    /// The name that scenario files give to this point, at which a replica can be stopped.
    gate: &'static str,
    is_lock_held: bool,
}

#[derive(Debug)]
pub struct Assertion {
    /// The line in the file's `[expect]`.
    expectation: &'static str,
    /// The same as a statement of the test.
    statement: &'static str,
    holds: fn(&Verdict) -> bool,
}

/// The broken locks. The value is the strategy's name.
pub static BUGS: [FormOption<&str>; 2] = [
    FormOption { id: "no-check", text: "It never checks its lease", value: "redis-set-nx/leads-on" },
    FormOption { id: "plain-del", text: "It releases with a plain DEL", value: "redis-set-nx/plain-del" },
];

pub static FAULTS: [FormOption<TestFault>; 2] = [
    FormOption { id: "pause", text: "A pauses for longer than a lease", value: TestFault::Pause },
    FormOption { id: "crash", text: "A crashes", value: TestFault::Crash },
];

pub static FAULT_POINTS: [FormOption<FaultPoint>; 5] = [
    fault_point_option("lock", "before it asks for the lock", Some(Anchor::Acquire), "send:acquire", false),
    fault_point_option("work", "just as it starts the job", Some(Anchor::Work), "enter", true),
    fault_point_option("pay", "before it pays, after any check", Some(Anchor::Pay), "effect", true),
    fault_point_option("release", "before it releases", Some(Anchor::Release), "send:release", true),
    fault_point_option("end", "after it has released", None, "done", false),
];

pub static ASSERTIONS: [FormOption<Assertion>; 4] = [
    assertion_option(
        "once",
        "The tick is not paid twice",
        "effects_per_slot = { max = 1 }",
        "assertNotPaidTwice();",
        |verdict| verdict.most_effects() <= 1,
    ),
    assertion_option("paid", "The tick is not missed", "missed_slots = 0", "assertPaid();", |verdict| {
        verdict.missed_slots.is_empty()
    }),
    assertion_option("apart", "A and B never run at once", "overlaps = 0", "assertNeverRanTogether();", |verdict| {
        has_no_certain_finding(&verdict.overlaps)
    }),
    assertion_option(
        "own",
        "A never releases B’s lock",
        "foreign_releases = 0",
        "assertReleasedOnlyOwnLock(A);",
        |verdict| has_no_certain_finding(&verdict.foreign_releases),
    ),
];

const fn fault_point_option(
    id: &'static str,
    text: &'static str,
    next_line: Option<Anchor>,
    gate: &'static str,
    is_lock_held: bool,
) -> FormOption<FaultPoint> {
    FormOption { id, text, value: FaultPoint { next_line, gate, is_lock_held } }
}

const fn assertion_option(
    id: &'static str,
    text: &'static str,
    expectation: &'static str,
    statement: &'static str,
    holds: fn(&Verdict) -> bool,
) -> FormOption<Assertion> {
    FormOption { id, text, value: Assertion { expectation, statement, holds } }
}

fn has_no_certain_finding(findings: &[Finding]) -> bool {
    findings.iter().all(|finding| !finding.certain)
}

#[derive(Clone, Copy, Debug)]
pub struct LearnerTest {
    pub bug: &'static FormOption<&'static str>,
    pub fault: &'static FormOption<TestFault>,
    pub point: &'static FormOption<FaultPoint>,
    pub assertion: &'static FormOption<Assertion>,
}

impl Default for LearnerTest {
    /// A test that catches nothing, so that the learner has something to find.
    fn default() -> LearnerTest {
        LearnerTest { bug: &BUGS[0], fault: &FAULTS[0], point: &FAULT_POINTS[0], assertion: &ASSERTIONS[0] }
    }
}

impl LearnerTest {
    /// Takes the ids of the bug, the fault, the fault point and the assertion.
    pub fn of([bug, fault, point, assertion]: [&str; 4]) -> Option<LearnerTest> {
        fn find<T>(options: &'static [FormOption<T>], id: &str) -> Option<&'static FormOption<T>> {
            options.iter().find(|option| option.id == id)
        }
        Some(LearnerTest {
            bug: find(&BUGS, bug)?,
            fault: find(&FAULTS, fault)?,
            point: find(&FAULT_POINTS, point)?,
            assertion: find(&ASSERTIONS, assertion)?,
        })
    }

    /// Reads one of the two names that [`LearnerTest::scripts`] gives.
    pub fn of_script(script: &str) -> Option<LearnerTest> {
        let (name, _) = script.split_once('@')?;
        let ids: Vec<&str> = name.strip_prefix("test.")?.split('.').collect();
        LearnerTest::of(ids.try_into().ok()?)
            .filter(|learner_test| learner_test.scripts().iter().any(|known| known == script))
    }

    /// The names of the two runs: under the broken lock, and under the correct one.
    pub fn scripts(&self) -> [String; 2] {
        let LearnerTest { bug, fault, point, assertion } = self;
        [bug.value, CORRECT_LOCK]
            .map(|lock| format!("test.{}.{}.{}.{}@{lock}", bug.id, fault.id, point.id, assertion.id))
    }

    pub fn holds(&self, verdict: &Verdict) -> bool {
        (self.assertion.value.holds)(verdict)
    }

    /// Whether A pauses between the correct lock's last check and the payment.
    pub fn pauses_after_the_check(&self) -> bool {
        self.fault.value == TestFault::Pause && self.point.value.next_line == Some(Anchor::Pay)
    }

    /// The scenario file, set to the broken lock.
    pub fn file(&self) -> String {
        let FaultPoint { gate, is_lock_held, next_line } = self.point.value;
        // A replica that pauses or crashes before it has entered would skip the tick, and the listing has no line for
        // that.
        let is_in_job = next_line == Some(Anchor::Work);
        let slow_job = if is_in_job { "[setup.replica.A]\nwork_ms = 60000\n\n" } else { "" };
        let is_pause = self.fault.value == TestFault::Pause;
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
            "version = {version}\nname = \"my-test\"\ntitle = \"{assertion}\"\n\n{steps}\n[expect]\n{expectation}\n\n\
             [setup]\nstrategy = \"{strategy}\"\nlease_ms = 600000\nstore_timeout_ms = 2000\nstart_time = \"{TICK}\"\n\n\
             {slow_job}[[schedule]]\nname = \"{SCHEDULE}\"\ncron = \"{CRON}\"\n",
            version = domain::format::VERSION,
            assertion = self.assertion.text,
            expectation = self.assertion.value.expectation,
            strategy = self.bug.value,
        )
    }
}

#[cfg(test)]
mod tests {
    use scenario::{FileProblem, Scenario};

    use super::*;

    #[test]
    fn every_choice_gives_a_valid_file_and_names_that_can_be_read_again() {
        for (bug, fault) in BUGS.iter().flat_map(|bug| FAULTS.iter().map(move |fault| (bug, fault))) {
            for (point, assertion) in
                FAULT_POINTS.iter().flat_map(|point| ASSERTIONS.iter().map(move |assertion| (point, assertion)))
            {
                let learner_test = LearnerTest { bug, fault, point, assertion };
                let read = Scenario::parse(&learner_test.file());
                let read = read.unwrap_or_else(|found| panic!("{}", FileProblem::render_all(&found, "my-test.toml")));
                assert!(read.expects_something());
                for script in learner_test.scripts() {
                    assert_eq!(LearnerTest::of_script(&script).unwrap().file(), learner_test.file());
                }
            }
        }
        assert!(LearnerTest::of_script("test.no-check.pause.pay.once@pg-lease").is_none(), "not one of the two locks");
        assert!(LearnerTest::of_script("test.no-check.pause.pay@redis-set-nx").is_none());
    }
}
