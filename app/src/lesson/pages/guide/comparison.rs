//! Chooses the two recorded runs that show why a job that works through rows claims each of them.

use course::lesson::advice::recipe::{KeySupport, Recipe, RecipeVariant, RowSource};
use course::lesson::advice::recommendation::Recommendation;
use domain::application::Trial;
use leptos::prelude::*;

use super::FindRecorded;
use crate::lesson::job::comparison::{ComparedRun, Comparison};
use crate::ui::{outcome, static_html, with_code};

/// The fault that tells the ordinary loops from the recipe.
pub const FAULT: Trial = Trial::KillAfterEffect;

pub(super) fn of(recommendation: Recommendation, find: FindRecorded) -> Option<Comparison> {
    let Recommendation::Recipe(variant @ RecipeVariant { recipe: Recipe::Rows(source, _), .. }) = recommendation else {
        return None;
    };

    let (intro, ordinary_loop, harm, recipe, remedy) = match source {
        RowSource::Batch => (
            "In both recordings, a pod dies in the middle of the batch, just after it has paid an item. Each timeline \
             follows one item through several ticks.",
            "shedlock-batch",
            "The lock runs out, but nothing says which items are left, so nobody pays this one. Keys don’t help.",
            variant,
            "The items that are left are rows in Postgres, so any pod that is up goes on with them.",
        ),
        RowSource::Outbox => (
            "In both recordings, a pod dies after it has sent a row, and before it can mark it. Neither sends a key. With \
             one, your bank would catch this repeat, but one slow row would still hold up the whole loop.",
            "shedlock-outbox",
            "The next run finds the row unmarked, and sends it again.",
            RecipeVariant { recipe: Recipe::Rows(source, KeySupport::No), ..variant },
            "The row was marked `sending` first, so nobody sends it again.",
        ),
    };

    let run = |title: &'static str, name: &str, explanation: &str| {
        let summary = find(name)?.results.get(FAULT)?.verdict.outcome?;
        let chip = || outcome::Chip::Tick(summary.outcome).view();
        let heading = || view! { <header><h3>{title}</h3>{chip()}</header><p>{with_code(explanation)}</p> }.into_any();
        Some(ComparedRun { heading_html: static_html(heading), path: format!("/systems/{name}/{}", FAULT.name()) })
    };
    let runs = vec![
        run("The ordinary loop, under ShedLock", ordinary_loop, harm)?,
        run("A claim for each row", &recipe.measured().name(), remedy)?,
    ];
    let intro_html = static_html(|| view! { <h2>"Why a lock on the job isn’t enough"</h2><p>{intro}</p> }.into_any());
    Some(Comparison { intro_html, runs })
}
