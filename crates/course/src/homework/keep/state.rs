//! The model checker's state: holder A, its rival B, the lock's row and the calls in flight. A follows the learner's
//! transition table. B takes over once the lease has expired. [`ModelState::moves`] lists the possible transitions.

use super::table::{LeaseStart, Reaction, TransitionTable};

/// The length of a lease, in seconds.
pub const LEASE: u8 = 6;

/// The state of replica A, which follows the learner's transition table.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub enum HolderPhase {
    /// A has requested the lock and is waiting for the reply.
    Asking,
    /// A is in its critical section, with no renewal pending.
    Holding,
    /// A is in its critical section, with a renewal pending.
    Renewing,
    /// A has left the critical section, or never entered it.
    Stopped,
}

/// The lock's row in the store.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub enum LockRow {
    /// The lock has not been granted yet.
    Empty,
    HeldByA,
    /// An operator deleted the lock's row. Replica B still cannot take over until A's lease has expired.
    Deleted,
    /// B has taken over and is in its critical section.
    HeldByB,
}

/// The progress of A's pending call to the store.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub enum CallState {
    None,
    /// The call is on its way to the store, or was lost.
    RequestInFlight,
    /// The reply is on its way to A, or was lost.
    ReplyInFlight(StoreReply),
}

/// The store's reply to a request to acquire or renew the lease.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub enum StoreReply {
    /// The lease was granted or extended.
    Ok,
    /// The store updated zero rows, because A no longer holds the lock.
    Zero,
    /// The call failed. Nothing was changed.
    Error,
}

/// The timers that can fire in replica A.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub enum Timer {
    Deadline,
    RenewDue,
    /// A's pending call times out.
    Timeout,
}

/// A transition of the model.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub enum ModelTransition {
    /// One second passes.
    SecondPasses,
    /// A's request reaches the store, and the store produces this reply.
    RequestArrives(StoreReply),
    /// A renewal reaches the store after A has stopped waiting for the reply.
    LateRenewalArrives,
    /// Replica A receives the store's reply.
    ReplyArrives(StoreReply),
    /// The grant arrives after A's deadline has passed, so A does not enter the critical section.
    GrantArrivesTooLate,
    /// One of A's timers expires.
    TimerFires(Timer),
    /// An operator deletes the lock's row from the store.
    RowDeleted,
    /// B takes the lock and enters its critical section.
    BTakesOver,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub struct ModelState {
    /// The time, in seconds.
    pub now: u8,
    pub a: HolderPhase,
    /// The second by which A must have left the critical section.
    pub deadline: u8,
    /// Whether A stayed in the critical section after its deadline timer fired. Keeps the timer from firing twice.
    pub has_deadline_fired: bool,
    /// The second at which A sent its latest request to the store.
    pub sent: u8,
    /// Whether the store has told A that it lost the lock.
    pub knows_lock_is_lost: bool,
    pub call: CallState,
    /// Whether a renewal that A no longer waits for is still on its way to the store.
    pub has_late_call: bool,
    pub row: LockRow,
    /// When the lease expires in the store.
    pub expires: u8,
}

impl ModelState {
    /// The state at second 0: A has just asked for the lock.
    pub fn start() -> ModelState {
        ModelState {
            now: 0,
            a: HolderPhase::Asking,
            deadline: 0,
            has_deadline_fired: false,
            sent: 0,
            knows_lock_is_lost: false,
            call: CallState::RequestInFlight,
            has_late_call: false,
            row: LockRow::Empty,
            expires: 0,
        }
    }

    pub fn is_a_inside(&self) -> bool {
        matches!(self.a, HolderPhase::Holding | HolderPhase::Renewing)
    }

    /// Lists every possible next move with its resulting state. Time advances only when none of A's timers is due.
    pub fn moves(&self, table: &TransitionTable) -> Vec<(ModelTransition, ModelState)> {
        let mut moves = Vec::with_capacity(8);
        let due = self.due_timer(table);
        if let Some(timer) = due {
            moves.push((ModelTransition::TimerFires(timer), self.after_timer(timer, table)));
        }
        if self.call == CallState::RequestInFlight {
            let reply = self.store_reply();
            moves.push((ModelTransition::RequestArrives(reply), self.after_request_arrives(reply)));
            if self.a == HolderPhase::Renewing {
                moves.push((
                    ModelTransition::RequestArrives(StoreReply::Error),
                    self.after_request_arrives(StoreReply::Error),
                ));
            }
        }
        if self.has_late_call {
            let extended = self.after_request_arrives(self.store_reply());
            moves.push((
                ModelTransition::LateRenewalArrives,
                ModelState { call: self.call, has_late_call: false, ..extended },
            ));
        }
        moves.extend(self.deliver_reply(table));
        if self.row == LockRow::HeldByA {
            moves.push((ModelTransition::RowDeleted, ModelState { row: LockRow::Deleted, ..*self }));
        }
        if matches!(self.row, LockRow::HeldByA | LockRow::Deleted) && self.now >= self.expires {
            moves.push((ModelTransition::BTakesOver, ModelState { row: LockRow::HeldByB, ..*self }));
        }
        if due.is_none() {
            moves.push((ModelTransition::SecondPasses, ModelState { now: self.now + 1, ..*self }));
        }
        moves
    }

