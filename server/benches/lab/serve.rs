//! Starts `aegis serve` on a free port. Dropping [`BenchServer`] kills the server, and its warden then ends all
//! stores and replicas.

use std::os::unix::fs::PermissionsExt;
use std::path::Path;
use std::process::Stdio;
use std::time::Duration;

use http_body_util::{BodyExt, Full};
use hyper::body::Bytes;
use hyper::header::{ACCEPT_ENCODING, CONTENT_TYPE, COOKIE};
use hyper::http::request::Builder;
use hyper::{Request, StatusCode};
use hyper_util::client::legacy::Client;
use hyper_util::rt::TokioExecutor;
use nix::sys::signal::{Signal, kill};
use nix::unistd::Pid;
use tokio::io::{AsyncBufReadExt, BufReader, Lines};
use tokio::process::{Child, ChildStdout, Command};
use tokio::time::timeout;

use crate::{Failure, program};

/// The timeout for the server's start-up, for each request, and for shutdown.
const LIMIT: Duration = Duration::from_secs(20);

pub struct BenchServer {
    /// `http://localhost:<port>`.
    pub url: String,
    pub pid: u32,
    process: Child,
    /// The server's standard output. The pipe stays open so that the server's writes do not fail.
    _lines: Lines<BufReader<ChildStdout>>,
}

/// Creates a temporary data folder that the stores' OS user can read.
pub fn data_dir() -> std::io::Result<tempfile::TempDir> {
    let folder = tempfile::Builder::new().prefix("bench-").tempdir()?;
    std::fs::set_permissions(folder.path(), std::fs::Permissions::from_mode(0o755))?;
    Ok(folder)
}

impl BenchServer {
    /// Starts the server, and waits until it prints its address.
    pub async fn start(data: &Path) -> Result<BenchServer, Failure> {
        let mut process = Command::new(program("AEGIS_BENCH_PROGRAM"))
            .args(["serve", "--port", "0", "--data-dir"])
            .arg(data)
            .stdin(Stdio::null())
            .stdout(Stdio::piped())
            .kill_on_drop(true)
            .spawn()?;
        let pid = process.id().ok_or("the server exited before it started listening")?;
        let mut lines = BufReader::new(process.stdout.take().ok_or("the lab has no standard output")?).lines();
        let url = timeout(LIMIT, async {
            while let Some(line) = lines.next_line().await? {
                if let Some(url) = line.split_whitespace().find(|word| word.starts_with("http://")) {
                    return Ok::<_, Failure>(url.to_owned());
                }
            }
            Err("the server exited before it started listening".into())
        });
        let url = url.await??;
        Ok(BenchServer { url, pid, process, _lines: lines })
    }

    /// Fetches `path` and returns the whole response body, compressed as for a browser.
    pub async fn get(&self, path: &str) -> Result<Bytes, Failure> {
        self.fetch(Request::get(format!("{}{path}", self.url)).header(ACCEPT_ENCODING, "gzip, br"), Bytes::new()).await
    }

    /// Fetches `path` with the cookie of the learner who has this number.
    pub async fn get_as(&self, learner: u16, path: &str) -> Result<Bytes, Failure> {
        self.fetch(self.request_of(learner, path), Bytes::new()).await
    }

    pub async fn post_as(&self, learner: u16, path: &str, json: impl Into<Bytes>) -> Result<Bytes, Failure> {
        self.fetch(self.request_of(learner, path).method("POST").header(CONTENT_TYPE, "application/json"), json.into())
            .await
    }

    fn request_of(&self, learner: u16, path: &str) -> Builder {
        Request::get(format!("{}{path}", self.url)).header(COOKIE, format!("aegis_learner={learner:04x}{:028}", 0))
    }

    async fn fetch(&self, request: Builder, body: Bytes) -> Result<Bytes, Failure> {
        let client = Client::builder(TokioExecutor::new()).build_http::<Full<Bytes>>();
        let request = request.body(Full::new(body))?;
        let path = request.uri().path().to_owned();
        let response = timeout(LIMIT, client.request(request)).await??;
        if !response.status().is_success() && response.status() != StatusCode::SEE_OTHER {
            return Err(format!("{path}: {}", response.status()).into());
        }
        Ok(timeout(LIMIT, response.into_body().collect()).await??.to_bytes())
    }

    /// Stops the server with SIGTERM.
    pub async fn end(mut self) -> Result<(), Failure> {
        kill(Pid::from_raw(i32::try_from(self.pid)?), Signal::SIGTERM)?;
        timeout(LIMIT, self.process.wait()).await??;
        Ok(())
    }
}
