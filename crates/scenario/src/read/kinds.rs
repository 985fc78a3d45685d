//! The event kinds and field names that event patterns may use. Patterns are checked against this list. Otherwise a
//! misspelt field would match no event, and an expectation with `max = 0` would always pass.

/// Every kind of [`domain::event::Kind`] and its fields.
pub(super) const KINDS: &[(&str, &[&str])] = &[
    ("began", &["run", "name", "title", "tag", "script", "wall_ms", "setup", "catalog", "is_live"]),
    ("set", &["change", "setup"]),
    ("catalog_changed", &["catalog"]),
    ("step_began", &["step", "action"]),
    ("step_ended", &["step", "problem"]),
    ("slot_fired", &["slot", "lock", "to"]),
    ("process", &["process", "pid", "incarnation", "state"]),
    ("fault_began", &["fault", "what"]),
    ("fault_ended", &["fault", "what"]),
    ("outsider", &["to", "text", "answer"]),
    ("trouble", &["problem"]),
    ("ended", &["why"]),
    ("ready", &[]),
    ("catalog_bound", &["catalog"]),
    ("time_set", &["time_ms"]),
    ("slots_unlisted", &["first"]),
    ("clock_set", &["shift_ms", "elapsed_ms"]),
    ("session_opened", &["endpoint", "session", "settings"]),
    ("session_closed", &["endpoint", "session", "why"]),
    ("slot_due", &["attempt", "slot", "lock", "by_timer"]),
    ("task", &["attempt", "from", "to"]),
    ("strategy", &["attempt", "schedule", "from", "on", "to", "timer_ms"]),
    ("gate_reached", &["attempt", "gate", "text", "params"]),
    ("gate_passed", &["attempt", "gate"]),
    ("sent", &["attempt", "lock", "command", "name", "to", "session", "text", "params", "timeout_ms", "binding"]),
    ("answered", &["attempt", "lock", "command", "name", "reply", "took_us"]),
    ("granted", &["attempt", "lock", "token", "epoch", "trusted_until_us", "nodes"]),
    ("extended", &["attempt", "trusted_until_us"]),
    ("entered", &["attempt", "lock", "epoch"]),
    ("stop_asked", &["attempt"]),
    ("work_ended", &["attempt", "how"]),
    ("effect_sent", &["attempt", "slot", "sink", "epoch", "within", "text"]),
    ("effect_answered", &["attempt", "answer", "took_us"]),
    ("left", &["attempt", "lock", "why"]),
    ("finished", &["attempt", "slot", "outcome", "why"]),
    ("link_passed", &["session", "command", "name", "attempt", "direction", "kept_us"]),
    ("adapter_traffic", &["connection", "nth", "direction", "text", "is_held"]),
    ("adapter_output", &["text"]),
    ("adapter_failed", &["name", "hangs", "text"]),
    ("store_says", &["lock", "state", "token", "owner", "epoch", "ttl_ms"]),
    ("row", &["table", "key", "row"]),
    ("key", &["key", "value", "pttl_ms"]),
    ("audited", &["attempt", "slot", "outcome", "epoch"]),
    ("effect_settled", &["attempt", "lock", "slot", "epoch", "answer", "nth"]),
    ("slot_taken", &["attempt", "slot", "lock"]),
    ("application", &["note"]),
    ("retry_planned", &["attempt", "slot"]),
    ("retry_dropped", &["attempt", "slot", "is_done"]),
    ("marked_done", &["attempt", "slot"]),
    ("found_done", &["attempt", "slot"]),
    ("undone", &["wall_ms", "setup", "catalog"]),
    ("broken_off", &["cause"]),
    ("time_passed", &["action"]),
    ("time_repeated", &["ms"]),
    ("slept", &["ms", "skipped_ms"]),
];

/// The fields of a kind of event. `None` if the kind does not exist.
pub(super) fn fields_of(kind: &str) -> Option<&'static [&'static str]> {
    KINDS.iter().find(|(name, _)| *name == kind).map(|(_, fields)| *fields)
}

#[cfg(test)]
mod tests {
    use super::*;
    use domain::event::Kind;

    /// Takes the names of all kinds from serde's error message about an unknown variant.
    #[test]
    fn the_table_has_every_kind_of_event() {
        let error = serde_json::from_str::<Kind>(r#"{"kind":"?"}"#).unwrap_err().to_string();
        let kinds: Vec<&str> = error.split('`').skip(1).step_by(2).skip(1).collect();
        assert_eq!(kinds, KINDS.iter().map(|(kind, _)| *kind).collect::<Vec<_>>(), "{error}");
    }

    /// Extracts the field names from the source code of [`Kind`], because serde's errors do not list optional fields.
    #[test]
    fn the_table_has_the_fields_of_every_kind() {
        let kinds = include_str!("../../../domain/src/event/kind.rs").split("pub enum Kind {").nth(1).unwrap();
        let command = include_str!("../../../domain/src/command.rs").split("pub struct StoreCommand {").nth(1).unwrap();
        let command = command.split("\n}").next().unwrap().lines();
        let of_command: Vec<&str> =
            command.filter_map(|line| line.trim().strip_prefix("pub ")?.split(':').next()).collect();
        let mut fields: Vec<Vec<&str>> = Vec::new();
        for line in kinds.split("\n}").next().unwrap().lines() {
            let (indent, text) = (line.len() - line.trim_start().len(), line.trim());
            if indent == 4 && text.starts_with(|c: char| c.is_ascii_uppercase()) {
                fields.push(Vec::new());
            } else if text == "command: StoreCommand," {
                fields.last_mut().unwrap().extend(&of_command);
            } else if indent == 8
                && let Some((field, _)) = text.split_once(": ")
                && field.chars().all(|c| c.is_ascii_lowercase() || c == '_')
            {
                fields.last_mut().unwrap().push(field);
            }
        }
        assert_eq!(fields, KINDS.iter().map(|(_, fields)| fields.to_vec()).collect::<Vec<_>>());
    }
}
