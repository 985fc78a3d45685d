//! Judges submissions to exercise `release`. The model knows all keys with their tokens and expiries. A release
//! must delete its own key and change nothing else.

use super::reasons::Rule;
use crate::homework::lua::{Keys, LuaJudge, Observation, RedisResponse, reply_in_words};
use crate::homework::reason::Violation;
use crate::homework::test_case::{Arg, CaseStep, escape};

#[derive(Default)]
pub struct Model {
    keys: Keys,
    pending_release: Option<PendingRelease>,
}

/// The latest call of the learner's release, which may be paused between two of its scripts.
struct PendingRelease {
    key: Vec<u8>,
    token: Vec<u8>,
    /// Whether the call has already deleted the key that held its token.
    has_freed_lock: bool,
}

impl LuaJudge for Model {
    fn check(&mut self, step: &CaseStep, seen: &Observation) -> Result<(), Violation> {
        // `Send` may pause between two scripts. The other two steps run the release to its end.
        let is_finished = !matches!(step, CaseStep::Send(..));
        match step {
            CaseStep::Submit(_, args) | CaseStep::Send(_, args, _) => {
                self.begin_release(args);
                self.check_release(seen, is_finished)
            }
            CaseStep::ReadReply(_) => self.check_release(seen, is_finished),
            _ => {
                // The grader made this change itself, so accept it without checking.
                self.keys.clone_from(&seen.keys);
                Ok(())
            }
        }
    }
}

impl Model {
    fn begin_release(&mut self, args: &[Arg]) {
        let mut args = args.iter().map(Arg::bytes);
        let key = args.next().unwrap_or_default();
        let token = args.next().unwrap_or_default();
        self.pending_release = Some(PendingRelease { key, token, has_freed_lock: false });
    }

    /// Checks the keys after the learner's release code has finished or paused between two scripts.
    fn check_release(&mut self, seen: &Observation, is_finished: bool) -> Result<(), Violation> {
        let Some(PendingRelease { key, token, has_freed_lock }) = &mut self.pending_release else { return Ok(()) };
        let is_own = self.keys.get(key).is_some_and(|(value, _)| value == token);
        if is_own && !seen.keys.contains_key(key) {
            if seen.has_expired {
                let observed = "the script set a short expiry on the key instead of deleting it";
                return Err(not_freed(observed));
            }
            self.keys.remove(key);
            *has_freed_lock = true;
        }
        let has_freed_lock = *has_freed_lock;
        let (key, token) = (key.clone(), token.clone());
        self.check_other_changes(seen, &key, &token)?;
        if !is_finished {
            return Ok(());
        }
        if self.keys.get(&key).is_some_and(|(value, _)| *value == token) {
            return Err(not_freed(self.describe(seen, &key)));
        }
        let expected = i64::from(has_freed_lock);
        match &seen.reply {
            Some(RedisResponse::Int(reply)) if *reply == expected => Ok(()),
            Some(RedisResponse::Int(1)) => Err(Violation::new(Rule::FalseSuccess, "the integer 0", "the integer 1")),
            reply => {
                Err(Violation::new(Rule::WrongReply, format!("the integer {expected}"), reply_in_words(reply.as_ref())))
            }
        }
    }

    /// Checks that the script changed no other lock, and did not overwrite or extend its own.
    fn check_other_changes(&mut self, seen: &Observation, key: &[u8], token: &[u8]) -> Result<(), Violation> {
        for (name, (value, expires)) in &self.keys {
            let is_own = name == key && value == token;
            let observed = || self.describe(seen, name);
            let unchanged = format!("{} still holds {}", escape(name), escape(value));
            match seen.keys.get(name) {
                // The key has expired, so the script must have shortened its lease. Reading the key before it expired
                // would have reported a `lease` violation. Report the same one here, so that the result does not depend
                // on timing.
                None if seen.has_expired => {
                    return Err(Violation::new(Rule::ChangedOtherLease, unchanged, "the key expired"));
                }
                None => return Err(Violation::new(Rule::FreedOther, unchanged, observed())),
                Some((new_value, _)) if new_value != value && is_own => {
                    return Err(not_freed(observed()));
                }
                Some((new_value, _)) if new_value != value => {
                    return Err(Violation::new(Rule::FreedOther, unchanged, observed()));
                }
                // A release may shorten its own lease, but not extend it. If the replica crashed after extending the
                // lease, the other replicas would wait longer for the lock.
                Some((_, new_expiry)) if is_own && lasts_longer(*new_expiry, *expires) => {
                    let observed =
                        new_expiry.map_or("the key never expires".to_owned(), |_| "the key expires later".to_owned());
                    return Err(Violation::new(Rule::Extended, "A's lease does not become longer", observed));
                }
                Some((_, new_expiry)) if new_expiry != expires && !is_own => {
                    let expiry = |at: &Option<i64>| match at {
                        Some(at) => format!("expires in {} ms", at - seen.ended_ms),
                        None => "has no expiry".to_owned(),
                    };
                    let expected = format!("{} still {}", escape(name), expiry(expires));
                    return Err(Violation::new(
                        Rule::ChangedOtherLease,
                        expected,
                        format!("it {}", expiry(new_expiry)),
                    ));
                }
                Some(_) => {}
            }
        }
        match seen.keys.keys().find(|name| !self.keys.contains_key(*name)) {
            Some(name) => {
                let expected = format!("no key {}", escape(name));
                Err(Violation::new(Rule::CreatedKey, expected, self.describe(seen, name)))
            }
            None => Ok(()),
        }
    }

    fn describe(&self, seen: &Observation, key: &[u8]) -> String {
        let key_state = match seen.keys.get(key) {
            Some((value, _)) => format!("{} holds {}", escape(key), escape(value)),
            None => format!("{} is gone", escape(key)),
        };
        format!("{key_state}; the answer was {}", reply_in_words(seen.reply.as_ref()))
    }
}

/// Whether `new_expiry` is later than `old_expiry`. `None` means that the key never expires.
fn lasts_longer(new_expiry: Option<i64>, old_expiry: Option<i64>) -> bool {
    old_expiry.is_some_and(|old_expiry| new_expiry.is_none_or(|new_expiry| new_expiry > old_expiry))
}

fn not_freed(observed: impl Into<String>) -> Violation {
    Violation::new(Rule::NotFreed, "the script deletes the lock's key and returns 1", observed)
}
