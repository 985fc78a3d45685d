//! Tests of runs that share external stores (`AEGIS_POSTGRES_URL`, `AEGIS_REDIS_URLS`). Each run gets its own database
//! and key prefix (an arena). A second lab provides the stores.

use std::collections::BTreeMap;

use common::{config, data_dir};
use domain::ids::Endpoint;
use engine::arena::Arena;
use engine::lab::{Lab, LabConfig};
use engine::link::Upstream;
use engine::run::runner::{RunOutcome, run};
use scenario::Scenario;
use sqlx::{ConnectOptions, Connection};

use crate::common;

/// The URLs of the Postgres and of the Redis nodes.
pub fn addresses(host: &Arena) -> (String, Vec<String>) {
    let nodes = (1..=5).map(|node| match host.upstream(Endpoint::Redis(node)) {
        Some(Upstream::Unix(path)) => format!("redis+unix://{}", path.display()),
        other => panic!("{other:?}"),
    });
    (host.postgres_options().to_url_lossy().to_string(), nodes.collect())
}

/// Returns the databases, Postgres roles and Redis keys that runs have created in the shared stores.
pub async fn names(host: &Arena) -> (Vec<String>, Vec<String>, Vec<String>) {
    let mut postgres = host.connect_postgres().await.unwrap();
    let like = |table: &str, column: &str| {
        sqlx::AssertSqlSafe(format!("select {column}::text from {table} where {column} like 'aegis\\_arena\\_%'"))
    };
    let databases = sqlx::query_scalar(like("pg_database", "datname")).fetch_all(&mut postgres).await.unwrap();
    let roles = sqlx::query_scalar(like("pg_roles", "rolname")).fetch_all(&mut postgres).await.unwrap();
    let mut redis = host.connect_redis(1).await.unwrap();
    let keys = redis::cmd("KEYS").arg("aegis_arena_*").query_async(&mut redis).await.unwrap();
    (databases, roles, keys)
}

#[tokio::test]
async fn arenas_are_isolated_and_cleaned_up_even_after_a_crash() {
    let host = common::OwnArena::open().await;
    let (postgres, redis) = addresses(&host);
    let guest_data = data_dir();
    let shared = LabConfig { postgres_url: Some(postgres), redis_urls: redis, ..config(guest_data.path()) };
    let guest = Lab::open(shared.clone()).await.unwrap();
    assert!(!guest.has_private_stores());
    let nodes = BTreeMap::new();
    let (one, other) = tokio::join!(guest.arena(&nodes), guest.arena(&nodes));
    let (one, other) = (one.unwrap(), other.unwrap());
    assert!(one.store(Endpoint::Postgres).is_none() && one.stores().next().is_none());
    assert_ne!(one.key_prefix(), other.key_prefix());

    // A replica can connect to its own run's database, but not to another run's.
    let login = one.postgres_login();
    let replica = one
        .postgres_options()
        .username(&login.user)
        .password(login.password.as_deref().unwrap())
        .database(&login.database);
    let mut connection = replica.connect().await.unwrap();
    sqlx::query("insert into lock_epochs values ('l', 1)").execute(&mut connection).await.unwrap();
    assert!(replica.clone().database(&other.postgres_login().database).connect().await.is_err());
    let mut beside = other.connect_postgres().await.unwrap();
    let rows: i64 = sqlx::query_scalar("select count(*) from lock_epochs").fetch_one(&mut beside).await.unwrap();
    assert_eq!(rows, 0);
    let mut node = one.connect_redis(1).await.unwrap();
    redis::cmd("SET").arg(format!("{}lock", one.key_prefix())).arg("t").query_async::<()>(&mut node).await.unwrap();
    // The read-only Postgres user can read its own run's database, but no other.
    let mut reader = one.reader_options().connect().await.unwrap();
    let rows: i64 = sqlx::query_scalar("select count(*) from lock_epochs").fetch_one(&mut reader).await.unwrap();
    assert_eq!(rows, 1);
    reader.close().await.unwrap();
    let elsewhere = one.reader_options().database(&other.postgres_login().database);
    assert!(elsewhere.connect().await.is_err());
    let mut reader = one.connect_redis_reader(1).await.unwrap();
    let get = async |reader: &mut redis::aio::MultiplexedConnection, prefix: &str| {
        redis::cmd("GET").arg(format!("{prefix}lock")).query_async::<Option<String>>(reader).await
    };
    assert_eq!(get(&mut reader, one.key_prefix()).await.unwrap().as_deref(), Some("t"));
    assert!(get(&mut reader, other.key_prefix()).await.is_err());
    let (databases, roles, keys) = names(&host).await;
    // Each arena has a second database, for its bank.
    assert_eq!((databases.len(), roles.len(), keys.len()), (4, 4, 1));

    // Remove the run's database and keys while a replica is still connected.
    one.close().await;
    let (databases, roles, keys) = names(&host).await;
    assert_eq!((databases.len(), roles.len(), keys.len()), (2, 2, 0));

    // Simulate a crash: skip the clean-up of the other run's stores, and replace the lab's lock file by a free one.
    std::mem::forget(other);
    drop(beside);
    let folder = std::fs::read_dir(guest_data.path().join("labs")).unwrap().filter_map(Result::ok);
    let folder = folder.map(|entry| entry.path()).find(|path| path.is_dir()).unwrap();
    std::fs::remove_file(folder.join("lock")).unwrap();
    std::fs::File::create(folder.join("lock")).unwrap();
    let next = Lab::open(shared).await.unwrap();
    assert_eq!(names(&host).await, (vec![], vec![], vec![]));
    next.close().await;
    host.close().await;
}

