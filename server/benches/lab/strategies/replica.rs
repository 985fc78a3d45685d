//! Controls a replica process for benchmarks. The replica has no timers or gates, and its job handler returns at
//! once. Its events are read only after a lock attempt ends, so that reading does not slow the attempt down.

use std::time::Duration;

use domain::event::{CommandName, Kind, Line};
use domain::ids::{SinkName, Slot};
use domain::setup::{Gated, Setup};
use domain::strategy;
use engine::arena::Arena;
use engine::arena::replica::ReplicaProcess;
use engine::link::Links;
use engine::protocol::control::ControlMessage;
use tokio::io::{AsyncBufReadExt, AsyncWriteExt, BufReader, Lines};
use tokio::net::unix::pipe;
use tokio::time::{sleep, timeout};

use super::{LEASE_MS, RecordedAttempt, SCHEDULE, Sample};
use crate::Failure;

/// How long the replica may take to write its next event.
const EVENT_TIMEOUT: Duration = Duration::from_secs(10);
/// The delay before reading a replica's events when it has no competitors. The replica finishes its attempt well within
/// this time, so reading cannot slow it down.
const READ_DELAY: Duration = Duration::from_millis(8);

pub(crate) struct Replica {
    process: engine::warden::Process,
    stdin: pipe::Sender,
    lines: Lines<BufReader<pipe::Receiver>>,
    strategy: &'static str,
}

impl Replica {
    pub async fn start(arena: &Arena, links: &Links, name: &str, strategy: &'static str) -> Result<Replica, Failure> {
        let ReplicaProcess { process, stdin, stdout } = arena.spawn_replica(name, 1).await?;
        let mut replica = Replica { process, stdin, lines: BufReader::new(stdout).lines(), strategy };
        let setup = Setup {
            strategy: strategy.into(),
            lease_ms: LEASE_MS,
            work_ms: 0,
            sink: SinkName::Ledger,
            gated: Gated::No,
            // Use a long timeout, because replies are slow when many contenders share few cores.
            store_timeout_ms: 5_000,
            ..Setup::default()
        };
        let hello = ControlMessage::Hello {
            adapters: Box::default(),
            name: name.to_owned(),
            incarnation: 1,
            setup: Box::new(setup),
            ports: links.add(name)?,
            redis: arena.redis_login(),
            postgres: arena.postgres_login(),
        };
        replica.send_control(&hello).await?;
        while !matches!(replica.next().await?.kind, Kind::Ready) {}
        Ok(replica)
    }

    /// Makes one lock attempt and records the store commands that it sends.
    pub async fn record(&mut self, slot: Slot) -> Result<RecordedAttempt, Failure> {
        let fire_ms = slot.fire_ms;
        self.fire(&slot).await?;
        let lines = self.attempt().await?;
        RecordedAttempt::of(&lines, fire_ms).ok_or_else(|| format!("{} was not granted its lock", self.strategy).into())
    }

    /// Triggers the same job on all replicas at once, and returns the measurements of their lock attempts.
    pub async fn all(replicas: &mut [Replica], slot: &Slot) -> Result<Vec<Sample>, Failure> {
        for replica in replicas.iter_mut() {
            replica.fire(slot).await?;
        }
        if replicas.len() == 1 {
            sleep(READ_DELAY).await;
        }
        let mut attempts = Vec::new();
        for replica in replicas {
            attempts.push(sample(&replica.attempt().await?));
        }
        Ok(attempts)
    }

    pub async fn end(self) -> Result<(), Failure> {
        Ok(self.process.kill().await?)
    }

    async fn fire(&mut self, slot: &Slot) -> Result<(), Failure> {
        let info = strategy::info(self.strategy).ok_or("no such strategy")?;
        debug_assert_eq!(slot.schedule, SCHEDULE);
        self.send_control(&ControlMessage::Fire { slot: slot.clone(), lock: info.scope.lock_of(slot) }).await
    }

    async fn send_control(&mut self, control: &ControlMessage) -> Result<(), Failure> {
        let line = serde_json::to_string(control)? + "\n";
        Ok(self.stdin.write_all(line.as_bytes()).await?)
    }

    async fn next(&mut self) -> Result<Line, Failure> {
        let line = timeout(EVENT_TIMEOUT, self.lines.next_line()).await??.ok_or("the replica ended")?;
        Ok(serde_json::from_str(&line)?)
    }

    /// Reads the events of the current lock attempt, up to the reply to its final command, `audit`.
    async fn attempt(&mut self) -> Result<Vec<Line>, Failure> {
        let mut lines = Vec::new();
        loop {
            let line = self.next().await?;
            let last = matches!(&line.kind, Kind::Answered { name, .. } if *name == CommandName::Audit);
            lines.push(line);
            if last {
                return Ok(lines);
            }
        }
    }
}

/// Computes an attempt's durations from its event timestamps.
fn sample(lines: &[Line]) -> Sample {
    let (mut first_us, mut acquired_us, mut rest_us, mut commands) = (None, None, 0, 0);
    // When the current batch of commands was sent, and when its latest reply arrived.
    let mut step: Option<(u64, u64)> = None;
    for Line { at_us, kind } in lines {
        match kind {
            Kind::Sent { attempt: Some(_), command, .. } if command.name != CommandName::Audit => {
                commands += 1;
                first_us.get_or_insert(*at_us);
                match step {
                    Some((began, answered)) if answered > began => {
                        rest_us += if acquired_us.is_some() { answered - began } else { 0 };
                        step = Some((*at_us, *at_us));
                    }
                    Some(_) => {}
                    None => step = Some((*at_us, *at_us)),
                }
            }
            Kind::Answered { attempt: Some(_), name, .. } if *name != CommandName::Audit => {
                if let Some((_, answered)) = &mut step {
                    *answered = *at_us;
                }
            }
            Kind::Granted { .. } => {
                acquired_us = first_us.map(|first| at_us - first);
                step = None;
            }
            _ => {}
        }
    }
    if let (Some((began, answered)), Some(_)) = (step, acquired_us) {
        rest_us += answered - began;
    }
    Sample { acquired: acquired_us.map(Duration::from_micros), rest: Duration::from_micros(rest_us), commands }
}
