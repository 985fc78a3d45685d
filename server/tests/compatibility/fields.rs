//! The requests of release 7439e9e9 still do what they did, and their answers have the fields of that release's types.

use serde_json::{Value, json};

use crate::common::learner::{FORM, Learner, form};
use crate::common::served::{Answer, Served};
use crate::common::until_some;

fn accepting(kind: &str, learner: &Learner, method: &str, path: &str, body: &str) -> Answer {
    let headers = [("Host", "localhost"), ("Cookie", &learner.cookie), ("Accept", kind), ("Content-Type", FORM)];
    learner.lab.ask(method, path, &headers, body)
}

/// A field may be null only if its name is followed by `?`.
#[track_caller]
fn has(object: &Value, fields: &str) {
    for field in fields.split(' ') {
        let value = object.get(field.trim_end_matches('?'));
        assert!(
            value.is_some_and(|value| !value.is_null() || field.ends_with('?')),
            "{field} is {value:?} in {object}"
        );
    }
}

fn list(array: &Value) -> &[Value] {
    array.as_array().unwrap()
}

/// Waits for the end of the run at `pointer` in the answer of `path`, and returns its frames.
fn frames(learner: &Learner, path: &str, pointer: &str) -> Vec<Value> {
    let screening = until_some("the end of the run", || {
        let screening = learner.json::<Value>(path).pointer(pointer).unwrap().clone();
        assert_eq!(screening["status"].get("Failed"), None);
        (screening["status"] == "Ended").then_some(screening)
    });
    has(&screening, "run show status");
    checked_frames(&screening["show"])
}

fn checked_frames(show: &Value) -> Vec<Value> {
    has(&show["reels"][0]["scenery"], "strategy schedule cron replicas lines store store_name guards");
    let frames = list(&show["reels"][0]["frames"]);
    assert!(!frames.is_empty());
    for frame in frames {
        has(frame, "seq time_ms change who? caption replicas store messages bank audit ticks");
        has(&frame["store"], "path tenant? expired? overwritten? fencing_token? claims nodes is_down");
        has(&frame["bank"], "payments is_owed");
        for replica in list(&frame["replicas"]) {
            has(
                replica,
                "name path tick? marker? port? notes health has_grant is_running fencing_token? next? cut_from",
            );
        }
        for node in list(&frame["store"]["nodes"]) {
            has(node, "tenant? is_down forgot? has_voted_twice");
        }
    }
    frames.to_vec()
}

#[test]
fn view_full_opens_three_replicas_on_timers() {
    let lab = Served::start();
    let learner = Learner::new(&lab);
    assert!(accepting("text/html", &learner, "GET", "/lab?view=full", "").body.contains("Pause the next holder"));
    assert_eq!(
        learner.post(&format!("/api/runs/{}/actions", learner.live_run()), &json!({ "pause": "C" })).status,
        202
    );
}

#[test]
fn frames_say_what_is_owed_down_and_cut() {
    let lab = Served::start();
    let learner = Learner::new(&lab);
    for (tick, field, before, later) in [
        ("strategy=pg-claim&fault=race-before", "/bank/is_owed", json!(false), json!(true)),
        ("strategy=redis-set-nx&fault=store-restarts", "/store/is_down", json!(false), json!(true)),
        ("strategy=redlock&fault=store-restarts", "/store/nodes/0/is_down", json!(false), json!(true)),
        ("strategy=pg-lease&fault=network-partition", "/replicas/0/cut_from", json!([]), json!(["postgres"])),
    ] {
        let answer: Value = accepting("application/json", &learner, "POST", "/lab/tick", tick).body.parse().unwrap();
        has(&answer, "strategies faults strategy fault screening");
        assert_eq!(checked_frames(&answer["screening"]["show"])[0].pointer(field), Some(&before), "{tick}");
        until_some(field, || {
            frames(&learner, "/api/lab/tick", "/screening")
                .into_iter()
                .find(|frame| frame.pointer(field) == Some(&later))
        });
    }
    // What may be null in one frame has a value in another.
    accepting("application/json", &learner, "POST", "/lab/tick", "strategy=pg-lease&fault=pause-at-effect");
    let pause = frames(&learner, "/api/lab/tick", "/screening");
    for field in "/who /store/tenant /store/expired /replicas/0/tick /replicas/0/marker /replicas/0/next".split(' ') {
        assert!(pause.iter().any(|frame| !frame.pointer(field).unwrap().is_null()), "{field} is always null");
    }
    checked_frames(&learner.json::<Value>("/api/lesson/steps/1")["show"]);
}

