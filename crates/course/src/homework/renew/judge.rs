//! Judges submissions to exercise `renew`. A renewal must extend only the caller's own lease, must never shorten it,
//! and must return a deadline that is still safe if the reply arrives late.

use crate::homework::lua::{Keys, LuaJudge, Observation, Response, reply_in_words};
use crate::homework::reason::Violation;
use crate::homework::schedule::{Arg, CaseStep, escape};

/// The tolerance for rounded times, in milliseconds.
const ROUNDING_MS: i64 = 5;

#[derive(Default)]
pub struct Model {
    keys: Keys,
    /// When the test schedule's first step began, in Unix milliseconds.
    began_ms: Option<i64>,
}

impl LuaJudge for Model {
    fn check(&mut self, step: &CaseStep, seen: &Observation) -> Result<(), Violation> {
        let before = std::mem::replace(&mut self.keys, seen.keys.clone());
        // Expiry times drift with the real time that the test takes. Allow for that drift, so that a slow machine gets
        // the same result.
        let tolerance_ms = seen.ended_ms - *self.began_ms.get_or_insert(seen.began_ms) + ROUNDING_MS;
        let CaseStep::Submit(_, args) = step else { return Ok(()) };
        let [key, token, Arg::Int(lease_ms), Arg::Int(sent_ms)] = args.as_slice() else { return Ok(()) };
        let (key, token) = (key.bytes(), token.bytes());
        let own = before.get(&key).filter(|(value, _)| *value == token);
        let mut others = before.keys().chain(seen.keys.keys()).filter(|name| own.is_none() || **name != key);
        let is_changed = |name: &&Vec<u8>| match (before.get(*name), seen.keys.get(*name)) {
            (Some((old, Some(from))), Some((new, Some(to)))) => old != new || (to - from).abs() > tolerance_ms,
            (old, new) => old != new,
        };
        if let Some(name) = others.find(is_changed) {
            let rule = if before.contains_key(name) { "foreign" } else { "created" };
            return Err(Violation::new(rule, describe(&before, name, seen), describe(&seen.keys, name, seen)));
        }
        let reply = reply_in_words(seen.answer.as_ref());
        let Some((_, expiry)) = own else {
            let is_refusal = matches!(seen.answer, Some(Response::Int(0)));
            return if is_refusal { Ok(()) } else { Err(Violation::new("refusal", "the integer 0", reply)) };
        };
        let had_ms = expiry.map_or(0, |at| at - seen.ended_ms);
        let wanted_ms = had_ms.max(*lease_ms);
        let kept = seen.keys.get(&key).filter(|(value, _)| *value == token);
        let broken = match kept.map(|(_, expiry)| expiry.map_or(i64::MAX, |at| at - seen.ended_ms)) {
            None => Some("lost"),
            Some(left_ms) if left_ms > wanted_ms.saturating_add(tolerance_ms) => Some("long"),
            Some(left_ms) if left_ms < lease_ms.saturating_sub(tolerance_ms) => Some("short"),
            Some(left_ms) => (left_ms < had_ms - tolerance_ms).then_some("shortened"),
        };
        if let Some(rule) = broken {
            let expected = format!("{} = {}, expires in {wanted_ms} ms", escape(&key), escape(&token));
            return Err(Violation::new(rule, expected, describe(&seen.keys, &key, seen)));
        }
        let trusted_ms = lease_ms.saturating_sub(tolerance_ms)..=wanted_ms.saturating_add(tolerance_ms);
        match seen.answer {
            Some(Response::Int(deadline)) if trusted_ms.contains(&deadline.saturating_sub(*sent_ms)) => Ok(()),
            _ => Err(Violation::new("deadline", format!("the integer {}", sent_ms.saturating_add(*lease_ms)), reply)),
        }
    }
}

fn describe(keys: &Keys, key: &[u8], seen: &Observation) -> String {
    let name = escape(key);
    match keys.get(key) {
        None => format!("{name} does not exist"),
        Some((value, None)) => format!("{name} = {}, without expiry", escape(value)),
        Some((value, Some(at))) => format!("{name} = {}, expires in {} ms", escape(value), at - seen.ended_ms),
    }
}
