//! Logs when a replica has to wait for a core. `scheduler_rules::load` decides what that means for a result.

use std::collections::BTreeMap;
use std::convert::Infallible;

use domain::application::Note;
use domain::event::Kind;
use engine::run::log::Recorder;
use scheduler_rules::load::{NOTABLE_MS, SAMPLE_MS};
use tokio::time::sleep;

use super::millis;
use super::probe::{self, ProcessTree};
use super::replicas::AppReplicas;

pub(super) async fn log_cpu_waits(replicas: &AppReplicas, names: &[String], recorder: &Recorder) -> Infallible {
    let mut total_ms_by_thread = BTreeMap::new();
    loop {
        sleep(millis(SAMPLE_MS)).await;
        for name in names {
            // Threads wait side by side, so the longest wait counts, and not their sum.
            let mut waited_ms = 0;
            for (thread, total_ms) in probe::inspect(replicas.pids(name), ProcessTree::waits_ms).await {
                let previous_total_ms = total_ms_by_thread.insert(thread, total_ms).unwrap_or(0);
                waited_ms = waited_ms.max(total_ms - previous_total_ms);
            }
            if waited_ms >= NOTABLE_MS {
                recorder.note(Kind::Application { note: Note::Starved { replica: name.clone(), waited_ms } });
            }
        }
    }
}
