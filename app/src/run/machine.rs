//! Where each replica is in its strategy's own state machine, and the path of one of them. The tab Machine shows both.

use domain::event::{Event, Kind};
use domain::log_model::Attempt;
use domain::setup::StrategyName;
use domain::strategy::{self, StrategyInfo, label_in_words};

use super::state::RunProjection;
use super::state::replica::ProcessStatus;
use crate::ui::words;

/// The state in which every attempt begins and ends.
const IDLE: &str = "idle";

#[derive(Clone, Debug, Default, PartialEq)]
pub struct Positions {
    pub replicas: Vec<ReplicaPosition>,
    /// The replica whose machine and path are shown.
    pub selected: String,
    pub strategy: Option<StrategyName>,
    /// The name of the tick of its latest attempt.
    pub tick: Option<String>,
    /// The states that this attempt has entered, each with the number of its event.
    pub moves: Vec<(&'static str, u64)>,
}

#[derive(Clone, Debug, PartialEq)]
pub struct ReplicaPosition {
    pub name: String,
    /// `None` if the replica has crashed, or moves in the machine of another strategy.
    pub state: Option<&'static str>,
    /// As in "working, paused".
    pub status: String,
}

impl Positions {
    /// `log` leads to `run`. Without a `chosen` replica, the one is selected that has last begun the job.
    pub fn of(run: &RunProjection, log: &[Event], job: &str, chosen: Option<&str>) -> Positions {
        let last_in_job = || {
            log.iter().rev().find_map(|event| match &event.kind {
                Kind::Entered { lock, .. } if lock.split('@').next() == Some(job) => event.replica(),
                _ => None,
            })
        };
        let known = |name: &str| run.replicas.get_key_value(name);
        let selected = chosen.and_then(known).or_else(|| known(last_in_job()?)).or(run.replicas.first_key_value());
        let Some((selected, replica)) = selected else { return Positions::default() };

        let attempt = replica.attempts.get(job);
        let shown = strategy_of(run, selected, attempt);
        let mut replicas = Vec::new();
        for (name, replica) in &run.replicas {
            let attempt = replica.attempts.get(job);
            let state = attempt.map(|attempt| attempt.machine.as_str()).filter(|state| !state.is_empty());
            let state = state.unwrap_or(IDLE);
            let mut status = match replica.process {
                ProcessStatus::Dead => "crashed".to_owned(),
                ProcessStatus::Stopped => format!("{}, paused", label_in_words(state)),
                ProcessStatus::Starting | ProcessStatus::Running => label_in_words(state),
            };

            let own = strategy_of(run, name, attempt);
            if own.strategy != shown.strategy {
                status += &format!(" under {own}");
            }
            let is_drawn = own.strategy == shown.strategy && replica.process != ProcessStatus::Dead;
            let state = if is_drawn { state_in(&shown, state) } else { None };
            replicas.push(ReplicaPosition { name: name.clone(), state, status });
        }

        Positions {
            replicas,
            selected: selected.clone(),
            tick: attempt.and_then(|attempt| attempt.slot.as_ref()).map(|slot| words::tick(run.clock(), slot)),
            moves: attempt.and_then(|attempt| moves_of(selected, attempt, &shown, log)).unwrap_or_default(),
            strategy: Some(shown),
        }
    }

    /// `None` without a replica, or if this build does not contain the strategy.
    pub fn info(&self) -> Option<&'static StrategyInfo> {
        strategy::info(&self.strategy.as_ref()?.strategy)
    }

    /// The states of the selected replica so far.
    pub fn path(&self) -> Vec<&'static str> {
        std::iter::once(IDLE).chain(self.moves.iter().map(|(state, _)| *state)).collect()
    }

    /// The numbers of the events in which the selected replica has taken a transition.
    pub fn taken(&self, from: &str, to: &str) -> Vec<u64> {
        let moves = self.path().into_iter().zip(&self.moves);
        moves.filter(|(before, (state, _))| (*before, *state) == (from, to)).map(|(_, (_, seq))| *seq).collect()
    }
}

/// An attempt keeps the strategy with which it began.
fn strategy_of(run: &RunProjection, replica: &str, attempt: Option<&Attempt>) -> StrategyName {
    let began_us = attempt.and_then(|attempt| attempt.due_us).unwrap_or(u64::MAX);
    match run.setup_periods.iter().rfind(|period| period.from_us <= began_us) {
        Some(period) if period.strategy != run.setup.strategy => period.strategy.clone(),
        _ => run.setup.of_replica(replica).strategy,
    }
}

/// Looks up a state of the log in the strategy's table.
fn state_in(strategy: &StrategyName, state: &str) -> Option<&'static str> {
    strategy::info(&strategy.strategy)?.transitions.iter().map(|(.., to)| *to).find(|known| *known == state)
}

/// `None` if the log lacks the beginning of the attempt.
fn moves_of(
    replica: &str,
    attempt: &Attempt,
    strategy: &StrategyName,
    log: &[Event],
) -> Option<Vec<(&'static str, u64)>> {
    let start = log.iter().rposition(|event| {
        matches!(event.kind, Kind::SlotDue { .. })
            && Some(event.at_us) == attempt.due_us
            && event.replica() == Some(replica)
    })?;

    let mut moves = Vec::new();
    for event in &log[start..] {
        if let Kind::Strategy { attempt, to, .. } = &event.kind
            && attempt.as_ref() == log[start].kind.attempt()
        {
            moves.extend(state_in(strategy, to).map(|state| (state, event.seq)));
        }
    }
    Some(moves)
}
