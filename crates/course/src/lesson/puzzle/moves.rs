//! The moves of a puzzle. A move is one click, and consists of ordinary actions of the lab.

use domain::action::{Action, Direction, Fire, LinkSet, Milestone, NextMove, NodeAction};
use domain::event::CommandName;
use domain::ids::Endpoint;
use serde::{Deserialize, Serialize};

use super::{A, B};
use crate::lesson::record::SCHEDULE;

pub(super) const LOOK: NextMove = NextMove::Send(CommandName::Look);
pub(super) const ACQUIRE: NextMove = NextMove::Send(CommandName::Acquire);

#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub struct Move {
    /// The replica that moves, or that the fault hits.
    pub replica: Option<String>,
    pub label: String,
    pub actions: Vec<Action>,
}

impl Move {
    pub fn step(replica: &str, next: NextMove) -> Move {
        Move { label: next.label().to_owned(), ..Move::of(step(replica, None)) }
    }

    /// Makes a replica's next move, and loses one of its messages. `lock_stores` have the lock.
    pub fn lose(replica: &str, next: NextMove, direction: Direction, lock_stores: &[Endpoint]) -> Move {
        let endpoint = if next == NextMove::Pay { vec![Endpoint::Bank] } else { lock_stores.to_vec() };
        let links = LinkSet { replica: vec![replica.to_owned()], endpoint };
        let send = step(replica, None);
        let (lost_message, actions) = match direction {
            Direction::Request => {
                ("request", vec![Action::Cut(links.clone()), send, Action::Heal { links, drop: true }])
            }
            Direction::Reply => ("reply", vec![Action::LoseReply(links), send]),
        };
        Move { replica: Some(replica.to_owned()), label: format!("{}, {lost_message} lost", next.label()), actions }
    }

    pub fn restart(node: u8) -> Move {
        let actions = [NodeAction::Kill, NodeAction::Start].map(|action| Action::Node(action(Endpoint::Redis(node))));
        Move { replica: None, label: format!("node {node} restarts"), actions: actions.into() }
    }

    pub fn of(action: Action) -> Move {
        let (replica, label) = match &action {
            Action::Step { replica, .. } => (Some(replica), "run on".to_owned()),
            Action::Kill(names) => (names.first(), "crash".to_owned()),
            Action::Pause(names) | Action::Resume(names) | Action::Start(names) => {
                (names.first(), action.name().to_owned())
            }
            Action::PassLease => (None, "lease runs out".to_owned()),
            Action::Node(NodeAction::ClockShift { clock_shift: Endpoint::Redis(node), ms }) => {
                let way = if *ms < 0 { "back" } else { "ahead" };
                (None, format!("the clock of node {node} jumps {} {way}", film::span(ms.unsigned_abs())))
            }
            _ => (None, action.describe().mark.unwrap_or_else(|| action.name().to_owned())),
        };
        Move { replica: replica.cloned(), label, actions: vec![action] }
    }
}

pub(super) fn fire() -> Action {
    Action::Fire(Fire { schedule: SCHEDULE.to_owned(), to: None, again: false })
}

pub(super) fn step(replica: &str, until: Option<Milestone>) -> Action {
    Action::Step { replica: replica.to_owned(), until }
}

pub(super) fn steps(replica: &str, moves: &[NextMove]) -> Vec<Move> {
    moves.iter().map(|next| Move::step(replica, *next)).collect()
}

/// A makes each of these moves, and B makes it straight afterwards.
pub(super) fn alternating(moves: &[NextMove]) -> Vec<Move> {
    moves.iter().flat_map(|next| [Move::step(A, *next), Move::step(B, *next)]).collect()
}

pub(super) fn fault(replica: &str, action: fn(Vec<String>) -> Action) -> Move {
    Move::of(action(vec![replica.to_owned()]))
}
