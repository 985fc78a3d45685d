//! Implement a complete lock as an external program. The server grades it by injecting the faults of the
//! failure matrix.

use super::definition::{Exercise, Language};

pub const EXERCISE: Exercise = Exercise {
    number: 15,
    slug: "own-lock",
    title: "Write the whole lock",
    minutes: 60,
    step: 7,
    language: Language::Program,
    starter: "mine\n",
    model: include_str!("model.py"),
    text: include_str!("text.md"),
    hints: [
        "The lease expires in the store by itself. If the holder cannot reach the store, how does it know that its \
         lease has expired?",
        "A pause can delay a reply for any length of time. What is the earliest time at which the lease can have \
         begun?",
        "Read the clock before each acquire and renew command. In your reply, set valid_until_ms to that time plus \
         the lease, minus a safety margin.",
    ],
};

/// The faults that the learner's lock must tolerate on its own, without fencing at the sink. Faults in a store that
/// the lock does not use are skipped.
pub const FAULTS: [&str; 9] = [
    "two-at-once",
    "crash-while-holding",
    "pause-while-acquiring",
    "cut-off",
    "cut-from-store-only",
    "lost-reply-to-acquire",
    "lost-reply-to-release",
    "postgres-restart",
    "coordinator-restart",
];
