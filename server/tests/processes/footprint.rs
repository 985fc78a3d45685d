//! Tests that a server with one open lab stays within its limit on the number of processes. The bank's Postgres
//! backends are not counted, because their number depends on how many payments arrive at the same time.
//! The server must also raise its limit on open files.

use domain::event::Kind;
use domain::setup::Setup;
use engine::lab::{Lab, LabConfig};
use server::control::Control;
use server::control::archive::RunArchive;
use server::live::{Limits, Sessions};

use crate::common::served::Served;
use crate::common::{aegis, config, data_dir, processes_of, until, with_ulimit};

#[tokio::test]
#[ignore = "scripts/test --all"]
async fn a_server_with_a_new_lab_has_at_most_19_processes() {
    check_processes(Setup::live(), 19).await;
}

#[tokio::test]
#[ignore = "scripts/test --all"]
async fn a_server_with_a_lab_under_pg_lease_has_at_most_28_processes() {
    check_processes(Setup { strategy: "pg-lease".into(), ..Setup::live() }, 28).await;
}

async fn check_processes(setup: Setup, most: usize) {
    let data = data_dir();
    let lab = Lab::open(LabConfig { no_spare_arena: false, ..config(data.path()) }).await.unwrap();
    Control::of(&lab).await.unwrap();
    let sessions = Sessions::new(lab.clone(), RunArchive::new(lab.clone()), Limits::default(), Setup::live());
    let live = sessions.open_with("learner-1", setup).await.unwrap();
    let _watching = live.watch();
    // Wait for some payments before counting processes, because the bank connects to Postgres only on demand.
    let payments =
        || live.log().after(0).iter().filter(|event| matches!(event.kind, Kind::EffectSettled { .. })).count();
    until("six payments", || payments() >= 6).await;

    let processes = || {
        let mut all = processes_of(data.path());
        all.retain(|(pid, command)| *pid != lab.warden().pid() && !command.contains("aegis_bank"));
        all.extend([(lab.warden().pid(), "warden".to_owned()), (std::process::id(), "server".to_owned())]);
        all
    };
    let all = processes();
    let count = |text| all.iter().filter(|(_, command)| command.contains(text)).count();
    assert_eq!((count("redis-"), count("logical replication")), (0, 0), "{all:#?}");
    assert_eq!(count("checkpointer"), 2, "only the run and the control plane have a Postgres: {all:#?}");
    // The number of processes drops after some seconds, when idle Postgres connections close.
    until(&format!("fewer processes than {all:#?}"), || processes().len() <= most).await;
    sessions.close_all().await;
    lab.close().await;
}

#[test]
fn lab_raises_its_soft_limit_on_open_files() {
    let data = data_dir();
    let mut command = with_ulimit("-Sn 1024 && ulimit -Hn 4096", &aegis());
    command.args(["serve", "--port", "0", "--data-dir"]).arg(data.path());
    let served = Served::spawn(&mut command, data);
    let limits = std::fs::read_to_string(format!("/proc/{}/limits", served.process.id())).unwrap();
    let files = limits.lines().find_map(|line| line.strip_prefix("Max open files")).unwrap();
    assert_eq!(files.split_whitespace().next(), Some("4096"), "{limits}");
}
