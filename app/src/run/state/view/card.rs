//! The content of a replica's status card: its process state, its task state and three rows ([`Witness`]). The rows
//! show what the replica believes, what the lock store reports, and which effects the sink accepted.
//!
//! A symbol between two rows ([`RowAgreement`]) shows whether they agree. Only lock ownership is compared, not the
//! displayed texts. The symbol is red only if two critical sections overlap, or if an effect is stale or a duplicate.

use locks::event::EffectAnswer;
use locks::machine::{LockState, Outcome, TaskState};
use locks::strategy::{LockAt, pg_row_lock};

use super::epoch_words;
use crate::run::state::RunState;
use crate::run::state::caller::Caller;
use crate::run::state::lock::{HoldEnd, Lock};
use crate::run::state::replica::{AttemptView, Process, Replica};
use crate::run::state::track::Effect;
use crate::ui::words;

/// How long a replica and the store may disagree before the card shows it. A shorter mismatch is usually just a message
/// in flight.
const IN_TRANSIT_US: u64 = 100_000;

/// Whether two adjacent rows of a replica's status card agree. The rows show the replica's belief, the lock store's
/// state and the accepted effects.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum RowAgreement {
    Equal,
    /// It is unknown whether the rows agree, because no read of the store applies to this attempt.
    Open,
    /// The two rows disagree, but no safety rule is violated.
    Differs,
    /// Critical sections overlap, or an effect is stale or a duplicate.
    Harm,
}

impl RowAgreement {
    /// The label for screen readers.
    pub fn words(self) -> &'static str {
        match self {
            RowAgreement::Equal => "agrees with",
            RowAgreement::Open => "was not asked",
            RowAgreement::Differs => "disagrees with",
            RowAgreement::Harm => "disagrees harmfully with",
        }
    }

    pub fn is_disagreement(self) -> bool {
        matches!(self, RowAgreement::Differs | RowAgreement::Harm)
    }
}

#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Witness {
    /// The replica that this row is about, usually the lock holder.
    pub of: Option<String>,
    pub value: String,
    /// A detail, shown next to the value.
    pub note: String,
}

fn witness(of: Option<&str>, value: impl Into<String>, note: impl Into<String>) -> Witness {
    Witness { of: of.map(str::to_owned), value: value.into(), note: note.into() }
}

#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Card {
    pub name: String,
    /// The label that shows the process id. If the replica's clock is shifted, it shows the clock offset instead.
    pub pid: String,
    pub process: Process,
    /// Icon and text of the process's state.
    pub chip: (&'static str, String),
    /// The states of the task so far. The last one is the current state.
    pub path: Vec<TaskState>,
    /// The name of the task's current state.
    pub state: &'static str,
    pub believes: Witness,
    pub store: Witness,
    /// The effects that the sink accepted for the slot.
    pub sink: Witness,
    /// Whether the replica and the store agree.
    pub first: RowAgreement,
    /// Whether the accepted effects are consistent with the lock, that is, none is stale or a duplicate.
    pub second: RowAgreement,
    pub sink_name: String,
}

impl Card {
    /// Whether the replica's belief, the lock store and the accepted effects are consistent. A missing read of the
    /// store counts as consistent.
    pub fn agrees(&self) -> bool {
        !self.first.is_disagreement() && !self.second.is_disagreement()
    }
}

