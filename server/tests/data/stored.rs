//! Data of earlier releases can still be opened. Each folder `stored-v*` has a README.

use std::collections::BTreeSet;
use std::path::PathBuf;
use std::process::Command;
use std::sync::Arc;

use app::lesson::pages::Lesson;
use app::lesson::scenes::data::LearnerState;
use app::run::puzzle;
use app::stage::run_status::RunStatus;
use common::learner::{Learner, form};
use common::served::{Served, serve};
use common::{OwnArena, data_dir, until};
use domain::event::{Event, Kind, ProcessState};
use domain::{format, judge};
use scenario::Scenario;
use serde_json::Value;
use server::control::Control;
use server::upgrade;
use sqlx::{AssertSqlSafe, ConnectOptions, Connection};

use crate::common;

pub fn stored(name: &str) -> String {
    let path = PathBuf::from(env!("CARGO_MANIFEST_DIR")).join("tests").join(name);
    if !name.ends_with(".gz") {
        return std::fs::read_to_string(path).unwrap();
    }
    let unpacked = Command::new("gzip").arg("-dc").arg(path).output().unwrap();
    assert!(unpacked.status.success());
    String::from_utf8(unpacked.stdout).unwrap()
}

pub fn json(text: &str) -> Value {
    serde_json::from_str(text).unwrap_or_else(|error| panic!("{error}: {text}"))
}

/// The events of an exported run.
fn events(export: &Value) -> Vec<Event> {
    serde_json::from_value(export["events"].clone()).unwrap()
}

/// The events of an old export, as today's lab reads them.
fn upgraded_events(export: &Value) -> Vec<Event> {
    let upgraded = upgrade::exported_run(export.to_string().as_bytes()).unwrap().events;
    assert_eq!(upgraded.len(), events(export).len());
    upgraded.into_iter().map(Arc::unwrap_or_clone).collect()
}

/// Checks that `new` has all that the progress file `old` has. The upgrade may have added to it.
fn check_keeps(old: &Value, new: &Value) {
    assert_eq!(new["version"], format::VERSION);
    for (field, old) in old.as_object().unwrap().iter().filter(|(field, _)| *field != "version") {
        assert!(contains(&new[field], old), "{field}: {old} is not in {}", new[field]);
    }
}

fn contains(new: &Value, old: &Value) -> bool {
    match (new, old) {
        (Value::Object(_), Value::Object(old)) => old.iter().all(|(field, old)| contains(&new[field], old)),
        (Value::Array(new), Value::Array(old)) => old.iter().all(|old| new.iter().any(|new| contains(new, old))),
        _ => new == old,
    }
}

/// Loads an old release's database into the installed version of Postgres, and starts a lab on it.
async fn open(arena: &OwnArena, dump: &str) -> (Served, Control) {
    let mut postgres = arena.connect_postgres().await.unwrap();
    sqlx::query("create database control").execute(&mut postgres).await.unwrap();
    let options = arena.postgres_options().database("control");
    let mut control = options.connect().await.unwrap();
    sqlx::raw_sql(AssertSqlSafe(stored(dump))).execute(&mut control).await.unwrap();
    control.close().await.unwrap();

    let data = data_dir();
    let url = options.to_url_lossy().to_string();
    let served = Served::spawn(serve(data.path(), 0).env("DATABASE_URL", &url), data);
    let control = Control::at(&url).await.unwrap();
    assert_eq!(served.get("/api/runs").status, 200);
    check_second_upgrade(&control).await;
    (served, control)
}

/// Checks that upgrading the learners and the logs once more changes nothing.
async fn check_second_upgrade(control: &Control) {
    let rows = async || {
        let mut all: Vec<String> = Vec::new();
        for table in ["learners", "progress", "lesson_proofs", "measured", "homework_submissions"] {
            let query = sqlx::query_scalar(AssertSqlSafe(format!("select rows::text from {table} rows order by 1")));
            all.extend(query.fetch_all(control.pool()).await.unwrap().into_iter().map(|row: String| row));
        }
        all
    };
    let once = rows().await;
    sqlx::query("update learners set format = 1").execute(control.pool()).await.unwrap();
    upgrade::database(control).await.unwrap();
    assert!(rows().await == once, "a second upgrade has changed the database");

    let runs: Vec<String> = sqlx::query_scalar("select id from runs").fetch_all(control.pool()).await.unwrap();
    for run in runs {
        let once = upgrade::stored_log(&control.load_log(&run).await.unwrap().unwrap()).unwrap();
        let mut twice = once.clone();
        upgrade::log(&mut twice);
        assert!(twice == once, "a second upgrade has changed the run {run}");
    }
}

