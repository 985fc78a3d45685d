//! Tests of the pages in general: status, headers, errors, metrics, and the comparison of runs.

use crate::common::data_dir;
use crate::common::served::{Served, serve};

#[test]
fn every_page_is_complete_and_has_a_content_security_policy() {
    let lab = Served::start();
    let cases = [
        ("/", 200),
        ("/lab", 200),
        ("/lab/moves?do=fire+%3D+%7B+schedule+%3D+%22settle-invoices%22+%7D%3B+A", 200),
        ("/lab/moves?do=dance", 422),
        ("/runs", 200),
        ("/runs/00000000000000000000000000000000", 404),
        ("/matrix", 200),
        ("/lesson", 200),
        ("/lesson/times", 200),
        ("/lesson/glossary", 200),
        ("/lesson/certificate", 200),
        ("/homework/proved", 200),
        ("/no", 404),
    ];
    let steps = course::lesson::STEPS.iter().map(|step| (format!("/lesson/{}", step.number), 200));
    for (path, status) in cases.map(|(path, status)| (path.to_owned(), status)).into_iter().chain(steps) {
        let answer = lab.get(&path);
        assert_eq!(answer.status, status, "{path}");
        assert!(answer.body.contains("</html>"), "{path} is not complete");
        assert!(answer.body.contains("Aegis</title>"), "{path} has markup in its title");
        let policy = answer.header("content-security-policy").unwrap_or_default();
        assert!(policy.contains("script-src 'self' "), "{path}: {policy}");
        assert!(!policy.contains("unsafe-inline"), "{path}: {policy}");
        assert!(!answer.body.contains(" style=\""), "{path} has a style that its policy forbids");
        assert!(!answer.body.contains("<script>"), "{path} has a script that its policy forbids");
    }
}

#[test]
fn variables_of_cargo_leptos_change_nothing_in_a_build_without_it() {
    let data = data_dir();
    let mut command = serve(data.path(), 0);
    command.envs([
        ("LEPTOS_BIN_DIR", "server"),
        ("LEPTOS_SITE_ROOT", "target/leptos/site"),
        ("LEPTOS_SITE_ADDR", "127.0.0.1:3000"),
        ("LEPTOS_RELOAD_PORT", "3001"),
        ("LEPTOS_WATCH", "true"),
    ]);
    let answer = Served::spawn(&mut command, data).get("/");
    let policy = answer.header("content-security-policy").unwrap();
    assert!(!policy.contains("unsafe-inline") && !policy.contains("ws:"), "{policy}");
    assert!(!answer.body.contains("live_reload"));
}

#[test]
fn invalid_address_gets_a_page_or_a_problem_detail() {
    let lab = Served::start();
    let host = format!("localhost:{}", lab.port);
    for path in ["/runs/%ff", "/homework/lease?attempt=-1"] {
        for (accept, kind) in [("text/html,*/*;q=0.8", "text/html"), ("*/*", "application/problem+json")] {
            let answer = lab.ask("GET", path, &[("Host", &host), ("Accept", accept)], "");
            assert_eq!(answer.status, 400, "{path}: {}", answer.body);
            let actual = answer.header("content-type").unwrap_or_default();
            assert!(actual.starts_with(kind), "{path} with Accept: {accept} is {actual}");
            assert!(answer.body.contains("Check the request"), "{path}: {}", answer.body);
        }
    }
}

