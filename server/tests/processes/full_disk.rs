//! A full disk is a failure of the lab, and never a result. These tests mount a small file system of their own, which
//! takes root. Without that right, they say so and check nothing.

use std::collections::BTreeMap;
use std::fs::{self, File};
use std::io::{self, Write};
use std::path::{Path, PathBuf};
use std::process::{Command, Stdio};

use course::homework::{Graded, exercise};
use serde_json::{Value, json};
use tempfile::TempDir;

use crate::common::learner::Learner;
use crate::common::served::{Served, serve};
use crate::common::{aegis, data_dir, lab, processes_of, until_some};

const FULL: &str = "the disk with the lab's data is full";

/// A data folder on a disk of 300 MB.
struct SmallDisk(TempDir);

impl SmallDisk {
    fn mount() -> Option<SmallDisk> {
        let folder = data_dir();
        let templates = folder.path().join("templates");
        let shared = fs::read_link(&templates).unwrap();
        let mut mount = Command::new("mount");
        mount.args(["-t", "tmpfs", "-o", "size=300m,mode=755", "tmpfs"]).arg(folder.path());
        if !mount.output().is_ok_and(|output| output.status.success()) {
            engine::output::error("skipped, because this user may not mount a file system");
            return None;
        }
        std::os::unix::fs::symlink(shared, templates).unwrap();
        Some(SmallDisk(folder))
    }

    fn path(&self) -> &Path {
        self.0.path()
    }

    fn filler(&self) -> PathBuf {
        self.path().join("filler")
    }

    fn fill(&self) {
        let mut file = File::options().create(true).append(true).open(self.filler()).unwrap();
        // Without optimisation, `io::repeat` needs seconds for this many bytes.
        let block = vec![0; 1 << 20];
        let error = loop {
            if let Err(error) = file.write_all(&block) {
                break error;
            }
        };
        assert_eq!(error.kind(), io::ErrorKind::StorageFull);
    }

    /// Runs `aegis` in `folder`, and fills the disk as soon as the command of a process has the word `sign`. Then
    /// creates the file `filled` in `folder`. Checks that the command names the full disk, and exits with 3.
    fn assert_inconclusive(&self, folder: &Path, arguments: &[&str], sign: &str) -> String {
        let mut command = Command::new(aegis());
        command.args(arguments).current_dir(folder).env("AEGIS_DATA_DIR", self.path());
        let mut child = command.stdout(Stdio::piped()).stderr(Stdio::piped()).spawn().unwrap();
        until_some("the run", || {
            let all = [processes_of(self.path()), processes_of(folder)].concat();
            all.iter().any(|(pid, command)| *pid != child.id() && command.contains(sign)).then_some(())
        });
        // The lab frees space whenever it removes a run.
        until_some("the end of the command", || {
            self.fill();
            fs::write(folder.join("filled"), "").unwrap();
            child.try_wait().unwrap()
        });
        let output = child.wait_with_output().unwrap();
        let text = String::from_utf8([output.stdout, output.stderr].concat()).unwrap();
        assert!(output.status.code() == Some(3) && text.contains(FULL), "{}: {text}", output.status);
        text
    }
}

impl Drop for SmallDisk {
    fn drop(&mut self) {
        _ = Command::new("umount").arg("-l").arg(self.path()).status();
    }
}

#[test]
fn a_scenario_is_inconclusive_and_not_never_paid() {
    let Some(disk) = SmallDisk::mount() else { return };
    let folder = data_dir();
    let scenario = "name = 'disk'\ntitle = 'Disk'\n[setup]\nstrategy = 'pg-lease'\n[expect]\neffects_per_slot = 1\n\
        [[step]]\nfire = { schedule = 'settle-invoices', to = 'A' }\n\
        [[step]]\nadvance = { replica = 'A', until = 'effect' }\n\
        [[step]]\nwait = { event = { kind = 'trouble' }, limit_ms = 60000 }\n\
        [[step]]\nadvance = { replica = 'A', until = 'done' }\n";
    fs::write(folder.path().join("disk.toml"), scenario).unwrap();
    let text = disk.assert_inconclusive(folder.path(), &["run", "disk.toml"], " replica");
    assert!(!text.contains("never paid") && !text.contains("wanted"), "{text}");
}

