//! The faults of a walk. Each has four parts, which are drawn independently: the request that it meets, what the others
//! do while it lasts, how it ends, and what its victim does next.
//!
//! A *strike* injects one fault into one *victim*. It first *arms* the victim's links, so that they hold back or fail a
//! chosen request, and then makes the victim send that request.

use domain::action::{Action, Direction, LinkSet, NodeAction, Request, StoreError};
use rand::RngExt;
use rand::seq::{IndexedRandom, SliceRandom};

use super::walk::{LockUser, RandomWalk};
use crate::plan::RenewalMode;
use crate::script::{PROBE_MS, SHORT_WAIT_MS};

#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum RandomFault {
    /// A request or its reply is held back.
    Delay,
    Cut,
    Reset,
    ErrorReply,
    ScriptsForgotten,
    Cancel,
    Kill,
}

impl RandomFault {
    /// A kill is rare, because it costs the start of a process, and wipes the state that earlier histories have left.
    pub const WEIGHTS: [(RandomFault, u32); 7] = [
        (RandomFault::Delay, 10),
        (RandomFault::Cut, 3),
        (RandomFault::Reset, 5),
        (RandomFault::ErrorReply, 6),
        (RandomFault::ScriptsForgotten, 2),
        (RandomFault::Cancel, 5),
        (RandomFault::Kill, 2),
    ];
}

/// What the victim does when the fault strikes.
#[derive(Clone, Copy, PartialEq, Eq)]
enum VictimActivity {
    /// Acquires a free lock.
    Take,
    /// Begins to wait for a busy lock.
    Queue,
    /// Waits for a busy lock, and runs out of time.
    GiveUp,
    /// Has been waiting for a while, so the fault meets a poll, or the requests after a wake-up.
    Wait,
    Renew,
    /// Makes no call. Its library may renew.
    Hold,
    Release,
}

