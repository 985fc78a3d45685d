//! What a user has answered so far, which questions that leaves open, and the address that holds it all.

use std::collections::BTreeMap;

use super::questions::Answer::{self, *};
use super::questions::{DiagnosisChoice, DiagnosisQuestion};
use super::{PATH, Symptom};

const SYMPTOM_PARAMETER: &str = "symptom";
/// The parameter that shows a question again, so that its answer can be changed.
const ASK_PARAMETER: &str = "ask";
const DONT_KNOW_VALUE: &str = "unknown";

/// Holds only answers that are offered, to questions that apply.
#[derive(Clone, Debug, PartialEq)]
pub(super) struct Answers {
    pub symptom: Symptom,
    /// `None` stands for "I don't know".
    given: BTreeMap<DiagnosisQuestion, Option<Answer>>,
}

impl Answers {
    pub fn new(symptom: Symptom) -> Answers {
        Answers { symptom, given: BTreeMap::new() }
    }

    /// Adds or changes an answer, and drops the later ones that no longer make sense.
    pub fn with(&self, question: DiagnosisQuestion, answer: Option<Answer>) -> Answers {
        let mut given = self.given.clone();
        let earlier = given.insert(question, answer);
        // What was seen in one store says nothing about another.
        if question == DiagnosisQuestion::Lock && earlier.is_some_and(|earlier| earlier != answer) {
            given.retain(|other, _| *other <= DiagnosisQuestion::Lock);
        }
        Answers::keep_consistent(self.symptom, given)
    }

    /// Builds the answers from `given`, without those that the earlier answers rule out.
    fn keep_consistent(symptom: Symptom, given: BTreeMap<DiagnosisQuestion, Option<Answer>>) -> Answers {
        let mut answers = Answers::new(symptom);
        for (question, answer) in given {
            if answers.applies(question) && answer.is_none_or(|answer| answers.is_possible(answer)) {
                answers.given.insert(question, answer);
            }
        }
        answers
    }

    /// In the order of the questions. `None` stands for "I don't know".
    pub fn all(&self) -> impl Iterator<Item = (DiagnosisQuestion, Option<&'static DiagnosisChoice>)> {
        self.given.iter().map(|(&question, &answer)| {
            (question, question.text().choices.iter().find(|choice| Some(choice.answer) == answer))
        })
    }

    pub fn is_answered(&self, question: DiagnosisQuestion) -> bool {
        self.given.contains_key(&question)
    }

    pub fn answer_to(&self, question: DiagnosisQuestion) -> Option<Answer> {
        self.given.get(&question).copied().flatten()
    }

    pub fn has_any(&self, answers: &[Answer]) -> bool {
        self.given.values().flatten().any(|answer| answers.contains(answer))
    }

    /// Whether the question makes sense for the symptom and the answers so far.
    pub fn applies(&self, question: DiagnosisQuestion) -> bool {
        let is_twice = self.symptom == Symptom::Twice;
        let is_never = self.symptom == Symptom::Never;
        let is_late = self.symptom == Symptom::Late;
        let has_lock = self.answer_to(DiagnosisQuestion::Lock).is_some_and(|answer| answer != NoLock);
        match question {
            DiagnosisQuestion::Scheduler => true,
            DiagnosisQuestion::Process | DiagnosisQuestion::Gap | DiagnosisQuestion::FirstRun => is_twice,
            DiagnosisQuestion::Missing | DiagnosisQuestion::Logs => is_never,
            DiagnosisQuestion::Delay | DiagnosisQuestion::Meanwhile => is_late,
            DiagnosisQuestion::Often => !is_never,
            DiagnosisQuestion::Timing => is_twice && !self.has_any(&[CronJob, Cron]),
            DiagnosisQuestion::Pods => is_never && self.has_any(&[CronJob]),
            DiagnosisQuestion::Restart => is_never && !self.has_any(&[CronJob, OneTick, SomeTicks, NeverRan]),
            DiagnosisQuestion::OtherJobs => is_never && !self.has_any(&[CronJob, OneTick]),
            DiagnosisQuestion::Before => !is_late,
            // A lock can only delay a job that has to wait for it.
            DiagnosisQuestion::Lock if is_late => {
                !self.has_any(&[WholeHours, WholePeriod, Growing, OtherRun, LongQueue, Frozen, Always])
            }
            DiagnosisQuestion::Lock => true,
            DiagnosisQuestion::LockDuringRun => is_twice && has_lock,
            DiagnosisQuestion::LockWhileOverdue => !is_twice && has_lock,
            // An advisory lock belongs to a connection, so no two replicas can hold it under one name.
            DiagnosisQuestion::Holder if is_twice && self.has_any(&[Advisory]) => false,
            // Those who could not look may still know the name from their logs.
            DiagnosisQuestion::Holder => {
                has_lock
                    && !self.has_any(&[NotFound])
                    && matches!(self.answer_to(DiagnosisQuestion::LockDuringRun), None | Some(HeldThroughout))
            }
        }
    }

