//! Sessions on a Redis node, each with one pinned connection. On connecting, a session sends `CLIENT SETNAME` so that
//! the link can identify it, then loads its scripts. Each call is one request on the wire, unless a `NOSCRIPT` error
//! forces a resend. The session enforces timeouts itself, so the client library's timeouts are disabled.

use std::rc::Rc;
use std::time::Duration;

use domain::event::{CommandName, Param, Reply};
use domain::ids::Endpoint;
use redis::aio::MultiplexedConnection;
use redis::{AsyncConnectionConfig, Cmd, RedisConnectionInfo, RedisError, Script, Value};
use strategies::CommandLanguage;
use tokio::net::TcpStream;
use tokio_util::task::AbortOnDropHandle;

use super::{Client, ConnectionError, with_timeout};
use crate::replica::context::ReplicaContext;
use crate::stores::redis_sandbox::with_prelude;
use crate::text::shortened;

/// Error code of Redis for an unknown script.
const NOSCRIPT: &str = "NOSCRIPT";
/// The only policy under which a node never evicts keys.
const NO_EVICTION: &str = "noeviction";

/// Opens connections for a session.
pub(in crate::replica) struct RedisClient {
    context: Rc<ReplicaContext>,
    endpoint: Endpoint,
    port: u16,
    name: String,
    login: RedisConnectionInfo,
    /// Each Lua script's source and SHA-1 hash.
    scripts: Vec<(&'static str, String)>,
    needs_all_keys: bool,
}

pub(in crate::replica) struct RedisCall {
    pub(in crate::replica) name: CommandName,
    /// Whether `text` is a plain Redis command or a Lua script.
    pub(in crate::replica) language: CommandLanguage,
    /// A space-separated Redis command, or the source of a Lua script.
    pub(in crate::replica) text: &'static str,
    /// The parameters, with the `WallClock` and `Key` placeholders already resolved. A script's keys come first.
    pub(in crate::replica) params: Vec<Param>,
    /// How many of the leading parameters are passed to a Lua script as `KEYS`.
    pub(in crate::replica) keys: usize,
}

/// An open connection. Dropping it closes the socket at once.
pub(in crate::replica) struct Conn {
    io: AbortOnDropHandle<()>,
    redis: MultiplexedConnection,
}

impl RedisClient {
    /// Creates the client for the named session, without connecting. Returns `None` if the replica has no link for the
    /// node.
    pub(in crate::replica) fn new(
        context: &Rc<ReplicaContext>,
        endpoint: Endpoint,
        session: &str,
        scripts: Vec<&'static str>,
        needs_all_keys: bool,
    ) -> Option<RedisClient> {
        let (port, user) = (context.port(endpoint)?, context.redis_user(endpoint));
        let mut login = RedisConnectionInfo::default().set_skip_set_lib_name().set_db(user.database);
        if let Some(user) = user.user {
            login = login.set_username(user);
        }
        if let Some(password) = user.password {
            login = login.set_password(password);
        }
        let scripts = scripts.into_iter().map(|text| (text, Script::new(text).get_hash().to_owned())).collect();
        Some(RedisClient {
            context: context.clone(),
            endpoint,
            port,
            name: context.session_name(session),
            login,
            scripts,
            needs_all_keys,
        })
    }

    /// Refuses to start on a node that may evict keys, because an evicted key is a lost lock. Accepts a node that does
    /// not reveal its policy, because many managed nodes do not.
    async fn check_policy(&self, redis: &mut MultiplexedConnection, limit: Duration) {
        let mut get = redis::cmd("CONFIG");
        get.arg("GET").arg("maxmemory-policy");
        let found: Vec<String> = match with_timeout(limit, get.query_async(redis)).await {
            Ok(found) => found,
            Err(error) => {
                tracing::debug!("{}: {error}", self.endpoint);
                return;
            }
        };
        if let Some(policy) = found.get(1).filter(|policy| *policy != NO_EVICTION) {
            self.context.refuse(format!(
                "{replica} does not start: {node} may evict keys (maxmemory-policy {policy}), which would lose locks. \
                 Set maxmemory-policy to {NO_EVICTION}",
                replica = self.context.name,
                node = self.endpoint
            ));
        }
    }
}

impl Client for RedisClient {
    type Conn = Conn;
    type Call = RedisCall;
    type Answer = Reply;
    const NOT_SENT: Reply = Reply::NotSent;
    const UNKNOWN: Reply = Reply::Unknown;

    async fn open(&self, limit: Duration) -> Result<Conn, ConnectionError> {
        let stream = with_timeout(limit, TcpStream::connect(("127.0.0.1", self.port))).await?;
        stream.set_nodelay(true)?;
        let config = AsyncConnectionConfig::new().set_response_timeout(None).set_connection_timeout(None);
        let connecting = MultiplexedConnection::new_with_config(&self.login, stream, config);
        let (redis, io) = with_timeout(limit, connecting).await?;
        let mut conn = Conn { redis, io: AbortOnDropHandle::new(tokio::task::spawn_local(io)) };
        let redis = &mut conn.redis;
        with_timeout(limit, redis::cmd("CLIENT").arg("SETNAME").arg(&self.name).query_async::<()>(redis)).await?;
        if self.needs_all_keys {
            self.check_policy(redis, limit).await;
        }
        for (script, _) in &self.scripts {
            with_timeout(limit, redis::cmd("SCRIPT").arg("LOAD").arg(script).query_async::<()>(redis)).await?;
        }
        Ok(conn)
    }

