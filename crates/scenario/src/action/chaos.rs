//! `chaos = { seed, faults, limit_ms }`: advance replicas and inject faults at random. The same seed gives the same
//! sequence.

use super::prelude::*;

use crate::toml_text::TomlTable;

pub(super) fn write(seed: u64, faults: u64, limit_ms: u64) -> String {
    let mut table = TomlTable::default();
    table.add("seed", seed.to_string());
    table.add("faults", faults.to_string());
    table.add_limit(limit_ms);
    table.inline()
}

pub(super) fn read(node: &Node, problems: &mut Problems) -> Option<Action> {
    const MAX_FAULTS: u64 = 1000;
    let mut table = Table::of(node, "`chaos`", problems)?;
    let seeds = 0..=i64::MAX as u64;
    let seed = table.require("seed", problems).and_then(|node| number(node, "seed", seeds, problems));
    let faults = table.require("faults", problems).and_then(|node| number(node, "faults", 1..=MAX_FAULTS, problems));
    let limit_ms = table.limit_ms(problems);
    table.done(problems);
    Some(Action::Chaos { seed: seed?, faults: faults?, limit_ms })
}
