//! Starts a learner's lab again: with a changed set-up, by hand or on timers, or to play an incident. Each start is a
//! new run. It begins from the learner's latest choice, so no click acts on a set-up that an earlier one has replaced.

use std::sync::Arc;

use domain::action::{Action, Fire};
use domain::event::CloseReason;
use domain::incident::Incident;
use domain::setup::{Gated, Setup, SetupChange};
use engine::run::actions::check_change;
use serde::Deserialize;

use super::session::Purpose;
use super::{LabReservation, LiveSession, OpenError, Sessions, run_detached};

/// An own lock's lease passes in real time, so an incident shortens it to this.
const MAX_OWN_LOCK_LEASE_MS: u64 = 5000;

/// What differs from the learner's latest choice.
#[derive(Clone, Debug, Default, Deserialize)]
#[serde(default, deny_unknown_fields)]
pub struct StartRequest {
    pub set: SetupChange,
    /// Without this, an incident has two replicas, however many were chosen before.
    pub replicas: Option<usize>,
    pub ticks: Option<TickMode>,
    pub incident: Option<Incident>,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum TickMode {
    ByHand,
    OnTimers,
}

impl StartRequest {
    fn applied_to(&self, mut setup: Setup) -> Result<Setup, OpenError> {
        setup.apply(&self.set);
        // A minimum that the new lock or lease cannot keep must not stand in the way of choosing them.
        if self.set.lock_at_least_ms.is_none() && setup.check_minimum().is_err() {
            setup.lock_at_least_ms = 0;
        }
        if let Some(replica_count) = self.replicas {
            let max_replicas = Setup::MAX_LIVE_REPLICAS;
            if !(1..=max_replicas).contains(&replica_count) {
                return Err(OpenError::Bad(format!("A lab has 1 to {max_replicas} replicas, not {replica_count}.")));
            }
            setup.replicas = match self.incident {
                Some(_) => setup.replicas_resized(replica_count),
                None => ('A'..).take(replica_count).map(String::from).collect(),
            };
            setup.replica.retain(|name, _| setup.replicas.contains(name));
        }
        match self.incident.map(|_| TickMode::ByHand).or(self.ticks) {
            Some(TickMode::ByHand) => setup.gated = Gated::Yes(Vec::new()),
            Some(TickMode::OnTimers) => setup.gated = Gated::No,
            None => {}
        }
        setup.cron = setup.gated == Gated::No;
        check_change(&self.set, &setup).map_err(|error| OpenError::Bad(error.to_string()))?;
        Ok(setup)
    }

    /// The set-up of the new run, and the moves that it makes by itself.
    fn script(&self, chosen: &Setup) -> Result<(Setup, Vec<Action>), OpenError> {
        let mut setup =
            Setup { retry: chosen.retry || chosen.retries_by_itself(), lockstep: !chosen.cron, ..chosen.clone() };
        let Some(incident) = self.incident else {
            let first_schedule = setup.catalog().into_iter().next().filter(|_| !setup.cron);
            let fire =
                first_schedule.map(|schedule| Action::Fire(Fire { schedule: schedule.name, to: None, again: false }));
            return Ok((setup, fire.into_iter().collect()));
        };
        if setup.strategy.own().is_some() {
            setup.lease_ms = setup.lease_ms.min(MAX_OWN_LOCK_LEASE_MS);
        }
        let scenario =
            scenario::incident::script_among(incident, &setup, self.replicas.unwrap_or(2)).ok_or_else(|| {
                OpenError::Bad(format!("“{}” needs a lock in Postgres or Redis. Choose one first.", incident.title()))
            })?;
        Ok((scenario.setup, scenario.steps.into_iter().map(|step| step.action).collect()))
    }
}

impl Sessions {
    /// The learner's lab session. If there is none, opens one as they left it, or else by hand with the tick due.
    pub async fn open_by_hand(&self, owner: &str) -> Result<Arc<LiveSession>, OpenError> {
        self.start_exclusively(owner, None).await
    }

    /// Replaces the learner's lab session. If the request is refused or fails, the old session goes on.
    pub async fn start(&self, owner: &str, start: StartRequest) -> Result<Arc<LiveSession>, OpenError> {
        self.start_exclusively(owner, Some(start)).await
    }

    async fn start_exclusively(&self, owner: &str, start: Option<StartRequest>) -> Result<Arc<LiveSession>, OpenError> {
        let reservation = self.reserve(owner)?;
        run_detached(async move {
            let LabReservation { sessions, owner } = &reservation;
            let _guard = sessions.0.opening_locks.lock(owner).await;
            match (start, sessions.find(owner)) {
                (None, Some(live)) => {
                    live.note_activity();
                    Ok(live)
                }
                (None, None) => match sessions.reopen_idle(owner).await? {
                    Some(live) => Ok(live),
                    None => sessions.start_now(owner, &StartRequest::default()).await,
                },
                (Some(start), _) => {
                    let live = sessions.start_now(owner, &start).await?;
                    sessions.0.suspended.lock().remove(owner);
                    Ok(live)
                }
            }
        })
        .await
    }

    async fn start_now(&self, owner: &str, start: &StartRequest) -> Result<Arc<LiveSession>, OpenError> {
        let chosen = start.applied_to(self.latest_choice(owner))?;
        let (setup, mut opening) = start.script(&chosen)?;
        self.check(&setup, &opening)?;
        // The opening sets the scene, up to the first tick, and cannot be undone. The rest is played as moves.
        let opening_len =
            opening.iter().position(|action| matches!(action, Action::Fire(_))).map_or(0, |index| index + 1);
        let moves = opening.split_off(opening_len);
        let old = self.find(owner);
        let purpose = Purpose::Lab { chosen: Box::new(chosen), incident: start.incident };
        let live = self.open_session(owner, purpose, setup, opening, old.as_deref()).await?;
        if let Some(old) = old {
            if self.0.linked_run_owners.lock().contains_key(&old.id()) {
                old.close_as(CloseReason::Replaced).await;
            } else {
                old.close_for_restart().await;
            }
        }
        tokio::spawn(live.clone().play_move_by_move(moves));
        Ok(live)
    }

    fn latest_choice(&self, owner: &str) -> Setup {
        let suspended = || self.0.suspended.lock().get(owner).map(|(_, setup)| setup.clone());
        let latest = self.find(owner).map(|live| live.chosen_setup()).or_else(suspended);
        let mut setup = latest.unwrap_or_else(|| match self.initial_setup().schedules {
            schedules if schedules.is_empty() => Setup::by_hand(),
            schedules => Setup { schedules, ..Setup::by_hand() },
        });
        let own_locks = engine::own::all(&self.0.lab);
        setup.own_locks = own_locks.iter().map(|lock| (lock.name.clone(), lock.profile.clone())).collect();
        setup
    }
}
