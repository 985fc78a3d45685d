//! Gives learners their set-up back after the server has been restarted. It comes from their latest stored run.

use std::time::Instant;

use chrono::Utc;
use domain::incident::Incident;
use domain::setup::{Gated, Setup};
use engine::error::LabError;

use super::Sessions;
use crate::control::Control;
use crate::control::runs::StoredRun;

impl Sessions {
    /// Treats each learner's latest lab like one that has just been closed, unless it ended too long ago.
    pub(super) async fn restore_setups(&self) -> Result<(), LabError> {
        let mut lab_run_names = Incident::ALL.map(Incident::name).to_vec();
        lab_run_names.push("live");
        let since = Utc::now() - self.0.limits.retention;
        for run in Control::of(&self.0.lab).await?.latest_lab_runs(&lab_run_names, since).await? {
            if let Some((owner, setup)) = run.owner.clone().zip(self.setup_to_restore(&run)) {
                self.0.ended_at.lock().insert(owner.clone(), Instant::now());
                self.0.suspended.lock().insert(owner, (run.id, setup));
            }
        }
        Ok(())
    }

    /// `None` if the server can no longer run that set-up, because it was restarted without a lock or a store.
    fn setup_to_restore(&self, run: &StoredRun) -> Option<Setup> {
        let mut setup: Setup = serde_json::from_value(run.setup.clone()).ok()?;
        if Incident::named(&run.name).is_some() {
            // The other settings may come from the incident's script, and not from the learner.
            let Setup { strategy, guard, replicas, schedules, .. } = setup;
            let gated = Gated::Yes(Vec::new());
            setup = Setup { strategy, guard, replicas, schedules, gated, ..Setup::by_hand() };
        }
        setup.cron = setup.gated == Gated::No;
        setup.replicas.truncate(Setup::MAX_LIVE_REPLICAS);
        let own_locks = engine::own::all(&self.0.lab);
        setup.own_locks = own_locks.iter().map(|lock| (lock.name.clone(), lock.profile.clone())).collect();
        let is_lock_missing = setup.strategy_names().any(|name| name.own().is_some() && setup.profile(name).is_none());
        (!is_lock_missing && self.check(&setup, &[]).is_ok()).then_some(setup)
    }
}
