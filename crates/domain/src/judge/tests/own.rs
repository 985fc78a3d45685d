//! Tests whether a release is attributed to the right lock owner after an `acquire` reply or a Redis key was lost.

use super::*;

const NODE: Endpoint = Endpoint::Redis(1);
const TOKEN: &str = "5ca1ab1e5ca1ab1e5ca1ab1e5ca1ab1e5ca1ab1e";

impl TestLog {
    /// Make the latest command send a token.
    fn with_token(&mut self, token: &str) -> &mut Self {
        let sent = self.events.iter_mut().rev().find_map(|event| match &mut event.kind {
            Kind::Sent { command, .. } => Some(command),
            _ => None,
        });
        sent.unwrap().params = vec![Param::Text(token.to_owned())];
        self
    }

    /// Replace the latest reply by a timeout.
    fn unanswered(&mut self) -> &mut Self {
        let Kind::Answered { reply, .. } = &mut self.events.last_mut().unwrap().kind else { unreachable!() };
        *reply = Reply::Unknown;
        self
    }
}

/// The Redis node loses A's key. B sets the key, times out waiting for the reply, and releases the key.
fn release_after_lost_reply() -> TestLog {
    let mut log = TestLog::default();
    log.due(1, "A.1.1", 1).due(1, "B.1.1", 1);
    log.command_to(NODE, "acquire", "A.1.1", [10, 12], Some(11), 1).acquired(12, "A.1.1", None, Some(900)).at(NODE);
    log.command_to(NODE, "acquire", "B.1.1", [20, 40], Some(21), 1).unanswered();
    log.command_to(NODE, "release", "B.1.1", [41, 43], Some(42), 1);
    log
}

#[test]
fn command_with_its_own_token_is_never_foreign() {
    assert_eq!(release_after_lost_reply().with_token(TOKEN).verdict().foreign_releases, []);
}

#[test]
fn release_without_a_token_after_a_lost_reply_is_uncertain() {
    assert_eq!(
        texts(&release_after_lost_reply().verdict().foreign_releases),
        ["? B's release took effect on A's grant of s"]
    );
    assert_eq!(
        texts(&release_after_lost_reply().with_token("host-a").verdict().foreign_releases),
        ["? B's release took effect on A's grant of s"],
        "a host name proves nothing, because others send it, too"
    );
}

#[test]
fn release_of_a_failed_try_is_not_foreign() {
    // A's key is lost while A holds the lock. B sets the key, abandons the acquisition, and releases the key.
    let mut log = TestLog::default();
    log.due(1, "A.1.1", 1).due(1, "B.1.1", 1);
    log.command_to(NODE, "acquire", "A.1.1", [10, 12], Some(11), 1).acquired(12, "A.1.1", Some(1), Some(900)).at(NODE);
    log.command_to(NODE, "acquire", "B.1.1", [20, 22], Some(21), 1);
    log.command_to(NODE, "release", "B.1.1", [30, 32], Some(31), 1);
    assert_eq!(log.verdict().foreign_releases, []);
}

#[test]
fn expiry_set_on_another_attempts_key_is_foreign() {
    let mut log = TestLog::default();
    log.due(1, "A.1.1", 1).due(1, "B.1.1", 1);
    log.command_to(NODE, "acquire", "A.1.1", [10, 12], Some(11), 1);
    log.command_to(NODE, "acquire", "B.1.1", [20, 22], Some(21), 1).acquired(22, "B.1.1", None, Some(900)).at(NODE);
    log.command_to(NODE, "expire", "A.1.1", [30, 32], Some(31), 1);
    assert_eq!(texts(&log.verdict().foreign_releases), ["A's expire took effect on B's grant of s"]);
}
