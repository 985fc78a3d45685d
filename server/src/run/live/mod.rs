//! Live sessions are runs that learners control in the browser. [`Sessions`] opens, finds and closes them, limits their
//! number, and recovers their logs after a server crash. A learner has at most one session per kind of page, such as
//! the lab or the lesson. The `session` module implements a single session.

mod session;

use std::collections::BTreeMap;
use std::path::PathBuf;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::time::Duration;

use futures_util::future::join_all;
use locks::setup::Setup;

pub use self::session::{DecisionSummary, LiveSession, WatchGuard};
use super::error::ActError;
use super::journal::{self, Journal};
use super::log::{Log, RunId};
use super::store::RunStore;
use crate::lab::Lab;

#[derive(Clone, Copy, Debug)]
pub struct Limits {
    /// The maximum number of sessions at the same time.
    pub sessions: usize,
    /// How long a session continues after its last page was closed.
    pub unwatched: Duration,
    /// The maximum number of events in one log segment.
    pub segment: u64,
}

impl Default for Limits {
    fn default() -> Self {
        Limits { sessions: 8, unwatched: Duration::from_secs(60), segment: 50_000 }
    }
}

/// Why a session could not be opened.
#[derive(Clone, Debug, thiserror::Error)]
pub enum OpenError {
    /// The limit on sessions or on connections to shared stores is reached.
    #[error("{0}")]
    Full(String),
    #[error("the lab could not be opened: {0}")]
    Lab(String),
}

/// All live sessions of a server. Clones share the same sessions.
#[derive(Clone)]
pub struct Sessions(Arc<Shared>);

struct Shared {
    lab: Arc<Lab>,
    run_store: RunStore,
    limits: Limits,
    /// The folder with the journal files of open sessions, used for crash recovery.
    folder: PathBuf,
    open: Mutex<Vec<Arc<LiveSession>>>,
    /// Held while a session is opened, so that two pages of one learner get the same session.
    opening: tokio::sync::Mutex<()>,
    /// The run id of each learner's lab session that was closed by the idle timeout. Kept until the learner is
    /// notified.
    suspended: Mutex<BTreeMap<String, RunId>>,
}

impl Sessions {
    pub fn new(lab: Arc<Lab>, run_store: RunStore, limits: Limits) -> Sessions {
        let folder = lab.data_dir().root().join("live");
        let (open, opening, suspended) = (Mutex::default(), tokio::sync::Mutex::default(), Mutex::default());
        Sessions(Arc::new(Shared { lab, run_store, limits, folder, open, opening, suspended }))
    }

    /// Stores the sessions that a crash of the server interrupted. Call this once, before any session is opened.
    pub async fn recover(&self) {
        let interrupted = match journal::read_interrupted(&self.0.folder) {
            Ok(interrupted) => interrupted,
            Err(error) => return tracing::error!(%error, "interrupted runs cannot be read"),
        };
        for run in interrupted {
            match self.0.run_store.save(Some(&run.owner), &run.events).await {
                Ok(_) => run.discard(),
                Err(error) => tracing::error!(%error, "an interrupted run could not be stored; it is kept on disk"),
            }
        }
    }

    /// The learner's lab session. Opens one with the default set-up if there is none.
    pub async fn open(&self, owner: &str) -> Result<Arc<LiveSession>, OpenError> {
        self.open_with(owner, Setup::live()).await
    }

    /// The learner's lab session. Opens one with the given set-up if there is none.
    pub async fn open_with(&self, owner: &str, setup: Setup) -> Result<Arc<LiveSession>, OpenError> {
        if let Some(live) = self.find(owner, None) {
            return Ok(live);
        }
        let (sessions, owner) = (self.clone(), owner.to_owned());
        run_detached(async move {
            let _guard = sessions.0.opening.lock().await;
            match sessions.find(&owner, None) {
                Some(live) => Ok(live),
                None => sessions.begin(&owner, None, setup).await,
            }
        })
        .await
    }

