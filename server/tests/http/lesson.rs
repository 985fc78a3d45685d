//! Tests of the lesson's pages: predictions, task completion, progress, and the learner's own scenarios.

use std::io::Write;

use serde_json::{Value, json};

use crate::common::learner::{FORM, Learner, form};
use crate::common::served::Served;
use crate::common::{processes_of, until};

#[test]
fn every_page_exists() {
    let lab = Served::start();
    let learner = Learner::new(&lab);
    let agenda = learner.page("/lesson");
    for step in course::lesson::STEPS {
        assert!(agenda.contains(&format!("href=\"/lesson/{}\"", step.number)));
        let page = learner.page(&format!("/lesson/{}", step.number));
        let opening = if step.number == 3 { "Your goal" } else { "Before it runs" };
        assert!(page.contains(opening) && page.contains("id=\"lede\""), "{}", step.number);
        assert!(agenda.contains(&format!("{} min", app::lesson::pages::minutes::of_step(step.number))));
        assert_eq!(page.matches("<main").count(), 1);
        assert_eq!(page.matches("<h1").count(), 1);
    }
    let next_stop = || learner.ask("GET", "/lesson/short", "", "").header("location").unwrap().to_owned();
    assert!(agenda.contains("href=\"/lesson/short\""));
    assert_eq!(next_stop(), "/lesson/1?scene=two&route=short");
    assert!(learner.page("/lesson/1?scene=key&route=short").contains("/lesson/5?scene=crash"));
    let bridged = learner.page("/lesson/5?scene=crash&route=short");
    assert!(["Short route, ", "3 of 5", "We skip ahead"].iter().all(|words| bridged.contains(words)));
    assert!(bridged.contains("Or leave it for the full lesson"));
    assert_eq!(next_stop(), "/lesson/5?scene=crash&route=short");
    assert!(learner.page("/lesson").contains("/lesson/5?scene=crash&amp;route=short"));
    assert!(!learner.page("/lesson/5").contains("We skip ahead"));
    assert!(!learner.page("/lesson").contains("Go on with the short route"));
    assert!(learner.page("/lesson/glossary").contains("id=\"slot\""));
    assert!(learner.page("/lesson/certificate").contains("Nothing yet"));
    for missing in ["/lesson/0", "/lesson/99", "/lesson/x"] {
        assert_eq!(lab.get(missing).status, 404, "{missing}");
    }
}

/// Fetches the learner's state of a lesson step from the API.
fn learned(learner: &Learner, step: u8) -> Value {
    serde_json::from_str(&learner.page(&format!("/api/lesson/steps/{step}"))).unwrap()
}

#[test]
fn prediction_is_stored_for_its_learner_only() {
    let lab = Served::start();
    let (learner, other) = (Learner::new(&lab), Learner::new(&lab));
    let response = learner.press("/lesson/3", "choice=1&predict=p1");
    assert_eq!((response.status, response.header("location")), (303, Some("/lesson/3")), "{}", response.body);
    assert_eq!(learned(&learner, 3)["answers"], json!({ "p1": "1" }));
    assert_eq!(learned(&other, 3)["answers"], json!({}));
    for (step, body, says) in [
        (3, "choice=three&predict=p1", "Choose one"),
        (3, "predict=p1", "Choose one"),
        (3, "choice=1&predict=p9", "does not know this question"),
        (3, "open=m1@pg-lease", "no such scenario"),
        (3, "scene=nine", "no such scene"),
        (3, "finish=a", "no such activity"),
        (4, "finish=p", "no such activity"),
        (3, "test=run", "no test to build"),
        (7, "test=show&bug=no-check&gap=pay", "each of the four groups"),
        (8, "finish=d", "not done yet"),
        (3, "jump=high", "does not know this button"),
        (1, "choice=three&predict=p1", "Choose one"),
        (1, "predict=p1", "Choose one"),
        (1, "open=m1@pg-lease", "no such scenario"),
        (1, "seen=0", "in another tab"),
        (1, "watch=both", "no result to replay yet"),
        (1, "jump=high", "does not know this button"),
    ] {
        let refused = learner.press(&format!("/lesson/{step}"), body);
        assert_eq!(refused.status, 422, "{step}: {body}");
        assert!(refused.body.contains(says), "{step}, {body}: {}", refused.body);
    }
}

