//! One command sent to several stores at once, and their answers. With a single store this is an ordinary call.

use domain::ids::{At, CommandId};

/// Collects the replies to a command that was sent to several stores. Each store is identified by its index in
/// [`LeaseStrategy::STORES`](super::LeaseStrategy::STORES).
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub(super) struct QuorumCall<T> {
    unanswered: Vec<(CommandId, usize)>,
    answers: Vec<(usize, T)>,
    /// The earliest time at which any of the answered commands was sent.
    first_sent_at: Option<At>,
}

impl<T: Copy + PartialEq> QuorumCall<T> {
    /// Starts tracking `commands`, given as pairs of command id and store index.
    pub fn new(commands: Vec<(CommandId, usize)>) -> Self {
        QuorumCall { unanswered: commands, answers: Vec::new(), first_sent_at: None }
    }

    /// Returns the index of the store that `command` was sent to, or `None` if the command is not pending in this call.
    pub fn store_of(&self, command: CommandId) -> Option<usize> {
        self.unanswered.iter().find(|(id, _)| *id == command).map(|(_, store)| *store)
    }

    pub fn add_answer(&mut self, command: CommandId, sent: At, answer: T) {
        if let Some(index) = self.unanswered.iter().position(|(id, _)| *id == command) {
            let (_, store) = self.unanswered.remove(index);
            self.answers.push((store, answer));
            self.first_sent_at = Some(self.first_sent_at.map_or(sent, |first| first.min(sent)));
        }
    }

    /// Once all stores have answered, returns the earliest send time. Returns `None` until then.
    pub fn sent_at_if_complete(&self) -> Option<At> {
        self.first_sent_at.filter(|_| self.unanswered.is_empty())
    }

    /// Returns the sorted indices of the stores whose reply satisfies `matches`.
    pub fn stores(&self, matches: impl Fn(T) -> bool) -> Vec<usize> {
        let matching = self.answers.iter().filter(|(_, answer)| matches(*answer));
        let mut stores: Vec<usize> = matching.map(|(store, _)| *store).collect();
        stores.sort_unstable();
        stores
    }

    pub fn count(&self, matches: impl Fn(T) -> bool) -> usize {
        self.answers.iter().filter(|(_, answer)| matches(*answer)).count()
    }

    pub fn find_map<U>(&self, map: impl Fn(T) -> Option<U>) -> Option<U> {
        self.answers.iter().find_map(|(_, answer)| map(*answer))
    }
}
