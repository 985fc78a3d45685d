//! [`Lab`] owns the shared resources of an `aegis` process: the warden, the data folder, the store
//! configuration, and one prepared run environment (arena). A command opens one `Lab` when it starts, and closes it
//! when it ends.

use std::any::{Any, TypeId};
use std::collections::{BTreeMap, HashMap};
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::sync::atomic::{AtomicU32, Ordering};
use std::time::Duration;

use domain::capability::MissingCapabilities;
use domain::ids::Endpoint;
use domain::setup::NodeSetup;
use futures_util::future::BoxFuture;
use tokio::sync::{Mutex, Semaphore};
use tokio::task::JoinHandle;
use tokio::time::timeout;

use crate::arena::budget::{ConnectionBudget, Reservation};
use crate::arena::embedded::EmbeddedConfig;
use crate::arena::{self, Arena, ArenaConfig, StoreConfig};
use crate::data_dir::{DataDir, LabFolder, PROCESSES};
use crate::disk;
use crate::error::LabError;
use crate::output;
use crate::starts::StartLimiter;
use crate::stores::coordinators::programs::InstalledCoordinator;
use crate::stores::programs::{self, PostgresPrograms};
use crate::stores::sockets::Sockets;
use crate::stores::template::{self, Template, TemplateRecipe};
use crate::stores::user::store_user;
use crate::stores::{cluster, private_folder};
use crate::warden::limits::ResourceLimits;
use crate::warden::platform::Platform;
use crate::warden::{User, Warden, open_files};

/// How long an orderly shutdown may take before every process is killed.
const SHUTDOWN_TIMEOUT: Duration = Duration::from_secs(8);
/// How long to wait for the rest of the shutdown after every process was killed.
const AFTER_KILL_TIMEOUT: Duration = Duration::from_secs(2);

/// Options that all commands with a lab share. Flatten this struct into a command's arguments.
#[derive(Clone, Debug, Default, clap::Args)]
pub struct LabConfig {
    /// Folder for the lab's data (default: the user's data folder).
    #[arg(long, value_name = "FOLDER", env = "AEGIS_DATA_DIR")]
    pub data_dir: Option<PathBuf>,
    /// URL of the Postgres database for learners and stored runs (default: the lab starts its own).
    #[arg(long, value_name = "URL", env = "AEGIS_DATABASE_URL", hide_env_values = true)]
    pub database_url: Option<String>,
    /// The variable `DATABASE_URL`. Unlike `database_url`, it may be meant for another program.
    #[arg(skip = std::env::var("DATABASE_URL").ok())]
    pub common_database_url: Option<String>,
    /// URL of a Postgres that all runs share, with a user who may create databases and roles (default: each run starts
    /// its own). Requires --redis-urls.
    #[arg(long, value_name = "URL", env = "AEGIS_POSTGRES_URL", hide_env_values = true)]
    pub postgres_url: Option<String>,
    /// URLs of five Redis nodes that all runs share, separated by commas. Requires --postgres-url.
    #[arg(long, value_name = "URLS", env = "AEGIS_REDIS_URLS", value_delimiter = ',', hide_env_values = true)]
    pub redis_urls: Vec<String>,
    /// The `aegis` executable that the warden and the replicas run. Defaults to the current executable.
    /// Tests override it.
    #[arg(skip)]
    pub aegis: Option<PathBuf>,
    /// Do not prepare the next run's stores in the background. For commands that do only one run.
    #[arg(skip)]
    pub no_spare_arena: bool,
    /// How many sets of stores may start at once. Only a server needs that, because the other commands have `--jobs`.
    #[arg(skip)]
    pub starts_at_once: Option<usize>,
}

pub struct Lab {
    pub starts: StartLimiter,
    config: LabConfig,
    arena_config: Arc<ArenaConfig>,
    data_dir: DataDir,
    folder: LabFolder,
    /// Number of the last subfolder that was handed out.
    last_folder_number: AtomicU32,
    /// The next run's stores, prepared in advance so that the run starts sooner. Their files are copied, but no process
    /// is started yet.
    spare_arena: Mutex<Option<JoinHandle<Result<Arena, LabError>>>>,
    /// A permit for each arena that may run. See [`Platform::max_arenas`].
    running_arenas: Arc<Semaphore>,
    /// Which of etcd and ZooKeeper have not been found so far.
    missing_coordinators: parking_lot::Mutex<Vec<Endpoint>>,
    /// What [`Lab::close`] does before it stops the warden.
    before_close: Mutex<Vec<BoxFuture<'static, ()>>>,
    extensions: parking_lot::Mutex<HashMap<TypeId, Arc<dyn Any + Send + Sync>>>,
}

