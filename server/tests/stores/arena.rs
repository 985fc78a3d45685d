//! Tests of `Arena`, the set of stores for one run, against real Postgres and Redis processes.

use std::collections::BTreeMap;
use std::time::Duration;

use common::{config, data_dir, lab, processes_of, until};
use domain::ids::Endpoint;
use domain::setup::NodeSetup;
use engine::arena::Arena;
use engine::lab::Lab;
use engine::link::Upstream;
use sqlx::{ConnectOptions, Connection, Row};

use crate::common;

async fn check_stores(arena: &Arena) {
    let mut postgres = arena.connect_postgres().await.unwrap();
    let names: Vec<String> =
        sqlx::query_scalar("select name from schedules order by position").fetch_all(&mut postgres).await.unwrap();
    assert_eq!(names, ["settle-invoices", "dispatch-orders", "send-digests"]);
    for node in 1..=Endpoint::REDIS_NODES {
        let mut redis = arena.connect_redis(node).await.unwrap();
        let pong: String = redis::cmd("PING").query_async(&mut redis).await.unwrap();
        assert_eq!(pong, "PONG");
    }
}

#[tokio::test]
async fn an_arena_has_working_stores_and_leaves_nothing_when_closed() {
    let data = data_dir();
    let lab = lab(data.path()).await;
    let arena = lab.arena(&BTreeMap::new()).await.unwrap();
    check_stores(&arena).await;
    for endpoint in Endpoint::of_replicas() {
        let upstream = arena.upstream(endpoint);
        match endpoint {
            Endpoint::Bank => assert_eq!(upstream, None),
            _ => assert!(matches!(upstream, Some(Upstream::Unix(path)) if path.exists())),
        }
    }
    let folder = arena.folder().to_owned();
    arena.close().await;
    assert!(!folder.exists());
    assert_eq!(processes_of(&folder), []);
    lab.close().await;
    assert_eq!(processes_of(data.path()), []);
    assert_eq!(std::fs::read_dir(data.path().join("labs")).unwrap().count(), 1, "only the lock file is left");
}

#[tokio::test]
async fn an_arena_in_the_folder_of_an_earlier_one_has_none_of_its_data() {
    const STATE: &str = "select (select count(*) from schedules) || ' ' || (to_regclass('mine') is null) || ' ' \
        || (select count(*) from pg_database) || ' ' || current_setting('work_mem') || ' ' || nextval('audit_id_seq')";
    let data = data_dir();
    let lab = Lab::open(engine::lab::LabConfig { no_spare_arena: true, ..config(data.path()) }).await.unwrap();

    let mut seen = Vec::new();
    // The second arena ends with its changes still in the write-ahead log.
    for last_statement in ["checkpoint", "select 1", "select 1"] {
        let arena = lab.arena_with_nodes(&BTreeMap::new(), Vec::new()).await.unwrap();
        let mut postgres = arena.connect_postgres().await.unwrap();
        let state: String = sqlx::query_scalar(STATE).fetch_one(&mut postgres).await.unwrap();
        let version_file = std::fs::metadata(arena.folder().join("postgres/PG_VERSION")).unwrap();
        seen.push((state, std::os::unix::fs::MetadataExt::ctime_nsec(&version_file)));

        for sql in [
            "delete from schedules",
            "create table mine as select 1",
            "create database mine",
            "alter system set work_mem = '5MB'",
            last_statement,
        ] {
            sqlx::query(sql).execute(&mut postgres).await.unwrap();
        }
        arena.close().await;
    }
    lab.close().await;

    assert_eq!(seen[0].0, "3 true 3 4MB 1");
    assert_eq!(seen[1..], [seen[0].clone(), seen[0].clone()], "the same state, in the same files");
}

