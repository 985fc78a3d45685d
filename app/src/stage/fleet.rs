//! The middle of the view "State machine": the large machine with a marker for each replica, and below it the cards of
//! the replicas with their current lines. Of a fleet, only the selected replica has a card.
//!
//! A *fleet* is a run with at least `MIN_FLEET_SIZE` replicas.

use film::{Frame, MIN_FLEET_SIZE, lock_title};
use leptos::prelude::*;

use super::badges::alarm;
use super::layout::StageContext;
use super::{MachineKind, StageView, machine, replica};
use crate::ui::{memo, reactive, rebuilt};

pub(super) fn view(stage: StageContext) -> AnyView {
    let outline = stage.config.read_value().outline().filter(|_| stage.view.kind.get() == MachineKind::Strategy);
    let title = match outline {
        Some(_) => lock_title(&stage.config.read_value().strategy.as_str().into()),
        None => "Each replica’s task".to_owned(),
    };
    let is_fleet = memo(move || stage.names().len() >= MIN_FLEET_SIZE);
    let remark = move || match is_fleet.get() {
        true => tally_text(&stage.frame.read()),
        false => {
            outline.map_or("This is what a replica knows, whatever the store says.", |outline| outline.note).into_any()
        }
    };
    let running_count = memo(move || stage.frame.read().running());
    let overlap_alarm =
        move || (running_count.get() > 1).then(|| alarm(&format!("{} in the job at once", running_count.get())));
    let hint = move || {
        let text =
            if stage.control_slots.replica.is_some() { "Select a replica to move it." } else { "Select a replica." };
        (is_fleet.get() && stage.selection().is_none()).then(|| view! { <span class="with-scripts">{text}</span> })
    };
    let names = move || if is_fleet.get() { stage.selection().into_iter().collect() } else { stage.names() };
    let card = move |name: String| {
        let clicked_name = name.clone();
        let show_code = move |_| {
            stage.pin_to_card(clicked_name.clone());
            stage.view.chosen.set(Some(StageView::Code));
        };
        let button = view! { <button type="button" class="btn btn-quiet btn-s" on:click=show_code>"Its code"</button> };
        replica::card(stage, "", stage.replica(name), is_fleet.get().then_some(button).into_any())
    };
    view! {
        <div class="fleet">
            <div class="st-card">
                <div class="fleet-title"><b>{title}</b><p class="grow">{reactive(remark)}</p>{reactive(overlap_alarm)}{reactive(hint)}</div>
                {machine::plot(stage, outline)}
            </div>
            <div class="fleet-cards">{rebuilt(names, move |names| names.into_iter().map(card).collect_view().into_any())}</div>
        </div>
    }
    .into_any()
}

/// What the latest tick has cost.
fn tally_text(frame: &Frame) -> AnyView {
    let tally = frame.tallies.last().copied().unwrap_or_default();
    let counted_noun = |count: u32, singular: &str, plural: &str| {
        view! { <b>{count}</b>{format!(" {}", if count == 1 { singular } else { plural })} }.into_any()
    };
    view! {
        // Markers may still be in an earlier tick.
        {(frame.ticks.len() > 1).then_some("In the latest tick: ")}
        {counted_noun(tally.jobs, "job run, ", "jobs run, ")}
        {counted_noun(tally.bank_calls, "call to the bank, ", "calls to the bank, ")}
        {counted_noun(tally.commands, "lock command", "lock commands")}
        {(tally.retries > 0).then(|| (" with ", counted_noun(tally.retries, "retry", "retries")))}
    }
    .into_any()
}
