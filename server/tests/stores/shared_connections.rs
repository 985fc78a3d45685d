//! Tests that a lab stays below the connection limit of a shared Postgres.

use domain::action::Action;
use domain::event::{Kind, in_force};
use domain::ids::Endpoint;
use domain::setup::Setup;
use engine::lab::{Lab, LabConfig};
use engine::run::ActionError;
use serde_json::{Value, json};
use server::control::archive::RunArchive;
use server::live::{Limits, Sessions, StartRequest};
use tokio::process::Command;

use crate::common::learner::Learner;
use crate::common::served::{Served, serve};
use crate::common::{OwnArena, aegis, config, data_dir};
use crate::http::undo::Session;
use crate::stores::shared_stores::{addresses, names};

/// Shared stores whose Postgres has enough connections for about two runs.
struct SmallStores {
    arena: OwnArena,
}

impl SmallStores {
    async fn start() -> SmallStores {
        let arena = OwnArena::open().await;
        let mut postgres = arena.connect_postgres().await.unwrap();
        sqlx::raw_sql("alter system set max_connections = 50").execute(&mut postgres).await.unwrap();
        arena.store(Endpoint::Postgres).unwrap().restart().await.unwrap();
        SmallStores { arena }
    }

    fn variables(&self) -> [(&str, String); 2] {
        let (postgres, redis) = addresses(&self.arena);
        [("AEGIS_POSTGRES_URL", postgres), ("AEGIS_REDIS_URLS", redis.join(","))]
    }

    /// Runs `aegis matrix`, and returns its exit code, the measured matrix cells and its error output.
    async fn matrix(&self, arguments: &str) -> (Option<i32>, Vec<Value>, String) {
        let data = data_dir();
        let mut command = Command::new(aegis());
        command.args(["matrix", "--json", "--data-dir"]).arg(data.path()).args(arguments.split(' '));
        let output = command.envs(self.variables()).output().await.unwrap();
        let errors = String::from_utf8(output.stderr).unwrap();
        let json: Value = serde_json::from_slice(&output.stdout).expect(&errors);
        (output.status.code(), json["cells"].as_array().unwrap().clone(), errors)
    }

    /// Fails if Postgres has refused a connection, or if a run has left something behind.
    async fn close(self) {
        let log = std::fs::read_to_string(self.arena.folder().join("postgres.log")).unwrap();
        let refusal = log.lines().find(|line| line.contains("too many clients") || line.contains("connection slots"));
        assert_eq!(refusal, None);
        assert_eq!(names(&self.arena).await, (vec![], vec![], vec![]));
        self.arena.close().await;
    }
}

#[tokio::test]
#[ignore = "scripts/test --all"]
async fn matrix_with_32_jobs_stays_below_the_limit() {
    let stores = SmallStores::start().await;
    let selection = "--faults two-at-once --strategies pg-lease,pg-row-lock,redis-set-nx --guards all";
    let (_, cells, errors) = stores.matrix(&format!("--jobs 32 {selection}")).await;
    stores.close().await;
    // The exit code is not checked, because a cell may be inconclusive on a busy machine.
    assert_eq!(cells.len(), 12, "{errors}");
    assert!(cells.iter().all(|cell| cell["differs"] == false), "{cells:?}");
}

#[tokio::test]
#[ignore = "scripts/test --all"]
async fn cells_that_the_stores_cannot_run_are_explained() {
    let stores = SmallStores::start().await;
    let (code, _, errors) = stores.matrix("--faults fifty-waiters --strategies pg-lease").await;
    assert_eq!(code, Some(3));
    assert!(errors.contains("needs 205 connections") && errors.contains("raise max_connections"), "{errors}");
    let (code, cells, errors) = stores.matrix("--faults failover --strategies redis-set-nx").await;
    assert_eq!((code, &cells[0]["measured"]), (Some(0), &json!("not-applicable")), "{errors}");
    stores.close().await;
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "scripts/test --all"]
async fn live_session_cannot_grow_beyond_the_limit() {
    let stores = SmallStores::start().await;
    let data = data_dir();
    let served = Served::spawn(serve(data.path(), 0).envs(stores.variables()), data);
    let learner = Learner::new(&served);
    let actions = format!("/api/runs/{}/actions", learner.live_run());
    assert_eq!(learner.post(&actions, &json!({ "set": { "strategy": "pg-lease" } })).status, 202);
    assert_eq!(learner.post(&actions, &json!({ "add": "D" })).status, 202);
    for action in [json!({ "add": ["E", "F", "G"] }), json!({ "set": { "sink": "ledger" } })] {
        let refused = learner.post(&actions, &action);
        assert!(refused.status == 409 && refused.body.contains("max_connections"), "{action}: {}", refused.body);
    }
    let second_session = served.get("/lab").body;
    assert!(second_session.contains("too few free connections"), "{second_session}");
    // Replacing the learner's live session must succeed, because the old one releases its Postgres connections.
    assert_eq!(learner.press("/lab", "gated=true").status, 303);
    drop(served);
    stores.close().await;
}

