//! Checks that the model of `pg-lease`'s tables behaves like Postgres. Random series of statements, including those of
//! the variants, run on the model and on a real Postgres. Every reply and every row must be the same. The model checker
//! relies on this.
//!
//! Every lease is either zero or one hour long, and every clock is either exact or two hours off. So results do not
//! depend on how long a statement takes.

use std::cell::{Cell, RefCell};
use std::collections::BTreeMap;

use chrono::{DateTime, TimeDelta, Utc};
use domain::event::{CommandName, Param, Reply};
use domain::ids::{At, AttemptId, Token};
use domain::strategy::info;
use proptest::collection::vec;
use proptest::prelude::*;
use proptest::sample::select;
use proptest::test_runner::{Config, TestCaseError, TestRunner};
use sqlx::{Connection, PgConnection, Row};
use strategies::Op;
use strategies::pg_lease::{LeaseAction, LeaseRow, LeaseStatement, LeaseTables};

use crate::common;

const HOUR_MS: u64 = 3_600_000;

/// Generates a random SQL statement of the strategy `pg-lease` or of one of its variants.
fn statements() -> impl Strategy<Value = LeaseStatement> {
    let variants = vec![None, Some("replica-clock"), Some("no-owner-check"), Some("host-token")];
    let verbs = vec![CommandName::Acquire, CommandName::Acquire, CommandName::Renew, CommandName::Release];
    let clocks = vec![-2_i64, 0, 2];
    let lease = select(vec![0, HOUR_MS]);
    (select(variants), select(verbs), select(vec!["one", "two"]), select(vec!["x", "y", "z"]), lease, select(clocks))
        .prop_map(|(variant, name, lock, token, lease_ms, hours)| {
            let pg_lease = info("pg-lease").unwrap();
            let text = pg_lease.command(variant.and_then(|variant| pg_lease.variant(variant)), name).unwrap();
            let owner = AttemptId { replica: token.to_uppercase(), incarnation: 1, n: 1 };
            let action = match name {
                CommandName::Acquire => {
                    LeaseAction::Acquire { owner, lease_ms, re_entrant: variant == Some("host-token") }
                }
                CommandName::Renew => LeaseAction::Renew { lease_ms },
                _ => LeaseAction::Release,
            };
            let checks_owner = name == CommandName::Acquire || variant != Some("no-owner-check");
            let token = checks_owner.then(|| Token(token.to_owned()));
            let replica_clock_ahead_ms = (variant == Some("replica-clock")).then_some(hours * HOUR_MS as i64);
            LeaseStatement { action, text, lock: lock.to_owned(), token, replica_clock_ahead_ms }
        })
}

/// Run the statement on Postgres.
async fn on_postgres(postgres: &mut PgConnection, statement: &LeaseStatement) -> Reply {
    let wire = statement.wire();
    let mut query = sqlx::query(wire.text);
    for param in wire.params {
        query = match param {
            Param::Text(text) => query.bind(text),
            Param::Int(int) => query.bind(int),
            Param::WallClock => query.bind(wall_clock(statement)),
            other => panic!("{other:?} is no parameter of pg-lease"),
        };
    }
    if statement.text.ends_with("returning epoch") {
        let rows = query.fetch_all(postgres).await.unwrap();
        let row = rows.first().map(|row| Param::Int(row.get("epoch"))).into_iter().collect();
        return Reply::Rows { affected: rows.len() as u64, row };
    }
    let done = query.execute(postgres).await.unwrap();
    Reply::Rows { affected: done.rows_affected(), row: Vec::new() }
}

fn wall_clock(statement: &LeaseStatement) -> DateTime<Utc> {
    Utc::now() + TimeDelta::milliseconds(statement.replica_clock_ahead_ms.unwrap_or(0))
}

type Rows = BTreeMap<String, (Option<String>, String, Option<u64>)>;

/// Token, owner and epoch of each lock in the model.
fn rows_in_model(store: &LeaseTables) -> Rows {
    let row = |(lock, row): (&String, &LeaseRow)| {
        let token = row.token.as_ref().map(|token| token.0.clone());
        (lock.clone(), (token, row.owner.to_string(), store.epochs.get(lock).copied()))
    };
    store.locks.iter().map(row).collect()
}

/// Token, owner and epoch of each lock in Postgres.
async fn rows_in_postgres(postgres: &mut PgConnection) -> Rows {
    let text = "select name, token, owner, epoch from locks left join lock_epochs using (name)";
    let rows = sqlx::query(text).fetch_all(postgres).await.unwrap();
    let row = |row: sqlx::postgres::PgRow| {
        (row.get("name"), (row.get("token"), row.get("owner"), row.get::<Option<i64>, _>("epoch").map(|n| n as u64)))
    };
    rows.into_iter().map(row).collect()
}

