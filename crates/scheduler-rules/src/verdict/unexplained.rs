//! Chooses the requests that a report shows for harm whose cause it cannot name.

use super::Word;
use super::findings::{Finding, Run};
use crate::history::{Job, Request};
use crate::words::clock;

/// How many requests are shown on each side of a moment.
const NEAREST: usize = 2;

/// Quotes the requests around a finding in their order, each on a line of its own.
pub(super) fn requests_around(run: &Run, finding: &Finding) -> Option<String> {
    let history = run.history;
    let mut requests: Vec<&Request> = Vec::new();
    if let Some(jobs) = jobs_of(run, finding) {
        for job in jobs {
            let before: Vec<&Request> = run.requests_before(job).collect();
            requests.extend(before.iter().rev().take(NEAREST));
        }
        // What the others did about the first job's lock, and what that job did next.
        let since = requests.iter().map(|request| request.seq).min().unwrap_or(jobs[0].seq);
        let later = history.requests_in(..jobs[1].began_ms).filter(|one| one.seq > since && !one.only_reads());
        requests.extend(later.take(NEAREST + 1));
    } else {
        let due_ms = run.missed_from_ms(finding);
        let index = history.requests.partition_point(|request| request.at_ms < due_ms);
        requests.extend(history.requests.iter().take(index + NEAREST).skip(index.saturating_sub(NEAREST)));
    }
    requests.sort_by_key(|request| request.seq);
    requests.dedup_by_key(|request| request.seq);
    let sentences: Vec<String> =
        requests.iter().map(|one| format!("\n    At {}, {}.", clock(one.at_ms), one.in_words())).collect();
    (!sentences.is_empty()).then(|| format!("These were the requests around it:{}", sentences.concat()))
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