#[tokio::test]
async fn replicas_have_only_the_rights_that_strategies_need() {
    let arena = common::OwnArena::open().await;
    let login = arena.postgres_login();
    assert_eq!(login.password, None);
    let options = arena.postgres_options().username(&login.user).password("").database(&login.database);
    let mut replica = sqlx::ConnectOptions::connect(&options).await.unwrap();
    for allowed in [
        "insert into locks values ('l', 't', 'A', now(), now() + interval '1 second')",
        "update locks set token = null where name = 'l'",
        "insert into lock_epochs values ('l', 1) on conflict (name) do update set epoch = lock_epochs.epoch + 1",
        "insert into audit (attempt, schedule, fire_at, replica, outcome) values ('A.1.1', 's', now(), 'A', 'executed')",
    ] {
        sqlx::query(sqlx::AssertSqlSafe(allowed)).execute(&mut replica).await.unwrap();
    }
    for refused in [
        "update audit set outcome = 'skipped'",
        "delete from ledger",
        "update schedules set cron = ''",
        "create table x ()",
    ] {
        let error = sqlx::query(sqlx::AssertSqlSafe(refused)).execute(&mut replica).await.unwrap_err();
        assert_eq!(error.as_database_error().unwrap().code().unwrap(), "42501", "{refused}");
    }
    // The superuser needs a password, even on the private socket.
    let options = arena.postgres_options().password("wrong");
    assert!(sqlx::ConnectOptions::connect(&options).await.is_err());
    arena.close().await;
}

#[tokio::test]
async fn every_change_of_a_row_is_announced() {
    let arena = common::OwnArena::open().await;
    let pool = sqlx::PgPool::connect_with(arena.postgres_options()).await.unwrap();
    let mut listener = sqlx::postgres::PgListener::connect_with(&pool).await.unwrap();
    listener.listen("aegis_rows").await.unwrap();
    let long = "x".repeat(9000);
    sqlx::query("insert into locks (name, token, expires_at) values ('l', $1, now())")
        .bind("t")
        .execute(&pool)
        .await
        .unwrap();
    sqlx::query("update locks set token = $1").bind(&long).execute(&pool).await.unwrap();
    sqlx::query("delete from locks").execute(&pool).await.unwrap();
    let mut notices = Vec::new();
    for _ in 0..3 {
        let notice = tokio::time::timeout(Duration::from_secs(30), listener.recv()).await.unwrap().unwrap();
        let notice: serde_json::Value = serde_json::from_str(notice.payload()).unwrap();
        assert_eq!((notice["table"].as_str(), notice["key"].as_str()), (Some("locks"), Some("l")));
        notices.push(notice);
    }
    assert_eq!((notices[0]["op"].as_str(), notices[0]["row"]["token"].as_str()), (Some("insert"), Some("t")));
    assert_eq!((notices[1]["op"].as_str(), notices[1]["too_long"].as_bool()), (Some("update"), Some(true)));
    assert_eq!((notices[2]["op"].as_str(), notices[2]["row"].is_null()), (Some("delete"), true));
    drop(listener);
    pool.close().await;
    arena.close().await;
}

