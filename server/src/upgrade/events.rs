//! Upgrades the log of a run. Every event keeps its number, which proofs and links refer to, except around an Undo.

use std::sync::Arc;

use domain::action::Action;
use domain::event::{
    Binding, CommandName, Event, Kind, LoggedWhy, ProcessName, ProcessState, RunKind, Source, StoreCommand, Why,
};
use domain::format;
use domain::grading::Night;
use domain::ids::Endpoint;
use domain::incident::Incident;
use domain::setup::{Gated, Setup};
use engine::run::export::{Export, ImportError};

const FORMER_REASONS: &[(&str, Why)] = &[
    ("grant over", Why::GrantExpired),
    ("grant over before entering", Why::ExpiredBeforeEntering),
    ("the store says: not yours", Why::LockLost),
    ("session lost, and the lock with it", Why::SessionLost),
    ("missed: the replica stood still, or its clock was set ahead", Why::Missed),
    ("another attempt is under way", Why::AnotherAttempt),
    ("no replica has it", Why::NotReplicated),
    ("the queue's entry is not a slot", Why::InvalidEntry),
    ("its lease ended before its turn", Why::LeaseExpired),
    ("its session ended before its turn", Why::SessionExpired),
    ("no answer, and not ours", Why::ClaimFailed),
    ("no answer, and the claim failed", Why::ClaimFailed),
    ("in doubt: never run again", Why::InDoubt),
    ("in doubt: the slot never runs again", Why::InDoubt),
    ("an error that nobody handles: the loop is dead", Why::UnhandledError),
    ("unhandled error: the loop has ended", Why::UnhandledError),
    ("the loop is dead", Why::LoopEnded),
    ("the fence could not be published", Why::FenceNotPublished),
];

/// Reads the file of an exported run.
pub fn exported_run(json: &[u8]) -> Result<Export, ImportError> {
    let mut export = Export::read(json)?;
    if export.version()? == format::VERSION {
        return Ok(export);
    }

    log(&mut export.events);
    Ok(Export::new(export.scenario, export.events))
}

/// Reads a log from the database, where each line is an event.
pub fn stored_log(text: &str) -> serde_json::Result<Vec<Arc<Event>>> {
    let mut events = text.lines().map(serde_json::from_str).collect::<Result<Vec<_>, _>>()?;
    log(&mut events);
    Ok(events)
}

pub fn log(events: &mut [Arc<Event>]) {
    let mut undoes_by_reset = false;
    for event in events.iter_mut() {
        match &mut Arc::make_mut(event).kind {
            Kind::Began { name, tag, setup, is_live, .. } => {
                // Up to format version 4, only its name tells that a run was live.
                if is_live.is_none() {
                    let was_live = name == "live" || (tag.is_none() && Incident::named(name).is_some());
                    undoes_by_reset = was_live || tag.is_some();
                    *is_live = Some(was_live);
                }
                untag_outdated_night(tag, setup);
            }
            Kind::Sent { command, .. } if command.binding.is_none() => command.binding = binding_of(command),
            Kind::Left { why, .. } | Kind::Finished { why, .. } | Kind::SessionClosed { why, .. } => reword(why),
            _ => {}
        }
    }

    if undoes_by_reset {
        turn_resets_into_undos(events);
    }
}

/// The nights of `your-lock` once let only one replica wait. Today's rules cannot judge such a night, so it becomes a
/// plain run of that exercise.
fn untag_outdated_night(tag: &mut Option<String>, setup: &Setup) {
    let exercise_tag = RunKind::Homework.tag("your-lock/");
    let Some(tag) = tag else { return };
    let Some(night) = tag.strip_prefix(&exercise_tag) else { return };

    let has_one_waiter = setup.replica.values().any(|replica| replica.acquire_timeout_ms.is_some());
    let is_outdated = has_one_waiter || setup.gated == Gated::Yes(Vec::new());
    if is_outdated && Night::all().any(|known| known.id() == night) {
        tag.push_str("-outdated");
    }
}

