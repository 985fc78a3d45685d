//! `step`: lets a replica make its [`NextMove`], or all moves up to a [`Milestone`].
//!
//! Unlike `advance`, it returns only when the replica has stopped again, it skips long waits, and it does nothing if
//! the replica has no move. So the same steps fit every strategy.
//!
//! Several replicas move in rounds, one move each. A move ends before the next one begins, except that jobs which begin
//! one after the other run side by side. So do the timeouts of requests for the lock that do not reach their store,
//! because they would add up. The replicas that wait for the lock take their turns after each round.
//!
//! Terms: a *gate* is a point at which an attempt stops until the lab lets it pass. A *turn* is one replica's move in a
//! round. In *lockstep*, the run must be quiescent before the next move (see [`lockstep`]).

use std::collections::BTreeMap;
use std::pin::pin;
use std::time::Duration;

use domain::action::{Action, Milestone, NextMove};
use domain::event::CommandName;
use domain::ids::{AttemptId, Endpoint, Gate};
use domain::setup::Setup;
use domain::situation::Status;
use futures_util::future::try_join_all;
use futures_util::stream::FuturesUnordered;
use futures_util::{StreamExt, TryStreamExt};
use tokio::time::{Instant, sleep};

use super::pass::{GateStop, pass, unpassed_gate_stop};
use super::pass_lease::{leases_ms, skip_time};
use super::waiters::{self, NOTICE_TIMEOUT};
use crate::clock::now_us;
use crate::protocol::control::ControlMessage;
use crate::run::adapters::wait_for_hang;
use crate::run::environment::Environment;
use crate::run::error::ActionError;
use crate::run::lockstep;
use crate::run::state::{AttemptState, ReplicaState, RunState, SHORT_WAIT_MS};

/// How long a replica may take to reach its next stop.
const MOVE_TIMEOUT: Duration = Duration::from_secs(20);
/// How long a single move waits for an answer that a fault or a busy lock may be holding back.
const BLOCKED_TIMEOUT_MS: u64 = 400;

pub(super) async fn run(env: &Environment, names: &[String], until: Option<Milestone>) -> Result<(), ActionError> {
    let steppers = names.iter().map(|name| ReplicaStepper::new(env, name, until)).collect::<Result<Vec<_>, _>>()?;
    let mut hangs: FuturesUnordered<_> = names.iter().map(|name| wait_for_hang(env, name)).collect();
    tokio::select! {
        done = take_turns(env, steppers) => done,
        Some(hang) = hangs.next() => Err(hang),
    }
}

async fn take_turns(env: &Environment, mut steppers: Vec<ReplicaStepper<'_>>) -> Result<(), ActionError> {
    let mut last_move_at = Instant::now();
    while let Some(first) = steppers.iter().find(|stepper| !stepper.is_done) {
        if last_move_at.elapsed() > MOVE_TIMEOUT {
            return Err(first.timeout_error());
        }
        let has_moved = run_round(env, &mut steppers).await?;
        waiters::take_turns(env).await?;
        if has_moved {
            last_move_at = Instant::now();
            continue;
        }
        for stepper in &mut steppers {
            stepper.is_done |= stepper.would_wait_too_long();
        }
        if steppers.iter().any(|stepper| !stepper.is_done) {
            sleep(waiters::ROUND_INTERVAL).await;
        }
    }
    if steppers.iter().all(|stepper| stepper.setup.is_in_lockstep()) {
        return Ok(());
    }
    wait_for_dropped_retries(env).await;
    if !steppers.iter().any(ReplicaStepper::may_be_blocked) {
        // An undo compares the lock's state before each move, so the log must have it. The move stands either way.
        _ = env.observer.read_now().await;
    }
    Ok(())
}

