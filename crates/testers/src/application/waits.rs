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

    /// Completes the words "waiting for", as in "A to come up (healthy); other runs to make room (race, cut)".
    pub(super) fn in_words(&self) -> String {
        let mut groups: BTreeMap<String, Vec<&str>> = BTreeMap::new();
        for (trial, wait) in self.0.lock().iter() {
            let what = match wait {
                WaitingFor::OtherRuns => "other runs to make room".to_owned(),
                WaitingFor::Stores => waiting::STORES.to_owned(),
                WaitingFor::Application(watch) => watch.inspect(waiting::of),
            };
            groups.entry(what).or_default().push(trial.name());
        }
        if groups.is_empty() {
            return "the results to be saved".to_owned();
        }
        Vec::from_iter(groups.iter().map(|(what, names)| format!("{what} ({})", names.join(", ")))).join("; ")
    }
}
