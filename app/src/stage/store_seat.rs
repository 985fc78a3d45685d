//! The stage as the lock's store sees it, for a learner who answers in its place. Nothing names the lock. In the first
//! run, a holder that is cut off stays hidden until another replica has got in.

use domain::event::Fault;
use domain::machine::TaskState;
use film::{Frame, ReplicaSnapshot, rounded_span};
use leptos::prelude::*;

use super::badges::{badge, classes, colour, header};
use super::layout::{StageContext, layout_classes};
use super::{StageView, bank, wires};
use crate::ui::{memo, reactive};

/// A shorter silence is not worth a number.
const MIN_SILENCE_MS: u64 = 60_000;

pub(super) fn view(stage: StageContext) -> AnyView {
    let names = stage.config.read_value().replicas.clone();
    let is_hidden = memo(move || {
        let frame = stage.frame.read();
        let is_undecided =
            frame.bank.payments.is_empty() && !frame.replicas.iter().skip(1).any(|other| other.has_grant);
        stage.track == 0 && has_cut(&frame) && is_undecided
    });

    let replicas = names.into_iter().take(2).enumerate().map(|(side, name)| {
        let replica = stage.replica(name);
        let is_hidden = Signal::derive(move || side == 0 && is_hidden.get());
        (card(stage, side, replica, is_hidden), wires::of_replica(stage, side, replica)).into_any()
    });
    let class = move || layout_classes(stage, StageView::Code) + " seat";
    view! {
        <div class=class role="group" aria-label="The stage">
            {replicas.collect_view()}{seat(stage)}{bank::bank(stage, StageView::Code)}
        </div>
    }
    .into_any()
}

fn has_cut(frame: &Frame) -> bool {
    frame.faults.iter().any(|fault| matches!(fault, Fault::Cut { .. }))
}

fn card(stage: StageContext, side: usize, replica: Memo<ReplicaSnapshot>, is_hidden: Signal<bool>) -> AnyView {
    let name = replica.read_untracked().name.clone();
    let base_class = format!("st-card st-replica at-{side} {}", colour(&name));
    let class = move || {
        let is_hidden = is_hidden.get();
        classes(&base_class, [("unknown", is_hidden), ("crashed", !is_hidden && !replica.read().is_alive())])
    };
    let state =
        move || if is_hidden.get() { "Alive or dead?" } else { state_in_words(&replica.read(), &stage.frame.read()) };
    view! {
        <div class=class data-replica=name.clone()>
            <header>{badge(&name)}<b>{format!("Replica {name}")}</b></header>
            <p class="seat-state">{reactive(state)}</p>
        </div>
    }
    .into_any()
}

fn state_in_words(replica: &ReplicaSnapshot, frame: &Frame) -> &'static str {
    match replica.state() {
        _ if !replica.is_alive() => "Dead",
        _ if frame.bank.has_paid(&replica.name) => "Has paid",
        _ if replica.is_running => "Runs the job",
        TaskState::Scheduled => "Waits for the tick",
        TaskState::Skipped => "Stays out",
        _ => "Asks you for the lock",
    }
}

fn seat(stage: StageContext) -> AnyView {
    let given_to = move || match &stage.frame.read().store.last_holder {
        Some(holder) => format!("You gave the lock to {}.", holder.replica),
        None => "Nobody has the lock.".to_owned(),
    };
    let silence = move || {
        let frame = stage.frame.read();
        let animation = stage.player.animation.read();
        let cut = animation.tracks.get(stage.track)?.frames.iter().find(|frame| has_cut(frame))?;
        let name = &frame.replicas.first().filter(|_| has_cut(&frame))?.name;
        Some(match frame.time_ms.abs_diff(cut.time_ms) {
            ..MIN_SILENCE_MS => format!("{name} has gone silent."),
            ms => format!("{name} has been silent for {}.", rounded_span(ms / MIN_SILENCE_MS * MIN_SILENCE_MS)),
        })
    };
    view! {
        <div class="st-card st-store">
            {header("lock", "You, the lock’s store", ().into_any())}
            <p class="seat-state">{reactive(given_to)}<br />{reactive(silence)}</p>
        </div>
    }
    .into_any()
}
