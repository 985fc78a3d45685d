//! Tests of unexpected store crashes. A scripted run ends with an error that names the crash. A live session reports
//! the crash, and works again once the store is restarted.

use std::time::{Duration, Instant};

use domain::action::{Action, Fire, PostgresAction};
use domain::event::{Kind, ProcessName};
use domain::ids::Endpoint;
use domain::setup::Setup;
use engine::run::ActionError;
use engine::run::log::Log;
use engine::run::runner::{RunOutcome, run};
use nix::sys::signal::{Signal, kill};
use nix::unistd::Pid;
use scenario::Scenario;
use server::control::archive::RunArchive;
use server::live::{Limits, Sessions};

use super::common::{data_dir, lab, processes_of, until};

/// The pid of a store, from the event log.
fn pid_of(log: &Log, store: Endpoint) -> Pid {
    let pid = log.after(0).iter().rev().find_map(|event| match &event.kind {
        Kind::Process { process: ProcessName::Store(of), pid, .. } if *of == store => Some(*pid),
        _ => None,
    });
    Pid::from_raw(i32::try_from(pid.expect("the log should name the process")).unwrap())
}

#[tokio::test]
async fn a_live_session_reports_the_crash_and_works_again_after_a_restart_of_the_store() {
    let data = data_dir();
    let lab = lab(data.path()).await;
    let sessions = Sessions::new(lab.clone(), RunArchive::new(lab.clone()), Limits::default(), Setup::live());
    // The store timeout also limits each round trip of a reconnect, so it must be long enough for a busy machine.
    let setup = Setup { cron: false, store_timeout_ms: 5_000, ..Setup::live() };
    let live = sessions.open_with("learner-1", setup).await.unwrap();
    let _watching = live.watch();
    let log = live.log();
    kill(pid_of(&log, Endpoint::Postgres), Signal::SIGKILL).unwrap();
    let reported = || log.after(0).iter().any(|event| matches!(event.kind, Kind::Trouble { .. }));
    until("the log reports the crash", reported).await;

    let fire = || Action::Fire(Fire { schedule: "settle-invoices".to_owned(), to: None, again: false });
    let began = Instant::now();
    let error = live.act(fire()).await.unwrap_err();
    assert!(matches!(error, ActionError::StoreCrashed { store: Endpoint::Postgres, .. }), "{error}");
    let error = live.act(Action::Add(vec!["D".to_owned()])).await.unwrap_err();
    assert!(matches!(error, ActionError::StoreCrashed { .. }), "{error}");
    assert!(began.elapsed() < Duration::from_secs(10), "actions fail without waiting for the store");
    live.act(Action::Postgres(PostgresAction::Start)).await.unwrap();
    live.act(fire()).await.unwrap();
    let settled = || log.after(0).iter().any(|event| matches!(event.kind, Kind::EffectSettled { .. }));
    until("replicas work again", settled).await;
    sessions.close_all().await;
    lab.close().await;
    assert_eq!(processes_of(data.path()), []);
}

#[tokio::test]
async fn the_run_of_a_scenario_ends_with_the_reason() {
    let text = "name = \"crash\"\ntitle = \"A Redis node crashes\"\n[setup]\nstrategy = \"redlock\"\n\
                [[step]]\nwait = { ms = 600000 }\n";
    let scenario = Scenario::parse(text).unwrap();
    let data = data_dir();
    let lab = lab(data.path()).await;
    let began = Instant::now();
    let crash = async {
        let is_node = |(_, command): &(u32, String)| command.contains("redis-2.sock");
        until("the node runs", || processes_of(data.path()).iter().any(is_node)).await;
        // Wait for both replica processes, which shows that the run has begun.
        let is_replica = |(_, command): &(u32, String)| command.ends_with("replica ");
        until("replicas run", || processes_of(data.path()).iter().filter(|one| is_replica(one)).count() == 2).await;
        let (pid, _) = processes_of(data.path()).into_iter().find(is_node).unwrap();
        kill(Pid::from_raw(i32::try_from(pid).unwrap()), Signal::SIGKILL).unwrap();
    };
    let (finished, ()) = tokio::join!(run(&lab, &scenario, None), crash);
    assert!(
        matches!(&finished.outcome, RunOutcome::LabFailed(text) if text.contains("redis-2")),
        "{:?}",
        finished.outcome
    );
    assert!(began.elapsed() < Duration::from_secs(150), "the run ends before its step does");
    lab.close().await;
    assert_eq!(processes_of(data.path()), []);
}