#[test]
fn an_error_is_readable_for_a_client_that_accepts_gzip() {
    let lab = Served::start();
    let headers = [("Host", "localhost"), ("Accept-Encoding", "gzip"), ("Content-Type", "application/json")];
    let long = format!("\"{}\"", "x".repeat(600));
    for (method, path, body, cause) in [
        ("POST", "/api/lab/start", r#"{"set":{"replicas":9}}"#, "unknown field `replicas`"),
        ("POST", "/api/puzzles/pay-twice", &long, "unknown variant"),
        ("GET", "/api/runs/0/log?after=x", "", "after: invalid digit"),
    ] {
        let answer = lab.ask(method, path, &headers, body);
        assert!(answer.body.contains(cause) && !answer.body.contains("deserialize"), "{path}: {}", answer.body);
    }
}

#[test]
fn a_browser_without_the_cookie_is_told_so_but_a_program_needs_none() {
    let lab = Served::start();
    let post = |header| lab.ask("POST", "/api/lab/line", &[("Host", "localhost"), (header, "1")], "");
    for (header, is_page) in [(app::PAGE_HEADER, false), ("Upgrade-Insecure-Requests", true)] {
        let answer = post(header);
        assert!(answer.status == 403 && answer.body.contains("Allow cookies"), "{}", answer.body);
        assert_eq!(answer.body.contains("</html>"), is_page);
    }
    assert_eq!(post("User-Agent").status, 200);
}

#[test]
fn wasm_is_sent_with_gzip_to_browsers_that_accept_it() {
    let data = crate::common::data_dir();
    let site = data.path().join("site");
    std::fs::create_dir_all(site.join("pkg")).unwrap();
    std::fs::write(site.join("pkg/aegis.wasm"), "plain").unwrap();
    std::fs::write(site.join("pkg/aegis.wasm.gz"), "compressed").unwrap();
    let lab = Served::spawn(crate::common::served::serve(data.path(), 0).env("AEGIS_SITE", site), data);
    let answer = lab.ask("GET", "/pkg/aegis.wasm", &[("Host", "localhost"), ("Accept-Encoding", "gzip, br")], "");
    assert_eq!((answer.header("content-encoding"), answer.body.as_str()), (Some("gzip"), "compressed"));
    assert_eq!(lab.get("/pkg/aegis.wasm").body, "plain");
}

#[test]
fn health_and_metrics_are_available() {
    let lab = Served::start();
    assert!(lab.get("/healthz").body.contains("ok"));
    lab.get("/");
    let metrics = lab.get("/metrics");
    assert_eq!(metrics.status, 200);
    assert!(
        metrics.body.contains("aegis_http_requests_total{method=\"GET\",route=\"/\",status=\"200\"} 1"),
        "{}",
        metrics.body
    );
    assert!(metrics.body.contains("aegis_live_sessions 0"), "{}", metrics.body);
}

/// Import the run that the start page replays, and return its id.
fn imported(lab: &Served, headers: &[(&str, &str)]) -> String {
    let file = include_str!("../../../app/src/home/collision.json");
    let made = lab.ask("POST", "/api/runs/import", headers, file);
    assert_eq!(made.status, 201, "{}", made.body);
    made.body.split('"').nth(3).unwrap().to_owned()
}

#[test]
fn two_runs_can_be_compared_without_javascript() {
    let lab = Served::start();
    let host = format!("localhost:{}", lab.port);
    let cookie = "aegis_learner=0123456789abcdef0123456789abcdef";
    let headers = [("Host", &*host), ("Cookie", cookie), ("Content-Type", "application/json")];
    let (a, b) = (imported(&lab, &headers), imported(&lab, &headers));
    let get = |path: &str| lab.ask("GET", path, &headers, "");

    // The comparison can be opened from the list of runs, and from a run.
    let list = get("/runs").body;
    assert!(
        list.contains("action=\"/runs/compare\"") && list.contains(&format!("name=\"run\" value=\"{a}\"")),
        "{list}"
    );
    assert!(get(&format!("/runs/{a}")).body.contains(&format!("/runs/compare?run={a}")));
    let choice = get(&format!("/runs/compare?run={a}"));
    assert!(choice.body.contains(&format!("/runs/compare?run={a}&amp;run={b}")), "{}", choice.body);
    let both = get(&format!("/runs/compare?run={a}&run={b}"));
    assert_eq!((both.status, both.body.matches("B: pays again.</li>").count()), (200, 2), "{}", both.body);

    for (path, status, says) in [
        ("/runs/compare".to_owned(), 422, "You selected 0."),
        (format!("/runs/compare?run={a}&run={b}&run={a}"), 422, "You selected 3."),
        (format!("/runs/compare?run={a}&run=0"), 404, "no such run"),
    ] {
        let refused = get(&path);
        assert_eq!(refused.status, status, "{path}");
        assert!(refused.body.contains(says), "{path}: {}", refused.body);
    }
}
