//! Identifies the component that reported an event.

use borsh::{BorshDeserialize, BorshSerialize};
use serde::{Deserialize, Serialize};

use crate::ids::{Endpoint, InvalidName, SinkName, as_text};

/// The component that reported an event. Prints as `runner`, `replica A.1`, `link A postgres` (a proxy), `store
/// redis-1` or `sink bank`. Events with equal timestamps are sorted by source.
#[derive(Clone, Debug, PartialEq, Eq, Hash, PartialOrd, Ord, strum::Display)]
#[derive(Serialize, Deserialize, BorshSerialize, BorshDeserialize)]
#[serde(try_from = "String", into = "String")]
pub enum Source {
    /// The scenario runner. It reports the scenario's steps, process starts and exits, and injected faults.
    #[strum(to_string = "runner")]
    Runner,
    #[strum(to_string = "replica {name}.{incarnation}")]
    Replica {
        name: String,
        /// Counts restarts: 1 for the replica's first process, 2 for the next, and so on.
        incarnation: u32,
    },
    #[strum(to_string = "link {replica} {endpoint}")]
    Link { replica: String, endpoint: Endpoint },
    /// A lock store. The lab's observer reads the store's state and reports it under this source.
    #[strum(to_string = "store {0}")]
    Store(Endpoint),
    #[strum(to_string = "sink {0}")]
    Sink(SinkName),
}

impl std::str::FromStr for Source {
    type Err = InvalidName;
    fn from_str(text: &str) -> Result<Self, InvalidName> {
        let invalid = || InvalidName { text: text.to_owned(), wanted: "a source of events" };
        let (source_kind, rest) = text.split_once(' ').unwrap_or((text, ""));
        Ok(match (source_kind, rest) {
            ("runner", "") => Source::Runner,
            ("replica", rest) => {
                let (name, incarnation) = rest.rsplit_once('.').ok_or_else(invalid)?;
                Source::Replica { name: name.to_owned(), incarnation: incarnation.parse().map_err(|_| invalid())? }
            }
            ("link", rest) => {
                let (replica, endpoint) = rest.rsplit_once(' ').ok_or_else(invalid)?;
                Source::Link { replica: replica.to_owned(), endpoint: endpoint.parse()? }
            }
            ("store", rest) => Source::Store(rest.parse()?),
            ("sink", "bank") => Source::Sink(SinkName::Bank),
            ("sink", "ledger") => Source::Sink(SinkName::Ledger),
            _ => return Err(invalid()),
        })
    }
}
as_text!(Source);