/// Returns whether any replica had a move.
async fn run_round(env: &Environment, steppers: &mut [ReplicaStepper<'_>]) -> Result<bool, ActionError> {
    // Plan one move for each replica. A replica without a move is done, unless it waits for the lock.
    let mut turns = Vec::new();
    for stepper in steppers.iter_mut().filter(|stepper| !stepper.is_done) {
        stepper.is_done = stepper.until.is_none();
        match stepper.next_move().await? {
            Some(pending) => turns.push((stepper, pending)),
            None => stepper.is_done |= !waiters::is_waiter(env, stepper.name),
        }
    }
    let has_moves = !turns.is_empty();
    let mut steppers_in_job = Vec::new();
    let mut turns_timing_out = FuturesUnordered::new();
    let mut has_deferred_wait = false;
    for (index, (stepper, planned)) in turns.into_iter().enumerate() {
        // Jobs overlap only with other jobs, and requests that time out only with other requests for the lock. Any
        // other move first waits for them to end.
        if planned.next != NextMove::Run {
            finish_jobs(std::mem::take(&mut steppers_in_job)).await?;
        }
        let is_request_without_lock = planned.is_request_without_lock();
        while !is_request_without_lock && let Some(wait) = turns_timing_out.try_next().await? {
            has_deferred_wait |= wait == QuiescenceWait::Deferred;
        }
        let still_pending = if index == 0 { Some(planned) } else { stepper.recheck(&planned).await? };
        let Some(pending) = still_pending else { continue };
        if pending.next == NextMove::Run {
            stepper.begin_job(pending).await?;
            steppers_in_job.push(&*stepper);
            continue;
        }
        let name = stepper.name;
        let may_overlap = is_request_without_lock && (stepper.setup.is_in_lockstep() || stepper.has_only_dead_stores());
        // Wait for this turn to end. If it only waits for a timeout and may overlap, go on to the next replica instead.
        let mut turn = Box::pin(stepper.take_turn(pending));
        let mut cut_off = pin!(lockstep::wait_until_cut_off(env, name));
        loop {
            tokio::select! {
                wait = &mut turn => {
                    has_deferred_wait = wait? == QuiescenceWait::Deferred;
                    break;
                }
                Some(wait) = turns_timing_out.next() => has_deferred_wait |= wait? == QuiescenceWait::Deferred,
                () = &mut cut_off, if may_overlap => {
                    turns_timing_out.push(turn);
                    break;
                }
            }
        }
    }
    while let Some(wait) = turns_timing_out.try_next().await? {
        has_deferred_wait |= wait == QuiescenceWait::Deferred;
    }
    if has_deferred_wait && steppers_in_job.is_empty() {
        lockstep::wait_until_quiescent(env).await;
    }
    finish_jobs(steppers_in_job).await?;
    Ok(has_moves)
}

async fn finish_jobs(steppers_in_job: Vec<&ReplicaStepper<'_>>) -> Result<(), ActionError> {
    try_join_all(steppers_in_job.iter().map(|stepper| stepper.wait_for_pending_move())).await?;
    if let Some(stepper) = steppers_in_job.first().filter(|stepper| stepper.setup.is_in_lockstep()) {
        lockstep::wait_until_quiescent(stepper.env).await;
    }
    Ok(())
}

async fn wait_for_dropped_retries(env: &Environment) {
    let have_noticed = |run: &RunState| {
        run.replicas.values().all(|replica| !replica.runs() || !replica.has_needless_retry()).then_some(())
    };
    env.state_watch.until(NOTICE_TIMEOUT, have_noticed).await;
}

/// Waits until the replica has stopped, and returns whether this `step` would move it.
pub async fn has_move(env: &Environment, name: &str, until: Option<Milestone>) -> Result<bool, ActionError> {
    Ok(ReplicaStepper::new(env, name, until)?.next_move().await?.is_some())
}

/// The next move of an attempt that has stopped at a gate, or is in a long wait.
struct PendingMove {
    id: AttemptId,
    attempt: AttemptState,
    gate_stop: Option<GateStop>,
    next: NextMove,
}

impl PendingMove {
    fn gate(&self) -> Option<&Gate> {
        self.gate_stop.as_ref().map(|gate_stop| &gate_stop.gate)
    }

    /// Whether the move is a command of a replica that does not have the lock.
    fn is_request_without_lock(&self) -> bool {
        self.next == NextMove::Retry
            || (matches!(self.next, NextMove::Send(_)) && self.attempt.progress.granted.is_none())
    }
}

/// Whether a turn has already waited for the run to become quiescent (see [`lockstep`]).
#[derive(PartialEq, Eq)]
enum QuiescenceWait {
    Done,
    /// The turn left nothing in flight that could affect the next one, so the round waits only once, at its end.
    Deferred,
}

enum MoveStatus {
    Busy,
    Ready(Box<PendingMove>),
    NoMove,
}

/// Moves one replica during a `step` action.
struct ReplicaStepper<'a> {
    env: &'a Environment,
    name: &'a str,
    until: Option<Milestone>,
    setup: Setup,
    /// The gate of the previous move, if its command got no answer.
    unanswered_gate: Option<Gate>,
    is_done: bool,
}

