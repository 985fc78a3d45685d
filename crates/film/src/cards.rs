//! Chooses the two replicas that have a card. The others are shown compactly.
//!
//! A card is the large box on the stage that shows one replica's code and state.

use crate::{Frame, FrameChange, Health, ReplicaSnapshot, StageConfig, WorkloadKind};

const MAX_CARDS: usize = 2;

impl Frame {
    /// The replicas that belong to the run. An application's replica that has exited is expected back, and one
    /// that has left during this tick stays if there is a card to spare.
    pub fn present(&self, config: &StageConfig) -> Vec<&ReplicaSnapshot> {
        let has_just_left = |replica: &ReplicaSnapshot| {
            self.replicas.len() <= MAX_CARDS && replica.has_grant && replica.tick == self.ticks.len().checked_sub(1)
        };
        let is_present = |replica: &&ReplicaSnapshot| {
            replica.health != Health::Exited || has_just_left(replica) || config.workload == WorkloadKind::Application
        };
        self.replicas.iter().filter(is_present).collect()
    }

    /// The names on the cards, from left to right: the replicas that were pinned last, then the one that a fault has
    /// hit, then the holder. A replica that had a card before, in `previous`, keeps its side, but the run's first
    /// replica is always on the left, as it is in a run of two.
    pub fn card_replicas(&self, config: &StageConfig, pinned: &[String], previous: &[String]) -> Vec<String> {
        let mut candidates = self.present(config);
        if candidates.len() <= MAX_CARDS {
            return candidates.into_iter().map(|replica| replica.name.clone()).collect();
        }
        let faulted_replicas = self.faults.iter().filter_map(|fault| self.replica(fault.replica()?));
        let faulted_name = faulted_replicas.max_by_key(|replica| replica.has_grant).map(|replica| &replica.name);
        candidates.sort_by_key(|replica| {
            let name = &replica.name;
            // On timers, everybody moves at once, and the cards would change with every frame.
            let is_moving = !config.is_on_timers && self.who == [name.as_str()];
            // The reasons for a card, the strongest first. Arrays compare element by element.
            let priorities = [
                is_moving && config.workload == WorkloadKind::Calls,
                faulted_name == Some(name),
                self.store.is_held_by(name),
                replica.is_running,
                is_moving,
                self.bank
                    .payments
                    .iter()
                    .any(|payment| payment.replica == *name && payment.tick + 1 == self.ticks.len()),
                self.bank.payments.iter().any(|payment| payment.replica == *name),
                // A replay begins with the same cards, wherever it was before.
                self.change != FrameChange::Opening && previous.contains(name),
            ];
            std::cmp::Reverse((pinned.iter().position(|pin| pin == name), priorities))
        });
        let mut names: Vec<String> = candidates[..MAX_CARDS].iter().map(|replica| replica.name.clone()).collect();
        names.sort();
        let starts_with_first_replica = names.first() == config.replicas.first();
        if !starts_with_first_replica && (previous.first() == names.get(1) || previous.get(1) == names.first()) {
            names.reverse();
        }
        names
    }
}
