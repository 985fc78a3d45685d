//! Adds the fields that the pages' JSON had in earlier releases, computed from today's data. No page reads them.
//! `docs/reference/routes.md` names those whose subject is gone.

use std::collections::BTreeMap;

use app::lesson::scenes::data::{Choice, RadioGroup};
use app::matrix::{CellResult, MatrixPage, RowKind, ShownCell};
use course::lesson::advice::recipe::{KeySupport, Recipe};
use course::lesson::advice::recommendation::Recommendation;
use course::lesson::advice::{JobProfile, JobStore, QUESTIONS};
use domain::application::Trial;
use domain::event::{EffectAnswer, Fault, Kind};
use domain::ids::Endpoint;
use domain::outcome::TickOutcome;
use engine::error::LabError;
use engine::lab::Lab;
use engine::run::export::judged;
use film::Animation;
use serde_json::{Value, json};
use testers::matrix::cell::Expectation;

use super::cases::{CASES, trial_of};
use crate::application::recorded;
use crate::control::Control;
use crate::matrix::board::{MatrixBoard, as_reported};
use crate::tutor::{Tutor, TutorError};

/// The elements of a JSON array, each with the value that it was made from.
fn zip_elements<'a, T>(array: &'a mut Value, values: &'a [T]) -> impl Iterator<Item = (&'a mut Value, &'a T)> {
    array.as_array_mut().into_iter().flatten().zip(values)
}

/// Serializes `value`, whose JSON has `animation` in the field `show`, and adds the former fields to each frame.
pub fn with_show(value: &impl serde::Serialize, animation: &Animation) -> Value {
    let mut response = json!(value);
    for (json, track) in zip_elements(&mut response["show"]["reels"], &animation.tracks) {
        for (json, frame) in zip_elements(&mut json["frames"], &track.frames) {
            let nodes = &frame.store.nodes;
            json["bank"]["is_owed"] = json!(frame.bank.outcome == Some(TickOutcome::Never));
            json["store"]["is_down"] =
                json!(nodes.is_empty() && track.config.stores.iter().any(|store| frame.is_down(*store)));
            for ((json, _), number) in zip_elements(&mut json["store"]["nodes"], nodes).zip(1..) {
                json["is_down"] = json!(frame.is_down(Endpoint::Redis(number)));
            }
            for (json, snapshot) in zip_elements(&mut json["replicas"], &frame.replicas) {
                let cuts = frame.faults.iter().filter_map(|fault| match fault {
                    Fault::Cut { replica, endpoint, .. } if *replica == snapshot.name => Some(json!(endpoint)),
                    _ => None,
                });
                json["cut_from"] = cuts.collect();
            }
        }
    }
    response
}

/// `strategy` is the query's parameter of that name.
pub async fn matrix(
    lab: &Lab,
    board: &MatrixBoard,
    learner: &str,
    page: &MatrixPage,
    strategy: Option<String>,
) -> Result<Value, LabError> {
    let guess_times = BTreeMap::from_iter(Control::of(lab).await?.guess_times(learner).await?);
    let mut response = json!(page);
    response["place"]["strategy"] = json!(strategy);
    response["score"]["predicted"] = json!(guess_times.len());
    response["score"]["revealed"] = json!(page.score.checked);
    let mut opened = Value::Null;
    let mut race_lines = Vec::new();
    for (json, row) in zip_elements(&mut response["rows"], &page.rows) {
        json["fault"] = json!(row.heading.fault);
        json["title"] = json!(row.heading.title);
        json["group"] = json!(if row.heading.kind == RowKind::Incident { "Everyday faults" } else { "More faults" });
        for (json, cell) in zip_elements(&mut json["cells"], &row.cells) {
            let prediction = cell.guess.and_then(|guess| {
                let at = guess_times.get(&board.job(&cell.name, &page.query).ok()?.key())?;
                Some(json!({ "covered": guess.expects_one_payment(), "at_ms": at.timestamp_millis() }))
            });
            json["strategy"] = json!(cell.name.strategy);
            json["applies"] = json!(cell.obstacle.is_none());
            json["prediction"] = json!(prediction);
            if page.query.cell.as_ref() == Some(&cell.name) {
                opened = opened_cell(board, page, cell).await;
                opened["title"] = json!(row.heading.title);
                opened["cell"] = json.clone();
            }
            if page.race.is_some() {
                race_lines.push(race_line(cell, json));
            }
        }
    }
    response["opened"] = opened;
    if let (Some(_), [row]) = (&page.race, &page.rows[..]) {
        response["race"]["script"] = json!(row.heading.fault);
        response["race"]["title"] = json!(row.heading.title);
        response["race"]["setup"] = json!(row.heading.detail);
        response["race"]["axis"] = Value::Null;
        response["race"]["lines"] = json!(race_lines);
    }
    Ok(response)
}