#[test]
fn lease_statements_do_the_same_in_the_model_and_in_postgres() {
    let runtime = tokio::runtime::Runtime::new().unwrap();
    let data = common::data_dir();
    let (lab, arena, postgres) = runtime.block_on(async {
        let lab = common::lab(data.path()).await;
        let arena = lab.arena(&BTreeMap::new()).await.unwrap();
        let postgres = arena.connect_postgres().await.unwrap();
        (lab, arena, RefCell::new(postgres))
    });
    let took_effect = Cell::new(0_u64);
    let mut runner = TestRunner::new(Config { cases: 60, failure_persistence: None, ..Config::default() });
    let result = runner.run(&vec(statements(), 1..40), |series| {
        let postgres = &mut *postgres.borrow_mut();
        runtime.block_on(async {
            sqlx::raw_sql("truncate locks, lock_epochs").execute(&mut *postgres).await.unwrap();
            let mut store = LeaseTables::default();
            for (n, statement) in series.iter().enumerate() {
                // Start the model's clock well above zero, so that a replica's clock can be hours behind it.
                let expected = statement.apply(&mut store, At(10 * HOUR_MS + n as u64));
                let found = on_postgres(postgres, statement).await;
                prop_assert_eq!(&found, &expected, "reply {} to {:?}", n, statement);
                prop_assert_eq!(
                    rows_in_postgres(postgres).await,
                    rows_in_model(&store),
                    "rows after {} {:?}",
                    n,
                    statement
                );
                took_effect.set(took_effect.get() + u64::from(matches!(expected, Reply::Rows { affected: 1.., .. })));
            }
            Ok::<(), TestCaseError>(())
        })
    });
    runtime.block_on(async {
        postgres.into_inner().close().await.unwrap();
        arena.close().await;
        lab.close().await;
    });
    if let Err(error) = result {
        panic!("{error}");
    }
    let took_effect = took_effect.get();
    assert!(took_effect > 100, "only {took_effect} statements changed a row: the test checks too little");
}

/// Time spent waiting for a row lock in Postgres must not shorten the lease that is then granted.
#[tokio::test]
async fn lease_is_complete_after_a_wait_for_the_row() {
    const LEASE_MS: i64 = 3000;
    let data = common::data_dir();
    let lab = common::lab(data.path()).await;
    let arena = lab.arena(&BTreeMap::new()).await.unwrap();
    let mut rival = arena.connect_postgres().await.unwrap();
    let mut observer = arena.connect_postgres().await.unwrap();
    let pg_lease = info("pg-lease").unwrap();
    for variant in [None, Some("host-token")] {
        let acquire =
            pg_lease.command(variant.and_then(|variant| pg_lease.variant(variant)), CommandName::Acquire).unwrap();
        for (rival_statement, rival_end) in [
            ("select from locks for update", "commit"),
            ("update locks set owner = 'rival'", "commit"),
            ("update locks set owner = 'rival'", "rollback"),
        ] {
            let reset = "truncate locks, lock_epochs; insert into locks (name, expires_at) values ('lock', now())";
            sqlx::raw_sql(reset).execute(&mut rival).await.unwrap();
            sqlx::raw_sql("begin").execute(&mut rival).await.unwrap();
            sqlx::raw_sql(rival_statement).execute(&mut rival).await.unwrap();

            let mut waiter = arena.connect_postgres().await.unwrap();
            let pid: i32 = sqlx::query_scalar("select pg_backend_pid()").fetch_one(&mut waiter).await.unwrap();
            let granted = tokio::spawn(async move {
                let query = sqlx::query(acquire).bind("lock").bind("token").bind("owner").bind(LEASE_MS);
                query.fetch_all(&mut waiter).await.unwrap().len()
            });
            let blocked = "select cardinality(pg_blocking_pids($1)) > 0";
            common::until_async("the statement waits for the row", async || {
                sqlx::query_scalar(blocked).bind(pid).fetch_one(&mut observer).await.unwrap()
            })
            .await;
            let waiting: DateTime<Utc> =
                sqlx::query_scalar("select clock_timestamp()").fetch_one(&mut observer).await.unwrap();
            sqlx::raw_sql(rival_end).execute(&mut rival).await.unwrap();

            assert_eq!(granted.await.unwrap(), 1, "{variant:?}: not granted after {rival_statement}, {rival_end}");
            let row = sqlx::query("select granted_at, expires_at from locks").fetch_one(&mut observer).await.unwrap();
            let (from, until): (DateTime<Utc>, DateTime<Utc>) = (row.get("granted_at"), row.get("expires_at"));
            assert!(from > waiting, "{variant:?}: granted before the row was free ({rival_statement}, {rival_end})");
            assert!(
                until > waiting + TimeDelta::milliseconds(LEASE_MS),
                "{variant:?}: the wait shortened the lease ({rival_statement}, {rival_end})"
            );
        }
    }
    rival.close().await.unwrap();
    observer.close().await.unwrap();
    arena.close().await;
    lab.close().await;
}
