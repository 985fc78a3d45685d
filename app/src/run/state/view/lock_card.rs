//! The lock's panel: who holds it and for how long, according to the store.

use locks::event::{Param, WAITING};
use locks::ids::{Endpoint, Slot, Token};
use locks::machine::{LockState, TaskState};
use locks::strategy::LockAt;

use super::ring::{Ring, ring};
use crate::run::state::RunState;
use crate::run::state::lock::{HoldEnd, PreviousHold};
use crate::ui::words;

#[derive(Clone, Debug, PartialEq)]
pub struct LockCard {
    pub name: String,
    /// Names the store that reported the lock, such as `as postgres reports it`.
    pub source: String,
    pub ring: Ring,
    pub holder: Option<String>,
    /// The lock's current epoch (fencing token), or a dash if it has none.
    pub epoch: String,
    /// The holder's token, shortened, or a dash if there is none.
    pub token: String,
    /// The Redis nodes that store the holder's token. `None` unless the lock spans several nodes.
    pub nodes: Option<String>,
    /// The replicas that wait for the lock, or the slots that wait in the queue. `None` if the store tracks neither.
    pub waiting: Option<String>,
    /// The previous holder, and how it lost or released the lock.
    pub before: String,
    /// The lock's state in the store. `None` if the strategy uses no store.
    pub state: Option<LockState>,
    /// The arrows to highlight in the state diagram: the lock's transitions since the previous holder.
    pub path: Vec<Transition>,
}

/// A transition of the lock's state machine.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Transition {
    Grant,
    Expire,
    TakeOver,
    Release,
}

/// Compute the panel of a schedule's lock.
pub fn lock_card(stage: &RunState, schedule: &str, now_us: u64) -> LockCard {
    let name = stage.lock_of(schedule);
    let asked = stage.shows_the_lock();
    let lock = stage.locks.get(&name).filter(|_| asked);
    let default = crate::run::state::lock::Lock::default();
    let shown = lock.or_else(|| asked.then_some(&default));
    let dash = || "–".to_owned();
    let held = lock.is_some_and(|lock| lock.state == LockState::Held);
    let was_taken = lock.and_then(|lock| lock.before.as_ref()).is_some_and(|before| was_taken(stage, before));
    // An expired or released lock still names its last holder. Do not list that replica a second time as the previous
    // holder.
    let is_shown_as_holder =
        |before: &&PreviousHold| !held && before.owner.is_some() && lock.is_some_and(|lock| lock.owner == before.owner);
    let earlier = lock.and_then(|lock| lock.before.as_ref()).filter(|before| !is_shown_as_holder(before));
    let before = earlier.map_or_else(dash, |before| {
        let owner = before.owner.as_ref().map_or("unknown", |owner| owner.replica.as_str());
        let epoch = before.epoch.map(|epoch| format!(", epoch {epoch}")).unwrap_or_default();
        let end = match before.end {
            HoldEnd::Expired => "expired",
            HoldEnd::Released if !was_taken => "released",
            // The owner did not release the lock. Either the current holder overwrote it, another replica deleted it,
            // or the store lost its data.
            HoldEnd::Released if held => "overwritten",
            HoldEnd::Released => "taken away",
        };
        format!("{owner}{epoch}, {end}")
    });
    let nodes = nodes(stage, &name, lock.and_then(|lock| lock.token.as_ref()));
    let (ended_by, granted_by) = match lock.and_then(|lock| lock.before.as_ref()).map(|before| before.end) {
        Some(HoldEnd::Expired) => (Some(Transition::Expire), Transition::TakeOver),
        Some(HoldEnd::Released) if !was_taken => (Some(Transition::Release), Transition::Grant),
        _ => (None, Transition::Grant),
    };
    LockCard {
        source: match (asked, lock.and_then(|lock| lock.endpoint)) {
            (false, _) => stage.no_lock_note(),
            (true, None) => "never taken".to_owned(),
            (true, Some(endpoint)) => match &nodes {
                Some((_, all, having)) if !having.is_empty() => format!("by {} of {all} nodes", having.len()),
                Some((_, all, _)) => format!("as {all} nodes report it"),
                None => format!("as {endpoint} reports it"),
            },
        },
        ring: match stage.hides_the_lock() {
            true => Ring {
                note: "unknown".to_owned(),
                label: "The lab cannot read this lock".to_owned(),
                ..ring(None, now_us)
            },
            false => ring(shown, now_us),
        },
        waiting: waiting(stage, schedule),
        holder: lock.and_then(|lock| lock.owner.as_ref()).map(|owner| owner.replica.clone()),
        epoch: lock.and_then(|lock| lock.epoch).map_or_else(dash, |epoch| epoch.to_string()),
        token: lock.and_then(|lock| lock.token.as_ref()).map_or_else(dash, |token| words::token(&token.0)),
        before,
        nodes: nodes.map(|(quorum, all, having)| match (having.len(), usize::from(quorum)) {
            (0, _) => format!("none; {quorum} of {all} must grant"),
            (n, least) if n >= least => format!("{}: a quorum", having.join(" ")),
            _ => format!("{}: no quorum", having.join(" ")),
        }),
        state: shown.map(|lock| lock.state),
        path: ended_by.into_iter().chain(held.then_some(granted_by)).collect(),
        name,
    }
}

