//! Whatever state the data folder is in, the lab deletes nothing that may be a user's.

use std::fs;
use std::path::{Path, PathBuf};
use std::process::Command;

use engine::data_dir::DataDir;
use nix::sys::resource::{Resource, getrlimit, setrlimit};
use serde_json::json;
use server::control::Control;
use tempfile::TempDir;

use crate::common::{self, data_dir, lab};

/// A data folder with one learner's progress, and the folder of its cluster.
async fn with_progress() -> (TempDir, PathBuf) {
    let data = data_dir();
    let lab = lab(data.path()).await;
    let control = Control::of(&lab).await.unwrap();
    control.touch_learner("ann").await.unwrap();
    control.set_progress("ann", "step", &json!(2)).await.unwrap();
    lab.close().await;
    let cluster = data.path().join("control/cluster");
    (data, cluster)
}

/// Opens and closes the control plane. Returns whether it has the learner's progress.
async fn has_progress(data: &TempDir) -> Result<bool, String> {
    let lab = lab(data.path()).await;
    let progress = async { Control::of(&lab).await?.progress("ann").await }.await;
    lab.close().await;
    progress.map(|progress| !progress.is_empty()).map_err(|error| error.to_string())
}

fn write(file: &Path, text: &str) {
    fs::create_dir_all(file.parent().unwrap()).unwrap();
    fs::write(file, text).unwrap();
}

#[tokio::test]
async fn missing_or_wrong_password_is_replaced() {
    let (data, cluster) = with_progress().await;
    let file = cluster.join("password");
    fs::remove_file(&file).unwrap();
    assert_eq!(has_progress(&data).await, Ok(true));
    for wrong in [&b""[..], b"of-another-cluster", b"\0\0", b"\xff"] {
        fs::write(&file, wrong).unwrap();
        assert_eq!(has_progress(&data).await, Ok(true), "{wrong:?}");
    }
    let password = fs::read(&file).unwrap();
    assert_eq!(has_progress(&data).await, Ok(true));
    assert_eq!(fs::read(&file).unwrap(), password, "a password that works stays");
}

/// Under root, the cluster belongs to `nobody` until a package adds the user `postgres`. Only root can give a cluster
/// to another user, so for everybody else it keeps its owner.
#[tokio::test]
async fn cluster_runs_as_its_owner() {
    let (data, cluster) = with_progress().await;
    if nix::unistd::geteuid().is_root() {
        common::output_with_status(Command::new("chown").args(["-R", "daemon:"]).arg(cluster), 0);
    }
    assert_eq!(has_progress(&data).await, Ok(true));
}

#[tokio::test]
async fn cluster_that_has_lost_its_owner_gets_the_command_that_mends_it() {
    if !nix::unistd::geteuid().is_root() {
        return;
    }
    let (data, cluster) = with_progress().await;
    for restored in [cluster.clone(), cluster.join("data/global/pg_control")] {
        common::output_with_status(Command::new("chown").args(["-R", "0:0"]).arg(restored), 0);
        let error = has_progress(&data).await.unwrap_err();
        let mut doctor = Command::new(common::aegis());
        doctor.args(["doctor", "--port", "0", "--data-dir"]).arg(data.path());
        assert!(common::output_with_status(&mut doctor, 1).contains(&error));
        let (_, command) = error.split_once("Run: ").expect(&error);
        common::output_with_status(Command::new("sh").args(["-c", command]), 0);
        assert_eq!(has_progress(&data).await, Ok(true));
    }
}

