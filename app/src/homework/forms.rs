//! The forms of `choose`, `break` and `your-lock`, and how a stored answer fills them in.

use course::homework::break_it::moves::{self, BreakPart, PARTS, REASONS};
use course::homework::break_it::played;
use course::homework::choose::choices::{LEASES_MS, STRATEGIES};
use course::homework::choose::stories::{STORIES, Story};
use course::homework::your_lock::answer;
use course::homework::{Exercise, Language};
use domain::guard::{Guard, guard_name};
use domain::strategy::your_lock::Script;
use scenario::read::node::{Node, Value};
use scenario::read::problems::Problems;
use serde_json::json;

use super::content::ExerciseText;
use super::data::{Answer, AnswerKind, SelectField, StagePart, StoryForm};
use super::form_answer::FormAnswer;

/// A text as its page shows it.
pub fn answer(exercise: &Exercise, text: &str) -> Answer {
    // The starter's moves only show what a file looks like. On the stage, the learner makes their own.
    let is_unplayed = exercise.language == Language::Moves && text == exercise.starter;
    match parse_answer(exercise, if is_unplayed { "" } else { text }) {
        Some(form) => Answer { text: form.text(), form },
        None => Answer { text: text.to_owned(), form: FormAnswer::default() },
    }
}

/// The parts (puzzles) of the exercise `break` that apply to this answer.
fn break_parts(answer: &str) -> &'static [BreakPart] {
    moves::parts(&Node::of_toml(answer, &mut Problems::default()))
}

/// The key and title of each check. Those of `break` are the parts of this answer, and the question.
pub(super) fn checks(exercise: &Exercise, answer: &str) -> Vec<(String, String)> {
    let skipped_count = if exercise.language == Language::Moves { PARTS.len() - break_parts(answer).len() } else { 0 };
    ExerciseText::of(exercise.slug).iter().flat_map(|text| &text.test_cases).skip(skipped_count).cloned().collect()
}

pub(super) fn answer_kind(exercise: &Exercise, answer: &str) -> AnswerKind {
    match exercise.language {
        Language::Choice => AnswerKind::Stories(STORIES.iter().map(story).collect()),
        Language::Moves => {
            let parts = break_parts(answer).iter().map(|part| StagePart {
                name: part.name.to_owned(),
                puzzle: part.puzzle.to_owned(),
                title: film::lock_title(&part.strategy.into()),
            });
            let question = SelectField {
                name: "part3.because".to_owned(),
                label: "Now the job uses the database lease instead, and the bank checks the fencing token. \
                    Why can A no longer pay as a former holder, even before B has paid?"
                    .to_owned(),
                options: REASONS.map(|reason| option(reason.name, reason.text)).into(),
            };
            AnswerKind::Stage { parts: parts.collect(), question }
        }
        Language::Lock => AnswerKind::Lock(lock_settings(answer)),
        _ => AnswerKind::Code,
    }
}

/// JSON writes strings, numbers and booleans as TOML does.
fn option(value: impl serde::Serialize, label: &str) -> (String, String) {
    (json!(value).to_string(), label.to_owned())
}

const WAIT_FIELD: &str = "settings.wait_ms";
const DONE_MARK_FIELD: &str = "settings.done_mark";

fn lock_settings(answer: &str) -> Vec<SelectField> {
    let field =
        |name: &str, label: &str, options| SelectField { name: name.to_owned(), label: label.to_owned(), options };
    let durations = |all: &[u64]| all.iter().map(|ms| option(ms, &duration_label(*ms))).collect();
    // The longest wait is shown only in an answer that already has it.
    let [offered @ .., longest] = &answer::WAITS_MS;
    let wait = find_node(&Node::of_toml(answer, &mut Problems::default()), WAIT_FIELD).and_then(Node::to_json);
    let waits: &[u64] = if wait == Some(json!(longest)) { &answer::WAITS_MS } else { offered };
    vec![
        field("settings.lease_ms", "Lease", durations(&answer::LEASES_MS)),
        field(WAIT_FIELD, "Wait for the lock", durations(waits)),
        field(DONE_MARK_FIELD, "Done mark", vec![option(false, "Off"), option(true, "On")]),
    ]
}

