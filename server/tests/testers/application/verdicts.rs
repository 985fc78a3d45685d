//! Each fault has the result that the application's design implies.

use app::run::data::RunPage;
use engine::run::export::Export;
use serde_json::Value;

use super::{TestFolder, assert_says, assert_verdicts};
use crate::common::learner::Learner;
use crate::common::served::Served;
use crate::common::{self, until_some};

#[test]
fn example_loses_the_tick_of_a_crash_and_fails_that_requirement() {
    let report = TestFolder::example().test(1, "--faults kill-in-job --require kill-in-job");
    assert_verdicts(&report, &["kill-in-job: lost"]);
}

/// If only the outer script were killed, the application would go on and pay.
#[test]
fn example_behind_a_shell_script_loses_the_tick_of_a_crash_too() {
    let folder = TestFolder::example();
    folder.write("start.sh", "sh app.sh &\nwait\n");
    folder.edit("aegis.toml", "run = [\"sh app.sh", "run = [\"sh start.sh");
    assert_verdicts(&folder.test(0, "--faults kill-in-job"), &["kill-in-job: lost"]);
}

#[test]
fn example_runs_at_most_once() {
    let folder = TestFolder::example();
    // The example sleeps whole seconds, so its timers can be a second apart. The later one may then claim the tick
    // after Redis has lost the first claim, and pay twice. Here all timers fire at the tick.
    folder.edit("app.sh", "now=$(date +%s)", "now_ms=$(date +%s%3N); now=$((now_ms / 1000))");
    folder.edit("app.sh", r#"sleep "$wait_s""#, r#"sleep "$((wait_s * 1000 - now_ms % 1000))e-3""#);

    let report = folder.test(0, "--junit report.xml");
    assert_verdicts(
        &report,
        &[
            "healthy: once",
            "kill-in-job: lost",
            "kill-after-effect: once",
            "pause: once",
            "cut: once",
            "store-restart: skipped",
            "store-emptied: once",
            "rolling-restart: once",
            "long-job: overlap",
            "slow-start: once",
            "failover: once",
            "late-timer: once",
            "race: once",
            "bank-error: lost",
            "bank-error-after-paying: once",
            "all-down: skipped",
            "connection-reset: once",
        ],
    );
    assert_says(&report["advice"].to_string(), &["ran at most once", "under kill-in-job", "would not have changed"]);
    assert_says(&folder.read("report.xml"), &[r#"tests="17" skipped="5" failures="0" errors="0""#]);
}

/// The example's variant stops for good if Redis lacks a key that `setup` has written, and dies on SIGTERM.
#[test]
#[ignore = "scripts/test --all"]
fn only_an_emptied_redis_loses_what_setup_wrote() {
    let folder = TestFolder::example();
    folder.edit("aegis.toml", "period_s", "setup = \"sh -c 'redis-cli -u $REDIS_URL SET schedule on'\"\nperiod_s");
    folder.edit(
        "app.sh",
        "if [ \"$claim\"",
        "if redis-cli -u \"$REDIS_URL\" GET schedule | grep -q on && [ \"$claim\"",
    );
    folder.edit("app.sh", "trap 'wait; exit 0' TERM", "");
    let report = folder.test(1, "--require store-restart,store-emptied --faults rolling-restart");
    assert_verdicts(&report, &["store-restart: skipped", "store-emptied: stopped", "rolling-restart: lost"]);
    assert_says(&report["advice"].to_string(), &["the schedule can stop for good"]);
}

#[test]
#[ignore = "scripts/test --all"]
fn retries_on_postgres_run_at_least_once() {
    let report =
        TestFolder::retrying("").test(0, "--require kill-in-job --faults kill-after-effect,store-emptied,failover");
    // A slow failover also makes the next tick late, so only the worst word is certain.
    let worst = report["faults"].as_array().unwrap().iter().map(|cell| cell["words"][0].as_str().unwrap());
    assert_eq!(Vec::from_iter(worst), ["late", "twice", "not_applicable", "twice"], "{report:#}");
    assert_says(&report["advice"].to_string(), &["ran at least once", "would have let the bank ignore"]);
}

#[test]
#[ignore = "scripts/test --all"]
fn page_runs_a_fault_and_a_key_makes_the_bank_ignore_the_repeat() {
    let folder = TestFolder::retrying("key");
    let lab = Served::spawn(&mut folder.command("serve --port 0 --app aegis.toml"), folder.0);
    let learner = Learner::new(&lab);
    assert_says(&learner.page("/app"), &["not run yet", "Postgres keeps its data"]);
    assert_eq!(learner.press("/app", "fault=kill-after-effect").status, 303);
    assert_eq!(learner.press("/app", "").status, 409);
    let row = until_some("the result", || {
        Some(learner.json::<Value>("/api/app")["rows"][2].clone()).filter(|row| row["is_running"] == false)
    });
    assert_eq!(row["shown"]["summary"], "once, a repeat was refused", "{row:#}");
    let run = row["run"].as_str().unwrap();
    assert_says(&learner.page(&format!("/runs/{run}")), &["Paid once", "repeat ignored", "tab-output"]);
    let export = learner.page(&format!("/api/runs/{run}/export"));
    assert_says(&export, &["A has started <b>", "update ticks set done"]);
    assert!(!export.contains("retry.sh"), "a log must not contain a command line");
    assert_eq!(learner.ask("POST", "/api/runs/import", "application/json", &export).status / 100, 2);
}

#[test]
#[ignore = "scripts/test --all"]
fn page_begins_with_the_last_test_and_a_run_opens_at_its_fault() {
    let folder = TestFolder::example();
    folder.test(0, "--faults kill-in-job");
    let row = |lab: &Served| Learner::new(lab).json::<Value>("/api/app")["rows"][1].clone();
    let lab = Served::spawn(&mut folder.command("serve --port 0 --app aegis.toml"), common::data_dir());
    assert_eq!(row(&lab)["shown"]["summary"], "lost");
    assert_says(&Learner::new(&lab).page("/app"), &["/matrix/recorded/kill-in-job--app.", "Open the run of 20"]);
    let stem = row(&lab)["recorded"]["stem"].as_str().unwrap().to_owned();
    drop(lab);

    let events = Export::read(folder.read(&format!("matrix/{stem}.json")).as_bytes()).unwrap().events;
    let log: Vec<_> = events.iter().map(|event| (**event).clone()).collect();
    let page = app::document(app::Page::Run(Box::new(RunPage::new(String::new(), &log, false, false))), None);
    let (_, outcome_line) = page.split_once("lab-said").unwrap();
    assert_says(outcome_line.split("</div>").next().unwrap(), &["Never paid"]);

    folder.edit("aegis.toml", "period_s = 4", "period_s = 5");
    let lab = Served::spawn(&mut folder.command("serve --port 0 --app aegis.toml"), folder.0);
    assert_eq!(row(&lab)["shown"], Value::Null);
}

#[test]
#[ignore = "scripts/test --all"]
fn page_follows_later_tests_and_names_the_results_of_earlier_ones() {
    let folder = TestFolder::example();
    let lab = Served::spawn(&mut folder.command("serve --port 0 --app aegis.toml"), common::data_dir());
    let page = || Learner::new(&lab).json::<Value>("/api/app");
    let test = |status, fault: &str| {
        common::output_with_status(&mut folder.command(&format!("app test --faults {fault}")), status)
    };
    assert_eq!(page()["rows"][0]["shown"], Value::Null);

    folder.edit("app.sh", "= OK", "!= NEVER");
    test(1, "kill-after-effect");
    assert_eq!(page()["rows"][0]["shown"]["summary"], "twice");
    assert!(!page()["answer"].to_string().contains("before your latest test"));
    let first = page()["rows"][0]["recorded"]["stem"].as_str().unwrap().to_owned();

    folder.edit("app.sh", "!= NEVER", "= OK");
    test(0, "kill-in-job");
    assert_eq!(page()["rows"][0]["shown"]["summary"], "once");
    assert_says(&page()["answer"][0].to_string(), &["before your latest test: kill-after-effect."]);

    // The link of the first report still shows the double payment.
    let opened = lab.get(&format!("/matrix/recorded/{first}"));
    assert_says(&Learner::new(&lab).page(opened.header("location").unwrap()), &["Paid twice"]);

    // Nobody opens it who knows only the application's name and the test's number.
    let (guess, _) = first.split_once(".1.").unwrap();
    for guess in [guess.to_owned(), format!("{guess}.1")] {
        assert_eq!(lab.get(&format!("/matrix/recorded/{guess}")).status, 404);
    }

    let stem = page()["rows"][1]["recorded"]["stem"].as_str().unwrap().to_owned();
    folder.write(&format!("matrix/{stem}.json"), "{");
    assert_eq!(page()["rows"][1]["shown"], Value::Null);
}

/// Each replica runs every tick, with a key of its own that it sends only with the effect.
#[test]
#[ignore = "scripts/test --all"]
fn a_bad_run_without_a_fault_is_shown_unasked() {
    let folder = TestFolder::example();
    let calls = r#"job=$(curl -fsS "$AEGIS_JOB_URL/begin?slot=$1")
        curl -fsS -H "Idempotency-Key: $AEGIS_REPLICA$1" "$job/effect" "$job/end" #"#;
    folder.edit("app.sh", " NX ", " ").edit("app.sh", "curl -fsSL", calls);
    let report = folder.test(1, "--faults kill-after-effect");
    assert_verdicts(&report, &["healthy: twice", "kill-after-effect: twice"]);
    assert_says(&report["advice"].to_string(), &["both find a tick free", "the repeat had another key"]);
}

/// The claim expires after a second, and B comes up only when A has begun another tick.
#[test]
#[ignore = "scripts/test --all"]
fn slow_start_waits_for_a_tick_that_the_new_replica_has_seen() {
    let folder = TestFolder::example();
    let gate = r#"ticked=ticked.$(echo "$AEGIS_JOB_URL" | cut -d/ -f3)
        if [ "$AEGIS_REPLICA" = B ]; then rm -f "$ticked"; until [ -e "$ticked" ]; do sleep 0.05; done; fi
        trap "#;
    folder.edit("app.sh", "EX 3600)", "EX 1); touch \"$ticked\"").edit("app.sh", "trap ", gate);
    let report = folder.results("--faults slow-start");
    assert_eq!(report["faults"].as_array().unwrap().last().unwrap()["verdict"], "twice", "{report:#}");
}

#[test]
#[ignore = "scripts/test --all"]
fn replicas_without_a_store_pay_twice() {
    let folder = TestFolder::example();
    folder.edit("aegis.toml", "store = \"redis\"", "store = \"none\"");
    folder.edit("app.sh", "claim=$(redis-cli", "claim=OK #").edit("app.sh", "?slot=$1", "");
    let text = folder.run(1, "app test --replicas 3 --require healthy --record runs");
    assert_says(
        &text,
        &["FAILED: The job must survive healthy, but did not.", "paid 3 times, by A, B and C", "even without a fault"],
    );
    assert_says(&text, &["Run: runs/healthy--app."]);
}

#[test]
fn a_job_without_a_lock_fails_by_default_and_its_page_keeps_its_secrets() {
    let folder = TestFolder::example();
    let calls = r#"echo "output-hunter2"; redis-cli -u "$REDIS_URL" SET password request-hunter2
        curl -fsSL "$AEGIS_JOB_URL/run?slot=$1&item=%60item-hunter2%3Cb%3E&idempotency_key=$AEGIS_REPLICA-$1-hunter2" #"#;
    folder.edit("app.sh", "= OK", "!= NEVER").edit("app.sh", "curl -fsSL", calls);
    folder.edit("aegis.toml", "sh app.sh", "sh app.sh command-hunter2");

    let text = folder.run(1, "app test --faults healthy --junit report.xml --html report.html");
    assert!(text.starts_with("FAILED: The job did not survive healthy") && text.contains("item-hunter2"), "{text}");
    assert_says(&folder.read("report.xml"), &["<failure"]);

    let page = folder.read("report.html");
    assert_says(
        &page,
        &["FAILED: The job did not", "Paid twice", "is-paid-again", "Not selected: ", "a tick every 4 s"],
    );
    for unwanted in ["hunter2", "<script", "<link", "src=", "href=\"/", "href=\"http", "@import"] {
        assert!(!page.contains(unwanted), "{unwanted} in {page}");
    }
}

#[test]
#[ignore = "scripts/test --all"]
fn an_owner_that_is_the_process_id_fails_and_a_random_one_passes() {
    let with_owner = |owner: &str| {
        let folder = TestFolder::example();
        let read_back = r#"NX EX 3600); [ "$(redis-cli -u "$REDIS_URL" GET "claimed:$1")" = "$me" ] && claim=OK"#;
        folder.edit("app.sh", r#""$AEGIS_REPLICA" NX EX 3600)"#, &format!("\"$me\" {read_back}"));
        folder.edit("app.sh", "PERIOD=4", &format!("PERIOD=4; me={owner}"));
        folder
    };

    let text = with_owner("$$").run(1, "app test --faults kill-after-effect");
    assert_says(&text, &["will not work in pods", "just the process id"]);

    let text = with_owner("$$-$(od -An -N4 -tx4 /dev/urandom | tr -d ' ')").run(0, "app test --faults healthy");
    assert!(!text.contains("process id") && !text.contains("host name"), "{text}");
}

#[test]
fn replicas_that_count_their_own_intervals_pay_twice_despite_a_lock() {
    let folder = TestFolder(common::data_dir());
    let script = r#"curl -fsS "$AEGIS_JOB_URL/ready"
        redis() { redis-cli -u "$REDIS_URL" "$@"; }
        while sleep 6; do [ "$(redis SET lock 1 NX)" = OK ] && curl -fsSL "$AEGIS_JOB_URL/run" && redis DEL lock & done"#;
    folder.write("app.sh", script);
    folder.write("aegis.toml", "store = 'redis'\nrun = 'sh app.sh'\nperiod_s = 6\naligned = false");
    assert_says(&folder.run(1, "app test --require healthy"), &["paid twice", "counts its own interval"]);
}

/// The job runs at a fixed rate, and its first run needs 2 s to reach the bank.
#[test]
fn a_slow_first_run_is_no_double_payment() {
    let folder = TestFolder(common::data_dir());
    let script = r#"curl -fsS "$AEGIS_JOB_URL/ready"
        pay() { curl -fsSL "$AEGIS_JOB_URL/run"; }
        { sleep 2 && pay; } &
        while sleep 4; do pay & done"#;
    folder.write("app.sh", script);
    folder.write("aegis.toml", "store = 'none'\nrun = 'sh app.sh'\nperiod_s = 4\naligned = false");
    assert_verdicts(&folder.test(0, "--replicas 1 --require healthy"), &["healthy: once"]);
}

/// The deployment replaces both replicas before either has run a second job.
#[test]
#[ignore = "scripts/test --all"]
fn slow_first_runs_after_a_deployment_are_no_double_payment() {
    let folder = TestFolder(common::data_dir());
    let script = r#"curl -fsS "$AEGIS_JOB_URL/ready"
        trap 'wait; exit 0' TERM
        warm_up=2
        while true; do
            if [ "$(redis-cli -u "$REDIS_URL" SET lock 1 NX PX 3900)" = OK ]; then
                { sleep "$warm_up" && curl -fsSL "$AEGIS_JOB_URL/run"; } &
                warm_up=0
            fi
            sleep 0.2
        done"#;
    folder.write("app.sh", script);
    folder.write("aegis.toml", "store = 'redis'\nrun = 'sh app.sh'\nperiod_s = 4\nrecover_s = 4\naligned = false");
    let output = folder.command("app test --faults rolling-restart").output().unwrap();
    let text = String::from_utf8(output.stdout).unwrap();
    assert!(text.contains("rolling-restart") && !text.contains("paid twice"), "{text}");
}

#[test]
#[ignore = "scripts/test --all"]
fn a_refusal_is_shown_whether_the_job_ignores_it_or_never_gets_past_it() {
    let folder = TestFolder::example();
    folder.edit("app.sh", "= OK", "!= NEVER");
    assert_says(&folder.run(1, "app test --require healthy"), &["ran the job after the store had refused it"]);

    folder.write("aegis.toml", "store = 'redis'\nrun = 'sh app.sh'\nperiod_s = 4\nsetup = 'sh ask.sh'");
    folder.write("ask.sh", r#"redis-cli -u "$REDIS_URL" SETNX lock 1"#);
    folder.write("app.sh", r#"curl -fsS "$AEGIS_JOB_URL/ready"; while sleep 4; do sh ask.sh; done"#);
    assert_verdicts(&folder.test(1, "--require healthy,cut"), &["healthy: skipped", "cut: inconclusive"]);
    assert_says(&folder.run(1, "app check"), &["`SETNX lock 1`, and got `0`", "why the store refuses"]);
}

#[test]
#[ignore = "scripts/test --all"]
fn what_python_prints_is_in_the_run_although_it_never_flushes() {
    let folder = TestFolder::example();
    folder.write("start.py", "import os\nprint('Printed and not flushed')\nos.execvp('sh', ['sh', 'app.sh'])\n");
    folder.write("aegis.toml", "store = 'redis'\nrun = 'python3 start.py'\nperiod_s = 4");
    let report = folder.test(0, "--faults healthy --record runs");
    assert_says(&folder.read(report["faults"][0]["run"].as_str().unwrap()), &["Printed and not flushed"]);
}
