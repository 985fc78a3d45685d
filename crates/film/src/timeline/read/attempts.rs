//! Marks the ticks, and what each attempt makes of its tick: a wait, a skip, a job, a payment.

use std::collections::{BTreeMap, BTreeSet};

use domain::application::Note;
use domain::event::{CommandName, EffectAnswer, Event, Kind, LoggedWhy, Reply, Why};
use domain::guard::Guard;
use domain::ids::{AttemptId, Gate, Slot};
use domain::log_model::{Attempt, ProcessRecords};
use domain::machine::Outcome;
use domain::outcome::{TickOutcome, TickResult};
use domain::strategy::{Anchor, WAITING};

use super::{ItemHandle, MIN_LABELLED_MS, TimelineReader, words};
use crate::focus::slot_of;
use crate::order::MAX_LAG_US;
use crate::timeline::{Lane, MarkKind};
use crate::{Frame, StoreKind, WorkloadKind, replicas, rounded_span};

#[derive(Default)]
pub(super) struct AttemptTracker {
    by_id: BTreeMap<AttemptId, Attempt>,
    /// The attempts that the timeline follows from their beginning. Of others, it may know only the payment.
    followed: BTreeSet<AttemptId>,
    processes: ProcessRecords,
    retries: BTreeSet<AttemptId>,
    /// The attempts whose end has been named already.
    explained: BTreeSet<AttemptId>,
    payment_decided: BTreeSet<AttemptId>,
    /// The attempts whose latest acquire has had no answer.
    acquire_unanswered: BTreeSet<AttemptId>,
    /// The gate at which each replica waits.
    gates: BTreeMap<String, Gate>,
    waits: BTreeMap<String, WaitBar>,
    ticks: Vec<TickMark>,
    /// Holds the times of the ticks, to name them as the stage does.
    frame: Frame,
}

struct TickMark {
    fire_ms: i64,
    point: ItemHandle,
    /// How many items the timeline had just after the tick fired.
    item_count: usize,
    /// How many of the tick's payments a failover has undone.
    lost_payments: u32,
}

struct WaitBar {
    bar: ItemHandle,
    /// The words before and after its length.
    verb: &'static str,
    purpose: &'static str,
}

impl AttemptTracker {
    pub fn has_tick(&self) -> bool {
        !self.ticks.is_empty()
    }

    fn tick_index(&self, slot: &Slot) -> Option<usize> {
        self.ticks.iter().rposition(|tick| tick.fire_ms == slot.fire_ms)
    }

    fn tick_name(&self, tick: usize) -> String {
        match self.frame.tick_name(tick) {
            name if name.contains(':') => format!("{name} tick"),
            _ if tick == 1 => "next tick".to_owned(),
            _ => format!("tick no. {}", tick + 1),
        }
    }

    /// Whether a replica has been granted the lock in an attempt that goes on.
    pub fn has_grant(&self, replica: &str) -> bool {
        self.unfinished_attempt(replica).is_some_and(|attempt| attempt.granted.is_some())
    }

    pub fn follows(&self, id: &AttemptId) -> bool {
        self.followed.contains(id)
    }

    pub fn fencing_token(&self, replica: &str) -> Option<u64> {
        self.unfinished_attempt(replica)?.epoch()
    }

    fn unfinished_attempt(&self, replica: &str) -> Option<&Attempt> {
        let own = self.followed.iter().filter(|id| id.replica == replica);
        own.filter_map(|id| self.by_id.get(id)).rfind(|attempt| attempt.finished.is_none())
    }
}

