//! The benchmark's baseline client: replays the recorded commands of a lock strategy, without the replica's state
//! machine, driver, gates and events. It uses the same client libraries as a replica, prepared statements, and
//! one connection per store session.

use std::collections::BTreeMap;
use std::collections::btree_map::Entry;
use std::time::{Duration, Instant};

use domain::event::{CommandName, Param, StoreCommand};
use domain::ids::Endpoint;
use engine::arena::Arena;
use engine::link::Links;
use futures_util::future::join_all;
use redis::aio::MultiplexedConnection;
use redis::{AsyncConnectionConfig, Cmd, RedisConnectionInfo, Script, Value};
use sqlx::postgres::{PgArguments, PgConnectOptions, PgRow, PgSslMode};
use sqlx::{Arguments, ConnectOptions, Either, Executor, PgConnection, SqlSafeStr};
use tokio::net::TcpStream;
use tokio::time::timeout;
use tokio_stream::StreamExt;

use super::{RecordedAttempt, Sample};
use crate::Failure;

enum Session {
    Postgres(Box<PgConnection>),
    Redis(MultiplexedConnection),
}

/// A baseline client that competes for the lock by replaying recorded commands.
pub(crate) struct BaselineClient {
    name: String,
    recorded: RecordedAttempt,
    sessions: BTreeMap<(Endpoint, String), Session>,
}

impl BaselineClient {
    pub async fn connect(
        arena: &Arena,
        links: &Links,
        name: &str,
        recorded: &RecordedAttempt,
    ) -> Result<BaselineClient, Failure> {
        let ports = links.add(name)?;
        let mut sessions = BTreeMap::new();
        for command in recorded.commands() {
            if let Entry::Vacant(place) = sessions.entry((command.to, command.session.clone())) {
                place.insert(match command.to {
                    Endpoint::Postgres => Session::Postgres(Box::new(postgres(arena, ports[&command.to]).await?)),
                    _ => Session::Redis(node(arena, command.to, ports[&command.to], recorded).await?),
                });
            }
        }
        Ok(BaselineClient { name: name.to_owned(), recorded: recorded.clone(), sessions })
    }

    /// Replaces the commands that later attempts replay.
    pub fn use_commands(&mut self, recorded: &RecordedAttempt) {
        self.recorded = recorded.clone();
    }

    /// Tries once to acquire and release the lock for the job due at `fire_ms`. If a quorum lock is busy, releases it
    /// on the nodes that did grant it.
    pub async fn attempt(&mut self, fire_ms: i64) -> Result<Sample, Failure> {
        let (recorded, mut commands) = (self.recorded.clone(), 0);
        let (mut acquired, began) = (true, Instant::now());
        for step in &recorded.acquiring {
            commands += step.len();
            acquired = self.step(step, fire_ms).await?;
        }
        let took = began.elapsed();
        let mut rest = Duration::ZERO;
        if acquired || recorded.has_quorum() {
            for step in &recorded.after_grant {
                commands += step.len();
                let began = Instant::now();
                self.step(step, fire_ms).await?;
                rest += began.elapsed();
            }
        } else if recorded.commands().any(|command| command.name == CommandName::Begin) {
            commands += 1;
            for session in self.sessions.values_mut() {
                if let Session::Postgres(postgres) = session {
                    sqlx::raw_sql("rollback").execute(&mut **postgres).await?;
                }
            }
        }
        Ok(Sample { acquired: acquired.then_some(took), rest, commands })
    }

    /// Sends a batch of commands concurrently. Returns whether a majority of them took effect.
    async fn step(&mut self, step: &[StoreCommand], fire_ms: i64) -> Result<bool, Failure> {
        let BaselineClient { name, recorded, sessions } = self;
        let commands: Vec<(&StoreCommand, Vec<Param>)> = step
            .iter()
            .map(|command| {
                let params = command.params.iter().map(|param| recorded.param(param, name, fire_ms));
                (command, params.collect())
            })
            .collect();
        if let [(command, params)] = &commands[..] {
            let key = (command.to, command.session.clone());
            return ask(sessions.get_mut(&key).ok_or("no such session")?, command, params).await;
        }
        // The commands of a batch go to different nodes, so each has its own connection.
        let asked = sessions.iter_mut().filter_map(|(key, session)| {
            let (command, params) =
                commands.iter().find(|(command, _)| (command.to, &command.session) == (key.0, &key.1))?;
            Some(ask(session, command, params))
        });
        let took = join_all(asked).await.into_iter().collect::<Result<Vec<bool>, _>>()?;
        Ok(took.iter().filter(|took| **took).count() > step.len() / 2)
    }
}

