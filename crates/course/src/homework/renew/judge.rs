//! Judges submissions to exercise `renew`. A renewal must extend only the caller's own lease, must never shorten it,
//! and must return a deadline that is still safe if the reply arrives late.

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
        let [key, token, Arg::Int(lease_ms), Arg::Int(sent_ms)] = args.as_slice() else { return Ok(()) };
        let (key, token) = (key.bytes(), token.bytes());
        let own_key_before = keys_before.get(&key).filter(|(value, _)| *value == token);
        let mut protected_keys =
            keys_before.keys().chain(seen.keys.keys()).filter(|name| own_key_before.is_none() || **name != key);
        if let Some(name) = protected_keys.find(|name| is_key_changed(&keys_before, name, seen)) {
            let rule = if keys_before.contains_key(name) { Rule::ChangedOther } else { Rule::CreatedKey };
            return Err(Violation::new(
                rule,
                describe_key(&keys_before, name, seen),
                describe_key(&seen.keys, name, seen),
            ));
        }
        let reply = reply_in_words(seen.reply.as_ref());
        let Some((_, expiry)) = own_key_before else {
            let is_refusal = matches!(seen.reply, Some(RedisResponse::Int(0)));
            return if is_refusal { Ok(()) } else { Err(Violation::new(Rule::NoRefusal, "the integer 0", reply)) };
        };
        // The script ran at some time during the step.
        let tolerance_ms = seen.ended_ms - seen.began_ms + ROUNDING_MS;
        let previous_ttl_ms = expiry.map_or(0, |expiry_ms| expiry_ms - seen.ended_ms);
        let expected_ttl_ms = previous_ttl_ms.max(*lease_ms);
        let own_key_after = seen.keys.get(&key).filter(|(value, _)| *value == token);
        let ttl_after_ms =
            own_key_after.map(|(_, expiry)| expiry.map_or(i64::MAX, |expiry_ms| expiry_ms - seen.ended_ms));
        let broken_rule = match ttl_after_ms {
            None => Some(Rule::LostOwn),
            Some(actual_ttl_ms) if actual_ttl_ms > expected_ttl_ms.saturating_add(tolerance_ms) => {
                Some(if actual_ttl_ms.abs_diff(previous_ttl_ms + lease_ms) <= tolerance_ms.unsigned_abs() {
                    Rule::AddedUp
                } else {
                    Rule::TooLong
                })
            }
            Some(actual_ttl_ms) if actual_ttl_ms < lease_ms.saturating_sub(tolerance_ms) => {
                Some(if lease_ms - actual_ttl_ms < BEYOND_ROUNDING_MS { Rule::SlightlyShort } else { Rule::TooShort })
            }
            Some(actual_ttl_ms) => (actual_ttl_ms < previous_ttl_ms - tolerance_ms).then_some(Rule::Shortened),
        };
        if let Some(rule) = broken_rule {
            let expected = format!("{} = {}, expires in {expected_ttl_ms} ms", escape(&key), escape(&token));
            return Err(Violation::new(rule, expected, describe_key(&seen.keys, &key, seen)));
        }
        // The script's reply is a deadline. It must lie one lease after the send time, or up to the previous TTL after
        // it.
        let safe_validity_range_ms =
            lease_ms.saturating_sub(tolerance_ms)..=(previous_ttl_ms + tolerance_ms).max(*lease_ms);
        let expected = format!("the integer {}", sent_ms.saturating_add(*lease_ms));
        match seen.reply {
            Some(RedisResponse::Int(deadline))
                if safe_validity_range_ms.contains(&deadline.saturating_sub(*sent_ms)) =>
            {
                Ok(())
            }
            Some(RedisResponse::Int(0)) => Err(Violation::new(Rule::RefusedOwn, expected, reply)),
            Some(RedisResponse::Text(_)) => Err(Violation::new(Rule::TextReply, expected, reply)),
            _ => Err(Violation::new(Rule::WrongDeadline, expected, reply)),
        }
    }
}
