//! `aegis serve`: opens the lab and serves its pages until a signal arrives. Then it closes event streams, live
//! sessions and stores in this order. The shutdown takes at most 30 seconds, even if the warden hangs, and
//! leaves no process behind.

use std::io;
use std::net::{IpAddr, SocketAddr};
use std::path::PathBuf;
use std::process::ExitCode;
use std::sync::Arc;
use std::time::Duration;

use clap::Args as ClapArgs;
use domain::setup::Setup;
use engine::data_dir::DataDir;
use engine::error::LabError;
use engine::lab::{Lab, LabConfig};
use engine::output;
use engine::stores::programs::PostgresPrograms;
use engine::stores::user::store_user;
use futures_util::future::OptionFuture;
use testers::application::Application;
use tokio::net::TcpListener;
use tokio_util::sync::CancellationToken;

use crate::application::AppResultsTable;
use crate::cli::app::file as app_file;
use crate::cli::schedule::file::CatalogFile;
use crate::control::Control;
use crate::control::archive::RunArchive;
use crate::control::cluster_folder::ClusterFolder;
use crate::http::problem::Causes;
use crate::http::{App, homework, listen, metrics, origin, router, sse};
use crate::live::{Limits, Sessions, starts_at_once};
use crate::matrix::board::MatrixBoard;
use crate::matrix::queue::MatrixQueue;
use crate::shutdown::Shutdown;
use crate::site::Site;
use crate::tutor::Tutor;
use crate::tutor::finale::Finale;
use crate::tutor::times::LockTimes;

/// How long open requests may continue after the shutdown has begun.
const DRAIN_TIMEOUT: Duration = Duration::from_secs(5);

/// How long the whole shutdown may take.
const SHUTDOWN_TIMEOUT: Duration = Duration::from_secs(30);

#[derive(Clone, Debug, ClapArgs)]
pub struct Args {
    /// Address to listen on. With an address other than loopback, other machines can use your lab.
    #[arg(long, value_name = "ADDRESS", env = "AEGIS_HOST", default_value = "127.0.0.1")]
    pub host: IpAddr,
    /// Port to listen on; 0 chooses a free one.
    #[arg(long, env = "AEGIS_PORT", default_value_t = 3000)]
    pub port: u16,
    /// Further host names that the lab accepts, separated by commas.
    #[arg(long, value_name = "NAMES", env = "AEGIS_ALLOWED_HOSTS", value_delimiter = ',', value_parser = origin::host_name)]
    pub allowed_hosts: Vec<String>,
    /// How many visitors may run a lab at the same time; the others wait in a queue (default: depends on cores and
    /// memory).
    #[arg(long, value_name = "N", env = "AEGIS_LABS", value_parser = clap::value_parser!(u16).range(1..))]
    pub labs: Option<u16>,
    /// Start each lab with the schedules in this catalog file (create one with `aegis schedule`).
    #[arg(long, value_name = "FILE")]
    pub catalog: Option<PathBuf>,
    /// Test this application on the page /app: its aegis.toml, or its folder (see `aegis app`).
    #[arg(long, value_name = "FILE")]
    pub app: Option<PathBuf>,
    /// Folder with the built files that the browser loads.
    #[arg(long, env = "AEGIS_SITE", hide = true)]
    pub site_root: Option<PathBuf>,
    #[command(flatten)]
    pub locks: crate::cli::lock_options::LockOptions,
    #[command(flatten)]
    pub lab: LabConfig,
}

