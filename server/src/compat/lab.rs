//! The lab's forms as scripts use them, and the panel of `/api/runs/{id}/steps`.

use std::sync::Arc;

use app::run::data::MoveHistory;
use app::run::state::RunProjection;
use app::run::state::replica::{LabReplica, ProcessStatus};
use app::stage::run_status::{RunStatus, WatchedRun};
use domain::incident::Incident;
use domain::setup::{Gated, Setup};
use film::{Animation, Film, LESSON_STRATEGIES};
use html_escape::{encode_double_quoted_attribute, encode_text};
use serde_json::{Value, json};

use super::fields;
use crate::live::{OpenError, Sessions};

/// The names that `/lab/tick` has for some incidents besides their own, each with an icon.
pub const FAULTS: [(&str, &str, Incident); 4] = [
    ("pause-at-effect", "snow", Incident::LongPause),
    ("race-before", "power", Incident::CrashBeforePaying),
    ("race-after", "power", Incident::CrashAfterPaying),
    ("lost-reply", "cut", Incident::LostReply),
];

/// Gives a script a session in which no tick has fired. It keeps the lock, the schedules, the bank and the handler.
pub async fn set_gated(sessions: &Sessions, learner: &str, gated: bool) -> Result<(), OpenError> {
    let mut setup = sessions.initial_setup();
    if let Some(live) = sessions.find(learner) {
        let current = live.setup();
        if (current.gated != Gated::No) == gated {
            return Ok(());
        }
        let Setup { strategy, guard, handler, sink, schedules, .. } = current;
        setup = Setup { strategy, guard, handler, sink, schedules, ..setup };
    }
    if gated {
        let Setup { gated, lease_ms, store_timeout_ms, node_timeout_ms, .. } = Setup::by_hand();
        setup = Setup { gated, cron: false, lease_ms, store_timeout_ms, node_timeout_ms, ..setup };
    }
    sessions.replace(learner, setup).await.map(drop)
}

/// The frames of the incident with which the learner's session began, or the stage before any tick.
pub fn tick_json(sessions: &Sessions, learner: &str, position_in_line: Option<usize>) -> Value {
    let log = sessions.find(learner).map(|live| {
        // Reset the session's idle timeout.
        drop(live.watch());
        live.log().after(0)
    });
    let events = log.iter().flatten().map(Arc::as_ref);
    let run = RunProjection::of(events.clone());
    let film = run.incident.and_then(|_| Film::of(events)).unwrap_or_else(|| Film::before(&Setup::by_hand(), 0));
    let status = match (position_in_line, &run.trouble) {
        (Some(position), _) => RunStatus::InLine(position),
        (_, Some((_, problem))) => RunStatus::Failed(problem.text.clone()),
        _ if run.incident.is_none() || run.verdict().ticks.first().is_some_and(|tick| tick.is_over) => RunStatus::Ended,
        _ => RunStatus::Playing,
    };
    let fault = FAULTS.iter().find(|(.., incident)| run.incident == Some(*incident)).map_or("", |(name, ..)| name);
    let faults = FAULTS.map(|(name, icon, incident)| json!({ "name": name, "icon": icon, "title": incident.title(), "detail": incident.detail() }));
    let strategy = film.config.strategy.clone();
    let watched_run = WatchedRun { run: run.run, animation: Animation::of(film), status };
    let watched_run = fields::with_show(&watched_run, &watched_run.animation);
    json!({ "strategies": LESSON_STRATEGIES, "faults": faults, "strategy": strategy, "fault": fault, "screening": watched_run })
}

/// Each replica's next step for `schedule`, and the learner's moves. `history` is `None` if the run has ended.
pub fn steps_html(run: &RunProjection, schedule: &str, history: Option<MoveHistory>) -> String {
    let steps = run.replicas.iter().map(|(name, replica)| step_html(name, replica, schedule));
    steps.chain(history.map(moves_html)).collect()
}

fn step_html(name: &str, replica: &LabReplica, schedule: &str) -> String {
    let attempt = replica.attempts.get(schedule);
    let gate = attempt.and_then(|attempt| attempt.gate.as_ref());
    let (position, detail) = match (replica.process, attempt, gate) {
        (ProcessStatus::Stopped, ..) => ("stopped".to_owned(), "Resume the replica first."),
        (ProcessStatus::Dead, ..) => ("dead".to_owned(), "Start the replica first."),
        (_, Some(attempt), Some(gate)) => (format!("at gate {gate}"), attempt.next_command.as_str()),
        (_, Some(attempt), None) if attempt.finished.is_none() => {
            (attempt.machine.clone(), "The replica is running. Wait until it pauses at its next gate.")
        }
        _ => ("no tick".to_owned(), "Fire the next tick."),
    };
    let is_disabled = replica.process != ProcessStatus::Running || gate.is_none();
    let name = encode_double_quoted_attribute(name);
    format!(
        r#"<p data-step="{name}" aria-disabled="{is_disabled}"><b data-m="g:{name}">{}</b><code data-m="n:{name}">{}</code></p>"#,
        encode_text(&position),
        encode_text(detail)
    )
}

fn moves_html(MoveHistory { moves, address, can_replay, taken_back, .. }: MoveHistory) -> String {
    let mut html = match moves {
        0 => "No moves yet.".to_owned(),
        1 => "1 move. ".to_owned(),
        _ => format!("{moves} moves. "),
    };
    if !taken_back.is_empty() {
        html = format!("Taken back: <code>{}</code>. {html}", encode_text(&taken_back));
    }
    if moves > 0 && can_replay {
        html += &format!(r#"<a href="{}">Link to these moves</a>"#, encode_double_quoted_attribute(&address));
    }
    format!("<p>{html}</p>")
}