/// Checks that the learner has exactly these runs, each with all its events and a verdict of the current judge.
async fn check_runs(learner: &Learner<'_>, control: &Control, runs: &[&str]) {
    // Poll the list of runs, because the server may respond before it has finished recomputing the verdict.
    let list = || json(&learner.page("/api/runs")).as_array().unwrap().clone();
    until("the runs are judged again", || list().iter().all(|run| run["judged"] == true)).await;
    let listed = list();
    assert_eq!(listed.len(), runs.len());
    for &id in runs {
        let line = listed.iter().find(|run| run["id"] == id).unwrap_or_else(|| panic!("{id} is not listed"));
        let opened = json(&learner.page(&format!("/api/runs/{id}/export")));
        let mut row = control.load_run(id).await.unwrap().unwrap();
        assert_eq!(events(&opened).len() as i64, row.events, "{id}");
        assert_eq!(row.verdict.as_object_mut().unwrap().remove("outcome").as_ref(), Some(&line["outcome"]), "{id}");
        if let Some(history) = scheduler_rules::history::History::of(&events(&opened)) {
            assert_eq!(
                line["outcome"],
                serde_json::json!(scheduler_rules::verdict::AppVerdict::of(&history).outcome),
                "{id}"
            );
        }
        assert_eq!((row.judge, &row.verdict), (judge::VERSION, &opened["verdict"]), "{id}");
        learner.page(&format!("/runs/{id}"));
    }
}

/// Checks that a stored run has the events of its exported file, and that the file can be imported.
fn check_export(learner: &Learner, run: &str, file: &str) {
    let written = json(&stored(file));
    let opened = json(&learner.page(&format!("/api/runs/{run}/export")));
    assert!(events(&opened) == upgraded_events(&written), "events were changed");
    check_import(learner, &written);
}

fn check_import(learner: &Learner, written: &Value) {
    let imported = learner.post("/api/runs/import", written);
    assert_eq!(imported.status, 201, "{}", imported.body);
    let id = json(&imported.body)["run"].as_str().unwrap().to_owned();
    let again = json(&learner.page(&format!("/api/runs/{id}/export")));
    // Skip the first event: it contains the run's id, which the import changes.
    assert!(events(&again)[1..] == upgraded_events(written)[1..], "events were changed");
    learner.page(&format!("/runs/{id}"));
}

#[tokio::test(flavor = "multi_thread")]
async fn data_of_the_first_release_is_complete() {
    const RUN: &str = "3bd10f3e52d73a68e526acaa5123b08c";
    let arena = OwnArena::open().await;
    let (served, control) = open(&arena, "stored-v1/control.sql.gz").await;
    let learner = Learner { lab: &served, cookie: "aegis_learner=4a6373e946f0594971f316e000a728a9".to_owned() };

    // Check that the learner's lesson progress is unchanged.
    let progress = json(&learner.page("/api/lesson/progress"));
    assert_eq!(progress["homework"]["lease"]["draft"], "-- a draft\nselect 1");
    check_keeps(&json(&stored("stored-v1/progress.json")), &progress);

    check_finished(&learner, &[1]);
    check_runs(&learner, &control, &[RUN]).await;
    let listed = json(&learner.page("/api/runs"));
    assert!(listed[0]["counted"]["effects_per_slot"].as_u64() > Some(1), "{listed}");

    // Check that the homework submissions and drafts of the old release are still there.
    assert_eq!(passed_exercises(&learner), 1);
    assert!(
        learner.page("/homework/release").contains("return redis.call(&quot;DEL&quot;, KEYS[1]) else return 0 end")
    );
    assert!(learner.page("/homework/lease").contains("-- a draft\nselect 1"));

    check_export(&learner, RUN, "stored-v1/run.json.gz");
    drop(served);
    arena.close().await;
}

