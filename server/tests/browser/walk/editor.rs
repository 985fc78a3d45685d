//! Drives lesson step 7, in which learners run their own scenario: in the browser, on the command line, and with seeded
//! random faults.

use std::process::Command;
use std::time::Duration;

use crate::common::{aegis, data_dir};
use crate::learner::Learner;

/// The timeout for running the scenario that the learner wrote.
const MEASURE_LIMIT: Duration = Duration::from_secs(120);

pub async fn holds_and_fails(one: &Learner) {
    run_own_test(one, "pg-lease", "an expectation failed").await;
    one.wait_for_text(".dock .reply", "Now see it pass").await;
    run_own_test(one, "pg-row-lock", "all expectations held").await;
}

/// Runs the text of the editor with `aegis run`, and imports the recorded run.
pub async fn command_line(one: &Learner) {
    let script = one.script("return document.getElementById('own-t').value").await;
    let folder = data_dir();
    let (file, out) = (folder.path().join("own.toml"), folder.path().join("out"));
    std::fs::write(&file, script.as_str().unwrap()).unwrap();
    let mut run = Command::new(aegis());
    run.arg("run").arg(&file).args(["--strategy", "pg-lease", "--record"]).arg(&out);
    run.arg("--data-dir").arg(folder.path());
    let ended = tokio::task::spawn_blocking(move || run.output()).await.unwrap().unwrap();
    assert_eq!(ended.status.code(), Some(1), "{}", String::from_utf8_lossy(&ended.stderr));
    let recorded = std::fs::read_dir(&out).unwrap().next().unwrap().unwrap().path();
    one.choose_file("input[type=file]", file.to_str().unwrap()).await;
    one.wait_for_text(".dock [role=alert]", "own.toml was not imported").await;
    let console = one.console().await;
    assert!(console.iter().all(|line| line.contains("status of 422")), "{console:?}");
    one.choose_file("input[type=file]", recorded.to_str().unwrap()).await;
    // Wait for the upload to finish before returning, because returning deletes the temporary folder.
    one.wait_for(".dock [name=finish]").await;
}

pub async fn same_seed_twice(one: &Learner) {
    let example = one.script("return document.getElementById('own-t').value").await;
    let example = example.as_str().unwrap();
    one.write("#own-t", &example.replace("[expect]", &format!("[[step]]\n{CHAOS}\n[expect]"))).await;
    run_own_test(one, "pg-lease", "an expectation failed").await;
    one.wait_for_text(".dock .reply", "tested nothing").await;

    one.wait_for_text(".lede", CHAOS).await;
    let (steps, _) = example.split_once("[[step]]\nresume").unwrap();
    one.write("#own-t", &format!("{}[expect]\noverlaps = 0\n", steps.replace("pause = \"A\"", CHAOS))).await;
    one.reload().await;
    let kept = "return !document.getElementById('own-t').value.includes('resume')";
    one.until("the edited text is kept", kept).await;
    for _ in 0..2 {
        run_own_test(one, "pg-lease", "all expectations held").await;
    }
}

const CHAOS: &str = "chaos = { seed = 3, faults = 3, limit_ms = 60000 }";

/// Runs the scenario in the page's editor under `strategy`, and waits until the page shows `outcome`.
async fn run_own_test(one: &Learner, strategy: &str, outcome: &str) {
    one.choose("#editor select", strategy).await;
    one.submit("run", "own").await;
    // Two runs can have the same outcome, so also wait until the page links to a new run.
    let over = format!(
        "const of = document.getElementById('l-own'), run = of.querySelector('a')?.getAttribute('href');
         return of.textContent.includes('With {strategy}: {outcome}') && run !== window.ownRun && (window.ownRun = run, true)"
    );
    one.until_within(MEASURE_LIMIT, &format!("{strategy}: {outcome}"), &over).await;
}
