//! The page `/diagnose`: the choice of a symptom, one question, or the result. Every answer is a link.

use domain::application::Trial;
use film::timeline::Timeline;
use leptos::prelude::*;

use super::answers::{Answers, ParsedQuery};
use super::causes::Cause;
use super::evidence::{AnswerPattern, Fit};
use super::questions::{Answer, DiagnosisQuestion};
use super::{PATH, Symptom, lock_commands, next, ranking};
use crate::ui::icons::Icon;
use crate::ui::with_code;

const DONT_KNOW: &str = "I don’t know";

/// The page for one address.
pub struct Diagnosis {
    screen: Screen,
    has_ignored_parameters: bool,
    /// The runs that illustrate the result. The server adds their timelines.
    pub runs: Vec<RecordedRun>,
}

enum Screen {
    Symptom,
    Question(Answers, DiagnosisQuestion),
    Result(Answers, Vec<(Cause, &'static AnswerPattern)>),
}

/// A run of the gallery.
pub struct RecordedRun {
    pub application: &'static str,
    pub fault: &'static str,
    pub timeline: Option<Timeline>,
}

impl Diagnosis {
    /// Takes the query of an address, which may hold anything.
    pub fn of(query: &str) -> Diagnosis {
        let ParsedQuery { answers, asked, has_ignored_parameters } = ParsedQuery::read(query);
        let Some(answers) = answers else {
            return Diagnosis { screen: Screen::Symptom, has_ignored_parameters, runs: Vec::new() };
        };
        if let Some(question) = asked.or_else(|| next::question(&answers)) {
            return Diagnosis { screen: Screen::Question(answers, question), has_ignored_parameters, runs: Vec::new() };
        }
        let with_text = |pattern: &'static AnswerPattern| Some((Cause::find(answers.symptom, pattern.cause)?, pattern));
        let causes: Vec<_> = ranking::likeliest(&answers).into_iter().filter_map(with_text).collect();
        let runs = causes.iter().filter_map(|(cause, _)| cause.recorded_run());
        let runs = runs.map(|(application, fault)| RecordedRun { application, fault, timeline: None }).collect();
        Diagnosis { screen: Screen::Result(answers, causes), has_ignored_parameters, runs }
    }

    pub(crate) fn title(&self) -> &'static str {
        match &self.screen {
            Screen::Symptom => "What went wrong with your job?",
            Screen::Question(_, question) => question.text().title,
            Screen::Result(_, causes) if causes.len() == 1 => "The likeliest cause",
            Screen::Result(..) => "The likeliest causes",
        }
    }

    pub(crate) fn main(&self) -> AnyView {
        let (answers_nav, content) = match &self.screen {
            Screen::Symptom => (None, symptoms()),
            Screen::Question(answers, asked) => (Some(earlier_answers(answers)), question(answers, *asked)),
            Screen::Result(answers, causes) => (Some(earlier_answers(answers)), result(answers, causes, &self.runs)),
        };
        let notice = self.has_ignored_parameters.then(|| {
            view! {
                <p class="diagnose-notice" role="status">
                    "Part of this address was unknown or did not fit the other answers, so we have left it out."
                </p>
            }
        });
        // After an answer, the keyboard goes on at the next question instead of the top of the page.
        let title = view! { <h1 tabindex="-1" autofocus=answers_nav.is_some()>{self.title()}</h1> };
        view! { <main id="main" class="plain diagnose">{notice}{answers_nav}{title}{content}</main> }.into_any()
    }
}

fn symptoms() -> AnyView {
    let choices = Symptom::ALL.map(|symptom| {
        let detail = match symptom {
            Symptom::Twice => "Or more often, or two runs overlapped",
            Symptom::Never => "A tick is missing, or the job has stopped",
            Symptom::Late => "Or early, or on the wrong day",
        };
        choice_link(Answers::new(symptom).address(), symptom.title(), detail, false)
    });
    // Bookmarks can name a cause of "twice" under this address. The style sheet shows only the one that is named.
    let bookmarked = Cause::all(Symptom::Twice).map(|cause| {
        let href = format!("{}#{}", Symptom::Twice.path(), cause.anchor());
        view! { <p class="diagnose-notice" id=cause.anchor()>"Your link names a cause in the full list: "<a href=href>{cause.title()}</a></p> }
    });
    view! {
        <div class="diagnose-bookmarks">{bookmarked.collect_view()}</div>
        <p class="ink2">"Answer a few questions about what you see, and get the likeliest causes, each with its fix."</p>
        <ul class="diagnose-choices diagnose-symptoms">{choices.collect_view()}</ul>
        <details>
            <summary>{DONT_KNOW}</summary>
            <p>
                "Pick one planned time at which something went wrong, and search the logs of all replicas for the \
                 job’s start. If you find two starts, it ran twice. If you find one at the wrong time, it ran late. \
                 If you find none, or the run did not finish, choose “My job never ran”."
            </p>
        </details>
        <p class="ink2">
            "Or read all causes of a job that ran "<a href=Symptom::Twice.path()>"twice"</a>", "
            <a href=Symptom::Never.path()>"never"</a>" or "<a href=Symptom::Late.path()>"late"</a>"."
        </p>
    }
    .into_any()
}

/// The answers so far. Each leads back to its question.
fn earlier_answers(answers: &Answers) -> AnyView {
    let given = answers.all().map(|(question, choice)| {
        let label = choice.map_or(DONT_KNOW, |choice| choice.label);
        view! { <li><a href=answers.address_to_change(question)>{topic_label(question)}{label}</a></li> }
    });
    view! {
        <nav class="diagnose-earlier" aria-label="Your answers. Select one to change it.">
            <ul>
                <li><a href=PATH><Icon name="prev" small=true />{answers.symptom.title()}</a></li>
                {given.collect_view()}
            </ul>
        </nav>
    }
    .into_any()
}

fn topic_label(question: DiagnosisQuestion) -> AnyView {
    view! { <span class="muted">{format!("{}: ", question.text().topic)}</span> }.into_any()
}

fn question(answers: &Answers, question: DiagnosisQuestion) -> AnyView {
    let link = |answer: Option<Answer>, label, detail| {
        let is_given = answers.is_answered(question) && answers.answer_to(question) == answer;
        choice_link(answers.with(question, answer).address(), label, detail, is_given)
    };
    let choices = answers.choices(question).map(|choice| link(Some(choice.answer), choice.label, choice.detail));
    let dont_know_detail = match question {
        DiagnosisQuestion::Scheduler => "Or it is none of these",
        DiagnosisQuestion::LockDuringRun | DiagnosisQuestion::LockWhileOverdue => "Or I can’t look now",
        _ => "Go on without this answer",
    };
    let scheduler_hint =
        answers.answer_to(DiagnosisQuestion::Scheduler).and_then(|scheduler| question.hint_for(scheduler));
    let progress = format!("Question {} of at most {}. ", next::number_of(answers, question), next::MAX_QUESTIONS);
    view! {
        <p class="ink2"><b>{progress}</b>{with_code(question.text().hint)}" "{scheduler_hint.map(with_code)}</p>
        {lock_commands_view(answers, question)}
        <ul class="diagnose-choices">{choices.collect_view()}{link(None, DONT_KNOW, dont_know_detail)}</ul>
        <p class="ink2"><a href=answers.symptom.path()>"Skip the questions, and read all causes"</a></p>
    }
    .into_any()
}

fn lock_commands_view(answers: &Answers, question: DiagnosisQuestion) -> Option<AnyView> {
    let guide = lock_commands::guide(
        answers.answer_to(DiagnosisQuestion::Lock)?,
        answers.answer_to(DiagnosisQuestion::Scheduler),
    )?;
    let guide = view! { <div class="diagnose-look" inner_html=guide></div> };
    match question {
        DiagnosisQuestion::LockDuringRun | DiagnosisQuestion::LockWhileOverdue => Some(
            view! {
                <p class="ink2">
                    "If you can’t look now, or the job is over too quickly, "
                    <a href=answers.with(question, None).address()>"go on without it"</a>"."
                </p>
                <section class="panel" aria-label="How to look">
                    <b>"These commands only read, and block nothing."</b>" Click a command to select all of it."{guide}
                </section>
                <h2>"What do you see?"</h2>
            }
            .into_any(),
        ),
        DiagnosisQuestion::Holder => {
            Some(view! { <details><summary>"How to look"</summary>{guide}</details> }.into_any())
        }
        _ => None,
    }
}

fn choice_link(address: String, label: &'static str, detail: &'static str, is_given: bool) -> AnyView {
    view! {
        <li>
            <a href=address aria-current=is_given.then_some("true")>
                <b>{label}{is_given.then(|| view! { <Icon name="check" /> })}</b>" "<span>{with_code(detail)}</span>
            </a>
        </li>
    }
    .into_any()
}

fn result(answers: &Answers, causes: &[(Cause, &AnswerPattern)], runs: &[RecordedRun]) -> AnyView {
    let uses_spring = answers.has_any(&[Answer::Spring, Answer::InShedLockTable]);
    let panels = causes.iter().map(|&(cause, pattern)| {
        let run = runs.iter().find(|run| cause.recorded_run() == Some((run.application, run.fault)));
        view! {
            <li class="panel" id=cause.anchor()>
                <h2>{cause.title()}</h2>{reasons(answers, pattern)}{cause.text(uses_spring)}{run.and_then(figure)}
            </li>
        }
    });
    let overview = (causes.len() > 1).then(|| {
        let links = causes.iter().map(|(cause, _)| {
            view! { <li><a href=format!("{}#{}", answers.address(), cause.anchor())>{cause.title()}</a></li> }
        });
        view! { <nav class="diagnose-contents" aria-label="Causes"><ol>{links.collect_view()}</ol></nav> }
    });
    view! {
        {overview}
        <p class="ink2">"Check a cause’s sign before you apply its fix. To change an answer, select it above."</p>
        <ol>{panels.collect_view()}</ol>
        <p class="ink2">"Before you run the Aegis commands, "<a href="/app">"connect your application"</a>"."</p>
        <p><a class="btn btn-l" href=answers.symptom.path()>"No match? Read all causes"</a></p>
    }
    .into_any()
}

/// Lists the answers that support a pattern, and those that count against it.
fn reasons(answers: &Answers, pattern: &AnswerPattern) -> AnyView {
    let row = |heading: &'static str, fit: Fit| {
        let mut items = Vec::new();
        for (question, choice) in answers.all() {
            if let Some(choice) = choice.filter(|choice| pattern.fit(question, choice.answer) == Some(fit)) {
                items.push(view! { <dd>{topic_label(question)}{choice.label}</dd> });
            }
        }
        (!items.is_empty()).then(|| view! { <div><dt>{heading}</dt>{items}</div> })
    };
    let rows = [
        row("Points to it", Fit::Typical),
        row("Also fits", Fit::Plausible),
        row("Points away from it", Fit::Unlikely),
    ];
    if rows.iter().all(Option::is_none) {
        return view! { <p class="ink2">"Your answers say nothing about this cause, but it is a common one."</p> }
            .into_any();
    }
    view! { <dl class="diagnose-reasons">{rows.into_iter().flatten().collect_view()}</dl> }.into_any()
}

fn figure(run: &RecordedRun) -> Option<AnyView> {
    let trial = Trial::every().find(|trial| trial.name() == run.fault)?;
    let address = format!("/systems/{}/{}", run.application, run.fault);
    let picture = crate::timeline::still(run.timeline.clone()?, Some(address));
    let caption = view! { "A recorded run of "<code>{run.application}</code>{format!(". {}.", trial.detail())} };
    Some(view! { <figure class="diagnose-run"><figcaption>{caption}</figcaption>{picture}</figure> }.into_any())
}
