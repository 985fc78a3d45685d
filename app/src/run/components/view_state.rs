//! The UI state shared by all components of a run's page: run data, playhead and selection. `live` holds the run's
//! latest state. When the user rewinds, the earlier state is rebuilt from the log and displayed instead.

use leptos::prelude::*;
use locks::event::Event;
use locks::packed::unpack_text;
use serde_json::Value;

pub(crate) use super::draw_schedule::Part;
use super::draw_schedule::{DrawSchedule, PartClock};
use super::menu::OpenMenu;
pub(crate) use super::stream::Stream;
use crate::run::data::RunPage;
use crate::run::state::RunState;
use crate::run::state::history::History;
use crate::run::state::view::confirmation;
use crate::run::state::view::timeline::ShownSchedules;
pub(crate) use crate::ui::client::http::Notice;
use crate::ui::client::http::{Body, send};

mod playhead;
#[cfg(test)]
mod tests;

/// Initial scale of the timeline, in pixels per second.
const DEFAULT_ZOOM: f64 = 420.0;
/// The lowest zoom of the timeline. At this zoom, one minute fits on a phone's screen.
const MIN_ZOOM: f64 = 3.0;
/// Number of events per request when the log is fetched.
const EVENTS_PER_REQUEST: u64 = 5000;

/// The position of the playhead, the cursor that selects which moment of the run is displayed.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Playhead {
    /// The playhead is at the run's latest event, and follows new events as they arrive.
    End,
    /// At the event with this number.
    At(u64),
}

/// The UI state shared by all components of a run's page. It holds only handles, so it is `Copy`.
#[derive(Clone, Copy)]
pub(crate) struct ViewState {
    pub id: StoredValue<String>,
    pub title: RwSignal<String>,
    /// Whether the user may send actions to the run.
    pub owner: bool,
    /// The run's state after its latest event. Finished runs use this field too.
    live: StoredValue<RunState>,
    /// The run's state at the playhead. `None` while the playhead is at the end of the run.
    scrubbed: StoredValue<Option<RunState>>,
    draws: DrawSchedule,
    /// Counts the redraws of one panel (a `Part`). Views subscribe to it, so they update only with their own panel.
    frame: RwSignal<u64>,
    /// The displayed time, in microseconds on the run's clock. Each panel has its own copy, which is updated about ten
    /// times a second.
    pub now: RwSignal<u64>,
    /// The displayed time, updated on every animation frame for smooth motion.
    pub frame_now: RwSignal<u64>,
    pub head: RwSignal<Playhead>,
    /// Whether playback is running.
    pub playing: RwSignal<bool>,
    /// Playback speed, where 1 is real time.
    pub speed: RwSignal<f64>,
    pub stream: RwSignal<Stream>,
    /// The name of the selected cron schedule. The replica cards, the lock panel and the network map show only this
    /// one.
    pub schedule: RwSignal<String>,
    /// Whether the timeline shows all cron schedules, and not only the selected one.
    pub all_schedules: RwSignal<bool>,
    /// Scale of the timeline, in pixels per second.
    pub zoom: RwSignal<f64>,
    /// How far the reader has scrolled the timeline back, in pixels.
    pub pan: RwSignal<f64>,
    /// The replica that keyboard shortcuts act on.
    pub selected: RwSignal<Option<String>>,
    pub menu: RwSignal<Option<OpenMenu>>,
    /// The notice to show, such as the reason why the last action was rejected.
    pub notice: RwSignal<Option<Notice>>,
    /// A message that confirms the last action. Set only if the user has rewound and so cannot see the action's result.
    pub confirmation: RwSignal<Option<String>>,
    /// Counts rejected actions. Form controls subscribe to this counter and revert their value when it changes.
    pub refused: RwSignal<u32>,
    /// The part of the log that has been fetched so far.
    history: StoredValue<History>,
    /// Buffers streamed events until the earlier part of the log has been fetched.
    tail: StoredValue<Vec<Event>>,
    /// Whether the whole log is in memory.
    pub log_complete: RwSignal<bool>,
    fetching_log: StoredValue<bool>,
    /// A pending seek, which runs once the log has been fetched. A newer seek replaces it.
    pending_seek: StoredValue<Option<Box<dyn FnOnce() + Send + Sync>>>,
}

