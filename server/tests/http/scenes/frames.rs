//! Compares a run's frames with its log. Reads the log by itself, without the code that makes the frames.

use domain::action::Action;
use domain::event::{EffectAnswer, Event, Kind, Source};
use domain::ids::{AttemptId, Gate};
use domain::machine::{LockState, TaskState};
use domain::strategy::Anchor;
use film::{Frame, FrameChange, Health, MessageVerb, Track};

use crate::common::learner::Learner;

pub fn compare(learner: &Learner, run: &str, track: &Track, name: &str) {
    let mut log: Vec<Event> = learner.json(&format!("/api/runs/{run}/log"));
    crate::common::timeline::check(&log).unwrap_or_else(|problem| panic!("{name}: {problem}"));
    count_ignored_repeats_as_executed(&mut log);
    let frames = &track.frames;
    assert!(frames.len() > 4, "{name} has only {} frames", frames.len());
    assert_eq!(frames.last().unwrap().tick_name(0), "02:00", "{name}");
    for frame in &frames[1..] {
        let event = log.iter().find(|event| event.seq == frame.seq).unwrap();
        let place = format!("{name}, at event {}: {}", frame.seq, frame.caption);
        marker(&log, frame, event, track, &place);
        task_state(&log, frame, event, &place);
        state_of_line(frame, &place);
        payments(&log, frame, event, &place);
    }
    let last = frames.last().unwrap();
    assert_eq!(last.bank.payments.len(), settled(&log).count(), "{name}");
    for replica in last.replicas.iter().filter(|replica| replica.tick.is_some() && replica.health == Health::Up) {
        let logged =
            log.iter().rev().find_map(|event| task(event).filter(|(attempt, _)| attempt.replica == replica.name));
        assert_eq!(Some(replica.state()), logged.map(|(_, state)| state), "{name}: the end of {}", replica.name);
    }
    lock_states(&log, frames, name);
}

fn count_ignored_repeats_as_executed(log: &mut [Event]) {
    let mut ignored = Vec::new();
    for event in log {
        match &mut event.kind {
            Kind::EffectAnswered { attempt, answer, .. } if answer.is_ignored_repeat() => ignored.push(attempt.clone()),
            Kind::Task { attempt, to, .. } if to.is_final() && ignored.contains(attempt) => *to = TaskState::Executed,
            _ => {}
        }
    }
}

fn task(event: &Event) -> Option<(&AttemptId, TaskState)> {
    match &event.kind {
        Kind::Task { attempt, to, .. } => Some((attempt, *to)),
        _ => None,
    }
}

/// The marker is at the line that sends the frame's command. A replica that is paused or killed stays at its gate.
fn marker(log: &[Event], frame: &Frame, event: &Event, track: &Track, place: &str) {
    let Some(replica) = frame.who.first().and_then(|name| frame.replica(name)) else { return };
    let of_command = |name: &str| match name {
        "look" => Some(Anchor::Look),
        "acquire" | "rescue" => Some(Anchor::Acquire),
        "key" => Some(Anchor::Check),
        "release" if !replica.has_grant => Some(Anchor::Acquire),
        "release" | "complete" => Some(Anchor::Release),
        _ => None,
    };
    let by_replica = |other: &&Event| matches!(&other.source, Source::Replica { name, .. } if *name == replica.name);
    let expected = match (&event.kind, frame.change) {
        (Kind::Sent { command, .. }, FrameChange::Sent(_)) => of_command(command.name.as_str()),
        (Kind::EffectSent { .. }, FrameChange::Sent(MessageVerb::Pay)) => Some(Anchor::Pay),
        (_, FrameChange::Paused | FrameChange::Crashed) => {
            match log.iter().filter(by_replica).rfind(|other| other.at_us <= event.at_us).map(|last| &last.kind) {
                Some(Kind::GateReached { gate: Gate::Effect, .. }) => Some(Anchor::Pay),
                Some(Kind::GateReached { gate: Gate::Leave, .. }) => Some(Anchor::Mark),
                Some(Kind::GateReached { gate: Gate::Check, .. }) => Some(Anchor::Check),
                Some(Kind::GateReached { gate: Gate::Enter, .. }) => Some(Anchor::Work),
                Some(Kind::GateReached { gate: Gate::Send(Some(name)), .. }) => of_command(name.as_str()),
                _ => None,
            }
        }
        (_, FrameChange::Sent(_)) => panic!("{place}: nothing was sent"),
        _ => None,
    };
    if let Some(expected) = expected {
        assert_eq!(replica.marker.map(|at| track.config.line_of(at)), Some(track.config.line_of(expected)), "{place}");
    }
}

