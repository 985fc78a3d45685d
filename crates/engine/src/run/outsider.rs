//! Sends SQL and Redis commands directly to the stores, bypassing the replicas. Scenario steps and fault injection use
//! this module. Each command is logged verbatim with its reply.

use std::time::Duration;

use domain::event::Kind;
use domain::ids::Endpoint;
use redis::aio::MultiplexedConnection;
use serde_json::Value;

use super::environment::Environment;
use super::error::ActionError;
use super::redis_nodes;
use crate::stores::{reader, redis_node};

/// The timeout for the statement of a scenario's `sql` action.
pub const TIMEOUT: Duration = Duration::from_secs(5);

/// Records a command and the store's reply in the event log.
pub fn note(env: &Environment, to: Endpoint, text: impl Into<String>, answer: impl Into<String>) {
    env.recorder.note(Kind::Outsider { to, text: text.into(), answer: answer.into() });
}

/// Connects to a Redis primary or replica without a link, so injected network faults do not affect the connection.
pub async fn connect(env: &Environment, to: Endpoint) -> Result<MultiplexedConnection, ActionError> {
    env.stores.check_runs(to)?;
    match to {
        Endpoint::Redis(node) => {
            redis_nodes::ensure_started(env, node).await?;
            env.arena.connect_redis(node).await.map_err(ActionError::lab)
        }
        _ => {
            let store = env.stores.private(to)?;
            redis_node::connect(redis_node::unix(&store.socket())).await.map_err(ActionError::lab)
        }
    }
}

/// Like [`connect`], but with read-only rights.
pub async fn connect_reader(env: &Environment, to: Endpoint) -> Result<MultiplexedConnection, ActionError> {
    env.stores.check_runs(to)?;
    match to {
        Endpoint::Redis(node) => {
            redis_nodes::ensure_started(env, node).await?;
            env.arena.connect_redis_reader(node).await.map_err(ActionError::lab)
        }
        _ => {
            let socket = redis_node::unix(&env.stores.private(to)?.socket());
            reader::redis(socket, reader::READER_ROLE, reader::READER_ROLE, "").await.map_err(ActionError::lab)
        }
    }
}

/// Sends a command to a Redis node and logs it.
pub async fn redis(env: &Environment, to: Endpoint, words: &[&str]) -> Result<Value, ActionError> {
    let text = words.join(" ");
    let mut connection = connect(env, to).await?;
    let answer = command(words)?.query_async(&mut connection).await;
    match answer {
        Ok(answer) => {
            let answer = reply_to_json(answer);
            note(env, to, text, answer.to_string());
            Ok(answer)
        }
        Err(error) => {
            note(env, to, text.clone(), error.to_string());
            Err(classify_error(&text, &error))
        }
    }
}

/// Classifies a Redis error. A timeout or connection error makes the run inconclusive. Any other error means that the
/// command is invalid.
pub fn classify_error(command: &str, error: &redis::RedisError) -> ActionError {
    let text = format!("{command:?}: {error}");
    let is_temporary = error.is_timeout() || error.is_io_error() || error.is_connection_dropped();
    if is_temporary { ActionError::Inconclusive(text) } else { ActionError::BadValue(text) }
}

pub fn command(words: &[&str]) -> Result<redis::Cmd, ActionError> {
    let (name, arguments) =
        words.split_first().ok_or_else(|| ActionError::BadValue("the Redis command is empty".to_owned()))?;
    let mut command = redis::cmd(name);
    for word in arguments {
        command.arg(*word);
    }
    Ok(command)
}

/// Splits a command into words. A word with spaces needs quotes: `'...'` or `"..."`.
pub fn split_words(text: &str) -> Result<Vec<String>, ActionError> {
    let mut words = Vec::new();
    let mut rest = text.trim_start();
    while let Some(first) = rest.chars().next() {
        let (word, after) = match first {
            '"' | '\'' => rest[1..]
                .split_once(first)
                .ok_or_else(|| ActionError::BadValue(format!("a quote is opened in {text:?} and never closed")))?,
            _ => rest.split_at(rest.find(char::is_whitespace).unwrap_or(rest.len())),
        };
        words.push(word.to_owned());
        rest = after.trim_start();
    }
    Ok(words)
}

pub fn reply_to_json(answer: redis::Value) -> Value {
    match answer {
        redis::Value::Nil => Value::Null,
        redis::Value::Int(n) => n.into(),
        redis::Value::Boolean(value) => value.into(),
        redis::Value::Okay => "OK".into(),
        redis::Value::SimpleString(text) => text.into(),
        redis::Value::BulkString(bytes) => String::from_utf8_lossy(&bytes).into(),
        redis::Value::Array(items) | redis::Value::Set(items) => items.into_iter().map(reply_to_json).collect(),
        other => format!("{other:?}").into(),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn quotes_keep_spaces_in_a_word() {
        assert_eq!(split_words("SET  k 'a b' \"\" PX 5").unwrap(), ["SET", "k", "a b", "", "PX", "5"]);
        assert!(split_words("SET k 'a").is_err());
        assert!(split_words("  ").unwrap().is_empty());
    }
}
