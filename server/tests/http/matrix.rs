//! Tests of the matrix page and its API: results, predictions, cancelling, strategy comparisons, and refused requests.

use std::io::{BufRead, BufReader, Write};
use std::process::Command;

use app::matrix::{CellState, MatrixPage};
use serde_json::{Value, json};

use crate::common::learner::{FORM, Learner};
use crate::common::served::Served;
use crate::common::{aegis, data_dir, processes_of, until};

impl Learner<'_> {
    /// Fetches all matrix cells for `guard` from the API.
    fn cells(&self, guard: &str) -> Vec<Value> {
        let answer = self.page(&format!("/api/matrix?guard={guard}"));
        let Value::Array(cells) = serde_json::from_str::<Value>(&answer).unwrap()["cells"].take() else {
            panic!("no cells: {answer}")
        };
        cells
    }

    fn cell(&self, name: &str) -> Value {
        self.cells("none").into_iter().find(|cell| cell["cell"] == name).unwrap()
    }

    /// Polls until the matrix cell has a result.
    async fn measured(&self, name: &str) -> Value {
        until("the cell is measured", || {
            let cell = self.cell(name);
            cell["under_way"].is_null() && !cell["measured"].is_null()
        })
        .await;
        self.cell(name)
    }
}

/// Measures one matrix cell with the command `aegis matrix`.
fn by_command(fault: &str, strategy: &str) -> Value {
    let data = data_dir();
    let mut command = Command::new(aegis());
    command.args(["matrix", "--json", "--faults", fault, "--strategies", strategy, "--data-dir"]).arg(data.path());
    let report: Value = serde_json::from_slice(&command.output().unwrap().stdout).unwrap();
    report["cells"][0].clone()
}

