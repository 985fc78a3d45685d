//! Rate limits. They count learners, because a whole class may share one address. Anybody can make up a learner's
//! cookie, so an address has a limit too, which is wide enough for a class.

use std::net::{IpAddr, SocketAddr};
use std::num::NonZeroU32;
use std::sync::Arc;
use std::time::Duration;

use axum::Router;
use axum::extract::{ConnectInfo, Request, State};
use axum::middleware::{Next, from_fn_with_state};
use axum::response::{IntoResponse, Response};
use governor::{DefaultKeyedRateLimiter, Quota, RateLimiter};

use super::App;
use super::learner::Learner;
use super::problem::ApiError;

/// An address may send as much as this many learners.
const LEARNERS_PER_ADDRESS: u32 = 50;

/// Learners share this many counters per address, so that made-up cookies cannot fill the memory.
type Counter = u16;

struct Limits {
    /// Requests without a learner's cookie count as one learner per address.
    learners: DefaultKeyedRateLimiter<(IpAddr, Option<Counter>)>,
    addresses: DefaultKeyedRateLimiter<IpAddr>,
}

/// Limits the requests of one learner to `burst` at once, and then to one every `interval_ms`.
pub(super) fn rate_limited(routes: Router<App>, burst: u32, interval_ms: u64) -> Router<App> {
    let interval = Duration::from_millis(interval_ms);
    let limits = Limits {
        learners: RateLimiter::keyed(quota(burst, interval)),
        addresses: RateLimiter::keyed(quota(burst * LEARNERS_PER_ADDRESS, interval / LEARNERS_PER_ADDRESS)),
    };
    routes.layer(from_fn_with_state(Arc::new(limits), check))
}

fn quota(burst: u32, interval: Duration) -> Quota {
    let quota = Quota::with_period(interval).expect("each route's interval is above zero");
    quota.allow_burst(NonZeroU32::new(burst).expect("each route's burst is above zero"))
}

async fn check(
    State(limits): State<Arc<Limits>>,
    ConnectInfo(peer): ConnectInfo<SocketAddr>,
    request: Request,
    next: Next,
) -> Response {
    let counter = Learner::of(request.headers()).and_then(|learner| Counter::from_str_radix(&learner.0[..4], 16).ok());

    // The learner's limit comes first, so that their refused requests do not use up what the address has left.
    if limits.learners.check_key(&(peer.ip(), counter)).is_err() || limits.addresses.check_key(&peer.ip()).is_err() {
        return ApiError::TooMany.into_response();
    }
    next.run(request).await
}
