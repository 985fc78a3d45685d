//! How the scripts get missing programs, and how `aegis` finds them.

use std::fs;
use std::io::{BufRead, BufReader};
use std::process::{Command, Stdio};

use super::System;
use crate::common;

const STORES: &str = "set_up Stores need_stores";
const FETCHED: &str = ".cache/aegis/programs";

/// A system that lacks only Redis. Its `cargo` fails, so that these tests build nothing.
fn without_redis() -> System {
    System::with(&[
        ("cargo", "echo cargo was called >&2; exit 9"),
        ("cc", ""),
        ("postgres", "echo 'postgres (PostgreSQL) 14.11 (Ubuntu 14.11-0ubuntu0.22.04.1)'"),
        ("initdb", ""),
    ])
}

/// Adds an apt that offers this Redis and Postgres 98, and can download but not install. Every package contains what is
/// in the folder `package`.
fn with_apt(redis: &str) -> System {
    let policy = format!(
        "case $2 in redis-server) echo '  Candidate: 5:{redis}-1' ;; postgresql-98) echo '  Candidate: 98.1-1' ;; esac"
    );
    let download = r#"case $* in update*) ;; *--download-only*) : >"$HOME/.cache/aegis/apt/archives/a.deb" ;;
        *) echo apt-get was called; exit 9 ;; esac"#;
    without_redis().and(&[
        ("apt-cache", &policy),
        ("apt-get", download),
        ("dpkg", r#"cp -R "$HOME/package/." "$3""#),
        ("package/usr/lib/x86_64-linux-gnu/libredis", "echo 'Redis server v=99.0.1'"),
        ("package/usr/bin/redis-server", r#"exec "$LD_LIBRARY_PATH/libredis""#),
        ("package/usr/lib/postgresql/98/bin/postgres", "echo 'postgres (PostgreSQL) 98.1'"),
    ])
}

fn aegis(system: &System) -> Command {
    let mut aegis = system.command(&common::aegis());
    // The fake `id` deceives only the scripts.
    if nix::unistd::geteuid().is_root() {
        aegis.env("AEGIS_PROGRAMS", system.path(FETCHED));
    }
    aegis
}

#[test]
fn missing_store_is_fetched_once_without_root_and_aegis_finds_it() {
    let system = with_apt("99.0.1");
    assert!(system.output_of(STORES).contains("unpacking apt's redis-server"));
    assert!(!system.output_of(STORES).contains("apt"));
    let data = common::data_dir();
    let mut doctor = aegis(&system);
    let report = common::output_with_status(doctor.args(["doctor", "--port", "0", "--data-dir"]).arg(data.path()), 0);
    assert!(report.contains("Redis server 99.0.1"), "{report}");
}

#[test]
fn adapters_can_call_fetched_programs() {
    let system =
        with_apt("99.0.1").and(&[("package/usr/bin/greet", "echo a fetched program; echo a fetched program >&2")]);
    system.output_of("update_own_apt; fetch_with_apt greet greet greet");
    let data = common::data_dir();
    let mut check = aegis(&system);
    // This command needs the real stores.
    check.env("PATH", std::env::join_paths(engine::stores::fetched::search_path()).unwrap());
    check.env("AEGIS_DATA_DIR", data.path()).args(["lock", "check", "--", "greet"]);
    let report = common::output_with_status(&mut check, 1);
    assert!(report.contains("a fetched program"), "{report}");
}

#[test]
fn store_that_no_longer_runs_is_fetched_again() {
    let system = with_apt("99.0.1");
    system.output_of(STORES);
    fs::remove_dir_all(system.path(FETCHED).join("redis/files/usr/lib")).unwrap();
    assert!(system.output_of(&format!("{STORES}; redis-server")).contains("v=99.0.1"));
}

#[test]
fn unusable_cache_is_an_error_only_if_something_must_be_fetched() {
    let system = with_apt("99.0.1");
    system.write(".cache", "a file stops root too");
    assert!(system.error_of(STORES).contains("Set XDG_CACHE_HOME"));
    system.and(&[("redis-server", "echo v=7.0.15")]).output_of(STORES);
}

#[test]
fn failed_download_names_the_cause_and_leaves_no_program() {
    let system = with_apt("99.0.1").and(&[("apt-get", "echo 'Temporary failure resolving'; exit 100")]);
    let errors = system.error_of(STORES);
    assert!(errors.contains("Temporary failure resolving") && errors.contains("Check the network"), "{errors}");
    assert!(!system.path(FETCHED).join("redis/bin").exists());
}

#[test]
fn version_that_stored_the_progress_is_fetched_again() {
    for (folder, command) in [
        (".local/share/aegis", "need_postgres_of_data --port 1"),
        ("data", r#"need_postgres_of_data --data-dir "$HOME/data""#),
        ("data", r#"need_postgres_of_data "--data-dir=$HOME/data""#),
        ("data", "AEGIS_DATA_DIR=$HOME/data need_postgres_of_data"),
    ] {
        let system = with_apt("99.0.1");
        let file = format!("{folder}/control/cluster/data/PG_VERSION");
        system.write(&file, "98\n");
        assert!(system.output_of(command).contains("unpacking apt's postgresql-98"), "{command}");
        assert_eq!(system.output_of(command), "");
        system.write(&file, "97\n");
        assert!(system.output_of(command).contains("Postgres 97 could not be fetched"), "{command}");
        assert!(system.path(FETCHED).join("postgresql-98/bin/postgres").exists());
    }
}

/// The backends of a crashed lab's Postgres are known only by their folder and their executable.
#[tokio::test]
async fn left_over_process_of_a_fetched_program_is_killed() {
    let system = with_apt("99.0.1");
    fs::copy(system.path("bash"), system.path("package/usr/bin/store")).unwrap();
    system.output_of("update_own_apt; fetch_with_apt store store store");
    let wrapper = system.path(FETCHED).join("store/bin/store");
    let folder = common::data_dir();
    let mut command = Command::new(&wrapper);
    command.args(["-c", "echo started; read"]).current_dir(&folder).stdin(Stdio::piped()).stdout(Stdio::piped());
    let mut process = command.spawn().unwrap();
    BufReader::new(process.stdout.take().unwrap()).read_line(&mut String::new()).unwrap();
    engine::data_dir::kill_left_over(folder.path(), vec![wrapper]).await;
    assert_eq!(process.wait().unwrap().code(), None, "a signal should have ended it");
}

#[test]
fn conda_is_used_without_apt_or_if_its_redis_is_too_old() {
    let create = r#"echo "$*" >"$HOME/asked"; mkdir -p "$5/bin"; cp "$HOME/new" "$5/bin/redis-server""#;
    for (system, conda) in [(without_redis(), "micromamba"), (without_redis(), "mamba"), (with_apt("6.0.16"), "conda")]
    {
        let system = system.and(&[(conda, create), ("new", "echo v=8.2.0"), ("redis-server", "echo v=6.0.16")]);
        let output = system.output_of(&format!("{STORES}; versions_in_path redis-server; cat \"$HOME/asked\""));
        assert!(output.contains("8.2.0") && output.contains("--override-channels --channel conda-forge"), "{output}");
        assert!(!system.output_of(STORES).contains("conda"));
    }
}

#[test]
fn ubuntu_2204_gets_instructions_for_a_newer_redis_and_a_browser() {
    // Redis is not installed, and the version in apt is too old.
    let system = with_apt("6.0.16");
    let errors = system.error_of("scripts/run");
    assert!(errors.contains("Redis 6.2 or newer.") && errors.contains("packages.redis.io"), "{errors}");

    // Simulate a system on which Redis is outdated and Chromium is a snap package.
    let snap = "exec /snap/bin/chromium \"$@\"";
    let system =
        system.and(&[("redis-server", "echo 'Redis server v=6.0.16 sha=00000000:0'"), ("chromium-browser", snap)]);
    for script in ["scripts/run", "scripts/test"] {
        let errors = system.error_of(script);
        assert!(errors.contains("this machine has 6.0.16") && !errors.contains("snap"), "{errors}");
    }
    let errors = system.error_of("scripts/test --full");
    assert!(errors.contains("packages.redis.io") && errors.contains("google-chrome-stable"), "{errors}");
    assert!(!errors.contains("was called"), "{errors}");
}

#[test]
fn system_without_a_package_manager_gets_the_required_version() {
    let errors = without_redis().and(&[("redis-server", "echo 'Redis server v=5.0.7'")]).error_of("scripts/run");
    assert!(errors.contains("the lab needs Redis 6.2 or newer, but this machine has 5.0.7"), "{errors}");
}

#[test]
fn mac_hears_of_docker_first_and_gets_a_postgres_newer_than_14() {
    let system = without_redis().and(&[("brew", ""), ("redis-server", "echo v=8.0.0")]);
    let output = system.output_of(&format!(
        "OSTYPE=darwin24; source scripts/lib/all.sh; postgres_programs() {{ type -P postgres; }}; {STORES}"
    ));
    let (_, later) = output.split_once("docker compose up --build").expect(&output);
    assert!(later.contains("installing with brew: postgresql@17\n"), "{output}");
}

#[test]
fn redis_62_is_accepted() {
    let output = without_redis().and(&[("redis-server", "echo 'Redis server v=6.2.5'")]).output_of(STORES);
    assert!(!output.contains("Redis"), "{output}");
}

#[test]
fn etcd_and_zookeeper_are_installed_only_on_request() {
    let system = without_redis();
    assert!(system.error_of("scripts/run").contains("packages: redis-server\n"));
    assert!(system.error_of("scripts/run --all-stores").contains("packages: redis-server etcd-server zookeeper\n"));
    assert!(system.error_of("scripts/test").contains("packages: redis-server python3 curl procps\n"));
    // The installation tests want `aegis doctor` to miss nothing, also if no other part has run before.
    assert!(system.error_of("scripts/test --all installation").contains(" etcd-server zookeeper"));
}

#[test]
fn old_etcd_is_replaced_or_the_message_says_where_to_get_one() {
    const ETCD: &str = "set_up etcd need_etcd; versions_in_path etcd";
    let old = [("etcd", "echo 'etcd Version: 3.3.25'")];
    let offering = |version: &str| {
        with_apt("7.0.15").and(&[
            ("apt-cache", &format!("echo '  Candidate: {version}-1'")),
            ("package/usr/bin/etcd", &format!("echo 'etcd Version: {version}'")),
        ])
    };
    assert!(offering("3.4.23").and(&old).output_of(ETCD).contains("3.4.23"));
    for system in [offering("3.3.25"), offering("3.3.25").and(&old), without_redis().and(&old)] {
        let errors = system.error_of(ETCD);
        assert!(errors.contains("has only 3.3.25") && errors.contains("etcd/releases"), "{errors}");
    }
}

#[test]
fn without_a_terminal_the_command_for_root_is_printed() {
    let sudo = ("sudo", r#"[ "$1" = -n ] || echo asked for the password; exit 1"#);
    for (system, command) in [
        (with_apt("99.0.1"), "sudo apt-get update && sudo apt-get install build-essential\n"),
        (without_redis().and(&[("dnf", "")]), "sudo dnf install gcc redis\n"),
        (without_redis().and(&[("pacman", "")]), "sudo pacman -S --needed gcc redis\n"),
    ] {
        fs::remove_file(system.path("cc")).unwrap();
        let errors = system.and(&[sudo]).error_of("scripts/run");
        assert!(errors.contains(command) && !errors.contains("asked for"), "{errors}");
    }
}

#[test]
fn in_a_terminal_sudo_may_ask_for_the_password() {
    let system = with_apt("99.0.1").and(&[("sudo", r#"echo "$*" >>"$HOME/asked"; [ "$1" != -n ]"#)]);
    fs::remove_file(system.path("cc")).unwrap();
    // Opening this device creates a terminal.
    let output = system.output_of(r#"set_up Linker need_compiler </dev/ptmx; cat "$HOME/asked""#);
    assert!(output.contains("\n-v\n") && output.ends_with("--no-install-recommends build-essential\n"), "{output}");
}
