//! Explains why a user-supplied lock failed under a fault: what the run showed, and the smallest change that helps.

use std::sync::Arc;

use domain::event::{Event, Kind, LoggedWhy, Reply, Why};
use domain::ids::Endpoint;
use domain::incident::Incident;
use domain::matrix::{Advice, Coverage, Figures, Gap};
use domain::setup::Setup;
use domain::strategy::own::AdapterProfile;
use domain::strategy::own::protocol::AdapterReply;

const REPAIR_ADAPTER: &str =
    "Repair the adapter first: it failed although no fault was active. The run's log shows its output.";
const ADD_COMMAND_TIMEOUT: &str = "Give each store command a timeout that is well below the lease. Without one, a single \
    unresponsive connection blocks the library.";
const ADD_EXPIRY: &str = "Use a lease or a session timeout, so that the store frees the lock of an unresponsive holder. \
    The holder must stop working before the lock expires.";
const KEEP_TRYING: &str = "Make sure that the lock always expires, and retry the acquire until wait_ms has passed. \
    With several nodes, count a failed node as one missing vote, not as a failed acquire.";
const SET_EXPIRY_ATOMICALLY: &str = "Take the lock and set its expiry in one command, such as SET with NX and PX. Otherwise a \
    lost reply leaves a lock that never expires.";
const ACQUIRE_ATOMICALLY: &str = "Check and take the lock in one atomic command, such as SET NX or an UPDATE with a condition. Use a new \
    token for each acquisition.";
const STOP_AT_DEADLINE: &str = "Read the clock before you send the acquire or renew command. Stop working at that time plus the \
    lease, minus a margin. The adapter reports this time as valid_until_ms.";
const WATCH_SESSION: &str = "Stop working as soon as the connection to the store is lost or times out, before the \
    store expires the session. The adapter reports this as {\"lost\":true}.";
const RELEASE_OWN_TOKEN_ONLY: &str =
    "Release the lock only if it still holds your token: check and delete in one atomic command. Never reuse a token.";
const LIMIT_LOCK_WAIT: &str = "A waiting replica was blocked behind the stalled release, so its lease may have run out before it \
    got the lock. Limit that wait to much less than the lease, in Postgres with lock_timeout.";
const USE_IDEMPOTENCY_KEY: &str = "A lock cannot know that a crashed holder has already done the job. Let the bank accept \
    only one payment per tick, with an idempotency key (--guards unique-slot).";
const RENEW_LEASE: &str = "Renew the lease during the work (measure that with --renew), or use a lease that is longer than \
    the job's longest run time (--lease-ms, --work-ms).";
const IMPLEMENT_RENEW: &str = "Your adapter answered renew with {\"unsupported\":true}, so the lease was not renewed. \
    Implement renew, or use a lease that is longer than the job's longest run time (--lease-ms, --work-ms).";
const OUTLAST_LONG_JOB: &str =
    "Renew the lease during the work, or use a lease that is longer than the job's longest run time.";
const RETRY_SKIPPED_TICK: &str =
    "A lock does not run a tick again. Let a replica that skipped the tick retry it (--retry).";
const REMEMBER_PAID_TICK: &str = "A released lock does not remember that the tick was paid. Keep it for longer than the timers can \
    differ, or let the bank ignore repeats by an idempotency key (--guards unique-slot).";
const COUNT_FROM_TRY: &str = "Count the lease from the try that got the lock, not from the first try. Otherwise a \
    grant has expired by the time a waiter gets it.";
const FIND_THE_BUG: &str =
    "Look for a bug in the lock itself: `aegis lock test` strikes at each of its store requests.";

/// The built-in strategy that keeps its lock in the same way.
fn builtin_counterpart(profile: &AdapterProfile) -> &'static str {
    match profile.info().uses {
        [Endpoint::Redis(_)] => "redis-set-nx",
        [Endpoint::Redis(_), ..] => "redlock",
        [Endpoint::Etcd] => "etcd-lease",
        [Endpoint::ZooKeeper] => "zookeeper",
        _ if profile.has_lease => "pg-lease",
        _ => "pg-advisory",
    }
}

/// Whether the built-in lock of the same kind fails under this fault too. `None` if the two cannot be compared.
fn classify_gap(fault: &str, setup: &Setup, figures: &Figures, profile: &AdapterProfile) -> Option<Gap> {
    let guard = setup.guard.first().copied();
    let counterpart_fails_too = match Incident::named(fault) {
        Some(incident) => {
            // Only outcomes are expected of an incident, so a note cannot be compared.
            let outcome = Some(figures.summary.as_ref()?.outcome).filter(|outcome| !outcome.is_good())?;
            super::incidents::expected(incident, builtin_counterpart(profile), setup.retry)?.outcome(guard) == outcome
        }
        None => super::expected::of(fault, builtin_counterpart(profile))?.with_guard(guard) == Coverage::NotCovered,
    };
    Some(if counterpart_fails_too { Gap::EveryLockOfThisKind } else { Gap::OnlyThisLock })
}

