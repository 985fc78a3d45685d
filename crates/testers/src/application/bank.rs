//! The HTTP routes that an application's job calls, by GET or POST. Unlike the bank of the lab's replicas, these may
//! keep an answer back for minutes, and a client that hangs up ends its job.
//!
//! | path below `/{replica}` | meaning |
//! |---|---|
//! | `/ready` | the replica has started |
//! | `/run` | begins a job, and redirects to its effect, which redirects to its end |
//! | `/begin` | begins a job, and answers with its URL |
//! | `/jobs/{number}/effect`, `/jobs/{number}/end` | the job's further steps |
//!
//! A job that pays by a row of the `table` calls no `/effect`. Faults that strike just before a payment get it at
//! `/begin`, and those just after one at `/end`.

use std::convert::Infallible;
use std::io;
use std::net::Ipv4Addr;
use std::sync::Arc;

use axum::Router;
use axum::body::Bytes;
use axum::extract::{Query, State};
use axum::http::{HeaderMap, Method, StatusCode, Uri, header};
use axum::middleware::map_response;
use axum::response::{IntoResponse, Redirect, Response};
use domain::application::{AppProblem, Profile, Trial};
use domain::event::{EffectAnswer, Kind};
use engine::clock::now_us;
use engine::run::log::Recorder;
use engine::text::shortened;
use parking_lot::Mutex;
use scheduler_rules::ticks::SlotError;
use tokio::net::TcpListener;
use tokio::time::sleep;
use tokio_util::task::AbortOnDropHandle;

use super::bank_state::{BankState, CallError, CallParameters, HoldPoint};
use super::{millis, now_ms};

/// The last segment of a path whose answer redirects to the job's next step.
const REDIRECT_SEGMENT: &str = "onward";
/// The longest `slot`, `key` or idempotency key, in bytes.
const MAX_PARAMETER_BYTES: usize = 1000;

pub(super) struct AppBank {
    port: u16,
    profile: Profile,
    trial: Trial,
    pub(super) state: Mutex<BankState>,
    pub(super) table_read_lock: tokio::sync::Mutex<()>,
}

impl AppBank {
    /// Serves the routes until the returned task is dropped.
    pub(super) async fn start(
        recorder: Recorder,
        profile: Profile,
        trial: Trial,
    ) -> io::Result<(Arc<AppBank>, AbortOnDropHandle<io::Result<()>>)> {
        let listener = TcpListener::bind((Ipv4Addr::LOCALHOST, 0)).await?;
        let state = Mutex::new(BankState::new(recorder, profile));
        let table_read_lock = tokio::sync::Mutex::default();
        let bank = Arc::new(AppBank { port: listener.local_addr()?.port(), profile, trial, state, table_read_lock });
        let router = Router::new().fallback(handle).layer(map_response(close_connection)).with_state(bank.clone());
        let served_bank = bank.clone();
        let serve = async move {
            tokio::select! {
                ended = axum::serve(listener, router).into_future() => ended,
                never = served_bank.end_silent_jobs() => match never {},
            }
        };
        Ok((bank, AbortOnDropHandle::new(tokio::spawn(serve))))
    }

    async fn end_silent_jobs(&self) -> Infallible {
        loop {
            sleep(millis(self.profile.work_ms())).await;
            self.state.lock().end_silent_jobs(now_ms());
        }
    }

    /// The value of `AEGIS_JOB_URL`.
    pub(super) fn url(&self, replica: &str) -> String {
        format!("http://127.0.0.1:{}/{replica}", self.port)
    }

