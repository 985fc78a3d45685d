//! Tests of live sessions: exporting one as a scenario, closing and storing unwatched ones, and the session limit.

use std::sync::Arc;
use std::time::Duration;

use domain::action::{Action, Advance, Fire, Wait};
use domain::event::{EndReason, Kind, ProcessName, ProcessState};
use domain::ids::Gate;
use domain::setup::{Gated, Setup, SetupChange};
use domain::situation::{Obstacle, Status};
use engine::lab::Lab;
use engine::run::ActionError;
use engine::run::log::Log;
use scenario::Scenario;
use server::control::archive::RunArchive;
use server::live::{Limits, LiveSession, OpenError, Sessions};
use tokio::time::timeout;

use super::common::{data_dir, lab, until};
use super::{LIMIT, count};

const OWNER: &str = "learner-1";

fn sessions(lab: &Arc<Lab>, limits: Limits) -> (Sessions, RunArchive) {
    let archive = RunArchive::new(lab.clone());
    (Sessions::new(lab.clone(), archive.clone(), limits, Setup::live()), archive)
}

/// A set-up without cron timers and with a short job. The lease and the store timeout are long enough for a busy
/// machine.
fn quiet() -> Setup {
    Setup { cron: false, work_ms: 50, lease_ms: 60_000, store_timeout_ms: 20_000, ..Setup::live() }
}

async fn wait_for_event(log: &Log, what: &str, matches: impl Fn(&Kind) -> bool) {
    let found = async {
        loop {
            let mut changed = log.changed();
            if log.after(0).iter().any(|event| matches(&event.kind)) {
                return;
            }
            changed.changed().await.unwrap();
        }
    };
    timeout(LIMIT, found).await.unwrap_or_else(|_| panic!("there was no {what}"));
}

async fn fire(live: &LiveSession) {
    let fire = Fire { schedule: "settle-invoices".to_owned(), to: None, again: false };
    live.act(Action::Fire(fire)).await.unwrap();
}

/// Matches the event in which the sink accepts a slot's `nth` payment.
fn settled(nth: u32) -> impl Fn(&Kind) -> bool {
    move |kind| matches!(kind, Kind::EffectSettled { nth: n, .. } if *n == nth)
}

#[tokio::test]
async fn a_session_can_be_saved_as_a_scenario_and_its_run_is_stored() {
    let data = data_dir();
    let lab = lab(data.path()).await;
    let (sessions, archive) = sessions(&lab, Limits::default());
    let live = sessions.open_with(OWNER, quiet()).await.unwrap();
    let _watching = live.watch();
    let log = live.log();

    fire(&live).await;
    wait_for_event(&log, "third effect for one slot under strategy none", settled(3)).await;
    // Use a slow handler, so that the lock holder is still in its critical section when A is paused.
    let change = SetupChange {
        strategy: Some("pg-lease".into()),
        lease_ms: Some(600_000),
        work_ms: Some(600_000),
        ..SetupChange::default()
    };
    live.act(Action::Set(change)).await.unwrap();
    fire(&live).await;
    wait_for_event(&log, "grant under pg-lease", |kind| matches!(kind, Kind::Granted { .. })).await;
    live.act(Action::Pause(vec!["A".to_owned()])).await.unwrap();
    let again = live.act(Action::Pause(vec!["A".to_owned()])).await.unwrap_err();
    assert!(matches!(again, ActionError::Impossible(Obstacle::Replica(_, Status::Paused))), "{again}");
    let unknown = live.act(Action::Kill(vec!["Z".to_owned()])).await.unwrap_err();
    assert_eq!(unknown.to_string(), "there is no replica Z; choose from A, B, C");

    let text = live.scenario().to_toml();
    let read = Scenario::parse(&text).unwrap_or_else(|problems| panic!("{text}\n{problems:#?}"));
    assert!(read.timed);
    let names: Vec<_> = read.steps.iter().map(|step| step.action.name()).filter(|name| *name != "wait").collect();
    assert_eq!(names[..5], ["fire", "set", "fire", "role", "pause"]);

    let id = live.id();
    live.close().await;
    assert_eq!(sessions.count(), 0);
    assert_eq!(archive.log(&id).await.unwrap().newest(), log.newest(), "the whole log is stored");
    let listed = archive.list(OWNER).await.unwrap();
    assert_eq!((listed.len(), listed[0].counted.unwrap().effects_per_slot), (1, 3));
    assert!(matches!(live.act(Action::Resume(vec!["A".to_owned()])).await, Err(ActionError::Ended)));
    lab.close().await;
}

