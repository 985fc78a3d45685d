//! The test harness for the fault-injecting links. They forward to a mock server on a Unix socket, which records what
//! it receives.

use std::io;
use std::path::PathBuf;
use std::time::Duration;

use domain::ids::Endpoint;
use engine::link::{ForwardedMessage, Links, Upstream};
use tempfile::TempDir;
use tokio::io::{AsyncReadExt, AsyncWriteExt, Interest};
use tokio::net::unix::OwnedWriteHalf;
use tokio::net::{TcpStream, UnixListener, UnixStream};
use tokio::sync::mpsc;
use tokio::time::timeout;

/// Time limit for anything that a test waits for. Long enough for a busy machine.
pub const LIMIT: Duration = Duration::from_secs(30);
/// How long a test waits to make sure that nothing arrives.
pub const SILENCE: Duration = Duration::from_millis(250);
/// The replica name that most tests use.
pub const A: &str = "A";
/// The endpoint that most tests connect to.
pub const STORE: Endpoint = Endpoint::Postgres;

#[derive(Debug, PartialEq, Eq)]
pub enum Received {
    Bytes(Vec<u8>),
    Fin,
    Broken,
}

/// One connection, as the server sees it.
pub struct ServerConnection {
    pub received: mpsc::UnboundedReceiver<Received>,
    pub writer: Option<OwnedWriteHalf>,
}

impl ServerConnection {
    /// Waits until exactly these bytes have arrived.
    pub async fn expect_bytes(&mut self, wanted: &[u8]) {
        let mut got = Vec::new();
        while got.len() < wanted.len() {
            match timeout(LIMIT, self.received.recv()).await.expect("bytes should arrive in time") {
                Some(Received::Bytes(bytes)) => got.extend(bytes),
                other => panic!("{other:?} after {} of {} bytes", got.len(), wanted.len()),
            }
        }
        assert!(got == wanted, "the server received other bytes than were sent");
    }

    pub async fn expect_end(&mut self) -> Received {
        timeout(LIMIT, self.received.recv())
            .await
            .expect("the end should arrive in time")
            .expect("the server should run")
    }

    pub async fn expect_nothing(&mut self) {
        if let Ok(received) = timeout(SILENCE, self.received.recv()).await {
            panic!("the server received {received:?}");
        }
    }

    /// Waits until the link has stopped reading from this connection.
    pub async fn wait_until_abandoned(&mut self) {
        let stream: &UnixStream = self.writer.as_ref().expect("the connection should be open").as_ref();
        loop {
            let state =
                timeout(LIMIT, stream.ready(Interest::WRITABLE)).await.expect("the link should give up the connection");
            if state.expect("the socket should have a state").is_write_closed() {
                return;
            }
            // Clear tokio's readiness flag without writing, so that the next wait blocks until the socket's state
            // changes.
            let known = stream.try_io(Interest::WRITABLE, || Err::<(), _>(io::ErrorKind::WouldBlock.into()));
            known.expect_err("this closure always fails");
        }
    }

    pub async fn send(&mut self, bytes: &[u8]) {
        self.writer
            .as_mut()
            .expect("the connection should be open")
            .write_all(bytes)
            .await
            .expect("the server should send bytes");
    }
}

/// The links of replica A, which all forward to one mock server.
pub struct Harness {
    pub links: Links,
    pub passed: mpsc::UnboundedReceiver<ForwardedMessage>,
    pub ports: std::collections::BTreeMap<Endpoint, u16>,
    connections: mpsc::UnboundedReceiver<ServerConnection>,
    _folder: TempDir,
}

impl Harness {
    /// Starts links to a mock server that sends only what the test tells it to.
    pub async fn open() -> Harness {
        Harness::start(false).await
    }

    /// Starts links to a server that echoes all bytes and then closes its side.
    pub async fn with_echo() -> Harness {
        Harness::start(true).await
    }

    async fn start(echo: bool) -> Harness {
        let folder = tempfile::tempdir().expect("a temporary folder should be created");
        let path = folder.path().join("server");
        let connections = listen(path.clone(), echo);
        let (sender, passed) = mpsc::unbounded_channel();
        let links = Links::start(|_| Upstream::Unix(path.clone()), sender).expect("the links should start");
        links.set_upstream(Endpoint::Etcd, Upstream::Unix(path.clone()));
        links.set_upstream(Endpoint::ZooKeeper, Upstream::Unix(path));
        let ports = links.add(A).expect("replica A should get links");
        Harness { links, passed, ports, connections, _folder: folder }
    }

