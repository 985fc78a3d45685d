//! The JSON-lines protocol between a replica and an adapter, the program that wraps a user's lock library.

use serde_json::{Value, json};

use crate::command::Param;

pub const ACQUIRE: &str = r#"{"op":"acquire","lock":$1,"lease_ms":$2,"wait_ms":$3,"renew":$4}"#;
pub const RENEW: &str = r#"{"op":"renew","lock":$1,"lease_ms":$2}"#;
pub const RELEASE: &str = r#"{"op":"release","lock":$1}"#;
/// Ends the call that is under way. It gets no answer of its own.
pub const CANCEL: &str = r#"{"op":"cancel"}"#;
/// How the log records that an adapter has reported its lock as lost.
pub const LOST: &str = r#"{"lost":true}"#;

/// A Unix time in the year 2001, in milliseconds. A smaller `valid_until_ms` is probably a duration, or a time in
/// seconds.
const MIN_UNIX_TIME_MS: u64 = 1_000_000_000_000;

/// Replaces the placeholders of a request, in order, with JSON values.
pub fn request(template: &str, params: &[Param]) -> String {
    let mut parts = template.split('$');
    let mut line = parts.next().unwrap_or_default().to_owned();
    for (part, param) in parts.zip(params) {
        let value = match param {
            Param::Text(text) => json!(text),
            Param::Int(number) => json!(number),
            Param::Bool(flag) => json!(flag),
            _ => Value::Null,
        };
        line += &format!("{value}{}", &part[1..]);
    }
    line
}

/// An adapter's report that its library has lost a lock.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Loss {
    /// `None`: every lock of the process.
    pub lock: Option<String>,
}

impl Loss {
    pub fn parse(line: &str) -> Option<Loss> {
        let value: Value = serde_json::from_str(line).ok()?;
        (value["lost"] == true).then(|| Loss { lock: value["lock"].as_str().map(str::to_owned) })
    }

    /// How the log records the report.
    pub fn line(&self) -> String {
        self.lock.as_ref().map_or_else(|| LOST.to_owned(), |lock| format!(r#"{{"lost":true,"lock":{}}}"#, json!(lock)))
    }
}

/// An adapter's answer to any request.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct AdapterReply {
    /// The value of the reply's `ok`, `granted`, `held` or `released` field. `None` after an error, or if the adapter
    /// does not know the outcome.
    pub success: Option<bool>,
    pub is_error: bool,
    pub is_unsupported: bool,
    pub valid_until_ms: Option<u64>,
    pub fence: Option<u64>,
    /// The lease duration that the lock library actually requested from its store, if the adapter reports it.
    pub lease_ms: Option<u64>,
    pub never_expires: bool,
    /// Whether the library renews the lock by itself.
    pub renews: bool,
}

impl AdapterReply {
    /// Parses the answer to the request `op`. The error describes the expected line.
    pub fn parse(op: &str, line: &str) -> Result<AdapterReply, String> {
        let value: Value = serde_json::from_str(line).unwrap_or_default();
        let (result_field, valid_examples) = expected(op);
        // Accept fractions, because many languages compute times as floating-point numbers.
        let read_number = |name: &str| match &value[name] {
            Value::Null => Ok(None),
            found => found
                .as_u64()
                .or(found.as_f64().filter(|number| *number >= 0.0).map(|number| number as u64))
                .filter(|number| i64::try_from(*number).is_ok())
                .map(Some)
                .ok_or_else(|| format!("a non-negative number below 2^63, without quotes, in the field \"{name}\"")),
        };
        let is_error = !value["error"].is_null() && value["error"] != "";
        let is_unsupported = op == "renew" && value["unsupported"] == true;
        let success = match value.get(result_field) {
            _ if is_error || is_unsupported => {
                return Ok(AdapterReply { is_error, is_unsupported, ..AdapterReply::default() });
            }
            Some(Value::Bool(true)) => Some(true),
            Some(Value::Bool(false)) => return Ok(AdapterReply { success: Some(false), ..AdapterReply::default() }),
            Some(Value::Null) if op == "release" => None,
            _ => return Err(valid_examples.to_owned()),
        };
        let valid_until_ms = read_number("valid_until_ms")?;
        if valid_until_ms.is_some_and(|ms| !(MIN_UNIX_TIME_MS..10 * MIN_UNIX_TIME_MS).contains(&ms)) {
            return Err("a Unix time in milliseconds, not a duration, in the field \"valid_until_ms\"".to_owned());
        }
        Ok(AdapterReply {
            success,
            valid_until_ms,
            fence: read_number("fence")?,
            lease_ms: read_number("lease_ms")?,
            never_expires: value.get("lease_ms") == Some(&Value::Null),
            renews: value["renews"] == true,
            ..AdapterReply::default()
        })
    }
}

/// Returns the name of the JSON field that holds the result of the request `op`, and examples of valid answers.
pub fn expected(op: &str) -> (&'static str, &'static str) {
    match op {
        "hello" => ("ok", r#"{"ok":true,"lock":"my lock","uses":["redis-1"]}"#),
        "acquire" => ("granted", r#"{"granted":true} or {"granted":false}"#),
        "renew" => ("held", r#"{"held":true}, {"held":false} or {"unsupported":true}"#),
        _ => ("released", r#"{"released":true}, {"released":false} or {"released":null}"#),
    }
}

/// Whether `line` reports success or failure of the request `op`. `None` if it reports neither.
pub fn success(op: &str, line: &str) -> Option<bool> {
    AdapterReply::parse(op, line).ok()?.success
}
