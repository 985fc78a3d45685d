//! The end of step 7: the recorded `aegis app test` of a job without a lock and of the finale's job, each with the
//! commands that repeat it.

use std::collections::BTreeMap;

use domain::application::Trial;
use leptos::prelude::*;
use scheduler_rules::requirement::{Conclusion, Requirement, Standing};
use scheduler_rules::verdict::AppVerdict;

use super::systems::{RecordedApp, chip};
use crate::ui::outcome::Chip;
use crate::ui::static_html;

/// Each example's name, the folder that its commands use, and its title.
pub const EXAMPLES: [[&str; 3]; 2] = [
    ["spring-scheduled", "plain", "Plain @Scheduled"],
    ["shedlock", "fixed", "The finale’s job: ShedLock, a retry and a key"],
];

pub fn html(find: fn(&str) -> Option<&'static RecordedApp>) -> String {
    static_html(|| {
        let reports = EXAMPLES.map(|example @ [name, ..]| find(name).map(|app| report(example, app)));
        view! { <div class="app-tests">{reports}</div> }.into_any()
    })
}

/// What `aegis app test` concludes from the recorded results.
pub fn conclusion(app: &RecordedApp) -> Conclusion {
    Requirement::new(app.profile.promise, &[]).conclusion(&verdicts(app))
}

fn verdicts(app: &RecordedApp) -> BTreeMap<Trial, AppVerdict> {
    app.results.faults.iter().map(|(trial, recorded)| (*trial, recorded.verdict.clone())).collect()
}

fn report([name, folder, title]: [&'static str; 3], app: &RecordedApp) -> AnyView {
    let Conclusion { standing, text } = conclusion(app);
    let result = match standing {
        Standing::Passed => Chip::Passed,
        Standing::Failed => Chip::Failed,
        Standing::NotCounted | Standing::Inconclusive => Chip::Inconclusive,
    };
    let rows = verdicts(app).into_iter().map(|(trial, verdict)| row(app, trial, &verdict));
    view! {
        <section class="panel">
            <h2>{title}<span class="answer">{result.view()}</span></h2>
            <pre>{format!("aegis app example {name} {folder}\naegis app test {folder}")}</pre>
            <p class="answer"><samp>{text}</samp></p>
            <ul>{rows.collect_view()}</ul>
        </section>
    }
    .into_any()
}

fn row(app: &RecordedApp, trial: Trial, verdict: &AppVerdict) -> AnyView {
    let result = chip(verdict).or(verdict.outcome.as_ref().map(Chip::of)).unwrap_or(Chip::Inconclusive);
    let title = match app.runs.contains(&trial) {
        true => view! { <a href=format!("/systems/{}/{}", app.name, trial.name()) target="_blank">{trial.title()}</a> }
            .into_any(),
        false => view! { <span>{trial.title()}</span> }.into_any(),
    };
    let note = if trial.loses_data() { ", not counted" } else { "" };
    view! { <li><div>{title}<small>{trial.name()}{note}</small></div><span class="answer">{result.view()}</span></li> }
        .into_any()
}
