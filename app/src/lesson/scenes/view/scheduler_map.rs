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
const HANDLER: usize = 1;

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
    fn of(replica: &ReplicaSnapshot, frame: &Frame, cut: usize) -> SchedulerPart {
        match frame.change {
            _ if replica.tick.is_none() && cut == 0 => SchedulerPart::Catalog,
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
    view! { <div class="places is-live">{map(state, frame, ().into_any())}</div> }.into_any()
}

pub(super) fn lock_positions(state: SceneState, view: ViewChoice, look: Signal<Option<StageElement>>) -> AnyView {
    // The learner's guess is highlighted until the result corrects it.
    let picked = memo(move || {
        let question = state.scene(|scene| scene.prediction.clone())?;
        if state.phase() == ScenePhase::Done && !state.learner.read().is_right(&question) {
            return question.choices.iter().position(|choice| choice.right);
        }
        let chosen = *state.learner.read().chosen(&question).first()?;
        question.choices.iter().position(|choice| choice == chosen)
    });
    let marks = runs(state).map(|(track, run)| {
        let class = move || classes(&format!("way-place at-{track}"), [("picked", picked.get() == Some(track))]);
        view! { <p class=class><span><Icon name="lock" />{run.label}</span></p> }.into_any()
    });
    let map = map(state, Signal::default(), marks.collect_view().into_any());
    view! { <div class="places">{map}{timelines(state, view, look, HANDLER, picked.into())}</div> }.into_any()
}

/// Without a `frame`, each part only says what it is for.
fn map(state: SceneState, frame: Signal<Option<Frame>>, marks: AnyView) -> AnyView {
    let config = state.player.animation.read().tracks.first().map(|track| track.config.clone()).unwrap_or_default();
    let part = move |scheduler_part: SchedulerPart,
                     owner: Option<String>,
                     icon: &'static str,
                     name: &'static str,
                     text: AnyView| {
        let ticks = memo(move || {
            let Some(frame) = frame.get() else { return Vec::new() };
            let own = frame.replicas.iter().filter(|replica| owner.as_ref().is_none_or(|name| *name == replica.name));
            let here =
                own.filter(|replica| SchedulerPart::of(replica, &frame, state.player.at.get()) == scheduler_part);
            here.map(|replica| replica.name.clone()).collect()
        });
        let tick =
            |name: &String| view! { <i class=format!("way-tick {}", colour(name))>{format!("{name}’s tick")}</i> };
        let base = format!("way-part {scheduler_part:?}").to_lowercase();
        view! {
            <div class=move || classes(&base, [("here", !ticks.read().is_empty())])>
                <b>{(!icon.is_empty()).then(|| view! { <Icon name=icon /> })}{name}</b>
                <div class="way-text">{text}</div>
                <p class="way-ticks">{reactive(move || ticks.read().iter().map(tick).collect_view())}</p>
            </div>
        }
        .into_any()
    };
    let shared = move |scheduler_part, icon, name, purpose: &'static str, now: fn(&Frame) -> Vec<(String, String)>| {
        let line = |(replica, text): (String, String)| view! { <p class="way-row">{badge(&replica)}{text}</p> };
        let rows = move || frame.read().as_ref().map(now).unwrap_or_default().into_iter().map(line).collect_view();
        part(scheduler_part, None, icon, name, view! { <p>{purpose}</p>{reactive(rows)} }.into_any())
    };
    let replicas = config.replicas.iter().enumerate().map(|(index, name)| {
        let own = |scheduler_part, title, text: &'static str| {
            part(scheduler_part, Some(name.clone()), "", title, text.into_any())
        };
        view! {
            <div class=format!("way-replica at-{index} {}", colour(name))>
                {badge(name)}
                {own(SchedulerPart::Binder, "Binder", "gives each schedule a timer")}
                {own(SchedulerPart::Timer, "Timer", "fires the tick")}
                {own(SchedulerPart::Handler, "Handler", "settleInvoices()")}
            </div>
        }
        .into_any()
    });
    let row = view! { <p>"in Postgres"</p><code>{config.schedule.clone()}<br />{config.cron.clone()}</code> };
    view! {
        <div class="way" role="group" aria-label="The path of a tick">
            {part(SchedulerPart::Catalog, None, "db", "Catalog", row.into_any())}
            {replicas.collect_view()}
            {shared(SchedulerPart::Lock, "lock", "Lock store", "in Postgres or Redis", holder)}
            {shared(SchedulerPart::Bank, "bank", "Bank", "pays out, and can’t take it back", payments)}
            {shared(SchedulerPart::Audit, "table", "Audit table", "in Postgres", audit_rows)}
            {marks}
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
