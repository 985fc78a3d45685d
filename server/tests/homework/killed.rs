//! A sandbox that is killed from outside is not the learner's mistake.

use app::homework::forms;
use course::homework::{Exercise, Graded, exercise, your_lock};
use nix::sys::signal::{Signal, kill};
use nix::unistd::Pid;

use crate::common::{data_dir, lab, processes_of, until};

/// Lua that computes for a good part of a second, so that the kill comes while a script runs.
const SLOW: &str = "for i = 1, 20000000 do end\n";

/// Whether the process has used a tenth of a second of CPU time in user mode.
fn computes(pid: u32) -> bool {
    let stat = std::fs::read_to_string(format!("/proc/{pid}/stat")).unwrap_or_default();
    stat.rsplit(") ").next().and_then(|fields| fields.split(' ').nth(11)?.parse::<u32>().ok()) >= Some(10)
}

async fn assert_not_graded(exercise: &'static Exercise, answer: &str) {
    let data = data_dir();
    let lab = lab(data.path()).await;
    let kill_redis = until("a script runs", || {
        let mut all = processes_of(data.path()).into_iter();
        let busy = all.find(|(pid, command)| command.contains("redis-server") && computes(*pid));
        busy.is_some_and(|(pid, _)| kill(Pid::from_raw(pid as i32), Signal::SIGKILL).is_ok())
    });
    let (graded, ()) = tokio::join!(grader::grade(&lab, exercise, answer.as_bytes()), kill_redis);
    assert!(matches!(graded, Graded::LabFailed { .. }), "{}", graded.name());
    lab.close().await;
}

#[tokio::test]
async fn a_killed_redis_is_not_blamed_on_the_script() {
    let acquire = exercise("acquire").unwrap();
    assert_not_graded(acquire, &format!("{SLOW}{}", acquire.model)).await;
}

#[tokio::test]
async fn a_killed_redis_does_not_fail_a_night() {
    let mut sheet = forms::parse_answer(&your_lock::EXERCISE, your_lock::EXERCISE.model).unwrap();
    sheet.set("scripts.acquire".to_owned(), format!("{SLOW}{}", exercise("acquire").unwrap().model));
    assert_not_graded(&your_lock::EXERCISE, &sheet.text()).await;
}
