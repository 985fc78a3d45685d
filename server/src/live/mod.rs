//! Live sessions are runs that learners control in the browser. [`Sessions`] opens, finds and closes them, limits their
//! number, and recovers their logs after a server crash. A learner has at most one lab session. If all of them are
//! in use, learners wait in a queue. The lesson has a line of its own for its sessions.

mod idle;
mod limits;
mod one_click_faults;
mod queue;
mod restart;
mod session;
mod shared_links;
mod start;
mod watchdog;

use std::collections::BTreeMap;
use std::path::PathBuf;
use std::sync::Arc;
use std::time::Instant;

use domain::action::Action;
use domain::event::{Blame, CloseReason};
use domain::setup::Setup;
use futures_util::future::join_all;
use parking_lot::Mutex;

use self::idle::IdleLab;
pub use self::limits::{Limits, starts_at_once};
use self::queue::WaitingQueue;
use self::session::Purpose;
pub use self::session::{LiveSession, MoveSummary, REPORT_DELAY, WatchGuard};
pub use self::start::{StartRequest, TickMode};
use crate::control::archive::RunArchive;
use crate::fair_queue::LearnerLocks;
use engine::arena::budget::ReplacementOrder;
use engine::lab::Lab;
use engine::run::connections;
use engine::run::error::ActionError;
use engine::run::journal::{self, Journal};
use engine::run::log::{Log, RunId};

/// Why a session could not be opened.
#[derive(Clone, Debug, thiserror::Error)]
pub enum OpenError {
    #[error("all labs are in use; you are number {position} in the line")]
    InLine { position: usize },
    /// The lesson's line is full, or the shared Postgres has too few free connections.
    #[error("{0}")]
    Full(String),
    /// The learner asked for something impossible.
    #[error("{0}")]
    Bad(String),
    /// This server lacks a store that the run needs.
    #[error("{0}")]
    Lacking(&'static str),
    #[error("the lab could not be opened: {0}")]
    Lab(String),
}

impl From<ActionError> for OpenError {
    fn from(error: ActionError) -> OpenError {
        match error {
            ActionError::NoConnections(why) => OpenError::Full(why),
            ActionError::NotApplicable(why) => OpenError::Lacking(why),
            _ if error.whose() == Blame::Yours => OpenError::Bad(error.to_string()),
            _ => OpenError::Lab(error.to_string()),
        }
    }
}

/// All live sessions of a server. Clones share the same sessions.
#[derive(Clone)]
pub struct Sessions(Arc<Shared>);

struct Shared {
    lab: Arc<Lab>,
    archive: RunArchive,
    limits: Limits,
    initial_setup: Setup,
    /// The folder with the journal files of open sessions, used for crash recovery.
    journal_folder: PathBuf,
    open_sessions: Mutex<Vec<Arc<LiveSession>>>,
    /// Held while a session is opened, so that two pages of one learner get the same session.
    opening_locks: LearnerLocks,
    /// To avoid a deadlock, never lock this while holding `open_sessions`.
    queue: Mutex<WaitingQueue>,
    /// The run id and set-up of each learner's lab session that was closed for being idle. The entry is removed when
    /// the learner sees their next session.
    suspended: Mutex<BTreeMap<String, (RunId, Setup)>>,
    /// The last lab that each learner has lost by being idle.
    idle_labs: Mutex<BTreeMap<String, IdleLab>>,
    /// The owner of each lab run that was named, shared or watched.
    linked_run_owners: Mutex<BTreeMap<RunId, String>>,
    /// When each learner's latest lab ended. The three maps above forget those who have been away for too long.
    ended_at: Mutex<BTreeMap<String, Instant>>,
}

impl Sessions {
    pub fn new(lab: Arc<Lab>, archive: RunArchive, limits: Limits, initial_setup: Setup) -> Sessions {
        let journal_folder = lab.data_dir().root().join("live");

        Sessions(Arc::new(Shared {
            lab,
            archive,
            limits,
            initial_setup,
            journal_folder,
            open_sessions: Mutex::default(),
            opening_locks: LearnerLocks::default(),
            queue: Mutex::default(),
            suspended: Mutex::default(),
            idle_labs: Mutex::default(),
            linked_run_owners: Mutex::default(),
            ended_at: Mutex::default(),
        }))
    }

    /// The set-up of a learner's first lab.
    pub fn initial_setup(&self) -> Setup {
        self.0.initial_setup.clone()
    }

