//! Tests of user-supplied locks ("own locks") on the pages of `aegis serve`.

use serde_json::json;

use super::TestFolder;
use crate::common::learner::Learner;
use crate::common::served::Served;
use crate::common::until;

#[test]
#[ignore = "scripts/test --all"]
fn recorded_run_opens_where_the_program_is_missing() {
    let folder = TestFolder::new();
    let cells = folder.cells(0, "", "--faults crash-behind-effect");
    let path = cells[0]["run"].as_str().unwrap().strip_prefix("http://localhost:3000").unwrap();
    let export = std::fs::read_to_string(folder.0.path().join("matrix/crash-behind-effect--own.x--none.json")).unwrap();
    assert!(!export.contains("lock.py"));

    let lab = Served::spawn(&mut folder.command("serve --port 0"), folder.0);
    let learner = Learner::new(&lab);
    let page = learner.page(lab.get(path).header("location").unwrap());
    assert!(page.contains("cell=own/x/") && page.contains("The stage") && !page.contains("<b>test lock"));
    assert_eq!(learner.ask("POST", "/api/runs/import", "application/json", &export).status, 201);
    assert_eq!(lab.get("/matrix/recorded/..%2Fmatrix%2Fcrash-behind-effect--own.x--none").status, 404);

    let answer =
        learner.post(&format!("/api/runs/{}/actions", learner.live_run()), &json!({ "set": { "strategy": "own/x" } }));
    assert!(answer.status == 409 && answer.body.contains("--lock x="), "{}", answer.body);
}

#[test]
#[ignore = "scripts/test --all"]
fn page_claims_nothing_about_a_lock_that_the_lab_cannot_read() {
    let folder = TestFolder::new();
    std::fs::write(folder.0.path().join("lock.py"), include_str!("lock.py").replace(r#"["my:{lock}"]"#, "[]")).unwrap();
    folder.cells(0, "fence", "--faults pause-past-lease");
    let lab = Served::spawn(&mut folder.command("serve --port 0"), folder.0);
    let link = lab.get("/matrix/recorded/pause-past-lease--own.x--none");
    let page = Learner::new(&lab).page(link.header("location").unwrap());
    assert!(page.contains("Paid twice") && page.contains("by a former holder"));
    assert!(!page.contains("Lock state") && !page.contains("No lock"));
}

#[tokio::test]
#[ignore = "scripts/test --all"]
async fn matrix_page_explains_a_cell_and_notices_an_edited_adapter() {
    let folder = TestFolder::new();
    let lab = Served::spawn(&mut folder.command("serve --port 0 --lock x='python3 lock.py two-steps'"), folder.0);
    let learner = Learner::new(&lab);
    assert_eq!(learner.post("/api/matrix/runs", &json!({ "cell": "own/x/two-at-once" })).status, 202);
    until("the cell is measured", || learner.page("/api/matrix").contains("not-covered")).await;
    assert!(learner.page("/matrix?cell=own/x/two-at-once").contains("What helps: Check and take the lock"));

    let is_outdated = || learner.page("/api/matrix").contains("\"outdated\":true");
    assert!(!is_outdated());
    std::fs::write(lab.data.path().join("lock.py"), "").unwrap();
    assert!(is_outdated());
}
