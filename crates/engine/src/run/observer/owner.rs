//! Finds the attempt that owns a lock when the store keeps only a token, as Redis does.

use std::time::Duration;

use domain::ids::Token;

use super::locks_read::Reading;
use crate::run::state_watch::StateWatch;

/// How long to wait for a replica to report a new token. No report comes if the token was written by a scenario step.
pub(super) const TOKEN_REPORT_TIMEOUT: Duration = Duration::from_millis(250);

/// Returns the owner of a lock that an adapter took. `previous` is the last reading of the same lock.
pub(super) fn owner_of_own_lock(
    reading: &Reading,
    previous: Option<&Reading>,
    state_watch: &StateWatch,
) -> Option<String> {
    let known_owner =
        previous.filter(|previous| previous.token == reading.token).and_then(|previous| previous.owner.clone());
    known_owner.or_else(|| {
        state_watch.read(|run| Some(run.adapters.owner(&reading.lock, reading.token.as_ref()?)?.to_string()))
    })
}

/// Returns the owner of a built-in strategy's Redis key. `previous` is the last reading of the same lock. If the key
/// holds a new token, waits up to [`TOKEN_REPORT_TIMEOUT`] for the event that shows which attempt sent that token.
pub(super) async fn owner_of_key(
    reading: &Reading,
    previous: Option<&Reading>,
    state_watch: &StateWatch,
) -> Option<String> {
    let token = reading.token.as_ref()?;
    match previous.filter(|previous| previous.token == reading.token) {
        Some(Reading { owner: Some(known_owner), .. }) => Some(known_owner.clone()),
        Some(_) => wait_for_token_sender(token, Duration::ZERO, state_watch).await,
        None => wait_for_token_sender(token, TOKEN_REPORT_TIMEOUT, state_watch).await,
    }
}

/// Waits until the log names the attempt that sent `token`. Redis can report a new key before the replica's event about
/// its command has reached the log.
async fn wait_for_token_sender(token: &str, limit: Duration, state_watch: &StateWatch) -> Option<String> {
    let token = Token(token.to_owned());
    state_watch.until(limit, |run| Some(run.owners.get(&token)?.to_string())).await
}

#[cfg(test)]
mod tests {
    use std::pin::pin;
    use std::task::{Context, Poll, Waker};

    use domain::event::{Kind, Source};

    use super::*;
    use crate::run::log::Recorder;

    #[tokio::test]
    async fn key_that_is_read_early_waits_for_the_replicas_event() {
        let recorder = Recorder::default();
        let state_watch = StateWatch::new(recorder.clone());
        let mut context = Context::from_waker(Waker::noop());
        let mut waiting = pin!(wait_for_token_sender("t", Duration::from_secs(60), &state_watch));
        assert!(waiting.as_mut().poll(&mut context).is_pending());

        let granted = Kind::Granted {
            attempt: "A.1.1".parse().unwrap(),
            lock: "job".to_owned(),
            token: Token("t".to_owned()),
            epoch: None,
            trusted_until_us: None,
            nodes: Vec::new(),
        };
        recorder.record(1, None, Source::Replica { name: "A".to_owned(), incarnation: 1 }, granted);
        assert_eq!(waiting.poll(&mut context), Poll::Ready(Some("A.1.1".to_owned())));
    }
}
