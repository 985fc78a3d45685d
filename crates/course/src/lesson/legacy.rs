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

const RETIRED_QUESTIONS: [&str; 11] =
    ["1/k1", "3/p2", "3/p3", "3/p4", "3/k1", "4/p5", "5/k2", "6/p8", "7/p1", "7/k1", "8/case-4"];

/// Whether only earlier releases asked this question. Its answer is kept, but no page shows it.
pub fn is_retired_question(question: &str) -> bool {
    RETIRED_QUESTIONS.contains(&question) || (1..=10).any(|number| question == format!("8/quiz-{number}"))
}

/// Whether a task needed this mark only in earlier releases.
pub fn is_retired_mark(mark: &str) -> bool {
    ["2/d/both", "5/d/dies", "6/f/earlier", "6/i/partition"].contains(&mark)
}

/// The mark that was stored for the same scene, when it belonged to another task.
pub fn former_mark(mark: &str) -> Option<&'static str> {
    match mark {
        "2/d/next" => Some("2/a/handler-m3"),
        "8/f/token" => Some("8/e/token"),
        _ => None,
    }
}

/// A scene that has moved to another step. Its former step keeps a copy for programs and for stored progress.
#[derive(Debug)]
pub struct MovedScene {
    pub from: (u8, &'static str),
    pub to: (u8, &'static str),
}

pub const MOVED_SCENES: &[MovedScene] = &[MovedScene { from: (6, "partition"), to: (8, "switches") }];

/// Runs that no scene plays any more, each with the run that took its place. Their results can still be watched.
const RETIRED_RUNS: [(&str, &str); 8] = [
    ("round-trip", "restart"),
    ("round-trip@pg-lease", "restart@pg-lease"),
    ("partition", "night-cut"),
    ("partition@pg-row-lock/no-bound", "night-cut@pg-row-lock/no-bound"),
    ("partition-pays", "night-cut"),
    ("partition-pays@pg-row-lock/no-bound", "night-cut@pg-row-lock/no-bound"),
    ("partition-dies", "night-cut-dead"),
    ("partition-dies@pg-row-lock/no-bound", "night-cut-dead@pg-row-lock/no-bound"),
];

/// The run that took the place of a retired one. Any other name stays as it is.
pub fn current_run_name(script: &str) -> &str {
    RETIRED_RUNS.iter().find(|(retired, _)| *retired == script).map_or(script, |(_, current)| current)
}

pub fn is_retired_run(script: &str) -> bool {
    current_run_name(script) != script
}

/// The scene that an address of any release leads to.
pub fn current_scene_id(step: u8, scene: &str) -> &str {
    match (step, scene) {
        (6, "lives" | "gone") => "partition",
        _ => scene,
    }
}

/// The step and the main scene that show the same as this extra. No menu offers such an extra, and its address leads a
/// browser to that main scene. Programs can still play it, and its results stay.
pub fn repeated_scene(step: u8, scene: &str) -> Option<(u8, &'static str)> {
    let main_scene = match (step, current_scene_id(step, scene)) {
        (1, "one") => "two",
        (1, "checked") => "key",
        (2, "both") => "next",
        (2, "again") => "turn",
        (3, "alone") => "both",
        (4, "clean" | "rows") => "flow",
        (4, "reply") | (5, "pause") => "p",
        (5, "dies") => "crash",
        (5, "renew" | "ends") => "lease",
        (6, "earlier") => "race",
        (6, "partition") => return Some((8, "partition")),
        _ => return None,
    };
    Some((step, main_scene))
}

/// The scene that has taken the place of this one on the short route.
pub fn current_route_scene(step: u8, scene: &str) -> Option<(u8, &'static str)> {
    ((step, scene) == (5, "renew")).then_some((5, "crash"))
}
