//! A learner who loses an idle lab gets their moves back.

use std::sync::Arc;
use std::time::Duration;

use app::run::data::{IdleEnd, IdleReason, PreviousRun};
use domain::action::Action;
use domain::event::{CloseReason, Kind};
use domain::machine::LockState;
use domain::setup::Setup;
use domain::setup::SetupChange;
use server::control::archive::RunArchive;
use server::live::{Limits, LiveSession, Sessions, StartRequest};

use super::common::{data_dir, lab, until};
use super::count;

async fn with_one_lab(test: impl AsyncFnOnce(&Sessions)) {
    with_memory(Limits::default().retention, test).await;
}

async fn with_memory(retention: Duration, test: impl AsyncFnOnce(&Sessions)) {
    let data = data_dir();
    let lab = lab(data.path()).await;
    let limits = Limits { unwatched_timeout: Duration::ZERO, retention, ..Limits::with_labs(1) };
    let sessions = Sessions::new(lab.clone(), RunArchive::new(lab.clone()), limits, Setup::live());
    test(&sessions).await;
    sessions.close_all().await;
    lab.close().await;
}

async fn step(live: &LiveSession, replicas: &str) {
    for name in replicas.chars() {
        live.act(Action::Step { replica: name.to_string(), until: None }).await.unwrap();
    }
}

/// Bob takes Ann's place and leaves again. Returns Ann's next lab.
async fn lose_and_return(sessions: &Sessions) -> Arc<LiveSession> {
    until("the idle lab is closed", || sessions.wait_in_queue("bob") == 0 && sessions.count() == 0).await;
    sessions.open_by_hand("bob").await.unwrap().close().await;
    sessions.open_by_hand("ann").await.unwrap()
}

#[tokio::test]
async fn moves_come_back_unless_the_learner_has_ended_the_run() {
    with_one_lab(async |sessions| {
        let first = sessions.open_by_hand("ann").await.unwrap();
        step(&first, "ABAA").await;
        first.undo_actions(1).await.unwrap();
        first.act(Action::Pause(vec!["A".to_owned()])).await.unwrap();
        first.act(Action::Elapse { ms: first.setup().lease_ms }).await.unwrap();
        step(&first, "BBBB").await;
        let moves = first.move_summary().await;

        let second = lose_and_return(sessions).await;
        assert_eq!(count(&first.log().after(0), |kind| *kind == Kind::BrokenOff { cause: Some(CloseReason::Idle) }), 1);
        let idle = Some(IdleEnd { reason: IdleReason::PlaceNeeded, moves: 9, repeated: 9 });
        assert_eq!(sessions.take_previous("ann"), Some(PreviousRun { id: first.id(), idle }));
        assert_eq!(second.move_summary().await, moves);
        second.act(Action::Resume(vec!["A".to_owned()])).await.unwrap();
        step(&second, "A").await;
        let is_double = |kind: &Kind| matches!(kind, Kind::EffectSettled { nth: 2, .. });
        until("A pays a second time", || count(&second.log().after(0), is_double) == 1).await;
        assert_eq!(second.undo_actions(1).await.unwrap().count, 10);

        second.suspend(CloseReason::EndedByOwner).await;
        assert_eq!(sessions.open_by_hand("ann").await.unwrap().move_summary().await.count, 0);
    })
    .await;
}

#[tokio::test]
async fn a_lease_that_ran_out_over_several_moves_runs_out_again() {
    with_one_lab(async |sessions| {
        let set = SetupChange { lease_ms: Some(14_000), ..SetupChange::default() };
        let first = sessions.start("ann", StartRequest { set, ..StartRequest::default() }).await.unwrap();
        step(&first, "A").await;
        // The learner thinks twice, and neither time is long enough by itself.
        tokio::time::sleep(Duration::from_secs(10)).await;
        first.act(Action::Kill(vec!["A".to_owned()])).await.unwrap();
        let is_expiry = |kind: &Kind| matches!(kind, Kind::StoreSays { state: LockState::Expired, .. });
        until("the lease runs out", || count(&first.log().after(0), is_expiry) > 0).await;
        first.settle().await;
        step(&first, "B").await;

        let second = lose_and_return(sessions).await;
        let is_grant = |kind: &Kind| matches!(kind, Kind::Granted { .. });
        until("B gets the lock too", || count(&second.log().after(0), is_grant) == 2).await;
    })
    .await;
}

#[tokio::test]
async fn a_learner_who_stays_away_is_forgotten() {
    with_memory(Duration::ZERO, async |sessions| {
        let first = sessions.open_by_hand("ann").await.unwrap();
        step(&first, "A").await;
        sessions.keep_link(&first.id());

        let second = lose_and_return(sessions).await;
        assert_eq!(second.move_summary().await.count, 0);
        assert_eq!(sessions.take_previous("ann"), None);
        assert!(sessions.successor(&first.id()).is_none());
    })
    .await;
}
