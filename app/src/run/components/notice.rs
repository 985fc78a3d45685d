//! Notices: a refused action, a problem in the run, a lost connection, the end of a run. Each says what happened and
//! what to do. Notices are overlays, so they do not shift the layout.

use domain::event::{Blame, CloseReason, EndReason};
use domain::ids::Slot;
use domain::outcome::TickOutcome;
use leptos::prelude::*;
use serde_json::json;

use super::view_state::{Notice, StreamStatus, ViewState, view_state};
use crate::run::data::{IdleEnd, IdleReason, PreviousRun};
use crate::ui::icons::Icon;
use crate::ui::{memo, reactive, words};

#[component]
pub(crate) fn Notices(previous_run: Option<PreviousRun>, has_successor: bool) -> impl IntoView {
    let previous_run = RwSignal::new(previous_run);
    let state = view_state();
    let shows_end_notice = RwSignal::new(has_successor || state.stream.get_untracked() != StreamStatus::None);
    let dismissed_problem_seq = RwSignal::new(0_u64);
    Effect::watch(
        move || state.id.track(),
        move |_, _, _| {
            dismissed_problem_seq.set(0);
            previous_run.set(None);
        },
        false,
    );
    // A mistake in a learner's answer, or a failure of the lab, is the run's ending, and stands below the stage.
    let latest_problem = memo(move || {
        state.with_live(|run| {
            let is_lab_failure = |text: &String| run.verdict().lab_failure.as_ref() == Some(text);
            run.trouble.clone().filter(|(_, problem)| problem.whose != Blame::Answer && !is_lab_failure(&problem.text))
        })
    });
    let end_reason = memo(move || state.with_live(|run| run.ended));
    view! {
        <div class="notices">
            <PauseNotice />
            {disabled_reason_notice(state)}
            {late_repeat_notice(state)}
            {reactive(move || {
                state.notice
                    .get()
                    .map(|Notice { title, detail }| alert_notice(title, detail, Some(Box::new(move || state.notice.set(None)))))
            })}
            {reactive(move || previous_run.get().map(|run| new_run_notice(run, previous_run)))}
            {reactive(move || {
                latest_problem
                    .get()
                    .filter(|(seq, _)| *seq > dismissed_problem_seq.get() && state.notice.read().is_none())
                    .map(|(seq, problem)| {
                        let title = words::blame_heading(problem.whose).to_owned();
                        alert_notice(title, problem.text, Some(Box::new(move || dismissed_problem_seq.set(seq))))
                    })
            })}
            {reactive(move || {
                (state.stream.get() == StreamStatus::Lost)
                    .then(|| {
                        let title = "The connection to the lab was lost".to_owned();
                        let detail = "Reconnecting. If this message stays, reload the page.";
                        alert_notice(title, detail.to_owned(), None)
                    })
            })}
            {reactive(move || end_reason.get().filter(|_| shows_end_notice.get()).and_then(|reason| end_notice(state, reason, shows_end_notice)))}
        </div>
    }
    .into_any()
}

fn new_run_notice(PreviousRun { id, idle }: PreviousRun, previous_run: RwSignal<Option<PreviousRun>>) -> AnyView {
    let title = match idle {
        None | Some(IdleEnd { moves: 0, .. }) => "A new run has started with the same set-up".to_owned(),
        Some(IdleEnd { moves, repeated, .. }) if repeated == moves => "Your moves are back, in a new run".to_owned(),
        Some(IdleEnd { moves, repeated, .. }) => format!("The lab could repeat only {repeated} of your {moves} moves"),
    };
    let reason = idle.map(|idle| match idle.reason {
        IdleReason::PlaceNeeded => "Your lab was idle while somebody was waiting for one, so it was closed. ",
        IdleReason::Abandoned => "Your lab was closed because no page had shown it for a long time. ",
    });
    view! {
        <div class="msg-b" role="status">
            <Icon name="clock" />
            <p class="b">{title}</p>
            <p>{reason}"Your previous run is stored: "<a href=format!("/runs/{id}")>"watch it"</a>"."</p>
            <button class="btn btn-s" on:click=move |_| previous_run.set(None)>"Close"</button>
        </div>
    }
    .into_any()
}

fn end_notice(state: ViewState, reason: EndReason, is_shown: RwSignal<bool>) -> Option<AnyView> {
    let latest_run_href = format!("/runs/{}/latest", state.id.get_untracked());
    let (title, detail, next) = match (reason, state.is_owner) {
        (EndReason::Segment, is_owner) => (
            "This run reached the maximum number of events and was saved",
            "The lab continues as a new run.",
            Some(if is_owner { "/lab".to_owned() } else { latest_run_href }),
        ),
        (EndReason::Closed | EndReason::Interrupted, true) => {
            let cause = if reason == EndReason::Closed {
                state.with_live_untracked(|run| run.close_reason)
            } else {
                Some(CloseReason::ServerStopped)
            };
            let (title, detail) = closing_title_and_detail(cause);
            (title, detail, Some("/lab".to_owned()))
        }
        (EndReason::Closed, false) if state.with_live_untracked(|run| run.is_lab) => (
            "This run has ended",
            "Its link still works. If its owner has started the lab again, you can follow them.",
            Some(latest_run_href),
        ),
        (EndReason::Closed | EndReason::Interrupted, false) => ("This run has ended", "Its link still works.", None),
        _ => return None,
    };
    let next = next.map(|href| view! { <a class="btn" href=href rel="external">"Go on"</a> });
    let close =
        (!state.is_owner).then(|| view! { <button class="btn" on:click=move |_| is_shown.set(false)>"Close"</button> });
    let notice = view! {
        <div class="msg-b" role="status">
            <Icon name="clock" />
            <p class="b">{title}</p>
            <p>{detail}</p>
            <p class="row">{next}{close}</p>
        </div>
    };
    Some(notice.into_any())
}