/// A lease or a wait of `your-lock`, in words.
pub(crate) fn duration_label(ms: u64) -> String {
    match ms {
        0 => "Off".to_owned(),
        _ => film::span(ms),
    }
}

pub fn story(story: &Story) -> StoryForm {
    let field =
        |key, label: &str, options| SelectField { name: format!("{}.{key}", story.name), label: label.into(), options };
    let locks = STRATEGIES.map(|name| option(name, &film::lock_title(&name.into())));
    let checks = [None].into_iter().chain(Guard::ALL.map(Some));
    let checks = checks.map(|guard| option(guard_name(guard), film::guard_title(guard)));
    let fields = vec![
        field("strategy", "Lock", locks.into()),
        field("guard", "Bank’s check", checks.collect()),
        field("lease_ms", "Lease", LEASES_MS.map(|ms| option(ms, &film::span(ms))).into()),
        field("renew", "Renewal", vec![option(false, "Off"), option(true, "On")]),
    ];
    let mut title = story.title.to_owned();
    title.get_mut(..1).into_iter().for_each(str::make_ascii_uppercase);
    StoryForm { title, text: story.text.to_owned(), fields }
}

/// Fills in the exercise's form from an answer. Whatever is missing or invalid is left empty.
/// `None` if the exercise has an editor instead.
pub fn parse_answer(exercise: &Exercise, text: &str) -> Option<FormAnswer> {
    let (fields, parts) = match answer_kind(exercise, text) {
        AnswerKind::Code => return None,
        AnswerKind::Lock(settings) => (settings, &[][..]),
        AnswerKind::Stories(stories) => (stories.into_iter().flat_map(|story| story.fields).collect(), &[][..]),
        AnswerKind::Stage { question, .. } => (vec![question], &PARTS[..]),
    };
    let root = Node::of_toml(text, &mut Problems::default());
    let field_entry = |name: String| Some((name.clone(), find_node(&root, &name)?.to_json()?.to_string()));
    let mut form_answer = FormAnswer::default();
    for SelectField { name, options, .. } in fields {
        form_answer
            .fields
            .extend(field_entry(name).filter(|(_, value)| options.iter().any(|(offered, _)| offered == value)));
    }
    if exercise.language == Language::Lock {
        form_answer.fields.entry(DONE_MARK_FIELD.to_owned()).or_insert_with(|| false.to_string());
        for name in Script::ALL.map(Script::name) {
            let script = find_node(&root, &format!("scripts.{name}")).and_then(Node::to_json).unwrap_or_default();
            form_answer.scripts.insert(name.to_owned(), script.as_str().unwrap_or_default().replace("\r\n", "\n"));
        }
    }
    for part in parts {
        let mut problems = Problems::default();
        let played_part = find_node(&root, part.name).and_then(|node| part.read(node, &mut problems));
        if let Some((scenario, _)) = played_part.filter(|_| problems.is_empty()) {
            form_answer.moves.insert(part.name.to_owned(), played::in_words(&scenario));
            form_answer
                .fields
                .extend(["moves", "played"].iter().filter_map(|key| field_entry(format!("{}.{key}", part.name))));
        }
    }
    Some(form_answer)
}

/// The answer as the page would submit it.
pub(super) fn as_shown(exercise: &Exercise, text: &str) -> String {
    parse_answer(exercise, text).map_or_else(|| text.to_owned(), |form_answer| form_answer.text())
}

fn find_node<'a>(root: &'a Node, dotted_key: &str) -> Option<&'a Node> {
    dotted_key.split('.').try_fold(root, |node, key| match &node.value {
        Value::Table(entries) => entries.iter().find(|entry| entry.key.eq_ignore_ascii_case(key)).map(|one| &one.node),
        _ => None,
    })
}