/// Runs scenarios in a new data folder with this name, under a umask that gives other users no rights.
fn run_in(name: &str, scenarios: &[&str]) {
    let data = data_dir();
    let mut command = Command::new("sh");
    command.args(["-c", r#"umask 077 && exec "$0" "$@""#]).arg(common::aegis());
    command.args(["run", "--data-dir"]).arg(data.path().join(name)).args(scenarios);
    common::output_with_status(command.current_dir(concat!(env!("CARGO_MANIFEST_DIR"), "/../scenarios")), 0);
}

#[test]
fn new_folder_works_under_any_umask_and_with_a_comma() {
    run_in("new/Doe, \"Jo\"", &["failover-bank-remembers.toml"]);
}

#[test]
#[ignore = "needs etcd and ZooKeeper"]
fn folder_may_have_any_letters_with_all_stores() {
    run_in("jürgen\\t 锁", &["zookeeper-observed.toml", "etcd-observed.toml"]);
}

#[tokio::test]
async fn damaged_cluster_is_left_alone() {
    let (data, cluster) = with_progress().await;
    let file = cluster.join("data/PG_VERSION");
    let backup = cluster.join("backup");
    fs::rename(&file, &backup).unwrap();
    fs::remove_file(cluster.join("password")).unwrap();
    let error = has_progress(&data).await.unwrap_err();
    assert!(error.contains("PG_VERSION") && error.contains("Nothing was changed"), "{error}");
    let mut doctor = Command::new(common::aegis());
    doctor.args(["doctor", "--port", "0", "--data-dir"]).arg(data.path());
    assert!(common::output_with_status(&mut doctor, 1).contains(&error));
    fs::rename(backup, file).unwrap();
    assert_eq!(has_progress(&data).await, Ok(true));
}

#[tokio::test]
async fn cluster_of_an_interrupted_first_start_is_moved_aside() {
    let data = data_dir();
    let control = data.path().join("control");
    write(&control.join("cluster-unfinished-1/log"), "earlier");
    write(&control.join("cluster/data/PG_VERSION"), "9");
    write(&control.join("cluster/data/base/1/1259"), "half");
    assert_eq!(has_progress(&data).await, Ok(false));
    assert!(control.join("cluster-unfinished-1/log").exists());
    assert!(control.join("cluster-unfinished-2/data/base/1/1259").exists());
}

#[tokio::test]
async fn message_about_a_missing_version_begins_with_the_cause() {
    let data = data_dir();
    for file in ["password", "data/PG_VERSION", "data/base/16384/PG_VERSION"] {
        write(&data.path().join("control/cluster").join(file), "9");
    }
    let error = has_progress(&data).await.unwrap_err();
    assert!(error.starts_with("your progress was stored by Postgres 9"), "{error}");
    assert!(error.contains("docs/reference/installation.md"), "{error}");
}

#[tokio::test]
async fn users_own_folders_survive_and_a_template_is_repaired() {
    let data = data_dir();
    let templates = data.path().join("templates");
    // This test must not damage the templates that the other tests share.
    fs::remove_file(&templates).unwrap();
    let own = ["labs/week-1/lock", "labs/20270101/notes", "templates/arena-poster/notes"];
    own.iter().for_each(|file| write(&data.path().join(file), "mine"));
    for _ in 0..2 {
        let lab = lab(data.path()).await;
        lab.arena(&Default::default()).await.unwrap().close().await;
        lab.close().await;
        assert_eq!(own.map(|file| data.path().join(file).exists()), [true; 3]);
        let passwords = fs::read_dir(&templates).unwrap().map(|entry| entry.unwrap().path().join("password"));
        assert_eq!(passwords.filter(|file| fs::remove_file(file).is_ok()).count(), 1);
    }
}

#[tokio::test]
async fn a_lab_folder_whose_removal_failed_is_removed_at_the_next_start() {
    let data = data_dir();
    let dir = DataDir::open(Some(data.path()), None).unwrap();
    let (soft, hard) = getrlimit(Resource::RLIMIT_NOFILE).unwrap();

    // The name decides where a folder is listed, and so what is removed before it.
    for number in 1..=20 {
        let folder = dir.new_lab(None).await.unwrap();
        let path = folder.path().to_owned();
        write(&path.join(format!("template-{number}/{}file", "deep/".repeat(100))), "");

        // A removal needs an open file for each level, so it fails, even for root.
        setrlimit(Resource::RLIMIT_NOFILE, 50, hard).unwrap();
        folder.remove();
        setrlimit(Resource::RLIMIT_NOFILE, soft, hard).unwrap();
        assert!(path.exists());
        drop(folder);

        dir.new_lab(None).await.unwrap().remove();
        assert!(!path.exists(), "with template-{number}");
    }
}

#[test]
fn journal_with_a_damaged_line_is_kept() {
    let folder = tempfile::tempdir().unwrap();
    let run = crate::data::stored::json(&crate::data::stored::stored("stored-v3/cell-run.json.gz"));
    let text = format!("{{\"owner\":\"ann\"}}\n{}\ndamaged\n{}\n", run["events"][0], run["events"][2]);
    write(&folder.path().join("run.jsonl"), &text);
    engine::run::journal::read_interrupted(folder.path()).unwrap().pop().unwrap().discard();
    assert_eq!(fs::read_to_string(folder.path().join("run.unreadable")).unwrap(), text);
}