/// Makes dropping a run's database fail by marking it as a template. This simulates a busy Postgres.
#[tokio::test]
async fn arena_that_cannot_be_dropped_is_dropped_later() {
    let host = common::OwnArena::open().await;
    let (postgres, redis) = addresses(&host);
    let guest_data = data_dir();
    let shared = LabConfig { postgres_url: Some(postgres), redis_urls: redis, ..config(guest_data.path()) };
    let refuse = async |name: &str, refuse: bool| {
        let mut postgres = host.connect_postgres().await.unwrap();
        let statement = sqlx::AssertSqlSafe(format!("alter database {name} is_template {refuse}"));
        sqlx::query(statement).execute(&mut postgres).await.unwrap();
    };

    // If dropping an arena's database fails, the lab tries again when it shuts down.
    let guest = Lab::open(shared.clone()).await.unwrap();
    let arena = guest.arena(&BTreeMap::new()).await.unwrap();
    let name = arena.postgres_login().database;
    refuse(&name, true).await;
    arena.close().await;
    assert_eq!(names(&host).await.0, [name.as_str()]);
    refuse(&name, false).await;
    guest.close().await;
    assert_eq!(names(&host).await, (vec![], vec![], vec![]));

    // If the lab also fails to drop the database when it retries at shutdown, the next lab drops it at start-up.
    let guest = Lab::open(shared.clone()).await.unwrap();
    let arena = guest.arena(&BTreeMap::new()).await.unwrap();
    let name = arena.postgres_login().database;
    refuse(&name, true).await;
    arena.close().await;
    guest.close().await;
    // Dropping the lab releases the lock on its folder, as a process exit would.
    drop(guest);
    assert_eq!(names(&host).await.0, [name.as_str()]);
    refuse(&name, false).await;
    let next = Lab::open(shared).await.unwrap();
    assert_eq!(names(&host).await, (vec![], vec![], vec![]));
    next.close().await;
    host.close().await;
}

#[tokio::test]
async fn faults_on_store_processes_are_not_applicable() {
    let host = common::OwnArena::open().await;
    let (postgres, redis) = addresses(&host);
    let guest_data = data_dir();
    let guest = Lab::open(LabConfig { postgres_url: Some(postgres), redis_urls: redis, ..config(guest_data.path()) })
        .await
        .unwrap();
    let scenario = |steps: &str| {
        let head = "name = \"shared\"\ntitle = \"On shared stores\"\n\
            [setup]\nstrategy = \"pg-lease\"\nlease_ms = 20000\nstore_timeout_ms = 2000\n";
        Scenario::parse(&format!("{head}{steps}")).unwrap_or_else(|problems| panic!("{problems:#?}"))
    };
    let restart = "[[step]]\nfire = { schedule = \"settle-invoices\", to = \"A\" }\n\
        [[step]]\nadvance = { replica = \"A\", until = \"effect\" }\n\
        [[step]]\npostgres = \"restart\"\n\
        [[step]]\nnode = { kill = \"redis-2\" }\n\
        [[step]]\nnode = { start = \"redis-2\" }\n\
        [[step]]\nnode = { clock_shift = \"redis-2\", ms = 5 }\n\
        [[step]]\nadvance = { replica = \"A\", until = \"done\" }\n\
        [expect]\noutcomes = { A = [\"executed\"] }\n";
    let finished = run(&guest, &scenario(restart), None).await;
    assert_eq!(finished.outcome, RunOutcome::Held, "{}", server::cli::run_report::text("test", &finished));
    for step in ["postgres = \"pause\"", "node = { pause = \"redis-1\" }", "failover = \"redis-1\""] {
        let finished = run(&guest, &scenario(&format!("[[step]]\n{step}\n")), None).await;
        let is =
            matches!(&finished.outcome, RunOutcome::NotApplicable(text) if text.starts_with("not applicable here"));
        assert!(is, "{step}: {:?}", finished.outcome);
    }
    guest.close().await;
    host.close().await;
}

