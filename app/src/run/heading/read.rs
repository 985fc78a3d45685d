//! Reads the heading of a run from its log.

use course::homework::your_lock;
use course::homework::your_lock::judge::{NightJudgement, judge};
use course::lesson::advice::recipe::RecipeVariant;
use domain::event::{Event, Kind, RunKind};
use domain::grading::Night;
use lock_rules::transcript::Transcript;
use scheduler_rules::history::History;
use scheduler_rules::verdict::AppVerdict;

use super::{BreachSummary, NightFinding, RunHeading, Subject};
use crate::homework::forms::duration_label;
use crate::lesson::pages::systems;
use crate::run::data::AppResult;
use crate::run::state::RunProjection;
use crate::run::test_case;
use crate::ui::words;

impl RunHeading {
    pub fn of(log: &[Event], run: &RunProjection) -> RunHeading {
        let back_link = log.first().and_then(origin_page).unwrap_or_else(|| pair("/runs", "All runs"));
        let base = RunHeading { back_link, ..RunHeading::default() };
        if let Some(night) = log.first().and_then(night_of) {
            return base.with_night(log, run, night);
        }
        if let Some(history) = History::of(log) {
            return base.with_application(log, run, &history);
        }
        if let Some(steps) = test_case::steps(log.iter()) {
            return RunHeading { subject: Subject::Steps(steps), ..base };
        }
        match run.slots.is_empty().then(|| Transcript::of(log)).filter(Transcript::has_calls) {
            Some(transcript) => base.with_lock_calls(run, &transcript),
            None => RunHeading { facts: job_facts(log, run), ..base },
        }
    }

    fn with_night(self, log: &[Event], run: &RunProjection, night: Night) -> RunHeading {
        let setup = &run.setup;
        let mut facts = vec![
            pair("Lease", &duration_label(setup.lease_ms)),
            pair("Wait for the lock", &duration_label(setup.acquire_timeout_ms)),
            pair("Done mark", if setup.done_mark { "On" } else { "Off" }),
        ];
        if !night.is_graded() {
            facts.push(pair("Bank’s check", &words::checks(&setup.guard)));
        }
        let NightJudgement { is_passed, what, causes, at, .. } = judge(night, setup, log, run.verdict());
        RunHeading {
            facts,
            subject: Subject::Night(NightFinding {
                night,
                is_passed,
                summary: what,
                explanation: causes.join(" "),
                failure_seq: at,
            }),
            ..self
        }
    }

    fn with_application(self, log: &[Event], run: &RunProjection, history: &History) -> RunHeading {
        let verdict = AppVerdict::of(history);
        let check = if verdict.sends_idempotency_key { "Idempotency key" } else { "None: no key was sent" };
        let name = run.setup.strategy.variant.as_deref().unwrap_or_default();
        let mut facts = vec![
            pair("Application", name),
            pair("Bank’s check", check),
            pair(
                if history.profile.is_poller { "Ticks, each with new items" } else { "Ticks" },
                &format!("Every {} s", history.profile.period_s),
            ),
        ];
        let mut result = AppResult::of(&verdict);
        let back_link = match log.first().map(|first| &first.kind) {
            Some(Kind::Began { tag: Some(tag), .. }) if tag == scheduler_rules::gallery::TAG => {
                facts.push(pair("Commands and output", "Kept only around the worst strike"));
                match RecipeVariant::all().any(|form| form.name() == name) {
                    true => pair("/lesson/guide", "Your own job"),
                    false => {
                        result.chip = systems::chip(&verdict);
                        pair(&format!("/systems?cell={name}/{}", history.trial.name()), "All schedulers")
                    }
                }
            }
            _ => {
                facts.insert(1, pair("Lock", "Your application’s"));
                facts.insert(3, pair("Retry", "Up to the application"));
                self.back_link
            }
        };
        let advice = scheduler_rules::advice::remedy(&verdict, "");
        // Such a chip can stand for another finding than the worst.
        let headline =
            if result.chip.is_some() { Some(verdict.findings().join(" ")) } else { verdict.sentences.first().cloned() };
        let subject = Subject::Application {
            result: Box::new(result),
            strikes: super::strikes::labels(history, &verdict),
            worst_tick_ms: verdict.worst_tick,
            headline,
            ticks: verdict.ticks,
        };
        RunHeading { back_link, facts, subject, advice }
    }

