//! The picture of step 2: a tick's way through the scheduler, and how far each replica gets with the lock in each of
//! three places.

use std::collections::BTreeSet;

use domain::machine::TaskState;
use film::{Frame, Replica};
use leptos::prelude::*;

use super::picture::{enlarge, result, runs};
use crate::lesson::scenes::data::RunData;
use crate::lesson::scenes::state::{Phase, SceneState};
use crate::theatre::marks::{badge, classes, colour, header, verdict};
use crate::ui::icons::Icon;
use crate::ui::{memo, reactive};

/// The places in the order of the scene's runs.
const PLACES: [Place; 3] = [Place::Tick, Place::Handler, Place::Bank];

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Place {
    Tick,
    Handler,
    Bank,
}

/// How far a replica has come.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Reach {
    Idle,
    Due,
    Skipped,
    Working,
    Refused,
    Paid,
}

fn reach(frame: &Frame, replica: &Replica) -> Reach {
    let payment = frame.bank.payments.iter().rfind(|payment| payment.replica == replica.name);
    match (payment, replica.state()) {
        (Some(payment), _) if payment.nth.is_ok() => Reach::Paid,
        (Some(_), _) => Reach::Refused,
        (None, TaskState::Scheduled) => Reach::Idle,
        (None, TaskState::Skipped) => Reach::Skipped,
        (None, _) if replica.path.contains(&TaskState::Running) => Reach::Working,
        (None, _) => Reach::Due,
    }
}

pub(super) fn places(state: SceneState) -> AnyView {
    // The learner's guess is highlighted until the result corrects it.
    let picked = memo(move || {
        let question = state.scene(|scene| scene.prediction.clone())?;
        if state.phase() == Phase::Keep && !state.learned.read().is_right(&question) {
            return question.choices.iter().position(|choice| choice.right);
        }
        let chosen = *state.learned.read().chosen(&question).first()?;
        question.choices.iter().position(|choice| choice == chosen)
    });
    let attempts = runs(state).zip(PLACES).map(|((reel, run), place)| attempt(state, reel, run, place, picked));
    view! { <div class="places">{scheduler(state, picked)}<div class="attempts">{attempts.collect_view()}</div></div> }
        .into_any()
}

/// The parts that a tick passes, with the three places marked.
fn scheduler(state: SceneState, picked: Memo<Option<usize>>) -> AnyView {
    let scenery = state.player.show.read().reels.first().map(|reel| reel.scenery.clone()).unwrap_or_default();
    let part = |class: &'static str, name: &'static str, text: &'static str| {
        view! { <p class=format!("way-part {class}")><b>{name}</b><span>{text}</span></p> }.into_any()
    };
    let replicas = scenery.replicas.iter().enumerate().map(|(index, name)| {
        view! {
            <div class=format!("way-replica at-{index} {}", colour(name))>
                {badge(name)}
                {part("binder", "Binder", "gives each schedule a timer")}
                {part("timer", "Timer", "fires the tick")}
                {part("handler", "Handler", "settleInvoices()")}
            </div>
        }
        .into_any()
    });
    let marks = runs(state).map(|(reel, run)| {
        let class = move || classes(&format!("way-place at-{reel}"), [("picked", picked.get() == Some(reel))]);
        view! { <p class=class><span><Icon name="lock" />{run.label}</span></p> }.into_any()
    });
    view! {
        <div class="way" role="group" aria-label="The way of a tick">
            <p class="way-part source"><b><Icon name="db" />"Catalog"</b><code>{scenery.schedule.clone()}<br />{scenery.cron.clone()}</code></p>
            {replicas.collect_view()}
            {marks.collect_view()}
            <p class="way-part bank"><b><Icon name="bank" />"Bank"</b><span>"pays out, and can’t take it back"</span></p>
        </div>
    }
    .into_any()
}

