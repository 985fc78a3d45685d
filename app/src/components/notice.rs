//! Notices: a refused action, a problem in the run, a lost connection, the end of a run. Each says what happened and
//! what to do. Notices are overlays, so they do not shift the layout.

use leptos::prelude::*;
use locks::event::EndReason;

use super::icons::Icon;
use super::view_state::{Notice, Stream, view_state};
use crate::stage::view::words;

#[component]
pub(crate) fn Notices() -> impl IntoView {
    let state = view_state();
    let closed_seq = RwSignal::new(0_u64);
    let trouble = Memo::new(move |_| state.with_live(|stage| stage.trouble.clone()));
    let ended = Memo::new(move |_| state.with_live(|stage| stage.ended));
    view! {
        <div class="notices">
            {move || {
                state.notice
                    .get()
                    .map(|Notice { title, detail }| message("oct", title, detail, Some(Box::new(move || state.notice.set(None)))))
            }}
            {move || {
                state.confirmation
                    .get()
                    .map(|did| message("clock", did, "Press End to see the effect.".to_owned(), Some(Box::new(move || state.confirmation.set(None)))))
            }}
            {move || {
                trouble
                    .get()
                    .filter(|(seq, _)| *seq > closed_seq.get())
                    .map(|(seq, problem)| {
                        let title = words::whose(problem.whose).to_owned();
                        message("oct", title, problem.text, Some(Box::new(move || closed_seq.set(seq))))
                    })
            }}
            {move || {
                (state.stream.get() == Stream::Lost)
                    .then(|| {
                        let title = "The connection to the lab was lost".to_owned();
                        message("oct", title, "Reconnecting. If the lab still runs, the page then loads the events that it missed.".to_owned(), None)
                    })
            }}
            {move || {
                ended
                    .get()
                    .filter(|why| matches!(why, EndReason::Segment | EndReason::Closed | EndReason::Interrupted))
                    .filter(|_| state.owner)
                    .map(|why| {
                        let title = match why {
                            EndReason::Segment => "This run hit the event limit and continues as a new run",
                            _ => "This run was closed",
                        };
                        view! {
                            <div class="msg-b">
                                <Icon name="clock" />
                                <p class="b">{title}</p>
                                <p>"You can find this run under Runs."</p>
                                <a class="btn" href="/lab" rel="external">
                                    "Continue"
                                </a>
                            </div>
                        }
                    })
            }}
        </div>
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
