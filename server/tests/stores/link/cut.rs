//! Tests of network partitions: a link blocks all traffic until it is healed.

use std::io::ErrorKind;

use domain::ids::Endpoint;
use tokio::io::AsyncWriteExt;

use crate::stores::link::harness::{A, Harness, Received, STORE, expect_no_reply, expect_reply, send, wait_for_end};

#[tokio::test]
async fn bytes_and_fin_wait_during_a_cut_and_arrive_after_it() {
    let mut harness = Harness::open().await;
    let (mut client, mut peer) = harness.pair().await;
    send(&mut client, b"before").await;
    peer.expect_bytes(b"before").await;
    harness.links.cut(A, STORE).unwrap();
    send(&mut client, b"request").await;
    client.shutdown().await.unwrap();
    peer.send(b"reply").await;
    peer.writer.take();
    peer.expect_nothing().await;
    expect_no_reply(&mut client).await;
    harness.links.heal(A, STORE, false).unwrap();
    peer.expect_bytes(b"request").await;
    assert_eq!(peer.expect_end().await, Received::Fin);
    expect_reply(&mut client, b"reply").await;
    assert_eq!(wait_for_end(&mut client).await, None);
}

#[tokio::test]
async fn time_during_a_cut_counts_as_delay() {
    let mut harness = Harness::open().await;
    let (mut client, mut peer) = harness.pair().await;
    harness.links.cut(A, STORE).unwrap();
    send(&mut client, b"request").await;
    harness.wait_until_noticed().await;
    peer.expect_nothing().await;
    harness.links.heal(A, STORE, false).unwrap();
    peer.expect_bytes(b"request").await;
    let passed = harness.next_passed().await;
    assert!(passed.kept_us >= 50_000, "kept for {} us", passed.kept_us);
}

#[tokio::test]
async fn healing_with_drop_resets_connections() {
    let mut harness = Harness::open().await;
    let (mut client, mut peer) = harness.pair().await;
    harness.links.cut(A, STORE).unwrap();
    send(&mut client, b"lost").await;
    harness.links.heal(A, STORE, true).unwrap();
    assert_eq!(wait_for_end(&mut client).await, Some(ErrorKind::ConnectionReset));
    assert_ne!(peer.expect_end().await, Received::Bytes(b"lost".to_vec()));
    let (mut client, mut peer) = harness.pair().await;
    send(&mut client, b"new").await;
    peer.expect_bytes(b"new").await;
}

#[tokio::test]
async fn healing_an_intact_link_changes_nothing() {
    let mut harness = Harness::open().await;
    let (mut client, mut peer) = harness.pair().await;
    harness.links.heal(A, STORE, true).unwrap();
    send(&mut client, b"still here").await;
    peer.expect_bytes(b"still here").await;
}

#[tokio::test]
async fn a_connection_made_during_a_cut_works_after_it() {
    let mut harness = Harness::open().await;
    harness.links.cut(A, STORE).unwrap();
    let mut client = harness.connect().await;
    send(&mut client, b"hello").await;
    harness.expect_no_connection().await;
    expect_no_reply(&mut client).await;
    harness.links.heal(A, STORE, false).unwrap();
    let mut peer = harness.accept().await;
    peer.expect_bytes(b"hello").await;
    peer.send(b"hello yourself").await;
    expect_reply(&mut client, b"hello yourself").await;
}

#[tokio::test]
async fn a_connection_made_and_closed_during_a_cut_still_delivers() {
    let mut harness = Harness::open().await;
    harness.links.cut(A, STORE).unwrap();
    let mut client = harness.connect().await;
    send(&mut client, b"last words").await;
    drop(client);
    harness.expect_no_connection().await;
    harness.links.heal(A, STORE, false).unwrap();
    let mut peer = harness.accept().await;
    peer.expect_bytes(b"last words").await;
    assert_eq!(peer.expect_end().await, Received::Fin);
}

#[tokio::test]
async fn a_cut_affects_only_one_endpoint() {
    let mut harness = Harness::open().await;
    harness.links.cut(A, STORE).unwrap();
    let mut client = harness.connect_to(domain::ids::Endpoint::Bank).await;
    send(&mut client, b"to the bank").await;
    harness.accept().await.expect_bytes(b"to the bank").await;
}

#[tokio::test]
async fn etcd_and_zookeeper_get_time_for_a_late_request_before_its_connection_ends() {
    for store in [Endpoint::Etcd, Endpoint::ZooKeeper] {
        let mut harness = Harness::open().await;
        let (mut client, mut peer) = harness.pair_of(store).await;
        harness.links.cut(A, store).unwrap();
        send(&mut client, b"late request").await;
        drop(client);
        let healed = std::time::Instant::now();
        harness.links.heal(A, store, false).unwrap();
        peer.expect_bytes(b"late request").await;
        assert_eq!(peer.expect_end().await, Received::Fin);
        assert!(healed.elapsed().as_millis() >= 900, "the FIN reached {store} right behind the request");
    }
}