fn attempt(state: SceneState, reel: usize, run: RunData, place: Place, picked: Memo<Option<usize>>) -> AnyView {
    let frame = memo(move || state.player.frame(reel).unwrap_or_default());
    let (result, label) = (result(state, reel), run.label.clone());
    // The question in this picture is about the lock on the handler.
    let is_looked_at = move || place == Place::Handler && state.phase() == Phase::Stop;
    let class = move || classes("st-card attempt", [("picked", picked.get() == Some(reel)), ("look", is_looked_at())]);
    let lanes = (0..frame.read_untracked().replicas.len()).map(|index| lane(frame, index, place));
    let ending = move || {
        let verdict = verdict(result.read().as_ref()?);
        Some(view! { {verdict}<span inner_html=run.after.clone()></span>{enlarge(state, &run)} })
    };
    let (gate, lock_x) = match place {
        Place::Tick => ("M126 26v88", 118),
        Place::Handler => ("M165 26h102q7 0 7 7v74q0 7-7 7H165q-7 0-7-7V33q0-7 7-7", 166),
        Place::Bank => ("M318 26v88", 310),
    };
    let bank_class = move || classes("zone", [("wrong", frame.read().bank.most_per_tick() > 1)]);
    view! {
        <section class=class>
            {header("lock", &label, reactive(move || memory(&frame.read(), place)))}
            <svg viewBox="0 0 430 122" role="img" aria-label=move || in_words(&frame.read())>
                <rect class="zone" x="12" y="26" width="84" height="88" rx="7" />
                <rect class="zone" x="158" y="26" width="116" height="88" rx="7" />
                <rect class=bank_class x="342" y="26" width="78" height="88" rx="7" />
                <text x="54" y="18">"timer"</text>
                <text x="216" y="18">"handler"</text>
                <text x="381" y="18">"bank"</text>
                <path class="gate" d=gate />
                <use href="#i-lock" class="ic" x=lock_x y="5" width="16" height="16" />
                {lanes.collect_view()}
            </svg>
            <div class="attempt-end">{reactive(ending)}</div>
        </section>
    }
    .into_any()
}

fn lane(frame: Memo<Frame>, index: usize, place: Place) -> AnyView {
    let replica = memo(move || frame.read().replicas.get(index).cloned().unwrap_or_default());
    let reach = memo(move || reach(&frame.read(), &replica.read()));
    let name = replica.read_untracked().name.clone();
    let class =
        move || format!("runner {} {:?} before-{place:?}", colour(&replica.read().name), reach.get()).to_lowercase();
    let tick = move || replica.read().tick.map(|tick| format!("{} tick", frame.read().tick_name(tick)));
    let word = move || match reach.get() {
        Reach::Skipped => "skips",
        Reach::Refused => "ignored",
        Reach::Paid => "paid",
        _ => "",
    };
    view! {
        <g class=class transform=format!("translate(0 {})", 55 + 41 * index)>
            <path class="track" d="M28 0H342" />
            <path class="trail" d="M28 0H362" pathLength="334" />
            <text class="when" x="18" y="-15">{reactive(tick)}</text>
            <g class="token">
                <rect x="-11" y="-11" width="22" height="22" rx="5" />
                <text y="5">{name}</text>
                <text class="word" y="-5">{reactive(word)}</text>
            </g>
        </g>
    }
    .into_any()
}

/// What the place has on record.
fn memory(frame: &Frame, place: Place) -> String {
    match place {
        Place::Tick => match frame.store.claims.last() {
            Some(claim) => format!("The {} tick is {}", frame.tick_name(claim.tick), claim.state().name()),
            None => "No row yet".to_owned(),
        },
        Place::Handler => {
            frame.store.holder().map_or("The lock is free".to_owned(), |one| format!("{} holds it", one.replica))
        }
        Place::Bank => {
            let ticks: BTreeSet<usize> = frame.bank.accepted().map(|payment| payment.tick).collect();
            let names: Vec<String> = ticks.into_iter().map(|tick| frame.tick_name(tick)).collect();
            if names.is_empty() { "No key yet".to_owned() } else { format!("Ticks paid: {}", names.join(" and ")) }
        }
    }
}

fn in_words(frame: &Frame) -> String {
    let sentence = |replica: &Replica| {
        let words = match reach(frame, replica) {
            Reach::Idle => "waits for its timer",
            Reach::Due => "has the tick",
            Reach::Skipped => "has skipped the tick",
            Reach::Working => "is in the handler",
            Reach::Refused => "was ignored by the bank",
            Reach::Paid => "has paid",
        };
        format!("{} {words}.", replica.name)
    };
    frame.replicas.iter().map(sentence).collect::<Vec<_>>().join(" ")
}