async fn opened_cell(board: &MatrixBoard, page: &MatrixPage, cell: &ShownCell) -> Value {
    let guard = page.query.guard;
    // Before the result, the expectation would give away the right guess.
    let measured = as_reported(cell, &page.query).filter(|measured| measured.coverage.is_conclusive());
    let expected = match measured.and_then(|measured| measured.cell.expected()) {
        Some(Expectation::Coverage(known)) => {
            json!({ "coverage": known.with_guard(guard), "limit": known.limit(guard), "why": known.why })
        }
        Some(Expectation::Outcome(_)) | None => Value::Null,
    };
    let events = board.events(cell).await;
    let verdict = judged(&events);
    let finding = verdict.stale_effects.iter().chain(&verdict.overlaps).find(|finding| finding.certain);
    let second_payment = events
        .iter()
        .find(|event| matches!(event.kind, Kind::EffectSettled { nth: 2.., answer: EffectAnswer::Accepted, .. }));
    let foreign_releases = verdict.foreign_releases.iter().filter(|finding| finding.certain).count();
    json!({
        "name": cell.name,
        "expected": expected,
        "timeline": null,
        "foreign_releases": (!events.is_empty()).then_some(foreign_releases),
        "proof": finding.and_then(|finding| finding.events.last()).or(second_payment.map(|event| &event.seq)),
    })
}

fn race_line(cell: &ShownCell, json: &Value) -> Value {
    let verdict = cell.shown_result().and_then(CellResult::summary).map(|summary| {
        let outcome = summary.outcome;
        json!({ "is_harm": !outcome.is_good(), "title": outcome.title(), "note": summary.details().join(", ") })
    });
    json!({ "cell": json, "notes": [], "pictures": { "Err": "The frames are in race.show." }, "verdict": verdict })
}

pub async fn guide(tutor: &Tutor, learner: &str) -> Result<Value, TutorError> {
    let job = tutor.job(learner).await?;
    let chosen = json!(job);
    let questions = QUESTIONS.iter().map(|question| {
        let choices = question.choices.iter().map(|&(value, html, note)| Choice {
            value: value.into(),
            html: html.into(),
            note: note.into(),
            right: false,
        });
        let chosen = chosen[question.field].as_str().unwrap_or_default().to_owned();
        json!([question.text, RadioGroup { field: question.field.to_owned(), choices: choices.collect(), chosen }])
    });
    let watched = tutor.watched_case(learner).await?.and_then(|(script, watched_run)| {
        Some([case_line(&job, trial_of(&script)?, &script), with_show(&watched_run, &watched_run.animation)])
    });
    let mut response = json!(tutor.job_page(learner).await?);
    response["questions"] = questions.collect();
    response["watched"] = json!(watched);
    response["advice"] = json!({
        "title": job.recommendation().title(),
        "why": job.why(),
        "timing": job.timing(),
        "covers": cases(&job, |outcome| outcome == TickOutcome::Once),
        "open": cases(&job, |outcome| outcome != TickOutcome::Once),
        "method": method_note(&job),
    });
    Ok(response)
}

fn method_note(job: &JobProfile) -> String {
    let recorded = recorded::find(&job.recommendation().measured_name());
    let is_outdated = recorded.is_some_and(|app| app.is_outdated());
    let warning = if is_outdated { " The results are outdated, because its rules have changed since." } else { "" };
    format!("We ran {} under `aegis app test`.{warning}", job.recommendation().measured_code())
}

fn cases(job: &JobProfile, is_wanted: fn(TickOutcome) -> bool) -> Value {
    let mut lines = Vec::new();
    let mut others = Vec::new();
    for trial in Trial::every().filter(|trial| recorded_outcome(job, *trial).is_some_and(is_wanted)) {
        match script_name(job, trial) {
            Some(script) => lines.push(case_line(job, trial, &script)),
            None => others.push(trial.title()),
        }
    }
    json!({ "lines": lines, "others": (!others.is_empty()).then(|| format!("Also: {}.", others.join("; "))) })
}

fn case_line(job: &JobProfile, trial: Trial, script: &str) -> Value {
    let outcome = recorded_outcome(job, trial).map_or("Not measured", TickOutcome::title);
    json!({ "what": trial.title(), "then": outcome, "stage": script })
}

fn recorded_outcome(job: &JobProfile, trial: Trial) -> Option<TickOutcome> {
    let result = recorded::find(&job.recommendation().measured_name())?.results.faults.get(&trial)?;
    Some(result.verdict.outcome.as_ref()?.outcome)
}

/// The value of `see=` that plays a fault, if the lab has a lock that meets it as the recommended one does.
fn script_name(job: &JobProfile, trial: Trial) -> Option<String> {
    let Recommendation::Recipe(variant) = job.recommendation() else { return None };
    let (case, _) = CASES.iter().find(|(_, case_trial)| *case_trial == trial)?;
    let (lock, key) = match (variant.recipe, trial) {
        (Recipe::Claim(JobStore::Redis), _)
        | (Recipe::Lease(..) | Recipe::Finale, Trial::LongJob | Trial::SlowStart) => {
            return None;
        }
        (Recipe::Claim(JobStore::Postgres), _) => ("pg-claim", KeySupport::No),
        (Recipe::Finale, _) => ("pg-lease", KeySupport::Yes),
        (Recipe::Lease(JobStore::Postgres, key), _) => ("pg-lease", key),
        (Recipe::Lease(JobStore::Redis, key), _) => ("redis-set-nx", key),
    };
    Some(format!("{case}@{lock}{}", if key == KeySupport::Yes { "+unique-slot" } else { "" }))
}
