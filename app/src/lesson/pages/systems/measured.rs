//! Makes the grid of `/systems` from the recorded results, however many of them are current.
//!
//! A *strike* is one injection of a fault, and the *struck* tick is the tick that it hits.

use std::collections::BTreeSet;

use domain::application::{Profile, ReportSection, Strike, Trial};
use domain::outcome::{TickNote, TickOutcome};
use scheduler_rules::gallery::GalleryResults;
use scheduler_rules::verdict::{AppVerdict, FindingKind};

use crate::application::gallery::{GalleryCell, GalleryColumn, GalleryGrid, GalleryResult};
use crate::run::data::AppResult;
use crate::ui::outcome::Chip;

const REPLICA_COUNT: usize = 2;
const DEFAULT_CELL: &str = "spring-shedlock/kill-in-job";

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

/// An application of the gallery, with what is recorded of it.
pub struct RecordedApp {
    pub name: String,
    pub profile: Profile,
    pub results: GalleryResults,
    /// The faults whose run is recorded.
    pub runs: BTreeSet<Trial>,
}

impl RecordedApp {
    pub fn not_applicable(&self, trial: Trial) -> Option<AppVerdict> {
        AppVerdict::not_applicable(trial, &self.profile, REPLICA_COUNT)
    }

    /// Whether any result is outdated.
    pub fn is_outdated(&self) -> bool {
        self.results.faults.iter().any(|(trial, recorded)| recorded.is_outdated(*trial, &self.profile))
    }

    fn cell(&self, trial: Trial) -> GalleryCell {
        let mut caveat = None;
        let (finding, text) = match (self.not_applicable(trial), self.results.get(trial)) {
            (Some(verdict), _) => (GalleryResult::NotApplicable, verdict.sentences.join(" ")),
            (None, None) => {
                let command = format!("aegis app gallery {}", self.name);
                (GalleryResult::NotMeasured, format!("No result is recorded for this. `{command}` measures it."))
            }
            (None, Some(recorded)) => {
                let mut result = AppResult {
                    remarks: Vec::new(),
                    chip: chip(&recorded.verdict),
                    ..AppResult::of(&recorded.verdict)
                };
                let sentences = std::mem::take(&mut result.sentences);
                caveat = difference_from_lesson(&recorded.verdict);
                if recorded.is_outdated(trial, &self.profile) {
                    let age = "with an earlier version of the test, so today’s result may differ";
                    caveat =
                        Some(format!("This was measured on {} {age}. {}", recorded.date, caveat.unwrap_or_default()));
                    (GalleryResult::Outdated(result), sentences)
                } else {
                    (GalleryResult::Current(result), sentences)
                }
            }
        };
        let note = self.results.get(trial).and_then(|recorded| main_note(&recorded.verdict));
        let is_lasting =
            self.results.get(trial).is_some_and(|recorded| recorded.verdict.section(trial) == ReportSection::Lasting);
        GalleryCell { finding, note, text, caveat, is_lasting, has_run: self.runs.contains(&trial) }
    }
}

/// The chip of a run that counts as "never paid", although no tick that the fault struck has stayed unpaid.
pub(crate) fn chip(verdict: &AppVerdict) -> Option<Chip> {
    if verdict.outcome.as_ref()?.outcome != TickOutcome::Never || verdict.has(FindingKind::Lost) {
        return None;
    }
    if !verdict.has(FindingKind::Skipped) {
        return Some(Chip::Gap);
    }

    paid_before_skips(verdict)?;
    Some(if verdict.has(FindingKind::Overlap) { Chip::Tick(TickOutcome::Overlap) } else { Chip::NextSkipped })
}

/// What the outcome alone would hide comes first.
fn main_note(verdict: &AppVerdict) -> Option<String> {
    let summary = verdict.outcome.as_ref()?;
    let only_skips = summary.outcome == TickOutcome::Never && !verdict.has(FindingKind::Lost);
    let (count, total) = verdict.strike_count();
    Some(if !verdict.never_back.is_empty() {
        "a replica is gone".to_owned()
    } else if verdict.repeated_during_start && !verdict.has(FindingKind::Twice) {
        "repeat at start".to_owned()
    } else if let (Some(Chip::NextSkipped), Some(outcome)) = (chip(verdict), paid_before_skips(verdict)) {
        format!("this tick {outcome}")
    } else if only_skips {
        TickNote::TicksSkipped.title().to_owned()
    } else if total > 1 && count < total {
        format!("{count} of {total} strikes")
    } else {
        summary.notes.last()?.title().to_owned()
    })
}

/// How the struck tick was paid, if only ticks behind it were skipped.
fn paid_before_skips(verdict: &AppVerdict) -> Option<TickOutcome> {
    let struck = verdict.clone().nightly().outcome?.outcome;
    (struck.is_good() && verdict.has(FindingKind::Skipped)).then_some(struck)
}

