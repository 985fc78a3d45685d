//! Learns from the healthy run which items a tick has, so that the other runs can expect them and strike among them.
//!
//! ```text
//! 10  a b c     20  a b c     30  a b c      a, b and c are due at every tick
//! 10  1 2 3     20  4 5 6     30  7 8        nothing is due, so nobody can tell whether a tick is complete
//! ```

use std::collections::{BTreeMap, BTreeSet};

use domain::item;

use crate::history::History;

#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct TickItems {
    /// The items that every tick has paid. Empty if they vary.
    pub due: Vec<String>,
    /// At how many items of a tick the bank can hold the job.
    pub count: usize,
}

impl TickItems {
    pub fn of(healthy: &History) -> TickItems {
        if healthy.profile.is_poller {
            return TickItems { due: Vec::new(), count: item::ENQUEUED_AT_ONCE };
        }

        let mut items = if healthy.profile.is_aligned { of_aligned(healthy) } else { of_unaligned(healthy) };
        // Such a job makes no call between its rows.
        if healthy.pays_by_rows() && healthy.jobs().iter().all(|job| job.item.is_none()) {
            items.count = 0;
        }
        items
    }
}

/// The items that were paid, by tick.
fn paid_items(history: &History) -> BTreeMap<i64, BTreeSet<&str>> {
    let mut ticks: BTreeMap<i64, BTreeSet<&str>> = BTreeMap::new();
    for payment in &history.payments {
        ticks.entry(payment.slot.fire_ms).or_default().extend(item::of_slot(&payment.slot));
    }
    ticks
}

fn of_aligned(history: &History) -> TickItems {
    // Judging begins within a tick, which the replicas may have joined halfway through their start.
    let began_ms = history.judging_began_ms().unwrap_or(i64::MAX);
    let unjudged = history.payments.iter().take_while(|payment| payment.at_ms <= began_ms);
    let first_tick_ms = unjudged.map(|payment| payment.slot.fire_ms + 1).max().unwrap_or(i64::MIN);
    let mut ticks = paid_items(history).split_off(&first_tick_ms);

    // The end of the run may have cut the newest tick short.
    let newest = ticks.pop_last().map(|(_, items)| items).unwrap_or_default();
    let Some(first) = ticks.values().next() else { return TickItems::default() };
    let are_same = ticks.values().all(|items| items == first) && newest.is_subset(first);
    let is_repeated = ticks.len() > 1 || newest == *first;

    TickItems {
        due: if are_same && is_repeated { first.iter().map(|name| (*name).to_owned()).collect() } else { Vec::new() },
        count: ticks.values().map(BTreeSet::len).min().unwrap_or(0),
    }
}

/// Each item has ticks of its own here. So the items are the same if all came about equally often.
fn of_unaligned(history: &History) -> TickItems {
    let mut tick_counts: BTreeMap<&str, usize> = BTreeMap::new();
    for name in paid_items(history).into_values().flatten() {
        *tick_counts.entry(name).or_default() += 1;
    }

    let least = tick_counts.values().copied().min().unwrap_or(0);
    if least >= 2 && tick_counts.values().all(|count| *count <= least + 1) && tick_counts.len() <= item::MAX_PER_TICK {
        return TickItems { count: tick_counts.len(), due: tick_counts.into_keys().map(str::to_owned).collect() };
    }

    // A pause of half a period parts one run of the job from the next. The end may have cut the newest short.
    let half_ms = history.profile.period_ms() / 2;
    let runs = history.payments.chunk_by(|one, next| next.at_ms - one.at_ms < half_ms).rev().skip(1);
    let counts = runs.map(|run| BTreeSet::from_iter(run.iter().filter_map(|paid| item::of_slot(&paid.slot))).len());
    TickItems { due: Vec::new(), count: counts.min().unwrap_or(0) }
}

/// Whether the job pays items, but the log does not say which of them a tick must have.
pub(crate) fn are_unknown(history: &History) -> bool {
    if !history.names_items() || history.profile.is_poller || !history.due_items.is_empty() {
        return false;
    }
    history.trial != domain::application::Trial::Healthy || TickItems::of(history).due.is_empty()
}
