//! Stores finished runs in the control plane's database: the log, a scenario that replays the run, and the verdict.
//! Logs never change. Verdicts from an older version of the log checker are recomputed. Learners can delete their own
//! runs.
//!
//! Recently read logs stay in memory, because a page loads the log that it shows in many small requests.

use std::collections::VecDeque;
use std::sync::Arc;
use std::time::Duration as Time;

use app::run::data::{RunLine, RunMetrics};
use app::run::state::setup_period;
use chrono::{DateTime, Duration, Utc};
use domain::event::{EndReason, Event, Kind, ProcessName, ProcessState, RunKind};
use domain::judge;
use domain::setup::Setup;
use engine::error::LabError;
use engine::lab::Lab;
use engine::run::log::{Log, RunId};
use engine::run::{journal, script};
use parking_lot::Mutex;
use tokio::time::timeout;

use crate::control::Control;
use crate::control::runs::StoredRun;
use crate::control::verdict::StoredVerdict;
use crate::upgrade;

/// How many of a learner's runs are listed per category (the first part of a run's tag, such as `homework`).
const MAX_LISTED_PER_CATEGORY: u32 = 200;

/// The capacity of the log cache, in events. The most recently read log is never evicted.
const MAX_CACHED_EVENTS: u64 = 100_000;

/// How long [`RunArchive::list`] waits for outdated verdicts to be recomputed. The rest finish in the background.
const REJUDGE_TIMEOUT: Time = Time::from_secs(2);

#[derive(Clone)]
pub struct RunArchive {
    lab: Arc<Lab>,
    cache: Arc<Mutex<LogCache>>,
    /// Held while outdated verdicts are recomputed, so that concurrent requests do not check the same log twice.
    rejudge_lock: Arc<tokio::sync::Mutex<()>>,
}

/// A cache of recently read event logs.
#[derive(Default)]
struct LogCache {
    /// The cached logs, with the newest entry at the back.
    logs: VecDeque<(RunId, Arc<Log>)>,
    /// Counts run deletions. If the count changes while a log is loading, that log is not cached, because its run may
    /// have been deleted.
    deletion_count: u64,
}

impl LogCache {
    fn insert(&mut self, id: &str, log: &Arc<Log>) {
        self.logs.retain(|(other, _)| other != id);
        self.logs.push_back((id.to_owned(), log.clone()));
        while self.logs.len() > 1 && self.logs.iter().map(|(_, log)| log.newest()).sum::<u64>() > MAX_CACHED_EVENTS {
            self.logs.pop_front();
        }
    }

    fn remove(&mut self, id: &str) {
        self.logs.retain(|(other, _)| other != id);
        self.deletion_count += 1;
    }
}

/// Why a stored run cannot be read or written.
#[derive(Debug, thiserror::Error)]
pub enum RunArchiveError {
    #[error("there is no such run")]
    NotFound,
    #[error("the stored run cannot be read: {0}")]
    Broken(String),
    #[error("the run cannot be stored: {0}")]
    Unstorable(String),
    /// The database of the control plane failed.
    #[error(transparent)]
    Lab(#[from] LabError),
}

impl RunArchive {
    pub fn new(lab: Arc<Lab>) -> RunArchive {
        RunArchive { lab, cache: Arc::default(), rejudge_lock: Arc::default() }
    }

    /// Checks that the control plane's database replies within a timeout.
    pub async fn ping(&self) -> Result<(), RunArchiveError> {
        Ok(Control::of(&self.lab).await?.ping().await?)
    }

    /// Stores a run that has ended and returns its id. Storing it again changes nothing.
    pub async fn save(&self, owner: Option<&str>, events: &[Arc<Event>]) -> Result<RunId, RunArchiveError> {
        self.store(owner, events, false).await
    }

    /// Like [`RunArchive::save`], for a run that comes from a file.
    pub async fn save_imported(&self, owner: &str, events: &[Arc<Event>]) -> Result<RunId, RunArchiveError> {
        self.store(Some(owner), events, true).await
    }

    async fn store(
        &self,
        owner: Option<&str>,
        events: &[Arc<Event>],
        imported: bool,
    ) -> Result<RunId, RunArchiveError> {
        // A long log takes seconds, and the other runs of an application must keep time meanwhile.
        let (learner, events) = (owner.map(str::to_owned), events.to_vec());
        let encode = move || {
            let run = to_row(learner.as_deref(), &events, imported)
                .ok_or("a run's log must start with the event `began` and finish with the event `ended`")?;
            let log = journal::to_json_lines(&events).map_err(|error| error.to_string())?;
            Ok((run, String::from_utf8(log).map_err(|error| error.to_string())?))
        };
        let encoded = tokio::task::spawn_blocking(encode).await.unwrap_or_else(|error| Err(error.to_string()));
        let (run, log) = encoded.map_err(RunArchiveError::Unstorable)?;

        let control = Control::of(&self.lab).await?;
        if let Some(owner) = owner {
            control.touch_learner(owner).await?;
        }
        control.save_run(&run, &log).await?;
        Ok(run.id)
    }

