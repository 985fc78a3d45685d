//! The page of an exercise: the task in one column, and the answer with its hints in the other. The result follows the
//! task if the answer is code, so that both are in view together. It follows the answer if that is a form.

use leptos::prelude::*;

use super::data::{AnswerKind, AttemptLine, ExerciseData, ExerciseLink, ReplacedLine, Solution};
use super::session::ExerciseSession;
use crate::ui::icons::Icon;
use crate::ui::{highlight, reactive};

mod answer;
mod cases;
mod checks;
mod editor;
mod lock;
mod nights;
mod result;
mod stage;
mod stories;

use checks::Checks;
use editor::Editor;
use result::ResultPanel;

#[island]
pub(crate) fn ExerciseView(data: ExerciseData) -> impl IntoView {
    let answer_kind = data.task.answer_kind.clone();
    let session = ExerciseSession::new(data);
    session.connect();
    let content = match answer_kind {
        AnswerKind::Code => {
            beside_editor(session, view! { <Editor session /> }.into_any(), view! { <Checks session /> }.into_any())
        }
        AnswerKind::Lock(settings) => lock::page(session, settings),
        AnswerKind::Stories(stories) => columns(session, heading(session), stories::form(session, stories)),
        AnswerKind::Stage { parts, question } => stage::page(session, parts, question),
    };
    view! { <ExerciseBar session /><main class="hw-page" id="main">{content}</main> }.into_any()
}

fn heading(session: ExerciseSession) -> AnyView {
    let html = session.task.read_value().heading_html.clone();
    view! { <header class="hw-h" inner_html=html></header> }.into_any()
}

/// The reference comes last, so that on a phone the answer follows the task.
fn columns(session: ExerciseSession, heading: AnyView, answer: AnyView) -> AnyView {
    let task = session.task.get_value();
    view! {
        <div class="hw">
            <article class="hw-t">{heading}<div class="hw-d" inner_html=task.description_html></div></article>
            <div class="hw-w hw-answer">{answer}{hints(task.hints)}<ResultSection session /></div>
            <div class="hw-t"><div class="hw-d" inner_html=task.reference_html></div><Checks session /></div>
        </div>
    }
    .into_any()
}

/// The editor stays where it is, while the task, the result and the reference scroll past it.
fn beside_editor(session: ExerciseSession, editor: AnyView, checks: AnyView) -> AnyView {
    let task = session.task.get_value();
    view! {
        <div class="hw hw-code">
            <article class="hw-t">{heading(session)}<div class="hw-d" inner_html=task.description_html></div></article>
            <div class="hw-w hw-answer">{editor}{hints(task.hints)}</div>
            <div class="hw-w"><ResultSection session /></div>
            <div class="hw-t"><div class="hw-d" inner_html=task.reference_html></div>{checks}</div>
        </div>
    }
    .into_any()
}

#[component]
fn ExerciseBar(session: ExerciseSession) -> impl IntoView {
    let link = move |ExerciseLink { number, slug, title, is_passed, is_advanced }| {
        let current = (slug == session.task.read_value().slug).then_some("page");
        let tooltip = title.clone();
        view! {
            <li class:advanced=is_advanced>
                <a href=format!("/homework/{slug}") aria-current=current title=tooltip>
                    {number_mark(number, is_passed)}
                    <span class:sr=current.is_none() class:hide-s=current.is_some()>{title}</span>
                </a>
            </li>
        }
        .into_any()
    };
    let links = move || session.results.read().exercises.iter().cloned().map(link).collect_view();
    view! { <nav id="h-bar" aria-label="Exercises"><ol>{reactive(links)}</ol></nav> }.into_any()
}

/// The exercise's number, or a check mark if the exercise is passed.
pub(super) fn number_mark(number: u8, is_passed: bool) -> AnyView {
    if !is_passed {
        return view! { <span class="sn">{number.to_string()}</span> }.into_any();
    }
    let label = format!("{number}, passed");
    view! { <span class="sn done"><Icon name="check" /><span class="sr">{label}</span></span> }.into_any()
}