impl<'a> ReplicaStepper<'a> {
    fn new(env: &'a Environment, name: &'a str, until: Option<Milestone>) -> Result<ReplicaStepper<'a>, ActionError> {
        env.check(&Action::Step { replica: name.to_owned(), until })?;
        let setup = env.state().setup.of_replica(name);
        Ok(ReplicaStepper { env, name, until, setup, unanswered_gate: None, is_done: false })
    }

    /// In lockstep, stops at a command that has to be repeated, because that could go on for as long as the fault lasts.
    async fn take_turn(&mut self, pending: PendingMove) -> Result<QuiescenceWait, ActionError> {
        let ReplicaStepper { env, name, .. } = *self;
        if !self.setup.is_in_lockstep() {
            return self.make_move(pending).await.map(|()| QuiescenceWait::Done);
        }
        let gate = pending.gate().cloned();
        let cannot_skip = gate.is_none() && self.until.is_some() && !env.can_skip_time();
        if cannot_skip || (gate.is_some() && gate == self.unanswered_gate) {
            self.is_done = true;
            return Ok(QuiescenceWait::Deferred);
        }
        let unanswered_count =
            || env.state_watch.read(|run| run.replicas.get(name).map(|replica| replica.unanswered_count));
        let unanswered_before = unanswered_count();
        let is_gated_without_lock = gate.is_some() && pending.attempt.progress.granted.is_none();
        let is_request_without_lock = pending.is_request_without_lock();
        self.make_move(pending).await?;
        let leaves_nothing_in_flight = if unanswered_count() == unanswered_before {
            is_gated_without_lock && self.has_no_lock_or_late_messages()
        } else {
            is_request_without_lock && self.has_no_delays_or_held_replies()
        };
        let wait = if leaves_nothing_in_flight { QuiescenceWait::Deferred } else { QuiescenceWait::Done };
        if wait == QuiescenceWait::Done {
            lockstep::wait_until_quiescent(env).await;
        }
        self.unanswered_gate = gate.filter(|_| unanswered_count() > unanswered_before);
        Ok(wait)
    }

    /// Whether the replica has no lock, and none of its messages can arrive late.
    fn has_no_lock_or_late_messages(&self) -> bool {
        let is_clear = |run: &RunState| {
            let mut attempts = run.replicas.get(self.name).into_iter().flat_map(|replica| replica.attempts.values());
            attempts.all(|attempt| attempt.progress.granted.is_none())
                && run.situation.links().all(|(from, _, link)| from != self.name || link.delay_ms == 0)
        };
        !self.may_be_blocked() && self.env.state_watch.read(is_clear)
    }

    /// Whether the replica waits for the lock, and neither its wait nor a lease ends within [`MOVE_TIMEOUT`].
    fn would_wait_too_long(&self) -> bool {
        let shortest_ms = leases_ms(&self.env.state().setup).fold(self.setup.acquire_timeout_ms, u64::min);
        Duration::from_millis(shortest_ms) >= MOVE_TIMEOUT && waiters::is_waiter(self.env, self.name)
    }

    fn has_only_dead_stores(&self) -> bool {
        let stores = self.setup.info(&self.setup.strategy).map_or(&[][..], |info| info.uses);
        let is_dead = |store: &Endpoint| self.env.state_watch.read(|run| run.situation.store(*store) == Status::Killed);
        !stores.is_empty() && stores.iter().all(is_dead)
    }

    /// Whether each request of the replica is either answered at once, or does not reach its store.
    fn has_no_delays_or_held_replies(&self) -> bool {
        self.env.state_watch.read(|run| {
            let mut own_links = run.situation.links().filter(|(from, ..)| *from == self.name);
            own_links.all(|(_, _, link)| link.delay_ms == 0 && !link.holds_replies)
        })
    }

    async fn begin_job(&mut self, pending: PendingMove) -> Result<(), ActionError> {
        self.unanswered_gate = None;
        pending.gate_stop.into_iter().try_for_each(|gate_stop| pass(self.env, gate_stop))?;
        self.env.replicas.flush(self.name).await;
        Ok(())
    }

    /// `None` if an earlier turn has taken this move away: it has ended a wait or a lease, or paid the tick.
    async fn recheck(&self, planned: &PendingMove) -> Result<Option<PendingMove>, ActionError> {
        if planned.next == NextMove::Retry && !self.setup.is_in_lockstep() {
            wait_for_dropped_retries(self.env).await;
        }
        Ok(self.next_move().await?.filter(|pending| pending.next == planned.next))
    }

    /// Waits until the replica has stopped, and returns its next move. `None` if it has none, or has reached the
    /// milestone.
    async fn next_move(&self) -> Result<Option<PendingMove>, ActionError> {
        let is_at_milestone = |pending: &PendingMove| {
            let is_worth_a_retry = pending.next == NextMove::Retry && pending.attempt.is_outdated;
            !is_worth_a_retry
                && self.until.is_some_and(|until| until.is_reached(&pending.attempt.progress, pending.gate()))
        };
        // A replay has just seen the run quiescent, so it need not ask the replica again.
        // An earlier turn may have marked a tick as done since, which takes its retry away.
        let has_needless_retry =
            |run: &RunState| run.replicas.get(self.name).is_some_and(|replica| replica.has_needless_retry());
        let is_state_current = self.env.fast_replay.is_some()
            && self.setup.is_in_lockstep()
            && !self.env.state_watch.read(has_needless_retry);
        let pending = match self.pending_move_now() {
            Some(pending) if is_state_current => Some(pending),
            _ => self.wait_for_pending_move().await?,
        };
        Ok(pending.filter(|pending| !is_at_milestone(pending)))
    }

    async fn make_move(&self, pending: PendingMove) -> Result<(), ActionError> {
        if matches!(pending.next, NextMove::Retry | NextMove::Send(CommandName::Acquire)) && !self.may_be_blocked() {
            waiters::wait_for_closed_sessions(self.env, self.name, &self.setup).await?;
        }
        // Leaving, beginning an attempt and waiting show nothing, so these moves include the command that follows.
        let includes_command = matches!(pending.next, NextMove::Release | NextMove::Retry | NextMove::Wait);
        let schedule = pending.attempt.progress.schedule().map(str::to_owned);
        let mut following_move = self.advance(pending).await?;
        following_move = following_move
            .filter(|pending| includes_command && pending.attempt.progress.schedule() == schedule.as_deref());
        if let Some(wait_move) =
            following_move.take_if(|pending| pending.next == NextMove::Wait && self.env.can_skip_time())
        {
            following_move = self.advance(wait_move).await?;
        }
        if let Some(send_move) = following_move.filter(|pending| matches!(pending.next, NextMove::Send(_)))
            && self.until != Some(Milestone::Send)
        {
            self.advance(send_move).await?;
        }
        Ok(())
    }

    /// Takes the attempt past its gate or its long wait, and returns the replica's next move.
    async fn advance(&self, pending: PendingMove) -> Result<Option<PendingMove>, ActionError> {
        match pending.gate_stop {
            Some(gate_stop) => pass(self.env, gate_stop)?,
            None => self.skip_wait(&pending).await?,
        }
        self.wait_for_pending_move().await
    }

    async fn skip_wait(&self, pending: &PendingMove) -> Result<(), ActionError> {
        let ReplicaStepper { env, name, .. } = *self;
        let end_ms = pending.attempt.long_wait_until_ms;
        let now_ms = now_us() / 1000 + env.state().elapsed_ms;
        let mut skip_to_ms = end_ms.unwrap_or(0);
        if pending.next == NextMove::Wait {
            skip_to_ms = env.state_watch.read(|run| end_of_waits_near(run, skip_to_ms));
        }
        skip_time(env, skip_to_ms.saturating_sub(now_ms)).await?;
        if pending.attempt.works_until_us.is_some() {
            env.replicas.send_control(name, ControlMessage::EndWork)?;
        }
        let is_over = |run: &RunState| {
            let attempt = run.replicas.get(name)?.attempts.get(&pending.id);
            attempt.is_none_or(|attempt| attempt.long_wait_until_ms != end_ms).then_some(())
        };
        env.state_watch.until(MOVE_TIMEOUT, is_over).await.ok_or_else(|| self.timeout_error())
    }

    /// Waits until the replica has stopped. Returns `None` if it has no move, or if something holds it up.
    async fn wait_for_pending_move(&self) -> Result<Option<PendingMove>, ActionError> {
        if self.setup.is_in_lockstep() {
            lockstep::wait_for_answers(self.env, &[self.name.to_owned()]).await;
            return Ok(self.pending_move_now());
        }
        let may_be_blocked = self.until.is_none() && self.may_be_blocked();
        let blocked_limit = Duration::from_millis(BLOCKED_TIMEOUT_MS + self.setup.work_ms.min(SHORT_WAIT_MS));
        let passed_stops = self.env.state().passed_gate_stops.clone();
        let move_once_stopped = |run: &RunState| match move_status(run.replicas.get(self.name)?, &passed_stops) {
            MoveStatus::Busy => None,
            // A holder whose lease is over goes on to its release without waiting for the sink.
            MoveStatus::Ready(pending) if pending.attempt.awaits_sink() && !may_be_blocked => None,
            MoveStatus::Ready(pending) => Some(Some(*pending)),
            MoveStatus::NoMove => Some(None),
        };
        let limit = if may_be_blocked { blocked_limit } else { MOVE_TIMEOUT };
        match self.env.state_watch.until(limit, move_once_stopped).await {
            Some(pending) => Ok(pending),
            None if may_be_blocked => Ok(None),
            None => Err(self.timeout_error()),
        }
    }

    fn pending_move_now(&self) -> Option<PendingMove> {
        let passed_stops = self.env.state().passed_gate_stops.clone();
        self.env.state_watch.read(|run| match move_status(run.replicas.get(self.name)?, &passed_stops) {
            MoveStatus::Ready(pending) => Some(*pending),
            MoveStatus::Busy | MoveStatus::NoMove => None,
        })
    }

    fn may_be_blocked(&self) -> bool {
        let waits_by_itself = self.setup.acquire_timeout_ms > 0 && !self.setup.is_in_lockstep();
        waits_by_itself || !waiters::reaches_all(self.env, self.name, &self.setup)
    }

    fn timeout_error(&self) -> ActionError {
        let name = self.name;
        ActionError::Inconclusive(format!(
            "{name} is still waiting after {MOVE_TIMEOUT:?}; end the fault that holds it up"
        ))
    }
}

