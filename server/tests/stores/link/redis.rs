//! Tests of a link in front of a real Redis. The link must learn the connection's name from `CLIENT SETNAME`, and
//! Redis must execute a command even while the link holds back the reply.

use std::path::Path;
use std::process::{Child, Command, Stdio};
use std::time::{Duration, Instant};

use domain::action::Direction;
use domain::ids::Endpoint;
use engine::link::{Links, Upstream};
use tokio::sync::mpsc;
use tokio::time::{sleep, timeout};

use crate::stores::link::harness::{A, LIMIT, SILENCE};

/// A Redis for this test, killed when dropped.
pub(super) struct TestRedis(Child);

impl TestRedis {
    pub(super) async fn start(folder: &Path) -> TestRedis {
        let socket = folder.join("redis");
        let child = Command::new(engine::stores::programs::find_redis().unwrap().path)
            .args(["--port", "0", "--save", "", "--unixsocket"])
            .arg(&socket)
            .arg("--dir")
            .arg(folder)
            .stdout(Stdio::null())
            .spawn()
            .expect("redis-server is installed");
        let begun = Instant::now();
        while tokio::net::UnixStream::connect(&socket).await.is_err() {
            assert!(begun.elapsed() < LIMIT, "redis-server does not answer");
            sleep(Duration::from_millis(5)).await;
        }
        TestRedis(child)
    }
}

impl Drop for TestRedis {
    fn drop(&mut self) {
        self.0.kill().unwrap_or_default();
        self.0.wait().ok();
    }
}

#[tokio::test]
async fn a_held_reply_belongs_to_the_next_command_of_the_session() {
    let folder = tempfile::tempdir().unwrap();
    let _redis = TestRedis::start(folder.path()).await;
    let (sender, mut passed) = mpsc::unbounded_channel();
    let links = Links::start(|_| Upstream::Unix(folder.path().join("redis")), sender).unwrap();
    let node = Endpoint::Redis(3);
    let ports = links.add(A).unwrap();
    let client = redis::Client::open(("127.0.0.1", ports[&node])).unwrap();
    // The client library's own timeouts are too short for a held reply, and for a busy machine.
    let config =
        redis::AsyncConnectionConfig::new().set_response_timeout(Some(LIMIT)).set_connection_timeout(Some(LIMIT));
    let mut connection = client.get_multiplexed_async_connection_with_config(&config).await.unwrap();
    redis::cmd("CLIENT").arg("SETNAME").arg("A.1/x/lock").exec_async(&mut connection).await.unwrap();
    // Wait for the link's report of the reply, which may arrive after the client has read the reply.
    loop {
        let seen = timeout(LIMIT, passed.recv()).await.unwrap().unwrap();
        if (seen.direction, seen.session.as_deref()) == (Direction::Reply, Some("A.1/x/lock")) {
            break;
        }
    }

    links.hold(A, node, Direction::Reply).unwrap();
    let set = redis::cmd("SET").arg("lock").arg("token").arg("NX").to_owned();
    let mut held = tokio::spawn({
        let mut connection = connection.clone();
        async move { set.query_async::<String>(&mut connection).await }
    });
    let request = timeout(LIMIT, passed.recv()).await.unwrap().unwrap();
    assert_eq!((request.direction, request.session.as_deref()), (Direction::Request, Some("A.1/x/lock")));
    let direct = redis::Client::open(format!("unix://{}", folder.path().join("redis").display())).unwrap();
    let mut direct = direct.get_multiplexed_async_connection_with_config(&config).await.unwrap();
    let value: String = redis::cmd("GET").arg("lock").query_async(&mut direct).await.unwrap();
    assert_eq!(value, "token", "the command was executed, only its reply waits");
    // Make sure that the first link has received the held reply. All links share one thread, so a round trip through
    // another link guarantees this.
    let other = redis::Client::open(("127.0.0.1", ports[&Endpoint::Redis(1)])).unwrap();
    let mut other = other.get_multiplexed_async_connection_with_config(&config).await.unwrap();
    redis::cmd("PING").exec_async(&mut other).await.unwrap();
    assert!(timeout(SILENCE, &mut held).await.is_err(), "the reply is held");
    links.let_go(A, node, Direction::Reply).unwrap();
    assert_eq!(timeout(LIMIT, held).await.unwrap().unwrap().unwrap(), "OK");
    let reply = loop {
        let seen = timeout(LIMIT, passed.recv()).await.unwrap().unwrap();
        if seen.endpoint == node {
            break seen;
        }
    };
    assert_eq!((reply.direction, reply.connection), (Direction::Reply, request.connection));
    assert!(reply.at_us > request.at_us && reply.kept_us >= 50_000);
}
