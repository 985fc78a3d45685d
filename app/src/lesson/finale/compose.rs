//! Makes the data of the finale's pages from the learner's switches and the runs of the nights.

use std::collections::BTreeMap;

use course::lesson::finale::review::{MAX_REPEATS, Review};
use course::lesson::finale::{self, FinaleAnswer, FinaleQuestion, Goal, NIGHTS, Switch, Switches, listing, new_job};
use domain::incident::Incident;
use film::{Animation, Film};
use serde::{Deserialize, Serialize};

use super::PATH;
use super::data::{
    CodeLine, FinaleMainPage, FixStatus, GoalLine, NewJobPage, NewJobProgress, NewJobResult, NightLine, NightPage,
    NightStatus, QuestionLine, SwitchLine,
};
use crate::homework::forms;
use crate::lesson::pages::short_route;
use crate::lesson::scenes::data::StepProgress;

/// What the server stores about a learner in the finale.
#[derive(Clone, Copy, Debug, Default, Serialize, Deserialize)]
pub struct FinaleProgress {
    #[serde(default)]
    pub goal: Goal,
    pub switches: Switches,
    #[serde(rename = "before")]
    pub previous_switches: Switches,
    /// How many hints the learner has asked for since the last flip.
    #[serde(rename = "hints")]
    pub hint_count: usize,
    /// Whether "Show me" has made the latest change.
    #[serde(rename = "is_shown")]
    pub is_change_by_show_me: bool,
    /// Whether the runs for these switches existed before the learner asked for them.
    pub is_reused: bool,
    #[serde(rename = "asked")]
    pub open_question: Option<FinaleQuestion>,
    /// The latest answer, until the next flip.
    pub answer: Option<FinaleAnswer>,
    #[serde(rename = "passed")]
    pub last_passed_question: Option<FinaleQuestion>,
}

/// The run of each night, for one setting of the switches.
#[derive(Clone, Debug)]
pub struct NightRuns {
    pub switches: Switches,
    pub nights: BTreeMap<Incident, NightStatus>,
}

impl NightRuns {
    pub fn review(&self) -> Review {
        let measured = self.nights.iter().filter_map(|(night, status)| Some((*night, status.summary()?.clone())));
        Review { switches: self.switches, nights: measured.collect() }
    }

    fn fix_status(&self) -> FixStatus {
        match self.review() {
            review if review.is_won() => FixStatus::Fixed { repeats: review.repeats(), allowed: MAX_REPEATS },
            review if review.is_complete() => FixStatus::Broken,
            _ if self.nights.values().any(|status| *status == NightStatus::Running) => FixStatus::Running,
            _ => FixStatus::Inconclusive,
        }
    }

    fn night_line(&self, night: Incident, previous_review: Option<&Review>) -> NightLine {
        let review = self.review();
        let status = self.nights.get(&night).cloned().unwrap_or(NightStatus::Running);
        let cause = match &status {
            NightStatus::Inconclusive(why) => Some(format!("This run proves nothing: {why}.")),
            _ => review.cause(night).map(str::to_owned),
        };
        let previous_outcome = review
            .outcome(night)
            .and_then(|current| previous_review?.outcome(night).filter(|previous| *previous != current));
        let detail = finale::detail(self.switches, night).to_owned();
        NightLine {
            night,
            detail,
            path: format!("{PATH}/{}?on={}", night.name(), self.switches),
            status,
            previous_outcome,
            cause,
        }
    }
}

pub fn main_page(
    progress: FinaleProgress,
    runs: &NightRuns,
    previous_review: &Review,
    steps: Vec<StepProgress>,
) -> FinaleMainPage {
    let review = runs.review();
    let fix_status = runs.fix_status();
    let (headline, comment) = match fix_status {
        FixStatus::Running => ("The nights are running.".to_owned(), "Each has real replicas, Postgres and a bank."),
        FixStatus::Inconclusive => (
            "Some nights have no result.".to_owned(),
            "That says nothing about your job. It can happen on a busy machine, so run them again.",
        ),
        FixStatus::Broken | FixStatus::Fixed { .. } => (review.headline(previous_review), review.comment()),
    };
    let is_finished = steps.last().is_some_and(|finale| finale.is_done);
    let goal = goal_line(progress.goal, &review, is_finished);
    let awaits_next_goal = goal.is_reached && !goal.is_last;
    let hints = if review.is_complete() && !awaits_next_goal { review.hints() } else { &[] };
    FinaleMainPage {
        steps,
        route: None,
        route_stops: short_route::stops(),
        goal,
        switches: Switch::ALL.map(|switch| switch_line(progress, switch)).into(),
        code: code_lines(progress),
        nights: NIGHTS.map(|night| runs.night_line(night, Some(previous_review))).into(),
        fix_path: format!("{PATH}?on={}", fix_to_return_to(previous_review)),
        is_reused: progress.is_reused,
        score: review.score(),
        fix_status,
        headline,
        comment: comment.to_owned(),
        hints: hints.iter().take(progress.hint_count).map(|hint| (*hint).to_owned()).collect(),
        has_more_hints: progress.hint_count < hints.len(),
        is_change_by_show_me: progress.is_change_by_show_me,
        question: progress.open_question.map(question_line),
        wrong_answer: progress.answer.filter(|answer| !answer.turns_on()).map(|answer| answer.name().to_owned()),
        // The reply to a guess would give away the nights that are still running.
        reply: progress
            .answer
            .filter(|answer| !answer.turns_on() || review.is_complete())
            .map(|answer| answer.reply().to_owned()),
    }
}