/// A lesson task is complete once the event log shows the required result, and the learner has answered the key
/// question and watched the run to its end.
#[tokio::test]
async fn result_counts_when_it_was_explained_and_seen() {
    let mut lab = Served::start();
    let (cookie, file) = {
        let learner = Learner::new(&lab);
        let learned = || learned(&learner, 6);
        assert_eq!(learner.press("/lesson/6", "open=quorum-of-three&predict=p5&choice=no").status, 303);
        let run = learned()["run"]["id"].as_str().unwrap().to_owned();
        let see = || learner.press("/lesson/6", &format!("seen={run}"));
        let resume = || learner.press("/lesson/6", &format!("go_on={run}")).status;
        until("the run stops", || learned()["run"]["status"] == "Stopped").await;
        until("the runs are stored", || lab.get("/metrics").body.contains("aegis_live_sessions 0\n")).await;
        assert!(!learned().to_string().contains("paid twice"), "the consequence is not sent before the answer");
        assert!(see().body.contains("Answer the question first"));
        assert_eq!(learner.press("/lesson/6", "predict=k1&choice=two").status, 303);
        assert_eq!(resume(), 409, "a wrong answer does not count");
        assert_eq!(learner.press("/lesson/6", "predict=k1&choice=three").status, 303);
        assert_eq!(see().status, 409, "the picture is still stopped");
        assert_eq!(resume(), 303);
        assert_eq!(learned()["complete"], json!([]), "nobody has seen the result");
        assert_eq!(see().status, 303);
        assert!(learner.press("/lesson/6", "predict=p5&choice=yes").body.contains("cannot be changed"));
        let learned = learned();
        assert_eq!(learned["results"]["quorum-of-three"]["result"]["words"], "paid twice", "{learned}");
        assert_eq!(learned["complete"], json!(["node"]));
        assert!(learner.page("/api/lesson/progress").contains("6/e/node"));
        assert_eq!(learner.press("/lesson/6", "scene=race").status, 303);
        let left = self::learned(&learner, 6)["run"].take();
        assert!(left.is_null(), "the page shows the next scene: {left}");
        assert_eq!(learner.press("/lesson/6", "watch=quorum-of-three").status, 303);
        (learner.cookie.clone(), learner.page("/api/lesson/progress"))
    };
    lab.restart();
    let learner = Learner { lab: &lab, cookie };
    let data = learned(&learner, 6);
    assert_eq!(data["results"]["quorum-of-three"]["result"]["words"], "paid twice", "the result is kept");
    assert!(data["animation"].to_string().contains("paid twice"), "the page shows the stored run");
    assert!(learner.page("/runs").contains("Lesson 6: "), "the list names the step of the run");
    let proofs: Value = serde_json::from_str(&file).unwrap();
    let run = proofs["proofs"][0]["run"].as_str().unwrap();
    assert_eq!(lab.get(&format!("/runs/{run}")).status, 200);

    // Another learner imports the progress file. An invalid file must import nothing.
    let other = Learner::new(&lab);
    let import = |file: &str| other.ask("POST", "/api/lesson/progress", "application/json", file);
    for (wrong, says) in [
        (file.replace(&format!("\"version\":{}", domain::format::VERSION), "\"version\":99"), "format version 99"),
        ("[]".to_owned(), "not a progress file"),
        (file.replacen(run, "no run", 1), "has an invalid run id"),
        (file.replace("paid twice", "\\u0000"), "is damaged"),
    ] {
        let refused = import(&wrong);
        assert_eq!(refused.status, 422, "{}", refused.body);
        assert!(refused.body.contains(says), "{says}: {}", refused.body);
        assert_eq!(learned(&other, 6)["complete"], json!([]));
    }
    // The import must accept a byte order mark, because some editors write one.
    let taken = import(&format!("\u{feff}{file}"));
    assert_eq!(taken.status, 200, "{}", taken.body);
    assert_eq!(learned(&other, 6)["complete"], json!(["node"]));
    assert_eq!(learned(&other, 6)["results"], data["results"]);
}

