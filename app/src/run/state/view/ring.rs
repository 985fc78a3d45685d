//! The countdown ring that shows a lock's remaining time to live. The ring is dashed for an expired lock, and empty for
//! a free one.

use locks::ids::Endpoint;
use locks::machine::LockState;

use crate::run::state::lock::Lock;
use crate::ui::hue;

#[derive(Clone, Debug, PartialEq)]
pub struct Ring {
    /// The part of the lease that is left, from 0 to 1.
    pub part: f64,
    /// The letter that selects the colour of the ring's arc, from [`hue`].
    pub hue: char,
    /// The large text inside the ring.
    pub value: String,
    /// The small text below the value.
    pub note: String,
    /// The label for screen readers.
    pub label: String,
}

/// Compute the countdown ring. `lock` is `None` if the strategy uses no store.
pub fn ring(lock: Option<&Lock>, now_us: u64) -> Ring {
    let grey = |part, value: &str, note: &str, label: &str| Ring {
        part,
        hue: 'n',
        value: value.to_owned(),
        note: note.to_owned(),
        label: label.to_owned(),
    };
    let Some(lock) = lock else { return grey(0.0, "–", "no lock", "No lock is used") };
    match (lock.state, lock.expires_us) {
        (LockState::Held, Some(expires)) => {
            let left = expires.saturating_sub(now_us) as f64 / 1e6;
            let whole = lock.lease_ms.unwrap_or(0).max(1) as f64 / 1e3;
            Ring {
                part: (left / whole).min(1.0),
                hue: lock.owner.as_ref().map_or('n', |owner| hue(&owner.replica)),
                value: format!("{left:.2}"),
                note: format!("of {whole:.2} s"),
                label: format!("Time to live {left:.1} of {whole:.1} seconds"),
            }
        }
        (LockState::Held, None) if lock.endpoint == Some(Endpoint::ZooKeeper) => {
            grey(1.0, "held", "by a session", "Held until its session ends")
        }
        (LockState::Held, None) => grey(1.0, "∞", "no expiry", "Held without expiry"),
        (LockState::Expired, _) => grey(0.0, "0", "expired", "The TTL has expired"),
        (LockState::Free, _) => grey(0.0, "–", "free", "Free"),
    }
}
