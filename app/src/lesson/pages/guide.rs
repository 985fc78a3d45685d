//! The last page of the lesson (`/lesson/guide`). It shows the learner's locking decision next to their results, and
//! prints on one sheet.

use std::collections::BTreeMap;

use leptos::prelude::*;

use super::content::{Lesson, Text};
use crate::lesson::scenes::data::{LearnerState, SceneData, StepProgress};
use crate::lesson::scenes::decision::{self, Decision};
use crate::lesson::scenes::view::step_bar::step_bar;
use crate::ui::words;

/// The terms of the glossary that the printed guide explains.
pub(super) const TERMS: [&str; 10] =
    ["slot", "effect", "lease", "token", "epoch", "pause", "stale", "guard", "unique-slot", "current-epoch"];

#[derive(Clone, Debug)]
pub struct Guide {
    pub decision: Decision,
    pub steps: Vec<StepProgress>,
    /// The learner's results, by step number.
    pub tables: BTreeMap<u8, LearnerState>,
    /// The current time, in milliseconds since the Unix epoch.
    pub at_ms: i64,
}

pub(super) fn main(guide: Guide) -> AnyView {
    let tables: Vec<(&Text, &LearnerState)> =
        guide.tables.iter().filter_map(|(number, learned)| Some((Lesson::step(*number)?, learned))).collect();
    let questions: String = tables.iter().map(|(text, _)| text.guide.as_str()).collect();
    let popovers = super::glossary::popovers(course::lesson::STEPS.last().map_or("", |step| step.text));
    view! {
        <main id="main">
            {step_bar(&guide.steps, None)}
            <div class="guide read">
                <header>
                    <h1>"A decision for your own job"</h1>
                    <p class="question">"Know which failure your lock covers."</p>
                    <p class="only-print">{format!("Aegis, {} (UTC)", words::date(guide.at_ms))}</p>
                </header>
                <div>{decision::ROOT.render(guide.decision)} {next_steps(&tables)}</div>
                <div>
                    <h2>"Ask in this order"</h2>
                    <div class="prose" inner_html=questions></div>
                    {results(&tables)}
                </div>
                {terms()}
                {popovers}
            </div>
        </main>
    }
    .into_any()
}

fn next_steps(tables: &[(&Text, &LearnerState)]) -> AnyView {
    let open = tables.iter().find_map(|(text, learned)| {
        let scene = text.page.scenes.iter().find(|scene| !learned.is_complete(scene))?;
        let href = format!("/lesson/{}?scene={}", text.page.step, scene.id);
        Some(
            view! { <a class="btn" href=href>{format!("Go to an unanswered question in step {}", text.page.step)}</a> },
        )
    });
    view! {
        <nav class="acts no-print" aria-label="After the lesson">
            <a class="btn" href="/lab">"Test it in the lab"</a>
            <a class="btn" href="/homework">"Do the homework"</a>
            {open}
        </nav>
    }
    .into_any()
}

fn results(tables: &[(&Text, &LearnerState)]) -> AnyView {
    let rows = tables.iter().flat_map(|(text, learned)| {
        let seen = text.page.scenes.iter().filter(|scene| learned.has_result(scene));
        seen.map(|scene| result_row(text.page.step, scene, learned))
    });
    let rows: Vec<AnyView> = rows.collect();
    let list = match rows.is_empty() {
        true => view! { <p class="muted">"The results of your runs in the lesson will appear here."</p> }.into_any(),
        false => view! { <ul class="guide-results">{rows}</ul> }.into_any(),
    };
    view! { <h2>"What you found"</h2> {list} }.into_any()
}

fn result_row(step: u8, scene: &SceneData, learned: &LearnerState) -> AnyView {
    let cells = scene.runs.iter().filter_map(|run| {
        let result = &learned.results.get(&run.stage)?.result;
        let note = if result.note.is_empty() { String::new() } else { format!(", {}", result.note) };
        Some(format!("{}: {}{note}", run.label, result.words))
    });
    let (href, cells) = (format!("/lesson/{step}?scene={}", scene.id), cells.collect::<Vec<_>>().join(" · "));
    view! { <li><a href=href>{format!("{step}. {}", scene.title)}</a> <span>{cells}</span></li> }.into_any()
}

fn terms() -> AnyView {
    let terms = TERMS.iter().filter_map(|word| Lesson::terms().iter().find(|term| term.word == *word));
    let lines =
        terms.map(|term| view! { <li><b>{term.word.clone()} ": "</b> <span inner_html=term.html.clone()></span></li> });
    view! { <section class="only-print"><h2>"Terms"</h2> <ul class="guide-terms">{lines.collect_view()}</ul></section> }
        .into_any()
}
