//! The two state machines that the web UI draws: the lock as the store sees it, and the task as the replica sees it.

mod lock;
mod task;

pub use lock::LockState;
pub use task::{Outcome, TASK_TRANSITIONS, TaskState};
