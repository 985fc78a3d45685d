//! Tests of the control plane: its data survives a restart, and only one server can open it at a time. It
//! stays out of the databases of other programs.

use std::fs::{self, File};

use chrono::{DateTime, Utc};
use common::served::{Served, serve};
use common::{OwnArena, config, data_dir, lab, processes_of, until, until_async};
use engine::error::LabError;
use engine::lab::{Lab, LabConfig};
use nix::sys::signal::{Signal, kill};
use nix::unistd::Pid;
use serde_json::json;
use server::control::Control;
use server::control::place::Place;
use server::control::runs::StoredRun;
use sqlx::{AssertSqlSafe, ConnectOptions};

use crate::common;

fn run(id: &str, owner: Option<&str>, ended_ms: i64) -> StoredRun {
    let at = |ms| DateTime::<Utc>::from_timestamp_millis(ms).unwrap();
    StoredRun {
        id: id.to_owned(),
        owner: owner.map(str::to_owned),
        name: "pause-past-lease".to_owned(),
        title: "A pauses longer than its lease".to_owned(),
        tag: Some("lesson/3".to_owned()),
        script: "ab".repeat(32),
        strategy: "pg-lease".to_owned(),
        started_at: at(1_764_450_000_000),
        ended_at: at(ended_ms),
        reason: "finished".to_owned(),
        verdict: json!({ "overlaps": [] }),
        judge: 1,
        setup: json!({ "lease_ms": 3000 }),
        events: 2,
        scenario: "name = \"pause-past-lease\"\n".to_owned(),
        imported: false,
    }
}

#[tokio::test]
async fn runs_and_progress_survive_a_restart_of_the_lab() {
    let data = data_dir();
    let first = lab(data.path()).await;
    let control = Control::of(&first).await.unwrap();
    until_async("the control plane answers", async || control.ping().await.is_ok()).await;
    control.touch_learner("ann").await.unwrap();
    control.set_progress("ann", "step", &json!(1)).await.unwrap();
    control.set_progress("ann", "step", &json!(2)).await.unwrap();
    let log = "{\"seq\":1}\n".repeat(200_000);
    let runs = [run("1", Some("ann"), 1_764_450_001_000), run("2", Some("ann"), 1_764_450_002_000), run("3", None, 0)];
    for run in &runs {
        control.save_run(run, &log).await.unwrap();
    }
    // Saving a run twice must change nothing. It happens if the server crashes between saving the run and deleting its
    // journal file.
    control.save_run(&StoredRun { title: "another".to_owned(), ..runs[0].clone() }, "").await.unwrap();
    first.close().await;
    assert_eq!(processes_of(data.path()), []);

    let second = lab(data.path()).await;
    let control = Control::of(&second).await.unwrap();
    assert_eq!(control.progress("ann").await.unwrap(), [("step".to_owned(), json!(2))]);
    assert_eq!(control.load_run("1").await.unwrap().as_ref(), Some(&runs[0]));
    assert!(control.load_log("1").await.unwrap().unwrap() == log);
    assert_eq!(control.load_run("4").await.unwrap(), None);
    assert_eq!(control.load_log("4").await.unwrap(), None);
    let listed = control.list_runs("ann", 10).await.unwrap();
    assert_eq!(listed.iter().map(|run| run.id.as_str()).collect::<Vec<_>>(), ["2", "1"]);
    assert_eq!(control.list_runs("ann", 1).await.unwrap().len(), 1);

    control.name_run("1", "worth keeping").await.unwrap();
    control.save_run(&StoredRun { imported: true, ..run("5", Some("ann"), 0) }, "").await.unwrap();
    let listed = control.list_runs("ann", 1).await.unwrap();
    assert_eq!(listed.iter().map(|run| run.id.as_str()).collect::<Vec<_>>(), ["2", "1", "5"]);
    second.close().await;
}

#[tokio::test]
async fn second_server_cannot_use_the_control_plane_but_can_run_scenarios() {
    let data = data_dir();
    let first = lab(data.path()).await;
    Control::of(&first).await.unwrap();
    let second = lab(data.path()).await;
    let Err(error) = Control::of(&second).await else { panic!("two servers share a control plane") };
    assert!(matches!(error, LabError::ControlBusy { .. }));
    assert!(error.to_string().contains("another `aegis serve` is using"), "{error}");
    let arena = second.arena(&Default::default()).await.unwrap();
    arena.connect_postgres().await.unwrap();
    arena.close().await;
    first.close().await;
    // The first lab has closed, so the second lab can now open the control plane's database.
    assert_eq!(Control::of(&second).await.unwrap().progress("ann").await.unwrap(), []);
    second.close().await;
}