#[tokio::test]
async fn stores_can_be_stopped_continued_killed_and_restarted() {
    let arena = common::OwnArena::open().await;
    let postgres = arena.store(Endpoint::Postgres).unwrap();
    let mut connection = arena.connect_postgres().await.unwrap();
    let backend: i32 = sqlx::query_scalar("select pg_backend_pid()").fetch_one(&mut connection).await.unwrap();

    postgres.stop().await.unwrap();
    let state = |pid: i32| std::fs::read_to_string(format!("/proc/{pid}/stat")).unwrap();
    assert!(state(backend).contains(") T "), "backends must be stopped too");
    let answer = sqlx::query("select 1").execute(&mut connection);
    assert!(tokio::time::timeout(Duration::from_millis(200), answer).await.is_err());
    postgres.cont().await.unwrap();
    drop(connection);

    // Committed data survives an immediate restart and a kill.
    let mut connection = arena.connect_postgres().await.unwrap();
    sqlx::query("insert into lock_epochs values ('l', 7)").execute(&mut connection).await.unwrap();
    postgres.restart().await.unwrap();
    assert_eq!(postgres.incarnation(), 2);
    let epoch = "select epoch from lock_epochs";
    let mut connection = arena.connect_postgres().await.unwrap();
    assert_eq!(sqlx::query(epoch).fetch_one(&mut connection).await.unwrap().get::<i64, _>(0), 7);
    postgres.kill().await.unwrap();
    assert!(postgres.process().await.is_none());
    assert!(arena.connect_postgres().await.is_err());
    postgres.start().await.unwrap();
    let mut connection = arena.connect_postgres().await.unwrap();
    assert_eq!(sqlx::query(epoch).fetch_one(&mut connection).await.unwrap().get::<i64, _>(0), 7);

    // A Redis node must come back empty after a kill.
    let node = arena.store(Endpoint::Redis(3)).unwrap();
    let mut redis = arena.connect_redis(3).await.unwrap();
    redis::cmd("SET").arg("k").arg("v").query_async::<()>(&mut redis).await.unwrap();
    node.kill().await.unwrap();
    assert!(arena.connect_redis(3).await.is_err());
    node.start().await.unwrap();
    let mut redis = arena.connect_redis(3).await.unwrap();
    let size: u64 = redis::cmd("DBSIZE").query_async(&mut redis).await.unwrap();
    assert_eq!(size, 0);
    arena.close().await;
}

#[tokio::test]
async fn the_warm_arena_applies_node_settings_and_keeps_them() {
    let data = data_dir();
    let mut config = config(data.path());
    config.no_spare_arena = false;
    let lab = Lab::open(config).await.unwrap();
    let setup = NodeSetup {
        maxmemory: Some("10mb".to_owned()),
        maxmemory_policy: Some("allkeys-lru".to_owned()),
        cluster: false,
    };
    let arena = lab.arena(&BTreeMap::from([("redis-2".to_owned(), setup)])).await.unwrap();
    arena.store(Endpoint::Redis(2)).unwrap().restart().await.unwrap();
    for (node, wanted) in [(2, "10485760"), (1, "0")] {
        let mut redis = arena.connect_redis(node).await.unwrap();
        let memory: Vec<String> =
            redis::cmd("CONFIG").arg("GET").arg("maxmemory").query_async(&mut redis).await.unwrap();
        assert_eq!(memory[1], wanted);
    }
    arena.close().await;
    lab.close().await;
    assert_eq!(processes_of(data.path()), []);
}

/// The id of the shared memory segment that a cluster uses.
fn shared_memory_of(postgres: &std::path::Path) -> Option<String> {
    let text = std::fs::read_to_string(postgres.join("postmaster.pid")).ok()?;
    Some(text.lines().nth(6)?.split_whitespace().nth(1)?.to_owned())
}

#[tokio::test]
async fn the_shared_memory_of_a_killed_postgres_is_freed() {
    let data = data_dir();
    let lab = lab(data.path()).await;
    let arena = lab.arena(&BTreeMap::new()).await.unwrap();
    let segment = shared_memory_of(&arena.folder().join("postgres")).unwrap();
    let listed = || {
        let text = std::fs::read_to_string("/proc/sysvipc/shm").unwrap();
        text.lines().any(|line| line.split_whitespace().nth(1) == Some(&segment))
    };
    assert!(listed());
    arena.store(Endpoint::Postgres).unwrap().kill().await.unwrap();
    assert!(listed(), "the kill should leave a segment behind");
    arena.close().await;
    assert!(!listed());
    lab.close().await;
}

#[tokio::test]
async fn a_dropped_arena_is_removed() {
    let data = data_dir();
    let lab = lab(data.path()).await;
    let arena = lab.arena(&BTreeMap::new()).await.unwrap();
    let folder = arena.folder().to_owned();
    drop(arena);
    until("the folder is gone", || !folder.exists()).await;
    assert_eq!(processes_of(&folder), []);
    lab.close().await;
}

