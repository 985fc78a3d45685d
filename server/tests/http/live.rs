//! Tests of live sessions: actions, event streams, import and export, and access.

use std::io::{BufRead, BufReader, Read, Write};
use std::net::TcpStream;

use serde_json::Value;

use crate::common::served::{Answer, Served};

/// A learner with a live session.
struct LiveLearner<'a> {
    lab: &'a Served,
    host: String,
    cookie: String,
    run: String,
}

impl<'a> LiveLearner<'a> {
    fn new(lab: &'a Served) -> Self {
        let host = format!("localhost:{}", lab.port);
        let page = lab.get("/lab");
        let cookie = page.header("set-cookie").unwrap().split(';').next().unwrap().to_owned();
        let link = page.body.split("href=\"/runs/").nth(1).expect("the page should link to the run");
        let run = link.split('"').next().unwrap().to_owned();
        LiveLearner { lab, host, cookie, run }
    }

    fn ask(&self, method: &str, what: &str, body: &str) -> Answer {
        let headers = [("Host", &*self.host), ("Cookie", &self.cookie), ("Content-Type", "application/json")];
        self.lab.ask(method, &format!("/api/runs/{}/{what}", self.run), &headers, body)
    }

    fn act(&self, action: &str) -> Answer {
        self.ask("POST", "actions", action)
    }

    /// Read the event stream until an event of this kind arrives.
    fn stream_until(&self, query: &str, header: &str, kind: &str) -> Vec<Value> {
        let mut connection = self.lab.connect();
        write!(
            connection,
            "GET /api/runs/{}/events{query} HTTP/1.1\r\nHost: {}\r\nCookie: {}\r\n{header}\r\n",
            self.run, self.host, self.cookie
        )
        .unwrap();
        let mut events: Vec<Value> = Vec::new();
        for line in BufReader::new(connection).lines() {
            let line = line.expect("the stream should send more events");
            let Some(data) = line.strip_prefix("data: ") else { continue };
            events.extend(serde_json::from_str::<Vec<Value>>(data).unwrap());
            if events.iter().any(|event| event["kind"] == kind) {
                return events;
            }
        }
        panic!("the stream ended before {kind}");
    }
}

fn seqs(events: &[Value]) -> Vec<u64> {
    events.iter().map(|event| event["seq"].as_u64().unwrap()).collect()
}

#[test]
fn stream_has_no_gaps_and_continues_after_the_last_event() {
    let lab = Served::start();
    let learner = LiveLearner::new(&lab);
    let first = learner.stream_until("?after=0", "", "effect_settled");
    assert_eq!(seqs(&first), (1..=first.len() as u64).collect::<Vec<_>>());

    let left_at = first.len() as u64 - 3;
    // `Last-Event-ID`, which the browser sends when it reconnects, overrides `after`.
    let again = learner.stream_until("?after=0", &format!("Last-Event-ID: {left_at}\r\n"), "effect_settled");
    assert_eq!(seqs(&again)[0], left_at + 1);
    assert_eq!(again[..3], first[first.len() - 3..]);
    // The server rejects a `Last-Event-ID` that is greater than the newest event's number.
    let headers = [("Host", &*learner.host), ("Cookie", &learner.cookie), ("Last-Event-ID", "1000000")];
    let refused = lab.ask("GET", &format!("/api/runs/{}/events", learner.run), &headers, "");
    assert_eq!(refused.status, 422, "{}", refused.body);
    assert!(refused.body.contains("none after 1000000"), "{}", refused.body);
}

