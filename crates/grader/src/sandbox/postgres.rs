//! The Postgres cluster in which one submission runs. It is copied from a template cluster.
//!
//! The learner's role owns nothing. It cannot sleep, lock or notify, and writes only where the exercise allows it. It
//! can change its own timeouts, but not the kernel's resource limits. So the grader terminates a session that takes too
//! long, and kills the whole cluster if that fails.

use std::time::Duration;

use engine::arena::embedded::POSTGRES;
use engine::error::LabError;
use engine::lab::Lab;
use engine::stores::cluster::{Cluster, PostgresLauncher};
use engine::stores::programs::PostgresPrograms;
use engine::stores::template::{Template, TemplateRecipe};
use engine::stores::{StoreStartError, memory};
use engine::warden::Process;
use engine::warden::limits::ResourceLimits;
use nix::sys::signal::Signal;
use sqlx::postgres::PgConnectOptions;
use sqlx::{AssertSqlSafe, ConnectOptions, Connection, PgConnection};
use tokio::time::timeout;

use super::SandboxFolder;
use super::wire::PostgresSession;

/// The name of the sandbox's only database.
const DATABASE: &str = "attempt";
/// The Postgres role that runs the learner's statements.
const LEARNER_ROLE: &str = "hw_learner";
/// The Postgres role that the grader uses to simulate a competing scheduler replica.
const GRADER_ROLE: &str = "hw_grader";

/// The sandbox's Postgres settings: resource limits, and options that make it faster.
const SERVER_SETTINGS: &str = "\
listen_addresses = ''
unix_socket_permissions = 0700
max_connections = 24
superuser_reserved_connections = 6
shared_buffers = 8MB
work_mem = 4MB
temp_file_limit = 16MB
max_prepared_transactions = 0
max_worker_processes = 0
max_parallel_workers = 0
max_parallel_workers_per_gather = 0
jit = off
autovacuum = off
max_stack_depth = 1MB
deadlock_timeout = 100ms
fsync = off
full_page_writes = off
wal_level = minimal
max_wal_senders = 0
min_wal_size = 2MB
max_wal_size = 16MB
dynamic_shared_memory_type = mmap
log_min_messages = fatal
log_min_error_statement = panic
timezone = 'UTC'
log_timezone = 'UTC'
datestyle = 'iso, mdy'
";

/// Makes backends end soon after their client has disconnected. Only Postgres 14 and later have this setting.
const CONNECTION_CHECK: &str = "client_connection_check_interval = 500\n";

/// The timeouts with which every session starts.
const SESSION_OPTIONS: &str =
    "-c statement_timeout=2s -c lock_timeout=1500ms -c idle_in_transaction_session_timeout=10s";

/// For each process of the cluster: 512 MB of memory, and files of at most 64 MB.
const LIMITS: ResourceLimits = ResourceLimits { memory_kb: Some(512 * 1024), file_blocks: Some(128 * 1024) };

/// The timeout for opening the grader's own connection, and for terminating a session's backend.
const QUERY_TIMEOUT: Duration = Duration::from_secs(5);
/// How long the cluster may take to shut down.
const SHUTDOWN_TIMEOUT: Duration = Duration::from_secs(1);

/// Returns the configuration of the template cluster that sandboxes are copied from.
fn template_recipe(version: (u32, u32)) -> TemplateRecipe {
    let connection_check = if version >= (14, 0) { CONNECTION_CHECK } else { "" };
    TemplateRecipe {
        kind: "homework",
        settings: format!("{SERVER_SETTINGS}{connection_check}"),
        logins: "local attempt hw_learner,hw_grader trust",
        format: "2",
        sources: vec![TEMPLATE_SQL.as_bytes().to_vec()],
        fill: |cluster| Box::pin(fill_template(cluster)),
    }
}

/// SQL that creates the roles, the audit log, and the gate at which the grader can pause a statement.
const TEMPLATE_SQL: &str = include_str!("sandbox.sql");

/// Prepares the template. Each database consists of some 300 files that are copied for every submission, so the
/// template keeps only one database.
async fn fill_template(cluster: &Cluster) -> Result<(), StoreStartError> {
    let mut admin = cluster.superuser("template1").connect().await?;
    sqlx::raw_sql(AssertSqlSafe(format!("alter database postgres rename to {DATABASE}"))).execute(&mut admin).await?;
    admin.close().await?;
    let mut admin = cluster.superuser(DATABASE).connect().await?;
    let allow_dropping_templates =
        "alter database template0 is_template false; alter database template1 is_template false";
    for sql in
        [allow_dropping_templates, "drop database template0", "drop database template1", TEMPLATE_SQL, "vacuum analyze"]
    {
        sqlx::raw_sql(sql).execute(&mut admin).await?;
    }
    // Checkpoint twice, so that Postgres removes its old WAL segments and the template stays small.
    for _ in 0..2 {
        sqlx::raw_sql("checkpoint").execute(&mut admin).await?;
    }
    admin.close().await?;
    Ok(())
}

/// The Postgres binaries and template cluster that all sandboxes share. Created once per lab.
#[derive(Clone, Debug)]
pub struct SandboxFactory {
    launcher: PostgresLauncher,
    template: Template,
}

