//! Says in one sentence what is new in a frame. The sentence is made from the frame alone, so it cannot promise
//! anything that the picture does not show.
//!
//! This module has the course of an attempt. `commands` has the messages, `faults` the faults, and `programs` the calls
//! to a user's lock. `fleet` has the frames in which many replicas move.

mod commands;
mod faults;
pub(crate) mod fleet;
mod programs;

use domain::ids::Endpoint;
use domain::machine::{LockState, TaskState};
use domain::strategy::{self, Anchor, LockAt};

use crate::{
    BankRefusal, ClaimState, Frame, FrameChange, Health, LockWait, MessageVerb, ReplicaSnapshot, StageConfig,
    StoreKind, WorkloadKind, rounded_span, seconds,
};

/// Everything that the caption of one frame is made from.
struct CaptionContext<'a> {
    config: &'a StageConfig,
    previous_frame: &'a Frame,
    frame: &'a Frame,
    /// The replica that the change is about. If there are several, the first.
    replica: &'a ReplicaSnapshot,
    /// The name of `replica`.
    name: &'a str,
    /// The name of the store, as a sentence writes it.
    store: &'a str,
}

pub(crate) fn of(config: &StageConfig, previous_frame: &Frame, frame: &Frame) -> String {
    let nobody = ReplicaSnapshot::default();
    let replica = frame.who.first().and_then(|name| frame.replica(name)).unwrap_or(&nobody);
    let config = config.of_replica(&replica.name);
    // After a change of the set-up, a command may go to another store than the one on the stage.
    let command = frame.messages.iter().find(|message| message.replica == replica.name && message.to != Endpoint::Bank);
    let store = command.map_or(config.store_name.as_str(), |message| crate::endpoint_title(message.to));
    let context = CaptionContext { config, previous_frame, frame, replica, name: &replica.name, store };
    context.sentence()
}