/// Each card shows the beginning of a logged attempt. The card of the frame's own replica is not behind its event.
fn task_state(log: &[Event], frame: &Frame, event: &Event, place: &str) {
    let path = |attempt: &AttemptId, until: u64| -> Vec<TaskState> {
        let tasks = log.iter().filter(|event| event.seq <= until).filter_map(task).filter(|(of, _)| *of == attempt);
        [TaskState::Scheduled].into_iter().chain(tasks.map(|(_, state)| state)).collect()
    };
    for replica in frame.replicas.iter().filter(|replica| !replica.path.is_empty()) {
        let mut attempts = log.iter().filter_map(task).filter(|(attempt, _)| attempt.replica == replica.name);
        assert!(
            attempts.any(|(attempt, _)| path(attempt, u64::MAX).starts_with(&replica.path)),
            "{place}: {replica:?}"
        );
    }
    if let (Source::Replica { name, .. }, Some(attempt)) = (&event.source, event.kind.attempt()) {
        let shown = &frame.replica(name).unwrap().path;
        assert!(shown.starts_with(&path(attempt, event.seq)), "{place}: {shown:?}");
    }
}

/// The same position in the code always has the same state.
fn state_of_line(frame: &Frame, place: &str) {
    for replica in frame.replicas.iter().filter(|replica| !replica.state().is_final()) {
        let expected = match replica.marker {
            Some(Anchor::Acquire) => TaskState::Acquiring,
            Some(Anchor::Work | Anchor::Pay) => TaskState::Running,
            Some(Anchor::Release) => TaskState::Releasing,
            _ => continue,
        };
        assert_eq!(replica.shown_path().last(), Some(&expected), "{place}: {replica:?}");
    }
}

fn settled(log: &[Event]) -> impl Iterator<Item = (u64, (&str, bool))> {
    log.iter().filter_map(|event| match &event.kind {
        Kind::EffectSettled { attempt, answer, .. } => {
            Some((event.at_us, (attempt.replica.as_str(), *answer == EffectAnswer::Accepted)))
        }
        _ => None,
    })
}

/// The bank's card has the payments of the log in their order, and a payment appears with the bank's answer.
fn payments(log: &[Event], frame: &Frame, event: &Event, place: &str) {
    let shown: Vec<_> = frame.bank.payments.iter().map(|one| (one.replica.as_str(), one.nth.is_ok())).collect();
    let logged: Vec<_> = settled(log).map(|(_, payment)| payment).collect();
    assert!(logged.starts_with(&shown), "{place}: {shown:?}");
    if matches!(event.kind, Kind::EffectSettled { .. } | Kind::EffectSent { .. }) {
        assert_eq!(shown.len(), settled(log).filter(|(at_us, _)| *at_us <= event.at_us).count(), "{place}");
    }
}

/// The lock goes through the states and holders that the store has reported, in their order, and ends as reported.
fn lock_states(log: &[Event], frames: &[Frame], name: &str) {
    let reported = log.iter().filter_map(|event| match &event.kind {
        // The session of a dead replica has no owner in the log.
        Kind::StoreSays { state: LockState::Held, owner: None, token: None, .. } => None,
        Kind::StoreSays { state, owner, .. } => {
            Some((*state, owner.as_ref().filter(|_| *state == LockState::Held).map(|owner| owner.replica.as_str())))
        }
        _ => None,
    });
    let mut logged: Vec<_> = [(LockState::Free, None)].into_iter().chain(reported).collect();
    let mut shown: Vec<_> = frames
        .iter()
        .map(|frame| (frame.store.state(), frame.store.holder().map(|one| one.replica.as_str())))
        .collect();
    // A key that a skip of time has ended may be read as free.
    if log.iter().any(|event| matches!(event.kind, Kind::StepBegan { action: Action::Elapse { .. }, .. })) {
        let expired = logged.iter_mut().chain(&mut shown).filter(|(state, _)| *state == LockState::Expired);
        expired.for_each(|(state, _)| *state = LockState::Free);
    }
    logged.dedup();
    shown.dedup();
    assert_eq!(shown.last(), logged.last(), "{name}: the lock at the end");
    // Two readings may fall into one frame, but the stage may not make one up.
    let mut later = logged.iter();
    assert!(shown.iter().all(|state| later.any(|other| other == state)), "{name} shows {shown:?} for {logged:?}");
    let was_held = |states: &[(LockState, Option<&str>)]| states.iter().any(|(_, holder)| holder.is_some());
    assert_eq!(was_held(&shown), was_held(&logged), "{name}");
}
