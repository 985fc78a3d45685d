//! Maps the replica names in a script to the replicas of the current run. When a recorded script is replayed, a
//! different replica may get the lock. A `role` step then swaps the two names, so that later steps affect the right
//! replica.

use std::collections::BTreeMap;

/// Maps a script's replica names to actual replica names. A name without an entry maps to itself.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Aliases(BTreeMap<String, String>);

impl Aliases {
    /// Returns the actual name of the replica that the script calls `name`.
    pub fn resolve(&self, name: &str) -> String {
        self.0.get(name).map_or(name, String::as_str).to_owned()
    }

    /// The name that the script uses for a replica.
    fn alias_of(&self, replica: &str) -> String {
        let swapped = self.0.iter().find(|(_, target)| *target == replica);
        swapped.map_or(replica, |(name, _)| name).to_owned()
    }

    /// Makes `name` refer to `replica`, by swapping the names of `replica` and the replica that is currently called
    /// `name`.
    pub fn exchange(&mut self, name: &str, replica: &str) {
        let (previous_target, previous_alias) = (self.resolve(name), self.alias_of(replica));
        self.0.insert(previous_alias, previous_target);
        self.0.insert(name.to_owned(), replica.to_owned());
        self.0.retain(|name, target| name != target);
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn each_replica_keeps_exactly_one_name() {
        let mut aliases = Aliases::default();
        let now = |aliases: &Aliases| ["A", "B", "C"].map(|name| aliases.resolve(name)).concat();
        aliases.exchange("B", "C");
        assert_eq!(now(&aliases), "ACB");
        aliases.exchange("C", "A");
        assert_eq!(now(&aliases), "BCA", "the name B still means replica C");
        aliases.exchange("C", "A");
        assert_eq!(now(&aliases), "BCA", "nothing to exchange");
        aliases.exchange("A", "A");
        aliases.exchange("B", "B");
        assert_eq!((now(&aliases), aliases), ("ABC".to_owned(), Aliases::default()));
    }
}
