//! The side column. It shows the lock's state as read from the store, and which guards would reject a stale write.

use leptos::prelude::*;
use locks::machine::LockState;

use super::guards::Guards;
use super::view_state::view_state;
use crate::run::state::view::lock_card::{LockCard, Transition, lock_card};
use crate::ui::badge::Badge;
use crate::ui::hue;

/// Circumference of the ring that shows the time to live.
const CIRCUMFERENCE: f64 = 226.2;

/// The states of the lock, each with the left edge and the width of its box.
const STATES: [(LockState, u32, u32); 3] =
    [(LockState::Free, 4, 60), (LockState::Held, 114, 66), (LockState::Expired, 228, 62)];

#[component]
pub(crate) fn LockColumn() -> impl IntoView {
    let state = view_state();
    let lock = Memo::new(move |_| {
        let (schedule, now) = (state.schedule.get(), state.now.get());
        state.with(|stage| lock_card(stage, &schedule, now))
    });
    view! {
        <div class="col side">
            <section class="panel" aria-label="Lock">
                <header class="panel-h">
                    <h2>"Lock " <code>{text(lock, |lock| &lock.name)}</code></h2>
                    <span class="grow"></span>
                    <span class="src">{text(lock, |lock| &lock.source)}</span>
                </header>
                <div class="lock-b"><TimeToLive lock /><LockFacts lock /></div>
                <div class="lock-m"><LockMachine lock /></div>
            </section>
            <Guards />
        </div>
    }
    .into_any()
}

/// Returns a reactive getter for one text field of the lock panel.
fn text(lock: Memo<LockCard>, read: fn(&LockCard) -> &String) -> impl Fn() -> String {
    move || read(&lock.read()).clone()
}

#[component]
fn TimeToLive(lock: Memo<LockCard>) -> impl IntoView {
    let track = move || if lock.read().state == Some(LockState::Expired) { "tr-x" } else { "tr0" };
    let colour = move || format!("tr1 r-{}", lock.read().ring.hue);
    let dashes = move || format!("{:.1} {CIRCUMFERENCE}", lock.read().ring.part * CIRCUMFERENCE);
    view! {
        <svg class="ring" viewBox="0 0 92 92" role="img" aria-label=text(lock, |lock| &lock.ring.label)>
            <circle cx="46" cy="46" r="36" class=track></circle>
            <circle cx="46" cy="46" r="36" class=colour stroke-dasharray=dashes transform="rotate(-90 46 46)"></circle>
            <text x="46" y="50" class="big">{text(lock, |lock| &lock.ring.value)}</text>
            <text x="46" y="63" class="sm">{text(lock, |lock| &lock.ring.note)}</text>
        </svg>
    }
    .into_any()
}

#[component]
fn LockFacts(lock: Memo<LockCard>) -> impl IntoView {
    let holder = Memo::new(move |_| lock.read().holder.clone());
    let holder = move || match holder.get() {
        Some(name) => view! { <span class="row row-5"><Badge name=name.clone() />" "{name}</span> }.into_any(),
        None => "–".into_any(),
    };
    view! {
        <dl class="kv">
            <dt>"holder"</dt><dd class="b">{holder}</dd>
            <dt>"epoch"</dt><dd class="num b">{text(lock, |lock| &lock.epoch)}</dd>
            <dt>"token"</dt><dd class="mono">{text(lock, |lock| &lock.token)}</dd>
            <dt>"before"</dt><dd>{text(lock, |lock| &lock.before)}</dd>
            <Show when=move || lock.read().nodes.is_some()>
                <dt>"nodes"</dt><dd class="num">{move || lock.read().nodes.clone()}</dd>
            </Show>
            <Show when=move || lock.read().waiting.is_some()>
                <dt>"waiting"</dt><dd>{move || lock.read().waiting.clone()}</dd>
            </Show>
        </dl>
    }
    .into_any()
}

/// Draws the lock's state diagram. The latest transitions are dark, and the "Held" state has the holder's colour.
#[component]
fn LockMachine(lock: Memo<LockCard>) -> impl IntoView {
    let holder =
        Memo::new(move |_| lock.with(|lock| lock.holder.clone().filter(|_| lock.state == Some(LockState::Held))));
    let label = move || match (holder.get(), lock.with(|lock| lock.state)) {
        (Some(holder), _) => format!("Lock: held by {holder}."),
        (_, Some(state)) => format!("Lock: {}.", state.name()),
        (_, None) => "Lock: no store reports it.".to_owned(),
    };
    let state_box = move |(state, x, width): (LockState, u32, u32)| {
        let class = |lit: &'static str, plain| move || if lock.read().state == Some(state) { lit } else { plain };
        view! {
            <rect x=x y="12" width=width height="24" rx="12" class=class("sm-n lit", "sm-n")></rect>
            <text x=x + width / 2 y="28" class=class("t t-b", "t") text-anchor="middle">{state.name()}</text>
        }
        .into_any()
    };
    view! {
        <svg viewBox="0 0 294 54" role="img" aria-label=label>
            <Arrow lock transition=Transition::Grant />
            <Arrow lock transition=Transition::Expire />
            <Arrow lock transition=Transition::TakeOver />
            <Arrow lock transition=Transition::Release />
            {STATES.map(state_box).collect_view()}
            {move || holder.get().map(|holder| view! { <HeldBy holder /> })}
        </svg>
    }
    .into_any()
}

#[component]
fn Arrow(lock: Memo<LockCard>, transition: Transition) -> impl IntoView {
    let (line, x, y, name) = match transition {
        Transition::Grant => ("M66 24H112", "89", "18", "grant"),
        Transition::Expire => ("M182 20H226", "204", "14", "ttl over"),
        Transition::TakeOver => ("M226 29H182", "204", "43", "take over"),
        Transition::Release => ("M146 36C140 52 60 52 42 38", "92", "45", "release"),
    };
    let if_taken = |yes: &'static str, no| move || if lock.read().path.contains(&transition) { yes } else { no };
    view! {
        <path d=line class=if_taken("sm-l took", "sm-l") marker-end=if_taken("url(#ar)", "url(#ar0)")></path>
        <text x=x y=y class=if_taken("sm-t took", "sm-t") text-anchor="middle">{name}</text>
    }
    .into_any()
}

/// Draws the holder's name and colour over the "Held" box of the lock diagram.
#[component]
fn HeldBy(holder: String) -> impl IntoView {
    let hue = hue(&holder);
    view! {
        <g>
            <rect x="114" y="12" width="66" height="24" rx="12" class=format!("f-{hue} lit-e")></rect>
            <rect x="114" y="12" width="66" height="24" rx="12" fill=format!("url(#h{hue})")></rect>
            <text x="147" y="28.5" class=format!("t t-7 i-{hue} h-{hue}") text-anchor="middle">"Held · "{holder}</text>
        </g>
    }
    .into_any()
}
