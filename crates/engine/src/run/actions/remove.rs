//! `remove`: shuts replicas down gracefully, so that they release their locks, and removes them from the run. A
//! replica that is paused, or too slow to exit, is killed.

use crate::run::environment::Environment;
use crate::run::error::ActionError;

pub(super) async fn run(env: &Environment, names: &[String]) -> Result<(), ActionError> {
    for name in names {
        env.replicas.remove(name).await?;
        env.end_faults(|open| open.replica() == Some(name.as_str()));
        let mut state = env.state();
        state.setup.replicas.retain(|other| other != name);
        state.passed_gate_stops.retain(|attempt, _| attempt.replica != *name);
        state.clock_shifts_ms.remove(name);
    }
    Ok(())
}
