//! Reads the commands that start user-supplied locks, from `--lock` and from a settings file.

use std::collections::BTreeMap;
use std::path::{Path, PathBuf};

use engine::protocol::adapter::Program;
use locks::strategy::own::is_valid_name;
use serde::Deserialize;

use super::command::read_text;
use super::gallery;

const MAX_LOCKS: usize = 12;
const MAX_FILE_BYTES: usize = 64 * 1024;

/// The environment variables that adapters inherit: only those that interpreters need to find their packages. Other
/// variables may contain the addresses and passwords of real stores.
const INHERITED: [&str; 22] = [
    "PATH",
    "HOME",
    "USER",
    "LANG",
    "LC_ALL",
    "TMPDIR",
    "LD_LIBRARY_PATH",
    "VIRTUAL_ENV",
    "PYTHONPATH",
    "PYENV_ROOT",
    "PYENV_VERSION",
    "NODE_PATH",
    "GOPATH",
    "GOROOT",
    "GOCACHE",
    "JAVA_HOME",
    "CLASSPATH",
    "GEM_HOME",
    "GEM_PATH",
    "CARGO_HOME",
    "RUSTUP_HOME",
    "DOTNET_ROOT",
];

pub type Programs = BTreeMap<String, Program>;

#[derive(Clone, Debug, Default, clap::Args)]
pub struct LockOptions {
    /// Add your own lock as the strategy own/NAME, for example mine='python3 my_lock.py'. Omit =COMMAND to select a
    /// ready-made adapter from `aegis lock list`. May be repeated.
    #[arg(long, value_name = "NAME=COMMAND")]
    lock: Vec<String>,
    /// A TOML file with a table `locks` of names and commands. The commands run in the file's folder.
    #[arg(long, value_name = "FILE")]
    locks: Option<PathBuf>,
}

#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
struct SettingsFile {
    locks: BTreeMap<String, String>,
}

impl LockOptions {
    pub fn programs(&self) -> Result<Programs, String> {
        let mut all = self.locks.as_deref().map_or(Ok(Vec::new()), read_file)?;
        for option in &self.lock {
            all.push(match option.split_once('=') {
                Some((name, command)) => (name.to_owned(), parse_command(command, Path::new("."))?),
                None => (option.clone(), gallery::find(option)?.program()?),
            });
        }
        if all.len() > MAX_LOCKS {
            return Err(format!("{} user-supplied locks were given, but the limit is {MAX_LOCKS}", all.len()));
        }
        let mut programs = Programs::new();
        for (name, program) in all {
            let name = name.trim_start_matches("own/").to_ascii_lowercase();
            if !is_valid_name(&name) {
                return Err(format!(
                    "{name:?} is not a valid name for a lock; use 1 to 30 letters, digits, `-` and `_`"
                ));
            }
            if programs.insert(name.clone(), program).is_some() {
                return Err(format!("two locks are called {name}; rename one"));
            }
        }
        Ok(programs)
    }
}

fn read_file(path: &Path) -> Result<Vec<(String, Program)>, String> {
    let file: SettingsFile = toml::from_str(&read_text(path, MAX_FILE_BYTES)?).map_err(|error| {
        format!(
            "{}: {error}Write the file like this, with straight quotes:\n[locks]\nmine = \"python3 my_lock.py\"",
            path.display()
        )
    })?;
    let folder = Path::new(".").join(path.parent().unwrap_or(path));
    file.locks.into_iter().map(|(name, command)| Ok((name, parse_command(&command, &folder)?))).collect()
}

/// Splits a command into words as a shell would, but expands nothing.
fn parse_command(command: &str, folder: &Path) -> Result<Program, String> {
    program(&shlex::split(command).ok_or_else(|| format!("the command {command:?} has an unclosed quote"))?, folder)
}

pub fn program(words: &[String], folder: &Path) -> Result<Program, String> {
    let (command, args) = words.split_first().ok_or("a lock needs a command, such as 'python3 my_lock.py'")?;
    if command.contains([' ', '=']) && !folder.join(command).exists() {
        return Err(format!(
            "{command:?} is not a program; pass the program and its arguments as separate words, and set environment \
             variables with `env NAME=value`"
        ));
    }
    let folder = folder.canonicalize().map_err(|error| format!("{}: {error}", folder.display()))?;
    let env = INHERITED.iter().filter_map(|name| Some(((*name).to_owned(), std::env::var(name).ok()?))).collect();
    Ok(Program { command: command.clone(), args: args.to_vec(), folder, env })
}
