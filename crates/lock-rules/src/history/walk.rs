//! Writes one history, as a random walk over the calls that programs make.
//!
//! The walk guesses who holds each lock and who waits for it, only to choose moves that are worth their time. A wrong
//! guess does no harm: a call that a program would not make is skipped, and the judge reads only what happened.

use std::collections::{BTreeMap, BTreeSet};

use domain::action::{Action, Call, Request, Wait};
use rand::RngExt;
use rand::rngs::StdRng;
use rand::seq::{IndexedRandom, SliceRandom};

use super::settings::{LeaseLength, LockNames, SessionSettings};
use crate::plan::RenewalMode;
use crate::script::{PAST_LEASE_MS, PROBE_MS, REPLICAS, SHORT_WAIT_MS};

/// The names that histories share, beside that of the first schedule.
const SHARED_LOCK_NAMES: [&str; 2] = ["send-mail", "build-report"];

/// A process together with a lock.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(super) struct LockUser {
    pub replica: &'static str,
    /// An index into the walk's names.
    pub lock: usize,
}

#[derive(Clone, Copy)]
enum WalkMove {
    Take,
    /// Asks for a busy lock, and gives up soon.
    Try,
    /// Waits for a busy lock.
    Queue,
    /// All ask for a free lock at once.
    AllAcquireAtOnce,
    Renew,
    Release,
    /// Keeps the lock for longer than a lease.
    HoldPastLease,
    /// Lets the lease run out, as a slow job does.
    LetLeaseExpire,
}

pub(super) struct RandomWalk<'a> {
    pub settings: &'a SessionSettings,
    pub random: &'a mut StdRng,
    pub steps: Vec<Action>,
    lock_names: Vec<Option<String>>,
    /// Who may have a grant that it has not released.
    pub unreleased: BTreeSet<LockUser>,
    /// Who probably holds each lock.
    pub holders: BTreeMap<usize, LockUser>,
    pub waiters: BTreeSet<LockUser>,
    /// The processes that make no call for now: they are dead, or held up.
    pub unavailable: BTreeSet<&'static str>,
    pub struck_users: BTreeSet<LockUser>,
    pub faults_left: u32,
}

