//! Describes events in sentences, for the report of a failed expectation.

use chrono::DateTime;
use domain::event::{EffectAnswer, Event, Kind, LoggedWhy, Param, ProcessState, Reply, Source, WorkEnd};
use domain::ids::Slot;

use crate::action::to_toml_inline;

/// Says when `event` happened and what it reports: `1.250 s into the run, A entered the critical section of mail`.
/// `first` is the first event of its log.
pub fn sentence(event: &Event, first: &Event) -> String {
    let ms = event.at_us.saturating_sub(first.at_us) / 1000;
    format!("{}.{:03} s into the run, {}", ms / 1000, ms % 1000, readable_slots(&describe_event(event)))
}

/// Rewrites each slot id in `text`, such as `mail@1798761600000`, as `mail (2027-01-01 00:00:00 UTC)`. The locks of
/// claims and queues have such names too.
pub fn readable_slots(text: &str) -> String {
    let readable = |word: &str| {
        let id = word.trim_end_matches([',', ':', ';']);
        match id.parse::<Slot>() {
            Ok(slot) => format!("{} ({}){}", slot.schedule, format_time(slot.fire_ms), &word[id.len()..]),
            Err(_) => word.to_owned(),
        }
    };
    text.split(' ').map(readable).collect::<Vec<_>>().join(" ")
}

fn format_time(unix_ms: i64) -> String {
    match DateTime::from_timestamp_millis(unix_ms) {
        Some(time) => time.format("%Y-%m-%d %H:%M:%S%.f UTC").to_string(),
        None => format!("{unix_ms} ms after 1970"),
    }
}