/// Computes a replica's status card for one cron schedule.
pub fn card(stage: &RunState, name: &str, schedule: &str, now_us: u64) -> Card {
    let none = Replica::default();
    let replica = stage.replicas.get(name).unwrap_or(&none);
    let attempt = replica.attempts.get(schedule);
    // With a job queue, this replica may be working on an older slot. If so, show that slot's lock instead of the
    // latest one.
    let is_queue = stage.strategy().is_some_and(|info| matches!(info.lock_at, LockAt::Queue | LockAt::JobRow));
    let taken = attempt.filter(|attempt| is_queue && believes_to_hold(replica, attempt));
    let lock = stage.locks.get(&taken.map_or_else(|| stage.lock_of(schedule), |attempt| attempt.lock.clone()));
    let inside = stage
        .replicas
        .values()
        .filter_map(|replica| replica.attempts.get(schedule))
        .filter(|other| other.is_inside() && attempt.is_some_and(|own| own.collides(other)))
        .count();

    let (sink, second) = sink_accepted(stage, name, schedule, attempt, now_us);
    Card {
        name: name.to_owned(),
        pid: match (replica.pid, stage.topology.clock(name)) {
            (0, _) => "starting".to_owned(),
            (pid, 0) => format!("pid {pid}"),
            (_, shift) => format!("clock {}", words::signed(shift)),
        },
        process: replica.process,
        chip: chip(replica, attempt, now_us),
        path: attempt.map_or_else(|| vec![TaskState::Scheduled], |attempt| attempt.path.clone()),
        state: attempt.map_or(TaskState::Scheduled, |attempt| attempt.state).name(),
        believes: belief(stage, replica, attempt, name, now_us),
        store: store_says(stage, lock, attempt, name, now_us),
        first: store_agreement(stage, replica, attempt, lock, name, inside, now_us),
        sink,
        second,
        sink_name: stage.setup.sink.to_string(),
    }
}

fn chip(replica: &Replica, attempt: Option<&AttemptView>, now_us: u64) -> (&'static str, String) {
    let since = words::short(now_us.saturating_sub(replica.since_us));
    match replica.process {
        Process::Starting => ("clock", "Starting".to_owned()),
        Process::Stopped => ("pause", format!("Stopped {since}")),
        Process::Dead => ("kill", format!("Dead {since}")),
        Process::Running => match attempt.and_then(|attempt| attempt.gate.as_ref()) {
            Some(gate) => ("hand", format!("At gate {gate}")),
            None => ("play", "Running".to_owned()),
        },
    }
}

/// Whether the replica believes that it holds the lock.
fn believes_to_hold(replica: &Replica, attempt: &AttemptView) -> bool {
    let granted = attempt.granted.is_some() && attempt.finished.is_none() && attempt.left_us().is_none();
    replica.process != Process::Dead && (attempt.is_inside() || granted)
}

/// Whether the replica was elected leader in this attempt. The leader keeps its Kubernetes-style Lease after the
/// attempt ends.
fn has_led(stage: &RunState, attempt: &AttemptView) -> bool {
    attempt.granted.is_some()
        && stage.concerns(attempt)
        && stage.strategy().is_some_and(|info| info.lock_at == LockAt::LeaseObject)
}

fn belief(stage: &RunState, replica: &Replica, attempt: Option<&AttemptView>, name: &str, now_us: u64) -> Witness {
    if replica.process == Process::Dead {
        return witness(None, "nothing", "its process is gone");
    }
    let Some(attempt) = attempt else {
        return match &replica.caller {
            Some(caller) if caller.holds => witness(Some(name), "holds", &caller.news),
            Some(caller) => witness(None, "holds nothing", &caller.news),
            None => witness(None, "holds nothing", "waits for a slot"),
        };
    };
    if believes_to_hold(replica, attempt) {
        let how = if stage.is_of_application() { "its scheduler began the job" } else { "asked no store" };
        let Some(grant) = &attempt.granted else { return witness(Some(name), "may work", how) };
        let value = match grant.epoch {
            Some(epoch) => format!("holds epoch {epoch}"),
            None => "holds".to_owned(),
        };
        let note = match grant.trusted_until_us {
            None => "no deadline".to_owned(),
            // This deadline is Postgres' idle-in-transaction timeout, not the end of a lease.
            Some(until) if until > now_us && idle_bound_ms(stage).is_some() => {
                format!("idle limit in {}", words::ms(until - now_us))
            }
            Some(until) if until > now_us => format!("for {} more", words::ms(until - now_us)),
            Some(until) => format!("deadline {} ago", words::short(now_us - until)),
        };
        return witness(Some(name), value, note);
    }
    let ago = |at: u64| words::short(now_us.saturating_sub(at));
    let note = match (attempt.outcome(), attempt.left_us()) {
        (Some(Outcome::Executed), Some(left)) => format!("left {} ago", ago(left)),
        (Some(_), _) => attempt.why.clone(),
        (None, Some(left)) => format!("left {} ago: {}", ago(left), attempt.why),
        (None, None) if attempt.busy > 0 => format!("told “busy” {} ×", attempt.busy),
        (None, None) if attempt.asked > 0 => format!("asked {} ago", ago(attempt.since_us)),
        (None, None) => "slot due".to_owned(),
    };
    witness(None, if has_led(stage, attempt) { "led the last slot" } else { "holds nothing" }, note)
}

