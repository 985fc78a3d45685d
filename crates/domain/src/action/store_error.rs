//! The errors with which the action `error_reply` makes a store answer a request.

use std::fmt;

use borsh::{BorshDeserialize, BorshSerialize};
use serde::{Deserialize, Serialize};

use crate::ids::Endpoint;

/// An error that leaves the connection open, and means that the request had no effect.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash, PartialOrd, Ord, strum::IntoStaticStr)]
#[derive(Serialize, Deserialize, BorshSerialize, BorshDeserialize)]
#[serde(rename_all = "lowercase")]
#[strum(serialize_all = "lowercase")]
pub enum StoreError {
    /// Redis is running somebody's long script.
    Busy,
    /// A failover has turned this Redis node into a standby.
    ReadOnly,
    /// Postgres aborts the transaction in favour of a concurrent one.
    Serialization,
}

impl StoreError {
    pub const ALL: [StoreError; 3] = [StoreError::Busy, StoreError::ReadOnly, StoreError::Serialization];

    /// The errors that this store can give.
    pub fn of(store: Endpoint) -> &'static [StoreError] {
        match store {
            Endpoint::Redis(_) => &[StoreError::Busy, StoreError::ReadOnly],
            Endpoint::Postgres => &[StoreError::Serialization],
            _ => &[],
        }
    }

    /// The name in scenario files and logs.
    pub fn name(self) -> &'static str {
        self.into()
    }
}

impl fmt::Display for StoreError {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(match self {
            StoreError::Busy => "BUSY",
            StoreError::ReadOnly => "READONLY",
            StoreError::Serialization => "a serialization failure",
        })
    }
}
