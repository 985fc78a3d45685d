//! The model checker's state: holder A, its rival B, the lock's row and the calls in flight. A follows the learner's
//! transition table. B takes over once the lease has expired. [`State::moves`] lists the possible transitions.

use super::table::{Base, Table, Target};

/// The length of a lease, in ticks.
pub const LEASE: u8 = 6;

/// The state of replica A, which follows the learner's transition table.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub enum Phase {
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
pub enum Row {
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
pub enum Call {
    None,
    /// The call is on its way to the store, or was lost.
    Asked,
    /// The reply is on its way to A, or was lost.
    Answered(StoreReply),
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
pub enum Move {
    /// One tick passes.
    Tick,
    /// A's request reaches the store, and the store produces this reply.
    Reaches(StoreReply),
    /// A renewal reaches the store after A has stopped waiting for the reply.
    ReachesLate,
    /// Replica A receives the store's reply.
    Reads(StoreReply),
    /// The grant arrives after A's deadline has passed, so A does not enter the critical section.
    ReadsTooLate,
    /// One of A's timers expires.
    Due(Timer),
    /// An operator deletes the lock's row from the store.
    Deletes,
    /// B takes the lock and enters its critical section.
    TakesOver,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub struct State {
    /// The time, in ticks.
    pub now: u8,
    pub a: Phase,
    /// The tick by which A must have left the critical section.
    pub deadline: u8,
    /// Whether A stayed in the critical section after its deadline timer fired. Keeps the timer from firing twice.
    pub is_deadline_over: bool,
    /// The tick at which A sent its latest request to the store.
    pub sent: u8,
    /// Whether the store has told A that it lost the lock.
    pub has_read_zero: bool,
    pub call: Call,
    /// Whether a renewal that A no longer waits for is still on its way to the store.
    pub has_late_call: bool,
    pub row: Row,
    /// When the lease expires in the store.
    pub expires: u8,
}

impl State {
    /// The state at tick 0: A has just asked for the lock.
    pub fn start() -> State {
        State {
            now: 0,
            a: Phase::Asking,
            deadline: 0,
            is_deadline_over: false,
            sent: 0,
            has_read_zero: false,
            call: Call::Asked,
            has_late_call: false,
            row: Row::Empty,
            expires: 0,
        }
    }

    pub fn is_a_inside(&self) -> bool {
        matches!(self.a, Phase::Holding | Phase::Renewing)
    }

    /// Lists every possible next move with its resulting state. Time advances only when none of A's timers is due.
    pub fn moves(&self, table: &Table) -> Vec<(Move, State)> {
        let mut moves = Vec::with_capacity(8);
        let due = self.due(table);
        for timer in &due {
            moves.push((Move::Due(*timer), self.after_timer(*timer, table)));
        }
        if self.call == Call::Asked {
            let answer = self.answer();
            moves.push((Move::Reaches(answer), self.reached(answer)));
            if self.a == Phase::Renewing {
                moves.push((Move::Reaches(StoreReply::Error), self.reached(StoreReply::Error)));
            }
        }
        if self.has_late_call {
            let extended = self.reached(self.answer());
            moves.push((Move::ReachesLate, State { call: self.call, has_late_call: false, ..extended }));
        }
        moves.extend(self.read(table));
        if self.row == Row::HeldByA {
            moves.push((Move::Deletes, State { row: Row::Deleted, ..*self }));
        }
        if matches!(self.row, Row::HeldByA | Row::Deleted) && self.now >= self.expires {
            moves.push((Move::TakesOver, State { row: Row::HeldByB, ..*self }));
        }
        if due.is_empty() {
            moves.push((Move::Tick, State { now: self.now + 1, ..*self }));
        }
        moves
    }

    /// The timers that are due now. The deadline timer takes priority over the other timers.
    pub(super) fn due(&self, table: &Table) -> Vec<Timer> {
        let (deadline, others): (Target, &[(Timer, u8, Target)]) = match self.a {
            Phase::Holding => (
                table.holding_deadline,
                &[(Timer::RenewDue, self.sent.saturating_add(table.renew_every), table.renew_due)],
            ),
            Phase::Renewing => {
                (table.renewing_deadline, &[(Timer::Timeout, self.sent.saturating_add(table.timeout), table.timed_out)])
            }
            Phase::Asking | Phase::Stopped => return Vec::new(),
        };
        if deadline != Target::Ignore && !self.is_deadline_over && self.now >= self.deadline {
            return vec![Timer::Deadline];
        }
        let is_due = |(_, at, target): &&(Timer, u8, Target)| *target != Target::Ignore && self.now >= *at;
        others.iter().filter(is_due).map(|(timer, ..)| *timer).collect()
    }

