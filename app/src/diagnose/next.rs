//! Chooses the next question.

use super::answers::Answers;
use super::evidence::AnswerPattern;
use super::questions::DiagnosisQuestion;
use super::ranking::likeliest;

/// No symptom has more questions that apply together.
pub(super) const MAX_QUESTIONS: usize = 10;

/// Counts from 1. A question that is asked again keeps the place of its answer among the others.
pub(super) fn number_of(answers: &Answers, question: DiagnosisQuestion) -> usize {
    answers.all().take_while(|(answered, _)| *answered != question).count() + 1
}

/// The first open question that is worth asking, or `None` when it is time for the result.
pub(super) fn question(answers: &Answers) -> Option<DiagnosisQuestion> {
    let current_causes = likeliest(answers);
    let is_unanswered = |question: &DiagnosisQuestion| answers.applies(*question) && !answers.is_answered(*question);
    // The scheduler also decides what the result unfolds, and whoever has named a store expects its commands.
    let is_always_asked = |question: DiagnosisQuestion| match question {
        DiagnosisQuestion::Scheduler | DiagnosisQuestion::LockDuringRun | DiagnosisQuestion::LockWhileOverdue => true,
        // A user who has looked at the lock already sees the holder's name, which may confirm the first cause.
        DiagnosisQuestion::Holder => current_causes.first().is_some_and(|pattern| question.has_any(pattern.typical)),
        _ => false,
    };
    DiagnosisQuestion::ALL
        .into_iter()
        .filter(is_unanswered)
        .find(|&question| is_always_asked(question) || could_change_result(answers, question, &current_causes))
}

/// Whether some answer, or one to a question that it opens, would put another cause first or bring in a new one.
fn could_change_result(answers: &Answers, question: DiagnosisQuestion, current_causes: &[&AnswerPattern]) -> bool {
    answers.choices(question).any(|choice| {
        let new_answers = answers.with(question, Some(choice.answer));
        let becomes_applicable = |later: &DiagnosisQuestion| new_answers.applies(*later) && !answers.applies(*later);
        changes_result(&likeliest(&new_answers), current_causes)
            || DiagnosisQuestion::ALL
                .into_iter()
                .filter(becomes_applicable)
                .any(|later| could_change_result(&new_answers, later, current_causes))
    })
}

fn changes_result(new_causes: &[&AnswerPattern], current_causes: &[&AnswerPattern]) -> bool {
    let is_new = |pattern: &&AnswerPattern| current_causes.iter().all(|known| known.cause != pattern.cause);
    new_causes.first().map(|pattern| pattern.cause) != current_causes.first().map(|pattern| pattern.cause)
        || new_causes.iter().any(is_new)
}
