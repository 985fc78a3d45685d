//! `aegis grade`: grades a file from the command line.
//!
//! Exit status: 0 passed, 1 failed, 2 an error in the submission or wrong usage, 3 the lab failed.

use std::path::{Path, PathBuf};
use std::process::ExitCode;
use std::sync::Arc;

use clap::Args as ClapArgs;
use course::homework::{EXERCISES, Exercise, Failure, Graded, Language, exercise};
use domain::grading::NightResult;
use domain::strategy::your_lock::Script;
use engine::lab::{Lab, LabConfig};
use engine::output;
use engine::protocol::adapter::AdapterProgram;
use engine::run::export::Export;
use grader::commented;
use scenario::Scenario;
use testers::matrix::report::default_folder;
use tokio_util::sync::CancellationToken;

use super::command::{self, EXIT_INCONCLUSIVE, EXIT_MISMATCH, EXIT_OK, EXIT_USAGE};
use crate::matrix::address::recorded_url;

/// The name under which the learner's lock is registered in exercise `own-lock`.
const LOCK_NAME: &str = "mine";

/// The maximum number of bytes read from a submitted file. No exercise allows a longer submission.
const MAX_FILE_BYTES: u64 = 64 * 1024;

/// Options of `aegis grade`.
#[derive(Clone, Debug, ClapArgs)]
pub struct Args {
    /// List all exercises, in the order of the pages.
    #[arg(long)]
    list: bool,
    /// The exercise, by its name in `--list`.
    #[arg(required_unless_present = "list")]
    exercise: Option<String>,
    /// The file with the answer; `-` reads standard input. For exercise `own-lock`, give the command that runs your
    /// lock instead: `-- python3 my_lock.py`.
    #[arg(required_unless_present = "list")]
    file: Option<PathBuf>,
    /// The arguments of your lock's command (exercise `own-lock` only).
    arguments: Vec<String>,
    /// Print the result as one JSON object.
    #[arg(long)]
    json: bool,
    #[command(flatten)]
    lab: LabConfig,
}

struct GradeRequest {
    exercise: &'static Exercise,
    submission: Vec<u8>,
    program: Option<AdapterProgram>,
    json: bool,
}

/// Runs `aegis grade`, and returns its exit status.
pub fn main(args: Args) -> ExitCode {
    if args.list {
        for exercise in EXERCISES {
            output::line(format_args!("{:10}  {}", exercise.slug, exercise.title));
        }
        return ExitCode::SUCCESS;
    }
    let lab = LabConfig { no_spare_arena: true, ..args.lab.clone() };
    command::run(read_request(&args), lab, grade)
}

fn read_request(args: &Args) -> Result<GradeRequest, Vec<String>> {
    let name = args.exercise.as_deref().unwrap_or_default();
    let Some(exercise) = exercise(name) else {
        let names: Vec<_> = EXERCISES.iter().map(|exercise| exercise.slug).collect();
        return Err(vec![format!("there is no exercise {name:?}; give one of these names: {}", names.join(", "))]);
    };
    let file = args.file.clone().unwrap_or_default();
    if exercise.language == Language::Program {
        let words = [&[file.to_string_lossy().into_owned()], &args.arguments[..]].concat();
        let program = Some(super::lock_options::program(&words, Path::new(".")).map_err(|error| vec![error])?);
        return Ok(GradeRequest { exercise, submission: Vec::new(), program, json: args.json });
    }
    if let Some(extra) = args.arguments.first() {
        return Err(vec![format!("exercise {} takes one file; remove {extra:?}", exercise.slug)]);
    }
    let submission =
        command::contents(&file, MAX_FILE_BYTES).map_err(|error| vec![format!("{}: {error}", file.display())])?;
    Ok(GradeRequest { exercise, submission, program: None, json: args.json })
}

async fn grade(request: GradeRequest, lab: Arc<Lab>, shutdown: CancellationToken) -> u8 {
    let grading = async {
        match &request.program {
            Some(program) => grade_program(&lab, program).await,
            None => grader::grade(&lab, request.exercise, &request.submission).await,
        }
    };
    let status = match shutdown.run_until_cancelled(Box::pin(grading)).await {
        Some(graded) => print_result(&request, &graded),
        None => EXIT_INCONCLUSIVE,
    };
    lab.close().await;
    status
}

