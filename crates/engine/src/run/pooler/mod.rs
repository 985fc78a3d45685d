//! A connection pooler for `pg-advisory/shared-session`. It stands between the links and Postgres, and works like
//! PgBouncer with a pool of one: replicas take turns in a real session, one statement at a time. There is one such
//! session for each session name, such as `settle-invoices/lock`. It ends when its last client has left.
//!
//! Only connections that ask for the pooler are pooled. All others pass through unchanged.
//!
//! | file | responsibility |
//! |---|---|
//! | `client` | logs a client in, and forwards its statements |
//! | `session` | the shared sessions |
//! | `statements` | keeps the clients' prepared statements apart |
//! | `stream` | reads whole messages from a socket |

mod client;
mod session;
mod statements;
mod stream;

use std::net::Ipv4Addr;
use std::sync::Arc;
use std::time::Duration;

use domain::ids::Endpoint;
use tokio::net::TcpListener;
use tokio::task::JoinSet;
use tokio::time::sleep;
use tokio_util::task::AbortOnDropHandle;

use super::error::ActionError;
use crate::arena::Arena;
use crate::link::{Links, Upstream};
use session::Pool;

/// The pause after a failed `accept`. Without free file descriptors, the next one would fail at once too.
const ACCEPT_PAUSE: Duration = Duration::from_millis(20);

/// A running pooler. Dropping it closes all its connections.
pub(super) struct Pooler {
    _task: AbortOnDropHandle<()>,
}

impl Pooler {
    /// Starts a pooler, and sends all new connections to Postgres through it.
    pub(super) async fn start(arena: &Arena, links: &Links) -> Result<Pooler, ActionError> {
        let postgres = arena.upstream(Endpoint::Postgres).ok_or_else(|| ActionError::lab("Postgres has no address"))?;
        let listener = TcpListener::bind((Ipv4Addr::LOCALHOST, 0)).await.map_err(ActionError::lab)?;
        links.set_upstream(Endpoint::Postgres, listener.local_addr().map_err(ActionError::lab)?.into());
        Ok(Pooler { _task: AbortOnDropHandle::new(tokio::spawn(accept(listener, postgres))) })
    }
}

async fn accept(listener: TcpListener, postgres: Upstream) {
    let pool = Arc::new(Pool::default());
    let mut clients = JoinSet::new();
    for number in 1_u64.. {
        while clients.try_join_next().is_some() {}
        let socket = match listener.accept().await {
            Ok((socket, _)) => socket,
            Err(error) => {
                tracing::debug!(%error, "the pooler cannot accept a connection");
                sleep(ACCEPT_PAUSE).await;
                continue;
            }
        };
        let pool = pool.clone();
        let postgres = postgres.clone();
        clients.spawn(async move {
            if let Err(error) = client::serve(socket, number, &postgres, &pool).await {
                tracing::debug!(%error, "a connection through the pooler has ended");
            }
        });
    }
}