#[test]
fn an_application_is_not_judged() {
    let Some(disk) = SmallDisk::mount() else { return };
    let folder = data_dir();
    // It has no store, and ends by itself when it cannot write.
    let script = format!(
        "curl -fsS $AEGIS_JOB_URL/ready\nwhile sleep 1; do echo line > {}/$$.$(date +%s) || exit 1; done",
        disk.path().display()
    );
    fs::write(folder.path().join("writer.sh"), script).unwrap();
    fs::write(folder.path().join("aegis.toml"), "store = 'none'\nrun = 'sh writer.sh'\nperiod_s = 2").unwrap();
    disk.assert_inconclusive(folder.path(), &["app", "test", "--require", "healthy", "--record", "runs"], "writer.sh");
}

#[test]
#[ignore = "scripts/test --all"]
fn a_lock_and_the_matrix_are_not_judged() {
    let adapter = Command::new(aegis()).args(["lock", "example"]).output().unwrap().stdout;
    // The check takes only seconds, and must not end before the disk is full.
    let held_adapter = "until [ -e filled ]; do sleep 0.1; done; exec python3 my_lock.py";
    for (arguments, sign) in [
        (&["lock", "test", "--", "python3", "my_lock.py"][..], " replica"),
        (&["lock", "check", "--", "sh", "-c", held_adapter], "adapter-check"),
        (&["matrix", "--strategies", "pg-lease"], " replica"),
    ] {
        let Some(disk) = SmallDisk::mount() else { return };
        let folder = data_dir();
        fs::write(folder.path().join("my_lock.py"), &adapter).unwrap();
        disk.assert_inconclusive(folder.path(), arguments, sign);
    }
}

#[tokio::test]
async fn a_copy_of_kept_stores_names_the_disk() {
    let Some(disk) = SmallDisk::mount() else { return };
    let lab = lab(disk.path()).await;
    let kept = lab.new_folder();
    fs::create_dir(&kept).unwrap();
    let arena = lab.arena(&BTreeMap::new()).await.unwrap();
    arena.keep_postgres(&kept).await.unwrap();
    arena.close().await;
    disk.fill();
    let error = lab.arena_from(&kept).await.err().unwrap().to_string();
    assert!(error.contains(FULL), "{error}");
    lab.close().await;
}

#[tokio::test]
async fn an_answer_is_not_graded() {
    let Some(disk) = SmallDisk::mount() else { return };
    let lab = lab(disk.path()).await;
    let pay = exercise("pay").unwrap();
    disk.fill();
    let graded = grader::grade(&lab, pay, pay.model.as_bytes()).await;
    assert!(matches!(&graded, Graded::LabFailed { why } if why.contains(FULL)), "{graded:?}");
    lab.close().await;
}

#[test]
fn the_server_names_the_disk_in_the_run_in_its_errors_and_to_its_monitor() {
    let Some(disk) = SmallDisk::mount() else { return };
    let lab = Served::spawn(&mut serve(disk.path(), 0), data_dir());
    let learner = Learner::new(&lab);
    let started: Value = serde_json::from_str(&learner.post("/api/lab/start", &json!({})).body).unwrap();
    let run = started["run"].as_str().unwrap();
    assert_eq!(learner.post(&format!("/api/runs/{run}/actions"), &json!({ "step": "A" })).status / 100, 2);
    assert_eq!(lab.get("/healthz").status, 200);

    disk.fill();
    let health = lab.get("/healthz");
    assert!(health.status == 503 && health.body.contains(FULL), "{}", health.body);
    until_some("the page says so", || {
        learner.page(&format!("/runs/{run}")).contains("The lab itself failed").then_some(())
    });
    let undone = learner.post(&format!("/api/runs/{run}/back"), &json!({}));
    let problem: Value = serde_json::from_str(&undone.body).unwrap();
    assert!(problem["whose"] == "lab" && problem["detail"].as_str().unwrap().contains(FULL), "{problem}");

    fs::remove_file(disk.filler()).unwrap();
    until_some("the lab is healthy again", || (lab.get("/healthz").status == 200).then_some(()));
    learner.press(&format!("/runs/{run}/end"), "");
    until_some("the list says so", || learner.page("/runs").contains("Inconclusive").then_some(()));
}