#[tokio::test]
#[ignore = "scripts/test --all"]
async fn cell_has_the_same_result_as_aegis_matrix_and_survives_a_restart() {
    let mut lab = Served::start();
    let name = "none/two-at-once";
    let cookie = {
        let learner = Learner::new(&lab);
        assert_eq!(learner.post("/api/matrix/predictions", &json!({ "cell": name, "covered": true })).status, 204);
        assert!(learner.page("/matrix?rows=all").contains("You said “covered”"));
        let begun = learner.post("/api/matrix/runs", &json!({ "cell": name }));
        assert_eq!((begun.status, begun.body.as_str()), (202, r#"{"started":1}"#));
        let cell = learner.measured(name).await;
        let by_command = by_command("two-at-once", "none");
        for field in ["outcome", "notes", "measured", "inconclusive_because"] {
            assert_eq!(cell[field], by_command[field], "{cell} {by_command}");
        }
        assert_eq!(cell["figures"]["effects_per_slot"], by_command["figures"]["effects_per_slot"]);
        // Once a matrix cell has a result, the server must refuse new predictions for it and keep any earlier
        // prediction.
        let late = learner.post("/api/matrix/predictions", &json!({ "cell": name, "covered": false }));
        assert_eq!(late.status, 409, "{}", late.body);
        let unpredicted = learner.post("/api/matrix/runs", &json!({ "cell": "pg-lease/two-at-once" }));
        assert_eq!(unpredicted.status, 202, "{}", unpredicted.body);
        learner.measured("pg-lease/two-at-once").await;
        let late = json!({ "cell": "pg-lease/two-at-once", "covered": true });
        assert_eq!(learner.post("/api/matrix/predictions", &late).status, 409);
        assert!(learner.cell("pg-lease/two-at-once")["predicted"].is_null());
        // The run that measured the matrix cell must be stored. Other learners must not see the cell's result.
        assert_eq!(lab.get(&format!("/runs/{}", cell["run"].as_str().unwrap())).status, 200);
        assert!(learner.page("/runs").contains(cell["run"].as_str().unwrap()));
        assert!(Learner::new(&lab).cells("none").iter().all(|cell| cell["measured"].is_null()));
        let table = learner.page("/api/matrix/export?form=markdown");
        assert!(table.contains("| B asks while A works | paid twice (both ran)"), "{table}");
        let exported: Value = serde_json::from_str(&learner.page("/api/matrix/export?form=json")).unwrap();
        assert_eq!(exported["cells"][0]["differs"], false);
        learner.cookie
    };

    lab.restart();
    let learner = Learner { lab: &lab, cookie };
    let cell = learner.cell(name);
    assert_eq!((&cell["predicted"], &cell["measured"]), (&json!(true), &json!("not-covered")), "{cell}");
    let page = learner.page("/matrix?cell=none/two-at-once").replace("<!>", "");
    for text in ["0 of 1 guess right", "You said “covered”", "Paid twice", "Run again", "Watch the run"] {
        assert!(page.contains(text), "{text} is not on the page");
    }
}

#[tokio::test]
async fn guess_runs_at_once_and_each_setup_has_its_own_result_and_reason() {
    let lab = Served::start();
    let learner = Learner::new(&lab);
    let name = "pg-lease/crash-after-paying";
    let setups = [("retry=off", "once", false), ("retry=on", "twice", false), ("guard=unique-slot", "once", true)];
    for (setup, outcome, is_ignored) in setups {
        let api = format!("/api/matrix/page?{setup}&cell={name}");
        let page = || learner.json::<MatrixPage>(&api);
        assert_eq!((page().selected().unwrap().state(), page().explanation), (CellState::Open, String::new()));
        assert_eq!(learner.press(&api, &format!("predict={name}/once")).status, 204);
        until("the cell is measured", || page().unfinished == 0).await;
        let page = page();
        assert_eq!(page.selected().unwrap().shown_result().unwrap().summary().unwrap().outcome.name(), outcome);
        assert!(page.explanation.starts_with("A paid"), "{}", page.explanation);
        assert_eq!(page.explanation.ends_with("ignored B’s repeat."), is_ignored, "{}", page.explanation);
        assert_eq!(learner.press(&api, &format!("predict={name}/twice")).status, 409);
    }
    assert!(learner.page("/matrix").contains("2 of 3 guesses right"));
}

#[tokio::test]
async fn a_lane_of_the_race_says_that_its_run_was_deleted() {
    let lab = Served::start();
    let learner = Learner::new(&lab);
    learner.post("/api/matrix/runs", &json!({ "cell": "none/two-at-once" }));
    let cell = learner.measured("none/two-at-once").await;
    let notes = || learner.page("/matrix?race=two-at-once").matches("This run was deleted").count();
    assert_eq!(notes(), 0);

    learner.ask("DELETE", &format!("/api/runs/{}", cell["run"].as_str().unwrap()), FORM, "");

    assert_eq!(notes(), 1);

    learner.post("/api/matrix/runs", &json!({ "race": "two-at-once" }));
    assert!(learner.measured("none/two-at-once").await["run"].is_string(), "the race repeats it");
}

#[test]
fn first_view_has_the_incidents_and_a_link_shows_what_it_names() {
    let lab = Served::start();
    let learner = Learner::new(&lab);
    let size = |query| {
        let page: MatrixPage = learner.json(&format!("/api/matrix/page?{query}"));
        (page.rows.len(), page.strategies.len())
    };
    let faults = testers::matrix::faults::ALL.len();
    assert_eq!(size(""), (10, 6));
    assert_eq!(size("cell=pg-claim/pause-past-lease"), (faults - 2, 6), "the rows of etcd and ZooKeeper are left out");
    assert_eq!(size("cell=zookeeper/cut-off"), (faults, domain::strategy::ALL.len()));
    assert_eq!(size("race=lost-reply"), (1, 5));
    assert_eq!(size("race=coordinator-restart"), (1, 3));
}

#[test]
fn first_suggested_guess_is_not_a_run_of_the_lesson() {
    let lab = Served::start();
    let page = Learner::new(&lab).page("/matrix");
    let suggested = page.split("<td").find(|cell| cell.contains("mx-next")).unwrap();
    assert!(suggested.contains("pg-claim/long-job/once"), "{suggested}");
    for told in course::lesson::scripts::incidents() {
        assert!(!suggested.contains(&format!("{}/{}/", told.strategy, told.incident.name())), "{told:?}");
    }
}

#[tokio::test]
async fn cancelling_ends_all_processes() {
    let lab = Served::start();
    let learner = Learner::new(&lab);
    // Submit the form that runs all cells, as a browser without JavaScript would.
    let pressed = learner.press("/matrix?guard=max-seen&race=failover", "run-all=all");
    assert_eq!((pressed.status, pressed.header("location")), (303, Some("/matrix?guard=max-seen&race=failover")));
    let running = || learner.cells("max-seen").iter().any(|cell| cell["under_way"] == "runs");
    let replicas = || processes_of(lab.data.path()).iter().any(|(_, command)| command.contains("aegis replica"));
    until("a cell runs", || running() && replicas()).await;
    let page = learner.page("/matrix?guard=max-seen");
    assert!(page.contains("data-busy=\"true\"") && page.contains("name=\"cancel\""));

    let cancelled = learner.ask("DELETE", "/api/matrix/runs", FORM, "");
    let cancelled: Value = serde_json::from_str(&cancelled.body).unwrap();
    assert!(cancelled["cancelled"].as_u64().unwrap() > 20, "{cancelled}");
    until("nothing is under way", || learner.cells("max-seen").iter().all(|cell| cell["under_way"].is_null())).await;
    until("no replica is left", || !replicas()).await;
    assert!(learner.page("/matrix?guard=max-seen").contains("data-busy=\"false\""));
}

#[tokio::test]
#[ignore = "scripts/test --all"]
async fn stream_notifies_of_changes_and_a_race_runs_every_strategy() {
    let lab = Served::start();
    let learner = Learner::new(&lab);
    let mut connection = lab.connect();
    let (host, cookie) = (format!("localhost:{}", lab.port), &learner.cookie);
    write!(connection, "GET /api/matrix/events HTTP/1.1\r\nHost: {host}\r\nCookie: {cookie}\r\n\r\n").unwrap();
    // The stream reports only later changes, so wait until it is open.
    let mut lines = BufReader::new(connection).lines();
    let status = lines.next().unwrap().unwrap();
    assert!(status.contains("200"), "{status}");
    let begun = learner.post("/api/matrix/runs", &json!({ "cell": "pg-lease/two-at-once" }));
    assert_eq!(begun.status, 202, "{}", begun.body);
    assert!(lines.any(|line| line.is_ok_and(|line| line == "event: changed")));
    let run = learner.measured("pg-lease/two-at-once").await["run"].as_str().unwrap().to_owned();

    // Replay the stored run's scenario under every strategy.
    let begun = learner.post("/api/matrix/runs", &json!({ "race": run }));
    assert_eq!(begun.status, 202, "{}", begun.body);
    let all = domain::strategy::ALL.len();
    assert_eq!(begun.body, format!("{{\"started\":{all}}}"));
    let address = format!("/matrix?race={run}&columns=all");
    until("the race ends", || !learner.page(&address).contains("data-busy=\"true\"")).await;
    let page = learner.page(&address);
    assert_eq!(page.matches("Watch alone").count(), all, "each lane has a run");
    let lanes = |outcome| page.matches(&format!(r#"og-outcome"><span class="oc oc-{outcome}"#)).count();
    assert_eq!(["twice", "once"].map(lanes), [1, all - 1]);
}

#[test]
fn invalid_requests_are_refused_with_a_reason() {
    let lab = Served::start();
    let learner = Learner::new(&lab);
    let runs = "/api/matrix/runs";
    for (path, body, reason) in [
        (runs, json!({ "cell": "pg-lease" }), "is not a cell"),
        (runs, json!({ "cell": "pg-leese/two-at-once" }), "Choose from none, pg-lease"),
        (runs, json!({ "cell": "pg-lease/earthquake" }), "two-at-once"),
        (runs, json!({ "cell": "none/failover" }), "cannot happen to none"),
        (runs, json!({ "cell": "pg-lease/two-at-once", "guard": "luck" }), "current-epoch"),
        (runs, json!({ "row": "earthquake" }), "earthquake"),
        (runs, json!({ "column": "pg-leese" }), "pg-leese"),
        (runs, json!({}), "exactly one of"),
        (runs, json!({ "all": true, "row": "failover" }), "exactly one of"),
        (runs, json!({ "race": "earthquake" }), "earthquake"),
        ("/api/matrix/predictions", json!({ "cell": "none/long-job", "outcome": "stopped" }), "twice or never"),
        ("/api/matrix/predictions", json!({ "cell": "none/failover", "covered": true }), "cannot happen"),
    ] {
        let refused = learner.post(path, &body);
        let problem: Value = serde_json::from_str(&refused.body).unwrap();
        assert_eq!((refused.status, &problem["whose"]), (422, &json!("yours")), "{body}: {problem}");
        assert!(problem["detail"].as_str().unwrap().contains(reason), "{body}: {problem}");
    }
    let button = learner.press("/api/matrix/page", "dance=all");
    assert_eq!((button.status, button.header("content-type")), (422, Some("application/problem+json")));
    let unknown = learner.post(runs, &json!({ "race": "0".repeat(32) }));
    assert_eq!(unknown.status, 404, "{}", unknown.body);
    for (path, status) in [("/matrix?guard=luck", 422), ("/matrix?cell=none/failover", 422), ("/matrix?race=x", 422)] {
        let page = lab.get(path);
        assert_eq!(
            (page.status, page.header("content-type").unwrap().starts_with("text/html")),
            (status, true),
            "{path}"
        );
    }
    let host = format!("localhost:{}", lab.port);
    let foreign = lab.ask("POST", "/matrix", &[("Host", &host), ("Origin", "http://evil.example")], "run-all=all");
    assert_eq!(foreign.status, 403);
}
