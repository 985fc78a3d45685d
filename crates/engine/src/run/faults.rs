//! Assigns a number to each active fault. The number pairs the fault's `fault_began` and `fault_ended` events.

use domain::event::Fault;

/// The active faults, in the order in which they began.
#[derive(Debug, Default)]
pub struct ActiveFaults {
    last_number: u32,
    active: Vec<(u32, Fault)>,
}

impl ActiveFaults {
    /// Adds an active fault and returns its number. Returns `None` if the same fault is already active.
    pub fn begin(&mut self, fault: &Fault) -> Option<u32> {
        if self.active.iter().any(|(_, other)| other == fault) {
            return None;
        }
        self.last_number += 1;
        self.active.push((self.last_number, fault.clone()));
        Some(self.last_number)
    }

    /// Ends the faults for which `matches` is true, and returns them with their numbers.
    pub fn end(&mut self, matches: impl Fn(&Fault) -> bool) -> Vec<(u32, Fault)> {
        let (ended, active) = std::mem::take(&mut self.active).into_iter().partition(|(_, fault)| matches(fault));
        self.active = active;
        ended
    }

    pub fn has_had_any(&self) -> bool {
        self.last_number > 0
    }

    pub fn active(&self) -> &[(u32, Fault)] {
        &self.active
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn clock(shift_ms: i64) -> Fault {
        Fault::Clock { replica: "A".to_owned(), shift_ms }
    }

    #[test]
    fn an_active_fault_does_not_begin_again() {
        let mut faults = ActiveFaults::default();
        assert_eq!(faults.begin(&clock(1)), Some(1));
        assert_eq!(faults.begin(&clock(1)), None);
        assert_eq!(faults.begin(&clock(2)), Some(2));
        assert_eq!(faults.end(|fault| *fault == clock(1)), [(1, clock(1))]);
        assert_eq!(faults.begin(&clock(1)), Some(3), "numbers are never reused");
    }
}
