//! The two questions that stand between the learner and a switch.

use serde::{Deserialize, Serialize};

use super::Switch;

/// In the order of the goals.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Question {
    Retry,
    Key,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, strum::IntoStaticStr, strum::EnumString)]
#[serde(rename_all = "kebab-case")]
#[strum(serialize_all = "kebab-case")]
pub enum Answer {
    NoNight,
    OneNight,
    SeveralNights,
    Uuid,
    CurrentTime,
    PlannedTick,
}

impl Question {
    pub fn before(switch: Switch) -> Option<Question> {
        [Question::Retry, Question::Key].into_iter().find(|question| question.switch() == switch)
    }

    pub fn switch(self) -> Switch {
        match self {
            Question::Retry => Switch::Retry,
            Question::Key => Switch::Key,
        }
    }

    pub fn text(self) -> &'static str {
        match self {
            Question::Retry => "Guess first: how many good nights will the retry break?",
            Question::Key => "What should the key be made of?",
        }
    }

    pub fn answers(self) -> [Answer; 3] {
        match self {
            Question::Retry => [Answer::NoNight, Answer::OneNight, Answer::SeveralNights],
            Question::Key => [Answer::Uuid, Answer::CurrentTime, Answer::PlannedTick],
        }
    }
}

impl Answer {
    /// The identifier in forms.
    pub fn name(self) -> &'static str {
        self.into()
    }

    pub fn question(self) -> Question {
        if Question::Retry.answers().contains(&self) { Question::Retry } else { Question::Key }
    }

    /// Any guess turns the retry on, but only a key that works goes into the code.
    pub fn turns_on(self) -> bool {
        !matches!(self, Answer::Uuid | Answer::CurrentTime)
    }

    pub fn label(self) -> &'static str {
        match self {
            Answer::NoNight => "None",
            Answer::OneNight => "One",
            Answer::SeveralNights => "Several",
            Answer::Uuid => "A random UUID",
            Answer::CurrentTime => "The current time",
            Answer::PlannedTick => "The planned tick",
        }
    }

    pub fn reply(self) -> &'static str {
        match self {
            Answer::NoNight => "You guessed none, but a retry isn’t free.",
            Answer::OneNight => "You guessed one, and it’s worse.",
            Answer::SeveralNights => "You called it.",
            Answer::Uuid => "Not quite. B would draw a UUID of its own, so the bank would see two keys, and pay both.",
            Answer::CurrentTime => {
                "Not quite. B retries minutes after A, so its key would differ, and the bank would pay both."
            }
            Answer::PlannedTick => "Right, the planned tick is the same in every attempt.",
        }
    }
}