impl<'a> RandomWalk<'a> {
    /// Prepares the session's history number `number`.
    pub fn new(settings: &'a SessionSettings, random: &'a mut StdRng, number: usize) -> RandomWalk<'a> {
        let mut lock_names = vec![None];
        match settings.lock_names {
            LockNames::One => {}
            LockNames::OnePerProcess => lock_names.push(Some(SHARED_LOCK_NAMES[0].to_owned())),
            LockNames::Several => {
                lock_names.extend(SHARED_LOCK_NAMES.map(|name| Some(name.to_owned())));
                // The store has no row or key for this one yet.
                lock_names.push(Some(format!("import-{number:03}")));
                lock_names.shuffle(random);
                let name_count = [1, 1, 2, 2, 3][random.random_range(0..5)];
                lock_names.truncate(name_count);
            }
        }
        RandomWalk {
            faults_left: [0, 1, 1, 1, 2, 2][random.random_range(0..6)],
            settings,
            random,
            steps: Vec::new(),
            lock_names,
            unreleased: BTreeSet::new(),
            holders: BTreeMap::new(),
            waiters: BTreeSet::new(),
            unavailable: BTreeSet::new(),
            struck_users: BTreeSet::new(),
        }
    }

    pub fn history(mut self) -> Vec<Action> {
        self.make_random_moves(if self.faults_left == 0 { 10 } else { 3 + self.lock_names.len() });
        while self.faults_left > 0 {
            self.strike_random_user();
            self.make_random_moves(2);
        }
        self.free_all_locks();
        self.steps
    }

    /// Makes up to `max_moves` moves without a fault.
    pub fn make_random_moves(&mut self, max_moves: usize) {
        for _ in 0..self.random.random_range(0..=max_moves) {
            let options = |user| {
                self.possible_moves(user).into_iter().map(move |(walk_move, weight)| ((user, walk_move), weight))
            };
            let options: Vec<_> = self.ready_users().into_iter().flat_map(options).collect();
            if let Some((user, walk_move)) = self.pick_weighted(&options) {
                self.make_move(user, walk_move);
            }
        }
    }

    /// The moves that are open to a user, each with its weight. Those that take a lease are rare.
    fn possible_moves(&self, user: LockUser) -> Vec<(WalkMove, u32)> {
        let can_expire = self.settings.lease == LeaseLength::Short;
        let renewal = self.settings.behaviour.renewal;
        if self.unreleased.contains(&user) {
            vec![
                (WalkMove::Release, 8),
                (WalkMove::Renew, 3),
                (WalkMove::HoldPastLease, 2 * u32::from(can_expire && renewal != RenewalMode::None)),
                (WalkMove::LetLeaseExpire, 2 * u32::from(can_expire && renewal != RenewalMode::ByItself)),
            ]
        } else if self.holders.contains_key(&user.lock) {
            // A process that holds one lock and waits for another could deadlock with its rival.
            vec![(WalkMove::Try, 4), (WalkMove::Queue, 5 * u32::from(!self.holds_any(user.replica)))]
        } else {
            vec![(WalkMove::Take, if self.holds_any(user.replica) { 16 } else { 8 }), (WalkMove::AllAcquireAtOnce, 1)]
        }
    }

    fn make_move(&mut self, user: LockUser, walk_move: WalkMove) {
        match walk_move {
            WalkMove::Take => {
                let wait_ms = self.pick_one([0, 0, PROBE_MS]);
                self.take(user, wait_ms);
            }
            WalkMove::Try => {
                let wait_ms = self.pick_one([0, 0, 0, 20, SHORT_WAIT_MS, PROBE_MS]);
                self.acquire_and_release(user, wait_ms);
            }
            WalkMove::Queue => self.queue(user, self.long_wait_ms()),
            WalkMove::AllAcquireAtOnce => {
                let rivals = self.non_holders(user.lock);
                rivals.iter().for_each(|rival| self.start_call(*rival, self.acquire(0)));
                rivals.iter().for_each(|rival| self.await_answer(*rival));
                rivals.iter().for_each(|rival| self.call(*rival, Request::Release));
            }
            WalkMove::Renew => self.renew(user),
            WalkMove::Release => self.release(user),
            WalkMove::HoldPastLease => {
                let thirds = self.pick_one([2, 4, 4, 7]);
                self.pass_time(thirds * self.lease_ms() / 3);
                self.probe_held_locks();
            }
            WalkMove::LetLeaseExpire => {
                self.unavailable.insert(user.replica);
                self.run_others_without(user);
                self.unavailable.remove(user.replica);
                self.resume_victim(user);
            }
        }
    }

    pub fn take(&mut self, user: LockUser, wait_ms: u64) {
        self.call(user, self.acquire(wait_ms));
        self.note_grant(user);
    }

    pub fn note_grant(&mut self, user: LockUser) {
        self.waiters.remove(&user);
        self.unreleased.insert(user);
        self.holders.insert(user.lock, user);
    }

    pub fn acquire_and_release(&mut self, user: LockUser, wait_ms: u64) {
        self.call(user, self.acquire(wait_ms));
        self.call(user, Request::Release);
    }

    pub fn queue(&mut self, user: LockUser, wait_ms: u64) {
        self.start_call(user, self.acquire(wait_ms));
        self.waiters.insert(user);
        self.sleep(SHORT_WAIT_MS);
    }

    /// Lets somebody ask for each lock that should be busy. Only a second grant shows that a holder has lost it.
    pub fn probe_held_locks(&mut self) {
        for lock in self.holders.keys().copied().collect::<Vec<_>>() {
            if let Some(rival) = self.random_non_holder(lock) {
                self.acquire_and_release(rival, 0);
            }
        }
    }

    pub fn renew(&mut self, user: LockUser) {
        if self.settings.behaviour.renewal != RenewalMode::None {
            self.call(user, Request::Renew { lease_ms: self.settings.lease.asked_ms() });
        }
    }

    pub fn release(&mut self, user: LockUser) {
        self.call(user, Request::Release);
        self.unreleased.remove(&user);
        if self.holders.get(&user.lock) != Some(&user) {
            return;
        }
        if !self.waiting_for(user.lock).is_empty() && self.random.random_ratio(1, 4) {
            // It comes back at once, so a waiter may wake up to a lock that is busy again.
            self.call(user, self.acquire(0));
            self.sleep(2 * SHORT_WAIT_MS);
            self.call(user, Request::Release);
        }
        self.hand_over(user.lock);
    }

    /// Gives the waiters their turn at a lock that its holder has left.
    pub fn hand_over(&mut self, lock: usize) {
        self.holders.remove(&lock);
        let waiters = self.waiting_for(lock);
        if let [only_waiter] = waiters[..] {
            self.await_answer(only_waiter);
            return self.note_grant(only_waiter);
        }
        // Any of them may win, so the steps must fit every order. The release of one that still waits is skipped.
        for _ in 1..waiters.len() {
            self.sleep(2 * SHORT_WAIT_MS);
            waiters.iter().for_each(|waiter| self.call(*waiter, Request::Release));
        }
        for waiter in waiters {
            self.await_answer(waiter);
            self.call(waiter, Request::Release);
            self.waiters.remove(&waiter);
        }
    }

    /// Leaves every lock free, and shows whether each process still works.
    fn free_all_locks(&mut self) {
        loop {
            if let Some(user) = self.ready_users().into_iter().find(|user| self.unreleased.contains(user)) {
                self.release(user);
            } else if let Some(waiter) = self.waiters.first().copied() {
                self.hand_over(waiter.lock);
            } else {
                break;
            }
        }
        for replica in std::mem::take(&mut self.unavailable) {
            self.steps.push(Action::Start(vec![replica.to_owned()]));
        }
        // A fault may have left any lock of its victim taken for a lease.
        let locks_to_check = if self.struck_users.is_empty() { 0 } else { self.lock_names.len() };
        for lock in 0..locks_to_check {
            if let Some(rival) = self.non_holders(lock).into_iter().min_by_key(|user| self.was_struck(user.replica)) {
                self.acquire_and_release(rival, self.long_wait_ms());
            }
        }
        let mut users = self.ready_users();
        users.dedup_by_key(|user| user.replica);
        for user in users {
            if self.was_struck(user.replica) {
                // The first try may still meet a dead connection.
                self.call(user, self.acquire(PROBE_MS));
            }
            self.acquire_and_release(user, PROBE_MS);
        }
    }

    /// Lets time pass, in which the holders renew their leases.
    pub fn pass_time(&mut self, mut ms: u64) {
        let interval_ms = (self.lease_ms() / 3).max(SHORT_WAIT_MS);
        let holders: Vec<LockUser> =
            self.holders.values().copied().filter(|user| self.is_ready(user.replica)).collect();
        while self.settings.behaviour.renewal == RenewalMode::OnRequest && !holders.is_empty() && ms >= interval_ms {
            holders.iter().for_each(|holder| self.renew(*holder));
            self.sleep(interval_ms);
            ms -= interval_ms;
        }
        if ms > 0 {
            self.sleep(ms);
        }
    }

    /// The users that can make a call now.
    pub fn ready_users(&self) -> Vec<LockUser> {
        let replicas = REPLICAS.into_iter().filter(|replica| self.is_ready(replica));
        let users = replicas.flat_map(|replica| (0..self.lock_names.len()).map(move |lock| LockUser { replica, lock }));
        let has_one_name_per_process = self.settings.lock_names == LockNames::OnePerProcess;
        users
            .filter(|user| !has_one_name_per_process || user.lock == usize::from(user.replica == REPLICAS[2]))
            .collect()
    }

    pub fn is_ready(&self, replica: &str) -> bool {
        !self.unavailable.contains(replica) && self.waiters.iter().all(|waiter| waiter.replica != replica)
    }

    pub fn holds_any(&self, replica: &str) -> bool {
        self.unreleased.iter().any(|user| user.replica == replica)
    }

    fn was_struck(&self, replica: &str) -> bool {
        self.struck_users.iter().any(|user| user.replica == replica)
    }

    pub fn waiting_for(&self, lock: usize) -> Vec<LockUser> {
        self.waiters
            .iter()
            .copied()
            .filter(|user| user.lock == lock && !self.unavailable.contains(user.replica))
            .collect()
    }

    /// The users that can ask for `lock` now.
    fn non_holders(&self, lock: usize) -> Vec<LockUser> {
        self.ready_users().into_iter().filter(|user| user.lock == lock && !self.unreleased.contains(user)).collect()
    }

    pub fn random_non_holder(&mut self, lock: usize) -> Option<LockUser> {
        self.non_holders(lock).choose(self.random).copied()
    }

    pub fn pick_one<T: Copy, const N: usize>(&mut self, options: [T; N]) -> T {
        options[self.random.random_range(0..N)]
    }

    pub fn pick_weighted<T: Copy>(&mut self, options: &[(T, u32)]) -> Option<T> {
        options.choose_weighted(self.random, |(_, weight)| *weight).ok().map(|(option, _)| *option)
    }

    /// The real length of a short lease.
    pub fn lease_ms(&self) -> u64 {
        self.settings.behaviour.lease_ms
    }

    /// The time after which the lease of an unavailable holder has ended, if it is worth waiting for.
    pub fn expiry_ms(&self) -> u64 {
        match self.settings.lease {
            LeaseLength::Short => self.lease_ms() + PAST_LEASE_MS,
            LeaseLength::Long => SHORT_WAIT_MS,
        }
    }

    /// The `wait_ms` of a waiter that should get the lock: a lease may have to end, and a library may watch for another.
    pub fn long_wait_ms(&self) -> u64 {
        3 * self.lease_ms() + 4000
    }

    pub fn acquire(&self, wait_ms: u64) -> Request {
        Request::Acquire { lease_ms: self.settings.lease.asked_ms(), wait_ms, renew: self.settings.library_renews }
    }

    pub fn call(&mut self, user: LockUser, request: Request) {
        self.steps.push(Action::Call(self.call_of(user, request)));
    }

    pub fn start_call(&mut self, user: LockUser, request: Request) {
        self.steps.push(Action::Call(Call { background: true, ..self.call_of(user, request) }));
    }

    fn call_of(&self, user: LockUser, request: Request) -> Call {
        Call { replica: user.replica.to_owned(), request, background: false, lock: self.lock_names[user.lock].clone() }
    }

    pub fn await_answer(&mut self, user: LockUser) {
        self.steps.push(Action::Wait(Wait::Answer { replica: user.replica.to_owned() }));
    }

    pub fn sleep(&mut self, ms: u64) {
        self.steps.push(Action::Wait(Wait::Ms(ms)));
    }
}