#[test]
fn activity_counts_only_when_the_learner_keeps_its_result() {
    let lab = Served::start();
    let learner = Learner::new(&lab);
    assert_eq!(learner.press("/lesson/8", "predict=case-7&choice=both").status, 303);
    for question in app::lesson::pages::Lesson::step(8).unwrap().quiz() {
        let right = question.choices.iter().find(|choice| choice.right).unwrap();
        assert_eq!(learner.press("/lesson/8", &format!("predict={}&choice={}", question.id, right.value)).status, 303);
    }
    assert!(learner.page("/lesson/8?scene=d").contains("Finish the quiz"));
    assert_eq!(learned(&learner, 8)["done"], json!([]));
    assert_eq!(learner.press("/lesson/8", "finish=d").status, 303);
    assert_eq!(learned(&learner, 8)["done"], json!(["d"]));
    assert!(learner.page("/lesson").contains("1 of 5 done"));

    let other = Learner::new(&lab);
    assert_eq!(other.post("/api/lesson/progress", &learner.json("/api/lesson/progress")).status, 200);
    let page = other.page("/lesson/8?scene=d");
    assert!(page.contains("3 of 4 right on the first try"), "{page}");
    assert!(page.contains("another look at <a target=\"_blank\" href=\"/lesson/8?scene=partition\""), "{page}");
}

#[test]
fn decision_is_limited_and_an_import_does_not_replace_it() {
    let lab = Served::start();
    let learner = Learner::new(&lab);
    let import = |decision: Value| {
        learner
            .post("/api/lesson/progress", &json!({ "version": 1, "answers": [], "proofs": [], "decision": decision }))
    };
    for text in ["x".repeat(1001), "\0".to_owned()] {
        assert!(import(json!({ "job": text })).body.contains("The decision is damaged"));
    }

    assert_eq!(import(json!({ "job": "<b>invoices" })).status, 200);
    assert_eq!(import(json!({ "job": "mail", "lock": "a lease" })).status, 200);
    let page = learner.page("/lesson/guide");
    assert!(page.contains("<dd>&lt;b&gt;invoices") && page.contains("<dd>a lease"), "{page}");
}

#[test]
fn answers_about_the_own_job_give_a_recommendation_and_move_with_the_progress() {
    let lab = Served::start();
    let (learner, other) = (Learner::new(&lab), Learner::new(&lab));
    assert_eq!(
        learner.press("/lesson/guide", "worse=twice&store=postgres&key=no&length=hour&zone=Asia/Tokyo").status,
        303
    );
    let refused = learner.press("/lesson/guide", "worse=both");
    assert!(refused.status == 422 && refused.body.contains("cannot be read"), "{}", refused.body);
    let first = other.page("/lesson/guide");
    assert!(["Take the job that you fixed", "<mark ", "done_marks"].iter().all(|part| first.contains(part)));
    let file = learner.page("/api/lesson/progress");
    assert_eq!(other.ask("POST", "/api/lesson/progress", "application/json", &file).status, 200);
    let page = other.page("/lesson/guide");
    assert!(page.contains("Claim each tick in Postgres"), "{page}");
    assert!(page.contains("02:00:00 +09:00"), "{page}");
    assert!(page.contains("Copy ClaimedTicks.java") && !page.contains("Idempotency-Key"), "{page}");
}

#[test]
fn own_scenario_stays_text_on_the_page() {
    let lab = Served::start();
    let learner = Learner::new(&lab);
    assert_eq!(learner.press("/lesson/7", "run=own&strategy=none&script=</textarea></script><hr>").status, 303);
    let page = learner.page("/lesson/7?scene=a");
    assert!(page.contains("&lt;hr&gt;") && !page.contains("<hr>"), "{page}");
}

#[tokio::test]
async fn session_is_opened_even_if_the_client_disconnects() {
    let lab = Served::start();
    let learner = Learner::new(&lab);
    let body = "open=quorum-of-three";
    let host = format!("Host: localhost:{}\r\nCookie: {}", lab.port, learner.cookie);
    let mut connection = lab.connect();
    write!(
        connection,
        "POST /lesson/6 HTTP/1.1\r\n{host}\r\nContent-Type: {FORM}\r\nContent-Length: {}\r\n\r\n{body}",
        body.len()
    )
    .unwrap();
    // Disconnect as soon as the run starts, long before its scenario finishes. Detect the start by looking for replica
    // processes. Store processes would not show it, because they are started in advance.
    let replicas = || processes_of(lab.data.path()).iter().any(|(_, command)| command.contains("aegis replica"));
    // On a busy machine, the replicas can start and exit between two polls. So also ask the API whether a run exists.
    until("the session starts", || replicas() || !learned(&learner, 6)["run"].is_null()).await;
    drop(connection);
    until("the run reaches its question", || learned(&learner, 6)["run"]["status"] == "Stopped").await;
    until("the session is closed", || lab.get("/metrics").body.contains("aegis_live_sessions 0\n")).await;
}

