//! Fills the lock's lane from what the lab has read in the store, by the same rules as the store's card. If the lab
//! cannot read a lock, the lane shows what the replicas were told.

use std::collections::{BTreeMap, BTreeSet};

use domain::event::{CommandName, Event, Kind};
use domain::ids::AttemptId;
use domain::machine::LockState;
use domain::strategy::LockAt;

use super::{ItemHandle, MIN_LABELLED_MS, TimelineReader, words};
use crate::order::MAX_LAG_US;
use crate::store::{StoreChange, StoreReader, claim_state};
use crate::timeline::{Lane, MarkKind};
use crate::{ClaimState, Frame, LockHolder, NodeSnapshot, StoreKind, WorkloadKind, span};

/// The end of a lease has moved if two readings differ by more than this.
const MOVED_MS: u64 = 100;
/// If more of a lease is gone at its first reading, its bar names what is left, as the store's card does.
const LATE_READING_MS: u64 = 500;

#[derive(Default)]
pub(super) struct HoldTracker {
    /// Reads the keys on the nodes of a quorum lock.
    nodes: (StoreReader, Frame),
    /// Reads each lock. Some strategies have one for each tick.
    readers: BTreeMap<String, (StoreReader, Frame)>,
    open: BTreeMap<String, OpenHold>,
    /// When each replica last sent a release, or got the answer to one.
    releases: BTreeMap<String, i64>,
    /// The replicas whose release has no answer yet.
    releasing: BTreeSet<String>,
    /// The fault that has hit the store since the latest hold began, worded to follow "lost in …".
    pub store_fault: Option<&'static str>,
    /// Whether the latest hold has ended by its expiry.
    pub has_expired: bool,
    /// After how long Postgres ends an idle session that has a lock.
    idle_limit_ms: Option<u64>,
}

struct OpenHold {
    bar: ItemHandle,
    /// `None` if the lab cannot tell whose token the store has.
    holder: Option<String>,
    /// The attempt that the store last named as its owner.
    attempt: Option<AttemptId>,
    until_ms: Option<i64>,
    /// The length of the lease. `None` if it has none, or began before the timeline.
    lease_ms: Option<u64>,
    fencing_token: Option<u64>,
    renewals: usize,
    is_released: bool,
    /// The length that is left of the lease, if somebody has shortened it.
    cut_ms: Option<u64>,
    /// The most nodes that have had the holder's key.
    votes: usize,
    claim: Option<ClaimState>,
}

impl OpenHold {
    /// Takes note of the lease's real end.
    fn end_at(&mut self, end_ms: i64) {
        let ms = end_ms.saturating_sub(self.bar.since_ms).max(0).unsigned_abs();
        let is_cut = self.lease_ms.is_some_and(|lease_ms| ms.saturating_add(MIN_LABELLED_MS) < lease_ms);
        self.cut_ms = is_cut.then(|| ms.saturating_add(500) / 1000 * 1000);
    }
}

impl HoldTracker {
    pub fn note_tokens(&mut self, event: &Event) {
        self.nodes.0.note_tokens(event);
    }

    pub fn is_held_by_other_than(&self, replica: &str) -> bool {
        self.open.values().any(|hold| hold.holder.as_deref() != Some(replica))
    }

    /// Whether the holder has sent its release.
    fn is_released(&self, lock: &str) -> bool {
        self.open.get(lock).and_then(|hold| hold.holder.as_ref()).is_some_and(|name| self.releases.contains_key(name))
    }

    /// The holder of a quorum lock, if this node has its key.
    pub fn holder_on(&self, node: u8) -> Option<&str> {
        let holder = self.nodes.1.store.nodes.get(usize::from(node).checked_sub(1)?)?.holder.as_ref()?;
        Some(&holder.replica)
    }
}

