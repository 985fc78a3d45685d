//! Checks the expectation `promises` of a scenario. The rules are in the crate `promises`.

use locks::event::Event;
use locks::promise::Promise;
use promises::judge;
use promises::transcript::Transcript;
use scenario::Checked;

pub(super) fn check(promises: &[Promise], events: &[Event]) -> Vec<Checked> {
    if promises.is_empty() {
        return Vec::new();
    }
    let transcript = Transcript::of(events);
    let breaches = judge::breaches(&transcript);
    let check = |promise: &Promise| {
        let breach = breaches.iter().find(|breach| breach.symptom.promise() == *promise);
        let doubt = match breach {
            Some(_) if transcript.was_too_slow() => Some("the machine was too slow for this run"),
            None if transcript.is_cut_short => Some("a step that the rules do not know, such as a fault of the store"),
            None if !transcript.has_calls() => Some("no `call` step"),
            _ => None,
        };
        Checked {
            what: format!("promise {}", promise.name()),
            expected: "kept".to_owned(),
            observed: match (doubt, breach) {
                (Some(doubt), _) => doubt.to_owned(),
                (None, Some(breach)) => format!("that {}", breach.consequence()),
                (None, None) => "kept".to_owned(),
            },
            holds: breach.is_none() && doubt.is_none(),
            undecided: doubt.is_some(),
            first_event: breach.map(|breach| breach.seq),
        }
    };
    promises.iter().map(check).collect()
}
