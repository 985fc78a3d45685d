//! Finds the attempt that owns a lock when the store keeps only a token, as Redis does.

use std::time::Duration;

use locks::ids::Token;

use super::locks_read::Reading;
use crate::run::state_watch::StateWatch;

/// How long to wait for a replica's event that names a new token. A token that a scenario wrote never gets one.
const EVENT_LIMIT: Duration = Duration::from_millis(250);

/// Returns the owner of a lock that an adapter took. `before` is the previous reading of the same lock.
pub(super) fn of_own_lock(reading: &Reading, before: Option<&Reading>, state_watch: &StateWatch) -> Option<String> {
    let known = before.filter(|before| before.token == reading.token).and_then(|before| before.owner.clone());
    known.or_else(|| {
        state_watch.look(|run| Some(run.adapters.owner(&reading.lock, reading.token.as_ref()?)?.to_string()))
    })
}

/// Waits until the log names the attempt that sent `token`. Redis can report a new key before the replica's event about
/// its command has reached the log, and the lock would then be logged without an owner.
pub(super) async fn wait_for_sender(token: &str, state_watch: &StateWatch) {
    let token = Token(token.to_owned());
    state_watch.until(EVENT_LIMIT, |run| run.owners.contains_key(&token).then_some(())).await;
}

#[cfg(test)]
mod tests {
    use std::pin::pin;
    use std::task::{Context, Waker};

    use locks::event::{Kind, Source};

    use super::*;
    use crate::run::log::Recorder;

    #[tokio::test]
    async fn key_that_is_read_early_waits_for_the_replicas_event() {
        let recorder = Recorder::default();
        let state_watch = StateWatch::new(recorder.clone());
        let mut context = Context::from_waker(Waker::noop());
        let mut waiting = pin!(wait_for_sender("t", &state_watch));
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
        assert!(waiting.poll(&mut context).is_ready());
    }
}
