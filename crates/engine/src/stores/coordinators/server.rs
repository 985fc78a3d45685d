//! A single etcd or ZooKeeper server on this machine. Both keep their data on disk, so it survives a kill. Neither
//! syncs the disk, because nobody needs the data after a power failure.

use std::net::{Ipv4Addr, SocketAddr};
use std::path::{Path, PathBuf};
use std::time::{Duration, Instant};
use std::{fs, io};

use domain::ids::Endpoint;
use tokio::net::TcpSocket;

use super::admin::Admin;
use super::programs::InstalledCoordinator;
use crate::link::Upstream;
use crate::stores::{StoreStartError, environment, log_file, log_tail, with_path};
use crate::warden::limits::ResourceLimits;
use crate::warden::{Io, Process, Spawn, User, Warden};

/// The start timeout is long, because ZooKeeper's JVM starts slowly on a busy machine.
const START_TIMEOUT: Duration = Duration::from_secs(60);
const CHECK_INTERVAL: Duration = Duration::from_millis(20);

/// etcd requires socket names of the form `host:port`, and creates the sockets in its working directory.
const CLIENT_SOCKET: &str = "etcd:1";
const PEER_SOCKET: &str = "etcd:2";

/// JVM options for a fast start and low memory use.
const JAVA_OPTIONS: &str = "-Xmx64m -XX:+UseSerialGC -XX:TieredStopAtLevel=1 -XX:-UsePerfData \
    -Djava.net.preferIPv4Stack=true -Dzookeeper.jmx.log4j.disable=true -Dorg.slf4j.simpleLogger.defaultLogLevel=error";

/// ZooKeeper's configuration. `tickTime` is short, because a session can expire up to one tick late.
const ZOOKEEPER_SETTINGS: &str = "\
tickTime=50
minSessionTimeout=100
maxSessionTimeout=86400000
maxClientCnxns=0
admin.enableServer=false
forceSync=no
preAllocSize=1024
";

#[derive(Debug)]
pub struct CoordinatorServer {
    store: Endpoint,
    installed: InstalledCoordinator,
    data: PathBuf,
    sockets: PathBuf,
    upstream: Upstream,
    /// Reserves ZooKeeper's port, so that no other program takes it while ZooKeeper is down.
    _port_reservation: Option<TcpSocket>,
}

impl CoordinatorServer {
    /// Creates a server that keeps its data and log in `folder`. Does not start it.
    pub fn new(
        installed: InstalledCoordinator,
        folder: &Path,
        sockets: &Path,
    ) -> Result<CoordinatorServer, StoreStartError> {
        let (store, upstream, _port_reservation) = match installed {
            InstalledCoordinator::Etcd(_) => (Endpoint::Etcd, Upstream::Unix(sockets.join(CLIENT_SOCKET)), None),
            InstalledCoordinator::ZooKeeper { .. } => {
                let (address, socket) = with_path(folder, reserve_port())?;
                // Keep the port reserved only on Linux. On other systems, the reservation would prevent ZooKeeper from
                // binding the port.
                (Endpoint::ZooKeeper, address.into(), cfg!(target_os = "linux").then_some(socket))
            }
        };
        Ok(CoordinatorServer {
            store,
            installed,
            data: folder.join(store.to_string()),
            sockets: sockets.to_owned(),
            upstream,
            _port_reservation,
        })
    }

    pub fn upstream(&self) -> Upstream {
        self.upstream.clone()
    }

    /// Deletes the server's data folder. Call this only while the server is down.
    pub fn delete_data(&self) -> Result<(), StoreStartError> {
        with_path(&self.data, fs::remove_dir_all(&self.data))
    }

