//! Measures how long `aegis grade` takes for the model answers of the homework.

use std::path::{Path, PathBuf};
use std::process::Stdio;
use std::time::{Duration, Instant};

use course::homework::{EXERCISES, Exercise, lease, own_lock};
use tokio::process::Command;

use crate::figures::{Samples, seconds};
use crate::table::Measurement;
use crate::{Failure, program};

const GRADINGS: usize = 3;

pub async fn measure(data: PathBuf) -> Result<Vec<Measurement>, Failure> {
    // Grade once without measuring, to create the Postgres template cluster.
    grade(&lease::EXERCISE, &data).await?;
    let mut figures = Vec::new();
    // The answer to `own-lock` is a program, and most of its time is that of `aegis lock test`.
    for exercise in EXERCISES.into_iter().filter(|exercise| exercise.slug != own_lock::EXERCISE.slug) {
        let mut took = Samples::default();
        for _ in 0..GRADINGS {
            took.push(grade(exercise, &data).await?);
        }
        figures.push(Measurement {
            what: format!("grading `{}`", exercise.slug),
            measured: seconds(took.median()),
            limit: None,
            over: false,
            how: format!(
                "`aegis grade` with the model answer, from start to finish; median of {GRADINGS}, longest {}",
                seconds(took.longest())
            ),
        });
    }
    Ok(figures)
}

/// Returns how long the model answer takes to pass.
async fn grade(exercise: &Exercise, data: &Path) -> Result<Duration, Failure> {
    let answer = tempfile::NamedTempFile::new()?;
    std::fs::write(&answer, exercise.model)?;
    let mut command = Command::new(program("AEGIS_BENCH_PROGRAM"));
    command.args(["grade", exercise.slug]).arg(answer.path()).env("AEGIS_DATA_DIR", data);
    let began = Instant::now();
    let output = command.stdin(Stdio::null()).kill_on_drop(true).output().await?;
    if !output.status.success() {
        let printed = String::from_utf8_lossy(&[output.stdout, output.stderr].concat()).into_owned();
        return Err(format!("the model answer of `{}` did not pass: {printed}", exercise.slug).into());
    }
    Ok(began.elapsed())
}
