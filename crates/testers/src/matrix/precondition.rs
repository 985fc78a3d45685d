//! Checks that a fault got its chance, and that the result is the fault's doing. Each script rests on preconditions,
//! such as "A held the lock when the fault struck". If the log shows that one did not hold, the cell is inconclusive.
//!
//! In all scripts, the fault strikes A, and B competes with it.

use std::collections::BTreeMap;
use std::sync::Arc;

use domain::event::{Event, Kind, LoggedWhy, Reply, Why};
use domain::ids::AttemptId;
use domain::log_model::Attempt;
use domain::strategy::own::protocol::AdapterReply;

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Precondition {
    /// A got the lock that the fault is meant to strike.
    AGotTheLock,
    /// B put its question to the store, and was not stopped by an error of its own.
    BReachedTheStore,
    /// No lease ran out while the script kept its holder waiting. That would be a pause, which is another fault.
    NoLeaseExpired,
    /// The fault outlasted A's lease, so that B got the lock.
    LeaseExpired,
    /// Like `LeaseExpired`, except if the library renews by itself.
    UnrenewedLeaseExpired,
}

impl Precondition {
    /// Whether the precondition is about the end of a lease, which a lock may keep from B for good reasons of its own.
    pub(super) fn needs_takeover(self) -> bool {
        matches!(self, Precondition::LeaseExpired | Precondition::UnrenewedLeaseExpired)
    }
}

/// When the store frees a lock that its holder does not release.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Expiry {
    /// At the end of a lease.
    AfterMs(u64),
    /// When the holder's session or transaction ends. Such a lock rightly keeps B out while A lives.
    WithSession,
    Never,
}

/// What the preconditions need to know about a run.
pub(super) struct PreconditionFacts {
    attempts: BTreeMap<AttemptId, Attempt>,
    /// Whether B's latest attempt ended with an error, or never ended.
    rival_failed: bool,
    renews_by_itself: bool,
    expiry: Expiry,
}

impl PreconditionFacts {
    pub(super) fn of(events: &[Arc<Event>], expiry: Expiry) -> PreconditionFacts {
        let mut facts =
            PreconditionFacts { attempts: BTreeMap::new(), rival_failed: false, renews_by_itself: false, expiry };
        for event in events {
            match &event.kind {
                Kind::SlotDue { attempt, .. } if attempt.replica == "B" => facts.rival_failed = true,
                Kind::Finished { attempt, why, .. } if attempt.replica == "B" => {
                    facts.rival_failed =
                        matches!(why, LoggedWhy::Known(Why::NotSent | Why::NoAnswer | Why::AdapterError));
                }
                Kind::Answered { name, reply: Reply::Adapter { line, .. }, .. } => {
                    facts.renews_by_itself |=
                        AdapterReply::parse(name.as_str(), line).is_ok_and(|answer| answer.renews);
                }
                _ => {}
            }
            if let Some(id) = event.kind.attempt() {
                facts.attempts.entry(id.clone()).or_default().apply(event);
            }
        }
        facts
    }

    /// Explains why the run proves nothing, if `precondition` did not hold. `is_harmless` says whether the job was
    /// unharmed.
    pub(super) fn why_unmet(&self, precondition: Precondition, is_harmless: bool) -> Option<String> {
        let is_kept_out = is_harmless && !self.got_the_lock("B");
        match precondition {
            Precondition::AGotTheLock if !self.got_the_lock("A") => {
                Some("A did not get the lock, so the fault struck no holder".to_owned())
            }
            Precondition::BReachedTheStore if is_kept_out && self.rival_failed => {
                Some("B got no proper answer from the store, so it is unknown whether the lock kept B out".to_owned())
            }
            Precondition::NoLeaseExpired if self.was_taken_after_expiry() => Some(
                "a lease ran out while its holder waited for the script, so the run shows a pause instead".to_owned(),
            ),
            Precondition::LeaseExpired | Precondition::UnrenewedLeaseExpired
                if is_kept_out && self.got_the_lock("A") =>
            {
                self.why_no_takeover(precondition)
            }
            _ => None,
        }
    }

    /// Explains what is wrong if A kept the lock through the fault. `None` if the lock may do that.
    fn why_no_takeover(&self, precondition: Precondition) -> Option<String> {
        match self.expiry {
            Expiry::WithSession => None,
            Expiry::AfterMs(_) if precondition == Precondition::UnrenewedLeaseExpired && self.renews_by_itself => None,
            Expiry::AfterMs(lease_ms) => Some(format!(
                "B never got the lock, although A's lease of {lease_ms} ms should have ended. Check the expiry that \
                 acquire sets, and its unit. If the library has a longer lease, give that with --lease-ms"
            )),
            Expiry::Never => Some(
                "B never got the lock, but this lock is not freed even when its holder is killed, so one crash blocks \
                 the job for good. Give the lock an expiry, or tie it to a session"
                    .to_owned(),
            ),
        }
    }

    /// Whether the replica's latest attempt got the lock.
    fn got_the_lock(&self, replica: &str) -> bool {
        let latest = self.attempts.iter().rfind(|(id, _)| id.replica == replica);
        latest.is_some_and(|(_, attempt)| attempt.held_us().is_some())
    }

