//! The HTTP server: pages, the JSON API and event streams. Handlers read the request, call the module that does the
//! work (`live`, `matrix`, `tutor`, `grader`), and format the response. The headers `Host` and `Origin` of every
//! request are checked first.
//!
//! | route | purpose |
//! |---|---|
//! | `GET /`, `/own-lock`, `/lab`, `/runs`, `/runs/{id}` | pages, rendered here and hydrated in the browser |
//! | `GET /runs/compare?run={id}&run={id}` | two runs side by side |
//! | `/lesson...`, `/api/lesson...` | the guided lesson, see `lesson`, `finale`, `guide` and `times` |
//! | `POST /api/puzzles/{id}`, `/puzzles/{id}/solution` | the puzzles of lesson and homework, see `puzzle` |
//! | `GET /diagnose?symptom=S&…` | the next question about a job that went wrong, or its likeliest causes |
//! | `GET /diagnose/{symptom}` | all causes of `twice`, `never` and `late` |
//! | `/homework...`, `/api/homework...` | exercises, see `homework` |
//! | `GET /lab?tab=commands`, also on `/runs/{id}` | open the drawer on a tab |
//! | `POST /lab/tick` | play an incident in a new live session |
//! | `POST /api/lab/start` | start the lab again, with a changed set-up or an incident |
//! | `POST /lab` | start a new live session; with `gated=true` the learner steps through it |
//! | `GET /lab/moves?setup=S&do=M`, `POST /lab/moves` | show a list of moves; play it in a new live session |
//! | `/matrix`, `/api/matrix...` | the failure matrix, see `matrix` |
//! | `/app`, `/api/app` | the user's own application, see `application` |
//! | `GET /api/runs` | the learner's stored runs |
//! | `GET /api/runs/{id}/events?after=N` | server-sent events; the header `Last-Event-ID` overrides `after` |
//! | `GET /api/runs/{id}/log?after=N&limit=M` | a part of the event log |
//! | `GET /api/runs/{id}/moves` | the moves of a step-by-step session that can be taken back |
//! | `GET /api/runs/{id}/scenario` | the run as a scenario file |
//! | `GET /api/runs/{id}/export` | the run as one JSON file |
//! | `POST /api/runs/import` | store an exported file as a new run |
//! | `POST /api/runs/{id}/actions` | run one action, written as in a scenario file |
//! | `POST /api/runs/{id}/back?count=N` | undo the last moves of a step-by-step session |
//! | `POST /api/schedules/preview`, `/api/schedules/crontab` | next fire times; the schedules in a crontab |
//! | `POST /api/runs/{id}/pause-holder`, `/fire-again` | one-click faults, see `live` |
//! | `POST /api/runs/{id}/regression-test?schedule=S` | an incident of the run as a scenario with expectations |
//! | `POST /api/search/{harm}` | find and play the fewest steps to a double or lost payment, see `search` |
//! | `PUT /api/runs/{id}/name` | name a run; the body is the name as text |
//! | `POST /runs/{id}/end` | end and store a live run |
//! | `GET /runs/{id}/latest` | redirect to the live run that has taken this one's place |
//! | `PUT /api/runs/{id}/link` | store a live run at its end, even if nothing has happened in it |
//! | `POST /api/lab/line` | wait for a lab; returns the position in the waiting queue, or 0 when a lab is free |
//! | `GET /healthz`, `/metrics` | monitoring |

mod application;
mod archive;
mod diagnose;
mod finale;
mod guide;
mod headers;
pub(crate) mod homework;
mod lab;
mod learner;
mod lesson;
pub(crate) mod listen;
mod live;
mod matrix;
pub(crate) mod metrics;
mod moves;
pub(crate) mod origin;
mod pages;
pub(crate) mod problem;
mod puzzle;
mod rate;
mod regression;
mod rejections;
mod runs;
mod schedules;
mod search;
pub(crate) mod sse;
mod times;

use std::path::PathBuf;
use std::sync::Arc;
use std::time::Duration;

use axum::Router;
use axum::body::Body;
use axum::extract::{DefaultBodyLimit, Request, State};
use axum::http::{Extensions, HeaderMap, StatusCode, Version};
use axum::middleware::{from_fn, from_fn_with_state, map_request};
use axum::response::{IntoResponse, Response};
use axum::routing::{any, get};
use domain::event::Blame;
use engine::lab::Lab;
use tokio_util::sync::CancellationToken;
use tower_http::catch_panic::CatchPanicLayer;
use tower_http::compression::predicate::{NotForContentType, Predicate, SizeAbove};
use tower_http::compression::{CompressionLayer, CompressionLevel};
use tower_http::services::ServeDir;
use tower_http::timeout::{TimeoutBody, TimeoutLayer};
use tower_http::trace::TraceLayer;

use crate::control::archive::RunArchive;
use crate::live::Sessions;
use crate::matrix::board::MatrixBoard;
use crate::matrix::queue::MatrixQueue;
use crate::tutor::Tutor;
use crate::tutor::finale::Finale;
use crate::tutor::times::LockTimes;

