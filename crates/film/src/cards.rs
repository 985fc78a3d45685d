//! Chooses the two replicas that have a card. The others are shown compactly.

use crate::{Frame, FrameChange, Health, ReplicaSnapshot, StageConfig, WorkloadKind};

const MAX_CARDS: usize = 2;

impl Frame {
    /// The replicas that belong to the run. An application's replica that has exited is expected back, and one
    /// that has left during this tick stays if there is a card to spare.
    pub fn present(&self, config: &StageConfig) -> Vec<&ReplicaSnapshot> {
        let has_just_left = |replica: &ReplicaSnapshot| {
            self.replicas.len() <= MAX_CARDS && replica.has_grant && replica.tick == self.ticks.len().checked_sub(1)
        };
        let stays = |replica: &&ReplicaSnapshot| {
            replica.health != Health::Exited || has_just_left(replica) || config.workload == WorkloadKind::Application
        };
        self.replicas.iter().filter(stays).collect()
    }

    /// The names on the cards, from left to right: the replicas that were pinned last, then the one that a fault has
    /// hit, then the holder. A replica that had a card before, in `previous`, keeps its side, but the run's first
    /// replica is always on the left, as it is in a run of two.
    pub fn card_replicas(&self, config: &StageConfig, pinned: &[String], previous: &[String]) -> Vec<String> {
        let mut chosen = self.present(config);
        if chosen.len() <= MAX_CARDS {
            return chosen.into_iter().map(|replica| replica.name.clone()).collect();
        }
        let faulty = self.faults.iter().filter_map(|fault| self.replica(fault.replica()?));
        let faulted = faulty.max_by_key(|replica| replica.has_grant).map(|replica| &replica.name);
        chosen.sort_by_key(|replica| {
            let name = &replica.name;
            // On timers, everybody moves at once, and the cards would change with every frame.
            let moves = !config.is_on_timers && self.who == [name.as_str()];
            let priorities = [
                moves && config.workload == WorkloadKind::Calls,
                faulted == Some(name),
                self.store.is_held_by(name),
                replica.is_running,
                moves,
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
        let mut names: Vec<String> = chosen[..MAX_CARDS].iter().map(|replica| replica.name.clone()).collect();
        names.sort();
        let has_first = names.first() == config.replicas.first();
        if !has_first && (previous.first() == names.get(1) || previous.get(1) == names.first()) {
            names.reverse();
        }
        names
    }
}
