//! Faults in the event log. A fault is in force from its `fault_began` event to its `fault_ended` event.

use borsh::{BorshDeserialize, BorshSerialize};
use serde::{Deserialize, Serialize};

use super::ProcessName;
use crate::action::{Direction, StoreError};
use crate::ids::Endpoint;

/// An injected fault. A network fault affects the link between `replica` and `endpoint`. `Display` gives the text for
/// the event log, such as `A–postgres cut`.
#[derive(Clone, Debug, PartialEq, Eq, Hash, strum::Display)]
#[derive(Serialize, Deserialize, BorshSerialize, BorshDeserialize)]
#[serde(rename_all = "snake_case", tag = "fault_kind")]
pub enum Fault {
    #[strum(to_string = "{process} stopped")]
    Pause { process: ProcessName },
    /// A process was killed. Ends when a process with its name is started.
    #[strum(to_string = "{process} killed")]
    Kill { process: ProcessName },
    #[strum(to_string = "{replica}–{endpoint} cut")]
    Cut { replica: String, endpoint: Endpoint },
    #[strum(to_string = "{replica}–{endpoint} delayed by {ms} ms")]
    Delay {
        replica: String,
        endpoint: Endpoint,
        ms: u64,
        /// Upper limit of the random delay that is added to `ms`.
        jitter_ms: u64,
    },
    /// The link between `replica` and `endpoint` holds back messages in one direction.
    #[strum(to_string = "{replica}–{endpoint} held")]
    Hold { replica: String, endpoint: Endpoint, direction: Direction },
    /// A replica's wall clock is shifted.
    #[strum(to_string = "clock of {replica} {shift_ms:+} ms")]
    Clock { replica: String, shift_ms: i64 },
    /// A store is restarted, which closes its connections. The fault ends when the store answers again.
    #[strum(to_string = "{process} restarted")]
    Restart { process: ProcessName },
    /// A Redis node's clock jumped. The jump is instantaneous, but the keys' expiry times stay shifted.
    #[strum(to_string = "clock of {node} {shift_ms:+} ms")]
    NodeClock { node: Endpoint, shift_ms: i64 },
    /// A Redis node or Postgres fails over to its standby. The fault ends when the promoted standby answers.
    #[strum(to_string = "{node} failed over")]
    Failover { node: Endpoint },
    /// The Postgres backends of a replica were terminated. The fault has no duration.
    #[strum(to_string = "Postgres backends of {replica} terminated")]
    Terminate { replica: String },
    /// The link drops its next reply, and breaks that connection. The fault ends when it has done so.
    #[strum(to_string = "{replica}–{endpoint} loses its next reply")]
    LoseReply { replica: String, endpoint: Endpoint },
    /// The store answers a request with an error, instead of running it. The fault has no duration.
    #[strum(to_string = "{endpoint} answers {replica} with {error}")]
    ErrorReply { replica: String, endpoint: Endpoint, error: StoreError },
}

impl Fault {
    /// The replica that the fault disturbs; `None` for faults of a store.
    pub fn replica(&self) -> Option<&str> {
        match self {
            Fault::Pause { process: ProcessName::Replica(replica) }
            | Fault::Kill { process: ProcessName::Replica(replica) }
            | Fault::Restart { process: ProcessName::Replica(replica) }
            | Fault::Cut { replica, .. }
            | Fault::Delay { replica, .. }
            | Fault::Hold { replica, .. }
            | Fault::LoseReply { replica, .. }
            | Fault::ErrorReply { replica, .. }
            | Fault::Clock { replica, .. }
            | Fault::Terminate { replica } => Some(replica),
            Fault::Pause { .. }
            | Fault::Kill { .. }
            | Fault::Restart { .. }
            | Fault::NodeClock { .. }
            | Fault::Failover { .. } => None,
        }
    }
}
