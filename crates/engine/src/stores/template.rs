//! A template is a Postgres cluster that is created once and then copied, for example for every run. Copying takes a
//! tenth of a second, while `initdb` and migrations take seconds. Each template is stored in the data folder under a
//! hash of its inputs. A process holds a shared file lock while it uses a template. Outdated templates are removed
//! unless they are locked.

use std::fs::{self, File};
use std::io;
use std::path::{Path, PathBuf};
use std::sync::{Arc, LazyLock};
use std::time::Duration;

use futures_util::future::BoxFuture;
use sha2::{Digest, Sha256};
use sqlx::migrate::Migrator;
use sqlx::postgres::{PgConnectOptions, PgPoolOptions};
use sqlx::{AssertSqlSafe, ConnectOptions, Connection, PgPool};

use super::cluster::{Cluster, DATABASE, LAB_LOGINS, PostgresLauncher, shut_down};
use super::copies::copy_tree;
use super::{StoreStartError, has_generated_name, private_folder, with_path, write_secret};
use crate::bank;
use crate::warden::User;

/// The schema of the database that a run's replicas use.
pub static ARENA: LazyLock<Migrator> = LazyLock::new(|| crate::migrations::embedded("arena"));

/// Settings of a run's Postgres.
///
/// `fsync` is off, because the data need not survive a machine crash. `synchronous_commit` is on, because a granted
/// lock must survive a restart of Postgres. `autovacuum` is off, because the tables are small and short-lived.
///
/// `max_locks_per_transaction` and `max_pred_locks_per_transaction` are lowered to 16 to save memory. Postgres
/// multiplies both by `max_connections`, so the lock tables are still larger than by default.
/// `max_pred_locks_per_relation` is set explicitly, because its default would shrink with
/// `max_pred_locks_per_transaction`. Without `restart_after_crash`, the crash of any one backend ends the main process,
/// so that the lab notices it.
const SETTINGS: &str = "\
listen_addresses = ''
unix_socket_permissions = 0700
max_connections = 600
max_locks_per_transaction = 16
max_pred_locks_per_transaction = 16
max_pred_locks_per_relation = 31
shared_buffers = 16MB
autovacuum = off
restart_after_crash = off
fsync = off
full_page_writes = off
synchronous_commit = on
wal_level = replica
max_wal_senders = 5
wal_sender_timeout = 0
wal_receiver_timeout = 0
wal_retrieve_retry_interval = 100ms
min_wal_size = 2MB
max_wal_size = 64MB
dynamic_shared_memory_type = mmap
jit = off
log_checkpoints = off
timezone = 'UTC'
log_timezone = 'UTC'
datestyle = 'iso, mdy'
";

/// Bump this version when the code that builds the template cluster changes, to force a rebuild.
const FORMAT: &str = "5";

const SHUTDOWN_LIMIT: Duration = Duration::from_secs(20);

const CONNECT_LIMIT: Duration = Duration::from_secs(10);

pub struct TemplateRecipe {
    /// Prefix of the template's folder name.
    pub kind: &'static str,
    /// Content of `postgresql.conf`.
    pub settings: String,
    /// Entries of `pg_hba.conf`, besides the superuser's.
    pub logins: &'static str,
    /// A version that is part of the template's hash. Bump it when the code that builds the template changes.
    pub format: &'static str,
    /// Further inputs of the template's hash. If one changes, the template is created again.
    pub sources: Vec<Vec<u8>>,
    /// Creates the template's databases and schema. Called while the new cluster is running.
    pub fill: for<'a> fn(&'a Cluster) -> BoxFuture<'a, Result<(), StoreStartError>>,
}

/// Returns the recipe for the template cluster that each run's Postgres is copied from.
pub fn arena() -> TemplateRecipe {
    TemplateRecipe {
        kind: "arena",
        settings: SETTINGS.to_owned(),
        logins: LAB_LOGINS,
        format: FORMAT,
        sources: ARENA.iter().chain(bank::MIGRATIONS.iter()).map(|migration| migration.checksum.to_vec()).collect(),
        fill: |cluster| Box::pin(fill(cluster)),
    }
}