#[tokio::test(flavor = "multi_thread")]
async fn data_of_the_second_release_is_complete() {
    const FINISHED: [&[u8]; 5] = [&[5], &[], &[2, 4], &[], &[1, 3]];
    let arena = OwnArena::open().await;
    let (served, control) = open(&arena, "stored-v2/control.sql.gz").await;
    let cookies = stored("stored-v2/cookies.txt");
    let learners: Vec<_> = cookies.lines().map(|cookie| Learner { lab: &served, cookie: cookie.to_owned() }).collect();
    let runs = stored("stored-v2/runs.txt");
    for (number, learner) in (1..).zip(&learners) {
        // The progress file includes the homework's drafts and submissions.
        let progress = json(&stored(&format!("stored-v2/progress-{number}.json")));
        check_progress(learner, &progress, FINISHED[number - 1]);
        check_results(learner);

        let own: Vec<&str> = runs.lines().filter_map(|line| line.strip_prefix(&format!("{number} "))).collect();
        check_runs(learner, &control, &own).await;
    }
    let cells = json(&learners[3].page("/api/matrix"))["cells"].take();
    // Twelve cells were run in the matrix, and three in the lesson.
    assert_eq!(cells.as_array().unwrap().iter().filter(|cell| !cell["outcome"].is_null()).count(), 15);
    assert_eq!(passed_exercises(&learners[4]), 3);
    check_export(&learners[2], "c33093cc49a162be590b69359d937816", "stored-v2/run.json.gz");
    drop(served);
    arena.close().await;
}

#[tokio::test(flavor = "multi_thread")]
async fn data_of_the_third_release_is_complete() {
    let arena = OwnArena::open().await;
    let (served, control) = open(&arena, "stored-v3/control.sql.gz").await;
    let learner = Learner { lab: &served, cookie: stored("stored-v3/cookie.txt").trim().to_owned() };
    let other = check_progress(&learner, &json(&stored("stored-v3/progress.json")), &[1, 2, 3, 4, 5, 6, 7, 8]);
    assert_eq!(passed_exercises(&learner), 7);
    for exercise in course::homework::EXERCISES {
        learner.page(&format!("/homework/{}", exercise.slug));
    }
    check_runs(&learner, &control, &stored("stored-v3/runs.txt").lines().collect::<Vec<_>>()).await;
    check_results(&learner);

    let views = ["none", "unique-slot"].map(|guard| json(&learner.page(&format!("/api/matrix?guard={guard}"))));
    let cells = || views.iter().flat_map(|view| view["cells"].as_array().unwrap());
    let count = |field: &str| cells().filter(|cell| !cell[field].is_null()).count();
    // Twelve cells were run in the matrix, and nine in the lesson.
    assert_eq!((count("predicted"), count("measured"), count("outcome")), (10, 21, 21));
    assert!(cells().all(|cell| cell["outdated"] == false), "a script of the matrix has changed");

    for kind in ["app", "lock", "cell"] {
        check_import(&other, &json(&stored(&format!("stored-v3/{kind}-run.json.gz"))));
    }
    // The link that `aegis matrix` printed for this run.
    let cell = "pause-past-lease--pg-lease--none";
    let recorded = served.data.path().join("matrix");
    std::fs::create_dir_all(&recorded).unwrap();
    std::fs::write(recorded.join(format!("{cell}.json")), stored("stored-v3/cell-run.json.gz")).unwrap();
    other.page(served.get(&format!("/matrix/recorded/{cell}")).header("location").unwrap());
    drop(served);
    arena.close().await;
}

#[tokio::test(flavor = "multi_thread")]
async fn data_of_the_fourth_release_is_complete() {
    Box::pin(check_finished_lesson("stored-v4", 6, 0)).await;
}

#[tokio::test(flavor = "multi_thread")]
async fn data_of_the_fifth_release_is_complete() {
    Box::pin(check_finished_lesson("stored-v5", 1, 0)).await;
}

#[tokio::test(flavor = "multi_thread")]
async fn data_of_the_sixth_release_is_complete() {
    Box::pin(check_finished_lesson("stored-v6", 4, 0)).await;
}

#[tokio::test(flavor = "multi_thread")]
async fn data_of_the_seventh_release_is_complete() {
    Box::pin(check_finished_lesson("stored-v7", 4, 0)).await;
}

#[tokio::test(flavor = "multi_thread")]
async fn data_of_the_eighth_release_is_complete() {
    Box::pin(check_finished_lesson("stored-v8", 8, 11)).await;
}

