//! Runs a counterexample from the model checker on real stores. Then checks the event log for the failure that the
//! model checker predicted (the [`Harm`]).

use domain::event::{Kind, RunKind};
use domain::harm::Harm;
use scenario::Scenario;
use tokio_util::sync::CancellationToken;

use crate::lab::Lab;
use crate::run::runner::{Finished, RunOutcome, run_cancellable};

/// Runs the scenario. Retries once if `harm` did not occur, because a short lease can expire too early on a busy
/// machine. The second run is returned only if `harm` occurred in it.
pub async fn play(lab: &Lab, scenario: &Scenario, harm: Harm, cancel: &CancellationToken) -> Finished {
    let run = || run_cancellable(lab, scenario, Some(RunKind::Search.tag(harm.name())), cancel);
    let first = run().await;
    if verdict(&first, harm).0 {
        return first;
    }
    let second = run().await;
    if verdict(&second, harm).0 { second } else { first }
}

/// Returns whether the predicted failure (`harm`) occurred in the run's first slot, and a sentence for the user that
/// says what happened. A run that stopped early never confirms the failure.
pub fn verdict(run: &Finished, harm: Harm) -> (bool, String) {
    match &run.outcome {
        RunOutcome::Held | RunOutcome::Failed => {}
        RunOutcome::Interrupted => return (false, "The run took too long and was stopped.".to_owned()),
        RunOutcome::BadScenario(why)
        | RunOutcome::Inconclusive(why)
        | RunOutcome::NotApplicable(why)
        | RunOutcome::LabFailed(why) => {
            return (
                false,
                format!("The lab could not replay the whole counterexample: {}.", why.trim_end_matches('.')),
            );
        }
    }
    let slot = run.events.iter().find_map(|event| match &event.kind {
        Kind::SlotFired { slot, .. } => Some(slot),
        _ => None,
    });
    let payments = slot.and_then(|slot| run.verdict.effects_per_slot.get(slot)).copied().unwrap_or(0);
    let has_overlap = run.verdict.overlaps.iter().any(|finding| finding.certain);
    let (is_confirmed, holders_remark) = match harm {
        Harm::Double => (payments > 1, ""),
        Harm::TwoHolders if has_overlap => (payments > 1, ", and two holders at once"),
        Harm::TwoHolders => (false, ", and one holder at a time"),
        Harm::Lost => (slot.is_some_and(|slot| run.verdict.missed_slots.contains(slot)), ""),
    };
    let payments = match payments {
        0 => "no payment".to_owned(),
        1 => "1 payment".to_owned(),
        count => format!("{count} payments"),
    };
    (is_confirmed, format!("The run's log shows {payments} for the tick{holders_remark}."))
}

#[cfg(test)]
mod tests {
    use std::sync::Arc;

    use domain::event::{Event, Source};
    use domain::ids::Slot;

    use super::*;
    use crate::run::runner::not_started;

    #[test]
    fn only_a_complete_run_with_the_harm_in_its_log_confirms_the_model() {
        let slot = Slot { schedule: "mail".to_owned(), fire_ms: 1 };
        let kind = Kind::SlotFired { slot: slot.clone(), lock: "mail".to_owned(), to: Vec::new() };
        let mut run = not_started(&super::super::of_log(&[]), RunOutcome::Held);
        run.events.push(Arc::new(Event { seq: 1, at_us: 1, until_us: None, source: Source::Runner, kind }));
        let confirmed = |run: &Finished| Harm::ALL.map(|harm| verdict(run, harm).0);
        run.verdict.effects_per_slot.insert(slot.clone(), 1);
        assert_eq!(confirmed(&run), [false; 3]);
        run.verdict.effects_per_slot.insert(slot.clone(), 2);
        assert_eq!(confirmed(&run), [true, false, false]);
        run.verdict.effects_per_slot.clear();
        run.verdict.missed_slots.push(slot);
        assert_eq!(confirmed(&run), [false, false, true]);
        run.outcome = RunOutcome::Inconclusive("A did not reach its gate".to_owned());
        assert_eq!(confirmed(&run), [false; 3]);
    }
}
