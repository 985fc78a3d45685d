//! The lab behind a real nginx with the shipped configuration, on one server and on two.

use std::process::Command;

use app::run::puzzle::{self, PuzzleState};
use nix::sys::signal::Signal;
use serde_json::{Value, json};
use sqlx::ConnectOptions;

use super::by_hand::Run;
use crate::common::learner::{Learner, form};
use crate::common::nginx::{Access, LOGIN, in_front_of};
use crate::common::served::{Served, serve};
use crate::common::{OwnArena, data_dir, output_with_status, until_some};

#[test]
#[ignore = "needs nginx: scripts/test --all runs it"]
fn with_tls_only_those_who_log_in_get_a_lab() {
    let lab = Served::start();
    let proxy = in_front_of(&[&lab], Access::AsShipped);
    let start = |login: &str, origin: &str| {
        let mut curl = Command::new("curl");
        curl.args("-sS -4 --noproxy * --cacert aegis.crt -o answer -D head -w %{http_code} -d gated=true".split(' '));
        curl.args(["-u", login, "-H", &format!("Origin: {origin}"), &format!("{}/lab", proxy.url)]);
        output_with_status(curl.current_dir(proxy.data.path()), 0)
    };
    assert_eq!(start("class:wrong", &proxy.url), "401");
    assert_eq!(start(LOGIN, &lab.url), "403");
    assert_eq!(start(LOGIN, &proxy.url), "303");

    let head = std::fs::read_to_string(proxy.data.path().join("head")).unwrap();
    for cookie in ["aegis_learner=", "aegis_route="] {
        assert!(head.lines().any(|line| line.contains(cookie) && line.contains("; Secure")), "{head}");
    }
}

#[test]
#[ignore = "needs nginx: scripts/test --all runs it"]
fn single_events_long_links_and_large_files_pass() {
    let lab = Served::start();
    let proxy = in_front_of(&[&lab], Access::Plain);
    let learner = Learner::new(&proxy);
    let run = Run::start(&learner, json!({}));
    let mut events = learner.listen(&format!("/api/runs/{}/events", run.id));
    run.step("A");
    assert!(events.any(|line| line.contains("\"granted\"")));

    // These few bytes would never fill a buffer.
    let mut changes = learner.listen("/api/matrix/events");
    learner.press("/matrix", "run=none/wake-together");
    assert!(changes.any(|line| line == "event: changed"));

    let moves = [r#"fire = { schedule = "settle-invoices" }"#; 200].join("; ");
    let link = format!("/lab/moves?{}", form(&[("do", &moves)]));
    assert!(link.len() > 8192 && learner.page(&link).contains("settle-invoices"));

    let file = learner.page(&format!("/api/runs/{}/export", run.id)) + &" ".repeat(2 << 20);
    assert_eq!(learner.ask("POST", "/api/runs/import", "application/json", &file).status, 201);
}

/// A new visitor whose first request stores an answer, and the server that has counted that request.
fn arrive<'a>(proxy: &'a Served, servers: &[Served; 2]) -> (Learner<'a>, usize) {
    let count =
        || servers[1].get("/metrics").body.lines().find(|line| line.contains("/lesson/{step}")).map(str::to_owned);
    let before = count();
    let answer = Learner { lab: proxy, cookie: String::new() }.press("/lesson/1", "predict=p1&choice=two");
    assert_eq!(answer.status, 303, "{}", answer.body);
    (Learner { lab: proxy, cookie: answer.cookies() }, usize::from(count() != before))
}

/// Finishes an exercise, a puzzle, a cell of the matrix and a run. Returns the addresses that show them.
fn work(learner: &Learner) -> [String; 3] {
    let model = course::homework::exercise("keep").unwrap().model;
    assert_eq!(learner.press("/homework/keep", &form(&[("do", "grade"), ("text", model)])).status, 303);
    assert_eq!(learner.press("/puzzles/pay-twice/solution", "").status, 303);
    learner.press("/matrix", "predict=none/wake-together/twice");
    until_some("the cell", || (learner.json::<Value>("/api/matrix/page")["unfinished"] == 0).then_some(()));
    let run = Run::start(learner, json!({}));
    run.step("AAAA");
    Run::start(learner, json!({}));
    ["/api/lesson/progress".to_owned(), "/api/matrix".to_owned(), format!("/api/runs/{}/log", run.id)]
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "needs nginx: scripts/test --all runs it"]
async fn learners_stay_on_one_server_and_go_on_at_the_other_when_it_is_killed() {
    let postgres = OwnArena::open().await;
    sqlx::query("create database class").execute(&mut postgres.connect_postgres().await.unwrap()).await.unwrap();
    let url = postgres.postgres_options().database("class").to_url_lossy();
    let mut servers = [(); 2].map(|()| {
        let data = data_dir();
        Served::spawn(serve(data.path(), 0).args(["--database-url", url.as_str()]), data)
    });
    let proxy = in_front_of(&servers.each_ref(), Access::Plain);

    let class: Vec<_> = (0..40).map(|_| arrive(&proxy, &servers)).collect();
    // Only the first server's learners ask for the glossary, so the other must never hear of it.
    for (learner, _) in class.iter().filter(|(_, server)| *server == 0) {
        learner.page("/lesson/glossary");
    }
    assert_eq!(servers.each_ref().map(|lab| lab.get("/metrics").body.contains("/lesson/glossary")), [true, false]);

    let [moved, staying] = [0, 1].map(|index| &class.iter().find(|(_, server)| *server == index).unwrap().0);
    let finished = work(moved).map(|path| (moved.json::<Value>(&path), path));
    let untouched = Run::start(staying, json!({}));
    untouched.step("A");
    servers[0].signal(Signal::SIGKILL);
    servers[0].process.wait().unwrap();

    Run::start(moved, json!({})).step("A");
    untouched.step("A");
    for (before, path) in finished {
        assert_eq!(moved.json::<Value>(&path), before, "{path}");
    }
    assert!(moved.page("/homework").contains("passed, 1 attempt"));
    let board = moved.post("/api/puzzles/pay-twice", &json!(puzzle::PuzzleCommand::Look));
    assert!(serde_json::from_str::<PuzzleState>(&board.body).unwrap().is_done);
    for (learner, _) in &class {
        assert_eq!(learner.json::<Value>("/api/lesson/progress")["answers"][0]["answer"], "two");
    }
    drop(servers);
    postgres.close().await;
}
