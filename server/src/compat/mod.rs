//! What exists only to keep the routes of earlier releases working.
//!
//! | module | what it keeps |
//! |---|---|
//! | [`fields`] | fields of the pages' JSON |
//! | `cases` | the runs that programs can start from the lesson's last page |
//! | [`forms`] | the forms of scenes that have become puzzles |
//! | [`lab`] | the lab's forms as scripts use them, and the panel of next steps |

mod cases;
pub mod fields;
pub mod forms;
pub mod lab;

use axum::http::HeaderMap;

/// Today's pages mark their requests, so that nothing is computed for them that they do not read.
pub fn is_needed(headers: &HeaderMap) -> bool {
    !headers.contains_key(app::PAGE_HEADER)
}