#[test]
fn actions_become_steps_of_the_scenario_and_refusals_name_the_reason() {
    let lab = Served::start();
    let learner = LiveLearner::new(&lab);
    let done = learner.act("{\"set\":{\"strategy\":\"pg-lease\"}}");
    assert_eq!((done.status, done.body.as_str()), (202, "{\"step\":1}"));
    assert_eq!(learner.act("{\"pause\":\"A\"}").status, 202);

    let cases = [
        ("{\"pause\":\"A\"}", 409, "paused"),
        ("{\"pause\":\"Z\"}", 409, "A, B, C"),
        ("{\"set\":{\"strategy\":\"pg-leese\"}}", 422, "pg-lease"),
        ("{\"set\":{\"lease_ms\":0}}", 422, "allowed: 1 to"),
        ("{\"set\":{\"work_ms\":700000}}", 422, "0 to 600000"),
        ("{\"set\":{\"every_s\":4000}}", 422, "1 to 3600"),
        ("{\"session\":{\"replica\":\"A\",\"do\":\"begin\"}}", 422, "only allowed in homework scenarios"),
        ("{\"sql\":\"select 1\"}", 422, "scenario files"),
        ("{\"node\":{\"start\":\"redis-3\"}}", 409, "is already running"),
        ("{\"assert\":{\"sql\":\"select 1\",\"is\":2}}", 409, "is 1, but must be 2"),
        ("{\"assert\":{\"sql\":\"select pg_read_file('PG_VERSION')\",\"is\":\"\"}}", 422, "permission denied"),
        ("{\"assert\":{\"redis\":\"FLUSHALL\",\"node\":\"redis-1\",\"is\":\"OK\"}}", 422, "no permissions"),
        ("{\"wait\":{\"ms\":60000}}", 422, "scenario files"),
        ("{\"chaos\":{\"seed\":1,\"faults\":9,\"limit_ms\":86400000}}", 422, "25000 or less"),
        ("{\"dance\":\"A\"}", 422, "dance"),
        ("[]", 422, ""),
    ];
    for (action, status, says) in cases {
        let refused = learner.act(action);
        assert_eq!(refused.status, status, "{action}: {}", refused.body);
        assert!(
            refused.body.contains(says) && refused.body.contains("\"whose\":\"yours\""),
            "{action}: {}",
            refused.body
        );
    }
    assert_eq!(learner.act("{\"assert\":{\"sql\":\"select 1\",\"is\":1}}").status, 202);
    assert_eq!(learner.act("{\"resume\":\"A\"}").status, 202);
    let scenario = learner.ask("GET", "scenario", "").body;
    assert!(scenario.contains("pause = \"A\"") && scenario.contains("timed = true"), "{scenario}");
    assert!(!scenario.contains("Z"), "refused actions are no steps: {scenario}");
}

