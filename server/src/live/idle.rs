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
const REPLAY_TIMEOUT: Duration = Duration::from_secs(90);

/// What is left of a lab that was closed for being idle.
#[derive(Clone)]
pub(super) struct IdleLab {
    run: RunId,
    incident: Option<Incident>,
    move_list: MoveList,
    end: IdleEnd,
}

/// Closes an idle lab. The caller must hold its owner's lock in `opening_locks`.
pub(super) async fn close(live: &LiveSession, shared: &Shared, reason: IdleReason) {
    // The place counts as free from here on, so that no second lab is closed for the same visitor.
    live.close_token.cancel();
    let move_list = live.move_list().await;
    let is_by_hand = [&move_list.initial_setup, &live.setup()].iter().all(|setup| setup.gated != Gated::No);
    let move_count = if is_by_hand { move_list.undoable() } else { 0 };
    let incident = live.log().page(0, 1).first().and_then(|event| match &event.kind {
        Kind::Began { name, .. } => Incident::named(name),
        _ => None,
    });
    let idle_lab =
        IdleLab { run: live.id(), incident, move_list, end: IdleEnd { reason, moves: move_count, repeated: 0 } };
    shared.idle_labs.lock().insert(live.owner().to_owned(), idle_lab);
    live.suspend(CloseReason::Idle).await;
}

impl Sessions {
    /// Opens a lab with the moves of the learner's last one. `None` unless that one had moves, and was closed for being
    /// idle.
    pub(super) async fn reopen_idle(&self, owner: &str) -> Result<Option<Arc<LiveSession>>, OpenError> {
        let Some((run, chosen)) = self.0.suspended.lock().get(owner).cloned() else { return Ok(None) };
        let idle_lab = self.0.idle_labs.lock().get(owner).cloned();
        let Some(mut idle_lab) = idle_lab.filter(|idle_lab| idle_lab.run == run && idle_lab.end.moves > 0) else {
            return Ok(None);
        };
        let (opening, moves) = idle_lab.move_list.moves.split_at(idle_lab.move_list.opening_len);

        let purpose = Purpose::Lab { chosen: Box::new(chosen), incident: idle_lab.incident };
        let opening = opening.iter().map(|listed_move| listed_move.action.clone()).collect();
        let live = self.open_session(owner, purpose, idle_lab.move_list.initial_setup.clone(), opening, None).await?;

        let replay_started_at = Instant::now();
        for listed_move in moves {
            if replay_started_at.elapsed() >= REPLAY_TIMEOUT || !live.play(vec![listed_move.clone()]).await {
                break;
            }
        }
        live.note_activity();
        idle_lab.end.repeated = live.move_summary().await.count;
        self.0.idle_labs.lock().insert(owner.to_owned(), idle_lab);
        Ok(Some(live))
    }

    /// Says what became of the learner's previous lab, if the present one has taken over from it. It says so only once.
    pub fn take_previous(&self, owner: &str) -> Option<PreviousRun> {
        let (id, _) = self.0.suspended.lock().remove(owner)?;
        let idle =
            self.0.idle_labs.lock().remove(owner).filter(|idle_lab| idle_lab.run == id).map(|idle_lab| idle_lab.end);
        Some(PreviousRun { id, idle })
    }
}
