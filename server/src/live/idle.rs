//! Gives learners their moves back after the server has closed their idle lab. The moves stay in memory, and the next
//! lab makes them again on new stores, so that they can be undone, shared and saved like any others.

use std::sync::Arc;
use std::time::Duration;

use app::run::data::{IdleEnd, IdleReason, PreviousRun};
use domain::action::Action;
use domain::event::Kind;
use domain::incident::Incident;
use domain::setup::Gated;
use engine::run::decisions::{Decision, Decisions, Position};
use engine::run::log::RunId;
use tokio::time::Instant;

use super::session::Purpose;
use super::{LiveSession, OpenError, Sessions, Shared};

/// How long the replicas may take to get to where they were before a move.
const CATCH_UP_LIMIT: Duration = Duration::from_secs(5);
/// No further move is repeated after this time, because the learner waits for their lab.
const REPEAT_LIMIT: Duration = Duration::from_secs(90);

/// What is left of a lab that was closed for being idle.
#[derive(Clone)]
pub(super) struct IdleLab {
    run: RunId,
    incident: Option<Incident>,
    decisions: Decisions,
    end: IdleEnd,
}

/// Closes an idle lab. The caller must hold its owner's `opening` lock.
pub(super) async fn close(live: &LiveSession, shared: &Shared, reason: IdleReason) {
    // The place counts as free from here on, so that no second lab is closed for the same visitor.
    live.ending.cancel();
    let decisions = live.decisions().await;
    let is_by_hand = [&decisions.from, &live.setup()].iter().all(|setup| setup.gated != Gated::No);
    let moves = if is_by_hand { decisions.undoable() } else { 0 };
    let incident = live.log().page(0, 1).first().and_then(|event| match &event.kind {
        Kind::Began { name, .. } => Incident::named(name),
        _ => None,
    });
    let lab = IdleLab { run: live.id(), incident, decisions, end: IdleEnd { reason, moves, repeated: 0 } };
    shared.idle().insert(live.owner().to_owned(), lab);
    live.suspend().await;
}

impl Sessions {
    /// Opens a lab with the moves of the learner's last one. `None` unless that one had moves, and was closed for being
    /// idle.
    pub(super) async fn reopen_idle(&self, owner: &str) -> Result<Option<Arc<LiveSession>>, OpenError> {
        let Some((run, chosen)) = self.0.suspended().get(owner).cloned() else { return Ok(None) };
        let lab = self.0.idle().get(owner).cloned();
        let Some(mut lab) = lab.filter(|lab| lab.run == run && lab.end.moves > 0) else { return Ok(None) };
        let (opening, moves) = lab.decisions.made.split_at(lab.decisions.opening);

        let purpose = Purpose::Lab { chosen: Box::new(chosen), incident: lab.incident };
        let opening = opening.iter().map(|decision| decision.action.clone()).collect();
        let live = self.begin(owner, purpose, lab.decisions.from.clone(), opening, None).await?;

        lab.end.repeated = repeat(&live, moves).await;
        self.0.idle().insert(owner.to_owned(), lab);
        Ok(Some(live))
    }

    /// Says what became of the learner's previous lab, if the present one has taken over from it. It says so only once.
    pub fn take_previous(&self, owner: &str) -> Option<PreviousRun> {
        let (id, _) = self.0.suspended().remove(owner)?;
        let idle = self.0.idle().remove(owner).filter(|lab| lab.run == id).map(|lab| lab.end);
        Some(PreviousRun { id, idle })
    }
}

/// Returns how many moves were made. It stops at one that would meet another situation than it did the first time.
async fn repeat(live: &LiveSession, moves: &[Decision]) -> usize {
    let began = Instant::now();
    let mut left_out = Duration::ZERO;
    for (made, decision) in moves.iter().enumerate() {
        left_out += decision.thinking_time;
        let is_ready = began.elapsed() < REPEAT_LIMIT && catch_up(live, decision, &mut left_out).await;
        if !is_ready || live.act(decision.action.clone()).await.is_err() {
            return made;
        }
    }
    moves.len()
}

/// Returns whether the run has got to where it was before the move. A lease may have run out while the learner was
/// thinking, so the time that was `left_out` so far is skipped if waiting does not help.
async fn catch_up(live: &LiveSession, decision: &Decision, left_out: &mut Duration) -> bool {
    let is_there = |run: &_| decision.before.is_reached(&Position::of(run)).then_some(());
    if live.env().state_watch.until(CATCH_UP_LIMIT, is_there).await.is_some() {
        return true;
    }
    let rest = std::mem::take(left_out).saturating_sub(CATCH_UP_LIMIT);
    if let Ok(ms @ 1..) = u64::try_from(rest.as_millis()) {
        // Time cannot be skipped while a store is down, and skipping ends no timeout. The wait below covers both.
        _ = live.act(Action::Elapse { ms }).await;
    }
    live.env().state_watch.until(CATCH_UP_LIMIT + rest.min(REPEAT_LIMIT / 3), is_there).await.is_some()
}