    /// Whether an attempt got the lock while another was still inside, but past the end of its lease.
    fn was_taken_after_expiry(&self) -> bool {
        let grants: Vec<u64> = self.attempts.values().filter_map(Attempt::granted_us).collect();
        self.attempts.values().filter(|attempt| attempt.entered.is_some()).any(|holder| {
            let by_lease = || match self.expiry {
                Expiry::AfterMs(lease_ms) => Some(holder.granted_us()? + lease_ms * 1000),
                Expiry::WithSession | Expiry::Never => None,
            };
            let Some(end_us) = holder.trusted_until_us().or_else(by_lease) else { return false };
            let overstay = end_us..holder.left_us().unwrap_or(u64::MAX);
            grants.iter().any(|at_us| overstay.contains(at_us))
        })
    }
}

#[cfg(test)]
mod tests {
    use domain::event::{CommandName, Source};
    use domain::ids::{CommandId, Slot, Token};
    use domain::machine::Outcome;

    use super::*;

    fn id(replica: &str) -> AttemptId {
        AttemptId { replica: replica.to_owned(), incarnation: 1, n: 1 }
    }

    fn at(ms: u64, kind: Kind) -> Arc<Event> {
        Arc::new(Event { seq: ms, at_us: ms * 1000, until_us: None, source: Source::Runner, kind })
    }

    fn holds(ms: u64, replica: &str) -> Vec<Arc<Event>> {
        let granted = Kind::Granted {
            attempt: id(replica),
            lock: String::new(),
            token: Token(String::new()),
            epoch: None,
            trusted_until_us: None,
            nodes: Vec::new(),
        };
        vec![at(ms, granted), at(ms, Kind::Entered { attempt: id(replica), lock: String::new(), epoch: None })]
    }

    fn skips(replica: &str, why: Why) -> Vec<Arc<Event>> {
        let slot = Slot { schedule: String::new(), fire_ms: 0 };
        vec![at(9000, Kind::Finished { attempt: id(replica), slot, outcome: Outcome::Skipped, why: why.into() })]
    }

    fn is_met(precondition: Precondition, parts: &[Vec<Arc<Event>>]) -> bool {
        PreconditionFacts::of(&parts.concat(), Expiry::AfterMs(3000)).why_unmet(precondition, true).is_none()
    }

    #[test]
    fn fault_needs_a_holder() {
        assert!(is_met(Precondition::AGotTheLock, &[holds(0, "A")]));
        assert!(!is_met(Precondition::AGotTheLock, &[skips("A", Why::NoAnswer), holds(0, "B")]));
    }

    #[test]
    fn rival_with_an_error_was_not_kept_out_by_the_lock() {
        assert!(is_met(Precondition::BReachedTheStore, &[holds(0, "A"), skips("B", Why::Busy)]));
        assert!(!is_met(Precondition::BReachedTheStore, &[holds(0, "A"), skips("B", Why::AdapterError)]));
    }

    #[test]
    fn lock_that_is_taken_after_the_lease_says_nothing_about_a_store_fault() {
        assert!(is_met(Precondition::NoLeaseExpired, &[holds(0, "A"), holds(2900, "B")]));
        assert!(!is_met(Precondition::NoLeaseExpired, &[holds(0, "A"), holds(3100, "B")]));
        let left = at(3000, Kind::Left { attempt: id("A"), lock: String::new(), why: Why::GrantExpired.into() });
        assert!(is_met(Precondition::NoLeaseExpired, &[holds(0, "A"), vec![left], holds(3100, "B")]));
    }

    #[test]
    fn run_is_inconclusive_if_a_lock_that_never_expires_keeps_b_out() {
        let kept = PreconditionFacts::of(&[holds(0, "A"), skips("B", Why::Busy)].concat(), Expiry::Never);
        assert!(kept.why_unmet(Precondition::LeaseExpired, true).is_some());
        assert!(kept.why_unmet(Precondition::UnrenewedLeaseExpired, true).is_some());
        assert_eq!(kept.why_unmet(Precondition::LeaseExpired, false), None, "a missed slot is a result");
    }

    #[test]
    fn pause_is_inconclusive_if_the_lease_never_ends() {
        assert!(is_met(Precondition::LeaseExpired, &[holds(0, "A"), holds(3100, "B")]));
        let kept = [holds(0, "A"), skips("B", Why::Busy)].concat();
        assert!(!is_met(Precondition::UnrenewedLeaseExpired, std::slice::from_ref(&kept)));
        assert_eq!(
            PreconditionFacts::of(&kept, Expiry::WithSession).why_unmet(Precondition::LeaseExpired, true),
            None,
            "the lock has no lease"
        );
        assert_eq!(
            PreconditionFacts::of(&kept, Expiry::AfterMs(3000)).why_unmet(Precondition::LeaseExpired, false),
            None,
            "a missed slot is a result"
        );
        let renews = Kind::Answered {
            attempt: Some(id("A")),
            lock: String::new(),
            command: CommandId(1),
            name: CommandName::Acquire.into(),
            reply: Reply::Adapter { line: r#"{"granted":true,"renews":true}"#.to_owned(), valid_until: None },
            took_us: 1,
        };
        let renewed = [kept, vec![at(0, renews)]];
        assert!(is_met(Precondition::UnrenewedLeaseExpired, &renewed) && !is_met(Precondition::LeaseExpired, &renewed));
    }
}
