//! The parts of the stage that a run's set-up decides, and that no event changes.

use locks::guard::Guard;
use locks::ids::Endpoint;
use locks::setup::Setup;
use locks::strategy::{Anchor, LockAt, listing};
use serde::{Deserialize, Serialize};

/// A lease of this length does not expire while anybody watches, so the stage leaves it out.
const ENDLESS_LEASE_MS: u64 = 600_000;

#[derive(Clone, Debug, Default, PartialEq, Eq, Hash, Serialize, Deserialize)]
pub struct Scenery {
    /// The strategy's name, with its variant.
    pub strategy: String,
    /// The name of the job that the stage follows: the first one in the catalog.
    pub schedule: String,
    pub cron: String,
    pub replicas: Vec<String>,
    pub lines: Vec<Line>,
    pub store: StoreKind,
    /// The product that keeps the lock, such as `Postgres`.
    pub store_name: String,
    pub guards: Vec<Guard>,
}

#[derive(Clone, Debug, PartialEq, Eq, Hash, Serialize, Deserialize)]
pub struct Line {
    /// `None` for the method's signature.
    pub anchor: Option<Anchor>,
    pub text: String,
}

/// What the store's card shows.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Hash, Serialize, Deserialize)]
pub enum StoreKind {
    /// There is no lock, so the card shows the job's row in the catalog.
    #[default]
    Catalog,
    /// A Redis key whose expiry plays no part.
    PlainKey,
    LeaseKey,
    LeaseRow,
    /// The row of a tick, with its state and version.
    Claim,
    /// The same key on several Redis nodes.
    Nodes(u8),
    /// Any other lock whose holder the lab can read.
    Holder,
    /// An own lock that the lab cannot read.
    Hidden,
}

impl Scenery {
    pub fn of(setup: &Setup) -> Scenery {
        let info = setup.info(&setup.strategy);
        let is_endless = setup.lease_ms >= ENDLESS_LEASE_MS;
        let store = match info.map_or(LockAt::Hidden, |info| info.lock_at) {
            LockAt::Nowhere => StoreKind::Catalog,
            LockAt::Keys { nodes: 1, .. } if is_endless => StoreKind::PlainKey,
            LockAt::Keys { nodes: 1, .. } => StoreKind::LeaseKey,
            LockAt::Keys { nodes, .. } => StoreKind::Nodes(nodes),
            LockAt::LocksRow => StoreKind::LeaseRow,
            LockAt::SlotRow => StoreKind::Claim,
            LockAt::Hidden => StoreKind::Hidden,
            _ => StoreKind::Holder,
        };
        let body = info.map_or(listing::GENERAL, |info| info.listing(setup.strategy.variant.as_deref()));
        let checks = store != StoreKind::PlainKey && !setup.handler.is_stubborn();
        let (schedule, cron) = setup.catalog().into_iter().next().map(|job| (job.name, job.cron)).unwrap_or_default();
        Scenery {
            strategy: setup.strategy.to_string(),
            lines: lines(&cron, setup.every_s, body, checks, &setup.guard),
            schedule,
            cron,
            replicas: setup.replicas.clone(),
            store,
            store_name: product(info.and_then(|info| info.uses.first().copied()).unwrap_or(Endpoint::Postgres)).into(),
            guards: setup.guard.clone(),
        }
    }

    pub fn has_line(&self, anchor: Anchor) -> bool {
        self.lines.iter().any(|line| line.anchor == Some(anchor))
    }

    /// The index of the line with this anchor. If the listing has none, the line that does that part's work instead.
    pub fn line_of(&self, anchor: Anchor) -> usize {
        let found = self.lines.iter().position(|line| line.anchor == Some(anchor));
        found.unwrap_or_else(|| match anchor {
            Anchor::Look | Anchor::Skip => self.line_of(Anchor::Acquire),
            Anchor::Check => self.line_of(Anchor::Pay),
            Anchor::Release | Anchor::Audit => self.lines.len().saturating_sub(1),
            Anchor::Tick | Anchor::Acquire | Anchor::Work | Anchor::Pay => 0,
        })
    }

    pub fn has_lock(&self) -> bool {
        self.store != StoreKind::Catalog
    }

    /// Whether the bank looks at fencing tokens. The stage shows them only then.
    pub fn is_fenced(&self) -> bool {
        self.guards.iter().any(|guard| guard.needs_epoch())
    }
}

/// Puts the annotation and the signature before `body`. Without `checks`, the payment is unconditional.
fn lines(cron: &str, every_s: u64, body: listing::Listing, checks: bool, guards: &[Guard]) -> Vec<Line> {
    let annotation = match cron {
        "" => format!("@Scheduled(fixedRate = {})", every_s.saturating_mul(1000)),
        cron => format!("@Scheduled(cron = \"{cron}\")"),
    };
    let head = [
        Line { anchor: Some(Anchor::Tick), text: annotation },
        Line { anchor: None, text: "void settleInvoices() {".to_owned() },
    ];
    let body = body.iter().filter(|(anchor, _)| checks || *anchor != Anchor::Check).map(|(anchor, text)| {
        let text = if checks { text } else { text.trim_start() };
        Line { anchor: Some(*anchor), text: format!("  {}", text.replace("pay(total)", &payment(guards))) }
    });
    head.into_iter().chain(body).collect()
}

/// The call that pays, with what the bank's checks need.
fn payment(guards: &[Guard]) -> String {
    let fence = if guards.iter().any(|guard| guard.needs_epoch()) { ", fence" } else { "" };
    let key = if guards.contains(&Guard::UniqueSlot) { ", key" } else { "" };
    format!("pay(total{fence}{key})")
}

fn product(store: Endpoint) -> &'static str {
    match store {
        Endpoint::Postgres | Endpoint::PostgresReplica => "Postgres",
        Endpoint::Redis(_) | Endpoint::RedisReplica(_) => "Redis",
        Endpoint::Etcd => "etcd",
        Endpoint::ZooKeeper => "ZooKeeper",
        Endpoint::Bank => "the bank",
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn every_listing_sends_what_the_bank_checks() {
        for info in locks::strategy::ALL {
            for (guard, call) in [(Guard::UniqueSlot, "pay(total, key)"), (Guard::MaxSeen, "pay(total, fence)")] {
                let scenery =
                    Scenery::of(&Setup { strategy: info.name.into(), guard: vec![guard], ..Setup::default() });
                assert!(scenery.lines[scenery.line_of(Anchor::Pay)].text.contains(call), "{}", info.name);
            }
        }
    }
}
