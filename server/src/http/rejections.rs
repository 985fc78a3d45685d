//! Replaces the error responses of the framework, which are short plain text or empty. The new responses have the same
//! form as all other errors: what happened, and what to do.

use axum::body::to_bytes;
use axum::extract::{Request, State};
use axum::http::{HeaderMap, Method, StatusCode, header};
use axum::middleware::Next;
use axum::response::Response;
use domain::event::Blame;
use engine::disk;

use super::problem::{PROBLEM_CONTENT_TYPE, respond};
use super::{App, MAX_BODY_BYTES, lesson, pages, runs};

/// The maximum length of the framework's error text, in bytes. Longer text is ignored.
const MAX_ERROR_TEXT_BYTES: usize = 2048;

const NOT_FOUND_TEXT: &str = "There is nothing at this address. GET /api/runs lists your runs.";

/// Rewrites the framework's plain-text or empty error responses. Browser navigations get an HTML page. All other
/// requests get JSON problem details.
pub async fn explain(request: Request, next: Next) -> Response {
    let wants_html = wants_page(request.method(), request.uri().path(), request.headers());
    let uri = request.uri().clone();
    let response = next.run(request).await;
    let content_type = response
        .headers()
        .get(header::CONTENT_TYPE)
        .and_then(|content_type| content_type.to_str().ok())
        .unwrap_or_default();
    if content_type.starts_with(PROBLEM_CONTENT_TYPE) || content_type.starts_with("text/html") {
        return response;
    }
    let (title, whose) = match response.status() {
        StatusCode::NOT_FOUND => ("Not found", Blame::Yours),
        StatusCode::METHOD_NOT_ALLOWED => ("Not possible here", Blame::Yours),
        StatusCode::PAYLOAD_TOO_LARGE => ("Too long", Blame::Yours),
        StatusCode::BAD_REQUEST | StatusCode::UNSUPPORTED_MEDIA_TYPE | StatusCode::UNPROCESSABLE_ENTITY => {
            ("Invalid request", Blame::Yours)
        }
        StatusCode::SERVICE_UNAVAILABLE => ("Too slow", Blame::Lab),
        _ => return response,
    };
    let (mut parts, body) = response.into_parts();
    let text = to_bytes(body, MAX_ERROR_TEXT_BYTES).await.unwrap_or_default();
    let detail = match parts.status {
        StatusCode::PAYLOAD_TOO_LARGE => too_long_message(uri.path()),
        status => detail(status, String::from_utf8_lossy(&text).trim()),
    };
    let replacement = match wants_html {
        true => pages::refused(parts.status, title, detail, whose),
        false => respond(parts.status, title, detail, whose),
    };
    for name in [header::CONTENT_TYPE, header::CONTENT_LENGTH] {
        parts.headers.remove(name);
    }
    let (new_parts, body) = replacement.into_parts();
    parts.headers.extend(new_parts.headers);
    Response::from_parts(parts, body)
}

/// An internal error does not tell its cause. If the disk is full, the response says so instead.
pub(super) async fn name_full_disk(State(app): State<App>, request: Request, next: Next) -> Response {
    let wants_html = wants_page(request.method(), request.uri().path(), request.headers());
    let response = next.run(request).await;
    let status = response.status();
    if status != StatusCode::INTERNAL_SERVER_ERROR {
        return response;
    }
    let Some(shortage) = disk::low_space_message(app.lab.data_dir().root()) else { return response };
    let (title, detail) = ("The disk is full", format!("The lab could not handle this request, because {shortage}."));
    if wants_html {
        pages::refused(status, title, detail, Blame::Lab)
    } else {
        respond(status, title, detail, Blame::Lab)
    }
}

/// Whether the request comes from a browser that expects an HTML page.
pub(super) fn wants_page(method: &Method, path: &str, headers: &HeaderMap) -> bool {
    let accepts = headers.get(header::ACCEPT).and_then(|accept| accept.to_str().ok()).unwrap_or_default();
    method == Method::GET && !path.starts_with("/api/") && accepts.contains("text/html")
}

fn too_long_message(path: &str) -> String {
    match path {
        runs::IMPORT_PATH => {
            format!("This file is larger than {} MB. Choose a run that Aegis exported.", runs::MAX_IMPORT_BYTES >> 20)
        }
        lesson::PROGRESS_PATH => {
            format!(
                "This file is larger than {} MB. Choose a progress file that Aegis exported.",
                lesson::MAX_PROGRESS_BYTES >> 20
            )
        }
        _ => format!("The text or file is larger than {} kB. Shorten it.", MAX_BODY_BYTES >> 10),
    }
}

fn detail(status: StatusCode, text: &str) -> String {
    match status {
        StatusCode::NOT_FOUND => NOT_FOUND_TEXT.to_owned(),
        StatusCode::METHOD_NOT_ALLOWED => {
            "This address does not support this method. The header `Allow` lists the supported ones.".to_owned()
        }
        StatusCode::UNSUPPORTED_MEDIA_TYPE => {
            "Send the body as JSON, with the header `Content-Type: application/json`.".to_owned()
        }
        StatusCode::SERVICE_UNAVAILABLE => "The lab did not respond in time. Try again.".to_owned(),
        _ if text.is_empty() => "The request could not be read. Check its address and body.".to_owned(),
        _ => format!("{}. Check the request's address and body.", cause(text).trim_end_matches('.')),
    }
}

/// Leaves out the framework's opening, such as "Failed to deserialize the JSON body into the target type".
fn cause(text: &str) -> String {
    match text.split_once(": ") {
        Some((_, cause)) => format!("The lab cannot read this request: {cause}"),
        None => text.to_owned(),
    }
}

/// The response for unknown addresses below `/api/`.
pub async fn unknown_address() -> Response {
    respond(StatusCode::NOT_FOUND, "Not found", NOT_FOUND_TEXT.to_owned(), Blame::Yours)
}
