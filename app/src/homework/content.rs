//! The parsed texts of the exercises: Markdown with embeds. The first line is `# Title`, followed by a question
//! as a quote (`>`). Embeds are:
//! - `:::primer`: a few lines of Markdown that teach what the lesson has not.
//! - `:::tables`: Markdown with the definitions of the tables.
//! - `:::rules`: Markdown with the rules for edge cases. The page folds it.
//! - `:::contract`: lines `name | meaning` with the parameters, results and permissions of a submission.
//! - `:::cases`: lines `key | title` with everything that is checked, in order.
//! - `:::discussion`: Markdown that is shown to learners who passed.
//!
//! Tests check that every text parses. If parsing fails anyway, the page shows an error instead of partial content.

use std::collections::BTreeMap;
use std::sync::LazyLock;

use course::homework::{EXERCISES, Exercise};

use crate::ui::markup::{Markup, inline};

#[derive(Debug, Default)]
pub struct ExerciseText {
    /// The exercise's opening question, as HTML.
    pub question: String,
    /// The question as plain text, for the list of exercises.
    pub plain_question: String,
    /// The description of what the learner must do, as HTML.
    pub task: String,
    /// What the learner needs to know beyond the lesson, as HTML. Only an extra may leave it empty.
    pub primer: String,
    /// The definitions of the tables, as HTML. May be empty.
    pub tables: String,
    /// The rules for edge cases, as HTML. May be empty.
    pub rules: String,
    /// The interface that a submission must follow: the name and HTML description of each parameter, return value and
    /// permission.
    pub contract: Vec<(String, String)>,
    /// The key and title of each grading check, in order.
    pub test_cases: Vec<(String, String)>,
    /// Whether all checks run at once instead of in order. If so, a failed check does not imply that the checks listed
    /// before it passed.
    pub checks_run_together: bool,
    /// The discussion that learners see after passing, as HTML.
    pub discussion: String,
}

static PARSED_TEXTS: LazyLock<Result<BTreeMap<&'static str, ExerciseText>, Vec<String>>> = LazyLock::new(|| {
    let (mut texts, mut problems) = (BTreeMap::new(), Vec::new());
    for Exercise { slug, text, .. } in EXERCISES {
        let (text, new_problems) = read(slug, text);
        problems.extend(new_problems.into_iter().map(|problem| format!("text.md of {slug}: {problem}")));
        texts.insert(*slug, text);
    }
    if problems.is_empty() { Ok(texts) } else { Err(problems) }
});

impl ExerciseText {
    /// Returns the texts of all exercises by slug, or the list of parse errors.
    pub fn all() -> Result<&'static BTreeMap<&'static str, ExerciseText>, &'static [String]> {
        PARSED_TEXTS.as_ref().map_err(Vec::as_slice)
    }

    pub fn of(slug: &str) -> Option<&'static ExerciseText> {
        ExerciseText::all().ok()?.get(slug)
    }
}

pub(super) fn read(slug: &str, source: &str) -> (ExerciseText, Vec<String>) {
    let (mut text, mut problems) = (ExerciseText::default(), Vec::new());
    let exercise = course::homework::exercise(slug);
    let title = exercise.map(|exercise| exercise.title);
    let mut lines = source.lines();
    if lines.next().and_then(|line| line.strip_prefix("# ")) != title {
        problems.push(format!("the first line must be `# {}`", title.unwrap_or("the exercise's title")));
    }
    let lines: Vec<&str> = lines.skip_while(|line| line.is_empty()).collect();
    let quote_line_count = lines.iter().take_while(|line| line.starts_with('>')).count();
    let question: Vec<&str> =
        lines[..quote_line_count].iter().map(|line| line.trim_start_matches('>').trim()).collect();
    text.plain_question = question.join(" ");
    text.question = inline_html(&text.plain_question, &mut problems);
    let mut rest = lines[quote_line_count..].iter();
    let mut task = Vec::new();
    while let Some(source_line) = rest.next() {
        let Some(embed_kind) = source_line.strip_prefix(":::") else {
            task.push(*source_line);
            continue;
        };
        let body: Vec<&str> = rest.by_ref().take_while(|line| **line != ":::").copied().collect();
        match embed_kind {
            "primer" => text.primer = markdown_to_html(&body.join("\n"), &mut problems),
            "tables" => text.tables = markdown_to_html(&body.join("\n"), &mut problems),
            "rules" => text.rules = markdown_to_html(&body.join("\n"), &mut problems),
            "contract" => text.contract = parse_pairs(&body, &mut problems, inline_html),
            "cases" | "cases together" => {
                text.checks_run_together = embed_kind.ends_with("together");
                text.test_cases = parse_pairs(&body, &mut problems, |words, _| words.to_owned());
            }
            "discussion" => text.discussion = markdown_to_html(&body.join("\n"), &mut problems),
            other => problems.push(format!(
                "unknown embed {other:?} in the exercise's text; use primer, tables, rules, contract, cases or \
                 discussion"
            )),
        }
    }
    text.task = markdown_to_html(&task.join("\n"), &mut problems);
    for (what, is_missing) in [
        ("question", text.question.is_empty()),
        ("task", text.task.is_empty()),
        ("primer", text.primer.is_empty() && exercise.is_some_and(|exercise| !exercise.is_extra())),
        ("contract", text.contract.is_empty() && exercise.is_some_and(|exercise| !exercise.language.has_form())),
        ("list of test cases", text.test_cases.is_empty()),
        ("discussion", text.discussion.is_empty()),
    ] {
        if is_missing {
            problems.push(format!("the exercise's text has no {what}"));
        }
    }
    (text, problems)
}

fn markdown_to_html(text: &str, problems: &mut Vec<String>) -> String {
    let mut claims = Vec::new();
    let html = Markup { terms: &[] }.html(text, problems, &mut claims);
    if !claims.is_empty() {
        problems.push("an exercise must not make claims about failure matrix results; only the lesson may".to_owned());
    }
    html
}

/// Converts one line of Markdown to HTML, without a `<p>` around it.
fn inline_html(text: &str, problems: &mut Vec<String>) -> String {
    inline(&markdown_to_html(text, problems))
}

/// Parses lines of the form `name | description`.
fn parse_pairs(
    lines: &[&str],
    problems: &mut Vec<String>,
    convert_description: impl Fn(&str, &mut Vec<String>) -> String,
) -> Vec<(String, String)> {
    let mut pairs = Vec::new();
    for line in lines.iter().filter(|line| !line.trim().is_empty()) {
        match line.split_once(" | ") {
            Some((key, description)) => {
                pairs.push((key.trim().to_owned(), convert_description(description.trim(), problems)))
            }
            None => problems.push(format!(
                "each line of a `:::` list block must have the form `name | description`, but found {line:?}"
            )),
        }
    }
    pairs
}
