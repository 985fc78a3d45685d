//! Runs the finale's nights, each only once for all learners. The runs are stored without an owner, so nobody can
//! delete them, and a restarted server finds them again for as long as their script is the same.

use std::cmp::Reverse;
use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Instant;

use app::lesson::finale::compose::NightRuns;
use app::lesson::finale::data::NightStatus;
use course::lesson::finale::{self, NIGHTS, Switches};
use domain::event::{Event, RunKind};
use domain::incident::Incident;
use domain::matrix::Coverage;
use engine::run::export::judged;
use engine::run::runner::script_hash;
use parking_lot::Mutex;
use testers::matrix::trial::{CellError, MatrixTrial};

use crate::control::Control;
use crate::control::archive::RunArchiveError;
use crate::fair_queue::FairQueue;
use crate::live::starts_at_once;
use crate::tutor::Tutor;

type NightKey = (Switches, Incident);

pub(super) struct Nights {
    tutor: Tutor,
    states: Mutex<BTreeMap<NightKey, NightState>>,
    permits: FairQueue,
}

enum NightState {
    /// Contains the time at which each learner last asked for the night. In a learner's turn their latest goes first, so
    /// that nobody waits for the settings that they have only clicked through.
    Waiting(BTreeMap<String, Instant>),
    Begun(NightStatus),
}

#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum RunOrigin {
    New,
    Reused,
}

#[derive(Debug, thiserror::Error)]
enum NightError {
    #[error("{0}")]
    Disturbed(String),
    #[error("it ended before the tick was decided")]
    Undecided,
    #[error(transparent)]
    Run(#[from] CellError),
    #[error(transparent)]
    Archive(#[from] RunArchiveError),
}

impl Nights {
    pub(super) fn new(tutor: Tutor) -> Nights {
        // The other nights wait here and not among the starts, so that they stay behind clicks and can be reordered.
        let permits = FairQueue::new(starts_at_once() - 1);
        Nights { tutor, states: Mutex::default(), permits }
    }

    /// Starts those nights of a setting that are neither stored nor under way.
    pub(super) async fn request_runs(
        self: &Arc<Self>,
        learner: &str,
        switches: Switches,
    ) -> Result<RunOrigin, RunArchiveError> {
        let mut stored_statuses = Vec::new();
        for key in NIGHTS.map(|night| (switches, night)) {
            let is_known = self.states.lock().contains_key(&key);
            stored_statuses.push((key, if is_known { None } else { self.load_stored_status(key).await? }));
        }
        let now = Instant::now();
        let mut states = self.states.lock();
        let mut new_count = 0;
        for (key, stored) in stored_statuses {
            let state =
                states.entry(key).or_insert(stored.map_or(NightState::Waiting(BTreeMap::new()), NightState::Begun));
            let NightState::Waiting(requested_at) = state else { continue };
            if requested_at.is_empty() {
                new_count += 1;
            }
            if requested_at.insert(learner.to_owned(), now).is_none() {
                self.tutor.0.tasks.spawn(self.clone().play_next(learner.to_owned()));
            }
        }
        Ok(if new_count == NIGHTS.len() { RunOrigin::New } else { RunOrigin::Reused })
    }

    pub(super) fn runs(&self, switches: Switches) -> NightRuns {
        let states = self.states.lock();
        let nights = NIGHTS.map(|night| match states.get(&(switches, night)) {
            Some(NightState::Begun(status)) => (night, status.clone()),
            Some(NightState::Waiting(_)) | None => (night, NightStatus::Running),
        });
        NightRuns { switches, nights: nights.into() }
    }

    pub(super) fn forget_inconclusive(&self, switches: Switches) {
        self.states.lock().retain(|key, state| {
            key.0 != switches || !matches!(state, NightState::Begun(NightStatus::Inconclusive(_)))
        });
    }

    async fn load_stored_status(&self, key: NightKey) -> Result<Option<NightStatus>, RunArchiveError> {
        let Some(trial) = trial(key) else { return Ok(None) };
        let control = Control::of(&self.tutor.0.lab).await?;
        let Some(run) = control.shared_run(&trial.tag, &script_hash(&trial.scenario)).await? else { return Ok(None) };
        let events = self.tutor.0.archive.log(&run).await?.after(0);
        Ok(measured_status(run, &events))
    }

    async fn play_next(self: Arc<Self>, learner: String) {
        let Some(_permit) = self.tutor.0.shutdown.run_until_cancelled(self.permits.take(&learner)).await else {
            return;
        };
        let Some(key) = self.begin_next(&learner) else { return };
        let status =
            Box::pin(self.play(key)).await.unwrap_or_else(|error| NightStatus::Inconclusive(error.to_string()));
        self.states.lock().insert(key, NightState::Begun(status));
    }

    /// `None` if the turns of others have already begun all that this learner waits for.
    fn begin_next(&self, learner: &str) -> Option<NightKey> {
        let mut states = self.states.lock();
        let waiting = states.iter().filter_map(|(key, state)| match state {
            NightState::Waiting(requested_at) => Some((Reverse(*requested_at.get(learner)?), *key)),
            NightState::Begun(_) => None,
        });
        let (_, key) = waiting.min()?;
        states.insert(key, NightState::Begun(NightStatus::Running));
        Some(key)
    }

    async fn play(&self, key: NightKey) -> Result<NightStatus, NightError> {
        let shared = &self.tutor.0;
        let result = trial(key).ok_or(NightError::Undecided)?.run(&shared.lab, &shared.shutdown).await?;
        if matches!(result.coverage, Coverage::Inconclusive | Coverage::NotApplicable) {
            return Err(result.why.map_or(NightError::Undecided, NightError::Disturbed));
        }
        measured_status(shared.archive.save(None, &result.events).await?, &result.events).ok_or(NightError::Undecided)
    }
}

fn trial((switches, night): NightKey) -> Option<MatrixTrial> {
    let tag = RunKind::Lesson.tag(format!("fix/{}/{switches}", night.name()));
    Some(MatrixTrial::of_scenario(night.name().to_owned(), finale::script(switches, night)?, tag, None))
}

fn measured_status(run: String, events: &[Arc<Event>]) -> Option<NightStatus> {
    Some(NightStatus::Measured { run, last_event: events.last()?.seq, summary: judged(events).summary()? })
}
