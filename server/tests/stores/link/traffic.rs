//! Injects network faults into a link under heavy traffic. No call that injects a fault may hang, or return before the
//! fault has taken effect.

use std::sync::Arc;
use std::sync::atomic::{AtomicBool, AtomicU64, Ordering};
use std::time::Duration;

use domain::action::Direction::{Reply, Request};
use domain::ids::Endpoint;
use engine::clock::now_us;
use engine::link::Delay;
use tokio::io::{AsyncReadExt, AsyncWriteExt};
use tokio::time::timeout;

use crate::stores::link::harness::{A, Harness, LIMIT, STORE};

/// The endpoint whose link never gets a fault in this test.
const UNDISTURBED: Endpoint = Endpoint::Redis(1);
/// The number of round trips that a test waits for to confirm that traffic is flowing.
const ROUNDS: u64 = 20;

#[tokio::test(flavor = "multi_thread", worker_threads = 3)]
#[ignore = "scripts/test --all"]
async fn control_calls_during_traffic_take_effect_before_they_return() {
    let mut harness = Harness::with_echo().await;
    let stop = Arc::new(AtomicBool::new(false));
    let traffic = |endpoint, clients| {
        let rounds = Arc::new(AtomicU64::new(0));
        let running: Vec<_> = (0..clients)
            .map(|_| tokio::spawn(client(harness.ports[&endpoint], stop.clone(), rounds.clone())))
            .collect();
        (rounds, running)
    };
    let (rounds, mut clients) = traffic(STORE, 4);
    // Also send traffic through a fault-free link. The test waits for its round trips, so that any bytes that leak
    // through the faulty link have time to arrive.
    let (undisturbed, its_clients) = traffic(UNDISTURBED, 1);
    clients.extend(its_clients);

    let mut silent = Vec::new();
    for n in 0..150 {
        wait_for_rounds(&rounds).await;
        match n % 2 {
            0 => harness.links.cut(A, STORE).unwrap(),
            _ => {
                harness.links.hold(A, STORE, Request).unwrap();
                harness.links.hold(A, STORE, Reply).unwrap();
            }
        }
        let from = now_us();
        wait_for_rounds(&undisturbed).await;
        harness.links.delay(A, STORE, Delay { ms: 0, jitter_ms: n % 2, seed: n }).unwrap();
        let until = now_us();
        silent.push((from, until));
        harness.links.heal(A, STORE, false).unwrap();
        harness.links.let_go(A, STORE, Request).unwrap();
        harness.links.let_go(A, STORE, Reply).unwrap();
    }
    stop.store(true, Ordering::Relaxed);
    for client in clients {
        timeout(LIMIT, client).await.expect("the client should end in time").unwrap();
    }
    let mut count = 0;
    while let Ok(passed) = harness.passed.try_recv() {
        if passed.endpoint != STORE {
            continue;
        }
        count += 1;
        let broken = silent.iter().find(|(from, until)| (*from..*until).contains(&passed.at_us));
        assert_eq!(broken, None, "passed at {} while a fault was in force", passed.at_us);
    }
    assert!(count >= 2 * 150 * ROUNDS, "each round is a request and a reply");
}

/// Sends requests and reads the replies until `stop`.
async fn client(port: u16, stop: Arc<AtomicBool>, rounds: Arc<AtomicU64>) {
    let mut client = tokio::net::TcpStream::connect(("127.0.0.1", port)).await.unwrap();
    client.set_nodelay(true).unwrap();
    let mut reply = [0; 4];
    while !stop.load(Ordering::Relaxed) {
        client.write_all(b"ping").await.unwrap();
        client.read_exact(&mut reply).await.unwrap();
        rounds.fetch_add(1, Ordering::Relaxed);
    }
}

async fn wait_for_rounds(rounds: &AtomicU64) {
    let before = rounds.load(Ordering::Relaxed);
    let moving = async {
        while rounds.load(Ordering::Relaxed) < before + ROUNDS {
            tokio::time::sleep(Duration::from_millis(1)).await;
        }
    };
    timeout(LIMIT, moving).await.expect("traffic should flow");
}
