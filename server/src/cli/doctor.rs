//! `aegis doctor`: checks what the lab needs on this machine, and tells how to install what is missing. It starts no
//! processes, and changes nothing except that it creates the data folder.

use std::net::{IpAddr, TcpListener};
use std::path::PathBuf;
use std::process::ExitCode;

use clap::Args as ClapArgs;
use domain::capability::MissingCapability;
use domain::ids::Endpoint;
use engine::arena::shared;
use engine::data_dir::DataDir;
use engine::error::LabError;
use engine::lab::{LabConfig, check_environment};
use engine::output;
use engine::stores::coordinators::programs::InstalledCoordinator;
use engine::stores::programs::{PostgresPrograms, find_redis};
use engine::stores::user::store_user;
use engine::warden::open_files;

use crate::control::cluster_folder::ClusterFolder;
use crate::control::place::{Place, check_database};
use crate::http::origin::{AllowedHosts, host_name};
use crate::site::Site;

/// The options of `aegis serve` that `aegis doctor` checks.
#[derive(Clone, Debug, ClapArgs)]
pub struct Args {
    /// Address that the lab will listen on.
    #[arg(long, value_name = "ADDRESS", env = "AEGIS_HOST", default_value = "127.0.0.1")]
    pub host: IpAddr,
    /// Port that the lab will listen on.
    #[arg(long, env = "AEGIS_PORT", default_value_t = 3000)]
    pub port: u16,
    /// Further host names that the lab will accept, separated by commas.
    #[arg(long, value_name = "NAMES", env = "AEGIS_ALLOWED_HOSTS", value_delimiter = ',', value_parser = host_name)]
    pub allowed_hosts: Vec<String>,
    /// Folder with the built files that the browser loads.
    #[arg(long, env = "AEGIS_SITE", hide = true)]
    pub site_root: Option<PathBuf>,
    #[command(flatten)]
    pub lab: LabConfig,
}

struct DoctorFinding {
    subject: &'static str,
    status: DoctorStatus,
    /// The result of the check, or advice on how to fix the problem.
    text: String,
}

#[derive(Clone, Copy, PartialEq, Eq, strum::Display)]
enum DoctorStatus {
    #[strum(to_string = "ok")]
    Good,
    /// The lab can start, but some features will not work.
    #[strum(to_string = "lacking")]
    Warning,
    /// A problem that prevents the lab from starting.
    #[strum(to_string = "problem")]
    Problem,
}

/// Print all findings. Fails if the lab would not start.
pub fn main(args: Args, version: &str) -> ExitCode {
    let findings = match tokio::runtime::Builder::new_current_thread().enable_all().build() {
        Ok(runtime) => runtime.block_on(check(&args, version)),
        Err(error) => {
            vec![DoctorFinding { subject: "runtime", status: DoctorStatus::Problem, text: error.to_string() }]
        }
    };
    for DoctorFinding { subject, status, text } in &findings {
        output::line(format_args!("{status:<8} {subject:<16} {text}"));
    }
    let count = |state| findings.iter().filter(|finding| finding.status == state).count();
    match count(DoctorStatus::Problem) {
        0 => {
            output::line(match count(DoctorStatus::Warning) {
                0 => "The lab can start.",
                _ => "The lab can start, but some features will not work: see above.",
            });
            ExitCode::SUCCESS
        }
        1 => fail("The lab cannot start because of one problem: see above."),
        _ => fail("The lab cannot start because of several problems: see above."),
    }
}

fn fail(text: &str) -> ExitCode {
    output::line(text);
    ExitCode::FAILURE
}

#[derive(Default)]
struct DoctorFindings(Vec<DoctorFinding>);

impl DoctorFindings {
    fn good(&mut self, subject: &'static str, text: String) {
        self.0.push(DoctorFinding { subject, status: DoctorStatus::Good, text });
    }

    fn warn(&mut self, subject: &'static str, text: String) {
        self.0.push(DoctorFinding { subject, status: DoctorStatus::Warning, text });
    }

    fn add(&mut self, subject: &'static str, result: Result<String, impl ToString>) {
        match result {
            Ok(text) => self.good(subject, text),
            Err(error) => {
                self.0.push(DoctorFinding { subject, status: DoctorStatus::Problem, text: error.to_string() })
            }
        }
    }
}

