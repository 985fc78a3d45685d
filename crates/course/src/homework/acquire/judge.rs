//! Judges submissions to exercise `acquire`. A script must create the missing key with its token and lease, and change
//! nothing else.

use super::reasons::Rule;
use crate::homework::lua::{
    Keys, LuaJudge, Observation, ROUNDING_MS, RedisResponse, describe_key, is_key_changed, reply_in_words,
};
use crate::homework::reason::{BEYOND_ROUNDING_MS, Violation};
use crate::homework::test_case::{Arg, CaseStep, escape};

/// Remembers the keys in Redis after the previous step, to see what the script has changed.
#[derive(Default)]
pub struct Model {
    keys: Keys,
}

impl LuaJudge for Model {
    fn check(&mut self, step: &CaseStep, seen: &Observation) -> Result<(), Violation> {
        let keys_before = std::mem::replace(&mut self.keys, seen.keys.clone());
        let CaseStep::Submit(_, args) = step else { return Ok(()) };
        let [key, token, Arg::Int(lease_ms)] = args.as_slice() else { return Ok(()) };
        let key = key.bytes();
        let is_free = !keys_before.contains_key(&key);
        let mut protected_keys = keys_before.keys().chain(seen.keys.keys()).filter(|name| !is_free || **name != key);
        if let Some(name) = protected_keys.find(|name| is_key_changed(&keys_before, name, seen)) {
            let rule = match (keys_before.get(name), seen.keys.get(name)) {
                _ if *name != key => Rule::OtherKey,
                (Some((old, None)), Some((new, _))) if old == new => Rule::AddedExpiry,
                (Some((old, _)), Some((new, _))) if old == new => Rule::ChangedLease,
                _ => Rule::Overwritten,
            };
            return Err(Violation::new(
                rule,
                describe_key(&keys_before, name, seen),
                describe_key(&seen.keys, name, seen),
            ));
        }
        if is_free {
            check_new_key(&key, &token.bytes(), *lease_ms, seen)?;
        }
        let expected = i64::from(is_free);
        let rule = match seen.reply {
            Some(RedisResponse::Int(reply)) if reply == expected => return Ok(()),
            Some(RedisResponse::Int(1)) => Rule::FalseSuccess,
            Some(RedisResponse::Int(0)) => Rule::FalseRefusal,
            _ => Rule::WrongReply,
        };
        Err(Violation::new(rule, format!("the integer {expected}"), reply_in_words(seen.reply.as_ref())))
    }
}

/// Checks that the script created `key` with the caller's token, and that the lease began while the script ran.
fn check_new_key(key: &[u8], token: &[u8], lease_ms: i64, seen: &Observation) -> Result<(), Violation> {
    let script_time_range_ms = seen.began_ms - ROUNDING_MS..=seen.ended_ms + ROUNDING_MS;
    let rule = match seen.keys.get(key) {
        None if seen.has_expired && script_time_range_ms.contains(&(seen.began_ms + lease_ms)) => return Ok(()),
        None if seen.has_expired => Rule::LeaseTooShort,
        None => Rule::NotTaken,
        Some((value, _)) if value != token => Rule::WrongToken,
        Some((_, None)) => Rule::NoExpiry,
        Some((_, Some(expiry_ms))) if !script_time_range_ms.contains(&expiry_ms.saturating_sub(lease_ms)) => {
            classify_wrong_lease(lease_ms, expiry_ms - seen.began_ms)
        }
        Some(_) => return Ok(()),
    };
    let expected = format!("{} = {}, expires in {lease_ms} ms", escape(key), escape(token));
    Err(Violation::new(rule, expected, describe_key(&seen.keys, key, seen)))
}

fn classify_wrong_lease(requested_ms: i64, actual_ms: i64) -> Rule {
    if requested_ms >= BEYOND_ROUNDING_MS
        && actual_ms.saturating_sub(requested_ms).saturating_abs() < BEYOND_ROUNDING_MS
    {
        Rule::LeaseSlightlyOff
    } else if actual_ms < requested_ms {
        Rule::LeaseTooShort
    } else {
        Rule::LeaseTooLong
    }
}
