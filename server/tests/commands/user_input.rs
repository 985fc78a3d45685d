//! The commands neither misread what a user gives them, nor let it control the terminal.

use std::fs;
use std::process::Command;

use tempfile::TempDir;

use crate::common;
use crate::common::served::Served;

const UNPRINTABLE: &str = "\u{1b}[31m\u{7}\r\u{7f}\u{9b}\u{fffe}\u{ffff}";

fn command(folder: &TempDir, args: &str) -> Command {
    let mut command = Command::new(common::aegis());
    command.args(shlex::split(args).unwrap()).current_dir(folder.path()).env("AEGIS_DATA_DIR", folder.path());
    command
}

fn aegis(folder: &TempDir, status: i32, args: &str) -> String {
    common::output_with_status(&mut command(folder, args), status)
}

fn folder_with(files: &[(&str, &str)]) -> TempDir {
    let folder = common::data_dir();
    for (file, text) in files {
        let file = folder.path().join(file);
        fs::create_dir_all(file.parent().unwrap()).unwrap();
        fs::write(file, text).unwrap();
    }
    folder
}

/// An application whose set-up prints [`UNPRINTABLE`] and fails.
fn failing_application() -> TempDir {
    let manifest = "store = 'none'\nsetup = 'cat text missing'\nrun = 'true'\nperiod_s = 5";
    folder_with(&[("Obračun 夜/aegis.toml", manifest), ("Obračun 夜/text", UNPRINTABLE)])
}

/// Checks that the text shows [`UNPRINTABLE`], and that it does so harmlessly.
#[track_caller]
fn assert_harmless(text: &str) {
    let is_raw = |c: char| (c.is_control() && c != '\n') || "\u{fffe}\u{ffff}".contains(c);
    assert!(text.contains("[31m") && !text.contains(is_raw), "{text:?}");
}

#[test]
fn a_run_that_proves_nothing_hides_no_failed_run() {
    let open = "name = 'open'
        title = 'One payment'
        setup = { strategy = 'none', replicas = ['A'] }
        step = [{ fire = { schedule = 'settle-invoices' } }, { advance = { replica = 'A', until = 'done' } }]";
    let wrong = format!("{}\nexpect = {{ effects_per_slot = 2 }}", open.replace("open", "wrong"));
    let folder = folder_with(&[("open.toml", open), ("wrong.toml", &wrong)]);

    aegis(&folder, 3, "run open.toml");
    aegis(&folder, 1, "run open.toml wrong.toml");
    aegis(&folder, 1, "run wrong.toml open.toml");
}

#[test]
fn the_guides_download_must_be_unzipped() {
    assert!(aegis(&folder_with(&[("job.zip", "PK")]), 2, "app test job.zip").contains("unzip it"));
}

#[test]
fn zone_after_an_expression_is_never_dropped() {
    let catalog = "[[schedule]]\nname = 'a'\ncron = '@daily Europe/Zagreb'";
    let folder = folder_with(&[("jobs.toml", catalog), ("crontab", "0 22 * * * Europe/Zagreb backup.sh")]);
    for (args, remedy) in [
        ("next '0 22 * * * Europe/Zagreb' --dialect kubernetes", "--time-zone"),
        ("next '0 0 22 * * ? Europe/Zagreb' --dialect quartz", "--time-zone"),
        ("add new.toml a --cron '0 0 22 * * * Europe/Zagreb' --dialect spring", "--time-zone"),
        ("import new.toml crontab", "CRON_TZ"),
    ] {
        let text = aegis(&folder, 2, &format!("schedule {args}"));
        assert!(text.contains("`Europe/Zagreb` looks like a time zone") && text.contains(remedy), "{args}: {text}");
    }
}

#[test]
fn kubernetes_manifest_gets_one_message() {
    let yaml = "# nightly\napiVersion: batch/v1\nkind: CronJob\nspec:\n  schedule: \"30 2 * * *\"\n";
    let json = r#"{"kind":"CronJob","apiVersion":"batch/v1"}"#;
    for manifest in [yaml, json] {
        let folder = folder_with(&[("job", manifest)]);
        for (args, says) in [
            ("schedule import jobs.toml job", "not a crontab: line"),
            ("schedule list job", "not a catalog"),
            ("run job", "not TOML"),
            ("app check job", "not TOML"),
        ] {
            let text = aegis(&folder, 2, args);
            assert!(text.contains(says) && !text.contains("CronJob"), "{args}: {text}");
            assert_eq!(text.lines().count(), 1, "{args}: {text}");
        }
    }
}

#[test]
fn first_sixty_wrapped_jobs_are_named_after_their_scripts() {
    let line = |n| format!("0 2 * * * app /srv/bin/run-with-lockfile.sh -n /srv/{n}.lock /srv/script/task{n}\n");
    let folder = folder_with(&[("crontab", &(1..=61).map(line).collect::<String>())]);
    let text = aegis(&folder, 1, "schedule import jobs.toml crontab");
    assert!((1..=60).all(|n| text.contains(&format!("| task{n} "))), "{text}");
    assert!(text.contains("crontab:61: not imported"), "{text}");
}

