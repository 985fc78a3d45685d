//! Sessions on Postgres. All statements are prepared when the session opens, so each call is exactly one request on the
//! wire. A held-back reply therefore always belongs to an executed command, never to its preparation.

use std::collections::HashMap;
use std::rc::Rc;
use std::time::Duration;

use chrono::{DateTime, Utc};
use domain::event::{Param, Reply};
use domain::ids::Endpoint;
use domain::setup::Setup;
use sqlx::postgres::{PgArguments, PgConnectOptions, PgConnection, PgRow, PgSslMode, PgStatement, PgValueRef};
use sqlx::{Arguments, AssertSqlSafe, Column, ConnectOptions, Either, Executor, Row, Statement, TypeInfo, ValueRef};
use tokio_stream::StreamExt;

use super::peer::SocketId;
use super::{Client, ConnectionError, with_timeout};
use crate::protocol::session::POOLER_SETTING;
use crate::replica::context::ReplicaContext;

/// Opens connections for a session.
pub(in crate::replica) struct PostgresClient {
    context: Rc<ReplicaContext>,
    port: u16,
    options: PgConnectOptions,
    settings: String,
    prepare: Vec<&'static str>,
}

pub(in crate::replica) struct PostgresCall {
    /// The statement. It must be one of the prepared statements.
    pub(in crate::replica) text: &'static str,
    /// The statement's parameters. The caller must have resolved the `WallClock` and `Key` placeholders.
    pub(in crate::replica) params: Vec<Param>,
}

pub(in crate::replica) struct Conn {
    postgres: PgConnection,
    statements: HashMap<&'static str, PgStatement>,
    socket: Option<SocketId>,
}

#[derive(Clone, Debug, Default)]
pub(in crate::replica) struct PostgresSettings {
    pub(in crate::replica) time_zone: Option<String>,
    /// The session's default transaction isolation level.
    pub(in crate::replica) isolation: Option<String>,
    /// Settings that the strategy asks for.
    pub(in crate::replica) from_strategy: Vec<(&'static str, String)>,
    /// Whether the session goes through the run's pooler.
    pub(in crate::replica) is_pooled: bool,
}

impl PostgresClient {
    /// Creates the client for the named session, without connecting. Returns `None` if the replica has no link for
    /// Postgres.
    pub(in crate::replica) fn new(
        context: &Rc<ReplicaContext>,
        session: &str,
        settings: &PostgresSettings,
        prepare: Vec<&'static str>,
    ) -> Option<PostgresClient> {
        let port = context.port(Endpoint::Postgres)?;
        let login = &context.postgres;
        let mut options = PgConnectOptions::new_without_pgpass()
            .host("127.0.0.1")
            .port(port)
            .ssl_mode(PgSslMode::Disable)
            .username(&login.user)
            .database(&login.database)
            .application_name(&context.session_name(session))
            .disable_statement_logging();
        if let Some(password) = &login.password {
            options = options.password(password);
        }
        if settings.is_pooled {
            options = options.options([(POOLER_SETTING, "on")]);
        }
        Some(PostgresClient { context: context.clone(), port, options, settings: settings.sql(), prepare })
    }
}

impl PostgresSettings {
    /// Reads a replica's time zone and isolation level from the set-up.
    pub(in crate::replica) fn for_replica(setup: &Setup, replica: &str) -> PostgresSettings {
        let own = setup.replica.get(replica);
        PostgresSettings {
            time_zone: own.and_then(|own| own.time_zone.clone()),
            isolation: own.and_then(|own| own.isolation.clone()),
            from_strategy: Vec::new(),
            is_pooled: false,
        }
    }

    /// Builds one statement that applies all settings. It includes timeouts, so that a backend cannot keep locks after
    /// its replica has died.
    fn sql(&self) -> String {
        let replica_settings = [("TimeZone", &self.time_zone), ("default_transaction_isolation", &self.isolation)];
        let replica_settings = replica_settings.into_iter().filter_map(|(name, value)| Some((name, value.as_deref()?)));
        let default_settings = [("statement_timeout", "30s"), ("client_connection_check_interval", "1s")];
        let from_strategy = self.from_strategy.iter().map(|(name, value)| (*name, value.as_str()));
        let all = replica_settings.chain(default_settings).chain(from_strategy);
        let set_config_call =
            |(name, value): (&str, &str)| format!("set_config('{name}', '{}', false)", value.replace('\'', "''"));
        format!("select {}", all.map(set_config_call).collect::<Vec<_>>().join(", "))
    }
}

impl Client for PostgresClient {
    type Conn = Conn;
    type Call = PostgresCall;
    type Answer = Reply;
    const NOT_SENT: Reply = Reply::NotSent;
    const UNKNOWN: Reply = Reply::Unknown;

    async fn open(&self, limit: Duration) -> Result<Conn, ConnectionError> {
        let (mut postgres, socket) = {
            let _connect_guard = self.context.postgres_connect_lock.lock().await;
            let before = SocketId::connected_to(self.port);
            let postgres = with_timeout(limit, self.options.connect()).await?;
            let socket = SocketId::connected_to(self.port).difference(&before).next().copied();
            (postgres, socket)
        };
        // Safe from SQL injection: the values come from the run's set-up, and `PostgresSettings::sql` quotes them.
        with_timeout(limit, postgres.execute(sqlx::raw_sql(AssertSqlSafe(self.settings.as_str())))).await?;
        let mut statements = HashMap::new();
        for &text in &self.prepare {
            let statement = with_timeout(limit, (&mut postgres).prepare(sqlx::SqlSafeStr::into_sql_str(text))).await?;
            statements.insert(text, statement);
        }
        Ok(Conn { postgres, statements, socket })
    }

