//! The answers that point to each cause. The causes are listed in the order of `causes.md`.

mod late;
mod never;
mod twice;

use super::Symptom;
use super::questions::Answer::{self, *};
use super::questions::DiagnosisQuestion;

/// One way in which a cause shows itself. A cause that looks very different in two settings has a pattern for each.
///
/// If a pattern lists a typical or plausible answer to a question about what happened, all other answers to that
/// question count against it. For the questions about the scheduler, the schedule and the lock's store,
/// only `unlikely_with` does.
#[derive(Debug)]
pub(super) struct AnswerPattern {
    /// The cause's anchor in the full list.
    pub cause: &'static str,
    /// The typical answers.
    pub typical: &'static [Answer],
    /// Answers that are less typical, but no surprise.
    plausible: &'static [Answer],
    /// Schedulers and stores with which the cause is rare.
    unlikely_with: &'static [Answer],
    /// Answers with which it is impossible.
    impossible_with: &'static [Answer],
    /// The only schedulers or stores with which it is possible.
    pub requires: &'static [Answer],
    /// Whether few of the cause's users see it this way.
    pub is_rare: bool,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Fit {
    Typical,
    Plausible,
    Unlikely,
    Impossible,
}

/// What users answer to a question that has nothing to do with their cause.
pub(super) const UNRELATED: AnswerPattern = pattern("")
    .typical(&[NoChange, NoJob, HeldThroughout, Free, NotFound, OneReplica])
    .plausible(&[Deployed, MoreLoad, NotTaken, ExpiryMoves, DeadHolder]);

const fn pattern(cause: &'static str) -> AnswerPattern {
    AnswerPattern {
        cause,
        typical: &[],
        plausible: &[],
        unlikely_with: &[],
        impossible_with: &[],
        requires: &[],
        is_rare: false,
    }
}

impl AnswerPattern {
    const fn typical(self, typical: &'static [Answer]) -> AnswerPattern {
        AnswerPattern { typical, ..self }
    }

    const fn plausible(self, plausible: &'static [Answer]) -> AnswerPattern {
        AnswerPattern { plausible, ..self }
    }

    const fn unlikely_with(self, unlikely_with: &'static [Answer]) -> AnswerPattern {
        AnswerPattern { unlikely_with, ..self }
    }

    const fn impossible_with(self, impossible_with: &'static [Answer]) -> AnswerPattern {
        AnswerPattern { impossible_with, ..self }
    }

    const fn requires(self, requires: &'static [Answer]) -> AnswerPattern {
        AnswerPattern { requires, ..self }
    }

    const fn rare(self) -> AnswerPattern {
        AnswerPattern { is_rare: true, ..self }
    }

    /// `None` if the pattern has nothing to say about this answer.
    pub fn fit(&self, question: DiagnosisQuestion, answer: Answer) -> Option<Fit> {
        if self.impossible_with.contains(&answer) {
            return Some(Fit::Impossible);
        }
        if answer == NoName {
            return None;
        }
        if self.typical.contains(&answer) {
            return Some(Fit::Typical);
        }
        if self.unlikely_with.contains(&answer) {
            return Some(Fit::Unlikely);
        }
        if self.plausible.contains(&answer) || self.requires.contains(&answer) {
            return Some(Fit::Plausible);
        }
        if !question.is_about_set_up() {
            return (question.has_any(self.typical) || question.has_any(self.plausible)).then_some(Fit::Unlikely);
        }
        question.has_any(self.requires).then_some(Fit::Impossible)
    }
}

/// The patterns of each cause, the commonest cause first.
pub(super) fn causes(symptom: Symptom) -> impl Iterator<Item = &'static [AnswerPattern]> {
    let patterns = match symptom {
        Symptom::Twice => twice::PATTERNS,
        Symptom::Never => never::PATTERNS,
        Symptom::Late => late::PATTERNS,
    };
    patterns.chunk_by(|one, next| one.cause == next.cause)
}
