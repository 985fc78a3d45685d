//! Two recorded runs of one fault, side by side: the ordinary loop under a lock on the job, and the claim of each row.

use leptos::prelude::*;
use serde::{Deserialize, Serialize};

use crate::timeline;

#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub struct Comparison {
    pub intro_html: String,
    pub runs: Vec<ComparedRun>,
}

#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub struct ComparedRun {
    /// Its title, its recorded outcome, and why it ended so.
    pub heading_html: String,
    /// The address of the recorded run.
    pub path: String,
}

pub(super) fn panel(Comparison { intro_html, runs }: Comparison) -> AnyView {
    let run = |ComparedRun { heading_html, path }| {
        let timeline = timeline::fetched(format!("/api{path}/timeline"), None);
        let link = view! { <p class="no-print"><a href=path>"Watch this run"</a></p> };
        view! { <div><div inner_html=heading_html></div>{timeline}{link}</div> }.into_any()
    };
    view! {
        <section class="panel own-comparison">
            <div inner_html=intro_html></div>
            {runs.into_iter().map(run).collect_view()}
        </section>
    }
    .into_any()
}
