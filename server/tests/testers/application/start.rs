//! How replicas start and end: slowly, with a port, behind a launcher, and in turns.

use super::{TestFolder, assert_says};

const READY: &str = r#"curl -fsS "$AEGIS_JOB_URL/ready""#;

/// The example, which first sends a query, then needs so many seconds, and never calls `ready`.
fn migrating(seconds: u32) -> TestFolder {
    let folder = TestFolder::example();
    folder.edit("app.sh", READY, &format!(r#"redis-cli -u "$REDIS_URL" GET version; echo migrated; sleep {seconds}"#));
    folder
}

#[test]
#[ignore = "scripts/test --all"]
fn a_start_over_the_limit_gets_that_limit_and_its_output() {
    let folder = migrating(600);
    folder.edit("aegis.toml", "period_s", "start_s = 1\nperiod_s");
    assert_says(&folder.run(1, "app check"), &["start limit of 1 s", "may still be starting", "`start_s`", "migrated"]);
}

/// If the query counted as a sign of life, the deployment would stop B while A is starting, and ticks would be skipped.
#[test]
#[ignore = "scripts/test --all"]
fn a_deployment_waits_for_a_replica_that_has_only_migrated() {
    migrating(12).run(0, "app test --require rolling-restart");
}

#[test]
#[ignore = "scripts/test --all"]
fn each_replica_gets_a_port_and_a_fixed_one_is_named() {
    let folder = TestFolder::example();
    let taken = std::net::TcpListener::bind("127.0.0.1:0").unwrap();
    folder.write("web.sh", r#"exec redis-server --bind 127.0.0.1 --save '' --port "$PORT""#);
    folder.edit("aegis.toml", r#""sh app.sh""#, r#""sh app.sh", "sh web.sh""#);
    let text = folder.run(0, "app check");
    assert!(!text.contains("ended by itself"), "{text}");
    folder.edit("web.sh", "$PORT", &taken.local_addr().unwrap().port().to_string());
    folder.edit("aegis.toml", r#""sh app.sh", "#, "");
    assert_says(&folder.run(1, "app check"), &["A port seems to be taken", "$PORT"]);
}

#[test]
fn a_crash_shows_its_error_although_other_lines_follow() {
    let folder = TestFolder::example();
    folder.edit("app.sh", "PERIOD=4", "echo Welcome; echo 'Caused by: no driver'; seq -f 'closing pool %g' 30; exit 1");
    let text = folder.run(1, "app check");
    assert_says(&text, &["Caused by: no driver", "closing pool 30"]);
    assert!(!text.contains("Welcome"), "{text}");
}

#[test]
#[ignore = "scripts/test --all"]
fn a_launcher_that_keeps_sigterm_to_itself_is_named() {
    let folder = TestFolder::example();
    folder.write("start.sh", "sh app.sh\nexit");
    folder.edit("aegis.toml", "sh app.sh", "bash start.sh");
    assert_says(&folder.run(1, "app test --require rolling-restart"), &["SIGTERM went to `bash` and did not reach"]);
    folder.write("start.sh", "exec sh app.sh");
    let text = folder.run(0, "app test --require rolling-restart");
    assert!(!text.contains("SIGTERM went to"), "{text}");
}

#[test]
#[ignore = "scripts/test --all"]
fn jobs_limits_the_runs_at_once() {
    for (jobs, do_meet) in [(1, false), (2, true)] {
        let folder = TestFolder::example();
        // A replica holds this file for as long as it lives, so it notices its namesake of another run.
        folder.edit("app.sh", "PERIOD=4", r#"PERIOD=4; exec 9>"alive-$AEGIS_REPLICA"; flock -n 9 || touch met"#);
        folder.run(0, &format!("app test --faults long-job --jobs {jobs}"));
        assert_eq!(folder.0.path().join("met").exists(), do_meet, "--jobs {jobs}");
    }
}
