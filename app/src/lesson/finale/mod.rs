//! The pages of the finale, "Fix the job". Its rules and texts are in `course::lesson::finale`.
//!
//! | module | what it holds |
//! |---|---|
//! | [`data`] | what the server sends to the pages |
//! | `compose` | makes that data from the runs; server only |
//! | `main_page` | the goal, the switches, the listing and the six results |
//! | `night` | one night on the stage |
//! | `new_job` | the job that follows, for which the solution is wrong |

#[cfg(feature = "ssr")]
pub mod compose;
pub mod data;
mod main_page;
mod new_job;
mod night;
#[cfg(all(test, feature = "ssr"))]
mod tests;

use leptos::prelude::*;

#[cfg(feature = "ssr")]
use self::data::{FinaleMainPage, NewJobPage, NightPage};
use self::data::{NightLine, NightStatus};
use crate::stage::remote::Poll;
#[cfg(feature = "ssr")]
use crate::ui::frame::IslandRoot;
use crate::ui::outcome::Chip;

pub const PATH: &str = "/lesson/fix";
pub const NEW_JOB_PATH: &str = "/lesson/fix/new-job";
/// Shows the part of `/diagnose` about a lock that does nothing.
pub const IN_EFFECT_PATH: &str = "/lesson/fix/in-effect";
/// The finale's place in the list of steps. No page shows it.
pub const NUMBER: u8 = 9;

#[cfg(feature = "ssr")]
#[derive(Clone, Debug)]
pub enum FinalePage {
    Main(FinaleMainPage),
    Night(NightPage),
    NewJob(NewJobPage),
}

#[cfg(feature = "ssr")]
impl FinalePage {
    pub(crate) fn main(self) -> AnyView {
        let content = match self {
            FinalePage::Main(page) => {
                view! { <IslandRoot id="fix-bench"><main_page::FinaleView page /></IslandRoot> }.into_any()
            }
            FinalePage::Night(page) => {
                view! { <IslandRoot id="fix-night"><night::NightView first=page /></IslandRoot> }.into_any()
            }
            FinalePage::NewJob(page) => {
                view! { <IslandRoot id="fix-new-job"><new_job::NewJobView page /></IslandRoot> }.into_any()
            }
        };
        view! { <main id="main" class="lesson">{content}</main> }.into_any()
    }
}

fn poll(nights: &[NightLine]) -> Option<Poll> {
    nights.iter().any(|line| line.status == NightStatus::Running).then_some(Poll { after_ms: 150.0, form: None })
}

fn chip(status: &NightStatus) -> AnyView {
    match status {
        NightStatus::Running => view! { <span class="oc fix-busy">"Running"</span> }.into_any(),
        NightStatus::Measured { summary, .. } => Chip::Tick(summary.outcome).view(),
        NightStatus::Inconclusive(_) => Chip::Inconclusive.view(),
    }
}
