//! Says what the log shows around a harm whose cause it cannot name. Requests are quoted whole, and repeats are folded.

use std::collections::BTreeMap;

use domain::application::{Strike, TargetStatus};

use super::FindingKind;
use super::findings::{JudgedRun, TickFinding};
use crate::history::{JobExecution, LoggedStrike, StoreRequest};
use crate::holds::SAME_ATTEMPT_MS;
use crate::wording::time_of_day;

/// How many different requests are shown.
const MAX_SHOWN_REQUESTS: usize = 8;

/// Sentences about the struck request, the jobs involved, and the requests nearest to the harm of `finding`.
pub(super) fn facts(run: &JudgedRun, finding: &TickFinding, strike: Option<&LoggedStrike>) -> Option<String> {
    let history = run.history;
    let struck = strike.and_then(|strike| struck_request(run, strike));
    let mut facts =
        Vec::from_iter(struck.map(|request| {
            format!("The fault struck at {}, when {}.", time_of_day(request.at_ms), request.in_words())
        }));
    let (moment_ms, times_ms) = if let Some([first, second]) = conflicting_jobs(run, finding) {
        facts.extend(same_request_sentence(run, first, second));
        (second.began_ms, *run.window_before_job_ms(first).start()..=second.began_ms)
    } else {
        let due_ms = run.missed_from_ms(finding);
        let last = run.jobs.iter().rfind(|job| job.began_ms < due_ms || job.tick_ms == finding.tick_ms)?;
        let is_stop = finding.kind == FindingKind::Stopped;
        facts.extend(is_stop.then(|| activity_after_last_job(run, last)));
        let until_ms = if is_stop { history.now_ms } else { due_ms + history.profile.period_ms() };
        (due_ms, *run.window_before_job_ms(last).start()..=until_ms)
    };
    let mut groups: BTreeMap<_, Vec<&StoreRequest>> = BTreeMap::new();
    for request in history.requests_in(times_ms) {
        // A reply with a longer number is an id or a time, which differs in each repeat.
        let reply = request.reply.as_ref().map(|text| (text.matches(char::is_numeric).count() < 3).then_some(text));
        groups.entry((&request.replica, request.pattern(), reply)).or_default().push(request);
    }
    let mut groups: Vec<Vec<&StoreRequest>> = groups.into_values().collect();
    groups.sort_by_key(|group| group.iter().map(|request| request.at_ms.abs_diff(moment_ms)).min());
    groups.truncate(MAX_SHOWN_REQUESTS);
    groups.sort_by_key(|group| group[0].seq);
    if !groups.is_empty() {
        facts.push(format!(
            "These were the requests around it:{}",
            String::from_iter(groups.iter().map(|group| describe_request_group(group)))
        ));
    }
    (!facts.is_empty()).then(|| facts.join(" "))
}

fn describe_request_group(group: &[&StoreRequest]) -> String {
    let first = format!("\n    At {}, {}.", time_of_day(group[0].at_ms), group[0].in_words());
    let [_, .., last] = group else { return first };
    format!("{first} It sent {} more like it, the last at {}.", group.len() - 1, time_of_day(last.at_ms))
}

/// Of the requests that the strike can have meant, it is the one that was answered last, or never.
fn struck_request<'a>(run: &JudgedRun<'a>, strike: &LoggedStrike) -> Option<&'a StoreRequest> {
    let (Strike::Request { text, .. }, Some(TargetStatus::Struck)) = (&strike.kind, strike.target) else { return None };
    let is_target = |request: &&StoreRequest| {
        let is_script = [text, &request.text].iter().all(|text| text.to_ascii_uppercase().starts_with("EVAL"));
        is_script || request.pattern().text.starts_with(text.trim_end_matches('…'))
    };
    let just_before = run.history.requests_in(strike.target_ms - SAME_ATTEMPT_MS..=strike.target_ms);
    just_before.filter(is_target).max_by_key(|request| request.reply_seq)
}

/// The two jobs of a repeat or an overlap, in the order in which they began.
fn conflicting_jobs<'a>(run: &'a JudgedRun, finding: &TickFinding) -> Option<[&'a JobExecution<'a>; 2]> {
    let mut jobs: [&JobExecution; 2] = match finding.kind {
        FindingKind::Twice => {
            let repeat = run.repeats().find(|repeat| repeat.last.slot.fire_ms == finding.tick_ms)?;
            [run.job_of(repeat.first)?, run.job_of(repeat.last)?]
        }
        FindingKind::Overlap => run.overlapping_jobs().find(|(_, other)| other.began_ms == finding.at_ms)?.into(),
        _ => return None,
    };
    jobs.sort_by_key(|job| job.seq);
    Some(jobs)
}

fn same_request_sentence(run: &JudgedRun, first: &JobExecution, second: &JobExecution) -> Option<String> {
    let [one, other] = [first, second].map(|job| {
        let last_request = run.requests_before(job).last();
        last_request.filter(|request| request.lock.is_none() && !request.takes_no_lock())
    });
    let (one, other) = one.zip(other).filter(|(one, other)| one.text == other.text && one.reply == other.reply)?;
    let (name, rival) = (&one.replica, &other.replica);
    (name != rival && second.began_ms < first.worked_until_ms()).then(|| format!(
        "{name} and {rival} sent the very same request before their jobs, and got the same reply. If it names the lock's \
         owner, both use one name."
    ))
}

/// Who still talks to a store when the run ends.
fn activity_after_last_job(run: &JudgedRun, last_job: &JobExecution) -> String {
    let history = run.history;
    let how = if last_job.has_paid() { "" } else { " unpaid" };
    let end = last_job.ended_ms.map_or("never ended".to_owned(), |ms| format!("ended{how} at {}", time_of_day(ms)));
    let ended = format!("The last job ran on {}, and {end}.", last_job.replica);
    let newest_ms: BTreeMap<&str, i64> =
        history.requests.iter().map(|request| (request.replica.as_str(), request.at_ms)).collect();
    let senders = newest_ms.iter().map(|(name, &ms)| match ms >= history.now_ms - 2 * history.profile.period_ms() {
        true => format!(" {name} went on sending requests until the run ended."),
        false => format!(" {name} sent no request after {}.", time_of_day(ms)),
    });
    if history.is_excerpt { ended } else { ended + &senders.collect::<String>() }
}
