//! Tests that use gates to force an order of events: replicas collide without a lock, a lease keeps a second
//! replica out, and a lock holder is paused until its lease expires.

use domain::event::{Kind, ProcessName, ProcessState, Reply};
use domain::machine::LockState;
use engine::run::runner::RunOutcome;

use super::{assert_held, count, run_text};

const COLLISION: &str = r#"
name = "collision"
title = "Without a lock both replicas run the slot"
[setup]
strategy = "none"
work_ms = 20
[[step]]
fire = { schedule = "settle-invoices" }
[[step]]
advance = { replica = ["A", "B"], until = "effect" }
[[step]]
advance = { replica = "A", until = "done" }
[[step]]
advance = { replica = "B", until = "done" }
[expect]
overlaps = 1
effects_per_slot = 2
outcomes = { A = ["executed"], B = ["executed"] }
"#;

#[tokio::test]
async fn without_a_lock_both_replicas_enter_and_both_effects_are_accepted() {
    let finished = run_text(COLLISION).await;
    assert_held(&finished);
    let events = &finished.events;
    assert!(events.iter().zip(1..).all(|(event, seq)| event.seq == seq), "the event numbers have no gaps");
    assert!(matches!(events.first().unwrap().kind, Kind::Began { .. }));
    assert!(matches!(events.last().unwrap().kind, Kind::Ended { .. }));
    assert_eq!(
        count(events, |kind| matches!(kind, Kind::EffectSettled { nth: 2, .. })),
        1,
        "the bank counts the effects of a slot"
    );
}

#[tokio::test]
async fn a_lease_keeps_the_other_replica_out() {
    let finished = run_text(
        r#"
name = "busy"
title = "B finds the lock busy while A holds it"
[setup]
strategy = "pg-lease"
lease_ms = 60000
work_ms = 20
[[step]]
fire = { schedule = "settle-invoices" }
[[step]]
advance = { replica = "A", until = "effect" }
[[step]]
assert = { lock = { holder = "A" } }
[[step]]
advance = { replica = "B", until = "done" }
[[step]]
advance = { replica = "A", until = "done" }
[[step]]
assert = { lock = "free" }
[[step]]
assert = { sql = "select epoch from lock_epochs", is = 1 }
[expect]
overlaps = 0
effects_per_slot = 1
outcomes = { A = ["executed"], B = ["skipped"] }
"#,
    )
    .await;
    assert_held(&finished);
    let labelled = |wanted: &str| {
        let is = |kind: &Kind| matches!(kind, Kind::LinkPassed { name: Some(name), attempt: Some(_), .. } if name.as_str() == wanted);
        count(&finished.events, is)
    };
    assert_eq!(labelled("acquire"), 4, "two requests and two replies, each with its command");
    assert_eq!(labelled("release"), 2);
}

fn pause_past_lease(strategy: &str, guard: &str, expect: &str) -> String {
    format!(
        r#"
name = "pause-past-lease"
title = "A pauses longer than its lease"
[setup]
strategy = "{strategy}"
guard = "{guard}"
lease_ms = 5000
work_ms = 20
[[step]]
fire = {{ schedule = "settle-invoices" }}
[[step]]
advance = {{ replica = "A", until = "effect" }}
[[step]]
pause = "A"
[[step]]
wait = {{ lock = "expired" }}
[[step]]
advance = {{ replica = "B", until = "done" }}
[[step]]
resume = "A"
[[step]]
advance = {{ replica = "A", until = "done" }}
[expect]
overlaps = 1
{expect}
"#
    )
}

#[tokio::test]
async fn the_late_effect_of_a_paused_holder_is_accepted_without_a_guard() {
    let expect = "stale_effects = 1\neffects_per_slot = 2\noutcomes = { A = [\"executed\"], B = [\"executed\"] }";
    let finished = run_text(&pause_past_lease("pg-lease", "none", expect)).await;
    assert_held(&finished);
    let stopped = |kind: &Kind| matches!(kind, Kind::Process { process: ProcessName::Replica(name), state: ProcessState::Stopped, .. } if name == "A");
    assert_eq!(count(&finished.events, stopped), 1);
    let expired = |kind: &Kind| matches!(kind, Kind::StoreSays { state: LockState::Expired, .. });
    assert!(count(&finished.events, expired) >= 1, "the store reports the expiry");
}

#[tokio::test]
async fn the_guard_current_epoch_rejects_the_late_effect_of_a_paused_holder() {
    let expect = "stale_effects = 0\neffects_per_slot = 1\noutcomes = { A = [\"failed\"], B = [\"executed\"] }";
    assert_held(&run_text(&pause_past_lease("pg-lease", "current-epoch", expect)).await);
}

