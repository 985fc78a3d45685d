//! Runs the adapter for a user-supplied lock as a child process, and exchanges JSON lines with it. Adapters are written
//! by users and may have bugs, so invalid or missing output must never crash the caller.

pub mod check;
mod lines;

use std::process::Stdio;
use std::time::Duration;

use domain::strategy::own::protocol::{AdapterReply, CANCEL, Loss};
use nix::errno::Errno;
use nix::sys::signal::{Signal, kill};
use nix::unistd::Pid;
use serde_json::{Map, Value};
use tokio::io::AsyncWriteExt;
use tokio::process::{Child, ChildStderr, ChildStdin, ChildStdout, Command};
use tokio::time::{sleep, timeout};

use self::lines::Lines;
use crate::protocol::adapter::AdapterProgram;
use crate::text::shortened;
use crate::warden::processes;

/// The maximum number of bytes that an adapter may write between two requests.
const MAX_OUTPUT_BYTES: usize = 1 << 20;
/// The maximum number of non-protocol output lines that are logged per request.
const MAX_LOGGED_LINES: usize = 30;
/// The maximum size of an answer, in bytes. It is limited because answers are written to the event log.
const MAX_ANSWER_BYTES: usize = 16 << 10;
/// How many [`POLL_INTERVAL`]s to wait for the rest of an unfinished output line before reporting an error. Counting
/// polls instead of elapsed time avoids a false error after the replica was paused.
const MAX_UNFINISHED_LINE_POLLS: u32 = 20;
const POLL_INTERVAL: Duration = Duration::from_millis(100);
/// How long an adapter may take to exit.
const EXIT_TIMEOUT: Duration = Duration::from_secs(3);

/// How an adapter broke the protocol. Each message is printed after the words "The adapter".
#[derive(Debug, thiserror::Error)]
pub enum AdapterFailure {
    #[error("cannot be started: {0}: {1}{remedy}", remedy = start_remedy(.1))]
    Start(String, std::io::Error),
    #[error("exited by itself ({0})")]
    Exited(std::process::ExitStatus),
    #[error("closed its standard output")]
    Closed,
    #[error("floods its output: it wrote more than 1 MB for one request, or an answer of more than 16 kB")]
    Flood,
    #[error("wrote half a line, without a newline: {0}")]
    HalfLine(String),
    #[error("answered out of turn, when no request was pending: {0}")]
    OutOfTurn(String),
    #[error("gave an invalid answer to {op}, or answered out of turn: {line} (expected {expected})")]
    WrongAnswer { op: &'static str, line: String, expected: String },
}

fn start_remedy(error: &std::io::Error) -> &'static str {
    match error.raw_os_error().map(Errno::from_raw) {
        Some(Errno::ENOENT) => {
            ". Name a program on the PATH, as in `python3 adapter.py`. No shell runs the command, so `cd` and `&&` do not \
             work. If you name a script, its first line must be `#!` and an existing interpreter, with a Unix line end"
        }
        Some(Errno::EACCES) => {
            ". Make it executable with `chmod +x`, or name its interpreter, as in `python3 adapter.py`"
        }
        Some(Errno::ENOEXEC) => {
            ". The file's first bytes must be `#!`, with no byte order mark. Or name its interpreter, as in `python3 adapter.py`"
        }
        _ => "",
    }
}

pub enum AdapterMessage {
    Answer {
        line: String,
        answer: AdapterReply,
    },
    /// The adapter reports that its lock library has lost a lock, and may say which.
    Lost(Option<String>),
    /// A line that is not part of the protocol.
    Output(String),
}

pub struct Adapter {
    child: Child,
    stdin: ChildStdin,
    stdout: Lines<ChildStdout>,
    stderr: Lines<ChildStderr>,
    /// The request that has no answer yet.
    pending_request: Option<&'static str>,
    /// The number of non-protocol output lines since the latest request.
    output_lines: usize,
}

impl Adapter {
    pub fn start(program: &AdapterProgram) -> Result<Adapter, AdapterFailure> {
        let start_error = |error| AdapterFailure::Start(program.command.clone(), error);
        // Become the parent of any orphaned descendants of the adapter, so that pausing or killing this process tree
        // reaches them too.
        processes::become_subreaper().map_err(start_error)?;
        let mut command = Command::new(&program.command);
        command.args(&program.args).current_dir(&program.folder).env_clear().envs(program.env.iter().cloned());
        let mut child =
            command.stdin(Stdio::piped()).stdout(Stdio::piped()).stderr(Stdio::piped()).spawn().map_err(start_error)?;
        let (Some(stdin), Some(stdout), Some(stderr)) = (child.stdin.take(), child.stdout.take(), child.stderr.take())
        else {
            return Err(AdapterFailure::Closed);
        };
        Ok(Adapter {
            child,
            stdin,
            stdout: Lines::new(stdout),
            stderr: Lines::new(stderr),
            pending_request: None,
            output_lines: 0,
        })
    }

