//! The names that earlier releases have stored in learners' progress, and that the lesson no longer uses. A question has
//! the form `step/question`, and a mark `step/task/subgoal`.

/// A scene in which the learner stepped the replicas with forms. Its puzzle keeps its address, its result and its forms.
#[derive(Debug)]
pub struct SteppedScene {
    pub id: &'static str,
    pub script: &'static str,
    pub puzzle: &'static str,
}

pub const STEPPED_SCENES: &[SteppedScene] = &[
    SteppedScene { id: "key", script: "key-by-hand", puzzle: "ignored-payment" },
    SteppedScene { id: "turn", script: "lock-by-hand", puzzle: "taking-turns" },
    SteppedScene { id: "both", script: "look-then-take", puzzle: "both-inside" },
    SteppedScene { id: "atomic", script: "look-then-take@redis-set-nx", puzzle: "one-command" },
    SteppedScene { id: "alone", script: "look-alone", puzzle: "whole-tick" },
    SteppedScene { id: "version", script: "claim-by-hand", puzzle: "same-version" },
];

const QUESTIONS: [&str; 9] = ["1/k1", "3/p2", "3/p3", "3/p4", "3/k1", "5/k2", "7/p1", "7/k1", "8/case-4"];

/// Whether only earlier releases asked this question. Its answer is kept, but no page shows it.
pub fn is_retired_question(question: &str) -> bool {
    QUESTIONS.contains(&question) || (1..=10).any(|number| question == format!("8/quiz-{number}"))
}

/// Whether a task needed this mark only in earlier releases.
pub fn is_retired_mark(mark: &str) -> bool {
    ["2/d/both", "5/d/dies"].contains(&mark)
}

/// The mark that was stored for the same scene, when it belonged to another task.
pub fn former_mark(mark: &str) -> Option<&'static str> {
    match mark {
        "2/d/next" => Some("2/a/handler-m3"),
        "8/f/token" => Some("8/e/token"),
        _ => None,
    }
}