/// The end of the last wait for the lock that ends at `end_ms`, or shortly after.
///
/// Waits that began in the same round end a moment apart. They are skipped together, or chance would decide which of
/// them are over before the first replica's next command.
fn end_of_waits_near(run: &RunState, end_ms: u64) -> u64 {
    let attempts = run.replicas.values().filter(|replica| replica.runs()).flat_map(|replica| replica.attempts.values());
    let ends_ms = attempts.filter(|attempt| attempt.is_waiting).filter_map(|attempt| attempt.long_wait_until_ms);

    ends_ms.filter(|other_ms| *other_ms <= end_ms + SHORT_WAIT_MS).fold(end_ms, u64::max)
}

fn move_status(replica: &ReplicaState, passed_stops: &BTreeMap<AttemptId, u64>) -> MoveStatus {
    if !replica.pending_slots.is_empty() {
        return MoveStatus::Busy;
    }
    let plans_retry =
        |attempt: &AttemptState| replica.retries.keys().any(|slot| attempt.progress.schedule() == Some(&slot.schedule));
    // Unfinished attempts come first, and then those with a retry.
    let by_priority = |attempt: &AttemptState| attempt.progress.finished.map(|_| !plans_retry(attempt));
    let Some((id, attempt)) = replica.attempts.iter().min_by_key(|(_, attempt)| by_priority(attempt)) else {
        return if replica.retries.is_empty() { MoveStatus::NoMove } else { MoveStatus::Busy };
    };
    let progress = &attempt.progress;
    let gate_stop = unpassed_gate_stop(id, attempt, passed_stops);
    if gate_stop.is_none() && attempt.long_wait_until_ms.is_none() {
        return MoveStatus::Busy;
    }
    match NextMove::of(progress, gate_stop.as_ref().map(|gate_stop| &gate_stop.gate), plans_retry(attempt)) {
        Some(next) => {
            MoveStatus::Ready(Box::new(PendingMove { id: id.clone(), attempt: attempt.clone(), gate_stop, next }))
        }
        None => MoveStatus::NoMove,
    }
}