/// Grades the learner's lock program for exercise `own-lock`. A failure shows a link to the failed run instead of a
/// list of steps.
async fn grade_program(lab: &Lab, program: &AdapterProgram) -> Graded {
    let mut graded =
        grader::own_lock::grade_program(lab, LOCK_NAME, program, &grader::GradingProgress::default()).await;
    if let Graded::Failed(failure) = &mut graded
        && !failure.evidence.is_empty()
    {
        match save_failed_run(lab, failure) {
            Ok(url) => failure.steps = format!("To see the failed run, start `aegis serve` and open {url}"),
            Err(error) => output::error(format_args!("cannot save the failed run: {error}")),
        }
    }
    graded
}

fn save_failed_run(lab: &Lab, failure: &Failure) -> Result<String, Box<dyn std::error::Error>> {
    let scenario = Scenario::parse(&failure.steps).map_err(|_| "its scenario is invalid")?;
    let export = Export::new(scenario, failure.evidence.iter().cloned().map(Arc::new).collect());
    let (folder, name) = (default_folder(lab), format!("{}--homework", failure.reason));
    std::fs::create_dir_all(&folder)?;
    std::fs::write(folder.join(format!("{name}.json")), export.to_json()?)?;
    Ok(recorded_url(lab.data_dir().root()) + &name)
}

fn print_result(request: &GradeRequest, graded: &Graded) -> u8 {
    if request.json {
        match serde_json::to_string(graded) {
            Ok(text) => output::line(text),
            Err(error) => output::error(error),
        }
    } else {
        output::line(result_text(request.exercise, graded).trim_end());
    }
    match graded {
        Graded::Passed { .. } => EXIT_OK,
        Graded::Failed(_) => EXIT_MISMATCH,
        Graded::YourError(_) => EXIT_USAGE,
        Graded::LabFailed { .. } => EXIT_INCONCLUSIVE,
    }
}

/// Formats the grading result. For failures that `aegis run` can replay, the output is also a valid scenario file.
fn result_text(exercise: &Exercise, graded: &Graded) -> String {
    let title = exercise.title;
    let nights: String = graded.nights().iter().map(night_line).collect();
    match graded {
        Graded::Passed { case_count, score, details, .. } => {
            let score = score.map_or(String::new(), |score| format!(", in {score} moves"));
            let details = details.as_ref().map_or(String::new(), |details| format!("\n{details}"));
            format!("passed: {title}: no violation in {case_count} test cases{score}{details}{nights}")
        }
        Graded::Failed(failure) => {
            let all = failure.with_later();
            let summary = all.map(|failure| failure_text(title, failure)).collect::<Vec<_>>().join("\n\n") + &nights;
            match failure.steps.contains("[[step]]") {
                true => format!("{}\n{}", commented(&summary), failure.steps),
                false => format!("{summary}\n\n{}", failure.steps),
            }
        }
        Graded::YourError(mistake) => {
            let place = match (mistake.line, mistake.column) {
                (Some(line), Some(column)) => format!(" at line {line}, column {column}"),
                (Some(line), None) => format!(" at line {line}"),
                _ => String::new(),
            };
            let code = mistake.specific_code().map_or(String::new(), |code| format!(" ({code})"));
            let test_case = mistake.test_case.as_ref().map_or(String::new(), |name| format!("\nin test case {name}"));
            let running = mistake.still_running.as_ref();
            let running = running.map_or(String::new(), |script_name| format!("\nstill running: {script_name}"));
            let script_name = mistake.script.map_or("code", Script::name);
            format!("error in your {script_name}{place}: {}{code}{test_case}{running}", mistake.message)
        }
        Graded::LabFailed { why } => format!("the lab failed: {why}\nYour answer was not graded. Try again."),
    }
}

fn night_line(result: &NightResult) -> String {
    let word = match (result.night.is_graded(), result.is_passed) {
        (false, _) => "not graded",
        (true, true) => "passed",
        (true, false) => "failed",
    };
    format!("\nnight {}, {word}: {}. {}", result.night.number(), result.night.title(), result.finding)
}

fn failure_text(title: &str, failure: &Failure) -> String {
    let place = format!("test case {}: {}", failure.test_case, failure.title);
    let comparison = format!("expected: {}\nobserved: {}", failure.expected, failure.observed);
    format!("failed: {title}: {}\n{}\n{place}\n{comparison}", failure.headline(), failure.why)
}
