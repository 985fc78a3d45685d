//! Says how a tick came to its outcome. The outcome and the payments are the judge's, and the frames add the causes.

use domain::machine::TaskState;
use domain::outcome::{Payment, TickOutcome, TickResult};

use crate::caption::{join_names, lock_left_behind};
use crate::short_text::rough_span;
use crate::{AppFault, BankRefusal, ClaimState, Film, Frame, FrameChange, MessageVerb, ReplicaSnapshot, WorkloadKind};

struct OutcomeExplainer<'a> {
    film: &'a Film,
    last_frame: &'a Frame,
    /// `None` if the film does not show the tick.
    tick: Option<usize>,
}

impl Film {
    /// The text of the outcome line.
    pub fn outcome_sentence(&self, result: &TickResult) -> String {
        let Some(last_frame) = self.frames.last() else { return String::new() };
        let tick = last_frame.ticks.iter().position(|ms| *ms == result.slot.fire_ms);
        let explainer = OutcomeExplainer {
            film: self,
            last_frame,
            tick: tick.filter(|_| result.slot.schedule == self.config.schedule),
        };
        let sentence = match (result.payments.as_slice(), result.outcome) {
            ([], None) if result.is_over => "The run ended before this tick was decided.".into(),
            ([], None) => "Nobody has paid this tick yet.".into(),
            ([], Some(_)) => explainer.never_paid(),
            ([only], Some(TickOutcome::Late)) => explainer.paid_late(only),
            ([only], _) => explainer.paid_once(only),
            ([first, second], _) => explainer.paid_twice(first, second),
            (all, _) => {
                let payers = sorted_unique(all.iter().map(|payment| &payment.attempt.replica));
                format!("The bank accepted {} payments for this tick, from {}.", all.len(), join_names(&payers))
            }
        };
        let mut tick_replicas = last_frame.replicas.iter().filter(|replica| explainer.is_on_this_tick(replica));
        match tick_replicas
            .find_map(|replica| lock_left_behind(self.config.of_replica(&replica.name), last_frame, replica))
        {
            Some(remark) => format!("{sentence} {remark}"),
            None => sentence,
        }
    }
}

