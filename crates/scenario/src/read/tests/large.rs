//! Tests of very large files with many mistakes. They must be refused quickly, with a short list.

use std::time::{Duration, Instant};

use super::{FIRE, file, script};
use crate::{MAX_BYTES, Scenario};

/// A parser whose time grows with the square of the size needs many minutes for these files. The limit leaves room
/// for a debug build on a busy machine.
const LIMIT: Duration = Duration::from_secs(60);

fn repeated(count: usize, part: impl Fn(usize) -> String) -> String {
    (0..count).map(part).collect()
}

fn lines_of(text: &str) -> Vec<usize> {
    Scenario::parse(text).unwrap_err().iter().map(|problem| problem.line).collect()
}

#[test]
fn the_first_twenty_mistakes_are_shown() {
    let keys = |count| repeated(count, |n| format!("k{n} = 1\n"));
    assert!(!script(&keys(20), &[FIRE]).contains("more mistakes"));
    let cut = script(&keys(21), &[FIRE]);
    let end = "bad.toml:24:1: there are more mistakes from here on; correct the first 20 to see them";
    assert!(cut.ends_with(end), "{cut}");
    // The steps are read after `[setup]`, but they come first in this file.
    let text = format!("name = \"x\"\ntitle = \"X\"\n[[step]]\npause = \"Z\"\n[setup]\n{}", keys(100));
    assert_eq!(lines_of(&text), [4].into_iter().chain(6..26).collect::<Vec<_>>());
}

#[test]
fn a_list_that_is_cut_blames_no_replica_that_a_later_step_adds() {
    let mut steps = vec!["paus = \"A\""; 30];
    steps.push("add = \"D\"");
    assert!(!script("[setup.replica.D]\nwork_ms = 1", &steps).contains("no replica"));
}

#[test]
fn files_of_the_largest_size_are_refused_quickly() {
    let keys = repeated(40_000, |n| format!("k{n} = 1\n"));
    let names = |first: usize, count| repeated(count, |n| format!("\"R{}\",", first + n));
    let long = "k".repeat(200_000);
    let crowd = format!("[setup]\nreplicas = [{}]\n", names(0, 50));
    let cases = [
        ("keys at the top", keys.clone()),
        ("keys in the set-up", format!("[setup]\n{keys}")),
        ("keys in a step", format!("[[step]]\n{keys}")),
        ("fields of an event", format!("[[expect.event]]\nkind = \"entered\"\n{keys}")),
        ("kinds of events", repeated(14_000, |n| format!("[[expect.event]]\nkind = \"k{n}\"\n"))),
        ("one long key", format!("[setup]\n{long}{long} = 1")),
        ("syntax errors", "a b\n".repeat(100_000)),
        ("duplicate keys", "a = 1\n".repeat(80_000)),
        ("single brackets", "[step]\n".repeat(70_000)),
        ("strings on one line", format!("a = [{}]", "\"\",".repeat(150_000))),
        ("curly quotes on one line", format!("a = [{}]", "“”,".repeat(70_000))),
        ("lists on one line", format!("a = [{}]", "[],".repeat(150_000))),
        ("open brackets", "[".repeat(400_000)),
        ("brackets that do not match", "[".repeat(200_000) + &"}".repeat(200_000)),
        ("replicas", format!("[setup]\nreplicas = [{}]", names(0, 50_000))),
        (
            "settings of replicas",
            format!("[setup.replica]\n{}", repeated(24_000, |n| format!("k{n}={{lease_ms=1}}\n"))),
        ),
        ("time zones", format!("[setup.replica.A.zone_rules]\n{}", repeated(24_000, |n| format!("Europe-{n}=1\n")))),
        ("outcomes of replicas", format!("[expect.outcomes]\n{}", repeated(40_000, |n| format!("k{n} = []\n")))),
        ("outcomes of one replica", format!("[expect.outcomes]\n{long} = [{}]", "1,".repeat(100_000))),
        (
            "unknown replicas",
            crowd.clone() + &repeated(250, |n| format!("[[step]]\nkill = [{}]\n", names(n * 200, 200))),
        ),
        (
            "replicas that are added after a mistake",
            "[[step]]\n".to_owned()
                + &repeated(120, |n| format!("[[step]]\nadd = [{}]\n", names(n * 200, 200)))
                + &repeated(120, |n| format!("[[step]]\nresume = [{}]\n", names(n * 200, 200))),
        ),
    ];
    for (what, text) in cases {
        assert!(text.len() <= MAX_BYTES, "{what}: {} bytes", text.len());
        let began = Instant::now();
        let lines = file(&text).lines().count();
        assert!(began.elapsed() < LIMIT, "{what}: {:?}", began.elapsed());
        assert!((1..=41).contains(&lines), "{what}: {lines} lines");
    }
}
