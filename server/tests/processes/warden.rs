//! Tests of the warden. No store or replica may outlive the lab, even if paused, whether the
//! server or the warden dies first.

use std::collections::BTreeMap;
use std::fs::File;
use std::io::{BufRead, BufReader};
use std::os::unix::process::CommandExt;
use std::path::Path;
use std::process::{Child, Command, Stdio};
use std::time::Duration;

use common::{aegis, data_dir, lab, processes_of, until};
use domain::ids::Endpoint;
use engine::warden::limits::ResourceLimits;
use engine::warden::platform::Platform;
use engine::warden::{Exit, Io, Spawn, Spawned, Warden, WardenError};
use nix::sys::signal::{Signal, kill};
use nix::unistd::Pid;
use server::control::Control;
use tokio::io::{AsyncReadExt, AsyncWriteExt};

use crate::common;

/// Time limit for processes to end. Long enough for a busy machine.
const LIMIT: Duration = Duration::from_secs(30);

fn shell(folder: &Path, script: &str) -> Spawn {
    Spawn {
        program: "/bin/sh".into(),
        args: vec!["-c".to_owned(), script.to_owned()],
        env: vec![("PATH".to_owned(), "/usr/bin:/bin".to_owned())],
        folder: folder.to_owned(),
        user: None,
        limits: ResourceLimits::default(),
        io: Io::Pipes,
        errors: File::create(folder.join("errors")).unwrap(),
    }
}

async fn read_output(spawned: &mut Spawned) -> String {
    let mut text = [0; 64];
    let out = &mut spawned.pipes.as_mut().unwrap().1;
    let length = tokio::time::timeout(LIMIT, out.read(&mut text)).await.unwrap().unwrap();
    String::from_utf8_lossy(&text[..length]).trim().to_owned()
}

fn state(pid: u32) -> Option<char> {
    let text = std::fs::read_to_string(format!("/proc/{pid}/stat")).ok()?;
    text.rsplit_once(") ")?.1.chars().next()
}

/// Without a subreaper, it is up to `init` to reap a killed descendant.
fn is_gone(descendant: u32) -> bool {
    state(descendant).is_none_or(|state| state == 'Z' && Platform::current() == Platform::Portable)
}

#[tokio::test]
async fn a_process_has_pipes_and_reports_its_exit() {
    let folder = data_dir();
    let warden = Warden::start(&aegis(), &folder.path().join("processes")).await.unwrap();
    let mut spawned = warden.spawn(shell(folder.path(), "read line; echo \"got $line\"; exit 7")).await.unwrap();
    spawned.pipes.as_mut().unwrap().0.write_all(b"this\n").await.unwrap();
    assert_eq!(read_output(&mut spawned).await, "got this");
    assert_eq!(spawned.process.exited().await, Exit::Status(7));
    // After the process has exited, `signal` must fail, but `kill` must still succeed.
    assert!(matches!(spawned.process.signal(Signal::SIGTERM).await, Err(WardenError::Refused(_))));
    spawned.process.kill().await.unwrap();
    let missing = Spawn { program: "/no/such/program".into(), ..shell(folder.path(), "") };
    let error = warden.spawn(missing).await.unwrap_err().to_string();
    assert!(error.starts_with("/no/such/program: No such file"), "{error}");
    warden.close().await.unwrap();
}

#[tokio::test]
async fn stop_returns_when_all_descendants_are_stopped() {
    let folder = data_dir();
    let warden = Warden::start(&aegis(), &folder.path().join("processes")).await.unwrap();
    let busy = "while :; do :; done";
    let mut spawned =
        warden.spawn(shell(folder.path(), &format!("setsid sh -c '{busy}' & echo $!; {busy}"))).await.unwrap();
    let child: u32 = read_output(&mut spawned).await.parse().unwrap();
    for _ in 0..20 {
        spawned.process.stop().await.unwrap();
        assert_eq!((state(spawned.process.pid()), state(child)), (Some('T'), Some('T')));
        spawned.process.cont().await.unwrap();
        until("both processes run again", || state(spawned.process.pid()) != Some('T') && state(child) != Some('T'))
            .await;
    }
    // `kill` must end the process and its child, although both are stopped and the child is in its own Unix session.
    spawned.process.stop().await.unwrap();
    spawned.process.kill().await.unwrap();
    assert!(state(spawned.process.pid()).is_none() && is_gone(child));
    assert_eq!(spawned.process.exit(), Some(Exit::Signal(Signal::SIGKILL as i32)));
    warden.close().await.unwrap();
}