    pub async fn send(&mut self, op: &'static str, line: &str) {
        (self.pending_request, self.output_lines) = (Some(op), 0);
        (self.stdout.bytes_read, self.stderr.bytes_read) = (0, 0);
        // Ignore write errors. If the adapter has exited, `receive` reports its exit status.
        _ = self.stdin.write_all(format!("{line}\n").as_bytes()).await;
    }

    /// Asks the adapter to end the open request. Only that request is answered.
    pub async fn cancel(&mut self) {
        _ = self.stdin.write_all(format!("{CANCEL}\n").as_bytes()).await;
    }

    /// Waits for the adapter's next line, without a time limit. Cancel-safe.
    pub async fn receive(&mut self) -> Result<AdapterMessage, AdapterFailure> {
        let mut polls = 0;
        loop {
            if self.stdout.bytes_read + self.stderr.bytes_read > MAX_OUTPUT_BYTES {
                return Err(AdapterFailure::Flood);
            }
            let output = match self.stdout.next_line() {
                Some(line) => match serde_json::from_str::<Map<String, Value>>(&line) {
                    Ok(object) if object.get("lost") == Some(&Value::Bool(true)) => {
                        return Ok(AdapterMessage::Lost(Loss::parse(&line).and_then(|loss| loss.lock)));
                    }
                    Ok(_) => return self.parse_answer(line),
                    Err(_) => Some(line),
                },
                None => self.stderr.next_line(),
            };
            if let Some(line) = output {
                self.output_lines += 1;
                if self.output_lines <= MAX_LOGGED_LINES {
                    return Ok(AdapterMessage::Output(shortened(&line, 300)));
                }
                continue;
            }
            let has_half_line = self.stdout.unfinished_line().starts_with(b"{");
            let is_stuck = has_half_line || self.stdout.is_closed;
            tokio::select! {
                biased;
                () = self.stderr.read(), if !self.stderr.is_closed => {}
                () = self.stdout.read(), if !self.stdout.is_closed => {}
                status = self.child.wait() => return Err(status.map_or(AdapterFailure::Closed, AdapterFailure::Exited)),
                () = sleep(POLL_INTERVAL), if is_stuck => polls += 1,
            }
            if polls == MAX_UNFINISHED_LINE_POLLS {
                let text = shortened(&String::from_utf8_lossy(self.stdout.unfinished_line()), 300);
                return Err(if has_half_line { AdapterFailure::HalfLine(text) } else { AdapterFailure::Closed });
            }
        }
    }

    fn parse_answer(&mut self, line: String) -> Result<AdapterMessage, AdapterFailure> {
        let op = self.pending_request.take().ok_or_else(|| AdapterFailure::OutOfTurn(shortened(&line, 300)))?;
        match AdapterReply::parse(op, &line) {
            _ if line.len() > MAX_ANSWER_BYTES => Err(AdapterFailure::Flood),
            Ok(answer) => Ok(AdapterMessage::Answer { line, answer }),
            Err(expected) => Err(AdapterFailure::WrongAnswer { op, line: shortened(&line, 300), expected }),
        }
    }

    /// The pid and start time of each descendant of the adapter. The start time detects a reused pid.
    pub fn descendants(&self) -> Vec<(u32, u64)> {
        let pids = self.child.id().map(processes::descendants_of).unwrap_or_default();
        pids.into_iter().filter_map(|pid| Some((pid, processes::started(pid)?))).collect()
    }

    /// Kills the adapter and its descendants, as a crash would. They get no chance to release a lock.
    pub async fn kill(&mut self) {
        let descendants = self.descendants().into_iter().map(|(pid, _)| pid);
        kill_all(self.child.id().into_iter().chain(descendants));
        _ = self.child.wait().await;
    }

    /// Closes the adapter's standard input and waits for it to exit, sending SIGTERM and then SIGKILL if needed.
    /// Returns the last signal sent.
    pub async fn close(mut self) -> Option<Signal> {
        drop(self.stdin);
        let mut last_signal = None;
        for signal in [Signal::SIGTERM, Signal::SIGKILL] {
            if timeout(EXIT_TIMEOUT, self.child.wait()).await.is_ok() {
                return last_signal;
            }
            last_signal = Some(signal);
            _ = kill(Pid::from_raw(self.child.id()?.cast_signed()), signal);
        }
        _ = self.child.wait().await;
        last_signal
    }
}

pub fn kill_all(pids: impl IntoIterator<Item = u32>) {
    for pid in pids {
        _ = kill(Pid::from_raw(pid.cast_signed()), Signal::SIGKILL);
    }
}