#[test]
fn own_scenario_is_saved_unchanged() {
    let lab = Served::start();
    let learner = Learner::new(&lab);
    let file = learner.press("/lesson/7", "script=name+%3D+%22own%22%0D%0A%5Bset&strategy=pg-lease&save=own");
    assert_eq!((file.status, &*file.body), (200, "name = \"own\"\n[set"));
    assert_eq!(file.header("content-disposition"), Some("attachment; filename=\"own.toml\""));
}

#[tokio::test]
async fn only_one_own_scenario_runs_at_a_time() {
    let lab = Served::start();
    let learner = Learner::new(&lab);
    // The scenario waits 4 s, so that it is still running when the slowest of the six requests arrives.
    let script = "name = \"own\"\ntitle = \"t\"\n[setup]\nreplicas = [\"A\"]\n\
                  [[step]]\nwait = { ms = 4000 }\n[expect]\noverlaps = 0\n";
    let body = form(&[("run", "own"), ("strategy", "pg-lease"), ("script", script)]);
    let elsewhere = learner.press("/lesson/3", &body);
    assert_eq!(elsewhere.status, 422, "{}", elsewhere.body);
    assert!(elsewhere.body.contains("Step 7"), "{}", elsewhere.body);
    let mut taken: Vec<u16> = std::thread::scope(|scope| {
        let clicks: Vec<_> = (0..6).map(|_| scope.spawn(|| learner.press("/lesson/7", &body).status)).collect();
        clicks.into_iter().map(|click| click.join().unwrap()).collect()
    });
    taken.sort_unstable();
    assert_eq!(taken, [303, 422, 422, 422, 422, 422]);
    until("the run is over", || learner.page("/lesson/7?scene=a").contains("With pg-lease: all expectations held"))
        .await;
    let runs: Value = serde_json::from_str(&learner.page("/api/runs")).unwrap();
    assert_eq!(runs.as_array().unwrap().len(), 1);
}

/// Submitting an empty text stops the running scenario.
#[tokio::test]
async fn own_scenario_can_be_stopped() {
    let lab = Served::start();
    let learner = Learner::new(&lab);
    let run = |wait: &str| {
        let script = format!(
            "name = \"own\"\ntitle = \"t\"\n[setup]\nreplicas = [\"A\"]\n[[step]]\nfire = {{ schedule = \"settle-invoices\" }}\n\
             [[step]]\nwait = {wait}\n[expect]\noverlaps = 0\n"
        );
        learner.press("/lesson/7", &form(&[("run", "own"), ("strategy", "pg-lease"), ("script", &script)])).status
    };
    assert_eq!(run("{ lock = \"expired\", limit_ms = 86400000 }"), 303);
    assert!(learner.page("/lesson/7?scene=a").contains("Your scenario is running with the strategy pg-lease"));
    assert_eq!(learner.press("/lesson/7", "run=own&strategy=pg-lease&script=").status, 303);
    until("the run is over", || learner.page("/lesson/7?scene=a").contains("With pg-lease: stopped by you")).await;
    assert_eq!(run("{ ms = 10 }"), 303);
    until("the next run is over", || {
        learner.page("/lesson/7?scene=a").contains("With pg-lease: all expectations held")
    })
    .await;
}

#[tokio::test]
async fn an_interrupted_test_says_why_and_can_be_run_again() {
    let lab = Served::start();
    let learner = Learner::new(&lab);
    assert_eq!(learner.press("/lesson/7", "test=run&bug=no-check&strike=pause&gap=pay&promise=once").status, 303);
    assert_eq!(learner.press("/lesson/1", "open=both").status, 303);
    let run = || learned(&learner, 7)["run"].take();
    until("the test is closed", || run()["status"]["Failed"].is_string()).await;
    assert!(learner.page("/lesson/7").contains("start another scene"), "{}", run());
    assert_eq!(learned(&learner, 7)["animation"]["steps"].as_array().unwrap().len(), 1);
    assert_eq!(learner.press("/lesson/7", &form(&[("open", run()["script"].as_str().unwrap())])).status, 303);
    until("the test has run", || run()["status"] == "Ended").await;
}
