//! The captions of commands and payments, and of their answers.

use domain::event::CommandName;
use domain::guard::Guard;
use domain::machine::{LockState, TaskState};
use domain::outcome::TickOutcome;
use domain::strategy::Anchor;

use super::{CaptionContext, join_names};
use crate::{
    BankRefusal, ClaimState, LockWait, MessageAnswer, MessageVerb, PaymentSnapshot, StoreKind, WorkloadKind, span,
};

/// Two readings of one expiry differ by less than this.
const EXPIRY_TOLERANCE_MS: i64 = 1000;

impl CaptionContext<'_> {
    pub(super) fn sent_caption(&self, verb: MessageVerb) -> String {
        let CaptionContext { name, store, frame, .. } = self;
        let is_stuck_request =
            |message: &&crate::WireMessage| message.is_stuck && message.reply.is_none() && message.replica == *name;
        let stuck_requests = frame.messages.iter().filter(is_stuck_request).count();
        match verb {
            MessageVerb::Look if frame.who.len() > 1 && self.is_claim() => {
                format!("{} read the row of this tick.", join_names(&frame.who))
            }
            _ if frame.who.len() > 1 => format!("{} send the same command to {store}.", join_names(&frame.who)),
            MessageVerb::Auxiliary(command) => {
                format!("{name} tries to {}, but the request gets stuck.", describe_command(command).0)
            }
            MessageVerb::Pay if frame.messages.iter().all(|message| message.is_stuck) => {
                format!("{name} sends the payment, but it gets stuck in the network.")
            }
            MessageVerb::Look if self.is_claim() => format!("{name} reads the row of this tick."),
            MessageVerb::Look => format!("{name} asks {store} whether anybody holds the lock."),
            MessageVerb::Acquire if self.is_claim() => {
                format!("{name} tries to claim the tick, unless the version has changed.")
            }
            MessageVerb::Acquire if self.is_quorum() && stuck_requests > 0 => {
                format!(
                    "{name} asks all five nodes, but the network holds back {} of the requests.",
                    number_in_words(stuck_requests)
                )
            }
            MessageVerb::Acquire if self.is_quorum() => {
                format!("{name} asks all five nodes for the lock, and needs three.")
            }
            MessageVerb::Acquire if stuck_requests > 0 => {
                format!("{name} asks for the lock, but the request gets stuck in the network.")
            }
            MessageVerb::Acquire if self.config.has_line(Anchor::Look) && self.config.store != StoreKind::Holder => {
                format!("{name} was told “free”, so it writes its owner token.")
            }
            MessageVerb::Acquire => format!("{name} asks {store} for the lock."),
            MessageVerb::Rescue => format!("{name} tries to take the claim over from its silent owner."),
            MessageVerb::MarkSending => format!("{name} notes in the row that the payment is about to leave."),
            MessageVerb::Pay => match self.replica.fencing_token.filter(|_| self.config.is_fenced()) {
                Some(token) => format!("{name} sends the payment, together with its fencing token {token}."),
                None if self.config.workload == WorkloadKind::Jobs
                    && self.config.guards.contains(&Guard::UniqueSlot) =>
                {
                    format!("{name} sends the payment, with the tick’s time as its idempotency key.")
                }
                None if self.is_tick_paid() => {
                    format!("{name} sends its own payment for the same tick.")
                }
                None => format!("{name} sends the payment."),
            },
            MessageVerb::Complete => format!("{name} tells {store} that its job has ended."),
            MessageVerb::Release if self.replica.script.is_some() => format!("{name} sends its release."),
            MessageVerb::Release if self.replica.has_grant => format!("{name} releases the lock."),
            MessageVerb::Release if self.is_quorum() => {
                format!("{name} has no majority, so it hands back whatever it got.")
            }
            MessageVerb::Release => format!("{name} does not start, but sends a release in case it got the lock."),
        }
    }

    pub(super) fn reply_caption(&self, verb: MessageVerb, answer: MessageAnswer) -> String {
        let CaptionContext { name, store, frame, .. } = self;
        let claim = frame.store.claims.last().filter(|_| self.is_claim());
        match (verb, answer, claim) {
            (MessageVerb::Pay, ..) => {
                frame.bank.payments.last().map(|payment| self.bank_decision_caption(payment)).unwrap_or_default()
            }
            (MessageVerb::Acquire, ..) if self.is_quorum() => self.quorum_votes_caption(),
            (MessageVerb::Auxiliary(command), MessageAnswer::Error, _) => {
                format!("{name} tries to {}, and gets an error.", describe_command(command).0)
            }
            (
                MessageVerb::Auxiliary(
                    command @ (CommandName::Renew | CommandName::Publish | CommandName::Confirm | CommandName::Expire),
                ),
                MessageAnswer::No,
                _,
            ) => format!("{name} tries to {}, but {store} says no.", describe_command(command).0),
            (MessageVerb::Auxiliary(CommandName::Renew), ..) if self.replica.script.is_some() => {
                self.script_renewal_caption()
            }
            (MessageVerb::Auxiliary(command), ..) if frame.running() > self.previous_frame.running() => {
                format!("{name} {}, and starts the job.", describe_command(command).1)
            }
            (MessageVerb::Auxiliary(command), ..) => format!("{name} {}.", describe_command(command).1),
            (_, MessageAnswer::Error, _) => format!("{name} gets an error instead of an answer."),
            (MessageVerb::Look, _, Some(claim)) => {
                format!("{name} reads that the tick is “{}”, at version {}.", claim.state().name(), claim.version)
            }
            (MessageVerb::Look, ..) if self.replica.has_grant => self.acquire_reply_caption(answer),
            (MessageVerb::Look, MessageAnswer::No, _) if self.config.store != StoreKind::Holder => {
                format!("There is no key, so {name} concludes that the lock is free.")
            }
            (MessageVerb::Look, ..) => match self.other_holder() {
                Some(other_holder) => format!("{name} finds {other_holder}’s owner token, so the lock is taken."),
                None => format!("{name} has read the lock."),
            },
            (MessageVerb::Rescue, _, Some(claim)) if claim.state() == ClaimState::Doubtful => {
                format!("The row said “sending”, so the money may have left, and {name} marks the tick “doubtful”.")
            }
            (MessageVerb::Acquire | MessageVerb::Rescue, MessageAnswer::No, Some(_)) => {
                format!("The version has moved on, so {name}’s update matches no row.")
            }
            (MessageVerb::Acquire | MessageVerb::Rescue, _, Some(claim)) => {
                format!("The update goes through, so the tick is {name}’s and the version is now {}.", claim.version)
            }
            (MessageVerb::Acquire | MessageVerb::Rescue, ..) => self.acquire_reply_caption(answer),
            (MessageVerb::MarkSending, MessageAnswer::Yes, _) => {
                "The row now says “sending”, whatever happens next.".into()
            }
            (MessageVerb::MarkSending, ..) => format!("The claim is no longer {name}’s, so {name} must not pay."),
            (MessageVerb::Complete, MessageAnswer::Yes, Some(_)) => {
                "The row stays in the table, so nobody runs this tick again.".into()
            }
            (MessageVerb::Complete, MessageAnswer::No, _) => {
                format!("Somebody else has taken over, so {name} changes nothing.")
            }
            (MessageVerb::Complete, ..) => format!("{store} has recorded that the job is done."),
            (MessageVerb::Release, MessageAnswer::No, _) if self.config.store == StoreKind::Hidden => {
                format!("{name} is told that it no longer held the lock.")
            }
            (MessageVerb::Release, ..) if self.config.store == StoreKind::Hidden => {
                format!("{name}’s release returns.")
            }
            (MessageVerb::Release, ..) => self.release_reply_caption(answer),
        }
    }

    /// The caption of a renewal by a learner's script, which may say yes whatever it has done to the key.
    fn script_renewal_caption(&self) -> String {
        let CaptionContext { name, frame, previous_frame, .. } = self;
        let Some(previous_holder) = previous_frame.store.holder().filter(|holder| holder.replica == *name) else {
            return format!("The lock was no longer {name}’s, but your script tells {name} that it is renewed.");
        };
        match (previous_holder.until_ms, frame.store.holder().map(|holder| holder.until_ms)) {
            (_, None) => format!("Your script tells {name} yes, but {name}’s key is gone."),
            (_, Some(None)) => format!("Your script tells {name} yes, but the key has no expiry."),
            (Some(old_ms), Some(Some(new_ms))) if new_ms.saturating_sub(old_ms) < EXPIRY_TOLERANCE_MS => {
                format!("Your script tells {name} yes, but the key lasts no longer than before.")
            }
            _ => format!("{name} renews its lease."),
        }
    }

    fn acquire_reply_caption(&self, answer: MessageAnswer) -> String {
        let CaptionContext { name, store, frame, .. } = self;
        let is_leased = frame.store.holder().is_some_and(|holder| holder.until_ms.is_some());
        let job_start_clause = if self.replica.is_running { ", and starts the job" } else { "" };
        match (&frame.store.overwritten, is_leased) {
            _ if self.replica.wait == LockWait::Waiting => {
                format!(
                    "{store} tells {name} no, so {name} waits. It keeps asking for up to {}.",
                    span(self.config.wait_ms)
                )
            }
            _ if !self.replica.has_grant && answer == MessageAnswer::No => match self.other_holder() {
                Some(other_holder) => format!("{other_holder} holds the lock, so {store} tells {name} no."),
                None => format!("{store} tells {name} no."),
            },
            _ if !self.replica.has_grant && frame.store.is_held_by(name) => {
                format!("{store} now has {name} as the holder.")
            }
            _ if !self.replica.has_grant => format!("{store} has answered, but {name} does not have the lock yet."),
            _ if self.replica.script.is_some() && self.other_holder().is_some() => {
                format!("The lock is taken, but your script says yes, so {name} gets it too{job_start_clause}.")
            }
            (Some(old), _) if frame.store.is_held_by(name) && self.config.store == StoreKind::PlainKey => {
                format!(
                    "{store} overwrites {old}’s owner token and says OK, and {old} never hears of it.",
                    old = old.replica
                )
            }
            _ if self.config.store == StoreKind::PlainKey => {
                format!("{name}’s owner token is in the Redis key now, so {name} believes that it may start the job.")
            }
            _ if frame.running() > 1 && self.previous_frame.store.state() == LockState::Free => {
                format!("The lock looks free, so {name} gets it and starts, although the job is already running.")
            }
            _ if self.config.is_fenced() && self.replica.fencing_token.is_some() => {
                format!(
                    "{name} gets the lock with fencing token {}{job_start_clause}.",
                    self.replica.fencing_token.unwrap_or_default()
                )
            }
            _ if self.previous_frame.store.state() == LockState::Expired => {
                format!("The old lease is over, so {name} gets a new one{job_start_clause}.")
            }
            _ if self.replica.wait == LockWait::Ended => format!("{name} has kept asking, and now it gets the lock."),
            (_, true) => format!("{name} gets the lock, with a time limit{job_start_clause}."),
            _ => format!("{name} gets the lock{job_start_clause}."),
        }
    }

    fn quorum_votes_caption(&self) -> String {
        let CaptionContext { name, frame, .. } = self;
        let consequence = if self.replica.is_running { "and starts the job" } else { "so it holds the lock" };
        // The lab may read a node only after that node has answered.
        let grants =
            frame.messages.iter().filter(|message| message.replica == *name && message.reply.as_deref() == Some("OK"));
        let votes = number_in_words(frame.store.votes(name).max(grants.count()));
        match (1..).zip(&frame.store.nodes).find(|(_, node)| node.has_voted_twice) {
            Some((node, _)) if self.replica.has_grant => {
                format!("Node {node} says OK a second time, so now two replicas each count a majority.")
            }
            _ if self.replica.has_grant => format!("{name} has {votes} of the five nodes, {consequence}."),
            _ => format!("{name} has its key on {votes} of the five nodes."),
        }
    }

    fn release_reply_caption(&self, answer: MessageAnswer) -> String {
        let CaptionContext { name, frame, .. } = self;
        let has_key_left = frame.store.nodes.iter().any(|node| node.holder.is_some());
        match (self.other_holder(), frame.store.holder()) {
            (Some(other_holder), None)
                if !self.is_quorum()
                    && answer == MessageAnswer::Yes
                    && self.config.store != StoreKind::Holder
                    && frame.store.deleted.is_some() =>
            {
                format!("The release cannot tell whose lock it is, so {name} has just freed {other_holder}’s lock.")
            }
            _ if self.is_quorum() && !self.replica.has_grant => {
                format!("{name} has handed its nodes back, and skips this tick.")
            }
            (_, None) if !self.replica.has_grant && self.previous_frame.store.is_held_by(name) => {
                format!("{name} releases just in case, and frees a lock that it never knew it had.")
            }
            _ if !self.replica.has_grant && answer == MessageAnswer::No && !self.was_holder() => {
                format!("{name} releases just in case, but it never got the lock, so nothing changes.")
            }
            (_, Some(holder)) if holder.replica != *name && self.is_quorum() => {
                format!("{name} deletes only its own keys, so {} keeps the lock.", holder.replica)
            }
            (_, Some(holder)) if holder.replica != *name => {
                format!("The lock is {}’s now, so {name}’s release leaves it alone.", holder.replica)
            }
            (_, Some(_)) if self.config.keeps_lock => {
                format!("{name} is done, but the lock is kept for its minimum time.")
            }
            (None, _) if self.replica.script.is_some() && frame.store.state() == LockState::Held => {
                format!("{name}’s release has run, but the key is still there.")
            }
            (_, Some(_)) | (Some(_), None) => format!("{} has answered {name}’s release.", self.store),
            _ if self.is_quorum() && has_key_left => format!("{name} deletes its own keys wherever it can reach them."),
            _ if !self.previous_frame.store.is_held_by(name)
                && answer == MessageAnswer::No
                && self.config.store != StoreKind::Holder =>
            {
                format!("{name} no longer had the lock, so its release changes nothing.")
            }
            _ if frame.bank.outcome == Some(TickOutcome::Never) && frame.ticks.len() == 1 => {
                "The lock is free again, but nobody has paid this tick.".into()
            }
            _ if frame.bank.most_per_tick() == 2 && frame.ticks.len() == 1 => {
                "The lock is free again, and the tick has been paid twice.".into()
            }
            _ if !self.replica.state().is_final() => "The lock is free again.".into(),
            _ if self.replica.state() == TaskState::Failed => {
                format!("The lock is free again, and {name} records a failure.")
            }
            _ => format!("The lock is free again, and {name} is done."),
        }
    }

    /// Whether the store has had this replica as its holder, even if the replica never heard so.
    fn was_holder(&self) -> bool {
        let store = &self.previous_frame.store;
        let has_expired = store.expired.as_ref().is_some_and(|(owner, _)| owner == self.name);
        has_expired || store.last_holder.iter().chain(&store.deleted).any(|holder| holder.replica == self.name)
    }

    fn bank_decision_caption(&self, payment: &PaymentSnapshot) -> String {
        let name = self.name;
        let token = payment.fencing_token.unwrap_or_default();
        match payment.nth {
            Ok(..=1) => format!("The bank accepts {name}’s payment."),
            Ok(nth @ 3..) => format!("The bank accepts {name}’s payment too, so this tick is now paid {nth} times."),
            Ok(_) => format!("The bank accepts {name}’s payment too, so this tick is now paid twice."),
            Err(BankRefusal::Repeat) => {
                format!("The bank has seen this idempotency key before, so it ignores {name}’s repeat.")
            }
            Err(BankRefusal::CannotCheck) => {
                format!("The bank cannot look up the current fencing token, so it refuses {name}’s payment.")
            }
            Err(_) if payment.fencing_token.is_none() => {
                format!("{name} has sent no fencing token, so the bank refuses the payment.")
            }
            Err(BankRefusal::OlderToken) => {
                let highest = self.frame.bank.highest_token.unwrap_or_default();
                format!("The bank has already seen fencing token {highest}, so it refuses the lower {token}.")
            }
            Err(BankRefusal::NotCurrent) => {
                format!("Fencing token {token} is not the current one, so the bank refuses it.")
            }
        }
    }

    pub(super) fn timeout_caption(&self, verb: MessageVerb) -> String {
        let name = self.name;
        match verb {
            MessageVerb::Acquire if self.is_quorum() && self.replica.has_grant => {
                format!("{name} stops waiting for the rest, because it has its majority.")
            }
            MessageVerb::Auxiliary(command) => {
                format!("{name} has tried to {}, but hears nothing.", describe_command(command).0)
            }
            MessageVerb::Pay if self.config.has_line(Anchor::ReadMark) => {
                format!(
                    "{name} never hears from the bank and cannot tell whether it has paid, so it writes no done mark."
                )
            }
            MessageVerb::Pay => format!("{name} never hears from the bank, and cannot tell whether it has paid."),
            _ => format!("{name} hears nothing from {}, and cannot tell what became of its command.", self.store),
        }
    }
}

fn number_in_words(count: usize) -> String {
    ["none", "one", "two", "three", "four", "all"].get(count).map_or_else(|| count.to_string(), |word| (*word).into())
}

/// What a command without a line of its own sets out to do, and that it does so.
fn describe_command(command: CommandName) -> (&'static str, &'static str) {
    match command {
        CommandName::Renew => ("renew its lease", "renews its lease"),
        CommandName::Mint => ("get a fencing token", "gets a fencing token"),
        CommandName::Publish => ("record its fencing token", "records its fencing token as the current one"),
        CommandName::Ensure => ("create the job’s entry", "makes sure that the job has its entry"),
        CommandName::Begin => {
            ("open a session or transaction", "opens the session or transaction that will hold the lock")
        }
        CommandName::Rollback => ("back out", "backs out, and closes what it had opened"),
        CommandName::Expire => ("give the key an expiry", "gives the key its expiry, in a second command"),
        CommandName::Confirm => ("confirm its lock", "has the store confirm its lock"),
        CommandName::Reap => ("look for dead workers", "looks for dead workers, to put their jobs back"),
        CommandName::Wait => ("wait for its turn", "has waited for the replica ahead of it"),
        _ => ("send a command", "sends a command"),
    }
}
