//! The page `/diagnose`, which leads from a job that ran twice, never or late to its likely causes. Server only.
//!
//! In `causes.md`, a heading of level 2 begins a symptom, one of level 3 a cause, and one of level 4 a folded part.

use leptos::prelude::*;

use crate::ui::markup::Markup;

pub const PATH: &str = "/diagnose";
/// The ways in which a configured lock does nothing.
pub const NOT_IN_EFFECT: &str = "/diagnose/twice#the-lock-is-not-in-effect";

const TEXT: &str = include_str!("causes.md");

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Symptom {
    Twice,
    Never,
    Late,
}

impl Symptom {
    /// In the order of the text.
    pub const ALL: [Symptom; 3] = [Symptom::Twice, Symptom::Never, Symptom::Late];

    pub fn path(self) -> &'static str {
        match self {
            Symptom::Twice => "/diagnose/twice",
            Symptom::Never => "/diagnose/never",
            Symptom::Late => "/diagnose/late",
        }
    }

    pub(crate) fn title(self) -> &'static str {
        match self {
            Symptom::Twice => "My job ran twice",
            Symptom::Never => "My job never ran",
            Symptom::Late => "My job ran late",
        }
    }

    fn section(self) -> Section {
        Section::read(TEXT.split("\n## ").nth(self as usize).unwrap_or_default(), "\n### ")
    }
}

/// A heading, the text below it, and the sources of its subsections.
struct Section {
    title: &'static str,
    html: String,
    parts: Vec<&'static str>,
}

impl Section {
    fn read(source: &'static str, separator: &str) -> Section {
        let (title, body) = source.split_once('\n').unwrap_or_default();
        let mut parts = body.split(separator);
        let html = Markup { terms: &[] }.html(parts.next().unwrap_or_default(), &mut Vec::new(), &mut Vec::new());
        Section { title, html, parts: parts.collect() }
    }

    fn id(&self) -> String {
        self.title.to_lowercase().replace([',', '\''], "").replace(' ', "-")
    }
}

pub(crate) fn page(symptom: Symptom) -> AnyView {
    let Section { html, parts, .. } = symptom.section();
    let choices = Symptom::ALL.map(|one| {
        view! { <a href=one.path() aria-current=(one == symptom).then_some("page")>{one.title()}</a> }
    });
    view! {
        <main id="main" class="plain diagnose">
            <h1>"What went wrong with your job?"</h1>
            <nav class="seg" aria-label="Symptom">{choices.collect_view()}</nav>
            <div inner_html=html></div>
            <p class="ink2">
                "The commonest causes come first, as far as we have counted public reports (model-labelled, and no \
                 random sample). For the commands, first "<a href="/app">"connect your application"</a>"."
            </p>
            <ol>{parts.into_iter().map(|source| cause(source, false)).collect_view()}</ol>
            <p><a class="btn btn-main" href="/lesson/guide">"Get code for your own job"</a></p>
        </main>
    }
    .into_any()
}

/// The cause that [`NOT_IN_EFFECT`] leads to, by itself and unfolded, for a learner who comes from the finale.
pub(crate) fn before_shipping() -> AnyView {
    let is_meant = |source: &&'static str| NOT_IN_EFFECT.ends_with(&Section::read(source, "\n#### ").id());
    let source = Symptom::Twice.section().parts.into_iter().find(is_meant);
    view! {
        <main id="main" class="plain diagnose">
            <p><a href=crate::lesson::finale::PATH>"Back to the finale"</a></p>
            <h1>"Before you ship it"</h1>
            <p class="ink2">"A lock that is set up wrongly does nothing, and reports no error. Here’s how you check yours."</p>
            <ol>{source.map(|source| cause(source, true))}</ol>
            <p><a class="btn btn-main" href="/lesson/guide">"Get code for your own job"</a></p>
        </main>
    }
    .into_any()
}

fn cause(source: &'static str, is_unfolded: bool) -> AnyView {
    let cause = Section::read(source, "\n#### ");
    let id = cause.id();
    let folded = cause.parts.into_iter().map(|source| {
        let Section { title, html, .. } = Section::read(source, "\n##### ");
        view! { <details open=is_unfolded><summary>{title}</summary><div inner_html=html></div></details> }
    });
    view! { <li class="panel" id=id><h2>{cause.title}</h2><div inner_html=cause.html></div>{folded.collect_view()}</li> }
        .into_any()
}

#[cfg(test)]
mod tests {
    use domain::application::Trial;

    use super::*;

    #[test]
    fn each_symptom_has_its_causes_and_each_cause_a_sign_and_a_fix() {
        let mut problems = Vec::new();
        Markup { terms: &[] }.html(TEXT, &mut problems, &mut Vec::new());
        assert!(problems.is_empty(), "{problems:?}");
        for symptom in Symptom::ALL {
            let Section { title, parts, .. } = symptom.section();
            assert!(title.ends_with(&format!("{symptom:?}")) && !parts.is_empty(), "{title}");
            for cause in parts {
                assert!(cause.contains("**The sign.**") && cause.contains("**The fix.**"), "{cause}");
            }
        }
    }

    #[test]
    fn the_opening_list_of_each_symptom_links_to_all_of_its_causes() {
        for symptom in Symptom::ALL {
            let Section { html, parts, .. } = symptom.section();
            for source in parts {
                let link = format!("href=\"{}#{}\"", symptom.path(), Section::read(source, "\n#### ").id());
                assert!(html.contains(&link), "{link}");
            }
        }
    }

    fn cause_named(title: &str) -> &'static str {
        TEXT.split("\n### ").find(|source| source.starts_with(title)).unwrap()
    }

    #[test]
    fn the_causes_about_lock_times_link_to_their_page() {
        for title in ["A timer is late", "The job outlasts", "The lease is far shorter", "The lease is far longer"] {
            assert!(cause_named(title).contains(crate::lesson::times::PATH), "{title}");
        }
    }

    #[test]
    fn the_parts_for_spring_name_what_its_defaults_get_wrong() {
        for (title, words) in [
            ("The job outlasts", "silently stops renewing"),
            ("A replica released", "safeUpdate(true)"),
            ("A replica released", "host name"),
            ("The tick fell into a deployment", "await-termination=true"),
        ] {
            let (_, in_spring) = cause_named(title).split_once("#### In Spring").unwrap();
            assert!(in_spring.contains(words), "{title}");
        }
    }

    #[test]
    fn the_commands_name_faults_that_exist() {
        for name in TEXT.split("--faults ").skip(1).flat_map(|rest| rest.split('`').next().unwrap().split(',')) {
            assert!(Trial::every().any(|trial| trial.name() == name), "{name}");
        }
    }
}