    /// Loads the event log of a stored run, from the cache if possible.
    pub async fn log(&self, id: &str) -> Result<Arc<Log>, RunArchiveError> {
        check_id(id)?;
        let deletions_before_load = {
            let cache = self.cache.lock();
            if let Some((_, log)) = cache.logs.iter().find(|(other, _)| other == id) {
                return Ok(log.clone());
            }
            cache.deletion_count
        };
        let text = Control::of(&self.lab).await?.load_log(id).await?.ok_or(RunArchiveError::NotFound)?;
        let events = upgrade::stored_log(&text).map_err(|error| RunArchiveError::Broken(error.to_string()))?;
        let log = Arc::new(Log::from_events(events));
        let mut cache = self.cache.lock();
        if cache.deletion_count == deletions_before_load {
            cache.insert(id, &log);
        }
        Ok(log)
    }

    /// Deletes a run of this learner.
    pub async fn delete(&self, owner: &str, id: &str) -> Result<(), RunArchiveError> {
        match Control::of(&self.lab).await?.delete_run(owner, id).await? {
            true => {
                self.cache.lock().remove(id);
                Ok(())
            }
            false => Err(RunArchiveError::NotFound),
        }
    }

    /// Lists the learner's runs, newest first. Outdated verdicts are recomputed beforehand. If that takes too long, the
    /// remaining outdated runs are listed without their violation counts.
    pub async fn list(&self, owner: &str) -> Result<Vec<RunLine>, RunArchiveError> {
        let control = Control::of(&self.lab).await?;
        let mut runs = control.list_runs(owner, MAX_LISTED_PER_CATEGORY).await?;
        if runs.iter().any(is_outdated) {
            let (archive, task_owner) = (self.clone(), owner.to_owned());
            let judging = tokio::spawn(async move {
                if let Err(error) = archive.judge_again(&task_owner).await {
                    tracing::warn!(%error, "could not recompute the verdicts of stored runs");
                }
            });
            // If this wait times out, the task keeps running, because dropping its handle does not stop it.
            _ = timeout(REJUDGE_TIMEOUT, judging).await;
            runs = control.list_runs(owner, MAX_LISTED_PER_CATEGORY).await?;
        }
        let mut names = control.run_names(&runs.iter().map(|run| run.id.as_str()).collect::<Vec<_>>()).await?;
        runs.into_iter()
            .map(|run| to_run_line(StoredRun { title: names.remove(&run.id).unwrap_or(run.title), ..run }))
            .collect()
    }

    /// Returns all events of a live or stored log. If the run was renamed, the `began` event gets the new name as
    /// title.
    pub async fn named_events(&self, id: &str, log: &Log) -> Result<Vec<Arc<Event>>, RunArchiveError> {
        let name = Control::of(&self.lab).await?.run_names(&[id]).await?.remove(id);
        let mut events = log.after(0);
        if let Some((name, first)) = name.zip(events.first_mut())
            && let Kind::Began { title, .. } = &mut Arc::make_mut(first).kind
        {
            *title = name;
        }
        Ok(events)
    }

    /// Names a live or stored run. The caller must check who owns the run.
    pub async fn rename(&self, id: &str, name: &str) -> Result<(), RunArchiveError> {
        Ok(Control::of(&self.lab).await?.name_run(id, name).await?)
    }

    pub async fn owner(&self, id: &str) -> Result<Option<String>, RunArchiveError> {
        check_id(id)?;
        Ok(Control::of(&self.lab).await?.load_run(id).await?.and_then(|run| run.owner))
    }