/// Refuse to start if `PGOPTIONS` is set: every Postgres client would apply it, which changes how the lab's own stores
/// behave.
pub fn check_environment() -> Result<(), LabError> {
    match std::env::var_os("PGOPTIONS") {
        Some(options) if !options.is_empty() => Err(LabError::Config(
            "PGOPTIONS is set, and would change how the lab's own Postgres behaves. Start the lab without it: \
             env -u PGOPTIONS ..."
                .to_owned(),
        )),
        _ => Ok(()),
    }
}

impl Lab {
    /// Finds the store programs, cleans up after crashed labs, and starts the warden. The first call also
    /// creates the Postgres template cluster, which takes a few seconds.
    pub async fn open(config: LabConfig) -> Result<Arc<Lab>, LabError> {
        // Small runs work with a low limit, so this does not stop the lab.
        if let Err(error) = open_files::raise_limit() {
            output::error(error);
        }
        let user = store_user()?;
        let shared = match (&config.postgres_url, config.redis_urls.as_slice()) {
            (None, []) => None,
            (Some(postgres), [_, ..]) => Some(arena::shared::SharedConfig::find(postgres, &config.redis_urls).await?),
            _ => {
                return Err(LabError::Config(
                    "set both AEGIS_POSTGRES_URL and AEGIS_REDIS_URLS, or neither".to_owned(),
                ));
            }
        };
        let programs = match &shared {
            Some(shared) => {
                shared.advice().iter().for_each(output::error);
                None
            }
            None => {
                check_environment()?;
                Some((PostgresPrograms::find()?, programs::find_redis()?))
            }
        };
        let aegis = match &config.aegis {
            Some(aegis) => aegis.clone(),
            None => std::env::current_exe().map_err(|error| LabError::Lab(error.to_string()))?,
        };
        let data_dir = DataDir::open(config.data_dir.as_deref(), user.as_ref())?;
        let folder = data_dir.new_lab(shared.as_ref()).await?;
        let warden = Warden::start(&aegis, &folder.path().join(PROCESSES)).await?;
        let stores = match (shared, programs) {
            (Some(shared), _) => StoreConfig::Shared(Box::new(shared)),
            (None, Some(programs)) => {
                let stores = private_stores(programs, &warden, user.as_ref(), &data_dir, &folder).await;
                let stores = stores.map_err(|error| error.or_full_disk(data_dir.root()))?;
                StoreConfig::Embedded(EmbeddedConfig { used: Some(Arc::default()), ..stores })
            }
            (None, None) => return Err(LabError::Lab("no stores were configured".to_owned())),
        };
        let max_arenas = match stores {
            StoreConfig::Embedded(_) => Platform::current().max_arenas(),
            StoreConfig::Shared(_) => None,
        };
        let lab = Lab {
            starts: StartLimiter::new(config.starts_at_once),
            config,
            arena_config: Arc::new(ArenaConfig { warden, aegis, user, stores, sandbox: None }),
            data_dir,
            folder,
            last_folder_number: AtomicU32::new(0),
            spare_arena: Mutex::new(None),
            running_arenas: Arc::new(Semaphore::new(max_arenas.unwrap_or(Semaphore::MAX_PERMITS))),
            missing_coordinators: parking_lot::Mutex::new(Endpoint::COORDINATORS.into()),
            before_close: Mutex::default(),
            extensions: parking_lot::Mutex::default(),
        };
        if !lab.config.no_spare_arena {
            *lab.spare_arena.lock().await = Some(lab.spawn_arena(lab.arena_config.clone()));
        }
        Ok(Arc::new(lab))
    }

    /// Starts the stores for one run: Postgres and all Redis nodes. `setups` holds the settings of the Redis nodes.
    pub async fn arena(&self, setups: &BTreeMap<String, NodeSetup>) -> Result<Arena, LabError> {
        self.arena_with_nodes(setups, (1..=Endpoint::REDIS_NODES).collect()).await
    }

    /// Like [`Lab::arena`], but starts only the Redis nodes that are listed in `nodes` or configured in `setups`.
    pub async fn arena_with_nodes(
        &self,
        setups: &BTreeMap<String, NodeSetup>,
        nodes: Vec<u8>,
    ) -> Result<Arena, LabError> {
        if self.arena_config.warden.is_gone() {
            return Err(LabError::WardenGone);
        }
        self.start(self.prepared_arena().await?, setups.clone(), nodes).await
    }

    /// Starts an arena whose Postgres has the data that [`Arena::keep_postgres`] left in `kept`. Starts no Redis node.
    pub async fn arena_from(&self, kept: &Path) -> Result<Arena, LabError> {
        let mut config = ArenaConfig::clone(&self.arena_config);
        let StoreConfig::Embedded(stores) = &mut config.stores else {
            return Err(LabError::NotApplicable("a copy of a shared Postgres"));
        };
        stores.template = stores.template.continued_in(kept);
        stores.used = None;
        let arena = join(self.spawn_arena(Arc::new(config))).await?;
        self.start(arena, BTreeMap::new(), Vec::new()).await
    }

