//! Measures the latency that the lab's link adds, for `scripts/bench`. The same statement is sent alternately over
//! a direct connection and through the link, so that other load on the machine affects both.

use std::io;
use std::time::{Duration, Instant};

use domain::ids::Endpoint;
use engine::link::{Links, Upstream};
use engine::protocol::control::PostgresLogin;
use sqlx::postgres::{PgConnectOptions, PgSslMode};
use sqlx::{ConnectOptions, PgConnection};
use tokio::sync::mpsc;

use crate::Failure;

/// Median round-trip times.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct RoundTripTimes {
    /// The round-trip time of a direct connection to the store's socket.
    pub bare: Duration,
    pub linked: Duration,
}

impl RoundTripTimes {
    pub fn added(&self) -> Duration {
        self.linked.saturating_sub(self.bare)
    }
}

/// Times the prepared statement `select 1` over a direct connection and through a link, `rounds` times each.
pub async fn measure(postgres: Upstream, login: &PostgresLogin, rounds: usize) -> Result<RoundTripTimes, Failure> {
    let (sender, forwarded_messages) = mpsc::unbounded_channel();
    // Every endpoint needs an address, but only the Postgres link is used. So point them all at Postgres.
    let links = Links::start(|_| postgres.clone(), sender)?;
    let port = links.add("bench")?[&Endpoint::Postgres];
    let options = PgConnectOptions::new_without_pgpass()
        .username(&login.user)
        .database(&login.database)
        .password(login.password.as_deref().unwrap_or_default())
        .ssl_mode(PgSslMode::Disable);
    let failed = |error: sqlx::Error| format!("Postgres: {error}");
    let mut bare = with_direct_address(options.clone(), &postgres).map_err(failed)?.connect().await.map_err(failed)?;
    let mut linked = options.host("127.0.0.1").port(port).connect().await.map_err(failed)?;
    let (mut direct_times, mut linked_times) = (Vec::with_capacity(rounds), Vec::with_capacity(rounds));
    for _ in 0..rounds {
        direct_times.push(round_trip(&mut bare).await.map_err(failed)?);
        linked_times.push(round_trip(&mut linked).await.map_err(failed)?);
    }
    drop(forwarded_messages);
    Ok(RoundTripTimes { bare: median(direct_times), linked: median(linked_times) })
}

/// Points `options` directly at Postgres, bypassing the link.
fn with_direct_address(options: PgConnectOptions, postgres: &Upstream) -> sqlx::Result<PgConnectOptions> {
    match postgres {
        Upstream::Tcp { host, port } => Ok(options.host(host).port(*port)),
        Upstream::Unix(socket) => {
            // Postgres names its socket `.s.PGSQL.<port>`.
            let port = socket.extension().and_then(|port| port.to_str()?.parse().ok());
            let (Some(folder), Some(port)) = (socket.parent(), port) else {
                return Err(
                    io::Error::new(io::ErrorKind::InvalidInput, "the socket's name must be .s.PGSQL.<port>").into()
                );
            };
            Ok(options.socket(folder).port(port))
        }
    }
}

async fn round_trip(connection: &mut PgConnection) -> sqlx::Result<Duration> {
    let started = Instant::now();
    sqlx::query("select 1").execute(connection).await?;
    Ok(started.elapsed())
}

fn median(mut durations: Vec<Duration>) -> Duration {
    durations.sort();
    durations.get(durations.len() / 2).copied().unwrap_or_default()
}
