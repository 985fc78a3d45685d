//! Ready-made adapters for well-known lock libraries. Their packages are installed into the user's cache on demand.

use std::fs;
use std::path::PathBuf;

use engine::protocol::adapter::AdapterProgram;
use include_dir::{Dir, include_dir};

use super::lock_options;
use super::toolchain::Toolchain;

static FILES: Dir = include_dir!("$CARGO_MANIFEST_DIR/../gallery/locks");

/// The file that lists the installed packages. It is written last, so it marks a complete installation.
const INSTALLED_MARKER_FILE: &str = "installed.txt";

pub struct GalleryAdapter {
    pub name: &'static str,
    toolchain: Toolchain,
    /// The adapter's file in `gallery/locks`, followed by its arguments.
    script: &'static [&'static str],
    /// The pinned packages, as pip, npm, Maven or Go names them. The first is the lock library.
    pub packages: &'static [&'static str],
    pub settings: &'static str,
}

const REDIS_PY: &str = "redis==8.2.1";
const IOREDIS: &str = "ioredis@6.2.0";
const GSON: &str = "com.google.code.gson:gson:2.15.0";
const JDBC: &str = "org.postgresql:postgresql:42.7.15";
const HIKARI: &str = "com.zaxxer:HikariCP:7.1.0";

pub const ALL: &[GalleryAdapter] = &[
    GalleryAdapter {
        name: "redis-py",
        toolchain: Toolchain::Python,
        script: &["redis_py.py"],
        packages: &[REDIS_PY],
        settings: "defaults",
    },
    GalleryAdapter {
        name: "redis-py-asyncio",
        toolchain: Toolchain::Python,
        script: &["redis_py_asyncio.py"],
        packages: &[REDIS_PY],
        settings: "defaults",
    },
    GalleryAdapter {
        name: "redlock-py",
        toolchain: Toolchain::Python,
        script: &["redlock_py.py"],
        packages: &["redlock-py==1.0.8", REDIS_PY],
        settings: "defaults",
    },
    GalleryAdapter {
        name: "node-redlock",
        toolchain: Toolchain::Node,
        script: &["node_redlock.js"],
        packages: &["redlock@4.2.0", IOREDIS],
        settings: "defaults",
    },
    GalleryAdapter {
        name: "node-redlock-timeout",
        toolchain: Toolchain::Node,
        script: &["node_redlock.js", "500"],
        packages: &["redlock@4.2.0", IOREDIS],
        settings: "commandTimeout: 500",
    },
    GalleryAdapter {
        name: "redis-semaphore",
        toolchain: Toolchain::Node,
        script: &["redis_semaphore.js"],
        packages: &["redis-semaphore@5.8.0", IOREDIS],
        settings: "Mutex with onLockLost",
    },
    GalleryAdapter {
        name: "postgres-advisory",
        toolchain: Toolchain::Python,
        script: &["postgres_advisory.py"],
        packages: &["psycopg[binary]==3.3.10"],
        settings: "one session per lock",
    },
    GalleryAdapter {
        name: "kazoo",
        toolchain: Toolchain::Python,
        script: &["kazoo_lock.py"],
        packages: &["kazoo==2.11.0"],
        settings: "one session per lock",
    },
    GalleryAdapter {
        name: "redisson",
        toolchain: Toolchain::Java,
        script: &["RedissonAdapter.java"],
        packages: &["org.redisson:redisson:4.8.0", GSON],
        settings: "RLock, watchdog of 3 s",
    },
    GalleryAdapter {
        name: "curator",
        toolchain: Toolchain::Java,
        script: &["CuratorAdapter.java"],
        packages: &["org.apache.curator:curator-recipes:5.9.0", GSON],
        settings: "InterProcessMutex",
    },
    GalleryAdapter {
        name: "spring-jdbc",
        toolchain: Toolchain::Java,
        script: &["SpringJdbcAdapter.java"],
        packages: &["org.springframework.integration:spring-integration-jdbc:7.2.0", JDBC, HIKARI, GSON],
        settings: "JdbcLockRegistry",
    },
    GalleryAdapter {
        name: "shedlock",
        toolchain: Toolchain::Java,
        script: &["ShedLockAdapter.java"],
        packages: &["net.javacrumbs.shedlock:shedlock-provider-jdbc-template:7.10.1", JDBC, HIKARI, GSON],
        settings: "JdbcTemplate, usingDbTime",
    },
    GalleryAdapter {
        name: "redsync",
        toolchain: Toolchain::Go,
        script: &["redsync.go"],
        packages: &["github.com/go-redsync/redsync/v4@v4.18.1", "github.com/redis/go-redis/v9@v9.24.0"],
        settings: "five nodes",
    },
    GalleryAdapter {
        name: "etcd-mutex",
        toolchain: Toolchain::Go,
        script: &["etcd_mutex.go"],
        packages: &["go.etcd.io/etcd/client/v3@v3.7.4"],
        settings: "one session per lock",
    },
];

