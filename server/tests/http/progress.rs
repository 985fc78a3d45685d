//! Tests that progress moves to another server whole, that an import lowers nothing, and that a lost cookie loses
//! nothing.

use std::process::{Command, Output};

use app::homework::data::{DraftState, ExerciseResults, ResultKind};
use app::lesson::pages::Lesson;
use app::run::puzzle::PuzzleCommand;
use app::stage::run_status::RunStatus;
use app::ui::import::Imported;
use course::homework::keep;
use nix::sys::signal::Signal;
use serde_json::{Value, json};
use server::control::drafts::MAX_REPLACED;

use super::puzzles::{PuzzleClient, solve_move_by_move};
use super::{finale, scenes};
use crate::common::learner::Learner;
use crate::common::served::Served;
use crate::common::{aegis, until_some};

const PATH: &str = "/api/lesson/progress";
const PUZZLE: &str = "pay-twice";

fn import(learner: &Learner, file: &Value) -> Imported {
    let answer = learner.post(PATH, file);
    assert_eq!(answer.status, 200, "{}", answer.body);
    serde_json::from_str(&answer.body).unwrap()
}

fn answer_quiz(learner: &Learner, is_right: bool) {
    for question in Lesson::step(8).unwrap().quiz() {
        let choice = question.choices.iter().find(|choice| choice.right == is_right).unwrap();
        assert_eq!(learner.press("/lesson/8", &format!("predict={}&choice={}", question.id, choice.value)).status, 303);
    }
}

/// What the pages say about the learner's progress. It names no run.
fn shown_progress(learner: &Learner) -> Value {
    let pick = |data: Value, fields: &[&str]| json!(fields.iter().map(|field| &data[field]).collect::<Vec<_>>());
    let step = |number| {
        let state = learner.json(&format!("/api/lesson/steps/{number}"));
        pick(state, &["steps", "scene", "complete", "answers", "done", "results", "test", "own"])
    };
    let game = json!(PuzzleClient(learner, PUZZLE).send(PuzzleCommand::Open));
    let mut matrix: Value = learner.json("/api/matrix");
    forget_runs(&mut matrix);

    json!({
        "steps": (1..=8).map(step).collect::<Vec<_>>(),
        "puzzle": pick(game, &["ways", "is_done", "follow_up", "moves"]),
        "finale": pick(json!(finale::measured(learner)), &["goal", "switches", "score"]),
        "matrix": matrix,
        "draft": pick(learner.json("/api/homework/keep/draft"), &["answer", "submissions"]),
        "homework": pick(learner.json("/api/homework/keep/results"), &["exercises", "attempts"]),
    })
}

fn forget_runs(value: &mut Value) {
    match value {
        Value::Object(fields) => {
            fields.remove("run");
            fields.values_mut().for_each(forget_runs);
        }
        Value::Array(items) => items.iter_mut().for_each(forget_runs),
        _ => {}
    }
}

#[test]
fn each_page_shows_the_same_on_another_server_and_an_older_file_changes_nothing() {
    let (lab, other_lab) = (Served::start(), Served::start());
    let learner = Learner::new(&lab);
    let first_scene = &Lesson::step(1).unwrap().page.scenes[0];
    let stages: [&dyn Fn(); 4] = [
        &|| _ = scenes::play(&learner, 1, first_scene),
        &|| {
            solve_move_by_move(&learner, PUZZLE);
            finale::press(&learner, "turn_on=lock");
            learner.grade("keep", keep::EXERCISE.starter);
        },
        &|| {
            let cell = "pg-lease/long-pause";
            assert!(learner.post("/api/matrix/predictions", &json!({ "cell": cell, "outcome": "twice" })).status < 300);
            assert!(learner.post("/api/matrix/runs", &json!({ "cell": cell })).status < 300);
            until_some("the cell", || learner.json::<Value>(PATH)["matrix"]["results"].get(0).cloned());
            assert_eq!(learner.press("/lesson/7", "bug=plain-del&strike=pause&gap=work&promise=own").status, 303);
            answer_quiz(&learner, false);
        },
        &|| {
            for name in ["at-least", "retry", "renew", "key"] {
                finale::press(&learner, &format!("turn_on={name}"));
            }
            assert_eq!(finale::measured(&learner).score, 6);
            learner.grade("keep", keep::EXERCISE.model);
        },
    ];

    let mut files = Vec::new();
    for stage in stages {
        stage();
        let (shown, file) = (shown_progress(&learner), learner.json::<Value>(PATH));
        // The newcomer has looked around before the import.
        let moved = Learner::new(&other_lab);
        shown_progress(&moved);
        assert_ne!(import(&moved, &file), Imported::default());
        assert_eq!(shown_progress(&moved), shown, "after stage {}", files.len());

        let state = scenes::learned(&moved, 1);
        assert!(state.is_complete(first_scene) && matches!(state.run.unwrap().status, RunStatus::Failed(_)));
        let page = moved.page("/lesson/1");
        assert!(page.contains("You have finished this scene") && page.contains("Next: ") && page.contains("Run again"));
        files.push(file);
    }

    let latest: Value = learner.json(PATH);
    for file in &files {
        assert_eq!(import(&learner, file), Imported::default());
        assert_eq!(learner.json::<Value>(PATH), latest);
    }
}