#[tokio::test]
async fn orphans_of_a_process_are_killed() {
    let folder = data_dir();
    let warden = Warden::start(&aegis(), &folder.path().join("processes")).await.unwrap();
    // The first orphan leaves its process group, and the second drops its environment.
    for launcher in ["setsid", "env -i"] {
        let script = format!("{launcher} sh -c 'echo $$; while :; do sleep 1000; done' & read line; exit 0");
        let mut spawned = warden.spawn(shell(folder.path(), &script)).await.unwrap();
        let orphan: u32 = read_output(&mut spawned).await.parse().unwrap();
        spawned.pipes.as_mut().unwrap().0.write_all(b"\n").await.unwrap();
        assert_eq!(spawned.process.exited().await, Exit::Status(0));
        assert!(is_gone(orphan), "{launcher}");
    }
    warden.close().await.unwrap();
}

#[tokio::test]
async fn a_process_is_killed_if_the_caller_gave_up() {
    let folder = data_dir();
    let warden = Warden::start(&aegis(), &folder.path().join("processes")).await.unwrap();
    let spawn = warden.spawn(Spawn { io: Io::Nothing, ..shell(folder.path(), "exec sleep 1000") });
    // Poll once to send the spawn request, then cancel it by dropping the future before it reads the reply.
    {
        let mut spawn = std::pin::pin!(spawn);
        let waker = std::task::Waker::noop();
        assert!(spawn.as_mut().poll(&mut std::task::Context::from_waker(waker)).is_pending());
    }
    // The warden handles requests in order, so once this spawn returns, the cancelled one has been executed too.
    let marker = warden.spawn(shell(folder.path(), "exit 0")).await.unwrap();
    marker.process.exited().await;
    until("the process is gone", || processes_of(folder.path()).is_empty()).await;
    warden.close().await.unwrap();
}

#[tokio::test]
async fn starting_another_program_as_warden_is_an_error() {
    let folder = data_dir();
    let error = Warden::start(Path::new("/bin/true"), &folder.path().join("processes")).await.unwrap_err().to_string();
    assert_eq!(error, "the process supervisor (/bin/true) could not be started: it did not report that it is ready");
}

/// [`server_to_kill`] prints this prefix once all its processes are running.
const READY: &str = "ready, warden ";
const BROKEN: &str = "broken";

/// Prints a line to standard error, where the parent test process reads it.
fn print_line(text: &str) {
    use std::io::Write;
    writeln!(std::io::stderr().lock(), "\n{text}").unwrap();
}

/// Not a real test. The tests below run this function in a child process, as a server that they can kill.
#[tokio::test]
#[ignore = "started by other tests"]
async fn server_to_kill() {
    let Ok(data) = std::env::var("TEST_DATA_DIR") else { return };
    let lab = lab(Path::new(&data)).await;
    let arena = lab.arena(&BTreeMap::new()).await.unwrap();
    Control::of(&lab).await.unwrap().set_progress("learner", "step", &serde_json::json!(3)).await.unwrap();
    let busy = [
        "select pg_sleep(1000)",
        "do $$ begin loop end loop; end $$",
        "select count(*) from generate_series(1, 100000000000)",
    ];
    for sql in busy {
        let mut connection = arena.connect_postgres().await.unwrap();
        tokio::spawn(async move { sqlx::query(sql).execute(&mut connection).await });
    }
    let mut looking = arena.connect_postgres().await.unwrap();
    let count = "select count(*) from pg_stat_activity where state = 'active' and pid <> pg_backend_pid()";
    while sqlx::query_scalar::<_, i64>(count).fetch_one(&mut looking).await.unwrap() < 3 {
        tokio::time::sleep(Duration::from_millis(5)).await;
    }
    let replica = arena.spawn_replica("A", 1).await.unwrap();
    replica.process.stop().await.unwrap();
    for node in [1, 2] {
        arena.store(Endpoint::Redis(node)).unwrap().stop().await.unwrap();
    }
    print_line(&format!("{READY}{}", lab.warden().pid()));
    lab.warden_died().await;
    print_line(BROKEN);
    std::future::pending::<()>().await;
}