/// The lesson strikes only the replica that runs the job, so the same fault can end better there.
fn difference_from_lesson(verdict: &AppVerdict) -> Option<String> {
    let nightly = verdict.clone().nightly();
    let worst = nightly.outcome.as_ref()?.outcome;
    if paid_before_skips(verdict).is_some() {
        return Some(format!(
            "The tick that the fault hit was {worst}, but the following ticks were skipped. A nightly job’s \
             ticks are too far apart for that. "
        ));
    }
    let outcomes = |strike: Strike| {
        let of_kind = nightly
            .strikes
            .iter()
            .filter(move |struck| struck.strike.as_ref() == Some(&strike) && struck.replica.is_some());
        of_kind.map(|struck| struck.outcome)
    };
    let in_job = outcomes(Strike::InJob).next().filter(|outcome| *outcome != worst)?;
    outcomes(Strike::AcrossTick).any(|outcome| outcome == worst).then(|| {
        format!(
            "When the fault hit the running job, as in the lesson, the outcome was “{in_job}”. When it hit a waiting \
             replica, the outcome was worse. "
        )
    })
}

pub(super) fn names() -> impl Iterator<Item = &'static str> {
    WITHOUT_RETRY.into_iter().chain(WITH_RETRY).map(|[name, ..]| name)
}

/// `selected` names a cell, as in `quartz/pause`.
pub fn grid(apps: &[RecordedApp], selected: Option<&str>) -> GalleryGrid {
    let mut faults = Trial::ALL.to_vec();
    faults.sort_by_key(|trial| trial.section());
    let column = |scheduler: Scheduler| {
        let [name, title, subtitle] = scheduler.map(str::to_owned);
        let app = apps.iter().find(|app| app.name == name)?;
        let cells = faults.iter().map(|trial| app.cell(*trial)).collect();
        Some(GalleryColumn { name, title, subtitle, retries: WITH_RETRY.contains(&scheduler), cells })
    };
    let columns = WITHOUT_RETRY.into_iter().chain(WITH_RETRY).filter_map(column).collect();
    let facts =
        [("Bank’s check", Some("None".to_owned())), ("Ticks", periods(apps)), ("Last measured", last_date(apps))];
    let facts = facts.into_iter().filter_map(|(name, value)| Some((name.to_owned(), value?))).collect();
    let grid = GalleryGrid { facts, faults, columns, selected: (0, 0), timeline: None };
    let selected = selected.into_iter().chain([DEFAULT_CELL]).find_map(|name| grid.position(name));
    GalleryGrid { selected: selected.unwrap_or_default(), ..grid }
}

/// As in "Every 10 s (pg-boss: 60 s)".
fn periods(apps: &[RecordedApp]) -> Option<String> {
    let shortest = apps.iter().map(|app| app.profile.period_s).min()?;
    let slower = apps.iter().filter(|app| app.profile.period_s != shortest);
    let exceptions: String = slower.map(|app| format!(" ({}: {} s)", app.name, app.profile.period_s)).collect();
    Some(format!("Every {shortest} s{exceptions}"))
}

fn last_date(apps: &[RecordedApp]) -> Option<String> {
    apps.iter().flat_map(|app| Trial::every().filter_map(|trial| Some(app.results.get(trial)?.date))).max()
}

#[cfg(test)]
mod tests {
    use scheduler_rules::version::RULES;
    use serde_json::{from_value, json};

    use super::*;

    fn paid_twice(in_job: &str) -> AppVerdict {
        let struck = |strike, outcome| json!({ "strike": strike, "replica": "A", "outcome": outcome, "words": [], "is_good": false });
        let outcome = json!({ "outcome": "twice", "notes": ["both_ran"], "count": 1, "ticks": 9 });
        let strikes = [struck("in_job", in_job), struck("across_tick", "twice")];
        from_value(json!({ "outcome": outcome, "strikes": strikes })).unwrap()
    }

    #[test]
    fn a_cell_says_when_the_strike_of_the_lesson_ended_better() {
        assert!(difference_from_lesson(&paid_twice("late")).unwrap().contains("“paid late”"));
        assert_eq!(difference_from_lesson(&paid_twice("twice")), None);
    }

    #[test]
    fn strikes_are_counted_only_if_they_differ() {
        assert_eq!(main_note(&paid_twice("late")).unwrap(), "1 of 2 strikes");
        assert_eq!(main_note(&paid_twice("twice")).unwrap(), "both ran");
    }

    #[test]
    fn a_cell_tells_current_outdated_and_missing_results_apart() {
        let under = |rules| json!({ "rules": rules, "date": "2027-01-02", "verdict": AppVerdict::default() });
        let faults = json!({ "healthy": under(RULES), "pause": under(1) });
        let app = RecordedApp {
            name: "quartz".to_owned(),
            profile: from_value(json!({ "store": "postgres", "period_s": 10, "is_aligned": true, "recover_s": 5 }))
                .unwrap(),
            results: from_value(json!({ "faults": faults })).unwrap(),
            runs: [Trial::Healthy].into(),
        };
        assert!(matches!(
            app.cell(Trial::Healthy),
            GalleryCell { finding: GalleryResult::Current(_), has_run: true, .. }
        ));
        assert!(matches!(
            app.cell(Trial::Pause),
            GalleryCell { finding: GalleryResult::Outdated(_), has_run: false, .. }
        ));
        assert_eq!(app.cell(Trial::Race).finding, GalleryResult::NotMeasured);
        assert_eq!(app.cell(Trial::StoreEmptied).finding, GalleryResult::NotApplicable);
        let grid = grid(&[app], Some("quartz/cut"));
        assert_eq!(grid.faults[grid.selected.0], Trial::Cut);
        assert_eq!(grid.facts[2].1, "2027-01-02");
    }
}
