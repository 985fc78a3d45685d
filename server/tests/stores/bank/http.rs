//! The HTTP interface: clients that hang up, invalid requests, the list of settlements.

use domain::event::EffectAnswer;
use domain::guard::Guard::UniqueSlot;
use engine::protocol::bank::{BankReply, SETTLEMENTS_PATH, SettlementRecord};
use tokio::io::AsyncWriteExt;
use tokio::net::TcpStream;

use crate::stores::bank::harness::{Harness, effect, execute, request, request_head, wait_until_blocked};

#[tokio::test]
async fn an_effect_is_settled_although_its_client_hangs_up() {
    let mut harness = Harness::open(&[]).await;
    let mut blocker = harness.connect_bank().await;
    execute(&mut blocker, "begin").await;
    execute(&mut blocker, "insert into slots (schedule, fire_ms) values ('x', 1)").await;
    let body = serde_json::to_string(&effect("A", "x", 1, Some(1))).unwrap();
    let mut sender = TcpStream::connect(("127.0.0.1", harness.port())).await.unwrap();
    sender.write_all((request_head("POST", SETTLEMENTS_PATH, body.len()) + &body).as_bytes()).await.unwrap();
    wait_until_blocked(&mut harness.connect_bank().await, 1).await;
    sender.set_zero_linger().unwrap();
    drop(sender);
    execute(&mut blocker, "rollback").await;
    let settled = harness.next_settled().await;
    assert_eq!((settled.answer, settled.nth), (EffectAnswer::Accepted, 1));
    harness.close().await;
}

#[tokio::test]
async fn closing_waits_for_settlements_under_way() {
    let mut harness = Harness::open(&[]).await;
    let mut blocker = harness.connect_bank().await;
    execute(&mut blocker, "begin").await;
    execute(&mut blocker, "insert into slots (schedule, fire_ms) values ('x', 1)").await;
    let port = harness.port();
    let sending =
        tokio::spawn(async move { crate::stores::bank::harness::post(port, &effect("A", "x", 1, None)).await });
    wait_until_blocked(&mut harness.connect_bank().await, 1).await;
    let (_, ()) = tokio::join!(harness.bank.close(), async { execute(&mut blocker, "rollback").await });
    assert_eq!(harness.settled.try_recv().map(|settled| settled.nth), Ok(1), "reported before the bank was closed");
    assert_eq!(sending.await.unwrap(), Some(BankReply::Accepted { accepted: true, nth: 1 }));
    harness.close().await;
}

#[tokio::test]
async fn settlements_are_listed_newest_first_and_invalid_requests_rejected() {
    let harness = Harness::open(&[UniqueSlot]).await;
    let port = harness.port();
    let sent = [effect("A", "x", 1, Some(3)), effect("B", "x", 1, None)];
    for settlement in &sent {
        harness.send(settlement).await.expect("the bank should answer");
    }
    let (status, body) = request(port, "GET", SETTLEMENTS_PATH, "").await;
    let listed: Vec<SettlementRecord> = serde_json::from_slice(&body).unwrap();
    assert_eq!(status, 200);
    assert_eq!(listed.iter().map(|one| &one.settlement).collect::<Vec<_>>(), [&sent[1], &sent[0]]);
    assert_eq!(listed[0].answer, EffectAnswer::Rejected(UniqueSlot));
    assert_eq!((&listed[1].answer, listed[1].nth), (&EffectAnswer::Accepted, 1));
    assert_eq!(request(port, "GET", "/settlements?limit=1", "").await.1.len(), {
        serde_json::to_string(&listed[..1]).unwrap().len()
    });

    assert_eq!(request(port, "GET", "/healthz", "").await.0, 200);
    assert_eq!(request(port, "POST", SETTLEMENTS_PATH, r#"{"attempt":"A.1.1"}"#).await.0, 422);
    let unknown = serde_json::to_string(&sent[0]).unwrap().replacen('{', r#"{"amount":1,"#, 1);
    assert_eq!(request(port, "POST", SETTLEMENTS_PATH, &unknown).await.0, 422);
    let too_high = effect("A", "x", 2, Some(u64::MAX));
    assert_eq!(request(port, "POST", SETTLEMENTS_PATH, &serde_json::to_string(&too_high).unwrap()).await.0, 422);
    let too_long = format!(r#"{{"lock":"{}"}}"#, "x".repeat(20_000));
    assert_eq!(request(port, "POST", SETTLEMENTS_PATH, &too_long).await.0, 413);
    harness.close().await;
}
