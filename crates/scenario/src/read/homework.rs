//! Parses `[homework]`, which names an exercise and a test case and contains the learner's submitted code. Homework
//! scenarios allow different actions than lab scenarios.

use domain::action::{Action, Wait};

use super::hints::list;
use super::node::{Node, Table};
use super::problems::Problems;
use super::values::text;
use crate::Homework;

pub(super) fn homework(node: &Node, problems: &mut Problems) -> Option<Homework> {
    let mut table = Table::of(node, "[homework]", problems)?;
    let name = table.require("exercise", problems).and_then(|node| {
        let name = text(node, "exercise", problems)?;
        if !Homework::EXERCISES.contains(&name.as_str()) {
            problems.add(&node.span, format!("`exercise` is {name:?}"), list(Homework::EXERCISES));
            return None;
        }
        Some(name)
    });
    let schedule = table.require("schedule", problems).and_then(|node| text(node, "schedule", problems));
    let answer = table.require("answer", problems).and_then(|node| text(node, "answer", problems));
    table.done(problems);
    Some(Homework { exercise: name?, schedule: schedule?, answer: answer? })
}

/// Reports an error for a lab-only action in a homework scenario, or a homework-only action in a lab scenario.
pub(super) fn check_step(action: &Action, is_homework: bool, node: &Node, problems: &mut Problems) {
    let key = || node.find(action.name()).unwrap_or_else(|| node.span.clone());
    let is_allowed = matches!(
        action,
        Action::Session(_)
            | Action::Wait(Wait::Ms(_) | Wait::Blocked { .. })
            | Action::Elapse { .. }
            | Action::Sql(_)
            | Action::Redis { .. }
    );
    if is_homework && !is_allowed {
        let allowed = "the actions `session`, `elapse`, `sql`, `redis`, and `wait` with `ms` or `blocked`";
        problems.add(&key(), format!("`{}` is not allowed in a homework scenario", action.name()), allowed);
    }
    if !is_homework && !action.is_allowed_in_lab() {
        let what =
            format!("`{}` is only allowed in a homework scenario, and this file has no `[homework]`", action.name());
        problems.add(&key(), what, "a `[homework]` table with the keys `exercise`, `schedule` and `answer`");
    }
}
