//! Detects runs that were spoiled by a busy machine: a store command or an effect timed out although no fault affected
//! it.

use std::collections::BTreeSet;
use std::sync::Arc;

use domain::action::Timeouts;
use domain::event::{EffectAnswer, Event, Kind, Reply};
use domain::matrix::Figures;

/// Returns an explanation if machine load made the run inconclusive. `disconnected` names a replica that the scenario
/// deliberately cuts off from the sink. Timeouts of that replica's writes are ignored.
pub fn too_busy(events: &[Arc<Event>], figures: &Figures, disconnected: Option<&str>) -> Option<String> {
    unanswered_effect(events, disconnected).or_else(|| {
        // A timed-out store command matters only if a slot was missed. If every slot ran, the timeout did no harm.
        (figures.missed_slots > 0).then(|| unanswered_command(events)).flatten()
    })
}

/// Describes the job's first failed write. A write counts as failed if the sink did not answer, or if the
/// sink's fencing check could not reach the store.
fn unanswered_effect(events: &[Arc<Event>], disconnected: Option<&str>) -> Option<String> {
    events.iter().find_map(|event| match &event.kind {
        Kind::EffectAnswered { attempt, answer: EffectAnswer::Unknown | EffectAnswer::GuardUnreachable(_), .. }
            if Some(attempt.replica.as_str()) != disconnected =>
        {
            Some(format!("the payment of attempt {attempt} timed out or failed, although no fault affected the bank"))
        }
        _ => None,
    })
}

/// Finds a command that timed out although no fault affected its replica.
fn unanswered_command(events: &[Arc<Event>]) -> Option<String> {
    let disturbed = disturbed_replicas(events)?;
    events.iter().find_map(|event| match &event.kind {
        Kind::Answered { attempt: Some(attempt), reply: Reply::Unknown, .. }
            if !disturbed.contains(attempt.replica.as_str()) =>
        {
            Some(format!("a store command of attempt {attempt} timed out, although no fault affected its replica"))
        }
        _ => None,
    })
}

/// Returns the replicas that the script's faults affect. Returns `None` if a fault hits a store, because that affects
/// all replicas.
fn disturbed_replicas(events: &[Arc<Event>]) -> Option<BTreeSet<&str>> {
    let mut disturbed = BTreeSet::new();
    for event in events {
        let Kind::StepBegan { action, .. } = &event.kind else { continue };
        match action.describe().timeouts {
            Timeouts::None => {}
            Timeouts::Of(names) => disturbed.extend(names.iter().map(String::as_str)),
            Timeouts::Everywhere => return None,
        }
    }
    Some(disturbed)
}

#[cfg(test)]
mod tests {
    use domain::action::{Action, LinkSet};
    use domain::event::{CommandName, Source};
    use domain::ids::{AttemptId, Endpoint};

    use super::*;

    fn event(kind: Kind) -> Arc<Event> {
        Arc::new(Event { seq: 1, at_us: 1, until_us: None, source: Source::Runner, kind })
    }

    fn did(action: Action) -> Arc<Event> {
        event(Kind::StepBegan { step: 1, action })
    }

    fn timed_out(replica: &str) -> Arc<Event> {
        event(Kind::Answered {
            attempt: Some(AttemptId { replica: replica.to_owned(), incarnation: 1, n: 1 }),
            lock: "settle-invoices".to_owned(),
            command: domain::ids::CommandId(7),
            name: CommandName::Acquire.into(),
            reply: Reply::Unknown,
            took_us: 1_500_000,
        })
    }

    fn missed() -> Figures {
        Figures { effects_per_slot: 1, missed_slots: 1, ..Figures::default() }
    }

    #[test]
    fn undisturbed_command_without_an_answer_means_a_busy_machine() {
        let why = too_busy(&[timed_out("R17")], &missed(), None);
        assert!(why.unwrap().contains("R17"));
        let calm = Figures { missed_slots: 0, ..missed() };
        assert_eq!(too_busy(&[timed_out("R17")], &calm, None), None, "the slot was not missed");
    }

    #[test]
    fn disturbed_command_without_an_answer_is_a_result() {
        let cut = did(Action::Cut(LinkSet { replica: vec!["A".to_owned()], endpoint: vec![Endpoint::Postgres] }));
        assert_eq!(too_busy(&[cut.clone(), timed_out("A")], &missed(), None), None);
        assert!(too_busy(&[cut, timed_out("B")], &missed(), None).is_some());
        let store = did(Action::Failover(Endpoint::Redis(1)));
        assert_eq!(
            too_busy(&[store, timed_out("B")], &missed(), None),
            None,
            "a fault on a store disturbs all replicas"
        );
    }

    #[test]
    fn unanswered_effect_proves_nothing_unless_the_script_disconnects_it() {
        let attempt = AttemptId { replica: "A".to_owned(), incarnation: 1, n: 1 };
        let lost = event(Kind::EffectAnswered { attempt, answer: EffectAnswer::Unknown, took_us: 1 });
        assert!(too_busy(std::slice::from_ref(&lost), &Figures::default(), None).is_some());
        assert_eq!(too_busy(&[lost], &Figures::default(), Some("A")), None);
    }
}