/// A template cluster that is ready to copy. Holds a shared file lock, so that no other process removes the template.
#[derive(Clone, Debug)]
pub struct Template {
    folder: PathBuf,
    password: String,
    _in_use: Arc<File>,
}

impl Template {
    /// Returns the template cluster for `recipe`, and creates it if it is missing. The caller must hold the file lock
    /// on `folder`.
    pub async fn ready(
        recipe: &TemplateRecipe,
        folder: &Path,
        sockets: &Path,
        launcher: &PostgresLauncher,
    ) -> Result<Template, StoreStartError> {
        let name = template_name(recipe, &launcher.postgres.postgres.text);
        let final_folder = folder.join(&name);
        let password = match fs::read_to_string(final_folder.join("password")) {
            Ok(password) => password,
            Err(_) => Template::create(recipe, folder, &name, sockets, launcher).await?,
        };
        let in_use = with_path(&final_folder, open_lock(&final_folder))?;
        with_path(&final_folder, in_use.lock_shared())?;
        remove_unused(folder, recipe.kind, &name);
        Ok(Template { folder: final_folder, password, _in_use: Arc::new(in_use) })
    }

    /// Creates the template and returns its password.
    async fn create(
        recipe: &TemplateRecipe,
        folder: &Path,
        name: &str,
        sockets: &Path,
        launcher: &PostgresLauncher,
    ) -> Result<String, StoreStartError> {
        let password = format!("{:032x}", rand::random::<u128>());
        // Build the template under a temporary name and rename it at the end, so an incomplete one is never used.
        let build_folder = folder.join(format!("{name}.new"));
        let final_folder = folder.join(name);
        // A finished template is in the way if it has lost its password. Templates hold nothing of a learner.
        for old in [&build_folder, &final_folder].into_iter().filter(|old| old.exists()) {
            with_path(old, fs::remove_dir_all(old))?;
        }
        private_folder(&build_folder, launcher.user.as_ref())?;
        let cluster = Cluster {
            data: build_folder.join("cluster"),
            sockets: sockets.to_owned(),
            log: build_folder.join("log"),
            password: password.clone(),
        };
        cluster.init(launcher, &recipe.settings, recipe.logins).await?;
        let process = cluster.start(launcher).await?;
        let filled = (recipe.fill)(&cluster).await;
        shut_down(&process, SHUTDOWN_LIMIT).await?;
        filled?;
        let file = build_folder.join("password");
        with_path(&file, write_secret(&file, &password))?;
        with_path(&final_folder, fs::rename(&build_folder, &final_folder))?;
        Ok(password)
    }

    /// The same template with other data: the folder `cluster` in `folder`, which was once a copy of this template.
    pub(crate) fn continued_in(&self, folder: &Path) -> Template {
        Template { folder: folder.to_owned(), ..self.clone() }
    }

    /// `to` may be an earlier copy, which then loses all that has happened to it.
    pub fn copy(&self, to: &Path, user: Option<&User>) -> Result<(), StoreStartError> {
        with_path(to, copy_tree(&self.folder.join("cluster"), to, user))
    }

    /// The superuser's password, which is the same in every copy.
    pub fn password(&self) -> &str {
        &self.password
    }
}

fn open_lock(template: &Path) -> io::Result<File> {
    File::options().create(true).truncate(false).write(true).open(template.join("lock"))
}

