//! Shows runs, live or stored. Everything here is computed from a run's event log.
//!
//! | module | what it holds |
//! |---|---|
//! | [`state`] | the state of a run, and its texts and pictures; pure, tested without a browser |
//! | [`presentation`] | which part of a run the stage shows, and how that part has ended; pure |
//! | [`heading`] | what kind of run it is, and the facts above its stage |
//! | [`machine`] | the replicas' positions in their strategy's state machine; pure |
//! | [`puzzle`] | the commands of a puzzle's board, and their answers |
//! | `test_case` | a homework test case that ran in the grader's sandbox |
//! | [`data`] | the data that the pages are rendered from |
//! | `components` | the lab and the page of a run: everything around the stage |
//! | `page` | the list of runs, the comparison, the help and the queue for a lab |

pub(crate) mod components;
pub mod data;
pub mod heading;
pub mod machine;
pub(crate) mod page;
pub mod presentation;
pub mod puzzle;
pub mod state;
pub mod test_case;
