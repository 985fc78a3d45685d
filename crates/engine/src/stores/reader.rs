//! Read-only connections for the queries in a scenario's assertions. Such a query cannot change data or read files, and
//! always has a timeout.

use redis::aio::MultiplexedConnection;
use redis::{IntoConnectionInfo, RedisConnectionInfo};
use sqlx::postgres::PgConnectOptions;

use super::StoreStartError;
use super::redis_node::connect;

/// The name of the read-only account in both Postgres and Redis.
pub const READER_ROLE: &str = "aegis_reader";
const STATEMENT_TIMEOUT_MS: &str = "2000";

/// Changes `options` to log in as a read-only role. The caller must roll back its transactions.
pub fn postgres(options: PgConnectOptions, role: &str) -> PgConnectOptions {
    options
        .username(role)
        .options([("default_transaction_read_only", "on"), ("statement_timeout", STATEMENT_TIMEOUT_MS)])
}

/// Connects to a Redis node as a user that can only read keys with `prefix`. The user is created again each time,
/// because a killed node forgets it.
pub async fn redis(
    address: impl IntoConnectionInfo,
    user: &str,
    password: &str,
    prefix: &str,
) -> Result<MultiplexedConnection, StoreStartError> {
    let address = address.into_connection_info()?;
    let mut admin = connect(address.clone()).await?;
    let mut set_user = redis::cmd("ACL");
    set_user.arg("SETUSER").arg(user).arg("reset").arg("on").arg(format!(">{password}")).arg(format!("~{prefix}*"));
    set_user.arg(&["+@read", "-@blocking", "+ping", "+select", "+script|exists"]);
    if !prefix.is_empty() {
        // Deny the commands that would reveal keys outside `prefix`.
        set_user.arg(&["-keys", "-scan", "-randomkey", "-dbsize"]);
    }
    set_user.query_async::<()>(&mut admin).await?;
    let database = address.redis_settings().db();
    let login = RedisConnectionInfo::default().set_username(user).set_password(password).set_db(database);
    connect(address.set_redis_settings(login)).await
}
