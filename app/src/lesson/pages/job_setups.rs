//! Works out how the job is set up in each scene, which of its settings the lesson has introduced by then, and how the
//! scene before had it.

use std::collections::BTreeMap;

use course::lesson::{puzzle, scripts};
use film::StageConfig;

use super::StepText;
use crate::lesson::scenes::data::{SceneData, SceneRunData};
use crate::lesson::scenes::job_setup::{JobSetting, JobSetup, JobStrip};

/// The code by which a scene introduces a setting. The store comes with the first lock.
const INTRODUCING_CODE: [(JobSetting, &str); 4] = [
    (JobSetting::Retry, "retryUntilDone"),
    (JobSetting::Renewal, "renewInBackground"),
    (JobSetting::Check, "lease.valid()"),
    (JobSetting::Key, "tickTime()"),
];

pub(super) fn fill(steps: &mut BTreeMap<u8, StepText>) {
    let mut introduced = Vec::new();
    let mut previous = None;
    for text in steps.values_mut() {
        // An extra may be opened at any time, so it counts as following the step's main scenes.
        let (extras, main): (Vec<_>, Vec<_>) = text.page.scenes.iter_mut().partition(|scene| scene.is_extra);
        for scene in main.into_iter().chain(extras) {
            let configs = configs_of(scene, &scene.runs);
            if configs.is_empty() {
                continue;
            }

            let setup = JobSetup::of(&configs);
            if !scene.is_extra {
                introduced.extend(introduced_by(scene, &configs));
            }
            let shown = JobSetting::ALL.into_iter().filter(|setting| introduced.contains(setting)).collect();
            scene.job = Some(JobStrip { shown, setup, previous: previous.clone() });

            if !scene.is_extra {
                previous = Some(JobSetup::of(&configs_of(scene, last_runs(scene))));
            }
        }
    }
}

fn introduced_by(scene: &SceneData, configs: &[StageConfig]) -> Vec<JobSetting> {
    let is_added = |(_, code): &(JobSetting, &str)| scene.added_code.iter().any(|added| added == code);
    let settings = INTRODUCING_CODE.into_iter().filter(is_added).map(|(setting, _)| setting);
    settings.chain(configs.iter().any(StageConfig::has_lock).then_some(JobSetting::Store)).collect()
}

/// The runs with which the learner leaves a scene. A switch is on by then.
fn last_runs(scene: &SceneData) -> &[SceneRunData] {
    match scene.runs.last() {
        Some(run) if scene.switch.is_some() => scene.setting_of(&run.script),
        _ => &scene.runs,
    }
}

fn configs_of(scene: &SceneData, runs: &[SceneRunData]) -> Vec<StageConfig> {
    if let Some(puzzle) = scene.puzzle().and_then(puzzle::find) {
        return vec![StageConfig::of(&(puzzle.setup)())];
    }

    let config = |run: &SceneRunData| {
        let mut config = StageConfig::of(&scripts::find(&run.script)?.setup);
        if scripts::retries(&run.script) {
            config.add_retry();
        }
        Some(config)
    };
    runs.iter().filter_map(config).collect()
}
