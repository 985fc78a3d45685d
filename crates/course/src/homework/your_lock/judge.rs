//! Finds in the log of a night whether its rule held. `Ok` and `Err` both say what happened, in the learner's words.

use domain::action::Action;
use domain::event::{CommandName, Event, Kind, Param, Reply};
use domain::grading::Night;
use domain::ids::AttemptId;

use super::nights::PATIENCE_MS;

type Finding = Result<&'static str, &'static str>;

const NO_KEY: &str = "Your `acquire` said yes, but soon afterwards Redis had no key of the name in `KEYS[1]`.";

/// Two readings of the same expiry differ by less than this. A script that starts a lease again moves it much further.
const SAME_EXPIRY_MS: u64 = 3000;

/// `payments` is the highest number of payments that the bank accepted for one tick.
pub fn judge(night: Night, log: &[Event], payments: usize) -> Finding {
    if !has_entered(log, "A") {
        return Err("The lock was free, but your `acquire` told A that it was busy.");
    }
    match night {
        Night::WakeTogether if has_entered(log, "B") => {
            Err("Both got in: your `acquire` said yes to B while A held the lock.")
        }
        Night::WakeTogether => Ok("A got in, and B skipped the tick."),
        _ if !has_key_after(log, |event| matches!(event.kind, Kind::Entered { .. })) => Err(NO_KEY),
        Night::Crash if has_entered(log, "B") => Ok("B got the lock, and paid the tick."),
        Night::Crash => match last_key(log) {
            Some((_, None)) => Err("A’s key never expires, so nobody will ever take over."),
            Some(_) => Err("After 10 minutes, A’s lease had still not run out, and the tick was unpaid."),
            None => Err("A’s key was gone, but your `acquire` still told B that the lock was busy."),
        },
        Night::LongJob => long_job(log),
        Night::LateRenewal | Night::LateRelease if !has_entered(log, "B") => {
            Err("B could not take over, although A’s lease should have been over.")
        }
        Night::LateRenewal => late_renewal(log),
        Night::LateRelease if last_key(around_arrival(log).0).is_none() => Err(NO_KEY),
        Night::LateRelease if !has_entered(log, "C") => Ok("B still had the lock after A’s release, and C stayed out."),
        Night::LateRelease if last_key(around_arrival(log).1).is_none() && outlasts_arrival(log) => {
            Err("A’s release freed B’s lock, so C got in beside B.")
        }
        Night::LateRelease => Err("C got in beside B, but not because of A’s release."),
        Night::BusyLock => busy_lock(log),
        Night::LongPause if payments > 1 => {
            Err("A’s key expired during the pause, so B paid. A was already past its last check, and paid too.")
        }
        Night::LongPause => Ok("The bank got no second payment."),
    }
}

fn long_job(log: &[Event]) -> Finding {
    let job = log.iter().skip_while(|event| !matches!(event.kind, Kind::Entered { .. }));
    for event in
        job.take_while(|event| !matches!(&event.kind, Kind::WorkEnded { attempt, .. } if attempt.replica == "A"))
    {
        match &event.kind {
            _ if renewal_of_a(event) == Some(0) && has_key_after(log, |other| other.seq == event.seq) => {
                return Err("Your `renew` told A that it had lost the lock.");
            }
            Kind::Key { value: None, .. } => {
                return Err("A’s key was gone in the middle of the job. Does `renew` keep it alive for a whole lease?");
            }
            Kind::Entered { attempt, .. } if attempt.replica == "B" => {
                return Err("B got in while A was still working.");
            }
            _ => {}
        }
    }
    Ok("A kept the lock by renewing it, and B stayed out.")
}

fn late_renewal(log: &[Event]) -> Finding {
    let (before, after) = around_arrival(log);
    let Some((token, expiry)) = last_key(before) else { return Err(NO_KEY) };
    let Some((_, new_expiry)) = last_key(after).filter(|(new_token, _)| *new_token == token) else {
        return Err("A’s late renewal took the key away from B.");
    };
    if expiry.unwrap_or(u64::MAX).abs_diff(new_expiry.unwrap_or(u64::MAX)) > SAME_EXPIRY_MS {
        return Err("A’s late renewal changed the expiry of B’s key.");
    }
    if after.iter().filter_map(renewal_of_a).any(|reply| reply > 0) {
        return Err("Your `renew` told A that it still held the lock, which was B’s by then.");
    }
    Ok("Your `renew` told A no, and left B’s key alone.")
}

