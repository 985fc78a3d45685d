//! A checkpoint stops single requests, and lets them pass or fail.

use std::io::ErrorKind;

use domain::ids::Endpoint;
use engine::link::{Checkpoint, WaitingRequest};
use tokio::time::timeout;

use crate::stores::link::harness::{A, Harness, LIMIT, Received, send, wait_for_end};

const REDIS: Endpoint = Endpoint::Redis(1);

async fn open() -> (Harness, Checkpoint) {
    let mut harness = Harness::open().await;
    harness.ports = harness.links.add_adapter_ports(A).unwrap();
    let checkpoint = harness.links.checkpoint(&[A.to_owned()]);
    (harness, checkpoint)
}

async fn next(checkpoint: &mut Checkpoint) -> WaitingRequest {
    timeout(LIMIT, checkpoint.find(|_| true)).await.unwrap().unwrap()
}

#[tokio::test]
async fn a_waiting_request_blocks_only_its_connection() {
    let (mut harness, mut checkpoint) = open().await;
    let (mut writer, mut written) = harness.pair_of(REDIS).await;
    let (mut reader, mut read) = harness.pair_of(REDIS).await;
    send(&mut writer, b"SET a 1\r\n").await;
    let write = next(&mut checkpoint).await;
    assert!(write.may_write);
    send(&mut reader, b"GET a\r\n").await;
    assert!(!next(&mut checkpoint).await.may_write);
    read.expect_bytes(b"GET a\r\n").await;
    written.expect_nothing().await;

    let mut reply = write.pass();
    written.expect_bytes(b"SET a 1\r\n").await;
    assert!(!reply.has_arrived());
    written.send(b"+OK\r\n").await;
    timeout(LIMIT, reply.arrival()).await.unwrap();

    drop(checkpoint);
    send(&mut writer, b"DEL a\r\n").await;
    written.expect_bytes(b"DEL a\r\n").await;
}

#[tokio::test]
async fn a_failed_request_never_reaches_the_store() {
    let (mut harness, mut checkpoint) = open().await;
    let (mut client, mut server) = harness.pair_of(REDIS).await;
    send(&mut client, b"SET a 1\r\n").await;
    next(&mut checkpoint).await.fail();
    assert_eq!(wait_for_end(&mut client).await, Some(ErrorKind::ConnectionReset));
    assert_eq!(server.expect_end().await, Received::Fin);
}