#[tokio::test]
async fn a_step_of_a_working_replica_is_refused_at_once() {
    let data = data_dir();
    let lab = lab(data.path()).await;
    let (sessions, _) = sessions(&lab, Limits::default());
    let setup = Setup { gated: Gated::Yes(Vec::new()), work_ms: 60_000, lease_ms: 600_000, ..quiet() };
    let live = sessions.open_with(OWNER, Setup { strategy: "pg-lease".into(), ..setup }).await.unwrap();
    let _watching = live.watch();
    let log = live.log();
    let advance = |until| Action::Advance(Advance { replica: vec!["A".to_owned()], until, limit_ms: 30_000 });
    let fire = Fire { schedule: "settle-invoices".to_owned(), to: Some(vec!["A".to_owned()]), again: false };
    live.act(Action::Fire(fire)).await.unwrap();
    live.act(advance(Some(Gate::Enter))).await.unwrap();
    live.act(advance(None)).await.unwrap();
    wait_for_event(&log, "replica at work", |kind| matches!(kind, Kind::Entered { .. })).await;
    let step = timeout(Duration::from_secs(20), live.act(advance(None)));
    let refused = step.await.expect("the step does not wait for the work").unwrap_err();
    assert!(matches!(refused, ActionError::AtWork { .. }), "{refused}");
    assert!(refused.to_string().contains("a higher `limit_ms` gives the step more time"), "{refused}");
    assert!(
        refused.to_string().contains("A is running its job") && refused.to_string().contains("the job ends within"),
        "{refused}"
    );
    live.close().await;
    lab.close().await;
}

#[tokio::test]
async fn a_session_without_an_open_page_is_closed_and_another_can_be_opened() {
    let data = data_dir();
    let lab = lab(data.path()).await;
    let limits = Limits { sessions: 1, unwatched_timeout: Duration::from_secs(2), ..Limits::default() };
    let (sessions, archive) = sessions(&lab, limits);
    let live = sessions.open_with(OWNER, quiet()).await.unwrap();
    let watching = live.watch();
    let same = sessions.open_with(OWNER, quiet()).await.unwrap();
    assert_eq!(same.id(), live.id(), "one learner has one session");
    let full = sessions.open_with("learner-2", quiet()).await.err().unwrap();
    assert!(matches!(full, OpenError::InLine { position: 1 }));

    tokio::time::sleep(limits.unwatched_timeout * 2).await;
    assert!(!live.is_over(), "the session is open while a page shows it");
    drop(watching);
    until("the lab is free", || sessions.wait_in_queue("learner-2") == 0).await;
    let log = live.log();
    wait_for_event(&log, "end", |kind| matches!(kind, Kind::Ended { why: EndReason::Closed })).await;
    until("the session is stored and removed", || sessions.count() == 0).await;
    assert_eq!(archive.log(&live.id()).await.unwrap().newest(), log.newest());
    let mut suspended = None;
    let is_reported = || {
        suspended = suspended.take().or_else(|| sessions.take_previous(OWNER).map(|run| run.id));
        suspended.is_some()
    };
    until("the closed session is reported to its learner", is_reported).await;
    assert_eq!((suspended, sessions.take_previous(OWNER)), (Some(live.id()), None), "reported only once");
    sessions.open_with("learner-2", quiet()).await.unwrap();
    sessions.close_all().await;
    lab.close().await;
}

