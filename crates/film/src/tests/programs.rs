//! A user's application, and calls to a user's lock.

use super::*;

fn traffic(log: &mut TestLog, ms: u64, request: &str, reply: &str) {
    for (direction, text) in [("request", request), ("reply", reply)] {
        let fields = json!({ "connection": 1, "nth": ms, "direction": direction, "text": text, "is_held": false });
        log.json(ms, "link A redis-1", "adapter_traffic", fields);
    }
}

fn send_call(log: &mut TestLog, ms: u64, call: &serde_json::Value) {
    let command = json!({
        "command": ms, "name": call["op"], "to": "redis-1", "session": "mail/adapter", "text": "", "params": [], "timeout_ms": 0
    });
    let lock = call["lock"].as_str().unwrap_or("mail").to_owned();
    let sent = Kind::Sent { attempt: None, lock, command: serde_json::from_value(command).unwrap() };
    let source = format!("replica {}.1", call["replica"].as_str().unwrap());
    log.json(ms, "runner", "step_began", json!({ "step": 1, "action": { "call": call } }));
    log.json(ms, &source, "sent", json!(sent));
}

fn application(trial: &str) -> TestLog {
    let profile = json!({ "store": "redis", "period_s": 60, "is_aligned": true, "recover_s": 5 });
    let mut log = TestLog::new(json!({ "strategy": "app/billing", "application": profile }));
    note(&mut log, 0, json!({ "is": "trial", "trial": trial }));
    log
}

fn note(log: &mut TestLog, ms: u64, note: serde_json::Value) {
    log.json(ms, "runner", "application", json!({ "note": note }));
}

fn rows(tail: &Tail) -> Vec<(&str, Option<&str>, u32)> {
    tail.entries.iter().map(|entry| (entry.text.as_str(), entry.result.as_deref(), entry.times)).collect()
}

#[test]
fn a_call_lists_its_commands_and_counts_their_repeats() {
    let mut log = under("own/mine");
    let call = json!({ "replica": "A", "op": "acquire", "lease_ms": 2000, "wait_ms": 0, "renew": false });
    send_call(&mut log, 10, &call);
    (20..50).for_each(|ms| traffic(&mut log, ms, "SET mail c17220d8-fec2-4ad2-a7c1 NX", "(nil)"));
    let reply = Reply::Adapter { line: r#"{"granted": false}"#.into(), valid_until: None };
    log.json(60, "replica A.1", "answered", json!({ "command": 1, "name": "acquire", "reply": reply, "took_us": 1 }));
    // The engine skips this step, because A has nothing to release.
    log.step(70, json!({ "call": { "replica": "A", "op": "release" } }));
    assert_eq!(
        rows(&last(&log).replicas[0].journal.traffic),
        [("acquire(lease 2 s)", Some("busy"), 1), ("SET mail c172 NX", Some("(nil)"), 30)]
    );
    assert_eq!(changes(&log).len(), 3);
    assert_says(&log, "cannot have the lock");
}

#[test]
fn only_holders_of_the_same_lock_clash() {
    let mut log = under("own/mine");
    for (ms, replica, lock) in [(10, "A", "mail"), (20, "B", "backup"), (30, "B", "mail")] {
        let call = json!({ "replica": replica, "op": "acquire", "lease_ms": 2000, "wait_ms": 0, "renew": false, "lock": lock });
        let reply = Reply::Adapter { line: r#"{"granted": true}"#.into(), valid_until: None };
        let answer = json!({ "command": ms, "name": "acquire", "lock": lock, "reply": reply, "took_us": 1 });
        send_call(&mut log, ms, &call);
        log.json(ms + 1, &format!("replica {replica}.1"), "answered", answer);
    }
    let frames = film(&log).frames;
    let aside = frames.iter().find(|frame| frame.caption.ends_with("has the other lock “backup”.")).unwrap();
    assert!(aside.replicas[0].has_grant && !aside.replicas[1].has_grant);
    assert_says(&log, "which A has not released yet");
}

#[test]
fn an_application_shows_its_job_and_its_last_commands() {
    let mut log = application("kill-after-effect");
    (1..=20).for_each(|ms| traffic(&mut log, ms, "PING", "PONG"));
    log.pays(60_000, "A.1.1", 1, EffectAnswer::Accepted).strike(61_000, "kill", "A");
    let journal = last(&log).replicas.remove(0).journal;
    assert_eq!((journal.traffic.entries.len(), journal.traffic.earlier), (3, 17));
    assert_eq!(
        rows(&journal.job),
        [("began tick 00:01", None, 1), ("paid", Some("accepted"), 1), ("crashed here", None, 1)]
    );
    assert!(!format!("{:?}", film(&log).frames).contains('€'));
}

#[test]
fn a_strike_ahead_of_a_tick_belongs_to_that_tick() {
    let mut log = application("connection-reset");
    log.pays(60_000, "A.1.1", 1, EffectAnswer::Accepted);
    note(&mut log, 90_000, json!({ "is": "strike", "strike": "between_ticks", "replica": "B", "tick_ms": 120_000 }));
    log.pays(120_000, "A.1.2", 2, EffectAnswer::Accepted);
    let shows_it = [1, 2].map(|tick| {
        let film = Film::focused(&log.events, &Focus::Tick(log::slot(tick)), &log.results()).unwrap();
        film.frames.iter().any(|frame| frame.caption.contains("B’s connections are reset"))
    });
    assert_eq!(shows_it, [false, true]);
}

#[test]
fn a_failing_bank_is_named_as_the_cause_of_a_repeat() {
    let mut log = application("bank-error-after-paying");
    log.pays(60_000, "A.1.1", 1, EffectAnswer::Accepted);
    note(&mut log, 61_000, json!({ "is": "bank_failed", "attempt": "A.1.1", "error": "after_paying" }));
    log.pays(62_000, "B.1.1", 1, EffectAnswer::Accepted);
    assert!(film(&log).outcome_sentence(&log.results()[0]).starts_with("A paid, but got an error back."));
}

#[test]
fn a_deployment_is_no_crash() {
    let mut log = application("rolling-restart");
    log.pays(60_000, "A.1.1", 1, EffectAnswer::Accepted).strike(61_000, "restart", "A");
    assert_says(&log, "A deployment asks A");
    assert!(last(&log).replicas[0].is_alive());
}

#[test]
fn a_setting_does_not_hide_the_statement_behind_it() {
    assert_eq!(crate::short_text::traffic("SET LOCAL lock_timeout = '3s'; delete from t"), "delete from t");
    assert_eq!(crate::short_text::traffic("set local lock_timeout = '3s'"), "set local lock_timeout = '3s'");
}
