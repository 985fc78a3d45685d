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

const ANSWER_LIMIT: Duration = Duration::from_millis(ANSWER_LIMIT_MS);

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
    let before = env.state_watch.read(|run| run.adapters.callers.of(name));
    let Some(lock) = call.lock.clone().or_else(|| Some(env.state().catalog.first()?.name.clone())) else {
        return Err(ActionError::BadValue("`call` needs a schedule, whose name is that of the lock".to_owned()));
    };
    if !before.would_send(call.request, &lock) {
        return Ok(());
    }
    if call.request != Request::Cancel && !profile.several_locks && before.other_lock(&lock).is_some() {
        return Err(ActionError::NotApplicable(
            "one replica asks for two lock names, but the adapter's answer to hello does not say \"several_locks\":true",
        ));
    }
    // The page pairs a request with its answer by this number. A position in the log is never used twice.
    let command = CommandId(u32::MAX - u32::try_from(env.recorder.log().newest()).unwrap_or_default());
    env.replicas.send_control(name, ControlMessage::Call { request: call.request, lock, command })?;
    if !until(env, name, ANSWER_LIMIT, |caller| caller.sent > before.sent).await {
        return Err(ActionError::Inconclusive(format!("{name} did not pass the call on to its adapter")));
    }
    if !call.background && call.request != Request::Cancel {
        wait_until(env, name, |caller| caller.open.is_none() || caller.held > before.held).await;
    }
    Ok(())
}

/// Waits until the replica's call has been answered. An adapter that hangs is a result, and no error of the run.
pub(super) async fn wait_for_answer(env: &Environment, name: &str) -> Result<(), ActionError> {
    wait_until(env, name, |caller| caller.open.is_none()).await;
    Ok(())
}

async fn wait_until(env: &Environment, name: &str, is_done: impl Fn(Caller) -> bool) {
    let open = env.state_watch.read(|run| run.adapters.callers.of(name).open.filter(|_| !run.adapters.hangs(name)));
    let Some((request, due_us)) = open else { return };
    let limit = ANSWER_LIMIT + Duration::from_micros(due_us.saturating_sub(now_us()));
    if !until(env, name, limit, is_done).await {
        log_hang(env, name, request.name().as_str());
    }
}

/// Whether the replica's calls satisfy `is_done`, or its process has gone, within `limit`.
async fn until(env: &Environment, name: &str, limit: Duration, is_done: impl Fn(Caller) -> bool) -> bool {
    let runs = |run: &RunState| run.replicas.get(name).is_some_and(|replica| replica.runs());
    let check = |run: &RunState| (!runs(run) || is_done(run.adapters.callers.of(name))).then_some(());
    env.state_watch.until(limit, check).await.is_some()
}
