//! Faults of Redis nodes: loss of memory, clock jumps, lost scripts, failover.

use domain::event::{Fault, Kind, ProcessName, ProcessState};
use domain::ids::Endpoint;
use domain::machine::LockState;
use scenario::Scenario;

use super::{assert_held, count, run_text};

fn script(steps: &[&str]) -> String {
    let steps: String = steps.iter().map(|step| format!("[[step]]\n{step}\n")).collect();
    format!("name = \"nodes\"\ntitle = \"A node is disturbed\"\n[setup]\nstrategy = \"none\"\n{steps}")
}

#[tokio::test]
async fn a_node_starts_at_the_first_step_that_needs_it() {
    let finished = run_text(&script(&[
        "elapse = { ms = 1000 }",
        "reset = true",
        "set = { strategy = \"redis-set-nx\", lease_ms = 60000, node_timeout_ms = 5000 }",
        "assert = { redis = \"EXISTS x\", node = \"redis-2\", is = 0 }",
        "node = { kill = \"redis-3\" }",
        "set = { strategy = \"redlock\" }",
        "node = { start = \"redis-3\" }",
        "fire = { schedule = \"settle-invoices\", to = \"A\" }",
        "advance = { replica = \"A\", until = \"effect\" }",
        "assert = { lock = { holder = \"A\" } }",
    ]))
    .await;
    assert_held(&finished);
    let (mut step, mut starts) = (0, Vec::new());
    for event in &finished.events {
        match event.kind {
            Kind::StepBegan { .. } => step += 1,
            Kind::Process {
                process: ProcessName::Store(Endpoint::Redis(node)), state: ProcessState::Started, ..
            } => starts.push((step, node)),
            _ => {}
        }
    }
    starts.sort_unstable();
    assert_eq!(starts, [(3, 1), (4, 2), (5, 3), (6, 4), (6, 5), (7, 3)], "pairs of step and node");
}

#[tokio::test]
async fn a_killed_node_restarts_without_its_keys() {
    let finished = run_text(&script(&[
        "redis = { command = \"SET x held PX 60000\", node = \"redis-3\" }",
        "wait = { event = { kind = \"key\", key = \"x\", value = \"held\" } }",
        "node = { kill = \"redis-3\" }",
        "node = { start = \"redis-3\" }",
        "assert = { redis = \"EXISTS x\", node = \"redis-3\", is = 0 }",
        "wait = { event = { kind = \"key\", key = \"x\", pttl_ms = -2 } }",
    ]))
    .await;
    assert_held(&finished);
}

#[tokio::test]
async fn a_lost_lock_is_in_the_log_when_the_start_of_its_node_ends() {
    let finished = run_text(&script(&[
        "set = { strategy = \"redis-set-nx\", lease_ms = 60000 }",
        "fire = { schedule = \"settle-invoices\", to = \"A\" }",
        "advance = { replica = \"A\", until = \"effect\" }",
        "assert = { lock = { holder = \"A\" } }",
        // With no replica to wait for, the start ends before the observer has subscribed to the node again.
        "pause = \"A\"",
        "pause = \"B\"",
        "node = { kill = \"redis-1\" }",
        "node = { start = \"redis-1\" }",
    ]))
    .await;
    assert_held(&finished);
    let mut earlier = finished.events.iter().rev().skip_while(|event| !matches!(event.kind, Kind::StepEnded { .. }));
    let state = earlier.find_map(|event| match event.kind {
        Kind::StoreSays { state, .. } => Some(state),
        _ => None,
    });
    assert_eq!(state, Some(LockState::Free));
}

#[tokio::test]
async fn a_paused_node_keeps_its_keys_and_refuses_commands() {
    let finished = run_text(&script(&[
        "redis = { command = \"SET x 'a b'\", node = \"redis-2\" }",
        "node = { pause = \"redis-2\" }",
        "node = { resume = \"redis-2\" }",
        "assert = { redis = \"GET x\", node = \"redis-2\", is = \"a b\" }",
    ]))
    .await;
    assert_held(&finished);
    let refused = script(&["node = { pause = \"redis-2\" }", "redis = { command = \"GET x\", node = \"redis-2\" }"]);
    let problems = Scenario::parse(&refused).unwrap_err();
    assert!(problems[0].to_string().contains("redis-2 is paused"), "{problems:?}");
}

#[tokio::test]
async fn a_clock_jump_shortens_the_time_to_live_of_keys() {
    let finished = run_text(&script(&[
        "redis = { command = \"SET x v PX 60000\", node = \"redis-1\" }",
        "redis = { command = \"SET y v PX 600000\", node = \"redis-1\" }",
        "redis = { command = \"SET z v\", node = \"redis-1\" }",
        "node = { clock_shift = \"redis-1\", ms = 60000 }",
        "assert = { redis = \"EXISTS x y z\", node = \"redis-1\", is = 2 }",
        "assert = { redis = \"PTTL z\", node = \"redis-1\", is = -1 }",
    ]))
    .await;
    assert_held(&finished);
    let logged = |kind: &Kind| matches!(kind, Kind::Outsider { text, .. } if text.starts_with("PEXPIRE y "));
    assert_eq!(count(&finished.events, logged), 1);
    let ended = |kind: &Kind| matches!(kind, Kind::FaultEnded { what: Fault::NodeClock { shift_ms: 60_000, .. }, .. });
    assert_eq!(count(&finished.events, ended), 1);
}

#[tokio::test]
async fn script_flush_removes_loaded_scripts() {
    let exists = |is| {
        format!(
            "assert = {{ redis = \"SCRIPT EXISTS e0e1f9fabfc9d4800c877a703b823ac0578ff8db\", node = \"redis-1\", is = [{is}] }}"
        )
    };
    let finished = run_text(&script(&[
        "redis = { command = \"SCRIPT LOAD 'return 1'\", node = \"redis-1\" }",
        &exists(1),
        "node = { script_flush = \"redis-1\" }",
        &exists(0),
    ]))
    .await;
    assert_held(&finished);
}

#[tokio::test]
async fn a_failover_loses_writes_that_were_not_replicated() {
    let finished = run_text(&script(&[
        "cut = { endpoint = \"redis-1/replica\" }",
        "redis = { command = \"SET lost v\", node = \"redis-1\" }",
        "wait = { event = { kind = \"key\", key = \"lost\", value = \"v\" } }",
        "failover = \"redis-1\"",
        "assert = { redis = \"EXISTS lost\", node = \"redis-1\", is = 0 }",
        "wait = { event = { kind = \"key\", key = \"lost\", pttl_ms = -2 } }",
        "redis = { command = \"SET kept v\", node = \"redis-1\" }",
        "wait = { event = { kind = \"key\", key = \"kept\", value = \"v\" } }",
    ]))
    .await;
    assert_held(&finished);
    let failed_over =
        |kind: &Kind| matches!(kind, Kind::FaultEnded { what: Fault::Failover { node: Endpoint::Redis(1) }, .. });
    assert_eq!(count(&finished.events, failed_over), 1);
    let promoted = |kind: &Kind| matches!(kind, Kind::Outsider { text, .. } if text == "REPLICAOF NO ONE");
    assert_eq!(count(&finished.events, promoted), 1);
}

#[tokio::test]
async fn a_failover_replaces_a_killed_primary() {
    let finished = run_text(&script(&[
        "node = { kill = \"redis-1\" }",
        "failover = \"redis-1\"",
        "redis = { command = \"SET x v\", node = \"redis-1\" }",
        "assert = { redis = \"GET x\", node = \"redis-1\", is = \"v\" }",
    ]))
    .await;
    assert_held(&finished);
}
