//! Tests a lost reply to `COMMIT`. Postgres has stored the payment, so the bank must still report it as accepted.

use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};

use domain::ids::Endpoint;
use engine::bank::Bank;
use engine::link::Upstream;
use engine::protocol::bank::BankReply;
use tokio::io::{AsyncReadExt, AsyncWriteExt};
use tokio::net::{UnixListener, UnixStream};
use tokio::sync::mpsc;
use tokio::time::timeout;

use crate::stores::bank::harness::{Harness, LIMIT, effect, execute, post, wait_until_blocked};

/// A proxy for Postgres. When armed, it closes the connection instead of passing on the next reply.
struct Proxy {
    folder: tempfile::TempDir,
    armed: Arc<AtomicBool>,
}

impl Proxy {
    fn before(postgres: PathBuf) -> Proxy {
        let folder = tempfile::tempdir().unwrap();
        let listener = UnixListener::bind(folder.path().join(postgres.file_name().unwrap())).unwrap();
        let armed = Arc::new(AtomicBool::new(false));
        let proxy = Proxy { folder, armed: armed.clone() };
        tokio::spawn(async move {
            while let Ok((client, _)) = listener.accept().await {
                let server = UnixStream::connect(&postgres).await.unwrap();
                tokio::spawn(pump(client, server, armed.clone()));
            }
        });
        proxy
    }

    fn folder(&self) -> &Path {
        self.folder.path()
    }
}

async fn pump(mut client: UnixStream, mut server: UnixStream, armed: Arc<AtomicBool>) {
    let (mut asked, mut answered) = (vec![0; 16 << 10], vec![0; 16 << 10]);
    loop {
        tokio::select! {
            Ok(count @ 1..) = client.read(&mut asked) => server.write_all(&asked[..count]).await.unwrap_or_default(),
            Ok(count @ 1..) = server.read(&mut answered) => {
                if armed.swap(false, Ordering::Relaxed) {
                    return;
                }
                client.write_all(&answered[..count]).await.unwrap_or_default();
            }
            else => return,
        }
    }
}

#[tokio::test]
async fn a_commit_without_a_reply_is_looked_up_and_reported() {
    let harness = Harness::open(&[]).await;
    let Some(Upstream::Unix(socket)) = harness.arena.upstream(Endpoint::Postgres) else {
        panic!("Postgres has no Unix socket")
    };
    let proxy = Proxy::before(socket);
    let (sender, mut reports) = mpsc::unbounded_channel();
    let options = harness.arena.postgres_options().socket(proxy.folder());
    let bank = Bank::start(options, &[], sender).await.unwrap();
    let port = bank.address().port();

    let mut blocker = harness.connect_bank().await;
    let wait = "create function wait() returns trigger language plpgsql as
        $$ begin perform pg_advisory_xact_lock(1); return null; end $$";
    execute(&mut blocker, wait).await;
    let trigger = "create constraint trigger wait after insert on settlements
        deferrable initially deferred for each row execute function wait()";
    execute(&mut blocker, trigger).await;
    execute(&mut blocker, "select pg_advisory_lock(1)").await;
    let sending = tokio::spawn(async move { post(port, &effect("A", "x", 1, None)).await });
    wait_until_blocked(&mut harness.connect_bank().await, 1).await;
    proxy.armed.store(true, Ordering::Relaxed);
    execute(&mut blocker, "select pg_advisory_unlock(1)").await;

    let answer = timeout(LIMIT, sending).await.unwrap().unwrap();
    assert!(!proxy.armed.load(Ordering::Relaxed), "the reply to the commit was lost");
    assert_eq!(answer, Some(BankReply::Accepted { accepted: true, nth: 1 }));
    let settled = timeout(LIMIT, reports.recv()).await.unwrap().unwrap();
    assert_eq!(settled.nth, 1);
    assert!(reports.try_recv().is_err(), "the effect was reported twice");
    bank.close().await;
    harness.close().await;
}
