//! The caption of the run view: one sentence that describes the current state of a cron job.

use locks::event::EffectAnswer;
use locks::machine::{LockState, Outcome};
use locks::strategy;

use super::{epoch_words, listed};
use crate::run::state::RunState;
use crate::run::state::lock::HoldEnd;
use crate::run::state::replica::{AttemptView, Process};
use crate::run::state::track::Effect;
use crate::ui::words;

/// How long the caption keeps reporting a stale or duplicate effect on an earlier slot, in microseconds.
const VIOLATION_CAPTION_US: u64 = 8_000_000;

#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Caption {
    /// The badge that names a violation, such as "Overlap". `None` if there is no violation.
    pub chip: Option<&'static str>,
    /// The first part of the sentence, printed bold: the current situation.
    pub what: String,
    /// The text after the bold part of the caption. It gives the reason or details.
    pub why: String,
}

/// Describes a run whose scenario calls the lock directly. Returns `None` if no replica has been called.
fn of_calls(stage: &RunState) -> Option<Caption> {
    let living = stage.replicas.iter().filter(|(_, replica)| replica.process != Process::Dead);
    let callers: Vec<_> =
        living.filter_map(|(name, replica)| Some((name.as_str(), replica.caller.as_ref()?))).collect();
    let holders: Vec<&str> = callers.iter().filter(|(_, caller)| caller.holds).map(|(name, _)| *name).collect();
    let what = match holders[..] {
        [] => "Nobody believes that it holds the lock.".to_owned(),
        [one] => format!("{one} believes that it holds the lock."),
        _ => format!("{} each believe that they hold the lock.", listed(&holders)),
    };
    let news: Vec<String> = callers.iter().map(|(name, caller)| format!("{name}, {}.", caller.news)).collect();
    (!callers.is_empty()).then(|| plain(what, news.join(" ")))
}

