//! Helpers of the integration tests: a lab in a temporary folder, and waiting for conditions.

// The browser tests include this module too, and use only a part of it.
#![allow(dead_code)]

pub mod film;
pub mod learner;
pub mod nginx;
pub mod served;
pub mod timeline;

use std::ops::Deref;
use std::os::unix::fs::PermissionsExt;
use std::path::{Path, PathBuf};
use std::process::Command;
use std::sync::Arc;
use std::time::{Duration, Instant};

use course::homework::{Exercise, Graded};
use engine::arena::Arena;
use engine::lab::{Lab, LabConfig};

/// Time limit for anything that a test waits for. Long enough for a busy machine.
pub const LIMIT: Duration = Duration::from_secs(150);

/// How often a test tries to get a result that a busy machine has left open. A wrong result is never repeated.
pub const TRIES: usize = 3;
/// The exit status of `aegis` for a result that proves nothing.
pub const INCONCLUSIVE: i32 = 3;

/// A part of an exercise's known answers. `scripts/test --full` grades the sample, and `--all` adds the rest.
#[derive(Clone, Copy)]
pub enum Part {
    Sample,
    Rest,
}

impl Part {
    /// The answers of this part. The sample has at most `size` of them, spread over the list.
    pub fn of<T>(self, size: usize, answers: impl IntoIterator<Item = T>) -> Vec<T> {
        let answers: Vec<T> = answers.into_iter().collect();
        let gap = answers.len().div_ceil(size);
        let is_wanted = |index: &usize| index.is_multiple_of(gap) == matches!(self, Part::Sample);
        answers.into_iter().enumerate().filter(|(index, _)| is_wanted(index)).map(|(_, answer)| answer).collect()
    }
}

/// Cargo names the program only to the tests of its own package. The browser tests take the one of `scripts/build`.
pub fn aegis() -> PathBuf {
    let built = concat!(env!("CARGO_MANIFEST_DIR"), "/../../../target/debug/aegis");
    std::fs::canonicalize(option_env!("CARGO_BIN_EXE_aegis").unwrap_or(built)).expect("run scripts/build first")
}

/// A command that starts `program` after `ulimit` with these options.
pub fn with_ulimit(options: &str, program: &Path) -> Command {
    let mut command = Command::new("/bin/sh");
    command.arg("-c").arg(format!("ulimit {options} && exec \"$0\" \"$@\"")).arg(program);
    command
}

/// Creates a temporary data folder for one test. The unprivileged user that runs the stores can access it.
pub fn data_dir() -> tempfile::TempDir {
    let folder = tempfile::Builder::new().prefix("aegis-test-").tempdir().unwrap();
    std::fs::set_permissions(folder.path(), std::fs::Permissions::from_mode(0o755)).unwrap();
    // All tests share the Postgres template clusters, because creating one takes seconds. A file lock protects them.
    let templates = std::env::temp_dir().join(format!("aegis-test-templates-{}", nix::unistd::getuid()));
    std::fs::create_dir_all(&templates).unwrap();
    std::os::unix::fs::symlink(templates, folder.path().join("templates")).unwrap();
    folder
}

/// A lab configuration for tests. It does not keep spare stores running for the next run.
pub fn config(data_dir: &Path) -> LabConfig {
    // Show the lab's log if a test fails.
    let _ = tracing_subscriber::fmt().with_test_writer().try_init();
    LabConfig {
        data_dir: Some(data_dir.to_owned()),
        aegis: Some(aegis()),
        no_spare_arena: true,
        ..LabConfig::default()
    }
}

pub async fn lab(data_dir: &Path) -> Arc<Lab> {
    Lab::open(config(data_dir)).await.unwrap()
}

/// An arena in a lab of its own.
pub struct OwnArena {
    arena: Arena,
    lab: Arc<Lab>,
    _data: tempfile::TempDir,
}

impl OwnArena {
    pub async fn open() -> OwnArena {
        let data = data_dir();
        let lab = lab(data.path()).await;
        let arena = lab.arena(&Default::default()).await.unwrap();
        OwnArena { arena, lab, _data: data }
    }

    pub async fn close(self) {
        self.arena.close().await;
        self.lab.close().await;
    }
}

impl Deref for OwnArena {
    type Target = Arena;

    fn deref(&self) -> &Arena {
        &self.arena
    }
}

/// Runs `aegis`, checks its exit status, and returns all its output. Repeats a run that is unexpectedly inconclusive.
pub fn output_with_status(command: &mut Command, status: i32) -> String {
    let mut output = command.output().unwrap();
    for _ in 1..TRIES {
        if status != INCONCLUSIVE && output.status.code() == Some(INCONCLUSIVE) {
            output = command.output().unwrap();
        }
    }
    let text = String::from_utf8([output.stdout, output.stderr].concat()).unwrap();
    assert_eq!(output.status.code(), Some(status), "{command:?}\n{text}");
    text
}

/// Grades a submission. Repeats that if the grader reaches no result, as on a busy machine.
pub async fn grade(lab: &Arc<Lab>, exercise: &'static Exercise, submission: &[u8]) -> Graded {
    let mut tries = 1;
    loop {
        match grader::grade(lab, exercise, submission).await {
            Graded::LabFailed { .. } if tries < TRIES => tries += 1,
            graded => return graded,
        }
    }
}

/// Wait until a condition holds. Panics after the time limit.
pub async fn until(what: &str, mut holds: impl FnMut() -> bool) {
    until_async(what, async || holds()).await;
}

/// Like [`until`], for an asynchronous condition.
pub async fn until_async(what: &str, mut holds: impl AsyncFnMut() -> bool) {
    let began = Instant::now();
    while !holds().await {
        assert_in_time(what, began);
        tokio::time::sleep(Duration::from_millis(20)).await;
    }
}

/// Like [`until`], but blocks the thread and returns what `read` has found. Asks about as often as a page does.
pub fn until_some<T>(what: &str, mut read: impl FnMut() -> Option<T>) -> T {
    let began = Instant::now();
    loop {
        if let Some(found) = read() {
            return found;
        }
        assert_in_time(what, began);
        std::thread::sleep(Duration::from_millis(250));
    }
}

fn assert_in_time(what: &str, began: Instant) {
    assert!(began.elapsed() < LIMIT, "timed out after {LIMIT:?}, waiting for: {what}");
}

/// Finds a lab's processes by looking for its data folder in their working directory or arguments.
pub fn processes_of(folder: &Path) -> Vec<(u32, String)> {
    let folder = folder.to_str().unwrap();
    let entries = std::fs::read_dir("/proc").unwrap().filter_map(Result::ok);
    entries
        .filter_map(|entry| entry.file_name().to_str()?.parse().ok())
        .filter(|pid| *pid != std::process::id())
        .filter_map(|pid: u32| {
            let command =
                String::from_utf8_lossy(&std::fs::read(format!("/proc/{pid}/cmdline")).ok()?).replace('\0', " ");
            let cwd = std::fs::read_link(format!("/proc/{pid}/cwd")).unwrap_or_default();
            (cwd.starts_with(folder) || command.contains(folder)).then_some((pid, command))
        })
        .collect()
}
