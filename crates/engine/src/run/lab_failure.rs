//! Logs that a part of the lab has failed although no fault was injected, which makes the run inconclusive. A crash is
//! noticed where its process is watched. This module looks for what ends no process: a full disk, a bank that cannot
//! use its database, and a sleep of the machine during a script.

use std::time::Duration;

use domain::event::{Blame, Event, Kind, Problem};
use tokio::time::timeout;

use super::environment::Environment;
use super::log::Recorder;
use crate::disk;
use crate::sleep::SLEPT_MESSAGE;

const DISK_CHECK_INTERVAL: Duration = Duration::from_millis(200);

pub(super) fn note(recorder: &Recorder, text: String) {
    recorder.note(Kind::Trouble { problem: Problem { whose: Blame::Lab, text } });
}

/// Why the lab has failed in a run, if it has.
pub fn find<'a>(events: impl IntoIterator<Item = &'a Event>) -> Option<&'a str> {
    events.into_iter().find_map(|event| event.kind.lab_failure())
}

/// Checks the run until it has ended, without keeping it alive.
pub(super) fn watch(env: &Environment) {
    let mut bank_failures = env.bank.failures();
    let find_environment = env.downgrade();
    tokio::spawn(async move {
        // The channel closes with the bank.
        while !matches!(timeout(DISK_CHECK_INTERVAL, bank_failures.changed()).await, Ok(Err(_))) {
            let Some(env) = find_environment() else { return };
            check(&env);
        }
    });
}

/// Fails the run if the machine has slept. A script has not planned for that time, whereas a learner can go on playing.
pub fn check_sleep(env: &Environment) {
    env.recorder.note_sleep();
    if env.state_watch.read(|run| run.has_slept && !run.has_lab_failed) {
        note(&env.recorder, SLEPT_MESSAGE.to_owned());
    }
}

pub(super) fn check(env: &Environment) {
    if !env.is_live() {
        check_sleep(env);
    }

    let (has_failed, has_disturbed_postgres) =
        env.state_watch.read(|run| (run.has_lab_failed, run.has_disturbed_postgres));
    if has_failed {
        return;
    }
    let bank_error = env.bank.failures().borrow().clone().filter(|_| !has_disturbed_postgres);
    let bank_failure = bank_error
        .map(|error| disk::with_low_space_hint(format!("{error}, although no fault was injected"), env.arena.folder()));
    if let Some(text) = disk::full_disk_message(env.arena.folder()).or(bank_failure) {
        note(&env.recorder, text);
    }
}
