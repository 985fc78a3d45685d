//! Chooses the two replicas that have a card. The others are shown compactly.

use crate::{Frame, FrameChange, Health, ReplicaSnapshot, StageConfig, WorkloadKind};

const SEATS: usize = 2;

impl Frame {
    /// The replicas that belong to the run. An application's replica that has exited is expected back, and one
    /// that has left during this tick stays if there is a card to spare.
    pub fn present(&self, scenery: &StageConfig) -> Vec<&ReplicaSnapshot> {
        let has_just_left = |replica: &ReplicaSnapshot| {
            self.replicas.len() <= SEATS && replica.has_grant && replica.tick == self.ticks.len().checked_sub(1)
        };
        let stays = |replica: &&ReplicaSnapshot| {
            replica.health != Health::Exited || has_just_left(replica) || scenery.cast == WorkloadKind::Application
        };
        self.replicas.iter().filter(stays).collect()
    }

    /// The names on the cards, from left to right: the replicas that were pinned last, then the one that a fault has
    /// struck, then the holder. A replica that was `seated` before keeps its side, but the run's first
    /// replica is always on the left, as it is in a run of two.
    pub fn seats(&self, scenery: &StageConfig, pinned: &[String], seated: &[String]) -> Vec<String> {
        let mut chosen = self.present(scenery);
        if chosen.len() <= SEATS {
            return chosen.into_iter().map(|replica| replica.name.clone()).collect();
        }
        let victims = self.faults.iter().filter_map(|fault| self.replica(fault.replica()?));
        let struck = victims.max_by_key(|replica| replica.has_grant).map(|replica| &replica.name);
        chosen.sort_by_key(|replica| {
            let name = &replica.name;
            // On timers, everybody moves at once, and the cards would change with every frame.
            let moves = !scenery.is_on_timers && self.who == [name.as_str()];
            let claims = [
                moves && scenery.cast == WorkloadKind::Calls,
                struck == Some(name),
                self.store.is_held_by(name),
                replica.is_running,
                moves,
                self.bank
                    .payments
                    .iter()
                    .any(|payment| payment.replica == *name && payment.tick + 1 == self.ticks.len()),
                self.bank.payments.iter().any(|payment| payment.replica == *name),
                // A replay begins with the same cards, wherever it was before.
                self.change != FrameChange::Opening && seated.contains(name),
            ];
            std::cmp::Reverse((pinned.iter().position(|pin| pin == name), claims))
        });
        let mut names: Vec<String> = chosen[..SEATS].iter().map(|replica| replica.name.clone()).collect();
        names.sort();
        let has_first = names.first() == scenery.replicas.first();
        if !has_first && (seated.first() == names.get(1) || seated.get(1) == names.first()) {
            names.reverse();
        }
        names
    }
}