    async fn route(&self, method: &Method, uri: &Uri, headers: &HeaderMap) -> Result<Response, CallError> {
        if method != Method::GET && method != Method::POST {
            return Err(CallError::Request("the method must be GET or POST".to_owned()));
        }
        let call = read_parameters(uri, headers)?;
        let segments: Vec<&str> = uri.path().split('/').filter(|segment| !segment.is_empty()).collect();
        let job_url = |replica: &str, job: usize| format!("{}/jobs/{job}", self.url(replica));
        let unknown_path =
            || CallError::Request("the path must be $AEGIS_JOB_URL with /run, /begin or /ready".to_owned());
        let parse_job = |text: &str| text.parse::<usize>().map_err(|_| unknown_path());
        Ok(match segments[..] {
            [replica, "ready"] => self.state.lock().mark_ready(replica).map(|_| "ready\n")?.into_response(),
            [replica, "begin"] => {
                let job = self.begin(replica, call).await?;
                self.hold_row_job(job, HoldPoint::BeforePayment).await?;
                self.state.lock().expect_next_call(job, now_ms());
                job_url(replica, job).into_response()
            }
            [replica, "run"] => {
                let job = self.begin(replica, call).await?;
                self.state.lock().expect_redirect(job);
                Redirect::to(&format!("{}/effect/{REDIRECT_SEGMENT}", job_url(replica, job))).into_response()
            }
            [_, "jobs", job, "effect"] => {
                let text = self.effect(parse_job(job)?, call).await?;
                self.state.lock().expect_next_call(parse_job(job)?, now_ms());
                text.into_response()
            }
            [replica, "jobs", job, "effect", REDIRECT_SEGMENT] => {
                self.state.lock().follow_redirect(parse_job(job)?);
                self.effect(parse_job(job)?, call).await?;
                self.state.lock().expect_redirect(parse_job(job)?);
                Redirect::to(&format!("{}/end", job_url(replica, parse_job(job)?))).into_response()
            }
            [_, "jobs", job, "end"] => {
                self.hold_row_job(parse_job(job)?, HoldPoint::AfterPayment).await?;
                self.state.lock().end(parse_job(job)?).map(|()| "done\n")?.into_response()
            }
            _ => return Err(unknown_path()),
        })
    }

    async fn begin(&self, replica: &str, call: CallParameters) -> Result<usize, CallError> {
        let job = self.state.lock().begin(replica, call, now_ms())?;
        let work_ms = self.profile.work_ms_under(self.trial) - self.state.lock().worked_ms(job);
        let guard = HangUpGuard { bank: self, job };
        let (held, ()) = tokio::join!(self.hold_if_at_breakpoint(job, HoldPoint::BeforeWork), sleep(millis(work_ms)));
        guard.disarm();
        held.map(|()| job)
    }

    /// A refused repeat is answered with success too, as by real payment services. Otherwise the job would be retried.
    async fn effect(&self, job: usize, call: CallParameters) -> Result<&'static str, CallError> {
        let sent_us = now_us();
        self.state.lock().resume(job);
        self.state.lock().move_to_item(job, call.item.as_deref(), now_ms())?;
        self.hold_if_at_breakpoint(job, HoldPoint::BeforePayment).await?;
        let answer = self.state.lock().effect(job, call)?;
        let text = if answer == EffectAnswer::Accepted { "paid\n" } else { "paid before\n" };
        self.hold_if_at_breakpoint(job, HoldPoint::AfterPayment).await?;
        self.state.lock().log_job_event(job, |attempt| Kind::EffectAnswered {
            attempt,
            answer,
            took_us: now_us() - sent_us,
        });
        Ok(text)
    }

    async fn hold_row_job(&self, job: usize, point: HoldPoint) -> Result<(), CallError> {
        let writes_row = self.state.lock().writes_row(job);
        if writes_row { self.hold_if_at_breakpoint(job, point).await } else { Ok(()) }
    }

    async fn hold_if_at_breakpoint(&self, job: usize, point: HoldPoint) -> Result<(), CallError> {
        let Some(released) = self.state.lock().hold_at_breakpoint(job, point) else { return Ok(()) };
        let guard = HangUpGuard { bank: self, job };
        // The job is released by dropping the sender.
        let must_fail = released.await.is_ok();
        guard.disarm();
        self.state.lock().log_job_event(job, |attempt| Kind::GatePassed { attempt, gate: point.gate() });
        if must_fail {
            self.state.lock().fail(job, point);
            return Err(CallError::Failed);
        }
        Ok(())
    }
}

/// Lives while a job waits for its answer. If the client hangs up, hyper drops the handler, and this ends the job.
struct HangUpGuard<'a> {
    bank: &'a AppBank,
    job: usize,
}

impl HangUpGuard<'_> {
    fn disarm(self) {
        std::mem::forget(self);
    }
}

