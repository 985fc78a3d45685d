//! Tests that make films from small logs. The server's tests compare films with the logs of real runs.

mod arrows;
mod attempts;
mod evidence;
mod faults;
mod fleet;
mod log;
mod parts;
mod programs;
mod timeline;

use domain::event::{EffectAnswer, Param, Reply};
use domain::guard::Guard;
use domain::ids::Endpoint;
use domain::machine::{LockState, Outcome, TaskState};
use domain::outcome::TickOutcome;
use domain::strategy::Anchor;
use domain::test_log::TestLog;
use log::FilmLog;
use serde_json::json;

use crate::*;

fn under(strategy: &str) -> TestLog {
    TestLog::new(json!({ "strategy": strategy }))
}

/// Has the fields of all kinds of faults, of which each kind reads its own.
fn fault_of_kind(kind: &str) -> serde_json::Value {
    json!({
        "fault_kind": kind, "process": { "store": "postgres" }, "replica": "A", "endpoint": "bank", "ms": 200,
        "jitter_ms": 0, "direction": "reply", "shift_ms": -2000, "node": "redis-1", "error": "busy"
    })
}

fn film(log: &TestLog) -> Film {
    Film::of(&log.events).unwrap()
}

fn last(log: &TestLog) -> Frame {
    film(log).frames.pop().unwrap()
}

fn changes(log: &TestLog) -> Vec<FrameChange> {
    film(log).frames.iter().skip(1).map(|frame| frame.change).collect()
}

#[track_caller]
fn assert_says(log: &TestLog, words: &str) {
    let captions: Vec<String> = film(log).frames.into_iter().map(|frame| frame.caption).collect();
    assert!(captions.iter().any(|caption| caption.contains(words)), "{words:?} is not in {captions:#?}");
}
