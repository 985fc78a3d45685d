//! Starts one process of an application, and reads its output. The process learns no address but those of its links
//! and of the bank.

use std::collections::BTreeMap;
use std::fs::File;
use std::os::fd::OwnedFd;
use std::path::PathBuf;
use std::sync::Arc;
use std::time::Duration;

use domain::ids::Endpoint;
use engine::protocol::adapter::{AdapterProgram, Addresses, ROLE};
use engine::text::shortened;
use engine::warden::limits::ResourceLimits;
use engine::warden::{Io, Process, Spawn, Warden, WardenError};
use parking_lot::Mutex;
use scheduler_rules::manifest::{ITEM, STORE_FOLDER, STORE_PORT};
use tokio::io::{AsyncBufReadExt, AsyncReadExt, BufReader};
use tokio::net::unix::pipe;
use tokio::time::sleep;

use super::excerpt::OutputExcerpt;
use super::port::ReservedPort;

/// The application's own database. It belongs to the role of adapters, which has no rights on the lab's tables.
pub(super) const DATABASE: &str = "application";

/// A longer line of output is read as several.
const MAX_LINE_BYTES: u64 = 4096;
const MAX_SHOWN_CHARS: usize = 300;
/// After this many lines, the reader pauses. A process that floods its output then waits, instead of using up a core.
const LINES_PER_PAUSE: usize = 500;
const READ_PAUSE: Duration = Duration::from_millis(100);

#[derive(Debug, thiserror::Error)]
pub(super) enum LaunchError {
    #[error("cannot be started: {0}")]
    Program(String),
    /// The program has started, but has not done what it should.
    #[error("{0}")]
    Failed(String),
    #[error("cannot get its addresses: {0}")]
    Lab(String),
    #[error(transparent)]
    Warden(#[from] WardenError),
}

/// The environment variables of the contract. `ports` are those of the replica's links.
pub(super) fn variables(
    replica: &str,
    ports: BTreeMap<Endpoint, u16>,
    job_url: &str,
    app_port: &ReservedPort,
) -> Vec<(String, String)> {
    let other_store_port = ports.get(&Endpoint::Other).copied().unwrap_or_default();
    let postgres_port = ports.get(&Endpoint::Postgres).copied().unwrap_or_default();
    let addresses = Addresses { ports, database: DATABASE.to_owned() };
    let variables = [
        ("DATABASE_URL", format!("postgresql://{ROLE}@127.0.0.1:{postgres_port}/{DATABASE}?sslmode=disable")),
        (
            "JDBC_DATABASE_URL",
            format!("jdbc:postgresql://127.0.0.1:{postgres_port}/{DATABASE}?user={ROLE}&sslmode=disable"),
        ),
        ("PGHOST", "127.0.0.1".to_owned()),
        ("PGPORT", postgres_port.to_string()),
        ("PGUSER", ROLE.to_owned()),
        ("PGDATABASE", DATABASE.to_owned()),
        ("REDIS_URL", addresses.redis_url(1)),
        (STORE_PORT, other_store_port.to_string()),
        ("PORT", app_port.number.to_string()),
        ("AEGIS_REPLICA", replica.to_owned()),
        ("AEGIS_JOB_URL", job_url.to_owned()),
        ("TZ", "UTC".to_owned()),
        ("PYTHONUNBUFFERED", "1".to_owned()),
    ];
    variables.map(|(name, value)| (name.to_owned(), value)).into()
}

/// Fills in the folder and the port of the application's own store, which servers and clients take as arguments, and
/// the id for `enqueue`.
fn expand_variables(argument: &str, variables: &[(String, String)]) -> String {
    let known = variables.iter().filter(|(name, _)| [STORE_FOLDER, STORE_PORT, ITEM].contains(&name.as_str()));
    known.fold(argument.to_owned(), |text, (name, value)| {
        text.replace(&format!("${{{name}}}"), value).replace(&format!("${name}"), value)
    })
}

/// Adds a line to the `output` of a process that has failed, if that quotes an argument which a shell would have
/// expanded. Such an argument cannot be refused, because Java and Spring expand some by themselves.
pub(super) fn with_shell_hint(program: &AdapterProgram, output: String) -> String {
    let needs_shell =
        |argument: &&String| (argument.contains(['*', '$']) || argument.starts_with("~/")) && !argument.contains(' ');
    match program.args.iter().filter(needs_shell).find(|argument| output.contains(*argument)) {
        Some(argument) => format!(
            "{output}\nNo shell runs the command, so `{argument}` reached the program as it is written. Write it out, \
             or use sh -c 'exec …'."
        ),
        None => output,
    }
}

pub(super) async fn launch(
    warden: &Warden,
    program: &AdapterProgram,
    variables: &[(String, String)],
) -> Result<(Process, ProcessOutput), LaunchError> {
    let command = &program.command;
    let (reader, writer) = std::io::pipe().map_err(WardenError::Io)?;
    let reader = pipe::Receiver::from_owned_fd(OwnedFd::from(reader)).map_err(WardenError::Io)?;
    let spawn = Spawn {
        program: if command.contains('/') { program.folder.join(command) } else { PathBuf::from(command) },
        args: program.args.iter().map(|argument| expand_variables(argument, variables)).collect(),
        env: [&program.env, variables].concat(),
        folder: program.folder.clone(),
        user: None,
        limits: ResourceLimits::default(),
        io: Io::Nothing,
        errors: File::from(OwnedFd::from(writer)),
    };
    match warden.spawn(spawn).await {
        Ok(spawned) => {
            Ok((spawned.process, ProcessOutput { reader: BufReader::new(reader), excerpt: SharedExcerpt::default() }))
        }
        Err(WardenError::Refused(why)) => Err(LaunchError::Program(format!(
            "{why}. Name a program on the PATH, or a file such as ./app in the folder of aegis.toml, made executable with \
             `chmod +x`. A script's first line must be `#!` and an existing interpreter, with a Unix line end and no byte \
             order mark. Each entry of `run` is a whole command, as in run = [\"python3 job.py\"]."
        ))),
        Err(error) => Err(error.into()),
    }
}

/// The standard output and standard error of a process.
pub(super) struct ProcessOutput {
    reader: BufReader<pipe::Receiver>,
    pub excerpt: SharedExcerpt,
}

/// The excerpt of an output that may still go on.
#[derive(Clone, Default)]
pub(super) struct SharedExcerpt(Arc<Mutex<OutputExcerpt>>);

impl SharedExcerpt {
    pub(super) fn text(&self) -> String {
        self.0.lock().text()
    }
}

impl ProcessOutput {
    /// Passes each line to `on_line` until the output ends. Returns the last lines, as the end of a message.
    pub(super) async fn read(mut self, mut on_line: impl FnMut(String)) -> String {
        let mut bytes = Vec::new();
        for count in 1.. {
            bytes.clear();
            if !matches!((&mut self.reader).take(MAX_LINE_BYTES).read_until(b'\n', &mut bytes).await, Ok(1..)) {
                break;
            }
            let line = shortened(String::from_utf8_lossy(&bytes).trim_end(), MAX_SHOWN_CHARS);
            self.excerpt.0.lock().push(&line);
            on_line(line);
            if count % LINES_PER_PAUSE == 0 {
                sleep(READ_PAUSE).await;
            }
        }
        self.excerpt.text()
    }
}
