//! Reads and shows the texts of the causes.
//!
//! In `causes.md`, a heading of level 2 begins a symptom, one of level 3 a cause, and one of level 4 a folded part.

use leptos::prelude::*;

use super::Symptom;
use crate::ui::markup::Markup;

const CAUSES_MARKDOWN: &str = include_str!("causes.md");

/// A heading, and the Markdown up to the next heading of its level.
#[derive(Clone, Copy)]
struct MarkdownSection {
    title: &'static str,
    body: &'static str,
}

impl MarkdownSection {
    fn parse(source: &'static str) -> MarkdownSection {
        let (title, body) = source.split_once('\n').unwrap_or_default();
        MarkdownSection { title, body }
    }

    fn for_symptom(symptom: Symptom) -> MarkdownSection {
        MarkdownSection::parse(CAUSES_MARKDOWN.split("\n## ").nth(symptom as usize).unwrap_or_default())
    }

    /// The text before the first subsection.
    fn intro_html(self) -> String {
        html(self.body.split("\n#").next().unwrap_or_default())
    }

    fn subsections(self, separator: &'static str) -> impl Iterator<Item = MarkdownSection> {
        self.body.split(separator).skip(1).map(MarkdownSection::parse)
    }
}

pub(super) fn html(markdown: &str) -> String {
    Markup { terms: &[] }.html(markdown, &mut Vec::new(), &mut Vec::new())
}

/// The HTML of the line above a symptom's causes.
pub(super) fn opening(symptom: Symptom) -> String {
    MarkdownSection::for_symptom(symptom).intro_html()
}

#[derive(Clone, Copy)]
pub(super) struct Cause(MarkdownSection);

impl Cause {
    /// The commonest first.
    pub fn all(symptom: Symptom) -> impl Iterator<Item = Cause> {
        MarkdownSection::for_symptom(symptom).subsections("\n### ").map(Cause)
    }

    pub fn find(symptom: Symptom, anchor: &str) -> Option<Cause> {
        Cause::all(symptom).find(|cause| cause.anchor() == anchor)
    }

    pub fn title(self) -> &'static str {
        self.0.title
    }

    pub fn anchor(self) -> String {
        self.title().to_lowercase().replace([',', '\''], "").replace(' ', "-")
    }

    /// The application and the fault of the recorded run to which the text links.
    pub fn recorded_run(self) -> Option<(&'static str, &'static str)> {
        let (_, link) = self.0.body.split_once("(/systems/")?;
        link.split_once(')')?.0.split_once('/')
    }

    /// The sign, the fix and the folded parts.
    pub fn text(self, is_unfolded: bool) -> AnyView {
        let folded = self.0.subsections("\n#### ").map(|part| {
            view! { <details open=is_unfolded><summary>{part.title}</summary><div inner_html=part.intro_html()></div></details> }
        });
        view! { <div inner_html=self.0.intro_html()></div>{folded.collect_view()} }.into_any()
    }
}

#[cfg(test)]
mod tests {
    use domain::application::Trial;

    use super::*;

    #[test]
    fn each_symptom_has_its_causes_and_each_cause_a_sign_and_a_fix() {
        let mut problems = Vec::new();
        Markup { terms: &[] }.html(CAUSES_MARKDOWN, &mut problems, &mut Vec::new());
        assert!(problems.is_empty(), "{problems:?}");
        for symptom in Symptom::ALL {
            assert!(MarkdownSection::for_symptom(symptom).title.ends_with(&format!("{symptom:?}")));
            for Cause(MarkdownSection { title, body }) in Cause::all(symptom) {
                assert!(body.contains("**The sign.**") && body.contains("**The fix.**"), "{title}");
            }
        }
    }

    fn cause_named(title: &str) -> &'static str {
        CAUSES_MARKDOWN.split("\n### ").find(|source| source.starts_with(title)).unwrap()
    }

    #[test]
    fn the_causes_about_lock_times_link_to_their_page() {
        for title in ["A timer is late", "The job outlasts", "The lease is far shorter", "The lease is far longer"] {
            assert!(cause_named(title).contains(crate::lesson::times::PATH), "{title}");
        }
    }

    #[test]
    fn the_parts_for_spring_name_what_its_defaults_get_wrong() {
        for (title, text) in [
            ("The job outlasts", "silently stops renewing"),
            ("A replica released", "safeUpdate(true)"),
            ("A replica released", "host name"),
            ("The application was asleep", "await-termination=true"),
        ] {
            let (_, in_spring) = cause_named(title).split_once("#### In Spring").unwrap();
            assert!(in_spring.contains(text), "{title}");
        }
    }

    #[test]
    fn the_commands_name_faults_that_exist() {
        for name in
            CAUSES_MARKDOWN.split("--faults ").skip(1).flat_map(|rest| rest.split('`').next().unwrap().split(','))
        {
            assert!(Trial::every().any(|trial| trial.name() == name), "{name}");
        }
    }
}