fn describe_event(event: &Event) -> String {
    let source = match &event.source {
        Source::Runner => "the lab".to_owned(),
        Source::Replica { name, .. } => name.clone(),
        Source::Link { replica, endpoint } => format!("the link between {replica} and {endpoint}"),
        Source::Store(store) => store.to_string(),
        Source::Sink(sink) => format!("the {sink}"),
    };
    match &event.kind {
        Kind::Began { setup, .. } => format!("the run began under {}", setup.strategy),
        Kind::Set { change, .. } => format!("the set-up changed to {}", crate::write::setup_change(change).inline()),
        Kind::CatalogChanged { .. } => "the schedules changed".to_owned(),
        Kind::StepBegan { step, action } => format!("step {step} began: {}", to_toml_inline(action)),
        Kind::StepEnded { step, problem: None } => format!("step {step} ended"),
        Kind::StepEnded { step, problem: Some(problem) } => format!("step {step} failed: {}", problem.text),
        Kind::SlotFired { slot, to, .. } => format!("the tick {slot} was fired for {}", to.join(", ")),
        Kind::Process { process, state, .. } => format!("the process of {process} {}", process_change(*state)),
        Kind::FaultBegan { what, .. } => format!("a fault began: {what}"),
        Kind::FaultEnded { what, .. } => format!("a fault ended: {what}"),
        Kind::Outsider { to, text, answer } => format!("the lab sent `{text}` to {to}, which answered: {answer}"),
        Kind::Trouble { problem } => format!("{source} reported a problem: {}", problem.text),
        Kind::Ended { .. } => "the run ended".to_owned(),
        Kind::Undone { .. } => "a move was undone, and the earlier ones were made again".to_owned(),
        Kind::TimePassed { .. } => "time passed between two moves".to_owned(),
        Kind::TimeRepeated { ms } => format!("{ms} ms passed"),
        Kind::Slept { ms, .. } => format!("the machine slept for {ms} ms"),
        Kind::BrokenOff { .. } => "the run was broken off".to_owned(),
        Kind::Ready => format!("{source} was ready"),
        Kind::CatalogBound { .. } => format!("{source} read the schedules and set its timers"),
        Kind::TimeSet { time_ms } => format!("{source} set its scripted clock to {}", format_time(*time_ms)),
        Kind::SlotsUnlisted { first } => format!("{source} missed more ticks than it logs, from {first} on"),
        Kind::ClockSet { shift_ms, elapsed_ms } => {
            format!("{source} shifted its wall clock by {shift_ms} ms, and its lease clock by {elapsed_ms} ms")
        }
        Kind::SessionOpened { endpoint, session, .. } => format!("{source} opened the session {session} to {endpoint}"),
        Kind::SessionClosed { endpoint, session, why } => {
            format!("{source}'s session {session} to {endpoint} was closed{}", reason_suffix(why))
        }
        Kind::SlotDue { slot, .. } => format!("the tick {slot} became due at {source}"),
        Kind::SlotTaken { slot, .. } => format!("{source} took the tick {slot} from the queue"),
        Kind::Task { from, to, .. } => format!("{source}'s task went from {} to {}", from.name(), to.name()),
        Kind::Strategy { from, on, to, .. } => format!("{source}'s strategy went from {from} to {to} ({on})"),
        Kind::GateReached { gate, .. } => format!("{source} reached the gate {gate}"),
        Kind::GatePassed { gate, .. } => format!("{source} passed the gate {gate}"),
        Kind::Sent { lock, command, .. } => format!("{source} sent `{}` for {lock} to {}", command.name, command.to),
        Kind::Answered { name, lock, reply, .. } => format!("{source}'s `{name}` for {lock} {}", describe_reply(reply)),
        Kind::Granted { lock, epoch, .. } => format!("{source} got the lock {lock}{}", epoch_suffix(*epoch)),
        Kind::Extended { .. } => format!("{source} renewed its lease"),
        Kind::Entered { lock, epoch, .. } => {
            format!("{source} entered the critical section of {lock}{}", epoch_suffix(*epoch))
        }
        Kind::StopAsked { .. } => format!("{source} asked its handler to stop"),
        Kind::WorkEnded { how: WorkEnd::Done, .. } => format!("{source}'s handler finished its work"),
        Kind::WorkEnded { how: WorkEnd::Stopped, .. } => format!("{source}'s handler stopped early"),
        Kind::WorkEnded { how: WorkEnd::Failed, .. } => format!("{source}'s handler failed"),
        Kind::EffectSent { slot, sink, epoch, .. } => {
            format!("{source} sent its payment for the tick {slot} to the {sink}{}", epoch_suffix(*epoch))
        }
        Kind::EffectAnswered { answer, .. } => {
            format!("{source} noted that its payment {}", describe_effect_answer(answer))
        }
        Kind::Left { lock, why, .. } => format!("{source} left the critical section of {lock}{}", reason_suffix(why)),
        Kind::Finished { slot, outcome, why, .. } => {
            format!("{source} finished the tick {slot} as {}{}", outcome.name(), reason_suffix(why))
        }
        Kind::LinkPassed { direction, name, .. } => {
            let of_command = name.as_ref().map_or(String::new(), |name| format!(" of `{name}`"));
            format!("{source} passed on a {}{of_command}", <&str>::from(direction))
        }
        Kind::AdapterTraffic { direction, text, .. } => {
            format!("{source} saw the {} `{text}`", <&str>::from(direction))
        }
        Kind::Application { note } => format!("{source} noted: {note}"),
        Kind::RetryPlanned { slot, .. } => format!("{source} planned to retry the tick {slot}"),
        Kind::RetryDropped { slot, .. } => format!("{source} stopped retrying the tick {slot}"),
        Kind::FoundDone { slot, .. } => format!("{source} found the done mark of the tick {slot}"),
        Kind::MarkedDone { slot, .. } => format!("{source} marked the tick {slot} as done"),
        Kind::AdapterOutput { text } => format!("{source}'s adapter wrote: {text}"),
        Kind::AdapterFailed { name, text, .. } => format!("{name}'s adapter failed: {text}"),
        Kind::StoreSays { lock, state, owner, .. } => {
            let owner = owner.as_ref().map_or(String::new(), |owner| format!(", with {} as its owner", owner.replica));
            format!("{source} showed the lock {lock} as {}{owner}", state.name().to_lowercase())
        }
        Kind::Row { table, key, row: Some(_) } => format!("the row {key} of the table {table} was written"),
        Kind::Row { table, key, row: None } => format!("the row {key} of the table {table} was deleted"),
        Kind::Key { key, value: Some(_), .. } => format!("{source} had the key {key}"),
        Kind::Key { key, value: None, .. } => format!("{source} did not have the key {key}"),
        Kind::Audited { attempt, slot, outcome, .. } => {
            format!("the audit table recorded the tick {slot} as {} by {}", outcome.name(), attempt.replica)
        }
        Kind::EffectSettled { attempt, slot, answer: EffectAnswer::Accepted, nth: nth @ 2.., .. } => {
            format!(
                "{source} accepted {}'s payment for the tick {slot}, which then had {nth} payments",
                attempt.replica
            )
        }
        Kind::EffectSettled { attempt, slot, answer, .. } => {
            format!(
                "{}'s payment for the tick {slot} reached {source} and {}",
                attempt.replica,
                describe_effect_answer(answer)
            )
        }
    }
}

