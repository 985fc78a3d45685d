//! Keeps track of what each run of an application is waiting for.

use std::collections::BTreeMap;
use std::sync::Arc;

use domain::application::Trial;
use parking_lot::Mutex;
use scheduler_rules::waiting;

use super::watch::LogWatcher;

pub(super) enum WaitingFor {
    OtherRuns,
    Stores,
    /// The log tells.
    Application(Arc<LogWatcher>),
}

#[derive(Default)]
pub(super) struct Waits(Mutex<BTreeMap<Trial, WaitingFor>>);

impl Waits {
    pub(super) fn set(&self, trial: Trial, wait: WaitingFor) {
        self.0.lock().insert(trial, wait);
    }

    pub(super) fn end(&self, trial: Trial) {
        self.0.lock().remove(&trial);
    }

    /// Completes the words "waiting for", as in "A to come up (healthy); 3 more under way; 9 not begun".
    pub(super) fn in_words(&self) -> String {
        let waits = self.0.lock();
        let mut under_way = waits.iter().filter(|(_, wait)| !matches!(wait, WaitingFor::OtherRuns));
        let mut text = match under_way.next() {
            Some((trial, WaitingFor::Application(watch))) => {
                format!("{} ({})", watch.inspect(waiting::of), trial.name())
            }
            Some((trial, _)) => format!("{} ({})", waiting::STORES, trial.name()),
            None if waits.is_empty() => return "the results to be saved".to_owned(),
            None => return "other runs to make room".to_owned(),
        };

        let others = under_way.count();
        if others > 0 {
            text += &format!("; {others} more under way");
        }
        if waits.len() > others + 1 {
            text += &format!("; {} not begun", waits.len() - others - 1);
        }
        text
    }
}
