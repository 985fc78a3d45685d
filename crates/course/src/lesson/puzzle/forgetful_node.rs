//! A puzzle of step 6: any two majorities share a node, which helps only as long as that node remembers its vote.

use domain::action::NextMove::{Check, Pay, Run};
use domain::action::{Action, Milestone, NodeAction};
use domain::event::{CommandName, Fault, ProcessName};
use domain::ids::Endpoint;
use domain::tool::PuzzleTool;

use super::moves::{ACQUIRE, fire, step, steps};
use super::played_tick::DoublePaymentCause;
use super::{A, Approach, B, Move, PlayedTick, Puzzle, PuzzleStatus, with_check_move, without_retry};
use crate::lesson::record::AttemptRecord;

pub(super) const PUZZLE: Puzzle = Puzzle {
    id: "forgetful-node",
    goal: "Make A and B count a majority at once, and pay twice",
    situation: "Nodes 4 and 5 were down when A asked, so A holds the lock with three of five votes. Now they are back, and B is about to ask.",
    setup: || with_check_move(without_retry("redlock")),
    opening,
    tools: &[PuzzleTool::RestartNode],
    approaches: &[RESTART_APPROACH],
    second_goal: None,
    remedy: None,
    judge,
};

const RESTART_APPROACH: Approach = Approach {
    id: "restart",
    title: "A node forgets",
    hints: &[
        "B needs three votes, and only two nodes are free.",
        "After a restart, a node no longer knows that it has voted for A.",
        "Restart node 3 before B asks. Then step B until it has paid, and step A.",
    ],
    solution: Some(|| [vec![Move::restart(3)], steps(B, &[ACQUIRE, Run, Check, Pay]), steps(A, &[Pay])].concat()),
};

fn opening() -> Vec<Action> {
    let on_spare_nodes =
        |action: fn(Endpoint) -> NodeAction| [4, 5].map(|node| Action::Node(action(Endpoint::Redis(node))));
    [on_spare_nodes(NodeAction::Kill), [fire(), step(A, Some(Milestone::Effect))], on_spare_nodes(NodeAction::Start)]
        .concat()
}

fn judge(played: &PlayedTick) -> PuzzleStatus {
    let double_payment =
        played.double_payment().filter(|double_payment| double_payment.cause != DoublePaymentCause::LateTimer);
    let first_holder_nodes = double_payment
        .and_then(|double_payment| double_payment.first.granted.as_ref())
        .map_or(&[][..], |grant| &grant.nodes);
    let restarted_voter = played.faults().into_iter().find_map(|fault| match fault {
        Fault::Kill { process: ProcessName::Store(store @ Endpoint::Redis(node)) }
            if first_holder_nodes.contains(store) =>
        {
            Some(node)
        }
        _ => None,
    });
    let is_outvoted = |attempt: &&AttemptRecord| {
        attempt.granted.is_none() && attempt.commands(CommandName::Acquire).any(|command| command.answered.is_some())
    };
    match restarted_voter {
        Some(node) => RESTART_APPROACH.solved(format!(
            "Node {node} forgot its vote for A and voted again, so each replica counted a majority. A node that has \
             lost its keys must stay down for a whole lease."
        )),
        None if played.attempts.iter().any(is_outvoted) => PuzzleStatus::DeadEnd(
            "B got only two votes, because nodes 1 to 3 still remembered A. Any two majorities have a node in common."
                .to_owned(),
        ),
        None => played.unsolved_status(),
    }
}
