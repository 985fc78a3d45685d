//! Makes the data of the finale's pages from the learner's switches and the runs of the nights.

use std::collections::BTreeMap;

use course::lesson::finale::review::{MAX_REPEATS, Review};
use course::lesson::finale::{self, Answer, Goal, NIGHTS, Question, Switch, Switches, listing};
use domain::incident::Incident;
use film::{Film, Show};
use serde::{Deserialize, Serialize};

use super::PATH;
use super::data::{
    BenchPage, CodeLine, GoalLine, NightLine, NightPage, NightStatus, QuestionLine, Standing, SwitchLine,
};
use crate::lesson::scenes::data::StepProgress;

/// What the server stores about a learner in the finale.
#[derive(Clone, Copy, Debug, Default, Serialize, Deserialize)]
pub struct Bench {
    #[serde(default)]
    pub goal: Goal,
    pub switches: Switches,
    pub before: Switches,
    /// How many hints the learner has asked for since the last flip.
    pub hints: usize,
    pub is_shown: bool,
    pub is_reused: bool,
    pub asked: Option<Question>,
    /// The latest answer, until the next flip.
    pub answer: Option<Answer>,
    /// The last question that the learner has got past.
    pub passed: Option<Question>,
}

/// The runs of one setting.
#[derive(Clone, Debug)]
pub struct Runs {
    pub switches: Switches,
    pub nights: BTreeMap<Incident, NightStatus>,
}

impl Runs {
    pub fn review(&self) -> Review {
        let measured = self.nights.iter().filter_map(|(night, status)| Some((*night, status.summary()?.clone())));
        Review { switches: self.switches, nights: measured.collect() }
    }

    fn standing(&self) -> Standing {
        match self.review() {
            review if review.is_won() => Standing::Fixed { repeats: review.repeats(), allowed: MAX_REPEATS },
            review if review.is_complete() => Standing::Broken,
            _ if self.nights.values().any(|status| *status == NightStatus::Running) => Standing::Running,
            _ => Standing::Inconclusive,
        }
    }

    fn line(&self, night: Incident, was: Option<&Review>) -> NightLine {
        let review = self.review();
        let status = self.nights.get(&night).cloned().unwrap_or(NightStatus::Running);
        let cause = match &status {
            NightStatus::Inconclusive(why) => Some(format!("This run proves nothing: {why}.")),
            _ => review.cause(night).map(str::to_owned),
        };
        let was = review.outcome(night).and_then(|now| was?.outcome(night).filter(|was| *was != now));
        let detail = finale::detail(self.switches, night).to_owned();
        NightLine { night, detail, path: format!("{PATH}/{}?on={}", night.name(), self.switches), status, was, cause }
    }
}

pub fn bench(bench: Bench, runs: &Runs, before: &Review, steps: Vec<StepProgress>) -> BenchPage {
    let review = runs.review();
    let standing = runs.standing();
    let (headline, comment) = match standing {
        Standing::Running => (
            "The nights are running.".to_owned(),
            "Each one gets two replicas, a Postgres and a bank of its own. We skip the minutes in which they only wait.",
        ),
        Standing::Inconclusive => (
            "Some nights have no result.".to_owned(),
            "That says nothing about your job. It can happen on a busy machine, so run them again.",
        ),
        Standing::Broken | Standing::Fixed { .. } => (review.headline(before), review.comment()),
    };
    let goal = goal_line(bench.goal, &review);
    let awaits_next_goal = goal.is_reached && !goal.is_last;
    let hints = if review.is_complete() && !awaits_next_goal { review.hints() } else { &[] };
    BenchPage {
        steps,
        route: None,
        goal,
        switches: Switch::ALL.map(|switch| switch_line(bench, switch)).into(),
        code: code(bench),
        nights: NIGHTS.map(|night| runs.line(night, Some(before))).into(),
        is_reused: bench.is_reused,
        score: review.score(),
        standing,
        headline,
        comment: comment.to_owned(),
        hints: hints.iter().take(bench.hints).map(|hint| (*hint).to_owned()).collect(),
        has_more_hints: bench.hints < hints.len(),
        is_shown: bench.is_shown,
        question: bench.asked.map(question_line),
        // The reply to a guess would give away the nights that are still running.
        reply: bench
            .answer
            .filter(|answer| !answer.turns_on() || review.is_complete())
            .map(|answer| answer.reply().to_owned()),
    }
}

