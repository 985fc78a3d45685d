//! The names of commands. Logs and scenario files write them in lower case.

use std::fmt;

use borsh::{BorshDeserialize, BorshSerialize};
use serde::{Deserialize, Serialize};
use strum::VariantArray;

/// What a command is for, whatever its store and its text.
#[derive(
    Clone,
    Copy,
    Debug,
    Default,
    PartialEq,
    Eq,
    Hash,
    PartialOrd,
    Ord,
    strum::IntoStaticStr,
    VariantArray,
    strum::Display
)]
#[derive(Serialize, Deserialize, BorshSerialize, BorshDeserialize)]
#[serde(rename_all = "snake_case")]
#[strum(serialize_all = "kebab-case")]
pub enum CommandName {
    /// Asks for the lock.
    #[default]
    Acquire,
    Renew,
    Release,
    /// Draws a new epoch.
    Mint,
    /// Stores an epoch as the current one of its lock.
    Publish,
    /// Marks a claim or a queue entry as done.
    Complete,
    /// Takes over a claim whose owner has gone silent.
    Rescue,
    /// Reads the lock without changing it.
    Look,
    /// Writes into a claim that its effect is about to be sent.
    Key,
    /// Creates the row or queue entry of a lock, if it is missing.
    Ensure,
    /// Opens the transaction, session or lease to which the lock will be bound.
    Begin,
    /// Undoes `Begin` when the lock was not granted.
    Rollback,
    /// Gives a key its expiry in a second command.
    Expire,
    /// Checks that the session still holds the lock.
    Confirm,
    /// Returns the jobs of dead workers to their queue.
    Reap,
    /// Blocks until the lock may have become free.
    Wait,
    /// Ends an adapter's call that is under way.
    Cancel,
    /// Writes an attempt's outcome into the audit table.
    Audit,
    /// The job's effect. Only links log it under a name.
    Effect,
}

impl CommandName {
    /// The commands that can have a gate come first.
    pub const ALL: [CommandName; Self::VARIANTS.len()] = *Self::VARIANTS.first_chunk().unwrap();

    pub fn named(text: &str) -> Option<CommandName> {
        CommandName::ALL.into_iter().find(|name| name.as_str() == text)
    }

    pub fn as_str(self) -> &'static str {
        self.into()
    }
}

/// The name of a command in the log.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, BorshSerialize, BorshDeserialize)]
#[serde(from = "String", into = "String")]
pub enum LoggedName {
    Known(CommandName),
    /// The grader names a command after its session or exercise.
    Other(String),
}

impl LoggedName {
    pub fn known(&self) -> Option<CommandName> {
        match self {
            LoggedName::Known(name) => Some(*name),
            LoggedName::Other(_) => None,
        }
    }

    pub fn as_str(&self) -> &str {
        match self {
            LoggedName::Known(name) => name.as_str(),
            LoggedName::Other(text) => text,
        }
    }
}

impl PartialEq<CommandName> for LoggedName {
    fn eq(&self, name: &CommandName) -> bool {
        self.known() == Some(*name)
    }
}

impl From<CommandName> for LoggedName {
    fn from(name: CommandName) -> LoggedName {
        LoggedName::Known(name)
    }
}

impl From<String> for LoggedName {
    fn from(text: String) -> LoggedName {
        CommandName::named(&text).map_or(LoggedName::Other(text), LoggedName::Known)
    }
}

impl From<LoggedName> for String {
    fn from(name: LoggedName) -> String {
        name.as_str().to_owned()
    }
}

impl fmt::Display for LoggedName {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.pad(self.as_str())
    }
}

#[cfg(test)]
mod tests {
    use serde_json::{from_value, json};

    use super::*;

    #[test]
    fn every_name_in_a_log_is_written_as_it_was_read() {
        for name in CommandName::ALL {
            assert_eq!(from_value::<LoggedName>(json!(name)).unwrap(), name);
            assert_eq!(json!(LoggedName::from(name)), json!(name));
        }
        assert_eq!(json!(from_value::<LoggedName>(json!("release-2")).unwrap()), "release-2");
    }
}