fn waiting(stage: &RunState, schedule: &str) -> Option<String> {
    const MAX_SHOWN: usize = 3;
    if !matches!(stage.strategy()?.lock_at, LockAt::Queue | LockAt::EtcdQueue | LockAt::ZooKeeperQueue) {
        return None;
    }
    let row = stage.tables.rows.get(WAITING).into_iter().flatten().find(|row| row.key == schedule);
    let entries = row.and_then(|row| row.cells.get(WAITING)?.as_array()).into_iter().flatten();
    let shown = |entry: &str| entry.parse().map_or_else(|_| entry.to_owned(), |slot: Slot| words::clock(slot.fire_ms));
    let all: Vec<String> = entries.filter_map(|entry| entry.as_str().map(shown)).collect();
    Some(match all.len() {
        0 => "–".to_owned(),
        1..=MAX_SHOWN => all.join(", "),
        count => format!("{} and {} more", all[..MAX_SHOWN].join(", "), count - MAX_SHOWN),
    })
}

/// Whether the previous holder lost the lock instead of releasing it. Returns `false` once that replica has started
/// another attempt, because only its latest attempt is tracked.
fn was_taken(stage: &RunState, before: &PreviousHold) -> bool {
    let Some(owner) = before.owner.as_ref().filter(|_| before.end == HoldEnd::Released) else { return false };
    let attempts = stage.replicas.get(&owner.replica).into_iter().flat_map(|replica| replica.attempts.values());
    attempts.filter(|attempt| attempt.id == *owner).any(|attempt| match attempt.left_us() {
        Some(left_us) => left_us > before.at_us,
        None => attempt.finished.is_none() && !attempt.path.contains(&TaskState::Releasing),
    })
}

/// Return the quorum size, the node count and the nodes that store `token`. `None` unless the lock spans several Redis
/// nodes.
fn nodes(stage: &RunState, lock: &str, token: Option<&Token>) -> Option<(u8, u8, Vec<String>)> {
    let LockAt::Keys { nodes: all @ 2.., quorum } = stage.strategy()?.lock_at else { return None };
    let Some(token) = token else { return Some((quorum, all, Vec::new())) };
    let key = stage
        .setup
        .profile(&stage.setup.strategy)
        .and_then(|own| own.key_of(lock))
        .unwrap_or_else(|| format!("{}{lock}", Param::KEY));
    let has = |node: &u8| {
        let keys = stage.tables.keys.get(&Endpoint::Redis(*node));
        keys.is_some_and(|keys| keys.iter().any(|(name, read)| name.ends_with(&key) && read.value == token.0))
    };
    Some((quorum, all, (1..=all).filter(has).map(|node| node.to_string()).collect()))
}
