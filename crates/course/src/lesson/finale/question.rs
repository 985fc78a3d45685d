//! The two questions that stand between the learner and a switch.

use serde::{Deserialize, Serialize};

use super::Switch;

/// In the order of the goals.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum FinaleQuestion {
    Retry,
    Key,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, strum::IntoStaticStr, strum::EnumString)]
#[serde(rename_all = "kebab-case")]
#[strum(serialize_all = "kebab-case")]
pub enum FinaleAnswer {
    NoNight,
    OneNight,
    SeveralNights,
    Uuid,
    CurrentTime,
    PlannedTick,
}

impl FinaleQuestion {
    pub fn before(switch: Switch) -> Option<FinaleQuestion> {
        [FinaleQuestion::Retry, FinaleQuestion::Key].into_iter().find(|question| question.switch() == switch)
    }

    pub fn switch(self) -> Switch {
        match self {
            FinaleQuestion::Retry => Switch::Retry,
            FinaleQuestion::Key => Switch::Key,
        }
    }

    pub fn text(self) -> &'static str {
        match self {
            FinaleQuestion::Retry => "Guess first: how many good nights will the retry break?",
            FinaleQuestion::Key => "What should the key be made of?",
        }
    }

    pub fn answers(self) -> [FinaleAnswer; 3] {
        match self {
            FinaleQuestion::Retry => [FinaleAnswer::NoNight, FinaleAnswer::OneNight, FinaleAnswer::SeveralNights],
            FinaleQuestion::Key => [FinaleAnswer::Uuid, FinaleAnswer::CurrentTime, FinaleAnswer::PlannedTick],
        }
    }
}

impl FinaleAnswer {
    /// The identifier in forms.
    pub fn name(self) -> &'static str {
        self.into()
    }

    pub fn question(self) -> FinaleQuestion {
        if FinaleQuestion::Retry.answers().contains(&self) { FinaleQuestion::Retry } else { FinaleQuestion::Key }
    }

    /// Any guess turns the retry on, but only a key that works goes into the code.
    pub fn turns_on(self) -> bool {
        !matches!(self, FinaleAnswer::Uuid | FinaleAnswer::CurrentTime)
    }

    pub fn label(self) -> &'static str {
        match self {
            FinaleAnswer::NoNight => "None",
            FinaleAnswer::OneNight => "One",
            FinaleAnswer::SeveralNights => "Several",
            FinaleAnswer::Uuid => "A random UUID",
            FinaleAnswer::CurrentTime => "The current time",
            FinaleAnswer::PlannedTick => "The planned tick",
        }
    }

    pub fn reply(self) -> &'static str {
        match self {
            FinaleAnswer::NoNight => "You guessed none, but a retry isn’t free.",
            FinaleAnswer::OneNight => "You guessed one, and it’s worse.",
            FinaleAnswer::SeveralNights => "You called it.",
            FinaleAnswer::Uuid => {
                "Not quite. B would generate its own UUID, so the bank would see two keys, and pay both."
            }
            FinaleAnswer::CurrentTime => {
                "Not quite. B retries minutes after A, so its key would differ, and the bank would pay both."
            }
            FinaleAnswer::PlannedTick => "Right, the planned tick is the same in every attempt.",
        }
    }
}
