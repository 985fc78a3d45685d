use borsh::{BorshDeserialize, BorshSerialize};
use serde::{Deserialize, Serialize};

/// A row of a run's catalog of schedules.
#[derive(Clone, Debug, PartialEq, Eq, Hash, Serialize, Deserialize, BorshSerialize, BorshDeserialize)]
pub struct Schedule {
    pub name: String,
    /// Cron expression with seconds.
    pub cron: String,
    /// The time zone's IANA name, such as `Asia/Tokyo`.
    pub time_zone: String,
    /// What the schedule's work does, in a few words.
    pub handler: String,
}