#[derive(Debug, thiserror::Error)]
enum ServeError {
    #[error(
        "port {port} on {host} is already in use. Stop the program that uses it, or choose another port with \
         --port. If that program is Aegis, a second one also needs its own --data-dir"
    )]
    PortInUse { host: IpAddr, port: u16 },
    #[error("cannot listen on {host}:{port}")]
    Listen {
        host: IpAddr,
        port: u16,
        #[source]
        cause: io::Error,
    },
    #[error("the server failed")]
    Io(#[from] io::Error),
    #[error(transparent)]
    Lab(#[from] LabError),
    #[error("{0}")]
    Options(String),
    #[error(transparent)]
    OwnLock(#[from] engine::own::OwnError),
}

pub fn main(args: Args) -> ExitCode {
    let runtime = match super::command::runtime() {
        Ok(runtime) => runtime,
        Err(error) => {
            output::error(format_args!("cannot start threads: {error}"));
            return ExitCode::FAILURE;
        }
    };
    let shutdown = CancellationToken::new();
    let served = shut_down_on_signal(shutdown.clone())
        .map_err(ServeError::Io)
        .and_then(|()| runtime.block_on(serve(args, shutdown)));
    match served {
        Ok(()) => ExitCode::SUCCESS,
        Err(error) => {
            output::error(Causes(&error));
            ExitCode::FAILURE
        }
    }
}

async fn serve(args: Args, shutdown: CancellationToken) -> Result<(), ServeError> {
    // Bind first, so that a busy port is reported before any store starts.
    let listener = bind(args.host, args.port).await?;
    let allowed_hosts = origin::AllowedHosts::new(args.host, &args.allowed_hosts);

    let programs = args.locks.programs().map_err(ServeError::Options)?;
    let application = args.app.as_deref().map(|file| app_file::read(file, app_file::REPLICAS));
    let application = application.transpose().map_err(ServeError::Options)?;
    let catalog = args.catalog.as_deref().map(CatalogFile::open).transpose().map_err(ServeError::Options)?;
    let setup = Setup { schedules: catalog.map(|file| file.schedules).unwrap_or_default(), ..Setup::live() };
    crate::cli::schedule::warn(&setup.schedules, None);
    let limits = args.labs.map_or_else(Limits::default, |labs| Limits::with_labs(labs.into()));
    if args.labs.is_some_and(|labs| usize::from(labs) > limits.sessions) {
        output::error(format_args!("this system allows only {} labs at a time. For more, use Docker", limits.sessions));
    }
    // This goes to standard error, because scripts read the address from the first line of standard output.
    output::error("setting up the stores; the first start takes a few seconds ...");
    let lab = open_lab(LabConfig { starts_at_once: Some(starts_at_once()), ..args.lab }).await?;
    if let Err(error) = engine::own::load_all(&lab, &programs).await {
        lab.close().await;
        return Err(error.into());
    }
    let sessions = |archive| Sessions::new(lab.clone(), archive, limits, setup);
    let site = Site::find(args.site_root.as_deref());
    let served = serve_lab(&lab, listener, &shutdown, site, allowed_hosts, application, sessions).await;
    lab.close().await;
    served
}

/// If there is no Postgres at all, the error names the version that stored progress needs, because no other would help.
async fn open_lab(config: LabConfig) -> Result<Arc<Lab>, LabError> {
    if config.postgres_url.is_none() && config.database_url.is_none() && PostgresPrograms::find().is_err() {
        let data = DataDir::open(config.data_dir.as_deref(), store_user()?.as_ref())?;
        if let Some(major) = ClusterFolder::of(&data).version()? {
            PostgresPrograms::find_major(major)?;
        }
    }
    Lab::open(config).await
}

/// Serves HTTP requests until shutdown, then saves all live sessions. The caller must close the lab.
async fn serve_lab(
    lab: &Arc<Lab>,
    listener: TcpListener,
    shutdown: &CancellationToken,
    site: Site,
    allowed_hosts: origin::AllowedHosts,
    application: Option<Application>,
    sessions: impl FnOnce(RunArchive) -> Sessions,
) -> Result<(), ServeError> {
    let address = listener.local_addr()?;
    // Start the control plane's database now, so that the first request does not wait for it. This also makes a second
    // `aegis serve` on the same data folder fail immediately.
    output::error(Control::of(lab).await.map_err(|error| error.or_full_disk(lab.data_dir().root()))?.place());
    let archive = RunArchive::new(lab.clone());
    let sessions = Arc::new(sessions(archive.clone()));
    sessions.recover().await;
    let matrix_queue = Arc::new(MatrixQueue::new(lab.clone(), archive.clone()));
    let board = Arc::new(MatrixBoard::new(lab.clone(), archive.clone(), sessions.clone(), matrix_queue.clone()));
    let tutor = Tutor::new(lab.clone(), archive.clone(), sessions.clone());
    let application = application.map(|application| AppResultsTable::new(lab.clone(), archive.clone(), application));
    let submissions = Arc::new(homework::Submissions::new(lab.clone()));
    if let Some(problem) = site.problem() {
        output::error(problem);
    }
    let app = App {
        allowed_hosts: Arc::new(allowed_hosts),
        lab: lab.clone(),
        sessions: sessions.clone(),
        archive,
        matrix_queue: matrix_queue.clone(),
        board,
        application: application.clone(),
        tutor: tutor.clone(),
        finale: Finale::new(tutor.clone()),
        lock_times: LockTimes::new(tutor.clone()),
        homework: submissions.clone(),
        site: site
            .open(lab.new_folder())
            .map_err(|error| LabError::DataDir { path: lab.data_dir().root().into(), error })?,
        shutdown: shutdown.clone(),
        metrics: Arc::new(metrics::Metrics::new()),
        streams: sse::Streams::default(),
    };
    // If another server on this data folder has announced itself, links lead to that one, which is just as good.
    let _announced = crate::matrix::address::announce(lab.data_dir().root(), &url(address));
    output::line(format_args!("Aegis is at {}", url(address)));
    if application.is_some() {
        output::line(format_args!("Your application is at {}/app", url(address)));
    }
    if address.ip().is_unspecified() {
        for ip in origin::listening_on(address.ip()) {
            output::line(format_args!("Other machines can open http://{}:{}", origin::in_url(ip), address.port()));
        }
    }

    let drain_timed_out = async {
        shutdown.cancelled().await;
        tokio::time::sleep(DRAIN_TIMEOUT).await;
        tracing::warn!("requests were still open after {DRAIN_TIMEOUT:?}");
    };
    tokio::select! {
        () = listen::serve(listener, router(app), shutdown) => {}
        () = lab.warden_died() => return Err(LabError::WardenGone.into()),
        () = drain_timed_out => {}
    }
    lab.finish_or_kill(async {
        let application = OptionFuture::from(application.as_deref().map(AppResultsTable::close));
        tokio::join!(sessions.close_all(), matrix_queue.close(), tutor.close(), submissions.close(), application);
    })
    .await;
    Ok(())
}

async fn bind(host: IpAddr, port: u16) -> Result<TcpListener, ServeError> {
    TcpListener::bind((host, port)).await.map_err(|cause| match cause.kind() {
        io::ErrorKind::AddrInUse => ServeError::PortInUse { host, port },
        _ => ServeError::Listen { host, port, cause },
    })
}

/// The URL to open in a browser.
fn url(address: SocketAddr) -> String {
    let ip = address.ip();
    if ip.is_loopback() || ip.is_unspecified() {
        format!("http://localhost:{}", address.port())
    } else {
        format!("http://{address}")
    }
}

/// Cancels `shutdown` on the first signal. Exits on a second signal or after `SHUTDOWN_TIMEOUT`, leaving the clean-up
/// to the warden. Signals are handled on a dedicated thread, so they work even if all other threads are busy.
fn shut_down_on_signal(shutdown: CancellationToken) -> io::Result<()> {
    let runtime = tokio::runtime::Builder::new_current_thread().enable_all().build()?;
    let mut signals = runtime.block_on(async { Shutdown::listen() })?;
    let wait = async move {
        signals.requested().await;
        output::line("Stopping ...");
        shutdown.cancel();
        if tokio::time::timeout(SHUTDOWN_TIMEOUT, signals.forced()).await.is_err() {
            output::error("the shutdown took too long; stopping at once");
        }
        std::process::exit(130);
    };
    std::thread::Builder::new().name("signals".to_owned()).spawn(move || runtime.block_on(wait)).map(drop)
}
