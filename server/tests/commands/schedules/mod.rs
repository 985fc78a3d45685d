//! Tests of `aegis schedule`.

use std::fs;
use std::path::Path;
use std::process::Command;

use scenario::cron::timetable::{Timetable, parse_time};
use sha2::{Digest, Sha256};

use crate::common;

/// Returns the exit code and all output.
fn schedule(folder: &Path, args: &[&str]) -> (i32, String) {
    let output = Command::new(common::aegis()).arg("schedule").args(args).current_dir(folder).output().unwrap();
    (output.status.code().unwrap(), String::from_utf8([output.stdout, output.stderr].concat()).unwrap())
}

#[test]
#[ignore = "scripts/test --all"]
fn imported_crontab_fires_like_cronsim_for_a_year() {
    let folder = tempfile::tempdir().unwrap();
    fs::write(folder.path().join("crontab"), include_str!("crontab").replace('\n', "\r\n")).unwrap();
    let (status, output) = schedule(folder.path(), &["import", "jobs.toml", "crontab"]);
    assert_eq!(status, 0, "{output}");
    let catalog = scenario::cron::parse(&fs::read_to_string(folder.path().join("jobs.toml")).unwrap()).unwrap();
    assert_eq!(catalog.len(), 10);

    let [start_ms, end_ms] = ["2027-01-01", "2028-01-01"].map(|day| parse_time(day).unwrap());
    let summaries = catalog.iter().map(|schedule| {
        let timetable = Timetable::new(&schedule.cron, &schedule.time_zone).unwrap();
        let seconds: Vec<String> =
            timetable.times_after(start_ms).take_while(|ms| *ms < end_ms).map(|ms| (ms / 1000).to_string()).collect();
        let hash: String = hex::encode(Sha256::digest(seconds.join(" ")));
        format!("{} {hash}", seconds.len())
    });
    assert_eq!(summaries.collect::<Vec<_>>(), include_str!("fire_times.txt").lines().collect::<Vec<_>>());
}

#[test]
fn second_import_skips_the_same_job_and_adds_one_with_other_arguments() {
    let folder = tempfile::tempdir().unwrap();
    let import = |database: &str| {
        fs::write(folder.path().join("crontab"), format!("0 1 * * * backup.sh --db {database}\n")).unwrap();
        schedule(folder.path(), &["import", "jobs.toml", "crontab"])
    };
    assert_eq!(import("shop").0, 0);
    let (status, output) = import("crm");
    assert!(status == 0 && output.contains("imported as backup-2"), "{output}");
    assert_eq!(schedule(folder.path(), &["pause", "jobs.toml", "backup"]).0, 0);
    for (database, name) in [("shop", "backup"), ("crm", "backup-2")] {
        let (status, output) = import(database);
        assert!(status == 2 && output.contains(&format!("already exists as the schedule {name}\n")), "{output}");
    }
    assert!(!fs::read_to_string(folder.path().join("jobs.toml")).unwrap().contains("shop"));
}

#[test]
fn a_crontab_in_windows_1252_has_the_same_jobs_as_in_utf8() {
    let folder = tempfile::tempdir().unwrap();
    let import = |bytes: &[u8]| {
        fs::write(folder.path().join("crontab"), bytes).unwrap();
        schedule(folder.path(), &["import", "jobs.toml", "crontab"])
    };
    let (status, output) = import(b"# Sicherung f\xfcr den Shop\n0 1 * * * backup.sh /srv/shop\n");
    assert!(status == 0 && output.contains("backup"), "{output}");
    assert!(
        import("# Sicherung für den Shop\n0 1 * * * backup.sh /srv/shop\n".as_bytes()).1.contains("already exists")
    );
    assert!(import(b"\x89PNG\r\n\x1a\n\0").1.contains("not a crontab"));
}

#[test]
fn a_file_of_settings_is_not_quoted_in_either_place() {
    let folder = tempfile::tempdir().unwrap();
    fs::write(folder.path().join("db.properties"), "db.password=hunter2\n").unwrap();
    for (args, says) in [
        (["import", "jobs.toml", "db.properties"], "not a crontab: line 1"),
        (["import", "db.properties", "jobs.toml"], "Check the order"),
    ] {
        let (status, output) = schedule(folder.path(), &args);
        assert!(status == 2 && output.contains(says) && !output.contains("hunter2"), "{output}");
    }
}