    /// Saves the runs of the sessions that a server crash interrupted. Call this once, before any session is opened.
    pub async fn recover(&self) {
        let interrupted = match journal::read_interrupted(&self.0.journal_folder) {
            Ok(interrupted) => interrupted,
            Err(error) => return tracing::error!(%error, "interrupted runs cannot be read"),
        };
        for mut run in interrupted {
            crate::upgrade::log(&mut run.events);
            match self.0.archive.save(Some(&run.owner), &run.events).await {
                Ok(_) => run.discard(),
                Err(error) => {
                    tracing::error!(%error, "an interrupted run could not be stored; its journal is kept on disk")
                }
            }
        }
        if let Err(error) = self.restore_setups().await {
            tracing::warn!(%error, "the learners' latest set-ups cannot be read, so their labs start with the default");
        }
    }

    /// The learner's lab session. If there is none, opens one with the previous lab's set-up, or the default.
    pub async fn open(&self, owner: &str) -> Result<Arc<LiveSession>, OpenError> {
        let previous = self.0.suspended.lock().get(owner).map(|(_, setup)| setup.clone());
        self.open_with(owner, previous.unwrap_or_else(|| self.initial_setup())).await
    }

    /// The learner's lab session. Opens one with the given set-up if there is none.
    pub async fn open_with(&self, owner: &str, setup: Setup) -> Result<Arc<LiveSession>, OpenError> {
        if let Some(live) = self.find(owner) {
            live.note_activity();
            return Ok(live);
        }
        self.open_lab(owner, setup, false).await
    }

    /// Opens a new lab session in place of the learner's present one, if they have one.
    pub async fn replace(&self, owner: &str, setup: Setup) -> Result<Arc<LiveSession>, OpenError> {
        self.open_lab(owner, setup, true).await
    }

    async fn open_lab(&self, owner: &str, setup: Setup, should_replace: bool) -> Result<Arc<LiveSession>, OpenError> {
        let reservation = self.reserve(owner)?;
        run_detached(async move {
            let LabReservation { sessions, owner } = &reservation;
            let _guard = sessions.0.opening_locks.lock(owner).await;
            let old = match sessions.find(owner) {
                Some(live) if !should_replace => return Ok(live),
                old => old,
            };
            let purpose = Purpose::Lab { chosen: Box::new(setup.clone()), incident: None };
            let live = sessions.open_session(owner, purpose, setup, Vec::new(), old.as_deref()).await?;
            if let Some(old) = old {
                old.close_as(CloseReason::Replaced).await;
            }
            if should_replace {
                sessions.0.suspended.lock().remove(owner);
            }
            Ok(live)
        })
        .await
    }

    fn reserve(&self, owner: &str) -> Result<LabReservation, OpenError> {
        let mut queue = self.0.queue.lock();
        match queue.position(owner, self.labs(), &self.0.lab_owners(), Instant::now()) {
            0 => queue.reserve(owner),
            position => return Err(OpenError::InLine { position }),
        }
        Ok(LabReservation { sessions: self.clone(), owner: owner.to_owned() })
    }

    /// Adds the learner to the waiting queue if needed, and returns their position. 0 means that they can open a lab
    /// session now.
    pub fn wait_in_queue(&self, owner: &str) -> usize {
        self.0.queue.lock().position(owner, self.labs(), &self.0.lab_owners(), Instant::now())
    }

    /// The maximum number of concurrent sessions on the lab page.
    pub fn labs(&self) -> usize {
        self.0.limits.sessions
    }

    pub fn limits(&self) -> Limits {
        self.0.limits
    }

    /// Opens a session for a page other than the lab, such as the lesson. The caller limits their number, and must not
    /// cancel the future.
    pub async fn open_labelled(
        &self,
        owner: &str,
        label: SessionLabel,
        setup: Setup,
    ) -> Result<Arc<LiveSession>, OpenError> {
        self.open_session(owner, Purpose::Page(label), setup, Vec::new(), None).await
    }

    /// Refuses a run that needs what this server lacks.
    pub fn check(&self, setup: &Setup, actions: &[Action]) -> Result<(), OpenError> {
        if setup.needs_scripts() {
            return Err(OpenError::Lacking(domain::strategy::your_lock::ONLY_IN_HOMEWORK));
        }
        self.0
            .lab
            .missing_capabilities()
            .needed_by_run(setup, actions)
            .map_or(Ok(()), |lack| Err(OpenError::Lacking(lack.text())))
    }

