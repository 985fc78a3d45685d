//! Records the keys of a Redis node: subscribes to keyspace notifications and reads each changed key with its time to
//! live.

use std::collections::BTreeSet;
use std::sync::Arc;
use std::time::Duration;

use domain::event::{Kind, Source};
use domain::ids::Endpoint;
use redis::aio::MultiplexedConnection;
use tokio::sync::mpsc;
use tokio::time::sleep;
use tokio_stream::StreamExt;

use crate::arena::Arena;
use crate::clock;
use crate::error::LabError;
use crate::run::lab_failure;
use crate::run::log::Recorder;

/// The reply of `PTTL` for a key that does not exist.
pub(super) const NO_SUCH_KEY: i64 = -2;
/// The maximum number of characters of a Redis value that the event log records.
pub(super) const LOGGED_CHARS: usize = 1000;
/// The index of the last byte to read from a value, which is enough for `LOGGED_CHARS` characters. Reading a huge value
/// in full could fill the node's memory and make it refuse locks.
const LAST_BYTE: isize = 4 * LOGGED_CHARS as isize;
/// The pause before a lost connection is opened again.
const RETRY_DELAY: Duration = Duration::from_millis(20);

/// Observes one Redis node until the task is aborted, and reconnects after an outage. Calls `on_change` with each
/// changed key and its keyspace event. Drops `subscription_guard` once the first subscription is active.
pub(super) async fn observe(
    arena: Arc<Arena>,
    node: u8,
    recorder: Recorder,
    on_change: impl Fn(&str, &str),
    subscription_guard: mpsc::Sender<()>,
) {
    let mut subscription_guard = Some(subscription_guard);
    let mut existing_keys = BTreeSet::new();
    let mut is_loss_reported = false;
    loop {
        if let Err(error) =
            observe_until_disconnected(&arena, node, &recorder, &on_change, &mut subscription_guard, &mut existing_keys)
                .await
        {
            tracing::debug!(node, %error, "cannot watch the keys of a Redis node; retrying");
            // No fault can stop a shared store, and nobody watches its process.
            let is_down = matches!(&error, LabError::Redis(error) if error.is_io_error() && !error.is_timeout());
            if is_down && arena.store(Endpoint::Postgres).is_none() && !std::mem::replace(&mut is_loss_reported, true) {
                lab_failure::note(&recorder, format!("the shared {} was lost: {error}", Endpoint::Redis(node)));
            }
        }
        sleep(RETRY_DELAY).await;
    }
}

/// Observes a node until the connection is lost. First reads all known keys again: a restarted node has lost its memory
/// and sends no notifications about that.
async fn observe_until_disconnected(
    arena: &Arena,
    node: u8,
    recorder: &Recorder,
    on_change: &impl Fn(&str, &str),
    subscription_guard: &mut Option<mpsc::Sender<()>>,
    existing_keys: &mut BTreeSet<String>,
) -> Result<(), LabError> {
    let mut subscription = arena.redis_client(node)?.get_async_pubsub().await?;
    subscription.psubscribe(format!("__keyspace@*__:{}", arena.key_pattern())).await?;
    let mut connection = arena.connect_redis(node).await?;
    subscription_guard.take();
    for key in std::mem::take(existing_keys) {
        read(&mut connection, node, &key, recorder, existing_keys).await?;
        // Pass an empty event name, because it is unknown what happened to the key.
        on_change(&key, "");
    }
    let mut messages = subscription.on_message();
    while let Some(message) = messages.next().await {
        if let Some((_, key)) = message.get_channel_name().split_once(':') {
            let event: String = message.get_payload().unwrap_or_default();
            // A learner's script can change its key without end, so its run logs the key after each step instead.
            if arena.sandbox().is_none() {
                read(&mut connection, node, key, recorder, existing_keys).await?;
            }
            on_change(key, &event);
        }
    }
    Ok(())
}

/// Reads a key from Redis and logs its value and TTL. Updates `existing_keys`.
pub(in crate::run) async fn read(
    connection: &mut MultiplexedConnection,
    node: u8,
    key: &str,
    recorder: &Recorder,
    existing_keys: &mut BTreeSet<String>,
) -> Result<(), LabError> {
    let before_us = clock::now_us();
    let read = redis::pipe()
        .exists(key)
        .getrange(key, 0, LAST_BYTE)
        .pttl(key)
        .query_async::<(bool, Vec<u8>, i64)>(connection)
        .await;
    let after_us = clock::now_us();
    match read {
        Ok((exists, bytes, pttl_ms)) => {
            // The key may have expired between `EXISTS` and `PTTL`.
            let value = (exists && pttl_ms != NO_SUCH_KEY)
                .then(|| crate::text::shortened(&String::from_utf8_lossy(&bytes), LOGGED_CHARS));
            match value {
                Some(_) => existing_keys.insert(key.to_owned()),
                None => existing_keys.remove(key),
            };
            let kind = Kind::Key { key: key.to_owned(), value, pttl_ms };
            recorder.record(before_us, Some(after_us), Source::Store(Endpoint::Redis(node)), kind);
            Ok(())
        }
        // Ignore a list or a hash, because it has no single value.
        Err(error) if error.code() == Some("WRONGTYPE") => Ok(()),
        Err(error) => Err(error.into()),
    }
}
