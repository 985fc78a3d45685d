//! The setting `lockstep`: a step lasts until the run is quiescent, which means that nothing in it changes by itself
//! any more. The result then depends only on the order of the moves, so that an undo or a saved file can repeat it.
//!
//! | what is under way | what the step does |
//! |---|---|
//! | a command, a payment or a short job | waits for its answer or its timeout |
//! | the repeat of a command that got no answer | leaves it at a gate, for the next `step` |
//! | a replica that waits for the lock | lets it ask once (`actions/waiters.rs`), or waits until Postgres has queued it |
//! | a payment or an audit row that a fault holds back | leaves it there; it has no timeout |
//! | new connections, audit rows and late messages | waits for them, with the links' delays lifted |

use std::time::Duration;

use domain::event::CommandName;
use domain::ids::{AttemptId, Endpoint, SinkName};
use domain::setup::Setup;
use futures_util::future::join_all;
use tokio::time::{sleep, timeout};

use super::environment::Environment;
use super::state::{AttemptState, OpenCommand, ReplicaState, RunState, holds_requests};
use super::{postgres_pair, redis_pair};
use crate::clock::now_us;
use crate::protocol::control::ControlMessage;
use crate::protocol::session::SessionName;

/// A step ends after this time even if the run is not quiescent. No setting in the lab's controls leads to that.
const LIMIT: Duration = Duration::from_secs(20);

/// Nothing reports that a store has read a late request, or that the end of a connection is still on its way.
const ARRIVAL_TIME: Duration = Duration::from_millis(40);

/// A read fails at once if it uses a connection that a restart of the store has broken.
const MAX_READS: usize = 3;

/// How long a store may take to reply to a request that a link has let go.
const LATE_REPLY_LIMIT: Duration = Duration::from_secs(1);

/// The sessions that wait for a lock in Postgres. Nothing reports that, so it is read again and again.
const BLOCKED_SESSIONS: &str = "\
select application_name from pg_stat_activity
 where datname = current_database() and cardinality(pg_blocking_pids(pid)) > 0";
const BLOCKED_INTERVAL: Duration = Duration::from_millis(5);
/// Postgres cuts longer application names off.
const MAX_NAME_BYTES: usize = 63;

/// Returns when the run is quiescent, and its log is up to date.
pub(super) async fn wait_until_quiescent(env: &Environment) {
    let seq = env.recorder.log().newest();
    wait_for_answers(env, &env.replicas.names()).await;
    env.links.lift_delays(|_| true);
    if timeout(LIMIT, catch_up(env, seq)).await.is_err() {
        tracing::warn!("a step ended before its run had come to rest");
    }
    // A payment has no timeout, so its delay decides nothing.
    let is_fast_replay = env.fast_replay.is_some();
    env.links.lift_delays(|to| is_fast_replay && to == Endpoint::Bank);
}

/// Returns when these replicas wait for nothing that will come by itself.
pub(super) async fn wait_for_answers(env: &Environment, names: &[String]) {
    let answered = async {
        loop {
            join_all(names.iter().map(|name| wait_for_answers_of(env, name))).await;
            if are_queued(env, names).await {
                return;
            }
            sleep(BLOCKED_INTERVAL).await;
        }
    };
    if timeout(LIMIT, answered).await.is_err() {
        tracing::warn!("a step ended while a replica was still waiting for an answer");
    }
}

/// Whether Postgres keeps each open command of these replicas waiting that may wait there. Its queue then has the order
/// of the moves. Any other such command is still on its way, or has got the lock.
async fn are_queued(env: &Environment, names: &[String]) -> bool {
    let setup = env.state().setup.clone();
    let sessions_of = |name: &String| {
        let setup = setup.of_replica(name);
        env.state_watch.read(|run| ReplicaView::of(run, name, &setup).map(|view| view.sessions_waiting_in_postgres()))
    };
    let sessions: Vec<String> = names.iter().filter_map(sessions_of).flatten().collect();
    if sessions.is_empty() {
        return true;
    }
    let Ok(blocked) = env.observer.rows(BLOCKED_SESSIONS).await else { return true };
    sessions.iter().all(|name| blocked.iter().any(|one| one == name.get(..MAX_NAME_BYTES).unwrap_or(name)))
}