#[tokio::test]
async fn a_long_session_continues_in_a_new_log_segment() {
    let data = data_dir();
    let lab = lab(data.path()).await;
    let (sessions, archive) = sessions(&lab, Limits { max_segment_events: 400, ..Limits::default() });
    let live = sessions.open_with(OWNER, quiet()).await.unwrap();
    let _watching = live.watch();
    let (first, first_id) = (live.log(), live.id());
    let finished_in = |log: &Log| count(&log.after(0), |kind| matches!(kind, Kind::Finished { .. }));
    let finished = || finished_in(&first) + if first.is_ended() { finished_in(&live.log()) } else { 0 };
    for fired in 1.. {
        if first.is_ended() {
            break;
        }
        fire(&live).await;
        // Let each slot finish before firing the next. Otherwise a backlog of events could cause a second rollover of
        // the log, or a busy replica could skip a slot.
        until("all replicas have finished the slot", || finished() == 3 * fired).await;
    }
    assert!(matches!(first.after(0).last().unwrap().kind, Kind::Ended { why: EndReason::Segment }));
    assert_ne!(live.id(), first_id);
    assert_eq!(sessions.continuing(&first_id).unwrap().id(), live.id());
    fire(&live).await;
    wait_for_event(&live.log(), "effect in the new segment", settled(1)).await;
    let second = live.log().after(0);
    assert!(matches!(second[0].kind, Kind::Began { .. }));
    let bound = second.iter().filter(|event| matches!(event.kind, Kind::CatalogBound { .. }));
    assert_eq!(bound.count(), 3, "the new segment should name each replica's catalog");
    sessions.close_all().await;
    assert_eq!(archive.list(OWNER).await.unwrap().len(), 2);
    lab.close().await;
}

#[tokio::test]
async fn replicas_can_be_added_and_removed_and_schedules_changed() {
    let data = data_dir();
    let lab = lab(data.path()).await;
    let (sessions, _) = sessions(&lab, Limits::default());
    let live = sessions.open_with(OWNER, Setup { every_s: 1, ..Setup::live() }).await.unwrap();
    let _watching = live.watch();
    let log = live.log();
    live.act(Action::Add(vec!["D".to_owned()])).await.unwrap();
    live.act(Action::Remove(vec!["A".to_owned()])).await.unwrap();
    assert_eq!(live.setup().replicas, ["B", "C", "D"]);
    // Remove replica D and add it again. The new process's attempts must not be confused with the old one's.
    live.act(Action::Remove(vec!["D".to_owned()])).await.unwrap();
    live.act(Action::Add(vec!["D".to_owned()])).await.unwrap();
    wait_for_event(&log, "the second D", |kind| {
        let Kind::Process { process: ProcessName::Replica(name), incarnation, state, .. } = kind else { return false };
        name == "D" && *incarnation == 2 && *state == ProcessState::Started
    })
    .await;
    wait_for_event(
        &log,
        "timer of D",
        |kind| matches!(kind, Kind::SlotDue { attempt, by_timer: true, .. } if attempt.replica == "D"),
    )
    .await;
    let change = SetupChange { every_s: Some(2), ..SetupChange::default() };
    live.act(Action::Set(change)).await.unwrap();
    wait_for_event(&log, "new cadence", |kind| {
        matches!(kind, Kind::CatalogChanged { catalog } if catalog.iter().any(|schedule| schedule.cron.starts_with("*/2")))
    })
    .await;
    let names: Vec<String> = ('E'..='J').map(String::from).collect();
    let many = live.act(Action::Add(names[..6].to_vec())).await.unwrap();
    assert!(many > 0);
    let more = live.act(Action::Add(('K'..='Z').map(String::from).collect())).await.unwrap_err();
    assert!(matches!(more, ActionError::TooMany { most: 24, .. }), "{more}");
    sessions.close_all().await;
    lab.close().await;
}

