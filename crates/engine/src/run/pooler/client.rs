//! Serves one connection to the pooler. Each client logs in to Postgres itself, on a connection of its own, so the
//! pooler needs no password and lets nobody in whom Postgres would refuse.

use std::collections::BTreeMap;
use std::io;

use tokio::net::TcpStream;

use super::session::{Pool, PoolKey};
use super::statements;
use super::stream::{PostgresMessage, PostgresStream, READY, TERMINATE};
use crate::link::Upstream;
use crate::protocol::session::{POOLER_SETTING, SessionName};
use crate::wire::{Cursor, postgres};

/// The tags of `Sync` and `Query`. Postgres answers each with `ReadyForQuery`.
const REQUEST_END_TAGS: [u8; 2] = *b"SQ";

/// Logs the client in, and runs its requests in a shared session. `client_id` is unique within this pooler.
pub(super) async fn serve(socket: TcpStream, client_id: u64, postgres: &Upstream, pool: &Pool) -> io::Result<()> {
    let mut client = PostgresStream::tcp(socket)?;
    let startup = client.first_packet().await?;
    let mut server = PostgresStream::connect(postgres).await?;
    server.write(&startup).await?;
    let Some((name, key)) = parse_pool_request(&startup) else { return client.pass_through(server).await };
    let ready = log_in(&mut client, &mut server).await?;
    let session = pool.join(key, server).await;
    client.write(&ready.bytes()).await?;
    let mut request = Vec::new();
    loop {
        let mut message = tokio::select! {
            message = client.message() => message?,
            // The client's prepared statements have gone with the session, so it must connect again.
            () = session.ended() => return Ok(()),
        };
        if message.tag == TERMINATE {
            return Ok(());
        }
        statements::rename(&mut message, client_id);
        request.extend(message.bytes());
        if REQUEST_END_TAGS.contains(&message.tag) {
            let reply = session.run(&name, std::mem::take(&mut request)).await?;
            client.write(&reply).await?;
        }
    }
}

/// Returns the client's name and its session in the pool. `None` if the client does not ask for the pooler.
fn parse_pool_request(startup: &[u8]) -> Option<(String, PoolKey)> {
    let mut pairs = postgres::startup(&mut Cursor(startup)).ok()??;
    let mut settings = BTreeMap::new();
    while let (Ok(key), Ok(value)) = (pairs.string(), pairs.string()) {
        settings.insert(key, value);
    }
    settings.get("options").filter(|options| options.contains(POOLER_SETTING))?;
    let name = settings.remove("application_name")?;
    let session = name.parse::<SessionName>().ok()?.session;
    Some((name, PoolKey { user: settings.remove("user")?, database: settings.remove("database")?, session }))
}

/// Forwards the login in both directions. Returns Postgres' last message, which the client has not got yet.
async fn log_in(client: &mut PostgresStream, server: &mut PostgresStream) -> io::Result<PostgresMessage> {
    loop {
        tokio::select! {
            message = client.message() => server.write(&message?.bytes()).await?,
            message = server.message() => match message? {
                ready @ PostgresMessage { tag: READY, .. } => return Ok(ready),
                message => client.write(&message.bytes()).await?,
            },
        }
    }
}
