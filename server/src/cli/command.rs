//! Shared start-up code for CLI commands that open a lab, do one job and exit. Input is validated before anything
//! starts, and signal handlers are installed before the lab opens. All these commands use the same four exit codes.

use std::fs::File;
use std::io::{self, Read};
use std::path::Path;
use std::process::ExitCode;
use std::sync::Arc;

use engine::lab::{Lab, LabConfig};
use engine::{output, text};
use tokio_util::sync::CancellationToken;

use crate::shutdown;

/// Exit code: everything is as expected.
pub const EXIT_OK: u8 = 0;
/// Exit code: the command ran, but a result did not meet its expectation.
pub const EXIT_MISMATCH: u8 = 1;
/// Exit code: wrong usage, or an invalid input file.
pub const EXIT_USAGE: u8 = 2;
/// Exit code: the result is inconclusive, or the lab itself failed.
pub const EXIT_INCONCLUSIVE: u8 = 3;

/// The exit code of two results together. A failure goes first, because a build that tolerates an inconclusive run
/// must not pass with it.
pub fn worse_exit_code(one: u8, other: u8) -> u8 {
    if one == EXIT_MISMATCH || other == EXIT_MISMATCH { EXIT_MISMATCH } else { one.max(other) }
}

/// Read a file, or standard input if its name is `-`. Reads at most `max_bytes`, because devices and pipes may be
/// endless.
pub fn contents(file: &Path, max_bytes: u64) -> io::Result<Vec<u8>> {
    let mut bytes = Vec::new();
    match file == Path::new("-") {
        true => io::stdin().take(max_bytes).read_to_end(&mut bytes)?,
        false => File::open(file)?.take(max_bytes).read_to_end(&mut bytes)?,
    };
    Ok(bytes)
}

/// Reads and decodes a text file of at most `max_bytes`. The error message names the file.
pub fn read_text(file: &Path, max_bytes: usize) -> Result<String, String> {
    let bytes = read_bytes(file, max_bytes)?;
    Ok(text::decode(&bytes).map_err(|why| format!("{}: {why}", file.display()))?.into_owned())
}

/// Reads a file of at most `max_bytes`. The error message names the file.
pub fn read_bytes(file: &Path, max_bytes: usize) -> Result<Vec<u8>, String> {
    let name = file.display();
    let bytes = contents(file, max_bytes as u64 + 1).map_err(|error| format!("{name}: {error}"))?;
    if bytes.len() > max_bytes {
        return Err(format!("{name} is too long; the limit is {max_bytes} bytes"));
    }
    Ok(bytes)
}

/// Open a lab and call `work` with the checked input. If the input has problems, print them and start nothing. The
/// token that `work` gets is cancelled when the user stops the program.
pub fn run<I, F: Future<Output = u8>>(
    input: Result<I, Vec<String>>,
    config: LabConfig,
    work: impl FnOnce(I, Arc<Lab>, CancellationToken) -> F,
) -> ExitCode {
    let input = match input {
        Ok(input) => input,
        Err(problems) => {
            problems.iter().for_each(output::error);
            return ExitCode::from(EXIT_USAGE);
        }
    };
    let runtime = match runtime() {
        Ok(runtime) => runtime,
        Err(error) => {
            output::error(error);
            return ExitCode::from(EXIT_INCONCLUSIVE);
        }
    };
    let status = runtime.block_on(async {
        let cancel = shutdown::cancel_on_signal(EXIT_INCONCLUSIVE)
            .inspect_err(|error| output::error(format_args!("cannot listen for signals: {error}")))
            .ok()?;
        let lab = Lab::open(config).await.inspect_err(|error| output::error(error)).ok()?;
        Some(work(input, lab, cancel).await)
    });
    ExitCode::from(status.unwrap_or(EXIT_INCONCLUSIVE))
}

/// In a debug build, the nested futures of a run can overflow the usual stack of 2 MB.
pub(super) fn runtime() -> std::io::Result<tokio::runtime::Runtime> {
    tokio::runtime::Builder::new_multi_thread().thread_stack_size(8 * 1024 * 1024).enable_all().build()
}