/// The Postgres idle timeout, if the lock is tied to a database session. A session that is idle for this long loses the
/// lock. `None` for other kinds of lock, or if the timeout is disabled.
fn idle_bound_ms(stage: &RunState) -> Option<u64> {
    let bounded = stage.setup.strategy.variant.as_deref() != Some("no-bound");
    let is_in_session = matches!(stage.strategy()?.lock_at, LockAt::RowLock | LockAt::Advisory | LockAt::JobRow);
    (bounded && is_in_session).then(|| stage.setup.lease_ms * pg_row_lock::IDLE_LIMIT_LEASES)
}

fn store_says(
    stage: &RunState,
    lock: Option<&Lock>,
    attempt: Option<&AttemptView>,
    name: &str,
    now_us: u64,
) -> Witness {
    if !stage.shows_the_lock() {
        return witness(None, "not asked", stage.no_lock_note());
    }
    let Some(lock) = lock else { return witness(None, "free", "no holder seen yet") };
    let expired_here = lock.before.as_ref().filter(|before| {
        before.end == HoldEnd::Expired && before.owner.is_some() && before.owner.as_ref() == attempt.map(|a| &a.id)
    });
    let expired_note =
        expired_here.map(|before| format!("{name} expired {} ago", words::short(now_us.saturating_sub(before.at_us))));
    match lock.state {
        LockState::Held => {
            let owner = lock.owner.as_ref().map(|owner| owner.replica.as_str());
            let value = match lock.epoch {
                Some(epoch) => format!("holds epoch {epoch}"),
                None => "holds".to_owned(),
            };
            let note = match (expired_note, lock.expires_us) {
                (Some(note), _) => note,
                (None, _) if owner != Some(name) && attempt.is_some_and(|attempt| attempt.busy > 0) => {
                    format!("told {name} “busy”")
                }
                (None, Some(expires)) => format!("ttl {}", words::ms(expires.saturating_sub(now_us))),
                (None, None) => match idle_bound_ms(stage) {
                    Some(bound) => format!("no expiry; idle limit {}", words::ms(bound * 1000)),
                    None if lock.endpoint == Some(locks::ids::Endpoint::ZooKeeper) => {
                        "until its session ends".to_owned()
                    }
                    None => "no expiry".to_owned(),
                },
            };
            witness(owner, value, note)
        }
        LockState::Expired => witness(None, "expired", expired_note.unwrap_or_else(|| "free to take".to_owned())),
        LockState::Free => witness(None, "free", format!("for {}", words::short(now_us.saturating_sub(lock.since_us)))),
    }
}

fn store_agreement(
    stage: &RunState,
    replica: &Replica,
    attempt: Option<&AttemptView>,
    lock: Option<&Lock>,
    name: &str,
    inside: usize,
    now_us: u64,
) -> RowAgreement {
    if let Some(caller) = replica.caller.as_ref().filter(|_| attempt.is_none() && replica.process != Process::Dead) {
        return caller_agreement(caller, lock.filter(|_| stage.shows_the_lock()), name);
    }
    let believes = attempt.is_some_and(|attempt| believes_to_hold(replica, attempt));
    let is_inside = attempt.is_some_and(|attempt| attempt.is_inside());
    let denied = if is_inside && inside > 1 { RowAgreement::Harm } else { RowAgreement::Differs };
    // The replica's belief cannot be checked against the store if the lab cannot read the lock, or if a strategy change
    // has moved the locks since the attempt began.
    if !stage.shows_the_lock() || attempt.is_some_and(|attempt| believes && !stage.concerns(attempt)) {
        return match (is_inside, inside) {
            (true, 2..) if !stage.hides_the_lock() => RowAgreement::Harm,
            (true, _) => RowAgreement::Open,
            _ => RowAgreement::Equal,
        };
    }
    let Some(lock) = lock else { return if believes { RowAgreement::Open } else { RowAgreement::Equal } };
    let held_here = lock.owner.as_ref().is_some_and(|owner| owner.replica == name) && lock.state == LockState::Held;
    if believes {
        let attempt_holds = attempt.is_some_and(|attempt| lock.is_held_by(&attempt.id));
        let heard = attempt.is_some_and(|attempt| attempt.had_grant_at(lock.read_us));
        match (attempt_holds, heard) {
            (true, _) => RowAgreement::Equal,
            (false, true) => denied,
            // The latest read of the store predates the grant, so it can neither confirm nor contradict the replica.
            (false, false) => RowAgreement::Open,
        }
    } else if replica.process != Process::Dead && attempt.is_some_and(|attempt| has_led(stage, attempt)) {
        RowAgreement::Equal
    } else if held_here {
        // The store lists this replica as the holder, but the replica does not know it. Either the replica died, or a
        // message is in flight.
        let young = now_us.saturating_sub(lock.since_us) < IN_TRANSIT_US;
        let giving_back = attempt.is_some_and(|attempt| {
            attempt.state == TaskState::Releasing
                || attempt.left_us().is_some_and(|left| now_us.saturating_sub(left) < IN_TRANSIT_US)
        });
        if replica.process != Process::Dead && (young || giving_back) {
            RowAgreement::Equal
        } else {
            RowAgreement::Differs
        }
    } else {
        RowAgreement::Equal
    }
}

