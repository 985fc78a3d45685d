//! Tests of how a link closes connections: on half-close, on reset, without an upstream server, and when it is
//! removed.

use std::io::ErrorKind;

use domain::action::Direction;
use domain::ids::Endpoint;
use engine::link::{LinkError, Upstream};
use tokio::io::AsyncWriteExt;
use tokio::net::TcpStream;

use crate::common::until_async;
use crate::stores::link::harness::{A, Harness, Received, STORE, expect_reply, listen, send, wait_for_end};

#[tokio::test]
async fn half_close_is_passed_on_and_replies_still_arrive() {
    let mut harness = Harness::open().await;
    let (mut client, mut peer) = harness.pair().await;
    send(&mut client, b"all I have").await;
    client.shutdown().await.unwrap();
    peer.expect_bytes(b"all I have").await;
    assert_eq!(peer.expect_end().await, Received::Fin);
    peer.send(b"a late answer").await;
    expect_reply(&mut client, b"a late answer").await;
    peer.writer.take();
    assert_eq!(wait_for_end(&mut client).await, None);
}

#[tokio::test]
async fn the_connection_of_a_dead_replica_ends_although_the_store_is_silent() {
    let mut harness = Harness::open().await;
    let (client, mut peer) = harness.pair().await;
    drop(client);
    assert_eq!(peer.expect_end().await, Received::Fin);
    peer.wait_until_abandoned().await;
}

#[tokio::test]
async fn held_replies_for_a_dead_replica_are_kept_until_the_hold_ends() {
    let mut harness = Harness::open().await;
    harness.links.hold(A, STORE, Direction::Reply).unwrap();
    let (client, mut peer) = harness.pair().await;
    let (other, mut other_peer) = harness.pair_of(Endpoint::Redis(1)).await;
    drop(client);
    drop(other);
    peer.expect_end().await;
    other_peer.expect_end().await;
    // Wait until the fault-free link has dropped its half-closed connection. At that point, the link that holds back
    // replies must still keep its own connection open.
    other_peer.wait_until_abandoned().await;
    peer.send(b"held").await;
    harness.links.let_go(A, STORE, Direction::Reply).unwrap();
    assert_eq!(harness.next_passed().await.direction, Direction::Reply);
    peer.wait_until_abandoned().await;
}

#[tokio::test]
async fn a_reset_affects_all_connections_of_one_endpoint() {
    let mut harness = Harness::open().await;
    let (mut client, mut peer) = harness.pair().await;
    let mut other = harness.connect_to(Endpoint::Redis(1)).await;
    let mut other_peer = harness.accept().await;
    harness.links.reset(STORE);
    assert_eq!(wait_for_end(&mut client).await, Some(ErrorKind::ConnectionReset));
    peer.expect_end().await;
    send(&mut other, b"untouched").await;
    other_peer.expect_bytes(b"untouched").await;
}

#[tokio::test]
async fn connections_without_an_upstream_are_reset_until_there_is_one() {
    let harness = Harness::open().await;
    let folder = tempfile::tempdir().unwrap();
    let elsewhere = folder.path().join("elsewhere");
    harness.links.set_upstream(STORE, Upstream::Unix(elsewhere.clone()));
    // The reset may arrive before `connect` returns.
    let seen = match TcpStream::connect(("127.0.0.1", harness.ports[&STORE])).await {
        Ok(mut client) => wait_for_end(&mut client).await,
        Err(error) => Some(error.kind()),
    };
    assert_eq!(seen, Some(ErrorKind::ConnectionReset));
    let mut connections = listen(elsewhere, false);
    let mut client = harness.connect().await;
    send(&mut client, b"moved").await;
    connections.recv().await.unwrap().expect_bytes(b"moved").await;
}

#[tokio::test]
async fn removing_links_resets_their_connections() {
    let mut harness = Harness::open().await;
    let (mut client, mut peer) = harness.pair().await;
    harness.links.remove(A);
    assert_eq!(wait_for_end(&mut client).await, Some(ErrorKind::ConnectionReset));
    peer.expect_end().await;
    assert!(matches!(harness.links.cut(A, STORE), Err(LinkError::Unknown { .. })));
    // The link's thread closes the port asynchronously, so poll.
    let is_closed = async || TcpStream::connect(("127.0.0.1", harness.ports[&STORE])).await.is_err();
    until_async("the port is closed", is_closed).await;
}

#[tokio::test]
async fn dropping_the_last_handle_closes_all_connections() {
    let mut harness = Harness::open().await;
    let (mut client, mut peer) = harness.pair().await;
    let Harness { links, .. } = harness;
    drop(links);
    wait_for_end(&mut client).await;
    peer.expect_end().await;
}

#[tokio::test]
async fn a_restarted_replica_gets_its_old_links_and_faults() {
    let harness = Harness::open().await;
    harness.links.cut(A, STORE).unwrap();
    assert_eq!(harness.links.add(A).unwrap(), harness.ports);
    assert!(harness.links.rules(A, STORE).unwrap().cut);
}
