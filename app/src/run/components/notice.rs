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
    let tells_end = RwSignal::new(has_successor || state.stream.get_untracked() != StreamStatus::None);
    let closed_seq = RwSignal::new(0_u64);
    Effect::watch(
        move || state.id.track(),
        move |_, _, _| {
            closed_seq.set(0);
            previous_run.set(None);
        },
        false,
    );
    // A mistake in a learner's answer, or a failure of the lab, is the run's ending, and stands below the stage.
    let trouble = memo(move || {
        state.with_live(|run| {
            let is_ending = |text: &String| run.verdict().lab_failure.as_ref() == Some(text);
            run.trouble.clone().filter(|(_, problem)| problem.whose != Blame::Answer && !is_ending(&problem.text))
        })
    });
    let ended = memo(move || state.with_live(|run| run.ended));
    view! {
        <div class="notices">
            <PauseNotice />
            {why_not(state)}
            {late_repeat(state)}
            {reactive(move || {
                state.notice
                    .get()
                    .map(|Notice { title, detail }| message("oct", title, detail, Some(Box::new(move || state.notice.set(None)))))
            })}
            {reactive(move || previous_run.get().map(|run| new_lab(run, previous_run)))}
            {reactive(move || {
                trouble
                    .get()
                    .filter(|(seq, _)| *seq > closed_seq.get() && state.notice.read().is_none())
                    .map(|(seq, problem)| {
                        let title = words::blame_heading(problem.whose).to_owned();
                        message("oct", title, problem.text, Some(Box::new(move || closed_seq.set(seq))))
                    })
            })}
            {reactive(move || {
                (state.stream.get() == StreamStatus::Lost)
                    .then(|| {
                        let title = "The connection to the lab was lost".to_owned();
                        let detail = "Reconnecting. If this message stays, reload the page.";
                        message("oct", title, detail.to_owned(), None)
                    })
            })}
            {reactive(move || ended.get().filter(|_| tells_end.get()).and_then(|why| end_notice(state, why, tells_end)))}
        </div>
    }
    .into_any()
}

fn new_lab(PreviousRun { id, idle }: PreviousRun, previous_run: RwSignal<Option<PreviousRun>>) -> AnyView {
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

fn end_notice(state: ViewState, why: EndReason, is_shown: RwSignal<bool>) -> Option<AnyView> {
    let latest = format!("/runs/{}/latest", state.id.get_untracked());
    let (title, detail, next) = match (why, state.owner) {
        (EndReason::Segment, owner) => (
            "This run reached the maximum number of events and was saved",
            "The lab continues as a new run.",
            Some(if owner { "/lab".to_owned() } else { latest }),
        ),
        (EndReason::Closed | EndReason::Interrupted, true) => {
            let cause =
                if why == EndReason::Closed { state.peek(|run| run.closing) } else { Some(CloseReason::ServerStopped) };
            let (title, detail) = closing_words(cause);
            (title, detail, Some("/lab".to_owned()))
        }
        (EndReason::Closed, false) if state.peek(|run| run.is_lab) => (
            "This run has ended",
            "Its link still works. If its owner has started the lab again, you can follow them.",
            Some(latest),
        ),
        (EndReason::Closed | EndReason::Interrupted, false) => ("This run has ended", "Its link still works.", None),
        _ => return None,
    };
    let next = next.map(|href| view! { <a class="btn" href=href rel="external">"Go on"</a> });
    let close =
        (!state.owner).then(|| view! { <button class="btn" on:click=move |_| is_shown.set(false)>"Close"</button> });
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

fn closing_words(cause: Option<CloseReason>) -> (&'static str, &'static str) {
    const STORED: &str = "You can find it under Runs. “Go on” starts a new one with the same set-up.";
    match cause {
        Some(CloseReason::EndedByOwner) => ("You have ended this run", STORED),
        Some(CloseReason::Replaced) => (
            "You have started a new run in another tab",
            "You can have only one lab at a time. “Go on” shows the new run here.",
        ),
        Some(CloseReason::Idle) => (
            "This run was closed because it was idle",
            "You can find it under Runs. “Go on” brings back the moves that you made by hand.",
        ),
        Some(CloseReason::ServerStopped) => ("This run ended when the server was stopped", STORED),
        Some(CloseReason::StoresLost) => ("This run was closed because its stores could not be started again", STORED),
        None => ("This run was closed", STORED),
    }
}

fn why_not(state: ViewState) -> AnyView {
    let explain = move |why: String| {
        view! {
            <div class="msg-b" role="status">
                <Icon name="oct" />
                <p class="b">"That is not possible right now"</p>
                <p>{why}</p>
                <button class="btn btn-s" on:click=move |_| state.why_not.set(None)>"Close"</button>
            </div>
        }
    };
    reactive(move || state.why_not.get().map(explain))
}

/// On timers the stage follows the latest tick, so it would never show that an older one was paid again.
fn late_repeat(state: ViewState) -> AnyView {
    let seen = RwSignal::new(None);
    let repeat =
        memo(move || state.with_live(|run| run.late_repeat.clone().filter(|_| !run.is_gated() && run.ended.is_none())));
    let announce = move |(_, slot): (u64, Slot)| {
        let payments = state.peek(|run| {
            run.verdict().ticks.iter().rfind(|tick| tick.slot == slot).map_or(0, |tick| tick.payments.len())
        });
        let paid = TickOutcome::Twice.counted(payments as u32).to_lowercase();
        let title = format!("The tick of {} was {paid}", words::clock(slot.fire_ms - slot.fire_ms.rem_euclid(1000)));
        let watch = move |_| {
            seen.set(repeat.get());
            state.replay_tick(slot.clone());
        };
        view! {
            <div class="msg-b" role="status">
                <Icon name="oct" />
                <p class="b">{title}</p>
                <p>"The last payment came when the stage had already moved on to a later tick."</p>
                <p class="row">
                    <button class="btn btn-s" on:click=watch>"Watch that tick"</button>
                    <button class="btn btn-s" on:click=move |_| seen.set(repeat.get())>"Close"</button>
                </p>
            </div>
        }
    };
    reactive(move || repeat.get().filter(|_| repeat.get() != seen.get()).map(announce))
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
                {state.owner.then(|| view! { <button class="btn btn-main" on:click=go_on>"Go on"</button> })}
            </div>
        </Show>
    }
    .into_any()
}

fn message(icon: &'static str, title: String, detail: String, close: Option<Box<dyn Fn() + Send + Sync>>) -> AnyView {
    view! {
        <div class="msg-b" role="alert">
            <Icon name=icon />
            <p class="b">{title}</p>
            <p>{detail}</p>
            {close
                .map(|close| {
                    view! {
                        <button class="btn btn-s" on:click=move |_| close()>
                            "Close"
                        </button>
                    }
                })}
        </div>
    }
    .into_any()
}
