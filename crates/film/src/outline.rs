//! What is special about each of the five main locks, in at most seven states. Each of those stands for several states
//! of the lock's real machine, so a real transition either follows an arrow or stays put.

use crate::{Replica, Scenery};

pub struct Outline {
    strategy: &'static str,
    pub note: &'static str,
    /// An attempt begins in the first.
    pub states: &'static [State],
    pub arrows: &'static [Row],
}

/// The name, the column and row in the picture, and the real states that it stands for.
type State = (&'static str, (i32, i32), &'static [&'static str]);
/// An arrow: where it begins, its label, and where it ends.
type Row = (&'static str, &'static str, &'static str);

const READING: &str = "Reading";
const OPENING: &str = "Opening";
const ASKING: &str = "Asking";
const HOLDING: &str = "Holding";
const CLAIMED: &str = "Claimed";
const SENDING: &str = "Sending";
pub(crate) const SENT: &str = "Sent";
const DONE: &str = "Done";
const OUT: &str = "Stays out";
pub(crate) const GAVE_UP: &str = "Gave up";

const WITHOUT_LOCK: &[&str] = &["waiting", "rolling back", "releasing", "settling", "idle"];
const WITH_LOCK: &[&str] = &["entering", "working", "effecting"];
const WITHOUT_PAYMENT: &[&str] = &["stopping", "leaving", "releasing", "settling", "completing", "idle"];
const AFTER_PAYMENT: &[&str] = &["effect sent", "leaving", "releasing", "settling"];

const LEASE: &[State] = &[
    (ASKING, (0, 0), &["minting", "acquiring", "publishing"]),
    (OUT, (1, 0), WITHOUT_LOCK),
    (HOLDING, (0, 1), WITH_LOCK),
    (GAVE_UP, (1, 1), WITHOUT_PAYMENT),
    (SENT, (0, 2), AFTER_PAYMENT),
    (DONE, (0, 3), &["idle"]),
];
const ASKS_AGAIN: Row = (OUT, "may ask again", ASKING);
const STOPS: Row = (HOLDING, "sees its lease is over,\nor the job fails", GAVE_UP);
const PAYS: Row = (HOLDING, "pays, without asking the store", SENT);

const ALL: [Outline; 5] = [
    Outline {
        strategy: "pg-lease",
        note: "The row outlasts its lease, so the next replica’s statement has to notice the expiry.",
        states: LEASE,
        arrows: &[
            (ASKING, "1 row: it was free, or had expired", HOLDING),
            (ASKING, "0 rows: it’s still held,\nor no answer in time", OUT),
            ASKS_AGAIN,
            STOPS,
            PAYS,
            (SENT, "clears the row, if it still has its token", DONE),
        ],
    },
    Outline {
        strategy: "redis-set-nx",
        note: "Redis deletes an expired key by itself, and tells nobody.",
        states: LEASE,
        arrows: &[
            (ASKING, "OK: there was no key", HOLDING),
            (ASKING, "nil: the key exists,\nor no answer in time", OUT),
            ASKS_AGAIN,
            STOPS,
            PAYS,
            (SENT, "deletes the key, if it still has its token", DONE),
        ],
    },
    Outline {
        strategy: "redlock",
        note: "No node knows who holds the lock. Each replica counts its own votes.",
        states: LEASE,
        arrows: &[
            (ASKING, "3 of 5 said yes, in time", HOLDING),
            (ASKING, "fewer than 3, or too late:\ngives its keys back", OUT),
            ASKS_AGAIN,
            STOPS,
            (HOLDING, "pays, without counting again", SENT),
            (SENT, "deletes its key on all 5 nodes", DONE),
        ],
    },
    Outline {
        strategy: "pg-claim",
        note: "If its owner goes silent in “sending”, the row becomes “doubtful”, and waits for a person.",
        states: &[
            (READING, (0, 0), &["looking"]),
            (ASKING, (0, 1), &["acquiring", "looking it up"]),
            (OUT, (1, 1), WITHOUT_LOCK),
            (CLAIMED, (0, 2), &["entering", "working", "keying"]),
            (GAVE_UP, (1, 2), WITHOUT_PAYMENT),
            (SENDING, (0, 3), &["effecting", "effect sent", "leaving", "settling", "completing", "releasing"]),
            (DONE, (0, 4), &["idle"]),
        ],
        arrows: &[
            (READING, "it’s due, or its owner is silent", ASKING),
            (READING, "the tick is taken", OUT),
            (ASKING, "1 row: the version was the same", CLAIMED),
            (ASKING, "0 rows: the version\nhas changed", OUT),
            (OUT, "may read again", READING),
            (CLAIMED, "writes “sending”, if the claim is still its own", SENDING),
            (CLAIMED, "the claim is gone,\nor the job fails", GAVE_UP),
            (SENDING, "pays, and writes down how that went", DONE),
        ],
    },
    Outline {
        strategy: "pg-row-lock",
        note: "There is no lease. The lock lasts as long as the transaction.",
        states: &[
            (OPENING, (0, 0), &["minting", "ensuring", "beginning"]),
            (ASKING, (0, 1), &["acquiring", "confirming", "publishing"]),
            (OUT, (1, 1), WITHOUT_LOCK),
            (HOLDING, (0, 2), WITH_LOCK),
            (GAVE_UP, (1, 2), WITHOUT_PAYMENT),
            (SENT, (0, 3), AFTER_PAYMENT),
            (DONE, (0, 4), &["idle"]),
        ],
        arrows: &[
            (OPENING, "BEGIN", ASKING),
            (OPENING, "no answer", OUT),
            (ASKING, "FOR UPDATE has locked the row", HOLDING),
            (ASKING, "the row is locked:\nNOWAIT fails at once", OUT),
            (OUT, "may ask again", OPENING),
            (HOLDING, "pays, with the transaction open", SENT),
            (HOLDING, "the transaction ends,\nor the job fails", GAVE_UP),
            (SENT, "COMMIT frees the row", DONE),
        ],
    },
];

impl Outline {
    pub fn of(strategy: &str) -> Option<&'static Outline> {
        ALL.iter().find(|outline| outline.strategy == strategy)
    }

    /// The states that a replica has gone through since it last began to ask.
    pub fn path(&self, replica: &Replica) -> Vec<&'static str> {
        replica.route.iter().filter_map(|index| Some(self.states.get(*index)?.0)).collect()
    }

    /// Moves a replica whose real machine has entered the state `real`. Returns its new state, unless it stays put.
    pub(crate) fn follow(&self, replica: &mut Replica, real: &str) -> Option<&'static str> {
        let (state, ..) = *self.states.get(*replica.route.last()?)?;
        let next = self.next(state, real).filter(|next| *next != state)?;
        if next == self.first() {
            replica.route.clear();
            replica.tries += 1;
        }
        replica.route.extend(self.states.iter().position(|(name, ..)| *name == next));
        Some(next)
    }

    pub fn first(&self) -> &'static str {
        self.states[0].0
    }

    fn next(&self, state: &'static str, real: &str) -> Option<&'static str> {
        let targets = self.arrows.iter().filter(|(from, ..)| *from == state).map(|(.., to)| *to);
        let stands_for_it =
            |state: &&str| self.states.iter().any(|(name, _, all)| name == state && all.contains(&real));
        [state].into_iter().chain(targets).find(stands_for_it)
    }
}

