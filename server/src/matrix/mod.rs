//! The failure matrix as people see it. [`testers::matrix`] measures its cells.
//!
//! | module | content |
//! |---|---|
//! | [`job`], [`queue`], [`board`] | the matrix page: what to run, the queue of runs, and the data of the page |
//! | `results`, `explanation`, `race` | parts of that data: a learner's cells, why one came out so, and a row on the stage |
//! | [`outdated`] | detects results that were measured with an older script |
//! | [`address`] | where links to recorded runs lead |

pub mod address;
pub mod board;
mod explanation;
pub mod job;
pub mod outdated;
pub mod queue;
mod race;
mod results;