impl OutcomeExplainer<'_> {
    /// The index of the frame in which the bank accepts a payment.
    fn frame_of(&self, payment: &Payment) -> Option<usize> {
        self.film.first(|frame| frame.bank.payments.iter().any(|shown| shown.seq == payment.event))
    }

    fn payment_clause(&self, payment: &Payment) -> String {
        let name = &payment.attempt.replica;
        match self.frame_of(payment).and_then(|index| self.film.frames[index].replica(name)) {
            Some(payer) if payer.is_retry => format!("{name} retried the tick and paid"),
            _ => format!("{name} paid"),
        }
    }

    /// Whether the payer crashed before it could finish its attempt.
    fn has_crashed_after(&self, payment: &Payment) -> bool {
        let name = &payment.attempt.replica;
        let is_unfinished = |payer: &ReplicaSnapshot| self.is_on_this_tick(payer) && !payer.state().is_final();
        let mut later = self.film.frames.iter().skip(self.frame_of(payment).unwrap_or(usize::MAX));
        later.any(|frame| frame.shows(FrameChange::Crashed, name) && frame.replica(name).is_some_and(is_unfinished))
    }

    fn is_on_this_tick(&self, replica: &ReplicaSnapshot) -> bool {
        self.tick.is_some() && replica.tick == self.tick
    }

    /// The first thing in these frames that kept a replica from paying. A pause after which the replica still had its
    /// lock counts only if there is nothing else.
    fn failure_cause(&self, frames: &[Frame]) -> Option<String> {
        let causes = frames.iter().enumerate().filter_map(|(index, frame)| {
            let has_given_up = |name: &&String| {
                frame.change == FrameChange::FleetMove
                    && frame.replica(name).is_some_and(|replica| replica.has_lost_lock)
            };
            let replica = frame
                .replica(frame.who.iter().find(has_given_up).or(frame.who.first())?)
                .filter(|replica| self.is_on_this_tick(replica))?;
            let was_in_job =
                !replica.state().is_final() && (replica.has_grant || replica.path.contains(&TaskState::Running));
            let cause = match frame.change {
                FrameChange::Crashed if was_in_job => "crashed",
                FrameChange::Paused if was_in_job => "was paused",
                FrameChange::Exited if was_in_job && self.film.config.workload == WorkloadKind::Application => {
                    "shut down in its job"
                }
                FrameChange::AppFault(AppFault::BankFails) => "got an error from the bank",
                FrameChange::AppFault(AppFault::RowLost) => "wrote a row that the failover lost",
                FrameChange::GivesUp => "gave up",
                FrameChange::FleetMove if replica.has_lost_lock => "gave up",
                FrameChange::TimedOut(MessageVerb::Acquire) if !replica.has_grant => {
                    "never heard whether it had the lock"
                }
                _ => return None,
            };
            let has_recovered =
                frame.change == FrameChange::Paused && self.keeps_lock_through_pause(&replica.name, &frames[index..]);
            Some((has_recovered, format!("{} {cause}", replica.name)))
        });
        causes.min_by_key(|(has_recovered, _)| *has_recovered).map(|(_, text)| text)
    }

    fn keeps_lock_through_pause(&self, name: &str, frames: &[Frame]) -> bool {
        let resumed = frames.iter().find(|frame| frame.shows(FrameChange::Resumed, name));
        match resumed {
            Some(frame) => frame.store.is_held_by(name) || !self.film.config.has_lock(),
            // It might have, had it not crashed first. An application's lock cannot be seen, so it may be held.
            None => frames.iter().any(|frame| {
                let may_hold = frame.store.is_held_by(name) || self.film.config.workload == WorkloadKind::Application;
                frame.shows(FrameChange::Crashed, name) && may_hold
            }),
        }
    }

    /// What the bank did with the last payment that it did not accept.
    fn refusal_sentence(&self) -> Option<String> {
        let mut tick_payments =
            self.last_frame.bank.payments.iter().rev().filter(|payment| Some(payment.tick) == self.tick);
        let (name, refusal) = tick_payments.find_map(|payment| Some((&payment.replica, payment.nth.err()?)))?;
        let repeats = 1 + tick_payments.filter(|payment| payment.nth == Err(BankRefusal::Repeat)).count();
        Some(match refusal {
            BankRefusal::Repeat if repeats > 1 => {
                format!("The bank knew the idempotency key, and ignored {repeats} repeats.")
            }
            BankRefusal::Repeat => format!("The bank knew the idempotency key, and ignored {name}’s repeat."),
            BankRefusal::OlderToken | BankRefusal::NotCurrent => format!("The bank refused {name}’s fencing token."),
            BankRefusal::CannotCheck => format!("The bank could not check {name}’s fencing token, and refused it."),
        })
    }

    fn skipping_replicas(&self) -> Vec<String> {
        let has_skipped = |replica: &&ReplicaSnapshot| {
            let row =
                self.last_frame.audit.iter().rfind(|row| row.replica == replica.name && Some(row.tick) == self.tick);
            let state = if self.is_on_this_tick(replica) {
                Some(replica.state())
            } else {
                row.and_then(|row| row.outcome.state())
            };
            state == Some(TaskState::Skipped)
        };
        sorted_unique(self.last_frame.replicas.iter().filter(has_skipped).map(|replica| &replica.name))
    }

    fn paid_once(&self, payment: &Payment) -> String {
        let name = &payment.attempt.replica;
        let mut others = self.skipping_replicas();
        others.retain(|other| other != name);
        if self.has_crashed_after(payment) {
            let aftermath = match self.refusal_sentence() {
                Some(refusal) => refusal,
                None if others.is_empty() => "Nobody paid again.".to_owned(),
                None => format!("{} skipped the tick.", join_names(&others)),
            };
            return format!("{name} paid, and crashed. {aftermath}");
        }
        match self.refusal_sentence() {
            Some(refusal) => format!("{name} paid. {refusal}"),
            None if others.is_empty() => format!("{name} paid on time, and nobody paid again."),
            None => format!("{name} paid, and {} skipped the tick.", join_names(&others)),
        }
    }

    fn paid_late(&self, payment: &Payment) -> String {
        let cause =
            self.failure_cause(&self.film.frames[..self.frame_of(payment).unwrap_or(0)]).map(|cause| cause + ".");
        let paid = match payment.delay_ms {
            ..1000 => format!("{}.", self.payment_clause(payment)),
            ms => format!("{}, {} late.", self.payment_clause(payment), rough_span(ms)),
        };
        let crash = self.has_crashed_after(payment).then(|| format!("Then {} crashed.", payment.attempt.replica));
        [cause, Some(paid), crash, self.refusal_sentence()].into_iter().flatten().collect::<Vec<_>>().join(" ")
    }

    fn paid_twice(&self, first: &Payment, second: &Payment) -> String {
        let payment_frames = self.frame_of(first).zip(self.frame_of(second));
        let frames_between = payment_frames.and_then(|(from, to)| self.film.frames.get(from..to)).unwrap_or_default();
        let shows = |change, payment: &Payment| {
            frames_between.iter().any(|frame| frame.shows(change, &payment.attempt.replica))
        };
        let causes = [
            (FrameChange::Crashed, ", and crashed"),
            (FrameChange::AppFault(AppFault::BankPaysAndFails), ", but got an error back"),
        ];
        let cause = causes.into_iter().find(|(change, _)| shows(*change, first)).map_or("", |(_, text)| text);
        let repeat = match shows(FrameChange::Resumed, second) {
            true => format!("{} woke up and paid, too", second.attempt.replica),
            false => format!("{} again", self.payment_clause(second)),
        };
        format!("{}{cause}. Then {repeat}.", self.payment_clause(first))
    }

    fn never_paid(&self) -> String {
        let claim = self.last_frame.store.claims.iter().find(|claim| Some(claim.tick) == self.tick);
        let has_run =
            |frame: &Frame| frame.replicas.iter().any(|replica| self.is_on_this_tick(replica) && replica.is_running);
        let skipping_replicas = self.skipping_replicas();
        match (self.refusal_sentence(), self.failure_cause(&self.film.frames)) {
            _ if claim.is_some_and(|claim| claim.state() == ClaimState::Doubtful) => {
                "The row said “sending”, so the tick became “doubtful”, and nobody ran it again. But no payment had arrived.".into()
            }
            (Some(refusal), _) => format!("{refusal} Nobody else paid."),
            (_, Some(cause)) => format!("{cause}, and nobody paid the tick afterwards."),
            _ if self.tick.is_none() => "No payment for this tick reached the bank.".into(),
            _ if has_run(self.last_frame) => "The run ended in the middle of the job, before anybody had paid.".into(),
            _ if self.film.first(has_run).is_some() => "The job ran, but the bank has no payment from it.".into(),
            _ if skipping_replicas.is_empty() || self.film.config.workload != WorkloadKind::Jobs => "No replica ran this tick.".into(),
            _ => format!("{} skipped the tick, and nobody ran it.", join_names(&skipping_replicas)),
        }
    }
}

fn sorted_unique<'a>(names: impl Iterator<Item = &'a String>) -> Vec<String> {
    names.cloned().collect::<std::collections::BTreeSet<_>>().into_iter().collect()
}