impl TimelineReader<'_> {
    pub(super) fn handle_attempt_event(&mut self, event: &Event) {
        self.attempts.processes.apply(event);
        self.note_tick(&event.kind);
        if let Some(id) = event.kind.attempt() {
            self.attempts.by_id.entry(id.clone()).or_default().apply(event);
        }
        match &event.kind {
            Kind::SlotDue { attempt, slot, by_timer, .. } => self.handle_tick_due(attempt, slot, *by_timer),
            Kind::GateReached { attempt, gate, .. } => {
                _ = self.attempts.gates.insert(attempt.replica.clone(), gate.clone())
            }
            Kind::GatePassed { attempt, .. } => _ = self.attempts.gates.remove(&attempt.replica),
            Kind::Sent { attempt: Some(id), command, .. } if command.name == CommandName::Acquire => {
                self.attempts.acquire_unanswered.remove(id);
                self.forget_lost_locks(&id.replica);
                if self.holds.is_held_by_other_than(&id.replica) {
                    self.begin_wait_for_lock(&id.replica);
                }
            }
            Kind::Answered { attempt: Some(id), name, reply: Reply::Unknown, .. } if *name == CommandName::Acquire => {
                self.attempts.acquire_unanswered.insert(id.clone());
            }
            Kind::Strategy { attempt: Some(id), to, .. } if to == WAITING => self.wait_to_ask_again(id),
            Kind::Granted { attempt, .. } => self.stop_waiting(&attempt.replica),
            Kind::Entered { attempt, lock, .. } => {
                self.begin_job(&attempt.replica, Some(attempt), lock, self.attempts.retries.contains(attempt));
            }
            Kind::EffectSettled { attempt, slot, epoch, answer, nth, .. } => {
                self.mark_bank_decision(attempt, slot, *epoch, answer, *nth)
            }
            Kind::EffectAnswered { attempt, answer: EffectAnswer::Unknown, .. }
                if self.config.workload == WorkloadKind::Jobs =>
            {
                let mut labels = words(["gets no answer from the bank", "no answer"]);
                if self.config.of_replica(&attempt.replica).has_line(Anchor::ReadMark) {
                    labels.insert(0, "gets no answer from the bank, so it writes no done mark".to_owned());
                }
                self.explain_once(attempt, MarkKind::Note, labels);
            }
            Kind::Left { attempt, why, .. } => self.handle_job_left(attempt, why),
            Kind::FoundDone { attempt, .. } => {
                self.explain_once(attempt, MarkKind::Skip, words(["skips: finds the done mark", "already done"]));
            }
            Kind::MarkedDone { attempt, .. } => {
                self.begin_in_replica_lane(
                    &attempt.replica,
                    MarkKind::Note,
                    words(["writes the done mark", "done mark"]),
                );
            }
            Kind::Finished { attempt, outcome, why, .. } => self.finish_attempt(attempt, *outcome, why),
            Kind::Application { note: Note::RowLost { attempt, slot } } => {
                if let Some(tick) = self.attempts.tick_index(slot) {
                    self.attempts.ticks[tick].lost_payments += 1;
                    self.begin_in_replica_lane(
                        &attempt.replica,
                        MarkKind::InstantFault,
                        words(["the failover loses its payment", "payment lost"]),
                    );
                }
            }
            _ => {}
        }
    }

    fn note_tick(&mut self, kind: &Kind) {
        let Some(slot) = slot_of(kind).filter(|slot| self.attempts.tick_index(slot).is_none()) else { return };
        // A film also has the payments of other ticks, for their fencing tokens.
        if matches!(kind, Kind::EffectSettled { .. }) {
            return;
        }

        self.attempts.frame.tick_times.push(self.clock.tick_ms(slot));
        let name = self.attempts.tick_name(self.attempts.ticks.len());
        let point = self.begin_item(Lane::Top, MarkKind::Tick, vec![name, "tick".to_owned()]);
        self.attempts.ticks.push(TickMark {
            fire_ms: slot.fire_ms,
            point,
            item_count: self.item_count,
            lost_payments: 0,
        });
    }

    pub(super) fn mark_unpaid(&mut self, results: &[TickResult]) {
        let is_unpaid = |result: &&TickResult| {
            result.outcome == Some(TickOutcome::Never) && result.slot.schedule == self.config.schedule
        };
        let unpaid: Vec<usize> =
            results.iter().filter(is_unpaid).filter_map(|result| self.attempts.tick_index(&result.slot)).collect();
        for tick in unpaid {
            let point = ItemHandle { kind: MarkKind::Unpaid, ..self.attempts.ticks[tick].point.clone() };
            let TickMark { fire_ms, .. } = self.attempts.ticks[tick];
            let is_for_tick = |attempt: &&Attempt| attempt.slot.as_ref().is_some_and(|slot| slot.fire_ms == fire_ms);
            // A script may stop a run in the middle of the job, which would still have paid.
            let is_still_running = |(id, attempt)| is_for_tick(&attempt) && attempt.is_inside() && !self.has_fault(id);
            if self.config.workload == WorkloadKind::Jobs && self.attempts.by_id.iter().any(is_still_running) {
                continue;
            }
            // An application reports no skips, so nothing else shows that its replicas stayed out.
            let is_left_out = self.config.workload == WorkloadKind::Application
                && !self.attempts.by_id.values().filter(is_for_tick).any(|attempt| attempt.entered.is_some());
            let result = if is_left_out { "no replica runs it" } else { "never paid" };
            self.change_item(
                &point,
                vec![format!("{}: {result}", self.attempts.tick_name(tick)), "never paid".to_owned()],
            );
        }
    }

    fn has_fault(&self, id: &AttemptId) -> bool {
        self.faults.has_fault(&id.replica)
            || self.attempts.processes.of_attempt(id).is_some_and(|process| process.gone.is_some())
    }

    fn handle_tick_due(&mut self, id: &AttemptId, slot: &Slot, by_timer: bool) {
        self.attempts.followed.insert(id.clone());
        let has_fault = |other: &AttemptId| self.has_fault(other);
        if replicas::is_retry(id, &self.attempts.by_id, &has_fault, self.holds.has_expired, self.config.is_on_timers) {
            self.attempts.retries.insert(id.clone());
            return;
        }
        let Some(tick) = self.attempts.tick_index(slot).map(|tick| &self.attempts.ticks[tick]) else { return };
        let real_ms = self.now_ms.abs_diff(tick.point.since_ms);
        let late_ms = self.clock.story_ms(tick.point.since_ms, self.now_ms);
        let has_own_timer = by_timer || self.config.workload == WorkloadKind::Application;
        let tolerance_ms = if has_own_timer { MAX_LAG_US / 1000 } else { 0 };
        let is_other_job =
            |(other, attempt): (&AttemptId, &Attempt)| other != id && attempt.slot.as_ref() == Some(slot);
        // An application reports no skips. As for the judge, a job that begins well after another is a retry.
        if late_ms >= MIN_LABELLED_MS
            && self.config.workload == WorkloadKind::Application
            && self.attempts.by_id.iter().any(is_other_job)
        {
            self.attempts.retries.insert(id.clone());
        } else if late_ms >= MIN_LABELLED_MS {
            let late = rounded_span(late_ms);
            let labels = vec![format!("gets the tick {late} late"), format!("{late} late")];
            self.begin_in_replica_lane(&id.replica, MarkKind::Late, labels);
        } else if real_ms > tolerance_ms && self.item_count > tick.item_count {
            self.begin_in_replica_lane(&id.replica, MarkKind::Late, words(["gets the same tick later", "same tick"]));
        }
    }

    /// If no job ends with a hold, nothing else shows why it ends.
    pub(super) fn name_release_without_job(&mut self, id: &AttemptId) {
        let attempt = self.attempts.by_id.get(id).filter(|_| self.attempts.follows(id));
        let Some(attempt) = attempt.filter(|attempt| attempt.entered.is_none()) else { return };
        // A quorum lock can do without the answers of some nodes.
        let is_unanswered = self.attempts.acquire_unanswered.contains(id) && self.config.stores.len() == 1;
        let labels = match attempt.granted {
            None if is_unanswered => ["gets no answer in time, so it cleans up", "no answer, cleans up"],
            _ => ["releases the unused lock", "releases"],
        };
        self.begin_in_replica_lane(&id.replica, MarkKind::Note, words(labels));
    }

    pub(super) fn begin_wait_for_lock(&mut self, replica: &str) {
        if self.config.workload == WorkloadKind::Calls || self.config.of_replica(replica).wait_ms > 0 {
            self.begin_wait(replica, "waits", "for the lock");
        }
    }

    /// Even a replica that never waits for a claim gives a silent owner the time for one more heartbeat.
    fn wait_to_ask_again(&mut self, id: &AttemptId) {
        if self.config.store == StoreKind::Claim && self.config.of_replica(&id.replica).wait_ms == 0 {
            let verb = if self.attempts.retries.contains(id) { "retries, and waits" } else { "waits" };
            self.begin_wait(&id.replica, verb, "for a sign of life");
        } else {
            self.begin_wait_for_lock(&id.replica);
        }
    }

    fn begin_wait(&mut self, replica: &str, verb: &'static str, purpose: &'static str) {
        if !self.attempts.waits.contains_key(replica) {
            let bar = self.begin_in_replica_lane(
                replica,
                MarkKind::Wait,
                words([&format!("{verb} {purpose}"), verb, "waits"]),
            );
            self.attempts.waits.insert(replica.to_owned(), WaitBar { bar, verb, purpose });
        }
    }

    pub(super) fn stop_waiting(&mut self, replica: &str) {
        if let Some(WaitBar { bar, verb, purpose }) = self.attempts.waits.remove(replica) {
            let labels = self
                .duration(&bar)
                .map(|time| words([&format!("{verb} {time} {purpose}"), &format!("{verb} {time}"), verb, "waits"]));
            self.end(&bar, labels.unwrap_or_default());
        }
    }

    fn mark_bank_decision(
        &mut self,
        id: &AttemptId,
        slot: &Slot,
        fencing_token: Option<u64>,
        answer: &EffectAnswer,
        nth: u32,
    ) {
        // The payments of later ticks come with their jobs, in a later window.
        if self.attempts.ticks.last().is_none_or(|last| last.fire_ms < slot.fire_ms)
            && self.attempts.tick_index(slot).is_none()
        {
            return;
        }
        self.attempts.payment_decided.insert(id.clone());
        let token = fencing_token.filter(|_| self.config.is_fenced());
        let refusal = |why: &str, short: &str| {
            let token = token.map(|token| format!(" {token}")).unwrap_or_default();
            (
                MarkKind::Refused,
                vec![format!("the bank refuses: fencing token{token} {why}"), format!("bank refuses: {short}")],
            )
        };
        let (kind, labels) = match answer {
            EffectAnswer::Accepted => self.accepted_payment_mark(id, slot, token, nth),
            EffectAnswer::Rejected(Guard::UniqueSlot) => {
                (MarkKind::Refused, words(["the bank ignores the repeat: same idempotency key", "repeat ignored"]))
            }
            EffectAnswer::Rejected(Guard::MaxSeen) => refusal("is too old", "old fencing token"),
            EffectAnswer::Rejected(Guard::CurrentEpoch) => refusal("is not current", "old fencing token"),
            EffectAnswer::GuardUnreachable(_) => refusal("cannot be checked", "no check"),
            EffectAnswer::Unknown => return,
        };
        self.begin_in_replica_lane(&id.replica, kind, labels);
    }

    fn accepted_payment_mark(
        &self,
        id: &AttemptId,
        slot: &Slot,
        token: Option<u64>,
        nth: u32,
    ) -> (MarkKind, Vec<String>) {
        let tick = self.attempts.tick_index(slot);
        let lost_payments = tick.map_or(0, |tick| self.attempts.ticks[tick].lost_payments);
        let (kind, again) =
            if nth.saturating_sub(lost_payments) > 1 { (MarkKind::PaidAgain, " again") } else { (MarkKind::Paid, "") };
        let tick_phrase = match tick {
            Some(tick) if tick + 1 == self.attempts.ticks.len() && (tick == 0 || kind == MarkKind::Paid) => {
                String::new()
            }
            Some(tick) => format!(" the {}", self.attempts.tick_name(tick)),
            None => " an earlier tick".to_owned(),
        };
        let mut long_label = format!("pays{tick_phrase}{again}");
        long_label.extend(token.map(|token| format!(", fencing token {token}")));
        let sent_us = self.attempts.by_id.get(id).and_then(|attempt| attempt.effect_sent_us);
        let transit_ms = sent_us.map_or(0, |us| self.clock.story_ms(self.clock.ms(us), self.now_ms));
        if transit_ms >= MIN_LABELLED_MS && self.config.workload == WorkloadKind::Jobs {
            long_label += &format!(", sent {} earlier", rounded_span(transit_ms));
        }
        // A bare "pays" would seem to be for the tick that it stands behind.
        let earlier_tick = tick.filter(|tick| tick + 1 < self.attempts.ticks.len());
        let time = earlier_tick.map(|tick| self.attempts.frame.tick_name(tick)).filter(|name| name.contains(':'));
        let short_tick_phrase = time.map(|time| format!(" for {time}")).unwrap_or_default();
        (kind, vec![long_label, format!("pays{again}{short_tick_phrase}")])
    }

    fn handle_job_left(&mut self, id: &AttemptId, why: &LoggedWhy) {
        self.end_jobs(&id.replica, Some(id));
        let has_sent = self.attempts.by_id.get(id).is_some_and(|attempt| attempt.effect_sent_us.is_some());
        let (LoggedWhy::Known(why), WorkloadKind::Jobs) = (why, self.config.workload) else { return };
        let reason = match why {
            Why::GrantExpired if self.config.has_lease => "its lease is over",
            Why::GrantExpired => "its time is up",
            Why::LockLost | Why::SessionLost => "it has lost the lock",
            Why::HandlerFailed => "the job fails",
            Why::Cancelled => "cancelled",
            _ => return,
        };
        let labels = match has_sent {
            true if self.attempts.payment_decided.contains(id) => return,
            true => vec![format!("stops waiting for the bank: {reason}"), "stops waiting".to_owned()],
            false => vec![format!("doesn’t pay: {reason}"), "doesn’t pay".to_owned()],
        };
        self.explain_once(id, MarkKind::Note, labels);
    }

    fn finish_attempt(&mut self, id: &AttemptId, outcome: Outcome, why: &LoggedWhy) {
        self.end_jobs(&id.replica, Some(id));
        let has_waited = self.attempts.waits.contains_key(&id.replica) && !self.jobs.runs_on(&id.replica);
        self.stop_waiting(&id.replica);
        let has_entered = self.attempts.by_id.get(id).is_some_and(|attempt| attempt.entered.is_some());
        if has_entered || outcome == Outcome::Executed || self.config.workload != WorkloadKind::Jobs {
            return;
        }
        let verb = match self.attempts.retries.contains(id) {
            _ if has_waited => "gives up",
            true => "retries in vain",
            false => "skips",
        };
        let long = self.skip_reason(why).map(|reason| format!("{verb}: {reason}"));
        self.explain_once(id, MarkKind::Skip, long.into_iter().chain([verb.to_owned()]).collect());
    }

    fn skip_reason(&self, why: &LoggedWhy) -> Option<&'static str> {
        let LoggedWhy::Known(why) = why else { return Some("no answer") };
        Some(match why {
            Why::Busy if self.config.store == StoreKind::Claim => "the tick is claimed",
            Why::Busy => "the lock is taken",
            Why::NoQuorum => "no majority",
            Why::NotLeader => "not the leader",
            Why::NoDueSlot | Why::QueueEmpty => "nothing in the queue",
            Why::AlreadyDone => "the tick is done",
            Why::InDoubt => "it may have been paid",
            Why::Missed => "too late for the tick",
            Why::StillRunning | Why::AnotherAttempt => "still busy",
            Why::ExpiredBeforeEntering | Why::GrantExpired | Why::LeaseExpired => "its lease is over",
            Why::GrantedTooLate | Why::ClaimedTooLate => "asking took too long",
            Why::LockLost | Why::SessionLost | Why::SessionExpired => "it has lost the lock",
            Why::NoAnswer | Why::ClaimFailed => "no answer in time",
            Why::NotSent => "it cannot reach the store",
            Why::Refused | Why::AdapterError => "an error",
            Why::NotReplicated => "the standby has no copy",
            Why::UnhandledError | Why::LoopEnded => "its scheduler has stopped",
            Why::Cancelled => "cancelled",
            _ => return None,
        })
    }

    /// Names why an attempt ends without a payment, unless that has been done.
    fn explain_once(&mut self, id: &AttemptId, kind: MarkKind, labels: Vec<String>) {
        if self.attempts.explained.insert(id.clone()) {
            self.begin_in_replica_lane(&id.replica, kind, labels);
        }
    }

    /// Where in its job a replica is, as the end of "paused, …".
    pub(super) fn place_in_job(&self, replica: &str) -> Option<&'static str> {
        let attempt =
            self.attempts.unfinished_attempt(replica).filter(|_| self.config.workload == WorkloadKind::Jobs)?;
        let config = self.config.of_replica(replica);
        let checks = config.rules.checks && config.has_lock();
        Some(match self.attempts.gates.get(replica) {
            Some(Gate::Effect) if checks => "just after it checked its lock",
            Some(Gate::Effect) => "just before it pays",
            _ if attempt.granted.is_none() && config.has_lock() => "while it asks for the lock",
            _ if attempt.effect_sent_us.is_none() && attempt.left.is_none() && checks => "before it checks its lock",
            _ if attempt.effect_answer.is_some() && config.has_lock() => "just before its release",
            _ => return None,
        })
    }
}
