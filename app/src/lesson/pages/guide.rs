//! The last page of the lesson (`/lesson/guide`), around the recommendation for the learner's own job.

use std::ops::Range;

use course::lesson::advice::recipe::{File, KEY_HEADER, Language, Role, TESTED_LEASE};
use course::lesson::advice::results::Case;
use course::lesson::advice::{Advice, Job, QUESTIONS};
use leptos::prelude::*;

use super::decision::Decision;
use crate::lesson::job::code::{Code, Listing};
use crate::lesson::job::{self, CaseLine, Cases, JobPage, Recommendation};
use crate::lesson::scenes::data::{Choice, Picks, StepProgress};
use crate::lesson::scenes::view::step_bar::step_bar;
use crate::theatre::screening::Screening;
use crate::ui::highlight;

#[derive(Clone, Debug)]
pub struct Guide {
    pub job: JobPage,
    pub decision: Decision,
    pub steps: Vec<StepProgress>,
}

/// The page's data for these answers. `watched` is the case that the learner has opened, with its run.
pub fn job_page(job: Job, watched: Option<(&Case, Screening)>) -> JobPage {
    let answers = serde_json::json!(job);
    let questions = QUESTIONS.iter().map(|question| {
        let choices = question.choices.iter().map(|&(value, html, note)| Choice {
            value: value.to_owned(),
            html: html.to_owned(),
            note: note.to_owned(),
            right: false,
        });
        let chosen = answers[question.field].as_str().unwrap_or_default().to_owned();
        (question.text.to_owned(), Picks { field: question.field.to_owned(), choices: choices.collect(), chosen })
    });
    let line = |case: &Case| CaseLine {
        what: case.what.into(),
        outcome: case.measured.outcome(),
        then: case.then.into(),
        script: case.script.clone(),
    };
    let advice = job.advice();
    let cases = |are_smooth: bool| Cases {
        lines: advice.recipe.cases().iter().filter(|case| case.measured.is_smooth() == are_smooth).map(line).collect(),
        others: advice.recipe.other_faults(are_smooth),
    };
    JobPage {
        questions: questions.collect(),
        advice: Recommendation {
            title: advice.title.to_owned(),
            why: advice.why.to_owned(),
            timing: advice.timing.unwrap_or_default().to_owned(),
            covers: cases(true),
            open: cases(false),
            method: method(&advice),
        },
        code: code(&advice, job.language),
        watched: watched.map(|(case, run)| (line(case), run)),
    }
}

fn method(advice: &Advice) -> String {
    let lease = advice.timing.map_or_else(String::new, |_| format!(", with the lease cut to {TESTED_LEASE} seconds"));
    format!(
        "We measured the code below in all four languages{lease}. “See the run” \
         plays the same fault with the lab’s own lock of this kind."
    )
}

fn code(advice: &Advice, language: Language) -> Code {
    let tab = |one: Language| Choice { value: one.name(), html: one.title().into(), note: String::new(), right: false };
    let languages = Picks { field: "language".into(), choices: Language::ALL.map(tab).into(), chosen: language.name() };
    let mut others: Vec<Listing> = advice.recipe.to_copy(language, advice.lease_s).into_iter().map(file).collect();
    let job = others.remove(0);
    let name = advice.recipe.name(language);
    let commands = format!("scripts/aegis app example {name} my-job\nscripts/aegis app test my-job\n");
    others.push(listing("Test this recipe with real faults, from the folder of Aegis".to_owned(), "sh", commands));
    Code { languages, job, others }
}

fn file(File { role, path, text }: File) -> Listing {
    let name = path.rsplit('/').next().unwrap_or(path);
    let title = match role {
        Role::Job | Role::Frame => name.to_owned(),
        Role::Tables => "Run this once in your database".to_owned(),
        Role::Libraries => format!("The libraries, for your {name}"),
        Role::Settings => format!("The settings, for your {name}"),
    };
    listing(title, name.rsplit('.').next().unwrap_or(name), text)
}

/// Folds the imports, and marks the line that sends the idempotency key.
fn listing(title: String, extension: &str, text: String) -> Listing {
    let mark = |line: &str| if line.contains(KEY_HEADER) { format!("<mark>{line}</mark>") } else { line.to_owned() };
    let lines: Vec<String> = highlight::html(extension, &text).lines().map(mark).collect();
    let html = match imports(&text) {
        None => lines.join("\n"),
        Some(range) => format!(
            "{}<details><summary>{} lines of imports</summary>{}</details>{}",
            lines[..range.start].join("\n"),
            range.len(),
            lines[range.clone()].join("\n"),
            lines[range.end..].join("\n")
        ),
    };
    Listing { title, html, text }
}

/// The lines from the first import to the end of the last, if there are enough to be worth folding.
fn imports(text: &str) -> Option<Range<usize>> {
    let lines: Vec<&str> = text.lines().collect();
    let is_import = |line: &&str| line.starts_with("import ") || line.starts_with("from ");
    let first = lines.iter().position(is_import)?;
    let mut last = lines.iter().rposition(is_import)?;
    if lines[last].ends_with('(') {
        last += lines[last..].iter().position(|line| *line == ")")?;
    }
    Some(first..last + 1).filter(|range| range.len() > 3)
}

pub(super) fn main(guide: Guide) -> AnyView {
    view! {
        <main id="main" class="guide">
            {step_bar(&guide.steps, None)}
            {job::ROOT.render(guide.job)}
            {guide.decision.view()}
        </main>
    }
    .into_any()
}

#[cfg(test)]
mod tests {
    use course::lesson::advice::recipe::Recipe;

    use super::*;

    #[test]
    fn only_imports_are_folded() {
        for recipe in Recipe::ALL {
            for language in [Language::Java, Language::Python, Language::Go] {
                let Listing { html, .. } = file(recipe.to_copy(language, 60).remove(0));
                let (before, rest) = html.split_once("<details>").unwrap();
                let (folded, after) = rest.split_once("</details>").unwrap();
                assert!(!before.contains(">import<") && !after.contains(">import<"), "{html}");
                assert!(!folded.contains(" = "), "{folded}");
                assert!(after.starts_with('\n') && after.contains("settle-invoices"), "{after}");
            }
        }
    }
}
