//! Registers user-supplied locks ("own locks"). Only the command line loads one, so no web
//! page or uploaded file can choose a program to run. See `docs/own-lock.md`.

pub mod probe;

use std::collections::BTreeMap;
use std::hash::{DefaultHasher, Hash, Hasher};
use std::sync::Arc;

use domain::setup::StrategyName;
use domain::strategy::own::AdapterProfile;
use parking_lot::Mutex;

use crate::adapter::check::CheckReport;
use crate::error::LabError;
use crate::lab::Lab;
use crate::protocol::adapter::AdapterProgram;

/// A lock whose adapter follows the protocol well enough to be measured.
#[derive(Debug)]
pub struct OwnLock {
    pub name: String,
    pub program: AdapterProgram,
    pub profile: AdapterProfile,
    /// Whether the lock has no lease, and stays held even when its holder is killed.
    pub outlives_holder: bool,
    /// The mistakes that the protocol check found.
    pub problems: Vec<String>,
    /// What the check has seen, if the release does not free the lock. Only [`load_to_test`] accepts such a lock.
    pub never_freed: Option<String>,
    /// The program's [`version`] at the time of the check.
    checked_version: u64,
}

impl OwnLock {
    pub fn strategy(&self) -> StrategyName {
        format!("own/{}", self.name).into()
    }
}

#[derive(Debug, thiserror::Error)]
pub enum OwnError {
    #[error("own/{name} cannot be measured. {mistake}")]
    Adapter { name: String, mistake: String },
    #[error("user-supplied locks cannot run on shared stores; unset AEGIS_POSTGRES_URL and AEGIS_REDIS_URLS")]
    SharedStores,
    #[error(transparent)]
    Lab(#[from] LabError),
}

type Registry = Mutex<BTreeMap<String, Arc<OwnLock>>>;

/// Runs the protocol check on an adapter, and registers its lock for all later runs of the lab.
pub async fn load(lab: &Lab, name: &str, program: &AdapterProgram) -> Result<Arc<OwnLock>, OwnError> {
    let checked_version = version(program);
    register(lab, name, program, checked_version, probe::check(lab, program).await?, None)
}

/// Like [`load`], but also accepts a lock that its release does not free, so that a test can report that bug.
pub async fn load_to_test(lab: &Lab, name: &str, program: &AdapterProgram) -> Result<Arc<OwnLock>, OwnError> {
    let checked_version = version(program);
    let mut report = probe::check(lab, program).await?;
    let never_freed = report.failure.take_if(|_| report.is_never_freed);
    register(lab, name, program, checked_version, report, never_freed)
}

fn register(
    lab: &Lab,
    name: &str,
    program: &AdapterProgram,
    checked_version: u64,
    report: CheckReport,
    never_freed: Option<String>,
) -> Result<Arc<OwnLock>, OwnError> {
    let name = name.to_owned();
    if let Some(mistake) = report.failure {
        return Err(OwnError::Adapter { name, mistake });
    }
    let lock = Arc::new(OwnLock {
        name,
        program: program.clone(),
        profile: report.profile,
        outlives_holder: report.outlives_holder,
        problems: report.problems,
        never_freed,
        checked_version,
    });
    lab.extension::<Registry>().lock().insert(lock.name.clone(), lock.clone());
    Ok(lock)
}

pub async fn load_all(lab: &Lab, programs: &BTreeMap<String, AdapterProgram>) -> Result<(), OwnError> {
    for (name, program) in programs {
        load(lab, name, program).await?;
    }
    Ok(())
}

/// Returns the current version of a user-supplied lock. Reloads and rechecks its adapter if it was edited since the
/// last check.
pub async fn refreshed(lab: &Lab, lock: &Arc<OwnLock>) -> Result<Arc<OwnLock>, OwnError> {
    let lock = find(lab, &lock.strategy()).unwrap_or_else(|| lock.clone());
    if lock.checked_version == version(&lock.program) { Ok(lock) } else { load(lab, &lock.name, &lock.program).await }
}

pub fn all(lab: &Lab) -> Vec<Arc<OwnLock>> {
    lab.extension::<Registry>().lock().values().cloned().collect()
}

pub fn find(lab: &Lab, strategy: &StrategyName) -> Option<Arc<OwnLock>> {
    all(lab).into_iter().find(|lock| strategy.own() == Some(&lock.name))
}

/// A hash of the command line and the modification times of the files that it names. Used to detect an edited adapter.
pub fn version(program: &AdapterProgram) -> u64 {
    let mut hasher = DefaultHasher::new();
    for word in program.args.iter().chain([&program.command]) {
        (word, program.folder.join(word).metadata().and_then(|file| file.modified()).ok()).hash(&mut hasher);
    }
    hasher.finish()
}
