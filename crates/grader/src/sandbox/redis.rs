//! The Redis server of one submission. The learner's scripts may run about twenty commands, on keys `lock:*` only.
//!
//! Redis cannot stop a script that has written data, so the grader kills the whole server if a script takes too long.
//! The kernel limits the memory, because `maxmemory` limits neither a running script nor Lua's own memory.

use std::time::{Duration, Instant};

use course::homework::lua::RedisResponse;
use engine::error::LabError;
use engine::lab::Lab;
use engine::stores::programs::InstalledProgram;
use engine::stores::redis_node::{connect, unix};
use engine::stores::redis_sandbox::{self, LEARNER, LIMITS, REDIS_7};
use engine::stores::{StoreStartError, environment, log_file, log_tail};
use engine::warden::{Io, Process, Spawn};
use redis::aio::MultiplexedConnection;
use redis::{IntoConnectionInfo, RedisConnectionInfo};

use super::SandboxFolder;
use super::resp::RespConnection;

/// Emulates `PEXPIRETIME` before Redis 7. The script retries until it reads the TTL and the clock within the same
/// millisecond.
const EXPIRY_SCRIPT: &str = "
local function now() local time = redis.call('TIME') return time[1] * 1000 + math.floor(time[2] / 1000) end
while true do
  local before, left = now(), redis.call('PTTL', KEYS[1])
  if left < 0 then return left end
  if now() == before then return before + left end
end";

/// How long Redis may take to become ready.
const START_TIMEOUT: Duration = Duration::from_secs(5);
/// The interval between readiness checks while Redis starts.
const POLL_INTERVAL: Duration = Duration::from_millis(2);

pub struct RedisSandbox {
    process: Process,
    admin: MultiplexedConnection,
    password: String,
    is_redis_7: bool,
    /// The sandbox's folder, which is removed after Redis exits. `None` once the sandbox is closed.
    folder: Option<SandboxFolder>,
}

impl RedisSandbox {
    pub async fn open(lab: &Lab, program: &InstalledProgram) -> Result<RedisSandbox, LabError> {
        let folder = SandboxFolder::new(lab)?;
        let (socket, log) = (folder.sockets.folder().join("redis.sock"), folder.path.join("redis.log"));
        let password = format!("{:032x}", rand::random::<u128>());
        let folder_path = folder.path.display().to_string();
        let socket_path = socket.display().to_string();
        let args = vec![
            ("--port", "0"),
            ("--unixsocket", &socket_path),
            ("--unixsocketperm", "700"),
            ("--dir", &folder_path),
            ("--daemonize", "no"),
            ("--requirepass", &password),
            ("--save", ""),
            ("--appendonly", "no"),
            // Redis 7 renamed this option to `busy-reply-threshold`, but still accepts the old name.
            ("--lua-time-limit", "200"),
        ];
        // Valkey always qualifies, because its first version is 7.2.
        let is_redis_7 = program.version >= REDIS_7;
        let spawned = lab
            .warden()
            .spawn(Spawn {
                program: program.path.clone(),
                args: args
                    .iter()
                    .flat_map(|(name, value)| [*name, *value])
                    .chain(redis_sandbox::options(program.version))
                    .map(str::to_owned)
                    .collect(),
                env: environment(),
                folder: folder.path.clone(),
                user: lab.store_user().cloned(),
                limits: LIMITS,
                io: Io::Nothing,
                errors: log_file(&log)?,
            })
            .await?;
        let process = spawned.process;
        let login = RedisConnectionInfo::default().set_password(&password);
        let deadline = Instant::now() + START_TIMEOUT;
        let opened = loop {
            if socket.exists() {
                let connection_info = unix(&socket).into_connection_info()?.set_redis_settings(login.clone());
                if let Ok(mut admin) = connect(connection_info).await {
                    let added = redis_sandbox::add_learner(&mut admin, program.version, &[]).await;
                    break added.map(|()| admin).map_err(LabError::from);
                }
            }
            let what = "the sandbox's Redis".to_owned();
            if let Some(exit) = process.exit() {
                break Err(StoreStartError::Died { what, exit: exit.to_string(), log: log_tail(&log) }.into());
            }
            if Instant::now() > deadline {
                break Err(StoreStartError::Silent { what, limit: START_TIMEOUT, log: log_tail(&log) }.into());
            }
            tokio::time::sleep(POLL_INTERVAL).await;
        };
        match opened {
            Ok(admin) => Ok(RedisSandbox { process, admin, password, is_redis_7, folder: Some(folder) }),
            Err(error) => {
                shut_down(process, folder).await;
                Err(error)
            }
        }
    }