#[tokio::test]
async fn wait_for_expiry_sleeps_one_lease_if_there_is_no_lease() {
    let expect = "effects_per_slot = 2";
    assert_held(&run_text(&pause_past_lease("none", "none", expect)).await);
}

#[tokio::test]
async fn a_run_whose_wait_runs_out_of_time_is_inconclusive() {
    let finished = run_text(
        r#"
name = "never"
title = "Waits for an event that does not happen"
[[step]]
fire = { schedule = "settle-invoices" }
[[step]]
wait = { event = { kind = "entered", replica = "B" }, limit_ms = 100 }
[expect]
overlaps = 0
"#,
    )
    .await;
    assert!(matches!(finished.outcome, RunOutcome::Inconclusive(_)), "{:?}", finished.outcome);
}

#[tokio::test]
async fn a_missed_gate_is_reported_with_what_the_replica_waits_for() {
    for (endpoint, gate, sent, cause) in [
        ("postgres", "send:acquire", r#""sent", name = "acquire""#, "for postgres to answer `acquire`"),
        ("bank", "effect", r#""effect_sent""#, "for the answer to its payment"),
    ] {
        let finished = run_text(&format!(
            r#"
name = "no-reply"
title = "A reply is held back"
[setup]
strategy = "pg-lease"
replicas = ["A"]
lease_ms = 60000
store_timeout_ms = 20000
[[step]]
fire = {{ schedule = "settle-invoices" }}
[[step]]
advance = {{ replica = "A", until = "{gate}" }}
[[step]]
hold = {{ replica = "A", endpoint = "{endpoint}", what = "reply" }}
[[step]]
advance = {{ replica = "A" }}
[[step]]
wait = {{ event = {{ kind = {sent} }} }}
[[step]]
advance = {{ replica = "A", until = "done", limit_ms = 100 }}
[expect]
overlaps = 0
"#
        ))
        .await;
        let RunOutcome::Inconclusive(why) = finished.outcome else { panic!("{:?}", finished.outcome) };
        assert!(why.contains("A did not reach gate done within 100 ms") && why.contains(cause), "{why}");
        assert!(why.ends_with("a higher `limit_ms` gives the step more time"), "{why}");
    }
}

#[tokio::test]
async fn the_lessons_race_for_one_claim_does_not_depend_on_who_reads_first() {
    for slow in ["A", "B"] {
        let delay =
            format!("[[step]]\ndelay = {{ replica = \"{slow}\", endpoint = \"postgres\", ms = 150 }}\n[[step]]");
        let script = course::lesson::scripts::file("m1").unwrap().replacen("[[step]]", &delay, 1);
        let script = script.replace("[setup]", "[setup]\nstrategy = \"pg-claim\"");
        let expect = r#"outcomes = { A = ["executed"], B = ["skipped"] }"#;
        assert_held(&run_text(&format!("{script}\n[expect]\n{expect}")).await);
    }
}

#[tokio::test]
async fn a_wrong_assertion_is_a_failed_expectation() {
    let finished = run_text(
        r#"
name = "differs"
title = "Asserts a wrong lock state"
[setup]
strategy = "pg-lease"
[[step]]
fire = { schedule = "settle-invoices" }
[[step]]
assert = { lock = "held" }
"#,
    )
    .await;
    assert_eq!(finished.outcome, RunOutcome::Failed);
    assert!(finished.checks[0].observed.contains("is Free, but must be Held"), "{:?}", finished.checks);
}

#[tokio::test]
async fn a_killed_replica_starts_again_as_a_new_incarnation() {
    let finished = run_text(
        r#"
name = "kill"
title = "A is killed while it holds, and comes back"
[setup]
strategy = "pg-lease"
lease_ms = 5000
work_ms = 20
[[step]]
fire = { schedule = "settle-invoices" }
[[step]]
advance = { replica = "A", until = "effect" }
[[step]]
kill = "A"
[[step]]
start = "A"
[[step]]
fire = { schedule = "settle-invoices", to = ["A"], again = true }
[[step]]
wait = { lock = "expired" }
[[step]]
advance = { replica = "A", until = "done" }
[expect]
overlaps = 0
effects_per_slot = 1
[[expect.event]]
kind = "fault_began"
min = 1
max = 1
[[expect.event]]
kind = "fault_ended"
min = 1
max = 1
"#,
    )
    .await;
    assert_held(&finished);
    let unknown = |kind: &Kind| matches!(kind, Kind::Answered { reply: Reply::Unknown, .. });
    assert_eq!(count(&finished.events, unknown), 0);
    let second = finished.events.iter().any(|event| event.source.to_string() == "replica A.2");
    assert!(second, "events of the new process name its incarnation");
}