#[test]
fn folder_with_the_name_of_an_example_gets_a_note() {
    let folder = folder_with(&[]);
    let text = aegis(&folder, 0, "app example quartz");
    assert!(text.contains("The shell example is in quartz") && text.contains("aegis app example quartz "), "{text}");
    assert!(folder.path().join("quartz/app.sh").exists());
    for args in ["app example demo", "app example shell", "app example shell river"] {
        assert!(!aegis(&folder, 0, args).contains("aegis app example"), "{args}");
    }
}

#[test]
fn application_keeps_the_letters_of_its_name() {
    let folder = failing_application();
    let text = aegis(&folder, 2, "app test 'Obračun 夜' --junit report.xml");
    assert!(text.contains("\nobračun-夜: "), "{text}");
    assert!(fs::read_to_string(folder.path().join("report.xml")).unwrap().contains("app/obračun-夜"));
}

#[test]
#[ignore = "scripts/test --all"]
fn run_of_an_application_with_such_a_name_opens() {
    let folder = folder_with(&[("Obračun/aegis.toml", "store = 'none'\nrun = 'false'\nperiod_s = 1")]);
    let text = aegis(&folder, 2, "app test Obračun --faults healthy");
    let link = text.lines().find_map(|line| line.strip_prefix("Run: http://localhost:3000")).unwrap();
    let lab = Served::spawn(&mut command(&folder, "serve --port 0"), folder);
    let answer = lab.get(link);
    let run = answer.header("location").expect(&answer.body);
    assert!(lab.get(&format!("/api{run}/export")).body.contains("app/obračun"));
}

#[test]
fn output_of_an_application_is_harmless_in_all_reports() {
    let folder = failing_application();
    let text = aegis(&folder, 2, "app test 'Obračun 夜' --junit report.xml");
    assert_harmless(&fs::read_to_string(folder.path().join("report.xml")).unwrap());
    assert_harmless(&text);
}

#[test]
fn quoted_input_is_harmless() {
    let folder = folder_with(&[]);
    assert_harmless(&aegis(&folder, 2, &format!("schedule next '@{UNPRINTABLE}'")));
    assert_harmless(&aegis(&folder, 0, &format!("app example '{UNPRINTABLE}'")));
}

#[test]
fn refused_argument_is_harmless() {
    let folder = folder_with(&[]);
    let mut command = command(&folder, &format!("app test --faults '{UNPRINTABLE}'"));
    // With this variable, clap writes as it does to a terminal.
    assert_harmless(&common::output_with_status(command.env("CLICOLOR_FORCE", "1"), 2));
}

#[test]
fn log_is_harmless() {
    let folder = failing_application();
    let data = folder.path().join(UNPRINTABLE);
    fs::create_dir_all(data.join("labs/0123abcd")).unwrap();
    fs::write(data.join("labs/0123abcd/lock"), "").unwrap();
    let output = command(&folder, "app check 'Obračun 夜'").env("AEGIS_DATA_DIR", data).output().unwrap();
    let log = String::from_utf8(output.stderr).unwrap();
    assert_harmless(log.lines().find(|line| line.contains("0123abcd")).unwrap());
}

#[test]
fn lock_of_a_tick_that_a_time_step_fired_can_be_awaited() {
    let scenario = r#"
name = "pod-dies-day-is-lost"
title = "A daily job is lost with its pod"
step = [
  { time = "2027-05-03T02:00:00Z" },
  { advance = { replica = "A", until = "effect" } },
  { advance = { replica = ["B", "C"], until = "done" } },
  { assert = { lock = "held" } },
  { kill = "A" },
  { wait = { lock = "expired", limit_ms = 10000 } },
  { time = "2027-05-04T02:00:00Z" },
  { advance = { replica = "B", until = "effect" } },
  { advance = { replica = "C", until = "done" } },
  { advance = { replica = "B", until = "done" } },
]
[setup]
strategy = "pg-lease"
replicas = ["A", "B", "C"]
lease_ms = 4000
store_timeout_ms = 2000
start_time = "2027-05-03T01:59:00Z"
[[schedule]]
name = "daily"
cron = "0 0 2 * * *"
dialect = "spring"
[expect]
missed_slots = 1
effects_per_slot = 1
"#;
    aegis(&folder_with(&[("day.toml", scenario)]), 0, "run day.toml");
}

#[test]
fn matrix_checks_its_folder_first_and_takes_any_number_of_jobs() {
    let folder = folder_with(&[("taken", "")]);
    let matrix = "matrix --strategies redis-set-nx --faults two-at-once";
    assert!(aegis(&folder, 2, &format!("{matrix} --record taken")).contains("choose a writable folder"));
    aegis(&folder, 0, &format!("{matrix} --jobs 9999999999999999999"));
}
