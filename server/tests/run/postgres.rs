//! Tests Postgres faults that occur while a replica holds a lock. Committed data must survive, and replicas must
//! reconnect.

use std::collections::BTreeSet;

use domain::event::{EndReason, Fault, Kind, ProcessName, ProcessState};
use domain::ids::Endpoint;
use domain::setup::Setup;
use engine::run::environment::{Environment, RunSpec};
use engine::run::log::new_run_id;

use super::{assert_held, common, count, run_text};

const HOLDING: &str = r#"
name = "postgres"
title = "Postgres is disturbed while A holds"
[setup]
strategy = "pg-lease"
lease_ms = 60000
work_ms = 20
[[step]]
fire = { schedule = "settle-invoices", to = "A" }
[[step]]
advance = { replica = "A", until = "effect" }
"#;

const END: &str = r#"
[[step]]
assert = { lock = { holder = "A" } }
[[step]]
advance = { replica = "A", until = "done" }
[[step]]
assert = { lock = "free" }
[expect]
outcomes = { A = ["executed"] }
"#;

fn states(events: &[std::sync::Arc<domain::event::Event>]) -> Vec<ProcessState> {
    let of_postgres = events.iter().filter_map(|event| match &event.kind {
        Kind::Process { process: ProcessName::Store(Endpoint::Postgres), state, .. } => Some(*state),
        _ => None,
    });
    of_postgres.collect()
}

#[tokio::test]
async fn a_restart_closes_sessions_and_keeps_committed_locks() {
    let finished = run_text(&format!("{HOLDING}\n[[step]]\npostgres = \"restart\"\n{END}")).await;
    assert_held(&finished);
    let restart = Fault::Restart { process: ProcessName::Store(Endpoint::Postgres) };
    let ended = |kind: &Kind| matches!(kind, Kind::FaultEnded { what, .. } if *what == restart);
    assert_eq!(count(&finished.events, ended), 1);
    let lost = |kind: &Kind| matches!(kind, Kind::SessionClosed { endpoint: Endpoint::Postgres, .. });
    assert!(count(&finished.events, lost) >= 2, "both replicas lose their sessions");
    assert_eq!(states(&finished.events), [ProcessState::Started, ProcessState::Started]);
}

#[tokio::test]
async fn locks_survive_a_kill_and_a_new_start() {
    let text = format!("{HOLDING}\n[[step]]\npostgres = \"kill\"\n[[step]]\npostgres = \"start\"\n{END}");
    let finished = run_text(&text).await;
    assert_held(&finished);
    assert_eq!(states(&finished.events), [ProcessState::Started, ProcessState::Gone, ProcessState::Started]);
}

#[tokio::test]
async fn while_postgres_is_paused_no_replica_gets_the_lock() {
    let finished = run_text(
        r#"
name = "paused"
title = "Postgres is paused when A asks"
[setup]
strategy = "pg-lease"
# A tries to release its lock until the lease is over.
lease_ms = 5000
# A waits for this timeout, but B must get its answers in time on a busy machine.
store_timeout_ms = 3000
[[step]]
fire = { schedule = "settle-invoices", to = "A" }
[[step]]
advance = { replica = "A", until = "send:acquire" }
[[step]]
postgres = "pause"
[[step]]
advance = { replica = "A", until = "done" }
[[step]]
postgres = "resume"
[[step]]
# Postgres may still execute A's old request. End A's backends, so that it cannot do so after the lock was seen free.
terminate_backend = "A"
[[step]]
fire = { schedule = "settle-invoices", to = "B" }
[[step]]
wait = { lock = ["free", "expired"] }
[[step]]
advance = { replica = "B", until = "done" }
[expect]
overlaps = 0
outcomes = { A = ["skipped"], B = ["executed"] }
"#,
    )
    .await;
    assert_held(&finished);
}

#[tokio::test]
async fn terminate_backend_closes_the_sessions_of_one_replica() {
    let finished = run_text(&format!("{HOLDING}\n[[step]]\nterminate_backend = \"A\"\n{END}")).await;
    assert_held(&finished);
    let logged = |kind: &Kind| matches!(kind, Kind::Outsider { text, .. } if text.contains("pg_terminate_backend"));
    assert_eq!(count(&finished.events, logged), 1);
    let of_b = finished.events.iter().filter(|event| {
        event.replica() == Some("B") && matches!(event.kind, Kind::SessionClosed { endpoint: Endpoint::Postgres, .. })
    });
    assert_eq!(of_b.count(), 0, "B keeps its sessions");
}

#[tokio::test]
async fn in_lockstep_an_audit_row_outlasts_its_connection() {
    let script = r#"
        name = "audit"
        title = "The connection of an audit row is reset"
        step = [
          { fire = { schedule = "settle-invoices", to = "A" } },
          { cut = { replica = "A", endpoint = "postgres" } },
          { advance = { replica = "A", until = "done" } },
          { heal = { replica = "A", endpoint = "postgres", drop = true } },
          { assert = { sql = "select count(*) from audit", is = 1 } },
        ]
        [setup]
        strategy = "none"
        lockstep = true"#;
    assert_held(&run_text(script).await);
}

#[tokio::test]
async fn rows_whose_notification_was_lost_are_logged_once_after_a_reconnect() {
    const INSERTS: &str = "
        insert into ledger (attempt, lock, schedule, fire_at, replica, accepted)
            values ('A.1.1', 'job', 'job', now(), 'A', true);
        insert into audit (attempt, schedule, fire_at, replica, outcome) values ('A.1.1', 'job', now(), 'A', 'executed')";
    const LOSE_NOTICES: &str = "alter table ledger disable trigger tell; alter table audit disable trigger tell";
    const DISCONNECT: &str = "select pg_terminate_backend(pid, 30000) from pg_stat_activity
        where datname = current_database() and query ilike 'listen %'";
    let data = common::data_dir();
    let lab = common::lab(data.path()).await;
    let plan = RunSpec {
        id: new_run_id(),
        name: "lost-notices".to_owned(),
        title: String::new(),
        tag: None,
        script: String::new(),
        setup: Setup::default(),
        replicated_nodes: BTreeSet::new(),
        live: false,
    };
    let env = Environment::open(&lab, plan, lab.new_reservation()).await.unwrap();
    let pool = sqlx::PgPool::connect_with(env.arena.postgres_options()).await.unwrap();
    for (statements, logged) in [(INSERTS, 1), (LOSE_NOTICES, 1), (INSERTS, 1), (DISCONNECT, 2)] {
        sqlx::raw_sql(statements).execute(&pool).await.unwrap();
        env.observer.flush_notifications().await.unwrap();
        let events = env.recorder.log().after(0);
        assert_eq!(count(&events, |kind| matches!(kind, Kind::EffectSettled { .. })), logged, "{statements}");
        assert_eq!(count(&events, |kind| matches!(kind, Kind::Audited { .. })), logged, "{statements}");
    }
    pool.close().await;
    env.end(EndReason::Done).await;
    lab.close().await;
}
