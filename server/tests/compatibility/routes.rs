//! Tests that the first release's routes keep their methods, query parameters, form fields and status codes.

use std::io::{BufRead, BufReader, Write};

use crate::common::learner::{FORM, Learner, form};
use crate::common::served::Served;
use crate::common::until;

/// Sends requests in order. Each line is `STATUS METHOD PATH [BODY]`, with a form or JSON as the body.
fn check(learner: &Learner, requests: &str) {
    let mut failures = Vec::new();
    for line in requests.lines().map(str::trim) {
        let mut words = line.splitn(4, ' ');
        let [status, method, path, body] = [(); 4].map(|()| words.next().unwrap_or_default());
        let answer = learner.ask(method, path, if body.starts_with('{') { "application/json" } else { FORM }, body);
        if answer.status.to_string() != status {
            let content = answer.body.rsplit("<main").next().unwrap_or_default();
            failures.push(format!("{line:.200}\n  got {}: {content:.400}", answer.status));
        }
    }
    assert!(failures.is_empty(), "{}", failures.join("\n"));
}

fn check_event_stream(learner: &Learner, path: &str) {
    let mut connection = learner.lab.connect();
    write!(connection, "GET {path} HTTP/1.1\r\nHost: localhost\r\nCookie: {}\r\n\r\n", learner.cookie).unwrap();
    let lines = BufReader::new(connection).lines().map(Result::unwrap);
    let head: String = lines.take_while(|line| !line.is_empty()).collect();
    assert!(head.starts_with("HTTP/1.1 200") && head.contains("text/event-stream"), "{path}: {head}");
}

#[tokio::test]
async fn lab_and_runs() {
    let lab = Served::start();
    let learner = Learner::new(&lab);
    check(&learner, "303 POST /lab gated=true");
    let run = learner.live_run();
    check_event_stream(&learner, &format!("/api/runs/{run}/events?after=1&packed=true"));
    let part = learner.page(&format!("/api/runs/{run}/log?after=1&limit=2"));
    let part: Vec<domain::event::Event> = serde_json::from_str(&part).unwrap();
    assert_eq!(part.iter().map(|event| event.seq).collect::<Vec<_>>(), [2, 3]);
    // Retry, because the health check fails if the database takes more than a second to answer.
    until("/healthz answers with 200", || lab.get("/healthz").status == 200).await;
    let requests = r#"200 GET /
        200 GET /metrics
        404 GET /api/unknown
        202 POST /api/runs/RUN/actions {"fire":{"schedule":"settle-invoices"}}
        202 POST /api/runs/RUN/back {}
        200 GET /lab/moves?MOVES
        303 POST /lab/moves MOVES
        200 GET /runs
        200 GET /runs/RUN
        200 GET /runs/compare?run=RUN
        200 GET /runs/compare?run=RUN&run=RUN
        200 GET /api/runs
        200 GET /api/runs/RUN/log?packed=true
        200 GET /api/runs/RUN/machine?at=5&schedule=settle-invoices&replica=A
        200 GET /api/runs/RUN/steps?at=5&schedule=settle-invoices
        200 GET /api/runs/RUN/scenario"#;
    let moves = form(&[("setup", ""), ("do", r#"fire = { schedule = "settle-invoices" }; A"#)]);
    check(&learner, &requests.replace("RUN", &run).replace("MOVES", &moves));
    let export = learner.page(&format!("/api/runs/{run}/export"));
    assert_eq!(learner.ask("POST", "/api/runs/import", "application/json", &export).status, 201);
    check(&learner, &format!("204 DELETE /api/runs/{run}\n404 GET /runs/{run}"));
}

#[test]
fn matrix() {
    let lab = Served::start();
    let learner = Learner::new(&lab);
    check_event_stream(&learner, "/api/matrix/events");
    check(
        &learner,
        r#"200 GET /matrix?guard=max-seen&cell=pg-lease/two-at-once
        200 GET /matrix?race=two-at-once&strategy=pg-lease
        200 GET /api/matrix?guard=current-epoch
        422 GET /api/matrix?guard=unknown
        200 GET /api/matrix/export?guard=none&form=markdown
        200 GET /api/matrix/export?form=json
        303 POST /matrix?guard=max-seen predict=pg-lease/two-at-once/covered
        303 POST /matrix predict=none/two-at-once/not-covered
        204 POST /api/matrix/predictions {"cell":"redlock/two-at-once","covered":true,"guard":"none"}
        303 POST /matrix run=none/two-at-once
        303 POST /matrix run-row=two-at-once
        303 POST /matrix run-column=none
        303 POST /matrix race=two-at-once
        303 POST /matrix run-all=
        202 POST /api/matrix/runs {"cell":"none/two-at-once","guard":"none"}
        202 POST /api/matrix/runs {"row":"two-at-once"}
        202 POST /api/matrix/runs {"column":"none"}
        202 POST /api/matrix/runs {"race":"two-at-once"}
        202 POST /api/matrix/runs {"all":true}
        303 POST /matrix cancel=
        200 DELETE /api/matrix/runs"#,
    );
}

#[test]
fn lesson() {
    let lab = Served::start();
    let learner = Learner::new(&lab);
    check_event_stream(&learner, "/api/lesson/events");
    for step in 1..=8 {
        check(&learner, &format!("200 GET /lesson/{step}\n200 GET /lesson/{step}/parts"));
    }
    let requests = "200 GET /lesson/glossary
        200 GET /lesson/certificate
        303 POST /lesson/1 predict=p1&choice=two
        303 POST /lesson/3 open=look-then-take
        303 POST /lesson/3 do=a/0
        200 POST /lesson/7 save=&SCRIPT
        303 POST /lesson/7 run=&strategy=pg-lease&SCRIPT
        200 GET /api/lesson/progress";
    let script = "name = 'own'\ntitle = 'Own'\n[[step]]\npause = 'A'\n[expect]\noverlaps = 0\n";
    check(&learner, &requests.replace("SCRIPT", &form(&[("script", script)])));
    check(&learner, concat!("204 POST /api/lesson/progress ", include_str!("../stored-v1/progress.json")));
}

#[test]
fn homework() {
    let lab = Served::start();
    let learner = Learner::new(&lab);
    for exercise in ["release", "lease", "claim", "fence", "keep", "redlock", "break", "choose"] {
        check(&learner, &format!("200 GET /homework/{exercise}"));
    }
    check(
        &learner,
        "200 GET /homework
        303 POST /homework/keep do=grade&text=firstanswer
        303 POST /homework/keep do=keep&text=firstdraft
        204 PUT /api/homework/keep/draft seconddraft",
    );
    assert!(learner.page("/homework/keep").contains("seconddraft"));
    assert!(learner.page("/homework/keep?attempt=1").contains("firstanswer"));
    assert!(!learner.page("/homework/keep?text=starter").contains("seconddraft"));
}