/// Commands did not say what their lock is bound to.
fn binding_of(command: &StoreCommand) -> Option<Binding> {
    match (command.to, command.name.known(), command.text.as_str()) {
        (Endpoint::Postgres, Some(CommandName::Begin), _)
        | (_, Some(CommandName::Release | CommandName::Rollback), "commit" | "rollback") => Some(Binding::Transaction),
        (Endpoint::Redis(_) | Endpoint::ZooKeeper, Some(CommandName::Begin), _) => Some(Binding::Session),
        (_, Some(CommandName::Acquire), text) if text.contains("pg_try_advisory_lock") => Some(Binding::Session),
        _ => None,
    }
}

fn reword(why: &mut LoggedWhy) {
    let LoggedWhy::Other(text) = why else { return };
    if let Some((_, known)) = FORMER_REASONS.iter().find(|(former, _)| former == text) {
        *why = LoggedWhy::Known(*known);
    }
}

/// Up to format version 4, Undo was a step `reset`, which ended the replicas, emptied the stores and started new
/// replicas. That step becomes the event `undone`, and moves behind the clean-up, where the run begins again.
fn turn_resets_into_undos(events: &mut [Arc<Event>]) {
    let Some(Event { at_us: began_us, kind: Kind::Began { wall_ms, setup, catalog, .. }, .. }) =
        events.first().map(|first| Event::clone(first))
    else {
        return;
    };
    let (mut setup, mut catalog) = (setup, catalog);

    for index in 0..events.len() {
        match &events[index].kind {
            Kind::Set { setup: changed, .. } => setup.clone_from(changed),
            Kind::CatalogChanged { catalog: changed } => catalog.clone_from(changed),
            Kind::StepBegan { action: Action::Reset, .. } if setup.gated != Gated::No => {
                let length = events[index + 1..].iter().take_while(|event| !ends_clean_up(event)).count();
                let moved = &mut events[index..=index + length];
                let (first_seq, at_us) = (moved[0].seq, moved[length].at_us);

                let wall_ms = wall_ms.saturating_add_unsigned(at_us.saturating_sub(began_us) / 1000);
                let kind = Kind::Undone { wall_ms, setup: setup.clone(), catalog: catalog.clone() };
                moved[0] = Arc::new(Event { seq: first_seq, at_us, until_us: None, source: Source::Runner, kind });

                moved.rotate_left(1);
                for (event, seq) in moved.iter_mut().zip(first_seq..) {
                    Arc::make_mut(event).seq = seq;
                }
            }
            _ => {}
        }
    }
}

fn ends_clean_up(event: &Event) -> bool {
    matches!(
        event.kind,
        Kind::Process { process: ProcessName::Replica(_), state: ProcessState::Started, .. }
            | Kind::StepBegan { .. }
            | Kind::StepEnded { .. }
            | Kind::Ended { .. }
    )
}

#[cfg(test)]
mod tests {
    use serde_json::{Value, json};

    use super::*;

    fn upgraded(mut event: Value) -> Value {
        event["seq"] = json!(1);
        event["at_us"] = json!(1);
        event["source"] = json!("runner");
        json!(stored_log(&event.to_string()).unwrap()[0])
    }

    #[test]
    fn a_former_wording_becomes_todays() {
        let left =
            |why| upgraded(json!({ "kind": "left", "attempt": "A.1.1", "lock": "job", "why": why }))["why"].take();
        assert_eq!([left("grant over"), left("connection reset")], ["grant expired", "connection reset"]);
    }

    #[test]
    fn a_command_gets_its_binding() {
        let binding = |name, text| {
            let sent = json!({
                "kind": "sent", "lock": "job", "command": 1, "name": name, "to": "postgres", "session": "lock",
                "text": text, "params": [], "timeout_ms": 100,
            });
            upgraded(sent)["binding"].take()
        };
        assert_eq!(binding("release", "commit"), "transaction");
        assert_eq!(binding("acquire", "select pg_try_advisory_lock($1)"), "session");
        assert_eq!(binding("release", "delete from locks"), Value::Null);
    }

    #[test]
    fn only_an_outdated_night_loses_its_tag() {
        let tag_with = |gated| {
            let mut tag = Some(course::homework::your_lock::nights::tag(Night::LongJob));
            untag_outdated_night(&mut tag, &Setup { gated, ..Setup::default() });
            tag == Some(course::homework::your_lock::nights::tag(Night::LongJob))
        };
        assert!(tag_with(Gated::Yes(vec![CommandName::Acquire])) && !tag_with(Gated::Yes(Vec::new())));
    }
}
