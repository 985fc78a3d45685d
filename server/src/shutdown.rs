//! Listens for the signals that end the program: SIGINT (Ctrl-C), SIGTERM, and SIGHUP (the terminal was closed). If the
//! program was started with SIGHUP ignored, for example by `nohup`, SIGHUP stays ignored.

use std::io;

use engine::output;
use engine::warden::processes;
use tokio::signal::unix::{Signal, SignalKind, signal};
use tokio_util::sync::CancellationToken;

pub struct Shutdown {
    interrupt: Signal,
    terminate: Signal,
    hang_up: Option<Signal>,
}

impl Shutdown {
    /// Installs the signal handlers. Before this call, a signal terminates the process immediately.
    pub fn listen() -> io::Result<Shutdown> {
        let hang_up = SignalKind::hangup();
        let hang_up = if processes::ignores(hang_up.as_raw_value()) { None } else { Some(signal(hang_up)?) };
        Ok(Shutdown {
            interrupt: signal(SignalKind::interrupt())?,
            terminate: signal(SignalKind::terminate())?,
            hang_up,
        })
    }

    /// Waits for a signal that requests a graceful shutdown.
    pub async fn requested(&mut self) {
        tokio::select! {
            _ = self.interrupt.recv() => {}
            _ = self.terminate.recv() => {}
            _ = wait_for_hang_up(&mut self.hang_up) => {}
        }
    }

    /// Waits for a second signal, which forces an immediate exit. Ignores SIGHUP, because closing a terminal sends it
    /// twice: from the kernel and from the shell.
    pub async fn forced(&mut self) {
        tokio::select! {
            _ = self.interrupt.recv() => {}
            _ = self.terminate.recv() => {}
        }
    }
}

async fn wait_for_hang_up(signal: &mut Option<Signal>) -> Option<()> {
    match signal {
        Some(signal) => signal.recv().await,
        None => std::future::pending().await,
    }
}

/// Returns a token that is cancelled by the first shutdown signal. A second signal exits at once with the code
/// `forced_exit_code`, and leaves it to the warden to kill the stores and replicas.
pub fn cancel_on_signal(forced_exit_code: u8) -> io::Result<CancellationToken> {
    let mut signals = Shutdown::listen()?;
    let token = CancellationToken::new();
    let cancel = token.clone();
    tokio::spawn(async move {
        signals.requested().await;
        output::error("stopping ... (press Ctrl-C again to stop at once)");
        cancel.cancel();
        signals.forced().await;
        std::process::exit(forced_exit_code.into());
    });
    Ok(token)
}
