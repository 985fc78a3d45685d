//! `redis-queue`: a reliable queue on one Redis node. A deduplication key ensures that each slot is queued only once. A
//! worker (an attempt) moves a slot to its own list, and keeps renewing a heartbeat key. If the heartbeat expires,
//! another worker moves the slot back to the queue.

use super::recipe::transitions;
use super::{Anchor, EpochSource, LockAt, LockScope, StrategyInfo, Variant, epochs};
use crate::ids::{CommandName, Endpoint};

pub const LATEST_ONLY: &str = "latest-only";
pub const BRPOP: &str = "brpop";
pub const REAPS_LIVE: &str = "reaps-live";
pub const UNLOCKS_AT_END: &str = "unlocks-at-end";
pub const KEEPS_CONNECTION: &str = "keeps-connection";

/// Builds the name of a Redis key for the job `schedule`. The braces are a hash tag, which keeps all keys of a job on
/// one Redis Cluster node.
pub fn key(schedule: &str, part: &str) -> String {
    format!("{{{schedule}}}:{part}")
}

/// Adds a slot to the queue (`KEYS[2]`), unless the slot's deduplication key (`KEYS[1]`) shows that it was queued
/// before. The key lasts a day: if it ended with a lease, a retry would queue the slot again.
pub const ENSURE: &str = "\
if redis.call('SET', KEYS[1], 1, 'NX', 'EX', 86400) then
  return redis.call('LPUSH', KEYS[2], ARGV[1])
end
return 0";
/// Adds a worker to the set of workers (`KEYS[1]`), and creates its heartbeat key (`KEYS[2]`).
pub const BEGIN: &str = "\
local now = redis.call('TIME')[1]
redis.call('ZADD', KEYS[1], now, ARGV[1])
return redis.call('SET', KEYS[2], ARGV[1], 'PX', ARGV[2])";

/// Builds a script that moves the slots of dead workers back to the queue. `KEYS` are the set of workers, the queue,
/// the prefix of heartbeat keys, and the prefix of the workers' lists. A dead worker stays registered for ten minutes,
/// because a delayed `acquire` may still put a slot into its list.
macro_rules! reap {
    ($is_dead:literal) => {
        concat!(
            "local moved, now = 0, redis.call('TIME')[1]\n",
            "for _, worker in ipairs(redis.call('ZRANGE', KEYS[1], 0, -1)) do\n",
            "  local age = now - redis.call('ZSCORE', KEYS[1], worker)\n",
            "  if ",
            $is_dead,
            " then\n",
            "    if redis.call('LMOVE', KEYS[4] .. worker, KEYS[2], 'RIGHT', 'RIGHT') then moved = moved + 1 end\n",
            "    if age > 600 then redis.call('ZREM', KEYS[1], worker) end\n",
            "  end\n",
            "end\n",
            "return moved"
        )
    };
}
pub const REAP: &str = reap!("redis.call('EXISTS', KEYS[3] .. worker) == 0");
pub const ACQUIRE: &str = "LMOVE $1 $2 RIGHT LEFT";
pub const ACQUIRE_WAITING: &str = "BLMOVE $1 $2 RIGHT LEFT $3";
pub const RENEW: &str = "SET $1 $2 XX PX $3";
/// Finishes a slot: removes the worker from the set of workers (`KEYS[1]`), and deletes its heartbeat (`KEYS[2]`) and
/// its list (`KEYS[3]`). Returns 0 if another worker has requeued the slot in the meantime.
pub const COMPLETE: &str = "\
local done = redis.call('DEL', KEYS[3])
redis.call('DEL', KEYS[2])
redis.call('ZREM', KEYS[1], ARGV[1])
return done";
/// Like [`COMPLETE`], but moves the slot back to the queue (`KEYS[4]`).
pub const RELEASE: &str = "\
local slot = redis.call('LMOVE', KEYS[3], KEYS[4], 'RIGHT', 'RIGHT')
redis.call('DEL', KEYS[2])
redis.call('ZREM', KEYS[1], ARGV[1])
return slot";

