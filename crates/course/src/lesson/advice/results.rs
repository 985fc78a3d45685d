//! What `aegis app test` has measured for each recipe, in a learner's words. A test compares this with
//! `examples/measured.json`, in all four languages.

use locks::application::Trial;
use locks::incident::Incident;
use locks::outcome::TickOutcome;

use super::recipe::{Key, Recipe};
use crate::lesson::scene::Ending;

/// A verdict of `aegis app test`.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Measured {
    Once,
    OnceByKey,
    Late,
    LateByKey,
    Twice,
    Lost,
    Overlap,
}

impl Measured {
    /// Whether each tick was paid once, on time, and after the one before it.
    pub fn is_smooth(self) -> bool {
        matches!(self, Measured::Once | Measured::OnceByKey)
    }

    pub fn outcome(self) -> TickOutcome {
        match self {
            Measured::Once | Measured::OnceByKey | Measured::Overlap => TickOutcome::Once,
            Measured::Late | Measured::LateByKey => TickOutcome::Late,
            Measured::Twice => TickOutcome::Twice,
            Measured::Lost => TickOutcome::Never,
        }
    }

    /// The verdict as the command records it. A long job is still running when it is retried, which is an overlap too.
    pub fn verdict(self, trial: Trial) -> &'static str {
        match self {
            Measured::LateByKey if trial == Trial::LongJob => "overlap, late, a repeat was refused",
            Measured::Twice if trial == Trial::LongJob => "twice, overlap",
            Measured::Once => "once",
            Measured::OnceByKey => "once, a repeat was refused",
            Measured::Late => "late",
            Measured::LateByKey => "late, a repeat was refused",
            Measured::Twice => "twice",
            Measured::Lost => "lost",
            Measured::Overlap => "overlap",
        }
    }
}

/// A failure, and what happens in it under a recipe. The lab can play it with a lock of the same kind.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Case {
    pub what: &'static str,
    pub then: &'static str,
    pub measured: Measured,
    /// The name of the run that shows it.
    pub script: String,
    pub ending: Ending,
}

const MEASURED: [Trial; 11] = [
    Trial::Healthy,
    Trial::KillInJob,
    Trial::KillAfterEffect,
    Trial::Pause,
    Trial::Cut,
    Trial::StoreRestart,
    Trial::StoreEmptied,
    Trial::RollingRestart,
    Trial::LongJob,
    Trial::SlowStart,
    Trial::Failover,
];

impl Recipe {
    /// The result of each fault that applies, and that the recipes were measured under.
    pub fn results(self) -> Vec<(Trial, Measured)> {
        MEASURED.into_iter().filter_map(|trial| Some((trial, self.result(trial)?))).collect()
    }

    fn result(self, trial: Trial) -> Option<Measured> {
        let key = match (self, trial) {
            (Recipe::DatabaseLease(_) | Recipe::ClaimPerTick, Trial::StoreEmptied) => return None,
            (Recipe::ClaimPerTick, Trial::KillInJob) => return Some(Measured::Lost),
            (Recipe::ClaimPerTick, Trial::LongJob) => return Some(Measured::Overlap),
            (Recipe::ClaimPerTick, Trial::Failover) => return Some(Measured::Twice),
            (Recipe::ClaimPerTick, Trial::Pause | Trial::Cut) => return Some(Measured::Late),
            (Recipe::ClaimPerTick, _) => return Some(Measured::Once),
            (Recipe::DatabaseLease(key) | Recipe::RedisLease(key), _) => key,
        };
        Some(match (trial, key) {
            (Trial::Healthy | Trial::StoreRestart | Trial::RollingRestart | Trial::SlowStart, _) => Measured::Once,
            (Trial::KillInJob, _) => Measured::Late,
            (_, Key::No) => Measured::Twice,
            (Trial::KillAfterEffect, Key::Yes) => Measured::OnceByKey,
            (_, Key::Yes) => Measured::LateByKey,
        })
    }

    /// The faults that the lab can also play on the stage.
    pub fn cases(self) -> Vec<Case> {
        self.results().into_iter().filter_map(|(trial, measured)| self.case(trial, measured)).collect()
    }

    /// Names the remaining faults that go smoothly, or the others, with their outcome.
    pub fn other_faults(self, are_smooth: bool) -> Option<String> {
        let is_left = |(trial, measured): &(Trial, Measured)| {
            measured.is_smooth() == are_smooth && self.case(*trial, *measured).is_none()
        };
        let names: Vec<_> = self.results().into_iter().filter(is_left).map(|(trial, _)| noun(trial)).collect();
        let listed = match names.split_last()? {
            (only, []) => (*only).to_owned(),
            (last, others) => format!("{} and {last}", others.join(", ")),
        };
        let (_, measured) = self.results().into_iter().find(is_left)?;
        Some(format!("The tick is {} after {listed}.", measured.outcome()))
    }

