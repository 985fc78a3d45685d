//! The race: one script under every lock, as timelines that advance together.

use leptos::prelude::*;

use super::menu::LinkMenu;
use super::{actions, cell, lock_title};
use crate::matrix::state::MatrixState;
use crate::matrix::{CellState, MatrixQuery, RowHeading, RowKind};
use crate::stage::ViewChoice;
use crate::stage::controls::Controls;
use crate::stage::player::{AnimationPlayer, PlayMode};
use crate::timeline::comparison::{RunDescription, comparison};
use crate::ui::icons::Icon;
use crate::ui::{client, reactive, rebuilt};

pub(super) fn race(state: MatrixState) -> AnyView {
    let animation = state.select(|page| page.race.as_ref().map(|race| race.animation.clone()).unwrap_or_default());
    let player = AnimationPlayer::new(animation.get_untracked(), PlayMode::Paused);
    Effect::new(move |_| untrack(|| player.start()));
    Effect::new(move |_| {
        player.update(animation.get());
        player.rewind(if client::prefers_reduced_motion() { PlayMode::Skipping } else { PlayMode::Reading });
    });
    let run = state.select(|page| page.cell((0, 0))?.shown_result()?.run.clone());
    let view = ViewChoice::new(player);
    let runs = move |strategies: Vec<String>| {
        let run = |(track, name): (usize, &String)| describe_run(state, track, name);
        comparison(player, view, RwSignal::new(None), strategies.iter().enumerate().map(run).collect())
    };
    view! {
        <div class="mx-actions mx-above">
            <a class="btn mx-pill" href=state.href(|query| MatrixQuery { race: None, ..query })>"Back to the matrix"</a>
            {other_faults_menu(state)}
            {actions::more_or_fewer_link(state, "locks", |query| &mut query.columns)}
            <span class="grow mx-wide"></span>
            {actions::run_or_cancel_button(state)}
        </div>
        <section class="panel stage mx-race" id="race" aria-label="The race">
            {rebuilt(move || state.page.read().strategies.clone(), runs)}
            <Controls player is_complete=true run view />
        </section>
    }
    .into_any()
}

fn describe_run(state: MatrixState, track: usize, strategy: &str) -> RunDescription {
    let shown_cell = state.select(move |page| page.cell((0, track)).cloned().unwrap_or_default());
    let takes_guesses = state.select(|page| page.rows.iter().all(|row| row.heading.kind != RowKind::Run));
    let status = move || {
        let shown_cell = shown_cell.get();
        if shown_cell.state() == CellState::Open && takes_guesses.get() {
            return cell::guesses(&shown_cell);
        }
        view! { <div id=shown_cell.name.id() tabindex="-1">{cell::status(&shown_cell)}</div> }.into_any()
    };
    let why = move || {
        let shown_cell = shown_cell.get();
        let why = shown_cell.shown_result().and_then(|result| result.why.clone());
        let why = why.or(shown_cell.lack.map(|lack| lack.hint().replace('`', "")));
        let takeover_ms = shown_cell.shown_result().and_then(|result| result.figures.as_ref()?.takeover_ms);
        let takeover = takeover_ms.map(|ms| format!("The takeover took {}. ", film::rounded_span(ms)));
        view! { <p class="oc-notes">{takeover}{why}</p> }
    };
    let watch_alone_link = move || {
        if shown_cell.read().has_deleted_run() {
            return Some(
                view! { <p class="oc-notes">"This run was deleted. Run the race to repeat it."</p> }.into_any(),
            );
        }

        let run = shown_cell.read().shown_result()?.run.clone()?;
        Some(view! { <a href=format!("/runs/{run}")>"Watch alone"</a> }.into_any())
    };
    let result = view! {
        <div class="mx-status mx-next" data-focus-fallback=move || shown_cell.read().name.id()>{reactive(status)}</div>
    };
    RunDescription {
        title: lock_title(strategy),
        explanation: (reactive(why), reactive(watch_alone_link)).into_any(),
        result: result.into_any(),
        class: Signal::default(),
        highlighted: Signal::default(),
    }
}

fn other_faults_menu(state: MatrixState) -> AnyView {
    let others = state.select(|page| page.race.as_ref().map(|race| race.others.clone()).unwrap_or_default());
    let link = move |RowHeading { fault, title, .. }| {
        let href = move || MatrixQuery { race: Some(fault.clone()), ..state.query.get() }.href();
        view! { <a href=href>{title}</a> }
    };
    view! {
        <LinkMenu>
            <summary class="btn mx-pill">"Another fault"<Icon name="down" /></summary>
            <div>{reactive(move || others.get().into_iter().map(link).collect_view())}</div>
        </LinkMenu>
    }
    .into_any()
}
