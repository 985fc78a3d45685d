//! `assert`: queries a store with read-only privileges and compares the result with the expected value. A mismatch
//! counts as a failed expectation, not as an error.

use domain::action::Assert;
use domain::ids::Endpoint;
use domain::machine::LockState;
use scenario::narrate::readable_slots;
use serde_json::Value;

use crate::run::environment::Environment;
use crate::run::error::ActionError;
use crate::run::outsider;

pub(super) async fn run(env: &Environment, assert: &Assert) -> Result<(), ActionError> {
    match assert {
        Assert::Lock(state) => {
            let (lock, found, _) = latest_lock(env).await?;
            compare(&format!("lock {lock}"), found.name(), state.name())
        }
        Assert::Holder(name) => {
            let (lock, state, owner) = latest_lock(env).await?;
            let holder = owner.filter(|_| state == LockState::Held).unwrap_or_else(|| "nobody".to_owned());
            compare(&format!("the holder of lock {lock}"), &holder, name)
        }
        Assert::Sql { sql, is } => {
            let found = env.observer.sql(sql).await?;
            compare(sql, &text(&found), &text(is))
        }
        Assert::Redis { redis, node, is } => {
            let found = query_redis(env, *node, redis).await?;
            compare(redis, &text(&found), &text(is))
        }
    }
}

/// Reads the lock of the most recently fired slot from the store. Returns its readable name, state and holder.
async fn latest_lock(env: &Environment) -> Result<(String, LockState, Option<String>), ActionError> {
    let lock = env.observed_lock()?;
    env.observer.read_now().await?;
    let (lock_state, owner) = env.state_watch.read(|state| {
        let lock = state.locks.get(&lock);
        lock.map(|lock| (lock.state, lock.owner.as_ref().map(|attempt| attempt.replica.clone()))).unwrap_or_default()
    });
    Ok((readable_slots(&lock), lock_state, owner))
}

async fn query_redis(env: &Environment, node: Endpoint, command: &str) -> Result<Value, ActionError> {
    let words = outsider::split_words(command)?;
    let words: Vec<&str> = words.iter().map(String::as_str).collect();
    let request = outsider::command(&words)?;
    let mut connection = outsider::connect_reader(env, node).await?;
    let answer = request.query_async(&mut connection).await;
    answer.map(outsider::reply_to_json).map_err(|error| outsider::classify_error(command, &error))
}

fn compare(what: &str, found: &str, expected: &str) -> Result<(), ActionError> {
    if found == expected {
        return Ok(());
    }
    Err(ActionError::Differs(format!("{what} is {found}, but must be {expected}")))
}

fn text(value: &Value) -> String {
    value.to_string()
}
