//! The clock of a run. Everything that names the time of an event, or the time between two events, asks it.
//!
//! A log has the machine's monotonic time. The run's clock also counts the time that the run has skipped, and is the
//! same for all jobs. It is set when the run begins, and again by an Undo, a reset and a script's `time` step. A tick
//! that is fired by hand has a planned time, and the first one after each of those pins the clock to it. So an Undo
//! changes no time, and a lesson always begins at 02:00.
//!
//! The monotonic time may stand still while the machine sleeps. That is a skip too, and the only one that also moves the
//! wall clock.

use std::collections::BTreeMap;

use borsh::{BorshDeserialize, BorshSerialize};

use crate::action::{Action, Wait};
use crate::event::{Event, Kind, Source};
use crate::ids::Slot;
use crate::setup::Setup;

/// A script's steps take no time in its story. On a busy machine they can really take this long.
const MAX_SCRIPT_LAG_MS: u64 = 10_000;
/// A planned time that is this close to the wall clock was taken from it.
const WALL_CLOCK_TOLERANCE_MS: u64 = 1000;
const MINUTE_MS: u64 = 60_000;

/// Grows with its log, one event at a time. Times of the log are in microseconds, and all others in milliseconds.
#[derive(Clone, Debug, Default, PartialEq, BorshSerialize, BorshDeserialize)]
pub struct RunClock {
    skips: Vec<Skip>,
    sleeps: Vec<Sleep>,
    settings: Vec<Setting>,
    /// The time at which each tick was fired by hand since the last Undo, by its planned time.
    fired_ms: BTreeMap<i64, i64>,
    /// The planned time of the latest tick that each job's timers have made.
    latest_timer_ticks: BTreeMap<String, i64>,
    timers: Timers,
    /// Whether the run waits for each step, and its log says nothing of time that passed between them.
    is_stepped: bool,
}

/// An `elapse` step. Repeated time and a sleep have no step.
#[derive(Clone, Copy, Debug, PartialEq, BorshSerialize, BorshDeserialize)]
struct Skip {
    step: Option<u32>,
    at_us: u64,
    /// The time that this skip and all earlier ones have skipped.
    total_ms: u64,
}

/// A sleep of the machine. It begins with its skip, and then lasts until `until_us`.
#[derive(Clone, Copy, Debug, PartialEq, BorshSerialize, BorshDeserialize)]
struct Sleep {
    from_us: u64,
    until_us: u64,
    skipped_ms: u64,
}

/// How the clock is set from a time of the log until the next setting.
#[derive(Clone, Copy, Debug, Default, PartialEq, BorshSerialize, BorshDeserialize)]
struct Setting {
    from_us: u64,
    /// What the clock reads, less [`RunClock::elapsed_ms`].
    offset_ms: i64,
    /// What the machine's wall clock reads, less [`RunClock::machine_ms`].
    wall_offset_ms: i64,
    /// The time that a `time` step has chosen.
    chosen_ms: Option<i64>,
    /// The time that `elapse` steps have skipped since.
    elapsed_ms: u64,
    first_move: Option<FirstMove>,
    /// When that move was made.
    pinned_us: u64,
}

#[derive(Clone, Copy, Debug, PartialEq, BorshSerialize, BorshDeserialize)]
enum FirstMove {
    Tick,
    /// A call to a user's lock. A lock test has no time of day, so the clock counts from this call.
    Call,
}

/// What makes the ticks that nobody fires by hand.
#[derive(Clone, Copy, Debug, Default, PartialEq, BorshSerialize, BorshDeserialize)]
enum Timers {
    #[default]
    WallClock,
    ScriptedClock,
    /// The timers of a user's application. The lab logs their ticks as if it had fired them.
    Application,
}

