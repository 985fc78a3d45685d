//! The witness of a race. It compares the requests with which the winner got to its job with those of its rivals.
//!
//! ```text
//! 20.0  A and B send `SET alive`     20.0  A and B send `SET alive`
//! 20.1  A and B send `GET ran`       20.1  A alone sends `GET ran`
//! 20.9  A's `SET ran` is let go      20.9  A's `SET ran` is let go
//!       seen                               missed: only heartbeats have met
//! ```
//!
//! In a race, the lab holds back the replicas' writes so that all of them read before any of them writes. The *winner*
//! is the replica whose job began first. The race counts as seen only if a rival really competed with it.

use std::collections::BTreeSet;

use domain::application::{DesignTrait, IntendedSituation, Witness};
use domain::event::Fault;
use domain::ids::Endpoint;

use super::StrikeContext;
use crate::history::{FaultPeriod, JobExecution, StoreRequest};
use crate::requests::RequestPattern;
use crate::strikes::{EARLY_MS, StrikeTry};

const SEEN: Witness = Witness::Seen(IntendedSituation::BothRead);
const MISSED: Witness = Witness::Missed(IntendedSituation::BothRead);

pub(super) fn witness(context: &StrikeContext) -> Witness {
    let until_ms = context.next_tick_ms() - context.history.profile.period_ms() / 10;
    let Some(winner) = context.jobs_of_tick().next() else { return MISSED };
    match (RaceFacts::of(context, winner, until_ms), context.strike_try) {
        (RaceFacts { both_ran: true, .. }, _) => SEEN,
        (RaceFacts { winner_was_late: true, .. }, _) => MISSED,
        // A rival that polls rarely has its chance only when all wake together after a long stop.
        (RaceFacts { winner_asked: false, .. }, _) | (RaceFacts { rival_asked: false, .. }, StrikeTry::Last) => {
            Witness::RuledOut(DesignTrait::NoRival)
        }
        (RaceFacts { rival_asked: false, .. }, _) => MISSED,
        (RaceFacts { rival_kept_up: true, .. }, _) => SEEN,
        // Behind a lock, the rival cannot keep up.
        (RaceFacts { met_at_lock: true, .. }, StrikeTry::Last) => SEEN,
        (_, StrikeTry::First) => MISSED,
        (RaceFacts { winner_wrote: false, .. }, _) => Witness::RuledOut(DesignTrait::NoWrite),
        (RaceFacts { took_in_one_command: true, .. }, _) => Witness::RuledOut(DesignTrait::OneCommand),
        _ => MISSED,
    }
}

struct RaceFacts {
    both_ran: bool,
    /// Its job began when the lab no longer held writes back.
    winner_was_late: bool,
    winner_asked: bool,
    winner_wrote: bool,
    /// A rival sent one of the winner's requests that is no heartbeat.
    rival_asked: bool,
    /// Each request that both sent came from the rival before the winner's next write was let go.
    rival_kept_up: bool,
    /// Both were held at a write that may take a lock.
    met_at_lock: bool,
    took_in_one_command: bool,
}

impl RaceFacts {
    fn of(context: &StrikeContext, winner: &JobExecution, until_ms: i64) -> RaceFacts {
        let requests = || context.history.requests_in(context.strike.tick_ms - EARLY_MS..until_ms);
        let winner_requests: Vec<&StoreRequest> = requests()
            .filter(|request| request.replica == winner.replica && request.at_ms <= winner.began_ms)
            .collect();
        let pairs = matching_requests(&winner_requests, requests().filter(|request| request.replica != winner.replica));

        let is_hold =
            |fault: &&FaultPeriod| matches!(&fault.what, Fault::Hold { replica, .. } if replica == winner.replica);
        let holds: Vec<&FaultPeriod> = context.faults_of_strike().filter(is_hold).collect();
        let request_held_by =
            |fault: &&FaultPeriod| winner_requests.iter().rfind(|request| request.at_ms <= fault.asked_ms);
        let held_patterns: Vec<RequestPattern> =
            holds.iter().filter_map(request_held_by).map(|request| request.pattern()).collect();

        let is_in_time = |pair: &RequestPair| {
            let next_hold = holds.iter().find(|fault| fault.until_ms >= pair.winner.at_ms);
            next_hold.is_some_and(|fault| pair.rival.at_ms <= fault.until_ms)
        };
        let may_lock = |pair: &RequestPair| {
            held_patterns.contains(&pair.winner.pattern()) && !pair.winner.is_unconditional_write()
        };
        let wrote_before_job = holds.first().is_some_and(|fault| fault.until_ms <= winner.began_ms);
        RaceFacts {
            both_ran: context.jobs_of_tick().any(|job| job.replica != winner.replica && job.item == winner.item),
            winner_was_late: winner.began_ms >= until_ms,
            winner_asked: !winner_requests.is_empty(),
            winner_wrote: !holds.is_empty(),
            rival_asked: pairs.iter().any(|pair| !pair.is_heartbeat()),
            rival_kept_up: pairs.iter().all(is_in_time),
            met_at_lock: pairs.iter().any(|pair| may_lock(pair) && is_in_time(pair)),
            took_in_one_command: wrote_before_job && is_one_command(&winner_requests, &held_patterns),
        }
    }
}

/// A request of the winner, and the first like it from a rival.
struct RequestPair<'a> {
    winner: &'a StoreRequest,
    rival: &'a StoreRequest,
}

impl RequestPair<'_> {
    /// A write that succeeds for both decides nothing.
    fn is_heartbeat(&self) -> bool {
        self.winner.is_unconditional_write()
            || [self.winner, self.rival].iter().all(|request| request.rows_written() > Some(0))
    }
}

/// One pair for each kind of request that both have sent.
fn matching_requests<'a>(
    winner_requests: &[&'a StoreRequest],
    others: impl Iterator<Item = &'a StoreRequest>,
) -> Vec<RequestPair<'a>> {
    let others: Vec<(RequestPattern, &StoreRequest)> = others.map(|request| (request.pattern(), request)).collect();
    let mut patterns = BTreeSet::new();
    let mut pairs: Vec<RequestPair> = Vec::new();
    for request in winner_requests {
        let pattern = request.pattern();
        let Some((_, rival)) = others.iter().find(|(other, _)| *other == pattern) else { continue };
        // A later claim checks and writes in one step, so it does not matter when the rival sends it.
        let is_later_claim = request.claims_key() && pairs.iter().any(|pair| !pair.is_heartbeat());
        if !is_later_claim && patterns.insert(pattern) {
            pairs.push(RequestPair { winner: request, rival });
        }
    }
    pairs
}

/// Whether the winner's requests are one Redis write, apart from heartbeats. The lab holds only writes.
fn is_one_command(winner_requests: &[&StoreRequest], held_patterns: &[RequestPattern]) -> bool {
    let Some(first) = winner_requests.iter().position(|request| !request.is_unconditional_write()) else {
        return winner_requests.len() == 1;
    };
    let command = winner_requests[first];
    let rest = &winner_requests[first + 1..];
    if command.claims_key() {
        return rest.iter().all(|request| request.is_unconditional_write());
    }
    // A script may only have read what a later write changes.
    matches!(command.store, Endpoint::Redis(_)) && held_patterns.contains(&command.pattern()) && rest.is_empty()
}