#[test]
fn the_guide_has_its_questions_and_advice_and_runs_what_see_names() {
    let lab = Served::start();
    let learner = Learner::new(&lab);
    let send = |body: &str| accepting("application/json", &learner, "POST", "/lesson/guide", body);
    let page: Value = send("worse=miss&store=redis&key=no").body.parse().unwrap();
    has(&page, "questions advice code watched?");
    has(&page["code"], "languages job others");
    has(&page["advice"], "title why timing covers open method");
    has(&page["advice"]["covers"], "lines others?");
    let store = &list(&page["questions"]).iter().find(|question| question[1]["field"] == "store").unwrap()[1];
    assert_eq!([&store["chosen"], &store["choices"][0]["value"]], ["redis", "postgres"]);
    assert!(page["advice"]["title"].as_str().unwrap().contains("Redis"));

    for (stage, payments) in [
        ("race-after@redis-set-nx", 2),
        ("pause-at-effect@redis-set-nx+unique-slot", 1),
        ("redis-restart@redis-set-nx", 2),
        ("postgres-failover@pg-lease", 2),
        ("m2@pg-claim", 1),
        ("m3@pg-claim", 2),
        ("race-before@pg-claim", 0),
    ] {
        let page: Value = send(&form(&[("see", stage)])).body.parse().unwrap();
        has(&page["watched"][0], "what then stage");
        assert_eq!(page["watched"][0]["stage"], stage);
        let end = frames(&learner, "/api/lesson/guide", "/watched/1").pop().unwrap();
        let accepted = list(&end["bank"]["payments"]).iter().filter(|payment| payment["nth"].get("Ok").is_some());
        assert_eq!(accepted.count(), payments, "{stage}");
    }
    assert_eq!(send("see=").body.parse::<Value>().unwrap()["watched"], Value::Null);
    assert_eq!(["see=luck@pg-lease", "see=meet@luck"].map(|body| send(body).status), [422; 2]);
}

#[test]
fn the_advice_sorts_its_cases_by_their_recorded_results() {
    let lab = Served::start();
    let learner = Learner::new(&lab);
    learner.press("/lesson/guide", "worse=twice&store=postgres&key=no");
    let advice = &learner.json::<Value>("/api/lesson/guide")["advice"];
    for (kind, stage, then) in
        [("covers", "meet@pg-claim", "Paid once"), ("open", "race-before@pg-claim", "Never paid")]
    {
        assert!(
            list(&advice[kind]["lines"]).iter().any(|line| line["stage"] == stage && line["then"] == then),
            "{advice}"
        );
    }
}

#[test]
fn the_matrix_page_has_its_rows_predictions_opened_cell_and_race() {
    let lab = Served::start();
    let learner = Learner::new(&lab);
    let page = || learner.json::<Value>("/api/matrix/page?cell=none/two-at-once&strategy=none");
    let began_ms = chrono::Utc::now().timestamp_millis();
    learner.press("/matrix", "predict=none/two-at-once/covered");
    let before = page();
    has(&before, "place strategies rows score opened race?");
    has(&before["place"], "guard? cell race? strategy columns");
    has(&before["opened"], "title name cell expected? timeline? foreign_releases? proof?");
    assert_eq!([&before["score"]["predicted"], &before["score"]["revealed"]], [1, 0]);
    assert_eq!(before["opened"]["expected"], Value::Null, "it would give the result away");
    let cell = |fault: &str| {
        let row = list(&before["rows"]).iter().find(|row| row["fault"] == fault).unwrap();
        has(row, "fault title group cells");
        list(&row["cells"]).iter().find(|cell| cell["strategy"] == "none").unwrap()
    };
    let guessed = cell("two-at-once");
    has(guessed, "strategy applies prediction measured? pending_run?");
    assert_eq!([&guessed["applies"], &cell("failover")["applies"]], [true, false]);
    assert!(guessed["prediction"]["covered"] == true && guessed["prediction"]["at_ms"].as_i64() >= Some(began_ms));

    learner.press("/matrix", "run=none/two-at-once");
    let after = until_some("the result", || Some(page()).filter(|page| page["unfinished"] == 0));
    let opened = &after["opened"];
    assert_eq!([&after["score"]["revealed"], &after["score"]["right"], &opened["foreign_releases"]], [1, 0, 0]);
    assert_eq!([&opened["expected"]["coverage"], &opened["cell"]["measured"]["coverage"]], ["not-covered"; 2]);
    assert!(opened["proof"].is_u64(), "{opened}");

    let race = &learner.json::<Value>("/api/matrix/page?race=two-at-once")["race"];
    has(race, "script title setup axis? lines");
    has(&race["lines"][0], "cell notes pictures verdict");
    // The matrix no longer has these pictures, so docs/reference/routes.md promises these empty values, and the frames
    // instead.
    assert!(opened["timeline"].is_null() && race["axis"].is_null() && race["lines"][0]["pictures"]["Err"].is_string());
    assert_eq!(list(&race["show"]["reels"]).len(), list(&race["lines"]).len());
    assert_eq!(list(&list(&race["show"]["reels"][0]["frames"]).last().unwrap()["bank"]["payments"]).len(), 2);
    assert_eq!([&race["script"], &race["lines"][0]["verdict"]["title"]], ["two-at-once", "Paid twice"]);
}

#[test]
fn todays_pages_get_none_of_the_old_fields() {
    let lab = Served::start();
    for (path, field) in [
        ("/api/matrix/page", "\"applies\""),
        ("/api/lesson/guide", "\"watched\""),
        ("/api/lesson/steps/1", "\"is_owed\""),
    ] {
        assert!(lab.get(path).body.contains(field), "{path}");
        let answer = lab.ask("GET", path, &[("Host", "localhost"), (app::PAGE_HEADER, "1")], "");
        assert!(answer.status == 200 && !answer.body.contains(field), "{path}");
    }
}
