//! The state of a page with scenes. What the page shows follows from the run's film, the position in it, and the
//! learner's answers.

use leptos::prelude::*;
use locks::event::Event;
use locks::lesson::film::{Film, Frame};
use locks::lesson::scene::Stop;

use super::data::{Learned, OpenRun, QuestionData, RunData, SceneData, ScenePage};
use crate::client;

/// What a scene shows now.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Moment {
    /// Nothing runs. The learner predicts what will happen.
    Predict,
    /// The run is shown, one frame after the other.
    Watch,
    /// The picture stands still at the last moment before the consequence, and there is a question.
    Stop,
    /// The run has ended, and its result is in the table.
    Keep,
}

/// Contains only handles, so it can be copied.
#[derive(Clone, Copy)]
pub(crate) struct SceneState {
    page: StoredValue<ScenePage>,
    pub learned: RwSignal<Learned>,
    /// The scene that is shown while nothing runs.
    chosen: RwSignal<usize>,
    /// The learner wants to see the chosen scene, and not the run that was opened last.
    is_choosing: RwSignal<bool>,
    events: StoredValue<Vec<Event>>,
    pub film: RwSignal<Film>,
    /// The index of the frame that is shown.
    pub at: RwSignal<usize>,
    pub is_paused: RwSignal<bool>,
    /// The learner has answered the key question of this run, and wants to see what happens.
    pub goes_on: RwSignal<bool>,
    /// The value that the learner chose last for the key question.
    pub tried: RwSignal<Option<String>>,
    /// A request is on its way.
    pub is_busy: RwSignal<bool>,
}

impl SceneState {
    pub(crate) fn new(mut page: ScenePage) -> SceneState {
        let events = std::mem::take(&mut page.events);
        let film = Film::of(&events);
        let learned = std::mem::take(&mut page.learned);
        let next = page.scenes.iter().position(|scene| !learned.is_complete(scene)).unwrap_or_default();
        let state = SceneState {
            page: StoredValue::new(page),
            learned: RwSignal::new(learned),
            chosen: RwSignal::new(next),
            is_choosing: RwSignal::new(false),
            events: StoredValue::new(events),
            film: RwSignal::new(film),
            at: RwSignal::new(0),
            is_paused: RwSignal::new(false),
            goes_on: RwSignal::new(false),
            tried: RwSignal::new(None),
            is_busy: RwSignal::new(false),
        };
        // A page that is opened during a run shows it up to the question, or else up to now.
        untrack(|| {
            let last = state.film.read().frames.len().saturating_sub(1);
            state.at.set(state.stops_at().unwrap_or(last));
        });
        state
    }

    /// Read the texts of the page.
    pub(crate) fn page<R>(self, read: impl FnOnce(&ScenePage) -> R) -> R {
        self.page.with_value(read)
    }

    /// The run that is shown. `None` while the learner chooses or predicts.
    pub(crate) fn run(self) -> Option<OpenRun> {
        match self.is_choosing.get() {
            true => None,
            false => self.learned.read().run.clone(),
        }
    }

    /// The index of the scene that is shown.
    pub(crate) fn scene_index(self) -> usize {
        let of_run = self.run().and_then(|run| self.page(|page| page.find(&run.stage)));
        of_run.map_or_else(|| self.chosen.get(), |(scene, _)| scene)
    }

    /// Read the scene that is shown.
    pub(crate) fn scene<R>(self, read: impl FnOnce(&SceneData) -> R) -> R {
        let index = self.scene_index();
        self.page(|page| read(page.scenes.get(index).unwrap_or(&SceneData::default())))
    }

    /// The cell of the run that is shown.
    pub(crate) fn cell(self) -> Option<RunData> {
        let run = self.run()?;
        self.scene(|scene| scene.runs.iter().find(|cell| cell.stage == run.stage).cloned())
    }

    /// The key question of the run that is shown. Only the first run of a scene has one, and only until the learner has
    /// answered it.
    pub(crate) fn key(self) -> Option<QuestionData> {
        let run = self.run()?;
        let is_first = self.scene(|scene| scene.runs.first().is_some_and(|first| first.stage == run.stage));
        let key = self.scene(|scene| scene.key.clone()).filter(|_| is_first)?;
        // The question stays on the page after the right answer, until the learner goes on.
        let is_open = self.tried.read().is_some() || !self.learned.read().is_right(&key);
        (is_open && !self.goes_on.get()).then_some(key)
    }

    /// Where and why the picture of this scene stops.
    pub(crate) fn stop(self) -> Option<Stop> {
        let step = locks::lesson::step(self.page(|page| page.step))?;
        step.scene(&self.scene(|scene| scene.id.clone()))?.stop
    }

