//! `fire`: makes a slot due on replicas immediately, bypassing their timers. The fire time is the current time on
//! the run's scripted clock or else on the wall clock, rounded up to a millisecond that is unique within the run.

use std::time::Duration;

use domain::action::Fire;
use domain::event::Kind;
use domain::ids::Slot;
use tokio::time::sleep;

use crate::protocol::control::ControlMessage;
use crate::run::environment::Environment;
use crate::run::error::ActionError;
use crate::run::lockstep;

pub(super) async fn run(env: &Environment, fire: &Fire) -> Result<(), ActionError> {
    env.stores.check_none_crashed()?;
    if !fire.again {
        wait_for_a_new_second(env).await;
    }
    let slot = if fire.again { latest_slot(env, fire)? } else { new_slot(env, fire)? };
    let to = match &fire.to {
        Some(names) => names.clone(),
        None => env.replicas.alive().into_iter().map(|(name, ..)| name).collect(),
    };
    let lock = env.lock_of(&slot, None)?;
    // Log `SlotFired` before notifying the replicas, so that it precedes their attempts in the log.
    env.recorder.note(Kind::SlotFired { slot: slot.clone(), lock, to: to.clone() });
    for name in &to {
        let lock = env.lock_of(&slot, Some(name))?;
        env.replicas.send_control(name, ControlMessage::Fire { slot: slot.clone(), lock })?;
        // Some commands come before the first gate, such as the read that creates a claim's row. They must not race.
        if env.is_in_lockstep() {
            lockstep::wait_for_first_answers(env, name).await;
        }
    }
    Ok(())
}

/// The stage names a tick by its second, so two ticks that a learner fires must not share one.
async fn wait_for_a_new_second(env: &Environment) {
    if env.is_live() && env.is_in_lockstep() && env.fast_replay.is_none() {
        let next_second_ms = (env.state().newest_fire_ms / 1000 + 1) * 1000;
        let left_ms = (next_second_ms - super::time::now_ms(env)).clamp(0, 1000);
        sleep(Duration::from_millis(left_ms.unsigned_abs())).await;
        // The learner whose moves are repeated here had spent this time thinking.
        let mut state = env.state();
        if state.repeated_ms > 0 {
            state.overrun_ms = left_ms.unsigned_abs();
        }
    }
}

fn latest_slot(env: &Environment, fire: &Fire) -> Result<Slot, ActionError> {
    let fired = env.state().latest_fired_slots.get(&fire.schedule).cloned();
    let fired_by_timer = || env.state_watch.read(|run| run.timer_slots.get(&fire.schedule).cloned());
    fired.or_else(fired_by_timer).ok_or(ActionError::NothingFired)
}

fn new_slot(env: &Environment, fire: &Fire) -> Result<Slot, ActionError> {
    let now_ms = super::time::now_ms(env);
    let mut state = env.state();
    if !state.catalog.iter().any(|schedule| schedule.name == fire.schedule) {
        let existing = state.catalog.iter().map(|schedule| schedule.name.clone()).collect();
        return Err(ActionError::NoSchedule { name: fire.schedule.clone(), known_names: existing });
    }
    let original_fire_ms =
        env.fast_replay.map(|replay| replay.fire_ms).filter(|fire_ms| *fire_ms > state.newest_fire_ms);
    let fire_ms_candidate = original_fire_ms.unwrap_or(now_ms.max(state.newest_fire_ms) + 1);
    // Avoid whole seconds: timers fire at those times, so this slot could be identical to a timer's slot.
    state.newest_fire_ms = if fire_ms_candidate % 1_000 == 0 { fire_ms_candidate + 1 } else { fire_ms_candidate };
    let slot = Slot { schedule: fire.schedule.clone(), fire_ms: state.newest_fire_ms };
    state.latest_fired_slots.insert(fire.schedule.clone(), slot.clone());
    Ok(slot)
}
