//! Tests that a link delivers every byte in order after any sequence of faults, once all faults are healed.

use std::time::Duration;

use domain::action::Direction;
use domain::ids::Endpoint;
use engine::clock::now_us;
use engine::link::Delay;
use proptest::prelude::*;
use tokio::io::{AsyncReadExt, AsyncWriteExt};
use tokio::time::{sleep, timeout};

use crate::stores::link::harness::{A, Harness, LIMIT, Received, STORE, expect_reply, send};

#[derive(Clone, Debug)]
enum Step {
    Send(usize),
    Rest,
    Cut,
    Heal,
    Delay { ms: u64, jitter_ms: u64 },
    Hold(Direction),
    LetGo(Direction),
}

fn step() -> impl Strategy<Value = Step> {
    let direction = || prop_oneof![Just(Direction::Request), Just(Direction::Reply)];
    prop_oneof![
        4 => (1usize..9_000).prop_map(Step::Send),
        2 => Just(Step::Rest),
        1 => Just(Step::Cut),
        1 => Just(Step::Heal),
        1 => (0u64..4, 0u64..6).prop_map(|(ms, jitter_ms)| Step::Delay { ms, jitter_ms }),
        1 => direction().prop_map(Step::Hold),
        1 => direction().prop_map(Step::LetGo),
    ]
}

async fn play(steps: Vec<Step>, seed: u64) -> (Vec<u8>, Vec<u8>, Vec<u8>) {
    let mut harness = Harness::with_echo().await;
    let (mut client, mut peer) = harness.pair().await;
    let mut sent = Vec::new();
    for step in steps {
        match step {
            Step::Send(count) => {
                let bytes: Vec<u8> = (sent.len()..sent.len() + count).map(|n| (n % 251) as u8).collect();
                send(&mut client, &bytes).await;
                sent.extend(bytes);
            }
            Step::Rest => sleep(Duration::from_millis(1)).await,
            Step::Cut => harness.links.cut(A, STORE).unwrap(),
            Step::Heal => harness.links.heal(A, STORE, false).unwrap(),
            Step::Delay { ms, jitter_ms } => harness.links.delay(A, STORE, Delay { ms, jitter_ms, seed }).unwrap(),
            Step::Hold(direction) => harness.links.hold(A, STORE, direction).unwrap(),
            Step::LetGo(direction) => harness.links.let_go(A, STORE, direction).unwrap(),
        }
    }
    client.shutdown().await.unwrap();
    harness.links.heal(A, STORE, false).unwrap();
    for direction in [Direction::Request, Direction::Reply] {
        harness.links.let_go(A, STORE, direction).unwrap();
    }
    let mut echoed = Vec::new();
    timeout(LIMIT, client.read_to_end(&mut echoed)).await.expect("the connection should end in time").unwrap();
    let mut received = Vec::new();
    while let Some(Received::Bytes(bytes)) = peer.received.recv().await {
        received.extend(bytes);
    }
    (sent, received, echoed)
}

proptest! {
    #![proptest_config(ProptestConfig { cases: 200, ..ProptestConfig::default() })]

    #[test]
    fn bytes_arrive_completely_and_in_order_after_any_faults(
        steps in prop::collection::vec(step(), 1..25),
        seed: u64,
    ) {
        let runtime = tokio::runtime::Builder::new_current_thread().enable_all().build().unwrap();
        let (sent, received, echoed) = runtime.block_on(play(steps, seed));
        prop_assert!(received == sent, "the store received {} of {} bytes", received.len(), sent.len());
        prop_assert!(echoed == sent, "the replica got {} of {} bytes back", echoed.len(), sent.len());
    }
}

/// The link needs much longer to decode this many replies than the adapter needs to read them.
#[tokio::test]
async fn a_reply_is_timed_before_the_adapter_can_have_read_it() {
    const COUNT: usize = 1000;
    let mut harness = Harness::open().await;
    harness.ports = harness.links.add_adapter_ports(A).unwrap();
    let (mut client, mut server) = harness.pair_of(Endpoint::Redis(1)).await;
    let requests = b"PING\r\n".repeat(COUNT);
    let replies = b"+PONG\r\n".repeat(COUNT);
    send(&mut client, &requests).await;
    server.expect_bytes(&requests).await;
    server.send(&replies).await;
    expect_reply(&mut client, &replies).await;
    let read_us = now_us();
    for _ in 0..2 * COUNT {
        assert!(harness.next_passed().await.at_us <= read_us);
    }
}