impl ViewState {
    /// Create the initial state from the run data embedded in the page.
    pub(crate) fn new(page: RunPage) -> ViewState {
        let mut stage = page.stage;
        stage.judge();
        let schedule = stage.catalog.first().map(|schedule| schedule.name.clone()).unwrap_or_default();
        let draws = DrawSchedule::new(stage.at_us);
        let PartClock { frame, now, .. } = draws.part(Part::Cards);
        ViewState {
            id: StoredValue::new(page.id),
            title: RwSignal::new(stage.title.clone()),
            owner: page.owner && page.live,
            draws,
            frame,
            now,
            frame_now: RwSignal::new(stage.at_us),
            live: StoredValue::new(stage),
            scrubbed: StoredValue::new(None),
            head: RwSignal::new(Playhead::End),
            playing: RwSignal::new(false),
            speed: RwSignal::new(1.0),
            stream: RwSignal::new(if page.live { Stream::Open } else { Stream::None }),
            schedule: RwSignal::new(schedule),
            all_schedules: RwSignal::new(false),
            zoom: RwSignal::new(DEFAULT_ZOOM),
            pan: RwSignal::new(0.0),
            selected: RwSignal::new(None),
            menu: RwSignal::new(None),
            notice: RwSignal::new(None),
            confirmation: RwSignal::new(None),
            refused: RwSignal::new(0),
            history: StoredValue::new(History::default()),
            tail: StoredValue::new(Vec::new()),
            log_complete: RwSignal::new(false),
            fetching_log: StoredValue::new(false),
            pending_seek: StoredValue::new(None),
        }
    }

    /// Returns a handle to the same state for one panel (`part`). Views that use the handle update only when that panel
    /// is redrawn.
    pub(crate) fn for_part(self, part: Part) -> ViewState {
        let PartClock { frame, now, .. } = self.draws.part(part);
        ViewState { frame, now, ..self }
    }

    /// Redraw the next few out-of-date panels, in round-robin order. Called once per animation frame.
    pub(crate) fn draw_next(self, at_us: u64, page_ms: f64, max_age_ms: f64) {
        let replicas = self.live.with_value(|stage| stage.replicas.len());
        self.draws.draw_next(replicas, at_us, page_ms, max_age_ms);
    }

    /// Read the run's state at the playhead, and subscribe the caller to changes.
    pub(crate) fn with<R>(self, read: impl FnOnce(&RunState) -> R) -> R {
        self.frame.track();
        self.peek(read)
    }

    /// Like [`ViewState::with`], but does not subscribe the caller to changes.
    pub(crate) fn peek<R>(self, read: impl FnOnce(&RunState) -> R) -> R {
        let scrubbed = self.scrubbed.read_value();
        match scrubbed.as_ref() {
            Some(stage) => read(stage),
            None => self.live.with_value(read),
        }
    }

    /// Like [`ViewState::with`], but reads the run's latest state regardless of the playhead.
    pub(crate) fn with_live<R>(self, read: impl FnOnce(&RunState) -> R) -> R {
        self.frame.track();
        self.live.with_value(read)
    }

    /// Read the run's state for the settings bar. The owner of a live run gets the latest state, because edits apply
    /// there. Everyone else gets the state at the playhead.
    pub(crate) fn with_setup<R>(self, read: impl FnOnce(&RunState) -> R) -> R {
        if self.owner { self.with_live(read) } else { self.with(read) }
    }

    /// Read the events that have been fetched so far.
    pub(crate) fn with_log<R>(self, read: impl FnOnce(&[Event]) -> R) -> R {
        self.frame.track();
        self.log_complete.track();
        self.history.with_value(|history| read(history.events()))
    }

    /// Multiply the timeline's zoom by the factor `by`. A factor of 0 restores the default zoom.
    pub(crate) fn zoom_by(self, by: f64) {
        self.zoom.update(|zoom| *zoom = if by > 0.0 { (*zoom * by).clamp(MIN_ZOOM, 20_000.0) } else { DEFAULT_ZOOM });
    }

    /// The cron schedules that the timeline shows.
    pub(crate) fn shown_schedules(self) -> ShownSchedules {
        if self.all_schedules.get() {
            ShownSchedules::All(self.with(|stage| stage.catalog.iter().map(|schedule| schedule.name.clone()).collect()))
        } else {
            ShownSchedules::One(self.schedule.get())
        }
    }

    pub(crate) fn is_at_end(self) -> bool {
        self.head.get() == Playhead::End
    }

