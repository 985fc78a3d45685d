//! Checks that the model of the Redis nodes behaves like Redis. Random series of the commands of `redis-set-nx`,
//! `redlock` and their variants run on the model and on real nodes. Every reply and every key must be the same. The
//! model checker relies on this. Statements about epochs are compared with Postgres in the same way.
//!
//! Every lease is either zero or one hour long, so results do not depend on how long a command takes.

use std::cell::{Cell, RefCell};
use std::collections::BTreeMap;

use domain::event::{CommandName, Param, Reply};
use domain::ids::{At, Endpoint, Token};
use proptest::collection::vec;
use proptest::prelude::*;
use proptest::sample::select;
use proptest::test_runner::{Config, TestCaseError, TestRunner};
use redis::Value;
use redis::aio::MultiplexedConnection;
use sqlx::{Connection, Row};
use strategies::epochs::EpochStatement;
use strategies::redis_keys::{KeyAction, KeyCommand, KeyLockCommand, KeyLockModel};
use strategies::{CommandLanguage, Op};

use crate::common;

const HOUR_MS: u64 = 3_600_000;
const NODES: [u8; 2] = [1, 2];

fn commands() -> impl Strategy<Value = KeyLockCommand> {
    let lease_ms = select(vec![0, HOUR_MS]);
    let action = (0..12_u8, lease_ms).prop_map(|(n, lease_ms)| match n {
        0 | 1 => KeyAction::Set { lease_ms },
        2 => KeyAction::SetSeconds { lease_s: lease_ms / 1000 },
        3 => KeyAction::SetOrSame { lease_ms },
        4 => KeyAction::SetWithoutExpiry,
        5 => KeyAction::Expire { lease_ms },
        6 => KeyAction::ExtendOwn { lease_ms },
        7 => KeyAction::DeleteOwn,
        8 => KeyAction::Look,
        9 => KeyAction::Overwrite { lease_ms },
        10 => KeyAction::DeleteOwnAndSignal,
        _ => KeyAction::Delete,
    });
    let of_key = (action, select(NODES.to_vec()), select(vec!["one", "two"]), select(vec!["x", "y"])).prop_map(
        |(action, node, lock, token)| {
            let (lock, token) = (lock.to_owned(), Token(token.to_owned()));
            KeyLockCommand::Key(KeyCommand { action, node: Endpoint::Redis(node), lock, token, by_hash: false })
        },
    );
    let lock = || select(vec!["one", "two"]).prop_map(str::to_owned);
    let publish = (lock(), 1..9_u64).prop_map(|(lock, epoch)| EpochStatement::Publish { lock, epoch });
    let seeing = lock().prop_map(|lock| EpochStatement::MintAndRead { lock });
    let over = (lock(), 1..9_u64, proptest::option::of(1..9_u64))
        .prop_map(|(lock, epoch, seen)| EpochStatement::PublishIfUnchanged { lock, epoch, seen });
    let of_epoch = prop_oneof![Just(EpochStatement::Mint), publish, seeing, over];
    prop_oneof![4 => of_key, 1 => of_epoch.prop_map(KeyLockCommand::Epoch)]
}

struct RealStores {
    nodes: BTreeMap<u8, MultiplexedConnection>,
    postgres: sqlx::PgConnection,
}

impl RealStores {
    async fn empty(&mut self) {
        for node in self.nodes.values_mut() {
            redis::cmd("FLUSHALL").query_async::<()>(node).await.unwrap();
        }
        let text = "truncate lock_epochs; alter sequence lock_epochs_minted restart";
        sqlx::raw_sql(text).execute(&mut self.postgres).await.unwrap();
    }

    /// Run the command on the real store.
    async fn run(&mut self, command: &KeyLockCommand) -> Reply {
        let wire = command.wire();
        let KeyLockCommand::Key(KeyCommand { node: Endpoint::Redis(node), .. }) = command else {
            return self.on_postgres(command).await;
        };
        let text = |param: &Param| match param {
            Param::Text(text) => text.clone(),
            Param::Key(lock) => format!("{}{lock}", Param::KEY),
            Param::Int(n) => n.to_string(),
            other => panic!("{other:?} is not a parameter of these commands"),
        };
        let mut command = redis::Cmd::new();
        if wire.language == CommandLanguage::Redis {
            for word in wire.text.split(' ') {
                match word.strip_prefix('$') {
                    Some(place) => command.arg(text(&wire.params[place.parse::<usize>().unwrap() - 1])),
                    None => command.arg(word),
                };
            }
        } else {
            let keys = wire.params.iter().filter(|param| matches!(param, Param::Key(_))).count();
            command.arg("EVAL").arg(wire.text).arg(keys).arg(wire.params.iter().map(text).collect::<Vec<_>>());
        }
        match command.query_async(self.nodes.get_mut(node).unwrap()).await {
            Ok(Value::Nil) => Reply::Redis(Param::Null),
            Ok(Value::Int(n)) => Reply::Redis(Param::Int(n)),
            Ok(Value::Okay) => Reply::Redis(Param::Text("OK".to_owned())),
            Ok(Value::BulkString(text)) => Reply::Redis(Param::Text(String::from_utf8(text).unwrap())),
            Ok(other) => panic!("{other:?}"),
            Err(error) => Reply::Refused { code: error.code().unwrap().to_owned(), message: String::new() },
        }
    }

