//! `fire`: makes a slot due on replicas immediately, bypassing their timers. The fire time is the current time on
//! the run's scripted clock or else on the wall clock, rounded up to a millisecond that is unique within the run.

use domain::action::Fire;
use domain::event::Kind;
use domain::ids::Slot;

use crate::protocol::control::Control;
use crate::run::environment::Environment;
use crate::run::error::ActError;

pub(super) fn run(env: &Environment, fire: &Fire) -> Result<(), ActError> {
    env.stores.check_none_crashed()?;
    let slot = if fire.again { latest_slot(env, fire)? } else { new_slot(env, fire)? };
    let to = match &fire.to {
        Some(names) => {
            for name in names {
                env.check_not_gone(name)?;
            }
            names.clone()
        }
        None => env.replicas.alive().into_iter().map(|(name, ..)| name).collect(),
    };
    let lock = env.lock_of(&slot, None)?;
    // Log `SlotFired` before notifying the replicas, so that it precedes their attempts in the log.
    env.recorder.note(Kind::SlotFired { slot: slot.clone(), lock, to: to.clone() });
    for name in &to {
        let lock = env.lock_of(&slot, Some(name))?;
        env.replicas.send_control(name, Control::Fire { slot: slot.clone(), lock })?;
    }
    Ok(())
}

fn latest_slot(env: &Environment, fire: &Fire) -> Result<Slot, ActError> {
    env.state().fired.get(&fire.schedule).cloned().ok_or(ActError::NothingFired)
}

fn new_slot(env: &Environment, fire: &Fire) -> Result<Slot, ActError> {
    let now_ms = super::time::now_ms(env);
    let mut state = env.state();
    if !state.catalog.iter().any(|schedule| schedule.name == fire.schedule) {
        let existing = state.catalog.iter().map(|schedule| schedule.name.clone()).collect();
        return Err(ActError::NoSchedule { name: fire.schedule.clone(), known_names: existing });
    }
    let next = (now_ms + 1).max(state.newest_fire_ms + 1);
    // Avoid whole seconds: timers fire at those times, so this slot could be identical to a timer's slot.
    state.newest_fire_ms = if next % 1_000 == 0 { next + 1 } else { next };
    let slot = Slot { schedule: fire.schedule.clone(), fire_ms: state.newest_fire_ms };
    state.fired.insert(fire.schedule.clone(), slot.clone());
    Ok(slot)
}