fn question_line(question: FinaleQuestion) -> QuestionLine {
    let answers = question.answers().map(|answer| (answer.name().to_owned(), answer.label().to_owned()));
    QuestionLine {
        switch: question.switch().name().to_owned(),
        text: question.text().to_owned(),
        answers: answers.into(),
    }
}

/// The setting that the learner has just left, if that was a fix. Otherwise all switches are on.
fn fix_to_return_to(previous_review: &Review) -> String {
    if Goal::ExactlyOnce.is_reached(previous_review) {
        return previous_review.switches.to_string();
    }
    Switch::ALL.map(Switch::name).join(",")
}

fn goal_line(goal: Goal, review: &Review, is_finished: bool) -> GoalLine {
    let is_reached = goal.is_reached(review);
    let (label, title) = match (is_reached, is_finished) {
        (true, _) => ("You did it", goal.title()),
        (false, true) => ("You have fixed the job", "Now try other settings"),
        (false, false) => (goal.label(), goal.title()),
    };

    GoalLine {
        label: label.to_owned(),
        title: title.to_owned(),
        detail: goal.detail().to_owned(),
        is_reached,
        is_last: goal.next().is_none(),
    }
}

fn switch_line(progress: FinaleProgress, switch: Switch) -> SwitchLine {
    let (title, short_title) = switch.titles();
    let needs_lock = (!progress.switches.allows(switch)).then_some("This needs the lock.");
    let disabled_reason = progress.goal.why_disabled(switch).or(needs_lock);
    SwitchLine {
        name: switch.name().to_owned(),
        number: switch.number(),
        title: title.to_owned(),
        short_title: short_title.to_owned(),
        detail: disabled_reason.unwrap_or(switch.detail()).to_owned(),
        is_on: progress.switches.has(switch),
        is_allowed: disabled_reason.is_none(),
        asks_first: progress.goal != Goal::Free && FinaleQuestion::before(switch) > progress.last_passed_question,
        is_latest: progress.switches.flipped_since(progress.previous_switches) == Some(switch),
    }
}

fn code_lines(progress: FinaleProgress) -> Vec<CodeLine> {
    let previous_lines = listing::of(progress.previous_switches);
    let mut numbered_switches = Vec::new();
    let lines = listing::of(progress.switches).into_iter().map(|line| {
        if line.text.is_empty() {
            numbered_switches.clear();
        }
        let first_in_method = line.switch.filter(|switch| !numbered_switches.contains(switch));
        numbered_switches.extend(first_in_method);
        CodeLine {
            number: first_in_method.map(Switch::number),
            is_new: !previous_lines.contains(&line),
            text: line.text,
        }
    });
    lines.collect()
}

pub fn night(
    progress: FinaleProgress,
    night: Incident,
    runs: &NightRuns,
    mut film: Film,
    steps: Vec<StepProgress>,
) -> NightPage {
    film.config.lines = listing::on_stage(runs.switches);
    let is_midway = progress.goal != Goal::Free && progress.switches != Switches::default();
    NightPage {
        steps,
        // A link that sets the switches also frees them, which watching one's own night must not do.
        back: if runs.switches == progress.switches || is_midway {
            PATH.to_owned()
        } else {
            format!("{PATH}?on={}", runs.switches)
        },
        facts: setup_facts(runs.switches).map(|(name, value)| (name.to_owned(), value.to_owned())).into(),
        nights: NIGHTS.map(|night| runs.night_line(night, None)).into(),
        shown: runs.night_line(night, None),
        animation: Animation::of(film),
    }
}

pub fn new_job(mut progress: NewJobProgress, steps: Vec<StepProgress>) -> NewJobPage {
    for (key, value) in new_job::FIRST_CHOICE {
        progress.choice.entry(format!("{}.{key}", new_job::STORY.name)).or_insert_with(|| value.to_owned());
    }

    let (headline, comment) = match &progress.result {
        None => (new_job::TITLE, new_job::INTRO.to_owned()),
        Some(NewJobResult::Passed) => (new_job::HEADLINE, new_job::CONCLUSION.to_owned()),
        Some(NewJobResult::Failed { why, observed }) => (why.as_str(), observed.clone()),
    };
    let hint = matches!(progress.result, Some(NewJobResult::Failed { .. })).then(|| new_job::HINT.to_owned());
    NewJobPage { steps, story: forms::story(new_job::STORY), headline: headline.to_owned(), comment, hint, progress }
}

fn setup_facts(switches: Switches) -> [(&'static str, &'static str); 3] {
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
