//! Marks the ticks, and what each attempt makes of its tick: a wait, a skip, a job, a payment.

use std::collections::{BTreeMap, BTreeSet};

use domain::application::Note;
use domain::event::{CommandName, EffectAnswer, Event, Kind, LoggedWhy, Why};
use domain::guard::Guard;
use domain::ids::{AttemptId, Gate, Slot};
use domain::log_model::Attempt;
use domain::machine::Outcome;
use domain::outcome::{TickOutcome, TickResult};
use domain::strategy::{Anchor, WAITING};

use super::{ItemHandle, MIN_LABELLED_MS, TimelineReader};
use crate::focus::slot_of;
use crate::order::MAX_LAG_US;
use crate::timeline::label::{
    Label, PaidTick, PaymentLabel, PlaceInJob, Refusal, Remark, SkipKind, StopReason, WaitFor,
};
use crate::timeline::{Lane, MarkKind};
use crate::{StoreKind, TickName, WorkloadKind};

#[derive(Default)]
pub(super) struct AttemptTracker {
    retries: BTreeSet<AttemptId>,
    /// The attempts whose end has been named already.
    explained: BTreeSet<AttemptId>,
    waits: BTreeMap<String, (ItemHandle, WaitFor)>,
    ticks: Vec<TickMark>,
    /// The time of each of those ticks.
    tick_times: Vec<i64>,
}

struct TickMark {
    fire_ms: i64,
    name: TickName,
    point: ItemHandle,
    /// How many items the timeline had just after the tick fired.
    item_count: usize,
    /// How many of the tick's payments a failover has undone.
    lost_payments: u32,
}

impl AttemptTracker {
    pub fn has_tick(&self) -> bool {
        !self.ticks.is_empty()
    }

    fn tick_index(&self, slot: &Slot) -> Option<usize> {
        self.ticks.iter().rposition(|tick| tick.fire_ms == slot.fire_ms)
    }
}

