//! Logs that a part of the lab has failed although no fault was injected, which makes the run inconclusive. A crash is
//! noticed where its process is watched. This module looks for what ends no process: a full disk, and a bank that cannot
//! use its database.

use std::time::Duration;

use domain::event::{Blame, Event, Kind, Problem};
use tokio::time::timeout;

use super::environment::Environment;
use super::log::Recorder;
use crate::disk;

/// How often a run looks at the disk.
const INTERVAL: Duration = Duration::from_millis(200);

pub(super) fn note(recorder: &Recorder, text: String) {
    recorder.note(Kind::Trouble { problem: Problem { whose: Blame::Lab, text } });
}

/// Why the lab has failed in a run, if it has.
pub fn find<'a>(events: impl IntoIterator<Item = &'a Event>) -> Option<&'a str> {
    events.into_iter().find_map(|event| event.kind.lab_failure())
}

/// Checks the run until it has ended, without keeping it alive.
pub(super) fn watch(env: &Environment) {
    let mut of_bank = env.bank.failures();
    let find_run = env.downgrade();
    tokio::spawn(async move {
        // The channel closes with the bank.
        while !matches!(timeout(INTERVAL, of_bank.changed()).await, Ok(Err(_))) {
            let Some(env) = find_run() else { return };
            check(&env);
        }
    });
}

pub(super) fn check(env: &Environment) {
    let (has_failed, has_disturbed_postgres) =
        env.state_watch.read(|run| (run.has_lab_failed, run.has_disturbed_postgres));
    if has_failed {
        return;
    }
    let of_bank = env.bank.failures().borrow().clone().filter(|_| !has_disturbed_postgres);
    let of_bank =
        of_bank.map(|error| disk::explained(format!("{error}, although no fault was injected"), env.arena.folder()));
    if let Some(text) = disk::full(env.arena.folder()).or(of_bank) {
        note(&env.recorder, text);
    }
}