/// Removes the templates of this `kind` that are not in use, except for `name`. The caller must hold the lock on
/// `folder`, which guarantees that no template is being built. Failures are only logged.
fn remove_unused(folder: &Path, kind: &str, name: &str) {
    let is_same_kind = |path: &PathBuf| {
        path.extension().is_none_or(|extension| extension == "new")
            && has_generated_name(&path.with_extension(""), &format!("{kind}-"), 16)
    };
    let entries = fs::read_dir(folder).into_iter().flatten().filter_map(Result::ok).map(|entry| entry.path());
    for other in entries.filter(|path| path.is_dir() && !path.ends_with(name) && is_same_kind(path)) {
        let removed = open_lock(&other).and_then(|lock| match lock.try_lock() {
            Ok(()) => fs::remove_dir_all(&other),
            Err(_) => Ok(()),
        });
        if let Err(error) = removed {
            tracing::warn!(template = %other.display(), %error, "could not remove an unused Postgres template cluster");
        }
    }
}

/// Applies the migrations over a single-connection pool, and returns that pool.
pub(crate) async fn migrate(migrations: &Migrator, options: PgConnectOptions) -> Result<PgPool, StoreStartError> {
    let pool = PgPoolOptions::new().max_connections(1).acquire_timeout(CONNECT_LIMIT).connect_with(options).await?;
    migrations.run(&pool).await?;
    Ok(pool)
}

/// Creates the databases of the replicas and of the bank. Drops unneeded default databases, because each adds about 300
/// files to copy.
async fn fill(cluster: &Cluster) -> Result<(), StoreStartError> {
    let arena = cluster.superuser(DATABASE);
    let bank = bank::database_of(&arena);
    let mut admin = cluster.superuser("template1").connect().await?;
    for sql in [
        format!("alter database postgres rename to {DATABASE}"),
        format!("create database {}", bank.get_database().unwrap_or_default()),
        "alter database template0 is_template false".to_owned(),
        "drop database template0".to_owned(),
    ] {
        sqlx::query(AssertSqlSafe(sql)).execute(&mut admin).await?;
    }
    admin.close().await?;
    for (options, migrations) in [(arena, &ARENA), (bank, &bank::MIGRATIONS)] {
        let pool = migrate(migrations, options).await?;
        // Collect statistics now, so that query plans do not change in the middle of a run.
        sqlx::query("vacuum analyze").execute(&pool).await?;
        pool.close().await;
    }
    // Run two checkpoints, so that Postgres removes its old WAL segments.
    let mut admin = cluster.superuser("template1").connect().await?;
    for _ in 0..2 {
        sqlx::query("checkpoint").execute(&mut admin).await?;
    }
    admin.close().await?;
    Ok(())
}

/// The name of the template: a hash of everything that it is made from.
fn template_name(recipe: &TemplateRecipe, version: &str) -> String {
    let mut hash = Sha256::new();
    hash.update(version);
    hash.update(&recipe.settings);
    hash.update(recipe.logins);
    hash.update(recipe.format);
    recipe.sources.iter().for_each(|source| hash.update(source));
    format!("{}-{}", recipe.kind, hex::encode(&hash.finalize()[..8]))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn unused_templates_are_removed() {
        const MINE: &str = "arena-000000000000000a";
        const USED: &str = "arena-000000000000000b";
        const OTHER_KIND: &str = "homework-000000000000000a";
        let folder = tempfile::tempdir().unwrap();
        for name in [MINE, "arena-000000000000000c", USED, &format!("{MINE}.new"), OTHER_KIND] {
            fs::create_dir_all(folder.path().join(name).join("cluster")).unwrap();
        }
        fs::write(folder.path().join("lock"), "").unwrap();
        let used = open_lock(&folder.path().join(USED)).unwrap();
        used.lock_shared().unwrap();
        let left = || {
            remove_unused(folder.path(), "arena", MINE);
            let mut left: Vec<_> =
                fs::read_dir(folder.path()).unwrap().map(|entry| entry.unwrap().file_name()).collect();
            left.sort();
            left
        };
        assert_eq!(left(), [MINE, USED, OTHER_KIND, "lock"]);
        drop(used);
        assert_eq!(left(), [MINE, OTHER_KIND, "lock"]);
    }
}