    /// Recomputes the verdict of each of the learner's runs if an older version of the log checker computed it.
    async fn judge_again(&self, owner: &str) -> Result<(), RunArchiveError> {
        let control = Control::of(&self.lab).await?;
        loop {
            // The lock is given up after each run, so that other learners get their turn.
            let _rejudge_guard = self.rejudge_lock.lock().await;
            let Some(id) = control.outdated_runs(owner, judge::VERSION).await?.into_iter().next() else {
                return Ok(());
            };
            // The run may have been deleted in the meantime.
            let Some(log) = control.load_log(&id).await? else { continue };
            let judged = tokio::task::spawn_blocking(move || verdict_of(&log)).await;
            let verdict = judged.map_err(|error| RunArchiveError::Broken(error.to_string()))?;
            if let Err(error) = &verdict {
                tracing::warn!(%id, %error, "a stored run keeps its old verdict, because its log cannot be read");
            }
            control.judge_run(&id, verdict.ok().as_ref(), judge::VERSION).await?;
        }
    }
}

fn check_id(id: &str) -> Result<(), RunArchiveError> {
    let is_valid = id.len() == 32 && id.bytes().all(|byte| byte.is_ascii_hexdigit());
    if is_valid { Ok(()) } else { Err(RunArchiveError::NotFound) }
}

/// Was the verdict computed by an earlier version of the log checker?
fn is_outdated(run: &StoredRun) -> bool {
    run.judge < judge::VERSION
}

/// Checks a stored log, which has one event per line, and returns the verdict as JSON.
fn verdict_of(log: &str) -> Result<serde_json::Value, serde_json::Error> {
    serde_json::to_value(StoredVerdict::of(&upgrade::stored_log(log)?))
}

/// The database row of a run. `None` if the log is incomplete.
fn to_row(owner: Option<&str>, events: &[Arc<Event>], imported: bool) -> Option<StoredRun> {
    let (first, last) = (events.first()?, events.last()?);
    let Kind::Began { run, name, title, tag, script, wall_ms, setup, .. } = &first.kind else { return None };
    let Kind::Ended { why } = &last.kind else { return None };
    let started_at: DateTime<Utc> = DateTime::from_timestamp_millis(*wall_ms)?;
    let took_us = i64::try_from(last.at_us.saturating_sub(first.at_us)).ok()?;
    let setup = setup_at_end(setup, events);
    Some(StoredRun {
        id: run.clone(),
        owner: owner.map(str::to_owned),
        name: name.clone(),
        title: title.clone(),
        tag: tag.clone(),
        script: script.clone(),
        strategy: setup_period::listed(&setup_period::setup_periods(events.iter().map(|event| &**event))),
        started_at,
        ended_at: started_at + Duration::microseconds(took_us),
        reason: serialized_name(*why)?,
        verdict: serde_json::to_value(StoredVerdict::of(events)).ok()?,
        judge: judge::VERSION,
        setup: serde_json::to_value(setup).ok()?,
        events: i64::try_from(events.len()).ok()?,
        scenario: script::of_log(events).to_toml(),
        imported,
    })
}

/// Converts a database row into an entry of the run list.
fn to_run_line(run: StoredRun) -> Result<RunLine, RunArchiveError> {
    let judged = !is_outdated(&run);
    let broken = |error: serde_json::Error| RunArchiveError::Broken(error.to_string());
    let StoredVerdict { verdict, outcome } = serde_json::from_value(run.verdict).map_err(broken)?;
    let is_homework = RunKind::of(run.tag.as_deref()) == Some(RunKind::Homework);
    // Omit the counts for a homework run in which no lock attempt finished. It has no critical sections to count.
    let counted = (judged && (!is_homework || !verdict.outcomes.is_empty())).then(|| RunMetrics {
        overlaps: verdict.overlaps.iter().filter(|finding| finding.certain).count() as u32,
        effects_per_slot: verdict.most_effects(),
    });
    let is_untitled = judged && run.title == script::UNTITLED;
    let replicas = run.setup["replicas"].as_array().map_or(0, Vec::len);
    // A live run goes on after a failure of the lab, and ends for another reason.
    let ended = match verdict.lab_failure {
        Some(_) => EndReason::LabFailed,
        None => serde_json::from_value(run.reason.into()).map_err(broken)?,
    };
    Ok(RunLine {
        id: run.id,
        name: run.name,
        tag: run.tag,
        title: if is_untitled { verdict.disturbances_in_words() } else { run.title },
        strategy: run.strategy,
        began_ms: run.started_at.timestamp_millis(),
        events: run.events.unsigned_abs(),
        ended: Some(ended),
        counted,
        outcome,
        judged,
        replicas,
        imported: run.imported,
    })
}

fn setup_at_end(initial_setup: &Setup, events: &[Arc<Event>]) -> Setup {
    let changed = events.iter().rev().find_map(|event| match &event.kind {
        Kind::Set { setup, .. } | Kind::Undone { setup, .. } => Some((**setup).clone()),
        _ => None,
    });
    let mut setup = changed.unwrap_or_else(|| initial_setup.clone());
    // A replica that joins changes no set-up in the log.
    let undone = events.iter().rposition(|event| matches!(event.kind, Kind::Undone { .. }));
    for event in &events[undone.unwrap_or(0)..] {
        if let Kind::Process { process: ProcessName::Replica(name), state: ProcessState::Started, .. } = &event.kind
            && !setup.replicas.contains(name)
        {
            setup.replicas.push(name.clone());
        }
    }
    setup
}

/// Returns the serialized name of an [`EndReason`], as used in the event log.
fn serialized_name(why: EndReason) -> Option<String> {
    serde_json::to_value(why).ok()?.as_str().map(str::to_owned)
}