fn busy_lock(log: &[Event]) -> Finding {
    let mut waits = log.iter().enumerate().filter_map(|(at, event)| match &event.kind {
        Kind::SlotDue { attempt, .. } if attempt.replica == "B" => Some(wait(&log[at..], attempt)),
        _ => None,
    });
    match (waits.next(), waits.next()) {
        (Some(Wait::GotIn { after_ms: 0 }), _) => Err("B did not wait at all: it got in while A held the lock."),
        (Some(Wait::GaveUp { after_ms: 0 }), _) => {
            Err("B skipped its tick at once, although the lock was free 10 s later.")
        }
        (Some(Wait::GotIn { .. }), Some(Wait::GaveUp { after_ms: ..=PATIENCE_MS })) => {
            Ok("B waited the first time. The second time it gave up, so that tick stays unpaid.")
        }
        (Some(Wait::GotIn { .. }), Some(Wait::GotIn { after_ms: ..=PATIENCE_MS })) => {
            Err("The second time, B got in while A was still working.")
        }
        (Some(Wait::GotIn { .. }), _) => Err("The second time, B was still waiting after a minute."),
        _ => Err("A was done after 10 s, but B did not get the lock then. Did `release` free it?"),
    }
}

/// How an attempt's wait for the lock has ended, and how much time was skipped until then.
enum Wait {
    GotIn { after_ms: u64 },
    GaveUp { after_ms: u64 },
    Open,
}

fn wait(log: &[Event], of: &AttemptId) -> Wait {
    let mut after_ms = 0;
    for event in log {
        match &event.kind {
            Kind::StepBegan { action: Action::Elapse { ms }, .. } => after_ms += ms,
            Kind::Granted { attempt, .. } if attempt == of => return Wait::GotIn { after_ms },
            Kind::Finished { attempt, .. } if attempt == of => return Wait::GaveUp { after_ms },
            // The next tick belongs to the next part of the night.
            Kind::SlotFired { .. } if after_ms > 0 => break,
            _ => {}
        }
    }
    Wait::Open
}

/// Whether the lock's key exists after the first step with such an event.
fn has_key_after(log: &[Event], is_meant: impl Fn(&Event) -> bool) -> bool {
    let next = log.iter().skip_while(|event| !is_meant(event)).find(|event| matches!(event.kind, Kind::Key { .. }));
    next.is_some_and(|event| matches!(event.kind, Kind::Key { value: Some(_), .. }))
}

fn has_entered(log: &[Event], replica: &str) -> bool {
    log.iter().any(|event| matches!(&event.kind, Kind::Entered { attempt, .. } if attempt.replica == replica))
}

/// The reply, if the event is the answer to one of A's renewals.
fn renewal_of_a(event: &Event) -> Option<i64> {
    let Kind::Answered { attempt: Some(attempt), name, reply: Reply::Redis(Param::Int(reply)), .. } = &event.kind
    else {
        return None;
    };
    (attempt.replica == "A" && *name == CommandName::Renew).then_some(*reply)
}

/// The log until just before A's held-up request arrives, and until just after.
fn around_arrival(log: &[Event]) -> (&[Event], &[Event]) {
    let is_arrival = |event: &Event| matches!(event.kind, Kind::StepBegan { action: Action::LetGo { .. }, .. });
    let before = log.iter().position(is_arrival).unwrap_or(log.len());
    let after = (before + 1..log.len()).find(|at| matches!(log[*at].kind, Kind::StepBegan { .. }));
    (&log[..before], &log[..after.unwrap_or(log.len())])
}

/// Whether B's key would have lasted until after A's held-up request, if that had left it alone.
fn outlasts_arrival(log: &[Event]) -> bool {
    let (before, after) = around_arrival(log);
    let end_ms = after.last().map_or(0, |event| event.at_us / 1000);
    last_key(before).is_some_and(|(_, expiry)| expiry.is_none_or(|ms| ms > end_ms + SAME_EXPIRY_MS))
}

/// The token in the lock's key at the end of this log, and when it expires, in milliseconds on the log's clock.
fn last_key(log: &[Event]) -> Option<(&str, Option<u64>)> {
    let last = log.iter().filter(|event| matches!(event.kind, Kind::Key { .. })).max_by_key(|event| event.at_us)?;
    let Kind::Key { value, pttl_ms, .. } = &last.kind else { return None };
    Some((value.as_deref()?, u64::try_from(*pttl_ms).ok().map(|ms| last.at_us / 1000 + ms)))
}
