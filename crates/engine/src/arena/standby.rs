//! The additional Postgres clusters that a failover needs: a standby, and a separate cluster for the bank service.
//!
//! After a promotion, the standby's data moves to the primary's folder and is served on the primary's socket, so no
//! client needs a new address. The bank keeps using the old primary's data: it represents another company, and must not
//! lose accepted payments in the failover.

use std::fs;
use std::path::{Path, PathBuf};

use sqlx::postgres::PgConnectOptions;
use tokio::sync::OnceCell;

use super::embedded::POSTGRES;
use super::process::ManagedStore;
use crate::error::LabError;
use crate::stores::cluster::{Cluster, DATABASE, PostgresLauncher, SUPERUSER, write_private};
use crate::stores::sockets::Sockets;
use crate::stores::{private_folder, with_path};

/// Subfolders of an arena's folder.
pub(crate) const STANDBY: &str = "standby";
pub(crate) const BANK: &str = "bank";

/// The settings of a primary that has a standby. Replication is asynchronous, except for sessions that set
/// `synchronous_commit` themselves.
pub const REPLICATION: [&str; 3] =
    ["synchronous_commit = local", "synchronous_standby_names = 'standby'", "wal_keep_size = '64MB'"];

#[derive(Debug)]
pub struct Standby {
    folder: PathBuf,
    primary: Cluster,
    launcher: PostgresLauncher,
    standby: OnceCell<RunningStandby>,
    bank: OnceCell<RunningStandby>,
}

#[derive(Debug)]
struct RunningStandby {
    store: ManagedStore,
    cluster: Cluster,
    _sockets: Sockets,
}

impl Standby {
    /// Creates the handle without starting a process.
    pub(super) fn new(folder: &Path, primary: Cluster, launcher: PostgresLauncher) -> Standby {
        Standby { folder: folder.to_owned(), primary, launcher, standby: OnceCell::new(), bank: OnceCell::new() }
    }

    pub(super) fn store(&self) -> Option<&ManagedStore> {
        self.standby.get().map(|running| &running.store)
    }

    pub(super) fn stores(&self) -> impl Iterator<Item = &ManagedStore> {
        self.standby.get().into_iter().chain(self.bank.get()).map(|running| &running.store)
    }

    /// Copies the primary and starts the copy as a standby. It replicates through the link at `port`.
    pub async fn start(&self, port: u16) -> Result<(), LabError> {
        if let Some(RunningStandby { store, cluster, .. }) = self.standby.get() {
            self.copy_primary(cluster, port).await?;
            return store.start().await;
        }
        let (cluster, sockets) = self.new_cluster(STANDBY)?;
        self.copy_primary(&cluster, port).await?;
        self.standby.get_or_try_init(|| self.run(cluster, sockets)).await.map(drop)
    }

    /// Moves the promoted standby's data to the primary's folder. Both servers must be stopped. Starts a separate
    /// Postgres for the bank on the old primary's data, and returns its connection options.
    pub async fn replace(&self, primary: &ManagedStore) -> Result<PgConnectOptions, LabError> {
        let standby = self.standby.get().ok_or(LabError::NotRunning)?;
        for (store, cluster) in [(primary, &self.primary), (&standby.store, &standby.cluster)] {
            store.close().await?;
            cluster.remove_stale_lock_files()?;
        }
        let data = &self.primary.data;
        let start_bank = || async {
            let (cluster, sockets) = self.new_cluster(BANK)?;
            with_path(data, fs::rename(data, &cluster.data))?;
            self.run(cluster, sockets).await
        };
        let bank = self.bank.get_or_try_init(start_bank).await?;
        remove_if_there(data)?;
        with_path(data, fs::rename(&standby.cluster.data, data))?;
        Ok(bank.cluster.superuser(DATABASE))
    }

    fn new_cluster(&self, name: &str) -> Result<(Cluster, Sockets), LabError> {
        let (folder, user) = (self.folder.join(name), self.launcher.user.as_ref());
        remove_if_there(&folder)?;
        private_folder(&folder, user)?;
        let sockets = Sockets::for_folder(&folder, user)?;
        let cluster = Cluster {
            data: folder.join(POSTGRES),
            sockets: sockets.folder().to_owned(),
            log: folder.with_extension("log"),
            password: self.primary.password.clone(),
        };
        Ok((cluster, sockets))
    }

    async fn copy_primary(&self, to: &Cluster, port: u16) -> Result<(), LabError> {
        remove_if_there(&to.data)?;
        to.copy_from(&self.primary, &self.launcher).await?;
        let login = format!("user={SUPERUSER} password={} sslmode=disable application_name=standby", to.password);
        let settings = format!("{}\nprimary_conninfo = 'host=127.0.0.1 port={port} {login}'\n", REPLICATION.join("\n"));
        write_private(&to.data.join("postgresql.auto.conf"), &settings, self.launcher.user.as_ref())?;
        Ok(write_private(&to.data.join("standby.signal"), "", self.launcher.user.as_ref())?)
    }

    async fn run(&self, cluster: Cluster, sockets: Sockets) -> Result<RunningStandby, LabError> {
        Ok(RunningStandby {
            store: ManagedStore::postgres(cluster.clone(), self.launcher.clone()).started().await?,
            cluster,
            _sockets: sockets,
        })
    }
}

fn remove_if_there(folder: &Path) -> Result<(), LabError> {
    if folder.exists() {
        with_path(folder, fs::remove_dir_all(folder))?;
    }
    Ok(())
}
