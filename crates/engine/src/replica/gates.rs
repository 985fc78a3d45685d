//! Tracks attempts that wait at gates. A strategy returns its outputs in batches. A gate holds back one
//! output and, to keep them in order, the rest of its batch. Later batches are not affected.

use std::collections::VecDeque;

use domain::ids::{At, AttemptId, Gate};
use domain::setup::Gated;
use strategies::Output;

pub(super) struct Waiting<O> {
    pub(super) attempt: AttemptId,
    pub(super) gate: Gate,
    /// The deadline at which the attempt resumes automatically.
    pub(super) until: Option<At>,
    /// The strategy output that the gate blocked, and the later outputs of the same batch. Empty at the final
    /// gate, `done`.
    pub(super) outputs: VecDeque<Output<O>>,
}

/// The gates of one schedule, and the attempts that wait at them.
pub(super) struct Gates<O> {
    enabled_gates: Gated,
    waiting: Vec<Waiting<O>>,
}

impl<O> Gates<O> {
    pub(super) fn new(enabled_gates: Gated) -> Gates<O> {
        Gates { enabled_gates, waiting: Vec::new() }
    }

    /// Whether the gate `gate` is enabled, so that an attempt must wait there.
    pub(super) fn closed_at(&self, gate: &Gate, retry: bool) -> bool {
        self.enabled_gates.closed_at(gate, retry)
    }

    pub(super) fn are_enabled(&self) -> bool {
        self.enabled_gates != Gated::No
    }

    /// Disables all gates permanently, and returns the entries that were waiting at them.
    pub(super) fn open_all(&mut self) -> Vec<Waiting<O>> {
        self.enabled_gates = Gated::No;
        std::mem::take(&mut self.waiting)
    }

    pub(super) fn is_empty(&self) -> bool {
        self.waiting.is_empty()
    }

    pub(super) fn wait(&mut self, waiting: Waiting<O>) {
        self.waiting.push(waiting);
    }

    /// Removes and returns the attempt's longest-waiting entry. If `gate` is given, considers only entries at that
    /// gate.
    pub(super) fn pass(&mut self, attempt: &AttemptId, gate: Option<&Gate>) -> Option<Waiting<O>> {
        self.take_first(|waiting| waiting.attempt == *attempt && gate.is_none_or(|gate| *gate == waiting.gate))
    }

    /// Removes and returns a waiting entry whose deadline has passed.
    pub(super) fn take_expired(&mut self, now: At) -> Option<Waiting<O>> {
        self.take_first(|waiting| waiting.until.is_some_and(|until| until <= now))
    }

    /// The earliest deadline at which a waiting attempt resumes automatically.
    pub(super) fn next_timer(&self) -> Option<At> {
        self.waiting.iter().filter_map(|waiting| waiting.until).min()
    }

    pub(super) fn take_first(&mut self, matches: impl Fn(&Waiting<O>) -> bool) -> Option<Waiting<O>> {
        let first = self.waiting.iter().position(matches)?;
        Some(self.waiting.remove(first))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn waiting(n: u32, gate: Gate, until: Option<At>) -> Waiting<()> {
        let attempt = AttemptId { replica: "A".to_owned(), incarnation: 1, n };
        Waiting { attempt, gate, until, outputs: VecDeque::new() }
    }

    #[test]
    fn an_attempt_passes_its_oldest_gate_first() {
        let mut gates = Gates::new(Gated::Yes(Vec::new()));
        gates.wait(waiting(1, Gate::Done, None));
        gates.wait(waiting(2, Gate::Effect, None));
        gates.wait(waiting(2, Gate::Leave, None));
        let second = waiting(2, Gate::Done, None).attempt;
        assert_eq!(gates.pass(&second, Some(&Gate::Done)).map(|waiting| waiting.gate), None);
        assert_eq!(gates.pass(&second, None).unwrap().gate, Gate::Effect);
        assert_eq!(gates.pass(&second, Some(&Gate::Leave)).unwrap().gate, Gate::Leave);
        assert!(gates.pass(&second, None).is_none());
    }

    #[test]
    fn a_gate_with_a_time_limit_opens_when_it_is_over() {
        let mut gates = Gates::new(Gated::Yes(Vec::new()));
        gates.wait(waiting(1, Gate::Leave, Some(At(50))));
        gates.wait(waiting(2, Gate::Effect, None));
        assert_eq!(gates.next_timer(), Some(At(50)));
        assert!(gates.take_expired(At(49)).is_none());
        assert_eq!(gates.take_expired(At(50)).unwrap().gate, Gate::Leave);
        assert!(gates.take_expired(At(u64::MAX)).is_none());
    }
}
