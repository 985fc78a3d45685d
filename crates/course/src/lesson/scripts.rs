//! Looks up the lesson's scenario files, which are called scripts. The lesson runs a script by opening a live session
//! with the file's set-up, and then executing the file's steps.
//!
//! A script name may override the strategy and the guard of the file: `pause-at-effect@redlock+unique-slot`. A name with
//! `@` but no `+` runs without a guard. A cut or a restart applies only to the stores that the strategy uses.

use domain::action::{Action, NodeAction};
use domain::catalog::Schedule;
use domain::guard::Guard;
use domain::ids::Endpoint;
use domain::incident::Incident;
use domain::setup::{Handler, StrategyName};
use domain::strategy::pg_claim;
use scenario::Scenario;

use super::STEPS;
use super::learner_test::LearnerTest;
use super::lease_choice::LeaseRun;
use super::record::SCHEDULE;

/// Every run of the lesson fires at this time, on a scripted clock.
pub const TICK: &str = "2027-01-15T02:00:00Z";
/// [`TICK`] in milliseconds since the Unix epoch.
pub const TICK_MS: i64 = 1_799_978_400_000;
pub const CRON: &str = "0 0 2 * * *";

/// Returns the lesson scenario with this name, or `None` if the file, strategy or guard does not exist.
pub fn find(name: &str) -> Option<Scenario> {
    let (base, overrides) = match name.split_once('@') {
        Some((base, overrides)) => (base, Some(overrides)),
        None => (name, None),
    };
    let text = match (file(base), LeaseRun::of_script(name)) {
        (Some(text), _) => text.to_owned(),
        (None, Some(run)) => run.file(),
        (None, None) => LearnerTest::of_script(name)?.file(),
    };
    let mut scenario = Scenario::parse(&text).ok()?;
    scenario.setup.start_time = Some(TICK.to_owned());
    // A file in which a second tick fires brings a schedule that fits.
    if scenario.setup.schedules.len() != 1 {
        scenario.setup.schedules = vec![Schedule::new(SCHEDULE, CRON)];
    }
    if let Some(overrides) = overrides {
        let (strategy, guard) = overrides.split_once('+').unwrap_or((overrides, "none"));
        scenario.setup.strategy = strategy.into();
        scenario.setup.guard = match guard {
            "none" => Vec::new(),
            guard => vec![guard.parse().ok()?],
        };
    }
    // A claim's check is a part of the strategy, so a file that leaves the check out means only the other locks.
    if scenario.setup.strategy == pg_claim::INFO.name.into() {
        scenario.setup.handler = Handler::Cooperative;
    }
    domain::strategy::find(&scenario.setup.strategy).ok()?;
    let stores = scenario.setup.info(&scenario.setup.strategy)?.uses;
    scenario.steps.retain(|step| match &step.action {
        Action::Postgres(_) => stores.contains(&Endpoint::Postgres),
        Action::Node(NodeAction::Kill(node) | NodeAction::Start(node)) => stores.contains(node),
        _ => true,
    });
    for step in &mut scenario.steps {
        if let Action::Cut(links) = &mut step.action {
            links.endpoint.retain(|store| stores.contains(store));
        }
    }
    Some(scenario)
}

/// The files that play an incident.
const INCIDENTS: [(&str, Incident); 7] = [
    ("both", Incident::WakeTogether),
    ("m1", Incident::WakeTogether),
    ("meet", Incident::WakeTogether),
    ("race-both", Incident::WakeTogether),
    ("m2", Incident::LateTimer),
    ("race-after", Incident::CrashAfterPaying),
    ("pause-at-effect", Incident::LongPause),
];

/// The files whose script hands out an unfinished tick again, as a retry would.
const RETRYING_FILES: [&str; 10] = [
    "lost-answer",
    "split-retry",
    "race-after",
    "pause-at-effect",
    "pause-at-enter",
    "pause-while-acquiring",
    "row-lock-cut",
    "five-kills",
    "stale-first",
    "stale-then-crash",
];

/// A run of the lesson that is also a cell of the matrix, and an incident in the lab.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct IncidentRun {
    pub step: u8,
    pub script: &'static str,
    pub incident: Incident,
    pub strategy: StrategyName,
    pub guard: Option<Guard>,
    pub retry: bool,
}

/// The runs of all scenes that play an incident.
pub fn incidents() -> Vec<IncidentRun> {
    let incident_run = |step: u8, line: &'static str| {
        let script = line.strip_prefix("+ ")?.split(' ').next()?;
        let &(_, incident) = INCIDENTS.iter().find(|(name, _)| *name == file_name(script))?;
        let setup = find(script)?.setup;
        Some(IncidentRun {
            step,
            script,
            incident,
            strategy: setup.strategy,
            guard: setup.guard.first().copied(),
            retry: retries(script),
        })
    };
    STEPS.iter().flat_map(|step| step.text.lines().filter_map(move |line| incident_run(step.number, line))).collect()
}

/// Whether the script retries the tick in this run.
pub fn retries(script: &str) -> bool {
    RETRYING_FILES.contains(&file_name(script))
}

fn file_name(script: &str) -> &str {
    script.split_once('@').map_or(script, |(file, _)| file)
}

/// The name and text of every scenario file. Two scenes that play the same file give it two names, because results are
/// stored by name.
pub fn files() -> impl Iterator<Item = &'static (&'static str, &'static str)> {
    STEPS.iter().flat_map(|step| step.scripts)
}

pub fn file(name: &str) -> Option<&'static str> {
    files().find(|(script, _)| *script == name).map(|(_, text)| *text)
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeSet;

    use domain::setup::Setup;
    use scenario::FileProblem;

    use super::*;

    #[test]
    fn every_script_is_valid_and_fits_a_live_session() {
        let mut names = BTreeSet::new();
        for (name, text) in files() {
            let scenario =
                Scenario::parse(text).unwrap_or_else(|found| panic!("{}", FileProblem::render_all(&found, name)));
            assert!(scenario.setup.replicas.len() <= Setup::MAX_LIVE_REPLICAS, "{name}");
            assert!(names.insert(name), "two scripts are called {name}");
        }
        assert_eq!(scenario::cron::timetable::parse_time(TICK).unwrap(), TICK_MS);
    }

    #[test]
    fn a_run_of_an_incident_has_the_title_of_that_incident() {
        let all = incidents();
        for (name, incident) in INCIDENTS {
            assert!(all.iter().any(|incident_run| file_name(incident_run.script) == name), "no scene plays {name}");
            assert_eq!(find(name).unwrap().title, incident.title());
        }
        assert!(RETRYING_FILES.iter().all(|name| file(name).is_some()));
    }

    #[test]
    fn a_script_name_can_override_strategy_and_guard() {
        let plain = find("both").unwrap();
        let other = find("both@pg-lease/no-owner-check+unique-slot").unwrap();
        assert_eq!(other.setup.strategy.to_string(), "pg-lease/no-owner-check");
        assert_eq!(other.setup.guard, [Guard::UniqueSlot]);
        assert_eq!((plain.steps, plain.setup.replicas), (other.steps, other.setup.replicas));
        assert!(find("both@no-such-lock").is_none() && find("no-such-file").is_none());
    }
}