#[tokio::test]
async fn closing_a_session_aborts_the_running_action() {
    let data = data_dir();
    let lab = lab(data.path()).await;
    let (sessions, _) = sessions(&lab, Limits::default());
    let live = sessions.open_with(OWNER, quiet()).await.unwrap();
    let log = live.log();
    let waiting = tokio::spawn({
        let live = live.clone();
        async move { live.act(Action::Wait(Wait::Ms(600_000))).await }
    });
    wait_for_event(&log, "step", |kind| matches!(kind, Kind::StepBegan { .. })).await;
    timeout(LIMIT, live.close()).await.expect("closing does not wait for the action");
    assert_eq!(waiting.await.unwrap(), Err(ActionError::Ended));
    wait_for_event(&log, "end of the step", |kind| matches!(kind, Kind::StepEnded { problem: Some(_), .. })).await;
    assert_eq!(live.act(Action::Wait(Wait::Ms(1))).await, Err(ActionError::Ended));
    lab.close().await;
}

#[tokio::test]
async fn an_idle_lab_pauses_and_a_closed_one_continues_with_its_setup() {
    let data = data_dir();
    let lab = lab(data.path()).await;
    let soon = Duration::from_secs(1);
    let (sessions, _) =
        sessions(&lab, Limits { inactivity_timeout: soon, abandoned_timeout: soon, ..Limits::default() });
    let setup = Setup { strategy: "pg-lease".into(), lease_ms: 4321, cron: true, ..quiet() };
    let live = sessions.open_with(OWNER, setup.clone()).await.unwrap();
    let watching = live.watch();
    until("the timers are stopped", || !live.setup().cron).await;
    live.act(Action::Add(vec!["D".to_owned()])).await.expect("a paused lab is still open");
    drop(watching);
    until("the abandoned lab is closed", || sessions.count() == 0).await;
    let replicas = ["A", "B", "C", "D"].map(str::to_owned).into();
    assert_eq!(sessions.open(OWNER).await.unwrap().setup(), Setup { replicas, ..setup });
    sessions.close_all().await;
    lab.close().await;
}

#[tokio::test]
async fn an_undo_waits_for_its_turn_to_start_stores() {
    let data = data_dir();
    let config = engine::lab::LabConfig { starts_at_once: Some(1), ..crate::common::config(data.path()) };
    let began = std::time::Instant::now();
    let lab = engine::lab::Lab::open(config).await.unwrap();
    let (sessions, _) = sessions(&lab, Limits::default());
    let live = sessions.open_by_hand(OWNER).await.unwrap();
    live.act(Action::Pause(vec!["A".to_owned()])).await.unwrap();
    let turn = lab.starts.acquire(engine::starts::StartPriority::Background).await;
    let mut undo = Box::pin(live.undo_actions(1));
    assert!(tokio::time::timeout(3 * began.elapsed(), &mut undo).await.is_err());
    drop(turn);
    assert_eq!(undo.await.unwrap().count, 0);
    sessions.close_all().await;
    lab.close().await;
}

#[tokio::test]
async fn an_undo_that_fails_changes_nothing() {
    let data = data_dir();
    let lab = lab(data.path()).await;
    let (sessions, _) = sessions(&lab, Limits::default());
    let live = sessions.open_by_hand(OWNER).await.unwrap();
    let step = async || live.act(Action::Step { replica: "A".to_owned(), until: None }).await.unwrap();
    // This divides by zero on any Postgres that starts later.
    let now = chrono::Utc::now().to_rfc3339();
    live.act(Action::Sql(format!("select 1 / (pg_postmaster_start_time() < '{now}')::int"))).await.unwrap();
    step().await;
    step().await;
    let moves = live.move_summary().await;
    let steps = || count(&live.log().after(0), |kind| matches!(kind, Kind::StepBegan { .. } | Kind::Undone { .. }));
    let steps_before = steps();

    let refused = live.undo_actions(1).await.unwrap_err();
    assert!(matches!(refused, ActionError::NotUndone(_)), "{refused}");
    assert_eq!((live.move_summary().await, steps()), (moves, steps_before));
    step().await;
    wait_for_event(&live.log(), "payment", settled(1)).await;
    sessions.close_all().await;
    lab.close().await;
}
