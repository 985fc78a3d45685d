//! Shows runs, live or stored. Everything here is computed from a run's event log.
//!
//! | module | what it holds |
//! |---|---|
//! | [`state`] | the state of a run, and its texts and pictures; pure, tested without a browser |
//! | [`machine`] | a strategy's state machine as a picture, with the replicas' positions |
//! | [`steps`] | the next step of each replica, in a run that is stepped by hand |
//! | [`picture`] | still pictures of finished runs |
//! | `test_case` | a homework test case that ran in the grader's sandbox |
//! | [`data`] | the data that the pages are rendered from |
//! | `components` | the components of the stage |
//! | `page` | the start page, the list of runs, the comparison, the help and the queue for a lab |

pub(crate) mod components;
pub mod data;
pub mod machine;
pub(crate) mod page;
pub mod picture;
pub mod state;
pub mod steps;
pub mod test_case;
