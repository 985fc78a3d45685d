//! Identifies learners by a cookie with a random 128-bit id. The cookie alone gives access to the learner's live
//! session and data. There are no accounts or passwords.

use axum::extract::{FromRequestParts, Request, State};
use axum::http::{HeaderMap, HeaderValue, header, request::Parts};
use axum::middleware::Next;
use axum::response::{IntoResponse, Response};
use std::convert::Infallible;

use super::App;
use super::pages::problem;
use super::problem::ApiError;
use crate::control::Control;

const COOKIE: &str = "aegis_learner";
/// The cookie's lifetime: one year from the last visit.
pub(super) const COOKIE_AGE_S: u32 = 31_536_000;

/// The learner who sent the request.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub struct Learner(pub String);

impl Learner {
    fn new() -> Self {
        Learner(format!("{:032x}", rand::random::<u128>()))
    }

    /// The learner whom the request's cookie names.
    pub(super) fn of(headers: &HeaderMap) -> Option<Self> {
        headers.get_all(header::COOKIE).iter().filter_map(|value| value.to_str().ok()).find_map(Learner::from_cookie)
    }

    fn from_cookie(header: &str) -> Option<Self> {
        header
            .split(';')
            .filter_map(|pair| pair.trim().split_once('='))
            .find(|(name, id)| *name == COOKIE && id.len() == 32 && id.bytes().all(|b| b.is_ascii_hexdigit()))
            .map(|(_, id)| Learner(id.to_owned()))
    }
}

impl<S: Sync> FromRequestParts<S> for Learner {
    type Rejection = Infallible;
    async fn from_request_parts(parts: &mut Parts, _: &S) -> Result<Self, Infallible> {
        // The `identify` middleware puts the learner into the request's extensions. Routes without it get a new learner
        // id for every request.
        Ok(parts.extensions.get().cloned().unwrap_or_else(Learner::new))
    }
}

/// Reads the learner from the cookie, or creates a new learner. Each page renews the cookie.
pub(super) async fn identify(State(app): State<App>, mut request: Request, next: Next) -> Response {
    let cookie_learner = Learner::of(request.headers());
    let is_new = cookie_learner.is_none();
    let learner = cookie_learner.unwrap_or_else(Learner::new);
    request.extensions_mut().insert(learner.clone());
    let refusal = if is_new { refuse_browser_without_cookie(&request) } else { None };
    let mut response = match refusal {
        Some(refusal) => refusal,
        None => next.run(request).await,
    };

    let content_type = response.headers().get(header::CONTENT_TYPE);
    let is_page = content_type.is_some_and(|name| name.as_bytes().starts_with(b"text/html"));
    if is_page && !is_new {
        let id = learner.0.clone();
        // The page does not wait for this, and a lost visit does no harm.
        tokio::spawn(async move { Control::of(&app.lab).await?.note_visit(&id).await });
    }
    if is_new || is_page {
        let cookie = format!("{COOKIE}={}; Path=/; Max-Age={COOKIE_AGE_S}; HttpOnly; SameSite=Lax", learner.0);
        if let Ok(value) = HeaderValue::from_str(&cookie) {
            response.headers_mut().append(header::SET_COOKIE, value);
        }
    }
    response
}

/// A browser got the cookie with its page, so it must be blocking it. A program's first request may be of any kind.
fn refuse_browser_without_cookie(request: &Request) -> Option<Response> {
    let headers = request.headers();
    if request.method().is_safe() {
        None
    } else if headers.contains_key(app::PAGE_HEADER) {
        Some(ApiError::NoCookie.into_response())
    } else {
        // Browsers send this header when they submit a form.
        headers.contains_key(header::UPGRADE_INSECURE_REQUESTS).then(|| problem(ApiError::NoCookie))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_a_complete_id_is_accepted() {
        let id = "0123456789abcdef0123456789abcdef";
        assert_eq!(Learner::from_cookie(&format!("a=b; aegis_learner={id}")), Some(Learner(id.to_owned())));
        for bad in ["aegis_learner=", "aegis_learner=xyz", "other=0123456789abcdef0123456789abcdef", ""] {
            assert_eq!(Learner::from_cookie(bad), None, "{bad}");
        }
    }
}
