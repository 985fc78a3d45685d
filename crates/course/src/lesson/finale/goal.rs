//! The finale's goals. Each enables only the switches that it needs, so that the learner sees a retry pay twice before
//! they get the idempotency key.
//!
//! The finale is the lesson's last part. The learner turns on switches, such as a lock or a retry, that change a job,
//! and six runs with faults, called nights, show how often the job then pays.

use domain::incident::Incident;
use domain::outcome::TickOutcome;
use serde::{Deserialize, Serialize};

use super::review::Review;
use super::{Switch, Switches};

#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Goal {
    #[default]
    NeverTwice,
    NeverUnpaid,
    ExactlyOnce,
    /// The last goal with all switches free: after the finale, or through a link that sets them.
    Free,
}

impl Goal {
    pub const IN_TURN: [Goal; 3] = [Goal::NeverTwice, Goal::NeverUnpaid, Goal::ExactlyOnce];

    pub fn label(self) -> &'static str {
        match self {
            Goal::NeverTwice => "Goal 1 of 3",
            Goal::NeverUnpaid => "Goal 2 of 3",
            Goal::ExactlyOnce => "Goal 3 of 3",
            Goal::Free => "Your goal",
        }
    }

    pub fn title(self) -> &'static str {
        match self {
            Goal::NeverTwice => "Never pay twice",
            Goal::NeverUnpaid => "Leave no night unpaid, and pay the long job once",
            Goal::ExactlyOnce => "Pay every night exactly once",
            Goal::Free => "Pay every night exactly once, with the lock on",
        }
    }

    pub fn detail(self) -> &'static str {
        match self {
            Goal::NeverTwice => "For now, the bank doesn’t support idempotency keys.",
            Goal::NeverUnpaid => "Late is fine, and other nights may get worse.",
            Goal::ExactlyOnce => "The bank is ready to help now.",
            Goal::Free => "All switches are unlocked.",
        }
    }

    /// `None` if reaching this goal finishes the finale.
    pub fn next(self) -> Option<Goal> {
        Goal::IN_TURN.into_iter().find(|goal| *goal > self)
    }

    pub fn is_reached(self, review: &Review) -> bool {
        let no_night_ends_as =
            |outcome| review.is_complete() && review.nights.values().all(|night| night.outcome != outcome);
        match self {
            Goal::NeverTwice => no_night_ends_as(TickOutcome::Twice),
            Goal::NeverUnpaid => {
                no_night_ends_as(TickOutcome::Never)
                    && review.outcome(Incident::LongJob).is_some_and(TickOutcome::is_good)
            }
            Goal::ExactlyOnce | Goal::Free => review.is_won() && review.switches.has(Switch::Lock),
        }
    }

    /// Why the switch cannot be flipped during this goal. `None` if it can.
    pub fn why_disabled(self, switch: Switch) -> Option<&'static str> {
        match (self, switch) {
            (Goal::NeverTwice, Switch::Retry | Switch::Renew) => Some("You get this with goal 2."),
            (Goal::NeverTwice | Goal::NeverUnpaid, Switch::Key) => Some("You get this with goal 3."),
            (Goal::NeverUnpaid | Goal::ExactlyOnce, Switch::Lock) => Some("The lock stays on for this goal."),
            _ => None,
        }
    }

    /// The first goal from this one on that has this setting. Forms and stored switches of releases without goals can
    /// be ahead of the learner's goal.
    pub fn first_that_permits(self, switches: Switches) -> Goal {
        Goal::IN_TURN.into_iter().find(|goal| *goal >= self && goal.permits(switches)).unwrap_or(Goal::Free)
    }

    /// While a switch is disabled, the lock must be on, and any other switch must be off.
    fn permits(self, switches: Switches) -> bool {
        let mut disabled = Switch::ALL.into_iter().filter(|switch| self.why_disabled(*switch).is_some());
        disabled.all(|switch| switches.has(switch) == (switch == Switch::Lock))
    }
}
