//! Metrics in the text format of Prometheus.

use axum::extract::{MatchedPath, Request, State};
use axum::http::header;
use axum::middleware::Next;
use axum::response::{IntoResponse, Response};
use prometheus_client::encoding::EncodeLabelSet;
use prometheus_client::encoding::text::encode;
use prometheus_client::metrics::counter::Counter;
use prometheus_client::metrics::family::Family;
use prometheus_client::metrics::gauge::Gauge;
use prometheus_client::registry::Registry;

use super::App;

/// The labels of the request counter.
#[derive(Clone, Debug, PartialEq, Eq, Hash, EncodeLabelSet)]
struct RequestLabels {
    method: String,
    route: String,
    status: u16,
}

pub struct Metrics {
    registry: Registry,
    requests: Family<RequestLabels, Counter>,
    /// The number of open event streams.
    pub streams: Gauge,
    /// Events sent on streams.
    pub events_sent: Counter,
    sessions: Gauge,
}

impl Metrics {
    pub fn new() -> Self {
        let mut registry = Registry::with_prefix("aegis");
        let (requests, streams) = (Family::<RequestLabels, Counter>::default(), Gauge::default());
        let (events_sent, sessions) = (Counter::default(), Gauge::default());
        registry.register("http_requests", "HTTP responses", requests.clone());
        registry.register("event_streams", "Open event streams", streams.clone());
        registry.register("events_sent", "Events sent on streams", events_sent.clone());
        registry.register("live_sessions", "Live sessions", sessions.clone());
        Metrics { registry, requests, streams, events_sent, sessions }
    }
}

/// Count a request by its route, not its path. Otherwise every run id would become a label.
pub async fn count(State(app): State<App>, request: Request, next: Next) -> Response {
    let method = request.method().to_string();
    let route = request.extensions().get::<MatchedPath>().map_or("other", |path| path.as_str()).to_owned();
    let response = next.run(request).await;
    app.metrics.requests.get_or_create(&RequestLabels { method, route, status: response.status().as_u16() }).inc();
    response
}

/// Serves the metrics in the text format of Prometheus.
pub async fn show(State(app): State<App>) -> Response {
    app.metrics.sessions.set(app.sessions.count() as i64);
    let mut text = String::new();
    match encode(&mut text, &app.metrics.registry) {
        Ok(()) => ([(header::CONTENT_TYPE, "application/openmetrics-text; version=1.0.0; charset=utf-8")], text)
            .into_response(),
        Err(error) => super::problem::ApiError::lab(error).into_response(),
    }
}