/// Fakes an old Postgres by shadowing the built-in function that reports the version.
#[tokio::test]
async fn postgres_that_is_too_old_is_refused() {
    let host = common::OwnArena::open().await;
    let (postgres, redis) = addresses(&host);
    let old = "create schema old; \
               create function old.current_setting(name text) returns text language sql as \
               $$ select case name when 'server_version_num' then '130013' else '13.13' end $$; \
               alter role current_user set search_path = old, pg_catalog";
    sqlx::raw_sql(old).execute(&mut host.connect_postgres().await.unwrap()).await.unwrap();
    let guest_data = data_dir();
    let shared = LabConfig { postgres_url: Some(postgres), redis_urls: redis, ..config(guest_data.path()) };
    let Err(error) = Lab::open(shared).await else { panic!("the lab opened") };
    let error = error.to_string();
    assert!(error.starts_with("AEGIS_POSTGRES_URL (") && error.contains("this is Postgres 13.13"), "{error}");
    assert!(error.contains("the lab needs 14 or newer"), "{error}");
    host.close().await;
}

/// Covers two unsuitable Redis settings: disabled keyspace notifications (the default), and key eviction.
#[tokio::test]
async fn unsuitable_settings_of_nodes_are_reported_with_the_fix_and_not_changed() {
    let host = common::OwnArena::open().await;
    let (postgres, redis) = addresses(&host);
    let settings = async |value: Option<&str>| {
        let mut node = host.connect_redis(2).await.unwrap();
        let mut config = redis::cmd("CONFIG");
        match value {
            Some(value) => config.arg("SET").arg("notify-keyspace-events").arg(value),
            None => config.arg("GET").arg("notify-keyspace-events"),
        };
        config.query_async::<redis::Value>(&mut node).await.unwrap()
    };
    settings(Some("Ex")).await;
    let before = settings(None).await;
    let mut evicting = host.connect_redis(3).await.unwrap();
    let mut config_set = redis::cmd("CONFIG");
    config_set.arg("SET").arg("maxmemory-policy").arg("allkeys-lru");
    config_set.query_async::<()>(&mut evicting).await.unwrap();
    let guest_data = data_dir();
    let guest = Lab::open(LabConfig { postgres_url: Some(postgres), redis_urls: redis, ..config(guest_data.path()) })
        .await
        .unwrap();
    let fire = "[[step]]\nfire = { schedule = \"settle-invoices\" }\n[[step]]\nadvance = { replica = \"A\", until = \"done\" }\n";
    let played = async |strategy: &str| {
        let head =
            format!("name = \"x\"\ntitle = \"X\"\n[setup]\nstrategy = \"{strategy}\"\nstore_timeout_ms = 2000\n");
        let scenario = Scenario::parse(&format!("{head}{fire}[expect]\noverlaps = 0\n")).unwrap();
        run(&guest, &scenario, None).await.outcome
    };
    let arena = guest.arena(&BTreeMap::new()).await.unwrap();
    let advice = arena.advice().iter().find(|text| text.contains("redis-3"));
    assert!(advice.is_some_and(|text| text.ends_with("CONFIG SET maxmemory-policy noeviction")), "{advice:?}");
    arena.close().await;
    // The problem with Redis does not affect strategies that keep their lock in Postgres.
    assert_eq!(played("pg-lease").await, RunOutcome::Held);
    match played("redis-set-nx").await {
        RunOutcome::LabFailed(why) => {
            let is_named = why.starts_with("AEGIS_REDIS_URLS (") && why.contains("redis-2") && !why.contains("redis-3");
            assert!(is_named && why.ends_with("CONFIG SET notify-keyspace-events xEKA"), "{why}");
        }
        other => panic!("{other:?}"),
    }
    assert_eq!(settings(None).await, before);
    guest.close().await;
    host.close().await;
}
