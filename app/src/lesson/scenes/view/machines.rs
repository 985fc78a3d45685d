//! The picture of step 5: the state machine of A's task, which is the same in all runs, beside that of each run's lock.

use domain::event::CommandName;
use domain::machine::LockState::{Expired, Free, Held};
use domain::machine::TaskState::{Acquiring, Due, Executed, Failed, Lost, Releasing, Running, Scheduled, Skipped};
use film::{Answer, Change, Frame, Show, Verb};
use leptos::prelude::*;

use super::picture::{enlarge, result, runs};
use crate::lesson::scenes::data::RunData;
use crate::lesson::scenes::state::{Phase, SceneState};
use crate::stage::chart::{Chart, Marker, cell};
use crate::stage::fleet::TASK_ARROWS;
use crate::stage::history;
use crate::stage::marks::{badge, classes, header, verdict};
use crate::ui::{memo, reactive};

pub(super) fn machines(state: SceneState) -> AnyView {
    let task = memo(move || {
        let replicas = state.player.frame(0).unwrap_or_default().replicas;
        let marker = |replica: &film::Replica| Marker {
            replica: replica.name.clone(),
            path: replica.shown_path().into_iter().map(|state| state.name()).collect(),
            ..Marker::default()
        };
        replicas.iter().take(1).map(marker).collect()
    });
    view! {
        <div class="machines">
            <section class="st-card">
                {header("clock", "A’s task", "what A knows, in both runs".into_any())}
                {task_chart().view("A’s task".to_owned(), task)}
            </section>
            {runs(state).map(|(reel, run)| lock(state, reel, run)).collect_view()}
        </div>
    }
    .into_any()
}

fn lock(state: SceneState, reel: usize, run: RunData) -> AnyView {
    let player = state.player;
    let markers = memo(move || vec![lock_marker(frames_so_far(&player.show.read(), reel, player.at.get()))]);
    let past = memo(move || {
        let show = player.show.read();
        let frames = frames_so_far(&show, reel, player.at.get()).iter();
        let mut lines: Vec<_> = frames.flat_map(|frame| history::lines(&show.reels[reel].scenery, frame)).collect();
        lines.dedup();
        lines
    });
    let payers = move || {
        let badges: Vec<_> = player.frame(reel)?.bank.accepted().map(|payment| badge(&payment.replica)).collect();
        (!badges.is_empty()).then(|| view! { <p class="machines-paid">"Paid by"{badges}</p> })
    };
    let result = result(state, reel);
    let title = run.label.clone();
    let aside = move || result.read().as_ref().map_or_else(|| "what Postgres knows".into_any(), verdict);
    let ending = move || {
        result.read().is_some().then(|| view! { <span inner_html=run.after.clone()></span>{enlarge(state, &run)} })
    };
    view! {
        <section class=move || classes("st-card", [("look", reel == 0 && state.phase() == Phase::Stop)])>
            {header("lock", &title, reactive(aside))}
            <div class="machines-facts">{history::view(past)}{reactive(payers)}</div>
            {lock_chart().view(title.clone(), markers)}
            <div class="attempt-end">{reactive(ending)}</div>
        </section>
    }
    .into_any()
}

fn frames_so_far(show: &Show, reel: usize, cut: usize) -> &[Frame] {
    let last = show.cuts.get(cut).and_then(|cut| cut.frames.get(reel));
    show.reels.get(reel).zip(last).and_then(|(reel, last)| reel.frames.get(..=*last)).unwrap_or_default()
}

/// The lock's states in these frames. A renewal leads from Held to Held.
fn lock_marker(frames: &[Frame]) -> Marker {
    let mut path = vec![Free.name()];
    for frame in frames {
        let state = frame.store.state().name();
        if path.last() != Some(&state) || frame.change == Change::Replied(Verb::Upkeep(CommandName::Renew), Answer::Yes)
        {
            path.push(state);
        }
    }
    let tenant = frames.last().and_then(|frame| frame.store.tenant.as_ref());
    Marker { replica: tenant.map(|tenant| tenant.replica.clone()).unwrap_or_default(), path, ..Marker::default() }
}

fn task_chart() -> Chart {
    let states = [
        (Scheduled, 1, 0),
        (Due, 0, 0),
        (Acquiring, 0, 1),
        (Skipped, 1, 1),
        (Running, 0, 2),
        (Releasing, 0, 3),
        (Lost, 1, 3),
        (Executed, 0, 4),
        (Failed, 1, 4),
    ];
    let chart = Chart::new(96, states.map(|(state, column, row)| (state.name(), cell(column, row))));
    TASK_ARROWS.into_iter().fold(chart, |chart, (from, label, to)| match to {
        Failed => {
            chart.bent(from.name(), label, to.name(), &[(98, 250), (122, 274), (122, 302), (262, 302)], (190, 297))
        }
        _ => chart.arrow(from.name(), label, to.name()),
    })
}

fn lock_chart() -> Chart {
    let [free, held, expired] = [Free, Held, Expired].map(|state| state.name());
    Chart::new(68, [(free, (40, 50)), (held, (180, 50)), (expired, (324, 50))])
        .bent(free, "acquire", held, &[(74, 44), (146, 44)], (108, 38))
        .bent(held, "release", free, &[(146, 56), (74, 56)], (110, 71))
        .bent(held, "renew", held, &[(170, 36), (170, 18), (196, 18), (196, 36)], (183, 13))
        .bent(held, "time is up", expired, &[(214, 44), (290, 44)], (250, 38))
        .bent(expired, "take over", held, &[(290, 56), (214, 56)], (252, 71))
}
