//! A request that the link fails must look to the client exactly like one that a real store has failed.

use domain::action::StoreError;
use domain::ids::Endpoint;
use engine::link::{Links, Upstream};
use engine::wire::postgres::{encode, encode_startup, server_error};
use engine::wire::{Cursor, text};
use tokio::io::{AsyncBufReadExt, AsyncReadExt, BufReader};
use tokio::net::TcpStream;
use tokio::sync::mpsc;
use tokio::time::timeout;

use crate::common::OwnArena;
use crate::stores::link::harness::{A, LIMIT, send};
use crate::stores::link::redis::TestRedis;

/// Makes Postgres itself fail the statement that inserts 13, and the commit after an insert of 14.
const SCHEMA: &str = "
    create temporary table t (n int);
    create function pg_temp.fail() returns trigger language plpgsql as 'begin raise serialization_failure; end';
    create trigger at_once before insert on t for each row when (new.n = 13) execute function pg_temp.fail();
    create constraint trigger at_commit after insert on t initially deferred
        for each row when (new.n = 14) execute function pg_temp.fail()";

struct TestClient {
    links: Links,
    store: Endpoint,
    stream: BufReader<TcpStream>,
}

impl TestClient {
    async fn connect(store: Endpoint, upstream: Upstream) -> TestClient {
        let links = Links::start(|_| upstream.clone(), mpsc::unbounded_channel().0).unwrap();
        links.add(A).unwrap();
        let port = links.add_adapter_ports(A).unwrap()[&store];
        TestClient { links, store, stream: BufReader::new(TcpStream::connect(("127.0.0.1", port)).await.unwrap()) }
    }

    /// Fails the next request that contains `word` and can get `error`.
    fn fail(&self, word: &'static str, error: StoreError) {
        let mut checkpoint = self.links.checkpoint_on(A, self.store).unwrap();
        tokio::spawn(async move {
            let request = checkpoint.find(|request| request.text.contains(word) && request.can_fail_with(error)).await;
            request.unwrap().answer_with(error);
        });
    }

    /// Sends the commands as one pipeline. Each must have a reply of one line.
    async fn redis(&mut self, commands: &[&str]) -> Vec<String> {
        let mut pipeline = redis::pipe();
        for command in commands {
            pipeline.add_command(redis::Cmd::new()).arg(command.split(' ').collect::<Vec<_>>());
        }
        send(self.stream.get_mut(), &pipeline.get_packed_pipeline()).await;
        let mut replies = vec![String::new(); commands.len()];
        for reply in &mut replies {
            timeout(LIMIT, self.stream.read_line(reply)).await.unwrap().unwrap();
        }
        replies
    }

    /// Sends the requests as one pipeline, and returns each message of the replies. Of an error only the code is kept.
    async fn postgres(&mut self, requests: &[Vec<u8>]) -> Vec<String> {
        send(self.stream.get_mut(), &requests.concat()).await;
        let mut messages = Vec::new();
        let mut missing = requests.len();
        while missing > 0 {
            let tag = timeout(LIMIT, self.stream.read_u8()).await.unwrap().unwrap();
            let mut body = vec![0; self.stream.read_u32().await.unwrap() as usize - 4];
            self.stream.read_exact(&mut body).await.unwrap();
            let content = if tag == b'E' { server_error(Cursor(&body)).code } else { text(&body) };
            messages.push(format!("{} {content}", char::from(tag)));
            missing -= usize::from(tag == b'Z');
        }
        messages
    }
}

fn simple(sql: &str) -> Vec<u8> {
    encode(b'Q', format!("{sql}\0").as_bytes())
}

fn parse(name: &str, sql: &str) -> Vec<u8> {
    encode(b'P', format!("{name}\0{sql}\0\0\0").as_bytes())
}

fn execute(name: &str) -> Vec<u8> {
    [encode(b'B', format!("\0{name}\0\0\0\0\0\0\0").as_bytes()), encode(b'D', b"P\0"), encode(b'E', &[0; 5])].concat()
}

