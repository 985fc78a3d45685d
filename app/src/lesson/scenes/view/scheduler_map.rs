//! The diagram of a scheduler's parts, for step 2 of the lesson. One scene moves a tick through it. Another marks the
//! three positions at which a lock could be taken, and shows a timeline for each.

use film::{Frame, FrameChange, MessageVerb, ReplicaSnapshot, StageElement, euros};
use leptos::prelude::*;

use super::picture::{runs, timelines};
use crate::lesson::scenes::state::{ScenePhase, SceneState};
use crate::stage::ViewChoice;
use crate::stage::badges::{badge, classes, colour};
use crate::ui::icons::Icon;
use crate::ui::{memo, reactive};

/// The run with the lock on the handler, which the question in this picture is about.
const HANDLER_LOCK_TRACK: usize = 1;

/// The parts that a tick passes. The lower-case name of each is also its CSS class.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum SchedulerPart {
    Catalog,
    Binder,
    Timer,
    Lock,
    Handler,
    Bank,
    Audit,
}

impl SchedulerPart {
    /// Where a replica's tick is. The first two captions share the frame before the tick.
    fn of(replica: &ReplicaSnapshot, frame: &Frame, caption_index: usize) -> SchedulerPart {
        match frame.change {
            _ if replica.tick.is_none() && caption_index == 0 => SchedulerPart::Catalog,
            _ if replica.tick.is_none() => SchedulerPart::Binder,
            _ if replica.state().is_final() => SchedulerPart::Audit,
            FrameChange::Replied(MessageVerb::Pay, _) if replica.is_running => SchedulerPart::Bank,
            _ if replica.has_grant => SchedulerPart::Handler,
            _ => SchedulerPart::Timer,
        }
    }
}

/// The map with the tick of the scene's run.
pub(super) fn tick_path(state: SceneState) -> AnyView {
    let frame = Signal::derive(move || state.player.frame(0));
    view! { <div class="places is-live">{diagram(state, frame, ().into_any())}</div> }.into_any()
}

pub(super) fn lock_positions(
    state: SceneState,
    view: ViewChoice,
    highlighted: Signal<Option<StageElement>>,
) -> AnyView {
    // The learner's guess is highlighted until the result corrects it.
    let highlighted_track = memo(move || {
        let question = state.scene(|scene| scene.prediction.clone())?;
        if state.phase() == ScenePhase::Done && !state.learner.read().is_right(&question) {
            return question.choices.iter().position(|choice| choice.right);
        }
        let chosen = *state.learner.read().chosen(&question).first()?;
        question.choices.iter().position(|choice| choice == chosen)
    });
    let lock_markers = runs(state).map(|(track, run)| {
        let class =
            move || classes(&format!("way-place at-{track}"), [("picked", highlighted_track.get() == Some(track))]);
        view! { <p class=class><span><Icon name="lock" />{run.label}</span></p> }.into_any()
    });
    let map = diagram(state, Signal::default(), lock_markers.collect_view().into_any());
    view! { <div class="places">{map}{timelines(state, view, highlighted, HANDLER_LOCK_TRACK, highlighted_track.into())}</div> }.into_any()
}

/// Without a `frame`, each part only says what it is for.
fn diagram(state: SceneState, frame: Signal<Option<Frame>>, lock_markers: AnyView) -> AnyView {
    let config = state.player.animation.read().tracks.first().map(|track| track.config.clone()).unwrap_or_default();
    // Draws one box of the diagram. `owner` is the replica that the part belongs to, or `None` if all share it.
    let part = move |scheduler_part: SchedulerPart,
                     owner: Option<String>,
                     icon: &'static str,
                     name: &'static str,
                     text: AnyView| {
        let ticks = memo(move || {
            let Some(frame) = frame.get() else { return Vec::new() };
            let replicas =
                frame.replicas.iter().filter(|replica| owner.as_ref().is_none_or(|name| *name == replica.name));
            let replicas_in_part =
                replicas.filter(|replica| SchedulerPart::of(replica, &frame, state.player.at.get()) == scheduler_part);
            replicas_in_part.map(|replica| replica.name.clone()).collect()
        });
        let tick =
            |name: &String| view! { <i class=format!("way-tick {}", colour(name))>{format!("{name}’s tick")}</i> };
        let base_class = format!("way-part {scheduler_part:?}").to_lowercase();
        view! {
            <div class=move || classes(&base_class, [("here", !ticks.read().is_empty())])>
                <b>{(!icon.is_empty()).then(|| view! { <Icon name=icon /> })}{name}</b>
                <div class="way-text">{text}</div>
                <p class="way-ticks">{reactive(move || ticks.read().iter().map(tick).collect_view())}</p>
            </div>
        }
        .into_any()
    };
    let shared_part =
        move |scheduler_part, icon, name, purpose: &'static str, current_rows: fn(&Frame) -> Vec<(String, String)>| {
            let line = |(replica, text): (String, String)| view! { <p class="way-row">{badge(&replica)}{text}</p> };
            let rows = move || {
                frame.read().as_ref().map(current_rows).unwrap_or_default().into_iter().map(line).collect_view()
            };
            part(scheduler_part, None, icon, name, view! { <p>{purpose}</p>{reactive(rows)} }.into_any())
        };
    let replicas = config.replicas.iter().enumerate().map(|(index, name)| {
        let replica_part = |scheduler_part, title, text: &'static str| {
            part(scheduler_part, Some(name.clone()), "", title, text.into_any())
        };
        view! {
            <div class=format!("way-replica at-{index} {}", colour(name))>
                {badge(name)}
                {replica_part(SchedulerPart::Binder, "Binder", "gives each schedule a timer")}
                {replica_part(SchedulerPart::Timer, "Timer", "fires the tick")}
                {replica_part(SchedulerPart::Handler, "Handler", "settleInvoices()")}
            </div>
        }
        .into_any()
    });
    let row = view! { <p>"in Postgres"</p><code>{config.schedule.clone()}<br />{config.cron.clone()}</code> };
    view! {
        <div class="way" role="group" aria-label="The path of a tick">
            {part(SchedulerPart::Catalog, None, "db", "Catalog", row.into_any())}
            {replicas.collect_view()}
            {shared_part(SchedulerPart::Lock, "lock", "Lock store", "in Postgres or Redis", holder)}
            {shared_part(SchedulerPart::Bank, "bank", "Bank", "pays out, and can’t take it back", payments)}
            {shared_part(SchedulerPart::Audit, "table", "Audit table", "in Postgres", audit_rows)}
            {lock_markers}
        </div>
    }
    .into_any()
}

fn holder(frame: &Frame) -> Vec<(String, String)> {
    frame.store.holder().map(|holder| (holder.replica.clone(), "holds the lock".to_owned())).into_iter().collect()
}

fn payments(frame: &Frame) -> Vec<(String, String)> {
    frame.bank.accepted().map(|payment| (payment.replica.clone(), euros(film::AMOUNT))).collect()
}

fn audit_rows(frame: &Frame) -> Vec<(String, String)> {
    let text = |row: &film::AuditRow| format!("{} {}", frame.tick_name(row.tick), row.outcome.name().to_uppercase());
    frame.audit.iter().map(|row| (row.replica.clone(), text(row))).collect()
}
