//! Ready-made adapters for well-known lock libraries. Their packages are installed into the user's cache on demand.

use std::fs;
use std::path::PathBuf;
use std::process::Command;

use engine::protocol::adapter::Program;
use include_dir::{Dir, include_dir};

use super::lock_options;

static FILES: Dir = include_dir!("$CARGO_MANIFEST_DIR/adapters");

/// The file that lists the installed packages. It is written last, so it marks a complete installation.
const STAMP: &str = "installed.txt";

pub struct Entry {
    pub name: &'static str,
    /// The adapter's file in `server/adapters`, followed by its arguments.
    script: &'static [&'static str],
    /// The pinned packages, as pip or npm names them.
    pub packages: &'static [&'static str],
    pub settings: &'static str,
}

const REDIS_PY: &str = "redis==8.2.1";
const IOREDIS: &str = "ioredis@6.2.0";

pub const ALL: &[Entry] = &[
    Entry { name: "redis-py", script: &["redis_py.py"], packages: &[REDIS_PY], settings: "defaults" },
    Entry { name: "redis-py-asyncio", script: &["redis_py_asyncio.py"], packages: &[REDIS_PY], settings: "defaults" },
    Entry {
        name: "redlock-py",
        script: &["redlock_py.py"],
        packages: &["redlock-py==1.0.8", REDIS_PY],
        settings: "defaults",
    },
    Entry {
        name: "node-redlock",
        script: &["node_redlock.js"],
        packages: &["redlock@4.2.0", IOREDIS],
        settings: "defaults",
    },
    Entry {
        name: "node-redlock-timeout",
        script: &["node_redlock.js", "500"],
        packages: &["redlock@4.2.0", IOREDIS],
        settings: "commandTimeout: 500",
    },
    Entry {
        name: "redis-semaphore",
        script: &["redis_semaphore.js"],
        packages: &["redis-semaphore@5.8.0", IOREDIS],
        settings: "Mutex with onLockLost",
    },
    Entry {
        name: "postgres-advisory",
        script: &["postgres_advisory.py"],
        packages: &["psycopg[binary]==3.3.10"],
        settings: "one session per lock",
    },
    Entry { name: "kazoo", script: &["kazoo_lock.py"], packages: &["kazoo==2.11.0"], settings: "one session per lock" },
];

pub fn find(name: &str) -> Result<&'static Entry, String> {
    ALL.iter().find(|entry| entry.name.eq_ignore_ascii_case(name)).ok_or_else(|| {
        let names: Vec<_> = ALL.iter().map(|entry| entry.name).collect();
        format!(
            "no ready-made adapter is called {name:?}; choose from {}, or add your own with --lock NAME='COMMAND'",
            names.join(", ")
        )
    })
}

impl Entry {
    pub fn source(&self) -> &'static str {
        FILES.get_file(self.script[0]).and_then(|file| file.contents_utf8()).unwrap_or_default()
    }

    fn is_python(&self) -> bool {
        self.script[0].ends_with(".py")
    }

    fn folder(&self) -> Result<PathBuf, String> {
        let folders =
            directories::BaseDirs::new().ok_or("cannot find your cache folder; set the environment variable HOME")?;
        Ok(folders.cache_dir().join("aegis/gallery").join(self.name))
    }

    pub fn is_installed(&self) -> bool {
        let has = |file: &str, text: &str| {
            self.folder().is_ok_and(|folder| fs::read_to_string(folder.join(file)).is_ok_and(|found| found == text))
        };
        has(STAMP, &self.packages.join("\n")) && has(self.script[0], self.source())
    }

    /// Installs the packages next to the adapter, where both Python and Node look first.
    pub fn install(&self) -> Result<(), String> {
        if self.is_installed() {
            return Ok(());
        }
        let folder = self.folder()?;
        let failed = |error: std::io::Error| format!("{}: {error}", folder.display());
        _ = fs::remove_dir_all(&folder);
        fs::create_dir_all(&folder).map_err(failed)?;
        let (program, args, needs) = match self.is_python() {
            true => ("python3", "-m pip install --quiet --target .", "Python 3 with pip"),
            false => {
                ("npm", "install --no-audit --no-fund --ignore-scripts --save-exact --prefix .", "Node.js with npm")
            }
        };
        let installed = Command::new(program).args(args.split(' ')).args(self.packages).current_dir(&folder).output();
        let error = match installed {
            Ok(output) if output.status.success() => {
                fs::write(folder.join(self.script[0]), self.source()).map_err(failed)?;
                return fs::write(folder.join(STAMP), self.packages.join("\n")).map_err(failed);
            }
            Ok(output) => String::from_utf8_lossy(&output.stderr).into_owned(),
            Err(error) => error.to_string(),
        };
        Err(format!("cannot install {} (this needs {needs} and network access). {program} failed: {error}", self.name))
    }

    pub fn program(&self) -> Result<Program, String> {
        if !self.is_installed() {
            return Err(format!("{0} is not installed; run `aegis lock install {0}`", self.name));
        }
        let interpreter = if self.is_python() { "python3" } else { "node" };
        let words: Vec<String> = [interpreter].iter().chain(self.script).map(|word| (*word).to_owned()).collect();
        lock_options::program(&words, &self.folder()?)
    }
}
