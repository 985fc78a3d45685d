//! Compares the run's configured schedules (the catalog) with the timers that each replica has set.

use domain::event::Schedule;

use crate::run::state::RunProjection;
use crate::run::state::replica::ProcessStatus;

/// A replica's local copy of one cron schedule. It may be outdated.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct TimerBinding {
    pub replica: String,
    pub text: String,
    pub is_outdated: bool,
}

/// The names of the catalog's schedules, followed by deleted schedules for which a replica still has a timer.
pub fn names(run: &RunProjection) -> Vec<String> {
    let living_replicas = run.replicas.values().filter(|replica| replica.process != ProcessStatus::Dead);
    let mut names = Vec::new();
    for schedule in run.catalog.iter().chain(living_replicas.flat_map(|replica| replica.catalog.iter().flatten())) {
        if !names.contains(&schedule.name) {
            names.push(schedule.name.clone());
        }
    }
    names
}

pub fn find<'a>(catalog: &'a [Schedule], name: &str) -> Option<&'a Schedule> {
    catalog.iter().find(|schedule| schedule.name == name)
}

/// Compares each replica's timer for the schedule `name` with the catalog.
pub fn bindings(run: &RunProjection, name: &str) -> Vec<TimerBinding> {
    let current = find(&run.catalog, name);
    let bindings = run.replicas.iter().map(|(replica, state)| {
        let (text, is_outdated) = match state.catalog.as_deref().map(|catalog| find(catalog, name)) {
            _ if state.process == ProcessStatus::Dead => ("down".to_owned(), false),
            None => ("not reported".to_owned(), false),
            Some(replica_schedule) if replica_schedule == current => ("up to date".to_owned(), false),
            Some(None) => ("not loaded yet".to_owned(), true),
            Some(Some(old)) if current.is_some_and(|new| new.has_same_timer(old)) => ("old settings".to_owned(), true),
            Some(Some(old)) if old.paused => ("still paused".to_owned(), true),
            Some(Some(old)) => (format!("still {} {}", old.cron_in_words(), old.time_zone), true),
        };
        TimerBinding { replica: replica.clone(), text, is_outdated }
    });
    bindings.collect()
}
