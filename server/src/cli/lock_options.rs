//! Reads the commands that start user-supplied locks, from `--lock` and from a settings file.

use std::collections::BTreeMap;
use std::path::{Path, PathBuf};

use domain::strategy::own::is_valid_name;
use engine::protocol::adapter::AdapterProgram;
use engine::stores::fetched;
use scenario::FileProblem;
use scenario::read::node::{Node, Table, Value};
use scenario::read::problems::Problems;

use super::command::read_text;
use super::gallery;

const MAX_LOCKS: usize = 12;
const MAX_FILE_BYTES: usize = 64 * 1024;

/// The environment variables that adapters inherit: only those that interpreters need to find their packages. Other
/// variables may contain the addresses and passwords of real stores.
const INHERITED_VARIABLES: [&str; 22] = [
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

pub type Programs = BTreeMap<String, AdapterProgram>;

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

impl LockOptions {
    pub fn programs(&self) -> Result<Programs, String> {
        let mut named_programs = self.locks.as_deref().map_or(Ok(Vec::new()), read_file)?;
        for option in &self.lock {
            named_programs.push(match option.split_once('=') {
                Some((name, command)) => (name.to_owned(), parse_command(command, Path::new("."))?),
                None => {
                    let entry = gallery::find(option)
                        .map_err(|error| format!("{error}, or add your own with --lock NAME='COMMAND'"))?;
                    (option.clone(), entry.program()?)
                }
            });
        }
        if named_programs.len() > MAX_LOCKS {
            return Err(format!(
                "{} user-supplied locks were given, but the limit is {MAX_LOCKS}",
                named_programs.len()
            ));
        }
        let mut programs = Programs::new();
        for (name, program) in named_programs {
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

/// Reads a settings file with the parser of scenario files, which forgives the same typing mistakes.
fn read_file(path: &Path) -> Result<Vec<(String, AdapterProgram)>, String> {
    let text = read_text(path, MAX_FILE_BYTES)?;
    let folder = Path::new(".").join(path.parent().unwrap_or(path));
    let mut problems = Problems::default();
    let root = Node::of_toml(&text, &mut problems);
    let locks = if problems.is_empty() { read_locks_table(&root, &folder, &mut problems) } else { None };
    locks.filter(|_| problems.is_empty()).ok_or_else(|| {
        let problems = FileProblem::render_all(&problems.in_text(&text), &path.display().to_string());
        format!("{problems}\nWrite the file like this:\n[locks]\nmine = \"python3 my_lock.py\"")
    })
}

fn read_locks_table(root: &Node, folder: &Path, problems: &mut Problems) -> Option<Vec<(String, AdapterProgram)>> {
    let mut file = Table::of(root, "the file", problems)?;
    let table = file.require("locks", problems).and_then(|node| Table::of(node, "`locks`", problems));
    file.done(problems);
    let mut locks = Vec::new();
    for entry in table?.rest() {
        let program = match &entry.node.value {
            Value::Text(command) => parse_command(command, folder),
            _ => Err(format!("the command of `{}` must be text, not {}", entry.key, entry.node.kind())),
        };
        match program {
            Ok(program) => locks.push((entry.key.clone(), program)),
            Err(why) => problems.add(&entry.node.span, why, ""),
        }
    }
    Some(locks)
}

/// Splits a command into words as a shell would, but expands nothing.
fn parse_command(command: &str, folder: &Path) -> Result<AdapterProgram, String> {
    program(&shlex::split(command).ok_or_else(|| format!("the command {command:?} has an unclosed quote"))?, folder)
}

pub fn program(words: &[String], folder: &Path) -> Result<AdapterProgram, String> {
    let (command, args) = words.split_first().ok_or("a lock needs a command, such as 'python3 my_lock.py'")?;
    if command.contains([' ', '=']) && !folder.join(command).exists() {
        return Err(format!(
            "{command:?} is not a program; pass the program and its arguments as separate words, and set environment \
             variables with `env NAME=value`"
        ));
    }
    let folder = folder.canonicalize().map_err(|error| format!("{}: {error}", folder.display()))?;
    let env =
        INHERITED_VARIABLES.iter().filter_map(|name| Some(((*name).to_owned(), inherited_value(name)?))).collect();
    Ok(AdapterProgram { command: command.clone(), args: args.to_vec(), folder, env })
}

/// `PATH` also gets the fetched programs, because applications call `psql` and `redis-cli`.
fn inherited_value(variable: &str) -> Option<String> {
    let value = std::env::var(variable).ok()?;
    if variable == "PATH"
        && let Ok(path) = std::env::join_paths(fetched::search_path())
    {
        return Some(path.to_string_lossy().into_owned());
    }
    Some(value)
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Reads a settings file, and returns each lock as `name: command arguments`.
    fn read(bytes: impl AsRef<[u8]>) -> Result<Vec<String>, String> {
        let folder = tempfile::tempdir().unwrap();
        let file = folder.path().join("locks.toml");
        std::fs::write(&file, bytes).unwrap();
        let programs = LockOptions { lock: Vec::new(), locks: Some(file) }.programs()?;
        Ok(programs.iter().map(|(name, one)| format!("{name}: {} {}", one.command, one.args.join("|"))).collect())
    }

    #[test]
    fn the_locks_file_forgives_the_same_encodings_and_typos_as_a_scenario() {
        let plain = "[locks]\nmine = \"python3 'my lock.py' -u\"\n";
        let typed = [
            plain.to_owned(),
            format!("\u{feff}{}", plain.replace('\n', "\r\n")),
            plain.replacen('"', "“", 1).replace('"', "”"),
            plain.replace(" = ", "\u{a0}=\u{a0}"),
            plain.replace("[locks]\nmine", "[Locks]\nMine"),
            format!("```toml\n{plain}```\n"),
        ];
        for text in typed {
            let marked = format!("\u{feff}{}", text.trim_start_matches('\u{feff}'));
            let utf16: Vec<u8> = marked.encode_utf16().flat_map(u16::to_le_bytes).collect();
            for bytes in [text.as_bytes(), &utf16] {
                assert_eq!(read(bytes), Ok(vec!["mine: python3 my lock.py|-u".to_owned()]), "{text}");
            }
        }
    }

    #[test]
    fn a_mistake_is_named_with_its_place() {
        for (text, words) in [
            ("[locks]\nmine = python3 my_lock.py", "2:8: not TOML: string values must be quoted"),
            ("[lock]\nmine = 'x'", "1:2: the file has no key `lock`, did you mean `locks`?"),
            ("mine = 'x'", "1:1: the file needs `locks`"),
            ("[locks]\nmine = ['python3', 'x.py']", "2:8: the command of `mine` must be text, not a list"),
            ("[locks]\nmine = ''", "2:8: a lock needs a command"),
        ] {
            let error = read(text).unwrap_err();
            assert!(error.contains(&format!("locks.toml:{words}")), "{error}");
        }
    }
}
