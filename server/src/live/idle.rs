//! Gives learners their moves back after the server has closed their idle lab. The moves stay in memory, and the next
//! lab makes them again on new stores, so that they can be undone, shared and saved like any others.

use std::sync::Arc;
use std::time::Duration;

use app::run::data::{IdleEnd, IdleReason, PreviousRun};
use domain::event::{CloseReason, Kind};
use domain::incident::Incident;
use domain::setup::Gated;
use engine::run::log::RunId;
use engine::run::move_list::MoveList;
use tokio::time::Instant;

use super::session::Purpose;
use super::{LiveSession, OpenError, Sessions, Shared};

/// No further move is repeated after this time, because the learner waits for their lab.
const REPEAT_LIMIT: Duration = Duration::from_secs(90);

/// What is left of a lab that was closed for being idle.
#[derive(Clone)]
pub(super) struct IdleLab {
    run: RunId,
    incident: Option<Incident>,
    move_list: MoveList,
    end: IdleEnd,
}

/// Closes an idle lab. The caller must hold its owner's `opening` lock.
pub(super) async fn close(live: &LiveSession, shared: &Shared, reason: IdleReason) {
    // The place counts as free from here on, so that no second lab is closed for the same visitor.
    live.ending.cancel();
    let move_list = live.move_list().await;
    let is_by_hand = [&move_list.from, &live.setup()].iter().all(|setup| setup.gated != Gated::No);
    let moves = if is_by_hand { move_list.undoable() } else { 0 };
    let incident = live.log().page(0, 1).first().and_then(|event| match &event.kind {
        Kind::Began { name, .. } => Incident::named(name),
        _ => None,
    });
    let lab = IdleLab { run: live.id(), incident, move_list, end: IdleEnd { reason, moves, repeated: 0 } };
    shared.idle.lock().insert(live.owner().to_owned(), lab);
    live.suspend(CloseReason::Idle).await;
}

impl Sessions {
    /// Opens a lab with the moves of the learner's last one. `None` unless that one had moves, and was closed for being
    /// idle.
    pub(super) async fn reopen_idle(&self, owner: &str) -> Result<Option<Arc<LiveSession>>, OpenError> {
        let Some((run, chosen)) = self.0.suspended.lock().get(owner).cloned() else { return Ok(None) };
        let lab = self.0.idle.lock().get(owner).cloned();
        let Some(mut lab) = lab.filter(|lab| lab.run == run && lab.end.moves > 0) else { return Ok(None) };
        let (opening, moves) = lab.move_list.moves.split_at(lab.move_list.opening);

        let purpose = Purpose::Lab { chosen: Box::new(chosen), incident: lab.incident };
        let opening = opening.iter().map(|listed_move| listed_move.action.clone()).collect();
        let live = self.begin(owner, purpose, lab.move_list.from.clone(), opening, None).await?;

        let began = Instant::now();
        for listed_move in moves {
            if began.elapsed() >= REPEAT_LIMIT || !live.play(vec![listed_move.clone()]).await {
                break;
            }
        }
        live.note_activity();
        lab.end.repeated = live.move_summary().await.count;
        self.0.idle.lock().insert(owner.to_owned(), lab);
        Ok(Some(live))
    }

    /// Says what became of the learner's previous lab, if the present one has taken over from it. It says so only once.
    pub fn take_previous(&self, owner: &str) -> Option<PreviousRun> {
        let (id, _) = self.0.suspended.lock().remove(owner)?;
        let idle = self.0.idle.lock().remove(owner).filter(|lab| lab.run == id).map(|lab| lab.end);
        Some(PreviousRun { id, idle })
    }
}
