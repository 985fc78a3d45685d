//! Forces the replicas to race for a tick. Reads pass at once. A write waits until every replica has one waiting, so
//! all have read before any writes. Then the writes go on in turns, and the next round begins. If the links cannot tell
//! reads from writes, the replicas simply advance request by request.

use std::time::Duration;

use domain::action::Direction;
use domain::application::Strike;
use domain::event::Fault;
use engine::clock::now_us;
use engine::link::{Reply, WaitingRequest};
use engine::run::ActError;
use tokio::time::{Instant, timeout_at};

use super::Script;
use super::moments::time_until;

/// How long requests are held around one tick, in all. Timeouts and leases are rarely shorter than a second.
const HOLD_LIMIT: Duration = Duration::from_millis(900);
/// A request without a reply after this time is probably waiting for another replica's lock, so the turn passes on.
const BLOCKS_AFTER: Duration = Duration::from_millis(50);
/// Some timers fire a little early.
const EARLY_MS: i64 = 20;

impl Script {
    /// The replica `first` has the first turn in each round.
    pub(super) async fn race(&self, first: &str) -> Result<(), ActError> {
        let tick_ms = self.just_before_tick().await?;
        self.begin_strike(Strike::AcrossTick, None, tick_ms);
        let opens = Instant::now() + time_until(tick_ms - EARLY_MS);
        let closes = opens + self.period() / 2;
        let is_racing = |request: &WaitingRequest| request.may_write && request.since >= opens;
        let mut checkpoint = self.env.links.checkpoint(&self.names);
        let mut left = HOLD_LIMIT.min(self.period() / 4);
        let mut passed: Vec<(String, Reply)> = Vec::new();
        while !left.is_zero()
            && let Ok(Some(request)) = timeout_at(closes, checkpoint.find(is_racing)).await
        {
            let deadline = request.since + left;
            self.log_hold(&request);
            let mut round = vec![request];
            while !self.all_wait(&round, &passed)
                && let Ok(Some(request)) = timeout_at(deadline, checkpoint.find(is_racing)).await
            {
                self.log_hold(&request);
                round.push(request);
            }
            round.sort_by_key(|request| request.replica != first);
            for request in round {
                let replica = request.replica.clone();
                let mut reply = self.let_go(request);
                _ = timeout_at(deadline.min(Instant::now() + BLOCKS_AFTER), reply.arrival()).await;
                passed.push((replica, reply));
            }
            left = deadline.saturating_duration_since(Instant::now());
        }
        Ok(())
    }

    /// Whether each replica waits for its turn, or is blocked in the store.
    fn all_wait(&self, round: &[WaitingRequest], passed: &[(String, Reply)]) -> bool {
        self.names.iter().all(|name| {
            round.iter().any(|request| request.replica == *name)
                || passed.iter().any(|(replica, reply)| replica == name && !reply.has_arrived())
        })
    }

    pub(super) fn log_hold(&self, request: &WaitingRequest) {
        self.env.begin_fault(hold_of(request), now_us(), None);
    }

    pub(super) fn let_go(&self, request: WaitingRequest) -> Reply {
        self.env.end_faults(|open| *open == hold_of(&request));
        request.pass()
    }
}

fn hold_of(request: &WaitingRequest) -> Fault {
    Fault::Hold { replica: request.replica.clone(), endpoint: request.endpoint, direction: Direction::Request }
}