#[test]
fn dialect_changes_the_fire_times_and_ends_the_warning() {
    let folder = tempfile::tempdir().unwrap();
    let run = |args: &str| schedule(folder.path(), &args.split('|').collect::<Vec<_>>());
    let (status, output) = run("next|0 0 12 ? * 7|--from|2027-01-01");
    assert!(status == 0 && output.starts_with("Sun") && output.contains("warning: Quartz"), "{output}");
    let saturday = run("next|0 0 12 ? * 7|--from|2027-01-01|--count|1|--dialect|Quartz|--time-zone|-03:00");
    assert_eq!(saturday, (0, "Sat 2027-01-02 12:00:00 -03:00\n".to_owned()));

    assert!(run("add|x.toml|a|--cron|0 0 12 ? * 7").1.contains("warning: schedule a: Quartz"));
    for args in ["--dialect|quartz", "--cron|0 0 12 ? * 7 *", "--misfire|latest|--misfire-grace-ms|60000"] {
        let (status, output) = run(&format!("edit|x.toml|a|{args}"));
        assert!(status == 0 && output.contains("(Quartz)") && !output.contains("warning"), "{output}");
    }
    assert!(run("list|x.toml").1.contains("run the latest, within 60000 ms"));
    let (status, output) = run("edit|x.toml|a|--dialect|spring");
    assert!(status == 2 && output.contains("must have six fields"), "{output}");
}

#[test]
fn run_warns_about_an_expression_unless_it_has_a_dialect() {
    let folder = tempfile::tempdir().unwrap();
    let text = "name = 'x'\ntitle = 'x'\nstep = [{ fire = { schedule = 'noon' } }]\nschedule = [\n\
        { name = 'noon', cron = '0 0 12 ? * 7' }, { name = 'java', cron = '0 0 12 ? * 7', dialect = 'quartz' }]\n";
    fs::write(folder.path().join("x.toml"), text).unwrap();
    // The missing file ends the command before it starts any store.
    let mut command = Command::new(common::aegis());
    let output = common::output_with_status(command.args(["run", "x.toml", "missing.toml"]).current_dir(&folder), 2);
    assert!(output.contains("warning: schedule noon: Quartz reads this expression differently"), "{output}");
    assert!(!output.contains("schedule java"), "{output}");
}

#[test]
fn edits_keep_comments_and_never_leave_an_invalid_file() {
    let folder = tempfile::tempdir().unwrap();
    let file = folder.path().join("x.toml");
    let text = "name = 'x'\ntitle = 'x'\n\n# above\n[[schedule]]\nname = 'a'\ncron = '@daily' # beside\n\n\
        [[step]]\nfire = { schedule = 'a' }\n";
    fs::write(&file, text).unwrap();
    for args in ["add x.toml b --cron @hourly", "edit x.toml a --cron @weekly --work-ms 5", "pause x.toml b"] {
        let (status, output) = schedule(folder.path(), &args.split(' ').collect::<Vec<_>>());
        assert_eq!(status, 0, "{output}");
    }
    let edited = fs::read_to_string(&file).unwrap();
    assert!(edited.contains("# above") && edited.contains("cron = \"@weekly\" # beside\nwork_ms = 5"), "{edited}");
    assert!(scenario::cron::parse(&edited).unwrap()[1].paused);

    let (status, output) = schedule(folder.path(), &["delete", "x.toml", "a"]);
    assert!(status == 2 && output.contains("no schedule is called `a`"), "{output}");
    assert_eq!(fs::read_to_string(&file).unwrap(), edited);
}

#[test]
fn edits_keep_the_comments_of_a_file_typed_by_hand() {
    let folder = tempfile::tempdir().unwrap();
    let file = folder.path().join("x.toml");
    let edit = |text: &str, args: &str| {
        fs::write(&file, text).unwrap();
        let (status, _) = schedule(folder.path(), &args.split(' ').collect::<Vec<_>>());
        (status, fs::read_to_string(&file).unwrap())
    };
    for header in ["[[schedule]]", "[[Schedule]]", "[schedule]"] {
        let text = format!("# my jobs\r\n{header}\r\nName = 'a' # owner\r\n# above\r\nCron = '@daily' # ticket\r\n");
        for args in ["add x.toml b --cron @hourly", "pause x.toml a"] {
            let (status, edited) = edit(&text, args);
            assert_eq!((status, edited.matches('#').count()), (0, 4), "{args}: {edited}");
        }
    }
    let two = "# my jobs\n[[schedule]]\nname = 'a'\ncron = '@daily'\n\n[[schedule]]\nname = 'b'\ncron = '@daily'\n";
    assert!(edit(two, "delete x.toml a").1.starts_with("# my jobs\n"));
    let inline = "schedule = [\n  { name = 'a', cron = '@daily' }, # owner\n]\n";
    assert_eq!(edit(inline, "pause x.toml a"), (2, inline.to_owned()));
}
