//! Measures the resident memory of the server and the replica processes after a live run has been going for a while.

use std::fs;
use std::process::Command;

use domain::event::{Kind, ProcessName, ProcessState};

use crate::Failure;
use crate::table::Measurement;
use crate::visit::BrowserSession;

const SERVER_LIMIT_MB: f64 = 120.0;
/// This limits what each further replica costs. Most of its resident memory is the program's code, which all share.
const REPLICA_LIMIT_MB: f64 = 10.0;

pub async fn measure(visit: &BrowserSession) -> Result<Vec<Measurement>, Failure> {
    let started = visit.events(0, "event.kind === 'process'").await?.into_iter().filter_map(|event| match event.kind {
        Kind::Process { process: ProcessName::Replica(_), pid, state: ProcessState::Started, .. } => Some(pid),
        _ => None,
    });
    let replicas: Vec<u32> = started.collect();
    let resident = replicas.iter().copied().map(resident_mb).collect::<Result<Vec<_>, _>>()?;
    let most = resident.into_iter().reduce(f64::max).ok_or("the session has no replicas")?;
    let own = replicas.iter().filter_map(|pid| status_mb(*pid, "RssAnon:")).reduce(f64::max);
    let server = resident_mb(visit.serve.pid)?;
    let replica = Measurement {
        what: "resident memory of a replica".to_owned(),
        measured: format!("{most:.0} MB"),
        limit: None,
        over: false,
        how: format!("the largest of {} in that session, pages shared with the others included", replicas.len()),
    };
    let own = own.map(|own| Measurement {
        what: "a replica's own memory".to_owned(),
        measured: format!("{own:.0} MB"),
        limit: Some("10 MB"),
        over: own >= REPLICA_LIMIT_MB,
        how: "the same without shared pages (`RssAnon`)".to_owned(),
    });
    let server = Measurement {
        what: "resident memory of the server".to_owned(),
        measured: format!("{server:.0} MB"),
        limit: Some("120 MB"),
        over: server >= SERVER_LIMIT_MB,
        how: "at the end of that session, its log in memory, one page watching".to_owned(),
    };
    Ok([server, replica].into_iter().chain(own).collect())
}

/// The resident memory of a process, in megabytes.
fn resident_mb(pid: u32) -> Result<f64, Failure> {
    if let Some(resident) = status_mb(pid, "VmRSS:") {
        return Ok(resident);
    }
    // Not Linux, so ask `ps`.
    let output = Command::new("ps").args(["-o", "rss=", "-p", &pid.to_string()]).output()?;
    Ok(megabytes(String::from_utf8(output.stdout)?.trim().parse()?))
}

/// A size from the status of a process, which only Linux has.
fn status_mb(pid: u32, field: &str) -> Option<f64> {
    let status = fs::read_to_string(format!("/proc/{pid}/status")).ok()?;
    let kib = status.lines().find_map(|line| line.strip_prefix(field))?;
    Some(megabytes(kib.trim().trim_end_matches(" kB").parse().ok()?))
}

fn megabytes(kib: f64) -> f64 {
    kib * 1024.0 / 1e6
}
