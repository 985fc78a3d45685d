//! The runs that `see=` starts on the lesson's last page. Today's page links to recorded runs instead, but programs
//! may still ask for these. A run is named like a script of the lesson, as in `race-after@pg-lease+unique-slot`.

use app::stage::run_status::WatchedRun;
use course::lesson::scripts;
use domain::application::Trial;
use domain::incident::Incident;
use engine::run::log::RunId;
use film::Animation;
use scenario::Scenario;

use crate::tutor::scenes::SceneRun;
use crate::tutor::service::{Tutor, TutorError, bad_request};

const RUN_KEY: &str = "lesson/guide/run";

/// The name of each case, and the fault of `aegis app test` that it illustrates.
pub const CASES: [(&str, Trial); 8] = [
    ("meet", Trial::Healthy),
    ("race-before", Trial::KillInJob),
    ("race-after", Trial::KillAfterEffect),
    ("pause-at-effect", Trial::Pause),
    ("m3", Trial::LongJob),
    ("m2", Trial::SlowStart),
    ("redis-restart", Trial::StoreEmptied),
    ("postgres-failover", Trial::Failover),
];

pub fn trial_of(script: &str) -> Option<Trial> {
    let (case, _) = script.split_once('@')?;
    CASES.iter().find(|(case_name, _)| *case_name == case).map(|(_, trial)| *trial)
}

/// Two cases are no script of the lesson, and play the lab's incident.
fn scenario_of(script: &str) -> Option<Scenario> {
    let incident = match trial_of(script)? {
        Trial::StoreEmptied => Incident::StoreRestarts,
        Trial::Failover => Incident::StoreFailsOver,
        _ => return scripts::find(script),
    };
    let (_, lock) = script.split_once('@')?;
    let mut setup = scripts::find(&format!("meet@{lock}"))?.setup;
    setup.retry = true;
    scenario::incident::script(incident, &setup)
}

impl Tutor {
    /// Starts a case, and returns the id of its run. An empty name only puts the previous case away.
    pub async fn see_case(&self, learner: &str, script: &str) -> Result<Option<RunId>, TutorError> {
        let mut run = None;
        if !script.is_empty() {
            let Some(scenario) = scenario_of(script) else {
                return Err(bad_request(
                    "There is no such run. GET /api/lesson/guide names those of your recommendation.",
                ));
            };
            run = self.start(learner, "end", vec![(script.to_owned(), scenario)]).await?.pop();
        }
        self.store(learner, RUN_KEY, &run).await?;
        Ok(run.map(|run| run.id))
    }

    /// The name of the case that the learner has started last, and its run so far.
    pub async fn watched_case(&self, learner: &str) -> Result<Option<(String, WatchedRun)>, TutorError> {
        let run: SceneRun = self.stored(learner, RUN_KEY).await?;
        if run.id.is_empty() {
            return Ok(None);
        }
        let recording = self.recording(learner, &run, scenario_of(&run.script), true).await?;
        Ok(Some((
            run.script,
            WatchedRun { run: run.id, animation: Animation::of(recording.film), status: recording.status },
        )))
    }
}
