//! Turns the event log of a run into a scenario that replays the run. Used to save a live session as a file, and to
//! replay a session under other strategies. The scenario has no expectations.

pub mod counterexample;
mod gated;
mod incident;
pub mod regression;
mod replay;

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use domain::action::{Action, Drain, LinkSet};
use domain::event::{Blame, Event, Kind, RunKind, in_force};
use domain::ids::Endpoint;
use domain::setup::Setup;
use domain::situation::Situation;
use scenario::{Expect, Homework, Scenario, Step};

/// The title of a lab run that nobody has named. Lists show its faults instead.
pub const UNTITLED: &str = "A live session";

/// Builds a scenario that replays the logged run.
pub fn of_log(events: &[Arc<Event>]) -> Scenario {
    let mut scenario = Scenario {
        name: "live".to_owned(),
        title: UNTITLED.to_owned(),
        timed: true,
        setup: Setup { cron: false, ..Setup::live() },
        steps: Vec::new(),
        expect: Expect::default(),
        homework: homework(events),
    };
    for event in events {
        if let Kind::Began { name, title, .. } = &event.kind {
            scenario.name = name.clone();
            scenario.title = title.clone();
        }
        if let Kind::Began { setup, .. } | Kind::Undone { setup, .. } = &event.kind {
            scenario.setup = Setup { cron: false, ..(**setup).clone() };
        }
    }
    let events = in_force(events);
    let steps = if scenario.homework.is_some() {
        scenario.timed = false;
        homework_steps(events)
    } else {
        let mut sorted_events: Vec<&Event> = events.iter().map(Arc::as_ref).collect();
        sorted_events.sort_by(|one, other| one.order().cmp(&other.order()));
        let skipped = steps_without_effect(events);
        let start = start_after_reset(&sorted_events, &skipped, &mut scenario.setup);
        without_impossible(replay::steps(&sorted_events[start..], &scenario.setup, &skipped), &scenario.setup)
    };
    scenario.steps = steps.into_iter().map(|action| Step { span: 0..0, action }).collect();
    scenario
}

/// Leaves out what a file must not have: a `role` for a replica that does not run, and moves that had nothing to do.
fn without_impossible(actions: Vec<Action>, setup: &Setup) -> Vec<Action> {
    let mut setup = setup.clone();
    let mut situation = Situation::new(&setup);
    let mut possible = Vec::new();
    for action in actions {
        let is_possible = |action: &Action| situation.obstacles(action, &setup).is_empty();
        let parts = if is_possible(&action) {
            vec![action]
        } else {
            split_by_link(&action).into_iter().filter(is_possible).collect()
        };
        for part in parts {
            if let Action::Set(change) = &part {
                setup.apply(change);
            }
            situation.predict(&part);
            possible.push(part);
        }
    }
    possible
}

/// Splits an action that ends a fault on several links, of which only some may have it.
fn split_by_link(action: &Action) -> Vec<Action> {
    let for_single_link = |(from, to): (String, Endpoint)| {
        let links =
            LinkSet { replica: if to.primary().is_some() { Vec::new() } else { vec![from] }, endpoint: vec![to] };
        match *action {
            Action::Heal { drop, .. } => Some(Action::Heal { links, drop }),
            Action::LetGo { what, .. } => Some(Action::LetGo { links, what }),
            _ => None,
        }
    };
    action.links().into_iter().flat_map(LinkSet::each).filter_map(for_single_link).collect()
}

/// Finds where a replay can start: after the last reset, because that empties the stores. Returns the index of
/// that event, or 0. Also updates `setup` to its value at that point.
fn start_after_reset(events: &[&Event], skipped: &BTreeSet<u32>, setup: &mut Setup) -> usize {
    let is_reset = |event: &&Event| matches!(&event.kind, Kind::StepBegan { step, action: Action::Reset } if !skipped.contains(step));
    let Some(reset_index) = events.iter().rposition(is_reset) else { return 0 };
    let mut replicas = setup.replicas.clone();
    for event in &events[..reset_index] {
        match &event.kind {
            Kind::Set { setup: new_setup, .. } => *setup = Setup { cron: false, ..(**new_setup).clone() },
            Kind::StepBegan { step, action: Action::Schedule(update) } if !skipped.contains(step) => {
                setup.change_catalog(&update.changes).unwrap_or_default();
            }
            Kind::StepBegan { step, action: Action::Add(names) } if !skipped.contains(step) => {
                replicas.extend(names.iter().cloned());
            }
            Kind::StepBegan { step, action: Action::Remove(names) | Action::Drain(Drain { replica: names, .. }) }
                if !skipped.contains(step) =>
            {
                replicas.retain(|name| !names.contains(name));
            }
            _ => {}
        }
    }
    setup.replicas = replicas;
    reset_index + 1
}

/// Returns the numbers of the steps that a replay omits: refused actions, waits that timed out, and the lab's internal
/// steps, which all have number 0.
fn steps_without_effect(events: &[Arc<Event>]) -> BTreeSet<u32> {
    let mut skipped = BTreeSet::from([0]);
    let mut wait_steps = BTreeSet::new();
    for event in events {
        match &event.kind {
            Kind::StepBegan { step, action: Action::Wait(_) | Action::TerminateBackend(_) } => {
                wait_steps.insert(*step);
            }
            Kind::StepEnded { step, problem: Some(problem) }
                if matches!(problem.whose, Blame::Yours | Blame::Nobody) || wait_steps.contains(step) =>
            {
                skipped.insert(*step);
            }
            _ => {}
        }
    }
    skipped
}

/// The steps of a homework run. Only their order matters, not their timing.
fn homework_steps(events: &[Arc<Event>]) -> Vec<Action> {
    let skipped = steps_without_effect(events);
    let steps = events.iter().filter_map(|event| match &event.kind {
        Kind::StepBegan { step, action } if !skipped.contains(step) => Some(action.clone()),
        _ => None,
    });
    steps.collect()
}

/// Recovers the exercise, the test case and the submitted code from the log of a homework run. Only code that was
/// executed can be recovered.
fn homework(events: &[Arc<Event>]) -> Option<Homework> {
    let Kind::Began { tag: Some(tag), .. } = &events.first()?.kind else { return None };
    let (name, schedule) = RunKind::Homework.subject(Some(tag))?.split_once('/')?;
    if !Homework::EXERCISES.contains(&name) {
        return None;
    }
    let mut is_running_submission = false;
    // Sorting by command name restores the original order of the submission's scripts.
    let mut scripts = BTreeMap::new();
    for event in events {
        match &event.kind {
            Kind::StepBegan { action: Action::Session(fields), .. } => {
                let operation = fields.get("do").and_then(|operation| operation.as_str());
                is_running_submission =
                    !fields.contains_key("own") && matches!(operation, Some("submit" | "send" | "answer"));
            }
            Kind::StepBegan { .. } => is_running_submission = false,
            Kind::Sent { command, .. } if is_running_submission => {
                scripts.insert(command.name.as_str(), command.text.as_str());
            }
            _ => {}
        }
    }
    let answer = scripts.into_values().collect::<Vec<_>>().join("\n---\n");
    Some(Homework { exercise: name.to_owned(), schedule: schedule.to_owned(), answer })
}

#[cfg(test)]
mod tests;
