//! Starts `aegis serve` on a free port. Dropping [`BenchServer`] kills the server, and its warden then ends all
//! stores and replicas.

use std::os::unix::fs::PermissionsExt;
use std::path::Path;
use std::process::Stdio;
use std::time::Duration;

use http_body_util::{BodyExt, Empty};
use hyper::body::Bytes;
use hyper::header::ACCEPT_ENCODING;
use hyper::{Request, StatusCode};
use hyper_util::client::legacy::Client;
use hyper_util::rt::TokioExecutor;
use nix::sys::signal::{Signal, kill};
use nix::unistd::Pid;
use serde::de::DeserializeOwned;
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
        self.fetch(path, "gzip, br").await
    }

    pub async fn json<T: DeserializeOwned>(&self, path: &str) -> Result<T, Failure> {
        Ok(serde_json::from_slice(&self.fetch(path, "identity").await?)?)
    }

    async fn fetch(&self, path: &str, encodings: &str) -> Result<Bytes, Failure> {
        let client = Client::builder(TokioExecutor::new()).build_http::<Empty<Bytes>>();
        let request = Request::get(format!("{}{path}", self.url)).header(ACCEPT_ENCODING, encodings);
        let response = timeout(LIMIT, client.request(request.body(Empty::new())?)).await??;
        if response.status() != StatusCode::OK {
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
