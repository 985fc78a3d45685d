//! One night of the finale, as a timeline and on the stage. Its address names the switches, so it shows the same run
//! to everybody.

use leptos::prelude::*;

use super::data::{NightPage, NightStatus};
use super::{NUMBER, PATH, chip, poll};
use crate::lesson::scenes::view::step_bar::step_bar;
use crate::stage::controls::Controls;
use crate::stage::player::{AnimationPlayer, PlayMode};
use crate::stage::remote::Remote;
use crate::stage::{Stage, ViewChoice};
use crate::timeline::{TimelineControl, below_stage, timelines_for_tracks};
use crate::ui::client::{prefers_reduced_motion, reveal};
use crate::ui::icons::Icon;
use crate::ui::{memo, outcome, reactive};

#[island]
pub(crate) fn NightView(first: NightPage) -> impl IntoView {
    let page = RwSignal::new(first.clone());
    let remote = Remote::new(PATH, &format!("/api{}", first.shown.path));
    remote.connect(move |new, _| page.set(new), move || poll(&page.read().nights));
    let facts = first.facts.into_iter().map(|(name, value)| view! { <div><dt>{name}</dt><dd>{value}</dd></div> });
    view! {
        {step_bar(&first.steps, Some(NUMBER), None)}
        <div class="lab">
            <header class="run-head">
                <div class="run-title">
                    <a href=first.back><Icon name="right" />"Back to the switches"</a>
                    <h1>{first.shown.night.title()}</h1>
                </div>
                <dl class="run-facts">{facts.collect_view()}</dl>
            </header>
            {remote.alert()}
            {stage_panel(page)}
            {outcome_section(page)}
        </div>
    }
    .into_any()
}

fn stage_panel(page: RwSignal<NightPage>) -> AnyView {
    let player = AnimationPlayer::new(page.read_untracked().animation.clone(), PlayMode::Paused);
    let run = memo(move || match &page.read().shown.status {
        NightStatus::Measured { run, .. } => Some(run.clone()),
        _ => None,
    });
    Effect::new(move |_| untrack(|| player.start()));
    let play = move || {
        player.update(page.read_untracked().animation.clone());
        player.rewind(if prefers_reduced_motion() { PlayMode::Paused } else { PlayMode::Reading });
    };
    Effect::watch(move || run.get(), move |_, _, _| play(), true);
    let view = ViewChoice::new(player);
    view! {
        <section class="panel stage" aria-label="The run">
            {night_links(page)}
            <Stage player view />
            {below_stage(timelines_for_tracks(player), Signal::default(), TimelineControl::of_tracks(player, false))}
            <Controls player is_complete=true run view />
        </section>
    }
    .into_any()
}

fn night_links(page: RwSignal<NightPage>) -> AnyView {
    Effect::new(|_| reveal(".lab-tick[aria-current]"));
    let NightPage { nights, shown, .. } = page.get_untracked();
    let links = nights.into_iter().enumerate().map(|(index, line)| {
        let current = (line.night == shown.night).then_some("page");
        let result = move || chip(&page.read().nights[index].status);
        view! { <a class="lab-tick" href=line.path aria-current=current>{line.night.title()}{reactive(result)}</a> }
    });
    view! {
        <nav class="lab-strip" aria-label="Nights"><span class="lab-kicker">"Nights"</span><div>{links.collect_view()}</div></nav>
    }
    .into_any()
}

fn outcome_section(page: RwSignal<NightPage>) -> AnyView {
    let shown = memo(move || page.read().shown.clone());
    let result = move || shown.with(|line| line.status.summary().map_or_else(|| chip(&line.status), outcome::summary));
    view! {
        <div class="run-finding" role="status">
            <h2 class="lab-kicker">"How it ends"</h2>
            {reactive(result)}
            <p>{reactive(move || shown.get().cause)}</p>
        </div>
    }
    .into_any()
}
