//! The latest payments, done marks and moves of a run, for the tables in the drawer. The oldest are dropped, so that the run's state
//! stays small enough to embed in a page and to checkpoint.

use borsh::{BorshDeserialize, BorshSerialize};
use domain::action::{Action, NodeAction};
use domain::event::EffectAnswer;
use domain::ids::{AttemptId, Endpoint, Slot};

/// The most entries that are kept of each kind.
const MAX_ENTRIES: usize = 480;
/// How many of the oldest entries are dropped when a list is full.
const DROP_BATCH: usize = 120;

/// A job's side effect that has reached its sink, which accepted or rejected it.
#[derive(Clone, Debug, PartialEq, Eq, BorshSerialize, BorshDeserialize)]
pub struct RecordedPayment {
    pub seq: u64,
    pub attempt: AttemptId,
    pub slot: Slot,
    pub epoch: Option<u64>,
    pub answer: EffectAnswer,
    /// How many effects had been accepted for the same slot, including this one. More than 1 means a duplicate.
    pub nth: u32,
}

/// A done mark, as the replica that wrote it has reported it.
#[derive(Clone, Debug, PartialEq, Eq, BorshSerialize, BorshDeserialize)]
pub struct DoneMark {
    pub seq: u64,
    pub slot: Slot,
    pub replica: String,
}

/// An action that changes something from outside, such as a fault.
#[derive(Clone, Debug, PartialEq, Eq, BorshSerialize, BorshDeserialize)]
pub struct LoggedAction {
    pub seq: u64,
    pub at_us: u64,
    pub text: String,
}

impl LoggedAction {
    /// `None` for actions that are not listed, such as `wait`.
    pub(super) fn of_action(seq: u64, at_us: u64, action: &Action) -> Option<LoggedAction> {
        let text = match action {
            Action::Set(change) => crate::ui::words::change(change),
            Action::Clock { replica, shift_ms } => shifted_clock(&replica.join(", "), *shift_ms),
            Action::Node(NodeAction::ClockShift { clock_shift: Endpoint::Redis(node), ms }) => {
                shifted_clock(&format!("node {node}"), *ms)
            }
            _ => action.describe().mark?,
        };
        Some(LoggedAction { seq, at_us, text })
    }
}

fn shifted_clock(owner: &str, shift_ms: i64) -> String {
    let time = film::span(shift_ms.unsigned_abs());
    match shift_ms {
        ..0 => format!("set the clock of {owner} back by {time}"),
        0 => format!("set the clock of {owner} right"),
        1.. => format!("set the clock of {owner} ahead by {time}"),
    }
}

#[derive(Clone, Debug, Default, PartialEq, Eq, BorshSerialize, BorshDeserialize)]
pub struct RecentActivity {
    pub effects: Vec<RecordedPayment>,
    pub done_marks: Vec<DoneMark>,
    pub actions: Vec<LoggedAction>,
    /// The event at which the latest tick of any job fired.
    pub tick_seq: u64,
}

fn push<T>(list: &mut Vec<T>, item: T) {
    if list.len() >= MAX_ENTRIES {
        list.drain(..DROP_BATCH);
    }
    list.push(item);
}

impl RecentActivity {
    pub(super) fn add_action(&mut self, logged: LoggedAction) {
        push(&mut self.actions, logged);
    }

    /// A tick has one mark, however often it is written.
    pub(super) fn add_done_mark(&mut self, mark: DoneMark) {
        if self.done_marks.iter().all(|known| known.slot != mark.slot) {
            push(&mut self.done_marks, mark);
        }
    }

    pub(super) fn add_effect(&mut self, effect: RecordedPayment) {
        push(&mut self.effects, effect);
    }
}