impl Drop for HangUpGuard<'_> {
    fn drop(&mut self) {
        let mut state = self.bank.state.lock();
        // In a rolling restart, hanging up is how an application reacts to SIGTERM.
        if state.hang_up(self.job) && self.bank.trial != Trial::RollingRestart {
            let text = "A job hung up while it waited for the bank, as after a timeout or a cancellation. Some faults \
                        hold a job for long, so that is as it should be if your real job has a time limit. If it has \
                        none, remove the HTTP client's timeout.";
            state.log_app_problem(AppProblem::HungUp, text.to_owned());
        }
    }
}

fn read_parameters(uri: &Uri, headers: &HeaderMap) -> Result<CallParameters, CallError> {
    let Query(mut call) =
        Query::<CallParameters>::try_from_uri(uri).map_err(|error| CallError::Request(error.body_text()))?;
    let header = headers.get("idempotency-key").map(|key| String::from_utf8_lossy(key.as_bytes()).into_owned());
    call.idempotency_key = header.or(call.idempotency_key);
    let values = [&call.slot, &call.key, &call.idempotency_key];
    if values.into_iter().flatten().any(|value| value.is_empty() || value.len() > MAX_PARAMETER_BYTES) {
        let text = format!("`slot`, `key` and the idempotency key must have 1 to {MAX_PARAMETER_BYTES} bytes");
        return Err(CallError::Request(text));
    }
    Ok(call)
}

/// The `HttpClient` of Java 17 keeps a request's timeout running after a redirect. When it expires, the client closes
/// that request's last connection, and would fail a later job that had taken it from the pool.
async fn close_connection(response: Response) -> impl IntoResponse {
    ([(header::CONNECTION, "close")], response)
}

/// The body is read and ignored, because hyper notices a hang-up only after the body.
async fn handle(State(bank): State<Arc<AppBank>>, method: Method, uri: Uri, headers: HeaderMap, _: Bytes) -> Response {
    let call_error = match bank.route(&method, &uri, &headers).await {
        Ok(response) => return response,
        Err(call_error) => call_error,
    };
    let status = match call_error {
        CallError::Over => StatusCode::GONE,
        CallError::Failed => StatusCode::INTERNAL_SERVER_ERROR,
        CallError::TooMany(_) | CallError::TooManyItems => StatusCode::TOO_MANY_REQUESTS,
        CallError::Slot { .. } | CallError::Request(_) => StatusCode::BAD_REQUEST,
    };
    if let Some(app_problem) = call_error.app_problem() {
        let request = shortened(&format!("{method} {}", uri.path()), 100);
        let blame = match call_error {
            CallError::Slot { error: SlotError::InFuture(_), .. } | CallError::TooMany(_) | CallError::TooManyItems => {
                ""
            }
            _ => "The application calls the job wrongly. ",
        };
        bank.state.lock().log_app_problem(app_problem, format!("{blame}The bank refused {request}: {call_error}."));
    }
    (status, format!("{call_error}\n")).into_response()
}

#[cfg(test)]
mod tests {
    use std::num::NonZeroU16;

    use domain::application::{Store, StoreSet};
    use tokio::io::{AsyncReadExt, AsyncWriteExt};
    use tokio::net::TcpStream;
    use tokio::time::timeout;

    use super::*;

    #[tokio::test]
    async fn no_answer_leaves_its_connection_open() {
        let profile = Profile::new(StoreSet::of(Store::None), NonZeroU16::MIN, 3);
        let (bank, _server) = AppBank::start(Recorder::default(), profile, Trial::Healthy).await.unwrap();
        bank.state.lock().register_replica("A", 1);
        for (path, status) in [("run", 303), ("jobs/0/effect/onward", 303), ("jobs/0/end", 200), ("wrong", 400)] {
            let mut stream = TcpStream::connect((Ipv4Addr::LOCALHOST, bank.port)).await.unwrap();
            stream.write_all(format!("GET /A/{path} HTTP/1.1\r\nHost: bank\r\n\r\n").as_bytes()).await.unwrap();
            let mut answer = String::new();
            let read = timeout(millis(10_000), stream.read_to_string(&mut answer)).await;
            read.expect("the bank closes the connection").unwrap();
            assert!(answer.starts_with(&format!("HTTP/1.1 {status}")), "{answer}");
            assert!(answer.contains("connection: close"), "{answer}");
        }
    }
}
