//! Formats events for the drawer's log.

use domain::application::Note;
use domain::event::{Event, Kind, LoggedName, ProcessState, Source};
use domain::log_model::RunClock;

use super::commands::result;
use crate::run::state::command_log::CommandReply;
use crate::run::state::view::epoch_words;
use crate::ui::words;

/// An event as a line of the log.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct LogLine {
    pub seq: u64,
    /// The time on the run's clock.
    pub at: String,
    /// The process that reported the event.
    pub source: String,
    /// The replica that reported the event, shown as a badge.
    pub replica: Option<String>,
    pub kind: String,
    /// The content of the event.
    pub text: String,
}

pub fn log_line(event: &Event, clock: &RunClock) -> LogLine {
    let (kind, text) = describe(&event.kind, clock);
    LogLine {
        seq: event.seq,
        at: words::event_time(clock, event.at_us),
        replica: match &event.source {
            Source::Replica { name, .. } => Some(name.clone()),
            _ => None,
        },
        source: match &event.source {
            Source::Runner => "run".to_owned(),
            Source::Store(endpoint) => endpoint.to_string(),
            Source::Sink(sink) => sink.to_string(),
            other => other.to_string(),
        },
        kind: kind.to_owned(),
        text,
    }
}

/// Format an event as the name of its kind and a text with its details.
fn describe(kind: &Kind, clock: &RunClock) -> (&'static str, String) {
    let slot_label = |slot: &domain::ids::Slot| format!("{} {}", slot.schedule, words::tick(clock, slot));
    match kind {
        Kind::Began { title, setup, .. } => ("run began", format!("{title}: {}", setup.strategy)),
        Kind::Set { change, .. } => ("set-up changed", words::change(change)),
        Kind::CatalogChanged { catalog } => ("catalog changed", format!("{} schedules", catalog.len())),
        Kind::StepBegan { step, action } => ("step began", format!("{step}: {}", action.name())),
        Kind::StepEnded { step, problem } => match problem {
            None => ("step ended", step.to_string()),
            Some(problem) => ("step failed", format!("{step}: {}", problem.text)),
        },
        Kind::SlotFired { slot, to, .. } => ("tick fired", format!("{} to {}", slot_label(slot), to.join(", "))),
        Kind::Process { process, pid, state, .. } => {
            let state = match state {
                ProcessState::Started => "process started",
                ProcessState::Stopped => "process paused",
                ProcessState::Continued => "process continued",
                ProcessState::Gone => "process gone",
            };
            (state, format!("{process}, pid {pid}"))
        }
        Kind::FaultBegan { what, .. } => ("fault began", what.to_string()),
        Kind::FaultEnded { what, .. } => ("fault ended", what.to_string()),
        Kind::Outsider { to, text, answer } => ("outsider", format!("{text} at {to}: {answer}")),
        Kind::Trouble { problem } => ("trouble", problem.text.clone()),
        Kind::Undone { .. } => ("move undone", "the run restarts and replays the remaining moves".to_owned()),
        Kind::TimePassed { .. } => ("time passed", "Undo, links and saved files repeat this time".to_owned()),
        Kind::TimeRepeated { ms } => ("time repeated", format!("{ms} ms of the original run, without waiting")),
        Kind::Slept { ms, .. } => ("machine slept", format!("for {ms} ms, in which leases ran on")),
        Kind::BrokenOff { .. } => ("run broken off", "its replicas are stopped where they are".to_owned()),
        Kind::Ended { why } => ("run ended", words::ended(*why).to_owned()),
        Kind::CatalogBound { catalog } => ("catalog bound", format!("{} schedules", catalog.len())),
        Kind::TimeSet { time_ms } => ("time set", format!("{} UTC", words::clock(*time_ms))),
        Kind::SlotsUnlisted { first } => (
            "ticks not listed",
            format!("too many missed ticks of {}, from {} UTC on", first.schedule, words::tick(clock, first)),
        ),
        Kind::Ready => ("ready", String::new()),
        Kind::ClockSet { shift_ms, elapsed_ms } => ("clocks set", format!("{shift_ms:+} ms, {elapsed_ms} ms elapsed")),
        Kind::SessionOpened { endpoint, session, .. } => ("session opened", format!("{session} to {endpoint}")),
        Kind::SessionClosed { endpoint, session, why } => ("session closed", format!("{session} to {endpoint}: {why}")),
        Kind::SlotDue { attempt, slot, by_timer, .. } => {
            let by = if *by_timer { "by its timer" } else { "fired" };
            ("tick due", format!("{}, attempt {attempt}, {by}", slot_label(slot)))
        }
        Kind::SlotTaken { attempt, slot, .. } => ("tick taken", format!("{}, attempt {attempt}", slot_label(slot))),
        Kind::Task { attempt, from, to } => ("task moved", format!("{attempt}: {} → {}", from.name(), to.name())),
        Kind::Strategy { schedule, from, on, to, timer_ms, .. } => {
            let timer = timer_ms.map_or(String::new(), |ms| format!(", for at most {ms} ms"));
            let change = domain::strategy::label_in_words(&format!("{from} → {to} on {on}"));
            ("strategy moved", format!("{schedule}: {change}{timer}"))
        }
        Kind::GateReached { attempt, gate, .. } => ("gate reached", format!("{attempt}: {gate}")),
        Kind::GatePassed { attempt, gate } => ("gate passed", format!("{attempt}: {gate}")),
        Kind::AdapterTraffic { direction: domain::action::Direction::Request, text, .. } => {
            ("sent to store", text.clone())
        }
        Kind::AdapterTraffic { text, .. } => ("store replied", text.clone()),
        Kind::RetryPlanned { slot, .. } => ("retry planned", format!("will retry {slot}")),
        Kind::RetryDropped { slot, .. } => ("retry dropped", format!("no longer retries {slot}")),
        Kind::FoundDone { slot, .. } => ("found done", format!("{slot} is done")),
        Kind::MarkedDone { slot, .. } => ("marked done", format!("{slot} is done")),
        Kind::Application { note: Note::Output { text } } => ("output", text.clone()),
        Kind::Application { note } => ("application", note.to_string()),
        Kind::AdapterOutput { text } => ("adapter wrote", text.clone()),
        Kind::AdapterFailed { text, .. } => ("adapter failed", text.clone()),
        Kind::Sent { command, .. } if domain::strategy::own::is_session(&command.session) => {
            ("adapter asked", command.text.clone())
        }
        Kind::Sent { command, .. } => ("command sent", format!("{} to {}", command.name, command.to)),
        Kind::Answered { name, reply, took_us, .. } => {
            let reply = result(&CommandReply::Store(reply.clone()));
            ("command answered", format!("{name}: {reply}, {}", words::fine_ms(*took_us)))
        }
        Kind::Granted { epoch, token, .. } => {
            ("got the lock", format!("token {}{}", words::token(&token.0), epoch_words(*epoch)))
        }
        Kind::Extended { attempt, .. } => ("lease renewed", attempt.to_string()),
        Kind::Entered { attempt, epoch, .. } => ("job began", format!("{attempt}{}", epoch_words(*epoch))),
        Kind::StopAsked { attempt } => ("stop requested", attempt.to_string()),
        Kind::WorkEnded { attempt, how } => ("work ended", format!("{attempt}: {how:?}")),
        Kind::EffectSent { slot, sink, epoch, .. } => {
            ("payment sent", format!("{} to {sink}{}", slot_label(slot), epoch_words(*epoch)))
        }
        Kind::EffectAnswered { answer, took_us, .. } => {
            ("payment answered", format!("{}, {}", words::answer(answer), words::fine_ms(*took_us)))
        }
        Kind::Left { attempt, why, .. } => ("job ended", format!("{attempt}: {}", reason(why))),
        Kind::Finished { slot, outcome, why, .. } => {
            ("finished", format!("{} {}: {}", slot_label(slot), outcome.name(), reason(why)))
        }
        Kind::LinkPassed { name, direction, kept_us, .. } => {
            let what = name.as_ref().map_or("message", LoggedName::as_str);
            let way = if *direction == domain::action::Direction::Request { "request" } else { "reply" };
            ("link passed", format!("{what}, {way}, kept {}", words::fine_ms(*kept_us)))
        }
        Kind::StoreSays { lock, state, owner, epoch, ttl_ms, .. } => {
            let owner = owner.as_ref().map(|owner| format!(" by {}", owner.replica)).unwrap_or_default();
            let ttl = ttl_ms.map(|ms| format!(", ttl {ms} ms")).unwrap_or_default();
            ("store says", format!("{lock}: {}{owner}{}{ttl}", state.name(), epoch_words(*epoch)))
        }
        Kind::Row { table, key, row } => {
            ("row changed", format!("{table} {key}{}", if row.is_none() { " deleted" } else { "" }))
        }
        Kind::Key { key, value, pttl_ms } => match value {
            None => ("key read", format!("{key}: absent")),
            Some(value) => ("key read", format!("{key} = {}, pttl {pttl_ms}", words::token(value))),
        },
        Kind::Audited { attempt, slot, outcome, .. } => {
            ("audit row", format!("{} {} by {attempt}", slot_label(slot), outcome.name().to_ascii_uppercase()))
        }
        Kind::EffectSettled { attempt, slot, answer, nth, .. } => {
            ("payment settled", format!("{} from {attempt}: {}, {nth}×", slot_label(slot), words::answer(answer)))
        }
    }
}

fn reason(why: &domain::event::LoggedWhy) -> String {
    domain::strategy::label_in_words(&why.to_string())
}
