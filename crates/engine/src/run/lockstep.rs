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
const QUIESCENCE_TIMEOUT: Duration = Duration::from_secs(20);

/// How long to wait for what no event reports: that a store has read a late request, or that the end of a connection
/// has arrived.
const ARRIVAL_GRACE_PERIOD: Duration = Duration::from_millis(40);

/// How often to try to read the locks. A read fails at once if a restart of the store has broken its connection.
const MAX_LOCK_READ_ATTEMPTS: usize = 3;

/// How long a store may take to reply to a request that a link has let go.
const LATE_REPLY_TIMEOUT: Duration = Duration::from_secs(1);

/// Lists the sessions that wait for a lock in Postgres. No notification reports them, so this query is polled.
const BLOCKED_SESSIONS_SQL: &str = "\
select application_name from pg_stat_activity
 where datname = current_database() and cardinality(pg_blocking_pids(pid)) > 0";
const BLOCKED_POLL_INTERVAL: Duration = Duration::from_millis(5);
/// Postgres cuts longer application names off.
const MAX_APPLICATION_NAME_BYTES: usize = 63;

/// Returns when the run is quiescent, and its log is up to date.
pub(super) async fn wait_until_quiescent(env: &Environment) {
    let seq = env.recorder.log().newest();
    wait_for_answers(env, &env.replicas.names()).await;
    env.links.lift_delays(|_| true);
    if timeout(QUIESCENCE_TIMEOUT, catch_up(env, seq)).await.is_err() {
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
            if are_waiters_queued_in_postgres(env, names).await {
                return;
            }
            sleep(BLOCKED_POLL_INTERVAL).await;
        }
    };
    if timeout(QUIESCENCE_TIMEOUT, answered).await.is_err() {
        tracing::warn!("a step ended while a replica was still waiting for an answer");
    }
}

/// Whether Postgres has queued every open command of these replicas that may wait for a lock there. The queue then has
/// the order of the moves. A command that is not queued is still on its way, or has got the lock.
async fn are_waiters_queued_in_postgres(env: &Environment, names: &[String]) -> bool {
    let setup = env.state().setup.clone();
    let sessions_of = |name: &String| {
        let setup = setup.of_replica(name);
        env.state_watch.read(|run| ReplicaView::of(run, name, &setup).map(|view| view.sessions_waiting_in_postgres()))
    };
    let sessions: Vec<String> = names.iter().filter_map(sessions_of).flatten().collect();
    if sessions.is_empty() {
        return true;
    }
    let Ok(blocked) = env.observer.rows(BLOCKED_SESSIONS_SQL).await else { return true };
    sessions
        .iter()
        .all(|name| blocked.iter().any(|session| session == name.get(..MAX_APPLICATION_NAME_BYTES).unwrap_or(name)))
}

/// Returns when the replica only waits for timeouts of requests that do not reach their store. No other replica can
/// notice them, so the next one need not wait.
pub(super) async fn wait_until_cut_off(env: &Environment, name: &str) {
    let setup = env.state().setup.of_replica(name);
    let is_cut_off = |run: &RunState| ReplicaView::of(run, name, &setup)?.is_cut_off().then_some(());
    while env.state_watch.until(QUIESCENCE_TIMEOUT, is_cut_off).await.is_some() {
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
    let (is_held, can_get_replies) =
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
        run.replicas
            .get(name)
            .is_none_or(|replica| replica.held_commands.iter().all(|(to, _)| *to != store))
            .then_some(())
    };
    env.state_watch.until(if can_get_replies { LATE_REPLY_TIMEOUT } else { ARRIVAL_GRACE_PERIOD }, has_replied).await;
}

/// Returns when the replica has got as far with a new tick as it gets by itself, unless a fault slows it down.
pub(super) async fn wait_for_first_answers(env: &Environment, name: &str) {
    let setup = env.state().setup.of_replica(name);
    let has_begun = |run: &RunState| {
        let is_slowed = |command: &OpenCommand| {
            !run.situation.reaches(name, command.to) || run.situation.link(name, command.to).delay_ms > 0
        };
        ReplicaView::of(run, name, &setup)
            .is_none_or(|view| view.is_answered() || view.awaited_commands().any(is_slowed))
            .then_some(())
    };
    env.state_watch.until(QUIESCENCE_TIMEOUT, has_begun).await;
}

