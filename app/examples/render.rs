//! Serves the pages with hand-written logs, without stores or replicas. Use it to look at the stage in every state and
//! to test the hydration.
//!
//! ```sh
//! cargo run -p app --example render --features ssr -- 127.0.0.1:3555 target/site
//! ```
//!
//! The runs are `/runs/collision`, `/runs/paused`, `/runs/rejected` and `/runs/dead`. `/lab` shows `paused` as if it
//! were live. Any other name loads a log from `target/logs/NAME.json`.

#[path = "../tests/sample/mod.rs"]
mod sample;

use app::run::data::{RunLine, RunMetrics, RunPage};
use app::run::state::RunState;
use app::run::state::setup_period::listed;
use app::ui::problem::PageProblem;
use app::{Page, document};
use axum::Router;
use axum::extract::{Path, Query};
use axum::response::Html;
use axum::routing::get;
use domain::event::{Blame, EndReason, Event};
use domain::packed::pack_events;

fn events(id: &str) -> Option<Vec<Event>> {
    Some(match id {
        "collision" => sample::collision().events,
        "paused" => sample::paused_holder().events,
        "rejected" => sample::rejected_effect().events,
        "dead" => sample::dead_holder().events,
        other => serde_json::from_str(&std::fs::read_to_string(format!("target/logs/{other}.json")).ok()?).ok()?,
    })
}

fn state(id: &str) -> Option<RunState> {
    Some(RunState::of(&events(id)?))
}

fn run(id: &str, live: bool) -> Html<String> {
    let page = match events(id) {
        Some(events) => Page::Run(Box::new(RunPage::new(id.to_owned(), &events, live, live))),
        None => Page::Problem(PageProblem {
            title: "There is no such run".to_owned(),
            detail: "It may have been deleted.".to_owned(),
            whose: Blame::Yours,
        }),
    };
    Html(document(page))
}

fn runs() -> Html<String> {
    let lines = ["collision", "paused", "rejected", "dead"].into_iter().filter_map(|id| {
        let state = state(id)?;
        Some(RunLine {
            id: id.to_owned(),
            name: "live".to_owned(),
            title: state.title.clone(),
            strategy: listed(&state.history),
            began_ms: state.wall_ms,
            events: state.seq,
            ended: Some(EndReason::Closed),
            outcome: None,
            counted: Some(RunMetrics {
                overlaps: state.verdict().overlaps.len() as u32,
                effects_per_slot: state.verdict().most_effects(),
            }),
            judged: true,
            tag: None,
        })
    });
    Html(document(Page::Runs(lines.collect())))
}

#[derive(serde::Deserialize)]
struct LogQuery {
    after: u64,
    limit: u64,
}

async fn log(Path(id): Path<String>, Query(query): Query<LogQuery>) -> Vec<u8> {
    let events = events(&id).unwrap_or_default();
    pack_events(&events.iter().skip(query.after as usize).take(query.limit as usize).collect::<Vec<_>>())
}

#[tokio::main]
async fn main() {
    let mut arguments = std::env::args().skip(1);
    let address = arguments.next().unwrap_or_else(|| "127.0.0.1:3555".to_owned());
    let site = arguments.next().unwrap_or_else(|| "target/site".to_owned());
    let pages = Router::new()
        .route("/", get(async || Html(document(Page::Start))))
        .route("/lab", get(async || run("paused", true)))
        .route("/runs", get(async || runs()))
        .route("/runs/{id}", get(async |Path(id): Path<String>| run(&id, false)))
        .route("/api/runs/{id}/log", get(log))
        .fallback_service(tower_http::services::ServeDir::new(site));
    let listener = tokio::net::TcpListener::bind(&address).await.expect("cannot listen on the address");
    axum::serve(listener, pages).await.expect("the server failed");
}
