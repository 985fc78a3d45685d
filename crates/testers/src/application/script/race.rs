//! Forces the replicas to race for a tick. Reads pass at once. A write waits until every replica has one waiting, so
//! all have read before any writes. Then the writes go on in turns, and the next round begins. If the links cannot tell
//! reads from writes, the replicas simply advance request by request.
//!
//! Replicas that poll may ask too far apart to meet. A later try therefore stops them all before the tick, and lets them
//! go on together after it, when their timers have run out.

use std::time::Duration;

use domain::action::Direction;
use domain::application::Strike;
use domain::event::Fault;
use engine::clock::now_us;
use engine::link::{PendingReply, WaitingRequest};
use engine::run::ActionError;
use scheduler_rules::history::History;
use scheduler_rules::requests::{is_housekeeping, is_unconditional_write};
use scheduler_rules::strikes::{EARLY_MS, StrikeTry};
use tokio::time::{Instant, timeout_at};

use super::FaultScript;
use super::moments::{sleep_until_ms, time_until};
use super::requests::pattern_of;

/// How long requests are held around one tick, in all. Timeouts and leases are rarely shorter than a second.
const MAX_HOLD: Duration = Duration::from_millis(900);
/// A request without a reply after this time is probably waiting for another replica's lock, so the turn passes on.
const ASSUME_BLOCKED_AFTER: Duration = Duration::from_millis(50);
/// How long requests are held in the last try, until the replicas have met.
const MAX_HOLD_IN_LAST_TRY: Duration = Duration::from_secs(3);
/// Replicas that have met get at least this long to meet again, at their next write.
const MIN_HOLD_FOR_NEXT_ROUND: Duration = Duration::from_millis(150);

impl FaultScript {
    /// `first_replica` has the first turn in each round.
    pub(super) async fn race(&self, first_replica: &str, strike_try: StrikeTry) -> Result<(), ActionError> {
        let period_ms = self.profile.period_ms();
        let (paused_replicas, lead_ms, late_ms) = match strike_try {
            StrikeTry::First => (&[][..], self.lead_ms(), 0),
            StrikeTry::Second => (&self.replica_names[..], (period_ms / 3).min(1200), (period_ms / 10).min(400)),
            StrikeTry::Last => (&self.replica_names[..], (period_ms / 3).min(5000), (period_ms / 4).min(5000)),
        };
        let tick_ms = self.wait_until_before_tick(lead_ms).await?;
        self.begin_strike(Strike::AcrossTick, None, tick_ms);
        self.pause_all(paused_replicas).await?;
        let wake = async {
            sleep_until_ms(tick_ms + late_ms).await;
            if self.profile.is_poller {
                // They must find something to race for.
                let has_items = |history: &History| history.has_enqueued(tick_ms).then_some(());
                self.watch.wait_until(time_until(tick_ms + period_ms / 2), has_items).await;
            }
            self.resume_all(paused_replicas).await;
        };
        tokio::join!(self.take_turns(first_replica, tick_ms, strike_try), wake);
        Ok(())
    }

    async fn take_turns(&self, first_replica: &str, tick_ms: i64, strike_try: StrikeTry) {
        let window_start = Instant::now() + time_until(tick_ms - EARLY_MS);
        let window_end = window_start + self.period() * 9 / 10;
        let is_racing = |request: &WaitingRequest| request.may_write && request.since >= window_start;
        let has_begun = || self.watch.inspect(|history| !history.jobs_of_ticks(tick_ms..=tick_ms).is_empty());
        let mut checkpoint = self.env.links.checkpoint(&self.replica_names);
        let mut hold_budget = match strike_try {
            StrikeTry::First | StrikeTry::Second => MAX_HOLD.min(self.period() / 4),
            StrikeTry::Last => MAX_HOLD_IN_LAST_TRY.min(self.period() / 3),
        };
        let mut released_requests: Vec<(String, PendingReply)> = Vec::new();
        while !hold_budget.is_zero()
            && let Ok(Some(request)) = timeout_at(window_end, checkpoint.find(is_racing)).await
        {
            let deadline = window_end.min(request.since + hold_budget);
            self.log_hold(&request);
            let mut round = vec![request];
            while !self.have_met(&round, &released_requests, strike_try)
                && let Ok(Some(request)) = timeout_at(deadline, checkpoint.find(is_racing)).await
            {
                self.log_hold(&request);
                round.push(request);
            }
            let have_met = self.have_met(&round, &released_requests, strike_try);
            let may_lock = round.iter().any(|request| !is_unconditional_write(request.endpoint, &request.text));
            round.sort_by_key(|request| request.replica != first_replica);
            for request in round {
                let replica = request.replica.clone();
                let mut reply = self.let_go(request);
                _ = timeout_at(deadline.min(Instant::now() + ASSUME_BLOCKED_AFTER), reply.arrival()).await;
                released_requests.push((replica, reply));
            }
            hold_budget = deadline.saturating_duration_since(Instant::now());
            if have_met && !has_begun() {
                // A long hold could outlast a lease, but after a heartbeat the race is still to come.
                hold_budget = if may_lock {
                    hold_budget.clamp(MIN_HOLD_FOR_NEXT_ROUND, MAX_HOLD)
                } else {
                    hold_budget.max(MIN_HOLD_FOR_NEXT_ROUND)
                };
            }
        }
    }

    /// Whether each replica waits for its turn, or is blocked in the store. After a miss, all must wait with the same
    /// writes, so that one replica's heartbeat does not let another's claim pass.
    fn have_met(
        &self,
        round: &[WaitingRequest],
        released_requests: &[(String, PendingReply)],
        strike_try: StrikeTry,
    ) -> bool {
        let is_same_write = |request: &WaitingRequest, other: &WaitingRequest| {
            strike_try == StrikeTry::First
                || is_housekeeping(request.endpoint, &request.text)
                || pattern_of(request) == pattern_of(other)
        };
        self.replica_names.iter().all(|name| {
            round
                .iter()
                .all(|request| round.iter().any(|other| other.replica == *name && is_same_write(request, other)))
                || released_requests.iter().any(|(replica, reply)| replica == name && !reply.has_arrived())
        })
    }

    pub(super) fn log_hold(&self, request: &WaitingRequest) {
        self.env.begin_fault(hold_fault_for(request), now_us(), None);
    }

    pub(super) fn let_go(&self, request: WaitingRequest) -> PendingReply {
        self.env.end_faults(|fault| *fault == hold_fault_for(&request));
        request.pass()
    }
}

fn hold_fault_for(request: &WaitingRequest) -> Fault {
    Fault::Hold { replica: request.replica.clone(), endpoint: request.endpoint, direction: Direction::Request }
}
