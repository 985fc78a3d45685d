//! Says in one sentence what is new in a frame. The sentence is made from the frame alone, so it cannot promise
//! anything that the picture does not show.

use locks::guard::Guard;
use locks::ids::Endpoint;
use locks::machine::{LockState, TaskState};
use locks::strategy::Anchor;

use crate::{Answer, Change, ClaimState, Frame, Health, Payment, Replica, Scenery, StoreKind, Verb, seconds};

struct Context<'a> {
    scenery: &'a Scenery,
    before: &'a Frame,
    frame: &'a Frame,
    /// The replica that the change is about. If there are several, the first.
    replica: &'a Replica,
    name: &'a str,
    store: &'a str,
}

pub(crate) fn of(scenery: &Scenery, before: &Frame, frame: &Frame) -> String {
    let nobody = Replica::default();
    let replica = frame.who.first().and_then(|name| frame.replica(name)).unwrap_or(&nobody);
    let context = Context { scenery, before, frame, replica, name: &replica.name, store: &scenery.store_name };
    context.sentence()
}

impl Context<'_> {
    fn sentence(&self) -> String {
        let Context { name, store, frame, .. } = self;
        let all = listed(&frame.who);
        match frame.change {
            Change::Opening if frame.replicas.len() == 1 => {
                "It is one second before the tick, and the timer is set.".into()
            }
            Change::Opening => "It is one second before the tick, and every replica has its own timer set.".into(),
            Change::Due => self.due(&all),
            Change::Sent(verb) => self.sent(verb),
            Change::Replied(verb, answer) => self.replied(verb, answer),
            Change::TimedOut(verb) => self.timed_out(verb),
            Change::ReplyStuck(Verb::Pay) => {
                "The bank has taken the money, but its answer gets stuck on the way back.".into()
            }
            Change::ReplyStuck(_) if frame.store.is_held_by(name) => {
                format!("{store} gives {name} the lock, but the reply gets stuck on the way back.")
            }
            Change::ReplyStuck(_) => "The command has arrived, but the reply gets stuck on the way back.".into(),
            Change::ArrivesLate if frame.store.is_held_by(name) => {
                format!("The old request arrives after all, and {store} gives the lock to {name}.")
            }
            Change::ArrivesLate => format!("The request that {name} sent earlier finally arrives."),
            Change::Starts if frame.who.len() > 1 => format!("{all} start adding up the same invoices."),
            Change::Starts => format!("{name} starts adding up the invoices."),
            Change::Checked => self.checked(),
            Change::GivesUp => self.gives_up(),
            Change::Ends => self.ends(),
            Change::Paused => self.paused(),
            Change::Resumed => format!("{name} wakes up, with no idea that any time has passed."),
            Change::Crashed => self.crashed(),
            Change::Restarted => format!("{name} is started again, and remembers nothing."),
            Change::TimePasses if self.replica.health == Health::Crashed => {
                format!("{store} cannot tell that {name} is dead, so everybody has to wait.")
            }
            Change::TimePasses => format!("{name} is frozen, but the clock is not, and its lease keeps running down."),
            Change::Expired => self.expired(),
            Change::StoreChanged => self.store_changed(),
            Change::StoreDown(Endpoint::Redis(node)) if self.is_quorum() => {
                format!("Node {node} crashes, and its keys were only in memory.")
            }
            Change::StoreDown(_) => format!("{store} goes down."),
            Change::StoreBack(Endpoint::Redis(node)) if self.is_quorum() => format!("Node {node} is back, but empty."),
            Change::StoreBack(_) if frame.store.holder().is_none() => format!("{store} is back, and the lock is gone."),
            Change::StoreBack(_) => format!("{store} is back, and the lock is still held."),
            Change::FailedOver => format!("{store} fails over to a standby that has not seen the latest writes."),
            Change::Cut => format!("The network cuts {name} off, and neither side is told."),
            Change::Healed => format!("The network works again for {name}."),
        }
    }

    fn is_quorum(&self) -> bool {
        matches!(self.scenery.store, StoreKind::Nodes(_))
    }

    fn is_claim(&self) -> bool {
        self.scenery.store == StoreKind::Claim
    }

    /// The replica that held the lock before this frame, unless that is the frame's own replica.
    fn rival(&self) -> Option<&str> {
        self.before.store.holder().map(|holder| holder.replica.as_str()).filter(|holder| *holder != self.name)
    }

    fn due(&self, all: &str) -> String {
        let tick = self.replica.tick.unwrap_or_default();
        let is_repeat = self.before.replicas.iter().any(|other| other.name != self.name && other.tick == Some(tick));
        match tick {
            _ if is_repeat => format!("Now {all} gets the same tick."),
            0 => format!("It is {}, and the tick fires on {all}.", self.frame.tick_name(0)),
            _ => format!("The next tick fires on {all}."),
        }
    }

    fn sent(&self, verb: Verb) -> String {
        let Context { name, store, frame, .. } = self;
        let stuck = frame.messages.iter().filter(|message| message.is_stuck && message.reply.is_none());
        let stuck = stuck.filter(|message| message.replica == *name).count();
        match verb {
            Verb::Look if frame.who.len() > 1 && self.is_claim() => {
                format!("{} read the row of this tick.", listed(&frame.who))
            }
            _ if frame.who.len() > 1 => format!("{} send the same command to {store}.", listed(&frame.who)),
            Verb::Look if self.is_claim() => format!("{name} reads the row of this tick."),
            Verb::Look => format!("{name} asks {store} whether anybody holds the lock."),
            Verb::Acquire if self.is_claim() => {
                format!("{name} tries to claim the tick, unless the version has changed.")
            }
            Verb::Acquire if self.is_quorum() && stuck > 0 => {
                format!("{name} asks all five nodes, but the network holds back {} of the requests.", number(stuck))
            }
            Verb::Acquire if self.is_quorum() => format!("{name} asks all five nodes for the lock, and needs three."),
            Verb::Acquire if stuck > 0 => {
                format!("{name} asks for the lock, but the request gets stuck in the network.")
            }
            Verb::Acquire if self.scenery.has_line(Anchor::Look) => {
                format!("{name} was told “free”, so it writes its token.")
            }
            Verb::Acquire => format!("{name} asks {store} for the lock."),
            Verb::Rescue => format!("{name} tries to take the claim over from its silent owner."),
            Verb::MarkSending => format!("{name} notes in the row that the payment is about to leave."),
            Verb::Pay => match self.replica.fencing_token.filter(|_| self.scenery.is_fenced()) {
                Some(token) => format!("{name} sends the payment, together with its fencing token {token}."),
                None if frame.bank.accepted().any(|paid| Some(paid.tick) == self.replica.tick) => {
                    format!("{name} sends its own payment for the same tick.")
                }
                None => format!("{name} sends the payment."),
            },
            Verb::Complete => format!("{name} marks the tick as done."),
            Verb::Release if self.replica.has_grant => format!("{name} releases the lock."),
            Verb::Release if self.is_quorum() => format!("{name} has no majority, so it hands back whatever it got."),
            Verb::Release => format!("{name} stays out, and sends a release in case the lock is its own."),
        }
    }

    fn replied(&self, verb: Verb, answer: Answer) -> String {
        let Context { name, store, frame, .. } = self;
        let claim = frame.store.claims.last().filter(|_| self.is_claim());
        match (verb, answer, claim) {
            (Verb::Pay, ..) => frame.bank.payments.last().map(|payment| self.settled(payment)).unwrap_or_default(),
            (Verb::Acquire, ..) if self.is_quorum() => self.votes(),
            (_, Answer::Error, _) => format!("{name} gets an error instead of an answer."),
            (Verb::Look, _, Some(claim)) => {
                format!("{name} reads that the tick is “{}”, at version {}.", claim.state().name(), claim.version)
            }
            (Verb::Look, Answer::No, _) => format!("There is no key, so {name} concludes that the lock is free."),
            (Verb::Look, ..) => match self.rival() {
                Some(rival) => format!("{name} finds {rival}’s token, so the lock is taken."),
                None => format!("{name} has read the lock."),
            },
            (Verb::Rescue, _, Some(claim)) if claim.state() == ClaimState::Doubtful => {
                format!("The row said “sending”, so the money may have left, and {name} marks the tick “doubtful”.")
            }
            (Verb::Acquire | Verb::Rescue, Answer::No, Some(_)) => {
                format!("The version has moved on, so {name}’s update matches no row.")
            }
            (Verb::Acquire | Verb::Rescue, _, Some(claim)) => {
                format!("The update goes through, so the tick is {name}’s and the version is now {}.", claim.version)
            }
            (Verb::Acquire | Verb::Rescue, ..) => self.acquired(answer),
            (Verb::MarkSending, Answer::Yes, _) => "The row now says “sending”, whatever happens next.".into(),
            (Verb::MarkSending, ..) => format!("The claim is no longer {name}’s, so {name} must not pay."),
            (Verb::Complete, Answer::Yes, Some(_)) => {
                "The row stays in the table, so nobody runs this tick again.".into()
            }
            (Verb::Complete, Answer::No, _) => format!("Somebody else has taken over, so {name} changes nothing."),
            (Verb::Complete, ..) => format!("{store} has recorded that the job is done."),
            (Verb::Release, ..) => self.released(),
        }
    }

    fn acquired(&self, answer: Answer) -> String {
        let Context { name, store, frame, .. } = self;
        let is_leased = frame.store.holder().is_some_and(|holder| holder.until_ms.is_some());
        let start = if self.replica.is_running { ", and starts the job" } else { "" };
        match (&frame.store.overwritten, is_leased) {
            _ if !self.replica.has_grant && answer == Answer::No => match self.rival() {
                Some(rival) => format!("{rival} holds the lock, so {store} tells {name} no."),
                None => format!("{store} tells {name} no."),
            },
            _ if !self.replica.has_grant => format!("{store} has answered, but {name} does not have the lock yet."),
            (Some(old), _) if frame.store.is_held_by(name) && self.scenery.store == StoreKind::PlainKey => {
                format!("{store} overwrites {old}’s token and says OK, and {old} never hears of it.", old = old.replica)
            }
            _ if self.scenery.store == StoreKind::PlainKey => {
                format!("{name}’s token is in the key now, so {name} starts the job.")
            }
            _ if frame.running() > 1 && self.before.store.state() == LockState::Free => {
                format!("The lock looks free, so {name} gets it and starts, although the job is already running.")
            }
            _ if self.scenery.is_fenced() && self.replica.fencing_token.is_some() => {
                format!(
                    "{name} gets the lock with fencing token {}{start}.",
                    self.replica.fencing_token.unwrap_or_default()
                )
            }
            _ if self.before.store.state() == LockState::Expired => {
                format!("The old lease is over, so {name} gets a new one{start}.")
            }
            (_, true) => format!("{name} gets the lock, with a time limit{start}."),
            _ => format!("{name} gets the lock{start}."),
        }
    }

    fn votes(&self) -> String {
        let Context { name, frame, .. } = self;
        let votes = number(frame.store.votes(name));
        match (1..).zip(&frame.store.nodes).find(|(_, node)| node.has_voted_twice) {
            Some((node, _)) if self.replica.has_grant => {
                format!("Node {node} says OK a second time, so now two replicas each count a majority.")
            }
            _ if self.replica.has_grant => format!("{name} has {votes} of the five nodes, and starts the job."),
            _ => format!("{name} has its key on {votes} of the five nodes."),
        }
    }

    fn released(&self) -> String {
        let Context { name, frame, .. } = self;
        let has_key_left = frame.store.nodes.iter().any(|node| node.tenant.is_some());
        match (self.rival(), frame.store.holder()) {
            (Some(rival), None) if !self.is_quorum() => {
                format!("The release does not check the owner, so {name} has just freed {rival}’s lock.")
            }
            _ if self.is_quorum() && !self.replica.has_grant => {
                format!("{name} has handed its nodes back, and skips this tick.")
            }
            (_, Some(holder)) if holder.replica != *name => {
                format!("The lock is {}’s now, so {name}’s release leaves it alone.", holder.replica)
            }
            _ if self.is_quorum() && has_key_left => format!("{name} deletes its own keys wherever it can reach them."),
            _ if !self.before.store.is_held_by(name) && !self.is_quorum() => {
                format!("{name} no longer had the lock, so its release changes nothing.")
            }
            _ if frame.bank.is_owed => "The lock is free again, but nobody has paid this tick.".into(),
            _ if frame.bank.most_per_tick() > 1 => "The lock is free again, and the tick has been paid twice.".into(),
            _ if !self.replica.state().is_final() => "The lock is free again.".into(),
            _ => format!("The lock is free again, and {name} is done."),
        }
    }

    fn settled(&self, payment: &Payment) -> String {
        let name = self.name;
        let token = payment.fencing_token.unwrap_or_default();
        match payment.nth {
            Ok(1) => format!("The bank accepts {name}’s payment."),
            Ok(_) => format!("The bank accepts {name}’s payment too, so this tick is now paid twice."),
            Err(Guard::UniqueSlot) => format!("The bank has seen this key before, so it refuses {name}’s payment."),
            Err(Guard::MaxSeen) => {
                let highest = self.frame.bank.highest_token().unwrap_or_default();
                format!("The bank has already seen token {highest}, so it refuses token {token}.")
            }
            Err(Guard::CurrentEpoch) => format!("Token {token} is not the current one, so the bank refuses it."),
        }
    }

    fn timed_out(&self, verb: Verb) -> String {
        let name = self.name;
        match verb {
            Verb::Acquire if self.is_quorum() && self.replica.has_grant => {
                format!("{name} stops waiting for the rest, because it has its majority, and starts the job.")
            }
            Verb::Pay => format!("{name} never hears from the bank, and cannot tell whether it has paid."),
            _ => format!("{name} has heard nothing from {}, and its call times out.", self.store),
        }
    }

    fn checked(&self) -> String {
        let Context { name, frame, .. } = self;
        let holder = frame.store.holder().filter(|holder| holder.replica == *name);
        match holder.and_then(|holder| holder.left_ms(frame.time_ms)) {
            Some(ms) => format!("{name} has its total, and checks its lease, which has {} left.", seconds(ms)),
            None => format!("{name} has its total, and checks that it still has the lock."),
        }
    }

    fn gives_up(&self) -> String {
        let name = self.name;
        match self.before.replica(name).and_then(|replica| replica.marker) {
            Some(Anchor::Pay) if self.frame.store.tenant.as_ref().is_some_and(|tenant| tenant.until_ms.is_some()) => {
                format!("By now {name}’s lease is as good as over, so it stops waiting for the bank.")
            }
            Some(Anchor::Pay) => {
                format!("{name} can no longer trust its lock, so it stops without an answer from the bank.")
            }
            _ if self.scenery.has_line(Anchor::Check) => {
                format!("{name}’s check fails this time, so {name} does not pay.")
            }
            _ => format!("{name} stops without paying."),
        }
    }

    fn ends(&self) -> String {
        let name = self.name;
        let is_doubtful = self.frame.store.claims.last().is_some_and(|claim| claim.state() == ClaimState::Doubtful);
        match self.replica.state() {
            TaskState::Skipped if is_doubtful => format!("{name} leaves the tick for a person to look at."),
            TaskState::Skipped => format!("{name} skips this tick."),
            TaskState::Executed if self.frame.bank.most_per_tick() > 1 => {
                format!("{name} records a success as well, and no error appears anywhere.")
            }
            TaskState::Executed => format!("{name} writes EXECUTED to the audit table, and is done."),
            TaskState::Lost => format!("{name} records that it lost the lock."),
            _ => format!("{name} records a failure."),
        }
    }

    fn paused(&self) -> String {
        let name = self.name;
        match self.replica.marker {
            _ if self.replica.state().is_final() => format!("{name} is paused now, with its job already behind it."),
            Some(Anchor::Pay) if self.replica.note(Anchor::Pay).is_none() => {
                format!("Just before the next line, {name}’s whole JVM pauses, as in a long garbage collection.")
            }
            Some(Anchor::Pay | Anchor::Release) => format!("{name} pauses just before it can release the lock."),
            Some(Anchor::Work | Anchor::Check) => format!("{name}’s whole JVM pauses, with its check still ahead."),
            _ => format!("{name}’s whole JVM pauses."),
        }
    }

    fn crashed(&self) -> String {
        let name = self.name;
        let has_paid =
            self.frame.bank.accepted().any(|paid| paid.replica == name && Some(paid.tick) == self.replica.tick);
        match self.replica.marker {
            _ if self.replica.state().is_final() => format!("{name} crashes, with its job already behind it."),
            _ if has_paid => format!("{name} crashes after paying, before it can tell anybody."),
            Some(Anchor::Pay) => format!("{name} crashes just before it pays."),
            _ => format!("{name} crashes."),
        }
    }

    fn expired(&self) -> String {
        let name = self.name;
        match self.replica.health {
            _ if self.is_claim() => "The claim’s owner has been silent for too long.".into(),
            _ if name.is_empty() => "The lease runs out.".into(),
            Health::Crashed => format!("{name}’s lease runs out, so the lock can be taken again."),
            _ => format!("{name}’s lease runs out, and {} tells nobody.", self.store),
        }
    }

    fn store_changed(&self) -> String {
        match self.frame.store.holder() {
            Some(holder) => format!("{} names {} as the holder.", self.store, holder.replica),
            None => format!("In {}, nobody holds the lock any more.", self.store),
        }
    }
}

fn number(count: usize) -> String {
    ["none", "one", "two", "three", "four", "all"].get(count).map_or_else(|| count.to_string(), |word| (*word).into())
}

fn listed(names: &[String]) -> String {
    match names {
        [] => String::new(),
        [one] => one.clone(),
        [others @ .., last] => format!("{} and {last}", others.join(", ")),
    }
}