    /// The frame at which the picture stops. `None`: it does not stop, or has not come so far.
    pub(crate) fn stops_at(self) -> Option<usize> {
        self.key()?;
        self.film.read().first(self.stop()?.at)
    }

    /// Whether the script of the run has ended, with or without success.
    pub(crate) fn is_over(self) -> bool {
        let film = self.film.read();
        film.is_over || film.problem.is_some() || self.cell().is_some_and(|cell| film.steps >= cell.steps)
    }

    pub(crate) fn moment(self) -> Moment {
        let Some(run) = self.run() else { return Moment::Predict };
        if self.stops_at().is_some_and(|stop| stop == self.at.get()) {
            return Moment::Stop;
        }
        let is_stored = self.learned.read().results.get(&run.stage).is_some_and(|stored| stored.run == run.id);
        let is_at_end = self.at.get() + 1 >= self.film.read().frames.len();
        if is_stored && is_at_end && self.is_over() { Moment::Keep } else { Moment::Watch }
    }

    /// Read the frame that is shown.
    pub(crate) fn frame<R>(self, read: impl FnOnce(&Frame) -> R) -> Option<R> {
        let at = self.at.get();
        self.film.read().frames.get(at).map(read)
    }

    /// Add events of the run.
    pub(super) fn extend(self, events: Vec<Event>) {
        self.events.update_value(|all| {
            let last = all.last().map_or(0, |event| event.seq);
            all.extend(events.into_iter().filter(|event| event.seq > last));
        });
        self.film.set(self.events.with_value(|events| Film::of(events)));
    }

    pub(super) fn last_seq(self) -> u64 {
        self.events.with_value(|events| events.last().map_or(0, |event| event.seq))
    }

    /// Show a scene before its next run.
    pub(crate) fn choose(self, scene: usize) {
        self.chosen.set(scene);
        self.is_choosing.set(true);
    }

    /// Start the run of a cell.
    pub(crate) fn open(self, stage: &str) {
        self.send(vec![("open", stage.to_owned())]);
    }

    /// Show a run again that has a result.
    pub(crate) fn watch(self, stage: &str) {
        self.is_choosing.set(false);
        self.send(vec![("watch", stage.to_owned())]);
    }

    /// Show this run from its beginning again.
    pub(crate) fn watch_again(self) {
        self.at.set(0);
        self.is_paused.set(false);
        self.goes_on.set(true);
    }

    /// Save a prediction, then start the scene's first run that has no result.
    pub(crate) fn predict_and_run(self, question: &str, choice: &[String], stage: &str) {
        let mut fields = vec![("predict", question.to_owned())];
        fields.extend(choice.iter().map(|value| ("choice", value.clone())));
        fields.push(("open", stage.to_owned()));
        self.send(fields);
    }

    /// Answer the key question.
    pub(crate) fn answer(self, value: &str) {
        let Some(key) = untrack(|| self.key()) else { return };
        self.tried.set(Some(value.to_owned()));
        self.send(vec![("predict", key.id), ("choice", value.to_owned())]);
    }

    /// Store the result of the run, which the learner has now seen.
    pub(super) fn keep(self) {
        if let Some(run) = untrack(|| self.run()) {
            self.send(vec![("seen", run.id)]);
        }
    }

    /// Send a form to the server, and take what it answers.
    fn send(self, fields: Vec<(&'static str, String)>) {
        if self.is_busy.get_untracked() {
            return;
        }
        self.is_busy.set(true);
        let path = format!("/lesson/{}", self.page(|page| page.step));
        let fields = fields.into_iter().map(|(name, value)| (name.to_owned(), value)).collect();
        leptos::task::spawn_local(async move {
            let answer = client::http::json("POST", &path, client::http::Body::Form(&fields)).await;
            self.is_busy.set(false);
            match answer {
                Ok(learned) => self.take(learned),
                Err(notice) => self.fail(format!("{}: {}", notice.title, notice.detail)),
            }
        });
    }

    fn fail(self, error: String) {
        self.learned.update(|learned| learned.error = Some(error));
    }

    fn take(self, learned: Learned) {
        let before = self.learned.with_untracked(|before| before.run.clone());
        if learned.run != before {
            self.events.set_value(Vec::new());
            self.film.set(Film::default());
            self.at.set(0);
            self.goes_on.set(false);
            self.tried.set(None);
            self.is_paused.set(false);
            self.is_choosing.set(false);
        }
        self.learned.set(learned);
    }
}
