//! The panel that compares strategies on the same fault scenario. Each strategy gets a timeline and a verdict, and all
//! timelines share one scale.

use leptos::prelude::*;

use super::cell::coverage_icon;
use super::menu::LinkMenu;
use super::{choice_link, strategy_names};
use crate::matrix::state::MatrixState;
use crate::matrix::{Measured, RaceLine, RacePictures, RaceVerdict, ShownCell};
use crate::run::picture::Picture;
use crate::run::picture::view::SvgPicture;
use crate::ui::icons::Icon;

const RACE_BUTTON_ID: &str = "race-button";

#[component]
pub(super) fn RacePanel(state: MatrixState) -> impl IntoView {
    let axis = state.select(|page| page.race.axis.clone());
    let count = state.page.read_untracked().race.lines.len();
    let lines = (0..count).map(|index| {
        let line = state.select(move |page| page.race.lines.get(index).cloned());
        move || line.get().map(|line| view! { <StrategyLine line /> })
    });
    let class = move || if state.place.read().race.is_some() { "panel race marked" } else { "panel race" };
    view! {
        <section class=class id="race" aria-label="Race" data-focus-fallback=RACE_BUTTON_ID>
            <RaceHeader state />
            <ol>{move || axis.get().map(axis_line)}{lines.collect_view()}</ol>
        </section>
    }
    .into_any()
}

#[component]
fn RaceHeader(state: MatrixState) -> impl IntoView {
    let script = state.select(|page| page.race.script.clone());
    view! {
        <header class="tl-h">
            <h2>"Race"</h2>
            <div class="field"><span>"All strategies under one fault:"</span><ScriptMenu state script /></div>
            <span class="muted hide-s terms">{state.select(|page| page.race.setup.clone())}</span>
            <span class="grow"></span>
            <RaceButton state script />
        </header>
    }
    .into_any()
}

#[component]
fn ScriptMenu(state: MatrixState, script: Memo<String>) -> impl IntoView {
    let mut items = Vec::new();
    for group in state.page.read_untracked().rows.chunk_by(|a, b| a.group == b.group) {
        items.push(view! { <span class="pop-g">{group[0].group.clone()}</span> }.into_any());
        items.extend(group.iter().map(|row| {
            let fault = row.fault.clone();
            choice_link(state, row.title.clone(), move |place| {
                (format!("{}#race", place.with_race(&fault).href()), script.get() == fault)
            })
        }));
    }
    let title = state.select(|page| page.race.title.clone());
    view! {
        <LinkMenu>
            <summary class="pick">{title}<Icon name="down" /></summary>
            <div class="pop">{items}</div>
        </LinkMenu>
    }
    .into_any()
}

#[component]
fn RaceButton(state: MatrixState, script: Memo<String>) -> impl IntoView {
    let count = |matches: fn(&ShownCell) -> bool| {
        state.select(move |page| page.race.lines.iter().filter(|line| matches(&line.cell)).count())
    };
    let (all, remaining) = (count(|cell| cell.applies), count(ShownCell::needs_run));
    let unfinished = count(|cell| cell.pending_run.is_some());
    let content = move || {
        let (all, unfinished) = (all.get(), unfinished.get());
        if unfinished > 0 {
            let text = format!("{unfinished} of {all} under way");
            return view! { <span class="muted num" id=RACE_BUTTON_ID tabindex="-1">{text}</span> }.into_any();
        }
        let (icon, text) = match remaining.get() {
            0 => ("redo", format!("Run all {all} again")),
            count if count == all => ("play", format!("Run all {all}")),
            count => ("play", format!("Run {count} more")),
        };
        view! {
            <button class="btn btn-s" id=RACE_BUTTON_ID name="race" value=script.get()><Icon name=icon />{text}</button>
        }
        .into_any()
    };
    content.into_any()
}

fn axis_line(picture: Picture) -> AnyView {
    view! {
        <li class="race-r race-ax">
            <div class="race-l"></div>
            <div class="race-k"></div>
            <div class="tl-scroll ltr hide-s"><SvgPicture picture /></div>
        </li>
    }
    .into_any()
}

#[component]
fn StrategyLine(line: RaceLine) -> impl IntoView {
    let RaceLine { cell, notes, pictures, verdict } = line;
    let notes = notes.into_iter().map(|note| view! { <span>{note}</span> }).collect_view();
    let middle = match pictures {
        Ok(pictures) => strips(pictures, &cell.strategy),
        Err(reason) => view! { <div class="race-k"></div><div class="race-n">{reason}</div> }.into_any(),
    };
    view! {
        <li class=if cell.applies { "race-r" } else { "race-r race-na" }>
            <div class="race-l">{strategy_names(&cell.strategy)}{notes}</div>
            {middle}
            {verdict.zip(cell.measured).map(|(verdict, result)| verdict_link(verdict, result))}
        </li>
    }
    .into_any()
}

fn strips(RacePictures { lane_names, wide, narrow }: RacePictures, strategy: &str) -> AnyView {
    view! {
        <div class="race-k" aria-hidden="true"><SvgPicture picture=lane_names /></div>
        <div class="tl-scroll ltr hide-s" tabindex="0" role="group" aria-label=format!("{strategy}, scrolls sideways")>
            <SvgPicture picture=wide />
        </div>
        <div class="tl-scroll ltr show-s"><SvgPicture picture=narrow /></div>
    }
    .into_any()
}

fn verdict_link(verdict: RaceVerdict, result: Measured) -> AnyView {
    let text = view! { <b>{verdict.title}</b><small>{verdict.note}</small> }.into_any();
    let link = match result.run {
        Some(run) => view! { <a href=format!("/runs/{run}")>{text}</a> }.into_any(),
        None => view! { <span>{text}</span> }.into_any(),
    };
    let class = if verdict.is_harm { "race-v bad" } else { "race-v" };
    view! { <div class=class><Icon name=coverage_icon(result.coverage) />{link}</div> }.into_any()
}