    /// The answers to offer for a question.
    pub fn choices(&self, question: DiagnosisQuestion) -> impl Iterator<Item = &'static DiagnosisChoice> {
        question.text().choices.iter().filter(|choice| self.is_possible(choice.answer))
    }

    /// Leaves out what the lock's store cannot show. Redis deletes a key that has ended, an advisory lock has no end,
    /// and ShedLock's row and a Lease always have one.
    fn is_possible(&self, answer: Answer) -> bool {
        let impossible: &[Answer] = match self.answer_to(DiagnosisQuestion::Lock) {
            Some(InRedis) => &[Free, ExpiredWhenTaken, Uncommitted],
            Some(InShedLockTable) => &[NoExpiry],
            Some(Advisory) => &[Free, ExpiryMoves, ExpiryFixed, ExpiredWhenTaken, Uncommitted],
            Some(InKubernetesLease) => &[NoExpiry, ExpiredWhenTaken, Uncommitted],
            _ => &[],
        };
        !impossible.contains(&answer)
    }

    pub fn address(&self) -> String {
        let mut address = format!("{PATH}?{SYMPTOM_PARAMETER}={}", self.symptom.name());
        for (question, choice) in self.all() {
            address += &format!("&{}={}", question.text().name, choice.map_or(DONT_KNOW_VALUE, |choice| choice.value));
        }
        address
    }

    /// The address at which the answer to `question` can be changed.
    pub fn address_to_change(&self, question: DiagnosisQuestion) -> String {
        format!("{}&{ASK_PARAMETER}={}", self.address(), question.text().name)
    }
}

/// What the query of an address says. It keeps none of the query's text.
#[derive(Debug, PartialEq)]
pub(super) struct ParsedQuery {
    /// `None` until the symptom is known.
    pub answers: Option<Answers>,
    pub asked: Option<DiagnosisQuestion>,
    /// Whether a parameter was unknown, or contradicted another.
    pub has_ignored_parameters: bool,
}

impl ParsedQuery {
    pub fn read(query: &str) -> ParsedQuery {
        let mut pairs: Vec<_> = form_urlencoded::parse(query.as_bytes()).collect();
        pairs.sort();
        pairs.dedup();
        // A parameter with two different values counts as missing.
        let value = |wanted: &str| {
            let mut values = pairs.iter().filter(|(name, _)| name == wanted).map(|(_, value)| value.as_ref());
            values.next().filter(|_| values.next().is_none())
        };
        let Some(symptom) = Symptom::ALL.into_iter().find(|symptom| value(SYMPTOM_PARAMETER) == Some(symptom.name()))
        else {
            return ParsedQuery { answers: None, asked: None, has_ignored_parameters: !pairs.is_empty() };
        };
        let mut given = BTreeMap::new();
        for question in DiagnosisQuestion::ALL {
            let value = value(question.text().name);
            let choice = question.text().choices.iter().find(|choice| Some(choice.value) == value);
            if choice.is_some() || value == Some(DONT_KNOW_VALUE) {
                given.insert(question, choice.map(|choice| choice.answer));
            }
        }
        let answers = Answers::keep_consistent(symptom, given);
        let asked =
            value(ASK_PARAMETER).and_then(DiagnosisQuestion::named).filter(|question| answers.applies(*question));
        let used_parameter_count = 1 + answers.given.len() + usize::from(asked.is_some());
        ParsedQuery { answers: Some(answers), asked, has_ignored_parameters: used_parameter_count < pairs.len() }
    }
}