/// Returns when the replica only waits for timeouts of requests that do not reach their store. No other replica can
/// notice them, so the next one need not wait.
pub(super) async fn wait_until_cut_off(env: &Environment, name: &str) {
    let setup = env.state().setup.of_replica(name);
    let is_cut_off = |run: &RunState| ReplicaView::of(run, name, &setup)?.is_cut_off().then_some(());
    while env.state_watch.until(LIMIT, is_cut_off).await.is_some() {
        // The replica may be about to send to further nodes.
        env.replicas.flush(name).await;
        if env.state_watch.read(is_cut_off).is_some() {
            return;
        }
    }
    std::future::pending().await
}

/// Returns when the store has carried out the requests that the replica's link has just let go.
pub(super) async fn wait_for_late_requests(env: &Environment, name: &str, store: Endpoint) {
    let setup = env.state().setup.of_replica(name);
    let (is_held, has_replies) =
        env.state_watch.read(|run| (holds_requests(&run.situation, name, store), run.situation.reaches(name, store)));
    if is_held {
        return;
    }
    let may_be_queued = |run: &RunState| {
        ReplicaView::of(run, name, &setup).is_some_and(|view| !view.sessions_waiting_in_postgres().is_empty())
    };
    if env.state_watch.read(may_be_queued) {
        return wait_for_answers(env, &[name.to_owned()]).await;
    }
    let has_replied = |run: &RunState| {
        run.replicas.get(name).is_none_or(|one| one.held_back.iter().all(|(to, _)| *to != store)).then_some(())
    };
    env.state_watch.until(if has_replies { LATE_REPLY_LIMIT } else { ARRIVAL_TIME }, has_replied).await;
}

/// Returns when the replica has got as far with a new tick as it gets by itself, unless a fault slows it down.
pub(super) async fn wait_for_first_answers(env: &Environment, name: &str) {
    let setup = env.state().setup.of_replica(name);
    let has_begun = |run: &RunState| {
        let is_slowed = |command: &OpenCommand| {
            !run.situation.reaches(name, command.to) || run.situation.link(name, command.to).delay_ms > 0
        };
        ReplicaView::of(run, name, &setup)
            .is_none_or(|view| view.is_answered() || view.awaited().any(is_slowed))
            .then_some(())
    };
    env.state_watch.until(LIMIT, has_begun).await;
}

/// The replica's attempts that ask for the lock again when they get their turn.
pub(super) fn awaiting_turn(run: &RunState, name: &str, setup: &Setup) -> Vec<AttemptId> {
    let Some(view) = ReplicaView::of(run, name, setup).filter(|_| !run.is_blocked(name)) else { return Vec::new() };
    view.replica.attempts.iter().filter(|(_, one)| view.awaits_turn(one)).map(|(id, _)| id.clone()).collect()
}

/// Whether the replica waits for the lock, by asking again or in the store.
pub(super) fn is_waiter(run: &RunState, name: &str, setup: &Setup) -> bool {
    !awaiting_turn(run, name, setup).is_empty()
        || ReplicaView::of(run, name, setup).is_some_and(|view| view.waits_in_store())
}

async fn wait_for_answers_of(env: &Environment, name: &str) {
    let setup = env.state().setup.of_replica(name);
    // A timeout takes its time if that is a good part of the lease.
    let is_fast_replay =
        env.fast_replay.is_some() && setup.lease_ms > 3 * setup.store_timeout_ms.max(setup.node_timeout_ms);
    let needs_no_time = |run: &RunState| {
        ReplicaView::of(run, name, &setup)
            .is_none_or(|view| view.is_answered() || (is_fast_replay && view.can_only_time_out()))
    };
    loop {
        env.state_watch.until(LIMIT, |run| needs_no_time(run).then_some(())).await;
        env.replicas.flush(name).await;
        let (is_answered, may_time_out_now) = env
            .state_watch
            .read(|run| (ReplicaView::of(run, name, &setup).is_none_or(|view| view.is_answered()), needs_no_time(run)));
        if is_answered {
            return;
        }
        if may_time_out_now {
            // If the replica is gone, the next round finds that out.
            _ = env.replicas.send_control(name, ControlMessage::TimeOut);
            env.replicas.flush(name).await;
        }
    }
}

