//! The page of the exercise `break`, in which the learner breaks locks by hand. Each part has a tab with its puzzle, and
//! the last tab has the closing question and the result.

use leptos::prelude::*;
use leptos::task::spawn_local;

use super::answer::{answer_form, errors};
use super::{columns, heading, number_mark};
use crate::homework::data::{SelectField, StagePart};
use crate::homework::form_answer::FormAnswer;
use crate::homework::session::ExerciseSession;
use crate::run::components::board::{BoardHooks, board};
use crate::run::puzzle::PuzzleState;
use crate::ui::{client, reactive, rebuilt};

pub(super) fn page(session: ExerciseSession, parts: Vec<StagePart>, question: SelectField) -> AnyView {
    let first_unplayed_part =
        parts.iter().position(|part| !session.draft.form_answer.read_untracked().moves.contains_key(&part.name));
    let is_read_only = session.draft.is_read_only;
    let has_result = session.results.read_untracked().shown.is_some() && !session.is_outdated.get_untracked();
    let open_tab = RwSignal::new(first_unplayed_part.filter(|_| !has_result && !is_read_only).unwrap_or(parts.len()));
    let titles = parts.iter().map(|part| (Some(part.name.clone()), part.title.clone()));
    let titles = titles.chain([(None, "Hand in".to_owned())]);
    let tabs =
        titles.enumerate().map(|(index, (part, title))| tab(session, open_tab, index, part, title)).collect_view();
    let hand_in_tab = parts.len();
    let content = move |index: usize| match parts.get(index) {
        Some(part) => puzzle_board(session, open_tab, part),
        None => columns(session, ().into_any(), form(session, open_tab, &parts, question.clone())),
    };
    let task = session.task.read_value().description_html.clone();
    view! {
        <div class="hw-top">
            {heading(session)}
            <p class="ink2 grow">
                "Redlock needs three of its five nodes. A former holder is a replica that has lost the lock to the \
                 other. Fewer moves score better, and consecutive steps of one replica count as one move."
            </p>
            <details class="rules" hidden=move || open_tab.get() == hand_in_tab>
                <summary>"The whole task"</summary>
                <div class="hw-t" inner_html=task></div>
            </details>
            <div class="hw-tabs with-scripts" role="group" aria-label="Parts" hidden=is_read_only>{tabs}</div>
            <p class="without-scripts">"The stage needs JavaScript. Without it, use "<code>"aegis grade break FILE"</code>"."</p>
        </div>
        {rebuilt(move || open_tab.get(), content)}
    }
    .into_any()
}

fn tab(
    session: ExerciseSession,
    open_tab: RwSignal<usize>,
    index: usize,
    part: Option<String>,
    title: String,
) -> AnyView {
    let is_played = move || part.as_ref().is_some_and(|part| session.draft.form_answer.read().moves.contains_key(part));
    let current = move || (open_tab.get() == index).then_some("step");
    view! {
        <button class="btn" id=format!("h-part-{index}") aria-current=current on:click=move |_| open_tab.set(index)>
            {reactive(move || number_mark(index as u8 + 1, is_played() && !session.has_failed(index)))}{title}
        </button>
    }
    .into_any()
}

/// Opens a tab and focuses it, because the button that was pressed disappears with the previous tab.
fn open_and_focus_tab(open_tab: RwSignal<usize>, index: usize) {
    open_tab.set(index);
    client::focus(&format!("#h-part-{index}"));
}

fn puzzle_board(session: ExerciseSession, open_tab: RwSignal<usize>, part: &StagePart) -> AnyView {
    let name = part.name.clone();
    let on_solved = Callback::new(move |state: PuzzleState| {
        session.grading_error.set(None);
        if let Some(run) = state.run {
            spawn_local(session.take_moves(name.clone(), run));
        }
    });
    let continue_button = Callback::new(move |()| {
        let next = move |_| open_and_focus_tab(open_tab, open_tab.get_untracked() + 1);
        view! { <button class="btn btn-main" on:click=next>"Continue"</button> }.into_any()
    });
    view! {
        <div class="hw-board">
            <p class="bad" role="alert">{reactive(move || errors(session))}</p>
            {board(&part.puzzle, BoardHooks { intro: None, on_solved, next_button: continue_button })}
        </div>
    }
    .into_any()
}

fn form(session: ExerciseSession, open_tab: RwSignal<usize>, parts: &[StagePart], question: SelectField) -> AnyView {
    let played = parts.iter().cloned().enumerate().map(|(index, StagePart { name, title, .. })| {
        view! {
            <div class="hw-part" class:fail=move || session.has_failed(index)>
                <div class="row">
                    <b class="b grow">{format!("{}. {title}", index + 1)}</b>
                    <button type="button" class="btn btn-s with-scripts" hidden=session.draft.is_read_only on:click=move |_| open_and_focus_tab(open_tab, index)>
                        {format!("Play part {}", index + 1)}
                    </button>
                </div>
                {reactive(move || move_list(&session.draft.form_answer.read(), &name))}
            </div>
        }
        .into_any()
    });
    let played = played.collect_view();
    let hand_in_tab = parts.len();
    let label = format!("{}. {}", hand_in_tab + 1, question.label);
    let reasons = question.options.into_iter().map(|option| reason_radio(session, question.name.clone(), option));
    let reasons = reasons.collect_view();
    let body = view! {
        <div class="hw-played">{played}</div>
        <div class="hw-part" class:fail=move || session.has_failed(hand_in_tab) role="radiogroup" aria-labelledby="h-why">
            <b class="b" id="h-why">{label}</b>{reasons}
        </div>
        <input type="hidden" name="text" value=move || session.draft.text.get() />
    };
    answer_form(session, body.into_any(), ().into_any())
}

fn reason_radio(session: ExerciseSession, name: String, (value, text): (String, String)) -> AnyView {
    let entry = StoredValue::new((name.clone(), value.clone()));
    let is_chosen = move || entry.with_value(|(name, value)| session.draft.form_answer.read().has(name, value));
    let choose = move |_| session.draft.fill(|form_answer| form_answer.fields.extend([entry.get_value()]));
    view! {
        <label class="check">
            <input type="radio" name=name value=value required disabled=session.draft.is_read_only checked=is_chosen prop:checked=is_chosen on:change=choose />
            {text}
        </label>
    }
    .into_any()
}

fn move_list(form_answer: &FormAnswer, part: &str) -> AnyView {
    let Some(moves) = form_answer.moves.get(part) else {
        return view! { <p>"You have not solved this part yet."</p> }.into_any();
    };
    let moves = moves.iter().cloned().map(|text| view! { <li>{text}</li> }).collect_view();
    view! { <ol class="hw-moves">{moves}</ol> }.into_any()
}

/// An answer that cannot be changed.
pub(super) fn summary(parts: &[StagePart], question: &SelectField, form_answer: &FormAnswer) -> AnyView {
    let part = |part: &StagePart| {
        view! { <div class="hw-part"><b class="b">{part.title.clone()}</b>{move_list(form_answer, &part.name)}</div> }
            .into_any()
    };
    let parts = parts.iter().filter(|part| form_answer.moves.contains_key(&part.name)).map(part).collect_view();
    view! { <div class="hw-played">{parts}</div><p class="hw-part">{form_answer.label(question)}</p> }.into_any()
}
