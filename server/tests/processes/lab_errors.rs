//! Tests that problems with the local installation or configuration produce helpful error messages.

use std::collections::BTreeMap;
use std::io::{BufRead, BufReader, Write};
use std::net::TcpListener;
use std::path::Path;

use common::{config, data_dir, lab, processes_of, until};
use domain::setup::NodeSetup;
use engine::error::LabError;
use engine::lab::{Lab, LabConfig};
use nix::sys::signal::{Signal, kill};
use nix::unistd::Pid;
use server::control::Control;

use crate::common;

async fn refusal(config: LabConfig) -> String {
    match Lab::open(config).await {
        Ok(_) => panic!("the lab opened"),
        Err(error) => error.to_string(),
    }
}

#[tokio::test]
async fn an_unusable_data_folder_is_reported() {
    let error = refusal(config(Path::new("/dev/null/data"))).await;
    assert!(
        error.starts_with("/dev/null/data cannot be used for the lab's data") && error.contains("--data-dir"),
        "{error}"
    );
}

#[tokio::test]
async fn incomplete_or_unreachable_shared_stores_are_reported() {
    let data = data_dir();
    let postgres_url = Some("postgres://nobody@127.0.0.1:1/none".to_owned());
    let half = LabConfig { postgres_url: postgres_url.clone(), ..config(data.path()) };
    assert_eq!(refusal(half).await, "set both AEGIS_POSTGRES_URL and AEGIS_REDIS_URLS, or neither");
    let three = vec!["redis://127.0.0.1:1".to_owned(); 3];
    let few = LabConfig { postgres_url: postgres_url.clone(), redis_urls: three, ..config(data.path()) };
    assert_eq!(
        refusal(few).await,
        "AEGIS_REDIS_URLS names 3 nodes, but the lab needs 5: give one URL per node, separated by commas"
    );
    let five = vec!["redis://127.0.0.1:1".to_owned(); 5];
    let absent = LabConfig { postgres_url, redis_urls: five, ..config(data.path()) };
    let error = refusal(absent).await;
    assert!(error.starts_with("AEGIS_REDIS_URLS (redis://127.0.0.1:1): ") && error.contains("refused"), "{error}");
}

/// Starts a server that answers every command with the version of Redis 6.0. Returns its URL.
fn old_redis() -> String {
    let listener = TcpListener::bind("127.0.0.1:0").unwrap();
    let url = format!("redis://{}", listener.local_addr().unwrap());
    std::thread::spawn(move || {
        let (mut connection, _) = listener.accept().unwrap();
        let mut lines = BufReader::new(connection.try_clone().unwrap()).lines().map_while(Result::ok);
        // A RESP command starts with its argument count. Each argument then takes two lines: its length and its text.
        while let Some(words) = lines.next() {
            let words: usize = words.strip_prefix('*').unwrap().parse().unwrap();
            lines.by_ref().take(2 * words).for_each(drop);
            connection.write_all(b"$20\r\nredis_version:6.0.16\r\n").unwrap();
        }
    });
    url
}

#[tokio::test]
async fn shared_redis_that_is_too_old_is_refused() {
    let data = data_dir();
    let url = old_redis();
    let postgres_url = Some("postgres://nobody@127.0.0.1:1/none".to_owned());
    let old = LabConfig { postgres_url, redis_urls: vec![url.clone(); 5], ..config(data.path()) };
    let error = refusal(old).await;
    assert!(error.starts_with(&format!("AEGIS_REDIS_URLS ({url}): this is Redis 6.0.16")), "{error}");
    assert!(error.contains("the lab needs 6.2 or newer"), "{error}");
}

#[tokio::test]
async fn the_log_of_a_store_that_does_not_start_is_quoted() {
    let data = data_dir();
    let lab = lab(data.path()).await;
    let setup = NodeSetup { maxmemory: Some("a lot".to_owned()), maxmemory_policy: None, cluster: false };
    let Err(error) = lab.arena(&BTreeMap::from([("redis-4".to_owned(), setup)])).await else {
        panic!("the arena opened")
    };
    let error = error.to_string();
    assert!(error.starts_with("redis-4 exited during startup (status 1)") && error.contains("a lot"), "{error}");
    lab.close().await;
    assert_eq!(processes_of(data.path()), []);
}

#[tokio::test]
async fn a_deep_data_folder_works() {
    let data = data_dir();
    let deep = data.path().join("d".repeat(60)).join("e".repeat(60));
    std::fs::create_dir_all(&deep).unwrap();
    let lab = lab(&deep).await;
    let arena = lab.arena(&BTreeMap::new()).await.unwrap();
    arena.connect_postgres().await.unwrap();
    arena.connect_redis(5).await.unwrap();
    let sockets = match arena.upstream(domain::ids::Endpoint::Postgres) {
        Some(engine::link::Upstream::Unix(path)) => path.parent().unwrap().to_owned(),
        other => panic!("{other:?}"),
    };
    arena.close().await;
    assert_eq!(Control::of(&lab).await.unwrap().progress("ann").await.unwrap(), []);
    lab.close().await;
    drop(arena);
    assert!(!sockets.exists(), "{} still exists", sockets.display());
}

#[tokio::test]
async fn a_killed_warden_is_reported() {
    let data = data_dir();
    let lab = lab(data.path()).await;
    let arena = lab.arena(&BTreeMap::new()).await.unwrap();
    kill(Pid::from_raw(lab.warden().pid() as i32), Signal::SIGKILL).unwrap();
    lab.warden_died().await;
    assert!(matches!(lab.arena(&BTreeMap::new()).await, Err(LabError::WardenGone)));
    assert!(matches!(arena.spawn_replica("A", 1).await, Err(LabError::WardenGone)));
    let replica_log = arena.folder().join("A.1.log");
    arena.close().await;
    until("the arena's folder is gone", || !replica_log.exists()).await;
    lab.close().await;
    assert_eq!(processes_of(data.path()), []);
}