/// Waits for connections, audit rows and late messages. Every replica has been flushed since the event `asked_seq`.
async fn catch_up(env: &Environment, asked_seq: u64) {
    let setup = env.state().setup.clone();
    let names = env.replicas.names();
    let setups: Vec<Setup> = names.iter().map(|name| setup.of_replica(name)).collect();
    let has_caught_up = |run: &RunState| {
        let mut views = names.iter().zip(&setups).filter_map(|(name, setup)| ReplicaView::of(run, name, setup));
        views.all(|view| view.is_answered() && view.has_caught_up())
    };
    loop {
        env.state_watch.until(LIMIT, |run| has_caught_up(run).then_some(())).await;
        if env.has_had_faults() {
            sleep(ARRIVAL_TIME).await;
        }
        env.bank.wait_until_idle().await;
        if env.has_had_faults() || env.recorder.log().newest() > asked_seq {
            wait_for_answers(env, &names).await;
        }
        if env.state_watch.read(has_caught_up) {
            break;
        }
    }
    read_stores(env).await;
}

/// Brings the standbys and the log up to date with the stores that run. The step stands even if one cannot be read.
pub(super) async fn read_stores(env: &Environment) {
    let situation = env.state_watch.read(|run| run.situation.clone());
    let runs = |store: &Endpoint| env.stores.check_runs(*store).is_ok();
    for primary in Endpoint::of_replicas().filter(runs) {
        match situation.standby_of(primary).filter(|standby| situation.reaches(&primary.to_string(), *standby)) {
            Some(Endpoint::RedisReplica(node)) => _ = redis_pair::wait_for_standby(env, node).await,
            Some(_) => _ = postgres_pair::wait_for_standby(env).await,
            None => {}
        }
    }
    if runs(&Endpoint::Postgres) {
        _ = env.observer.flush_notices().await;
    }
    read_locks(env).await;
}

/// Brings the locks in the log up to date, unless their store cannot answer.
pub(super) async fn read_locks(env: &Environment) {
    let stores = lock_stores(&env.state().setup);
    let is_readable = |store: &Endpoint| matches!(store, Endpoint::Redis(_)) || env.stores.check_runs(*store).is_ok();
    if stores.iter().all(is_readable) {
        for _ in 0..MAX_READS {
            if env.observer.read_now().await.is_ok() {
                break;
            }
        }
    }
}

/// Cuts off the replicas that wait in Postgres. They would get the lock when the end of the run kills its holder.
pub(super) fn cut_off_waiters(env: &Environment) {
    for name in env.replicas.names() {
        let setup = env.state().setup.of_replica(&name);
        let waits = |run: &RunState| {
            let replica = run.replicas.get(&name);
            replica.is_some_and(|replica| ReplicaView { run, name: &name, replica, setup: &setup }.waits_in_store())
        };
        if env.state_watch.read(waits) {
            // Without a link, there is nothing to cut.
            _ = env.links.cut(&name, Endpoint::Postgres);
        }
    }
}

/// Whether the replica cannot finish its job before a fault ends.
pub(super) fn has_stuck_payment(run: &RunState, name: &str, setup: &Setup) -> bool {
    ReplicaView::of(run, name, setup).is_some_and(|view| view.replica.attempts.values().any(|one| view.is_stuck(one)))
}

/// Whether the replica is about to do something without any timer, such as to receive an answer.
pub(super) fn is_acting(run: &RunState, name: &str, setup: &Setup) -> bool {
    let Some(view) = ReplicaView::of(run, name, setup) else { return false };
    let goes_on = |attempt: &AttemptState| is_job_over(attempt) || (attempt.awaits_sink() && !view.is_stuck(attempt));
    let is_queued = |command: &OpenCommand| setup.is_in_lockstep() && view.may_wait_in_store(command);
    view.replica.commands.values().any(|command| !view.will_time_out(command) && !is_queued(command))
        || view.replica.attempts.values().any(goes_on)
}

/// Whether the job has had its time, and the replica has yet to say so, as after a pause.
fn is_job_over(attempt: &AttemptState) -> bool {
    attempt.works_until_us.is_some_and(|until_us| until_us <= now_us())
}

fn is_in_long_wait(attempt: &AttemptState) -> bool {
    attempt.long_wait_until_ms.is_some() && !is_job_over(attempt)
}

/// Without a lock, the observer still reads Postgres.
fn lock_stores(setup: &Setup) -> &'static [Endpoint] {
    let stores = setup.info(&setup.strategy).map(|info| info.uses);
    stores.filter(|stores| !stores.is_empty()).unwrap_or(&[Endpoint::Postgres])
}

/// A replica that can act, in its run.
struct ReplicaView<'a> {
    run: &'a RunState,
    name: &'a str,
    replica: &'a ReplicaState,
    setup: &'a Setup,
}

