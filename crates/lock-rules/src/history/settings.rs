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
    pub renew: bool,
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
    /// The main choices take turns by `number`, so that even a few sessions have all of them.
    pub fn draw(baseline: &LockBaseline, number: u64, random: &mut StdRng) -> SessionSettings {
        let lease = if number % 5 == 2 { LeaseLength::Long } else { LeaseLength::Short };
        let renew = baseline.renewing.renewal == RenewalMode::ByItself && number % 3 != 1;
        let lock_names = match number % 4 {
            _ if baseline.profile.several_locks => LockNames::Several,
            3 => LockNames::OnePerProcess,
            _ => LockNames::One,
        };
        let stores = baseline.profile.info().uses;
        let applies = |fault: RandomFault| match fault {
            RandomFault::Delay => true,
            // Any other fault may rightly leave the lock taken for a lease.
            _ if lease == LeaseLength::Long => false,
            RandomFault::ErrorReply => !StoreError::of(stores[0]).is_empty(),
            RandomFault::ScriptsForgotten => baseline.uses_cached_scripts,
            RandomFault::Cancel => baseline.profile.can_cancel,
            RandomFault::Cut | RandomFault::Reset | RandomFault::Kill => true,
        };
        let faults = RandomFault::WEIGHTS.into_iter().filter(|(fault, _)| applies(*fault));
        SessionSettings {
            lease,
            renew,
            behaviour: if renew { baseline.renewing } else { baseline.plain },
            lock_names,
            faults: faults.filter(|_| lease == LeaseLength::Long || random.random_ratio(3, 4)).collect(),
            stores,
            requests: baseline.requests,
        }
    }
}