impl Scenery {
    /// `None` if the lock has no outline, or if a replica may not do what its arrows say.
    pub fn outline(&self) -> Option<&'static Outline> {
        Outline::of(self.strategy.split('/').next()?).filter(|_| self.has_one_sound_lock)
    }
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeSet;

    use domain::strategy::{FIRST_VIEW, info};

    use super::*;

    /// Walks every path of the real machine, and moves through the outline alongside.
    #[test]
    fn each_real_transition_follows_an_arrow_or_stays_put() {
        for strategy in &FIRST_VIEW[1..] {
            let outline = Outline::of(strategy).unwrap();
            let transitions = info(strategy).unwrap().transitions;
            assert!(outline.states.len() <= 7, "{strategy}");
            let mut unmapped: BTreeSet<&Row> = transitions.iter().collect();
            let mut unused: BTreeSet<_> = outline.arrows.iter().map(|&(from, _, to)| (from, to)).collect();
            let mut seen = BTreeSet::new();
            let mut open = vec![("idle", outline.first())];
            while let Some((real, state)) = open.pop() {
                for transition @ (.., to) in transitions.iter().filter(|(from, ..)| *from == real) {
                    // Only an attempt that has not got the lock waits for another try, which the table cannot say.
                    if *to == "waiting" && [SENT, GAVE_UP].contains(&state) {
                        continue;
                    }
                    let next =
                        outline.next(state, to).unwrap_or_else(|| panic!("{strategy}: {transition:?} in {state}"));
                    unmapped.remove(transition);
                    unused.remove(&(state, next));
                    if *to != "idle" && seen.insert((to, next)) {
                        open.push((to, next));
                    }
                }
            }
            assert!(unmapped.is_empty() && unused.is_empty(), "{strategy}: {unmapped:?} {unused:?}");
        }
    }
}
