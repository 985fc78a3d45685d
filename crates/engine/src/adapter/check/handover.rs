//! Finds out why B did not get a lock that A had released. A setting that keeps the lock does so every time, and for
//! more than a moment. A race in the library does not.

use domain::strategy::own::protocol::AdapterReply;

use super::client::Client;
use super::mistake::Mistake;
use super::{GRANTED, LONG_MS, SHORT_MS};
use crate::protocol::adapter::{Addresses, Program};

pub(super) const LATE: &str =
    "Replica B did not get the lock right after replica A's release had returned, but only at a later try.";
const KEPT: &str = "Replica B did not get the lock after replica A had released it.";
const MINIMUM: &str = "The same happened with new processes and another name. If the library keeps a lock for a \
    minimum time, as ShedLock's lockAtLeastFor does, set that time to 0 in the adapter.";
const UNUSED_NAME: &str = "close-accounts";

/// Returns B's grant, if a short wait brings one. Otherwise the check cannot go on.
pub(super) async fn try_again(
    b: &mut Client,
    program: &Program,
    addresses: &Addresses,
) -> Result<AdapterReply, Mistake> {
    let answer = b.acquire(LONG_MS, SHORT_MS).await?;
    if answer.success == Some(true) {
        return Ok(answer);
    }
    match is_kept_again(program, addresses).await {
        Ok(true) => Err(b.mistake(&format!("{KEPT} {MINIMUM}"), GRANTED)),
        Ok(false) | Err(_) => Err(b.mistake(KEPT, GRANTED)),
    }
}

async fn is_kept_again(program: &Program, addresses: &Addresses) -> Result<bool, Mistake> {
    let mut a = Client::start('A', program, addresses).await?;
    let mut b = Client::start('B', program, addresses).await?;
    if a.on(UNUSED_NAME).acquire(LONG_MS, 0).await?.success != Some(true) {
        return Ok(false);
    }
    let released = a.release().await?;
    if released.is_error || released.success == Some(false) {
        return Ok(false);
    }
    Ok(b.on(UNUSED_NAME).acquire(LONG_MS, SHORT_MS).await?.success == Some(false))
}
