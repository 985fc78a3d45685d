//! `clock`: offsets the wall clocks of replicas. An offset of 0 restores the correct time. Leases do not depend on wall
//! clocks unless the set-up has `clock = "replica"`. Returns once the replicas use the new time.

use domain::event::Fault;

use crate::clock::now_us;
use crate::run::environment::Environment;
use crate::run::error::ActionError;

pub(super) async fn run(env: &Environment, names: &[String], shift_ms: i64) -> Result<(), ActionError> {
    for name in names {
        env.state().clock_shifts_ms.insert(name.clone(), shift_ms);
        env.end_faults(|active| matches!(active, Fault::Clock { replica, .. } if replica == name));
        if shift_ms != 0 {
            env.begin_fault(Fault::Clock { replica: name.clone(), shift_ms }, now_us(), None);
        }
        env.sync_clocks(name).await?;
    }
    Ok(())
}