    /// Apply the events that the stream delivered.
    pub(crate) fn extend(self, events: Vec<Event>) {
        if events.is_empty() {
            return;
        }
        let ended = self.live.try_update_value(|stage| {
            stage.extend(&events);
            stage.ended.is_some()
        });
        if self.log_complete.get_untracked() {
            self.history.update_value(|history| events.into_iter().for_each(|event| history.push(event)));
        } else {
            self.tail.update_value(|tail| tail.extend(events));
        }
        if ended == Some(true) {
            self.stream.set(Stream::None);
        }
        self.draws.mark_stale();
    }

    /// The number of the last event of the run.
    pub(crate) fn last_seq(self) -> u64 {
        self.live.with_value(|stage| stage.seq)
    }

    /// The time of the last event of the run.
    pub(crate) fn last_us(self) -> u64 {
        self.live.with_value(|stage| stage.at_us)
    }

    /// Send an action to the run. Its results arrive on the event stream. A refusal is shown as a notice.
    pub(crate) fn act(self, action: Value) {
        if self.owner {
            let path = format!("/api/runs/{}/actions", self.id.get_value());
            leptos::task::spawn_local(async move {
                let notice = send("POST", &path, Body::Json(&action.to_string())).await.err();
                match notice {
                    None => self.confirm(&action),
                    Some(_) => self.refused.update(|n| *n += 1),
                }
                self.notice.set(notice);
            });
        }
    }

    /// Show a confirmation for `action` if the user has rewound and so cannot see the result.
    fn confirm(self, action: &Value) {
        let ahead = self.last_us().saturating_sub(self.now.get_untracked());
        let elsewhere = self.head.get_untracked() != Playhead::End;
        self.confirmation.set(elsewhere.then(|| confirmation::confirmation_text(action, ahead)));
    }

    /// Start fetching the whole log, unless it is already loaded or loading.
    pub(crate) fn fetch_log(self) {
        if !self.log_complete.get_untracked() && !self.fetching_log.get_value() {
            self.fetching_log.set_value(true);
            leptos::task::spawn_local(async move {
                match self.fetch_log_pages().await {
                    Ok(()) => self.finish_log(),
                    Err(notice) => {
                        self.fetching_log.set_value(false);
                        self.notice.set(Some(notice));
                    }
                }
            });
        }
    }

    /// Fetch the run's event log in batches, until the fetch catches up with the events received from the live stream.
    async fn fetch_log_pages(self) -> Result<(), Notice> {
        let id = self.id.get_value();
        let mut after = 0;
        loop {
            let path = format!("/api/runs/{id}/log?after={after}&limit={EVENTS_PER_REQUEST}&packed=true");
            let events = unpack_text::<Vec<Event>>(&send("GET", &path, Body::Empty).await?).map_err(|_| Notice {
                title: "The log cannot be read".to_owned(),
                detail: "This page may come from an older version of the server. Reload the page.".to_owned(),
            })?;
            let empty = events.is_empty();
            let have = self.push_log_page(events);
            if empty || have >= self.last_seq() || have <= after {
                return Ok(());
            }
            after = have;
        }
    }

    fn after_fetching_log(self, move_playhead: impl FnOnce() + Send + Sync + 'static) {
        self.pending_seek.set_value(Some(Box::new(move_playhead)));
        self.fetch_log();
    }

    /// Append a fetched batch of events to the log. Returns the number of events in memory.
    fn push_log_page(self, events: Vec<Event>) -> u64 {
        self.history
            .try_update_value(|history| {
                events.into_iter().for_each(|event| history.push(event));
                history.len()
            })
            .unwrap_or(0)
    }

    /// Called once the fetch has caught up with the stream. Appends the buffered stream events, then runs any pending
    /// seek.
    fn finish_log(self) {
        let tail = self.tail.try_update_value(std::mem::take).unwrap_or_default();
        self.history.update_value(|history| tail.into_iter().for_each(|event| history.push(event)));
        self.fetching_log.set_value(false);
        self.log_complete.set(self.history.with_value(History::len) >= self.last_seq());
        self.draws.mark_stale();
        let pending_seek = self.pending_seek.write_value().take();
        if let Some(pending_seek) = pending_seek.filter(|_| self.log_complete.get_untracked()) {
            pending_seek();
        }
    }
}

/// Returns the `ViewState` from the Leptos context.
pub(crate) fn view_state() -> ViewState {
    expect_context()
}

/// Returns the `ViewState` from the Leptos context, tied to the panel `part`. Views that use the returned handle update
/// only when that panel is redrawn.
pub(crate) fn view_state_of(part: Part) -> ViewState {
    view_state().for_part(part)
}
