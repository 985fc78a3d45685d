//! `call`: sends one request to the adapter of an own lock. The step ends with the answer, or as soon as a link holds
//! back a message of that replica. A call that a program would not make at this point is skipped.

use std::time::Duration;

use domain::action::{ANSWER_LIMIT_MS, Call, Request};
use domain::ids::CommandId;

use crate::clock::now_us;
use crate::protocol::control::ControlMessage;
use crate::run::adapters::log_hang;
use crate::run::environment::Environment;
use crate::run::error::ActionError;
use crate::run::state::Caller;
use crate::run::state::RunState;

const ANSWER_TIMEOUT: Duration = Duration::from_millis(ANSWER_LIMIT_MS);

pub(super) async fn run(env: &Environment, call: &Call) -> Result<(), ActionError> {
    let name = &call.replica;
    let strategy = env.state().setup.of_replica(name).strategy;
    let Some(profile) = env.state().setup.profile(&strategy).cloned() else {
        let text = "`call` sends a request to the adapter of an own lock; set strategy = \"own/NAME\", and name the \
                    adapter with --lock";
        return Err(ActionError::BadValue(text.to_owned()));
    };
    if call.request == Request::Cancel && !profile.can_cancel {
        return Err(ActionError::NotApplicable("the adapter's answer to hello does not say \"cancel\":true"));
    }
    let caller_before = env.state_watch.read(|run| run.adapters.callers.of(name));
    let Some(lock) = call.lock.clone().or_else(|| Some(env.state().catalog.first()?.name.clone())) else {
        return Err(ActionError::BadValue("`call` needs a schedule, whose name is that of the lock".to_owned()));
    };
    if !caller_before.would_send(call.request, &lock) {
        return Ok(());
    }
    if call.request != Request::Cancel && !profile.several_locks && caller_before.other_lock(&lock).is_some() {
        return Err(ActionError::NotApplicable(
            "one replica asks for two lock names, but the adapter's answer to hello does not say \"several_locks\":true",
        ));
    }
    // The page pairs a request with its answer by this number. A position in the log is never used twice.
    let command = CommandId(u32::MAX - u32::try_from(env.recorder.log().newest()).unwrap_or_default());
    env.replicas.send_control(name, ControlMessage::Call { request: call.request, lock, command })?;
    if !wait_for_caller(env, name, ANSWER_TIMEOUT, |caller| caller.sent_calls > caller_before.sent_calls).await {
        return Err(ActionError::Inconclusive(format!("{name} did not pass the call on to its adapter")));
    }
    if !call.background && call.request != Request::Cancel {
        let is_answered_or_held =
            |caller: Caller| caller.open_call.is_none() || caller.held_requests > caller_before.held_requests;
        wait_or_log_hang(env, name, is_answered_or_held).await;
    }
    Ok(())
}

/// Waits until the replica's call has been answered. An adapter that hangs is a result, and no error of the run.
pub(super) async fn wait_for_answer(env: &Environment, name: &str) -> Result<(), ActionError> {
    wait_or_log_hang(env, name, |caller| caller.open_call.is_none()).await;
    Ok(())
}

/// Waits until the replica's calls satisfy `is_done`. Logs that the adapter hangs if its answer is overdue.
async fn wait_or_log_hang(env: &Environment, name: &str, is_done: impl Fn(Caller) -> bool) {
    let open_call =
        env.state_watch.read(|run| run.adapters.callers.of(name).open_call.filter(|_| !run.adapters.hangs(name)));
    let Some((request, due_us)) = open_call else { return };
    let limit = ANSWER_TIMEOUT + Duration::from_micros(due_us.saturating_sub(now_us()));
    if !wait_for_caller(env, name, limit, is_done).await {
        log_hang(env, name, request.name().as_str());
    }
}

/// Whether the replica's calls satisfy `is_done`, or its process has gone, within `limit`.
async fn wait_for_caller(env: &Environment, name: &str, limit: Duration, is_done: impl Fn(Caller) -> bool) -> bool {
    let runs = |run: &RunState| run.replicas.get(name).is_some_and(|replica| replica.runs());
    let check = |run: &RunState| (!runs(run) || is_done(run.adapters.callers.of(name))).then_some(());
    env.state_watch.until(limit, check).await.is_some()
}
