//! Tests of `aegis app`, with shell scripts as applications. Their period is 4 s.

mod gallery;
mod items;
mod payments;
mod pollers;
mod report;
mod set_up;
mod start;
mod stores;
mod strikes;
mod verdicts;

use std::fs;
use std::process::Command;

use serde_json::Value;
use tempfile::TempDir;

use crate::common;

/// A temporary folder with an application. Commands use it as both their data folder and their working directory.
struct TestFolder(TempDir);

impl TestFolder {
    /// The default example, with a shorter period.
    fn example() -> TestFolder {
        let folder = TestFolder(common::data_dir());
        folder.run(0, "app example .");
        folder.edit("app.sh", "PERIOD=10", "PERIOD=4");
        folder.edit("aegis.toml", "period_s = 10", "period_s = 4");
        folder.edit("aegis.toml", "recover_s = 30", "recover_s = 2");
        folder
    }

    /// The application `retry.sh`, which gets these arguments.
    fn retrying(arguments: &str) -> TestFolder {
        let folder = TestFolder(common::data_dir());
        folder.write("retry.sh", include_str!("retry.sh"));
        let commands = format!("setup = 'sh retry.sh setup'\nrun = 'sh retry.sh {arguments}'");
        folder.write("aegis.toml", &format!("store = 'postgres'\n{commands}\nperiod_s = 4\nrecover_s = 6"));
        folder
    }

    fn write(&self, file: &str, text: &str) {
        fs::write(self.0.path().join(file), text).unwrap();
    }

    fn read(&self, file: &str) -> String {
        fs::read_to_string(self.0.path().join(file)).unwrap()
    }

    fn edit(&self, file: &str, old: &str, new: &str) -> &TestFolder {
        let text = self.read(file);
        assert!(text.contains(old), "{file} lacks {old:?}");
        self.write(file, &text.replace(old, new));
        self
    }

    fn command(&self, args: &str) -> Command {
        let mut command = Command::new(common::aegis());
        command.args(shlex::split(args).unwrap()).current_dir(self.0.path());
        command.env("AEGIS_DATA_DIR", self.0.path()).env("AEGIS_TEST_SECRET", "1").env("AEGIS_LOG", "error");
        command
    }

    /// Runs `aegis`, and returns its output. Checks the exit code, and that no process is left.
    fn run(&self, status: i32, args: &str) -> String {
        let text = common::output_with_status(&mut self.command(args), status);
        assert_eq!(common::processes_of(self.0.path()), [], "{args}");
        text
    }

    fn test(&self, status: i32, options: &str) -> Value {
        let text = self.run(status, &format!("app test --json {options}"));
        // The progress, from standard error, follows the report.
        serde_json::from_str(text.lines().next().unwrap()).unwrap()
    }

    /// Like [`TestFolder::test`], for a test that is not about whether its results count. The exit code must agree with
    /// the report.
    fn results(&self, options: &str) -> Value {
        let output = self.command(&format!("app test --json {options}")).output().unwrap();
        assert_eq!(common::processes_of(self.0.path()), [], "{options}");

        let report: Value = serde_json::from_slice(&output.stdout).unwrap();
        let has_failed = report["faults"].as_array().unwrap().iter().any(|fault| fault["misses_requirement"] == true);
        assert_eq!(output.status.code(), Some(has_failed.into()), "{report:#}");
        report
    }
}

/// The result of one fault.
fn result_of<'a>(report: &'a Value, fault: &str) -> &'a Value {
    report["faults"].as_array().unwrap().iter().find(|result| result["fault"] == fault).unwrap()
}

/// Compares the verdicts, each written as `fault: verdict`.
#[track_caller]
fn assert_verdicts(report: &Value, expected: &[&str]) {
    let line = |cell: &Value| format!("{}: {}", cell["fault"].as_str().unwrap(), cell["verdict"].as_str().unwrap());
    let lines: Vec<String> = report["faults"].as_array().unwrap().iter().map(line).collect();
    assert_eq!(lines, expected, "{report:#}");
}

#[track_caller]
fn assert_says(text: &str, parts: &[&str]) {
    assert!(parts.iter().all(|part| text.contains(part)), "{parts:?} in\n{text}");
}
