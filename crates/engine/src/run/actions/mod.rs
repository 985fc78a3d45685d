//! Performs actions, such as pausing a replica, for a script or an interactive run. Each action is implemented in a
//! file here. Its parameters and description are in [`domain::action`].
//!
//! An action returns only when its effect is complete: a pause when every thread is stopped, a kill when the process is
//! gone, a start when the replica is ready. An action that is impossible returns an error and changes nothing.
//! [`domain::situation`] decides that, so the actions need not.

use domain::action::{Action, LinkSet, RoleStep};
use domain::event::Kind;
use domain::ids::Endpoint;
use domain::situation::Obstacle;

use super::environment::Environment;
use super::error::ActionError;
use super::{lockstep, postgres_pair, redis_pair};
use crate::link::LinkError;

mod add;
mod advance;
mod assert;
mod call;
mod cancel;
mod chaos;
mod clock;
mod cut;
mod delay;
mod drain;
mod elapse;
mod error_reply;
mod failover;
mod fire;
mod heal;
mod hold;
mod kill;
mod let_go;
mod lose_reply;
mod node;
mod pass;
mod pass_lease;
pub(super) mod pass_time;
mod pause;
mod postgres;
mod process;
mod redis;
mod remove;
mod reset;
mod resume;
mod role;
mod schedule;
mod set;
mod sql;
mod start;
mod step;
mod terminate_backend;
mod time;
mod wait;
mod waiters;

pub use set::check as check_change;
pub use step::has_move;

/// Performs an action as step number `step` of the script, and logs its beginning and its end.
pub async fn step(env: &Environment, step: u32, action: &Action) -> Result<(), ActionError> {
    // Resolve the aliases that `role` steps have assigned, so that the log has the replicas' real names.
    let action = &action.clone().renamed(|name| env.state().aliases.resolve(name));
    env.recorder.note(Kind::StepBegan { step, action: action.clone() });

    let mut result = if let Err(obstacle) = check(env, action) {
        Err(obstacle.into())
    } else if env.is_live() {
        Box::pin(perform_and_poll_waiters(env, action)).await
    } else {
        tokio::select! {
            result = Box::pin(perform_and_poll_waiters(env, action)) => result,
            // A store has crashed. End the step now, instead of waiting for the store until the step times out.
            why = env.stores.wait_for_crash() => Err(ActionError::Lab(why)),
        }
    };

    if result.is_ok() {
        result = Box::pin(pass_time::age_stores(env)).await;
    }
    if result.is_ok() && env.is_in_lockstep() && needs_quiescence_wait(action) {
        Box::pin(lockstep::wait_until_quiescent(env)).await;
        result = Box::pin(waiters::take_turns(env)).await;
    }

    let problem = result.as_ref().err().map(ActionError::problem);
    env.recorder.note(Kind::StepEnded { step, problem });
    result
}

/// Brings the run to where an `elapse` step of the same length would have left it.
pub(super) async fn follow_sleep(env: &Environment, skipped_ms: u64) -> Result<(), ActionError> {
    elapse::after_sleep(env, skipped_ms).await?;

    if env.is_in_lockstep() {
        Box::pin(lockstep::wait_until_quiescent(env)).await;
        Box::pin(waiters::take_turns(env)).await?;
    }
    Ok(())
}

/// Whether, in lockstep, the action must be followed by a wait until the run is quiescent. The other actions change
/// nothing, or do that waiting themselves.
fn needs_quiescence_wait(action: &Action) -> bool {
    !matches!(
        action,
        Action::Wait(_) | Action::Assert(_) | Action::Step { .. } | Action::StepEach { .. } | Action::PassTime { .. }
    )
}

fn check(env: &Environment, action: &Action) -> Result<(), Obstacle> {
    // The name in a `role` step is an alias, which the log keeps.
    let Action::Role(role) = action else { return env.check(action) };
    let replica = env.state().aliases.resolve(&role.replica);
    env.check(&Action::Role(RoleStep { replica, ..role.clone() }))
}

