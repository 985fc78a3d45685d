//! Computes each strategy's costs (acquire latency, commands per slot, takeover time) from the learner's runs in the
//! failure matrix.

use course::lesson::{RunRecord, cost_of};
use domain::strategy;
use engine::error::LabError;
use film::StrategyCost;

use super::service::Tutor;
use crate::control::Control;
use crate::control::archive::RunArchiveError;
use crate::control::matrix::CellKey;

/// The failure matrix scenarios in which latency and command counts are measured: two replicas competing without a
/// fault, and a lock holder crashing.
const MEASURED_FAULTS: [&str; 2] = ["two-at-once", "crash-while-holding"];
/// The number of runs whose costs are cached.
const MAX_CACHED: usize = 512;

impl Tutor {
    /// Returns each strategy's acquire latency, commands per slot and takeover time. Values that the learner has not
    /// measured are `None`.
    pub(super) async fn costs(&self, learner: &str) -> Result<Vec<(String, StrategyCost)>, LabError> {
        let measured_cells = Control::of(&self.0.lab).await?.measured(learner).await?;
        let mut costs = Vec::new();
        for info in strategy::ALL {
            let mut cost = StrategyCost::default();
            for fault in MEASURED_FAULTS {
                let key =
                    CellKey { script: fault.to_owned(), strategy: info.name.to_owned(), guard: None, retry: false };
                if let Some(run) =
                    measured_cells.iter().find(|(cell_key, _)| *cell_key == key).and_then(|(_, row)| row.run.as_ref())
                {
                    cost = cost.or(self.cached_cost(run, fault).await);
                }
            }
            costs.push((info.name.to_owned(), cost));
        }
        Ok(costs)
    }

    async fn cached_cost(&self, run: &str, fault: &str) -> StrategyCost {
        if let Some(cost) = self.0.costs.lock().get(run) {
            return *cost;
        }
        let cost = match self.0.archive.log(run).await {
            Ok(log) => cost_of(&RunRecord::of(log.after(0).iter().map(|event| &**event))),
            // The run was deleted, so its costs are unknown.
            Err(RunArchiveError::NotFound) => StrategyCost::default(),
            Err(error) => {
                tracing::warn!(%error, run, "cannot read a run's event log to compute its strategy's costs");
                return StrategyCost::default();
            }
        };
        // A fault distorts the number of store commands, so take that number only from the fault-free run.
        let cost = if fault == MEASURED_FAULTS[0] { cost } else { StrategyCost { commands: None, ..cost } };
        let mut costs = self.0.costs.lock();
        if costs.len() >= MAX_CACHED {
            costs.clear();
        }
        costs.insert(run.to_owned(), cost);
        cost
    }
}
