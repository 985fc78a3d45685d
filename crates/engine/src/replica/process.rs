//! The replica's main loop: handles control messages, sets the timers, and keeps one driver per schedule. After a
//! change of the set-up, new drivers handle new attempts, and each old driver ends when its attempt does.

use std::collections::BTreeMap;
use std::rc::Rc;
use std::time::Duration;

use domain::event::{Blame, Kind, Problem, Schedule};
use domain::ids::{Endpoint, Slot};
use domain::setup::Setup;
use domain::strategy::UnknownStrategy;
use scenario::cron::timetable::parse_time;
use strategies::dispatch;
use tokio::sync::mpsc;
use tokio::time::{Instant, sleep, timeout, timeout_at};

use super::audit::AuditWriter;
use super::context::ReplicaContext;
use super::driver::{DriverHandle, DriverMessage, DriverSpec, DueSlot, OpeningSession};
use super::event_writer::EventWriter;
use super::session::yield_to_ready_tasks;
use super::timers::{DueSlots, Timers};
use crate::protocol::control::ControlMessage;

/// Errors that end a replica.
#[derive(Debug, thiserror::Error)]
pub(super) enum Error {
    #[error("`hello` must be the first control line and must not be repeated")]
    Hello,
    #[error("cannot use standard output: {0}")]
    Stdout(#[from] std::io::Error),
    #[error(transparent)]
    Strategy(#[from] UnknownStrategy),
    #[error("there is no link to {0}")]
    NoLink(Endpoint),
}

/// The timeout for releasing all locks at shutdown.
const SHUTDOWN_TIMEOUT: Duration = Duration::from_secs(2);
/// The maximum interval between checks of the wall clock. Polling is needed, because the replica is not notified of
/// clock changes or system sleep.
const MAX_SLEEP: Duration = Duration::from_secs(1);
/// Minimum pause between attempts to read the catalog.
const CATALOG_RETRY_DELAY_MS: u64 = 50;

type Controls = mpsc::UnboundedReceiver<ControlMessage>;

/// Runs a replica until it is told to shut down.
pub(super) async fn run(mut controls: Controls) -> Result<(), Error> {
    let Some(ControlMessage::Hello { name, incarnation, setup, ports, postgres, redis, adapters }) =
        controls.recv().await
    else {
        return Err(Error::Hello);
    };
    let mut context =
        ReplicaContext::new(name, incarnation, setup.seed, ports, postgres, redis, EventWriter::stdout()?);
    context.adapters = *adapters;
    let context = Rc::new(context);
    context.set_clock_shift(setup.replica.get(&context.name).and_then(|own| own.clock_shift_ms).unwrap_or_default());
    let simulated_time_ms = setup.start_time.as_deref().and_then(|time| parse_time(time).ok());
    let timers = Timers::new(&setup, &context.name, wall_ms(&context, simulated_time_ms));
    let (audit, opened) = AuditWriter::open(&context, &setup)?;
    let (catalog_sender, catalogs) = mpsc::unbounded_channel();
    let (ready_sender, ready_receiver) = mpsc::unbounded_channel();
    let process = ReplicaLoop {
        context,
        setup: Rc::from(setup),
        audit,
        timers,
        simulated_time_ms,
        catalog: Vec::new(),
        drivers: BTreeMap::new(),
        retired: Vec::new(),
        pending_controls: Vec::new(),
        has_catalog: false,
        openings: vec![OpeningSession { opened, timeout: None }],
        catalog_sender,
        ready_sender,
    };
    process.run(controls, catalogs, ready_receiver).await
}

/// The time that the replica's timers follow.
fn wall_ms(context: &ReplicaContext, simulated_time_ms: Option<i64>) -> i64 {
    simulated_time_ms.map_or_else(|| context.wall_us() / 1000, |ms| ms + context.clock_shift_ms())
}

struct ReplicaLoop {
    context: Rc<ReplicaContext>,
    setup: Rc<Setup>,
    audit: AuditWriter,
    timers: Timers,
    /// The simulated time that the scenario has set. `None` if timers follow the real clock.
    simulated_time_ms: Option<i64>,
    catalog: Vec<Schedule>,
    drivers: BTreeMap<String, DriverHandle>,
    /// The drivers that have been replaced, each with the name of its schedule. Each ends after its current attempt.
    retired: Vec<(String, DriverHandle)>,
    /// Control messages that arrived before the schedule catalog was first loaded.
    pending_controls: Vec<ControlMessage>,
    has_catalog: bool,
    /// Sessions that must be open before the replica reports that it is ready.
    openings: Vec<OpeningSession>,
    catalog_sender: mpsc::UnboundedSender<Vec<Schedule>>,
    ready_sender: mpsc::UnboundedSender<()>,
}

impl ReplicaLoop {
    async fn run(
        mut self,
        mut controls: Controls,
        mut catalogs: mpsc::UnboundedReceiver<Vec<Schedule>>,
        mut ready_receiver: mpsc::UnboundedReceiver<()>,
    ) -> Result<(), Error> {
        self.read_catalog();
        loop {
            let next = self.timers.next_ms().filter(|_| self.setup.cron && self.simulated_time_ms.is_none());
            tokio::select! {
                biased;
                control = controls.recv() => match control {
                    None => return Ok(()),
                    Some(ControlMessage::Shutdown) => return self.shut_down().await,
                    Some(ControlMessage::Drain) => return self.drain().await,
                    Some(ControlMessage::Flush) => {
                        self.send_to_all(|| DriverMessage::ReadMarks);
                        tokio::task::spawn_local(confirm_flush_when_idle(self.context.clone()));
                    }
                    Some(control) if !self.has_catalog => self.pending_controls.push(control),
                    Some(control) => self.handle(control)?,
                },
                Some(catalog) = catalogs.recv() => self.bind(&catalog).await?,
                Some(()) = ready_receiver.recv() => {
                    self.context.emit(Kind::Ready);
                }
                () = sleep_until_wall_time(&self.context, next) => {
                    self.fire_due_slots(self.wall_ms());
                }
            }
        }
    }

    fn handle(&mut self, control: ControlMessage) -> Result<(), Error> {
        match control {
            ControlMessage::Hello { .. } => return Err(Error::Hello),
            ControlMessage::Fire { slot, lock } => self.fire(slot, Some(lock), DriverMessage::Due),
            ControlMessage::Time { time_ms } => {
                self.simulated_time_ms = Some(time_ms);
                self.fire_due_slots(self.wall_ms());
                let context = self.context.clone();
                tokio::task::spawn_local(async move {
                    // Let the drivers log their new attempts before logging `TimeSet`, because the scenario's next step
                    // depends on those attempts.
                    yield_to_ready_tasks().await;
                    context.emit(Kind::TimeSet { time_ms });
                });
            }
            ControlMessage::CatchUp { schedules, since_ms } => {
                self.timers.rewind(&schedules, since_ms + self.context.clock_shift_ms());
                self.fire_due_slots(self.wall_ms());
            }
            ControlMessage::Pass { attempt, gate } => {
                self.send_to_all(|| DriverMessage::Pass(attempt.clone(), gate.clone()))
            }
            ControlMessage::Set { setup } => self.apply_setup(*setup)?,
            ControlMessage::Rebind => self.read_catalog(),
            ControlMessage::Call { request, lock, command } => {
                match self.catalog.first().and_then(|schedule| self.drivers.get(&schedule.name)) {
                    Some(driver) => driver.send(DriverMessage::Call(request, lock, command)),
                    None => self.report_problem("`call` needs a schedule, whose name is that of the lock".to_owned()),
                }
            }
            ControlMessage::Cancel => self.send_to_all(|| DriverMessage::Cancel),
            ControlMessage::EndWork => self.send_to_all(|| DriverMessage::EndWork(None)),
            ControlMessage::EndWorkOf { attempt } => self.send_to_all(|| DriverMessage::EndWork(Some(attempt.clone()))),
            ControlMessage::Clock { shift_ms } => {
                self.context.set_clock_shift(shift_ms);
                self.context.emit_clocks();
                self.fire_due_slots(self.wall_ms());
            }
            ControlMessage::TimeOut => self.context.timeout_requested.notify_waiters(),
            ControlMessage::Elapsed => {
                self.context.emit_clocks();
                self.context.time_skipped.notify_waiters();
                self.send_to_all(|| DriverMessage::Elapsed);
            }
            // Unreachable, because `run` handles these itself.
            ControlMessage::Shutdown | ControlMessage::Drain | ControlMessage::Flush => {}
        }
        Ok(())
    }

    fn wall_ms(&self) -> i64 {
        wall_ms(&self.context, self.simulated_time_ms)
    }

    /// Fires the slots that are due and reports those that were missed.
    fn fire_due_slots(&mut self, now_ms: i64) {
        if !self.setup.cron && self.simulated_time_ms.is_none() {
            return;
        }
        let DueSlots { run, backlog, missed, unlisted } = self.timers.due(now_ms);
        for slot in run {
            self.fire(slot, None, DriverMessage::Due);
        }
        for slot in backlog {
            self.fire(slot, None, DriverMessage::Late);
        }
        for slot in missed {
            if let Some(driver) = self.drivers.get(&slot.schedule) {
                driver.send(DriverMessage::Missed { lock: driver.lock_of(&slot), slot });
            }
        }
        for first in unlisted {
            self.context.emit(Kind::SlotsUnlisted { first });
        }
    }

    /// Passes a slot to its schedule's driver. If `lock` is `None`, the lock name is derived from the slot and the
    /// strategy's `LockScope`.
    fn fire(&self, slot: Slot, lock: Option<String>, message: fn(DueSlot) -> DriverMessage) {
        let Some(driver) = self.drivers.get(&slot.schedule) else {
            self.report_problem(format!("the catalog has no schedule {}", slot.schedule));
            return;
        };
        for (schedule, retired) in &self.retired {
            if *schedule == slot.schedule {
                retired.send(DriverMessage::Replaced);
            }
        }
        let by_timer = lock.is_none();
        let lock = lock.unwrap_or_else(|| driver.lock_of(&slot));
        let schedule = self.catalog.iter().find(|schedule| schedule.name == slot.schedule);
        let work_ms = self.setup.work_ms_of(&self.context.name, schedule);
        driver.send(message(DueSlot { slot, lock, by_timer, work_ms }));
    }

    fn report_problem(&self, text: String) {
        self.context.emit(Kind::Trouble { problem: Problem { whose: Blame::Yours, text } });
    }

    fn send_to_all(&self, message: impl Fn() -> DriverMessage) {
        for driver in self.drivers.values().chain(self.retired.iter().map(|(_, driver)| driver)) {
            driver.send(message());
        }
    }

    /// Loads the catalog of schedules in a background task, retrying until it succeeds. Sends the result on the
    /// `catalog_sender` channel.
    fn read_catalog(&self) {
        let (audit, catalog_sender, context) = (self.audit.clone(), self.catalog_sender.clone(), self.context.clone());
        tokio::task::spawn_local(async move {
            let catalog = loop {
                match audit.catalog().await {
                    Ok(catalog) => break catalog,
                    Err(error) => tracing::warn!("cannot read the schedules from Postgres, retrying: {error}"),
                }
                sleep(Duration::from_millis(
                    CATALOG_RETRY_DELAY_MS + u64::from(context.random_jitter()) % CATALOG_RETRY_DELAY_MS,
                ))
                .await;
            };
            // Sending fails only when the process is ending.
            let _ = catalog_sender.send(catalog);
        });
    }

    /// Applies the catalog: sets a timer and keeps a driver for each schedule.
    async fn bind(&mut self, catalog: &[Schedule]) -> Result<(), Error> {
        // Fire any due slots before replacing the timers, so that none is lost.
        let now_ms = self.wall_ms();
        self.fire_due_slots(now_ms);
        for problem in self.timers.bind(catalog, now_ms) {
            self.report_problem(problem);
        }
        // Let the drivers log the slots that fired under the old catalog before logging the new catalog.
        yield_to_ready_tasks().await;
        self.context.emit(Kind::CatalogBound { catalog: catalog.to_vec() });
        for old in std::mem::replace(&mut self.catalog, catalog.to_vec()) {
            if !catalog.iter().any(|new| new.has_same_timer(&old))
                && let Some(driver) = self.drivers.get(&old.name)
            {
                driver.send(DriverMessage::ClearBacklog);
            }
        }
        let removed_schedules: Vec<String> =
            self.drivers.keys().filter(|name| !catalog.iter().any(|row| row.name == **name)).cloned().collect();
        for name in removed_schedules {
            if let Some(driver) = self.drivers.remove(&name) {
                self.retire(name, driver);
            }
        }
        for Schedule { name, .. } in catalog {
            if !self.drivers.contains_key(name) {
                let mut driver = self.start_driver(name)?;
                self.openings.append(&mut driver.openings);
                self.drivers.insert(name.clone(), driver);
            }
        }
        self.report_ready_when_open();
        if !std::mem::replace(&mut self.has_catalog, true) {
            for control in std::mem::take(&mut self.pending_controls) {
                self.handle(control)?;
            }
        }
        Ok(())
    }

    /// Reports that the replica is ready as soon as all new sessions are open.
    fn report_ready_when_open(&mut self) {
        let (openings, ready_sender) = (std::mem::take(&mut self.openings), self.ready_sender.clone());
        tokio::task::spawn_local(async move {
            let began = Instant::now();
            for OpeningSession { opened, timeout } in openings {
                // An error means that the session was closed in the meantime, so there is nothing to wait for.
                match timeout {
                    Some(timeout) => drop(timeout_at(began + timeout, opened).await),
                    None => drop(opened.await),
                }
            }
            let _ = ready_sender.send(());
        });
    }

    fn start_driver(&self, schedule: &str) -> Result<DriverHandle, Error> {
        let spec = DriverSpec {
            context: self.context.clone(),
            schedule: schedule.to_owned(),
            setup: self.setup.clone(),
            audit: self.audit.clone(),
        };
        dispatch(&self.setup.of_replica(&self.context.name).strategy, spec)?
    }

    fn retire(&mut self, schedule: String, driver: DriverHandle) {
        driver.send(DriverMessage::Retire);
        self.retired.retain(|(_, driver)| !driver.task.is_finished());
        self.retired.push((schedule, driver));
    }

    /// Applies a new set-up, and emits `Ready` once the new sessions are open. Replaces all drivers, unless only timer
    /// settings have changed.
    fn apply_setup(&mut self, setup: Setup) -> Result<(), Error> {
        let old_setup = std::mem::replace(&mut self.setup, Rc::new(setup));
        if self.setup.cron && !old_setup.cron {
            self.timers.reset(self.wall_ms());
        }
        let with_old_timer_settings = Setup {
            cron: old_setup.cron,
            every_s: old_setup.every_s,
            schedules: old_setup.schedules.clone(),
            start_time: old_setup.start_time.clone(),
            ..(*self.setup).clone()
        };
        let keeps_drivers = with_old_timer_settings == *old_setup;
        for schedule in self.drivers.keys().filter(|_| !keeps_drivers).cloned().collect::<Vec<_>>() {
            let mut driver = self.start_driver(&schedule)?;
            self.openings.append(&mut driver.openings);
            if let Some(old) = self.drivers.insert(schedule.clone(), driver) {
                self.retire(schedule, old);
            }
        }
        self.report_ready_when_open();
        Ok(())
    }

    /// Tells every driver to release its locks, and waits up to `SHUTDOWN_TIMEOUT` for the drivers to stop.
    async fn shut_down(mut self) -> Result<(), Error> {
        let ended = async {
            self.end_drivers(|| DriverMessage::Shutdown).await;
            if self.setup.is_in_lockstep() {
                self.audit.flush().await;
            }
        };
        if timeout(SHUTDOWN_TIMEOUT, ended).await.is_err() {
            tracing::warn!("{}: some locks may not have been released before the replica shut down", self.context.name);
        }
        Ok(())
    }

    /// Lets every driver finish its attempt. There is no time limit here, because the server enforces the grace period.
    async fn drain(mut self) -> Result<(), Error> {
        self.end_drivers(|| DriverMessage::Drain).await;
        if timeout(SHUTDOWN_TIMEOUT, self.audit.flush()).await.is_err() {
            tracing::warn!("{}: the last outcomes may be missing from the audit table", self.context.name);
        }
        Ok(())
    }

    /// Sends every driver its last message, and waits until all have ended.
    async fn end_drivers(&mut self, last_message: impl Fn() -> DriverMessage) {
        self.send_to_all(last_message);
        let retired = self.retired.iter_mut().map(|(_, driver)| driver);
        for driver in self.drivers.values_mut().chain(retired) {
            let _ = (&mut driver.task).await;
        }
    }
}

async fn confirm_flush_when_idle(context: Rc<ReplicaContext>) {
    // A timer that has just become due fires with the runtime's next millisecond, and may set another.
    for _ in 0..2 {
        yield_to_ready_tasks().await;
        sleep(Duration::from_millis(1)).await;
    }
    yield_to_ready_tasks().await;
    context.confirm_flush();
}

/// Sleeps until the replica's wall clock reaches `at_ms`, but no longer than [`MAX_SLEEP`]. Never completes if `at_ms`
/// is `None`.
async fn sleep_until_wall_time(context: &ReplicaContext, at_ms: Option<i64>) {
    match at_ms {
        Some(at_ms) => {
            let left_us = at_ms.saturating_mul(1000).saturating_sub(context.wall_us());
            let left = Duration::from_micros(u64::try_from(left_us).unwrap_or_default());
            sleep(left.min(MAX_SLEEP)).await;
        }
        None => std::future::pending().await,
    }
}