/// Describes what the replicas are doing with the cron schedule `schedule` at `now_us`.
pub fn caption(stage: &RunState, schedule: &str, now_us: u64) -> Caption {
    let attempts: Vec<(&str, &AttemptView, Process)> = stage
        .replicas
        .iter()
        .filter_map(|(name, replica)| Some((name.as_str(), replica.attempts.get(schedule)?, replica.process)))
        .collect();
    let inside: Vec<_> = attempts.iter().filter(|(_, attempt, _)| attempt.is_inside()).collect();
    let is_overlapping =
        |one: &AttemptView| inside.iter().any(|(_, other, _)| other.id != one.id && other.collides(one));
    let together: Vec<_> = inside.iter().copied().filter(|(_, attempt, _)| is_overlapping(attempt)).collect();
    let names: Vec<&str> = together.iter().map(|(name, ..)| *name).collect();
    let lock = stage.locks.get(&stage.lock_of(schedule));
    let slot = stage.slots.get(schedule);
    let slot_words = slot.map(|slot| words::clock(slot.fire_ms)).unwrap_or_default();
    let accepted = || stage.track.effects.iter().filter(|effect| effect.answer == EffectAnswer::Accepted);
    let settled_of = |slot| accepted().filter(|effect| Some(&effect.slot) == slot).collect::<Vec<&Effect>>();
    let settled = settled_of(slot);

    if let Some(end_reason) = stage.ended.map(words::ended) {
        let events = words::grouped(stage.seq);
        return plain(
            "The run is over.",
            format!("It ended after {events} events ({end_reason}). Rewind to see what happened."),
        );
    }
    if let Some(caption) = of_calls(stage).filter(|_| attempts.is_empty()) {
        return caption;
    }
    if names.len() > 1 {
        let all = if names.len() == 2 { "are both inside" } else { "are inside at the same time" };
        let why = denied(stage, &together, now_us)
            .or_else(|| begun_under(stage, &together))
            .or_else(|| two_locks(stage, &names))
            .unwrap_or_else(|| match stage.uses_store() {
                true => format!("Slot {slot_words}: {} let them in together.", stage.setup.strategy),
                false => format!("Slot {slot_words}: no lock keeps them apart."),
            });
        return Caption { chip: Some("Overlap"), what: format!("{} {all}.", listed(&names)), why };
    }
    // Check recent effects of older slots too: after a long pause, a replica may send its effect when the others are
    // already on a newer slot.
    let recent = |effect: &&Effect| {
        let is_new = now_us.saturating_sub(effect.at_us) < VIOLATION_CAPTION_US && effect.at_us >= stage.guard_us;
        is_new && effect.slot.schedule == schedule
    };
    let harmful = |effect: &&Effect| effect.nth > 1 || stage.is_stale(effect.seq);
    let harmed = accepted().rev().filter(recent).find(harmful).map(|effect| &effect.slot).or(slot);
    let harmed_words = harmed.map(|slot| words::clock(slot.fire_ms)).unwrap_or_default();
    let posted = settled_of(harmed);
    // Ignore effects from before the last strategy or guard change, as the verdict does. They say nothing about the
    // current settings.
    let is_past = |effects: &[&Effect]| effects.iter().all(|effect| effect.at_us < stage.guard_us);
    // Builds a note for the caption if one of `effects` came from an attempt that began under an earlier strategy.
    let left_by = |effects: &[&Effect]| {
        let mut left = attempts.iter().filter(|(_, own, _)| effects.iter().any(|effect| effect.attempt == own.id));
        let under = left.find_map(|(name, attempt, _)| Some((name, stage.begun_under(attempt)?)));
        under.map(|(name, under)| format!(" {name} began under {under}.")).unwrap_or_default()
    };
    if posted.len() > 1 && !is_past(&posted) {
        let under = left_by(&posted);
        let senders: Vec<&str> = posted.iter().map(|effect| effect.attempt.replica.as_str()).collect();
        return Caption {
            chip: Some(if posted.len() == 2 { "Settled twice" } else { "Settled again" }),
            what: format!("Slot {harmed_words} was settled {}.", words::times(posted.len())),
            why: format!(
                "{} each posted it; the {} accepted {}.{under}",
                listed(&senders),
                stage.setup.sink,
                if posted.len() == 2 { "both" } else { "all of them" }
            ),
        };
    }
    let late: Vec<&Effect> = posted.iter().copied().filter(|effect| stage.is_stale(effect.seq)).collect();
    if let Some(effect) = late.last().filter(|_| !is_past(&posted)) {
        let name = &effect.attempt.replica;
        let under = left_by(&[effect]);
        return Caption {
            chip: Some("Stale effect"),
            what: format!("The {} accepted {name}’s effect{}.", stage.setup.sink, epoch_words(effect.epoch)),
            why: format!("The effect for slot {harmed_words} arrived after the lock had been granted again.{under}"),
        };
    }
    if let Some((name, attempt, process)) = inside.first() {
        let holds = lock.is_some_and(|lock| lock.is_held_by(&attempt.id));
        let what = format!("{name} is inside{}.", attempt.epoch().map(|e| format!(", epoch {e}")).unwrap_or_default());
        if let Some(why) = begun_under(stage, &inside) {
            return plain(what, why);
        }
        if !stage.uses_store() {
            return plain(what, "The strategy uses no lock, but no other replica is running the job right now.");
        }
        if !holds && let Some(why) = denied(stage, &inside, now_us) {
            let lock_or_epoch = attempt.epoch().map_or_else(|| "the lock".to_owned(), |epoch| format!("epoch {epoch}"));
            return plain(format!("{name} believes that it holds {lock_or_epoch}, but the store disagrees."), why);
        }
        let busy: Vec<&str> = attempts
            .iter()
            .filter(|(_, other, _)| other.busy > 0 && other.slot == attempt.slot)
            .map(|(n, ..)| *n)
            .collect();
        let stopped = match process {
            Process::Stopped if lock.is_some_and(|lock| lock.expires_us.is_some()) => {
                "The replica is stopped, but its lease keeps counting down. "
            }
            Process::Stopped => "The replica is stopped. ",
            _ => "",
        };
        let refused = match busy.as_slice() {
            [] => String::new(),
            [one] => format!("{one} was told “busy”."),
            many => format!("{} were told “busy”.", listed(many)),
        };
        let store = match holds {
            true => "The store agrees.",
            false if stage.hides_the_lock() => "The lab cannot read this lock in the store.",
            false => "The lab has not read the store since the lock was granted.",
        };
        return plain(what, format!("{stopped}{store} {refused}").trim_end().to_owned());
    }
    let waiting: Vec<&str> = attempts
        .iter()
        .filter(|(_, attempt, process)| attempt.finished.is_none() && *process != Process::Dead && !attempt.is_inside())
        .map(|(name, ..)| *name)
        .collect();
    if let Some(lock) = lock.filter(|lock| lock.state == LockState::Held)
        && let Some(owner) = &lock.owner
        && stage.replicas.get(&owner.replica).is_none_or(|replica| replica.process == Process::Dead)
    {
        let why = match lock.expires_us {
            Some(expires_us) => format!("Others can take over in {}.", words::ms(expires_us.saturating_sub(now_us))),
            None => "The store reports no expiry time, so other replicas must wait until the store frees the lock."
                .to_owned(),
        };
        return plain(
            format!("{holder} is dead, but the store still lists it as the holder.", holder = owner.replica),
            why,
        );
    }
    match (slot, settled.first()) {
        (None, _) => plain("Nobody is inside.", format!("No slot of {schedule} was due yet.")),
        (Some(_), Some(_)) if is_past(&settled) => {
            let times = words::times(settled.len());
            let why = format!(
                "No slot of {schedule} has been due since the strategy or guard was changed. The last slot, \
                 {slot_words}, was settled {times}."
            );
            plain("Nobody is inside.", why)
        }
        (Some(slot), Some(effect)) => {
            let name = &effect.attempt.replica;
            // Another replica that is still working on this slot may yet send a duplicate effect.
            let handles_slot =
                |other: &&&str| attempts.iter().any(|(name, own, _)| name == *other && own.slot == *slot);
            let others: Vec<&str> =
                waiting.iter().filter(|other| *other != name).filter(handles_slot).copied().collect();
            if !others.is_empty() {
                let verb = if others.len() == 1 { "is" } else { "are" };
                return plain(
                    format!("{name} settled slot {slot_words}."),
                    format!("{} {verb} still handling it. Nobody is inside.", listed(&others)),
                );
            }
            plain(format!("Slot {slot_words} was settled once."), format!("{name} did it. Nobody is inside."))
        }
        (Some(_), None) if !waiting.is_empty() => {
            let verb = if waiting.len() == 1 { "is" } else { "are" };
            plain("Nobody is inside.", format!("Slot {slot_words}: {} {verb} handling it.", listed(&waiting)))
        }
        (Some(slot), None) => {
            let lost = attempts.iter().any(|(_, attempt, _)| attempt.outcome() == Some(Outcome::Lost));
            // A slot without an effect is not necessarily missed, because a replica with a slow clock may still start
            // it. So rely on the verdict's list of missed slots. That list omits slots from before the last strategy
            // change. Such a slot counts as over once no attempt is working on it.
            let latest = attempts.iter().filter(|(_, own, _)| own.slot == *slot).map(|(_, own, _)| own.began_us).max();
            let began_before = latest.is_some_and(|began_us| began_us < stage.strategy_us);
            let is_over =
                stage.verdict.missed_slots.contains(slot) || (began_before && !stage.verdict.open_slots.contains(slot));
            let why = match (is_over, lost) {
                (true, true) => "was not settled: the lock holder reached its deadline and gave up",
                (true, false) => "was not settled: the sink accepted no write for it",
                (false, true) => "is not settled yet: the lock holder reached its deadline and gave up",
                (false, false) => "is not settled yet",
            };
            plain("Nobody is inside.", format!("Slot {slot_words} {why}."))
        }
    }
}

