//! Checks an adapter that says `"several_locks":true`: one process must keep two locks apart.
//!
//! A race in the library can spoil any of these calls. So the second lock is blamed only if the calls work with one
//! name, and fail with two names every time.

use super::client::CheckClient;
use super::mistake::CheckFailure;
use super::{GRANTED_JSON, LONG_LEASE_MS, REFUSED_JSON};

/// No other part of the check uses these names, so it cannot have left them held.
const SINGLE_LOCK: &str = "rotate-keys";
const LOCK_PAIRS: [[&str; 2]; 3] =
    [["send-reminders", "export-orders"], ["count-stock", "print-labels"], ["purge-carts", "rank-offers"]];
const REMEDY: &str =
    "Keep one token or lock object for each name, or remove \"several_locks\" from the answer to hello.";

/// Returns the first wrong answer. Fails if an adapter breaks the protocol itself.
pub(super) async fn check(a: &mut CheckClient, b: &mut CheckClient) -> Result<Option<CheckFailure>, CheckFailure> {
    for _ in LOCK_PAIRS {
        if let Some(mistake) = hand_over(a, b, &[SINGLE_LOCK]).await? {
            return Ok(Some(mistake));
        }
    }
    let Some(mistake) = hand_over(a, b, &LOCK_PAIRS[0]).await? else { return Ok(None) };
    for pair in &LOCK_PAIRS[1..] {
        if hand_over(a, b, pair).await?.is_none() {
            return Ok(Some(mistake.with_sentence("The same calls worked in another try.")));
        }
    }
    Ok(Some(mistake.with_sentence(&format!("These calls work with one lock, and never with two at once. {REMEDY}"))))
}

/// A takes all the locks, and passes them on to B one by one.
async fn hand_over(
    a: &mut CheckClient,
    b: &mut CheckClient,
    locks: &[&'static str],
) -> Result<Option<CheckFailure>, CheckFailure> {
    for lock in locks {
        if a.select_lock(lock).acquire(LONG_LEASE_MS, 0).await?.success != Some(true) {
            return Ok(Some(a.wrong_answer("Replica A did not get a free lock.", GRANTED_JSON)));
        }
    }
    // The older lock comes first, because the second acquire may have overwritten its token.
    for lock in locks {
        if b.select_lock(lock).acquire(LONG_LEASE_MS, 0).await?.success == Some(true) {
            return Ok(Some(b.wrong_answer("Replica B got a lock that A had not released.", REFUSED_JSON)));
        }
        let renewed = a.select_lock(lock).renew(LONG_LEASE_MS).await?;
        if renewed.success != Some(true) && !renewed.is_unsupported {
            return Ok(Some(a.wrong_answer("Replica A could not renew a lock that it held.", r#"{"held":true}"#)));
        }
        let released = a.release().await?;
        if released.success == Some(false) || released.is_error {
            return Ok(Some(
                a.wrong_answer("Replica A could not release a lock that it held.", r#"{"released":true}"#),
            ));
        }
        if b.acquire(LONG_LEASE_MS, 0).await?.success != Some(true) {
            return Ok(Some(b.wrong_answer("Replica A released a lock, but B did not get it.", GRANTED_JSON)));
        }
        b.release().await?;
    }
    Ok(None)
}