    /// Opens a session, and sets its scene with `opening`. The session `old` goes on if that fails, and otherwise the
    /// caller closes it.
    async fn open_session(
        &self,
        owner: &str,
        purpose: Purpose,
        setup: Setup,
        opening: Vec<Action>,
        old: Option<&LiveSession>,
    ) -> Result<Arc<LiveSession>, OpenError> {
        self.check(&setup, &opening)?;
        let (connections, replacement_order) = match old {
            Some(old) => old.reserve_successor(&setup).await?,
            None => connections::reserve_new(&self.0.lab, &setup, None).await?,
        };
        let start = Box::pin(async {
            let live = LiveSession::open(&self.0, owner, purpose, setup, connections).await?;
            if !opening.is_empty()
                && let Err(error) = live.open_with(opening).await
            {
                live.discard().await;
                return Err(error);
            }
            Ok(live)
        });
        let live = match old {
            Some(old) if replacement_order == ReplacementOrder::OldRunEndsFirst => {
                Box::pin(old.close_stores_for(start)).await?
            }
            _ => start.await?,
        };
        self.0.open_sessions.lock().push(live.clone());
        tokio::spawn(watchdog::supervise(live.clone()));
        Ok(live)
    }

    /// Finds the learner's lab session.
    pub fn find(&self, owner: &str) -> Option<Arc<LiveSession>> {
        self.0
            .open_sessions
            .lock()
            .iter()
            .find(|live| live.owner() == owner && live.tag().is_none() && !live.is_over())
            .cloned()
    }

    /// Finds the live session that continues run `id`, which is one of the session's earlier log segments.
    pub fn continuing(&self, id: &str) -> Option<Arc<LiveSession>> {
        self.0.open_sessions.lock().iter().find(|live| live.continues(id)).cloned()
    }

    /// The session whose current log segment has this id.
    pub fn get(&self, id: &str) -> Option<Arc<LiveSession>> {
        self.0.open_sessions.lock().iter().find(|live| live.id() == id).cloned()
    }

    /// The number of open sessions.
    pub fn count(&self) -> usize {
        self.0.open_sessions.lock().len()
    }

    /// Closes and stores all sessions, before the server ends.
    pub async fn close_all(&self) {
        let all = self.0.open_sessions.lock().clone();
        join_all(all.iter().map(|live| live.close_as(CloseReason::ServerStopped))).await;
    }
}

/// Makes a learner's lab session count toward the session limit while it is still starting. Dropping this value ends
/// the reservation.
struct LabReservation {
    sessions: Sessions,
    owner: String,
}

impl Drop for LabReservation {
    fn drop(&mut self) {
        self.sessions.0.queue.lock().release(&self.owner);
    }
}

/// Opens a session in its own task, so that a client that disconnects does not leave it half open.
async fn run_detached(
    opening: impl Future<Output = Result<Arc<LiveSession>, OpenError>> + Send + 'static,
) -> Result<Arc<LiveSession>, OpenError> {
    tokio::spawn(opening).await.unwrap_or_else(|error| Err(OpenError::Lab(error.to_string())))
}

impl Shared {
    fn lab_owners(&self) -> Vec<String> {
        self.open_sessions
            .lock()
            .iter()
            .filter(|live| live.tag().is_none() && !live.is_over())
            .map(|live| live.owner().to_owned())
            .collect()
    }

    /// Notes the end of a learner's lab, and forgets the learners who have not come back.
    fn note_departure(&self, owner: &str) {
        let current_owners = self.lab_owners();
        let mut ended_at = self.ended_at.lock();
        ended_at.insert(owner.to_owned(), Instant::now());
        let is_gone = |other: &String, at: &mut Instant| {
            other != owner && at.elapsed() >= self.limits.retention && !current_owners.contains(other)
        };
        let gone: BTreeMap<String, Instant> = ended_at.extract_if(.., is_gone).collect();
        self.suspended.lock().retain(|other, _| !gone.contains_key(other));
        self.idle_labs.lock().retain(|other, _| !gone.contains_key(other));
        self.linked_run_owners.lock().retain(|_, other| !gone.contains_key(other));
    }

    /// Saves a finished log segment to the database, then deletes its journal file.
    async fn store(&self, owner: &str, log: &Log, journal: Option<Journal>) {
        match self.archive.save(Some(owner), &log.after(0)).await {
            Ok(_) => drop(journal.map(Journal::discard)),
            Err(error) => tracing::error!(%error, "a run could not be saved to the database; its journal file is kept"),
        }
    }
}

/// Names a session that is opened outside the lab page, for example by the lesson.
#[derive(Clone, Debug)]
pub struct SessionLabel {
    /// The run's id, which a page may know before the session opens.
    pub id: RunId,
    /// What the session belongs to, such as `lesson/3/both`.
    pub tag: String,
    /// The title shown in the list of stored runs.
    pub title: String,
}