fn plain(what: impl Into<String>, why: impl Into<String>) -> Caption {
    Caption { chip: None, what: what.into(), why: why.into() }
}

/// Returns an explanation if a replica in its critical section began under an earlier strategy. The current strategy's
/// lock cannot exclude such a replica.
fn begun_under(stage: &RunState, inside: &[&(&str, &AttemptView, Process)]) -> Option<String> {
    inside.iter().find_map(|(name, attempt, _)| {
        let old_strategy = stage.begun_under(attempt)?;
        let current_strategy = &stage.setup.strategy;
        Some(format!("{name} began under {old_strategy}, so the {current_strategy} lock cannot exclude {name}."))
    })
}

/// Returns an explanation if the replicas whose critical sections overlap use different lock strategies.
fn two_locks(stage: &RunState, names: &[&str]) -> Option<String> {
    let by: Vec<String> = names.iter().map(|name| stage.setup.of_replica(name).strategy.to_string()).collect();
    if by.iter().all(|strategy| by.first() == Some(strategy)) {
        return None;
    }
    let each: Vec<String> = names.iter().zip(&by).map(|(name, strategy)| format!("{name} by {strategy}")).collect();
    let each: Vec<&str> = each.iter().map(String::as_str).collect();
    let strategies = listed(&each);
    Some(format!(
        "The replicas acquire their locks by different strategies ({strategies}), so the locks do not \
        exclude each other."
    ))
}

/// Returns an explanation if a replica is in its critical section but, according to the store, does not hold the lock.
fn denied(stage: &RunState, inside: &[&(&str, &AttemptView, Process)], now_us: u64) -> Option<String> {
    inside.iter().find_map(|(name, attempt, process)| {
        let lock = stage.locks.get(&attempt.lock)?;
        if !stage.concerns(attempt) || lock.is_held_by(&attempt.id) || !attempt.had_grant_at(lock.read_us) {
            return None;
        }
        let stopped =
            if *process == Process::Stopped { ", and the replica cannot notice while it is stopped" } else { "" };
        let before = lock.before.as_ref().filter(|before| before.owner.as_ref() == Some(&attempt.id));
        Some(match before {
            Some(before) if before.end == HoldEnd::Expired => {
                format!("{name}’s lease ended {} ago{stopped}.", words::short(now_us.saturating_sub(before.at_us)))
            }
            Some(_) => format!("The store no longer names {name} as the holder."),
            None => format!("The store does not name {name} as the holder."),
        })
    })
}

/// The line below the caption, which explains the strategy.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct StrategyNote {
    pub name: String,
    /// How the strategy works, or how this variant differs from its base strategy.
    pub text: &'static str,
    /// Whether the variant is broken on purpose.
    pub is_broken: bool,
    /// Whether the lease will expire during the work: renewal is off, and the work takes at least as long as the lease.
    pub outlasts_lease: bool,
}

/// Describes the run's current strategy. Returns `None` if this build does not contain the strategy.
pub fn strategy_note(stage: &RunState) -> Option<StrategyNote> {
    let setup = &stage.setup;
    let (info, variant) = strategy::find(&setup.strategy).ok()?;
    Some(StrategyNote {
        name: setup.strategy.to_string(),
        text: variant.map_or(info.text, |variant| variant.text),
        is_broken: variant.is_some_and(|variant| variant.broken),
        outlasts_lease: info.has_lease && !setup.renew && setup.work_ms >= setup.lease_ms,
    })
}