impl CaptionContext<'_> {
    fn sentence(&self) -> String {
        let CaptionContext { name, store, frame, .. } = self;
        let replica_names = join_names(&frame.who);
        let is_application = self.config.workload == WorkloadKind::Application;
        let tick = frame.tick_name(self.replica.tick.unwrap_or(frame.ticks.len().saturating_sub(1)));
        match frame.change {
            FrameChange::Waiting if self.config.workload == WorkloadKind::Calls => {
                "Nobody has asked for the lock yet.".into()
            }
            FrameChange::Waiting => "The timers are set for the next tick.".into(),
            FrameChange::Due if is_application => format!("The tick of {tick} is due."),
            FrameChange::Starts if is_application && self.replica.is_retry => {
                format!("{name} retries the tick of {tick}.")
            }
            FrameChange::Starts if is_application => format!("{name} begins its job for the tick of {tick}."),
            FrameChange::Ends if is_application => format!("{name}’s job ends."),
            FrameChange::TickUnpaid => "The tick goes by without a payment.".into(),
            FrameChange::Opening if frame.replicas.len() == 1 => {
                "It is one second before the tick, and the timer is set.".into()
            }
            FrameChange::Opening => "It is one second before the tick, and every replica has its own timer set.".into(),
            FrameChange::Due => self.tick_due_caption(&replica_names),
            FrameChange::Sent(verb) => self.sent_caption(verb),
            FrameChange::Replied(verb, answer) => self.reply_caption(verb, answer),
            FrameChange::TimedOut(verb) => self.timeout_caption(verb),
            FrameChange::ReplyStuck(MessageVerb::Pay)
                if frame.bank.payments.last().is_some_and(|last| last.nth.is_err()) =>
            {
                "The bank takes no money, and its answer gets stuck on the way back.".into()
            }
            FrameChange::ReplyStuck(MessageVerb::Pay) => {
                "The bank has taken the money, but its answer gets stuck on the way back.".into()
            }
            FrameChange::ReplyStuck(MessageVerb::Acquire) if frame.store.is_held_by(name) => {
                format!("{store} gives {name} the lock, but the reply gets stuck on the way back.")
            }
            FrameChange::ReplyStuck(_) => "The command has arrived, but the reply gets stuck on the way back.".into(),
            FrameChange::ArrivesLate if frame.store.is_held_by(name) && !self.previous_frame.store.is_held_by(name) => {
                format!("The old request arrives after all, and {store} gives the lock to {name}.")
            }
            FrameChange::ArrivesLate => format!("The request that {name} sent earlier finally arrives."),
            FrameChange::Starts if frame.who.len() > 1 => format!("{replica_names} start adding up the same invoices."),
            FrameChange::Starts if self.config.has_line(Anchor::ReadMark) => {
                format!("This tick has no done mark, so {name} starts adding up the invoices.")
            }
            FrameChange::Starts if self.replica.wait == LockWait::Ended && self.is_tick_paid() => {
                format!("The lock doesn’t say that this tick is already paid, so {name} starts the job.")
            }
            FrameChange::Starts => format!("{name} starts adding up the invoices."),
            FrameChange::WorkDone => format!("{name} has added up the invoices, and is about to check its lease."),
            FrameChange::Checked => self.check_caption(),
            FrameChange::GivesUp => self.give_up_caption(),
            FrameChange::Ends => match lock_left_behind(self.config, frame, self.replica) {
                Some(remark) => format!("{} {remark}", self.attempt_end_caption()),
                None => self.attempt_end_caption(),
            },
            FrameChange::FindsDone => format!("{name} finds the done mark of this tick, so it doesn’t pay again."),
            FrameChange::MarksDone => format!("{name} writes the done mark of this tick."),
            // This one was written when its frames were joined.
            FrameChange::FleetMove => frame.caption.clone(),
            FrameChange::StillBusy => {
                format!(
                    "{replica_names} {} still busy with the job, and cannot start it again.",
                    self.verb_form("is", "are")
                )
            }
            FrameChange::Misses => {
                format!("{replica_names} {} up too late for a tick.", self.verb_form("wakes", "wake"))
            }
            FrameChange::Resumed => format!("{name} wakes up, with no idea that any time has passed."),
            FrameChange::Joined => format!("{name} joins the other replicas."),
            FrameChange::Drains => format!("A deployment asks {replica_names} to finish up and leave."),
            FrameChange::Exited => format!("{name} has shut down."),
            FrameChange::Cancelled => format!("The job on {replica_names} is cancelled."),
            FrameChange::Slept(ms) => {
                format!("This machine has slept for {}, and the clock went on.", rounded_span(ms))
            }
            FrameChange::TimeSkips(ms) => format!("The clock moves on by {}.", rounded_span(ms)),
            FrameChange::Restarted => format!("{name} is started again, and remembers nothing."),
            FrameChange::TimePasses if !self.replica.is_alive() => {
                format!("{store} cannot tell that {name} is dead, so everybody has to wait.")
            }
            FrameChange::TimePasses => {
                format!("{name} is frozen, but the clock is not, and its lease keeps running down.")
            }
            FrameChange::Expired => self.expiry_caption(),
            FrameChange::StoreChanged => self.store_change_caption(),
            FrameChange::Paused | FrameChange::Crashed | FrameChange::StoreDown(_) | FrameChange::FaultBegins => {
                frame.changed_faults.first().map(|fault| self.fault_start_caption(fault)).unwrap_or_default()
            }
            FrameChange::StoreBack(_) | FrameChange::FaultEnds => {
                frame.changed_faults.first().map(|fault| self.fault_end_caption(fault)).unwrap_or_default()
            }
            FrameChange::Dropped => {
                format!("The network works again for {replica_names}, but what was stuck in it is lost.")
            }
            FrameChange::ExternalCommand(to) => format!("Somebody else sends a command to {}.", self.title(to)),
            FrameChange::ScriptsLost(node) => format!("The Lua scripts that {} had cached are gone.", self.title(node)),
            FrameChange::SetupChanged => "The set-up changes. A job that has begun keeps its settings.".into(),
            FrameChange::Calls(call) => match &self.replica.journal.other_lock {
                Some(lock) => format!("{name} calls {call}() for another lock, “{lock}”."),
                None => format!("{name} calls {call}()."),
            },
            FrameChange::Returns(call, answer) => self.call_result_caption(call, answer),
            FrameChange::Traffic | FrameChange::TrafficStuck => self.traffic_caption(),
            FrameChange::AppFault(fault) => fault.caption(name),
            FrameChange::ReportsLoss => format!("The library tells {name} that its lock is lost."),
            FrameChange::AdapterFailed => format!("{name}’s lock adapter has failed."),
        }
    }

    /// Picks the form of a verb that fits the number of the frame's replicas.
    fn verb_form(&self, one: &'static str, several: &'static str) -> &'static str {
        if self.frame.who.len() > 1 { several } else { one }
    }

    /// Whether the bank has a payment for the replica's tick.
    fn is_tick_paid(&self) -> bool {
        self.frame.bank.accepted().any(|paid| Some(paid.tick) == self.replica.tick)
    }

    fn is_quorum(&self) -> bool {
        matches!(self.config.store, StoreKind::Nodes(_))
    }

    fn is_claim(&self) -> bool {
        self.config.store == StoreKind::Claim
    }

    /// The replica that held the lock before this frame, unless that is the frame's own replica.
    fn other_holder(&self) -> Option<&str> {
        self.previous_frame.store.holder().map(|holder| holder.replica.as_str()).filter(|holder| *holder != self.name)
    }

    fn tick_due_caption(&self, replica_names: &str) -> String {
        let tick = self.replica.tick.unwrap_or_default();
        let is_repeat = self.previous_frame.replicas.iter().any(|other| other.tick == Some(tick));
        match tick {
            _ if self.replica.is_retry => format!("{replica_names} {} the tick.", self.verb_form("retries", "retry")),
            _ if self.replica.is_fired_again => {
                format!("Somebody sees that the tick is unpaid, and fires it again on {replica_names}.")
            }
            _ if is_repeat && self.frame.replicas.iter().any(|other| other.script.is_some()) => {
                format!("{replica_names} is late, and only now gets the same tick.")
            }
            _ if is_repeat => format!("Now {replica_names} {} the same tick.", self.verb_form("gets", "get")),
            0 => format!("It is {}, and the tick fires on {replica_names}.", self.frame.tick_name(0)),
            _ => format!("The next tick fires on {replica_names}."),
        }
    }

    fn check_caption(&self) -> String {
        let CaptionContext { name, frame, .. } = self;
        let holder = frame.store.holder().filter(|holder| holder.replica == *name);
        match holder.and_then(|holder| holder.left_ms(frame.time_ms)) {
            Some(ms) => format!("{name} has its total, and its check passes with {} left.", seconds(ms)),
            None => format!("{name} has its total, and checks that it still has the lock."),
        }
    }

    fn give_up_caption(&self) -> String {
        let name = self.name;
        match self.previous_frame.replica(name).and_then(|replica| replica.marker) {
            _ if !self.replica.has_lost_lock => format!("{name} aborts its job."),
            Some(Anchor::Pay)
                if self.frame.store.last_holder.as_ref().is_some_and(|holder| holder.until_ms.is_some()) =>
            {
                format!("By now {name}’s lease is as good as over, so it stops waiting for the bank.")
            }
            Some(Anchor::Pay) => {
                format!("{name} can no longer trust its lock, so it stops without an answer from the bank.")
            }
            _ if self.frame.store.expired.as_ref().is_some_and(|(owner, _)| owner == name) => {
                format!("{name} sees that its lease is over, and doesn’t pay.")
            }
            _ if self.config.has_line(Anchor::Check) => {
                format!("{name}’s check fails this time, so {name} does not pay.")
            }
            _ => format!("{name} stops without paying."),
        }
    }

    fn attempt_end_caption(&self) -> String {
        let name = self.name;
        let is_doubtful = self.frame.store.claims.last().is_some_and(|claim| claim.state() == ClaimState::Doubtful);
        let payment = self.frame.bank.payments.iter().rfind(|payment| payment.replica == name);
        match self.replica.state() {
            TaskState::Skipped if self.replica.plans_retry => {
                format!("{name} skips for now, and will retry unless the tick gets done.")
            }
            TaskState::Executed if payment.is_some_and(|payment| payment.nth == Err(BankRefusal::Repeat)) => {
                format!("The tick is paid, which is all that {name} wanted.")
            }
            TaskState::Skipped if is_doubtful => format!("{name} leaves the tick for a person to look at."),
            TaskState::Skipped if self.replica.wait == LockWait::Ended && !self.replica.has_grant => {
                format!("{name} has waited as long as it may, so it gives up, and skips this tick.")
            }
            TaskState::Skipped => format!("{name} skips this tick."),
            TaskState::Executed if payment.is_some_and(|payment| payment.nth.is_ok_and(|nth| nth > 1)) => {
                format!("{name} records a success as well, and no error appears anywhere.")
            }
            TaskState::Executed => format!("{name} records a success, and is done."),
            TaskState::Lost => format!("{name} records that it lost the lock."),
            _ => format!("{name} records a failure."),
        }
    }

    fn expiry_caption(&self) -> String {
        let name = self.name;
        match self.replica.health {
            _ if self.is_claim() => "The claim’s owner has been silent for too long.".into(),
            _ if name.is_empty() => "The lease runs out.".into(),
            _ if self.is_quorum() => format!("{name}’s key has expired on so many nodes that its majority is gone."),
            Health::Crashed => format!("{name}’s lease runs out, so the lock can be taken again."),
            _ => format!("{name}’s lease runs out, and {} tells nobody.", self.store),
        }
    }

    fn store_change_caption(&self) -> String {
        match self.frame.store.holder() {
            Some(holder) if self.is_quorum() => format!(
                "{}’s key is now on {} of the 5 nodes.",
                holder.replica,
                self.frame.store.votes(&holder.replica)
            ),
            Some(holder) => format!("{} names {} as the holder.", self.store, holder.replica),
            None if self.frame.store.state() == LockState::Held => format!("In {}, the lock is taken.", self.store),
            None if self.previous_frame.store.holder().is_none() => {
                format!("The data in {} changes, and nobody holds the lock.", self.store)
            }
            None => format!("In {}, nobody holds the lock any more.", self.store),
        }
    }
}

