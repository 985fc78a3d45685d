//! Detects stored results that are outdated, because the cell's script has changed since they were measured.

use std::collections::BTreeMap;
use std::sync::{Arc, LazyLock, Mutex, PoisonError};

use engine::matrix::cell::Cell;
use engine::matrix::faults;
use engine::own::OwnLock;
use locks::guard::Guard;

type Key = (&'static str, String, Option<Guard>);

/// Cached hashes of the current scripts, because parsing a script is slow.
static HASHES: LazyLock<Mutex<BTreeMap<Key, Option<String>>>> = LazyLock::new(Mutex::default);

/// Whether `hash` matches the current script of the matrix cell. Always true if `script` is the id of a stored run,
/// because such a script cannot change.
pub fn is_current(script: &str, strategy: &str, guard: &str, hash: Option<&str>) -> bool {
    let Some(fault) = faults::find(script) else { return true };
    let key = (fault.name, strategy.to_owned(), guard.parse().ok());
    // A poisoned mutex is safe to use here, because a panic cannot leave an entry half written.
    let mut hashes = HASHES.lock().unwrap_or_else(PoisonError::into_inner);
    let today = hashes.entry(key).or_insert_with_key(|(_, strategy, guard)| {
        let cell = Cell::new(fault, strategy.as_str().into(), *guard);
        cell.trial().ok().flatten().map(|trial| trial.hash())
    });
    today.is_some() && today.as_deref() == hash
}

/// Whether `hash` matches the current script of a user-supplied lock's matrix cell. Unlike [`is_current`], this is not
/// cached, because the lock's author can edit the lock at any time.
pub fn is_current_for_own_lock(script: &str, lock: Arc<OwnLock>, guard: &str, hash: Option<&str>) -> bool {
    let Some(fault) = faults::find(script) else { return true };
    let cell = Cell::new(fault, lock.strategy(), guard.parse().ok());
    Cell { own: Some(lock), ..cell }.trial().ok().flatten().is_some_and(|trial| Some(trial.hash().as_str()) == hash)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn changed_script_makes_a_result_outdated() {
        let fault = faults::find("two-at-once").unwrap();
        let cell = Cell::new(fault, "pg-lease".into(), None);
        let today = cell.trial().unwrap().unwrap().hash();
        assert!(is_current("two-at-once", "pg-lease", "none", Some(&today)));
        assert!(!is_current("two-at-once", "pg-lease", "none", Some(&"0".repeat(64))));
        assert!(!is_current("two-at-once", "pg-lease", "none", None), "an unknown script is outdated");
        assert!(!is_current("two-at-once", "pg-lease", "max-seen", Some(&today)), "the guard is part of the script");
        assert!(is_current(&"c51e".repeat(8), "pg-lease", "none", None), "races of stored runs are always current");
    }
}
