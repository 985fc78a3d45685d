//! Applies events to the run's state, `RunProjection`, by dispatching each event to the modules that it affects.

use domain::action::{Action, Drain};
use domain::event::{Blame, CommandName, EffectAnswer, Event, Kind, ProcessName, ProcessState, Schedule, Source};
use domain::ids::{AttemptId, Endpoint, Slot};
use domain::incident::Incident;
use domain::log_model::{Attempt, LockReading, Moment};
use domain::setup::{Setup, StrategyName};
use domain::strategy::LockAt;

use super::RunProjection;
use super::recent::{DoneMark, LoggedAction, RecordedPayment};
use super::replica::{LabReplica, ProcessStatus};
use super::setup_period::SetupPeriod;

impl RunProjection {
    /// Apply the next event. Events that were already applied are ignored, so a stream may repeat some of them.
    pub fn push(&mut self, event: &Event) {
        if event.seq <= self.seq {
            return;
        }

        self.seq = event.seq;
        self.at_us = self.at_us.max(event.at_us);

        self.judge.push(event);
        self.verdict.take();
        self.track_lease(&event.kind);
        if let Kind::StepBegan { action: Action::Elapse { ms }, .. } | Kind::TimeRepeated { ms } = event.kind {
            let attempts = self.replicas.values_mut().flat_map(|replica| replica.attempts.values_mut());
            attempts.for_each(|attempt| attempt.apply_time_skip(event.at_us, ms));
        }

        if matches!(event.kind, Kind::Undone { .. }) {
            self.reset_after_undo();
        }
        self.situation.observe(event);

        match &event.source {
            Source::Runner => self.push_runner_event(event),
            Source::Replica { name, incarnation } => self.push_replica_event(event, name, *incarnation),
            Source::Store(endpoint) => self.push_store_event(event, *endpoint),
            Source::Sink(_) => self.push_sink_event(event),
            Source::Link { replica, endpoint } => {
                self.command_log.push_adapter_event(event, replica, *endpoint, &self.catalog)
            }
        }
    }

    /// Keeps only what names the run, and its place in the log.
    fn reset_after_undo(&mut self) {
        let RunProjection { title, is_lab, incident, wall_ms, seq, at_us, judge, steps, .. } = std::mem::take(self);
        *self = RunProjection {
            title,
            is_lab,
            incident,
            wall_ms,
            seq,
            at_us,
            judge,
            steps,
            undone_seq: seq,
            ..RunProjection::default()
        };
    }

    fn apply_initial_setup(&mut self, at_us: u64, setup: &Setup, catalog: &[Schedule]) {
        self.lock_store_since_us = at_us;
        self.setup_periods = vec![SetupPeriod::new(at_us, setup)];
        self.setup = setup.clone();
        self.catalog = catalog.to_vec();

        for name in &setup.replicas {
            self.replicas.entry(name.clone()).or_default();
        }
    }

    fn track_lease(&mut self, kind: &Kind) {
        self.has_lease_passed = match kind {
            Kind::StepBegan { action: Action::PassLease, .. } => true,
            Kind::Sent { command, .. } if command.name != CommandName::Release => false,
            // A skip of time leaves a key its last millisecond, which is no new lease.
            Kind::AdapterTraffic { .. }
            | Kind::Key { value: Some(_), pttl_ms: -1 | 2.., .. }
            | Kind::StepEnded { problem: Some(_), .. } => false,
            _ => return,
        };
    }

    fn push_runner_event(&mut self, event: &Event) {
        let at_us = event.at_us;
        match &event.kind {
            Kind::Began { name, tag, title, wall_ms, setup, catalog, is_live, .. } => {
                self.title.clone_from(title);
                self.incident = Incident::named(name);
                self.is_lab = tag.is_none() && *is_live == Some(true);
                self.wall_ms = *wall_ms;
                self.apply_initial_setup(at_us, setup, catalog);
            }
            Kind::Undone { setup, catalog, .. } => self.apply_initial_setup(at_us, setup, catalog),
            Kind::BrokenOff { cause } => {
                self.is_broken_off = true;
                self.close_reason = *cause;
            }
            Kind::Process { .. } if self.is_broken_off => {}
            Kind::Set { setup, .. } => {
                if self.setup_periods.last().is_none_or(|last| !last.has_setup(setup)) {
                    self.begin_setup_period(at_us, setup);
                }
                self.setup = Setup::clone(setup);
            }
            Kind::CatalogChanged { catalog } => self.catalog.clone_from(catalog),
            Kind::StepBegan { step, action } => {
                (self.steps, self.step_seq) = (self.steps.max(*step), event.seq);

                if let Action::Remove(names) | Action::Drain(Drain { replica: names, .. }) = action {
                    for name in names {
                        if let Some(replica) = self.replicas.get_mut(name) {
                            replica.is_leaving = true;
                        }
                    }
                }

                if let Some(logged) = LoggedAction::of_action(event.seq, at_us, action) {
                    self.recent.add_action(logged);
                }
            }
            Kind::SlotFired { slot, .. } => self.record_latest_slot(event, slot),
            Kind::Process { process: ProcessName::Replica(name), state, .. } => {
                self.push_process_event(event, name, *state);
            }
            Kind::StepEnded { problem: Some(problem), .. } => {
                // A refused action has changed nothing, so remove it from the moves.
                if matches!(problem.whose, Blame::Yours | Blame::Nobody) {
                    self.recent.actions.retain(|logged| logged.seq != self.step_seq);
                    self.replicas.values_mut().for_each(|replica| replica.is_leaving = false);
                }
                self.trouble = Some((event.seq, problem.clone()));
            }
            // After a successful action, hide the notice that an earlier action was refused.
            Kind::StepEnded { problem: None, .. } => {
                self.replicas.retain(|name, _| !self.situation.was_removed(name));
                if let Some((seq, problem)) = &self.trouble
                    && problem.whose == Blame::Yours
                    && *seq < self.step_seq
                {
                    self.trouble = None;
                }
            }
            Kind::Trouble { problem } => self.trouble = Some((event.seq, problem.clone())),
            Kind::Ended { why } => self.ended = Some(*why),
            _ => {}
        }
    }

