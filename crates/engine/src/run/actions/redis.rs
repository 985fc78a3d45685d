//! `redis`: sends a command to a Redis node as an external client. Administrative and blocking commands are rejected,
//! based on their flags in `COMMAND INFO`.

use domain::ids::Endpoint;

use crate::run::environment::Environment;
use crate::run::error::ActionError;
use crate::run::outsider;

/// Commands with one of these flags are refused.
const REFUSED_FLAGS: [&str; 4] = ["admin", "blocking", "pubsub", "no_multi"];

pub(super) async fn run(env: &Environment, node: Endpoint, command: &str) -> Result<(), ActionError> {
    if env.arena.is_shared() {
        // On a shared node, an arbitrary command could modify the keys of other runs.
        return Err(ActionError::NotApplicable("sending commands to shared Redis nodes"));
    }
    let words = outsider::split_words(command)?;
    let words: Vec<&str> = words.iter().map(String::as_str).collect();
    let Some(name) = words.first() else { return Err(ActionError::BadValue("the Redis command is empty".to_owned())) };
    let subcommand = words.get(1).map(|word| format!("{name}|{word}"));
    let mut connection = outsider::connect(env, node).await?;
    let mut info = redis::cmd("COMMAND");
    info.arg("INFO").arg(name).arg(subcommand.as_deref().unwrap_or(name));
    let command_info: redis::Value = info.query_async(&mut connection).await.map_err(ActionError::lab)?;
    let command_info = outsider::reply_to_json(command_info).to_string();
    if let Some(flag) = REFUSED_FLAGS.iter().find(|flag| command_info.contains(&format!("\"{flag}\""))) {
        return Err(ActionError::BadValue(format!(
            "{command:?} is not allowed here, because this Redis command has the flag `{flag}`"
        )));
    }
    outsider::redis(env, node, &words).await.map(drop)
}
