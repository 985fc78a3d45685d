//! What an application promises about its payments.

use borsh::{BorshDeserialize, BorshSerialize};
use serde::{Deserialize, Serialize};

#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, BorshSerialize, BorshDeserialize)]
#[derive(strum::IntoStaticStr)]
#[serde(rename_all = "kebab-case")]
#[strum(serialize_all = "kebab-case")]
pub enum JobPromise {
    ExactlyOnce,
    AtLeastOnce,
    AtMostOnce,
}

impl JobPromise {
    pub const ALL: [JobPromise; 3] = [JobPromise::ExactlyOnce, JobPromise::AtLeastOnce, JobPromise::AtMostOnce];

    /// The name in `aegis.toml`.
    pub fn name(self) -> &'static str {
        self.into()
    }

    pub fn allows_repeats(self) -> bool {
        self == JobPromise::AtLeastOnce
    }

    pub fn allows_misses(self) -> bool {
        self == JobPromise::AtMostOnce
    }
}
