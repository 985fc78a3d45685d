//! A replica is one scheduler process. It sets a timer for each schedule, using its own clock, and executes its lock
//! strategy's decisions. It knows nothing about other replicas, the event log or the judge.
//!
//! Everything except handlers and standard input runs on one thread, the lock thread. A handler that blocks this thread
//! also blocks renewals, as in a real scheduler that works on its own event loop.
//!
//! | module | responsibility |
//! |---|---|
//! | `process` | handles control lines and keeps one driver per schedule |
//! | `timers` | finds the slots that are due on the replica's wall clock |
//! | `driver` | runs a strategy, performs its outputs, and retries skipped slots |
//! | `gates` | tracks attempts that wait at gates |
//! | `handler` | simulates the job's work |
//! | `session` | dedicated connections to the stores and the bank |
//! | `effect` | sends the job's side effects to their sink |
//! | `audit` | records outcomes in the audit table and reads the catalog |
//! | `event_writer` | writes events to standard output |
//! | `context` | name, clocks and random numbers |

mod audit;
mod context;
mod driver;
mod effect;
mod event_writer;
mod gates;
mod handler;
mod process;
mod session;
mod timers;

use std::io::BufRead;
use std::process::ExitCode;

use tokio::sync::mpsc;
use tokio::task::LocalSet;

use crate::output;
use crate::protocol::control::ControlMessage;

/// Exit status after a control line that the replica cannot parse or execute.
const EXIT_USAGE: u8 = 2;
/// Exit status after a panic, the same as Rust's own.
const EXIT_PANIC: u8 = 101;

/// `aegis replica`: executes control lines until it is told to shut down.
pub fn main() -> ExitCode {
    exit_on_panic();
    let runtime = match tokio::runtime::Builder::new_current_thread().enable_all().build() {
        Ok(runtime) => runtime,
        Err(error) => {
            output::error(format_args!("replica: cannot start the tokio runtime: {error}"));
            return ExitCode::FAILURE;
        }
    };
    let (control_sender, controls) = mpsc::unbounded_channel();
    let reader =
        std::thread::Builder::new().name("control".to_owned()).spawn(move || read_control_messages(&control_sender));
    if let Err(error) = reader {
        output::error(format_args!("replica: cannot start a thread: {error}"));
        return ExitCode::FAILURE;
    }
    match LocalSet::new().block_on(&runtime, process::run(controls)) {
        Ok(()) => ExitCode::SUCCESS,
        Err(error) => {
            output::error(format_args!("replica: {error}"));
            ExitCode::from(EXIT_USAGE)
        }
    }
}

/// Installs a panic hook that exits the process, so that other threads do not keep running after a panic.
fn exit_on_panic() {
    let hook = std::panic::take_hook();
    std::panic::set_hook(Box::new(move |panic| {
        hook(panic);
        std::process::exit(i32::from(EXIT_PANIC));
    }));
}

/// Reads control messages from standard input, and exits the process at EOF. Runs on its own thread, so that EOF is
/// noticed even while the replica's event loop is blocked.
fn read_control_messages(control_sender: &mpsc::UnboundedSender<ControlMessage>) {
    for line in std::io::stdin().lock().lines() {
        let control = line
            .map_err(|error| error.to_string())
            .and_then(|line| serde_json::from_str(&line).map_err(|error| format!("{error}: {line}")));
        if matches!(control, Ok(ControlMessage::EndWork | ControlMessage::EndWorkOf { .. })) {
            handler::end_blocking();
        }
        match control {
            // Ignore a send error, which happens only if the process is about to exit.
            Ok(control) => drop(control_sender.send(control)),
            Err(error) => {
                output::error(format_args!("replica: invalid control message on standard input: {error}"));
                std::process::exit(i32::from(EXIT_USAGE));
            }
        }
    }
    std::process::exit(0);
}