    /// Starts stores for a learner's scripts. They are private even if the lab's other runs share theirs.
    pub async fn sandbox_arena(&self, sandbox: arena::SandboxConfig) -> Result<Arena, LabError> {
        let mut config = ArenaConfig { sandbox: Some(sandbox), ..ArenaConfig::clone(&self.arena_config) };
        if !self.has_private_stores() {
            let programs = (PostgresPrograms::find()?, programs::find_redis()?);
            let stores = private_stores(programs, self.warden(), self.store_user(), &self.data_dir, &self.folder);
            config.stores = StoreConfig::Embedded(stores.await?);
        }
        let arena = join(self.spawn_arena(Arc::new(config))).await?;
        self.start(arena, BTreeMap::new(), vec![1]).await
    }

    async fn start(
        &self,
        arena: Arena,
        setups: BTreeMap<String, NodeSetup>,
        nodes: Vec<u8>,
    ) -> Result<Arena, LabError> {
        // Postgres would keep trying until its time is up.
        if let Some(why) = disk::full_disk_message(arena.folder()) {
            arena.close().await;
            return Err(LabError::DiskFull(why));
        }
        let permit = self.running_arenas.clone().acquire_owned().await.ok();
        // A separate task finishes the start even if the caller is cancelled, so that no store is left half started.
        join(tokio::spawn(async move {
            if let Err(error) = arena.start(&setups, &nodes, permit).await {
                let error = error.or_full_disk(arena.folder());
                arena.close().await;
                return Err(error);
            }
            Ok(arena)
        }))
        .await
    }

    /// Returns a run's stores, not yet started. Takes the spare set if there is one, and prepares a new spare in the
    /// background.
    async fn prepared_arena(&self) -> Result<Arena, LabError> {
        let spare = {
            let mut slot = self.spare_arena.lock().await;
            let spare = slot.take();
            if !self.config.no_spare_arena {
                *slot = Some(self.spawn_arena(self.arena_config.clone()));
            }
            spare
        };
        if let Some(spare) = spare {
            match join(spare).await {
                Ok(arena) => return Ok(arena),
                // A warning is enough. The code below tries again, and returns the error if that fails too.
                Err(error) => tracing::warn!(%error, "could not prepare spare stores for the next run"),
            }
        }
        join(self.spawn_arena(self.arena_config.clone())).await
    }

    /// Creates an empty reservation of Postgres connections for a run. Connections are limited only if runs share one
    /// Postgres. Otherwise, reserving never blocks.
    pub fn new_reservation(&self) -> Reservation {
        match &self.arena_config.stores {
            StoreConfig::Shared(shared) => shared.budget().empty_reservation(),
            StoreConfig::Embedded(_) => ConnectionBudget::new(usize::MAX).empty_reservation(),
        }
    }

    /// Prepares a run's stores in a separate task. If the caller is cancelled, the task still finishes and drops them,
    /// so nothing is left half prepared.
    fn spawn_arena(&self, config: Arc<ArenaConfig>) -> JoinHandle<Result<Arena, LabError>> {
        let (folder, root) = (self.new_folder(), self.data_dir.root().to_owned());
        tokio::spawn(async move { Arena::prepare(config, folder).await.map_err(|error| error.or_full_disk(&root)) })
    }

    /// Returns an unused path inside the lab's folder. The caller must create the subfolder and remove it afterwards.
    pub fn new_folder(&self) -> PathBuf {
        let number = self.last_folder_number.fetch_add(1, Ordering::Relaxed) + 1;
        self.folder.path().join(number.to_string())
    }

    pub fn warden(&self) -> &Warden {
        &self.arena_config.warden
    }

    /// Returns the lab's shared instance of `T`, creating it on first use. This lets higher-level modules keep state
    /// for the lifetime of the lab.
    pub fn extension<T: Any + Default + Send + Sync>(&self) -> Arc<T> {
        let mut extensions = self.extensions.lock();
        let value = extensions.entry(TypeId::of::<T>()).or_insert_with(|| Arc::new(T::default())).clone();
        value
            .downcast()
            .unwrap_or_else(|_| unreachable!("an extension is always stored under the `TypeId` of its type"))
    }

    /// Returns the Postgres template cluster for `recipe`, creating it if needed.
    pub async fn template(
        &self,
        recipe: &TemplateRecipe,
        launcher: &cluster::PostgresLauncher,
    ) -> Result<Template, LabError> {
        template(recipe, &self.data_dir, &self.folder, launcher).await
    }