    /// The grader's administrative connection.
    pub fn admin(&mut self) -> &mut MultiplexedConnection {
        &mut self.admin
    }

    /// Compiles a script without running it, and returns the compiler's error.
    pub async fn compile(&self, script: &str) -> Result<Option<String>, String> {
        // The error can quote half a character, which the administrative connection could not read.
        let mut resp = self.log_in("default", &self.password).await?;
        match resp.request(&[b"SCRIPT", b"LOAD", script.as_bytes()]).await {
            RedisResponse::Text(_) => Ok(None),
            RedisResponse::Error(error_message) => Ok(Some(error_message)),
            response => Err(format!("the sandbox's Redis did not compile a script: {response:?}")),
        }
    }

    /// Builds the command that reads a key's expiry time, in milliseconds since the Unix epoch. The reply is -1 if the
    /// key does not expire, and -2 if there is no such key.
    pub fn expiry(&self, key: &[u8]) -> redis::Cmd {
        let mut command = redis::cmd(if self.is_redis_7 { "PEXPIRETIME" } else { "EVAL" });
        if !self.is_redis_7 {
            command.arg(EXPIRY_SCRIPT).arg(1);
        }
        command.arg(key);
        command
    }

    /// Opens a connection as the restricted Redis user that runs the learner's scripts.
    pub async fn learner(&self) -> Result<RespConnection, String> {
        self.log_in(LEARNER, "any").await
    }

    async fn log_in(&self, user: &str, password: &str) -> Result<RespConnection, String> {
        let socket = self.folder.as_ref().map(|folder| folder.sockets.folder().join("redis.sock")).unwrap_or_default();
        let mut resp = RespConnection::open(&socket).await.map_err(|error| error.to_string())?;
        match resp.request(&[b"AUTH", user.as_bytes(), password.as_bytes()]).await {
            RedisResponse::Text(_) => Ok(resp),
            response => Err(format!("cannot log in to the sandbox's Redis as {user}: {response:?}")),
        }
    }

    pub fn pid(&self) -> u32 {
        self.process.pid()
    }

    /// Kills the server, even while it runs a script.
    pub async fn kill(&self) {
        if let Err(error) = self.process.kill().await {
            tracing::warn!(%error, "cannot kill the sandbox's Redis server");
        }
    }

    /// Returns whether Redis exits within `limit`. Use this to tell whether a closed connection means a crash.
    pub async fn ends_within(&self, limit: Duration) -> bool {
        tokio::time::timeout(limit, self.process.exited()).await.is_ok()
    }

    /// Ends the server and removes its folder.
    pub async fn close(mut self) {
        if let Some(folder) = self.folder.take() {
            shut_down(self.process.clone(), folder).await;
        }
    }
}

impl Drop for RedisSandbox {
    fn drop(&mut self) {
        let Some(folder) = self.folder.take() else { return };
        // No tokio runtime means that the lab is exiting. The warden then kills Redis.
        if let Ok(runtime) = tokio::runtime::Handle::try_current() {
            runtime.spawn(shut_down(self.process.clone(), folder));
        }
    }
}

async fn shut_down(process: Process, folder: SandboxFolder) {
    if let Err(error) = process.kill().await
        && process.exit().is_none()
    {
        tracing::warn!(%error, "cannot kill the sandbox's Redis server");
    }
    drop(folder);
}
