//! Upgrades a learner's progress. It only adds: an answer, proof or result of a scene that is gone stays as it is.

use app::lesson::finale::compose::FinaleProgress;
use course::homework::Graded;
use course::lesson::finale::{self, Goal, Switch, Switches};
use course::lesson::{LessonStep, STEPS};
use domain::outcome::TickOutcome;

use crate::control::lesson::ProofRow;
use crate::tutor::finale::PROGRESS_KEY;
use crate::tutor::progress::ProgressFile;

/// Pairs of a mark and the mark that the same scene proves today.
const MOVED_MARKS: [(&str, &str); 4] =
    [("2/a/handler-m3", "2/d/next"), ("8/e/token", "8/f/token"), ("6/i/lives", "8/i/lives"), ("6/i/gone", "8/i/gone")];

/// For each step, the lists of tasks that once finished it. Each letter is a task.
const FORMERLY_REQUIRED: [&[&str]; 8] = [
    &["abc"],
    &["ab", "de"],
    &["abc"],
    &["abcd", "fp"],
    &["abc", "bd", "dep"],
    &["abcd", "ef", "fghp", "fhip"],
    &["abcd"],
    &["abcd", "bde", "dfp"],
];

/// The tasks among those that are gone, and had other marks than `done`.
const REMOVED_TASKS: [(&str, &str); 6] = [
    ("2/a", "tick-m1 tick-m2 tick-m3 handler-m1 handler-m2 handler-m3 effect-m1 effect-m2 effect-m3"),
    ("4/e", "rows"),
    ("5/a", "free held expired executed skipped lost"),
    ("5/b", "enter effect"),
    ("5/e", "renew"),
    ("6/i", "lives gone"),
];

pub fn progress(file: &mut ProgressFile) {
    for (former, today) in MOVED_MARKS {
        if let Some(proof) = find(&file.proofs, former)
            && find(&file.proofs, today).is_none()
        {
            file.proofs.push(ProofRow { mark: today.to_owned(), ..proof.clone() });
        }
    }

    for (step, lists) in STEPS.iter().zip(FORMERLY_REQUIRED) {
        keep_finished(&mut file.proofs, step, lists);
    }

    // The partition with its switches has moved from step 6 to step 8.
    for (script, result) in file.results.get(&6).cloned().unwrap_or_default() {
        if script.starts_with("night-") {
            file.results.entry(8).or_default().entry(script).or_insert(result);
        }
    }

    // A file had the proofs of a finished finale, but not the switches that had fixed the job.
    if finale::NIGHTS.into_iter().all(|night| find(&file.proofs, &finale::mark(night)).is_some()) {
        let switches = Switch::ALL.into_iter().try_fold(Switches::default(), Switches::with).unwrap_or_default();
        let progress = FinaleProgress {
            goal: Goal::Free,
            switches,
            previous_switches: switches,
            is_reused: true,
            ..FinaleProgress::default()
        };
        file.values.entry(PROGRESS_KEY.to_owned()).or_insert_with(|| serde_json::json!(progress));
    }

    for submission in file.homework.values_mut().flat_map(|exercise| &mut exercise.submissions) {
        graded(&mut submission.graded);
    }
}

/// The nights of `your-lock` had only a number of payments.
pub(super) fn graded(graded: &mut Graded) {
    for night in graded.nights_mut() {
        if night.outcome.is_none() && night.payments > 1 {
            night.outcome = Some(TickOutcome::Twice);
        }
    }
}

/// Whoever has done one of the `former_lists` of tasks has finished the step, whatever it requires today.
fn keep_finished(proofs: &mut Vec<ProofRow>, step: &LessonStep, former_lists: &[&str]) {
    let is_done = |task: &str| {
        marks_of(step, task).iter().all(|mark| find(proofs, &format!("{}/{task}/{mark}", step.number)).is_some())
    };
    let mark = step.finished_mark();
    if step.required.iter().all(|task| is_done(task)) || find(proofs, &mark).is_some() {
        return;
    }
    if !former_lists.iter().any(|list| list.chars().all(|task| is_done(&task.to_string()))) {
        return;
    }

    let prefix = format!("{}/", step.number);
    let times = proofs.iter().filter(|proof| proof.mark.starts_with(&prefix)).map(|proof| proof.proved_at);
    let proved_at = times.max().unwrap_or_default();
    proofs.push(ProofRow { mark, run: String::new(), event: 0, proved_at });
}

fn marks_of(step: &LessonStep, task: &str) -> Vec<&'static str> {
    if let Some(task) = step.task(task) {
        return task.marks.to_vec();
    }

    let name = format!("{}/{task}", step.number);
    match REMOVED_TASKS.iter().find(|(removed, _)| *removed == name) {
        Some((_, marks)) => marks.split(' ').collect(),
        None => vec!["done"],
    }
}

fn find<'a>(proofs: &'a [ProofRow], mark: &str) -> Option<&'a ProofRow> {
    proofs.iter().find(|proof| proof.mark == mark)
}
