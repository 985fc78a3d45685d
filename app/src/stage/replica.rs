//! A replica's card: how it is doing, its code or journal, and the state of its task.

use domain::event::Fault;
use domain::machine::TaskState;
use film::{
    Frame, Health, ReplicaSnapshot, StageConfig, StageElement, WorkloadKind, rounded_span, seconds, span, time_of_day,
};
use leptos::prelude::*;

use super::badges::{alarm, badge, classes, colour};
use super::layout::{StageContext, footer};
use super::machine::{self, MachineDefinition};
use super::{StageView, journal, listing};
use crate::ui::icons::Icon;
use crate::ui::{memo, reactive};

/// A longer name has room in a header only once, on the badge.
const MAX_REPEATED_NAME_LENGTH: usize = 3;

/// Draws a replica's card. `button` stands at the end of its header.
pub(super) fn card(
    stage: StageContext,
    position_class: &str,
    replica: Memo<ReplicaSnapshot>,
    button: AnyView,
) -> AnyView {
    let name = replica.read_untracked().name.clone();
    let index = stage.config.read_value().replicas.iter().position(|other| *other == name);
    let base_class = format!("st-card st-replica {position_class} {}", colour(&name));
    let class = move || {
        let replica = replica.read();
        let is_highlighted = index.is_some_and(|index| stage.is_highlighted(StageElement::Replica(index)));
        classes(
            &base_class,
            [("paused", replica.is_paused()), ("crashed", !replica.is_alive()), ("look", is_highlighted)],
        )
    };
    let body = match stage.workload() {
        WorkloadKind::Jobs => listing::listing(stage, vec![name.clone()]),
        WorkloadKind::Application => journal::application(stage, replica),
        WorkloadKind::Calls => journal::calls(stage, replica),
    };
    let status = move || status_view(&replica.read(), &stage.frame.read(), &stage.config.read_value());
    view! {
        <div class=class data-replica=name.clone()>
            <header>
                {badge(&name)}
                {(name.len() <= MAX_REPEATED_NAME_LENGTH).then(|| view! { <b>{format!("{} {name}", stage.noun)}</b> })}
                {reactive(move || clock_shift_chip(&replica.read(), &stage.frame.read()))}
                {reactive(move || earlier_pause_chip(&replica.read()))}
                <span class="st-aside">{reactive(status)}</span>
                {button}
            </header>
            {body}
            {footer(stage.control_slots.replica, name.clone())}
            {(stage.workload() == WorkloadKind::Jobs && stage.view.shown.get() == StageView::Code).then(|| task_machine(stage, replica))}
        </div>
    }
    .into_any()
}

fn task_machine(stage: StageContext, replica: Memo<ReplicaSnapshot>) -> AnyView {
    let config = StoredValue::new(stage.config.read_value().of_replica(&replica.read_untracked().name).clone());
    let machine = memo(move || MachineDefinition::of_replicas(None, &config.read_value(), &stage.frame.read()));
    let marker = memo(move || machine.read().marker(None, &config.read_value(), &stage.frame.read(), &replica.read()));
    machine::small(stage, "Task state", machine, marker)
}

pub(super) fn pin(stage: StageContext, replica: Memo<ReplicaSnapshot>) -> AnyView {
    let name = replica.get_untracked().name;
    let label = format!("Keep {name} on a card");
    let pinned_name = name.clone();
    view! {
        <button
            type="button"
            class="btn btn-quiet btn-ic st-pin with-scripts"
            aria-label=label
            aria-pressed=move || stage.pinned.read().contains(&pinned_name).to_string()
            on:click=move |_| stage.toggle_pin(&name)
        >
            <Icon name="pin" />
        </button>
    }
    .into_any()
}

