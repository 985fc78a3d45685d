//! Step 7: write a test that can fail, run it from the page and from the command line, repeat a seeded run, and measure
//! takeover times.

mod scenes;
#[cfg(test)]
mod tests;

use super::learner_test::LearnerTest;
use super::{Check, DONE_ONLY, Evaluation, LessonStep, Proof, RunRecord, ScenarioRun, Task};

pub(super) const STEP: LessonStep = LessonStep {
    number: 7,
    text: include_str!("text.md"),
    scripts: &[
        ("pause-too-late", include_str!("pause-too-late.toml")),
        ("five-kills", include_str!("five-kills.toml")),
    ],
    tasks: TASKS,
    required: &["e", "f"],
    scenes: scenes::SCENES,
    stage: &[],
};

const TASKS: &[Task] = &[
    Task::of_check("a", &["held", "failed"], Check::OwnRuns(holds_and_fails)).with_hints(&[
        "nothing-run",
        "no-verdict",
        "one-alone",
        "no-fault",
        "never-failed",
        "never-held",
    ]),
    Task::of_check("b", DONE_ONLY, Check::OwnRuns(same_on_command_line)).with_hints(&[
        "nothing-imported",
        "other-script",
        "other-figures",
    ]),
    Task::of_check("c", DONE_ONLY, Check::OwnRuns(same_seed_twice)).with_hints(&[
        "no-chaos",
        "idle-chaos",
        "once",
        "differs",
    ]),
    Task::of_scenes("d", DONE_ONLY),
    Task::of_scenes("e", &["green"]),
    Task::of_check("f", &["failed", "held"], Check::LearnerTest(catches_the_bug)).with_hints(&[
        "no-hit",
        "both-held",
        "after-check",
        "both-failed",
    ]),
];

impl ScenarioRun {
    /// Whether both runs played the same script under the same strategy.
    fn repeats(&self, other: &ScenarioRun) -> bool {
        self.script == other.script && self.strategy == other.strategy
    }

    fn proves(&self, mark: &'static str) -> Proof {
        Proof { mark, event: self.event, run: Some(self.run.clone()) }
    }
}

/// Checks that the learner's test failed under the broken lock and held under the correct one.
fn catches_the_bug(broken: &RunRecord, correct: &RunRecord) -> Evaluation {
    let holds = |record: &RunRecord| {
        LearnerTest::of_script(record.script()).is_none_or(|learner_test| learner_test.holds(&record.verdict()))
    };
    let proof = |mark, record: &RunRecord| Proof { mark, event: record.seq, run: Some(record.run.clone()) };
    match (holds(broken), holds(correct)) {
        _ if !broken.has_fault_hit_holder() || !correct.has_fault_hit_holder() => Evaluation::hint("no-hit"),
        (false, true) => Evaluation { proved: vec![proof("failed", broken), proof("held", correct)], hint: None },
        (true, _) => Evaluation::hint("both-held"),
        (false, false)
            if LearnerTest::of_script(correct.script())
                .is_some_and(|learner_test| learner_test.pauses_after_the_check()) =>
        {
            Evaluation::hint("after-check")
        }
        (false, false) => Evaluation::hint("both-failed"),
    }
}

/// Checks that the same script passed under one strategy and failed under another. In both runs, a fault must have hit
/// the lock holder.
fn holds_and_fails(runs: &[ScenarioRun]) -> Evaluation {
    let browser_runs: Vec<&ScenarioRun> = runs.iter().filter(|run| !run.is_imported).collect();
    // The exit status is 0 if all expectations held, 1 if one failed, and higher if the run has no verdict.
    let is_eligible = |run: &&&ScenarioRun| run.is_holder_hit && run.replicas >= 2 && run.exit <= 1;
    for held in browser_runs.iter().filter(is_eligible).filter(|run| run.exit == 0) {
        let fails_under_other_strategy =
            |other: &&&ScenarioRun| other.script == held.script && other.strategy != held.strategy && other.exit == 1;
        if let Some(failed) = browser_runs.iter().filter(is_eligible).find(fails_under_other_strategy) {
            return Evaluation { proved: vec![held.proves("held"), failed.proves("failed")], hint: None };
        }
    }
    let Some(last) = browser_runs.last() else { return Evaluation::hint("nothing-run") };
    Evaluation::hint(match last {
        ScenarioRun { exit: 2.., .. } => "no-verdict",
        ScenarioRun { replicas: ..2, .. } => "one-alone",
        ScenarioRun { is_holder_hit: false, .. } => "no-fault",
        ScenarioRun { exit: 0, .. } => "never-failed",
        _ => "never-held",
    })
}

/// Checks that an imported command-line run has the same results as a browser run of the same script and strategy.
fn same_on_command_line(runs: &[ScenarioRun]) -> Evaluation {
    let mut hint = "nothing-imported";
    for imported_run in runs.iter().filter(|run| run.is_imported) {
        let mut matching_runs = runs
            .iter()
            .filter(|browser_run| {
                !browser_run.is_imported && browser_run.exit <= 1 && browser_run.repeats(imported_run)
            })
            .peekable();
        hint = if matching_runs.peek().is_some() { "other-figures" } else { "other-script" };
        if matching_runs.any(|browser_run| browser_run.figures == imported_run.figures) {
            return Evaluation { proved: vec![imported_run.proves(super::DONE)], hint: None };
        }
    }
    Evaluation::hint(hint)
}

/// Checks that two runs of the same seeded scenario gave the same results.
fn same_seed_twice(runs: &[ScenarioRun]) -> Evaluation {
    let with_chaos = || runs.iter().filter(|run| run.has_chaos && run.exit <= 1);
    let chaos_runs: Vec<&ScenarioRun> = with_chaos().filter(|run| !run.is_chaos_idle).collect();
    let mut hint = match with_chaos().next_back() {
        None => "no-chaos",
        Some(last) if last.is_chaos_idle => "idle-chaos",
        Some(_) => "once",
    };
    for (index, run) in chaos_runs.iter().enumerate() {
        for earlier in chaos_runs[..index].iter().filter(|earlier| earlier.repeats(run)) {
            if earlier.figures == run.figures {
                return Evaluation { proved: vec![run.proves(super::DONE)], hint: None };
            }
            hint = "differs";
        }
    }
    Evaluation::hint(hint)
}
