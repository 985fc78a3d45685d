//! Chooses the next question.

use super::answers::Answers;
use super::evidence::AnswerPattern;
use super::questions::DiagnosisQuestion;
use super::ranking::likeliest;

/// The first open question that is worth asking, or `None` when it is time for the result.
pub(super) fn question(answers: &Answers) -> Option<DiagnosisQuestion> {
    let offered = likeliest(answers);
    let is_open = |question: &DiagnosisQuestion| answers.applies(*question) && !answers.is_answered(*question);
    // The scheduler also decides what the result unfolds, and whoever has named a store expects its commands.
    let is_due = |question: DiagnosisQuestion| match question {
        DiagnosisQuestion::Scheduler | DiagnosisQuestion::LockDuringRun | DiagnosisQuestion::LockWhileOverdue => true,
        // A user who has looked at the lock already sees the holder's name, which may confirm the first cause.
        DiagnosisQuestion::Holder => offered.first().is_some_and(|pattern| question.has_any(pattern.typical)),
        _ => false,
    };
    DiagnosisQuestion::ALL
        .into_iter()
        .filter(is_open)
        .find(|&question| is_due(question) || matters(answers, question, &offered))
}

/// Whether some answer, or one to a question that it opens, would put another cause first or bring in a new one.
fn matters(answers: &Answers, question: DiagnosisQuestion, offered: &[&AnswerPattern]) -> bool {
    answers.choices(question).any(|choice| {
        let after = answers.with(question, Some(choice.answer));
        let is_opened = |later: &DiagnosisQuestion| after.applies(*later) && !answers.applies(*later);
        changes_result(&likeliest(&after), offered)
            || DiagnosisQuestion::ALL.into_iter().filter(is_opened).any(|later| matters(&after, later, offered))
    })
}

fn changes_result(after: &[&AnswerPattern], now: &[&AnswerPattern]) -> bool {
    let is_new = |pattern: &&AnswerPattern| now.iter().all(|known| known.cause != pattern.cause);
    after.first().map(|pattern| pattern.cause) != now.first().map(|pattern| pattern.cause) || after.iter().any(is_new)
}