#[test]
fn other_learners_can_watch_a_live_session_but_not_change_it() {
    let lab = Served::start();
    let learner = LiveLearner::new(&lab);
    let stranger =
        LiveLearner { cookie: "aegis_learner=0123456789abcdef0123456789abcdef".to_owned(), ..LiveLearner::new(&lab) };
    let stranger = LiveLearner { run: learner.run.clone(), ..stranger };
    let refused = stranger.act("{\"pause\":\"A\"}");
    assert!(refused.status == 404 && refused.body.contains("belongs to another learner"), "{}", refused.body);
    for (method, what) in [("POST", "pause-holder"), ("POST", "fire-again"), ("POST", "back"), ("PUT", "name")] {
        let refused = stranger.ask(method, what, r#"{"schedule":"settle-invoices","seconds":1}"#);
        assert!(refused.status == 404 && refused.body.contains("another learner"), "{what}: {}", refused.body);
    }
    let path = format!("/runs/{}", learner.run);
    assert_eq!(lab.ask("POST", &format!("{path}/end"), &[("Host", &learner.host)], "").status, 404);
    let page = lab.get(&path).body;
    assert!(page.contains("You are watching") && !page.contains("Pause the next holder"), "{page}");
    for what in ["log", "scenario", "export"] {
        let answer = stranger.ask("GET", what, "");
        assert_eq!(answer.status, 200, "{what}");
        assert!(!answer.body.contains(learner.cookie.split('=').nth(1).unwrap()), "{what} reveals the owner's cookie");
    }
    assert_eq!(learner.act("{\"pause\":\"A\"}").status, 202);
    stranger.stream_until("?after=0", "", "fault_began");
}

#[test]
fn imported_run_gets_a_new_id() {
    let lab = Served::start();
    let learner = LiveLearner::new(&lab);
    learner.stream_until("?after=0", "", "effect_settled");
    for invalid in [" ", "a\nb", "a\0", &"x".repeat(101)] {
        assert_eq!(learner.ask("PUT", "name", invalid).status, 422, "{invalid:?}");
    }
    assert_eq!(learner.ask("PUT", "name", "Friday <night>").status, 204);
    let file: Value = serde_json::from_str(&learner.ask("GET", "export", "").body).unwrap();

    let headers = [("Host", &*learner.host), ("Cookie", &learner.cookie), ("Content-Type", "application/json")];
    let import = |file: &str| lab.ask("POST", "/api/runs/import", &headers, file);

    // Some editors write a byte order mark.
    let imported = import(&format!("\u{feff}{file}"));
    assert_eq!(imported.status, 201, "{}", imported.body);
    let id = serde_json::from_str::<Value>(&imported.body).unwrap()["run"].as_str().unwrap().to_owned();
    assert_ne!(id, learner.run, "the live run keeps its id");
    let page = lab.ask("GET", &format!("/runs/{id}"), &headers, "");
    assert_eq!(page.status, 200);
    assert!(page.body.contains("<h1>Friday &lt;night&gt;"), "the file carries the name");

    let forged = |path: &str, value: Value| {
        let mut file = file.clone();
        *file.pointer_mut(path).unwrap() = value;
        import(&file.to_string())
    };
    for (path, value) in [
        ("/events/0/wall_ms", serde_json::json!(i64::MAX)),
        ("/events/1/at_us", serde_json::json!(u64::MAX)),
        ("/events/0/title", serde_json::json!("\u{0}")),
        ("/events/0/setup/strategy", serde_json::json!("\u{0}")),
    ] {
        let refused = forged(path, value);
        assert_eq!(refused.status, 422, "{path}: {}", refused.body);
    }

    let other = LiveLearner::new(&lab);
    let theirs = [("Host", &*other.host), ("Cookie", &other.cookie)];
    let delete = |id: &str, headers: &[(&str, &str)]| lab.ask("DELETE", &format!("/api/runs/{id}"), headers, "").status;
    assert_eq!(delete(&id, &theirs), 404, "the run of another learner");
    assert_eq!(delete(&learner.run, &theirs), 404, "the live run of another learner");
    assert_eq!(delete(&learner.run, &headers), 409, "a live run cannot be deleted");
    assert_eq!(delete(&id, &headers), 204);
    assert_eq!(lab.ask("GET", &format!("/api/runs/{id}/log"), &headers, "").status, 404);
}

/// A browser allows only six connections per host across all tabs, so event streams must not use them all.
#[test]
fn streams_of_one_browser_leave_connections_free() {
    let lab = Served::start();
    let (learner, other) = (LiveLearner::new(&lab), LiveLearner::new(&lab));
    let stream = |learner: &LiveLearner, header: &str| {
        let mut connection = lab.connect();
        let (run, host, cookie) = (&learner.run, &learner.host, &learner.cookie);
        let head = format!("GET /api/runs/{run}/events HTTP/1.1\r\nHost: {host}\r\nCookie: {cookie}\r\n{header}");
        write!(connection, "{head}Connection: close\r\n\r\n").unwrap();
        let mut connection = BufReader::new(connection);
        let mut status = String::new();
        connection.read_line(&mut status).unwrap();
        assert!(status.contains("200"), "{status}");
        connection
    };
    let whole = |mut connection: BufReader<TcpStream>| {
        let mut text = String::new();
        connection.read_to_string(&mut text).unwrap();
        text
    };
    let mut open: Vec<_> = (0..3).map(|_| stream(&learner, "")).collect();
    let theirs = stream(&other, "");
    // A new event stream evicts the oldest one. The evicted client is told to reconnect after a second.
    open.push(stream(&learner, ""));
    let ended = whole(open.remove(0));
    assert!(ended.contains("retry: 1000") && ended.contains("id: 0"), "{ended}");
    // A reconnecting client receives the events that it missed, and evicts no other stream.
    let again = whole(stream(&learner, "Last-Event-ID: 1\r\n"));
    assert!(again.contains("\"seq\":2,") && !again.contains("\"seq\":1,"), "{again}");
    // Check that the other event streams are still open: each must receive a new event.
    learner.act("{\"pause\":\"A\"}");
    for connection in open {
        let told = connection.lines().map_while(Result::ok).any(|line| line.contains("\"pause\""));
        assert!(told, "an open stream was ended");
    }
    drop(theirs);
}

#[test]
fn errors_of_the_framework_are_problem_details() {
    let lab = Served::start();
    let host = format!("localhost:{}", lab.port);
    let json = ("Content-Type", "application/json");
    let (long, huge) = ("x".repeat(70_000), "x".repeat((16 << 20) + 1));
    let actions = "/api/runs/00000000000000000000000000000000/actions";
    let cases = [
        ("POST", actions, Some(json), "{", 400, "address and body"),
        ("POST", actions, None, "{}", 415, "application/json"),
        ("POST", actions, Some(json), long.as_str(), 413, "64 kB"),
        ("POST", "/api/lesson/progress", Some(json), huge.as_str(), 413, "16 MB. Choose a progress file"),
        ("DELETE", "/api/runs", None, "", 405, "Allow"),
        ("GET", "/api/nothing", None, "", 404, "/api/runs"),
        ("GET", "/api/runs/0/log?after=x", None, "", 400, "address and body"),
    ];
    for (method, path, header, body, status, says) in cases {
        let headers: Vec<_> = [("Host", &*host)].into_iter().chain(header).collect();
        let refused = lab.ask(method, path, &headers, body);
        assert_eq!(refused.status, status, "{method} {path}: {}", refused.body);
        assert_eq!(refused.header("content-type"), Some("application/problem+json"), "{method} {path}");
        let problem: Value = serde_json::from_str(&refused.body).unwrap();
        assert!(problem["detail"].as_str().unwrap().contains(says), "{method} {path}: {problem}");
        assert_eq!(problem["status"], status, "{problem}");
    }
}
