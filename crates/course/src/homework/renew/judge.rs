//! Judges submissions to exercise `renew`. A renewal must extend only the caller's own lease, must never shorten it,
//! and must return a deadline that is still safe if the reply arrives late.

use super::reasons::Rule;
use crate::homework::lua::{
    Keys, LuaJudge, Observation, ROUNDING_MS, RedisResponse, describe, is_changed, reply_in_words,
};
use crate::homework::reason::{BEYOND_ROUNDING_MS, Violation};
use crate::homework::test_case::{Arg, CaseStep, escape};

#[derive(Default)]
pub struct Model {
    keys: Keys,
}

impl LuaJudge for Model {
    fn check(&mut self, step: &CaseStep, seen: &Observation) -> Result<(), Violation> {
        let before = std::mem::replace(&mut self.keys, seen.keys.clone());
        let CaseStep::Submit(_, args) = step else { return Ok(()) };
        let [key, token, Arg::Int(lease_ms), Arg::Int(sent_ms)] = args.as_slice() else { return Ok(()) };
        let (key, token) = (key.bytes(), token.bytes());
        let own = before.get(&key).filter(|(value, _)| *value == token);
        let mut others = before.keys().chain(seen.keys.keys()).filter(|name| own.is_none() || **name != key);
        if let Some(name) = others.find(|name| is_changed(&before, name, seen)) {
            let rule = if before.contains_key(name) { Rule::ChangedOther } else { Rule::CreatedKey };
            return Err(Violation::new(rule, describe(&before, name, seen), describe(&seen.keys, name, seen)));
        }
        let reply = reply_in_words(seen.answer.as_ref());
        let Some((_, expiry)) = own else {
            let is_refusal = matches!(seen.answer, Some(RedisResponse::Int(0)));
            return if is_refusal { Ok(()) } else { Err(Violation::new(Rule::NoRefusal, "the integer 0", reply)) };
        };
        // The script ran at some time during the step.
        let tolerance_ms = seen.ended_ms - seen.began_ms + ROUNDING_MS;
        let had_ms = expiry.map_or(0, |at| at - seen.ended_ms);
        let wanted_ms = had_ms.max(*lease_ms);
        let kept = seen.keys.get(&key).filter(|(value, _)| *value == token);
        let broken = match kept.map(|(_, expiry)| expiry.map_or(i64::MAX, |at| at - seen.ended_ms)) {
            None => Some(Rule::LostOwn),
            Some(left_ms) if left_ms > wanted_ms.saturating_add(tolerance_ms) => {
                Some(if left_ms.abs_diff(had_ms + lease_ms) <= tolerance_ms.unsigned_abs() {
                    Rule::AddedUp
                } else {
                    Rule::TooLong
                })
            }
            Some(left_ms) if left_ms < lease_ms.saturating_sub(tolerance_ms) => {
                Some(if lease_ms - left_ms < BEYOND_ROUNDING_MS { Rule::SlightlyShort } else { Rule::TooShort })
            }
            Some(left_ms) => (left_ms < had_ms - tolerance_ms).then_some(Rule::Shortened),
        };
        if let Some(rule) = broken {
            let expected = format!("{} = {}, expires in {wanted_ms} ms", escape(&key), escape(&token));
            return Err(Violation::new(rule, expected, describe(&seen.keys, &key, seen)));
        }
        let trusted_ms = lease_ms.saturating_sub(tolerance_ms)..=(had_ms + tolerance_ms).max(*lease_ms);
        let expected = format!("the integer {}", sent_ms.saturating_add(*lease_ms));
        match seen.answer {
            Some(RedisResponse::Int(deadline)) if trusted_ms.contains(&deadline.saturating_sub(*sent_ms)) => Ok(()),
            Some(RedisResponse::Int(0)) => Err(Violation::new(Rule::RefusedOwn, expected, reply)),
            _ => Err(Violation::new(Rule::WrongDeadline, expected, reply)),
        }
    }
}