#[test]
fn an_import_pushes_no_draft_out_of_a_full_list() {
    let lab = Served::start();
    let (old, new) = (Learner::new(&lab), Learner::new(&lab));
    old.draft("keep", "# from the file");
    assert!((0..=MAX_REPLACED).all(|number| new.draft("keep", &format!("# text {number}.")).status == 200));
    let replaced = || {
        let draft: DraftState = new.json("/api/homework/keep/draft");
        draft.replaced.into_iter().map(|line| line.excerpt).collect::<Vec<_>>()
    };
    let before = replaced();

    let imported = import(&new, &old.json(PATH));

    assert_eq!((before.len(), replaced()), (MAX_REPLACED, before));
    assert_eq!(imported, Imported { drafts_left_out: 1, ..Imported::default() });
    assert!(imported.summary().contains("no room for 1 of the file’s drafts"));
}

#[test]
fn an_import_lowers_no_result_and_keeps_both_drafts() {
    let lab = Served::start();
    let (old, new) = (Learner::new(&lab), Learner::new(&lab));
    answer_quiz(&old, false);
    old.grade("keep", keep::EXERCISE.starter);
    old.draft("keep", "# an older idea");
    answer_quiz(&new, true);
    assert_eq!(new.press("/lesson/8", "finish=d").status, 303);
    new.grade("keep", keep::EXERCISE.model);

    let file = old.json(PATH);
    assert_eq!(import(&new, &file), Imported { attempts: 1, replaced_drafts: 1, ..Imported::default() });
    assert_eq!(import(&new, &file), Imported::default());

    assert!(new.page("/lesson/8?scene=d").contains("4 of 4 right on the first try"));
    let latest = new.json::<ExerciseResults>("/api/homework/keep/results").shown.unwrap();
    assert_eq!((latest.kind, latest.number), (ResultKind::Passed, 2));
    let draft: DraftState = new.json("/api/homework/keep/draft");
    assert_eq!((&*draft.answer.text, &*draft.replaced[0].excerpt), (keep::EXERCISE.model, "# an older idea"));
    let address = format!("/homework/keep?replaced={}", draft.replaced[0].id);
    assert!(new.page(&address).contains("an older idea"));
    assert_eq!(old.ask("GET", &address, "text/plain", "").status, 404);
}

#[test]
fn a_file_carries_unknown_values_but_no_move_that_a_puzzle_lacks() {
    let lab = Served::start();
    let learner = Learner::new(&lab);
    let file = |values: Value| json!({ "version": 9, "answers": [], "proofs": [], "values": values });
    assert!(learner.post(PATH, &file(json!({ "a": "\0" }))).body.contains("is damaged"));

    let moves = json!([{ "replica": null, "label": "wait", "actions": [{ "wait": { "ms": 3_600_000 } }] }]);
    import(
        &learner,
        &file(json!({ "new/feature": ["\\u0000"], "puzzle/pay-twice": { "moves": moves, "found": ["x"] } })),
    );
    let values = learner.json::<Value>(PATH)["values"].take();
    assert_eq!(values["new/feature"], json!(["\\u0000"]));
    assert_eq!(
        [&values["puzzle/pay-twice"]["moves"], &values["puzzle/pay-twice"]["found"]],
        [&json!([]), &json!(["x"])]
    );
}

#[test]
fn a_page_renews_the_cookie() {
    let lab = Served::start();
    let learner = Learner::new(&lab);
    let answer = |path| learner.ask("GET", path, "text/plain", "");
    assert_eq!(answer("/homework").cookies(), learner.cookie);
    assert!(answer("/homework").header("set-cookie").unwrap().contains("Max-Age=31536000"));
    assert_eq!(answer("/favicon.svg").header("set-cookie"), None, "a shared cache may keep this answer");
}

fn progress_command(folder: &std::path::Path, arguments: &[&str]) -> (Option<i32>, String) {
    let mut command = Command::new(aegis());
    let Output { status, stdout, stderr } =
        command.args(["progress", "--data-dir"]).arg(folder).args(arguments).output().unwrap();
    (status.code(), String::from_utf8(if status.success() { stdout } else { stderr }).unwrap())
}

#[test]
fn the_command_gives_progress_back_whether_or_not_the_lab_runs() {
    let mut lab = Served::start();
    let learner = Learner::new(&lab);
    learner.grade("keep", keep::EXERCISE.model);
    Learner::new(&lab).draft("keep", "another learner's");
    let file: Value = learner.json(PATH);
    let id = learner.cookie.split_once('=').unwrap().1.to_owned();

    for is_running in [true, false] {
        if !is_running {
            lab.signal(Signal::SIGTERM);
            lab.process.wait().unwrap();
        }
        let (_, list) = progress_command(lab.data.path(), &[]);
        let line = list.lines().find(|line| line.starts_with(&id[..8])).unwrap_or_else(|| panic!("{list}"));
        assert_eq!(line.split_whitespace().skip(3).collect::<Vec<_>>(), ["1", "none"]);
        assert!(list.lines().count() == 3 && !list.contains(&id[..9]), "{list}");
        assert_eq!(serde_json::from_str::<Value>(&progress_command(lab.data.path(), &[&id[..8]]).1).unwrap(), file);
    }

    let out = lab.data.path().join("progress.json");
    let write = || progress_command(lab.data.path(), &[&id[..8], "--out", out.to_str().unwrap()]).0;
    assert_eq!([write(), write()], [Some(0), Some(2)], "no file is overwritten");

    for (prefix, says) in [("zz", "no learner has"), ("", "several learners have")] {
        let (code, message) = progress_command(lab.data.path(), &[prefix]);
        assert!(code == Some(2) && message.contains(says), "{message}");
    }
    let empty = tempfile::tempdir().unwrap();
    assert!(progress_command(empty.path(), &[]).1.contains("has no progress"));
    assert_eq!(std::fs::read_dir(empty.path()).unwrap().count(), 0);
}
