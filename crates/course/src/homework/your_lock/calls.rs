//! Compares each call of a script with the lock's key before and after it. So a failed night blames the script that
//! has broken its contract, and not one that has only met the consequences.

use std::collections::BTreeMap;
use std::ops::RangeInclusive;

use domain::event::{CommandName, Event, Kind, Param, Reply};
use domain::log_model::RunClock;
use domain::strategy::your_lock::Script;
use film::span;

/// Two readings of the same expiry differ by less than this. A script that starts a lease again moves it much further.
const EXPIRY_TOLERANCE_MS: u64 = 3000;

/// How long it may take to read the key.
const MAX_READING_LAG_MS: u64 = 500;

/// One call of a learner's script, with the lock's key before and after it. Times are milliseconds on the log's clock,
/// plus the time that the night (the scripted run) has skipped.
pub(super) struct ObservedCall<'a> {
    pub script: Script,
    pub replica: &'a str,
    /// The event of the reply.
    pub seq: u64,
    token: &'a str,
    reports_success: bool,
    /// When the script may have run.
    run_range_ms: RangeInclusive<u64>,
    before: Option<KeyState<'a>>,
    after: Option<KeyState<'a>>,
    /// Whose token the key held before.
    holder: Option<&'a str>,
}

#[derive(Clone, Copy)]
struct KeyState<'a> {
    token: &'a str,
    expiry_ms: Option<u64>,
}

/// The calls that have a step to themselves, as nearly all have. The key is read after each step.
pub(super) fn observed_calls(log: &[Event]) -> Vec<ObservedCall<'_>> {
    let mut calls = Vec::new();
    let mut tokens_by_attempt = BTreeMap::new();
    let clock = RunClock::of(log);
    let time_ms = |event: &Event| clock.elapsed_ms(event.at_us).unsigned_abs();
    let mut latest_key = None;
    for step in log.chunk_by(|_, next| !matches!(next.kind, Kind::StepBegan { step: 1.., .. })) {
        let mut replies = Vec::new();
        for event in step {
            match &event.kind {
                Kind::Sent { attempt: Some(attempt), command, .. } if command.name == CommandName::Acquire => {
                    if let [_, Param::Text(token), ..] = command.params.as_slice() {
                        tokens_by_attempt.insert(attempt, token.as_str());
                    }
                }
                Kind::Answered { attempt: Some(attempt), name, reply: Reply::Redis(Param::Int(reply)), .. } => {
                    let script = name.known().and_then(Script::of);
                    let reports_success = *reply > 0;
                    replies.extend(script.map(|script| (event, attempt, script, reports_success)));
                }
                _ => {}
            }
        }
        let readings = step.iter().filter(|event| matches!(event.kind, Kind::Key { .. }));
        let Some(reading) = readings.max_by_key(|event| event.at_us) else { continue };
        let before = std::mem::replace(&mut latest_key, KeyState::of(reading, time_ms(reading)));
        // If the key was about to expire, the log cannot tell what the script has found or removed.
        let uncertain_range_ms =
            time_ms(&step[0]).saturating_sub(MAX_READING_LAG_MS)..=time_ms(reading).saturating_add(MAX_READING_LAG_MS);
        if before.and_then(|key| key.expiry_ms).is_some_and(|ms| uncertain_range_ms.contains(&ms)) {
            continue;
        }
        if let [(event, attempt, script, reports_success)] = replies[..] {
            let holder = tokens_by_attempt.iter().find(|(_, token)| before.is_some_and(|key| key.token == **token));
            calls.push(ObservedCall {
                script,
                replica: &attempt.replica,
                seq: event.seq,
                token: tokens_by_attempt.get(attempt).copied().unwrap_or_default(),
                reports_success,
                run_range_ms: time_ms(&step[0])..=time_ms(event),
                before: before.filter(|key| key.expiry_ms.is_none_or(|ms| ms > time_ms(event))),
                after: latest_key,
                holder: holder.map(|(attempt, _)| attempt.replica.as_str()),
            });
        }
    }
    calls
}

