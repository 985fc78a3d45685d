//! What a user has answered so far, which questions that leaves open, and the address that holds it all.

use std::collections::BTreeMap;

use super::questions::Answer::{self, *};
use super::questions::{Choice, Question};
use super::{PATH, Symptom};

const SYMPTOM: &str = "symptom";
/// The parameter that shows a question again, so that its answer can be changed.
const ASK: &str = "ask";
const UNKNOWN: &str = "unknown";

/// Holds only answers that are offered, to questions that apply.
#[derive(Clone, Debug, PartialEq)]
pub(super) struct Answers {
    pub symptom: Symptom,
    /// `None` stands for "I don't know".
    given: BTreeMap<Question, Option<Answer>>,
}

impl Answers {
    pub fn new(symptom: Symptom) -> Answers {
        Answers { symptom, given: BTreeMap::new() }
    }

    /// Adds or changes an answer, and drops the later ones that no longer make sense.
    pub fn with(&self, question: Question, answer: Option<Answer>) -> Answers {
        let mut given = self.given.clone();
        let earlier = given.insert(question, answer);
        // What was seen in one store says nothing about another.
        if question == Question::Lock && earlier.is_some_and(|earlier| earlier != answer) {
            given.retain(|other, _| *other <= Question::Lock);
        }
        Answers::consistent(self.symptom, given)
    }

    fn consistent(symptom: Symptom, given: BTreeMap<Question, Option<Answer>>) -> Answers {
        let mut answers = Answers::new(symptom);
        for (question, answer) in given {
            if answers.applies(question) && answer.is_none_or(|answer| answers.is_possible(answer)) {
                answers.given.insert(question, answer);
            }
        }
        answers
    }

    /// In the order of the questions. `None` stands for "I don't know".
    pub fn all(&self) -> impl Iterator<Item = (Question, Option<&'static Choice>)> {
        self.given.iter().map(|(&question, &answer)| {
            (question, question.text().choices.iter().find(|choice| Some(choice.answer) == answer))
        })
    }

    pub fn is_answered(&self, question: Question) -> bool {
        self.given.contains_key(&question)
    }

    pub fn answer_to(&self, question: Question) -> Option<Answer> {
        self.given.get(&question).copied().flatten()
    }

    pub fn has_any(&self, answers: &[Answer]) -> bool {
        self.given.values().flatten().any(|answer| answers.contains(answer))
    }

    pub fn applies(&self, question: Question) -> bool {
        let is_twice = self.symptom == Symptom::Twice;
        let is_never = self.symptom == Symptom::Never;
        let is_late = self.symptom == Symptom::Late;
        let has_lock = self.answer_to(Question::Lock).is_some_and(|answer| answer != NoLock);
        match question {
            Question::Scheduler => true,
            Question::Process | Question::Gap | Question::FirstRun => is_twice,
            Question::Missing | Question::Logs => is_never,
            Question::Delay | Question::Meanwhile => is_late,
            Question::Often => !is_never,
            Question::Pods => is_never && self.has_any(&[CronJob]),
            Question::Restart => is_never && !self.has_any(&[CronJob, OneTick, SomeTicks, NeverRan]),
            Question::OtherJobs => is_never && !self.has_any(&[CronJob, OneTick]),
            Question::Before => !is_late,
            // A lock can only delay a job that has to wait for it.
            Question::Lock if is_late => {
                !self.has_any(&[WholeHours, WholePeriod, Growing, OtherRun, LongQueue, Frozen, Always])
            }
            Question::Lock => true,
            Question::LockDuringRun => is_twice && has_lock,
            Question::LockWhileOverdue => !is_twice && has_lock,
            // An advisory lock belongs to a connection, so no two replicas can hold it under one name.
            Question::Holder if is_twice && self.has_any(&[Advisory]) => false,
            // Those who could not look may still know the name from their logs.
            Question::Holder => {
                has_lock
                    && !self.has_any(&[NotFound])
                    && matches!(self.answer_to(Question::LockDuringRun), None | Some(HeldThroughout))
            }
        }
    }

    /// The answers to offer for a question.
    pub fn choices(&self, question: Question) -> impl Iterator<Item = &'static Choice> {
        question.text().choices.iter().filter(|choice| self.is_possible(choice.answer))
    }

    /// Leaves out what the lock's store cannot show. Redis deletes a key that has ended, an advisory lock has no end,
    /// and ShedLock's row and a Lease always have one.
    fn is_possible(&self, answer: Answer) -> bool {
        let impossible: &[Answer] = match self.answer_to(Question::Lock) {
            Some(InRedis) => &[Free, ExpiredWhenTaken, Uncommitted],
            Some(InShedLockTable) => &[NoExpiry],
            Some(Advisory) => &[Free, ExpiryMoves, ExpiryFixed, ExpiredWhenTaken, Uncommitted],
            Some(InKubernetesLease) => &[NoExpiry, ExpiredWhenTaken, Uncommitted],
            _ => &[],
        };
        !impossible.contains(&answer)
    }

    pub fn address(&self) -> String {
        let mut address = format!("{PATH}?{SYMPTOM}={}", self.symptom.name());
        for (question, choice) in self.all() {
            address += &format!("&{}={}", question.text().name, choice.map_or(UNKNOWN, |choice| choice.value));
        }
        address
    }

    /// The address at which the answer to `question` can be changed.
    pub fn address_to_change(&self, question: Question) -> String {
        format!("{}&{ASK}={}", self.address(), question.text().name)
    }
}

/// What the query of an address says. It keeps none of the query's text.
#[derive(Debug, PartialEq)]
pub(super) struct ParsedQuery {
    /// `None` until the symptom is known.
    pub answers: Option<Answers>,
    pub asked: Option<Question>,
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
        let Some(symptom) = Symptom::ALL.into_iter().find(|symptom| value(SYMPTOM) == Some(symptom.name())) else {
            return ParsedQuery { answers: None, asked: None, has_ignored_parameters: !pairs.is_empty() };
        };
        let mut given = BTreeMap::new();
        for question in Question::ALL {
            let value = value(question.text().name);
            let choice = question.text().choices.iter().find(|choice| Some(choice.value) == value);
            if choice.is_some() || value == Some(UNKNOWN) {
                given.insert(question, choice.map(|choice| choice.answer));
            }
        }
        let answers = Answers::consistent(symptom, given);
        let asked = value(ASK).and_then(Question::named).filter(|question| answers.applies(*question));
        let used = 1 + answers.given.len() + usize::from(asked.is_some());
        ParsedQuery { answers: Some(answers), asked, has_ignored_parameters: used < pairs.len() }
    }
}
