//! Tests that the bank processes payment requests from clients that have already disconnected. A proxy holds each
//! request until the client has closed its connection, then delivers the request and the close together.

use domain::action::Direction;
use domain::ids::Endpoint;
use engine::link::Links;
use engine::protocol::bank::{SETTLEMENTS_PATH, Settlement};
use tokio::io::AsyncWriteExt;
use tokio::net::TcpStream;
use tokio::sync::mpsc;

use crate::stores::bank::harness::{Harness, effect};

/// Enough clients to detect requests that are lost only occasionally.
const CLIENTS: i64 = 20;

/// Formats a keep-alive HTTP request like the one that a replica sends.
fn request(settlement: &Settlement) -> String {
    let body = serde_json::to_string(settlement).unwrap();
    let length = body.len();
    format!(
        "POST {SETTLEMENTS_PATH} HTTP/1.1\r\nhost: bank\r\ncontent-type: application/json\r\n\
         content-length: {length}\r\n\r\n{body}"
    )
}

/// Waits for the next `count` payments, and returns the due times of their job occurrences, sorted.
async fn settled_slots(harness: &mut Harness, count: i64) -> Vec<i64> {
    let mut slots = Vec::new();
    for _ in 0..count {
        slots.push(harness.next_settled().await.slot.fire_ms);
    }
    slots.sort_unstable();
    slots
}

#[derive(Clone, Copy, Debug)]
enum Disconnect {
    /// The client closes its connection normally, as when its process exits.
    Closed,
    /// The connection is reset, as when the client exits with an unread reply.
    Reset,
}

async fn settles_requests_of_clients_that_are_gone(end: Disconnect, requests: i64) {
    let mut harness = Harness::open(&[]).await;
    let links = Links::start(|_| harness.bank.address().into(), mpsc::unbounded_channel().0).unwrap();
    let port = links.add("A").unwrap()[&Endpoint::Bank];
    links.hold("A", Endpoint::Bank, Direction::Request).unwrap();
    for client in 0..CLIENTS {
        let mut stream = TcpStream::connect(("127.0.0.1", port)).await.unwrap();
        let slots = client * requests..(client + 1) * requests;
        let text: String = slots.map(|slot| request(&effect("A", "x", slot, None))).collect();
        stream.write_all(text.as_bytes()).await.unwrap();
        if let Disconnect::Reset = end {
            stream.set_zero_linger().unwrap();
        }
    }
    links.let_go("A", Endpoint::Bank, Direction::Request).unwrap();
    let all = CLIENTS * requests;
    assert_eq!(settled_slots(&mut harness, all).await, (0..all).collect::<Vec<_>>(), "{end:?}");
    harness.close().await;
}

#[tokio::test]
async fn a_request_that_arrives_with_the_end_of_its_connection_is_settled() {
    settles_requests_of_clients_that_are_gone(Disconnect::Closed, 1).await;
}

#[tokio::test]
async fn all_requests_on_a_closed_connection_are_settled() {
    settles_requests_of_clients_that_are_gone(Disconnect::Closed, 3).await;
}

#[tokio::test]
async fn requests_that_arrive_before_a_reset_are_settled() {
    settles_requests_of_clients_that_are_gone(Disconnect::Reset, 2).await;
}

/// The test does not yield between sending the requests and closing the bank, so the requests are still unread when the
/// shutdown starts.
#[tokio::test]
async fn closing_settles_arrived_requests_and_ignores_idle_connections() {
    let mut harness = Harness::open(&[]).await;
    let idle = std::net::TcpStream::connect(("127.0.0.1", harness.port())).unwrap();
    let mut clients = Vec::new();
    for slot in 0..CLIENTS {
        let mut stream = std::net::TcpStream::connect(("127.0.0.1", harness.port())).unwrap();
        std::io::Write::write_all(&mut stream, request(&effect("A", "x", slot, None)).as_bytes()).unwrap();
        clients.push(stream);
    }
    harness.bank.close().await;
    let mut slots: Vec<i64> =
        std::iter::from_fn(|| harness.settled.try_recv().ok()).map(|settled| settled.slot.fire_ms).collect();
    slots.sort_unstable();
    assert_eq!(slots, (0..CLIENTS).collect::<Vec<_>>());
    drop(idle);
    harness.close().await;
}