impl KeyState<'_> {
    fn of(reading: &Event, time_ms: u64) -> Option<KeyState<'_>> {
        let Kind::Key { value, pttl_ms, .. } = &reading.kind else { return None };
        let expiry_ms = u64::try_from(*pttl_ms).ok().map(|ms| time_ms.saturating_add(ms));
        Some(KeyState { token: value.as_deref()?, expiry_ms })
    }

    fn has_same_expiry(self, other: KeyState) -> bool {
        self.expiry_ms.unwrap_or(u64::MAX).abs_diff(other.expiry_ms.unwrap_or(u64::MAX)) <= EXPIRY_TOLERANCE_MS
    }
}

impl ObservedCall<'_> {
    /// What the script has done wrong, as a sentence for the learner.
    pub fn mistake(&self, lease_ms: u64) -> Option<String> {
        let replica = self.replica;
        let wrongdoing = match (self.script, self.before) {
            (_, Some(key)) if key.token != self.token => self.mistake_on_foreign_key(key)?,
            (Script::Acquire, None) if !self.reports_success => {
                format!("told {replica} no, although the lock was free")
            }
            (Script::Acquire, None) => self.mistake_in_own_key(lease_ms)?,
            (Script::Renew, Some(_)) if !self.reports_success => {
                format!("told {replica} no, although the lock was its own")
            }
            // A renewal need not shorten a key that lasts too long.
            (Script::Renew, Some(key)) if self.is_too_long(key, lease_ms) => return None,
            (Script::Renew, Some(_)) => self.mistake_in_own_key(lease_ms)?,
            (Script::Renew, None) if self.reports_success => {
                format!("told {replica} yes, although its key had expired")
            }
            (Script::Release, Some(_)) if self.after.is_some() => format!("left {replica}’s key in Redis"),
            _ => return None,
        };
        Some(format!("Your `{}` {wrongdoing}.", self.script.name()))
    }

    fn mistake_on_foreign_key(&self, before: KeyState) -> Option<String> {
        let replica = self.replica;
        let key = self.holder.map_or_else(|| "a key with another token".to_owned(), |holder| format!("{holder}’s key"));
        Some(match self.after {
            None => format!("let {replica} delete {key}"),
            Some(after) if after.token != before.token => format!("let {replica} overwrite {key}"),
            Some(after) if !after.has_same_expiry(before) => format!("let {replica} change the expiry of {key}"),
            Some(_) if self.reports_success => format!("told {replica} yes, although it found {key}"),
            Some(_) => return None,
        })
    }

    /// After a yes, the key must hold the caller's token for one lease.
    fn mistake_in_own_key(&self, lease_ms: u64) -> Option<String> {
        let Some(key) = self.after else {
            return Some("said yes, but soon afterwards Redis had no key of the name in `KEYS[1]`".to_owned());
        };
        if key.token != self.token {
            return Some("did not store the caller’s token, so nobody can renew or release the lock".to_owned());
        }
        let Some(expiry_ms) = key.expiry_ms else { return Some("left a key that never expires".to_owned()) };
        let left_ms = expiry_ms.saturating_sub(*self.run_range_ms.start());
        let is_wrong = left_ms.saturating_add(EXPIRY_TOLERANCE_MS) < lease_ms || self.is_too_long(key, lease_ms);
        let left =
            if left_ms < 1000 { "less than 1 s".to_owned() } else { span(left_ms.saturating_add(500) / 1000 * 1000) };
        is_wrong.then(|| format!("left the key with an expiry of {left}, but the lease is {}", span(lease_ms)))
    }

    fn is_too_long(&self, key: KeyState, lease_ms: u64) -> bool {
        key.expiry_ms
            .is_none_or(|ms| ms.saturating_sub(*self.run_range_ms.end()).saturating_sub(EXPIRY_TOLERANCE_MS) > lease_ms)
    }
}