#[tokio::test]
async fn two_labs_in_one_folder_do_not_disturb_each_other() {
    let data = data_dir();
    let (one, other) = tokio::join!(lab(data.path()), lab(data.path()));
    let (first, second) = (one.arena(&BTreeMap::new()).await.unwrap(), other.arena(&BTreeMap::new()).await.unwrap());
    first.close().await;
    one.close().await;
    check_stores(&second).await;
    // At start-up, a lab removes the folders of crashed labs. It must keep the folder of the arena `second`, which is
    // still running.
    let third = lab(data.path()).await;
    check_stores(&second).await;
    second.close().await;
    other.close().await;
    third.close().await;
    assert_eq!(processes_of(data.path()), []);
}

#[tokio::test]
async fn a_reader_can_neither_change_data_nor_read_files() {
    let arena = common::OwnArena::open().await;
    let mut reader = arena.reader_options().connect().await.unwrap();
    let sees: i64 = sqlx::query_scalar("select count(*) from schedules").fetch_one(&mut reader).await.unwrap();
    assert_eq!(sees, 3);
    for (sql, code) in [
        // Each statement is paired with the SQLSTATE code that it must fail with.
        ("set transaction read write", "25001"),
        ("select settle('A.1.1', 'l', 's', now(), 'A', 1, '{}')", "25006"),
        ("with gone as (delete from schedules returning 1) select count(*) from gone", "25006"),
        ("select nextval('lock_epochs_minted')", "42501"),
        ("select pg_read_file('PG_VERSION')", "42501"),
        ("select count(*) from pg_ls_dir('.')", "42501"),
        ("select lo_import('/etc/hostname')::int", "42501"),
        ("select count(*) from pg_authid", "42501"),
        ("select set_config('role', 'aegis', false)", "42501"),
        ("select pg_sleep(60)", "57014"),
    ] {
        let mut transaction = reader.begin().await.unwrap();
        sqlx::query("select 1").execute(&mut *transaction).await.unwrap();
        let error = sqlx::query(sql).execute(&mut *transaction).await.expect_err(sql);
        assert_eq!(error.as_database_error().and_then(|error| error.code()).as_deref(), Some(code), "{sql}: {error}");
    }
    // The read-only role cannot write even after it turns off `default_transaction_read_only`.
    sqlx::query("set default_transaction_read_only = off").execute(&mut reader).await.unwrap();
    let denied = sqlx::query("delete from schedules").execute(&mut reader).await.unwrap_err();
    assert!(denied.to_string().contains("permission denied"), "{denied}");

    let mut redis = arena.connect_redis(2).await.unwrap();
    redis::cmd("SET").arg("lock:x").arg("t").query_async::<()>(&mut redis).await.unwrap();
    let mut reader = arena.connect_redis_reader(2).await.unwrap();
    let value: String = redis::cmd("GET").arg("lock:x").query_async(&mut reader).await.unwrap();
    assert_eq!(value, "t");
    for command in [
        "SET lock:x u",
        "DEL lock:x",
        "FLUSHALL",
        "CONFIG GET dir",
        "EVAL return 0",
        "SHUTDOWN NOSAVE",
        "ACL LIST",
        "CLIENT KILL TYPE normal",
        "MULTI",
        "PUBLISH c m",
        "XREAD BLOCK 0 STREAMS s $",
    ] {
        let mut words = command.split(' ');
        let mut asked = redis::cmd(words.next().unwrap());
        for word in words {
            asked.arg(word);
        }
        let error = asked.query_async::<redis::Value>(&mut reader).await.expect_err(command);
        assert_eq!(error.code(), Some("NOPERM"), "{command}: {error}");
    }
    arena.close().await;
}
