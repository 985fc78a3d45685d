//! Writes one history, as a random walk over the calls that programs make.
//!
//! The walk guesses who holds each lock and who waits for it, only to choose moves that are worth their time. A wrong
//! guess does no harm: a call that a program would not make is skipped, and the judge reads only what happened.

use std::collections::{BTreeMap, BTreeSet};

use domain::action::{Action, Call, Request, Wait};
use rand::RngExt;
use rand::rngs::StdRng;
use rand::seq::{IndexedRandom, SliceRandom};

use super::style::{Lease, Naming, Style};
use crate::plan::Renewal;
use crate::script::{BEYOND_MS, MOMENT_MS, PROBE_MS, REPLICAS};

/// The names that histories share, beside that of the first schedule.
const NAMES: [&str; 2] = ["send-mail", "build-report"];

/// A process together with a lock.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(super) struct User {
    pub replica: &'static str,
    /// An index into the walk's names.
    pub lock: usize,
}

#[derive(Clone, Copy)]
enum Move {
    Take,
    /// Asks for a busy lock, and gives up soon.
    Try,
    /// Waits for a busy lock.
    Queue,
    /// All ask for a free lock at once.
    Rush,
    Renew,
    Release,
    /// Keeps the lock for longer than a lease.
    Keep,
    /// Lets the lease run out, as a slow job does.
    Overstay,
}

pub(super) struct Walk<'a> {
    pub style: &'a Style,
    pub random: &'a mut StdRng,
    pub steps: Vec<Action>,
    names: Vec<Option<String>>,
    /// Who may have a grant that it has not released.
    pub claims: BTreeSet<User>,
    /// Who probably holds each lock.
    pub holders: BTreeMap<usize, User>,
    pub waiters: BTreeSet<User>,
    /// The processes that make no call for now: they are dead, or held up.
    pub absent: BTreeSet<&'static str>,
    pub struck: BTreeSet<User>,
    pub faults_left: u32,
}

