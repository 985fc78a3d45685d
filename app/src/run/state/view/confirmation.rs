//! Confirmation messages for actions that the user takes while viewing an earlier moment of a live run. The actions
//! affect the present, so the rewound view does not show their results.

use serde_json::Value;

use crate::ui::words;

/// Builds the message that confirms an action. `action` uses the syntax of scenario files. `ahead_us` is how far the
/// live run is ahead of the moment that the user is viewing.
pub fn confirmation_text(action: &Value, ahead_us: u64) -> String {
    // Actions on a Redis node are nested under the key `node`.
    let (name, what) = first(action.get("node").unwrap_or(action)).unzip();
    let name = name.map_or("", String::as_str);
    let mut to = Vec::new();
    if let Some(what) = what {
        collect_values(what, name == "set", &mut to);
    }
    let (verb, arguments, ahead) = (name.replace('_', " "), to.join(" "), words::short(ahead_us));
    format!("Your action was applied to the live run, which is {ahead} ahead of this view: {verb} {arguments}")
}

/// The first key of an object, with its value.
fn first(table: &Value) -> Option<(&String, &Value)> {
    table.as_object()?.iter().next()
}

/// Flattens a JSON value into words in `out`. Object keys are included only if `with_keys` is set.
fn collect_values(value: &Value, with_keys: bool, out: &mut Vec<String>) {
    match value {
        Value::Object(fields) => fields.iter().for_each(|(key, value)| {
            if with_keys {
                out.push(key.replace('_', " "));
            }
            collect_values(value, with_keys, out);
        }),
        Value::Array(values) => values.iter().for_each(|value| collect_values(value, with_keys, out)),
        Value::String(text) => out.push(text.clone()),
        other => out.push(other.to_string()),
    }
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    #[test]
    fn action_is_described_with_its_target_and_delay() {
        let describe = |action| confirmation_text(&action, 3_200_000);
        assert_eq!(
            describe(json!({ "kill": "A" })),
            "Your action was applied to the live run, which is 3.20 s ahead of this view: kill A"
        );
        assert!(describe(json!({ "terminate_backend": "A" })).ends_with(": terminate backend A"));
        assert!(describe(json!({ "set": { "lease_ms": 5000 } })).ends_with(": set lease ms 5000"));
        assert!(describe(json!({ "node": { "kill": "redis-3" } })).ends_with(": kill redis-3"));
        assert!(describe(json!({ "cut": { "replica": "A", "endpoint": "bank" } })).contains("bank"));
    }
}
