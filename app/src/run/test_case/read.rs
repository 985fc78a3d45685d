//! Finds the steps of a test case in its log.

use std::collections::BTreeSet;

use course::homework::test_case::ExerciseSettings;
use domain::action::{Action, Wait};
use domain::event::{Event, Kind, Reply, RunKind, Source};
use domain::ids::Endpoint;
use domain::log_model::RunClock;

use super::StepLine;
use super::store::StoreTracker;
use super::words::{self, StepVerb};

/// Extracts the steps of a homework test case from its events. Returns `None` for any other kind of run.
pub fn steps<'a>(mut events: impl Iterator<Item = &'a Event>) -> Option<Vec<StepLine>> {
    let first = events.next()?;
    let Kind::Began { tag, .. } = &first.kind else { return None };
    let settings = course::homework::settings(RunKind::Homework.subject(tag.as_deref())?.split('/').next()?)?;
    let mut reader = StepReader {
        settings,
        store: StoreTracker::default(),
        clock: RunClock::of([first]),
        replicas_in_transaction: BTreeSet::new(),
        replicas_with_uncommitted_rows: BTreeSet::new(),
    };
    // What the grader finds while it waits belongs to the statement that it waits for.
    let begins_step = |event: &Event| matches!(&event.kind, Kind::StepBegan { action, .. } if !matches!(action, Action::Wait(Wait::Blocked { .. })));
    let events: Vec<&Event> = events.filter(|event| !matches!(event.kind, Kind::Ended { .. })).collect();
    let steps: Vec<_> =
        events.chunk_by(|_, next| !begins_step(next)).filter_map(|step| reader.read_step(step)).collect();
    (!steps.is_empty()).then_some(steps)
}

struct StepReader {
    settings: &'static ExerciseSettings,
    store: StoreTracker,
    clock: RunClock,
    replicas_in_transaction: BTreeSet<String>,
    /// The replicas that have changed or locked a row in their open transaction.
    replicas_with_uncommitted_rows: BTreeSet<String>,
}

impl StepReader {
    fn read_step(&mut self, events: &[&Event]) -> Option<StepLine> {
        let Kind::StepBegan { action, .. } = &events.first()?.kind else { return None };
        let (verb, mut step) = words::step(action, self.settings);
        let replica = step.replica.clone().unwrap_or_default();
        if verb == StepVerb::Begin {
            self.replicas_in_transaction.insert(replica);
        } else if verb == StepVerb::End {
            self.replicas_in_transaction.remove(&replica);
            self.replicas_with_uncommitted_rows.remove(&replica);
        }
        for event in events {
            step.seq = event.seq;
            self.add_event(&mut step, verb, event);
        }
        self.store.end_step(&mut step, self.wall_ms(events.last()?), self.settings.endpoint);
        step.store
            .notes
            .extend(self.replicas_with_uncommitted_rows.iter().map(|name| format!("{name} has not committed yet")));
        step.changes.extend(step.payment.clone());
        Some(step)
    }

    fn wall_ms(&self, event: &Event) -> i64 {
        self.clock.wall_ms(event.at_us).unwrap_or_default()
    }

    fn add_event(&mut self, step: &mut StepLine, verb: StepVerb, event: &Event) {
        match &event.kind {
            Kind::Answered { reply: Reply::Rows { .. }, .. }
                if matches!(verb, StepVerb::Begin | StepVerb::End | StepVerb::Set) => {}
            Kind::Answered { reply, .. } => {
                step.replies.push(words::reply(reply));
                if matches!(reply, Reply::Rows { affected: 1.., .. }) {
                    self.replicas_with_uncommitted_rows
                        .extend(step.replica.clone().filter(|name| self.replicas_in_transaction.contains(name)));
                }
            }
            Kind::Outsider { to: Endpoint::Bank, answer, .. } => step.payment = Some(answer.clone()),
            Kind::Outsider { to: Endpoint::Postgres, .. } => step.waits = verb.blocked_description().map(str::to_owned),
            Kind::Outsider { text, answer, .. } => {
                step.calls.push(format!("{text} → {answer}"));
                if let Source::Replica { name, .. } = &event.source {
                    step.replica = Some(name.clone());
                }
            }
            Kind::Row { table, key, row } => self.store.set_row(table, key, row.as_ref(), self.settings.replicas),
            Kind::Key { key, value, pttl_ms } => {
                self.store.set_key(key, value.as_deref(), *pttl_ms, step.replica.as_deref())
            }
            Kind::Trouble { problem } => step.violation = Some(problem.text.clone()),
            _ => {}
        }
    }
}
