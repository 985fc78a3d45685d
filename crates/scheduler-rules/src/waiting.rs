//! Says what a run that is under way is waiting for, so that a long test is never silent.

use crate::history::History;
use crate::wording::join_with_and;

pub const STORES: &str = "the stores to start";

/// Completes the words "waiting for".
pub fn of(history: &History) -> String {
    let replicas_down = history.down();
    if history.replicas() == 0 {
        return STORES.to_owned();
    }
    if !replicas_down.is_empty() {
        return format!("{} to come up", join_with_and(replicas_down));
    }
    if history.judging_began_ms().is_none() {
        return "a job after all replicas of the test have started".to_owned();
    }
    let strike_count = history.strikes.len();
    match (history.strikes.last(), history.healed_ms) {
        (None, None) => "the right moment to inject the fault".to_owned(),
        (None, Some(_)) => format!("{} ticks in a row", history.ticks_to_see()),
        (Some(last), Some(healed_ms)) if healed_ms >= last.at_ms => {
            format!("the recovery from injection {strike_count} of the fault")
        }
        (Some(_), _) => format!("the end of injection {strike_count} of the fault"),
    }
}