/// Checks the data of a learner who has finished the lesson, and passed so many exercises. So many of their moves in a
/// puzzle still fit it.
async fn check_finished_lesson(folder: &str, passed: usize, moves: usize) {
    let arena = OwnArena::open().await;
    let (served, control) = open(&arena, &format!("{folder}/control.sql.gz")).await;
    let learner = Learner { lab: &served, cookie: stored(&format!("{folder}/cookie.txt")).trim().to_owned() };
    let answers = json(&stored(&format!("{folder}/answers.json.gz")));
    let runs = answers["/api/runs"].as_array().unwrap();
    check_runs(&learner, &control, &runs.iter().map(|run| run["id"].as_str().unwrap()).collect::<Vec<_>>()).await;
    for (route, old) in answers.as_object().unwrap().iter().filter(|(route, _)| is_stable(route)) {
        let mut lost = &fields(old, "") - &fields(&json(&learner.page(route)), "");
        // This field is null on a machine that has all stores.
        lost.retain(|field| !field.ends_with(".lack: string"));
        // In this night B only waits, which an earlier judge took for a late timer.
        if old["scenario"]["title"] == "Night 1: Both wake together" {
            lost.retain(|field| !field.starts_with(".verdict.disturbances[]"));
        }
        assert!(lost.is_empty(), "{route} has lost {lost:#?}");
    }
    check_outcomes(&learner, runs);

    let progress = json(&stored(&format!("{folder}/progress.json")));
    let other = check_progress(&learner, &progress, &[1, 2, 3, 4, 5, 6, 7, 8, 9]);
    assert_eq!(passed_exercises(&learner), passed);
    assert_eq!(json(&learner.page("/api/lesson/fix"))["score"], 6);

    for (route, export) in answers.as_object().unwrap().iter().filter(|(route, _)| route.ends_with("/export")) {
        assert!(events(&json(&learner.page(route))) == upgraded_events(export), "events of {route} were changed");
        check_import(&other, export);
    }
    let puzzle = common::until_some("the puzzle", || {
        let state = json(&learner.post("/api/puzzles/pay-twice", &serde_json::json!(puzzle::PuzzleCommand::Open)).body);
        state["wait"].is_null().then_some(state)
    });
    assert_eq!(puzzle["is_done"], true);
    assert_eq!(puzzle["moves"].as_array().unwrap().len(), moves, "{puzzle}");
    check_results(&learner);
    drop(served);
    arena.close().await;
}

fn is_stable(route: &str) -> bool {
    let path = route.split('?').next().unwrap_or_default();
    ["/api/lesson/progress", "/api/runs", "/api/matrix", "/log", "/export"].iter().any(|end| path.ends_with(end))
}

/// Checks that each run still has the outcome with which its release listed it.
fn check_outcomes(learner: &Learner, runs: &[Value]) {
    let listed: Vec<Value> = learner.json("/api/runs");
    for old in runs.iter().filter(|old| old["outcome"].is_object()) {
        let new = listed.iter().find(|new| new["id"] == old["id"]).unwrap();
        assert_eq!(new["outcome"]["outcome"], old["outcome"]["outcome"], "{old}");
    }
}

/// Checks the learner's progress against their old file. Returns a new learner, who has imported that file and got the same.
fn check_progress<'a>(learner: &Learner<'a>, file: &Value, finished_steps: &[u8]) -> Learner<'a> {
    let other = Learner::new(learner.lab);
    assert_eq!(other.post("/api/lesson/progress", file).status, 200);
    for learner in [learner, &other] {
        check_keeps(file, &learner.json("/api/lesson/progress"));
        check_finished(learner, finished_steps);
    }

    // Today's file has it all, and a second upgrade adds nothing.
    let upgraded: Value = other.json("/api/lesson/progress");
    for version in [format::VERSION, 1] {
        let (next, mut file) = (Learner::new(learner.lab), upgraded.clone());
        file["version"] = version.into();
        assert_eq!(next.post("/api/lesson/progress", &file).status, 200);
        assert_eq!(next.json::<Value>("/api/lesson/progress"), upgraded);
    }
    other
}