impl TimelineReader<'_> {
    pub(super) fn handle_attempt_event(&mut self, event: &Event) {
        self.note_tick(&event.kind);
        match &event.kind {
            Kind::SlotDue { attempt, slot, by_timer, .. } => self.handle_tick_due(attempt, slot, *by_timer),
            Kind::Sent { attempt: Some(id), command, .. } if command.name == CommandName::Acquire => {
                self.forget_lost_locks(&id.replica);
                if self.holds.is_held_by_other_than(&id.replica) {
                    self.begin_wait_for_lock(&id.replica);
                }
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
                let has_done_mark = self.config.of_replica(&attempt.replica).has_line(Anchor::ReadMark);
                let remark = if has_done_mark { Remark::NoAnswerNoDoneMark } else { Remark::NoAnswer };
                self.explain_once(attempt, MarkKind::Note, Label::Remark(remark));
            }
            Kind::Left { attempt, why, .. } => self.handle_job_left(attempt, why),
            Kind::FoundDone { attempt, .. } => {
                self.explain_once(attempt, MarkKind::Skip, Label::Remark(Remark::FindsDoneMark));
            }
            Kind::MarkedDone { attempt, .. } => {
                self.remark(&attempt.replica, MarkKind::Note, Remark::WritesDoneMark);
            }
            Kind::Finished { attempt, outcome, why, .. } => self.finish_attempt(attempt, *outcome, why),
            Kind::Application { note: Note::RowLost { attempt, slot } } => {
                if let Some(tick) = self.attempts.tick_index(slot) {
                    self.attempts.ticks[tick].lost_payments += 1;
                    self.remark(&attempt.replica, MarkKind::InstantFault, Remark::PaymentLost);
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

        let time_ms = self.clock.tick_ms(slot);
        let name = TickName::after(&self.attempts.tick_times, time_ms);
        let point = self.begin_item(Lane::Top, MarkKind::Tick, Label::Tick(name));
        self.attempts.tick_times.push(time_ms);
        self.attempts.ticks.push(TickMark {
            fire_ms: slot.fire_ms,
            name,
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
            let TickMark { fire_ms, name, .. } = self.attempts.ticks[tick];
            let is_for_tick = |attempt: &&Attempt| attempt.slot.as_ref().is_some_and(|slot| slot.fire_ms == fire_ms);
            // A script may stop a run in the middle of the job, which would still have paid.
            let is_still_running =
                |(id, attempt)| is_for_tick(&attempt) && attempt.is_inside() && !self.model.is_halted(id);
            if self.config.workload == WorkloadKind::Jobs && self.model.attempts.iter().any(is_still_running) {
                continue;
            }
            // An application reports no skips, so nothing else shows that its replicas stayed out.
            let is_left_out = self.config.workload == WorkloadKind::Application
                && !self.model.attempts.values().filter(is_for_tick).any(|attempt| attempt.entered.is_some());
            self.change_item(&point, if is_left_out { Label::LeftOut(name) } else { Label::Unpaid(name) });
        }
    }

    fn handle_tick_due(&mut self, id: &AttemptId, slot: &Slot, by_timer: bool) {
        if self.model.is_retry(id, self.holds.has_expired, self.config.is_on_timers) {
            self.attempts.retries.insert(id.clone());
            return;
        }
        let Some(tick) = self.attempts.tick_index(slot).map(|tick| &self.attempts.ticks[tick]) else { return };
        let real_ms = self.now_ms.abs_diff(tick.point.since_ms);
        let late_ms = self.clock.story_ms(tick.point.since_ms, self.now_ms);
        let has_own_timer = by_timer || self.config.workload == WorkloadKind::Application;
        let tolerance_ms = if has_own_timer { MAX_LAG_US / 1000 } else { 0 };
        // An application reports no skips. As for the judge, a job that begins well after another is a retry.
        if late_ms >= MIN_LABELLED_MS
            && self.config.workload == WorkloadKind::Application
            && self.model.rivals(id).next().is_some()
        {
            self.attempts.retries.insert(id.clone());
        } else if late_ms >= MIN_LABELLED_MS {
            self.begin_in_replica_lane(&id.replica, MarkKind::Late, Label::TickLate(late_ms));
        } else if real_ms > tolerance_ms && self.item_count > tick.item_count {
            self.remark(&id.replica, MarkKind::Late, Remark::SameTickLater);
        }
    }

    /// If no job ends with a hold, nothing else shows why it ends.
    pub(super) fn name_release_without_job(&mut self, id: &AttemptId) {
        let attempt = self.model.attempts.get(id);
        let Some(attempt) = attempt.filter(|attempt| attempt.due_us.is_some() && attempt.entered.is_none()) else {
            return;
        };

        // A quorum lock can do without the answers of some nodes.
        let cleans_up = attempt.granted.is_none() && attempt.is_unanswered && self.config.stores.len() == 1;
        self.remark(&id.replica, MarkKind::Note, if cleans_up { Remark::CleansUp } else { Remark::ReleasesUnused });
    }

    pub(super) fn begin_wait_for_lock(&mut self, replica: &str) {
        if self.config.workload == WorkloadKind::Calls || self.config.of_replica(replica).wait_ms > 0 {
            self.begin_wait(replica, WaitFor::Lock);
        }
    }

    /// Even a replica that never waits for a claim gives a silent owner the time for one more heartbeat.
    fn wait_to_ask_again(&mut self, id: &AttemptId) {
        if self.config.store == StoreKind::Claim && self.config.of_replica(&id.replica).wait_ms == 0 {
            let is_retry = self.attempts.retries.contains(id);
            self.begin_wait(&id.replica, if is_retry { WaitFor::HeartbeatInRetry } else { WaitFor::Heartbeat });
        } else {
            self.begin_wait_for_lock(&id.replica);
        }
    }

    fn begin_wait(&mut self, replica: &str, wait_for: WaitFor) {
        if !self.attempts.waits.contains_key(replica) {
            let bar = self.begin_in_replica_lane(replica, MarkKind::Wait, Label::Wait(wait_for, None));
            self.attempts.waits.insert(replica.to_owned(), (bar, wait_for));
        }
    }

    pub(super) fn stop_waiting(&mut self, replica: &str) {
        if let Some((bar, wait_for)) = self.attempts.waits.remove(replica) {
            self.end(&bar, Label::Wait(wait_for, self.length_ms(&bar)));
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

        let token = if self.config.is_fenced() { fencing_token } else { None };
        let label = match answer {
            EffectAnswer::Accepted => return self.mark_payment(id, slot, token, nth),
            EffectAnswer::Rejected(Guard::UniqueSlot) => Label::Remark(Remark::RepeatIgnored),
            EffectAnswer::Rejected(Guard::MaxSeen) => Label::Refused(Refusal::TooOld, token),
            EffectAnswer::Rejected(Guard::CurrentEpoch) => Label::Refused(Refusal::NotCurrent, token),
            EffectAnswer::GuardUnreachable(_) => Label::Refused(Refusal::Unchecked, token),
            EffectAnswer::Unknown => return,
        };
        self.begin_in_replica_lane(&id.replica, MarkKind::Refused, label);
    }

    fn mark_payment(&mut self, id: &AttemptId, slot: &Slot, fencing_token: Option<u64>, nth: u32) {
        let ticks = &self.attempts.ticks;
        let index = self.attempts.tick_index(slot);
        let is_again = nth.saturating_sub(index.map_or(0, |index| ticks[index].lost_payments)) > 1;
        let tick = match index {
            Some(index) if index + 1 < ticks.len() => PaidTick::Earlier(ticks[index].name),
            Some(index @ 1..) if is_again => PaidTick::Latest(ticks[index].name),
            Some(_) => PaidTick::Obvious,
            None => PaidTick::NotShown,
        };

        let sent_us = self.model.attempts.get(id).and_then(|attempt| attempt.effect_sent_us);
        let transit_ms = sent_us.map(|us| self.clock.story_ms(self.clock.ms(us), self.now_ms));
        let transit_ms = transit_ms.filter(|ms| *ms >= MIN_LABELLED_MS && self.config.workload == WorkloadKind::Jobs);

        let kind = if is_again { MarkKind::PaidAgain } else { MarkKind::Paid };
        let label = Label::Paid(PaymentLabel { tick, is_again, fencing_token, transit_ms });
        self.begin_in_replica_lane(&id.replica, kind, label);
    }

    fn handle_job_left(&mut self, id: &AttemptId, why: &LoggedWhy) {
        self.end_jobs(&id.replica, Some(id));
        let (LoggedWhy::Known(why), WorkloadKind::Jobs) = (why, self.config.workload) else { return };
        let reason = match why {
            Why::GrantExpired if self.config.has_lease => StopReason::LeaseOver,
            Why::GrantExpired => StopReason::TimeUp,
            Why::LockLost | Why::SessionLost => StopReason::LockLost,
            Why::HandlerFailed => StopReason::JobFails,
            Why::Cancelled => StopReason::Cancelled,
            _ => return,
        };

        let Some(attempt) = self.model.attempts.get(id) else { return };
        let has_sent = attempt.effect_sent_us.is_some();
        if !has_sent || !attempt.is_effect_settled {
            let is_saved_by_check = !has_sent && matches!(reason, StopReason::LeaseOver | StopReason::LockLost);
            let kind = if is_saved_by_check { MarkKind::Stopped } else { MarkKind::Note };
            self.explain_once(id, kind, Label::GivesUp { reason, has_sent });
        }
    }

    fn finish_attempt(&mut self, id: &AttemptId, outcome: Outcome, why: &LoggedWhy) {
        self.end_jobs(&id.replica, Some(id));
        let has_waited = self.attempts.waits.contains_key(&id.replica) && !self.jobs.runs_on(&id.replica);
        self.stop_waiting(&id.replica);
        let has_entered = self.model.attempts.get(id).is_some_and(|attempt| attempt.entered.is_some());
        if has_entered || outcome == Outcome::Executed || self.config.workload != WorkloadKind::Jobs {
            return;
        }

        let kind = match self.attempts.retries.contains(id) {
            _ if has_waited => SkipKind::AfterWaiting,
            true => SkipKind::InRetry,
            false => SkipKind::AtOnce,
        };
        let label = match why {
            LoggedWhy::Known(Why::Busy) if self.config.store == StoreKind::Claim => Label::SkipWhileClaimed(kind),
            // A learner's script can say no for any reason.
            LoggedWhy::Known(Why::Busy) if self.setup.needs_scripts() && !self.holds.has_been_taken => {
                Label::SkipWhileFree(kind)
            }
            _ => Label::Skip(kind, why.clone()),
        };
        self.explain_once(id, MarkKind::Skip, label);
    }

    /// Names why an attempt ends without a payment, unless that has been done.
    fn explain_once(&mut self, id: &AttemptId, kind: MarkKind, label: Label) {
        if self.attempts.explained.insert(id.clone()) {
            self.begin_in_replica_lane(&id.replica, kind, label);
        }
    }

    pub(super) fn place_in_job(&self, replica: &str) -> Option<PlaceInJob> {
        let attempt = self.model.unfinished_attempt(replica)?;
        if self.config.workload != WorkloadKind::Jobs {
            return None;
        }

        let config = self.config.of_replica(replica);
        let checks = config.rules.checks && config.has_lock();
        Some(match attempt.gate {
            Some(Gate::Effect) if checks => PlaceInJob::AfterCheck,
            Some(Gate::Effect) => PlaceInJob::BeforePaying,
            _ if attempt.granted.is_none() && config.has_lock() => PlaceInJob::Asking,
            _ if attempt.effect_sent_us.is_none() && attempt.left.is_none() && checks => PlaceInJob::BeforeCheck,
            _ if attempt.effect_answer.is_some() && config.has_lock() => PlaceInJob::BeforeRelease,
            _ => return None,
        })
    }
}
