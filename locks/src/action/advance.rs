//! `advance = { replica, until, limit_ms }`: resume replicas that are paused at a gate (a breakpoint). They run to the
//! next gate, or to the gate `until`.

use borsh::{BorshDeserialize, BorshSerialize};
use serde::{Deserialize, Serialize};

use super::Description;
#[cfg(feature = "scenario")]
use super::reading::*;
use crate::ids::Gate;
use crate::scenario::toml_text::{TomlTable, one_or_more, quoted};

#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, BorshSerialize, BorshDeserialize)]
pub struct Advance {
    pub replica: Vec<String>,
    /// The gate at which the replicas pause again. With `None`, they pass only their current gate.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub until: Option<Gate>,
    /// The step's timeout. Exceeding it makes the run inconclusive.
    pub limit_ms: u64,
}

pub(super) fn describe() -> Description<'static> {
    Description::new("advance")
}

pub(super) fn write(advance: &Advance) -> String {
    let mut table = TomlTable::default();
    table.add("replica", one_or_more(&advance.replica));
    table.add_some("until", advance.until.as_ref().map(|gate| quoted(&gate.to_string())));
    table.add_limit(advance.limit_ms);
    table.inline()
}

#[cfg(feature = "scenario")]
pub(super) fn read(node: &Node, problems: &mut Problems) -> Option<Action> {
    let mut table = Table::of(node, "`advance`", problems)?;
    let replica = table.need("replica", problems).and_then(|node| replicas(node, "replica", problems));
    let until = table.get("until").map(|node| gate(node, "until", problems));
    let limit_ms = table.limit_ms(problems);
    table.done(problems);
    let until = until.map_or(Some(None), |gate| gate.map(Some))?;
    Some(Action::Advance(Advance { replica: replica?, until, limit_ms }))
}
