//! What is special about each of the five main locks, in at most seven states. Each of those stands for several states
//! of the lock's real machine, so a real transition either follows an arrow or stays put.
//!
//! A real machine also moves on when a command gets no answer. So a label either allows for that, or its arrow waits for
//! the store's answer, as the one to "Done" does.

use crate::{ReplicaSnapshot, StageConfig, StoreKind};

/// The simplified state machine of one lock, as the stage draws it.
pub struct MachineOutline {
    strategy: &'static str,
    pub note: &'static str,
    /// An attempt begins in the first.
    pub states: &'static [OutlineState],
    /// If a real state fits the ends of two arrows, the earlier one is taken.
    pub arrows: &'static [OutlineArrow],
}

/// The name, and the real states that it stands for. A state that the task's machine has too bears the same name.
type OutlineState = (&'static str, &'static [&'static str]);
/// An arrow: where it begins, its label, and where it ends.
type OutlineArrow = (&'static str, &'static str, &'static str);

const READING: &str = "Reading";
const OPENING: &str = "Opening";
const ACQUIRING: &str = "Acquiring";
const RUNNING: &str = "Running";
const CLAIMED: &str = "Claimed";
const SENDING: &str = "Sending";
pub(crate) const SENT: &str = "Sent";
const DONE: &str = "Done";
const SKIPPED: &str = "Skipped";
pub(crate) const GAVE_UP: &str = "Gave up";

/// The real states of an attempt that did not get the lock. The next three constants group real states likewise.
const WITHOUT_LOCK: &[&str] = &["waiting", "rolling back", "releasing", "settling", "idle"];
const WITH_LOCK: &[&str] = &["entering", "working", "effecting"];
const WITHOUT_PAYMENT: &[&str] = &["stopping", "leaving", "releasing", "settling", "completing", "idle"];
const AFTER_PAYMENT: &[&str] = &["effect sent", "leaving", "releasing", "settling"];

const LEASE_STATES: &[OutlineState] = &[
    (ACQUIRING, &["minting", "acquiring", "publishing"]),
    (SKIPPED, WITHOUT_LOCK),
    (RUNNING, WITH_LOCK),
    (GAVE_UP, WITHOUT_PAYMENT),
    (SENT, AFTER_PAYMENT),
    (DONE, &["idle"]),
];
const ASK_AGAIN_ARROW: OutlineArrow = (SKIPPED, "may ask again", ACQUIRING);
const GIVE_UP_ARROW: OutlineArrow = (RUNNING, "sees its lease is over, or the job fails", GAVE_UP);
const PAY_ARROW: OutlineArrow = (RUNNING, "pays, without asking the store", SENT);

const OUTLINES: [MachineOutline; 5] = [
    MachineOutline {
        strategy: "pg-lease",
        note: "The row outlasts its lease, so the next replica’s statement has to notice the expiry.",
        states: LEASE_STATES,
        arrows: &[
            (ACQUIRING, "1 row: it was free, or had expired", RUNNING),
            (ACQUIRING, "0 rows: it’s still held, or no answer in time", SKIPPED),
            ASK_AGAIN_ARROW,
            GIVE_UP_ARROW,
            PAY_ARROW,
            (SENT, "clears the row, if it still has its owner token", DONE),
        ],
    },
    MachineOutline {
        strategy: "redis-set-nx",
        note: "Redis deletes an expired key by itself, and tells nobody.",
        states: LEASE_STATES,
        arrows: &[
            (ACQUIRING, "OK: there was no key", RUNNING),
            (ACQUIRING, "nil: the key exists, or no answer in time", SKIPPED),
            ASK_AGAIN_ARROW,
            GIVE_UP_ARROW,
            PAY_ARROW,
            (SENT, "deletes the key, if it still has its owner token", DONE),
        ],
    },
    MachineOutline {
        strategy: "redlock",
        note: "No node knows who holds the lock. Each replica counts its own votes.",
        states: LEASE_STATES,
        arrows: &[
            (ACQUIRING, "3 of 5 said yes, in time", RUNNING),
            (ACQUIRING, "fewer than 3 said yes, or too late", SKIPPED),
            ASK_AGAIN_ARROW,
            GIVE_UP_ARROW,
            (RUNNING, "pays, without counting again", SENT),
            (SENT, "deletes its keys, and at least 3 nodes answer", DONE),
        ],
    },
    MachineOutline {
        strategy: "pg-claim",
        note: "If its owner goes silent in “sending”, the row becomes “doubtful”, and waits for a person.",
        states: &[
            (READING, &["looking"]),
            (ACQUIRING, &["acquiring", "looking it up"]),
            (SKIPPED, WITHOUT_LOCK),
            (CLAIMED, &["entering", "working", "keying"]),
            (GAVE_UP, WITHOUT_PAYMENT),
            (SENDING, &["effecting", "effect sent", "leaving", "settling", "completing", "releasing"]),
            (DONE, &["idle"]),
        ],
        arrows: &[
            (READING, "it’s due, or its owner is silent", ACQUIRING),
            (READING, "it’s taken, or no answer", SKIPPED),
            (ACQUIRING, "1 row: the version was the same", CLAIMED),
            (ACQUIRING, "0 rows: the version has changed, or no answer", SKIPPED),
            (SKIPPED, "may read again", READING),
            (CLAIMED, "can’t trust its claim, or the job fails", GAVE_UP),
            (CLAIMED, "writes “sending”, if the claim is still its own", SENDING),
            (SENDING, "pays if there’s time, and writes down the result", DONE),
        ],
    },
    MachineOutline {
        strategy: "pg-row-lock",
        note: "There is no lease. The lock lasts as long as the transaction.",
        states: &[
            (OPENING, &["minting", "ensuring", "beginning"]),
            (ACQUIRING, &["acquiring", "confirming", "publishing"]),
            (SKIPPED, WITHOUT_LOCK),
            (RUNNING, WITH_LOCK),
            (GAVE_UP, WITHOUT_PAYMENT),
            (SENT, AFTER_PAYMENT),
            (DONE, &["idle"]),
        ],
        arrows: &[
            (OPENING, "BEGIN", ACQUIRING),
            (OPENING, "no answer", SKIPPED),
            (ACQUIRING, "FOR UPDATE has locked the row", RUNNING),
            (ACQUIRING, "NOWAIT finds the row locked, or no answer", SKIPPED),
            (SKIPPED, "may ask again", OPENING),
            (RUNNING, "can’t trust its transaction, or the job fails", GAVE_UP),
            (RUNNING, "pays, with the transaction open", SENT),
            (SENT, "COMMIT frees the row", DONE),
        ],
    },
];

impl MachineOutline {
    pub fn of(strategy: &str) -> Option<&'static MachineOutline> {
        OUTLINES.iter().find(|outline| outline.strategy == strategy)
    }

    /// The states that a replica has gone through since it last began to ask.
    pub fn path(&self, replica: &ReplicaSnapshot) -> Vec<&'static str> {
        replica.route.iter().filter_map(|index| Some(self.states.get(*index)?.0)).collect()
    }

    /// Moves a replica whose real machine has entered `machine_state`. Returns the replica's new state in the outline,
    /// or `None` if it stays put.
    pub(crate) fn follow(
        &self,
        replica: &mut ReplicaSnapshot,
        machine_state: &str,
        store: StoreKind,
    ) -> Option<&'static str> {
        let (state, ..) = *self.states.get(*replica.route.last()?)?;
        let next = self.next_state(state, machine_state).filter(|next| *next != state)?;
        if next == DONE && !replica.is_release_confirmed(store) {
            return None;
        }
        if next == self.first() {
            replica.route.clear();
            replica.tries += 1;
        }
        replica.route.extend(self.states.iter().position(|(name, ..)| *name == next));
        Some(next)
    }

    /// Whether a replica in this state will not pay.
    pub fn is_exit(state: &str) -> bool {
        [SKIPPED, GAVE_UP].contains(&state)
    }

    pub fn first(&self) -> &'static str {
        self.states[0].0
    }

    fn next_state(&self, state: &'static str, machine_state: &str) -> Option<&'static str> {
        let targets = self.arrows.iter().filter(|(from, ..)| *from == state).map(|(.., to)| *to);
        let covers_machine_state = |state: &&str| {
            self.states.iter().any(|(name, machine_states)| name == state && machine_states.contains(&machine_state))
        };
        [state].into_iter().chain(targets).find(covers_machine_state)
    }
}

