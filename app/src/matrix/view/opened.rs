//! The details panel of a matrix cell: the prediction, the measured and the expected result, a small timeline, an
//! explanation, and the run's metrics.

use leptos::prelude::*;
use locks::matrix::{Coverage, Figures, Limit};

use super::cell::{PredictButtons, coverage_icon, prediction_icon, prediction_text};
use crate::matrix::cell::coverage_text;
use crate::matrix::state::MatrixState;
use crate::matrix::{CellState, Expected, Measured, OpenedCell, PendingRun, ShownCell};
use crate::run::page::short_id;
use crate::run::picture::Timeline;
use crate::run::picture::view::{LaneNames, SvgPicture};
use crate::ui::agreement::{Agreement, AgreementSign};
use crate::ui::icons::Icon;
use crate::ui::words;

#[component]
pub(super) fn CellDetails(state: MatrixState, opened: OpenedCell) -> impl IntoView {
    let result = opened.cell.shown_result();
    let expected = result.zip(opened.expected.as_ref()).map(|(result, expected)| expected_fact(result, expected));
    let figures = result.and_then(|result| result.figures.as_ref());
    view! {
        <aside class="panel mx-d" id="cell" aria-label="Opened cell" data-focus-fallback=opened.name.id()>
            {heading(state, &opened)}
            <dl class="facts">{predicted_fact(&opened.cell)}{measured_fact(&opened.cell)}{expected}</dl>
            {result.map(|result| explanation(&opened, result))}
            {figures.map(|figures| figure_list(figures, opened.foreign_releases))}
            {result.map_or_else(|| actions_before_run(&opened), |result| actions_after_run(&opened, result))}
        </aside>
    }
    .into_any()
}

fn heading(state: MatrixState, opened: &OpenedCell) -> AnyView {
    let strategy = film::strategy_title(&opened.name.strategy).unwrap_or(&opened.name.strategy);
    let closed = move || state.place.read().with_cell(None).href();
    view! {
        <header class="panel-h">
            <h2>{format!("{strategy} · {}", opened.title)}</h2>
            <span class="grow"></span>
            <a class="btn btn-quiet btn-s btn-ic" href=closed aria-label="Close"><Icon name="x" /></a>
        </header>
    }
    .into_any()
}

fn predicted_fact(cell: &ShownCell) -> AnyView {
    let value = cell.prediction.map(|prediction| {
        fact_value(prediction_icon(prediction.covered), prediction_text(prediction.covered).to_owned(), "")
    });
    let note = match cell.prediction.map(|prediction| words::clock(prediction.at_ms)) {
        Some(time) => format!("at {} UTC", time.get(..5).unwrap_or(&time)),
        None => "nothing".to_owned(),
    };
    view! { <Fact source="you said" agreement=None value note /> }.into_any()
}

fn measured_fact(cell: &ShownCell) -> AnyView {
    let note = match cell.state() {
        CellState::Measured(result) => {
            result.run.as_ref().map_or_else(String::new, |id| format!("run {}", short_id(id)))
        }
        CellState::Pending(PendingRun::Runs) => "still running".to_owned(),
        CellState::Pending(PendingRun::Waits) => "waits for other runs".to_owned(),
        _ => "not yet".to_owned(),
    };
    let value = cell.shown_result().map(|result| coverage_value(result.coverage, result.limit()));
    let agreement = if value.is_some() { cell.agreement() } else { Some(Agreement::Open) };
    view! { <Fact source="measured" agreement value note /> }.into_any()
}

fn expected_fact(result: &Measured, expected: &Expected) -> AnyView {
    let agreement = Some(if result.outdated {
        Agreement::Open
    } else {
        Agreement::between((result.coverage, result.limit()), (expected.coverage, expected.limit))
    });
    let value = Some(coverage_value(expected.coverage, expected.limit));
    view! { <Fact source="lab expects" agreement value note="from the model".to_owned() must_agree=true /> }.into_any()
}

#[component]
fn Fact(
    source: &'static str,
    /// Whether this row's value agrees with the row above.
    agreement: Option<Agreement>,
    value: Option<AnyView>,
    note: String,
    /// Whether to highlight a mismatch as an error. A result that differs from the lab's expectation is an error, but a
    /// wrong prediction by the learner is not.
    #[prop(optional)]
    must_agree: bool,
) -> impl IntoView {
    let class = match agreement {
        Some(Agreement::Differs) if must_agree => "tr2 cut harm",
        Some(Agreement::Differs) => "tr2 cut",
        _ => "tr2",
    };
    view! {
        <div class=class>
            <dt>{agreement.map(|agreement| view! { <AgreementSign agreement /> })}{source}</dt>
            {value.unwrap_or_else(|| view! { <dd class="muted">"–"</dd> }.into_any())}
            <dd class="note">{note}</dd>
        </div>
    }
    .into_any()
}

fn coverage_value(coverage: Coverage, limit: Option<Limit>) -> AnyView {
    let class = if coverage == Coverage::NotCovered { "bad" } else { "" };
    fact_value(coverage_icon(coverage), coverage_text(coverage, limit), class)
}