/// Says so if a replica has finished without an answer to its release, and the store still has its lock.
pub(crate) fn lock_left_behind(config: &StageConfig, frame: &Frame, replica: &ReplicaSnapshot) -> Option<String> {
    let ReplicaSnapshot { name, .. } = replica;
    let has_sent_release = replica.state().is_final() && replica.sending_line == Some(Anchor::Release);
    // The last reading of a store that is down says nothing about the present.
    let is_held = frame.store.is_held_by(name) && !config.stores.iter().all(|store| frame.is_down(*store));
    if !has_sent_release || !is_held || replica.is_release_confirmed(config.store) {
        return None;
    }
    let store = &config.store_name;
    let info = config.strategy.split('/').next().and_then(strategy::info);
    Some(match info.map(|info| info.lock_at) {
        Some(LockAt::RowLock) => format!("{store} still holds the row, and has not confirmed {name}’s COMMIT."),
        _ => format!("{store} still has {name} as the holder, and has not confirmed its release."),
    })
}

/// The name `etcd` stays in lower case.
pub(crate) fn capitalized(text: &str) -> String {
    let mut letters = text.chars();
    let first = letters.next().filter(|_| !text.starts_with("etcd "));
    first.map_or_else(|| text.to_owned(), |first| first.to_uppercase().chain(letters).collect())
}

pub(crate) fn join_names(names: &[String]) -> String {
    match names {
        [] => String::new(),
        [one] => one.clone(),
        [first, second, others @ ..] if others.len() > 3 => format!("{first}, {second} and {} others", others.len()),
        [others @ .., last] => format!("{} and {last}", others.join(", ")),
    }
}
