//! Checks that a lock adapter follows the protocol. Starts stores and links, and runs the check in a separate
//! process.

use std::collections::{BTreeMap, BTreeSet};

use domain::ids::Endpoint;
use tokio::io::{AsyncBufReadExt, AsyncWriteExt, BufReader};
use tokio::sync::mpsc;

use super::OwnError;
use crate::adapter::check::CheckReport;
use crate::arena::Arena;
use crate::disk;
use crate::error::LabError;
use crate::lab::Lab;
use crate::link::{Links, Upstream};
use crate::protocol::adapter::{AdapterProgram, Addresses};

pub async fn check(lab: &Lab, program: &AdapterProgram) -> Result<CheckReport, OwnError> {
    // Refuse shared stores, because an adapter could read and change the keys of other runs there.
    if !lab.has_private_stores() {
        return Err(OwnError::SharedStores);
    }
    let arena = lab.arena(&BTreeMap::new()).await?;
    let to_lab_error = |error| LabError::Lab(format!("cannot check the adapter: {error}"));
    let report = async {
        let report = check_in_arena(&arena, program).await.map_err(to_lab_error)?;
        let Some(store) = report.coordinator() else { return Ok(report) };
        // etcd and ZooKeeper are optional and slow to start. Start one only if a first check without it shows that the
        // adapter needs it.
        arena.start_coordinator(store).await?;
        check_in_arena(&arena, program).await.map_err(to_lab_error)
    }
    .await;
    let failure = lab_failure_of(&arena).await;
    arena.close().await;
    match failure {
        Some(why) => Err(LabError::Lab(why).into()),
        None => Ok(report?),
    }
}

/// Reports a full disk or a store that has ended. In both cases, the result of the check proves nothing.
async fn lab_failure_of(arena: &Arena) -> Option<String> {
    for (endpoint, store) in arena.stores().collect::<Vec<_>>() {
        if store.process().await.is_none() {
            return Some(disk::with_low_space_hint(format!("{endpoint} ended during the check"), arena.folder()));
        }
    }
    disk::full_disk_message(arena.folder())
}

async fn check_in_arena(
    arena: &Arena,
    program: &AdapterProgram,
) -> Result<CheckReport, Box<dyn std::error::Error + Send + Sync>> {
    const NAME: &str = "check";
    let (sender, mut messages) = mpsc::unbounded_channel();
    // Adapters never connect to the bank, so the bank's address is only a placeholder.
    let links =
        Links::start(|endpoint| arena.upstream(endpoint).unwrap_or(Upstream::Unix(Default::default())), sender)?;
    for store in Endpoint::COORDINATORS {
        if let Some(upstream) = arena.upstream(store) {
            links.set_upstream(store, upstream);
        }
    }
    let mut checker_ports = links.add(NAME)?;
    checker_ports.retain(|store, _| arena.store(*store).is_some());
    let addresses = Addresses { ports: links.add_adapter_ports(NAME)?, database: arena.postgres_login().database };
    let checker_addresses = Addresses { ports: checker_ports, ..Addresses::default() };

    let mut checker = arena.spawn_command("adapter-check", NAME).await?;
    let request = serde_json::to_string(&(program, addresses, checker_addresses))?;
    checker.stdin.write_all(format!("{request}\n").as_bytes()).await?;
    let mut line = String::new();
    BufReader::new(checker.stdout).read_line(&mut line).await?;
    let mut report: CheckReport = serde_json::from_str(&line)?;

    let messages: Vec<_> = std::iter::from_fn(|| messages.try_recv().ok()).collect();
    report.explain_kept_lock(&messages);
    let used_stores: BTreeSet<_> =
        messages.iter().filter(|message| message.decoded.is_some()).map(|message| message.endpoint).collect();
    if report.failure.is_none() && !report.profile.info().uses.iter().any(|store| used_stores.contains(store)) {
        let text = "The adapter sent nothing to the store that it names in \"uses\". Connect to the address given in \
            the hello request, because the lab injects faults only at that address.";
        report.failure = Some(text.to_owned());
    }
    Ok(report)
}
