//! Counts the Postgres connections that a run needs, and reserves them from the limit that all runs share
//! (`arena::budget`).

use std::time::Duration;

use domain::action::{Action, Drain};
use domain::guard::Guard;
use domain::ids::{Endpoint, SinkName};
use domain::setup::Setup;
use scenario::Scenario;
use strategies::{Strategy, Visitor};
use tokio::time::timeout;

use super::error::ActionError;
use crate::arena::budget::{ConnectionDemand, ReplacementOrder, Reservation};
use crate::error::LabError;
use crate::lab::Lab;

/// The Postgres connections that every run needs: three for the observer, one for the bank, and one for `sql` steps.
const BASE_CONNECTIONS_PER_RUN: usize = 5;

/// How long to wait for other runs to free Postgres connections.
const RESERVATION_TIMEOUT: Duration = Duration::from_secs(10);

/// Refuses a set-up that would exceed `max_connections` of a private Postgres.
pub(super) fn check_size(setup: &Setup) -> Result<(), ActionError> {
    const MAX_TIMERS: usize = 200;
    if setup.replicas.len() * setup.catalog().len() > MAX_TIMERS {
        return Err(ActionError::TooMany {
            what: "the run has too many timers (replicas × schedules)",
            most: MAX_TIMERS,
        });
    }
    Ok(())
}

/// Grows the reservation to the number of Postgres connections that `setup` needs.
pub(super) async fn reserve(reservation: &Reservation, setup: &Setup) -> Result<(), ActionError> {
    check_size(setup)?;
    await_reservation(reservation.grow_to(demand_of_setup(setup))).await
}

/// Reserves the connections of a new run, which may replace the run that holds `old`.
pub async fn reserve_new(
    lab: &Lab,
    setup: &Setup,
    old: Option<&Reservation>,
) -> Result<(Reservation, ReplacementOrder), ActionError> {
    check_size(setup)?;
    let reservation = lab.new_reservation();
    let no_reservation = lab.new_reservation();
    let old = old.unwrap_or(&no_reservation);
    let replacement_order = await_reservation(reservation.reserve_to_replace(old, demand_of_setup(setup))).await?;
    Ok((reservation, replacement_order))
}

async fn await_reservation<T>(reserved: impl Future<Output = Result<T, LabError>>) -> Result<T, ActionError> {
    match timeout(RESERVATION_TIMEOUT, reserved).await {
        Ok(reserved) => reserved.map_err(|error| ActionError::NoConnections(error.to_string())),
        Err(_) => Err(ActionError::NoConnections(
            "the shared Postgres has too few free connections. Try again when other runs have ended, or raise \
             max_connections of that Postgres and start the lab again"
                .to_owned(),
        )),
    }
}

/// Returns the most Postgres connections that a scenario needs at any step. Reserving them up front means that no step
/// has to wait.
pub(super) fn demand_of_scenario(scenario: &Scenario) -> ConnectionDemand {
    let mut setup = scenario.setup.clone();
    let mut highest = demand_of_setup(&setup);
    for step in &scenario.steps {
        match &step.action {
            Action::Add(names) => setup.replicas.extend_from_slice(names),
            Action::Remove(names) | Action::Drain(Drain { replica: names, .. }) => {
                setup.replicas.retain(|name| !names.contains(name))
            }
            Action::Set(change) => setup.apply(change),
            // Ignore an invalid catalog change here. The error is reported when its step runs.
            Action::Schedule(update) => setup.change_catalog(&update.changes).unwrap_or_default(),
            _ => continue,
        }
        let current = demand_of_setup(&setup);
        highest =
            ConnectionDemand { required: highest.required.max(current.required), peak: highest.peak.max(current.peak) };
    }
    highest
}

fn demand_of_setup(setup: &Setup) -> ConnectionDemand {
    let connections_of_replica = |name: &String| {
        let replica_setup = setup.of_replica(name);
        // Count no connections for an unknown strategy. The replica reports that error when it fails to start.
        let for_lock = strategies::dispatch(&replica_setup.strategy, CountSessions(&replica_setup)).unwrap_or(0);
        let (for_ledger, for_audit) = (usize::from(replica_setup.sink == SinkName::Ledger), 1);
        setup.catalog().len() * (for_lock + for_ledger) + for_audit
    };
    let required = BASE_CONNECTIONS_PER_RUN + setup.replicas.iter().map(connections_of_replica).sum::<usize>();
    // The bank needs one connection per payment, and a second one if it checks the current epoch.
    let per_payment = match setup.sink {
        SinkName::Bank => 1 + usize::from(setup.guard.contains(&Guard::CurrentEpoch)),
        SinkName::Ledger => 0,
    };
    ConnectionDemand { required, peak: required + per_payment * setup.replicas.len() }
}

/// Counts the Postgres connections that a lock strategy opens.
struct CountSessions<'a>(&'a Setup);

impl Visitor for CountSessions<'_> {
    type Out = usize;

    fn visit<S: Strategy>(self, variant: Option<&'static str>) -> usize {
        S::new(self.0, variant, "").sessions().iter().filter(|session| session.to == Endpoint::Postgres).count()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn demand_of_a_scenario_is_that_of_its_largest_setup() {
        let text = r#"
            name = "grows"
            title = "Grows and shrinks"
            [setup]
            strategy = "none"
            replicas = ["A"]
            [[step]]
            add = "B"
            [[step]]
            set = { strategy = "pg-lease" }
            [[step]]
            remove = "B"
        "#;
        let scenario = Scenario::parse(text).unwrap();
        assert_eq!(demand_of_setup(&scenario.setup), ConnectionDemand { required: 6, peak: 7 });
        assert_eq!(demand_of_scenario(&scenario), ConnectionDemand { required: 13, peak: 15 });
    }
}
