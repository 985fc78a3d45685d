//! Tests of etcd and ZooKeeper: starting them on demand, running without them, using shared servers, and comparing them
//! with their in-memory models.

use std::collections::BTreeMap;
use std::process::Command;

use domain::event::CommandName;
use domain::ids::{At, AttemptId, Endpoint, Slot, Token};
use engine::link::{Links, Upstream};
use engine::stores::coordinators::etcd::{EtcdClient, entries};
use engine::stores::coordinators::zookeeper::ZooKeeperClient;
use engine::stores::programs::{PostgresPrograms, find_redis};
use rand::rngs::StdRng;
use rand::{RngExt, SeedableRng};
use serde_json::{Value, json};
use strategies::etcd_lease::EtcdAction;
use strategies::k8s_lease::{LeaseObjectAction, LeaseSpec};
use strategies::recipe::{RecipeAction, RecipeRequest};
use strategies::zookeeper::ZnodeAction;
use strategies::{Param, Reply, WireCommand};

use crate::common::{OwnArena, aegis, data_dir};
use crate::stores::shared_stores::addresses;

/// Runs `aegis matrix` for one fault. Returns the exit code, the results by strategy, and all output.
fn measure(env: &[(&str, &str)]) -> (Option<i32>, BTreeMap<String, Value>, String) {
    let data = data_dir();
    let mut command = Command::new(aegis());
    command.args(["matrix", "--json", "--faults", "two-at-once", "--strategies", "pg-advisory,k8s-lease,zookeeper"]);
    let output = command.arg("--data-dir").arg(data.path()).envs(env.iter().copied()).output().unwrap();
    let json: Value = serde_json::from_slice(&output.stdout).unwrap_or_default();
    let cells = json["cells"].as_array().into_iter().flatten();
    let results = cells.map(|cell| (cell["strategy"].as_str().unwrap().to_owned(), cell["measured"].clone())).collect();
    (output.status.code(), results, format!("{json}{}", String::from_utf8_lossy(&output.stderr)))
}

#[test]
fn missing_program_stops_only_its_own_strategies() {
    let programs = data_dir();
    for (name, path) in
        [("postgres", PostgresPrograms::find().unwrap().postgres.path), ("redis-server", find_redis().unwrap().path)]
    {
        std::os::unix::fs::symlink(path, programs.path().join(name)).unwrap();
    }
    let programs = programs.path().to_str().unwrap();
    let (code, results, text) = measure(&[("PATH", programs), ("AEGIS_PROGRAMS", programs)]);
    assert_eq!(code, Some(0), "{text}");
    assert_eq!(
        json!(results),
        json!({ "pg-advisory": "covered", "k8s-lease": "not-applicable", "zookeeper": "not-applicable" })
    );
    assert!(text.contains("apt-get install etcd-server") && text.contains("apt-get install zookeeper"), "{text}");
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "scripts/test --all"]
async fn shared_stores_are_optional_and_left_empty() {
    let host = OwnArena::open().await;
    // etcd listens only on a Unix socket, so use a proxy to give it a TCP port.
    let links =
        Links::start(|_| host.upstream(Endpoint::Postgres).unwrap(), tokio::sync::mpsc::unbounded_channel().0).unwrap();
    for store in Endpoint::COORDINATORS {
        assert!(host.store(store).is_none(), "{store} runs although nobody needs it");
        host.start_coordinator(store).await.unwrap();
        links.set_upstream(store, host.upstream(store).unwrap());
    }
    let ports = links.add("guest").unwrap();
    let [etcd, zookeeper] = Endpoint::COORDINATORS.map(|store| format!("127.0.0.1:{}", ports[&store]));
    let (postgres, redis) = addresses(&host);
    let with = |etcd: &str, zookeeper: &str| {
        measure(&[
            ("AEGIS_POSTGRES_URL", &postgres),
            ("AEGIS_REDIS_URLS", &redis.join(",")),
            ("AEGIS_ETCD_URL", etcd),
            ("AEGIS_ZOOKEEPER", zookeeper),
        ])
    };

    let (code, _, text) = with(&etcd, "");
    assert!(code != Some(0) && text.contains("http://host:2379"), "{text}");
    let (code, _, text) = with("", "");
    assert!(code == Some(0) && text.contains("AEGIS_ETCD_URL") && text.contains("AEGIS_ZOOKEEPER"), "{text}");
    let (_, results, text) = with(&format!("http://{etcd}"), &zookeeper);
    assert_eq!(results.values().filter(|result| **result == "covered").count(), 3, "{text}");

    let mut etcd = EtcdClient::connect(&host.upstream(Endpoint::Etcd).unwrap(), "test", "").await.unwrap();
    assert!(entries(&etcd.request("kv/range", json!({ "key": " ", "range_end": "~" })).await.unwrap()).is_empty());
    let mut zookeeper = ZooKeeperClient::new(("127.0.0.1".to_owned(), ports[&Endpoint::ZooKeeper]), "test", "");
    zookeeper.execute("connect 60000", &[]).await.unwrap();
    let only_its_own = Reply::Rows { affected: 1, row: vec![Param::Text("zookeeper".to_owned())] };
    assert_eq!(zookeeper.execute("ls /", &[]).await.unwrap(), only_its_own);
    host.close().await;
}

