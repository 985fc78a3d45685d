//! The control plane: the Postgres database that stores learners, their progress, and finished runs. It has normal
//! durability, and faults never touch it. It is either a private Postgres in the data folder, or a database that the
//! user names. It starts when it is first needed, so `aegis run` works without it.
//!
//! | module | content |
//! |---|---|
//! | [`archive`] | saves, lists and opens finished runs |
//! | `cluster`, `cluster_folder` | the private Postgres, and its files |
//! | `connect` | reaches the user's database, with TLS or without |
//! | [`drafts`] | drafts, and those that were replaced |
//! | [`homework`] | submissions |
//! | [`homework_file`], [`progress_file`] | what a progress file takes out of the database, and adds to it |
//! | [`learners`] | learners and progress |
//! | [`lesson`] | answers and proofs of the lesson |
//! | [`matrix`] | predictions and measured cells |
//! | [`place`] | chooses between the private Postgres and the user's database |
//! | [`runs`] | finished runs and their logs |
//! | [`submission`] | stores submissions with their results |
//! | `verdict` | what is stored about a run's result |

/// Implements `FromRow` for a struct: reads each field from the column of the same name.
macro_rules! from_row {
    ($name:ident: $($field:ident),+) => {
        impl sqlx::FromRow<'_, sqlx::postgres::PgRow> for $name {
            fn from_row(row: &sqlx::postgres::PgRow) -> sqlx::Result<Self> {
                Ok(Self { $($field: sqlx::Row::try_get(row, stringify!($field))?),+ })
            }
        }
    };
}

pub mod archive;
mod cluster;
pub(crate) mod cluster_folder;
mod connect;
pub mod drafts;
pub mod homework;
pub mod homework_file;
pub mod learners;
pub mod lesson;
pub mod matrix;
pub mod place;
pub mod progress_file;
pub mod runs;
pub mod submission;
pub(crate) mod verdict;

use std::sync::{Arc, LazyLock};
use std::time::Duration;

use engine::address;
use engine::error::LabError;
use engine::lab::{Lab, LabConfig};
use sqlx::migrate::{MigrateError, Migrator};
use sqlx::postgres::{PgConnectOptions, PgPoolOptions};
use sqlx::{Connection, PgPool};
use tokio::sync::OnceCell;
use tokio::time::timeout;

use cluster::PrivatePostgres;
use cluster_folder::ClusterFolder;
use place::Place;

static MIGRATIONS: LazyLock<Migrator> = LazyLock::new(|| engine::migrations::embedded("control"));

const CONNECT_TIMEOUT: Duration = Duration::from_secs(5);
/// Connections are closed after this time without use, because each one is a Postgres process.
const IDLE_TIMEOUT: Duration = Duration::from_secs(10);
/// How long [`Control::ping`] waits.
const PING_TIMEOUT: Duration = Duration::from_secs(1);
const STATEMENT_TIMEOUT_MS: &str = "10000";
const NEWER_DATA: &str = "a newer Aegis has written the learners' data; install that one, or choose other data";

pub struct Control {
    pool: PgPool,
    private_postgres: Option<PrivatePostgres>,
    place: Place,
}

impl Control {
    /// Returns the lab's control plane, and starts it at the first call. It closes with the lab.
    pub async fn of(lab: &Lab) -> Result<Arc<Control>, LabError> {
        let start = async || {
            let control = Arc::new(match Place::choose(lab.config()).await? {
                Place::Database { variable, url } => Control::in_database(variable, url).await?,
                place @ Place::Private { .. } => Control::start_private(lab, place).await?,
            });
            if let Err(error) = Box::pin(crate::upgrade::database(&control)).await {
                control.close().await;
                return Err(error);
            }

            let closing = control.clone();
            lab.before_close(async move { closing.close().await }).await;
            Ok(control)
        };
        lab.extension::<OnceCell<Arc<Control>>>().get_or_try_init(|| Box::pin(start())).await.cloned()
    }

    /// Connects to the user's database, or to the private Postgres of a running server. Returns `None` if the data
    /// folder has progress, but no server. Creates nothing where no lab has been.
    pub async fn already_running(config: &LabConfig) -> Result<Option<Control>, LabError> {
        let place = Place::choose(config).await?;
        let nothing_here = |what: &str| {
            LabError::Config(format!("{what} has no progress. Name the lab's data with --data-dir or --database-url"))
        };

        let control = match &place {
            Place::Database { variable, url } if place::is_ours(variable, url).await? => {
                Control::in_database(variable, url.clone()).await?
            }
            Place::Database { url, .. } => return Err(nothing_here(&address::without_password(url))),
            Place::Private { folder, .. } => {
                let files = ClusterFolder::in_data_folder(folder);
                if files.version()?.is_none() {
                    return Err(nothing_here(&folder.display().to_string()));
                }
                let Some(options) = cluster::of_running_server(&files)? else { return Ok(None) };
                Control { pool: open_pool_and_migrate(options).await?, private_postgres: None, place }
            }
        };
        Box::pin(crate::upgrade::database(&control)).await?;
        Ok(Some(control))
    }

    pub async fn at(url: &str) -> Result<Control, LabError> {
        Control::in_database(place::AEGIS_URL_VARIABLE, url.to_owned()).await
    }

    async fn in_database(variable: &'static str, url: String) -> Result<Control, LabError> {
        let (connection, options) = connect::connect(variable, &url).await?;
        connection.close().await?;
        let pool =
            open_pool_and_migrate(options).await.map_err(|error| address::connection_error(variable, &url, error))?;
        Ok(Control { pool, private_postgres: None, place: Place::Database { variable, url } })
    }

    /// Start a private Postgres in the data folder.
    async fn start_private(lab: &Lab, place: Place) -> Result<Control, LabError> {
        let private = PrivatePostgres::start(lab).await?;
        match open_pool_and_migrate(private.options()).await {
            Ok(pool) => Ok(Control { pool, private_postgres: Some(private), place }),
            Err(error) => {
                private.stop().await;
                Err(error)
            }
        }
    }

    pub fn place(&self) -> &Place {
        &self.place
    }

    pub fn pool(&self) -> &PgPool {
        &self.pool
    }

    /// Check that the database responds within a second.
    pub async fn ping(&self) -> Result<(), LabError> {
        match timeout(PING_TIMEOUT, sqlx::query("select 1").execute(&self.pool)).await {
            Ok(answered) => Ok(answered.map(drop)?),
            Err(_) => Err(LabError::Silent { what: "the control plane".to_owned(), limit: PING_TIMEOUT }),
        }
    }

    /// Close all connections, and shut down the private Postgres if there is one.
    pub async fn close(&self) {
        self.pool.close().await;
        if let Some(private) = &self.private_postgres {
            private.stop().await;
        }
    }
}

async fn open_pool_and_migrate(options: PgConnectOptions) -> Result<PgPool, LabError> {
    let options = options
        .application_name("aegis")
        .options([("statement_timeout", STATEMENT_TIMEOUT_MS), ("idle_in_transaction_session_timeout", "30000")]);
    let pool = PgPoolOptions::new().max_connections(10).acquire_timeout(CONNECT_TIMEOUT).idle_timeout(IDLE_TIMEOUT);
    let pool = pool.connect_with(options).await?;
    match MIGRATIONS.run(&pool).await {
        Ok(()) => Ok(pool),
        Err(MigrateError::VersionMissing(_)) => Err(LabError::Lab(NEWER_DATA.to_owned())),
        Err(error) => Err(error.into()),
    }
}
