//! The lab's two views. A browser gets the simple one until its learner asks for more, and a cookie remembers that.
//! Other clients always get the full lab, because scripts read the id of their live session from it.

use app::Page;
use app::lab::{FaultButton, SimpleLab};
use app::theatre::screening::{RunStatus, Screening};
use axum::extract::{Query, State};
use axum::http::{HeaderMap, HeaderValue, header};
use axum::response::{IntoResponse, Redirect, Response};
use axum::routing::{get, post};
use axum::{Form, Json, Router};
use course::lab::{self, FAULTS, STRATEGIES};
use film::{Picture, Show};
use locks::setup::Setup;
use serde::Deserialize;

use super::App;
use super::learner::{COOKIE_AGE_S, Learner};
use super::lesson::wants_json;
use super::pages::{full_lab, not_opened, problem, show};
use super::problem::ApiError;
use super::rate::rate_limited;
use crate::live::{OpenError, Script};
use crate::tutor::playback::Recording;

const FULL_COOKIE: &str = "aegis_lab=full";
const TICK_PATH: &str = "/lab/tick";
/// The strategy that the simple view opens with.
const FIRST_STRATEGY: &str = "pg-lease";

/// The rate limit for ticks. Each of them starts new stores and replicas.
const BURST: u32 = 20;
const INTERVAL_MS: u64 = 500;

pub fn router() -> Router<App> {
    Router::new()
        .route("/lab", get(page))
        .route("/api/lab/tick", get(async |State(app), learner| Json(simple_lab(&app, &learner))))
        .merge(rate_limited(Router::new().route(TICK_PATH, post(fire)), BURST, INTERVAL_MS))
}

#[derive(Clone, Copy, PartialEq, Deserialize)]
#[serde(rename_all = "snake_case")]
enum View {
    Simple,
    Full,
}

#[derive(Deserialize)]
struct Choice {
    view: Option<View>,
}

async fn page(State(app): State<App>, Query(choice): Query<Choice>, learner: Learner, headers: HeaderMap) -> Response {
    let mut response = match choice.view.unwrap_or_else(|| usual_view(&app, &learner, &headers)) {
        View::Simple => show(Page::Lab(Box::new(simple_lab(&app, &learner)))),
        View::Full => full_lab(&app, &learner).await,
    };
    let age_s = choice.view.map(|view| if view == View::Full { COOKIE_AGE_S } else { 0 });
    let cookie = age_s.map(|age_s| format!("{FULL_COOKIE}; Path=/; Max-Age={age_s}; HttpOnly; SameSite=Lax"));
    if let Some(Ok(cookie)) = cookie.map(HeaderValue::try_from) {
        response.headers_mut().append(header::SET_COOKIE, cookie);
    }
    response
}

/// The simple view cannot show a session of the full lab, a catalog, or locks from the command line.
fn usual_view(app: &App, learner: &Learner, headers: &HeaderMap) -> View {
    let has =
        |name, part| headers.get_all(name).iter().any(|value| value.to_str().is_ok_and(|text| text.contains(part)));
    let has_full_session = app.sessions.find(&learner.0).is_some_and(|live| live.script().is_none());
    let is_customized = app.sessions.initial_setup() != Setup::live() || !engine::own::all(&app.lab).is_empty();
    let is_full = has(header::COOKIE, FULL_COOKIE) || !has(header::ACCEPT, "text/html");
    if is_full || has_full_session || is_customized { View::Full } else { View::Simple }
}

#[derive(Deserialize)]
struct Tick {
    strategy: String,
    /// Empty for a tick without a fault.
    #[serde(default)]
    fault: String,
}

/// Replaces the learner's lab session by one that plays a tick. The previous session is saved as a run.
async fn fire(State(app): State<App>, learner: Learner, headers: HeaderMap, Form(tick): Form<Tick>) -> Response {
    let refuse = |error: ApiError| if wants_json(&headers) { error.into_response() } else { problem(error) };
    let Some(scenario) = lab::tick(&tick.strategy, Some(&*tick.fault).filter(|fault| !fault.is_empty())) else {
        return refuse(ApiError::Bad("The lab has no such fault for this strategy. Choose a lock first.".to_owned()));
    };
    // Use a separate task, so that the script begins even if the client disconnects.
    let (sessions, owner, fault) = (app.sessions.clone(), learner.0.clone(), tick.fault.clone());
    let begun = tokio::spawn(async move {
        let live = sessions.replace(&owner, scenario.setup).await?;
        live.begin_with(&fault, scenario.steps.into_iter().map(|step| step.action).collect());
        Ok(())
    });
    match (begun.await.unwrap_or_else(|error| Err(OpenError::Lab(error.to_string()))), wants_json(&headers)) {
        (Ok(()), true) => Json(simple_lab(&app, &learner)).into_response(),
        (Ok(()), false) => Redirect::to("/lab?view=simple").into_response(),
        (Err(OpenError::InLine { position }), true) => Json(before(tick, RunStatus::InLine(position))).into_response(),
        (Err(error), true) => refuse(error.into()),
        (Err(error), false) => {
            not_opened(&app, error, TICK_PATH, &[("strategy", &tick.strategy), ("fault", &tick.fault)])
        }
    }
}

/// The tick with which the learner's session began, or the stage before any tick.
fn simple_lab(app: &App, learner: &Learner) -> SimpleLab {
    let played = app.sessions.find(&learner.0).and_then(|live| {
        // Reset the session's idle timeout.
        drop(live.watch());
        played(live.script()?)
    });
    played.unwrap_or_else(|| before(Tick { strategy: FIRST_STRATEGY.into(), fault: String::new() }, RunStatus::Ended))
}

fn played(Script { name, log, length }: Script) -> Option<SimpleLab> {
    let Recording { film, record, .. } = match length {
        Some(length) => {
            Recording::of_events(log.after(0).iter().take(length).map(|event| &**event), None, Picture::Stages)?
        }
        None => Recording::of(&log, None, Picture::Stages)?,
    };
    let status = match (record.failed_step, length) {
        (Some((_, why)), _) => RunStatus::Failed(format!("The script could not go on: {why}. Fire the tick again.")),
        (None, Some(_)) => RunStatus::Ended,
        (None, None) => RunStatus::Playing,
    };
    let tick = Tick { strategy: film.scenery.strategy.clone(), fault: name };
    Some(page_data(tick, Screening { run: record.run, show: Show::of(film), status }))
}

fn before(tick: Tick, status: RunStatus) -> SimpleLab {
    let setup = lab::tick(&tick.strategy, None).map(|scenario| scenario.setup).unwrap_or_default();
    let Recording { film, status, .. } = Recording::before(&setup, status);
    page_data(tick, Screening { run: String::new(), show: Show::of(film), status })
}

fn page_data(Tick { strategy, fault }: Tick, screening: Screening) -> SimpleLab {
    let faults = FAULTS.iter().map(|fault| FaultButton {
        name: fault.stage.to_owned(),
        icon: fault.icon.to_owned(),
        title: fault.title.to_owned(),
        detail: fault.detail.to_owned(),
    });
    let strategies = STRATEGIES.map(|(name, title)| (name.to_owned(), title.to_owned())).into();
    SimpleLab { strategies, faults: faults.collect(), strategy, fault, screening }
}
