//! What all histories of a session have in common. Like the replicas of one program, the processes agree on the lease
//! and on who renews it. Each session also leaves out some faults, so that a bug which one fault shows at once cannot
//! end every session before a rarer one shows.

use domain::action::StoreError;
use domain::ids::Endpoint;
use rand::RngExt;
use rand::rngs::StdRng;

use super::faults::Fault;
use crate::plan::{Habits, LEASE_MS, Renewal, Requests, Survey};
use crate::script::LONG_LEASE_MS;

pub(super) struct Style {
    pub lease: Lease,
    /// Whether the library is asked to renew by itself.
    pub renew: bool,
    pub habits: Habits,
    pub naming: Naming,
    /// The faults, each with its weight.
    pub faults: Vec<(Fault, u32)>,
    pub stores: &'static [Endpoint],
    pub requests: Requests,
}

#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Lease {
    Short,
    /// It never ends during a history, so no expiry makes up for a missed wake-up or a forgotten entry in a queue.
    Long,
}

#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Naming {
    One,
    /// A and B share a name, and C has another. This needs nothing of the adapter.
    OnePerProcess,
    Several,
}

impl Lease {
    pub fn asked_ms(self) -> u64 {
        match self {
            Lease::Short => LEASE_MS,
            Lease::Long => LONG_LEASE_MS,
        }
    }
}

impl Style {
    /// The main choices take turns by `number`, so that even a few sessions have all of them.
    pub fn draw(survey: &Survey, number: u64, random: &mut StdRng) -> Style {
        let lease = if number % 5 == 2 { Lease::Long } else { Lease::Short };
        let renew = survey.renewing.renewal == Renewal::ByItself && number % 3 != 1;
        let naming = match number % 4 {
            _ if survey.profile.several_locks => Naming::Several,
            3 => Naming::OnePerProcess,
            _ => Naming::One,
        };
        let stores = survey.profile.info().uses;
        let applies = |fault: Fault| match fault {
            Fault::Delay => true,
            // Any other fault may rightly leave the lock taken for a lease.
            _ if lease == Lease::Long => false,
            Fault::ErrorReply => !StoreError::of(stores[0]).is_empty(),
            Fault::ScriptsForgotten => survey.uses_cached_scripts,
            Fault::Cancel => survey.profile.can_cancel,
            Fault::Cut | Fault::Reset | Fault::Kill => true,
        };
        let faults = Fault::WEIGHTS.into_iter().filter(|(fault, _)| applies(*fault));
        Style {
            lease,
            renew,
            habits: if renew { survey.renewing } else { survey.plain },
            naming,
            faults: faults.filter(|_| lease == Lease::Long || random.random_ratio(3, 4)).collect(),
            stores,
            requests: survey.requests,
        }
    }
}
