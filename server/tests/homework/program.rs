//! Tests of the Python program in the download of all answers. The long ones install its packages with pip.

use std::fs;
use std::io::{Cursor, Read, Write};
use std::path::PathBuf;
use std::process::Command;

use app::homework::data::{ExerciseResults, ResultKind};
use course::homework::your_lock::EXERCISE;
use course::homework::your_lock::answer::LockAnswer;
use domain::strategy::your_lock::Script;
use serde_json::Value;
use tempfile::TempDir;
use zip::ZipArchive;

use crate::common::learner::{Learner, form};
use crate::common::served::Served;
use crate::common::{aegis, data_dir, output_with_status, processes_of};

/// The unpacked download.
struct Download(TempDir);

impl Download {
    fn of(learner: &Learner) -> Download {
        let mut connection = learner.lab.connect();
        let cookie = &learner.cookie;
        write!(connection, "GET /api/homework/answers.zip HTTP/1.0\r\nHost: localhost\r\nCookie: {cookie}\r\n\r\n")
            .unwrap();
        let mut response = Vec::new();
        connection.read_to_end(&mut response).unwrap();
        let body = response.windows(4).position(|bytes| bytes == b"\r\n\r\n").unwrap() + 4;
        let folder = data_dir();
        ZipArchive::new(Cursor::new(&response[body..])).unwrap().extract(folder.path()).unwrap();
        Download(folder)
    }

    /// Passes the exercise with this answer, and installs the program's packages as its README says.
    fn installed(answer: &str) -> Download {
        let lab = Served::start();
        let learner = Learner::new(&lab);
        assert!(passes(&learner, answer));
        let download = Download::of(&learner);
        let install = download.readme_command("python3 -m pip");
        output_with_status(Command::new("sh").args(["-c", &install]).current_dir(download.program()), 0);
        download
    }

    fn program(&self) -> PathBuf {
        self.0.path().join("aegis-homework/your-lock")
    }

    fn read(&self, file: &str) -> String {
        fs::read_to_string(self.program().join(file)).unwrap()
    }

    fn edit(&self, file: &str, old: &str, new: &str) {
        let text = self.read(file);
        assert_eq!(text.matches(old).count(), 1, "{old:?} in {file}");
        fs::write(self.program().join(file), text.replace(old, new)).unwrap();
    }

    fn readme_command(&self, beginning: &str) -> String {
        self.read("README.md").lines().map(str::trim).find(|line| line.starts_with(beginning)).unwrap().to_owned()
    }

    /// Runs a command that begins with `aegis`, checks its exit status, and returns its output.
    fn run(&self, status: i32, line: &str) -> String {
        let mut command = Command::new(aegis());
        command.args(line.split(' ').skip(1)).current_dir(self.program());
        let text = output_with_status(command.env("AEGIS_DATA_DIR", self.0.path()).env("AEGIS_LOG", "error"), status);
        assert_eq!(processes_of(self.0.path()), []);
        text
    }

    /// Runs `aegis app test`, and returns each verdict as `fault: verdict`.
    fn verdicts(&self, status: i32, line: &str) -> Vec<String> {
        let text = self.run(status, &format!("{line} --json"));
        let report: Value = serde_json::from_str(text.lines().next().unwrap()).unwrap();
        let line = |one: &Value| format!("{}: {}", one["fault"].as_str().unwrap(), one["verdict"].as_str().unwrap());
        report["faults"].as_array().unwrap().iter().map(line).collect()
    }
}

fn passes(learner: &Learner, answer: &str) -> bool {
    assert_eq!(learner.press("/homework/your-lock", &form(&[("text", answer), ("do", "grade")])).status, 303);
    learner.json::<ExerciseResults>("/api/homework/your-lock/results").shown.unwrap().kind == ResultKind::Passed
}

/// A right answer with `#!` and `print`, and with text that would break a string in Python or a template.
fn unusual_answer() -> String {
    let beginning = "= '''\n#!lua\nprint('my own \"\"\" {lease} \\\\ ü')\n";
    EXERCISE.model.replace("300000", "60000").replace("= '''\n", beginning)
}

#[test]
fn only_a_lock_that_has_passed_becomes_a_program() {
    let lab = Served::start();
    let learner = Learner::new(&lab);
    assert!(!passes(&learner, &EXERCISE.model.replace("done_mark = true", "done_mark = false")));
    let download = Download::of(&learner);
    assert!(download.0.path().join("aegis-homework/not-passed/your-lock.toml").exists());
    assert!(!download.program().exists() && !download.0.path().join("aegis-homework/not-passed/your-lock").exists());

    let answer = unusual_answer();
    assert!(passes(&learner, &answer));
    assert!(!passes(&learner, &EXERCISE.model.replace("done_mark = true", "done_mark = false")));
    let download = Download::of(&learner);
    let scripts = LockAnswer::read(&answer).unwrap().scripts;
    for script in Script::ALL {
        assert_eq!(download.read(&format!("{}.lua", script.name())), scripts.text(script));
    }
    let job = download.read("job.py");
    assert!(job.contains("seconds(\"LEASE_S\", 60,") && !job.contains("my own"), "{job}");
    assert!(download.read("../your-lock.toml").contains("my own"));
}

#[test]
#[ignore = "scripts/test --all"]
fn the_models_program_keeps_its_promise_and_retries_an_unpaid_tick() {
    let download = Download::installed(EXERCISE.model);
    let verdicts = download.verdicts(0, &download.readme_command("aegis app test"));
    for fault in ["kill-in-job", "bank-error", "all-down"] {
        let is_paid = |outcome| verdicts.contains(&format!("{fault}: {outcome}"));
        assert!(is_paid("late") || is_paid("once"), "{verdicts:?}");
    }
}

#[test]
#[ignore = "scripts/test --all"]
fn the_models_program_pays_twice_without_its_key() {
    let download = Download::installed(EXERCISE.model);
    download.edit("job.py", "request.add_header(\"Idempotency-Key\"", "# request.add_header(\"Idempotency-Key\"");
    let lost_reply = download.readme_command("aegis app test --require bank-error-after-paying");
    assert_eq!(download.verdicts(1, &lost_reply), ["bank-error-after-paying: twice"]);
}

#[test]
#[ignore = "scripts/test --all"]
fn a_job_that_outlasts_its_lease_pays_only_while_it_renews() {
    let download = Download::installed(&unusual_answer());
    download.edit("job.py", "# Your work goes here", "time.sleep(7)  #");
    let first_fails = "if redis.call('SETNX', ARGV[1], 1) == 1 then error('no renewal') end\nlocal lease";
    download.edit("renew.lua", "local lease", first_fails);
    download.run(0, "aegis app test --require healthy");

    download.edit("aegis.toml", "LEASE_S=6", "LEASE_S=6 LONGEST_RUN_S=1");
    let text = download.run(1, "aegis app check");
    assert!(text.contains("its lease is left to run out") && text.contains("the lease has run out"), "{text}");
}
