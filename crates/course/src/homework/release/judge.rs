//! Judges submissions to exercise `release`. The model knows all keys with their tokens and expiries. A release
//! must delete its own key and change nothing else.

use super::reasons::Rule;
use crate::homework::lua::{Keys, LuaJudge, Observation, RedisResponse, reply_in_words};
use crate::homework::reason::Violation;
use crate::homework::test_case::{Arg, CaseStep, escape};

#[derive(Default)]
pub struct Model {
    keys: Keys,
    /// The key and token of the pending release, and whether it has already deleted the key that held this token.
    pending: Option<(Vec<u8>, Vec<u8>, bool)>,
}

impl LuaJudge for Model {
    fn check(&mut self, step: &CaseStep, seen: &Observation) -> Result<(), Violation> {
        match step {
            CaseStep::Submit(_, args) => {
                self.begin(args);
                self.check_release(seen, true)
            }
            CaseStep::Send(_, args, _) => {
                self.begin(args);
                self.check_release(seen, false)
            }
            CaseStep::ReadReply(_) => self.check_release(seen, true),
            _ => {
                // The grader made this change itself, so accept it without checking.
                self.keys.clone_from(&seen.keys);
                Ok(())
            }
        }
    }
}

impl Model {
    fn begin(&mut self, args: &[Arg]) {
        let mut args = args.iter().map(Arg::bytes);
        self.pending = Some((args.next().unwrap_or_default(), args.next().unwrap_or_default(), false));
    }

    /// Checks the keys after the learner's release code has finished or paused between two scripts.
    fn check_release(&mut self, seen: &Observation, is_finished: bool) -> Result<(), Violation> {
        let Some((key, token, freed)) = &mut self.pending else { return Ok(()) };
        let is_own = self.keys.get(key).is_some_and(|(value, _)| value == token);
        if is_own && !seen.keys.contains_key(key) {
            if seen.has_expired {
                let observed = "the script set a short expiry on the key instead of deleting it";
                return Err(Violation::new(
                    Rule::NotFreed,
                    "the script deletes the lock's key and returns 1",
                    observed,
                ));
            }
            self.keys.remove(key);
            *freed = true;
        }
        let freed = *freed;
        let (key, token) = (key.clone(), token.clone());
        self.check_other_changes(seen, &key, &token)?;
        if !is_finished {
            return Ok(());
        }
        if self.keys.get(&key).is_some_and(|(value, _)| *value == token) {
            return Err(Violation::new(
                Rule::NotFreed,
                "the script deletes the lock's key and returns 1",
                self.describe(seen, &key),
            ));
        }
        let expected = i64::from(freed);
        match &seen.answer {
            Some(RedisResponse::Int(answer)) if *answer == expected => Ok(()),
            Some(RedisResponse::Int(1)) => Err(Violation::new(Rule::FalseSuccess, "the integer 0", "the integer 1")),
            answer => Err(Violation::new(
                Rule::WrongReply,
                format!("the integer {expected}"),
                reply_in_words(answer.as_ref()),
            )),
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
                Some((now, _)) if now != value && is_own => {
                    return Err(Violation::new(
                        Rule::NotFreed,
                        "the script deletes the lock's key and returns 1",
                        observed(),
                    ));
                }
                Some((now, _)) if now != value => return Err(Violation::new(Rule::FreedOther, unchanged, observed())),
                // A release may shorten its own lease, but not extend it. If the replica crashed after extending the
                // lease, the other replicas would wait longer for the lock.
                Some((_, now)) if is_own && lasts_longer(*now, *expires) => {
                    let observed =
                        now.map_or("the key never expires".to_owned(), |_| "the key expires later".to_owned());
                    return Err(Violation::new(Rule::Extended, "A's lease does not become longer", observed));
                }
                Some((_, now)) if now != expires && !is_own => {
                    let expiry = |at: &Option<i64>| match at {
                        Some(at) => format!("expires in {} ms", at - seen.ended_ms),
                        None => "has no expiry".to_owned(),
                    };
                    let expected = format!("{} still {}", escape(name), expiry(expires));
                    return Err(Violation::new(Rule::ChangedOtherLease, expected, format!("it {}", expiry(now))));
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
        let key_is = match seen.keys.get(key) {
            Some((value, _)) => format!("{} holds {}", escape(key), escape(value)),
            None => format!("{} is gone", escape(key)),
        };
        format!("{key_is}; the answer was {}", reply_in_words(seen.answer.as_ref()))
    }
}

/// Whether the expiry `now` is later than the expiry `before`. `None` means that the key never expires.
fn lasts_longer(now: Option<i64>, before: Option<i64>) -> bool {
    before.is_some_and(|before| now.is_none_or(|now| now > before))
}
