//! Reads the page's address, and makes the page's data from it and from the runs.

use course::lesson::advice::JobStore;
use course::lesson::advice::recipe::RecipeFile;
use course::lesson::advice::recommendation::Recommendation;
use course::lesson::times::duration;
use course::lesson::times::{
    FieldProblem, Findings, RunPlan, Suggestion, Times, TimesCase, TimesField, TimesForm, code, interval_late_ms,
};
use film::span;
use film::timeline::{MarkKind, Timeline};

use super::data::{FieldData, LockCode, TimesFinding, TimesPage, TimesRun, TimesRunResult, TimesRunStatus};
use super::{PATH, labels};
use crate::lesson::job::code::RecipeStep;
use crate::lesson::pages::guide;
use crate::ui::highlight;

const DAY_MS: u64 = 86_400_000;

/// What an address asks for. A value that it leaves out is the default one.
#[derive(Clone, Debug)]
pub struct TimesRequest {
    form: TimesForm,
    times: Result<Times, Vec<FieldProblem>>,
    is_filled_in: bool,
    /// If the page gives the reasons for the lock times: the lock that they have replaced, as `at_least,at_most,renew`.
    replaced_lock: Option<String>,
    /// Tells a learner's tabs apart.
    pub tab: Option<u64>,
    pub wait_for: WaitFor,
}

/// Which runs should have ended before the server answers.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum WaitFor {
    /// The page has sent new values, and shows at once which runs have begun.
    Nothing,
    /// The page follows runs that it has started.
    Count(usize),
    /// A browser without scripts has sent the form.
    All,
}

impl TimesRequest {
    pub fn new(query: &[(String, String)]) -> TimesRequest {
        let parameter =
            |name: &str| query.iter().rfind(|(key, _)| key == name).map(|(_, parameter)| parameter.as_str());
        let mut form = TimesForm::from(Times::default());
        for field in TimesField::ALL {
            parameter(field.name()).inspect(|text| form.set(field, text));
        }
        form.is_renewed = parameter("renew").is_some_and(is_on);
        // The parameter `fill` asks the server to replace values: with suggested lock times, or with how late an
        // interval timer can be.
        let typed_form = form.clone();
        let mut times = form.read();
        let mut replaced_lock = parameter("suggested").map(str::to_owned);
        match (parameter("fill"), form.read_job(), interval_late(&form)) {
            (Some("suggestion"), Ok(job), _) => {
                let present = times.as_ref().ok().copied();
                replaced_lock = Some(present.map_or_else(|| "yes".to_owned(), write_lock));
                form = Suggestion::new(job, present).times.into();
            }
            (Some("suggestion"), Err(problems), _) => times = Err(problems),
            (Some("late"), _, Some(late)) => form.set(TimesField::Late, &late),
            _ => {}
        }
        let is_filled_in = form != typed_form;
        TimesRequest {
            times: if is_filled_in { form.read() } else { times },
            form,
            is_filled_in,
            replaced_lock,
            tab: parameter("tab").and_then(|text| text.parse().ok()),
            wait_for: parameter("wait_for")
                .map_or(WaitFor::Nothing, |text| text.parse().map_or(WaitFor::All, WaitFor::Count)),
        }
    }

    /// Empty if a field has a problem.
    pub fn plans(&self) -> Vec<RunPlan> {
        self.times.iter().flat_map(|times| TimesCase::ALL.map(|case| RunPlan::new(case, *times))).collect()
    }

    /// Takes one status for each of the [`TimesRequest::plans`].
    pub fn page(&self, statuses: Vec<TimesRunStatus>) -> TimesPage {
        let times = self.times.as_ref().ok();
        let present = self.replaced_lock.as_ref().and_then(|lock| with_lock(self.form.clone(), lock));
        let suggestion = times.filter(|_| self.replaced_lock.is_some()).map(|times| Suggestion::new(*times, present));
        let suggestion = suggestion.filter(|suggestion| Some(&suggestion.times) == times);
        let run = |(plan, status): (RunPlan, TimesRunStatus)| TimesRun {
            name: plan.case.name().to_owned(),
            title: plan.title(),
            status,
        };
        let fixed_lease_link = |times: Times| {
            let label = format!("Compare it with the fixed lease of {}.", span(times.at_most_ms));
            (address(times), label)
        };
        let mut query = query(&self.form);
        if suggestion.is_some() {
            query += &format!("&suggested={}", present.map_or_else(|| "yes".to_owned(), write_lock));
        }

        TimesPage {
            query,
            fields: TimesField::ALL.map(|field| self.field(field)).into(),
            is_renewed: self.form.is_renewed,
            is_filled_in: self.is_filled_in,
            interval_late: interval_late(&self.form),
            fixed: suggestion.as_ref().and_then(|suggestion| suggestion.fixed).map(fixed_lease_link),
            reasons: suggestion.map(|suggestion| suggestion.reasons).unwrap_or_default(),
            warning: times.and_then(Times::short_day_warning),
            runs: self.plans().into_iter().zip(statuses).map(run).collect(),
            code: times.map(|times| {
                let annotation = code::annotation(times);
                LockCode {
                    annotation_html: highlight::html("java", &annotation),
                    annotation,
                    renewal: code::renewal_files(times).iter().map(renewal_step).collect(),
                    redis_key: code::redis_key(times),
                }
            }),
        }
    }