/// Sends one command and returns whether it took effect. A Redis timeout returns `false`.
async fn ask(session: &mut Session, command: &StoreCommand, params: &[Param]) -> Result<bool, Failure> {
    let limit = Duration::from_millis(command.timeout_ms);
    match session {
        Session::Postgres(postgres) => match timeout(limit, statement(postgres, &command.text, params)).await {
            Ok(affected) => affected,
            Err(_) => Err(format!("{} took longer than {limit:?}", command.name).into()),
        },
        Session::Redis(redis) => {
            let command = words(&command.text, params);
            match timeout(limit, redis.send_packed_command(&command)).await {
                Ok(answer) => Ok(!matches!(answer?, Value::Nil | Value::Int(0))),
                Err(_) => Ok(false),
            }
        }
    }
}

async fn statement(postgres: &mut PgConnection, text: &str, params: &[Param]) -> Result<bool, Failure> {
    let mut arguments = PgArguments::default();
    for param in params {
        match param {
            Param::Int(int) => arguments.add(*int),
            Param::Text(text) => arguments.add(text.as_str()),
            Param::Bool(truth) => arguments.add(*truth),
            other => return Err(format!("a bare statement cannot bind {other:?}").into()),
        }
        .map_err(|error| error.to_string())?;
    }
    // `AssertSqlSafe` is correct because the SQL comes from the strategy, not from user input.
    let text = sqlx::AssertSqlSafe(text.to_owned()).into_sql_str();
    let mut results = postgres.fetch_many(sqlx::query_with(text, arguments));
    let mut affected = 0;
    while let Some(result) = results.next().await {
        match result {
            Ok(Either::Left(done)) => affected += done.rows_affected(),
            Ok(Either::Right(row)) => drop::<PgRow>(row),
            // These SQLSTATEs mean that another client won: lock not available, serialization failure, deadlock.
            Err(sqlx::Error::Database(refused))
                if matches!(refused.code().as_deref(), Some("55P03" | "40001" | "40P01")) =>
            {
                return Ok(false);
            }
            Err(error) => return Err(error.into()),
        }
    }
    Ok(affected > 0)
}

/// Builds the Redis command for `text`. A Lua script becomes an `EVALSHA` call.
fn words(text: &str, params: &[Param]) -> Cmd {
    let text_of = |param: &Param| match param {
        Param::Int(n) => n.to_string(),
        Param::Text(text) => text.clone(),
        _ => String::new(),
    };
    let mut command = Cmd::new();
    if is_script(text) {
        command.arg("EVALSHA").arg(Script::new(text).get_hash()).arg(1);
        for param in params {
            command.arg(text_of(param));
        }
        return command;
    }
    for word in text.split(' ') {
        let place = word.strip_prefix('$').and_then(|n| n.parse::<usize>().ok());
        match place.and_then(|n| params.get(n - 1)) {
            Some(param) => command.arg(text_of(param)),
            None => command.arg(word),
        };
    }
    command
}

fn is_script(text: &str) -> bool {
    text.contains("redis.call")
}

async fn postgres(arena: &Arena, port: u16) -> Result<PgConnection, Failure> {
    let login = arena.postgres_login();
    let options = PgConnectOptions::new_without_pgpass()
        .host("127.0.0.1")
        .port(port)
        .ssl_mode(PgSslMode::Disable)
        .username(&login.user)
        .database(&login.database)
        .password(login.password.as_deref().unwrap_or_default())
        .disable_statement_logging();
    Ok(options.connect().await?)
}

async fn node(
    arena: &Arena,
    node: Endpoint,
    port: u16,
    recorded: &RecordedAttempt,
) -> Result<MultiplexedConnection, Failure> {
    let user = arena.redis_login().nodes.get(&node).cloned().unwrap_or_default();
    let mut login = RedisConnectionInfo::default().set_skip_set_lib_name().set_db(user.database);
    if let Some(name) = user.user {
        login = login.set_username(name);
    }
    if let Some(password) = user.password {
        login = login.set_password(password);
    }
    let stream = TcpStream::connect(("127.0.0.1", port)).await?;
    stream.set_nodelay(true)?;
    let config = AsyncConnectionConfig::new().set_response_timeout(None).set_connection_timeout(None);
    let (mut redis, io) = MultiplexedConnection::new_with_config(&login, stream, config).await?;
    tokio::task::spawn_local(io);
    for command in recorded.commands().filter(|command| command.to == node && is_script(&command.text)) {
        redis::cmd("SCRIPT").arg("LOAD").arg(&command.text).query_async::<()>(&mut redis).await?;
    }
    Ok(redis)
}
