//! Rate limits. They count learners, because a whole class may share one address. Anybody can make up a learner's
//! cookie, so an address has a limit too, which is wide enough for a class.

use std::net::{IpAddr, SocketAddr};

use axum::Router;
use axum::extract::ConnectInfo;
use axum::http::Request;
use axum::response::IntoResponse;
use tower_governor::governor::GovernorConfigBuilder;
use tower_governor::key_extractor::KeyExtractor;
use tower_governor::{GovernorError, GovernorLayer};

use super::App;
use super::learner::Learner;
use super::problem::ApiError;

/// An address may send as much as this many learners.
const LEARNERS_PER_ADDRESS: u32 = 50;

#[derive(Clone, Copy)]
enum LimitBy {
    /// Requests without a learner's cookie count as one learner per address.
    Learners,
    Addresses,
}

/// Learners share this many counters per address, so that made-up cookies cannot fill the memory.
type Counter = u16;

impl KeyExtractor for LimitBy {
    type Key = (IpAddr, Option<Counter>);

    fn extract<T>(&self, request: &Request<T>) -> Result<Self::Key, GovernorError> {
        let ConnectInfo(peer) =
            request.extensions().get::<ConnectInfo<SocketAddr>>().ok_or(GovernorError::UnableToExtractKey)?;
        let counter = |learner: Learner| Counter::from_str_radix(&learner.0[..4], 16).ok();
        Ok(match self {
            LimitBy::Learners => (peer.ip(), Learner::of(request.headers()).and_then(counter)),
            LimitBy::Addresses => (peer.ip(), None),
        })
    }
}

/// Limits the requests of one learner to `burst` at once, and then to one every `interval_ms`.
pub(super) fn rate_limited(routes: Router<App>, burst: u32, interval_ms: u64) -> Router<App> {
    let interval_ns = interval_ms * 1_000_000;
    // The outer limit comes first, so that a learner's refused requests do not use up what the address has left.
    let (address_burst, address_interval_ns) =
        (burst * LEARNERS_PER_ADDRESS, interval_ns / u64::from(LEARNERS_PER_ADDRESS));
    with_limit(
        with_limit(routes, LimitBy::Addresses, address_burst, address_interval_ns),
        LimitBy::Learners,
        burst,
        interval_ns,
    )
}

fn with_limit(routes: Router<App>, limit_by: LimitBy, burst: u32, interval_ns: u64) -> Router<App> {
    let mut config = GovernorConfigBuilder::default().key_extractor(limit_by);
    let Some(limit) = config.per_nanosecond(interval_ns).burst_size(burst).finish() else { return routes };
    routes.layer(GovernorLayer::new(limit).error_handler(|error| match error {
        GovernorError::TooManyRequests { .. } => ApiError::TooMany.into_response(),
        error => ApiError::lab(error).into_response(),
    }))
}