    fn case(self, trial: Trial, measured: Measured) -> Option<Case> {
        let is_claim = self == Recipe::ClaimPerTick;
        let (file, ending, then) = match (trial, measured) {
            (Trial::Healthy, Measured::Once) => ("meet", Ending::Once, "One of them runs, and the other skips."),
            (Trial::KillInJob, Measured::Late) => {
                ("race-before", Ending::Once, "This tick and the next ones wait until the lease has run out.")
            }
            (Trial::KillInJob, Measured::Lost) => {
                ("race-before", Ending::Missed, "The tick is missed, so raise an alarm on unfinished rows.")
            }
            (Trial::KillAfterEffect, Measured::Once) => {
                ("race-after", Ending::Once, "The row is there, so nobody sends again.")
            }
            (Trial::KillAfterEffect, Measured::OnceByKey) => {
                ("race-after", Ending::Once, "The tick runs again, and the receiver ignores the repeat.")
            }
            (Trial::KillAfterEffect, Measured::Twice) => ("race-after", Ending::Twice, "The retry sends again."),
            (Trial::Pause, Measured::LateByKey) => (
                "pause-at-effect",
                Ending::Once,
                "Both run. The key stops the double, but the tick waits a whole lease.",
            ),
            (Trial::Pause, Measured::Twice) => ("pause-at-effect", Ending::Twice, "Both run, and both send."),
            (Trial::LongJob, Measured::Overlap) => ("m3", Ending::Together, "Each tick has its own row, so both run."),
            (Trial::SlowStart, Measured::Once) if is_claim => {
                ("m2", Ending::Once, "The row is still there, so it skips.")
            }
            (Trial::StoreEmptied, Measured::LateByKey) => ("redis-restart", Ending::Together, SECOND_RUN_REFUSED),
            (Trial::StoreEmptied, Measured::Twice) => ("redis-restart", Ending::Twice, SECOND_RUN_SENDS),
            (Trial::Failover, _) if matches!(self, Recipe::RedisLease(_)) => return None,
            (Trial::Failover, Measured::LateByKey) => ("postgres-failover", Ending::Together, SECOND_RUN_REFUSED),
            (Trial::Failover, Measured::Twice) => ("postgres-failover", Ending::Together, SECOND_RUN_SENDS),
            _ => return None,
        };
        let what = if trial == Trial::Healthy { Incident::WakeTogether.title() } else { trial.title() };
        Some(Case { what, then, measured, script: format!("{file}@{}", self.strategy()), ending })
    }

    /// The lab's lock and guard of the same kind.
    fn strategy(self) -> &'static str {
        match self {
            Recipe::DatabaseLease(Key::Yes) => "pg-lease+unique-slot",
            Recipe::DatabaseLease(Key::No) => "pg-lease",
            Recipe::ClaimPerTick => "pg-claim",
            Recipe::RedisLease(Key::Yes) => "redis-set-nx+unique-slot",
            Recipe::RedisLease(Key::No) => "redis-set-nx",
        }
    }
}

const SECOND_RUN_REFUSED: &str = "The key stops the double, but the tick is late if the second run pays first.";
const SECOND_RUN_SENDS: &str = "A second run gets in, and both send.";

fn noun(trial: Trial) -> &'static str {
    match trial {
        Trial::Healthy => "a night without a fault",
        Trial::KillInJob | Trial::KillAfterEffect => "a crash",
        Trial::Pause => "a long pause",
        Trial::Cut => "a long cut in the network",
        Trial::StoreRestart => "a restart of the store",
        Trial::StoreEmptied => "an emptied Redis",
        Trial::RollingRestart => "a deployment",
        Trial::LongJob => "a run that outlasts its lease",
        Trial::SlowStart => "a replica that starts late",
        Trial::Failover => "a failover that loses a write",
        other => other.name(),
    }
}

#[cfg(test)]
mod tests {
    use serde_json::{Value, json};

    use super::super::recipe::Language;
    use super::*;

    #[test]
    fn the_page_says_what_was_measured_in_each_language() {
        let recorded: Value = serde_json::from_str(include_str!("../../../../../examples/measured.json")).unwrap();
        for recipe in Recipe::ALL {
            let verdict =
                |(trial, measured): (Trial, Measured)| (trial.name().to_owned(), json!([measured.verdict(trial)]));
            let shown = Value::Object(recipe.results().into_iter().map(verdict).collect());
            for name in Language::ALL.map(|language| recipe.name(language)) {
                assert_eq!(recorded[&name]["verdicts"], shown, "{name}");
            }
        }
    }

    /// The sentence about the other faults names only one outcome.
    #[test]
    fn the_other_faults_of_a_list_end_alike() {
        for recipe in Recipe::ALL {
            for (trial, measured) in recipe.results() {
                let others = recipe.other_faults(measured.is_smooth()).unwrap_or_default();
                let is_told = others.contains(noun(trial)) && others.contains(&measured.outcome().to_string());
                assert!(is_told || recipe.case(trial, measured).is_some(), "{recipe:?} under {trial:?}");
            }
        }
    }
}