fn caller_agreement(caller: &Caller, lock: Option<&Lock>, name: &str) -> RowAgreement {
    let Some(lock) = lock else { return if caller.holds { RowAgreement::Open } else { RowAgreement::Equal } };
    let held_here = lock.state == LockState::Held && lock.owner.as_ref().is_some_and(|owner| owner.replica == name);
    // While a call is under way, the store may be ahead of the replica.
    if held_here == caller.holds || caller.is_calling { RowAgreement::Equal } else { RowAgreement::Differs }
}

/// Summarise the accepted effects of this replica's slot, and flag stale or duplicate ones.
fn sink_accepted(
    stage: &RunState,
    name: &str,
    schedule: &str,
    attempt: Option<&AttemptView>,
    now_us: u64,
) -> (Witness, RowAgreement) {
    let Some(slot) = attempt.map(|attempt| &attempt.slot).or_else(|| stage.slots.get(schedule)) else {
        return (witness(None, "nothing yet", ""), RowAgreement::Equal);
    };
    let effects: Vec<&Effect> = stage.track.effects.iter().filter(|effect| effect.slot == *slot).collect();
    let accepted: Vec<&&Effect> = effects.iter().filter(|effect| effect.answer == EffectAnswer::Accepted).collect();
    let mine = effects.iter().rev().find(|effect| effect.attempt.replica == name);
    let flight = stage
        .track
        .flights
        .iter()
        .find(|flight| flight.attempt.replica == name && flight.slot == *slot && !flight.settled);

    let own_note = match (mine.map(|effect| &effect.answer), flight) {
        (Some(EffectAnswer::Rejected(guard) | EffectAnswer::GuardUnreachable(guard)), _) => {
            Some(format!("rejected by {guard}"))
        }
        (_, Some(flight)) => {
            let ago = words::short(now_us.saturating_sub(flight.sent_us));
            Some(format!("{name}{} sent {ago} ago", epoch_words(flight.epoch)))
        }
        _ => None,
    };
    let Some(last) = accepted.last() else {
        return (witness(None, "nothing yet", own_note.unwrap_or_default()), RowAgreement::Equal);
    };
    let stale = accepted.iter().any(|effect| stage.is_stale(effect.seq));
    let value = match (accepted.len(), last.epoch) {
        (1, Some(epoch)) => format!("epoch {epoch}"),
        (1, None) => "1 effect".to_owned(),
        (n, _) => format!("{n} effects"),
    };
    let note = own_note.unwrap_or_else(|| {
        let ago = words::short(now_us.saturating_sub(last.at_us));
        match accepted.len() {
            1 if last.epoch.is_some() => format!("1 effect, {ago} ago"),
            1 => format!("{ago} ago"),
            _ => "settled more than once".to_owned(),
        }
    });
    let agreement = if accepted.len() > 1 || stale { RowAgreement::Harm } else { RowAgreement::Equal };
    (witness(Some(&last.attempt.replica), value, note), agreement)
}