impl StageConfig {
    /// `None` if the lock has no outline, or if a replica may not do what its arrows say.
    pub fn outline(&self) -> Option<&'static MachineOutline> {
        MachineOutline::of(self.strategy.split('/').next()?).filter(|_| self.has_one_sound_lock)
    }
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeSet;

    use domain::strategy::{SHOWN_BY_DEFAULT, info};

    use super::*;

    /// Walks every path of the real machine, and moves through the outline alongside.
    #[test]
    fn each_real_transition_follows_an_arrow_or_stays_put() {
        for strategy in &SHOWN_BY_DEFAULT[1..] {
            let outline = MachineOutline::of(strategy).unwrap();
            let transitions = info(strategy).unwrap().transitions;
            assert!(outline.states.len() <= 7, "{strategy}");
            let mut unmapped: BTreeSet<&OutlineArrow> = transitions.iter().collect();
            let mut unused: BTreeSet<_> = outline.arrows.iter().map(|&(from, _, to)| (from, to)).collect();
            let mut seen = BTreeSet::new();
            let mut open = vec![("idle", outline.first())];
            while let Some((machine_state, state)) = open.pop() {
                for transition @ (.., to) in transitions.iter().filter(|(from, ..)| *from == machine_state) {
                    // Only an attempt that has not got the lock waits for another try, which the table cannot say.
                    if *to == "waiting" && [SENT, GAVE_UP].contains(&state) {
                        continue;
                    }
                    let next = outline
                        .next_state(state, to)
                        .unwrap_or_else(|| panic!("{strategy}: {transition:?} in {state}"));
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

    #[test]
    fn a_replica_that_leaves_its_job_early_has_given_up() {
        for outline in &OUTLINES {
            let working = if outline.strategy == "pg-claim" { CLAIMED } else { RUNNING };
            for machine_state in ["stopping", "leaving", "releasing"] {
                assert_eq!(
                    outline.next_state(working, machine_state),
                    Some(GAVE_UP),
                    "{}: {machine_state}",
                    outline.strategy
                );
            }
        }
    }
}
