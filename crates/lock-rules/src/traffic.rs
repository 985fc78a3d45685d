//! What the text of store requests reveals about a lock, whichever library sent them.

use std::collections::BTreeMap;

use domain::ids::Endpoint;
use domain::lock_request::{LockReader, LockRequest};

use crate::transcript::{LockCall, StoreMessage, Transcript};

/// The commands and options with which Redis ends a key by itself.
const EXPIRY_WORDS: &[&str] = &[
    "PX",
    "EX",
    "PXAT",
    "EXAT",
    "PEXPIRE",
    "EXPIRE",
    "PEXPIREAT",
    "EXPIREAT",
    "HPEXPIRE",
    "HEXPIRE",
    "HPEXPIREAT",
    "HEXPIREAT",
    "SETEX",
    "PSETEX",
];
/// The commands with which Redis deletes a key.
pub(crate) const DELETE_COMMANDS: &[&str] = &["DEL", "UNLINK", "GETDEL", "DELEX", "DELIFEQ"];
/// The commands and options with which Redis changes a key only if it has a given value.
pub(crate) const COMPARE_WORDS: &[&str] = &["IFEQ", "IFDEQ", "DELIFEQ"];
/// The commands and options with which Redis writes a key or a field only if it is missing.
pub(crate) const IF_MISSING_WORDS: &[&str] = &["NX", "FNX", "SETNX", "MSETNX", "HSETNX"];
/// Commands that neither read nor change a lock.
const HOUSEKEEPING_COMMANDS: &[&str] = &[
    "AUTH",
    "CLIENT",
    "HELLO",
    "INFO",
    "PING",
    "SCRIPT",
    "SUBSCRIBE",
    "UNSUBSCRIBE",
    "PSUBSCRIBE",
    "PUNSUBSCRIBE",
    "SSUBSCRIBE",
    "SUNSUBSCRIBE",
    "BEGIN",
    "COMMIT",
    "ROLLBACK",
    "SHOW",
    "(connect)",
    "(ping)",
    "(prepare)",
];

/// Requests to Redis and etcd that can wait for another client.
const BLOCKING_COMMANDS: &[&str] =
    &["BLPOP", "BRPOP", "BRPOPLPUSH", "BLMOVE", "BLMPOP", "BZPOPMIN", "BZPOPMAX", "XREAD", "Watch", "Lock"];

/// The replies with which a store says that it has made a change, and that it has not.
const SUCCESS_REPLIES: &[&str] = &["OK", "1", "UPDATE 1", "DELETE 1", "INSERT 0 1", "succeeded", "deleted 1"];
const REJECTION_REPLIES: &[&str] =
    &["(nil)", "0", "UPDATE 0", "DELETE 0", "INSERT 0 0", "failed", "deleted 0", "TTL 0", "no node", "session expired"];
/// Commands that replace the value of a key.
const OVERWRITE_COMMANDS: &[&str] = &["SET", "SETEX", "PSETEX", "GETSET", "MSET", "MSETEX", "Put"];

fn is_one_of(word: &str, words: &[&str]) -> bool {
    words.iter().any(|other| other.eq_ignore_ascii_case(word))
}

impl StoreMessage {
    pub fn is_command(&self, commands: &[&str]) -> bool {
        is_one_of(self.command(), commands)
    }

    /// Also looks into scripts and statements.
    pub fn has_word(&self, words: &[&str]) -> bool {
        self.text.split(|letter: char| !letter.is_alphanumeric()).any(|word| is_one_of(word, words))
    }

    pub fn is_to_redis(&self) -> bool {
        matches!(self.to, Endpoint::Redis(_))
    }

    pub fn sets_expiry(&self) -> bool {
        self.is_to_redis() && self.has_word(EXPIRY_WORDS)
    }

    /// Whether the store may withhold its reply because the lock is taken.
    pub fn may_block(&self) -> bool {
        self.to == Endpoint::Postgres || self.is_command(BLOCKING_COMMANDS)
    }

    pub fn got_noscript_reply(&self) -> bool {
        self.reply.as_ref().is_some_and(|(_, text)| text.starts_with("NOSCRIPT"))
    }

    /// Whether the request can change something, and the store has said yes to it.
    pub fn was_accepted(&self) -> bool {
        let can_write = self.is_blind_write()
            || self.is_command(DELETE_COMMANDS)
            || self.is_command(EXPIRY_WORDS)
            || self.has_word(&[
                "SET", "SETNX", "MSETNX", "HSETNX", "MSETEX", "HSETEX", "EVAL", "EVALSHA", "INSERT", "DELETE", "Txn",
            ]);
        can_write && self.reply.as_ref().is_some_and(|(_, text)| is_one_of(text, SUCCESS_REPLIES))
    }

    /// Whether the store has confirmed a plain deletion. The reply to a script can mean anything.
    pub fn has_deleted(&self) -> bool {
        (self.is_command(DELETE_COMMANDS) || self.is_command(&["DELETE", "DeleteRange"]))
            && self.reply.as_ref().is_some_and(|(_, text)| is_one_of(text, SUCCESS_REPLIES))
    }