impl SandboxFactory {
    /// Locates the Postgres binaries, and creates the template cluster if it is missing.
    pub async fn open(lab: &Lab) -> Result<SandboxFactory, LabError> {
        // Submissions never run on an external database server, so grading always needs a local Postgres installation.
        let postgres = PostgresPrograms::find()?;
        let recipe = template_recipe(postgres.postgres.version);
        let (warden, user) = (lab.warden().clone(), lab.store_user().cloned());
        let launcher = PostgresLauncher { warden, postgres, user, limits: ResourceLimits::default() };
        let template = lab.template(&recipe, &launcher).await?;
        Ok(SandboxFactory { launcher: PostgresLauncher { limits: LIMITS, ..launcher }, template })
    }
}

pub struct PostgresSandbox {
    cluster: Cluster,
    process: Process,
    admin: PgConnection,
    /// The sandbox's folder, which is removed after Postgres exits. `None` once the sandbox is closed.
    folder: Option<SandboxFolder>,
}

impl PostgresSandbox {
    /// Starts a cluster and creates the exercise's tables.
    pub async fn open(lab: &Lab, factory: &SandboxFactory, schema: &'static str) -> Result<PostgresSandbox, LabError> {
        let folder = SandboxFolder::new(lab)?;
        let data = folder.path.join(POSTGRES);
        let (template, user, to) = (factory.template.clone(), factory.launcher.user.clone(), data.clone());
        let copied = tokio::task::spawn_blocking(move || template.copy(&to, user.as_ref())).await;
        copied.map_err(|error| LabError::Lab(error.to_string()))??;
        let cluster = Cluster {
            data,
            sockets: folder.sockets.folder().to_owned(),
            log: folder.path.join("postgres.log"),
            password: factory.template.password().to_owned(),
        };
        let process = cluster.start(&factory.launcher).await?;
        // Disable statement logging. On a busy machine, slow-statement warnings would flood the log.
        let options = cluster.superuser(DATABASE).disable_statement_logging().options([
            ("statement_timeout", "4s"),
            ("lock_timeout", "4s"),
            // Turns the audit triggers off: the grader's own changes are not logged.
            ("session_replication_role", "replica"),
        ]);
        let opened = async {
            let mut admin = connect(options).await?;
            sqlx::raw_sql(schema).execute(&mut admin).await?;
            Ok(admin)
        };
        match opened.await {
            Ok(admin) => Ok(PostgresSandbox { cluster, process, admin, folder: Some(folder) }),
            Err(error) => {
                shut_down(process, cluster, folder).await;
                Err(error)
            }
        }
    }

    /// The grader's administrative connection.
    pub fn admin(&mut self) -> &mut PgConnection {
        &mut self.admin
    }

    /// Opens a session with the learner's role.
    pub async fn learner(&self) -> Result<PostgresSession, String> {
        PostgresSession::open(&self.cluster.socket(), LEARNER_ROLE, DATABASE, SESSION_OPTIONS).await
    }

    /// Opens a session with the grader's database role. The grader uses it to simulate a competing scheduler replica.
    pub async fn grader(&self) -> Result<PostgresSession, String> {
        PostgresSession::open(&self.cluster.socket(), GRADER_ROLE, DATABASE, SESSION_OPTIONS).await
    }

    /// Terminates a session's backend. Returns `false` if the backend survives, which makes the sandbox unusable.
    pub async fn terminate(&mut self, pid: u32) -> bool {
        let query = sqlx::query_scalar::<_, bool>("select pg_terminate_backend($1, 1000)").bind(pid as i32);
        matches!(timeout(QUERY_TIMEOUT, query.fetch_one(&mut self.admin)).await, Ok(Ok(true)))
    }

    /// Ends the cluster and removes its folder.
    pub async fn close(mut self) {
        if let Some(folder) = self.folder.take() {
            shut_down(self.process.clone(), self.cluster.clone(), folder).await;
        }
    }
}

impl Drop for PostgresSandbox {
    fn drop(&mut self) {
        let Some(folder) = self.folder.take() else { return };
        // No tokio runtime means that the lab is exiting. The warden then kills the cluster.
        if let Ok(runtime) = tokio::runtime::Handle::try_current() {
            runtime.spawn(shut_down(self.process.clone(), self.cluster.clone(), folder));
        }
    }
}

async fn shut_down(process: Process, cluster: Cluster, folder: SandboxFolder) {
    // Send SIGQUIT first, so that Postgres releases its shared memory. Then kill the processes that are left.
    let _ = process.end(Signal::SIGQUIT, SHUTDOWN_TIMEOUT).await;
    if let Err(error) = process.kill().await
        && process.exit().is_none()
    {
        tracing::warn!(%error, "the Postgres of a sandbox could not be killed");
    }
    memory::free(&cluster.data);
    drop(folder);
}

async fn connect(options: PgConnectOptions) -> Result<PgConnection, LabError> {
    match timeout(QUERY_TIMEOUT, options.connect()).await {
        Ok(connection) => Ok(connection?),
        Err(_) => Err(LabError::Silent { what: "the sandbox's Postgres".to_owned(), limit: QUERY_TIMEOUT }),
    }
}
