//! Checks an adapter that says `"several_locks":true`: one process must keep two locks apart.

use super::client::Client;
use super::mistake::Mistake;
use super::{GRANTED, LONG_MS, REFUSED};

/// No other part of the check uses these names, so it cannot have left them held.
const FIRST: &str = "send-reminders";
const SECOND: &str = "export-orders";
const REMEDY: &str =
    "Keep one token or lock object for each name, or remove \"several_locks\" from the answer to hello.";

/// Returns the first wrong answer. Fails if an adapter breaks the protocol itself.
pub(super) async fn check(a: &mut Client, b: &mut Client) -> Result<Option<Mistake>, Mistake> {
    let wrong = |client: &Client, text: &str, expected| Some(client.mistake(&format!("{text} {REMEDY}"), expected));
    for lock in [FIRST, SECOND] {
        if a.on(lock).acquire(LONG_MS, 0).await?.success != Some(true) {
            return Ok(wrong(a, "Client A did not get two free locks with different names.", GRANTED));
        }
    }
    // The older lock comes first, because the second acquire may have overwritten its token.
    for lock in [FIRST, SECOND] {
        if b.on(lock).acquire(LONG_MS, 0).await?.success == Some(true) {
            return Ok(wrong(b, "Client B got one of A's two locks, although A had not released that one.", REFUSED));
        }
        let renewed = a.on(lock).renew(LONG_MS).await?;
        if renewed.success != Some(true) && !renewed.is_unsupported {
            return Ok(wrong(a, "Client A could not renew one of its two locks.", r#"{"held":true}"#));
        }
        let released = a.release().await?;
        if released.success == Some(false) || released.is_error {
            return Ok(wrong(a, "Client A could not release one of its two locks.", r#"{"released":true}"#));
        }
        if b.acquire(LONG_MS, 0).await?.success != Some(true) {
            return Ok(wrong(b, "Client A released one of its two locks, but B did not get it.", GRANTED));
        }
        b.release().await?;
    }
    Ok(None)
}
