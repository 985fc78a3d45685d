//! Ranks the causes by how well they explain the answers.
//!
//! A pattern starts with a score that is lower the further down the list its cause is. Each answer multiplies that
//! score by the share of the affected users who would give this answer.
//!
//! The shares come from the weights below, which are estimates and were not measured, so scores only order the
//! causes and are never shown.

use super::answers::Answers;
use super::evidence::{self, AnswerPattern, Fit, UNRELATED};
use super::questions::{Answer, DiagnosisQuestion};

const TYPICAL_WEIGHT: f64 = 8.0;
/// A typical answer that the user has read from the store. With the usual weight, it would count for less than the mere
/// choice of a store, which favours the rare causes that need that store when little else is known.
const SEEN_IN_STORE_WEIGHT: f64 = 24.0;
const PLAUSIBLE_WEIGHT: f64 = 3.0;
/// Above zero, because people misread their logs.
const UNLIKELY_WEIGHT: f64 = 0.4;
/// The factor for a pattern that needs a certain scheduler or store, as long as the user has not named theirs.
const UNCONFIRMED_FACTOR: f64 = 0.3;
/// The factor for a rare pattern of a cause.
const RARE_FACTOR: f64 = 0.1;
/// The cause at this place of the list starts with half the score of the first.
const HALF_SCORE_RANK: f64 = 8.0;

const MAX_CAUSES: usize = 3;
/// A cause whose score is less than this share of the best is not offered.
const MIN_SHARE: f64 = 0.005;
/// The same limit for a cause that one of the answers makes unlikely.
const MIN_SHARE_IF_UNLIKELY: f64 = 0.2;

/// One to three causes, the likeliest first, and never one before a commoner one that fits each answer as well.
/// Each comes as the pattern that explains the answers best.
pub(super) fn likeliest(answers: &Answers) -> Vec<&'static AnswerPattern> {
    let mut scored: Vec<(&AnswerPattern, f64)> = Vec::new();
    for (rank, patterns) in evidence::causes(answers.symptom).enumerate() {
        let rank_penalty = HALF_SCORE_RANK + rank as f64;
        let scores = patterns.iter().map(|pattern| {
            let as_good = scored.iter().filter(|(commoner, _)| fits_as_well(commoner, pattern, answers));
            (pattern, as_good.map(|(_, score)| *score).fold(score(pattern, answers) / rank_penalty, f64::min))
        });
        let best_pattern = scores.max_by(|(_, left), (_, right)| left.total_cmp(right));
        scored.extend(best_pattern);
    }
    scored.sort_by(|(_, one), (_, other)| other.total_cmp(one));
    let best_score = scored.first().map_or(0.0, |(_, best_score)| *best_score);
    scored.retain(|(pattern, score)| *score > best_score * min_share(pattern, answers));
    scored.into_iter().take(MAX_CAUSES).map(|(pattern, _)| pattern).collect()
}

fn fits_as_well(pattern: &AnswerPattern, other: &AnswerPattern, answers: &Answers) -> bool {
    let fits = |question: DiagnosisQuestion| match answers.answer_to(question) {
        Some(answer) => weight(pattern, question, answer) >= weight(other, question, answer),
        None => !question.has_any(pattern.requires),
    };
    !pattern.is_rare && DiagnosisQuestion::ALL.into_iter().all(fits)
}

fn min_share(pattern: &AnswerPattern, answers: &Answers) -> f64 {
    let is_unlikely = |question| {
        answers.answer_to(question).is_some_and(|answer| pattern.fit(question, answer) == Some(Fit::Unlikely))
    };
    if DiagnosisQuestion::ALL.into_iter().any(is_unlikely) { MIN_SHARE_IF_UNLIKELY } else { MIN_SHARE }
}

fn score(pattern: &AnswerPattern, answers: &Answers) -> f64 {
    let mut score = if pattern.is_rare { RARE_FACTOR } else { 1.0 };
    for question in DiagnosisQuestion::ALL {
        if let Some(answer) = answers.answer_to(question) {
            score *= answer_probability(pattern, answers, question, answer);
        } else if question.is_about_set_up() && question.has_any(pattern.requires) {
            score *= UNCONFIRMED_FACTOR;
        }
    }
    score
}

fn answer_probability(pattern: &AnswerPattern, answers: &Answers, question: DiagnosisQuestion, answer: Answer) -> f64 {
    // Whether a lock holds a name depends on its library, so it favours no cause.
    if answer == Answer::NoName && pattern.fit(question, answer).is_none() {
        return 1.0;
    }
    let total: f64 = answers.choices(question).map(|choice| weight(pattern, question, choice.answer)).sum();
    weight(pattern, question, answer) / total
}

fn weight(pattern: &AnswerPattern, question: DiagnosisQuestion, answer: Answer) -> f64 {
    match pattern.fit(question, answer).or_else(|| UNRELATED.fit(question, answer)) {
        Some(Fit::Typical) if question.is_about_lock_state() => SEEN_IN_STORE_WEIGHT,
        Some(Fit::Typical) => TYPICAL_WEIGHT,
        Some(Fit::Plausible) | None => PLAUSIBLE_WEIGHT,
        Some(Fit::Unlikely) => UNLIKELY_WEIGHT,
        Some(Fit::Impossible) => 0.0,
    }
}
