//! Says why a cell has its result. What the lock did comes from the expected results, and is only said if the run
//! agrees with them. What the bank's check did comes from the run's log.

use std::sync::Arc;

use domain::event::{EffectAnswer, Event, Kind};
use domain::guard::Guard;
use domain::matrix::Coverage;
use testers::matrix::cell::MeasuredCell;
use testers::matrix::report::UNKNOWN_ORDER;

pub(super) fn explain(measured: &MeasuredCell, events: &[Arc<Event>]) -> String {
    let why = measured.why.as_deref().unwrap_or(UNKNOWN_ORDER);
    let sentences = match measured.coverage {
        _ if measured.outdated => vec!["The script or the lock has changed since this run. Run it again.".to_owned()],
        Coverage::NotApplicable => vec![as_sentence(why.trim_start_matches("not applicable here: "))],
        Coverage::Inconclusive => vec![as_sentence(why), "Run it again.".to_owned()],
        _ if measured.summary().is_none() && events.is_empty() => {
            vec!["The run of this result is no longer stored, so its outcome is unknown. Run it again.".to_owned()]
        }
        _ if measured.differs() => {
            vec![
                "The lab expected another result here. Watch the run to see what happened, or run it again.".to_owned(),
            ]
        }
        Coverage::Covered | Coverage::NotCovered => {
            let lock_sentences = measured
                .cell
                .expected()
                .map_or_else(|| explain_own_lock(measured), |expected| vec![as_sentence(expected.why())]);
            lock_sentences.into_iter().chain(events.iter().find_map(|event| explain_rejection(&event.kind))).collect()
        }
    };
    sentences.join(" ")
}

fn explain_own_lock(measured: &MeasuredCell) -> Vec<String> {
    let Some(figures) = &measured.figures else { return Vec::new() };
    let mut sentences = figures.adapter_failures.clone();
    match &figures.advice {
        Some(advice) => {
            sentences.extend(advice.gap.map(|gap| gap.sentence().to_owned()));
            sentences.push(format!("What helps: {}", advice.remedy));
        }
        None => sentences.push("Under your lock, the bank took exactly one payment for each tick.".to_owned()),
    }
    sentences
}

fn explain_rejection(event: &Kind) -> Option<String> {
    let Kind::EffectSettled { attempt, answer: EffectAnswer::Rejected(guard), .. } = event else { return None };
    let replica = &attempt.replica;
    Some(match guard {
        Guard::UniqueSlot => format!("The bank knew the idempotency key, and ignored {replica}’s repeat."),
        Guard::MaxSeen => format!("The bank had seen a higher fencing token, and refused {replica}’s payment."),
        Guard::CurrentEpoch => {
            format!("The bank refused {replica}’s payment, whose fencing token was not the current one.")
        }
    })
}

fn as_sentence(text: &str) -> String {
    let mut letters = text.trim_end_matches('.').chars();
    letters.next().into_iter().flat_map(char::to_uppercase).chain(letters).chain(['.']).collect()
}
