//! Divides a run's findings among its strikes. A strike is blamed for all that happens until the next one.

use std::collections::BTreeSet;

use domain::application::{Phase, Strike};
use domain::outcome::TickOutcome;

use super::findings::{Finding, Run};
use super::{Struck, Word};
use crate::history::Aimed;

pub(super) struct Blame<'a> {
    run: &'a Run<'a>,
    /// The findings that count, the worst first.
    pub findings: Vec<Finding>,
    /// The findings that a rehearsal has had too, with no request disturbed.
    pub excused: Vec<Finding>,
}

impl<'a> Blame<'a> {
    pub fn new(run: &'a Run<'a>) -> Blame<'a> {
        let mut all = run.findings();
        let strikes = &run.history.strikes;
        let strike_of = |finding: &Finding| strikes.get(index_at(strikes, finding.at_ms)).map(|aimed| &aimed.strike);
        // To delay the retry, the lab holds the doomed job, perhaps for longer than its lock lasts.
        all.retain(|finding| finding.word != Word::Overlap || strike_of(finding) != Some(&Strike::LateRetry));
        let rehearsed = all.iter().filter_map(|finding| match strike_of(finding)? {
            Strike::Rehearsal { phase } => Some((*phase, finding.word)),
            _ => None,
        });
        // An undisturbed tick excuses nothing: what goes wrong there goes wrong without any fault.
        let rehearsed: Vec<(Phase, Word)> = rehearsed.filter(|(phase, _)| *phase != Phase::Tick).collect();
        let (excused, findings) = all.into_iter().partition(|finding| match strike_of(finding) {
            _ if finding.word == Word::Stopped => false,
            Some(Strike::Rehearsal { phase } | Strike::Request { phase, .. }) => {
                rehearsed.contains(&(*phase, finding.word))
            }
            _ => false,
        });
        Blame { run, findings, excused }
    }

    pub fn strike_of(&self, finding: &Finding) -> Option<&Aimed> {
        let strikes = &self.run.history.strikes;
        strikes.get(index_at(strikes, finding.at_ms))
    }

    /// The result of each strike. A log that names none is judged as a whole.
    pub fn strikes(&self) -> Vec<Struck> {
        let all = (0..self.run.history.strikes.len().max(1)).map(|index| self.judge(index));
        all.filter(|struck| !matches!(struck.strike, Some(Strike::Rehearsal { .. })) || !struck.is_good).collect()
    }

    /// The outcome of the tick that was struck, unless another tick came to harm. Ticks that were skipped behind the
    /// struck one are only a note: a held lock skips them every ten seconds, but not in a nightly job.
    fn judge(&self, index: usize) -> Struck {
        let history = self.run.history;
        let aimed = history.strikes.get(index);
        let tick_ms = aimed.map_or(self.run.first_tick_ms, |aimed| self.tick_of(aimed));
        let own = || self.findings.iter().filter(|finding| index_at(&history.strikes, finding.at_ms) == index);
        let outcomes = own().map(|finding| {
            let is_struck = !history.trial.strikes_one_tick() || Some(finding.tick_ms) == tick_ms;
            match finding.word {
                Word::Stopped => TickOutcome::Stopped,
                Word::Twice => TickOutcome::Twice,
                Word::Lost => TickOutcome::Never,
                Word::Skipped if is_struck => TickOutcome::Never,
                Word::Late if is_struck => TickOutcome::Late,
                _ => TickOutcome::Once,
            }
        });
        let mut words: BTreeSet<Word> = own().map(|finding| finding.word).collect();
        if words.is_empty() {
            words.insert(Word::Once);
        }
        Struck {
            strike: aimed.map(|aimed| aimed.strike.clone()),
            replica: aimed.and_then(|aimed| aimed.replica.clone()),
            tick_ms,
            outcome: outcomes.max().unwrap_or(TickOutcome::Once),
            is_good: words.iter().all(|word| word.is_good()),
            words,
        }
    }

    /// Without alignment, the strike has only estimated its tick.
    fn tick_of(&self, aimed: &Aimed) -> Option<i64> {
        if self.run.history.profile.is_aligned {
            return Some(aimed.tick_ms);
        }
        self.run.results.iter().map(|result| result.slot.fire_ms).find(|tick_ms| *tick_ms >= aimed.since_ms())
    }
}

fn index_at(strikes: &[Aimed], at_ms: i64) -> usize {
    strikes.iter().rposition(|aimed| aimed.since_ms() <= at_ms).unwrap_or(0)
}
