//! The server side of the guided lesson: runs its scenarios, checks its tasks, and stores the learner's answers and
//! evidence of completed tasks (proofs). The lesson steps are defined in `course::lesson`, and their pages in
//! `app::lesson::pages` and `app::lesson::scenes`.
//!
//! | module | what it holds |
//! |---|---|
//! | [`service`] | the data of the lesson's pages, and the learner's answers |
//! | `scenes` | which scene and run a step's page shows, and when a result counts |
//! | `playback` | how much of a run the learner may see |
//! | `run_queue` | plays the runs of all learners in order of arrival, a few at a time |
//! | [`puzzle`] | the moves that the learner makes on the stage |
//! | [`learner_test`] | the test that the learner builds |
//! | `job` | the learner's own job, on the last page |
//! | [`times`] | plays the user's own lock times |
//! | `shared_runs` | the runs that learners share: those of the lock times and of the finale |
//! | `tasks` | checks activities, and stores proofs |
//! | `own_scenario` | runs scenarios that the learner wrote |
//! | `tradeoffs` | the table at the end of step 8 |
//! | `costs` | what each strategy costs, measured in the learner's runs |
//! | [`progress`] | the learner's progress, and its export and import as a file |

#[cfg(test)]
mod claim_tests;
mod costs;
pub mod finale;
pub mod job;
pub mod learner_test;
mod own_scenario;
pub(crate) mod playback;
pub mod progress;
pub mod puzzle;
mod run_queue;
mod scenes;
pub mod service;
mod shared_runs;
mod stored_values;
mod tasks;
pub mod times;
mod tradeoffs;

pub use crate::tutor::service::{Tutor, TutorError};