const CLIENTS: usize = 3;

/// Sends random commands from three clients to both the real store and its model. Checks that the replies have the same
/// affected count and the same tokens. `choose` builds a command from a client index and a random number.
async fn compare<A: RecipeAction>(
    mut choose: impl FnMut(usize, usize) -> A,
    mut send: impl AsyncFnMut(usize, WireCommand) -> Reply,
) {
    let essence = |reply: Reply| {
        let Reply::Rows { affected, mut row } = reply else { panic!("{reply:?}") };
        row.retain(|value| matches!(value, Param::Text(text) if text.contains("token")));
        (affected, row)
    };
    let (mut random, mut model) = (StdRng::seed_from_u64(1), A::Store::default());
    for step in 0..300 {
        let client = random.random_range(0..CLIENTS);
        let request = RecipeRequest {
            attempt: AttemptId { replica: "A".to_owned(), incarnation: 1, n: 1 },
            slot: Slot { schedule: "job".to_owned(), fire_ms: 0 },
            lock: "job".to_owned(),
            token: Token(format!("token{client}")),
        };
        let action = choose(client, random.random_range(0..60));
        let real = send(client, action.wire(&request)).await;
        assert_eq!(essence(real), essence(action.apply(&request, &mut model, At(0))), "step {step}: {action:?}");
    }
}

#[tokio::test]
#[ignore = "needs etcd and ZooKeeper: scripts/test --full runs it"]
async fn models_answer_correctly_with_all_stores() {
    let arena = OwnArena::open().await;
    for store in Endpoint::COORDINATORS {
        arena.start_coordinator(store).await.unwrap();
    }
    let mut etcd = EtcdClient::connect(&arena.upstream(Endpoint::Etcd).unwrap(), "test", "").await.unwrap();

    let lease = |client, dice: usize| match dice % 6 {
        5 => LeaseObjectAction::Look,
        revision => {
            let spec = LeaseSpec { holder_identity: format!("token{client}"), ..LeaseSpec::default() };
            LeaseObjectAction::Write { name: CommandName::Acquire, revision: revision as u64, spec }
        }
    };
    compare(lease, async |_, mut wire| {
        // Convert the model's revision to etcd's: an empty etcd starts at revision 1, and the model at 0.
        if let Some(Param::Int(revision @ 1..)) = wire.params.get_mut(1) {
            *revision += 1;
        }
        etcd.execute(wire.text, &wire.params).await.unwrap()
    })
    .await;

    let line = [
        EtcdAction::Grant { seconds: 600 },
        EtcdAction::Acquire,
        EtcdAction::Look,
        EtcdAction::Renew,
        EtcdAction::Release,
    ];
    compare(|_, dice| line[dice % 5].clone(), async |_, wire| etcd.execute(wire.text, &wire.params).await.unwrap())
        .await;

    let Some(Upstream::Tcp { host, port }) = arena.upstream(Endpoint::ZooKeeper) else {
        panic!("ZooKeeper has no port")
    };
    let mut clients = [(); CLIENTS].map(|()| ZooKeeperClient::new((host.clone(), port), "test", ""));
    let mut steps = [0; CLIENTS];
    let node = |client: usize, dice: usize| {
        steps[client] += 1;
        match (steps[client] % 8, dice % 3) {
            (1, _) => ZnodeAction::Connect { timeout_ms: 600_000 },
            (2, _) => ZnodeAction::Ensure,
            (7, _) => ZnodeAction::Release,
            (_, 0) => ZnodeAction::Acquire,
            (_, 1) => ZnodeAction::Look,
            _ => ZnodeAction::Renew { node: format!("token{client}-{:010}", dice / 3) },
        }
    };
    compare(node, async |client, wire| clients[client].execute(wire.text, &wire.params).await.unwrap()).await;
    arena.close().await;
}
