//! `wait = { ms }`: sleep for a fixed time. With `lock`, `blocked`, `lease` or `event` instead of `ms`, the step waits
//! up to `limit_ms` for that condition. With `answer`, it waits for the answer to a `call`.

use super::prelude::*;
use domain::machine::LockState;

use crate::toml_text::{TomlTable, one_or_more, quoted};
use crate::write::event_pattern;

pub(super) fn write(wait: &Wait) -> String {
    let mut table = TomlTable::default();
    match wait {
        Wait::Ms(ms) => table.add("ms", ms.to_string()),
        Wait::Lock { states, limit_ms } => {
            table.add("lock", one_or_more(&states.iter().map(|state| state.name().to_lowercase()).collect::<Vec<_>>()));
            table.add_limit(*limit_ms);
        }
        Wait::Blocked { replica, limit_ms } => {
            table.add("blocked", quoted(replica));
            table.add_limit(*limit_ms);
        }
        Wait::Lease { replica, limit_ms } => {
            table.add("lease", quoted(replica));
            table.add_limit(*limit_ms);
        }
        Wait::Answer { replica } => table.add("answer", quoted(replica)),
        Wait::Event { event, count, limit_ms } => {
            table.add("event", event_pattern(event).inline());
            table.add_some("count", (*count != 1).then(|| count.to_string()));
            table.add_limit(*limit_ms);
        }
    }
    table.inline()
}

/// Maps the state names in scenario files to lock states.
pub(super) const LOCK_STATES: &[(&str, LockState)] =
    &[("free", LockState::Free), ("held", LockState::Held), ("expired", LockState::Expired)];

/// The largest `count` that a `wait` step accepts. No run logs this many events.
const MAX_EVENTS: u64 = 1_000_000;

pub(super) fn read(node: &Node, problems: &mut Problems) -> Option<Action> {
    let mut table = Table::of(node, "`wait`", problems)?;
    let conditions: Vec<&str> =
        ["ms", "lock", "blocked", "lease", "event", "answer"].into_iter().filter(|key| table.has(key)).collect();
    if conditions.len() != 1 {
        let what = match conditions.is_empty() {
            true => "`wait` needs a condition".to_owned(),
            false => format!("`wait` takes one condition, not {}", conditions.join(" and ")),
        };
        problems.add(&node.span, what, "one of `ms`, `lock`, `blocked`, `lease`, `event`, `answer`");
    }
    // Each of these is `None` if its key is missing, and `Some(None)` if its value is invalid.
    let ms = table.get("ms").map(|node| number(node, "ms", 1..=DAY_MS, problems));
    let lock = table.get("lock").map(|node| {
        one_or_list(node, "lock", problems, |node, problems| Some(vec![word(node, "lock", LOCK_STATES, problems)?]))
    });
    let blocked = table.get("blocked").map(|node| replica(node, "blocked", problems));
    let lease = table.get("lease").map(|node| replica(node, "lease", problems));
    let event = table.get("event").map(|node| {
        let mut table = Table::of(node, "`event`", problems)?;
        pattern(&mut table, problems)
    });
    let count = match &event {
        Some(_) => table.get("count").map(|node| number(node, "count", 1..=MAX_EVENTS, problems)),
        None => None,
    };
    let answer = table.get("answer").map(|node| replica(node, "answer", problems));
    let limit_ms = if ms.is_some() || answer.is_some() { 0 } else { table.limit_ms(problems) };
    table.done(problems);
    Some(Action::Wait(match (ms, lock, blocked, lease, event) {
        (None, None, None, None, None) => Wait::Answer { replica: answer?? },
        (Some(ms), None, None, None, None) => Wait::Ms(ms?),
        (None, Some(states), None, None, None) => Wait::Lock { states: states?, limit_ms },
        (None, None, Some(replica), None, None) => Wait::Blocked { replica: replica?, limit_ms },
        (None, None, None, Some(replica), None) => Wait::Lease { replica: replica?, limit_ms },
        (None, None, None, None, Some(event)) => {
            Wait::Event { event: event?, count: count.unwrap_or(Some(1))?, limit_ms }
        }
        _ => return None,
    }))
}
