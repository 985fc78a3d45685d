//! What a tick is called on the stage and on the timeline.

use std::fmt;

use serde::{Deserialize, Serialize};

use crate::time_of_day;

/// A tick goes by its time on the run's clock. Ticks that a script fired within one second are counted.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum TickName {
    At(i64),
    Next,
    Number(usize),
}

impl TickName {
    /// The name of the tick at `time_ms`, which follows the ticks at `earlier_ms`.
    pub(crate) fn after(earlier_ms: &[i64], time_ms: i64) -> TickName {
        let is_in_same_second = earlier_ms.last().is_some_and(|ms| ms.div_euclid(1000) == time_ms.div_euclid(1000));
        match earlier_ms.len() {
            _ if !is_in_same_second => TickName::At(time_ms),
            1 => TickName::Next,
            count => TickName::Number(count + 1),
        }
    }

    /// With the word "tick".
    pub(crate) fn in_full(self) -> String {
        if matches!(self, TickName::Number(_)) { format!("tick {self}") } else { format!("{self} tick") }
    }
}

impl fmt::Display for TickName {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            TickName::At(time_ms) => {
                let time = &time_of_day(*time_ms)[..8];
                f.write_str(time.strip_suffix(":00").unwrap_or(time))
            }
            TickName::Next => f.write_str("next"),
            TickName::Number(number) => write!(f, "no. {number}"),
        }
    }
}