    pub async fn connect(&self) -> TcpStream {
        self.connect_to(STORE).await
    }

    pub async fn connect_to(&self, endpoint: Endpoint) -> TcpStream {
        let stream = timeout(LIMIT, TcpStream::connect(("127.0.0.1", self.ports[&endpoint])));
        stream.await.expect("the link should accept in time").expect("the link should accept")
    }

    /// The server's side of the next connection.
    pub async fn accept(&mut self) -> ServerConnection {
        timeout(LIMIT, self.connections.recv())
            .await
            .expect("a connection should arrive in time")
            .expect("the server should run")
    }

    pub async fn expect_no_connection(&mut self) {
        assert!(timeout(SILENCE, self.connections.recv()).await.is_err(), "a connection came through");
    }

    pub async fn pair(&mut self) -> (TcpStream, ServerConnection) {
        self.pair_of(STORE).await
    }

    pub async fn pair_of(&mut self, endpoint: Endpoint) -> (TcpStream, ServerConnection) {
        let client = self.connect_to(endpoint).await;
        let connection = self.accept().await;
        (client, connection)
    }

    /// Waits until the links have noticed all bytes sent so far, and so have started to measure their delay.
    ///
    /// Opens two empty connections, one after the other. All links share one thread, which notices the bytes no later
    /// than it notices the first connection. So it has handled them before it forwards the second connection.
    pub async fn wait_until_noticed(&mut self) {
        for _ in 0..2 {
            self.pair_of(Endpoint::Bank).await;
        }
    }

    /// Waits until a link reports the next forwarded message.
    pub async fn next_passed(&mut self) -> ForwardedMessage {
        timeout(LIMIT, self.passed.recv()).await.expect("a message should pass in time").expect("the links should run")
    }
}

/// Listens on a Unix socket and returns each connection.
pub fn listen(path: PathBuf, echo: bool) -> mpsc::UnboundedReceiver<ServerConnection> {
    let listener = UnixListener::bind(path).expect("listens");
    let (sender, connections) = mpsc::unbounded_channel();
    tokio::spawn(async move {
        while let Ok((stream, _)) = listener.accept().await {
            let (mut read, write) = stream.into_split();
            let (received, receiver) = mpsc::unbounded_channel();
            let (mut echo, writer) = if echo { (Some(write), None) } else { (None, Some(write)) };
            sender.send(ServerConnection { received: receiver, writer }).unwrap_or_default();
            tokio::spawn(async move {
                let mut buffer = vec![0; 64 << 10];
                loop {
                    let what = match read.read(&mut buffer).await {
                        Ok(0) => Received::Fin,
                        Ok(count) => Received::Bytes(buffer[..count].to_vec()),
                        Err(_) => Received::Broken,
                    };
                    if let (Some(echo), Received::Bytes(bytes)) = (&mut echo, &what) {
                        echo.write_all(bytes).await.unwrap_or_default();
                    }
                    let over = !matches!(what, Received::Bytes(_));
                    received.send(what).unwrap_or_default();
                    if over {
                        return;
                    }
                }
            });
        }
    });
    connections
}

pub async fn send(client: &mut TcpStream, bytes: &[u8]) {
    timeout(LIMIT, client.write_all(bytes)).await.expect("the link should read in time").expect("the link should read");
}

/// Reads exactly as many bytes as expected and compares them.
pub async fn expect_reply(client: &mut TcpStream, wanted: &[u8]) {
    let mut got = vec![0; wanted.len()];
    timeout(LIMIT, client.read_exact(&mut got))
        .await
        .expect("a reply should arrive in time")
        .expect("a reply should arrive");
    assert!(got == wanted, "the replica got other bytes than were sent");
}

pub async fn expect_no_reply(client: &mut TcpStream) {
    let mut byte = [0];
    if let Ok(read) = timeout(SILENCE, client.read(&mut byte)).await {
        panic!("the replica read {read:?}");
    }
}

/// Waits until the client's connection closes. Returns the error kind, or `None` for a clean close (FIN).
pub async fn wait_for_end(client: &mut TcpStream) -> Option<io::ErrorKind> {
    let mut byte = [0];
    match timeout(LIMIT, client.read(&mut byte)).await.expect("the connection should end in time") {
        Ok(0) => None,
        Ok(_) => panic!("the replica read a byte where the end was expected"),
        Err(error) => Some(error.kind()),
    }
}
