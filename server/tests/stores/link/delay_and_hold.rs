//! Tests of links that delay traffic, hold it back, or do both.

use std::time::{Duration, Instant};

use domain::action::Direction::{Reply, Request};
use engine::link::Delay;
use tokio::time::sleep;

use crate::stores::link::harness::{A, Harness, Received, STORE, expect_no_reply, expect_reply, send};

fn ms(ms: u64) -> Delay {
    Delay { ms, jitter_ms: 0, seed: 1 }
}

#[tokio::test]
async fn delayed_messages_travel_in_parallel() {
    let mut harness = Harness::with_echo().await;
    let (mut client, _peer) = harness.pair().await;
    harness.links.delay(A, STORE, ms(1000)).unwrap();
    let begun = Instant::now();
    for n in 0..50u8 {
        send(&mut client, &[n]).await;
        sleep(Duration::from_millis(1)).await;
    }
    expect_reply(&mut client, &(0..50u8).collect::<Vec<_>>()).await;
    let took = begun.elapsed();
    assert!(took >= Duration::from_secs(2), "both directions are delayed: {took:?}");
    assert!(took < Duration::from_secs(50), "the delays must not add up: {took:?}");
}

#[tokio::test]
async fn nothing_is_delayed_after_a_delay_has_ended() {
    let mut harness = Harness::with_echo().await;
    let (mut client, _peer) = harness.pair().await;
    harness.links.delay(A, STORE, ms(60_000)).unwrap();
    harness.links.delay(A, STORE, ms(0)).unwrap();
    send(&mut client, b"x").await;
    expect_reply(&mut client, b"x").await;
}

#[tokio::test]
async fn a_hold_on_replies_holds_the_reply_to_the_next_request() {
    let mut harness = Harness::with_echo().await;
    let (mut client, mut peer) = harness.pair().await;
    send(&mut client, b"first").await;
    expect_reply(&mut client, b"first").await;
    peer.expect_bytes(b"first").await;
    harness.links.hold(A, STORE, Reply).unwrap();
    send(&mut client, b"second").await;
    peer.expect_bytes(b"second").await;
    harness.wait_until_noticed().await;
    expect_no_reply(&mut client).await;
    let mut seen = Vec::new();
    for _ in 0..3 {
        seen.push(harness.next_passed().await.direction);
    }
    assert_eq!(seen, [Request, Reply, Request]);
    assert!(harness.passed.try_recv().is_err(), "the held reply has not passed");
    harness.links.let_go(A, STORE, Reply).unwrap();
    expect_reply(&mut client, b"second").await;
    let reply = harness.next_passed().await;
    assert_eq!(reply.direction, Reply);
    assert!(reply.kept_us >= 50_000, "kept for {} us", reply.kept_us);
}

#[tokio::test]
async fn held_requests_of_a_dead_replica_are_delivered_with_its_end() {
    let mut harness = Harness::open().await;
    let (mut client, mut peer) = harness.pair().await;
    harness.links.hold(A, STORE, Request).unwrap();
    send(&mut client, b"release").await;
    drop(client);
    peer.expect_nothing().await;
    harness.links.let_go(A, STORE, Request).unwrap();
    peer.expect_bytes(b"release").await;
    assert_eq!(peer.expect_end().await, Received::Fin);
}

#[tokio::test]
async fn held_requests_survive_a_replica_that_died_with_unread_replies() {
    let mut harness = Harness::open().await;
    let (mut client, mut peer) = harness.pair().await;
    peer.send(b"never read").await;
    harness.next_passed().await;
    client.readable().await.unwrap();
    harness.links.hold(A, STORE, Request).unwrap();
    send(&mut client, b"release").await;
    // The kernel resets a connection that is closed with unread bytes.
    drop(client);
    peer.expect_nothing().await;
    harness.links.let_go(A, STORE, Request).unwrap();
    peer.expect_bytes(b"release").await;
    peer.expect_end().await;
}

#[tokio::test]
async fn delayed_and_held_messages_pass_when_both_allow_it() {
    let mut harness = Harness::open().await;
    let (mut client, mut peer) = harness.pair().await;
    harness.links.delay(A, STORE, ms(30)).unwrap();
    harness.links.hold(A, STORE, Request).unwrap();
    send(&mut client, b"both").await;
    peer.expect_nothing().await;
    harness.links.let_go(A, STORE, Request).unwrap();
    peer.expect_bytes(b"both").await;
    let begun = Instant::now();
    send(&mut client, b"delay only").await;
    peer.expect_bytes(b"delay only").await;
    assert!(begun.elapsed() >= Duration::from_millis(30));
}

#[tokio::test]
async fn a_hold_buffers_a_limited_amount_and_blocks_the_sender() {
    const WHOLE: usize = 48 << 20;
    let mut harness = Harness::open().await;
    let (client, mut peer) = harness.pair().await;
    harness.links.hold(A, STORE, Request).unwrap();
    let bytes: Vec<u8> = (0..WHOLE).map(|n| (n / 7) as u8).collect();
    let mut sent = 0;
    // Write until the socket stays unwritable, which means that the link's and the kernel's buffers are full.
    while tokio::time::timeout(Duration::from_millis(300), client.writable()).await.is_ok() && sent < WHOLE {
        sent += client.try_write(&bytes[sent..]).unwrap_or(0);
    }
    assert!(sent < WHOLE, "the sender was never held back");
    harness.links.let_go(A, STORE, Request).unwrap();
    peer.expect_bytes(&bytes[..sent]).await;
}