    async fn on_postgres(&mut self, command: &KeyLockCommand) -> Reply {
        let wire = command.wire();
        let mut query = sqlx::query(wire.text);
        for param in wire.params {
            query = match param {
                Param::Text(text) => query.bind(text),
                Param::Int(int) => query.bind(int),
                Param::Null => query.bind(None::<i64>),
                other => panic!("{other:?} is not a parameter of these commands"),
            };
        }
        if wire.name == CommandName::Mint {
            let row = query.fetch_one(&mut self.postgres).await.unwrap();
            let int = |at| row.get::<Option<i64>, _>(at).map_or(Param::Null, Param::Int);
            return Reply::Rows { affected: 1, row: (0..row.len()).map(int).collect() };
        }
        let done = query.execute(&mut self.postgres).await.unwrap();
        Reply::Rows { affected: done.rows_affected(), row: Vec::new() }
    }

    /// The value of each key that exists, and whether it expires.
    async fn keys(&mut self) -> Keys {
        let mut all = Keys::new();
        for (node, connection) in &mut self.nodes {
            for lock in ["one", "two"] {
                let key = format!("{}{lock}", Param::KEY);
                let (value, pttl): (Option<String>, i64) =
                    redis::pipe().get(&key).pttl(&key).query_async(connection).await.unwrap();
                if let Some(value) = value {
                    all.insert((*node, lock.to_owned()), (value, pttl >= 0));
                }
            }
        }
        all
    }
}

type Keys = BTreeMap<(u8, String), (String, bool)>;

fn keys_in_model(store: &KeyLockModel, now: At) -> Keys {
    let mut all = Keys::new();
    for node in NODES {
        for lock in ["one", "two"] {
            if let Some(key) = store.key(Endpoint::Redis(node), lock, now) {
                all.insert((node, lock.to_owned()), (key.token.0.clone(), key.expires_at.is_some()));
            }
        }
    }
    all
}

/// Strips the message from an error reply, because the wording depends on the Redis version.
fn without_message(reply: Reply) -> Reply {
    match reply {
        Reply::Refused { code, .. } => Reply::Refused { code, message: String::new() },
        reply => reply,
    }
}

#[test]
fn key_commands_do_the_same_in_the_model_and_in_redis() {
    let runtime = tokio::runtime::Runtime::new().unwrap();
    let data = common::data_dir();
    let (lab, arena, stores) = runtime.block_on(async {
        let lab = common::lab(data.path()).await;
        let arena = lab.arena(&BTreeMap::new()).await.unwrap();
        let mut nodes = BTreeMap::new();
        for node in NODES {
            nodes.insert(node, arena.connect_redis(node).await.unwrap());
        }
        let stores = RealStores { nodes, postgres: arena.connect_postgres().await.unwrap() };
        (lab, arena, RefCell::new(stores))
    });
    let took_effect = Cell::new(0_u64);
    let mut runner = TestRunner::new(Config { cases: 60, failure_persistence: None, ..Config::default() });
    let result = runner.run(&vec(commands(), 1..40), |series| {
        let stores = &mut *stores.borrow_mut();
        runtime.block_on(async {
            stores.empty().await;
            let mut store = KeyLockModel::default();
            for (n, command) in series.iter().enumerate() {
                let now = At(n as u64);
                let expected = without_message(command.apply(&mut store, now));
                let found = without_message(stores.run(command).await);
                prop_assert_eq!(&found, &expected, "reply {} to {:?}", n, command);
                prop_assert_eq!(stores.keys().await, keys_in_model(&store, now), "keys after {} {:?}", n, command);
                let effect = matches!(expected, Reply::Redis(Param::Text(_) | Param::Int(1)));
                took_effect.set(took_effect.get() + u64::from(effect));
            }
            Ok::<(), TestCaseError>(())
        })
    });
    runtime.block_on(async {
        stores.into_inner().postgres.close().await.unwrap();
        arena.close().await;
        lab.close().await;
    });
    if let Err(error) = result {
        panic!("{error}");
    }
    let took_effect = took_effect.get();
    assert!(took_effect > 100, "only {took_effect} commands had an effect: the test checks too little");
}