    /// Opens a session for a page other than the lab, such as a lesson step. First closes the learner's session with
    /// the same tag prefix, such as `lesson`.
    pub async fn open_labelled(
        &self,
        owner: &str,
        called: SessionLabel,
        setup: Setup,
    ) -> Result<Arc<LiveSession>, OpenError> {
        let (sessions, owner) = (self.clone(), owner.to_owned());
        run_detached(async move {
            let _guard = sessions.0.opening.lock().await;
            while let Some(before) = sessions.find(&owner, Some(tag_prefix(&called.tag))) {
                before.close().await;
            }
            sessions.begin(&owner, Some(called), setup).await
        })
        .await
    }

    async fn begin(
        &self,
        owner: &str,
        called: Option<SessionLabel>,
        setup: Setup,
    ) -> Result<Arc<LiveSession>, OpenError> {
        let most = self.0.limits.sessions;
        if self.count() >= most {
            return Err(OpenError::Full(format!(
                "all {most} labs are in use; a lab becomes free a minute after its page is closed. Try again later"
            )));
        }
        let opened = LiveSession::open(&self.0, owner, called, setup).await;
        let live = opened.map_err(|error| match error {
            ActError::NoConnections(why) => OpenError::Full(why),
            error => OpenError::Lab(error.to_string()),
        })?;
        self.0.open().push(live.clone());
        tokio::spawn(session::supervise(live.clone()));
        Ok(live)
    }

    /// Finds the learner's open session with the tag prefix `to`. Pass `None` for the lab page's session, which has no
    /// tag.
    pub fn find(&self, owner: &str, to: Option<&str>) -> Option<Arc<LiveSession>> {
        let its =
            |live: &&Arc<LiveSession>| live.owner() == owner && live.tag().map(tag_prefix) == to && !live.is_over();
        self.0.open().iter().find(its).cloned()
    }

    /// Returns the run id if the learner's lab session was closed by the idle timeout. Later calls return `None`.
    pub fn take_suspended(&self, owner: &str) -> Option<RunId> {
        self.0.suspended().remove(owner)
    }

    /// The session whose current log segment has this id.
    pub fn get(&self, id: &str) -> Option<Arc<LiveSession>> {
        self.0.open().iter().find(|live| live.id() == id).cloned()
    }

    /// The number of open sessions.
    pub fn count(&self) -> usize {
        self.0.open().len()
    }

    /// Closes and stores all sessions, before the server ends.
    pub async fn close_all(&self) {
        let all = self.0.open().clone();
        join_all(all.iter().map(|live| live.close())).await;
    }
}

/// Opens a session in its own task, so that a client that disconnects does not leave it half open.
async fn run_detached(
    opening: impl Future<Output = Result<Arc<LiveSession>, OpenError>> + Send + 'static,
) -> Result<Arc<LiveSession>, OpenError> {
    tokio::spawn(opening).await.unwrap_or_else(|error| Err(OpenError::Lab(error.to_string())))
}

impl Shared {
    /// A poisoned mutex is safe to use here, because a panic cannot leave a session half added or removed.
    fn open(&self) -> MutexGuard<'_, Vec<Arc<LiveSession>>> {
        self.open.lock().unwrap_or_else(PoisonError::into_inner)
    }

    /// A poisoned mutex is safe to use here, because a panic cannot leave an entry half written.
    fn suspended(&self) -> MutexGuard<'_, BTreeMap<String, RunId>> {
        self.suspended.lock().unwrap_or_else(PoisonError::into_inner)
    }

    /// Saves a finished log segment to the database, then deletes its journal file.
    async fn store(&self, owner: &str, log: &Log, journal: Option<Journal>) {
        match self.run_store.save(Some(owner), &log.after(0)).await {
            Ok(_) => drop(journal.map(Journal::discard)),
            Err(error) => tracing::error!(%error, "a run could not be stored; it is kept on disk"),
        }
    }
}

/// The tag and title of a session opened outside the lab page, for example by the lesson.
#[derive(Clone, Debug)]
pub struct SessionLabel {
    /// What the session belongs to, such as `lesson/3`. [`Sessions::find`] looks for the part before the first slash.
    pub tag: String,
    /// The title shown in the list of stored runs.
    pub title: String,
}

/// The part of a tag before the first slash.
fn tag_prefix(tag: &str) -> &str {
    tag.split('/').next().unwrap_or(tag)
}
