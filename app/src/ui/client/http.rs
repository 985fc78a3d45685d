//! HTTP requests to the server. A failed request returns a `Notice` to show to the user.

use leptos::prelude::*;
use serde::de::DeserializeOwned;
use wasm_bindgen::prelude::*;
use wasm_bindgen_futures::JsFuture;

const JSON: &str = "application/json";
pub(crate) const NO_ANSWER_TITLE: &str = "The lab did not answer";

/// A message for the user, such as the reason why an action was rejected.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct Notice {
    /// What happened, in a few words.
    pub title: String,
    /// The reason, or what to do.
    pub detail: String,
}

/// The names and values of a form's fields. A name may occur several times.
pub(crate) type Fields = Vec<(String, String)>;

#[derive(Clone, Copy)]
pub(crate) enum RequestBody<'a> {
    Empty,
    Json(&'a str),
    Text(&'a str),
    Form(&'a Fields),
    /// A JSON file that the reader chose. The bytes are sent unchanged, so that the server can detect their encoding.
    File(&'a web_sys::File),
}

/// Sends a request and returns the response body. The `Accept` header asks for JSON, because some routes can also
/// return HTML.
pub(crate) async fn send(method: &str, path: &str, body: RequestBody<'_>) -> Result<String, Notice> {
    response_text(&successful_response(fetch(method, path, body)).await?).await
}

/// Like [`send`], but a body that the server will never accept is no error, because sending it again would not help.
pub(crate) async fn deliver(method: &str, path: &str, body: RequestBody<'_>) -> Result<(), Notice> {
    let response = response(fetch(method, path, body)).await?;
    if response.ok() || matches!(response.status(), 413 | 422) {
        return Ok(());
    }
    Err(error_notice(response.status(), &response_text(&response).await?))
}

/// Sends a GET request at once, so that the server works on it before the response is awaited.
pub(crate) fn get_ahead(path: &str) -> impl Future<Output = Result<Vec<u8>, Notice>> + use<> {
    let pending = fetch("GET", path, RequestBody::Empty);
    async {
        let body = successful_response(pending).await?.array_buffer().map_err(no_answer_notice)?;
        Ok(js_sys::Uint8Array::new(&JsFuture::from(body).await.map_err(no_answer_notice)?).to_vec())
    }
}

/// Sends a request that outlives the page, and ignores its result. Browsers allow such a body 64 KiB.
pub(crate) fn send_on_leaving(method: &str, path: &str, body: RequestBody<'_>) {
    let init = web_sys::RequestInit::new();
    _ = js_sys::Reflect::set(&init, &"keepalive".into(), &JsValue::TRUE);
    if let Ok(request) = build_request(init, method, path, body) {
        // This handles the promise, whose failure would otherwise be logged.
        drop(JsFuture::from(window().fetch_with_request(&request)));
    }
}

fn fetch(method: &str, path: &str, body: RequestBody<'_>) -> Result<JsFuture, JsValue> {
    Ok(window().fetch_with_request(&build_request(web_sys::RequestInit::new(), method, path, body)?).into())
}

async fn response(pending: Result<JsFuture, JsValue>) -> Result<web_sys::Response, Notice> {
    let response = pending.map_err(no_answer_notice)?.await.map_err(no_answer_notice)?;
    response.dyn_into().map_err(no_answer_notice)
}

async fn successful_response(pending: Result<JsFuture, JsValue>) -> Result<web_sys::Response, Notice> {
    let response = response(pending).await?;
    if response.ok() { Ok(response) } else { Err(error_notice(response.status(), &response_text(&response).await?)) }
}

async fn response_text(response: &web_sys::Response) -> Result<String, Notice> {
    let text = JsFuture::from(response.text().map_err(no_answer_notice)?).await.map_err(no_answer_notice)?;
    Ok(text.as_string().unwrap_or_default())
}

fn no_answer_notice(_: JsValue) -> Notice {
    Notice {
        title: NO_ANSWER_TITLE.to_owned(),
        detail: "Check your connection and that the server is still running. If your click had no effect, try again."
            .to_owned(),
    }
}

/// Like [`send`], but parses the response as JSON.
pub(crate) async fn json<T: DeserializeOwned>(method: &str, path: &str, body: RequestBody<'_>) -> Result<T, Notice> {
    serde_json::from_str(&send(method, path, body).await?).map_err(|error| Notice {
        title: "The lab's response cannot be parsed".to_owned(),
        detail: format!("{error}. Reload the page."),
    })
}

/// The fields that the browser would send for a submitted form, including the pressed button.
pub(crate) fn form_fields(event: &web_sys::SubmitEvent) -> Fields {
    let data = web_sys::FormData::new_with_form(&event_target(event));
    let entries = data.ok().and_then(|data| js_sys::try_iter(&data).ok().flatten());
    let fields = entries.into_iter().flatten().filter_map(|entry| {
        let entry: js_sys::Array = entry.ok()?.unchecked_into();
        Some((entry.get(0).as_string()?, entry.get(1).as_string()?))
    });
    let button = event
        .submitter()
        .and_then(|button| Some((button.get_attribute("name")?, button.get_attribute("value").unwrap_or_default())));
    fields.chain(button).collect()
}

fn build_request(
    init: web_sys::RequestInit,
    method: &str,
    path: &str,
    body: RequestBody<'_>,
) -> Result<web_sys::Request, JsValue> {
    let headers = web_sys::Headers::new()?;
    init.set_method(method);
    headers.set("accept", JSON)?;
    headers.set(crate::PAGE_HEADER, "1")?;
    let content = match body {
        RequestBody::Empty => None,
        RequestBody::Json(text) => Some((JSON, JsValue::from_str(text))),
        RequestBody::Text(text) => Some(("text/plain; charset=utf-8", JsValue::from_str(text))),
        RequestBody::File(file) => Some((JSON, file.into())),
        RequestBody::Form(fields) => {
            let form = web_sys::UrlSearchParams::new()?;
            fields.iter().for_each(|(name, value)| form.append(name, value));
            Some(("application/x-www-form-urlencoded", form.into()))
        }
    };
    if let Some((content_type, content)) = content {
        headers.set("content-type", content_type)?;
        init.set_body(&content);
    }
    init.set_headers(&headers);
    web_sys::Request::new_with_str_and_init(path, &init)
}

/// Builds a notice from an error response. Uses the problem details (RFC 9457) in the body, if present.
fn error_notice(status: u16, text: &str) -> Notice {
    let problem: serde_json::Value = serde_json::from_str(text).unwrap_or_default();
    let field = |name: &str| problem[name].as_str().map(str::to_owned);
    Notice {
        title: field("title").unwrap_or_else(|| format!("The lab answered with status {status}")),
        detail: field("detail").unwrap_or_default(),
    }
}
