//! The steps of a homework test case that ran in the grader's sandbox, ready to be drawn. Values are never shortened,
//! because a failure often depends on one character of a token.
//!
//! | module | what it holds |
//! |---|---|
//! | `read` | finds the steps in the log |
//! | `store` | follows the rows or keys from step to step |
//! | `words` | says what a step does, and what the reply was |

#[cfg(feature = "ssr")]
mod read;
#[cfg(feature = "ssr")]
mod store;
#[cfg(feature = "ssr")]
mod words;

use borsh::{BorshDeserialize, BorshSerialize};
#[cfg(feature = "ssr")]
pub use read::steps;
use serde::{Deserialize, Serialize};

#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, BorshSerialize, BorshDeserialize)]
pub struct StepLine {
    /// The sequence number of the step's last event.
    pub seq: u64,
    /// The replica that performed this step. `None` if the grader performed it.
    pub replica: Option<String>,
    pub kind: StepKind,
    pub action: String,
    /// The name and value of each argument of the learner's code.
    pub arguments: Vec<(String, String)>,
    /// Each Redis command with its reply, and each printed line.
    pub calls: Vec<String>,
    pub replies: Vec<String>,
    /// Why the statement does not go on.
    pub waits: Option<String>,
    /// The changes and the payment as plain lines, for readers of the JSON.
    pub changes: Vec<String>,
    pub store: StoreLane,
    /// What the bank did.
    pub payment: Option<String>,
    /// The rule that this step broke.
    pub violation: Option<String>,
}

#[derive(Clone, Copy, Debug, Default, PartialEq, Serialize, Deserialize, BorshSerialize, BorshDeserialize)]
pub enum StepKind {
    /// Something goes to the store.
    #[default]
    Request,
    /// The reply to an earlier request arrives.
    Reply,
    /// A replica prepares its session, which changes no data.
    Session,
    Time,
    Crash,
}

/// What the store holds after a step.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, BorshSerialize, BorshDeserialize)]
pub struct StoreLane {
    pub name: String,
    pub records: Vec<StoreRecord>,
    /// Such as how many more rows there are, or whose change is not committed.
    pub notes: Vec<String>,
}

/// A row or a key.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, BorshSerialize, BorshDeserialize)]
pub struct StoreRecord {
    pub name: String,
    pub fields: Vec<(String, String)>,
    /// The replica to which it belongs.
    pub owner: Option<String>,
    pub is_changed: bool,
}