pub fn explain(
    fault: &str,
    setup: &Setup,
    figures: &Figures,
    profile: &AdapterProfile,
    events: &[Arc<Event>],
) -> Advice {
    let gap = classify_gap(fault, setup, figures, profile).filter(|_| !super::own::failed_without_fault(events));
    let expired = LoggedWhy::from(Why::ExpiredBeforeEntering);
    let waited_in_vain = events.iter().any(
        |event| matches!(&event.kind, Kind::Finished { attempt, why, .. } if attempt.replica != "A" && *why == expired),
    );
    let hangs = events.iter().any(|event| matches!(event.kind, Kind::AdapterFailed { hangs: true, .. }));
    let rival_hangs =
        events.iter().any(|event| matches!(&event.kind, Kind::AdapterFailed { name, hangs: true, .. } if name != "A"));
    let only_missed_ticks = figures.missed_slots > 0 && figures.overlaps == 0;
    let add_fence = if profile.has_fence { "" } else { "make your adapter report a fencing token (`fence`), and " };
    let remedy = match fault {
        _ if super::own::failed_without_fault(events) => REPAIR_ADAPTER.to_owned(),
        "crash-before-paying" | "lost-reply" if only_missed_ticks && !setup.retry => RETRY_SKIPPED_TICK.to_owned(),
        _ if only_missed_ticks && waited_in_vain => COUNT_FROM_TRY.to_owned(),
        _ if only_missed_ticks && !profile.has_lease => ADD_EXPIRY.to_owned(),
        "lost-reply-to-acquire" if only_missed_ticks && !hangs => SET_EXPIRY_ATOMICALLY.to_owned(),
        _ if only_missed_ticks => if hangs { ADD_COMMAND_TIMEOUT } else { KEEP_TRYING }.to_owned(),
        "two-at-once" | "fifty-waiters" | "crash-while-holding" | "wake-together" | "crash-before-paying" => ACQUIRE_ATOMICALLY.to_owned(),
        "crash-behind-effect" | "crash-behind-effect-ledger" | "crash-after-paying" => USE_IDEMPOTENCY_KEY.to_owned(),
        "work-longer-than-lease" if events.iter().any(|event| declines_renewal(&event.kind)) => IMPLEMENT_RENEW.to_owned(),
        "work-longer-than-lease" => RENEW_LEASE.to_owned(),
        "long-job" => OUTLAST_LONG_JOB.to_owned(),
        "late-timer" => REMEMBER_PAID_TICK.to_owned(),
        "cut-off" | "cut-from-store-only" if !profile.has_lease => WATCH_SESSION.to_owned(),
        "cut-off" | "cut-from-store-only" | "pause-while-acquiring" | "lost-reply-to-acquire" | "lost-reply" => STOP_AT_DEADLINE.to_owned(),
        "lost-reply-to-release" if rival_hangs => LIMIT_LOCK_WAIT.to_owned(),
        "lost-reply-to-release" => RELEASE_OWN_TOKEN_ONLY.to_owned(),
        // The remedies below are for gaps that no lock of this kind can close.
        _ if gap == Some(Gap::OnlyThisLock) && setup.guard.is_empty() && fault != "late-effect" => FIND_THE_BUG.to_owned(),
        "pause-past-lease" | "late-effect" | "long-pause" | "network-partition" => format!(
            "No check in the lock holder can prevent a late payment. Instead, {add_fence}let the bank refuse \
             payments with an outdated fencing token. The usual check (--guards max-seen) does so once the new holder \
             has paid; asking the lock's store (--guards current-epoch) does so at once. Without fencing, an \
             idempotency key still keeps the tick from being paid twice."
        ),
        _ => "The store lost the lock while its holder was working. Keep the lock in durable, synchronously replicated data, \
              or let the bank ignore repeats by an idempotency key.".to_owned(),
    };
    Advice { cost: describe_harm(figures), remedy, gap }
}

fn declines_renewal(event: &Kind) -> bool {
    let Kind::Answered { name, reply: Reply::Adapter { line, .. }, .. } = event else { return false };
    AdapterReply::parse(name.as_str(), line).is_ok_and(|answer| answer.is_unsupported)
}

fn describe_harm(figures: &Figures) -> String {
    let costs = [
        (figures.overlaps > 0, "Two replicas worked on the job at the same time."),
        (figures.effects_per_slot > 1, "A tick was paid twice."),
        (figures.stale_effects > 0, "A replica paid after it had lost the lock, so it could overwrite newer data."),
        (figures.missed_slots > 0, "A tick was never paid."),
    ];
    let seen: Vec<&str> = costs.iter().filter(|(is_seen, _)| *is_seen).map(|(_, text)| *text).collect();
    if seen.is_empty() { "A replica could not do its work.".to_owned() } else { seen.join(" ") }
}

#[cfg(test)]
mod tests {
    use domain::action::Direction;
    use domain::event::Fault;
    use engine::run::log::Recorder;

    use super::*;

    #[test]
    fn a_release_is_not_blamed_for_its_token_if_it_blocked_the_rival() {
        for (hanging, remedy) in [("A", RELEASE_OWN_TOKEN_ONLY), ("B", LIMIT_LOCK_WAIT)] {
            let recorder = Recorder::default();
            let what =
                Fault::Hold { replica: "A".to_owned(), endpoint: Endpoint::Postgres, direction: Direction::Reply };
            recorder.note(Kind::FaultBegan { fault: 1, what });
            recorder.note(Kind::AdapterFailed { name: hanging.to_owned(), hangs: true, text: String::new() });
            let figures = Figures { effects_per_slot: 2, ..Figures::default() };
            let events = recorder.log().after(0);
            let advice =
                explain("lost-reply-to-release", &Setup::default(), &figures, &AdapterProfile::default(), &events);
            assert_eq!(advice.remedy, remedy);
        }
    }
}
