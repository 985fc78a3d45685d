//! Limits the number of processes of a server with one open lab.

use std::time::Duration;

use locks::event::Kind;
use locks::setup::Setup;
use server::lab::{Lab, LabConfig};
use server::run::live::{Limits, Sessions};
use server::run::store::RunStore;

use crate::common::{config, data_dir, processes_of, until};

const MOST_PROCESSES: usize = 28;
const LIMIT: Duration = Duration::from_secs(60);

#[tokio::test]
async fn a_server_with_one_lab_has_at_most_28_processes() {
    let data = data_dir();
    let lab = Lab::open(LabConfig { no_spare_arena: false, ..config(data.path()) }).await.unwrap();
    lab.control().await.unwrap();
    let sessions = Sessions::new(lab.clone(), RunStore::new(lab.clone()), Limits::default());
    let live = sessions.open_with("learner-1", Setup::live()).await.unwrap();
    let _watching = live.watch();
    // The bank connects to Postgres only when payments arrive.
    let payments =
        || live.log().after(0).iter().filter(|event| matches!(event.kind, Kind::EffectSettled { .. })).count();
    until("the replicas have paid two slots", LIMIT, || payments() >= 6).await;

    let processes = || {
        let mut all = processes_of(data.path());
        all.retain(|(pid, _)| *pid != lab.warden_pid());
        all.extend([(lab.warden_pid(), "warden".to_owned()), (std::process::id(), "server".to_owned())]);
        all
    };
    let all = processes();
    let count = |text| all.iter().filter(|(_, command)| command.contains(text)).count();
    assert_eq!((count("redis-"), count("logical replication")), (0, 0), "{all:#?}");
    assert_eq!(count("checkpointer"), 2, "only the run and the control plane have a Postgres: {all:#?}");
    // Autovacuum workers come and go, so one count may be too high.
    until(&format!("fewer processes than {all:#?}"), LIMIT, || processes().len() <= MOST_PROCESSES).await;
    sessions.close_all().await;
    lab.close().await;
}
