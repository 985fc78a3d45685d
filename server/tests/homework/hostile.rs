//! Tests of hostile submissions: endless loops, huge outputs, forbidden functions. Each must end quickly with a clear
//! result, leave no process, file or folder behind, and not affect the next submission.

use std::path::Path;
use std::sync::Arc;
use std::time::{Duration, Instant};

use common::{data_dir, grade, lab, processes_of};
use course::homework::{Exercise, Graded, exercise};
use engine::lab::Lab;
use serde::Deserialize;

use crate::common;

/// The time limit of each submission. Long enough for a busy machine, but well below the grader's total limit of 90 s.
const LIMIT: Duration = Duration::from_secs(45);
/// A file that some submissions try to create.
const FORBIDDEN_FILE: &str = "/tmp/aegis-hostile";

#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
struct Suite {
    sql: Vec<HostileSubmission>,
    lua: Vec<HostileSubmission>,
}

#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
struct HostileSubmission {
    name: String,
    text: String,
    /// The expected result: `error`, `failed` or `passed`.
    #[serde(rename = "is")]
    expected: String,
    code: Option<String>,
}

fn suite() -> Suite {
    toml::from_str(include_str!("hostile.toml")).unwrap()
}

/// Grades all submissions, and returns a description of each wrong result.
async fn grade_all(
    lab: &Arc<Lab>,
    folder: &Path,
    exercise: &'static Exercise,
    suite: Vec<(String, Vec<u8>, String, Option<String>)>,
) -> Vec<String> {
    let mut problems = Vec::new();
    // Warm up with the model answer: the first grading is slow, because it prepares what all sandboxes share.
    let model = grade(lab, exercise, exercise.model.as_bytes()).await;
    assert!(model.is_passed(), "{model:?}");
    let before: Vec<u32> = processes_of(folder).into_iter().map(|(pid, _)| pid).collect();
    for (name, text, expected, code) in suite {
        let began = Instant::now();
        let graded = grade(lab, exercise, &text).await;
        let took = began.elapsed();
        let (was, found) = match &graded {
            Graded::Passed { .. } => ("passed", None),
            Graded::Failed(failure) => ("failed", Some(failure.reason.clone())),
            Graded::YourError(mistake) => ("error", mistake.code.clone()),
            Graded::LabFailed { .. } => ("the lab failed", None),
        };
        let shown = format!("{graded:?}");
        let shown: String = shown.chars().take(400).collect();
        if was != expected || (code.is_some() && found != code) {
            problems.push(format!("{name}: {was} instead of {expected} {code:?}: {shown}"));
        }
        if took > LIMIT {
            problems.push(format!("{name}: took {took:?}: {shown}"));
        }
        let left: Vec<_> = processes_of(folder).into_iter().filter(|(pid, _)| !before.contains(pid)).collect();
        if !left.is_empty() {
            problems.push(format!("{name}: left {left:?}"));
        }
    }
    let model = grade(lab, exercise, exercise.model.as_bytes()).await;
    assert!(model.is_passed(), "{model:?}");
    assert!(!Path::new(FORBIDDEN_FILE).exists());
    problems
}

/// Returns the `hostile` submissions plus some that are built in code, such as text that is not valid UTF-8.
fn with_invalid_bytes(hostile: Vec<HostileSubmission>) -> Vec<(String, Vec<u8>, String, Option<String>)> {
    let mut suite: Vec<_> =
        hostile.into_iter().map(|one| (one.name, one.text.into_bytes(), one.expected, one.code)).collect();
    let refused = |name: &str, bytes: Vec<u8>| (name.to_owned(), bytes, "error".to_owned(), None);
    suite.push(refused("the byte 0", b"select 1\0; drop table lease".to_vec()));
    suite.push(refused("no text", b"return '\xff\xfe'".to_vec()));
    suite.push(refused("nothing", Vec::new()));
    suite.push(refused("blanks", b" \n".to_vec()));
    suite.push(refused("two megabytes", vec![b' '; 2_000_000]));
    suite
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "scripts/test --all"]
async fn hostile_statements() {
    let folder = data_dir();
    let lab = lab(folder.path()).await;
    let mut suite = with_invalid_bytes(suite().sql);
    let deep = format!("select {}1{}, 1", "(".repeat(7900), ")".repeat(7900));
    suite.push(("parentheses".to_owned(), deep.into_bytes(), "failed".to_owned(), None));
    let problems = grade_all(&lab, folder.path(), exercise("lease").unwrap(), suite).await;
    lab.close().await;
    assert!(problems.is_empty(), "{}", problems.join("\n"));
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "scripts/test --all"]
async fn hostile_scripts() {
    let folder = data_dir();
    let lab = lab(folder.path()).await;
    let problems = grade_all(&lab, folder.path(), exercise("release").unwrap(), with_invalid_bytes(suite().lua)).await;
    lab.close().await;
    assert!(problems.is_empty(), "{}", problems.join("\n"));
}
