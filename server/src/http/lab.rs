//! The lab's page, and the forms that start it again without scripts.
//!
//! A browser's lab opens by hand, with the tick due. Other clients get three replicas on timers, because scripts read
//! the id of such a session from the page. So does a browser that asks for `?view=full`.

use std::time::Duration;

use axum::extract::{Query, State};
use axum::http::{HeaderMap, header};
use axum::response::{IntoResponse, Redirect, Response};
use axum::routing::{get, post};
use axum::{Form, Router};
use domain::incident::Incident;
use domain::setup::SetupChange;
use serde::Deserialize;

use super::App;
use super::learner::Learner;
use super::pages::{not_opened, problem, run_page, show_run};
use super::problem::ApiError;
use super::rate::rate_limited;
use crate::live::{OpenError, StartRequest, TickMode};

const TICK_PATH: &str = "/lab/tick";

/// How long to wait for a live session to start. After that, the learner sees the waiting page instead of an error.
const START_TIMEOUT: Duration = Duration::from_secs(25);

/// The rate limit for ticks. Each of them starts new stores and replicas.
const RATE_LIMIT_BURST: u32 = 20;
const RATE_LIMIT_INTERVAL_MS: u64 = 500;

pub fn router() -> Router<App> {
    Router::new().route("/lab", get(page).post(restart)).merge(rate_limited(
        Router::new().route(TICK_PATH, post(play_incident)),
        RATE_LIMIT_BURST,
        RATE_LIMIT_INTERVAL_MS,
    ))
}

fn is_browser(headers: &HeaderMap) -> bool {
    headers.get_all(header::ACCEPT).iter().any(|value| value.to_str().is_ok_and(|text| text.contains("text/html")))
}

#[derive(Deserialize)]
struct LabQuery {
    view: Option<String>,
}

/// Show the learner's live session, and start one if there is none.
async fn page(State(app): State<App>, Query(query): Query<LabQuery>, learner: Learner, headers: HeaderMap) -> Response {
    let open = async {
        if is_browser(&headers) && query.view.as_deref() != Some("full") {
            app.sessions.open_by_hand(&learner.0).await
        } else {
            app.sessions.open(&learner.0).await
        }
    };
    let live = match tokio::time::timeout(START_TIMEOUT, open).await.unwrap_or(Err(OpenError::InLine { position: 0 })) {
        Ok(live) => live,
        Err(error) => return not_opened(&app, error, "/lab", &[]),
    };
    run_page(&app, live.id(), &learner).await.map_or_else(problem, |mut page| {
        page.previous_run = app.sessions.take_previous(&learner.0);
        show_run(page)
    })
}

#[derive(Deserialize)]
struct LabForm {
    strategy: Option<String>,
    /// Whether the lab runs by hand.
    gated: Option<bool>,
    replicas: Option<usize>,
    /// The name of an incident.
    #[serde(default)]
    fault: String,
}

impl LabForm {
    async fn start(&self, app: &App, learner: &Learner, incident: Option<Incident>) -> Result<(), OpenError> {
        let set = SetupChange { strategy: self.strategy.as_deref().map(Into::into), ..SetupChange::default() };
        let ticks = self.gated.map(|gated| if gated { TickMode::ByHand } else { TickMode::OnTimers });
        app.sessions.start(&learner.0, StartRequest { set, ticks, incident, replicas: self.replicas }).await.map(drop)
    }

    /// Leads to the lab. A learner who must wait for one posts this choice to `path` again.
    fn redirect_or_queue(&self, app: &App, path: &str, started: Result<(), OpenError>) -> Response {
        let Err(error) = started else { return Redirect::to("/lab").into_response() };
        let gated = self.gated.map(|gated| ("gated", if gated { "true" } else { "false" }));
        let strategy = self.strategy.as_deref().map(|name| ("strategy", name));
        let count = self.replicas.map(|count| count.to_string());
        let replicas = count.as_deref().map(|count| ("replicas", count));
        let fields: Vec<_> = [gated, strategy, replicas, Some(("fault", &*self.fault))].into_iter().flatten().collect();
        not_opened(app, error, path, &fields)
    }
}

/// Starts the lab again with another lock or number of replicas, or by hand, or on timers. The old session is saved as a run.
async fn restart(State(app): State<App>, learner: Learner, Form(form): Form<LabForm>) -> Response {
    let started = form.start(&app, &learner, None).await;
    form.redirect_or_queue(&app, "/lab", started)
}

/// Starts the lab again, and plays an incident.
async fn play_incident(State(app): State<App>, learner: Learner, Form(form): Form<LabForm>) -> Response {
    let Some(incident) = Incident::named(&form.fault) else {
        let incident_names = Incident::ALL.map(Incident::name).join(", ");
        return problem(ApiError::Bad(format!("The lab has no such fault. Choose one of {incident_names}.")));
    };

    let started = form.start(&app, &learner, Some(incident)).await;
    form.redirect_or_queue(&app, TICK_PATH, started)
}
