//! Causes every kind of fault through the menus, by mouse and by keyboard in turn.

use serde_json::Value;

use crate::common::served::Served;
use crate::device::{ESCAPE, InputDevice};
use crate::learner::Learner;

/// A menu, the entries to follow, and the event and the kind of fault that the log then gets.
type Case = (&'static str, &'static [&'static str], &'static str, &'static str);

const BEGAN: &str = "fault_began";
const ENDED: &str = "fault_ended";

const UNDER_LEASE: [Case; 11] = [
    ("StoreWire(A)", &["Cut"], BEGAN, "cut"),
    ("StoreWire(A)", &["Heal with a reset"], ENDED, "cut"),
    ("BankWire(B)", &["Delay", "300 ms each way"], BEGAN, "delay"),
    ("BankWire(B)", &["Let messages get stuck", "Requests"], BEGAN, "hold"),
    ("Replica(B)", &["Its wires", "The bank", "Let the requests go"], ENDED, "hold"),
    ("BankWire(A)", &["Lose the next reply"], BEGAN, "lose_reply"),
    ("Replica(B)", &["End its Postgres sessions"], BEGAN, "terminate"),
    ("Replica(B)", &["Shift its clock", "+ 5 s"], BEGAN, "clock"),
    ("Store", &["Restart"], ENDED, "restart"),
    ("Store", &["Let its standby fall behind"], BEGAN, "cut"),
    ("Store", &["Fail over"], ENDED, "failover"),
];

const UNDER_REDLOCK: [Case; 5] = [
    ("Node(1)", &["Let its clock jump", "+ 1 s"], BEGAN, "node_clock"),
    ("Node(2)", &["Crash"], BEGAN, "kill"),
    ("Store", &["Node 2", "Start"], ENDED, "kill"),
    ("StoreWire(B)", &["Node 3", "Cut"], BEGAN, "cut"),
    ("StoreWire(B)", &["All nodes", "Heal"], ENDED, "cut"),
];

#[tokio::test(flavor = "multi_thread")]
#[ignore = "needs the page and a browser: scripts/test --all runs it"]
async fn every_fault_can_be_set_by_menu_and_is_shown() {
    let lab = Served::start();
    let mut one = Learner::open(InputDevice::Mouse, 1440, 900).await;
    one.to_lab(&lab).await;
    cause(&mut one, &UNDER_LEASE).await;
    one.press("Redlock").await;
    one.until_ready().await;
    cause(&mut one, &UNDER_REDLOCK).await;

    one.choose_in("BankWire(A)", &["Delay"]).await;
    one.key(ESCAPE).await;
    one.wait_for(".lab:not(:has(.pop)) [data-menu='Of(BankWire(A))']:focus").await;
    for (target, path) in [("Replica(A)", &["All replicas", "Add one"][..]), ("Replica(C)", &["Drain"])] {
        let known = one.log().await.len();
        one.choose_in(target, path).await;
        finish(&one, known).await;
    }
    one.close().await;
}

async fn cause(one: &mut Learner, cases: &[Case]) {
    let caption = "document.querySelector('.lab-said').textContent";
    for ((target, path, kind, fault), device) in
        cases.iter().zip([InputDevice::Mouse, InputDevice::Keyboard].into_iter().cycle())
    {
        let known = one.log().await.len();
        let before = one.script(&format!("return {caption}")).await;
        one.device = device;
        // A focus that the mouse has left behind is not visible.
        one.script("document.activeElement.blur()").await;
        one.choose_in(target, path).await;
        let is_it = |event: &&Value| event["kind"] == *kind && event["what"]["fault_kind"] == *fault;
        let seq = one.find_in_log(fault, |log| log[known..].iter().find(is_it)?["seq"].as_u64()).await;
        let is_shown = format!("return document.querySelector('.lab').dataset.seq >= {seq} && {caption} !== {before}");
        one.until(&path.join(", "), &is_shown).await;
        finish(one, known).await;
        one.wait_for(".notices:not(:has([role=alert]))").await;
    }
}

/// Waits for the end of the move that began after the first `known` events, and checks that it has succeeded.
async fn finish(one: &Learner, known: usize) {
    let end = |log: &[Value]| log[known..].iter().find(|event| event["kind"] == "step_ended").cloned();
    assert_eq!(one.find_in_log("the end of the move", end).await["problem"], Value::Null);
}
