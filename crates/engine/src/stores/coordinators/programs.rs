//! Finds the programs of etcd and ZooKeeper.

use std::path::{Path, PathBuf};

use domain::capability::MissingCapability;
use domain::ids::Endpoint;

use crate::stores::fetched::search_path;
use crate::stores::programs::version_of;

/// The first etcd version that serves the JSON API under `/v3`.
const OLDEST_ETCD: (u32, u32) = (3, 4);
const DEBIAN_JAR: &str = "/usr/share/java/zookeeper.jar";

#[derive(Clone, Debug)]
pub enum InstalledCoordinator {
    Etcd(PathBuf),
    ZooKeeper { java: PathBuf, class_path: String },
}

impl InstalledCoordinator {
    /// Finds the installed etcd or ZooKeeper.
    pub fn find(store: Endpoint) -> Result<InstalledCoordinator, MissingCapability> {
        let in_path = |name: &'static str| search_path().into_iter().map(move |folder| folder.join(name));
        if store == Endpoint::Etcd {
            let etcd = in_path("etcd").filter_map(|path| version_of(&path)).find(|etcd| etcd.version >= OLDEST_ETCD);
            return etcd.map(|etcd| InstalledCoordinator::Etcd(etcd.path)).ok_or(MissingCapability::Etcd);
        }
        let (java, class_path) =
            in_path("java").find(|path| path.is_file()).zip(class_path()).ok_or(MissingCapability::ZooKeeper)?;
        Ok(InstalledCoordinator::ZooKeeper { java, class_path })
    }

    pub fn program(&self) -> &Path {
        match self {
            InstalledCoordinator::Etcd(path) | InstalledCoordinator::ZooKeeper { java: path, .. } => path,
        }
    }
}

/// Finds ZooKeeper's Java class path. Keep the searched folders in sync with scripts/lib/programs.sh.
fn class_path() -> Option<String> {
    let home = std::env::var("ZOOKEEPER_HOME").unwrap_or_else(|_| "/opt/zookeeper".to_owned());
    let folders = [&format!("{home}/lib"), "/opt/homebrew/opt/zookeeper/libexec", "/usr/local/opt/zookeeper/libexec"];
    match folders.into_iter().find(|folder| Path::new(folder).is_dir()) {
        Some(folder) => Some(format!("{folder}/*")),
        // Debian's ZooKeeper jar lists its dependencies in its manifest. Only a logger must be added.
        None => Path::new(DEBIAN_JAR).is_file().then(|| format!("{DEBIAN_JAR}:/usr/share/java/slf4j-simple.jar")),
    }
}