    fn field(&self, field: TimesField) -> FieldData {
        let text = self.form.text(field);
        let slider_values_ms = field.slider_values_ms();
        let ms = duration::read(text).unwrap_or_default();
        let problem = self.times.as_ref().err().and_then(|all| all.iter().find(|problem| problem.field == field));
        FieldData {
            name: field.name().to_owned(),
            label: field.label().to_owned(),
            hint: field.hint().map(str::to_owned),
            text: field.read(text).map_or_else(|_| text.to_owned(), span),
            problem: problem.map(|problem| problem.text.clone()),
            stop: (0..slider_values_ms.len())
                .min_by_key(|stop| slider_values_ms[*stop].abs_diff(ms))
                .unwrap_or_default(),
            stops: slider_values_ms.into_iter().map(span).collect(),
        }
    }
}

fn is_on(text: &str) -> bool {
    !["", "0", "off", "no", "false"].contains(&&*text.to_lowercase())
}

fn write_lock(times: Times) -> String {
    let [at_least, at_most] = [times.at_least_ms, times.at_most_ms].map(duration::for_shedlock);
    format!("{at_least},{at_most},{}", if times.is_renewed { "on" } else { "off" })
}

/// The form's job, with a lock as [`write_lock`] writes it.
fn with_lock(mut form: TimesForm, lock: &str) -> Option<Times> {
    let [at_least, at_most, renew] = Vec::from_iter(lock.split(',')).try_into().ok()?;
    form.set(TimesField::AtLeast, at_least);
    form.set(TimesField::AtMost, at_most);
    form.is_renewed = is_on(renew);
    form.read().ok()
}

fn renewal_step(file: &RecipeFile) -> RecipeStep {
    guide::steps::file_step(Recommendation::ShedLock(JobStore::Postgres), file, None, &[])
}

fn interval_late(form: &TimesForm) -> Option<String> {
    TimesField::Period.read(form.text(TimesField::Period)).ok().map(|period_ms| span(interval_late_ms(period_ms)))
}

pub(crate) fn address(times: Times) -> String {
    format!("{PATH}?{}", query(&times.into()))
}

/// A value that can be read is written in its short form, and any other as it was typed.
fn query(form: &TimesForm) -> String {
    let mut query = form_urlencoded::Serializer::new(String::new());
    for field in TimesField::ALL {
        let text = form.text(field);
        query.append_pair(field.name(), &field.read(text).map_or_else(|_| text.to_owned(), duration::for_shedlock));
    }
    if form.is_renewed {
        query.append_pair("renew", "on");
    }
    query.finish()
}

pub fn measured(plan: &RunPlan, findings: Findings, mut timeline: Timeline) -> TimesRunResult {
    let is_harmless = findings == Findings::default();
    let outlasts_lock = timeline.marks.iter().any(|mark| mark.kind == MarkKind::Unlocked);
    let candidates = [
        (is_harmless && !outlasts_lock, TimesFinding::EveryTickOnce),
        (outlasts_lock && !findings.overlaps, TimesFinding::OutlastsLock),
        (findings.paid_twice > 0, TimesFinding::PaidTwice),
        (findings.overlaps, TimesFinding::Overlap),
        (findings.is_first_lost, TimesFinding::TickLost),
        (findings.skipped > 0, TimesFinding::Skipped(findings.skipped)),
    ];
    labels::adapt(&mut timeline, findings);
    // Times of day would repeat themselves.
    if plan.length_ms() >= DAY_MS {
        timeline.count_from_zero();
    }
    TimesRunResult {
        results: candidates.into_iter().filter(|(holds, _)| *holds).map(|(_, finding)| finding).collect(),
        cause: plan.cause(findings),
        notes: plan.notes(),
        timeline,
    }
}
