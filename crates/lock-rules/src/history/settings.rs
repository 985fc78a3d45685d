//! What all histories of a session have in common. Like the replicas of one program, the processes agree on the lease
//! and on who renews it. Each session also leaves out some faults, so that a bug which one fault shows at once cannot
//! end every session before a rarer one shows.

use domain::action::StoreError;
use domain::ids::Endpoint;
use rand::RngExt;
use rand::rngs::StdRng;

use super::faults::RandomFault;
use crate::plan::{LEASE_MS, LeaseBehaviour, LockBaseline, RenewalMode, RequestCounts};
use crate::script::LONG_LEASE_MS;

pub(super) struct SessionSettings {
    pub lease: LeaseLength,
    /// Whether the library is asked to renew by itself.
    pub library_renews: bool,
    pub behaviour: LeaseBehaviour,
    pub lock_names: LockNames,
    /// The faults, each with its weight.
    pub faults: Vec<(RandomFault, u32)>,
    pub stores: &'static [Endpoint],
    pub requests: RequestCounts,
}

#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum LeaseLength {
    Short,
    /// It never ends during a history, so no expiry makes up for a missed wake-up or a forgotten entry in a queue.
    Long,
}

#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum LockNames {
    One,
    /// A and B share a name, and C has another. This needs nothing of the adapter.
    OnePerProcess,
    Several,
}

impl LeaseLength {
    pub fn asked_ms(self) -> u64 {
        match self {
            LeaseLength::Short => LEASE_MS,
            LeaseLength::Long => LONG_LEASE_MS,
        }
    }
}

impl SessionSettings {
    /// The main choices take turns by `session_number`, so that even a few sessions have all of them.
    pub fn draw(baseline: &LockBaseline, session_number: u64, random: &mut StdRng) -> SessionSettings {
        let lease = if session_number % 5 == 2 { LeaseLength::Long } else { LeaseLength::Short };
        let library_renews = baseline.renewing.renewal == RenewalMode::ByItself && session_number % 3 != 1;
        let lock_names = match session_number % 4 {
            _ if baseline.profile.several_locks => LockNames::Several,
            3 => LockNames::OnePerProcess,
            _ => LockNames::One,
        };
        let stores = baseline.profile.info().uses;
        let is_applicable = |fault: RandomFault| match fault {
            RandomFault::Delay => true,
            // Any other fault may rightly leave the lock taken for a lease.
            _ if lease == LeaseLength::Long => false,
            RandomFault::ErrorReply => !StoreError::of(stores[0]).is_empty(),
            RandomFault::ScriptsForgotten => baseline.uses_cached_scripts,
            RandomFault::Cancel => baseline.profile.can_cancel,
            RandomFault::Cut | RandomFault::Reset | RandomFault::Kill => true,
        };
        let applicable_faults = RandomFault::WEIGHTS.into_iter().filter(|(fault, _)| is_applicable(*fault));
        SessionSettings {
            lease,
            library_renews,
            behaviour: if library_renews { baseline.renewing } else { baseline.plain },
            lock_names,
            faults: applicable_faults.filter(|_| lease == LeaseLength::Long || random.random_ratio(3, 4)).collect(),
            stores,
            requests: baseline.requests,
        }
    }
}
