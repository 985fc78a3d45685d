//! Runs the finale's nights, each only once for all learners. The runs are stored without an owner, so nobody can
//! delete them, and a restarted server finds the latest again for as long as their script is the same.

use std::sync::Arc;

use app::lesson::finale::compose::NightRuns;
use app::lesson::finale::data::NightStatus;
use course::lesson::finale::{self, NIGHTS, Switches};
use domain::event::{Event, RunKind};
use domain::incident::Incident;
use domain::matrix::Coverage;
use engine::run::export::judged;
use engine::run::runner::script_hash;
use film::Tally;
use testers::matrix::trial::MatrixTrial;
use tokio_util::sync::CancellationToken;

use crate::control::Control;
use crate::control::archive::RunArchiveError;
use crate::live::{OpenError, starts_at_once};
use crate::tutor::shared_runs::{SharedOutcome, SharedRuns, Tab};
use crate::tutor::{Tutor, TutorError};

const UNDECIDED_MESSAGE: &str = "it ended before the tick was decided";

type NightKey = (Switches, Incident);

#[derive(Clone)]
pub(super) struct Nights {
    tutor: Tutor,
    shared: SharedRuns<NightKey, NightStatus>,
}

#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum RunOrigin {
    New,
    Reused,
}

/// The page that waits for the nights.
#[derive(Clone, Copy)]
pub(super) enum NightsPage {
    /// Nobody waits for the settings that a learner has only clicked through here.
    Main,
    Night,
}

impl Nights {
    pub(super) fn new(tutor: Tutor) -> Nights {
        // A night mostly waits for its jobs, so those of one setting play side by side. The other nights wait here and not
        // among the starts, so that they stay behind clicks and can be cancelled.
        Nights { shared: SharedRuns::new(tutor.clone(), starts_at_once().max(NIGHTS.len())), tutor }
    }

    /// Starts those nights of a setting that are neither stored nor under way.
    pub(super) async fn request_runs(
        &self,
        learner: &str,
        page: NightsPage,
        switches: Switches,
    ) -> Result<RunOrigin, TutorError> {
        for key in keys(switches) {
            if self.shared.is_new(learner, &key)
                && let Some(status) = self.load_stored_status(key).await?
            {
                self.shared.add_stored(learner, key, status);
            }
        }

        self.start_new(learner, page, switches)
    }

    /// Repeats the nights that were inconclusive. If all have a result, repeats them all.
    pub(super) async fn run_again(&self, learner: &str, switches: Switches) -> Result<RunOrigin, TutorError> {
        self.request_runs(learner, NightsPage::Main, switches).await?;
        if self.runs(learner, switches).review().is_complete() {
            self.shared.forget_conclusive(&keys(switches));
        }
        self.shared.forget_inconclusive(learner, &keys(switches));

        self.start_new(learner, NightsPage::Main, switches)
    }

    pub(super) fn runs(&self, learner: &str, switches: Switches) -> NightRuns {
        let nights = NIGHTS.map(|night| match self.shared.outcome(learner, &(switches, night)) {
            Some(outcome) => (night, outcome.unwrap_or_else(NightStatus::Inconclusive)),
            None => (night, NightStatus::Running),
        });
        NightRuns { switches, nights: nights.into() }
    }

    fn start_new(&self, learner: &str, page: NightsPage, switches: Switches) -> Result<RunOrigin, TutorError> {
        // The pages of different settings' nights count as different tabs, so that they do not cancel each other.
        let id = match page {
            NightsPage::Main => 0,
            NightsPage::Night => 1 + Switches::all().iter().take_while(|other| **other != switches).count() as u64,
        };
        let tab = Tab { learner: learner.to_owned(), id: Some(id) };

        let keys = keys(switches);
        let started = self.shared.request(&tab, &keys, |index, cancel| play(self.tutor.clone(), keys[index], cancel));
        let count = started.map_err(|error| OpenError::Full(error.to_string()))?;
        Ok(if count == keys.len() { RunOrigin::New } else { RunOrigin::Reused })
    }

    async fn load_stored_status(&self, key: NightKey) -> Result<Option<NightStatus>, RunArchiveError> {
        let Some(trial) = trial(key) else { return Ok(None) };
        let control = Control::of(&self.tutor.0.lab).await?;
        let Some(run) = control.shared_run(&trial.tag, &script_hash(&trial.scenario)).await? else { return Ok(None) };
        let events = self.tutor.0.archive.log(&run).await?.after(0);
        Ok(measured_status(run, &events))
    }
}

fn keys(switches: Switches) -> [NightKey; NIGHTS.len()] {
    NIGHTS.map(|night| (switches, night))
}

async fn play(tutor: Tutor, key: NightKey, cancel: CancellationToken) -> SharedOutcome<NightStatus> {
    let trial = trial(key).ok_or(UNDECIDED_MESSAGE)?;
    let result = trial.run(&tutor.0.lab, &cancel).await.map_err(|error| error.to_string())?;
    if matches!(result.coverage, Coverage::Inconclusive | Coverage::NotApplicable) {
        return Err(result.why.unwrap_or_else(|| UNDECIDED_MESSAGE.to_owned()));
    }

    let run = tutor.0.archive.save(None, &result.events).await.map_err(|error| error.to_string())?;
    Ok(measured_status(run, &result.events).ok_or(UNDECIDED_MESSAGE)?)
}

fn trial((switches, night): NightKey) -> Option<MatrixTrial> {
    let tag = RunKind::Lesson.tag(format!("fix/{}/{switches}", night.name()));
    Some(MatrixTrial::of_scenario(night.name().to_owned(), finale::script(switches, night)?, tag, None))
}

fn measured_status(run: String, events: &[Arc<Event>]) -> Option<NightStatus> {
    let tally = Tally::of(events.iter().map(Arc::as_ref));
    Some(NightStatus::Measured { run, last_event: events.last()?.seq, summary: judged(events).summary()?, tally })
}