    async fn call(&self, conn: &mut Conn, call: PostgresCall) -> Result<Reply, ConnectionError> {
        let Some(statement) = conn.statements.get(call.text) else {
            return Ok(refused("unprepared", "the statement was not prepared when the session was opened"));
        };
        let arguments = match encode(statement, &call.params) {
            Ok(arguments) => arguments,
            Err(error) => return Ok(refused("parameter", &error.to_string())),
        };
        let mut results = conn.postgres.fetch_many(statement.query_with(arguments));
        let (mut affected, mut first_row) = (0, None);
        loop {
            match results.next().await {
                Some(Ok(Either::Left(done))) => affected += done.rows_affected(),
                Some(Ok(Either::Right(row))) => {
                    first_row.get_or_insert(row);
                }
                Some(Err(error)) => return reply_from_error(error),
                None => break,
            }
        }
        Ok(Reply::Rows { affected, row: first_row.map(|row| row_values(&row)).unwrap_or_default() })
    }

    async fn closed(&self, conn: &mut Conn) -> String {
        match conn.socket {
            Some(socket) => socket.closed().await,
            None => std::future::pending().await,
        }
    }
}

fn refused(code: &str, message: &str) -> Reply {
    Reply::Refused { code: code.to_owned(), message: message.to_owned() }
}

/// Converts a database error into a `Reply`. Returns `Err` if the connection is lost.
fn reply_from_error(error: sqlx::Error) -> Result<Reply, ConnectionError> {
    let sqlx::Error::Database(refusal) = error else { return Err(error.into()) };
    let code = refusal.code().unwrap_or_default().into_owned();
    match &*code {
        "40001" | "40P01" | "55P03" => Ok(Reply::Busy),
        // Treat these errors as a lost connection: the Postgres backend is terminating, or it did not receive the whole
        // message.
        gone if gone.starts_with("08") || gone.starts_with("57P") || gone == "25P03" => {
            Err(ConnectionError::Terminated(refusal))
        }
        _ => Ok(refused(&code, refusal.message())),
    }
}

#[derive(Debug, thiserror::Error)]
enum ParameterError {
    #[error("Postgres did not report the parameter types of the prepared statement")]
    NoTypes,
    #[error("got {params} parameters for {placeholders} placeholders")]
    Count { params: usize, placeholders: usize },
    #[error("{param:?} is not {wanted}")]
    Type { param: Param, wanted: String },
    #[error(transparent)]
    Encoding(sqlx::error::BoxDynError),
}

/// Encodes the parameters with the types of the prepared statement.
fn encode(statement: &PgStatement, params: &[Param]) -> Result<PgArguments, ParameterError> {
    let Some(Either::Left(types)) = statement.parameters() else {
        return Err(ParameterError::NoTypes);
    };
    if types.len() != params.len() {
        return Err(ParameterError::Count { params: params.len(), placeholders: types.len() });
    }
    let mut arguments = PgArguments::default();
    for (param, wanted) in params.iter().zip(types) {
        let type_error = || ParameterError::Type { param: param.clone(), wanted: wanted.name().to_owned() };
        let added = match (param, wanted.name()) {
            (Param::Null, _) => arguments.add(None::<i64>),
            (Param::Int(int), "INT8") => arguments.add(*int),
            (Param::Int(int), "INT4") => arguments.add(i32::try_from(*int).map_err(|_| type_error())?),
            (Param::Int(int), "INT2") => arguments.add(i16::try_from(*int).map_err(|_| type_error())?),
            (Param::Text(text), "TEXT" | "VARCHAR" | "NAME") => arguments.add(text.as_str()),
            (Param::Bool(flag), "BOOL") => arguments.add(*flag),
            (Param::Time(us), "TIMESTAMPTZ") => {
                arguments.add(DateTime::<Utc>::from_timestamp_micros(*us).ok_or_else(type_error)?)
            }
            _ => return Err(type_error()),
        };
        added.map_err(ParameterError::Encoding)?;
    }
    Ok(arguments)
}

fn row_values(row: &PgRow) -> Vec<Param> {
    (0..row.columns().len()).map(|index| column_value(row, index)).collect()
}

/// Converts a column value into a `Param`. Unsupported types are decoded as text if possible, and otherwise shown as
/// their type name.
fn column_value(row: &PgRow, index: usize) -> Param {
    let is_null = row.try_get_raw(index).map_or(true, |raw: PgValueRef<'_>| raw.is_null());
    if is_null {
        return Param::Null;
    }
    let kind = row.column(index).type_info().name();
    let decoded = match kind {
        "INT8" => row.try_get(index).map(Param::Int),
        "INT4" => row.try_get::<i32, _>(index).map(|int| Param::Int(int.into())),
        "INT2" => row.try_get::<i16, _>(index).map(|int| Param::Int(int.into())),
        "BOOL" => row.try_get(index).map(Param::Bool),
        "TIMESTAMPTZ" => row.try_get::<DateTime<Utc>, _>(index).map(|time| Param::Time(time.timestamp_micros())),
        _ => row.try_get(index).map(Param::Text),
    };
    decoded.unwrap_or_else(|_| Param::Text(format!("({kind})")))
}