fn closing_title_and_detail(cause: Option<CloseReason>) -> (&'static str, &'static str) {
    const STORED_RUN_DETAIL: &str = "You can find it under Runs. “Go on” starts a new one with the same set-up.";
    match cause {
        Some(CloseReason::EndedByOwner) => ("You have ended this run", STORED_RUN_DETAIL),
        Some(CloseReason::Replaced) => (
            "You have started a new run in another tab",
            "You can have only one lab at a time. “Go on” shows the new run here.",
        ),
        Some(CloseReason::Idle) => (
            "This run was closed because it was idle",
            "You can find it under Runs. “Go on” brings back the moves that you made by hand.",
        ),
        Some(CloseReason::ServerStopped) => ("This run ended when the server was stopped", STORED_RUN_DETAIL),
        Some(CloseReason::StoresLost) => {
            ("This run was closed because its stores could not be started again", STORED_RUN_DETAIL)
        }
        None => ("This run was closed", STORED_RUN_DETAIL),
    }
}

fn disabled_reason_notice(state: ViewState) -> AnyView {
    let explain = move |reason: String| {
        view! {
            <div class="msg-b" role="status">
                <Icon name="oct" />
                <p class="b">"That is not possible right now"</p>
                <p>{reason}</p>
                <button class="btn btn-s" on:click=move |_| state.disabled_reason.set(None)>"Close"</button>
            </div>
        }
    };
    reactive(move || state.disabled_reason.get().map(explain))
}

/// On timers the stage follows the latest tick, so it would never show that an older one was paid again. The notice
/// has one line, so that it fits below the timeline in a low window.
fn late_repeat_notice(state: ViewState) -> AnyView {
    let dismissed_repeat = RwSignal::new(None);
    let repeat =
        memo(move || state.with_live(|run| run.late_repeat.clone().filter(|_| !run.is_gated() && run.ended.is_none())));
    let announce = move |(_, slot): (u64, Slot)| {
        let payments = state.with_live_untracked(|run| {
            run.verdict().ticks.iter().rfind(|tick| tick.slot == slot).map_or(0, |tick| tick.payments.len())
        });
        let paid = TickOutcome::Twice.title_with_payments(payments as u32).to_lowercase();
        let title = format!("The {} tick of {} was {paid}", words::whole_second(state.time_of(&slot)), slot.schedule);
        let watch = move |_| {
            dismissed_repeat.set(repeat.get());
            state.replay_tick(slot.clone());
        };
        view! {
            <div class="msg-b" role="status">
                <Icon name="oct" />
                <p class="b">{title}</p>
                <span class="row">
                    <button class="btn btn-s" on:click=watch>"Watch that tick"</button>
                    <button class="btn btn-s" on:click=move |_| dismissed_repeat.set(repeat.get())>"Close"</button>
                </span>
            </div>
        }
    };
    reactive(move || repeat.get().filter(|_| repeat.get() != dismissed_repeat.get()).map(announce))
}

/// Offers to start the timers again after the server has paused an idle lab.
#[component]
fn PauseNotice() -> impl IntoView {
    let state = view_state();
    let is_paused =
        memo(move || state.with_live(|run| run.is_lab && !run.setup.cron && !run.is_gated() && run.ended.is_none()));
    let go_on = move |_| state.act(json!({ "set": { "cron": true } }));
    view! {
        <Show when=move || is_paused.get()>
            <div class="msg-b" role="status">
                <Icon name="pause" />
                <p class="b">"This run is paused"</p>
                <p>"The lab was idle, so it stopped triggering jobs. Your set-up, stores and faults are unchanged."</p>
                {state.is_owner.then(|| view! { <button class="btn btn-main" on:click=go_on>"Go on"</button> })}
            </div>
        </Show>
    }
    .into_any()
}

fn alert_notice(title: String, detail: String, close: Option<Box<dyn Fn() + Send + Sync>>) -> AnyView {
    let close = close.map(|close| view! { <button class="btn btn-s" on:click=move |_| close()>"Close"</button> });
    view! {
        <div class="msg-b" role="alert">
            <Icon name="oct" />
            <p class="b">{title}</p>
            <p>{detail}</p>
            {close}
        </div>
    }
    .into_any()
}
