//! A minimal Postgres connection pool. A connection is returned to the pool only after success. After an error or a
//! timeout it is closed, which also aborts its transaction. An ordinary pool would try to reuse such a connection, and
//! might block on it.

use std::ops::{Deref, DerefMut};

use parking_lot::Mutex;
use sqlx::postgres::PgConnectOptions;
use sqlx::{ConnectOptions, Connection, PgConnection};

#[derive(Debug)]
pub(super) struct Connections {
    options: Mutex<PgConnectOptions>,
    idle: Mutex<Vec<PgConnection>>,
}

/// A connection borrowed from the pool. Dropping it closes the connection. Call `return_to_pool` to allow reuse.
#[derive(Debug)]
pub(super) struct BorrowedConnection<'a> {
    pool: &'a Connections,
    connection: PgConnection,
}

impl Connections {
    pub(super) fn new(options: PgConnectOptions) -> Connections {
        Connections { options: Mutex::new(options), idle: Mutex::default() }
    }

    /// Makes all new database connections use `options`.
    pub(super) fn move_to(&self, options: PgConnectOptions) {
        *self.options.lock() = options;
    }

    /// Returns an idle connection that still works, or a new one.
    pub(super) async fn get(&self) -> sqlx::Result<BorrowedConnection<'_>> {
        loop {
            let idle = self.idle.lock().pop();
            let Some(mut connection) = idle else {
                let options = self.options.lock().clone();
                return Ok(BorrowedConnection { pool: self, connection: options.connect().await? });
            };
            // Postgres may have been restarted since the connection was last used.
            if connection.ping().await.is_ok() {
                return Ok(BorrowedConnection { pool: self, connection });
            }
        }
    }
}

impl BorrowedConnection<'_> {
    pub(super) fn return_to_pool(self) {
        self.pool.idle.lock().push(self.connection);
    }
}

impl Deref for BorrowedConnection<'_> {
    type Target = PgConnection;
    fn deref(&self) -> &PgConnection {
        &self.connection
    }
}

impl DerefMut for BorrowedConnection<'_> {
    fn deref_mut(&mut self) -> &mut PgConnection {
        &mut self.connection
    }
}
