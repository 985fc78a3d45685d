//! Tests of the settings `retry` and `done_mark`, and of the moves `step`, `pass_lease` and `lose_reply`.

use domain::event::{Fault, Kind, Why};
use domain::outcome::TickOutcome;
use engine::run::runner::Finished;

use super::{assert_held, count, run_text};

const FIRE: &str = r#"fire = { schedule = "settle-invoices" }"#;

/// Plays steps on the database lease with retries. A step "A" is one move, and "A done" all moves up to there.
async fn play(setup: &str, steps: &[&str]) -> Finished {
    let mut text = "name = 'retry'\ntitle = 'Retry'\n[setup]\nstrategy = 'pg-lease'\nretry = true\n".to_owned();
    text += &format!("lease_ms = 600000\n{setup}\n");
    for step in steps {
        text += &match step.split_once(' ') {
            _ if step.contains('=') => format!("[[step]]\n{step}\n"),
            Some((name, until)) => format!("[[step]]\nstep = {{ replica = '{name}', until = '{until}' }}\n"),
            None => format!("[[step]]\nstep = '{step}'\n"),
        };
    }
    let finished = run_text(&text).await;
    assert_held(&finished);
    finished
}

fn outcome(run: &Finished) -> TickOutcome {
    run.verdict.summary().unwrap().outcome
}

fn attempts_of_b(run: &Finished) -> usize {
    count(&run.events, |kind| matches!(kind, Kind::SlotDue { attempt, .. } if attempt.replica == "B"))
}

#[tokio::test]
async fn a_retry_waits_for_its_step_and_ends_with_the_mark() {
    let run = play("", &[FIRE, "A", "B", "elapse = { ms = 60000 }", "B", "A done", "B"]).await;
    assert_eq!((outcome(&run), attempts_of_b(&run)), (TickOutcome::Once, 2));
    assert_eq!(count(&run.events, |kind| matches!(kind, Kind::RetryDropped { is_done: true, .. })), 1);
}

#[tokio::test]
async fn a_retry_that_began_before_the_mark_gives_the_lock_back() {
    let run = play("", &[FIRE, "A", "B", "advance = { replica = 'B' }", "B send", "A done", "B done"]).await;
    assert_eq!(outcome(&run), TickOutcome::Once);
    assert_eq!(count(&run.events, |kind| matches!(kind, Kind::Granted { .. })), 2);
    assert_eq!(
        count(&run.events, |kind| matches!(kind, Kind::Finished { why, .. } if *why == Why::AlreadyDone.into())),
        1
    );
}

#[tokio::test]
async fn a_lost_answer_of_the_bank_sets_no_mark_but_an_ignored_repeat_does() {
    let lose = "lose_reply = { replica = 'A', endpoint = 'bank' }";
    let run = play("guard = 'unique-slot'", &[FIRE, "A", "B", lose, "A done", "B", "B done"]).await;
    let markers = run.events.iter().filter(|event| matches!(event.kind, Kind::MarkedDone { .. }));
    assert_eq!(markers.filter_map(|event| event.replica()).collect::<Vec<_>>(), ["B"]);
    assert_eq!(run.verdict.summary().unwrap().to_string(), "paid once (repeat ignored)");
    assert_eq!(count(&run.events, |kind| matches!(kind, Kind::FaultEnded { what: Fault::LoseReply { .. }, .. })), 1);
}

#[tokio::test]
async fn a_working_holder_renews_while_a_lease_passes() {
    let steps = [FIRE, "A work", "B", "pass_lease = true", "B", "A done", "B done"];
    let run = play("renew = true\nwork_ms = 900000", &steps).await;
    assert_eq!((outcome(&run), attempts_of_b(&run)), (TickOutcome::Once, 2));
}

#[tokio::test]
async fn without_gates_a_replica_retries_by_itself_with_growing_pauses() {
    let steps = [
        "fire = { schedule = 'settle-invoices', to = 'A' }",
        "wait = { event = { kind = 'entered', replica = 'A' } }",
        "kill = 'A'",
        "fire = { schedule = 'settle-invoices', again = true }",
        "wait = { event = { kind = 'retry_planned' }, count = 3 }",
        "pass_lease = true",
    ];
    let run = play("gated = false\n[setup.replica.A]\nwork_ms = 100000", &steps).await;
    assert_eq!(outcome(&run), TickOutcome::Late);
    let plans: Vec<_> = run.events.iter().filter(|event| matches!(event.kind, Kind::RetryPlanned { .. })).collect();
    assert!(plans[2].at_us - plans[0].at_us > 1_400_000);
}

#[tokio::test]
async fn a_lease_passes_although_a_redis_node_is_dead() {
    let redlock = "set = { strategy = 'redlock' }";
    let kill_node = "node = { kill = 'redis-3' }";
    play("", &[redlock, FIRE, "A", kill_node, "pass_lease = true", "assert = { lock = 'expired' }"]).await;
}

#[tokio::test]
async fn only_the_done_mark_stops_a_late_first_try_and_a_crash_can_come_before_it() {
    let late = [FIRE, "A done", "B done"];
    assert_eq!(outcome(&play("", &late).await), TickOutcome::Twice);
    let run = play("done_mark = true", &late).await;
    assert_eq!(outcome(&run), TickOutcome::Once);
    assert_eq!(count(&run.events, |kind| matches!(kind, Kind::FoundDone { .. })), 1);
    let crash = [FIRE, "A leave", "kill = 'A'", "elapse = { ms = 600000 }", "B done"];
    assert_eq!(outcome(&play("done_mark = true", &crash).await), TickOutcome::Twice);
}

#[tokio::test]
async fn a_retry_without_gates_begins_while_time_passes() {
    let setup = "handler = 'stubborn'\nwork_ms = 900000\nstore_timeout_ms = 2000\ngated = false\nlockstep = true";
    let steps = [
        "fire = { schedule = 'settle-invoices', to = 'A' }",
        "pass_time = { ms = 1000 }",
        "fire = { schedule = 'settle-invoices', to = 'B', again = true }",
        "pass_time = { ms = 1860000 }",
    ];
    assert_eq!(outcome(&play(setup, &steps).await), TickOutcome::Twice);
}