    fn with_lock_calls(self, run: &RunProjection, transcript: &Transcript) -> RunHeading {
        let all_breaches = lock_rules::judge::scenario(transcript).breaches;
        let first_breach = lock_rules::judge::first_breach(transcript).or_else(|| all_breaches.first().cloned());
        let advice = first_breach
            .as_ref()
            .map(|breach| breach.remedy(transcript).unwrap_or_else(|| breach.symptom.harm().without_remedy("")));
        let breaches = first_breach.into_iter().chain(all_breaches).map(|breach| {
            let mut sentence = breach.consequence() + ".";
            sentence.get_mut(..1).into_iter().for_each(str::make_ascii_uppercase);
            BreachSummary { promise: breach.symptom.promise(), seq: breach.seq, sentence }
        });
        let lease = film::span(run.setup.lease_ms);
        let facts = vec![pair("Lock", &film::lock_title(&run.setup.strategy)), pair("Lease", &lease)];
        RunHeading { facts, subject: Subject::Calls(breaches.collect()), advice, ..self }
    }
}

fn job_facts(log: &[Event], run: &RunProjection) -> Vec<(String, String)> {
    let join_in_order = |mut titles: Vec<String>| {
        titles.dedup();
        titles.join(", then ")
    };
    let retry = match scripted_retry(log) {
        _ if run.setup.retries_by_itself() => "On: the queue retries".to_owned(),
        _ if run.setup.retry => "On: another replica retries".to_owned(),
        Some(replica) => format!("{replica} retries"),
        None => "Off".to_owned(),
    };
    vec![
        pair(
            "Lock",
            &join_in_order(run.setup_periods.iter().map(|period| film::lock_title(&period.strategy)).collect()),
        ),
        pair(
            "Bank’s check",
            &join_in_order(run.setup_periods.iter().map(|period| words::checks(&period.guard)).collect()),
        ),
        pair("Retry", &retry),
    ]
}

/// The first replica that got a tick for the second time.
fn scripted_retry(log: &[Event]) -> Option<&str> {
    let mut seen = std::collections::BTreeSet::new();
    log.iter().find_map(|event| match &event.kind {
        Kind::SlotDue { attempt, slot, .. } if !seen.insert((&attempt.replica, slot)) => Some(attempt.replica.as_str()),
        _ => None,
    })
}

fn night_of(first: &Event) -> Option<Night> {
    let Kind::Began { tag: Some(tag), .. } = &first.kind else { return None };
    Night::all().find(|night| your_lock::nights::tag(*night) == *tag)
}

/// The page that started the run whose first event this is.
fn origin_page(first: &Event) -> Option<(String, String)> {
    let Kind::Began { tag, setup, .. } = &first.kind else { return None };
    let kind = RunKind::of(tag.as_deref())?;
    let tag_subject = kind.subject(tag.as_deref())?.split('/').next()?;
    let check = domain::guard::guard_name(setup.guard.first().copied());
    Some(match kind {
        RunKind::Lesson if tag_subject.parse::<u8>().is_ok() => {
            (format!("/lesson/{tag_subject}"), format!("Step {tag_subject} of the lesson"))
        }
        RunKind::Lesson if tag_subject == "fix" => pair("/lesson/fix", "Fix the job"),
        RunKind::Lesson => pair("/lesson/guide", "Your own job"),
        // Whoever has watched a night that follows the guess is not asked to guess again.
        RunKind::Homework if night_of(first).is_some_and(|night| !night.is_graded()) => {
            pair("/homework/your-lock#h-told", "Back to the exercise")
        }
        RunKind::Homework => pair(&format!("/homework/{tag_subject}"), "Back to the exercise"),
        RunKind::Matrix => {
            let is_off = !setup.retry && domain::incident::Incident::named(tag_subject).is_some();
            let retry = if is_off { "&retry=off" } else { "" };
            pair(
                &format!("/matrix?guard={check}{retry}&cell={}/{tag_subject}", setup.strategy),
                "This cell of the matrix",
            )
        }
        RunKind::Race => pair(&format!("/matrix?guard={check}&race={tag_subject}"), "The race"),
        RunKind::Search => pair("/lab", "Back to the lab"),
    })
}

fn pair(first: &str, second: &str) -> (String, String) {
    (first.to_owned(), second.to_owned())
}
