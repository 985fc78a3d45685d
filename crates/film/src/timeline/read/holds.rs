//! Fills the lock's lane from what the lab has read in the store, by the same rules as the store's card. If the lab
//! cannot read a lock, the lane shows what the replicas were told.
//!
//! A hold is the time for which one replica has a lock. It is drawn as a bar.

use std::collections::{BTreeMap, BTreeSet};

use domain::event::{CommandName, Event, Kind};
use domain::ids::AttemptId;
use domain::machine::LockState;
use domain::strategy::LockAt;

use super::{ItemHandle, MIN_LABELLED_MS, TimelineReader};
use crate::order::MAX_LAG_US;
use crate::short_text::{rounded_ms, whole_seconds_ms};
use crate::store::{StoreChange, StoreReader, claim_state};
use crate::timeline::label::{HoldEnd, HoldLabel, Label, LockForm, Remark, StoreFault};
use crate::timeline::{Lane, MarkKind};
use crate::{ClaimState, Frame, LockHolder, NodeSnapshot, StoreKind, WorkloadKind};

/// The end of a lease has moved if two readings differ by more than this.
const LEASE_END_TOLERANCE_MS: u64 = 100;
/// If more of a lease is gone at its first reading, its bar names what is left, as the store's card does.
const LATE_READING_MS: u64 = 500;

#[derive(Default)]
pub(super) struct HoldTracker {
    /// Reads the keys on the nodes of a quorum lock.
    quorum_reader: StoreReader,
    /// What `quorum_reader` has read so far.
    quorum_frame: Frame,
    /// Reads each lock. Some strategies have one for each tick.
    readers: BTreeMap<String, (StoreReader, Frame)>,
    open_holds: BTreeMap<String, OpenHold>,
    /// When each replica last sent a release, or got the answer to one.
    last_release_ms: BTreeMap<String, i64>,
    /// The replicas whose release has no answer yet.
    unanswered_releases: BTreeSet<String>,
    /// The fault that has hit the store since the latest hold began.
    pub store_fault: Option<StoreFault>,
    /// Whether the lab has seen anybody hold the lock.
    pub has_been_taken: bool,
    /// Whether the latest hold has ended by its expiry.
    pub has_expired: bool,
    /// After how long Postgres ends an idle session that has a lock.
    idle_limit_ms: Option<u64>,
}

struct OpenHold {
    bar: ItemHandle,
    /// The attempt that the store last named as its owner.
    attempt: Option<AttemptId>,
    until_ms: Option<i64>,
    label: HoldLabel,
}

impl OpenHold {
    /// Takes note of the lease's real end.
    fn note_lease_end(&mut self, end_ms: i64) {
        let ms = end_ms.saturating_sub(self.bar.since_ms).max(0).unsigned_abs();
        let is_cut = self.label.lease_ms.is_some_and(|lease_ms| ms.saturating_add(MIN_LABELLED_MS) < lease_ms);
        self.label.shortened_lease_ms = is_cut.then(|| whole_seconds_ms(ms));
    }
}

impl HoldTracker {
    pub fn note_tokens(&mut self, event: &Event) {
        self.quorum_reader.note_tokens(event);
    }

    pub fn is_held_by_other_than(&self, replica: &str) -> bool {
        self.open_holds.values().any(|hold| hold.label.holder.as_deref() != Some(replica))
    }

    /// Whether the holder has sent its release.
    fn is_released(&self, lock: &str) -> bool {
        self.open_holds
            .get(lock)
            .and_then(|hold| hold.label.holder.as_ref())
            .is_some_and(|name| self.last_release_ms.contains_key(name))
    }