async fn check(args: &Args, version: &str) -> Vec<DoctorFinding> {
    let mut findings = DoctorFindings::default();
    findings.good("aegis", format!("{version}, {}", executable_path()));
    match (&args.lab.postgres_url, args.lab.redis_urls.as_slice()) {
        (None, []) => {
            if let Err(error) = check_environment() {
                findings.add("environment", Err(error));
            }
            findings.add("postgres", PostgresPrograms::find().map(|postgres| postgres.postgres.to_string()));
            findings.add("redis", find_redis().map(|redis| redis.to_string()));
            for (subject, store) in [("etcd", Endpoint::Etcd), ("zookeeper", Endpoint::ZooKeeper)] {
                match InstalledCoordinator::find(store) {
                    Ok(found) => findings.good(subject, format!("starts on demand ({})", found.program().display())),
                    Err(missing) => findings.warn(subject, missing.text().to_owned()),
                }
            }
        }
        (Some(postgres), [_, ..]) => {
            let found = shared::SharedConfig::find(postgres, &args.lab.redis_urls).await;
            let advice = found.as_ref().map(shared_store_limitations).unwrap_or_default();
            let text = found.map(|config| {
                let connections = config.budget().capacity();
                format!("Postgres and five Redis nodes respond; Postgres has {connections} connections for runs")
            });
            findings.add("shared stores", text);
            for text in advice {
                findings.warn("shared stores", text);
            }
        }
        _ => findings.add("shared stores", Err("set both AEGIS_POSTGRES_URL and AEGIS_REDIS_URLS, or neither")),
    }
    let user = store_user();
    findings.add(
        "store user",
        match &user {
            Ok(None) => Ok("the current user".to_owned()),
            Ok(Some(user)) => Ok(format!("{} (because Postgres refuses to run as root)", user.name)),
            Err(error) => Err(error.to_string()),
        },
    );
    let data = DataDir::open(args.lab.data_dir.as_deref(), user.ok().flatten().as_ref());
    let data = data.and_then(|data| data.check_writable().map(|()| data));
    findings.add("data folder", data.as_ref().map(|data| data.root().display().to_string()));
    findings.add("control plane", check_control(&args.lab, data.as_ref().ok()).await);
    let port = match TcpListener::bind((args.host, args.port)) {
        Ok(_) => Ok(format!("{} on {} is free", args.port, args.host)),
        Err(error) => Err(format!(
            "{port} on {host} cannot be used: {error}. Choose another port with --port, or stop the program that \
             uses it",
            port = args.port,
            host = args.host
        )),
    };
    findings.add("port", port);
    findings.good("host names", AllowedHosts::new(args.host, &args.allowed_hosts).to_string());
    let loopback = TcpListener::bind(("127.0.0.1", 0))
        .map(|_| "127.0.0.1 has free ports for the connections of replicas".to_owned());
    findings.add("loopback", loopback);
    match open_files::raise_limit() {
        Ok(limit) => findings.good("open files", format!("up to {limit}")),
        Err(error) => findings.warn("open files", error.to_string()),
    }
    let site = Site::find(args.site_root.as_deref());
    // Missing web page files are not fatal, because scenarios can run without a browser.
    match site.problem() {
        None => findings.good("page", site.to_string()),
        Some(text) => findings.warn("page", text),
    }
    findings.0
}

fn shared_store_limitations(config: &shared::SharedConfig) -> Vec<String> {
    const OWN_STORES: &str = "failovers, own locks and own schedulers need stores that the lab starts itself. For \
        those, unset AEGIS_POSTGRES_URL and AEGIS_REDIS_URLS";
    let mut limits = config.advice().to_vec();
    for missing in config.missing_capabilities().0 {
        match missing {
            // The advice says that, and names the nodes.
            MissingCapability::KeyspaceEvents => {}
            MissingCapability::OwnStores => limits.push(OWN_STORES.to_owned()),
            _ => limits.push(missing.text().to_owned()),
        }
    }
    limits
}

/// Checks that the control plane's database responds, or that its private Postgres can start. An existing cluster can
/// only be opened with the major version that created it.
async fn check_control(config: &LabConfig, data: Option<&DataDir>) -> Result<String, LabError> {
    let place = Place::choose(config).await?;
    match &place {
        Place::Database { variable, url } => check_database(variable, url).await?,
        Place::Private { .. } => {
            if let Some(data) = data
                && let Some(major) = ClusterFolder::of(data).version()?
            {
                ClusterFolder::of(data).user(store_user()?.as_ref())?;
                let postgres = PostgresPrograms::find_major(major)?.postgres;
                return Ok(format!("{place}. The private Postgres is opened with {postgres}"));
            }
        }
    }
    Ok(place.to_string())
}

fn executable_path() -> String {
    std::env::current_exe().map_or_else(|_| "path unknown".to_owned(), |path| path.display().to_string())
}