pub fn find(name: &str) -> Result<&'static GalleryAdapter, String> {
    ALL.iter().find(|entry| entry.name.eq_ignore_ascii_case(name)).ok_or_else(|| {
        let names: Vec<_> = ALL.iter().map(|entry| entry.name).collect();
        format!("no ready-made adapter is called {name:?}; choose from {}", names.join(", "))
    })
}

/// The lab's folder in the user's cache.
pub(super) fn cache() -> Result<PathBuf, String> {
    let folders =
        directories::BaseDirs::new().ok_or("cannot find your cache folder; set the environment variable HOME")?;
    Ok(folders.cache_dir().join("aegis"))
}

impl GalleryAdapter {
    pub fn source(&self) -> &'static str {
        FILES.get_file(self.script[0]).and_then(|file| file.contents_utf8()).unwrap_or_default()
    }

    fn folder(&self) -> Result<PathBuf, String> {
        Ok(cache()?.join("gallery").join(self.name))
    }

    pub fn is_installed(&self) -> bool {
        let file_has_text = |file: &str, text: &str| {
            self.folder().is_ok_and(|folder| fs::read_to_string(folder.join(file)).is_ok_and(|found| found == text))
        };
        file_has_text(INSTALLED_MARKER_FILE, &self.packages.join("\n")) && file_has_text(self.script[0], self.source())
    }

    /// What the installation needs and this machine lacks.
    pub fn missing_tools(&self) -> Option<&'static str> {
        Some(self.toolchain.tools()).filter(|_| !self.toolchain.is_installed())
    }

    /// Installs the packages next to the adapter, and compiles it if its language needs that.
    pub fn install(&self) -> Result<(), String> {
        if self.is_installed() {
            return Ok(());
        }
        let folder = self.folder()?;
        let failed = |error: std::io::Error| format!("{}: {error}", folder.display());
        _ = fs::remove_dir_all(&folder);
        fs::create_dir_all(&folder).map_err(failed)?;
        fs::write(folder.join(self.script[0]), self.source()).map_err(failed)?;
        if let Some((file, text)) = self.toolchain.manifest(self.packages) {
            fs::write(folder.join(file), text).map_err(failed)?;
        }
        for words in self.toolchain.install_commands(self.script[0], self.packages) {
            self.toolchain.install(self.name, &words, &folder)?;
        }
        fs::write(folder.join(INSTALLED_MARKER_FILE), self.packages.join("\n")).map_err(failed)
    }

    pub fn program(&self) -> Result<AdapterProgram, String> {
        if !self.is_installed() {
            return Err(format!("{0} is not installed; run `aegis lock install {0}`", self.name));
        }
        let start = self.toolchain.start_command(self.script[0]);
        let words: Vec<String> = start.iter().chain(&self.script[1..]).map(|word| (*word).to_owned()).collect();
        lock_options::program(&words, &self.folder()?)
    }
}