impl<'a> Walk<'a> {
    /// Prepares the session's history number `number`.
    pub fn new(style: &'a Style, random: &'a mut StdRng, number: usize) -> Walk<'a> {
        let mut names = vec![None];
        match style.naming {
            Naming::One => {}
            Naming::OnePerProcess => names.push(Some(NAMES[0].to_owned())),
            Naming::Several => {
                names.extend(NAMES.map(|name| Some(name.to_owned())));
                // The store has no row or key for this one yet.
                names.push(Some(format!("import-{number:03}")));
                names.shuffle(random);
                names.truncate([1, 1, 2, 2, 3][random.random_range(0..5)]);
            }
        }
        Walk {
            faults_left: [0, 1, 1, 1, 2, 2][random.random_range(0..6)],
            style,
            random,
            steps: Vec::new(),
            names,
            claims: BTreeSet::new(),
            holders: BTreeMap::new(),
            waiters: BTreeSet::new(),
            absent: BTreeSet::new(),
            struck: BTreeSet::new(),
        }
    }

    pub fn history(mut self) -> Vec<Action> {
        self.wander(if self.faults_left == 0 { 10 } else { 3 + self.names.len() });
        while self.faults_left > 0 {
            self.strike_somebody();
            self.wander(2);
        }
        self.close();
        self.steps
    }

    /// Makes up to `most` moves without a fault.
    pub fn wander(&mut self, most: usize) {
        for _ in 0..self.random.random_range(0..=most) {
            let options = |user| self.moves(user).into_iter().map(move |(step, weight)| ((user, step), weight));
            let options: Vec<_> = self.ready().into_iter().flat_map(options).collect();
            if let Some((user, step)) = self.weighted(&options) {
                self.make(user, step);
            }
        }
    }

    /// The moves that are open to a user, each with its weight. Those that take a lease are rare.
    fn moves(&self, user: User) -> Vec<(Move, u32)> {
        let expires = self.style.lease == Lease::Short;
        let renewal = self.style.habits.renewal;
        if self.claims.contains(&user) {
            vec![
                (Move::Release, 8),
                (Move::Renew, 3),
                (Move::Keep, 2 * u32::from(expires && renewal != Renewal::None)),
                (Move::Overstay, 2 * u32::from(expires && renewal != Renewal::ByItself)),
            ]
        } else if self.holders.contains_key(&user.lock) {
            // A process that holds one lock and waits for another could deadlock with its rival.
            vec![(Move::Try, 4), (Move::Queue, 5 * u32::from(!self.holds_any(user.replica)))]
        } else {
            vec![(Move::Take, if self.holds_any(user.replica) { 16 } else { 8 }), (Move::Rush, 1)]
        }
    }

    fn make(&mut self, user: User, step: Move) {
        match step {
            Move::Take => {
                let wait_ms = self.one_of([0, 0, PROBE_MS]);
                self.take(user, wait_ms);
            }
            Move::Try => {
                let wait_ms = self.one_of([0, 0, 0, 20, MOMENT_MS, PROBE_MS]);
                self.visit(user, wait_ms);
            }
            Move::Queue => self.queue(user, self.patience_ms()),
            Move::Rush => {
                let rivals = self.outsiders(user.lock);
                rivals.iter().for_each(|rival| self.start(*rival, self.acquire(0)));
                rivals.iter().for_each(|rival| self.answer(*rival));
                rivals.iter().for_each(|rival| self.call(*rival, Request::Release));
            }
            Move::Renew => self.renew(user),
            Move::Release => self.release(user),
            Move::Keep => {
                let thirds = self.one_of([2, 4, 4, 7]);
                self.pass(thirds * self.lease_ms() / 3);
                self.probe_all();
            }
            Move::Overstay => {
                self.absent.insert(user.replica);
                self.go_on_without(user);
                self.absent.remove(user.replica);
                self.carry_on(user);
            }
        }
    }

    pub fn take(&mut self, user: User, wait_ms: u64) {
        self.call(user, self.acquire(wait_ms));
        self.note_grant(user);
    }

    pub fn note_grant(&mut self, user: User) {
        self.waiters.remove(&user);
        self.claims.insert(user);
        self.holders.insert(user.lock, user);
    }

    pub fn visit(&mut self, user: User, wait_ms: u64) {
        self.call(user, self.acquire(wait_ms));
        self.call(user, Request::Release);
    }

    pub fn queue(&mut self, user: User, wait_ms: u64) {
        self.start(user, self.acquire(wait_ms));
        self.waiters.insert(user);
        self.sleep(MOMENT_MS);
    }

    /// Lets somebody ask for each lock that should be busy. Only a second grant shows that a holder has lost it.
    pub fn probe_all(&mut self) {
        for lock in self.holders.keys().copied().collect::<Vec<_>>() {
            if let Some(rival) = self.outsider(lock) {
                self.visit(rival, 0);
            }
        }
    }

    pub fn renew(&mut self, user: User) {
        if self.style.habits.renewal != Renewal::None {
            self.call(user, Request::Renew { lease_ms: self.style.lease.asked_ms() });
        }
    }

    pub fn release(&mut self, user: User) {
        self.call(user, Request::Release);
        self.claims.remove(&user);
        if self.holders.get(&user.lock) != Some(&user) {
            return;
        }
        if !self.waiting_for(user.lock).is_empty() && self.random.random_ratio(1, 4) {
            // It comes back at once, so a waiter may wake up to a lock that is busy again.
            self.call(user, self.acquire(0));
            self.sleep(2 * MOMENT_MS);
            self.call(user, Request::Release);
        }
        self.hand_over(user.lock);
    }

    /// Gives the waiters their turn at a lock that its holder has left.
    pub fn hand_over(&mut self, lock: usize) {
        self.holders.remove(&lock);
        let waiters = self.waiting_for(lock);
        if let [heir] = waiters[..] {
            self.answer(heir);
            return self.note_grant(heir);
        }
        // Any of them may win, so the steps must fit every order. The release of one that still waits is skipped.
        for _ in 1..waiters.len() {
            self.sleep(2 * MOMENT_MS);
            waiters.iter().for_each(|waiter| self.call(*waiter, Request::Release));
        }
        for waiter in waiters {
            self.answer(waiter);
            self.call(waiter, Request::Release);
            self.waiters.remove(&waiter);
        }
    }

    /// Leaves every lock free, and shows whether each process still works.
    fn close(&mut self) {
        loop {
            if let Some(user) = self.ready().into_iter().find(|user| self.claims.contains(user)) {
                self.release(user);
            } else if let Some(waiter) = self.waiters.first().copied() {
                self.hand_over(waiter.lock);
            } else {
                break;
            }
        }
        for replica in std::mem::take(&mut self.absent) {
            self.steps.push(Action::Start(vec![replica.to_owned()]));
        }
        // A fault may have left any lock of its victim taken for a lease.
        let used = if self.struck.is_empty() { 0 } else { self.names.len() };
        for lock in 0..used {
            if let Some(rival) = self.outsiders(lock).into_iter().min_by_key(|user| self.was_struck(user.replica)) {
                self.visit(rival, self.patience_ms());
            }
        }
        let mut users = self.ready();
        users.dedup_by_key(|user| user.replica);
        for user in users {
            if self.was_struck(user.replica) {
                // The first try may still meet a dead connection.
                self.call(user, self.acquire(PROBE_MS));
            }
            self.visit(user, PROBE_MS);
        }
    }

    /// Lets time pass, in which the holders renew their leases.
    pub fn pass(&mut self, mut ms: u64) {
        let interval_ms = (self.lease_ms() / 3).max(MOMENT_MS);
        let holders: Vec<User> = self.holders.values().copied().filter(|user| self.is_ready(user.replica)).collect();
        while self.style.habits.renewal == Renewal::OnRequest && !holders.is_empty() && ms >= interval_ms {
            holders.iter().for_each(|holder| self.renew(*holder));
            self.sleep(interval_ms);
            ms -= interval_ms;
        }
        if ms > 0 {
            self.sleep(ms);
        }
    }

    /// The users that can make a call now.
    pub fn ready(&self) -> Vec<User> {
        let replicas = REPLICAS.into_iter().filter(|replica| self.is_ready(replica));
        let users = replicas.flat_map(|replica| (0..self.names.len()).map(move |lock| User { replica, lock }));
        let is_bound = self.style.naming == Naming::OnePerProcess;
        users.filter(|user| !is_bound || user.lock == usize::from(user.replica == REPLICAS[2])).collect()
    }

    pub fn is_ready(&self, replica: &str) -> bool {
        !self.absent.contains(replica) && self.waiters.iter().all(|waiter| waiter.replica != replica)
    }

    pub fn holds_any(&self, replica: &str) -> bool {
        self.claims.iter().any(|user| user.replica == replica)
    }

    fn was_struck(&self, replica: &str) -> bool {
        self.struck.iter().any(|user| user.replica == replica)
    }

    pub fn waiting_for(&self, lock: usize) -> Vec<User> {
        self.waiters.iter().copied().filter(|user| user.lock == lock && !self.absent.contains(user.replica)).collect()
    }

    /// The users that can ask for `lock` now.
    fn outsiders(&self, lock: usize) -> Vec<User> {
        self.ready().into_iter().filter(|user| user.lock == lock && !self.claims.contains(user)).collect()
    }

    pub fn outsider(&mut self, lock: usize) -> Option<User> {
        self.outsiders(lock).choose(self.random).copied()
    }

    pub fn one_of<T: Copy, const N: usize>(&mut self, options: [T; N]) -> T {
        options[self.random.random_range(0..N)]
    }

    pub fn weighted<T: Copy>(&mut self, options: &[(T, u32)]) -> Option<T> {
        options.choose_weighted(self.random, |(_, weight)| *weight).ok().map(|(option, _)| *option)
    }

    /// The real length of a short lease.
    pub fn lease_ms(&self) -> u64 {
        self.style.habits.lease_ms
    }

    /// The time after which the lease of an absent holder has ended, if it is worth waiting for.
    pub fn expiry_ms(&self) -> u64 {
        match self.style.lease {
            Lease::Short => self.lease_ms() + BEYOND_MS,
            Lease::Long => MOMENT_MS,
        }
    }

    /// The `wait_ms` of a waiter that should get the lock: a lease may have to end, and a library may watch for another.
    pub fn patience_ms(&self) -> u64 {
        3 * self.lease_ms() + 4000
    }

    pub fn acquire(&self, wait_ms: u64) -> Request {
        Request::Acquire { lease_ms: self.style.lease.asked_ms(), wait_ms, renew: self.style.renew }
    }

    pub fn call(&mut self, user: User, request: Request) {
        self.steps.push(Action::Call(self.call_of(user, request)));
    }

    pub fn start(&mut self, user: User, request: Request) {
        self.steps.push(Action::Call(Call { background: true, ..self.call_of(user, request) }));
    }

    fn call_of(&self, user: User, request: Request) -> Call {
        Call { replica: user.replica.to_owned(), request, background: false, lock: self.names[user.lock].clone() }
    }

    pub fn answer(&mut self, user: User) {
        self.steps.push(Action::Wait(Wait::Answer { replica: user.replica.to_owned() }));
    }

    pub fn sleep(&mut self, ms: u64) {
        self.steps.push(Action::Wait(Wait::Ms(ms)));
    }
}