#[tokio::test(flavor = "multi_thread")]
async fn undo_needs_no_further_connections() {
    let stores = SmallStores::start().await;
    let data = data_dir();
    // Nothing listens on this port.
    let mut command = serve(data.path(), 0);
    let served = Served::spawn(command.envs(stores.variables()).env("AEGIS_ETCD_URL", "http://127.0.0.1:1"), data);
    let [run, _other] = [(); 2].map(|()| Session::by_hand(&served, json!({})));
    run.steps("AAA");
    assert_eq!(run.back().0["left"], 2);
    assert_eq!(run.payments(), 0);

    let failed = run.learner.post("/api/lab/start", &json!({ "set": { "strategy": "etcd-lease" } }));
    assert!(failed.status == 409 && failed.body.contains("AEGIS_ETCD_URL"), "{}", failed.body);
    let too_many = run.learner.post("/api/lab/start", &json!({ "replicas": 24 }));
    assert!(too_many.status >= 400 && too_many.body.contains("Use fewer replicas"), "{}", too_many.body);
    run.steps("A");
    assert_eq!(run.payments(), 1);
    assert_eq!(run.learner.post("/api/lab/start", &json!({})).status, 201);
    assert_eq!((run.moves(), run.payments()), (Value::Null, 1), "the run has ended, and is stored");
    drop(served);
    stores.close().await;
}

#[tokio::test(flavor = "multi_thread")]
async fn undo_that_fails_without_room_makes_all_moves_again() {
    let stores = SmallStores::start().await;
    let deciding = tokio::spawn(decide(stores.arena.connect_postgres().await.unwrap(), [1, 0, 1, 0, 0]));
    let (postgres, redis_urls) = addresses(&stores.arena);
    let data = data_dir();
    let lab = Lab::open(LabConfig { postgres_url: Some(postgres), redis_urls, ..config(data.path()) }).await.unwrap();
    let archive = RunArchive::new(lab.clone());
    let sessions = Sessions::new(lab.clone(), archive.clone(), Limits::default(), Setup::live());
    let live = sessions.start("ann", StartRequest { replicas: Some(4), ..StartRequest::default() }).await.unwrap();
    live.act(Action::Sql(DIVIDE.to_owned())).await.unwrap();
    live.act(Action::Step { replica: "A".to_owned(), until: None }).await.unwrap();
    let moves = live.move_summary().await;

    assert!(matches!(live.undo_actions(1).await, Err(ActionError::NotUndone(_))));
    assert_eq!(live.move_summary().await, moves);
    let log = live.log().after(0);
    assert!(matches!(in_force(&log)[0].kind, Kind::Undone { .. }) && !live.log().is_ended());
    assert!(in_force(&log).iter().any(|event| matches!(event.kind, Kind::Granted { .. })));

    assert_eq!(live.undo_actions(1).await, Err(ActionError::Ended), "this time the moves cannot be made again either");
    assert!(sessions.count() == 0 && archive.log(&live.id()).await.unwrap().is_ended());
    deciding.await.unwrap();
    lab.close().await;
    stores.close().await;
}

/// A move whose success the test decides. It waits until its database has a comment, and divides by it.
const DIVIDE: &str = "do $$ declare divisor int; begin while divisor is null loop \
    select shobj_description(oid, 'pg_database') into divisor from pg_database where datname = current_database(); \
    perform pg_sleep(0.01); end loop; perform 1 / divisor; end $$";

/// Gives each execution of [`DIVIDE`] the next of `divisors`.
async fn decide(mut admin: sqlx::PgConnection, divisors: [u8; 5]) {
    let waiting = "select datname::text from pg_stat_activity \
        where application_name = 'outsider' and shobj_description(datid, 'pg_database') is null";
    let mut poll = tokio::time::interval(std::time::Duration::from_millis(10));
    for divisor in divisors {
        let mut database: Option<String> = None;
        while database.is_none() {
            poll.tick().await;
            database = sqlx::query_scalar(waiting).fetch_optional(&mut admin).await.unwrap();
        }
        let comment = format!("comment on database \"{}\" is '{divisor}'", database.unwrap());
        sqlx::raw_sql(sqlx::AssertSqlSafe(comment)).execute(&mut admin).await.unwrap();
    }
}