    /// Lets a store that is not part of a run shut down in order when the lab closes.
    pub async fn before_close(&self, close: impl Future<Output = ()> + Send + 'static) {
        self.before_close.lock().await.push(Box::pin(close));
    }

    pub fn config(&self) -> &LabConfig {
        &self.config
    }

    pub fn data_dir(&self) -> &DataDir {
        &self.data_dir
    }

    /// The user that stores run as. `None`: the same user as the lab.
    pub fn store_user(&self) -> Option<&User> {
        self.arena_config.user.as_ref()
    }

    /// Whether each run starts its own Postgres and Redis. Faults can pause or kill a store only in that case.
    pub fn has_private_stores(&self) -> bool {
        matches!(self.arena_config.stores, StoreConfig::Embedded(_))
    }

    /// Looks for a missing store each time, because it may be installed while the lab runs.
    pub fn missing_capabilities(&self) -> MissingCapabilities {
        if let StoreConfig::Shared(shared) = &self.arena_config.stores {
            return shared.missing_capabilities();
        }
        let mut missing_coordinators = self.missing_coordinators.lock();
        let (stores, missing) = missing_coordinators
            .iter()
            .filter_map(|store| Some((*store, InstalledCoordinator::find(*store).err()?)))
            .unzip();
        *missing_coordinators = stores;
        MissingCapabilities(missing)
    }

    /// Resolves when the warden has died. All stores and replicas die with it, so the lab is then unusable.
    pub async fn warden_died(&self) {
        self.arena_config.warden.gone().await;
    }

    /// Stops everything that the lab started, and removes its folder. The caller must close every [`Arena`] first.
    pub async fn close(&self) {
        self.finish_or_kill(async {
            if let Some(spare) = self.spare_arena.lock().await.take()
                && let Ok(arena) = join(spare).await
            {
                arena.close().await;
            }
            for close in self.before_close.lock().await.drain(..) {
                close.await;
            }
        })
        .await;
        if let Err(error) = self.arena_config.warden.close().await {
            tracing::warn!(%error, "the warden (process supervisor) did not exit in time");
        }
        if let StoreConfig::Shared(shared) = &self.arena_config.stores
            && !shared.drop_left_over(self.folder.path()).await
        {
            return;
        }
        self.folder.remove();
    }

    /// Waits for an orderly shutdown. If it takes too long, for example because the warden hangs, kills
    /// every process of the lab and gives the shutdown a moment to finish.
    pub async fn finish_or_kill(&self, shutdown: impl Future<Output = ()>) {
        let mut shutdown = std::pin::pin!(shutdown);
        if timeout(SHUTDOWN_TIMEOUT, &mut shutdown).await.is_ok() {
            return;
        }
        tracing::warn!("the shutdown took longer than {SHUTDOWN_TIMEOUT:?}; killing all processes");
        if let Err(error) = self.arena_config.warden.kill().await {
            tracing::error!(%error, "the warden (process supervisor) could not be killed");
        }
        if timeout(AFTER_KILL_TIMEOUT, shutdown).await.is_err() {
            tracing::warn!("the shutdown did not finish within {AFTER_KILL_TIMEOUT:?} after all processes were killed");
        }
    }
}

async fn private_stores(
    (postgres, redis): (PostgresPrograms, programs::InstalledProgram),
    warden: &Warden,
    user: Option<&User>,
    data_dir: &DataDir,
    folder: &LabFolder,
) -> Result<EmbeddedConfig, LabError> {
    let launcher = cluster::PostgresLauncher {
        warden: warden.clone(),
        postgres: postgres.clone(),
        user: user.cloned(),
        limits: ResourceLimits::default(),
    };
    let template = template(&template::arena(), data_dir, folder, &launcher).await?;
    Ok(EmbeddedConfig { postgres, redis, template, used: None })
}

async fn join(task: JoinHandle<Result<Arena, LabError>>) -> Result<Arena, LabError> {
    task.await.map_err(|error| LabError::Lab(error.to_string()))?
}

/// Returns the Postgres template cluster for `recipe`, creating it if needed. Locks the templates folder, because
/// another `aegis` process may be creating the same template.
async fn template(
    recipe: &TemplateRecipe,
    data_dir: &DataDir,
    lab: &LabFolder,
    launcher: &cluster::PostgresLauncher,
) -> Result<Template, LabError> {
    let templates = data_dir.templates();
    let _lock = data_dir.lock(&templates).await?;
    let socket_folder = lab.path().join(format!("template-{}", recipe.kind));
    if !socket_folder.exists() {
        private_folder(&socket_folder, launcher.user.as_ref())?;
    }
    let sockets = Sockets::for_folder(&socket_folder, launcher.user.as_ref())?;
    Ok(Template::ready(recipe, &templates, sockets.folder(), launcher).await?)
}
