//! Maps each scenario key to its table, so that the error for a misplaced key can say where the key belongs.

use super::node::Table;
use super::problems::Problems;

const TOP_LEVEL_KEYS: [&str; 9] =
    ["version", "schedule", "name", "title", "timed", "setup", "step", "expect", "homework"];
const SETUP_KEYS: [&str; 26] = [
    "strategy",
    "lease_ms",
    "work_ms",
    "handler",
    "renew",
    "acquire_timeout_ms",
    "lock_at_least_ms",
    "retry",
    "guard",
    "sink",
    "clock",
    "cron",
    "every_s",
    "store_timeout_ms",
    "node_timeout_ms",
    "margin_ms",
    "replicas",
    "gated",
    "seed",
    "lockstep",
    "done_mark",
    "end_limit_ms",
    "mutant",
    "start_time",
    "replica",
    "node",
];
const EXPECT_KEYS: [&str; 9] = [
    "overlaps",
    "effects_per_slot",
    "stale_effects",
    "foreign_releases",
    "missed_slots",
    "takeover_ms",
    "outcomes",
    "event",
    "promises",
];

/// ShedLock's settings, and their keys here.
const SHEDLOCK_NAMES: [(&str, &str); 2] = [("lockAtMostFor", "lease_ms"), ("lockAtLeastFor", "lock_at_least_ms")];

/// Describes where a key belongs in a scenario file. `None` if the key is unknown. A name that is both an action and a
/// setting is treated as the setting.
pub(super) fn proper_place(key: &str) -> Option<&'static str> {
    let is_in = |keys: &[&str]| keys.iter().any(|known| known.eq_ignore_ascii_case(key));
    if is_in(&SETUP_KEYS) {
        Some("below `[setup]`")
    } else if is_in(&EXPECT_KEYS) {
        Some("below `[expect]`")
    } else if is_in(&["schedule"]) {
        Some("as its own `[[schedule]]` table, or as the action of a step")
    } else if is_in(&TOP_LEVEL_KEYS) {
        Some("at the top of the file, before the first table header")
    } else if super::action::is_action(key) {
        Some("in a step, below a `[[step]]` line")
    } else {
        None
    }
}

/// Like [`Table::done`], but the error for a misplaced key says where the key belongs.
pub(super) fn report_unknown_keys(table: Table<'_>, problems: &mut Problems) {
    table.done_with(problems, |name, key| {
        if let Some((shedlock_name, our_key)) =
            SHEDLOCK_NAMES.iter().find(|(shedlock_name, _)| shedlock_name.eq_ignore_ascii_case(key))
        {
            return Some((
                format!("`{shedlock_name}` is ShedLock's name"),
                format!("`{our_key}` below `[setup]`, in milliseconds"),
            ));
        }
        Some((format!("`{key}` does not belong in {name}"), format!("`{key}` {}", proper_place(key)?)))
    });
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::Scenario;
    use crate::read::hints::list;

    /// Checks that this module's key lists match the keys that the parser lists as allowed in its "unknown key" error.
    #[test]
    fn every_key_is_mapped_to_its_table() {
        for (text, keys) in [
            ("\"?\" = 1", &TOP_LEVEL_KEYS[..]),
            ("[setup]\n\"?\" = 1", &SETUP_KEYS),
            ("[expect]\n\"?\" = 1", &EXPECT_KEYS),
        ] {
            let problems = Scenario::parse(text).unwrap_err();
            let unknown = problems.iter().find(|problem| problem.what.contains("no key `?`")).unwrap();
            let sorted = |text: &str| {
                let mut names: Vec<String> = text.split(", ").map(str::to_owned).collect();
                names.sort();
                names
            };
            assert_eq!(sorted(&unknown.allowed), sorted(&list(keys.iter().copied())));
        }
    }
}
