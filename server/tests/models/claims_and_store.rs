//! Checks that the in-memory models of the lock strategies `pg-claim` and `pg-row-lock` behave like Postgres. Random
//! series of statements run on the model and on a real Postgres. Every reply and every row must be the same.
//!
//! Every lease is either zero or one hour long, so results do not depend on how long a statement takes.

use std::cell::{Cell, RefCell};
use std::collections::BTreeMap;
use std::future::Future;

use domain::event::{Param, Reply};
use domain::ids::{At, AttemptId, Token};
use engine::arena::Arena;
use proptest::collection::vec;
use proptest::prelude::*;
use proptest::sample::select;
use proptest::test_runner::{Config, TestCaseError, TestRunner};
use sqlx::postgres::PgRow;
use sqlx::{Column, Connection, Either, Executor, PgConnection, Row, TypeInfo, ValueRef};
use strategies::pg_claim::{
    ClaimAction, ClaimRow, ClaimStatement, ClaimTables, Claimer, CompletionCheck, FinalState, SlotState,
};
use strategies::pg_row_lock::{RowLockAction, RowLockStatement, RowLockTables};
use strategies::{Op, WireCommand};
use tokio::runtime::Runtime;
use tokio_stream::StreamExt;

use crate::common;

const HOUR_MS: u64 = 3_600_000;

/// Run a statement on Postgres, and read the reply like a replica does.
async fn on_postgres(postgres: &mut PgConnection, wire: WireCommand) -> Reply {
    let mut query = sqlx::query(wire.text);
    for param in wire.params {
        query = match param {
            Param::Text(text) => query.bind(text),
            Param::Int(int) => query.bind(int),
            other => panic!("{other:?} is not a parameter of these statements"),
        };
    }
    let mut results = postgres.fetch_many(query);
    let (mut affected, mut first) = (0, Vec::new());
    while let Some(result) = results.next().await {
        match result {
            Ok(Either::Left(done)) => affected += done.rows_affected(),
            Ok(Either::Right(row)) => first = values(&row),
            Err(sqlx::Error::Database(error)) if error.code().as_deref() == Some("55P03") => return Reply::Busy,
            Err(sqlx::Error::Database(error)) => {
                let code = error.code().unwrap_or_default().into_owned();
                return Reply::Refused { code, message: error.message().to_owned() };
            }
            Err(error) => panic!("{error}"),
        }
    }
    Reply::Rows { affected, row: first }
}

fn values(row: &PgRow) -> Vec<Param> {
    let value = |at: usize| {
        if row.try_get_raw(at).unwrap().is_null() {
            return Param::Null;
        }
        match row.column(at).type_info().name() {
            "INT8" => Param::Int(row.get(at)),
            "BOOL" => Param::Bool(row.get(at)),
            _ => Param::Text(row.get(at)),
        }
    };
    (0..row.columns().len()).map(value).collect()
}

/// Runs a property test with random statement sequences against a real Postgres.
fn check<T: std::fmt::Debug, F: Future<Output = Result<(), TestCaseError>>>(
    series: impl Strategy<Value = Vec<T>>,
    run: impl Fn(SharedArena, Vec<T>) -> F,
) {
    let runtime = Runtime::new().unwrap();
    let data = common::data_dir();
    let (lab, arena) = runtime.block_on(async {
        let lab = common::lab(data.path()).await;
        let arena = SharedArena::new(lab.arena(&BTreeMap::new()).await.unwrap());
        (lab, arena)
    });
    let mut runner = TestRunner::new(Config { cases: 60, failure_persistence: None, ..Config::default() });
    let result = runner.run(&series, |series| runtime.block_on(run(arena.clone(), series)));
    runtime.block_on(async {
        arena.close().await;
        lab.close().await;
    });
    if let Err(error) = result {
        panic!("{error}");
    }
}

/// The running stores that all cases of a property test share.
#[derive(Clone)]
struct SharedArena(std::rc::Rc<RefCell<Option<Arena>>>);

impl SharedArena {
    fn new(arena: Arena) -> Self {
        SharedArena(std::rc::Rc::new(RefCell::new(Some(arena))))
    }

    async fn connect(&self) -> PgConnection {
        let options = self.0.borrow().as_ref().unwrap().postgres_options();
        PgConnection::connect_with(&options).await.unwrap()
    }

    async fn close(self) {
        let arena = self.0.borrow_mut().take().unwrap();
        arena.close().await;
    }
}

fn claim_statements() -> impl Strategy<Value = ClaimStatement> {
    let versions = select(vec![0_u64, 1, 1, 2, 2, 3]);
    let by = (select(vec!["x", "y"]), select(vec![0, HOUR_MS])).prop_map(|(token, lease_ms)| Claimer {
        token: Token(token.to_owned()),
        owner: AttemptId { replica: token.to_uppercase(), incarnation: 1, n: 1 },
        lease_ms,
    });
    let checks =
        select(vec![CompletionCheck::Key, CompletionCheck::Key, CompletionCheck::Claim, CompletionCheck::Nothing]);
    let action = (0..9, by, versions, select(vec![FinalState::Done, FinalState::Doubtful]), checks).prop_map(
        |(which, by, version, how, check)| match which {
            0 | 1 => ClaimAction::Look,
            2 | 3 => ClaimAction::Claim { by, version: Some(version) },
            4 => ClaimAction::Rescue { by, version },
            5 => ClaimAction::Renew { version },
            6 => ClaimAction::Key { version },
            7 => ClaimAction::Complete { how, version, check },
            _ if check == CompletionCheck::Nothing => ClaimAction::Claim { by, version: None },
            _ => ClaimAction::Release { version },
        },
    );
    (select(vec!["s@1", "s@2"]), action).prop_map(|(slot, action)| ClaimStatement { slot: slot.to_owned(), action })
}