/// The replica's attempts that ask for the lock again when they get their turn.
pub(super) fn awaiting_turn(run: &RunState, name: &str, setup: &Setup) -> Vec<AttemptId> {
    let Some(view) = ReplicaView::of(run, name, setup).filter(|_| !run.is_blocked(name)) else { return Vec::new() };
    view.replica.attempts.iter().filter(|(_, attempt)| view.awaits_turn(attempt)).map(|(id, _)| id.clone()).collect()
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
        env.state_watch.until(QUIESCENCE_TIMEOUT, |run| needs_no_time(run).then_some(())).await;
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

/// Waits for connections, audit rows and late messages. Every replica has been flushed since the event `flushed_seq`.
async fn catch_up(env: &Environment, flushed_seq: u64) {
    let setup = env.state().setup.clone();
    let names = env.replicas.names();
    let setups: Vec<Setup> = names.iter().map(|name| setup.of_replica(name)).collect();
    let has_caught_up = |run: &RunState| {
        let mut views = names.iter().zip(&setups).filter_map(|(name, setup)| ReplicaView::of(run, name, setup));
        views.all(|view| view.is_answered() && view.has_caught_up())
    };
    loop {
        env.state_watch.until(QUIESCENCE_TIMEOUT, |run| has_caught_up(run).then_some(())).await;
        if env.has_had_faults() {
            sleep(ARRIVAL_GRACE_PERIOD).await;
        }
        env.bank.wait_until_idle().await;
        if env.has_had_faults() || env.recorder.log().newest() > flushed_seq {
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
    let is_running = |store: &Endpoint| env.stores.check_runs(*store).is_ok();
    for primary in Endpoint::of_replicas().filter(is_running) {
        match situation.standby_of(primary).filter(|standby| situation.reaches(&primary.to_string(), *standby)) {
            Some(Endpoint::RedisReplica(node)) => _ = redis_pair::wait_for_standby(env, node).await,
            Some(_) => _ = postgres_pair::wait_for_standby(env).await,
            None => {}
        }
    }
    if is_running(&Endpoint::Postgres) {
        _ = env.observer.flush_notifications().await;
    }
    read_locks(env).await;
}

/// Brings the locks in the log up to date, unless their store cannot answer.
pub(super) async fn read_locks(env: &Environment) {
    let stores = lock_stores(&env.state().setup);
    let is_readable = |store: &Endpoint| matches!(store, Endpoint::Redis(_)) || env.stores.check_runs(*store).is_ok();
    if stores.iter().all(is_readable) {
        for _ in 0..MAX_LOCK_READ_ATTEMPTS {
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
    ReplicaView::of(run, name, setup)
        .is_some_and(|view| view.replica.attempts.values().any(|attempt| view.is_payment_stuck(attempt)))
}

/// Whether the replica is about to do something without any timer, such as to receive an answer.
pub(super) fn is_acting(run: &RunState, name: &str, setup: &Setup) -> bool {
    let Some(view) = ReplicaView::of(run, name, setup) else { return false };
    let is_about_to_continue =
        |attempt: &AttemptState| is_job_over(attempt) || (attempt.awaits_sink() && !view.is_payment_stuck(attempt));
    let is_queued = |command: &OpenCommand| setup.is_in_lockstep() && view.may_wait_in_store(command);
    view.replica.commands.values().any(|command| !view.will_time_out(command) && !is_queued(command))
        || view.replica.attempts.values().any(is_about_to_continue)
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

/// A replica that can act, with the state of its run. The methods tell what the replica is waiting for.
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

    /// The unanswered commands that a step must wait for.
    fn awaited_commands(&self) -> impl Iterator<Item = &OpenCommand> {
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
        self.awaited_commands().next().is_some() && self.awaited_commands().all(|command| self.will_time_out(command))
    }

    fn is_cut_off(&self) -> bool {
        let never_arrives = |command: &OpenCommand| {
            holds_requests(&self.run.situation, self.name, command.to) || !self.run.store_runs(command.to)
        };
        self.awaited_commands().next().is_some() && self.awaited_commands().all(never_arrives)
    }

    /// Whether the command may block in the store until the lock is free. Such a command has a longer timeout than
    /// others.
    fn may_wait_in_store(&self, command: &OpenCommand) -> bool {
        command.timeout_ms > self.setup.store_timeout_ms.max(self.setup.node_timeout_ms)
    }

    fn waits_in_store(&self) -> bool {
        self.awaited_commands().any(|command| self.may_wait_in_store(command))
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
        self.awaited_commands().filter(waits).map(|command| name_of(command).to_string()).collect()
    }

    /// Whether the attempt has found the lock busy, and asks again when it gets its turn.
    fn awaits_turn(&self, attempt: &AttemptState) -> bool {
        let is_between_tries =
            attempt.is_waiting && attempt.long_wait_until_ms.is_none() && attempt.gate_stops.is_empty();
        is_between_tries && self.setup.acquire_timeout_ms > 0 && attempt.progress.finished.is_none()
    }

    fn is_payment_stuck(&self, attempt: &AttemptState) -> bool {
        let sink = if self.setup.sink == SinkName::Bank { Endpoint::Bank } else { Endpoint::Postgres };
        attempt.awaits_sink() && !self.reaches(sink)
    }

    /// Whether the replica has all the answers that will come by themselves, so that only a move can take it further.
    fn is_answered(&self) -> bool {
        let replica = self.replica;
        let waits_for_a_move = |attempt: &AttemptState| {
            let is_stopped = !attempt.gate_stops.is_empty() || is_in_long_wait(attempt);
            let waits_for_lock =
                self.awaits_turn(attempt) || (self.waits_in_store() && attempt.progress.granted.is_none());
            waits_for_lock || if attempt.awaits_sink() { self.is_payment_stuck(attempt) } else { is_stopped }
        };
        // A replica that has not read the schedules keeps its ticks for later.
        let has_begun = replica.pending_slots.is_empty() || replica.catalog.is_empty();
        has_begun
            && self.awaited_commands().all(|command| self.may_wait_in_store(command))
            && replica.attempts.values().all(waits_for_a_move)
    }

    /// Whether the replica has finished its background work: connecting, writing audit rows, and dropping needless
    /// retries.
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