    fn push_process_event(&mut self, event: &Event, name: &str, state: ProcessState) {
        let replica = self.replicas.entry(name.to_owned()).or_default();
        match state {
            ProcessState::Started => *replica = LabReplica::default(),
            ProcessState::Stopped => replica.process = ProcessStatus::Stopped,
            ProcessState::Continued => replica.process = ProcessStatus::Running,
            ProcessState::Gone => {
                replica.process = ProcessStatus::Dead;
                replica.end_attempts(Moment::of(event));
                if replica.is_leaving {
                    self.replicas.remove(name);
                }
            }
        }
    }

    /// If `slot` is the newest of its cron schedule, stores it as the latest.
    fn record_latest_slot(&mut self, event: &Event, slot: &Slot) {
        if let Some(latest) = self.slots.get(&slot.schedule)
            && latest.fire_ms >= slot.fire_ms
        {
            return;
        }

        self.slots.insert(slot.schedule.clone(), slot.clone());
        self.recent.tick_seq = event.seq;
    }

    fn attempt_mut(&mut self, id: &AttemptId) -> Option<&mut Attempt> {
        self.replicas.get_mut(&id.replica)?.attempt_mut(id)
    }

    fn push_replica_event(&mut self, event: &Event, name: &str, incarnation: u32) {
        if let Kind::SlotDue { attempt, slot, .. } = &event.kind {
            self.record_latest_slot(event, slot);
            self.replicas.entry(name.to_owned()).or_default().begin_attempt(attempt, &slot.schedule);
        }

        let mut machine = None;
        if let Some(attempt) = event.kind.attempt().and_then(|id| self.attempt_mut(id)) {
            attempt.apply(event);
            if matches!(event.kind, Kind::Sent { .. } | Kind::EffectSent { .. }) {
                machine = Some(attempt.machine.clone());
            }
        }
        if let Some(replica) = self.replicas.get_mut(name) {
            replica.track_retries(&event.kind);
        }

        self.command_log.push_replica_event(event, name, incarnation, machine);

        match &event.kind {
            Kind::CatalogBound { catalog } => {
                self.replicas.entry(name.to_owned()).or_default().catalog = Some(catalog.clone())
            }
            Kind::MarkedDone { slot, .. } => {
                self.recent.add_done_mark(DoneMark { seq: event.seq, slot: slot.clone(), replica: name.to_owned() })
            }
            Kind::Ready => {
                let replica = self.replicas.entry(name.to_owned()).or_default();

                if replica.process == ProcessStatus::Starting {
                    replica.process = ProcessStatus::Running;
                }
            }
            Kind::Trouble { problem } => self.trouble = Some((event.seq, problem.clone())),
            _ => {}
        }
    }

    fn push_store_event(&mut self, event: &Event, endpoint: Endpoint) {
        let Some(reading) = LockReading::of(event) else {
            self.tables.push(event, endpoint);
            return;
        };

        if self.is_lock_store(endpoint, event.at_us) {
            self.locks.entry(reading.lock.clone()).or_default().update(&reading);
        }
    }

    fn push_sink_event(&mut self, event: &Event) {
        let Kind::EffectSettled { attempt, slot, epoch, answer, nth, .. } = &event.kind else { return };

        let is_older = self.slots.get(&slot.schedule).is_some_and(|latest| latest.fire_ms > slot.fire_ms);
        if is_older && *nth > 1 && *answer == EffectAnswer::Accepted {
            self.late_repeat = Some((event.seq, slot.clone()));
        }

        let (attempt, slot, answer) = (attempt.clone(), slot.clone(), answer.clone());
        self.recent.add_effect(RecordedPayment { seq: event.seq, attempt, slot, epoch: *epoch, answer, nth: *nth });
    }

    /// Records a change of strategy or guard.
    fn begin_setup_period(&mut self, at_us: u64, setup: &Setup) {
        let lock_place_of = |name: &StrategyName| setup.info(name).map(|info| info.lock_at);
        if lock_place_of(&self.setup.strategy) != lock_place_of(&setup.strategy) {
            self.lock_store_since_us = at_us;
            self.locks.clear();
        }

        self.setup_periods.push(SetupPeriod::new(at_us, setup));
    }

    /// Whether the current strategy keeps its locks in `endpoint`. Returns false if the run switched to that store only
    /// after `at_us`.
    fn is_lock_store(&self, endpoint: Endpoint, at_us: u64) -> bool {
        if at_us < self.lock_store_since_us {
            return false;
        }

        match self.strategy().map(|info| info.lock_at) {
            Some(LockAt::LeaseObject | LockAt::EtcdQueue) => endpoint == Endpoint::Etcd,
            Some(LockAt::ZooKeeperQueue) => endpoint == Endpoint::ZooKeeper,
            Some(LockAt::Keys { .. } | LockAt::Queue) => matches!(endpoint, Endpoint::Redis(_)),
            Some(LockAt::Nowhere | LockAt::Hidden) => false,
            _ => endpoint == Endpoint::Postgres,
        }
    }
}