    pub(super) fn after_timer(&self, timer: Timer, table: &Table) -> State {
        let is_holding = self.a == Phase::Holding;
        match timer {
            Timer::Deadline => {
                let after = State { is_deadline_over: true, ..*self };
                after.go(if is_holding { table.holding_deadline } else { table.renewing_deadline }, table)
            }
            Timer::RenewDue => {
                // If the learner's table neither renews nor stops here, restart the renewal timer from the current
                // tick.
                let restarted = State { sent: self.now, ..*self };
                match table.renew_due {
                    Target::Renewing | Target::Stopped => self.go(table.renew_due, table),
                    target => restarted.go(target, table),
                }
            }
            Timer::Timeout => self.go(table.timed_out, table),
        }
    }

    /// Returns the store's reply if A's request arrives now. An acquisition succeeds if the lock is free. A renewal
    /// succeeds only if A's lease has not expired.
    fn answer(&self) -> StoreReply {
        match self.row {
            Row::Empty => StoreReply::Ok,
            Row::HeldByA if self.now < self.expires => StoreReply::Ok,
            _ => StoreReply::Zero,
        }
    }

    pub(super) fn reached(&self, answer: StoreReply) -> State {
        let state = State { call: Call::Answered(answer), ..*self };
        match answer {
            StoreReply::Ok => State { row: Row::HeldByA, expires: self.now + LEASE, ..state },
            StoreReply::Zero | StoreReply::Error => state,
        }
    }

    /// Delivers the store's reply to A. `None` if no reply is waiting.
    pub(super) fn read(&self, table: &Table) -> Option<(Move, State)> {
        let Call::Answered(answer) = self.call else { return None };
        let read = State { call: Call::None, ..*self };
        match (self.a, answer) {
            (Phase::Asking, StoreReply::Ok) => {
                let deadline = self.new_deadline(table);
                Some(match self.now >= deadline {
                    true => (Move::ReadsTooLate, State { a: Phase::Stopped, ..read }),
                    false => (Move::Reads(answer), State { a: Phase::Holding, deadline, ..read }),
                })
            }
            (Phase::Renewing, answer) => {
                let target = match answer {
                    StoreReply::Ok => table.ok,
                    StoreReply::Zero => table.zero,
                    StoreReply::Error => table.error,
                };
                let has_read_zero = self.has_read_zero || answer == StoreReply::Zero;
                Some((Move::Reads(answer), State { has_read_zero, ..read }.go(target, table)))
            }
            _ => None,
        }
    }

    /// The tick by which A must stop working, as A computes it when a grant or renewal arrives now.
    fn new_deadline(&self, table: &Table) -> u8 {
        let base = match table.base {
            Base::Sent => self.sent,
            Base::Answered => self.now,
        };
        (base + LEASE).saturating_sub(table.margin)
    }

    fn go(&self, target: Target, table: &Table) -> State {
        let is_unanswered = self.call == Call::Asked;
        match target {
            Target::Ignore => *self,
            Target::Holding => State {
                a: Phase::Holding,
                call: Call::None,
                has_late_call: self.has_late_call || is_unanswered,
                ..*self
            },
            Target::HoldingWithNewDeadline => {
                let deadline = self.new_deadline(table);
                // The deadline timer fires again only if the deadline has changed.
                let is_deadline_over = self.is_deadline_over && deadline == self.deadline;
                State { deadline, is_deadline_over, ..self.go(Target::Holding, table) }
            }
            // The model tracks the new renewal and at most one earlier, unanswered call. Older calls count as lost.
            Target::Renewing => State {
                a: Phase::Renewing,
                call: Call::Asked,
                has_late_call: self.has_late_call || is_unanswered,
                sent: self.now,
                ..*self
            },
            Target::Stopped => State { a: Phase::Stopped, call: Call::None, has_late_call: false, ..*self },
        }
    }
}