    /// The timer that is due now, if any. The deadline timer takes priority over the other timers.
    pub(super) fn due_timer(&self, table: &TransitionTable) -> Option<Timer> {
        // Besides the deadline, each phase has one timer, which starts when A sends a request.
        let (deadline_reaction, timer, delay, timer_reaction) = match self.a {
            HolderPhase::Holding => (table.holding_deadline, Timer::RenewDue, table.renew_every, table.renew_due),
            HolderPhase::Renewing => (table.renewing_deadline, Timer::Timeout, table.timeout, table.timed_out),
            HolderPhase::Asking | HolderPhase::Stopped => return None,
        };
        if deadline_reaction != Reaction::Ignore && !self.has_deadline_fired && self.now >= self.deadline {
            return Some(Timer::Deadline);
        }
        let is_due = timer_reaction != Reaction::Ignore && self.now >= self.sent.saturating_add(delay);
        is_due.then_some(timer)
    }

    pub(super) fn after_timer(&self, timer: Timer, table: &TransitionTable) -> ModelState {
        let is_holding = self.a == HolderPhase::Holding;
        match timer {
            Timer::Deadline => {
                let after = ModelState { has_deadline_fired: true, ..*self };
                after.after_reaction(if is_holding { table.holding_deadline } else { table.renewing_deadline }, table)
            }
            Timer::RenewDue => {
                // If the learner's table neither renews nor stops here, restart the renewal timer from the current
                // second.
                let restarted = ModelState { sent: self.now, ..*self };
                match table.renew_due {
                    Reaction::Renewing | Reaction::Stopped => self.after_reaction(table.renew_due, table),
                    reaction => restarted.after_reaction(reaction, table),
                }
            }
            Timer::Timeout => self.after_reaction(table.timed_out, table),
        }
    }

    /// Returns the store's reply if A's request arrives now. An acquisition succeeds if the lock is free. A renewal
    /// succeeds only if A's lease has not expired.
    fn store_reply(&self) -> StoreReply {
        match self.row {
            LockRow::Empty => StoreReply::Ok,
            LockRow::HeldByA if self.now < self.expires => StoreReply::Ok,
            _ => StoreReply::Zero,
        }
    }

    pub(super) fn after_request_arrives(&self, reply: StoreReply) -> ModelState {
        let state = ModelState { call: CallState::ReplyInFlight(reply), ..*self };
        match reply {
            StoreReply::Ok => ModelState { row: LockRow::HeldByA, expires: self.now + LEASE, ..state },
            StoreReply::Zero | StoreReply::Error => state,
        }
    }

    /// Delivers the store's reply to A. `None` if no reply is waiting.
    pub(super) fn deliver_reply(&self, table: &TransitionTable) -> Option<(ModelTransition, ModelState)> {
        let CallState::ReplyInFlight(reply) = self.call else { return None };
        let without_call = ModelState { call: CallState::None, ..*self };
        match (self.a, reply) {
            (HolderPhase::Asking, StoreReply::Ok) => {
                let deadline = self.new_deadline(table);
                Some(match self.now >= deadline {
                    true => {
                        (ModelTransition::GrantArrivesTooLate, ModelState { a: HolderPhase::Stopped, ..without_call })
                    }
                    false => (
                        ModelTransition::ReplyArrives(reply),
                        ModelState { a: HolderPhase::Holding, deadline, ..without_call },
                    ),
                })
            }
            (HolderPhase::Renewing, reply) => {
                let reaction = match reply {
                    StoreReply::Ok => table.ok,
                    StoreReply::Zero => table.zero,
                    StoreReply::Error => table.error,
                };
                let knows_lock_is_lost = self.knows_lock_is_lost || reply == StoreReply::Zero;
                Some((
                    ModelTransition::ReplyArrives(reply),
                    ModelState { knows_lock_is_lost, ..without_call }.after_reaction(reaction, table),
                ))
            }
            _ => None,
        }
    }

    /// The second by which A must stop working, as A computes it when a grant or renewal arrives now.
    fn new_deadline(&self, table: &TransitionTable) -> u8 {
        let base = match table.lease_start {
            LeaseStart::Sent => self.sent,
            LeaseStart::Answered => self.now,
        };
        (base + LEASE).saturating_sub(table.margin)
    }

    fn after_reaction(&self, reaction: Reaction, table: &TransitionTable) -> ModelState {
        let is_unanswered = self.call == CallState::RequestInFlight;
        match reaction {
            Reaction::Ignore => *self,
            Reaction::Holding => ModelState {
                a: HolderPhase::Holding,
                call: CallState::None,
                has_late_call: self.has_late_call || is_unanswered,
                ..*self
            },
            Reaction::HoldingWithNewDeadline => {
                let deadline = self.new_deadline(table);
                // The deadline timer fires again only if the deadline has changed.
                let has_deadline_fired = self.has_deadline_fired && deadline == self.deadline;
                ModelState { deadline, has_deadline_fired, ..self.after_reaction(Reaction::Holding, table) }
            }
            // The model tracks the new renewal and at most one earlier, unanswered call. Older calls count as lost.
            Reaction::Renewing => ModelState {
                a: HolderPhase::Renewing,
                call: CallState::RequestInFlight,
                has_late_call: self.has_late_call || is_unanswered,
                sent: self.now,
                ..*self
            },
            Reaction::Stopped => {
                ModelState { a: HolderPhase::Stopped, call: CallState::None, has_late_call: false, ..*self }
            }
        }
    }
}
