//! The exercise in which real replicas run the learner's three scripts through six nights, and then through a seventh
//! that no lock survives.
//!
//! | module | what it holds |
//! |---|---|
//! | [`answer`] | reads the scripts and the settings |
//! | [`nights`] | the steps of each night |
//! | [`judge`] | finds in a night's log whether its rule held |

pub mod answer;
pub mod judge;
pub mod nights;

use super::definition::{Exercise, Language};

pub const EXERCISE: Exercise = Exercise {
    number: 4,
    slug: "your-lock",
    title: "Run your lock",
    minutes: 10,
    step: 5,
    language: Language::Lock,
    starter: concat!(
        "[settings]\nlease_ms = 3600000\nwait_ms = 0\n[scripts]\n",
        "acquire = '''\n",
        include_str!("../acquire/starter.lua"),
        "'''\n",
        "release = '''\n",
        include_str!("../release/starter.lua"),
        "'''\n",
        "renew = '''\n",
        include_str!("../renew/starter.lua"),
        "'''\n"
    ),
    model: concat!(
        "[settings]\nlease_ms = 300000\nwait_ms = 30000\n[scripts]\n",
        "acquire = '''\n",
        include_str!("../acquire/model.lua"),
        "'''\n",
        "release = '''\n",
        include_str!("../release/model.lua"),
        "'''\n",
        "renew = '''\n",
        include_str!("../renew/model.lua"),
        "'''\n"
    ),
    text: include_str!("text.md"),
    hints: [
        "Open a night that failed, and watch what your scripts reply. Is a script wrong, or a setting?",
        "After a crash, nobody gets the lock until its lease ends. And B must wait longer than 10 s, but less than a \
         minute.",
        "Take the three scripts that passed their exercises, a lease of 1 or 5 minutes, and a wait of 30 s.",
    ],
};

/// The failures that a lock has been through when it passes.
pub const COVERED: [&str; 5] = [
    "Replicas that wake together: only one gets in.",
    "A crashed holder: its key expires, and another replica takes over.",
    "A job that outlasts the lease: the holder renews it.",
    "A late renewal or release: the token keeps it away from the next holder’s lock.",
    "A lock that stays busy: the next tick waits a little, and then gives up.",
];

/// The failures that no such lock covers, each with the exercise that does.
pub const NOT_COVERED: [(&str, &Exercise); 2] = [
    (
        "A tick that runs again, because its holder crashed after paying or a timer fired late. That takes an \
         idempotency key.",
        &super::pay::EXERCISE,
    ),
    (
        "A former holder that still pays, after a long pause or after Redis has lost the key. An idempotency key \
         stops its second payment too, but refusing any other late write takes a fencing token.",
        &super::fence::EXERCISE,
    ),
];