struct Server {
    child: Child,
    errors: BufReader<std::process::ChildStderr>,
}

impl Server {
    /// Starts [`server_to_kill`] and waits until it is ready. Also returns the pid of its warden.
    fn start(data: &Path) -> (Server, u32) {
        let mut child = Command::new(std::env::current_exe().unwrap())
            .args(["--exact", "processes::warden::server_to_kill", "--ignored", "--nocapture"])
            .env("TEST_DATA_DIR", data)
            .stdout(Stdio::null())
            .stderr(Stdio::piped())
            .process_group(0)
            .spawn()
            .unwrap();
        let errors = BufReader::new(child.stderr.take().unwrap());
        let mut server = Server { child, errors };
        let line = server.read_until(READY);
        let pid = line.strip_prefix(READY).unwrap().parse().unwrap();
        (server, pid)
    }

    /// Reads lines until one starts with `begin`.
    fn read_until(&mut self, begin: &str) -> String {
        let mut seen = String::new();
        loop {
            let mut line = String::new();
            assert!(self.errors.read_line(&mut line).unwrap() > 0, "the server ended:\n{seen}");
            if line.starts_with(begin) {
                return line.trim().to_owned();
            }
            seen.push_str(&line);
        }
    }
}

impl Drop for Server {
    fn drop(&mut self) {
        let _ = self.child.kill();
        let _ = self.child.wait();
    }
}

fn sigkill(pid: u32) {
    kill(Pid::from_raw(pid as i32), Signal::SIGKILL).unwrap();
}

#[tokio::test]
async fn a_killed_server_leaves_no_processes() {
    let data = data_dir();
    let (mut server, warden) = Server::start(data.path());
    assert!(processes_of(data.path()).len() > 10, "{:#?}", processes_of(data.path()));
    server.child.kill().unwrap();
    server.child.wait().unwrap();
    // If an earlier test has opened a lab in this process, this process adopts the warden, which then stays a zombie.
    let has_exited = || matches!(state(warden), None | Some('Z'));
    until("nothing of the lab is left", || processes_of(data.path()).is_empty() && has_exited()).await;
}

#[tokio::test]
async fn a_killed_warden_leaves_no_processes_and_the_server_notices() {
    let data = data_dir();
    let (mut server, warden) = Server::start(data.path());
    sigkill(warden);
    until("nothing of the lab is left", || {
        let mut left = processes_of(data.path());
        left.retain(|(pid, _)| *pid != server.child.id());
        left.is_empty() && state(warden).is_none()
    })
    .await;
    assert_eq!(server.read_until(BROKEN), BROKEN);
}

#[tokio::test]
async fn the_next_lab_kills_what_the_warden_could_not() {
    let data = data_dir();
    let (mut server, warden) = Server::start(data.path());
    // Prevent all clean-up: pause the warden, kill the server, and then kill the warden.
    kill(Pid::from_raw(warden as i32), Signal::SIGSTOP).unwrap();
    server.child.kill().unwrap();
    server.child.wait().unwrap();
    sigkill(warden);
    until("the warden is gone", || state(warden).is_none_or(|state| state == 'Z')).await;
    let left = processes_of(data.path());
    assert!(left.len() > 10, "the test has nothing to clean: {left:#?}");
    let lab = lab(data.path()).await;
    assert_eq!(std::fs::read_dir(data.path().join("labs")).unwrap().count(), 2, "its own folder and the lock");
    // The database that stores learners' progress must recover without losing data.
    let progress = Control::of(&lab).await.unwrap().progress("learner").await.unwrap();
    assert_eq!(progress, [("step".to_owned(), serde_json::json!(3))]);
    lab.close().await;
    until("nothing of the lab is left", || processes_of(data.path()).is_empty()).await;
}