fn question_line(question: Question) -> QuestionLine {
    let answers = question.answers().map(|answer| (answer.name().to_owned(), answer.label().to_owned()));
    QuestionLine {
        switch: question.switch().name().to_owned(),
        text: question.text().to_owned(),
        answers: answers.into(),
    }
}

fn goal_line(goal: Goal, review: &Review) -> GoalLine {
    let is_reached = goal.is_reached(review);
    GoalLine {
        label: if is_reached { "You did it" } else { goal.label() }.to_owned(),
        title: goal.title().to_owned(),
        detail: goal.detail().to_owned(),
        is_reached,
        is_last: goal.next().is_none(),
    }
}

fn switch_line(bench: Bench, switch: Switch) -> SwitchLine {
    let (title, short_title) = switch.titles();
    let needs_lock = (!bench.switches.allows(switch)).then_some("This needs the lock.");
    let obstacle = bench.goal.why_held(switch).or(needs_lock);
    SwitchLine {
        name: switch.name().to_owned(),
        number: switch.number(),
        title: title.to_owned(),
        short_title: short_title.to_owned(),
        detail: obstacle.unwrap_or(switch.detail()).to_owned(),
        is_on: bench.switches.has(switch),
        is_allowed: obstacle.is_none(),
        asks_first: bench.goal != Goal::Free && Question::before(switch) > bench.passed,
        is_latest: bench.switches.flipped_since(bench.before) == Some(switch),
    }
}

fn code(bench: Bench) -> Vec<CodeLine> {
    let before = listing::of(bench.before);
    let mut numbered = Vec::new();
    let lines = listing::of(bench.switches).into_iter().map(|line| {
        if line.text.is_empty() {
            numbered.clear();
        }
        let first_in_method = line.switch.filter(|switch| !numbered.contains(switch));
        numbered.extend(first_in_method);
        CodeLine { number: first_in_method.map(Switch::number), is_new: !before.contains(&line), text: line.text }
    });
    lines.collect()
}

pub fn night(bench: Bench, night: Incident, runs: &Runs, mut film: Film, steps: Vec<StepProgress>) -> NightPage {
    film.scenery.lines = listing::on_stage(runs.switches);
    let is_midway = bench.goal != Goal::Free && bench.switches != Switches::default();
    NightPage {
        steps,
        // A link that sets the switches also frees them, which watching one's own night must not do.
        back: if runs.switches == bench.switches || is_midway {
            PATH.to_owned()
        } else {
            format!("{PATH}?on={}", runs.switches)
        },
        facts: facts(runs.switches).map(|(name, value)| (name.to_owned(), value.to_owned())).into(),
        nights: NIGHTS.map(|night| runs.line(night, None)).into(),
        shown: runs.line(night, None),
        show: Show::of(film),
    }
}

fn facts(switches: Switches) -> [(&'static str, &'static str); 3] {
    let lock = match [Switch::Lock, Switch::AtLeast, Switch::Renew].map(|switch| switches.has(switch)) {
        [false, ..] => "No lock",
        [true, false, false] => "Database lease",
        [true, true, false] => "Database lease, kept",
        [true, false, true] => "Database lease, renewed",
        [true, true, true] => "Database lease, kept and renewed",
    };
    [
        ("Lock", lock),
        ("Bank’s check", if switches.has(Switch::Key) { "Idempotency key" } else { "None" }),
        ("Retry", if switches.has(Switch::Retry) { "On: another replica retries" } else { "Off" }),
    ]
}
