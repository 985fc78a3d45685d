//! `call = { replica, op, ... }`: send one request to the adapter of an own lock.

use super::prelude::*;
use domain::strategy::own::is_valid_name;

use crate::toml_text::{TomlTable, quoted};

/// Each request with the values that it has if the step names none.
const REQUESTS: &[(&str, Request)] = &[
    ("acquire", Request::Acquire { lease_ms: 0, wait_ms: 0, renew: false }),
    ("renew", Request::Renew { lease_ms: 0 }),
    ("release", Request::Release),
    ("cancel", Request::Cancel),
];

pub(super) fn write(call: &Call) -> String {
    let mut table = TomlTable::default();
    table.add("replica", quoted(&call.replica));
    table.add("op", quoted(call.request.name().as_str()));
    table.add_some("lock", call.lock.as_deref().map(quoted));
    if let Request::Acquire { lease_ms, .. } | Request::Renew { lease_ms } = call.request {
        table.add("lease_ms", lease_ms.to_string());
    }
    if let Request::Acquire { wait_ms, renew, .. } = call.request {
        table.add_some("wait_ms", (wait_ms > 0).then(|| wait_ms.to_string()));
        table.add_some("renew", renew.then(|| "true".to_owned()));
    }
    table.add_some("background", call.background.then(|| "true".to_owned()));
    table.inline()
}

pub(super) fn read(node: &Node, problems: &mut Problems) -> Option<Action> {
    let mut table = Table::of(node, "`call`", problems)?;
    let name = table.require("replica", problems).and_then(|node| replica(node, "replica", problems));
    let mut request = table.require("op", problems).and_then(|node| word(node, "op", REQUESTS, problems))?;
    if let Request::Acquire { lease_ms, .. } | Request::Renew { lease_ms } = &mut request {
        table.require("lease_ms", problems);
        *lease_ms = table.ms("lease_ms", 1, problems).unwrap_or_default();
    }
    if let Request::Acquire { wait_ms, renew, .. } = &mut request {
        *wait_ms = table.ms("wait_ms", 0, problems).unwrap_or_default();
        *renew = table.flag("renew", problems).unwrap_or_default();
    }
    let background = table.flag("background", problems).unwrap_or_default();
    let lock = table.get("lock").and_then(|node| lock_name(node, problems));
    table.done(problems);
    Some(Action::Call(Call { replica: name?, request, background, lock }))
}

fn lock_name(node: &Node, problems: &mut Problems) -> Option<String> {
    let name = text(node, "lock", problems)?;
    if !is_valid_name(&name) {
        let allowed = "up to 30 lower-case letters, digits, `-` and `_`";
        problems.add(&node.span, format!("`lock`: {name:?} is not a lock's name"), allowed);
    }
    Some(name)
}