/// Shows one hint at a time. Radio buttons do that without a script.
fn hints(hints: Vec<String>) -> AnyView {
    let hints = ["A nudge", "A pointer", "Nearly the answer"].into_iter().zip(hints).map(|(name, hint)| {
        view! { <label class="btn btn-s"><input class="sr" type="radio" name="hint" />{name}</label><p>{hint}</p> }
    });
    let hints = hints.collect_view();
    view! { <section class="panel hw-hints" aria-live="polite"><h2>"Hints"</h2>{hints}</section> }.into_any()
}

#[component]
fn ResultSection(session: ExerciseSession) -> impl IntoView {
    let solution = move || session.results.read().solution.clone().map(|solution| model_answer(session, solution));
    view! {
        <ResultPanel session />
        <div id="h-after">{reactive(solution)}</div>
        <div id="h-attempts">{reactive(move || attempts(session))}</div>
        <div id="h-replaced">{reactive(move || replaced_drafts(session))}</div>
    }
    .into_any()
}

fn model_answer(session: ExerciseSession, solution: Solution) -> AnyView {
    let answer = session.task.with_value(|task| match &task.answer_kind {
        AnswerKind::Code => code_block("Model answer", &task.extension, &solution.code),
        AnswerKind::Lock(settings) => lock::summary(settings, &solution.form_answer),
        AnswerKind::Stories(stories) => stories::table(stories, &solution.form_answer),
        AnswerKind::Stage { parts, question } => stage::summary(parts, question, &solution.form_answer),
    });
    let title = if solution.is_earned {
        "Model answer and discussion"
    } else {
        "Stuck? See the model answer and its discussion"
    };
    view! {
        <details class="panel hw-l hw-a" open=solution.is_earned>
            <summary><h2 class="grow">{title}</h2><Icon name="down" /></summary>
            {answer}
            <div class="prose" inner_html=solution.discussion_html></div>
        </details>
    }
    .into_any()
}

fn attempts(session: ExerciseSession) -> Option<AnyView> {
    let results = session.results.read();
    let line = |AttemptLine { number, name, date, summary }| {
        let is_shown = results.shown.as_ref().is_some_and(|shown| shown.number == number);
        list_line(date, format!("{}?attempt={number}#h-result", session.path()), name, is_shown, summary)
    };
    folded_list("Earlier attempts", results.attempts.iter().cloned().map(line).collect())
}

fn replaced_drafts(session: ExerciseSession) -> Option<AnyView> {
    let line = |ReplacedLine { id, date, excerpt }| {
        list_line(date, format!("{}?replaced={id}", session.path()), "draft".to_owned(), false, excerpt)
    };
    folded_list("Replaced drafts", session.draft.replaced.get().into_iter().map(line).collect())
}

fn list_line(date: String, href: String, name: String, is_current: bool, summary: String) -> AnyView {
    view! {
        <li>
            <span class="num muted">{date}</span>
            <a href=href aria-current=is_current.then_some("true")>{name}</a>
            <span class="ink2">{summary}</span>
        </li>
    }
    .into_any()
}

fn folded_list(title: &'static str, lines: Vec<AnyView>) -> Option<AnyView> {
    let count = lines.len();
    let list = view! {
        <details class="panel hw-l">
            <summary><h2>{title}</h2><span class="num muted">{count}</span><Icon name="down" /></summary>
            <ol>{lines}</ol>
        </details>
    };
    (count > 0).then(|| list.into_any())
}

pub(super) fn code_block(label: &'static str, extension: &str, code: &str) -> AnyView {
    let html = highlight::html(extension, code);
    view! { <pre class="code" role="group" aria-label=label><code inner_html=html></code></pre> }.into_any()
}
