//! Measures how long a lock without a lease lasts until a timeout frees it, such as Postgres' idle transaction timeout.
//! The time is read from the event log, and expressed as a multiple of the configured lease duration.

use std::sync::Arc;

use domain::event::{Event, Kind};
use domain::matrix::{Figures, Limit};

/// How long the first holder kept the lock, as a multiple of the lease. `None`: no other replica got the lock.
pub fn held_for(events: &[Arc<Event>], lease_ms: u64) -> Option<u64> {
    let mut grants: Vec<(u64, &str)> = events
        .iter()
        .filter_map(|event| match &event.kind {
            Kind::Granted { attempt, .. } => Some((event.at_us, attempt.replica.as_str())),
            _ => None,
        })
        .collect();
    grants.sort_unstable();
    let (first_us, holder) = *grants.first()?;
    let (next_us, _) = grants.iter().find(|(_, replica)| *replica != holder)?;
    Some(leases((next_us - first_us) / 1000, lease_ms))
}

/// Returns how many lease durations another replica needed to take over the lock, or `None` if it needed at most one.
pub fn taken_over_after(figures: &Figures, lease_ms: u64) -> Option<Limit> {
    let leases = leases(figures.takeover_ms?, lease_ms);
    (leases > 1).then_some(Limit::AfterLeases(leases))
}

/// Rounds `ms` to the nearest whole number of lease durations. Timeouts are configured as multiples of the lease
/// duration, so any remainder is just command latency.
fn leases(ms: u64, lease_ms: u64) -> u64 {
    (ms + lease_ms / 2) / lease_ms.max(1)
}

#[cfg(test)]
mod tests {
    use domain::event::Source;
    use domain::ids::{AttemptId, Token};

    use super::*;

    fn granted(at_ms: u64, replica: &str) -> Arc<Event> {
        let attempt = AttemptId { replica: replica.to_owned(), incarnation: 1, n: 1 };
        let kind = Kind::Granted {
            attempt,
            lock: "settle-invoices".to_owned(),
            token: Token("t".to_owned()),
            epoch: None,
            trusted_until_us: None,
            nodes: Vec::new(),
        };
        Arc::new(Event { seq: 1, at_us: at_ms * 1000, until_us: None, source: Source::Runner, kind })
    }

    #[test]
    fn limit_is_the_time_between_the_grants_of_two_holders() {
        // The events are deliberately out of time order.
        let log = [granted(10_150, "B"), granted(1_100, "A")];
        assert_eq!(held_for(&log, 3000), Some(3));
        assert_eq!(held_for(&log[1..], 3000), None, "no other replica got the lock");
    }

    #[test]
    fn takeover_within_one_lease_reports_no_limit() {
        let figures = |takeover_ms| Figures { takeover_ms, ..Figures::default() };
        assert_eq!(taken_over_after(&figures(Some(8_940)), 3000), Some(Limit::AfterLeases(3)));
        assert_eq!(taken_over_after(&figures(Some(12)), 3000), None);
        assert_eq!(taken_over_after(&figures(None), 3000), None);
    }
}