    async fn call(&self, conn: &mut Conn, call: RedisCall) -> Result<Reply, ConnectionError> {
        let RedisCall { name, language, text, params, keys } = call;
        if let Some(learner_script) = self.context.script(name) {
            // The exercises let a script print, which Redis does not.
            let text = with_prelude("local function print() end", learner_script);
            return to_reply(conn.redis.send_packed_command(&script_command("EVAL", &text, &params, keys)).await)
                .map(shortened_reply);
        }
        let may_send_source = match language {
            CommandLanguage::Redis | CommandLanguage::Sql | CommandLanguage::Etcd | CommandLanguage::ZooKeeper => {
                return to_reply(conn.redis.send_packed_command(&build_command(text, &params)).await);
            }
            CommandLanguage::Lua => true,
            CommandLanguage::Adapter => return Ok(Reply::NotSent),
            CommandLanguage::LuaByHash => false,
        };
        // If the script was not preloaded, send an empty hash, which makes Redis reply with `NOSCRIPT`.
        let hash = self.scripts.iter().find(|(known, _)| *known == text).map_or("", |(_, hash)| hash);
        let answer = to_reply(conn.redis.send_packed_command(&script_command("EVALSHA", hash, &params, keys)).await);
        match answer {
            Ok(Reply::Refused { code, .. }) if code == NOSCRIPT && may_send_source => {
                to_reply(conn.redis.send_packed_command(&script_command("EVAL", text, &params, keys)).await)
            }
            answer => answer,
        }
    }

    async fn closed(&self, conn: &mut Conn) -> String {
        // The I/O task finishes when the connection closes.
        let _ = (&mut conn.io).await;
        "closed by the store".to_owned()
    }
}

/// Splits a command into words and inserts the parameters.
fn build_command(text: &str, params: &[Param]) -> Cmd {
    let mut command = Cmd::new();
    for word in text.split(' ') {
        let placeholder_number = word.strip_prefix('$').and_then(|n| n.parse::<usize>().ok());
        match placeholder_number.and_then(|n| params.get(n.checked_sub(1)?)) {
            Some(param) => command.arg(to_argument(param)),
            None => command.arg(word),
        };
    }
    command
}

/// Builds an `EVAL` or `EVALSHA` command. `source_or_hash` is the script's source or hash.
fn script_command(command_name: &str, source_or_hash: &str, params: &[Param], keys: usize) -> Cmd {
    let mut command = redis::cmd(command_name);
    command.arg(source_or_hash).arg(keys);
    for param in params {
        command.arg(to_argument(param));
    }
    command
}

fn to_argument(param: &Param) -> String {
    match param {
        Param::Null | Param::WallClock => String::new(),
        Param::Int(n) | Param::Time(n) => n.to_string(),
        Param::Text(text) | Param::Key(text) => text.clone(),
        Param::Bool(flag) => i64::from(*flag).to_string(),
    }
}

/// Converts a Redis result into a `Reply`. Returns `Err` if the connection is lost.
fn to_reply(answer: Result<Value, RedisError>) -> Result<Reply, ConnectionError> {
    let refused = |code: &str, message: Option<&str>| Reply::Refused {
        code: code.to_owned(),
        message: message.unwrap_or_default().to_owned(),
    };
    match answer {
        Ok(Value::ServerError(error)) => Ok(refused(error.code(), error.details())),
        Ok(value) => Ok(Reply::Redis(to_param(value))),
        Err(error) => match error.code() {
            Some(code) => Ok(refused(code, error.detail())),
            None => Err(error.into()),
        },
    }
}

/// Shortens the reply of a learner's script for the log.
fn shortened_reply(reply: Reply) -> Reply {
    const MAX_CHARS: usize = 400;
    match reply {
        Reply::Redis(Param::Text(text)) => Reply::Redis(Param::Text(shortened(&text, MAX_CHARS))),
        Reply::Refused { code, message } => {
            Reply::Refused { code: shortened(&code, MAX_CHARS), message: shortened(&message, MAX_CHARS) }
        }
        reply => reply,
    }
}

/// Converts a Redis value into a `Param`. Unsupported types become their debug text.
fn to_param(value: Value) -> Param {
    match value {
        Value::Nil => Param::Null,
        Value::Int(n) => Param::Int(n),
        Value::Okay => Param::Text("OK".to_owned()),
        Value::SimpleString(text) => Param::Text(text),
        Value::BulkString(bytes) => Param::Text(String::from_utf8_lossy(&bytes).into_owned()),
        Value::Boolean(flag) => Param::Bool(flag),
        other => Param::Text(format!("{other:?}")),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn packed(command: &Cmd) -> String {
        String::from_utf8(command.get_packed_command()).unwrap()
    }

    #[test]
    fn parameters_are_inserted_verbatim() {
        let params = [Param::Text("a b $3".to_owned()), Param::Text("t".to_owned()), Param::Int(3000)];
        let set = build_command("SET $1 $2 NX PX $3", &params);
        assert_eq!(
            packed(&set),
            "*6\r\n$3\r\nSET\r\n$6\r\na b $3\r\n$1\r\nt\r\n$2\r\nNX\r\n$2\r\nPX\r\n$4\r\n3000\r\n"
        );
    }

    #[test]
    fn a_script_call_names_its_keys() {
        let call = script_command("EVALSHA", "abc", &[Param::Text("lock:s".to_owned()), Param::Int(7)], 1);
        assert_eq!(packed(&call), "*5\r\n$7\r\nEVALSHA\r\n$3\r\nabc\r\n$1\r\n1\r\n$6\r\nlock:s\r\n$1\r\n7\r\n");
    }
}