impl RandomWalk<'_> {
    pub fn strike_random_user(&mut self) {
        // Without a holder, only an acquire could be struck.
        if self.holders.is_empty()
            && self.random.random_ratio(2, 3)
            && let Some(user) = self.random_non_holder(0)
        {
            self.take(user, PROBE_MS);
        }
        let waiters = self.waiters.iter().copied().filter(|user| !self.unavailable.contains(user.replica));
        let users = self.ready_users().into_iter().chain(waiters).collect();
        self.strike_one_of(users);
    }

    fn strike_one_of(&mut self, users: Vec<LockUser>) {
        self.faults_left -= 1;
        let settings = self.settings;
        let Some(fault) = self.pick_weighted(&settings.faults) else { return };
        let options_of = |user| {
            self.victim_activities(user, fault).into_iter().map(move |(activity, weight)| ((user, activity), weight))
        };
        let options: Vec<_> = users.into_iter().flat_map(options_of).collect();
        if let Some((user, activity)) = self.pick_weighted(&options) {
            self.strike(user, activity, fault);
        }
    }

    /// The possible activities of the victim, with their weights. A call of several requests has more places at which
    /// it can go wrong.
    fn victim_activities(&self, user: LockUser, fault: RandomFault) -> Vec<(VictimActivity, u32)> {
        let requests = self.settings.requests;
        let request_weight = |requests: usize| requests.clamp(1, 2) as u32;
        let renewal = self.settings.behaviour.renewal;
        if self.waiters.contains(&user) {
            vec![(VictimActivity::Wait, 6)]
        } else if self.unreleased.contains(&user) {
            let mut activities = vec![(VictimActivity::Release, 8 * request_weight(requests.release))];
            match (fault, renewal) {
                (RandomFault::Cancel, _) => {}
                (_, RenewalMode::ByItself) => activities.push((VictimActivity::Hold, 12)),
                (_, RenewalMode::OnRequest) => {
                    activities.push((VictimActivity::Renew, 8 * request_weight(requests.renew)))
                }
                (_, RenewalMode::None) => {}
            }
            let needs_no_request = matches!(fault, RandomFault::Cut | RandomFault::Reset | RandomFault::Kill);
            activities.push((VictimActivity::Hold, 4 * u32::from(needs_no_request)));
            activities
        } else if self.holders.contains_key(&user.lock) {
            vec![(VictimActivity::Queue, 4 * u32::from(!self.holds_any(user.replica))), (VictimActivity::GiveUp, 2)]
        } else {
            vec![(VictimActivity::Take, request_weight(requests.acquire))]
        }
    }

    fn strike(&mut self, user: LockUser, activity: VictimActivity, fault: RandomFault) {
        let links = self.choose_victim_links(user);
        self.struck_users.insert(user);
        self.unavailable.insert(user.replica);
        self.arm_links(&links, activity, fault);
        self.trigger_fault(user, activity, fault);
        let is_waiter = matches!(activity, VictimActivity::Queue | VictimActivity::Wait);
        let others_run_meanwhile = match fault {
            RandomFault::Delay | RandomFault::Cut => true,
            RandomFault::ErrorReply => is_waiter,
            _ => self.random.random_ratio(1, 4),
        };
        if others_run_meanwhile {
            self.run_others_without(user);
        }
        if activity == VictimActivity::Hold && fault != RandomFault::Kill && self.random.random_ratio(1, 3) {
            // The release meets a renewal that is under way.
            self.start_call(user, Request::Release);
            self.sleep(SHORT_WAIT_MS);
        }
        self.end_fault(user, &links, fault);
        if fault == RandomFault::Kill {
            self.unreleased.retain(|other| other.replica != user.replica);
            self.waiters.remove(&user);
            return;
        }
        self.unavailable.remove(user.replica);
        if is_waiter && fault != RandomFault::Cancel {
            if self.holders.contains_key(&user.lock) {
                // The holder stays for a moment, in which the waiter must not get in.
                self.sleep(2 * SHORT_WAIT_MS);
            } else {
                self.hand_over(user.lock);
            }
            return self.probe_held_locks();
        }
        self.await_answer(user);
        self.waiters.remove(&user);
        self.unreleased.insert(user);
        self.holders.entry(user.lock).or_insert(user);
        self.resume_victim(user);
    }

    /// The victim's links: of several nodes, often only some.
    fn choose_victim_links(&mut self, user: LockUser) -> LinkSet {
        let mut endpoint = self.settings.stores.to_vec();
        endpoint.shuffle(self.random);
        endpoint.truncate(self.pick_one([1, 2, 3, 3, 5, 5]));
        endpoint.sort();
        LinkSet { replica: vec![user.replica.to_owned()], endpoint }
    }

    /// Chooses a request of the call. Now and then it aims beyond the usual ones, at those of a first use or a retry.
    fn choose_request(&mut self, activity: VictimActivity) -> u64 {
        let requests = self.settings.requests;
        let usual_requests = match activity {
            VictimActivity::Take => requests.acquire,
            VictimActivity::Queue | VictimActivity::GiveUp => self.pick_one([requests.acquire, requests.wait]),
            VictimActivity::Wait => requests.acquire,
            VictimActivity::Renew | VictimActivity::Hold => requests.renew,
            VictimActivity::Release => requests.release,
        };
        let max_nth = if self.random.random_ratio(1, 6) {
            requests.first_acquire.max(usual_requests + 1)
        } else {
            usual_requests
        };
        self.random.random_range(1..=max_nth.clamp(1, 100) as u64)
    }

    fn arm_links(&mut self, links: &LinkSet, activity: VictimActivity, fault: RandomFault) {
        let nth = self.choose_request(activity);
        let what = self.pick_one([Direction::Request, Direction::Reply]);
        let has_errors = self.settings.faults.iter().any(|(fault, _)| *fault == RandomFault::ErrorReply);
        match fault {
            RandomFault::Cut => self.steps.push(Action::Cut(links.clone())),
            RandomFault::ErrorReply => self.arm_error(links, nth),
            // Two faults in one call: the second meets the retry or the clean-up after an error.
            _ if has_errors && self.adds_second_fault(8) => {
                self.arm_error(links, nth);
                self.steps.push(Action::Hold { links: links.clone(), what, nth: Some(nth + 1) });
            }
            _ => self.steps.push(Action::Hold { links: links.clone(), what, nth: Some(nth) }),
        }
    }

    fn arm_error(&mut self, links: &LinkSet, nth: u64) {
        let error = StoreError::of(links.endpoint[0]).choose(self.random);
        self.steps.extend(error.map(|&error| Action::ErrorReply {
            links: links.clone(),
            error,
            nth: Some(nth),
            lasts: false,
        }));
    }

    fn adds_second_fault(&mut self, one_in: u32) -> bool {
        let is_added = self.faults_left > 0 && self.random.random_ratio(1, one_in);
        self.faults_left -= u32::from(is_added);
        is_added
    }

    fn trigger_fault(&mut self, user: LockUser, activity: VictimActivity, fault: RandomFault) {
        let request = match activity {
            VictimActivity::Take => {
                let wait_ms = self.pick_one([0, PROBE_MS, self.expiry_ms()]);
                self.acquire(wait_ms)
            }
            VictimActivity::GiveUp => {
                let wait_ms = self.pick_one([0, SHORT_WAIT_MS, PROBE_MS]);
                self.acquire(wait_ms)
            }
            VictimActivity::Renew => Request::Renew { lease_ms: self.settings.lease.asked_ms() },
            VictimActivity::Release => Request::Release,
            VictimActivity::Queue => return self.queue(user, self.long_wait_ms()),
            VictimActivity::Hold if self.settings.behaviour.renewal == RenewalMode::ByItself => {
                let fifths = self.pick_one([2, 3, 4]);
                return self.pass_time(fifths * self.lease_ms() / 5);
            }
            VictimActivity::Hold | VictimActivity::Wait => return self.sleep(SHORT_WAIT_MS),
        };
        if fault == RandomFault::Cut {
            // Nothing in the log shows that a request has met a cut.
            self.start_call(user, request);
        } else {
            self.call(user, request);
        }
        if fault == RandomFault::Cut || self.settings.stores.len() > 1 {
            self.sleep(SHORT_WAIT_MS);
        }
    }

    /// What the others do while `victim` is unavailable. Mostly, its lock changes hands a few times.
    pub fn run_others_without(&mut self, victim: LockUser) {
        let holder_changes = self.pick_one([0, 1, 1, 1, 1, 2, 2, 3]);
        if self.waiters.contains(&victim) && self.random.random_ratio(1, 2) {
            // Nobody has to wait for a waiter's lease, but its place in a queue may end with one.
            self.pass_time(self.expiry_ms());
        } else if holder_changes == 0 || self.random.random_ratio(1, 8) {
            let ms = self.pick_one([PROBE_MS, self.expiry_ms() / 2, self.expiry_ms()]);
            self.pass_time(ms);
        }
        for _ in 0..holder_changes {
            self.move_lock_to_next_user(victim.lock);
        }
        if self.faults_left > 0 && self.random.random_ratio(1, 3) {
            self.strike_random_user();
        } else if self.random.random_ratio(1, 4) {
            self.make_random_moves(2);
        }
        // Notices of all this may overtake what is held back.
        self.sleep(SHORT_WAIT_MS / 3);
    }

    fn move_lock_to_next_user(&mut self, lock: usize) {
        let waiters = self.waiting_for(lock).len();
        if let Some(holder) = self.holders.get(&lock).copied().filter(|holder| self.is_ready(holder.replica)) {
            self.release(holder);
        } else if waiters > 0 {
            if waiters > 1 {
                self.pass_time(self.expiry_ms());
            }
            self.hand_over(lock);
        } else if let Some(rival) = self.random_non_holder(lock) {
            self.take(rival, self.expiry_ms());
        }
    }

    fn end_fault(&mut self, user: LockUser, links: &LinkSet, fault: RandomFault) {
        let reset = [Action::Cut(links.clone()), Action::Heal { links: links.clone(), drop: true }];
        match fault {
            RandomFault::Cut => return self.steps.push(Action::Heal { links: links.clone(), drop: false }),
            RandomFault::Delay | RandomFault::ErrorReply => {}
            RandomFault::Kill => self.steps.push(Action::Kill(links.replica.clone())),
            RandomFault::ScriptsForgotten => {
                self.steps.extend(links.endpoint.iter().map(|node| Action::Node(NodeAction::ScriptFlush(*node))));
            }
            RandomFault::Reset => {
                self.steps.extend(reset);
                if self.adds_second_fault(4) {
                    // The link still holds messages back, and so delays the library's retry.
                    self.run_others_without(user);
                }
            }
            RandomFault::Cancel => {
                self.start_call(user, Request::Cancel);
                self.sleep(SHORT_WAIT_MS);
                if self.adds_second_fault(2) {
                    self.steps.extend(reset);
                }
            }
        }
        self.steps.push(Action::LetGo { links: links.clone(), what: None });
    }

    /// Lets a user go on that may have lost its lock, and looks after each of its calls whether a lock has come free.
    pub fn resume_victim(&mut self, user: LockUser) {
        self.probe_held_locks();
        let renews_by_itself = self.settings.behaviour.renewal == RenewalMode::ByItself;
        if !renews_by_itself && self.random.random_ratio(1, 2) {
            self.renew(user);
            self.probe_held_locks();
        }
        if self.random.random_ratio(1, if renews_by_itself { 2 } else { 8 }) {
            self.pass_time(self.expiry_ms());
            self.probe_held_locks();
        }
        if self.random.random_ratio(1, 4) {
            return;
        }
        if self.struck_users.contains(&user) {
            // The first try may still meet a dead connection.
            self.call(user, Request::Release);
        }
        self.release(user);
        self.probe_held_locks();
        if self.faults_left > 0 && self.random.random_ratio(1, 3) {
            self.strike_one_of(vec![user]);
        } else if self.holders.contains_key(&user.lock) {
            self.acquire_and_release(user, 0);
        } else if self.random.random_ratio(1, 2) {
            // The new hold must be as good as a first one, whatever the old one has left in the process.
            self.take(user, PROBE_MS);
            let ms = self.pick_one([0, 0, self.expiry_ms()]);
            self.pass_time(ms);
            self.probe_held_locks();
        }
    }
}
