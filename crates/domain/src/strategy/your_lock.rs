//! `your-lock`: a lease in one Redis key, with the three scripts that a learner has written in the homework.
//!
//! A set-up only names this lock. The scripts are no part of it, so no scenario, link or imported run can execute them.

use serde::{Deserialize, Serialize};

use super::{Anchor, EpochSource, Listing, StrategyInfo, redis_set_nx};
use crate::ids::CommandName;

/// Why a run that only names this lock is refused.
pub const ONLY_IN_HOMEWORK: &str =
    "your-lock needs your scripts, so it runs only in the homework, or with `aegis grade your-lock`";

/// The stage has no room for `try` and `finally`, but a night shows that a payment which throws still releases the lock.
const LISTING: Listing = &[
    (Anchor::Acquire, "var lock = acquire(JOB);"),
    (Anchor::Skip, "if (lock == null) return;"),
    (Anchor::Work, "var total = sumInvoices();"),
    (Anchor::Check, "if (lock.valid())"),
    (Anchor::Pay, "  bank.pay(total);"),
    (Anchor::Release, "lock.release(); // in finally"),
];

pub const INFO: StrategyInfo = StrategyInfo {
    name: "your-lock",
    text: "The lock is one key on one Redis node. Your own scripts acquire, renew and release it.",
    variants: &[],
    epochs: EpochSource::None,
    commands: &[
        (CommandName::Acquire, Script::Acquire.placeholder()),
        (CommandName::Release, Script::Release.placeholder()),
        (CommandName::Renew, Script::Renew.placeholder()),
    ],
    short_commands: &[],
    listings: &[(None, LISTING)],
    ..redis_set_nx::INFO
};

#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Script {
    Acquire,
    Release,
    Renew,
}

impl Script {
    pub const ALL: [Script; 3] = [Script::Acquire, Script::Release, Script::Renew];

    pub fn of(command: CommandName) -> Option<Script> {
        Script::ALL.into_iter().find(|script| script.command() == command)
    }

    pub fn command(self) -> CommandName {
        match self {
            Script::Acquire => CommandName::Acquire,
            Script::Release => CommandName::Release,
            Script::Renew => CommandName::Renew,
        }
    }

    pub fn name(self) -> &'static str {
        self.command().as_str()
    }

    /// Stands for the script until a replica sends it.
    pub const fn placeholder(self) -> &'static str {
        match self {
            Script::Acquire => "your acquire",
            Script::Release => "your release",
            Script::Renew => "your renew",
        }
    }
}

#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Scripts {
    pub acquire: String,
    pub release: String,
    pub renew: String,
}

impl Scripts {
    pub fn text(&self, script: Script) -> &str {
        match script {
            Script::Acquire => &self.acquire,
            Script::Release => &self.release,
            Script::Renew => &self.renew,
        }
    }
}