/// The path of each field, and again with its type unless it is null. All items of a list have the same path.
fn fields(value: &Value, path: &str) -> BTreeSet<String> {
    let mut all = BTreeSet::from([path.to_owned()]);
    let kind = match value {
        Value::Null => return all,
        Value::Bool(_) => "boolean",
        Value::Number(_) => "number",
        Value::String(_) => "string",
        Value::Array(items) => {
            all.extend(items.iter().flat_map(|item| fields(item, &format!("{path}[]"))));
            "list"
        }
        Value::Object(object) => {
            all.extend(object.iter().flat_map(|(name, field)| fields(field, &format!("{path}.{name}"))));
            "object"
        }
    };
    all.insert(format!("{path}: {kind}"));
    all
}

/// Checks that exactly these steps are finished.
fn check_finished(learner: &Learner, steps: &[u8]) {
    let bar = learner.json::<LearnerState>("/api/lesson/steps/1").steps;
    assert_eq!(bar.iter().filter(|step| step.is_done).map(|step| step.number).collect::<Vec<_>>(), steps);
    let page = learner.page("/lesson/certificate");
    let (_, certificate) = page.split_once("<main").unwrap();
    // The finale has the number 9, but does not count as a step.
    let count = steps.iter().filter(|&&step| step <= 8).count();
    assert!(certificate.contains(&format!("You completed {count} of 8 steps")), "{certificate}");
}

/// Checks that each stored result of the lesson opens its run: on the stage, or on its own page if its scene is gone.
fn check_results(learner: &Learner) {
    for step in course::lesson::STEPS.iter().map(|step| step.number) {
        let state = || learner.json::<LearnerState>(&format!("/api/lesson/steps/{step}"));
        for (script, stored) in state().results {
            if Lesson::step(step).unwrap().scene_of(&script).is_none() {
                learner.page(&format!("/runs/{}", stored.run));
                continue;
            }

            // Pressing so many buttons at once may exceed the rate limit.
            let mut answers =
                std::iter::repeat_with(|| learner.press(&format!("/lesson/{step}"), &form(&[("watch", &script)])));
            assert_eq!(answers.find(|answer| answer.status != 429).unwrap().status, 303, "{script}");
            let LearnerState { run, animation, .. } = state();
            let run = run.unwrap();
            assert!(run.runs.contains(&stored.run) && run.status == RunStatus::Ended, "{script}: {run:?}");
            assert!(animation.steps.len() > 3, "{script} has {} frames", animation.steps.len());
        }
    }
}

#[test]
fn the_partition_brings_its_results_from_step_6() {
    let lab = Served::start();
    let learner = Learner::new(&lab);
    assert_eq!(learner.post("/api/lesson/progress", &json(&stored("stored-v7/progress.json"))).status, 200);

    let step: LearnerState = learner.json("/api/lesson/steps/8");
    assert!(step.complete.contains("switches") && step.results.contains_key("night-cut"), "{:?}", step.results);
}

#[tokio::test(flavor = "multi_thread")]
async fn a_reset_that_stood_for_undo_becomes_one() {
    let arena = OwnArena::open().await;
    let (served, control) = open(&arena, "stored-v4/control.sql.gz").await;
    let query = sqlx::query_scalar("select run from run_logs where events like '%\"action\":\"reset\"%'");
    let runs: Vec<String> = query.fetch_all(control.pool()).await.unwrap();
    assert_eq!(runs.len(), 3);

    for run in runs {
        let export = json(&served.get(&format!("/api/runs/{run}/export")).body);
        let log = events(&export);
        let in_force = domain::event::in_force(&log);
        assert!(matches!(in_force[0].kind, Kind::Undone { .. }), "{run}");
        assert!(matches!(in_force[1].kind, Kind::Process { state: ProcessState::Started, .. }), "{run}");
        assert_eq!(export["verdict"]["ticks"].as_array().unwrap().len(), 1, "the undone tick of {run} does not count");
    }
    drop(served);
    arena.close().await;
}

#[test]
fn scenario_of_the_first_release_can_be_parsed() {
    let scenario = Scenario::parse(&stored("stored-v1/run.toml")).unwrap();
    assert!(!scenario.steps.is_empty());
}

/// The number of exercises that the list marks as passed, the extras included.
fn passed_exercises(learner: &Learner) -> usize {
    learner.page("/homework").matches("class=\"sn done\"").count()
}