fn reason_suffix(why: &LoggedWhy) -> String {
    let why = why.to_string();
    if why.is_empty() { why } else { format!(" ({why})") }
}

fn epoch_suffix(epoch: Option<u64>) -> String {
    epoch.map_or(String::new(), |epoch| format!(" with fencing token {epoch}"))
}

fn process_change(state: ProcessState) -> &'static str {
    match state {
        ProcessState::Started => "started",
        ProcessState::Stopped => "was paused",
        ProcessState::Continued => "continued",
        ProcessState::Gone => "ended",
    }
}

fn describe_effect_answer(answer: &EffectAnswer) -> String {
    match answer {
        EffectAnswer::Accepted => "was accepted".to_owned(),
        _ if answer.is_ignored_repeat() => "was ignored as a repeat".to_owned(),
        EffectAnswer::Rejected(guard) => format!("was rejected by the bank's check {guard}"),
        EffectAnswer::GuardUnreachable(guard) => {
            format!("was rejected, as the bank's check {guard} could not read the fencing token")
        }
        EffectAnswer::Unknown => "got no answer".to_owned(),
    }
}

fn describe_reply(reply: &Reply) -> String {
    match reply {
        Reply::Rows { affected: 1, .. } => "affected 1 row".to_owned(),
        Reply::Rows { affected, .. } => format!("affected {affected} rows"),
        Reply::Redis(Param::Int(number)) => format!("was answered with {number}"),
        Reply::Redis(Param::Text(text)) | Reply::Adapter { line: text, .. } => format!("was answered with `{text}`"),
        Reply::Redis(Param::Null) => "was answered with nil".to_owned(),
        Reply::Redis(_) => "was answered".to_owned(),
        Reply::Busy => "conflicted with another session".to_owned(),
        Reply::Refused { message, .. } => format!("was refused: {message}"),
        Reply::NotSent => "could not be sent".to_owned(),
        Reply::Unknown => "got no answer".to_owned(),
    }
}

#[cfg(test)]
mod tests {
    use domain::ids::SinkName;

    use super::*;

    #[test]
    fn an_event_is_told_with_its_time_in_the_run_and_the_date_of_its_slot() {
        let first = Event { seq: 1, at_us: 7_000_000, until_us: None, source: Source::Runner, kind: Kind::Ready };
        let kind = Kind::EffectSettled {
            attempt: "B.1.1".parse().unwrap(),
            lock: "mail".to_owned(),
            slot: "mail@1798761600250".parse().unwrap(),
            epoch: None,
            answer: EffectAnswer::Accepted,
            nth: 2,
        };
        let event = Event { seq: 9, at_us: 8_050_900, until_us: None, source: Source::Sink(SinkName::Bank), kind };
        assert_eq!(
            sentence(&event, &first),
            "1.050 s into the run, the bank accepted B's payment for the tick mail (2027-01-01 00:00:00.250 UTC), \
             which then had 2 payments"
        );
    }

    #[test]
    fn other_words_with_an_at_sign_stay_as_they_are() {
        assert_eq!(
            readable_slots("me@host runs @daily: mail@0"),
            "me@host runs @daily: mail (1970-01-01 00:00:00 UTC)"
        );
    }
}
