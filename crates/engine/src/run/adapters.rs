//! Monitors adapters, the processes that wrap user-supplied locks ("own locks"), during a run.

use std::sync::Arc;
use std::time::Duration;

use domain::event::{Event, Kind};
use domain::setup::Setup;

use super::environment::Environment;
use super::error::ActionError;
use super::state::RunState;
use crate::clock::now_us;

/// How long a script waits for a lock adapter's answer, on top of the request's own timeout (`wait_ms`). The script
/// then continues without the answer.
const ANSWER_MARGIN: Duration = Duration::from_secs(8);
const FOREVER: Duration = Duration::from_secs(365 * 86_400);

/// Checks that each user-supplied lock in the set-up is registered. If a guard needs fencing tokens, also checks that
/// the lock provides them.
pub(super) fn check(setup: &Setup) -> Result<(), ActionError> {
    if setup.needs_scripts() {
        return Err(ActionError::NotApplicable(domain::strategy::your_lock::ONLY_IN_HOMEWORK));
    }
    for name in setup.strategy_names() {
        match (name.own(), setup.profile(name)) {
            (Some(lock), None) => return Err(ActionError::NoOwnLock(lock.to_owned())),
            (_, Some(profile)) if setup.needs_epochs() && !profile.has_fence => {
                return Err(ActionError::NotApplicable(
                    "this check needs fencing tokens, but the lock's adapter reports no fence",
                ));
            }
            _ => {}
        }
    }
    Ok(())
}

/// Completes when the replica has waited too long for its adapter, and logs that the adapter hangs.
pub(super) async fn wait_for_hang(env: &Environment, name: &str) -> ActionError {
    let blocking_request = |run: &RunState| run.blocking_request(name).cloned();
    loop {
        let Some(request) = env.state_watch.until(FOREVER, blocking_request).await else { continue };
        let answer_timeout = ANSWER_MARGIN + Duration::from_micros(request.due_us.saturating_sub(now_us()));
        let is_unblocked = |run: &RunState| (blocking_request(run).as_ref() != Some(&request)).then_some(());
        if env.state_watch.until(answer_timeout, is_unblocked).await.is_none() {
            return ActionError::GateUnreachable(log_hang(env, name, &request.op));
        }
    }
}

/// Logs the adapter requests that are still unanswered and overdue when the run ends.
pub(super) fn log_open_requests(env: &Environment) {
    for name in env.replicas.names() {
        let unanswered =
            env.state_watch.read(|run| run.blocking_request(&name).filter(|_| !run.adapters.hangs(&name)).cloned());
        if let Some(request) = unanswered.filter(|request| request.due_us < now_us()) {
            log_hang(env, &name, &request.op);
        }
    }
}

/// Returns the first three distinct messages in `events` that report an adapter failure.
pub fn failures(events: &[Arc<Event>]) -> Vec<String> {
    let mut texts = Vec::new();
    for event in events {
        if let Kind::AdapterFailed { text, .. } = &event.kind
            && texts.len() < 3
            && !texts.contains(text)
        {
            texts.push(text.clone());
        }
    }
    texts
}

pub(super) fn log_hang(env: &Environment, name: &str, op: &str) -> String {
    let text = format!("The adapter of {name} hangs: it did not answer the {op} request.");
    env.recorder.note(Kind::AdapterFailed { name: name.to_owned(), hangs: true, text: text.clone() });
    text
}