fn sync(messages: impl IntoIterator<Item = Vec<u8>>) -> Vec<u8> {
    messages.into_iter().flatten().chain(encode(b'S', &[])).collect()
}

fn extended(sql: &str) -> Vec<u8> {
    sync(sql.split(';').flat_map(|statement| [parse("", statement), execute("")]))
}

#[tokio::test]
async fn redis_answers_as_a_standby_would() {
    let folder = tempfile::tempdir().unwrap();
    let _redis = TestRedis::start(folder.path()).await;
    let mut client = TestClient::connect(Endpoint::Redis(1), Upstream::Unix(folder.path().join("redis"))).await;
    let silent_primary = std::net::TcpListener::bind("127.0.0.1:0").unwrap();
    let demote = format!("REPLICAOF 127.0.0.1 {}", silent_primary.local_addr().unwrap().port());
    let reads = ["HLEN a", "EVAL return(redis.call('hlen','a')) 0", "SET a 1"];
    for commands in [&["GET a", "SET a 1", "EXISTS a"][..], &reads, &["MULTI", "GET a", "SET a 1", "EXEC", "EXISTS a"]]
    {
        client.redis(&[&demote]).await;
        let real = client.redis(commands).await;
        assert!(real.concat().contains("-READONLY"), "{real:?}");
        client.redis(&["REPLICAOF NO ONE"]).await;
        client.fail("", StoreError::ReadOnly);
        assert_eq!(client.redis(commands).await, real);
    }

    client.fail("EXEC", StoreError::Busy);
    let replies = client.redis(&["MULTI", "INCR a", "EXEC", "INCR a"]).await;
    assert!(replies[2].starts_with("-EXECABORT Transaction discarded because of: BUSY "), "{replies:?}");
    assert_eq!(replies[3], ":1\r\n");
}

#[tokio::test]
async fn postgres_answers_as_after_a_real_serialization_failure() {
    let arena = OwnArena::open().await;
    let login = arena.postgres_login();
    let mut client = TestClient::connect(Endpoint::Postgres, arena.upstream(Endpoint::Postgres).unwrap()).await;
    client.postgres(&[encode_startup(&[("user", &login.user), ("database", &login.database)])]).await;
    client.postgres(&[simple(SCHEMA)]).await;
    for (script, victim, unlucky) in [
        ("INSERT", "", 13),
        ("begin | INSERT | select 1 | commit", "", 13),
        ("begin; INSERT; commit | select 1 | rollback", "", 13),
        ("begin | savepoint s; INSERT | rollback to s | select 1 | commit", "", 13),
        ("begin | INSERT | commit", "commit", 14),
    ] {
        for protocol in [simple, extended] {
            let requests = |n: u8| -> Vec<_> {
                let script = script.replace("INSERT", &format!("insert into t values ({n})"));
                script.split('|').chain(["select n from t"]).map(protocol).collect()
            };
            let real = client.postgres(&requests(unlucky)).await;
            assert!(real.concat().contains("E 40001"), "{real:?}");
            client.fail(victim, StoreError::Serialization);
            assert_eq!(client.postgres(&requests(1)).await, real, "{script}");
        }
    }

    client.fail("", StoreError::Serialization);
    let first_use = sync([parse("kept", "insert into t values (1)"), execute("kept")]);
    let replies = client.postgres(&[first_use, sync([execute("kept")])]).await;
    assert_eq!(replies, ["1 ", "2 ", "n ", "E 40001", "Z I", "2 ", "n ", "C INSERT 0 1\0", "Z I"]);

    for protocol in [simple, extended] {
        client.fail("", StoreError::Serialization);
        let replies = client.postgres(&[protocol("select pg_advisory_unlock(1)")]).await;
        assert_eq!(replies[replies.len() - 2..], ["E 57014", "Z I"]);
    }
    arena.close().await;
}
