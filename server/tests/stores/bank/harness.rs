//! Helpers for the bank's tests: a running bank with its stores, and a client that sends payment requests.

use std::time::Duration;

use domain::guard::Guard;
use domain::ids::{AttemptId, Slot, Token};
use engine::bank::{Bank, SettledPayment, database_of};
use engine::protocol::bank::{BankReply, SETTLEMENTS_PATH, Settlement};
use sqlx::{AssertSqlSafe, ConnectOptions, PgConnection};
use tokio::io::{AsyncReadExt, AsyncWriteExt};
use tokio::net::TcpStream;
use tokio::sync::mpsc;
use tokio::time::timeout;

use crate::common::{OwnArena, until_async};

/// Time limit for anything that a test waits for. Long enough for a busy machine.
pub const LIMIT: Duration = Duration::from_secs(30);

pub struct Harness {
    pub bank: Bank,
    pub settled: mpsc::UnboundedReceiver<SettledPayment>,
    pub arena: OwnArena,
}

impl Harness {
    pub async fn open(guards: &[Guard]) -> Harness {
        let arena = OwnArena::open().await;
        let (sender, settled) = mpsc::unbounded_channel();
        let bank = Bank::start(arena.postgres_options(), guards, sender).await.unwrap();
        Harness { bank, settled, arena }
    }

    pub fn port(&self) -> u16 {
        self.bank.address().port()
    }

    /// Sends a settlement and waits for the reply.
    pub async fn send(&self, settlement: &Settlement) -> Option<BankReply> {
        post(self.port(), settlement).await
    }

    /// The next settlement that the bank reports.
    pub async fn next_settled(&mut self) -> SettledPayment {
        timeout(LIMIT, self.settled.recv())
            .await
            .expect("the bank should report a settlement")
            .expect("the bank should be open")
    }

    /// Connects to the replicas' database, which holds the locks.
    pub async fn connect_arena(&self) -> PgConnection {
        self.arena.connect_postgres().await.unwrap()
    }

    /// A connection to the bank's own database.
    pub async fn connect_bank(&self) -> PgConnection {
        database_of(&self.arena.postgres_options()).connect().await.unwrap()
    }

    /// Sets the epoch of a lock, as a new grant does.
    pub async fn set_epoch(&self, lock: &str, epoch: u64) {
        sqlx::query(
            "insert into lock_epochs (name, epoch) values ($1, $2)
             on conflict (name) do update set epoch = excluded.epoch",
        )
        .bind(lock)
        .bind(i64::try_from(epoch).unwrap())
        .execute(&mut self.connect_arena().await)
        .await
        .unwrap();
    }

    pub async fn close(self) {
        self.bank.close().await;
        self.arena.close().await;
    }
}

/// Builds the payment request that replica `who` would send for the job occurrence that is due at `fire_ms`.
pub fn effect(who: &str, lock: &str, fire_ms: i64, epoch: Option<u64>) -> Settlement {
    Settlement {
        attempt: AttemptId { replica: who.to_owned(), incarnation: 1, n: 1 },
        lock: lock.to_owned(),
        slot: Slot { schedule: lock.to_owned(), fire_ms },
        epoch,
        token: Some(Token("5e".repeat(20))),
    }
}

pub async fn post(port: u16, settlement: &Settlement) -> Option<BankReply> {
    let (status, body) = request(port, "POST", SETTLEMENTS_PATH, &serde_json::to_string(settlement).unwrap()).await;
    BankReply::parse(status, &body)
}

/// Sends one request on a new connection.
pub async fn request(port: u16, method: &str, path: &str, body: &str) -> (u16, Vec<u8>) {
    let mut stream = TcpStream::connect(("127.0.0.1", port)).await.unwrap();
    stream.write_all(request_head(method, path, body.len()).as_bytes()).await.unwrap();
    // Ignore write errors: the bank rejects an oversized body before it has read all of it.
    stream.write_all(body.as_bytes()).await.unwrap_or_default();
    let mut answer = Vec::new();
    timeout(LIMIT, stream.read_to_end(&mut answer)).await.expect("the bank should answer in time").unwrap();
    let text = String::from_utf8_lossy(&answer);
    let status =
        text.split(' ').nth(1).and_then(|status| status.parse().ok()).expect("the response should have a status");
    let body = text.split_once("\r\n\r\n").expect("the response should have a head").1.as_bytes().to_vec();
    (status, body)
}

pub fn request_head(method: &str, path: &str, length: usize) -> String {
    format!(
        "{method} {path} HTTP/1.1\r\nhost: bank\r\nconnection: close\r\n\
         content-type: application/json\r\ncontent-length: {length}\r\n\r\n"
    )
}

/// Waits until exactly `count` of the bank's Postgres sessions are blocked on a lock.
pub async fn wait_until_blocked(watcher: &mut PgConnection, count: i64) {
    let sql = "select count(*) from pg_stat_activity where application_name = 'bank' and wait_event_type = 'Lock'";
    let blocked = async || sqlx::query_scalar::<_, i64>(sql).fetch_one(&mut *watcher).await.unwrap() == count;
    until_async("the bank's sessions wait", blocked).await;
}

pub async fn execute(connection: &mut PgConnection, sql: &str) {
    sqlx::query(AssertSqlSafe(sql)).execute(connection).await.unwrap();
}
