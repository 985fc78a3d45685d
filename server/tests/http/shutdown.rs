//! Tests that the lab leaves no processes behind, however it ends.

use std::io::{BufRead, BufReader, Write};
use std::net::TcpListener;
use std::process::Stdio;

use nix::errno::Errno;
use nix::sys::signal::{Signal, kill};
use nix::unistd::Pid;

use crate::common::learner::Learner;
use crate::common::served::{Served, serve};
use crate::common::{processes_of, until};

/// Open a live session, pause one of its replicas, and keep its event stream open.
fn start_session(lab: &Served) -> BufReader<std::net::TcpStream> {
    let learner = Learner::new(lab);
    let run = learner.live_run();
    assert_eq!(learner.post(&format!("/api/runs/{run}/actions"), &serde_json::json!({ "pause": "A" })).status, 202);
    let mut stream = lab.connect();
    write!(stream, "GET /api/runs/{run}/events HTTP/1.1\r\nHost: localhost\r\nCookie: {}\r\n\r\n", learner.cookie)
        .unwrap();
    let mut stream = BufReader::new(stream);
    let mut line = String::new();
    stream.read_line(&mut line).unwrap();
    assert!(line.contains("200"), "{line}");
    stream
}

#[tokio::test]
async fn sigterm_ends_the_lab_despite_an_open_stream_and_a_paused_replica() {
    let mut lab = Served::start();
    let stream = start_session(&lab);
    assert!(processes_of(lab.data.path()).len() > 5, "there are no processes to end");
    lab.signal(Signal::SIGTERM);
    let ended = lab.process.wait().unwrap();
    assert!(ended.success(), "{ended}");
    assert!(stream.lines().all(|line| line.is_ok()), "the stream was cut off instead of ended");
    until("no process is left", || processes_of(lab.data.path()).is_empty()).await;
}

#[test]
fn a_grading_that_is_under_way_leaves_no_folder_after_the_next_start() {
    let mut lab = Served::start();
    let labs = lab.data.path().join("labs");
    let folders = || std::fs::read_dir(&labs).unwrap().flatten().filter(|entry| entry.path().is_dir()).count();
    let answer = course::homework::your_lock::EXERCISE.model;
    assert_eq!(Learner::new(&lab).ask("POST", "/api/homework/your-lock/grading", "text/plain", answer).status, 202);
    lab.signal(Signal::SIGTERM);
    assert!(lab.process.wait().unwrap().success());

    // A store that was still being copied or closed can leave folders like these, which have no lock.
    std::fs::create_dir_all(labs.join("0123abcd/7")).unwrap();
    std::fs::create_dir_all(labs.join("0123abcd/6.used")).unwrap();
    std::fs::create_dir_all(labs.join("4567abcd")).unwrap();
    lab.start_again();
    assert_eq!(folders(), 1);
}

#[tokio::test]
async fn sigkill_leaves_no_processes() {
    let mut lab = Served::start();
    let _stream = start_session(&lab);
    lab.signal(Signal::SIGKILL);
    lab.process.wait().unwrap();
    until("no process is left", || processes_of(lab.data.path()).is_empty()).await;
}

/// If the warden hangs, the server kills the processes itself.
#[tokio::test]
#[ignore = "scripts/test --all"]
async fn sigterm_ends_the_lab_in_time_although_the_warden_hangs() {
    let mut lab = Served::start();
    let _stream = start_session(&lab);
    let warden = child_of(lab.process.id(), "warden");
    kill(warden, Signal::SIGSTOP).unwrap();
    lab.signal(Signal::SIGTERM);
    until("the server ended", || lab.process.try_wait().unwrap().is_some()).await;
    until("no process is left", || processes_of(lab.data.path()).is_empty()).await;
    assert_eq!(kill(warden, None), Err(Errno::ESRCH), "the warden still runs");
}

/// Finds the child process of `parent` that runs the subcommand `word`.
fn child_of(parent: u32, word: &str) -> Pid {
    let pids = std::fs::read_dir("/proc").unwrap().filter_map(|entry| entry.ok()?.file_name().to_str()?.parse().ok());
    let found = pids.into_iter().find(|pid: &i32| {
        let text = |file: &str| std::fs::read_to_string(format!("/proc/{pid}/{file}")).unwrap_or_default();
        let of = text("stat").rsplit_once(") ").and_then(|(_, rest)| rest.split(' ').nth(1)?.parse().ok());
        of == Some(parent) && text("cmdline").ends_with(&format!("\0{word}\0"))
    });
    Pid::from_raw(found.expect("the process should have this child"))
}

#[test]
fn busy_port_is_reported_before_anything_starts() {
    let data = tempfile::tempdir().unwrap();
    let taken = TcpListener::bind("127.0.0.1:0").unwrap();
    let port = taken.local_addr().unwrap().port();
    let output = serve(data.path(), port).stderr(Stdio::piped()).output().unwrap();
    assert!(!output.status.success());
    let error = String::from_utf8_lossy(&output.stderr);
    assert!(error.contains("in use") && error.contains("--port"), "{error}");
    assert!(std::fs::read_dir(data.path()).unwrap().next().is_none(), "something was started");
}
