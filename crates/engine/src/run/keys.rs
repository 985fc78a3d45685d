//! Changes all of a run's keys on one Redis node: moves their expiry times or deletes them. Each change is written to
//! the event log as a command.

use std::time::Duration;

use domain::ids::Endpoint;
use redis::aio::MultiplexedConnection;
use tokio::time::{sleep, timeout};

use super::environment::Environment;
use super::error::ActionError;
use super::outsider;

/// The TTL that is set to make a key expire immediately.
const EXPIRE_NOW_MS: i64 = 1;
/// How long Redis may take to remove an expired key.
const REMOVAL_TIMEOUT: Duration = Duration::from_secs(2);

/// A Lua script that atomically shortens a key's TTL and returns the new TTL. Keys without a TTL are ignored. The new
/// TTL is at least 1 ms, so that Redis reports the key as expired rather than deleted.
const SHORTEN_TTL_SCRIPT: &str = "\
local left = redis.call('PTTL', KEYS[1])
if left < 0 then return false end
left = math.max(left - ARGV[1], 1)
redis.call('PEXPIRE', KEYS[1], left)
return left";

/// Shortens the time to live of all keys by `ms`. A negative value extends it.
pub async fn shift_expiries(env: &Environment, node: Endpoint, ms: i64) -> Result<(), ActionError> {
    let mut connection = outsider::connect(env, node).await?;
    for key in scan_run_keys(env, &mut connection).await? {
        let ttl_ms: i64 = redis::cmd("PTTL").arg(&key).query_async(&mut connection).await.map_err(ActionError::lab)?;
        if (0..=ms.saturating_add(EXPIRE_NOW_MS)).contains(&ttl_ms) {
            env.observer.announce_expiry(node, &key);
        }

        let new_ttl_ms: Option<i64> = redis::cmd("EVAL")
            .arg(SHORTEN_TTL_SCRIPT)
            .arg(1)
            .arg(&key)
            .arg(ms)
            .query_async(&mut connection)
            .await
            .map_err(ActionError::lab)?;
        if let Some(new_ttl_ms) = new_ttl_ms {
            outsider::note(env, node, format!("PEXPIRE {key} {new_ttl_ms}"), "1");
            if new_ttl_ms == EXPIRE_NOW_MS {
                wait_until_removed(&mut connection, &key).await?;
            }
        }
    }
    Ok(())
}

/// Waits until an expired key is gone, so that later steps do not find it.
async fn wait_until_removed(connection: &mut MultiplexedConnection, key: &str) -> Result<(), ActionError> {
    let gone = async {
        while redis::cmd("EXISTS").arg(key).query_async::<i64>(connection).await? > 0 {
            sleep(Duration::from_millis(EXPIRE_NOW_MS.unsigned_abs())).await;
        }
        Ok::<(), redis::RedisError>(())
    };
    match timeout(REMOVAL_TIMEOUT, gone).await {
        Ok(gone) => gone.map_err(ActionError::lab),
        Err(_) => Err(ActionError::Inconclusive(format!(
            "Redis did not remove the expired key {key} within {REMOVAL_TIMEOUT:?}"
        ))),
    }
}

/// Deletes this run's keys from a Redis node. Flushes the node, unless other runs share it.
pub async fn delete_all(env: &Environment, node: Endpoint) -> Result<(), ActionError> {
    let mut connection = outsider::connect(env, node).await?;
    if !env.arena.is_shared() {
        redis::cmd("FLUSHALL").query_async::<()>(&mut connection).await.map_err(ActionError::lab)?;
        outsider::note(env, node, "FLUSHALL", "OK");
        return Ok(());
    }
    let keys = scan_run_keys(env, &mut connection).await?;
    if !keys.is_empty() {
        let text = format!("DEL {}", keys.join(" "));
        let deleted: i64 = redis::cmd("DEL").arg(keys).query_async(&mut connection).await.map_err(ActionError::lab)?;
        outsider::note(env, node, text, deleted.to_string());
    }
    Ok(())
}

async fn scan_run_keys(env: &Environment, connection: &mut MultiplexedConnection) -> Result<Vec<String>, ActionError> {
    let (mut keys, mut cursor) = (Vec::new(), 0_u64);
    loop {
        let mut scan = redis::cmd("SCAN");
        scan.arg(cursor).arg("MATCH").arg(env.arena.key_pattern()).arg("COUNT").arg(1000);
        let (next, mut found): (u64, Vec<String>) = scan.query_async(connection).await.map_err(ActionError::lab)?;
        keys.append(&mut found);
        if next == 0 {
            keys.sort();
            keys.dedup();
            return Ok(keys);
        }
        cursor = next;
    }
}
