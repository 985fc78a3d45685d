//! Detects stored results that are outdated, because the cell's script has changed since they were measured.

use std::collections::BTreeMap;
use std::sync::{Arc, LazyLock};

use engine::own::OwnLock;
use parking_lot::Mutex;
use testers::matrix::cell::Cell;
use testers::matrix::faults;

use crate::control::matrix::CellKey;

/// Cached hashes of the current scripts, because parsing a script is slow.
static SCRIPT_HASHES: LazyLock<Mutex<BTreeMap<CellKey, Option<String>>>> = LazyLock::new(Mutex::default);

/// `None` if the key is that of a raced run.
fn cell_of(key: &CellKey) -> Option<Cell> {
    Some(Cell::new(faults::find(&key.script)?, key.strategy.as_str().into(), key.guard).with_retry(key.retry))
}

fn script_hash(cell: &Cell) -> Option<String> {
    Some(cell.trial().ok()??.hash())
}

/// Whether `hash` matches the current script of the matrix cell. Always true for a raced run, whose script cannot
/// change.
pub fn is_current(key: &CellKey, hash: Option<&str>) -> bool {
    cell_of(key).is_none() || (hash.is_some() && current_hash(key).as_deref() == hash)
}

/// The hash of the cell's current script.
pub fn current_hash(key: &CellKey) -> Option<String> {
    let cell = cell_of(key)?;
    SCRIPT_HASHES.lock().entry(key.clone()).or_insert_with(|| script_hash(&cell)).clone()
}

/// Whether `hash` matches the current script of a user-supplied lock's matrix cell. Unlike [`is_current`], this is not
/// cached, because the lock's author can edit the lock at any time.
pub fn is_current_for_own_lock(key: &CellKey, lock: Arc<OwnLock>, hash: Option<&str>) -> bool {
    cell_of(key).is_none_or(|cell| hash.is_some() && script_hash(&Cell { own: Some(lock), ..cell }).as_deref() == hash)
}

#[cfg(test)]
mod tests {
    use domain::guard::Guard;

    use super::*;

    #[test]
    fn changed_script_makes_a_result_outdated() {
        let key =
            CellKey { script: "long-pause".to_owned(), strategy: "pg-lease".to_owned(), guard: None, retry: true };
        let today = script_hash(&cell_of(&key).unwrap());
        assert!(is_current(&key, today.as_deref()));
        assert!(!is_current(&key, Some(&"0".repeat(64))));
        assert!(!is_current(&key, None), "an unknown script is outdated");
        assert!(!is_current(&CellKey { guard: Some(Guard::MaxSeen), ..key.clone() }, today.as_deref()));
        assert!(!is_current(&CellKey { retry: false, ..key.clone() }, today.as_deref()));
        assert!(is_current(&CellKey { script: "c51e".repeat(8), ..key }, None), "a raced run is always current");
    }
}