/// Starts the standby of each replication link in `links`, unless that standby is already running.
async fn start_standbys(env: &Environment, links: &LinkSet) -> Result<(), ActionError> {
    if links.endpoint.contains(&Endpoint::PostgresReplica) {
        postgres_pair::ensure_started(env).await?;
    }
    for node in links.replicated_redis_nodes() {
        redis_pair::ensure_started(env, node).await?;
    }
    Ok(())
}

/// Changes one link after the other. In lockstep, the requests that they let go thus reach the store in that order.
async fn each_link_in_turn(
    env: &Environment,
    links: &LinkSet,
    act: impl Fn(&str, Endpoint) -> Result<(), LinkError>,
) -> Result<(), ActionError> {
    for (name, endpoint) in links.each() {
        act(&name, endpoint).map_err(ActionError::lab)?;
        if env.is_in_lockstep() && links.replica.len() > 1 {
            lockstep::wait_for_late_requests(env, &name, endpoint).await;
        }
    }
    Ok(())
}

/// The actions that really wait may depend on a replica that waits for the lock.
async fn perform_and_poll_waiters(env: &Environment, action: &Action) -> Result<(), ActionError> {
    let waits_in_real_time =
        matches!(action, Action::Wait(_) | Action::Advance(_) | Action::Drain(_) | Action::Chaos { .. });
    tokio::select! {
        result = Box::pin(perform(env, action)) => result,
        Err(error) = waiters::keep_taking_turns(env), if waits_in_real_time && env.is_in_lockstep() => Err(error),
    }
}

async fn perform(env: &Environment, action: &Action) -> Result<(), ActionError> {
    match action {
        Action::Fire(fire) => fire::run(env, fire).await,
        Action::Advance(advance) => advance::run(env, advance).await,
        Action::Wait(wait) => wait::run(env, wait).await,
        Action::Assert(assert) => assert::run(env, assert).await,
        Action::Pause(names) => pause::run(env, names).await,
        Action::Resume(names) => resume::run(env, names).await,
        Action::Kill(names) => kill::run(env, names).await,
        Action::Start(names) => start::run(env, names).await,
        Action::Cancel(names) => cancel::run(env, names),
        Action::Add(names) => add::run(env, names).await,
        Action::Remove(names) => remove::run(env, names).await,
        Action::Drain(drain) => drain::run(env, drain).await,
        Action::Set(change) => set::run(env, change).await,
        Action::Cut(links) => cut::run(env, links).await,
        Action::Heal { links, drop } => heal::run(env, links, *drop).await,
        Action::Delay { links, ms, jitter_ms } => delay::run(env, links, *ms, *jitter_ms).await,
        Action::Hold { links, what, nth } => hold::run(env, links, *what, *nth).await,
        Action::LetGo { links, what } => let_go::run(env, links, *what).await,
        Action::Clock { replica, shift_ms } => clock::run(env, replica, *shift_ms).await,
        Action::Node(node) => node::run(env, node).await,
        Action::Failover(node) => failover::run(env, *node).await,
        Action::Postgres(what) => postgres::run(env, *what).await,
        Action::TerminateBackend(names) => terminate_backend::run(env, names).await,
        Action::Elapse { ms } => elapse::run(env, *ms).await,
        Action::Step { replica, until } => step::run(env, std::slice::from_ref(replica), *until).await,
        Action::StepEach { replica, until } => step::run(env, replica, *until).await,
        Action::PassLease => pass_lease::run(env).await,
        Action::PassTime { ms } => pass_time::run(env, *ms).await,
        Action::LoseReply(links) => lose_reply::run(env, links),
        Action::ErrorReply { links, error, nth, lasts } => error_reply::run(env, links, *error, *nth, *lasts),
        Action::Reset => reset::run(env).await,
        Action::Chaos { seed, faults, limit_ms } => chaos::run(env, *seed, *faults, *limit_ms).await,
        Action::Sql(statement) => sql::run(env, statement).await,
        Action::Redis { command, node } => redis::run(env, *node, command).await,
        Action::Role(role_step) => role::run(env, role_step).await,
        Action::Schedule(update) => schedule::run(env, update).await,
        Action::Time(to) => time::run(env, to).await,
        Action::Call(call) => call::run(env, call).await,
        Action::Session(_) => Err(ActionError::NotSupported { action: action.name() }),
    }
}