impl RunClock {
    pub fn of<'a>(events: impl IntoIterator<Item = &'a Event>) -> RunClock {
        let mut clock = RunClock::default();
        events.into_iter().for_each(|event| clock.apply(event));
        clock
    }

    /// What the clock reads at a time of the log: milliseconds since the Unix epoch, or since a lock test's first call.
    pub fn time_ms(&self, at_us: u64) -> i64 {
        self.setting_at(at_us).offset_ms.saturating_add(self.elapsed_ms(at_us))
    }

    /// The time after which a tick is named: what the clock read when it was due.
    pub fn tick_ms(&self, slot: &Slot) -> i64 {
        if let Some(fired_ms) = self.fired_ms.get(&slot.fire_ms) {
            return *fired_ms;
        }

        match self.log_time_us(slot.fire_ms) {
            Some(due_us) if self.timers != Timers::ScriptedClock => {
                // The ticks that a sleep has skipped share one time of the log.
                let wall_ms = self.wall_ms(due_us).filter(|_| self.has_slept_between(due_us, due_us));
                self.time_ms(due_us).saturating_sub(wall_ms.map_or(0, |ms| ms.saturating_sub(slot.fire_ms)))
            }
            _ => slot.fire_ms,
        }
    }

    /// Whether the clock counts from a lock test's first call, and so has no time of day.
    pub fn counts_from_call(&self) -> bool {
        self.settings.last().is_some_and(|setting| setting.first_move == Some(FirstMove::Call))
    }

    /// The time of the log with all skips until then. Unlike [`RunClock::time_ms`], it is never set.
    pub fn elapsed_ms(&self, at_us: u64) -> i64 {
        (at_us / 1000).cast_signed().saturating_add_unsigned(self.skipped_ms(at_us))
    }

    /// The time between two moments of the log, with the time that was skipped in between.
    pub fn ms_between(&self, from_us: u64, until_us: u64) -> u64 {
        (until_us.saturating_sub(from_us) / 1000).saturating_add(self.skipped_between(from_us, until_us))
    }

    pub fn skipped_between(&self, from_us: u64, until_us: u64) -> u64 {
        self.skipped_ms(until_us).saturating_sub(self.skipped_ms(from_us))
    }

    /// The time between two values of [`RunClock::elapsed_ms`], as a picture names it. The time that a script's steps
    /// really take is left out, so that a scene tells the same story on a busy machine.
    pub fn story_ms(&self, from_ms: i64, until_ms: i64) -> u64 {
        let whole_ms = until_ms.abs_diff(from_ms);
        let skipped_until = |ms: i64| {
            let count = self.skips.partition_point(|skip| self.elapsed_ms(skip.at_us) <= ms);
            self.skips[..count].last().map_or(0, |skip| skip.total_ms)
        };
        let skipped_ms = skipped_until(until_ms).saturating_sub(skipped_until(from_ms));
        let real_ms = whole_ms.saturating_sub(skipped_ms);
        if !self.is_stepped || real_ms > MAX_SCRIPT_LAG_MS {
            return whole_ms;
        }

        // A script skips whole seconds, unless it skips what is left of a lease. The real time is then a part of that.
        if skipped_ms.is_multiple_of(1000) {
            skipped_ms
        } else if whole_ms % MINUTE_MS <= real_ms {
            whole_ms - whole_ms % MINUTE_MS
        } else {
            whole_ms
        }
    }

    /// What the machine's wall clock reads at a time of the log. Only a sleep's skip moves it. `None` if the run has not
    /// begun.
    pub fn wall_ms(&self, at_us: u64) -> Option<i64> {
        self.settings.first()?;
        Some(self.setting_at(at_us).wall_offset_ms.saturating_add(self.machine_ms(at_us)))
    }

    /// The time of the log at which the machine's wall clock reads `wall_ms`. `None` if the run has not begun.
    pub fn log_time_us(&self, wall_ms: i64) -> Option<u64> {
        let mut log_ms = wall_ms.saturating_sub(self.settings.last()?.wall_offset_ms).max(0).unsigned_abs();
        for sleep in &self.sleeps {
            let Some(since_ms) = log_ms.checked_sub(sleep.from_us / 1000) else { break };
            if since_ms <= sleep.skipped_ms {
                return Some(sleep.from_us);
            }
            log_ms -= sleep.skipped_ms;
        }

        Some(log_ms.saturating_mul(1000))
    }

    /// Whether the machine slept at or between two moments of the log.
    pub fn has_slept_between(&self, from_us: u64, until_us: u64) -> bool {
        self.sleeps.iter().any(|sleep| sleep.from_us <= until_us && from_us <= sleep.until_us)
    }

    /// The part of [`RunClock::ms_between`] in which the machine slept.
    pub fn slept_ms_between(&self, from_us: u64, until_us: u64) -> u64 {
        let slept_ms = |sleep: &Sleep| {
            let logged_ms = sleep.until_us.min(until_us).saturating_sub(sleep.from_us.max(from_us)) / 1000;
            let has_skip = from_us < sleep.from_us && sleep.from_us <= until_us;
            logged_ms.saturating_add(if has_skip { sleep.skipped_ms } else { 0 })
        };
        self.sleeps.iter().map(slept_ms).fold(0, u64::saturating_add)
    }

    /// When the machine first slept, from a time of the log on.
    pub fn first_sleep_us(&self, since_us: u64) -> Option<u64> {
        self.sleeps.iter().map(|sleep| sleep.from_us).find(|from_us| *from_us >= since_us)
    }

    /// The time that the latest `time` step before a moment of the log has chosen.
    pub fn chosen_ms(&self, at_us: u64) -> Option<i64> {
        self.setting_at(at_us).chosen_ms
    }

    pub fn apply(&mut self, event: &Event) {
        let at_us = event.at_us;
        match &event.kind {
            Kind::Began { wall_ms, setup, .. } | Kind::Undone { wall_ms, setup, .. } => {
                self.begin(at_us, *wall_ms, setup);
            }
            Kind::Set { setup, .. } => self.is_stepped &= setup.is_in_lockstep(),
            Kind::TimeSet { time_ms } if event.source == Source::Runner => {
                self.timers = Timers::ScriptedClock;
                self.set(at_us, *time_ms, Some(*time_ms));
            }
            Kind::StepBegan { action: Action::Reset, .. } => {
                let chosen_ms = self.chosen_ms(at_us);
                self.set(at_us, chosen_ms.or(self.wall_ms(at_us)).unwrap_or(0), chosen_ms);
            }
            Kind::StepBegan { step, action: Action::Elapse { ms } } => self.skip(Some(*step), at_us, *ms),
            Kind::StepEnded { step, problem: Some(_) } => self.take_back_skip(*step),
            Kind::TimeRepeated { ms } => {
                self.is_stepped = false;
                self.skip(None, at_us, *ms);
            }
            Kind::Slept { ms, skipped_ms } => {
                let until_us = at_us.saturating_add(ms.saturating_sub(*skipped_ms).saturating_mul(1000));
                self.sleeps.push(Sleep { from_us: at_us, until_us, skipped_ms: *skipped_ms });
                self.is_stepped = false;
                self.skip(None, at_us, *skipped_ms);
            }
            Kind::TimePassed { .. } | Kind::StepBegan { action: Action::Wait(Wait::Ms(_)), .. } => {
                self.is_stepped = false;
            }
            Kind::StepBegan { action: Action::Call(_), .. } => self.pin(FirstMove::Call, at_us, 0),
            Kind::SlotFired { slot, .. } | Kind::SlotDue { slot, by_timer: false, .. } => self.fire(slot, at_us),
            Kind::SlotDue { slot, by_timer: true, .. } => {
                self.latest_timer_ticks.insert(slot.schedule.clone(), slot.fire_ms);
                let time_ms = self.planned_ms(at_us).unwrap_or(self.time_ms(at_us));
                self.pin(FirstMove::Tick, at_us, time_ms);
            }
            _ => {}
        }
    }

    fn begin(&mut self, at_us: u64, wall_ms: i64, setup: &Setup) {
        self.timers = match (&setup.application, &setup.start_time) {
            (Some(_), _) => Timers::Application,
            (None, Some(_)) => Timers::ScriptedClock,
            (None, None) => Timers::WallClock,
        };
        self.is_stepped = setup.is_in_lockstep();
        self.fired_ms.clear();
        self.latest_timer_ticks.clear();

        // A sleep during an Undo is logged twice: by the old stores' run, and again by the one that begins here.
        self.sleeps.retain(|sleep| sleep.from_us <= at_us);
        self.skips.retain(|skip| skip.at_us <= at_us);

        let offset_ms = wall_ms.saturating_sub(self.elapsed_ms(at_us));
        let wall_offset_ms = wall_ms.saturating_sub(self.machine_ms(at_us));
        self.settings.push(Setting { from_us: at_us, offset_ms, wall_offset_ms, ..Setting::default() });
    }

    fn set(&mut self, at_us: u64, time_ms: i64, chosen_ms: Option<i64>) {
        let offset_ms = time_ms.saturating_sub(self.elapsed_ms(at_us));
        let wall_offset_ms = self.setting_at(at_us).wall_offset_ms;
        self.settings.push(Setting { from_us: at_us, offset_ms, wall_offset_ms, chosen_ms, ..Setting::default() });
    }

    fn skip(&mut self, step: Option<u32>, at_us: u64, ms: u64) {
        let total_ms = self.skipped_ms(u64::MAX).saturating_add(ms);
        self.skips.push(Skip { step, at_us, total_ms });

        if let (Some(_), Some(setting)) = (step, self.settings.last_mut()) {
            setting.elapsed_ms = setting.elapsed_ms.saturating_add(ms);
        }
    }

    /// A step that has failed has skipped nothing.
    fn take_back_skip(&mut self, step: u32) {
        let Some(skip) = self.skips.pop_if(|skip| skip.step == Some(step)) else { return };
        let ms = skip.total_ms - self.skipped_ms(u64::MAX);

        if let Some(setting) = self.settings.last_mut() {
            setting.elapsed_ms = setting.elapsed_ms.saturating_sub(ms);
        }
    }

    /// The time that a `time` step has chosen, with the skips since.
    fn planned_ms(&self, at_us: u64) -> Option<i64> {
        let setting = self.setting_at(at_us);
        Some(setting.chosen_ms?.saturating_add_unsigned(setting.elapsed_ms))
    }

    fn fire(&mut self, slot: &Slot, at_us: u64) {
        // A timer's tick can be fired again by hand, or be retried after later ones.
        let is_of_timer = self.timers == Timers::Application
            || self.latest_timer_ticks.get(&slot.schedule).is_some_and(|latest_ms| slot.fire_ms <= *latest_ms);
        if is_of_timer || self.fired_ms.contains_key(&slot.fire_ms) {
            return;
        }

        // The planned time comes from a clock that knows nothing of `elapse`.
        let planned_ms = slot.fire_ms.saturating_add_unsigned(self.setting_at(at_us).elapsed_ms);
        let is_of_wall_clock =
            self.timers == Timers::WallClock && self.time_ms(at_us).abs_diff(planned_ms) < WALL_CLOCK_TOLERANCE_MS;
        self.pin(FirstMove::Tick, at_us, if is_of_wall_clock { self.time_ms(at_us) } else { planned_ms });

        let fired_ms = if is_of_wall_clock { planned_ms } else { self.without_script_lag(at_us) };
        self.fired_ms.insert(slot.fire_ms, fired_ms);
    }

    /// What the clock would read if a script's steps since the first tick had taken no time.
    fn without_script_lag(&self, at_us: u64) -> i64 {
        let setting = self.setting_at(at_us);
        let first_ms = self.time_ms(setting.pinned_us);
        first_ms.saturating_add_unsigned(self.story_ms(self.elapsed_ms(setting.pinned_us), self.elapsed_ms(at_us)))
    }

    /// Sets the clock to the time of its first move, also for the time before that move. Later moves change nothing.
    fn pin(&mut self, first_move: FirstMove, at_us: u64, time_ms: i64) {
        let offset_ms = time_ms.saturating_sub(self.elapsed_ms(at_us));
        if let Some(setting) = self.settings.last_mut()
            && setting.first_move.is_none()
        {
            *setting = Setting { offset_ms, pinned_us: at_us, first_move: Some(first_move), ..*setting };
        }
    }

    fn setting_at(&self, at_us: u64) -> Setting {
        let count = self.settings.partition_point(|setting| setting.from_us <= at_us);
        self.settings.get(count.saturating_sub(1)).copied().unwrap_or_default()
    }

    /// The time of the log, with what the machine's sleeps have skipped until then.
    fn machine_ms(&self, at_us: u64) -> i64 {
        let sleeps = self.sleeps.iter().filter(|sleep| sleep.from_us <= at_us);
        sleeps.fold((at_us / 1000).cast_signed(), |ms, sleep| ms.saturating_add_unsigned(sleep.skipped_ms))
    }

    fn skipped_ms(&self, until_us: u64) -> u64 {
        let count = self.skips.partition_point(|skip| skip.at_us <= until_us);
        self.skips[..count].last().map_or(0, |skip| skip.total_ms)
    }
}
