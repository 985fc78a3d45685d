//! Chooses the requests that a report shows for harm whose cause it cannot name.

use super::Word;
use super::findings::{Finding, Run};
use crate::history::{Job, Request};
use crate::strikes::EARLY_MS;
use crate::words::clock;

/// How many requests are shown on each side of a moment.
const NEAREST: usize = 2;

/// Sentences that quote the requests around a finding, in their order.
pub(super) fn requests_around(run: &Run, finding: &Finding) -> Option<String> {
    let history = run.history;
    let mut requests: Vec<&Request> = Vec::new();
    if let Some(jobs) = jobs_of(run, finding) {
        for job in jobs {
            let before: Vec<&Request> = run.requests_before(job).collect();
            requests.extend(before.iter().rev().take(NEAREST));
        }
        let [first, second] = jobs;
        requests
            .extend(history.requests_in(first.began_ms + 1..second.began_ms).find(|one| one.replica == first.replica));
    } else {
        let due_ms = match finding.word {
            Word::Gap | Word::Stopped => finding.tick_ms + history.profile.period_ms() / 2,
            _ => finding.tick_ms - EARLY_MS,
        };
        let index = history.requests.partition_point(|request| request.at_ms < due_ms);
        requests.extend(history.requests.iter().take(index + NEAREST).skip(index.saturating_sub(NEAREST)));
    }
    requests.sort_by_key(|request| request.seq);
    requests.dedup_by_key(|request| request.seq);
    let sentences: Vec<String> =
        requests.iter().map(|one| format!("At {}, {}.", clock(one.at_ms), one.in_words())).collect();
    (!sentences.is_empty()).then(|| format!("These were the requests around it. {}", sentences.join(" ")))
}

/// The two jobs of a repeat or an overlap.
fn jobs_of<'a>(run: &'a Run, finding: &Finding) -> Option<[&'a Job<'a>; 2]> {
    match finding.word {
        Word::Twice => {
            let repeat = run.repeats().find(|repeat| repeat.last.slot.fire_ms == finding.tick_ms)?;
            Some([run.job_of(repeat.first)?, run.job_of(repeat.last)?])
        }
        Word::Overlap => run.at_once().find(|(_, other)| other.began_ms == finding.at_ms).map(Into::into),
        _ => None,
    }
}
