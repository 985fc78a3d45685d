//! Remembers the scripts that have passed their test cases, so that `your-lock` need not run those again. A failure is
//! not remembered: its test cases end at the first that fails, and each submission stores a run of its own for that.

use course::homework::Exercise;
use hashlink::LruCache;
use parking_lot::Mutex;

/// A script has at most 4 KiB.
const MAX_SCRIPTS: usize = 1000;

/// The number of test cases, by the exercise's slug and the script.
pub(super) struct PassedScripts(Mutex<LruCache<(&'static str, String), u32>>);

impl Default for PassedScripts {
    fn default() -> PassedScripts {
        PassedScripts(Mutex::new(LruCache::new(MAX_SCRIPTS)))
    }
}

impl PassedScripts {
    pub fn add(&self, exercise: &Exercise, script: &str, case_count: u32) {
        self.0.lock().insert((exercise.slug, script.to_owned()), case_count);
    }

    /// Returns how many test cases the script has passed, or `None` if no pass is remembered.
    pub fn passed_case_count(&self, exercise: &Exercise, script: &str) -> Option<u32> {
        self.0.lock().get(&(exercise.slug, script.to_owned())).copied()
    }
}
