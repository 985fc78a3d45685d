//! What the faults of `aegis app test` do to an application, beyond pausing, crashing and cutting off its replicas.

use serde::{Deserialize, Serialize};

use crate::rounded_span;

#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash, Serialize, Deserialize)]
pub enum AppFault {
    TimerHeld,
    /// By this many milliseconds.
    TimerLate(u64),
    WaitsForTurn,
    TakesTurn,
    BankFails,
    BankPaysAndFails,
    AllDown,
    ConnectionsReset,
    Flushed,
    WorksLong,
    RequestWillFail,
    RequestStalls,
    RowLost,
}

impl AppFault {
    pub(crate) fn caption(self, name: &str) -> String {
        match self {
            AppFault::TimerHeld => format!("{name} is held up just before the tick, so its timer cannot fire yet."),
            AppFault::TimerLate(ms) => format!("{name} gets to the tick {} late.", rounded_span(ms)),
            AppFault::WaitsForTurn => {
                format!("A request from {name} is held for a moment, so that the others can catch up.")
            }
            AppFault::TakesTurn => format!("Now {name}’s request goes through."),
            AppFault::BankFails => format!("The bank answers {name} with an error, and does not pay."),
            AppFault::BankPaysAndFails => format!("The bank has paid, but all that {name} gets back is an error."),
            AppFault::AllDown => "All replicas are about to go down, just before the tick.".into(),
            AppFault::ConnectionsReset => format!("{name}’s connections are reset, while the store stays up."),
            AppFault::Flushed => "Redis loses all its keys, but no connection breaks.".into(),
            AppFault::WorksLong => "This time, the job will still be running when the next tick is due.".into(),
            AppFault::RequestWillFail => "One request to the store is set to fail when it is next sent.".into(),
            AppFault::RequestStalls => format!("One of {name}’s requests gets stuck on its way to the store."),
            AppFault::RowLost => format!("The new primary does not have {name}’s row, so that payment is undone."),
        }
    }
}