    /// What the request does to a key or an advisory lock and whether it has succeeded, if its whole shape is known.
    pub fn outcome(&self) -> Option<(LockRequest, bool)> {
        let lock = LockReader::default().read(self.to, &self.text)?;
        let has_succeeded = lock.has_succeeded(&self.reply.as_ref()?.1)?;
        Some((lock, has_succeeded))
    }

    pub fn was_rejected(&self) -> bool {
        self.reply.as_ref().is_some_and(|(_, text)| is_one_of(text, REJECTION_REPLIES))
    }

    /// Whether the store has turned down this request of a release. A script for several keys may answer anything.
    pub fn is_refused_release(&self) -> bool {
        let has_one_key = self.is_command(&["EVALSHA"]) && self.text.split(' ').nth(2) == Some("1");
        let may_release = self.to == Endpoint::Postgres || has_one_key || self.has_word(DELETE_COMMANDS);
        self.outcome().map_or(may_release && self.was_rejected(), |(_, has_succeeded)| !has_succeeded)
    }

    /// Whether the request changes a lock whoever holds it. A script may compare anything, so it never counts.
    pub fn is_blind_write(&self) -> bool {
        match self.to {
            Endpoint::Postgres => {
                self.has_word(&["UPDATE", "DELETE"]) && !self.has_word(&["AND", "CONFLICT", "token", "owner"])
            }
            _ if self.is_command(DELETE_COMMANDS) => !self.has_word(COMPARE_WORDS),
            _ => self.overwrites() || self.is_command(&["EXPIRE", "PEXPIRE", "EXPIREAT", "PEXPIREAT"]),
        }
    }

    /// Whether the request puts its value into a key, whatever value that has.
    pub fn overwrites(&self) -> bool {
        self.to != Endpoint::Postgres
            && self.is_command(OVERWRITE_COMMANDS)
            && !self.has_word(IF_MISSING_WORDS)
            && !self.has_word(COMPARE_WORDS)
    }

    pub fn is_housekeeping(&self) -> bool {
        (self.is_command(HOUSEKEEPING_COMMANDS) && !self.text.contains("; ")) || self.got_noscript_reply()
    }

    /// The words that stay when the request is repeated with another token or time. The second names a key or a script.
    pub fn request_pattern(&self) -> Vec<&str> {
        let stays = |(index, word): &(usize, &str)| *index < 2 || !word.bytes().any(|byte| byte.is_ascii_digit());
        self.text.split(' ').enumerate().filter(stays).map(|(_, word)| word).collect()
    }
}

impl Transcript {
    /// The last request for the lock that an acquire sent again after it had the reply. So that try had failed.
    pub(crate) fn last_failed_try<'a>(&'a self, call: &'a LockCall) -> Option<&'a StoreMessage> {
        let mut next_sent_us_by_request = BTreeMap::new();
        let mut tries = self
            .messages_of(call)
            .filter(|message| self.mentions_lock(message, &call.lock) && !message.is_housekeeping());
        tries.rfind(|message| {
            let repeated_us = next_sent_us_by_request.insert((message.to, message.request_pattern()), message.at_us);
            repeated_us.is_some_and(|at_us| message.replied_us() <= at_us)
        })
    }

    /// From when a call was at work on its lock. The first call of a process may have to load its library and connect.
    pub(crate) fn began_us(&self, call: &LockCall) -> u64 {
        let is_first = self.process_of(call).calls.first().is_some_and(|index| self.calls[*index].seq == call.seq);
        let request = self.messages_of(call).find(|message| is_first && self.mentions_lock(message, &call.lock));
        request.map_or(call.sent_us, |message| message.at_us)
    }

    /// Whether the request names `lock`, or keeps alive the lease of etcd in which it may live.
    pub(crate) fn concerns_lock(&self, message: &StoreMessage, lock: &str) -> bool {
        self.mentions_lock(message, lock) || message.is_command(&["LeaseKeepAlive"])
    }

    pub(crate) fn has_reached_store(&self, call: &LockCall) -> bool {
        self.messages_of(call).any(|message| message.reply.is_some())
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::tests::log::{LogBuilder, NODE};

    fn answered(request: &str, reply: &str) -> StoreMessage {
        LogBuilder::default().exchange("A", NODE, request, reply).transcript().messages.remove(0)
    }

    #[test]
    fn a_deletion_with_a_condition_counts_if_the_store_confirms_it() {
        for request in ["DELEX job IFEQ 7", "delifeq job 7"] {
            let deleted = answered(request, "1");
            assert!(deleted.has_deleted() && deleted.was_accepted() && !deleted.is_blind_write(), "{request}");
            let refused = answered(request, "0");
            assert!(!refused.has_deleted() && !refused.was_accepted(), "{request}");
        }
    }

    #[test]
    fn an_expiry_may_be_a_point_in_time_or_belong_to_a_field() {
        for request in ["SET job 7 NX PXAT 9", "MSETEX 1 job 7 NX EXAT 9", "HPEXPIRE job 9 FIELDS 1 owner"] {
            let message = answered(request, "1");
            assert!(message.sets_expiry() && message.was_accepted(), "{request}");
        }
    }
}
