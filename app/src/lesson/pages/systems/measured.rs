//! Makes the grid of `/systems` from the recorded results, however many of them are current.

use std::collections::BTreeSet;

use locks::application::{Profile, Trial};
use schedulers::gallery::Results;
use schedulers::verdict::Verdict;

use crate::application::gallery::{Column, Finding, GalleryCell, GalleryGrid};
use crate::run::data::AppResult;

const REPLICAS: usize = 2;
/// The cell that is selected unless the address names one.
const FIRST_CELL: &str = "spring-shedlock/kill-in-job";

/// An application's name, title and subtitle.
type Scheduler = [&'static str; 3];

const WITHOUT_RETRY: [Scheduler; 6] = [
    ["spring-scheduled", "@Scheduled", "Spring Boot 4.2.0"],
    ["spring-shedlock", "ShedLock", "7.10.1 · Postgres"],
    ["spring-shedlock-mariadb", "ShedLock", "7.10.1 · MariaDB"],
    ["celery-redbeat", "Celery RedBeat", "2.4.2 · Redis"],
    ["apscheduler", "APScheduler", "3.11.4 · Postgres"],
    ["shell", "A key per tick", "Shell · Redis"],
];
const WITH_RETRY: [Scheduler; 5] = [
    ["quartz", "Quartz", "2.5.2 · Postgres"],
    ["db-scheduler", "db-scheduler", "16.7.1 · Postgres"],
    ["bullmq", "BullMQ", "6.9.0 · Redis"],
    ["pg-boss", "pg-boss", "12.40.0 · Postgres"],
    ["river", "River", "0.51.2 · Postgres"],
];

/// What happens on any day comes first in the grid.
const EVERYDAY: [Trial; 6] =
    [Trial::Healthy, Trial::LateTimer, Trial::Race, Trial::RollingRestart, Trial::SlowStart, Trial::LongJob];

/// An application of the gallery, with what is recorded of it.
pub struct Tested {
    pub name: String,
    pub profile: Profile,
    pub results: Results,
    /// The faults whose run is recorded.
    pub runs: BTreeSet<Trial>,
}

impl Tested {
    pub fn not_applicable(&self, trial: Trial) -> Option<Verdict> {
        Verdict::not_applicable(trial, &self.profile, REPLICAS)
    }

    fn cell(&self, trial: Trial) -> GalleryCell {
        let (finding, text) = match (self.not_applicable(trial), self.results.get(trial)) {
            (Some(verdict), _) => (Finding::NotApplicable, verdict.sentences.join(" ")),
            (None, None) => {
                let command = format!("aegis app gallery {}", self.name);
                (Finding::NotMeasured, format!("No result is recorded for this. `{command}` measures it."))
            }
            (None, Some(recorded)) => {
                let mut result = AppResult { remarks: Vec::new(), ..AppResult::of(&recorded.verdict) };
                let happened = std::mem::take(&mut result.sentences);
                if recorded.is_outdated() {
                    let caveat = "with earlier faults and rules, so today’s test may find something else";
                    (Finding::Outdated(result), format!("This was measured on {} {caveat}. {happened}", recorded.date))
                } else {
                    (Finding::Current(result), happened)
                }
            }
        };
        GalleryCell { finding, text, has_run: self.runs.contains(&trial) }
    }
}

pub(super) fn names() -> impl Iterator<Item = &'static str> {
    WITHOUT_RETRY.into_iter().chain(WITH_RETRY).map(|[name, ..]| name)
}

/// `selected` names a cell, as in `quartz/pause`.
pub fn grid(all: &[Tested], selected: Option<&str>) -> GalleryGrid {
    let others = Trial::ALL.into_iter().filter(|trial| !EVERYDAY.contains(trial));
    let faults: Vec<Trial> = EVERYDAY.into_iter().chain(others).collect();
    let column = |scheduler: Scheduler| {
        let [name, title, subtitle] = scheduler.map(str::to_owned);
        let tested = all.iter().find(|tested| tested.name == name)?;
        let cells = faults.iter().map(|trial| tested.cell(*trial)).collect();
        Some(Column { name, title, subtitle, retries: WITH_RETRY.contains(&scheduler), cells })
    };
    let columns = WITHOUT_RETRY.into_iter().chain(WITH_RETRY).filter_map(column).collect();
    let facts = [("Bank’s check", Some("None".to_owned())), ("Ticks", periods(all)), ("Last measured", last_date(all))];
    let facts = facts.into_iter().filter_map(|(name, value)| Some((name.to_owned(), value?))).collect();
    let grid = GalleryGrid { facts, faults, columns, selected: (0, 0) };
    let selected = selected.into_iter().chain([FIRST_CELL]).find_map(|name| grid.position(name));
    GalleryGrid { selected: selected.unwrap_or_default(), ..grid }
}

/// As in "Every 10 s (pg-boss: 60 s)".
fn periods(all: &[Tested]) -> Option<String> {
    let shortest = all.iter().map(|tested| tested.profile.period_s).min()?;
    let slower = all.iter().filter(|tested| tested.profile.period_s != shortest);
    let exceptions: String =
        slower.map(|tested| format!(" ({}: {} s)", tested.name, tested.profile.period_s)).collect();
    Some(format!("Every {shortest} s{exceptions}"))
}

fn last_date(all: &[Tested]) -> Option<String> {
    all.iter().flat_map(|tested| Trial::every().filter_map(|trial| Some(tested.results.get(trial)?.date))).max()
}

#[cfg(test)]
mod tests {
    use schedulers::verdict::RULES;
    use serde_json::{from_value, json};

    use super::*;

    #[test]
    fn a_cell_tells_current_outdated_and_missing_results_apart() {
        let under = |rules| json!({ "rules": rules, "date": "2027-01-02", "verdict": Verdict::default() });
        let faults = json!({ "healthy": under(RULES), "pause": under(RULES - 1) });
        let tested = Tested {
            name: "quartz".to_owned(),
            profile: from_value(json!({ "store": "postgres", "period_s": 10, "is_aligned": true, "recover_s": 5 }))
                .unwrap(),
            results: from_value(json!({ "date": "2026-12-28", "verdicts": { "cut": ["twice"] }, "faults": faults }))
                .unwrap(),
            runs: [Trial::Healthy].into(),
        };
        assert!(matches!(tested.cell(Trial::Healthy), GalleryCell { finding: Finding::Current(_), has_run: true, .. }));
        for trial in [Trial::Pause, Trial::Cut] {
            assert!(matches!(tested.cell(trial), GalleryCell { finding: Finding::Outdated(_), has_run: false, .. }));
        }
        assert_eq!(tested.cell(Trial::Race).finding, Finding::NotMeasured);
        assert_eq!(tested.cell(Trial::StoreEmptied).finding, Finding::NotApplicable);
        let grid = grid(&[tested], Some("quartz/cut"));
        assert_eq!(grid.faults[grid.selected.0], Trial::Cut);
        assert_eq!(grid.facts[2].1, "2027-01-02");
    }
}
