//! Data of an earlier release can still be opened. See `stored-v1/README.md`.

use crate::common;

use std::path::PathBuf;
use std::process::Command;

use common::learner::Learner;
use common::served::{Served, serve};
use common::{data_dir, lab, until};
use locks::event::Event;
use locks::judge;
use locks::scenario::Scenario;
use serde_json::Value;
use server::control::Control;
use sqlx::{AssertSqlSafe, ConnectOptions, Connection};

const LEARNER: &str = "4a6373e946f0594971f316e000a728a9";
const RUN: &str = "3bd10f3e52d73a68e526acaa5123b08c";
const EVENTS: usize = 3133;

fn stored(name: &str) -> String {
    let path = PathBuf::from(env!("CARGO_MANIFEST_DIR")).join("tests/stored-v1").join(name);
    if !name.ends_with(".gz") {
        return std::fs::read_to_string(path).unwrap();
    }
    let unpacked = Command::new("gzip").arg("-dc").arg(path).output().unwrap();
    assert!(unpacked.status.success());
    String::from_utf8(unpacked.stdout).unwrap()
}

fn json(text: &str) -> Value {
    serde_json::from_str(text).unwrap_or_else(|error| panic!("{error}: {text}"))
}

/// The events of an exported run.
fn events(export: &Value) -> Vec<Event> {
    serde_json::from_value(export["events"].clone()).unwrap()
}

#[tokio::test(flavor = "multi_thread")]
async fn data_of_the_first_release_is_complete() {
    // Load the old release's database into the installed version of Postgres.
    let stores = data_dir();
    let host = lab(stores.path()).await;
    let arena = host.arena(&Default::default()).await.unwrap();
    let mut postgres = arena.connect_postgres().await.unwrap();
    sqlx::query("create database control").execute(&mut postgres).await.unwrap();
    let options = arena.postgres_options().database("control");
    let mut control = options.connect().await.unwrap();
    sqlx::raw_sql(AssertSqlSafe(stored("control.sql.gz"))).execute(&mut control).await.unwrap();
    control.close().await.unwrap();

    let (data, url) = (data_dir(), options.to_url_lossy().to_string());
    let served = Served::spawn(serve(data.path(), 0).env("DATABASE_URL", &url), data);
    let learner = Learner { lab: &served, cookie: format!("aegis_learner={LEARNER}") };

    // Check that the learner's lesson progress is unchanged.
    let mut progress = json(&learner.page("/api/lesson/progress"));
    let homework = progress.as_object_mut().unwrap().remove("homework").unwrap();
    assert_eq!(homework["lease"]["draft"], "-- a draft\nselect 1");
    assert_eq!(progress, json(&stored("progress.json")));

    // Check that the run has all its events, and that its verdict was recomputed by the current version of the judge.
    let written = json(&stored("run.json.gz"));
    let opened = json(&learner.page(&format!("/api/runs/{RUN}/export")));
    assert_eq!(events(&opened).len(), EVENTS);
    assert!(events(&opened) == events(&written), "events were changed");
    // Poll the list of runs, because the server may respond before it has finished recomputing the verdict.
    let list = || json(&learner.page("/api/runs"));
    until("the run is judged again", || list()[0]["judged"] == true).await;
    let listed = list();
    assert_eq!((listed[0]["id"].as_str(), listed[0]["judged"].as_bool()), (Some(RUN), Some(true)), "{listed}");
    assert!(listed[0]["counted"]["effects_per_slot"].as_u64() > Some(1), "{listed}");
    let judged = Control::at(&url).await.unwrap().load_run(RUN).await.unwrap().unwrap();
    assert_eq!((judged.judge, &judged.verdict), (judge::VERSION, &opened["verdict"]));

    // Check that the homework submissions and drafts of the old release are still there.
    assert!(learner.page("/homework").contains(&format!("1 of {} passed", locks::homework::EXERCISES.len())));
    assert!(
        learner.page("/homework/release").contains("return redis.call(&quot;DEL&quot;, KEYS[1]) else return 0 end")
    );
    assert!(learner.page("/homework/lease").contains("-- a draft\nselect 1"));

    // Import the exported run.
    let imported = learner.post("/api/runs/import", &written);
    assert_eq!(imported.status, 201, "{}", imported.body);
    let id = json(&imported.body)["run"].as_str().unwrap().to_owned();
    let again = json(&learner.page(&format!("/api/runs/{id}/export")));
    // Skip the first event: it contains the run's id, which the import changes.
    assert!(events(&again)[1..] == events(&written)[1..], "events were changed");

    drop(served);
    arena.close().await;
    host.close().await;
}

#[test]
fn scenario_of_the_first_release_can_be_parsed() {
    let scenario = Scenario::parse(&stored("run.toml")).unwrap();
    assert!(!scenario.steps.is_empty());
}