pub const ENSURE_LATEST: &str = "\
if redis.call('SET', KEYS[1], 1, 'NX', 'EX', 86400) then
  redis.call('DEL', KEYS[2])
  return redis.call('LPUSH', KEYS[2], ARGV[1])
end
return 0";
pub const POP: &str = "RPOP $1";
pub const REAP_BY_AGE: &str = reap!("age > 1");
/// Like [`COMPLETE`], but also deletes the slot's deduplication key (`KEYS[4]`), so the slot can be queued again.
pub const COMPLETE_AND_UNLOCK: &str = "\
local done = redis.call('DEL', KEYS[3])
redis.call('DEL', KEYS[2], KEYS[4])
redis.call('ZREM', KEYS[1], ARGV[1])
return done";

pub const INFO: StrategyInfo = StrategyInfo {
    name: "redis-queue",
    text: "A queue in Redis: each tick is queued once, and one worker moves it to a list of its own. If the worker's \
           heartbeat expires, the tick goes back to the queue.",
    variants: &[
        Variant {
            name: LATEST_ONLY,
            text: "A new tick replaces all ticks still waiting in the queue, like a concurrency group in GitHub \
                   Actions.",
            broken: false,
            commands: &[(CommandName::Ensure, ENSURE_LATEST)],
        },
        Variant::broken(
            BRPOP,
            "The worker pops the tick instead of moving it to the worker's own list. If the worker dies, the \
             tick is lost, and the remaining deduplication key prevents the tick from being queued again.",
        )
        .with_commands(&[(CommandName::Acquire, POP)]),
        Variant::broken(
            REAPS_LIVE,
            "A worker counts as dead after two seconds, even if it still sends heartbeats: long jobs run twice.",
        )
        .with_commands(&[(CommandName::Reap, REAP_BY_AGE)]),
        Variant::broken(
            UNLOCKS_AT_END,
            "The deduplication key is deleted when the tick is done: a replica whose timer fires late queues the \
             tick again.",
        )
        .with_commands(&[(CommandName::Complete, COMPLETE_AND_UNLOCK)]),
        Variant::broken(
            KEEPS_CONNECTION,
            "A worker times out, but leaves its blocking BLMOVE running in Redis: the next tick goes to that \
             worker, which no longer reads the reply.",
        )
        .with_commands(&[(CommandName::Acquire, ACQUIRE_WAITING)]),
    ],
    scope: LockScope::Slot,
    has_lease: true,
    epochs: EpochSource::Minted,
    lock_at: LockAt::Queue,
    uses: &[Endpoint::Redis(1)],
    transitions: transitions!(
        lease,
        "a slot was handed out",
        "the queue is empty",
        ("acquiring", "no answer: let the heartbeat expire", "idle")
    ),
    commands: &[
        (CommandName::Ensure, ENSURE),
        (CommandName::Begin, BEGIN),
        (CommandName::Reap, REAP),
        (CommandName::Acquire, ACQUIRE),
        (CommandName::Renew, RENEW),
        (CommandName::Complete, COMPLETE),
        (CommandName::Release, RELEASE),
        (CommandName::Rollback, RELEASE),
        (CommandName::Mint, epochs::MINT),
        (CommandName::Publish, epochs::PUBLISH),
    ],
    short_commands: &[],
    listings: &[(
        None,
        &[
            (Anchor::Acquire, "var job = queue.moveToMine();"),
            (Anchor::Skip, "if (job == null) return;"),
            (Anchor::Work, "var total = sumInvoices();"),
            (Anchor::Check, "if (worker.isAlive())"),
            (Anchor::Pay, "  bank.pay(total);"),
            (Anchor::Release, "queue.acknowledge(job);"),
        ],
    )],
};
