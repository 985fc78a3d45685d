//! Data of earlier releases can still be opened. Each folder `stored-v*` has a README.

use std::collections::BTreeSet;
use std::path::PathBuf;
use std::process::Command;

use app::lesson::scenes::data::LearnerState;
use app::run::puzzle;
use app::stage::run_status::RunStatus;
use common::learner::{Learner, form};
use common::served::{Served, serve};
use common::{OwnArena, data_dir, until};
use domain::event::Event;
use domain::judge;
use scenario::Scenario;
use serde_json::Value;
use server::control::Control;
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
    (served, Control::at(&url).await.unwrap())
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
    assert!(events(&opened) == events(&written), "events were changed");
    check_import(learner, &written);
}

fn check_import(learner: &Learner, written: &Value) {
    let imported = learner.post("/api/runs/import", written);
    assert_eq!(imported.status, 201, "{}", imported.body);
    let id = json(&imported.body)["run"].as_str().unwrap().to_owned();
    let again = json(&learner.page(&format!("/api/runs/{id}/export")));
    // Skip the first event: it contains the run's id, which the import changes.
    assert!(events(&again)[1..] == events(written)[1..], "events were changed");
    learner.page(&format!("/runs/{id}"));
}

#[tokio::test(flavor = "multi_thread")]
async fn data_of_the_first_release_is_complete() {
    const RUN: &str = "3bd10f3e52d73a68e526acaa5123b08c";
    let arena = OwnArena::open().await;
    let (served, control) = open(&arena, "stored-v1/control.sql.gz").await;
    let learner = Learner { lab: &served, cookie: "aegis_learner=4a6373e946f0594971f316e000a728a9".to_owned() };

    // Check that the learner's lesson progress is unchanged.
    let mut progress = json(&learner.page("/api/lesson/progress"));
    let homework = progress.as_object_mut().unwrap().remove("homework").unwrap();
    assert_eq!(homework["lease"]["draft"], "-- a draft\nselect 1");
    assert_eq!(progress, json(&stored("stored-v1/progress.json")));

    check_finished(&learner, &[1], 3);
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
    const FINISHED: [(&[u8], usize); 5] = [(&[5], 4), (&[], 1), (&[2, 4], 8), (&[], 3), (&[1, 3], 6)];
    let arena = OwnArena::open().await;
    let (served, control) = open(&arena, "stored-v2/control.sql.gz").await;
    let cookies = stored("stored-v2/cookies.txt");
    let learners: Vec<_> = cookies.lines().map(|cookie| Learner { lab: &served, cookie: cookie.to_owned() }).collect();
    let runs = stored("stored-v2/runs.txt");
    for (number, learner) in (1..).zip(&learners) {
        // The progress file includes the homework's drafts and submissions.
        let progress = json(&stored(&format!("stored-v2/progress-{number}.json")));
        assert_eq!(json(&learner.page("/api/lesson/progress")), progress, "learner {number}");
        let other = Learner::new(&served);
        assert_eq!(other.post("/api/lesson/progress", &progress).status, 204, "learner {number}");
        assert_eq!(json(&other.page("/api/lesson/progress")), progress, "import of learner {number}");

        let (steps, tasks) = FINISHED[number - 1];
        check_finished(learner, steps, tasks);
        check_finished(&other, steps, tasks);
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
    let mut progress = json(&stored("stored-v3/progress.json"));
    let other = Learner::new(&served);
    assert_eq!(other.post("/api/lesson/progress", &progress).status, 204);
    // The third release did not ask for a schedule, so the job gets the default.
    progress["job"]["cron"] = "0 0 2 * * *".into();
    progress["job"]["zone"] = "UTC".into();
    for learner in [&learner, &other] {
        let now = json(&learner.page("/api/lesson/progress"));
        progress.as_object().unwrap().iter().for_each(|(field, old)| assert_eq!(&now[field], old, "{field}"));
        check_finished(learner, &[1, 2, 3, 4, 5, 6, 7, 8], 26);
    }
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
    Box::pin(check_finished_lesson("stored-v4", 21, 6, 2)).await;
}

#[tokio::test(flavor = "multi_thread")]
async fn data_of_the_fifth_release_is_complete() {
    Box::pin(check_finished_lesson("stored-v5", 21, 1, 3)).await;
}

#[tokio::test(flavor = "multi_thread")]
async fn data_of_the_sixth_release_is_complete() {
    Box::pin(check_finished_lesson("stored-v6", 21, 4, 3)).await;
}

#[tokio::test(flavor = "multi_thread")]
async fn data_of_the_seventh_release_is_complete() {
    Box::pin(check_finished_lesson("stored-v7", 22, 4, 4)).await;
}

/// Checks the data of a learner who has finished the lesson with so many tasks, passed so many exercises, and made so many
/// moves in a puzzle.
async fn check_finished_lesson(folder: &str, tasks: usize, passed: usize, moves: usize) {
    let arena = OwnArena::open().await;
    let (served, control) = open(&arena, &format!("{folder}/control.sql.gz")).await;
    let learner = Learner { lab: &served, cookie: stored(&format!("{folder}/cookie.txt")).trim().to_owned() };
    let answers = json(&stored(&format!("{folder}/answers.json.gz")));
    let runs = answers["/api/runs"].as_array().unwrap();
    check_runs(&learner, &control, &runs.iter().map(|run| run["id"].as_str().unwrap()).collect::<Vec<_>>()).await;
    for (route, old) in answers.as_object().unwrap() {
        let mut lost = &fields(old, "") - &fields(&json(&learner.page(route)), "");
        // This field is null on a machine that has all stores.
        lost.retain(|field| !field.ends_with(".lack: string"));
        assert!(lost.is_empty(), "{route} has lost {lost:#?}");
    }

    let progress = json(&stored(&format!("{folder}/progress.json")));
    let other = Learner::new(&served);
    assert_eq!(other.post("/api/lesson/progress", &progress).status, 204);
    for learner in [&learner, &other] {
        let now = json(&learner.page("/api/lesson/progress"));
        progress.as_object().unwrap().iter().for_each(|(field, old)| assert_eq!(&now[field], old, "{field}"));
        check_finished(learner, &[1, 2, 3, 4, 5, 6, 7, 8, 9], tasks);
    }
    assert_eq!(passed_exercises(&learner), passed);
    assert_eq!(json(&learner.page("/api/lesson/fix"))["score"], 6);

    for (route, export) in answers.as_object().unwrap().iter().filter(|(route, _)| route.ends_with("/export")) {
        assert!(events(&json(&learner.page(route))) == events(export), "events of {route} were changed");
        check_import(&other, export);
    }
    let puzzle = common::until_some("the half-played puzzle", || {
        let state = json(&learner.post("/api/puzzles/pay-twice", &serde_json::json!(puzzle::PuzzleCommand::Open)).body);
        state["wait"].is_null().then_some(state)
    });
    assert_eq!(puzzle["moves"].as_array().unwrap().len(), moves, "{puzzle}");
    check_results(&learner);
    drop(served);
    arena.close().await;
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

/// Checks that exactly these steps are finished, and that the certificate lists so many of the lesson's tasks.
fn check_finished(learner: &Learner, steps: &[u8], tasks: usize) {
    let bar = learner.json::<LearnerState>("/api/lesson/steps/1").steps;
    assert_eq!(bar.iter().filter(|step| step.is_done).map(|step| step.number).collect::<Vec<_>>(), steps);
    let page = learner.page("/lesson/certificate");
    let (_, certificate) = page.split_once("<main").unwrap();
    // The finale has the number 9, but does not count as a step.
    let count = steps.iter().filter(|&&step| step <= 8).count();
    assert!(certificate.contains(&format!("You completed {count} of 8 steps")), "{certificate}");
    let end = certificate.find("<h2>Homework").or(certificate.find("</main>")).unwrap();
    assert_eq!(certificate[..end].matches("<li>").count(), tasks, "{certificate}");
}

/// Checks that each stored result of the lesson opens its run on the stage.
fn check_results(learner: &Learner) {
    for step in course::lesson::STEPS.iter().map(|step| step.number) {
        let state = || learner.json::<LearnerState>(&format!("/api/lesson/steps/{step}"));
        for (script, stored) in state().results {
            // Pressing so many buttons at once may exceed the rate limit.
            let mut answers =
                std::iter::repeat_with(|| learner.press(&format!("/lesson/{step}"), &form(&[("watch", &script)])));
            assert_eq!(answers.find(|answer| answer.status != 429).unwrap().status, 303, "{script}");
            let LearnerState { run, animation, .. } = state();
            assert_eq!(run.map(|run| (run.id, run.status)), Some((stored.run, RunStatus::Ended)), "{script}");
            assert!(animation.steps.len() > 4, "{script} has {} frames", animation.steps.len());
        }
    }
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