    /// Starts the server and waits until it answers requests.
    pub async fn start(&self, warden: &Warden, user: Option<&User>) -> Result<Process, StoreStartError> {
        let (log, what) = (self.data.with_extension("log"), self.store.to_string());
        let mut env = environment();
        // Disable fsync through the environment. Older etcd versions reject the command-line option, but ignore an
        // unknown variable.
        env.push(("ETCD_UNSAFE_NO_FSYNC".to_owned(), "true".to_owned()));
        // In the locale C, Java cannot open a file whose path is not ASCII.
        env.push(("LC_ALL".to_owned(), "C.UTF-8".to_owned()));
        let spawn = Spawn {
            program: self.installed.program().to_owned(),
            args: match &self.installed {
                InstalledCoordinator::Etcd(_) => self.prepare_etcd()?,
                InstalledCoordinator::ZooKeeper { class_path, .. } => self.prepare_zookeeper(class_path, user)?,
            },
            env,
            folder: self.sockets.clone(),
            user: user.cloned(),
            limits: ResourceLimits::default(),
            io: Io::Nothing,
            errors: log_file(&log)?,
        };
        let process = warden.spawn(spawn).await?.process;
        let deadline = Instant::now() + START_TIMEOUT;
        while Admin::connect(self.store, &self.upstream, "").await.is_err() {
            if let Some(exit) = process.exit() {
                return Err(StoreStartError::Died { what, exit: exit.to_string(), log: log_tail(&log) });
            }
            if Instant::now() > deadline {
                process.kill().await?;
                return Err(StoreStartError::Silent { what, limit: START_TIMEOUT, log: log_tail(&log) });
            }
            tokio::time::sleep(CHECK_INTERVAL).await;
        }
        Ok(process)
    }

    /// Removes the socket files that a killed etcd left behind, and returns etcd's command-line arguments.
    fn prepare_etcd(&self) -> Result<Vec<String>, StoreStartError> {
        for socket in [CLIENT_SOCKET, PEER_SOCKET].map(|name| self.sockets.join(name)) {
            if socket.exists() {
                with_path(&socket, fs::remove_file(&socket))?;
            }
        }
        Ok(vec![
            format!("--data-dir={}", self.data.display()),
            format!("--listen-client-urls=unix://{CLIENT_SOCKET}"),
            format!("--advertise-client-urls=unix://{CLIENT_SOCKET}"),
            format!("--listen-peer-urls=unix://{PEER_SOCKET}"),
            format!("--initial-advertise-peer-urls=unix://{PEER_SOCKET}"),
            format!("--initial-cluster=default=unix://{PEER_SOCKET}"),
            // Shorten the election timeout. With the default, etcd grants no lease shorter than 2 s and takes 1 s to
            // start.
            "--heartbeat-interval=20".to_owned(),
            "--election-timeout=100".to_owned(),
            "--auto-compaction-retention=5m".to_owned(),
        ])
    }

    /// Writes ZooKeeper's configuration file, and returns the `java` arguments that start ZooKeeper.
    fn prepare_zookeeper(&self, class_path: &str, user: Option<&User>) -> Result<Vec<String>, StoreStartError> {
        let file = self.data.with_extension("cfg");
        let mut settings = format!("{ZOOKEEPER_SETTINGS}dataDir={}\n", java_property(&self.data.to_string_lossy()));
        if let Upstream::Tcp { host, port } = &self.upstream {
            settings.push_str(&format!("clientPortAddress={host}\nclientPort={port}\n"));
        }
        crate::stores::cluster::write_private(&file, &settings, user)?;
        let main = ["-cp", class_path, "org.apache.zookeeper.server.ZooKeeperServerMain"];
        Ok(JAVA_OPTIONS.split(' ').chain(main).map(str::to_owned).chain([file.display().to_string()]).collect())
    }
}

/// Escapes a value for a file of Java properties, which is read as Latin-1 and gives a backslash a meaning.
fn java_property(value: &str) -> String {
    let escape = |unit: u16| match u8::try_from(unit) {
        Ok(byte) if byte.is_ascii_graphic() && byte != b'\\' => char::from(byte).to_string(),
        _ => format!("\\u{unit:04x}"),
    };
    value.encode_utf16().map(escape).collect()
}

fn reserve_port() -> io::Result<(SocketAddr, TcpSocket)> {
    let socket = TcpSocket::new_v4()?;
    socket.set_reuseaddr(true)?;
    socket.bind((Ipv4Addr::LOCALHOST, 0).into())?;
    Ok((socket.local_addr()?, socket))
}