/// The longest request body in bytes. Imports have their own limits.
const MAX_BODY_BYTES: usize = 64 * 1024;
/// How long a client may pause while it sends a request body.
const BODY_IDLE_TIMEOUT: Duration = Duration::from_secs(10);
/// How long an ordinary request may take. The limit is high, because the first live session may have to start its
/// stores.
const REQUEST_TIMEOUT: Duration = Duration::from_secs(30);

/// How long a request may take that waits for its turn.
const SLOW_REQUEST_TIMEOUT: Duration = Duration::from_secs(150);

/// The state that all handlers share.
#[derive(Clone)]
pub(crate) struct App {
    pub(crate) allowed_hosts: Arc<origin::AllowedHosts>,
    pub(crate) lab: Arc<Lab>,
    pub(crate) sessions: Arc<Sessions>,
    pub(crate) archive: RunArchive,
    pub(crate) matrix_queue: Arc<MatrixQueue>,
    pub(crate) board: Arc<MatrixBoard>,
    /// `None` unless the command line names an application.
    pub(crate) application: Option<Arc<crate::application::AppResultsTable>>,
    pub(crate) tutor: Tutor,
    pub(crate) finale: Finale,
    pub(crate) lock_times: LockTimes,
    pub(crate) homework: Arc<homework::Submissions>,
    /// The folder with the files that the browser loads.
    pub(crate) site: PathBuf,
    /// Cancelled when the server shuts down. Ends all open streams.
    pub(crate) shutdown: CancellationToken,
    pub(crate) metrics: Arc<metrics::Metrics>,
    pub(crate) streams: sse::Streams,
}

pub(crate) fn router(app: App) -> Router {
    // Serve static files for paths that match no route. If no file matches either, render the 404 page.
    let site = ServeDir::new(&app.site)
        .append_index_html_on_directories(false)
        .precompressed_br()
        .precompressed_gzip()
        .call_fallback_on_method_not_allowed(true)
        .fallback(pages::fallback(&app));

    let ordinary = Router::new()
        .merge(runs::router())
        .merge(matrix::router())
        .merge(application::router())
        .merge(schedules::router())
        .merge(lesson::router())
        .merge(finale::router())
        .merge(guide::router())
        .merge(times::router())
        .merge(diagnose::router())
        .merge(puzzle::router())
        .merge(pages::router())
        .layer(compression(CompressionLevel::Default))
        .layer(TimeoutLayer::with_status_code(StatusCode::SERVICE_UNAVAILABLE, REQUEST_TIMEOUT));
    // Grading, moves, regression tests and searches get a longer timeout, because they wait for real stores and leases.
    // So does the start of a lab, which may wait for those of a whole class.
    let slow = homework::router()
        .merge(live::router())
        .merge(regression::router())
        .merge(search::router())
        .merge(lab::router())
        .merge(live::lab_start_router())
        .merge(moves::router())
        .merge(pages::lab_start_router())
        .layer(compression(CompressionLevel::Default))
        .layer(TimeoutLayer::with_status_code(StatusCode::SERVICE_UNAVAILABLE, SLOW_REQUEST_TIMEOUT));
    Router::new()
        .merge(ordinary)
        .merge(slow)
        .merge(sse::router())
        .route("/api/{*path}", any(rejections::unknown_address))
        .route("/healthz", get(health))
        .route("/metrics", get(metrics::show))
        .fallback_service(site)
        .layer(DefaultBodyLimit::max(MAX_BODY_BYTES))
        .layer(map_request(limit_idle_body))
        .layer(from_fn_with_state(app.clone(), rejections::name_full_disk))
        .layer(from_fn(rejections::explain))
        .layer(from_fn_with_state(app.clone(), learner::identify))
        .layer(from_fn_with_state(app.clone(), origin::check))
        .layer(from_fn(headers::add_defaults))
        .layer(from_fn_with_state(app.clone(), metrics::count))
        .layer(CatchPanicLayer::new())
        .layer(TraceLayer::new_for_http())
        .with_state(app)
}

/// Leaves errors alone, because `rejections::explain` has yet to read them.
fn compression(level: CompressionLevel) -> CompressionLayer<impl Predicate + Send + Sync> {
    let is_success = |status: StatusCode, _: Version, _: &HeaderMap, _: &Extensions| status.is_success();
    CompressionLayer::new()
        .quality(level)
        .compress_when(SizeAbove::new(512).and(NotForContentType::SSE).and(is_success))
}

/// Make the request body fail if the client stops sending.
async fn limit_idle_body(request: Request) -> Request {
    request.map(|body| Body::new(TimeoutBody::new(BODY_IDLE_TIMEOUT, body)))
}

/// The health check: looks at the disk, pings the lab's own database, and reports the number of live sessions.
async fn health(State(app): State<App>) -> Response {
    let detail = match engine::disk::low_space_message(app.lab.data_dir().root()) {
        Some(shortage) => format!("The lab cannot start a run, because {shortage}."),
        None => match app.archive.ping().await {
            Ok(()) => return format!("ok\nlive sessions: {}\n", app.sessions.count()).into_response(),
            Err(error) => format!("The lab's database does not respond: {error}"),
        },
    };
    problem::respond(StatusCode::SERVICE_UNAVAILABLE, "The lab is not healthy", detail, Blame::Lab)
}
