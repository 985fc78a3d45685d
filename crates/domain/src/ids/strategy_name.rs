//! The name by which a set-up chooses its lock.

use std::fmt;

use borsh::{BorshDeserialize, BorshSerialize};
use serde::{Deserialize, Serialize};

/// A strategy, with an optional variant: `pg-lease` or `pg-lease/no-owner-check`.
#[derive(Clone, Debug, PartialEq, Eq, Hash, PartialOrd, Ord)]
#[derive(Serialize, Deserialize, BorshSerialize, BorshDeserialize)]
#[serde(from = "String", into = "String")]
pub struct StrategyName {
    pub strategy: String,
    /// The name of the strategy's variant. Most variants are deliberately broken.
    pub variant: Option<String>,
}

impl StrategyName {
    pub const OWN: &str = "own";

    /// For a user-supplied lock `own/NAME`, returns `NAME`.
    pub fn own(&self) -> Option<&str> {
        self.variant.as_deref().filter(|_| self.strategy == StrategyName::OWN)
    }
}

impl fmt::Display for StrategyName {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match &self.variant {
            None => f.write_str(&self.strategy),
            Some(variant) => write!(f, "{}/{variant}", self.strategy),
        }
    }
}

impl From<String> for StrategyName {
    fn from(text: String) -> Self {
        match text.split_once('/') {
            None => StrategyName { strategy: text, variant: None },
            Some((strategy, variant)) => {
                StrategyName { strategy: strategy.to_owned(), variant: Some(variant.to_owned()) }
            }
        }
    }
}

impl From<&str> for StrategyName {
    fn from(text: &str) -> Self {
        text.to_owned().into()
    }
}

impl From<StrategyName> for String {
    fn from(name: StrategyName) -> String {
        name.to_string()
    }
}