type Claims = BTreeMap<String, (String, u64, Option<String>, Option<String>, Vec<String>, Option<u64>)>;

fn claims_in_model(store: &ClaimTables) -> Claims {
    let ended = |how: &FinalState| SlotState::Ended(*how).name().to_owned();
    let row = |(slot, row): (&String, &ClaimRow)| {
        let picked_by = row.picked_by.as_ref().map(|token| token.0.clone());
        let owner = row.owner.as_ref().map(ToString::to_string);
        let ended = row.ended.iter().map(ended).collect();
        let epoch = store.epochs.get(slot).copied();
        (slot.clone(), (row.state.name().to_owned(), row.version, picked_by, owner, ended, epoch))
    };
    store.slots.iter().map(row).collect()
}

async fn claims_in_postgres(postgres: &mut PgConnection) -> Claims {
    let text = "select slot, state, version, picked_by, owner, ended, epoch \
                from slot_claims left join lock_epochs on name = slot";
    let row = |row: PgRow| {
        let (version, epoch) = (row.get::<i64, _>(2) as u64, row.get::<Option<i64>, _>(6).map(|epoch| epoch as u64));
        (row.get(0), (row.get(1), version, row.get(3), row.get(4), row.get(5), epoch))
    };
    sqlx::query(text).fetch_all(postgres).await.unwrap().into_iter().map(row).collect()
}

#[test]
fn claim_statements_do_the_same_in_the_model_and_in_postgres() {
    let took_effect = &Cell::new(0_u64);
    // Generate long sequences of statements. The test needs enough statements that change a row, and few random
    // statements do.
    check(vec(claim_statements(), 1..120), |arena, series| async move {
        let mut postgres = arena.connect().await;
        sqlx::raw_sql("truncate slot_claims, lock_epochs").execute(&mut postgres).await.unwrap();
        let mut store = ClaimTables::default();
        for (n, statement) in series.iter().enumerate() {
            let expected = statement.apply(&mut store, At(n as u64));
            let found = on_postgres(&mut postgres, statement.wire()).await;
            prop_assert_eq!(&found, &expected, "reply {} to {:?}", n, statement);
            prop_assert_eq!(
                claims_in_postgres(&mut postgres).await,
                claims_in_model(&store),
                "rows after {} {:?}",
                n,
                statement
            );
            let looks = statement.action == ClaimAction::Look;
            took_effect
                .set(took_effect.get() + u64::from(!looks && matches!(expected, Reply::Rows { affected: 1.., .. })));
        }
        postgres.close().await.unwrap();
        Ok(())
    });
    let took_effect = took_effect.get();
    assert!(took_effect > 100, "only {took_effect} statements changed a row: the test checks too little");
}

fn row_lock_statements() -> impl Strategy<Value = RowLockStatement> {
    let verbs = vec![
        RowLockAction::Ensure,
        RowLockAction::Begin { repeatable: false, idle_limit_ms: None },
        RowLockAction::Acquire { waits: false },
        RowLockAction::Acquire { waits: false },
        RowLockAction::Confirm,
        RowLockAction::Commit,
        RowLockAction::Undo,
        RowLockAction::Rollback,
    ];
    // Pick the same lock most of the time, so that statements conflict.
    (select(vec!["one", "one", "one", "two"]), select(vec!["A", "B", "C"]), select(verbs))
        .prop_map(|(lock, host, action)| RowLockStatement { lock: lock.to_owned(), host: host.to_owned(), action })
}

#[test]
fn row_lock_statements_do_the_same_in_the_model_and_in_postgres() {
    let busy = &Cell::new(0_u64);
    check(vec(row_lock_statements(), 60..140), |arena, series| async move {
        let mut sessions = BTreeMap::new();
        for name in ["A", "B", "C"] {
            sessions.insert(name, arena.connect().await);
        }
        sqlx::raw_sql("truncate row_locks").execute(sessions.get_mut("A").unwrap()).await.unwrap();
        let mut store = RowLockTables::default();
        for (n, statement) in series.iter().enumerate() {
            // The lock strategy never creates a missing row (`Ensure`) inside an open transaction, so skip that case.
            if statement.action == RowLockAction::Ensure && store.open.contains_key(&statement.host) {
                continue;
            }
            let expected = statement.apply(&mut store, At(n as u64));
            let found = on_postgres(sessions.get_mut(statement.host.as_str()).unwrap(), statement.wire()).await;
            prop_assert_eq!(&found, &expected, "reply {} to {:?}", n, statement);
            busy.set(busy.get() + u64::from(expected == Reply::Busy));
        }
        for session in sessions.into_values() {
            session.close().await.unwrap();
        }
        Ok(())
    });
    let busy = busy.get();
    assert!(busy > 20, "only {busy} races were lost: the test checks too little");
}