fn fact_value(icon: &'static str, text: String, class: &'static str) -> AnyView {
    view! { <dd class=class><Icon name=icon /><b>{text}</b></dd> }.into_any()
}

fn explanation(opened: &OpenedCell, result: &Measured) -> AnyView {
    let advice = result.figures.as_ref().and_then(|figures| figures.advice.as_ref());
    let texts = [
        result
            .outdated
            .then(|| "The scenario or the lock has changed since this result was measured. Run it again.".to_owned()),
        result.why.as_ref().map(|why| match result.coverage {
            Coverage::NotApplicable => format!("Not measured: {}.", why.trim_start_matches("not applicable here: ")),
            _ => format!("Inconclusive: {why}. Run it again."),
        }),
        result.figures.as_ref().map(|figures| figures.adapter_failures.join(" ")).filter(|text| !text.is_empty()),
        advice.map(|advice| advice.cost.clone()),
        advice.and_then(|advice| advice.gap).map(|gap| gap.sentence().to_owned()),
        advice.map(|advice| format!("What helps: {}", advice.remedy)),
        opened.expected.as_ref().map(|expected| expected.why.clone()),
    ];
    view! {
        <figure>
            {opened.timeline.clone().map(timeline)}
            <figcaption>
                {texts.into_iter().flatten().map(|text| view! { <p>{text}</p> }).collect_view()}
                {result.figures.as_ref().and_then(longer_run_link)}
            </figcaption>
        </figure>
    }
    .into_any()
}

fn timeline(Timeline { replicas, has_nodes, sink, picture }: Timeline) -> AnyView {
    view! {
        <div class="tl celltl" tabindex="0" role="group" aria-label="Timeline of the run">
            <LaneNames replicas has_nodes sink />
            <div class="tl-scroll ltr"><SvgPicture picture /></div>
        </div>
    }
    .into_any()
}

fn longer_run_link(figures: &Figures) -> Option<AnyView> {
    let (Some(Limit::UpToLeases(_)), Some(run)) = (figures.limit, &figures.limit_run) else { return None };
    let href = format!("/runs/{run}");
    Some(view! { <p>"Beyond this limit the lock fails: see " <a href=href>"the longer run"</a> "."</p> }.into_any())
}

fn figure_list(figures: &Figures, foreign_releases: Option<usize>) -> AnyView {
    let violations = |name, count: Option<usize>| figure(name, count.map(|n| n.to_string()), count > Some(0));
    let items = vec![
        violations("both running", Some(figures.overlaps)),
        figure("payments per tick", Some(figures.effects_per_slot.to_string()), figures.effects_per_slot > 1),
        violations("late payments", Some(figures.stale_effects)),
        violations("others’ locks freed", foreign_releases),
        figure("takeover", figures.takeover_ms.map(|ms| words::short(ms * 1000)), false),
        violations("missed ticks", Some(figures.missed_slots)),
    ];
    view! { <dl class="verdict">{items}</dl> }.into_any()
}

fn figure(name: &'static str, value: Option<String>, is_harm: bool) -> AnyView {
    view! {
        <div>
            <dt>{name}</dt>
            <dd class=if is_harm { "viol" } else { "num" }>
                {is_harm.then(|| view! { <Icon name="oct" small=true /> })}
                {value.unwrap_or_else(|| "–".to_owned())}
            </dd>
        </div>
    }
    .into_any()
}

fn actions_before_run(OpenedCell { title, name, cell, .. }: &OpenedCell) -> AnyView {
    let predict = (cell.state() == CellState::Unpredicted)
        .then(|| view! { <PredictButtons name=name.clone() label=title.clone() /> }.into_any());
    let run = cell
        .needs_run()
        .then(|| view! { <button class="btn" name="run" value=name.to_string()>"Run to reveal"</button> }.into_any());
    view! { <footer class="mx-f">{predict}{run}</footer> }.into_any()
}

fn actions_after_run(opened: &OpenedCell, result: &Measured) -> AnyView {
    let open = result.run.as_ref().map(|run| {
        let (href, text) = match opened.proof {
            Some(seq) => (format!("/runs/{run}?at={seq}"), format!("Open run at #{seq}")),
            None => (format!("/runs/{run}"), "Open run".to_owned()),
        };
        view! { <a class="btn" href=href>{text}</a> }.into_any()
    });
    let download = result.run.as_ref().map(|run| {
        let (href, file) = (format!("/api/runs/{run}/scenario"), format!("{}.toml", opened.name.fault));
        view! { <a class="btn btn-ic" href=href download=file aria-label="Scenario file"><Icon name="file" /></a> }
            .into_any()
    });
    view! {
        <footer class="mx-f">
            {open}
            <button class="btn" name="run" value=opened.name.to_string()><Icon name="redo" />"Run again"</button>
            <span class="grow"></span>
            {download}
        </footer>
    }
    .into_any()
}