#[tokio::test]
async fn database_url_replaces_the_private_postgres() {
    let data = data_dir();
    let host = lab(data.path()).await;
    let arena = host.arena(&Default::default()).await.unwrap();
    let mut beside = arena.connect_postgres().await.unwrap();
    sqlx::query("create database control").execute(&mut beside).await.unwrap();
    let url = arena.postgres_options().database("control").to_url_lossy().to_string();
    let guest = Lab::open(LabConfig { database_url: Some(url), ..config(data.path()) }).await.unwrap();
    let control = Control::of(&guest).await.unwrap();
    control.save_run(&run("1", None, 0), "").await.unwrap();
    assert_eq!(control.load_log("1").await.unwrap().as_deref(), Some(""));
    assert!(!data.path().join("control").exists());
    guest.close().await;
    arena.close().await;
    host.close().await;
}

/// Creates a database in the arena's Postgres, runs `sql` in it, and returns its URL.
async fn database(arena: &OwnArena, name: &str, sql: &'static str) -> String {
    let mut postgres = arena.connect_postgres().await.unwrap();
    sqlx::query(AssertSqlSafe(format!("create database {name}"))).execute(&mut postgres).await.unwrap();
    let options = arena.postgres_options().database(name);
    sqlx::raw_sql(sql).execute(&mut options.connect().await.unwrap()).await.unwrap();
    options.to_url_lossy().to_string()
}

#[tokio::test]
async fn common_variable_does_not_count_without_the_labs_tables() {
    let arena = OwnArena::open().await;
    for (name, sql) in [
        ("empty", "select"),
        ("no_migration", "create table _sqlx_migrations (checksum bytea)"),
        ("shop", "create table orders ()"),
        ("other_schema", "create schema shop; create table shop.orders ()"),
        ("same_names", "create table learners (); create table progress (); create table runs ()"),
        ("also_sqlx", "create table _sqlx_migrations as select 1 as version, 'a'::bytea as checksum"),
    ] {
        let config = LabConfig { common_database_url: Some(database(&arena, name, sql).await), ..LabConfig::default() };
        let place = Place::choose(&config).await.unwrap();
        assert!(matches!(place, Place::Private { .. }), "{name}: {place}");
    }
    arena.close().await;
}

/// Starts and stops `aegis serve`. Returns its messages, and whether it has started a private Postgres.
fn serve_with(variables: &[(&str, &str)]) -> (String, bool) {
    let data = data_dir();
    let messages = data.path().join("messages");
    let mut command = serve(data.path(), 0);
    command.env_remove("AEGIS_DATABASE_URL").envs(variables.iter().copied()).stderr(File::create(&messages).unwrap());
    let served = Served::spawn(&mut command, data);
    (fs::read_to_string(messages).unwrap(), served.data.path().join("control").exists())
}

#[tokio::test]
async fn serve_leaves_another_programs_database_alone_and_says_where_the_data_goes() {
    let arena = OwnArena::open().await;
    let shop = database(&arena, "shop", "create table orders ()").await;
    let mut connection = arena.postgres_options().database("shop").connect().await.unwrap();
    let mut tables = async || -> i64 {
        let count = sqlx::query_scalar("select count(*) from pg_tables where schemaname = 'public'");
        count.fetch_one(&mut connection).await.unwrap()
    };

    let (messages, is_private) = serve_with(&[("DATABASE_URL", &shop)]);
    assert_eq!(tables().await, 1);
    assert!(is_private && messages.contains("stored in a private Postgres in /"), "{messages}");
    assert!(messages.contains("DATABASE_URL is ignored") && messages.contains("set AEGIS_DATABASE_URL"), "{messages}");

    let (messages, is_private) = serve_with(&[("AEGIS_DATABASE_URL", &shop), ("DATABASE_URL", "invalid")]);
    assert!(tables().await > 1);
    assert!(!is_private && messages.contains("/shop (AEGIS_DATABASE_URL)"), "{messages}");

    // The lab's tables are now beside the other one.
    let (messages, is_private) = serve_with(&[("DATABASE_URL", &shop)]);
    assert!(!is_private && messages.contains("/shop (DATABASE_URL)"), "{messages}");
    arena.close().await;
}

#[tokio::test]
async fn crashed_control_plane_is_restarted_with_its_data() {
    let data = data_dir();
    let lab = lab(data.path()).await;
    let control = Control::of(&lab).await.unwrap();
    control.save_run(&run("1", Some("ann"), 0), "{}\n").await.unwrap();
    let folder = data.path().join("control");
    let postmaster = || {
        let all = processes_of(&folder).into_iter();
        all.filter(|(_, command)| command.contains(" -D ")).map(|(pid, _)| pid).collect::<Vec<_>>()
    };
    // Poll, because a newly forked child briefly has the command line of its parent, and would be counted as a second
    // Postgres.
    let mut first = Vec::new();
    until("exactly one Postgres runs", || {
        first = postmaster();
        first.len() == 1
    })
    .await;
    kill(Pid::from_raw(i32::try_from(first[0]).unwrap()), Signal::SIGKILL).unwrap();
    let another = || postmaster().iter().any(|pid| *pid != first[0]);
    until("another Postgres runs", another).await;
    until_async("the control plane answers again", async || control.ping().await.is_ok()).await;
    assert_eq!(control.list_runs("ann", 10).await.unwrap().len(), 1);
    lab.close().await;
    assert_eq!(processes_of(data.path()), []);
}