    /// The holder of a quorum lock, if this node has its key.
    pub fn holder_on(&self, node: u8) -> Option<&str> {
        let holder = self.quorum_frame.store.nodes.get(usize::from(node).checked_sub(1)?)?.holder.as_ref()?;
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
                if let Some(hold) = self.holds.open_holds.get_mut(lock).filter(|_| owner.is_some()) {
                    hold.attempt.clone_from(owner);
                }
            }
            Kind::Key { .. } => self.read_key(event),
            Kind::Granted { attempt, lock, epoch, .. } if store == StoreKind::Hidden => {
                self.end_hold(lock, Some(HoldEnd::PassesTo(attempt.replica.clone())));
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
                self.holds.last_release_ms.insert(replica.to_owned(), self.now_ms);
                self.holds.unanswered_releases.remove(replica);
            }
            Kind::Extended { attempt, .. } => self.mark_renewal(&attempt.replica),
            Kind::Sent { attempt, command, lock, .. } if command.name.known().is_some_and(ends_grant) => {
                let Some(replica) = event.replica() else { return };
                let is_first = self.holds.last_release_ms.insert(replica.to_owned(), self.now_ms).is_none();
                self.holds.unanswered_releases.insert(replica.to_owned());
                let is_own =
                    self.holds.open_holds.get(lock).is_some_and(|hold| hold.label.holder.as_deref() == Some(replica));
                if let Some(id) = attempt.as_ref().filter(|_| is_own && is_first) {
                    self.name_release_without_job(id);
                }
                if is_own && store == StoreKind::Hidden {
                    self.end_hold(lock, Some(HoldEnd::Released));
                }
            }
            _ => {}
        }
    }

    fn read_lock(&mut self, lock: &str, fencing_token: Option<u64>, event: &Event) {
        let (reader, frame) = self.holds.readers.entry(lock.to_owned()).or_default();
        let known_states = frame.store.path.len();
        let previous_holder = frame.store.holder().cloned();
        let store_change = reader.apply(frame, event, self.clock);
        let store = frame.store.clone();
        let has_expired = store.path[known_states.min(store.path.len())..].contains(&LockState::Expired);
        let expiry_ms = store.expired.as_ref().map_or(self.now_ms, |(_, end_ms)| *end_ms);
        self.holds.has_expired = store.state() == LockState::Expired;
        if self.config.store == StoreKind::Claim {
            // After a failover, no row reports that it is gone.
            let is_gone =
                previous_holder.is_some() && store.state() == LockState::Free && self.holds.store_fault.is_some();
            if is_gone && !self.holds.is_released(lock) {
                self.end_unexpired_hold(lock, None);
            }
            // The row stays as it is. Only the next replica that reads it acts on the silence.
            if let Some(owner) = previous_holder.filter(|_| has_expired && self.holds.open_holds.contains_key(lock)) {
                let label = Label::HoldEnd(HoldEnd::OwnerSilent(owner.replica));
                self.backdated(expiry_ms, |reader| _ = reader.begin_item(Lane::Lock, MarkKind::Expiry, label));
            }
            return;
        }
        let identity =
            |holder: Option<&LockHolder>| holder.map(|holder| (holder.replica.clone(), holder.token.clone()));
        let is_held = store.state() == LockState::Held;
        if has_expired {
            self.backdated(expiry_ms, |reader| reader.end_hold(lock, Some(HoldEnd::Expired)));
        } else if !is_held || identity(previous_holder.as_ref()) != identity(store.holder()) {
            self.end_unexpired_hold(lock, store.holder());
        }
        let until_ms = store.holder().and_then(LockHolder::end_ms);
        if self.holds.open_holds.contains_key(lock) {
            self.update_lease_end(lock, until_ms, store_change == Some(StoreChange::Renewed));
        } else if is_held {
            self.begin_hold(lock, store.holder().map(|holder| holder.replica.as_str()), until_ms, fencing_token, None);
        }
    }

    /// A Redis key does not contain its fencing token, and until the holder has published it, the lab reads the last one.
    fn add_fencing_token(&mut self, lock: &str, replica: &str, token: u64) {
        let Some(hold) = self.holds.open_holds.get_mut(lock) else { return };
        if hold.label.fencing_token != Some(token) && hold.label.holder.as_deref() == Some(replica) {
            hold.label.fencing_token = Some(token);
            self.update_hold_label(lock);
        }
    }

    /// Takes a new reading of the same hold.
    fn update_lease_end(&mut self, lock: &str, until_ms: Option<i64>, has_grown: bool) {
        let Some(hold) = self.holds.open_holds.get_mut(lock) else { return };
        let is_near = hold.until_ms.zip(until_ms).is_some_and(|(old, new)| old.abs_diff(new) <= LEASE_END_TOLERANCE_MS);
        if is_near || hold.until_ms == until_ms {
            return;
        }
        let is_shorter = until_ms.is_some() && until_ms < hold.until_ms;
        hold.until_ms = until_ms;
        until_ms.into_iter().for_each(|end_ms| hold.note_lease_end(end_ms));
        let holder = hold.label.holder.clone().unwrap_or_default();
        self.update_hold_label(lock);
        // A user's library renews in the background, and tells nobody.
        if has_grown && (self.config.workload == WorkloadKind::Calls || self.setup.strategy.own().is_some()) {
            self.mark_renewal(&holder);
        } else if has_grown && let Some(name) = self.foreign_renewer(lock) {
            self.begin_item(Lane::Lock, MarkKind::InstantFault, Label::ExtendedBy(name.to_owned()));
        } else if is_shorter && self.config.keeps_lock {
            self.begin_item(Lane::Lock, MarkKind::Note, Label::Remark(Remark::KeptForMinimum));
        }
    }

    /// The other replica whose renewal has made a lease longer, if nothing else can have done that.
    fn foreign_renewer(&self, lock: &str) -> Option<&str> {
        let hold = self.holds.open_holds.get(lock)?;
        let grows_only_by_renewal = matches!(self.lock_at(), LockAt::Keys { .. } | LockAt::LocksRow);
        if !grows_only_by_renewal || self.holds.store_fault.is_some() || self.is_of_other_tick(hold) {
            return None;
        }
        self.requests.only_renewer(hold.bar.since_ms).filter(|name| Some(*name) != hold.label.holder.as_deref())
    }

    /// Ends a hold that has not expired. `next` has the lock now.
    fn end_unexpired_hold(&mut self, lock: &str, next: Option<&LockHolder>) {
        let Some(hold) = self.holds.open_holds.get(lock) else { return };
        if self.is_of_other_tick(hold) {
            return self.end_hold(lock, None);
        }
        let end = self.why_ended(hold, next);
        let holder = hold.label.holder.as_deref().unwrap_or_default();
        // The lab may read the store much later, but a release and the end of a session free a lock at once.
        let end_ms = match end {
            HoldEnd::Released if self.holds.unanswered_releases.contains(holder) => None,
            HoldEnd::Released => self.holds.last_release_ms.get(holder).copied(),
            _ => self.faults.visible_exit_ms(holder).filter(|_| self.is_session_lock()),
        };
        self.backdated(end_ms.unwrap_or(i64::MAX), |reader| reader.end_hold(lock, Some(end)));
    }

    /// A timeline of some ticks lacks the commands of the others, so it cannot tell why their holds change or end.
    fn is_of_other_tick(&self, hold: &OpenHold) -> bool {
        let belongs_to_a_tick = self.config.workload == WorkloadKind::Jobs && self.lock_at() != LockAt::LeaseObject;
        let is_followed = |id| self.model.attempts.get(id).is_some_and(|attempt| attempt.due_us.is_some());
        belongs_to_a_tick && hold.attempt.as_ref().is_some_and(|id| !is_followed(id))
    }

    /// No store says why a lock is gone, so this goes by what has just happened to it.
    fn why_ended(&self, hold: &OpenHold, next: Option<&LockHolder>) -> HoldEnd {
        let releases = &self.holds.last_release_ms;
        let holder = hold.label.holder.as_deref().unwrap_or_default();
        let is_recent = |ms: i64| self.now_ms.abs_diff(ms) <= MAX_LAG_US / 1000;
        let has_grant =
            |name: &str| self.model.unfinished_attempt(name).is_some_and(|attempt| attempt.granted.is_some());
        let other_releaser = releases.iter().find(|(name, ms)| {
            *name != holder
                && (is_recent(**ms) || self.holds.unanswered_releases.contains(*name))
                && (self.config.workload == WorkloadKind::Calls || has_grant(name.as_str()))
        });

        match (self.holds.store_fault, other_releaser, next) {
            _ if releases.get(holder).is_some_and(|ms| is_recent(*ms)) => HoldEnd::Released,
            (Some(fault), ..) if matches!(self.config.store, StoreKind::Nodes(_)) => HoldEnd::MajorityLost(fault),
            (Some(fault), ..) => HoldEnd::Lost(fault),
            _ if releases.contains_key(holder) => HoldEnd::Released,
            _ if self.is_session_lock() => HoldEnd::SessionEnded,
            (_, Some((name, _)), _) => HoldEnd::FreedBy(name.clone()),
            (_, _, Some(next)) => HoldEnd::OverwrittenBy(next.replica.clone()),
            _ => HoldEnd::Gone,
        }
    }

    fn read_key(&mut self, event: &Event) {
        let StoreKind::Nodes(nodes) = self.config.store else { return };
        let frame = &mut self.holds.quorum_frame;
        frame.store.nodes.resize(usize::from(nodes), NodeSnapshot::default());
        self.holds.quorum_reader.apply(frame, event, self.clock);
        let Some((lock, hold)) = self.holds.open_holds.iter_mut().next() else { return };
        let votes = Some((frame.store.votes(hold.label.holder.as_deref().unwrap_or_default()), nodes));
        if votes > hold.label.votes {
            hold.label.votes = votes;
            let lock = lock.clone();
            self.update_hold_label(&lock);
        }
    }

    fn read_claim(&mut self, lock: &str, state: ClaimState, owner: Option<AttemptId>) {
        let owner = owner.map(|owner| owner.replica);
        let open_claim = self.holds.open_holds.get(lock).map(|hold| (hold.label.holder.clone(), hold.label.claim));
        match (state, open_claim) {
            (_, Some((holder, claim)))
                if claim == Some(state) && (holder == owner || state == ClaimState::Doubtful) => {}
            (ClaimState::Sending, Some((holder, _))) if holder == owner => {
                self.holds.open_holds.entry(lock.to_owned()).and_modify(|hold| hold.label.claim = Some(state));
                self.update_hold_label(lock);
            }
            (ClaimState::Claimed | ClaimState::Sending, _) => {
                self.end_hold(lock, Some(HoldEnd::TakenOver));
                self.begin_hold(lock, owner.as_deref(), None, None, Some(state));
            }
            (ClaimState::Doubtful, open_claim) => {
                self.end_hold(lock, None);
                open_claim
                    .and_then(|(holder, _)| holder)
                    .into_iter()
                    .for_each(|holder| self.note_lock_lost(&holder, lock));
                self.begin_hold(lock, None, None, None, Some(state));
            }
            (_, None) => {}
            (ClaimState::Due, _) if !self.holds.is_released(lock) => self.end_unexpired_hold(lock, None),
            (ClaimState::Due, _) => self.end_hold(lock, Some(HoldEnd::GivenBack)),
            (ClaimState::Done | ClaimState::Failed, _) => {
                // It was “sending” only for a moment, so that word must not name the whole bar.
                self.holds.open_holds.entry(lock.to_owned()).and_modify(|hold| hold.label.claim = Some(state));
                self.update_hold_label(lock);
                self.end_hold(lock, None);
                self.begin_item(Lane::Lock, MarkKind::Note, Label::RowStays(state));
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
        let planned_if_close =
            |ms: u64| planned_ms.filter(|planned| planned.abs_diff(ms) <= (planned / 5).min(LATE_READING_MS));
        let kind = if claim == Some(ClaimState::Doubtful) { MarkKind::Doubt } else { MarkKind::Hold };
        let fencing_token = holder.and_then(|name| self.model.unfinished_attempt(name)?.epoch()).or(fencing_token);
        let votes = self.holds.quorum_frame.store.votes(holder.unwrap_or_default());
        let label = HoldLabel {
            holder: holder.map(str::to_owned),
            claim,
            votes: if let StoreKind::Nodes(nodes) = self.config.store { Some((votes, nodes)) } else { None },
            lease_ms: measured_ms.map(|ms| planned_if_close(ms).unwrap_or(rounded_ms(ms))),
            fencing_token: if self.config.is_fenced() { fencing_token } else { None },
            ..HoldLabel::default()
        };

        let hold =
            OpenHold { bar: self.begin_item(Lane::Lock, kind, Label::Unchanged), attempt: None, until_ms, label };
        let label = self.hold_label(&hold);
        let mark = self.last_mark();
        (mark.label, mark.until_ms, mark.holder) = (label, until_ms, hold.label.holder.clone());

        self.holds.has_been_taken = true;
        self.holds.open_holds.insert(lock.to_owned(), hold);
        self.holds.store_fault = None;
        if let Some(holder) = holder {
            self.holds.last_release_ms.remove(holder);
            self.note_lock_acquired(holder, lock);
        }
    }

    /// Unless its holder has released it, that replica's job is without the lock from here on.
    fn end_hold(&mut self, lock: &str, end: Option<HoldEnd>) {
        let Some(mut hold) = self.holds.open_holds.remove(lock) else { return };
        let kind = match end {
            Some(HoldEnd::Released | HoldEnd::GivenBack) => MarkKind::Release,
            Some(HoldEnd::Expired) => MarkKind::Expiry,
            _ => MarkKind::Loss,
        };

        hold.label.is_released = kind == MarkKind::Release;
        if kind == MarkKind::Expiry {
            hold.note_lease_end(self.now_ms);
        }
        self.end(&hold.bar, self.hold_label(&hold));

        let Some(end) = end else { return };
        let point = self.begin_item(Lane::Lock, kind, Label::HoldEnd(end));
        self.last_mark().time_ms = point.since_ms.max(hold.bar.since_ms);
        if let Some(holder) = hold.label.holder.filter(|_| kind != MarkKind::Release) {
            self.note_lock_lost(&holder, lock);
        }
    }

    /// After a change of the strategy, the lab no longer reads the old locks.
    pub(super) fn forget_holds(&mut self) {
        for lock in self.holds.open_holds.keys().cloned().collect::<Vec<_>>() {
            self.end_hold(&lock, None);
        }
        self.holds.readers.clear();
    }

    fn mark_renewal(&mut self, replica: &str) {
        let own = self.holds.open_holds.iter_mut().find(|(_, hold)| hold.label.holder.as_deref() == Some(replica));
        let Some((lock, hold)) = own else { return };
        hold.label.renewals += 1;
        let lock = lock.clone();
        self.begin_item(Lane::Lock, MarkKind::Renewal, Label::Remark(Remark::Renewed));
        self.last_mark().holder = Some(replica.to_owned());
        self.update_hold_label(&lock);
    }

    fn update_hold_label(&mut self, lock: &str) {
        if let Some(hold) = self.holds.open_holds.get(lock) {
            let (bar, label, until_ms) = (hold.bar.clone(), self.hold_label(hold), hold.until_ms);
            self.change_item(&bar, label);
            self.last_mark().until_ms = until_ms;
        }
    }

    /// Whether the lock ends as soon as its holder's connection does.
    fn is_session_lock(&self) -> bool {
        self.lock_at().binding().is_some() && !self.config.has_lease
    }

    fn lock_at(&self) -> LockAt {
        self.setup.info(&self.setup.strategy).map_or(LockAt::Hidden, |info| info.lock_at)
    }

    fn hold_label(&self, hold: &OpenHold) -> Label {
        let form = match self.lock_at() {
            LockAt::Hidden => LockForm::Hidden,
            LockAt::SlotRow => LockForm::Claim,
            LockAt::RowLock => LockForm::RowLock,
            LockAt::Advisory => LockForm::Advisory,
            LockAt::JobRow | LockAt::Queue => LockForm::QueueEntry,
            LockAt::Keys { nodes: 1, .. } => LockForm::Key,
            LockAt::Keys { .. } => LockForm::Keys,
            LockAt::LocksRow | LockAt::LeaseObject | LockAt::EtcdQueue => LockForm::Lease,
            LockAt::ZooKeeperQueue | LockAt::Nowhere => LockForm::Lock,
        };

        let ends_by_itself = self.config.has_lease && !matches!(self.lock_at(), LockAt::Keys { .. });
        let has_no_expiry = hold.until_ms.is_none() && !ends_by_itself;
        Label::Hold(HoldLabel { form, has_no_expiry, idle_limit_ms: self.holds.idle_limit_ms, ..hold.label.clone() })
    }
}

fn ends_grant(command: CommandName) -> bool {
    matches!(command, CommandName::Release | CommandName::Complete | CommandName::Rollback)
}