impl<'a> ReplicaView<'a> {
    fn of(run: &'a RunState, name: &'a str, setup: &'a Setup) -> Option<ReplicaView<'a>> {
        let replica = run.replicas.get(name).filter(|replica| replica.runs())?;
        let is_in_long_job = replica.attempts.values().any(is_in_long_wait);
        (!is_in_long_job || !run.is_blocked(name)).then_some(ReplicaView { run, name, replica, setup })
    }

    fn reaches(&self, store: Endpoint) -> bool {
        self.run.situation.reaches(self.name, store)
    }

    fn awaited(&self) -> impl Iterator<Item = &OpenCommand> {
        self.replica.commands.values().filter(|command| match command.name {
            Some(CommandName::Audit) => false,
            // A renewal has no gate, and is repeated for as long as the fault lasts.
            Some(CommandName::Renew) if command.is_repeat => !self.will_time_out(command),
            _ => true,
        })
    }

    fn will_time_out(&self, command: &OpenCommand) -> bool {
        !self.reaches(command.to) || 2 * self.run.situation.link(self.name, command.to).delay_ms >= command.timeout_ms
    }

    fn can_only_time_out(&self) -> bool {
        self.awaited().next().is_some() && self.awaited().all(|command| self.will_time_out(command))
    }

    fn is_cut_off(&self) -> bool {
        let never_arrives = |command: &OpenCommand| {
            holds_requests(&self.run.situation, self.name, command.to) || !self.run.store_runs(command.to)
        };
        self.awaited().next().is_some() && self.awaited().all(never_arrives)
    }

    fn may_wait_in_store(&self, command: &OpenCommand) -> bool {
        command.timeout_ms > self.setup.store_timeout_ms.max(self.setup.node_timeout_ms)
    }

    fn waits_in_store(&self) -> bool {
        self.awaited().any(|command| self.may_wait_in_store(command))
    }

    fn sessions_waiting_in_postgres(&self) -> Vec<String> {
        let waits = |command: &&OpenCommand| {
            command.to == Endpoint::Postgres && self.reaches(command.to) && self.may_wait_in_store(command)
        };
        let name_of = |command: &OpenCommand| SessionName {
            replica: self.name.to_owned(),
            incarnation: self.replica.incarnation,
            session: command.session.clone(),
        };
        self.awaited().filter(waits).map(|command| name_of(command).to_string()).collect()
    }

    fn awaits_turn(&self, attempt: &AttemptState) -> bool {
        let pauses = attempt.is_waiting && attempt.long_wait_until_ms.is_none() && attempt.at.is_empty();
        pauses && self.setup.acquire_timeout_ms > 0 && attempt.progress.finished.is_none()
    }

    fn is_stuck(&self, attempt: &AttemptState) -> bool {
        let sink = if self.setup.sink == SinkName::Bank { Endpoint::Bank } else { Endpoint::Postgres };
        attempt.awaits_sink() && !self.reaches(sink)
    }

    fn is_answered(&self) -> bool {
        let replica = self.replica;
        let waits_for_a_move = |attempt: &AttemptState| {
            let waits = !attempt.at.is_empty() || is_in_long_wait(attempt);
            let waits_for_lock =
                self.awaits_turn(attempt) || (self.waits_in_store() && attempt.progress.granted.is_none());
            waits_for_lock || if attempt.awaits_sink() { self.is_stuck(attempt) } else { waits }
        };
        // A replica that has not read the schedules keeps its ticks for later.
        let has_begun = replica.fired.is_empty() || replica.catalog.is_empty();
        has_begun
            && self.awaited().all(|command| self.may_wait_in_store(command))
            && replica.attempts.values().all(waits_for_a_move)
    }

    fn has_caught_up(&self) -> bool {
        let replica = self.replica;
        let has_audited = replica.commands.values().all(|command| command.name != Some(CommandName::Audit));
        if self.reaches(Endpoint::Postgres) && !(replica.is_ready() && has_audited) {
            return false;
        }
        // A replica connects to ZooKeeper only when it has a command to send.
        let stores = lock_stores(self.setup).iter().chain(&[Endpoint::Postgres, Endpoint::Bank]).copied();
        let mut needed = stores.filter(|store| *store != Endpoint::ZooKeeper && self.reaches(*store));
        let is_connected =
            |store| replica.sessions.keys().any(|(to, _)| *to == store) && replica.has_sessions(store, 0);
        replica.catalog.is_empty() || (needed.all(is_connected) && !replica.has_needless_retry())
    }
}