impl TimelineReader<'_> {
    pub(super) fn handle_hold_event(&mut self, event: &Event) {
        let store = self.config.store;
        match &event.kind {
            _ if self.timeline.store.is_none() || store == StoreKind::Catalog => {}
            Kind::Row { key, row: Some(row), .. } if store == StoreKind::Claim => {
                let owner = row.get("owner").and_then(|owner| owner.as_str()?.parse::<AttemptId>().ok());
                claim_state(&event.kind).into_iter().for_each(|state| self.read_claim(key, state, owner.clone()));
            }
            Kind::StoreSays { lock, epoch, owner, .. } => {
                self.read_lock(lock, *epoch, event);
                if let Some(hold) = self.holds.open.get_mut(lock).filter(|_| owner.is_some()) {
                    hold.attempt.clone_from(owner);
                }
            }
            Kind::Key { .. } => self.read_key(event),
            Kind::Granted { attempt, lock, epoch, .. } if store == StoreKind::Hidden => {
                self.end_hold(lock, Some((MarkKind::Loss, vec![format!("passes to {}", attempt.replica)])));
                self.begin_hold(lock, Some(&attempt.replica), None, *epoch, None);
            }
            Kind::Granted { attempt, lock, epoch: Some(token), .. } if self.config.is_fenced() => {
                self.add_fencing_token(lock, &attempt.replica, *token);
            }
            Kind::SessionOpened { settings, .. } => {
                let limit = settings.iter().find(|(name, _)| name.starts_with("idle_"));
                let limit_ms = limit.and_then(|(_, ms)| ms.strip_suffix("ms")?.parse().ok()).filter(|ms| *ms > 0);
                self.holds.idle_limit_ms = limit_ms.or(self.holds.idle_limit_ms);
            }
            Kind::Answered { name, .. } if name.known().is_some_and(ends_grant) => {
                let Some(replica) = event.replica() else { return };
                self.holds.releases.insert(replica.to_owned(), self.now_ms);
                self.holds.releasing.remove(replica);
            }
            Kind::Extended { attempt, .. } => self.renew(&attempt.replica),
            Kind::Sent { attempt, command, lock, .. } if command.name.known().is_some_and(ends_grant) => {
                let Some(replica) = event.replica() else { return };
                let is_first = self.holds.releases.insert(replica.to_owned(), self.now_ms).is_none();
                self.holds.releasing.insert(replica.to_owned());
                let is_own = self.holds.open.get(lock).is_some_and(|hold| hold.holder.as_deref() == Some(replica));
                if let Some(id) = attempt.as_ref().filter(|_| is_own && is_first) {
                    self.name_release_without_job(id);
                }
                if is_own && store == StoreKind::Hidden {
                    self.end_hold(lock, Some((MarkKind::Release, words(["released"]))));
                }
            }
            _ => {}
        }
    }

    fn read_lock(&mut self, lock: &str, fencing_token: Option<u64>, event: &Event) {
        let (reader, frame) = self.holds.readers.entry(lock.to_owned()).or_default();
        let known = frame.store.path.len();
        let before = frame.store.holder().cloned();
        let shift = reader.apply(frame, event, self.clock);
        let store = frame.store.clone();
        let has_expired = store.path[known.min(store.path.len())..].contains(&LockState::Expired);
        let expiry_ms = store.expired.as_ref().map_or(self.now_ms, |(_, end_ms)| *end_ms);
        self.holds.has_expired = store.state() == LockState::Expired;
        if self.config.store == StoreKind::Claim {
            // After a failover, no row reports that it is gone.
            let is_gone = before.is_some() && store.state() == LockState::Free && self.holds.store_fault.is_some();
            if is_gone && !self.holds.is_released(lock) {
                self.end_early(lock, None);
            }
            // The row stays as it is. Only the next replica that reads it acts on the silence.
            if let Some(owner) = before.filter(|_| has_expired && self.holds.open.contains_key(lock)) {
                let names = vec![format!("{} has been silent too long", owner.replica), "times out".to_owned()];
                self.at_time(expiry_ms, |reader| _ = reader.begin(Lane::Lock, MarkKind::Expiry, names));
            }
            return;
        }
        let identity =
            |holder: Option<&LockHolder>| holder.map(|holder| (holder.replica.clone(), holder.token.clone()));
        let is_held = store.state() == LockState::Held;
        if has_expired {
            self.at_time(expiry_ms, |reader| reader.end_hold(lock, Some((MarkKind::Expiry, words(["expires"])))));
        } else if !is_held || identity(before.as_ref()) != identity(store.holder()) {
            self.end_early(lock, store.holder());
        }
        let until_ms = store.holder().and_then(LockHolder::end_ms);
        if self.holds.open.contains_key(lock) {
            self.move_end(lock, until_ms, shift == Some(StoreChange::Renewed));
        } else if is_held {
            self.begin_hold(lock, store.holder().map(|holder| holder.replica.as_str()), until_ms, fencing_token, None);
        }
    }

    /// A Redis key does not contain its fencing token, and until the holder has published it, the lab reads the last one.
    fn add_fencing_token(&mut self, lock: &str, replica: &str, token: u64) {
        let Some(hold) = self.holds.open.get_mut(lock) else { return };
        if hold.fencing_token != Some(token) && hold.holder.as_deref() == Some(replica) {
            hold.fencing_token = Some(token);
            self.update_hold_label(lock);
        }
    }

    /// Takes a new reading of the same hold.
    fn move_end(&mut self, lock: &str, until_ms: Option<i64>, has_grown: bool) {
        let Some(hold) = self.holds.open.get_mut(lock) else { return };
        let is_near = hold.until_ms.zip(until_ms).is_some_and(|(old, new)| old.abs_diff(new) <= MOVED_MS);
        if is_near || hold.until_ms == until_ms {
            return;
        }
        let is_shorter = until_ms.is_some() && until_ms < hold.until_ms;
        hold.until_ms = until_ms;
        until_ms.into_iter().for_each(|end_ms| hold.end_at(end_ms));
        let holder = hold.holder.clone().unwrap_or_default();
        self.update_hold_label(lock);
        // A user's library renews in the background, and tells nobody.
        if has_grown && (self.config.workload == WorkloadKind::Calls || self.setup.strategy.own().is_some()) {
            self.renew(&holder);
        } else if has_grown && let Some(name) = self.foreign_renewer(lock) {
            self.begin(
                Lane::Lock,
                MarkKind::InstantFault,
                vec![format!("extended by {name}’s renewal"), format!("extended by {name}")],
            );
        } else if is_shorter && self.config.keeps_lock {
            self.begin(Lane::Lock, MarkKind::Note, words(["released, but kept for its minimum time", "kept"]));
        }
    }

    /// The other replica whose renewal has made a lease longer, if nothing else can have done that.
    fn foreign_renewer(&self, lock: &str) -> Option<&str> {
        let hold = self.holds.open.get(lock)?;
        let grows_only_by_renewal = matches!(self.lock_at(), LockAt::Keys { .. } | LockAt::LocksRow);
        if !grows_only_by_renewal || self.holds.store_fault.is_some() || self.is_of_other_tick(hold) {
            return None;
        }
        self.requests.only_renewer(hold.bar.since_ms).filter(|name| Some(*name) != hold.holder.as_deref())
    }

    /// Ends a hold that has not expired. `next` has the lock now.
    fn end_early(&mut self, lock: &str, next: Option<&LockHolder>) {
        let Some(hold) = self.holds.open.get(lock) else { return };
        if self.is_of_other_tick(hold) {
            return self.end_hold(lock, None);
        }
        let (kind, names) = self.ending(hold, next);
        let holder = hold.holder.as_deref().unwrap_or_default();
        // The lab may read the store much later, but a release and the end of a session free a lock at once.
        let end_ms = match kind {
            MarkKind::Release if self.holds.releasing.contains(holder) => None,
            MarkKind::Release => self.holds.releases.get(holder).copied(),
            _ => self.faults.visible_exit_ms(holder).filter(|_| self.lives_in_session()),
        };
        self.at_time(end_ms.unwrap_or(i64::MAX), |reader| reader.end_hold(lock, Some((kind, names))));
    }

    /// A timeline of some ticks lacks the commands of the others, so it cannot tell why their holds change or end.
    fn is_of_other_tick(&self, hold: &OpenHold) -> bool {
        let belongs_to_a_tick = self.config.workload == WorkloadKind::Jobs && self.lock_at() != LockAt::LeaseObject;
        belongs_to_a_tick && hold.attempt.as_ref().is_some_and(|id| !self.attempts.follows(id))
    }

    fn ending(&self, hold: &OpenHold, next: Option<&LockHolder>) -> (MarkKind, Vec<String>) {
        let releases = &self.holds.releases;
        let holder = hold.holder.as_deref().unwrap_or_default();
        let is_recent = |ms: i64| self.now_ms.abs_diff(ms) <= MAX_LAG_US / 1000;
        let believes_it_holds =
            |name: &str| self.config.workload == WorkloadKind::Calls || self.attempts.has_grant(name);
        let other_releaser = releases.iter().find(|(name, ms)| {
            *name != holder && (is_recent(**ms) || self.holds.releasing.contains(*name)) && believes_it_holds(name)
        });
        let names = match (self.holds.store_fault, other_releaser, next) {
            _ if releases.get(holder).is_some_and(|ms| is_recent(*ms)) => {
                return (MarkKind::Release, words(["released"]));
            }
            (Some(store_fault), ..) if matches!(self.config.store, StoreKind::Nodes(_)) => {
                vec![format!("majority lost in {store_fault}"), "majority lost".to_owned()]
            }
            (Some(store_fault), ..) => vec![format!("lost in {store_fault}"), "lost".to_owned()],
            _ if releases.contains_key(holder) => return (MarkKind::Release, words(["released"])),
            _ if self.lives_in_session() => words(["ends with its session", "session ends"]),
            (_, Some((name, _)), _) => vec![format!("freed by {name}’s release"), format!("freed by {name}")],
            (_, _, Some(next)) => vec![format!("overwritten by {}", next.replica), "overwritten".to_owned()],
            _ => words(["gone without a release", "gone"]),
        };
        (MarkKind::Loss, names)
    }

    fn read_key(&mut self, event: &Event) {
        let StoreKind::Nodes(nodes) = self.config.store else { return };
        let (reader, frame) = &mut self.holds.nodes;
        frame.store.nodes.resize(usize::from(nodes), NodeSnapshot::default());
        reader.apply(frame, event, self.clock);
        let Some((lock, hold)) = self.holds.open.iter_mut().next() else { return };
        let votes = frame.store.votes(hold.holder.as_deref().unwrap_or_default());
        if votes > hold.votes {
            hold.votes = votes;
            let lock = lock.clone();
            self.update_hold_label(&lock);
        }
    }

    fn read_claim(&mut self, lock: &str, state: ClaimState, owner: Option<AttemptId>) {
        let owner = owner.map(|owner| owner.replica);
        let known = self.holds.open.get(lock).map(|hold| (hold.holder.clone(), hold.claim));
        match (state, known) {
            (_, Some((holder, claim)))
                if claim == Some(state) && (holder == owner || state == ClaimState::Doubtful) => {}
            (ClaimState::Sending, Some((holder, _))) if holder == owner => {
                self.holds.open.entry(lock.to_owned()).and_modify(|hold| hold.claim = Some(state));
                self.update_hold_label(lock);
            }
            (ClaimState::Claimed | ClaimState::Sending, _) => {
                self.end_hold(lock, Some((MarkKind::Loss, words(["taken over"]))));
                self.begin_hold(lock, owner.as_deref(), None, None, Some(state));
            }
            (ClaimState::Doubtful, known) => {
                self.end_hold(lock, None);
                known.and_then(|(holder, _)| holder).into_iter().for_each(|holder| self.note_lock_lost(&holder, lock));
                self.begin_hold(lock, None, None, None, Some(state));
            }
            (_, None) => {}
            (ClaimState::Due, _) if !self.holds.is_released(lock) => self.end_early(lock, None),
            (ClaimState::Due, _) => self.end_hold(lock, Some((MarkKind::Release, words(["given back"])))),
            (ClaimState::Done | ClaimState::Failed, _) => {
                // It was “sending” only for a moment, so that word must not name the whole bar.
                self.holds.open.entry(lock.to_owned()).and_modify(|hold| hold.claim = Some(state));
                self.update_hold_label(lock);
                self.end_hold(lock, None);
                let name = state.name();
                self.begin(Lane::Lock, MarkKind::Note, vec![format!("the row stays “{name}”"), format!("“{name}”")]);
            }
        }
    }

    fn begin_hold(
        &mut self,
        lock: &str,
        holder: Option<&str>,
        until_ms: Option<i64>,
        fencing_token: Option<u64>,
        claim: Option<ClaimState>,
    ) {
        let planned_ms = holder.map(|name| self.setup.of_replica(name).lease_ms);
        let measured_ms = until_ms.filter(|_| self.is_recording).map(|ms| ms.abs_diff(self.now_ms));
        // The lab reads a lease a moment after it has begun. But a user's script may set any length.
        let is_planned =
            |ms: u64| planned_ms.filter(|planned| planned.abs_diff(ms) <= (planned / 5).min(LATE_READING_MS));
        let kind = if claim == Some(ClaimState::Doubtful) { MarkKind::Doubt } else { MarkKind::Hold };
        let fencing_token = holder.and_then(|name| self.attempts.fencing_token(name)).or(fencing_token);
        let hold = OpenHold {
            bar: self.begin(Lane::Lock, kind, Vec::new()),
            holder: holder.map(str::to_owned),
            attempt: None,
            until_ms,
            lease_ms: measured_ms.map(|ms| is_planned(ms).unwrap_or(ms)),
            fencing_token: fencing_token.filter(|_| self.config.is_fenced()),
            renewals: 0,
            is_released: false,
            cut_ms: None,
            votes: self.holds.nodes.1.store.votes(holder.unwrap_or_default()),
            claim,
        };
        let names = self.hold_words(&hold);
        let mark = self.last_mark();
        (mark.words, mark.until_ms, mark.holder) = (names, until_ms, hold.holder.clone());
        self.holds.open.insert(lock.to_owned(), hold);
        self.holds.store_fault = None;
        if let Some(holder) = holder {
            self.holds.releases.remove(holder);
            self.note_lock_acquired(holder, lock);
        }
    }

    /// Unless its holder has released it, that replica's job is without the lock from here on.
    fn end_hold(&mut self, lock: &str, ending: Option<(MarkKind, Vec<String>)>) {
        let Some(mut hold) = self.holds.open.remove(lock) else { return };
        hold.is_released = matches!(ending, Some((MarkKind::Release, _)));
        if matches!(ending, Some((MarkKind::Expiry, _))) {
            hold.end_at(self.now_ms);
        }
        self.end(&hold.bar, self.hold_words(&hold));
        let Some((kind, names)) = ending else { return };
        let point = self.begin(Lane::Lock, kind, names);
        self.last_mark().time_ms = point.since_ms.max(hold.bar.since_ms);
        if let Some(holder) = hold.holder.filter(|_| kind != MarkKind::Release) {
            self.note_lock_lost(&holder, lock);
        }
    }

    /// After a change of the strategy, the lab no longer reads the old locks.
    pub(super) fn forget_holds(&mut self) {
        for lock in self.holds.open.keys().cloned().collect::<Vec<_>>() {
            self.end_hold(&lock, None);
        }
        self.holds.readers.clear();
    }

    fn renew(&mut self, replica: &str) {
        let own = self.holds.open.iter_mut().find(|(_, hold)| hold.holder.as_deref() == Some(replica));
        let Some((lock, hold)) = own else { return };
        hold.renewals += 1;
        let lock = lock.clone();
        self.begin(Lane::Lock, MarkKind::Renewal, words(["renewed"]));
        self.last_mark().holder = Some(replica.to_owned());
        self.update_hold_label(&lock);
    }

    fn update_hold_label(&mut self, lock: &str) {
        if let Some(hold) = self.holds.open.get(lock) {
            let (bar, names, until_ms) = (hold.bar.clone(), self.hold_words(hold), hold.until_ms);
            self.change(&bar, names);
            self.last_mark().until_ms = until_ms;
        }
    }

    /// Whether the lock ends as soon as its holder's connection does.
    fn lives_in_session(&self) -> bool {
        self.lock_at().binding().is_some() && !self.config.has_lease
    }

    fn lock_at(&self) -> LockAt {
        self.setup.info(&self.setup.strategy).map_or(LockAt::Hidden, |info| info.lock_at)
    }

    fn hold_words(&self, hold: &OpenHold) -> Vec<String> {
        let holder = hold.holder.as_deref().unwrap_or("somebody");
        let noun = match self.lock_at() {
            _ if hold.claim == Some(ClaimState::Doubtful) => {
                return words(["“doubtful”: waits for a person", "“doubtful”"]);
            }
            LockAt::Hidden => return vec![format!("{holder} is told that it has the lock"), holder.to_owned()],
            LockAt::SlotRow => "claim",
            LockAt::RowLock => "row lock",
            LockAt::Advisory => "advisory lock",
            LockAt::JobRow | LockAt::Queue => "queue entry",
            LockAt::Keys { nodes: 1, .. } => "key",
            LockAt::Keys { .. } => "keys",
            LockAt::LocksRow | LockAt::LeaseObject | LockAt::EtcdQueue => "lease",
            LockAt::ZooKeeperQueue | LockAt::Nowhere => "lock",
        };
        let name = format!("{holder}’s {noun}");
        let mut parts = vec![match (self.config.store, hold.claim) {
            (StoreKind::Nodes(nodes), _) if hold.votes > 0 => format!("{name}, set on {} of {nodes} nodes", hold.votes),
            (_, Some(ClaimState::Sending)) => format!("{name}: “sending”"),
            _ => name.clone(),
        }];
        let ends_by_itself = self.config.has_lease && !matches!(self.lock_at(), LockAt::Keys { .. });
        let limit = if hold.is_released && hold.renewals == 0 { "up to " } else { "" };
        let cut = hold.cut_ms.map(|ms| format!(" cut to {}", span(ms))).unwrap_or_default();
        parts.extend(hold.lease_ms.map(|ms| format!("{limit}{}{cut}", span(ms))));
        if hold.until_ms.is_none() && !ends_by_itself {
            let limit = self.holds.idle_limit_ms.map(|ms| format!("ends if idle for {}", span(ms)));
            parts.push(limit.unwrap_or_else(|| "no expiry".to_owned()));
        }
        parts.extend(hold.fencing_token.map(|token| format!("fencing token {token}")));
        parts.extend(match hold.renewals {
            0 => None,
            1 => Some("renewed once".to_owned()),
            count => Some(format!("renewed {count} times")),
        });
        let mut all: Vec<String> = (1..=parts.len()).rev().map(|count| parts[..count].join(", ")).collect();
        // If there is room for only one of them, the fencing token matters more than the length of the lease.
        if let Some(token) = hold.fencing_token {
            all.retain(|words| words.contains("token"));
            all.extend([format!("{name}, fencing token {token}"), format!("{holder}, fencing token {token}")]);
        }
        all.extend([name, holder.to_owned()]);
        all.dedup();
        all
    }
}

fn ends_grant(command: CommandName) -> bool {
    matches!(command, CommandName::Release | CommandName::Complete | CommandName::Rollback)
}