/// What a replica is doing, in a word or two. A fault also has an icon.
pub(super) fn status_label(
    replica: &ReplicaSnapshot,
    frame: &Frame,
    workload: WorkloadKind,
) -> (Option<&'static str>, &'static str) {
    let is_cut =
        |fault: &Fault| matches!(fault, Fault::Cut { replica: cut_replica, .. } if *cut_replica == replica.name);
    match (replica.health, workload) {
        (Health::Paused { .. }, _) => (Some("snow"), "Paused"),
        (Health::Crashed, _) => (Some("power"), "Crashed"),
        (Health::Exited, _) => (Some("power"), "Shut down"),
        _ if frame.faults.iter().any(is_cut) => (Some("cut"), "Cut off"),
        (_, WorkloadKind::Jobs) => (None, shown_state(replica).name()),
        (_, WorkloadKind::Application) if replica.is_running => (None, "Running"),
        (_, WorkloadKind::Calls) if replica.has_grant => (None, "Got the lock"),
        (_, WorkloadKind::Application) => (None, "Idle"),
        (_, WorkloadKind::Calls) => (None, "Not holding"),
    }
}

fn status_view(replica: &ReplicaSnapshot, frame: &Frame, config: &StageConfig) -> AnyView {
    let (_, word) = status_label(replica, frame, config.workload);
    let remark = match (replica.health, replica.restarted_ms) {
        (Health::Paused { since_ms }, _) => return paused_chip(frame.time_ms.saturating_sub(since_ms)),
        (Health::Crashed | Health::Exited, _) => {
            return view! { <span class="st-chip"><Icon name="power" />{word}</span> }.into_any();
        }
        _ if config.has_lock() && replica.is_running && frame.running() > 1 => {
            return alarm(&format!("{} in the job", frame.running()));
        }
        _ if replica.is_draining => Some("Asked to shut down".to_owned()),
        _ if replica.plans_retry && replica.shown_path().contains(&TaskState::Running) => Some("Will retry".to_owned()),
        (_, Some(ms)) if config.workload != WorkloadKind::Calls => {
            Some(format!("Started again at {}", &time_of_day(ms)[..8]))
        }
        // A job's card has its machine.
        _ => (config.workload != WorkloadKind::Jobs).then(|| word.to_owned()),
    };
    remark.into_any()
}

fn paused_chip(duration_ms: i64) -> AnyView {
    let text = match duration_ms {
        ..listing::STALE_CHECK_AGE_MS => "Paused".into_any(),
        _ => view! { <span class="st-long">"Paused for "</span>{seconds(duration_ms)} }.into_any(),
    };
    view! { <span class="st-chip solid"><Icon name="snow" /><span>{text}</span></span> }.into_any()
}

fn earlier_pause_chip(replica: &ReplicaSnapshot) -> Option<AnyView> {
    let ms = replica.paused_ms.filter(|_| replica.health == Health::Up)?;
    let length = (ms >= listing::STALE_CHECK_AGE_MS).then(|| format!(" {}", rounded_span(ms.unsigned_abs())));
    Some(view! { <span class="st-chip st-thawed"><Icon name="snow" /><span>"Was paused"<span class="st-long">{length}</span></span></span> }.into_any())
}

fn clock_shift_chip(replica: &ReplicaSnapshot, frame: &Frame) -> Option<AnyView> {
    frame.faults.iter().filter(|fault| fault.replica() == Some(replica.name.as_str())).find_map(|fault| {
        let Fault::Clock { shift_ms, .. } = fault else { return None };
        let text = format!("{}{}", if *shift_ms < 0 { "−" } else { "+" }, span(shift_ms.unsigned_abs()));
        Some(
            view! { <span class="st-chip"><Icon name="clock" /><span class="sr">"Its clock: "</span>{text}</span> }
                .into_any(),
        )
    })
}

/// A job without a lock has nothing to release.
fn shown_state(replica: &ReplicaSnapshot) -> TaskState {
    match replica.shown_path().pop().unwrap_or_default() {
        TaskState::Releasing if !replica.path.contains(&TaskState::Acquiring) => TaskState::Running,
        state => state,
    }
}
