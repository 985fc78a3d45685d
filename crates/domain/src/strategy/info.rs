//! Static facts about a strategy, which the web UI, the scenario parser and the lock observer need without running it.

use super::listing::{self, Listing};
use crate::command::Binding;
use crate::ids::{CommandName, Endpoint, LockName, Slot};

#[derive(Clone, Copy, Debug)]
pub struct StrategyInfo {
    /// The strategy's name in scenario files, such as `pg-lease`.
    pub name: &'static str,
    /// How the strategy works, in one or two sentences for learners.
    pub text: &'static str,
    /// Variants of the same state machine, most of them broken on purpose.
    pub variants: &'static [Variant],
    pub scope: LockScope,
    /// Whether a grant expires.
    pub has_lease: bool,
    pub epochs: EpochSource,
    /// Where the lock is stored. The lab reads the lock's state from there, and the UI shows the location.
    pub lock_at: LockAt,
    /// The stores that the strategy itself needs. A guard may need more.
    pub uses: &'static [Endpoint],
    /// The state machine's transitions, as (source state, event, target state).
    pub transitions: &'static [(&'static str, &'static str, &'static str)],
    pub commands: Commands,
    /// How the stage shortens a long command. Each text only leaves out parts of the real one, marked with `…`.
    pub short_commands: Commands,
    /// The listing of the strategy itself (`None`), and those of the variants that the lesson shows.
    pub listings: &'static [(Option<&'static str>, Listing)],
}

/// Names of commands, each with the exact text that is sent.
pub type Commands = &'static [(CommandName, &'static str)];

/// A variant of a strategy: the same state machine with one small difference.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Variant {
    /// The variant's name, such as `no-owner-check` in `pg-lease/no-owner-check`.
    pub name: &'static str,
    /// Explains to learners how the variant differs from its strategy, in one sentence.
    pub text: &'static str,
    /// Whether the variant is broken on purpose. Each broken variant must have a scenario that makes it fail.
    pub broken: bool,
    /// The store commands that this variant overrides.
    pub commands: Commands,
}

impl Variant {
    /// A variant that is broken on purpose, and sends the commands of its strategy.
    pub const fn broken(name: &'static str, text: &'static str) -> Variant {
        Variant { name, text, broken: true, commands: &[] }
    }

    pub const fn with_commands(self, commands: Commands) -> Variant {
        Variant { commands, ..self }
    }
}

/// The variant `sync-standby`, for strategies whose lock is a committed row. The lab starts a Postgres standby, and
/// each commit waits for that standby.
pub const SYNC_STANDBY: Variant = Variant {
    name: "sync-standby",
    text: "Postgres confirms a commit only after its standby has received it. A failover then loses no lock, but no \
           replica gets the lock while the standby is down.",
    broken: false,
    commands: &[],
};

/// What one lock protects.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub enum LockScope {
    /// One lock per schedule.
    Schedule,
    /// One lock per slot, that is, per firing of a schedule.
    Slot,
}

impl LockScope {
    /// The name of the lock that an attempt at this slot competes for.
    pub fn lock_of(self, slot: &Slot) -> LockName {
        match self {
            LockScope::Schedule => slot.schedule.clone(),
            LockScope::Slot => slot.to_string(),
        }
    }
}

/// Where the store keeps the lock.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Hash)]
pub enum LockAt {
    /// There is no lock.
    #[default]
    Nowhere,
    /// The lock is supplied by the user, and the lab cannot read its state from the store.
    Hidden,
    /// A row of the table `locks`, named after the lock.
    LocksRow,
    /// A row of the table `slot_claims`, named after the lock.
    SlotRow,
    /// A row of the table `row_locks`, named after the lock and locked by an open transaction.
    RowLock,
    /// A Redis key on nodes 1 to `nodes`. The key is [`Param::KEY`](crate::event::Param::KEY) followed by the lock's
    /// name. A replica holds the lock if at least `quorum` nodes store its token.
    Keys { nodes: u8, quorum: u8 },
    /// An advisory lock of a Postgres session. Its key is the 64-bit hash of the lock's name.
    Advisory,
    /// A row of the table `slot_jobs`, named after the lock and locked by an open transaction.
    JobRow,
    /// A Redis list on node 1. A worker claims a job by moving it from the queue to its own list.
    Queue,
    /// A Kubernetes Lease object in etcd.
    LeaseObject,
    /// The oldest key under `/locks/NAME/` in etcd.
    EtcdQueue,
    /// The node with the lowest number under `/locks/NAME` in ZooKeeper.
    ZooKeeperQueue,
}

impl LockAt {
    pub fn binding(self) -> Option<Binding> {
        match self {
            LockAt::RowLock | LockAt::JobRow => Some(Binding::Transaction),
            LockAt::Advisory | LockAt::Queue | LockAt::ZooKeeperQueue => Some(Binding::Session),
            _ => None,
        }
    }
}

/// Where a grant's epoch (its fencing token) comes from. Granted epochs are stored in the table `lock_epochs`.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub enum EpochSource {
    /// Grants have no epoch.
    None,
    /// The statement that grants the lock also increments the lock's epoch.
    Granted,
    /// The replica takes a number from a Postgres sequence before acquiring the lock, and stores it as the lock's epoch
    /// after the grant. It does so only if a configured guard checks epochs.
    Minted,
    /// The epoch is the revision number that the store assigned to the grant. The replica copies it to `lock_epochs`
    /// only if a configured guard checks epochs.
    Own,
}

impl StrategyInfo {
    pub fn variant(&self, name: &str) -> Option<&'static Variant> {
        self.variants.iter().find(|variant| variant.name == name)
    }

    pub fn listing(&self, variant: Option<&str>) -> Listing {
        self.listings.iter().find(|(name, _)| *name == variant).map_or(listing::GENERAL, |(_, lines)| lines)
    }

    /// Whether grants carry an epoch. `are_needed` says whether a guard checks them.
    pub fn has_epochs(&self, are_needed: bool) -> bool {
        match self.epochs {
            EpochSource::None => false,
            EpochSource::Granted => true,
            EpochSource::Minted | EpochSource::Own => are_needed,
        }
    }

    /// Returns the event that causes the transition from `from` to `to`. Each pair of states has at most one
    /// transition.
    pub fn on(&self, from: &str, to: &str) -> Option<&'static str> {
        self.transitions.iter().find(|(source, _, target)| *source == from && *target == to).map(|(_, event, _)| *event)
    }

    /// Like [`StrategyInfo::command`], but takes the variant by name. Returns an empty text if there is no such
    /// command.
    pub fn text_of(&self, variant: Option<&str>, name: CommandName) -> &'static str {
        self.command(variant.and_then(|variant| self.variant(variant)), name).unwrap_or_default()
    }

    /// The texts of the commands in `names`. Commands that the strategy or variant does not have are left out.
    pub fn texts(&self, variant: Option<&str>, names: &[CommandName]) -> Vec<&'static str> {
        names.iter().map(|name| self.text_of(variant, *name)).filter(|text| !text.is_empty()).collect()
    }

    /// The text of a command, as the strategy or its variant sends it.
    pub fn command(&self, variant: Option<&Variant>, name: CommandName) -> Option<&'static str> {
        let overrides = variant.map_or(&[][..], |variant| variant.commands);
        overrides.iter().chain(self.commands).find(|(command, _)| *command == name).map(|(_, text)| *text)
    }
}
