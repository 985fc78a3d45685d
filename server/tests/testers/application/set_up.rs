//! An application that is set up wrongly, or misbehaves, is told so and does no harm.

use super::{TestFolder, assert_says};

/// Checks the example after one change to its script.
fn check(old: &str, new: &str) -> String {
    TestFolder::example().edit("app.sh", old, new).run(1, "app check")
}

#[test]
fn a_faulty_file_or_option_is_refused_at_once() {
    let folder = TestFolder::example();
    assert_says(&folder.run(2, "app example ."), &["exists already"]);
    assert_says(&folder.run(2, "app example cron there"), &["choose from", "shell"]);
    assert_says(&folder.run(2, "app check there"), &["there does not exist", "aegis app example"]);
    assert_says(&folder.run(2, "app test --faults paus"), &["kill-in-job, kill-after-effect, pause"]);
    assert_says(&folder.run(2, "app test --html app.sh"), &["would replace app.sh"]);
    assert_says(&folder.run(2, "app test --html nowhere/report.html"), &["choose a writable file"]);
    folder.edit("aegis.toml", "store = \"redis\"", "store = \"rediss\"");
    assert_says(&folder.run(2, "app test"), &["aegis.toml:2:9", "did you mean `redis`?"]);
}

#[test]
fn an_application_that_does_not_start_gets_its_last_lines() {
    let folder = TestFolder::example();
    folder.edit("app.sh", "PERIOD=4", "echo \"no driver, secret=$AEGIS_TEST_SECRET.\" >&2; exit 7");
    assert_says(
        &folder.run(2, "app test"),
        &["does not start", "status 7", "no driver, secret=.", "Nothing was measured"],
    );
    folder.edit("aegis.toml", "sh app.sh", "no-such-program");
    assert_says(&folder.run(1, "app check"), &["cannot be started: no-such-program"]);
    folder.edit("aegis.toml", "period_s", "setup = 'sh app.sh'\nperiod_s");
    assert_says(&folder.run(1, "app check"), &["`setup` failed with status 7", "no driver"]);
    assert_says(&folder.test(2, "--junit report.xml")["flaw"].to_string(), &["`setup` failed with status 7"]);
    assert_says(&folder.read("report.xml"), &[r#"name="set-up""#, "<error", "no driver"]);
}

#[test]
fn a_pattern_that_no_shell_has_expanded_is_named() {
    let folder = TestFolder::example();
    folder.edit("aegis.toml", "sh app.sh", "sh ./*.sh");
    assert_says(&folder.run(1, "app check"), &["No shell runs the command, so `./*.sh`"]);
}

#[test]
#[ignore = "scripts/test --all"]
fn a_wrong_call_is_named() {
    assert_says(&check("slot=$1", "slot=tonight"), &["calls the job wrongly", "\"tonight\"", "ISO 8601"]);
    assert_says(&check("curl -fsSL", "curl -fsS"), &["never gets to its payment", "curl -L"]);
}

#[test]
fn an_effect_after_the_end_is_a_wrong_call() {
    let calls = r#"job=$(curl -fsS "$AEGIS_JOB_URL/begin"); curl -sS "$job/effect" "$job/end" "$job/effect" #"#;
    assert_says(&check("curl -fsSL", calls), &["calls the job wrongly", "/effect after /end"]);
}

#[test]
#[ignore = "scripts/test --all"]
fn a_job_that_never_comes_or_bypasses_the_links_is_named() {
    assert_says(&check("= OK", "= NEVER"), &["never calls the job"]);
    assert_says(&check("claim=$(redis-cli", "claim=OK #"), &["no request reached redis", "REDIS_URL"]);
}

#[test]
#[ignore = "scripts/test --all"]
fn another_period_is_named() {
    assert_says(&check("PERIOD=4", "PERIOD=2"), &["about every 2 s, but `period_s` is 4"]);
}

#[test]
#[ignore = "scripts/test --all"]
fn floods_and_forks_are_named_and_end_with_the_run() {
    let folder = TestFolder::example();
    folder.edit("app.sh", "PERIOD=4", "PERIOD=4; yes & (setsid sleep 600 &)");
    assert_says(&folder.run(0, "app check"), &["note   The application floods its output", "Without a fault: once"]);
    folder.edit("app.sh", "yes &", "for _ in $(seq 210); do sleep 600 & done;");
    assert_says(&folder.run(1, "app check"), &["forked more than 200 processes"]);
}
