//! Tests of the timelines of real runs, and of the pages that show them. The scenes and free play check their own.

use app::matrix::MatrixPage;
use domain::event::Event;
use domain::incident::Incident;
use domain::setup::Setup;
use film::timeline::{Lane, MarkKind, Timeline};
use serde_json::json;

use super::by_hand::Run;
use crate::common::learner::Learner;
use crate::common::served::Served;
use crate::common::{Part, timeline, until_some};
use crate::data::stored::{json, stored};

const SAMPLE: usize = 8;

fn check_incidents(part: Part) {
    let served = Served::start();
    let learner = Learner::new(&served);
    let all =
        Incident::ALL.into_iter().flat_map(|incident| domain::strategy::SHOWN_BY_DEFAULT.map(|lock| (incident, lock)));
    let possible =
        all.filter(|(incident, lock)| Setup { strategy: (*lock).into(), ..Setup::by_hand() }.allows(*incident));
    let mut problems = Vec::new();
    for (incident, lock) in part.of(SAMPLE, possible) {
        let run = Run::start(&learner, json!({ "set": { "strategy": lock }, "incident": incident }));
        run.summary();
        problems
            .extend(timeline::check(&run.log()).err().map(|problem| format!("{incident:?} under {lock}: {problem}")));
    }
    assert!(problems.is_empty(), "{}", problems.join("\n\n"));
}

#[test]
fn a_sample_of_the_incidents_agrees_with_judge_and_stage() {
    check_incidents(Part::Sample);
}

#[test]
#[ignore = "scripts/test --all"]
fn the_rest_of_the_incidents_agrees_with_judge_and_stage() {
    check_incidents(Part::Rest);
}

#[test]
fn incidents_tell_their_causes_in_order() {
    let served = Served::start();
    let learner = Learner::new(&served);
    for (lock, incident, parts) in [
        ("pg-claim", "crash-after-paying", ["silent too long", "B: retries, and waits 3 min", "may have been paid"]),
        ("pg-claim", "store-fails-over", ["A’s claim", "lost in the failover", "B’s claim"]),
        ("redis-set-nx", "store-restarts", ["Redis restarts", "lost in the outage", "B’s key"]),
    ] {
        let run = Run::start(&learner, json!({ "set": { "strategy": lock }, "incident": incident }));
        run.summary();
        let story = film::Film::of(&run.log()).unwrap().timeline.list(None).join("\n");
        assert!(parts.map(|part| story.find(part).expect(&story)).is_sorted(), "{story}");
    }
}

fn has(timeline: &Timeline, lane: &Lane, kind: MarkKind) -> bool {
    timeline.items().iter().any(|item| (item.lane, item.kind) == (lane, kind))
}

/// Imports a run that the third release has recorded. Returns its id and its timeline.
fn import(learner: &Learner, kind: &str) -> (String, Timeline) {
    let export = json(&stored(&format!("stored-v3/{kind}-run.json.gz")));
    let log: Vec<Event> = serde_json::from_value(export["events"].clone()).unwrap();
    timeline::check(&log).unwrap();
    let id = json(&learner.post("/api/runs/import", &export).body)["run"].as_str().unwrap().to_owned();
    let timeline = learner.json(&format!("/api/runs/{id}/timeline"));
    (id, timeline)
}

#[test]
fn a_lock_test_shows_its_holders_and_the_broken_promise_and_an_application_no_lock() {
    let served = Served::start();
    let learner = Learner::new(&served);
    let (lock_run, calls) = import(&learner, "lock");
    let story = calls.list(None).join("\n");
    for part in
        ["A: holds the lock", "B: holds the lock", "freed by A’s release", "B: without the lock", "breaks “Hands off”"]
    {
        assert!(story.contains(part), "{part} is not in\n{story}");
    }
    assert!(!has(&calls, &Lane::Top, MarkKind::Overlap), "two callers may both believe in their lock");

    let (app_run, jobs) = import(&learner, "app");
    assert_eq!(jobs.store, None);
    assert!(jobs.replicas.iter().any(|name| has(&jobs, &Lane::Replica(name.clone()), MarkKind::Paid)));

    let page = learner.page(&format!("/runs/compare?run={lock_run}&run={app_run}"));
    assert!(page.contains("own scale") && page.contains("breaks “Hands off”") && !page.contains("aegis.js"));
    assert!(page.contains(&format!("href=\"/runs/{lock_run}?at=")), "each moment leads to the stage");
}

#[test]
fn each_recorded_run_of_a_scheduler_agrees_with_the_judge() {
    let folders = std::fs::read_dir(concat!(env!("CARGO_MANIFEST_DIR"), "/../gallery/recorded/measured.runs")).unwrap();
    let files: Vec<_> = folders.flat_map(|folder| std::fs::read_dir(folder.unwrap().path()).unwrap()).collect();
    assert!(files.len() > 100);
    let mut problems = Vec::new();
    for path in files.into_iter().map(|file| file.unwrap().path()) {
        let events: Vec<Event> = serde_json::from_str(&stored(path.to_str().unwrap())).unwrap();
        let log: Vec<Event> = events.into_iter().zip(1..).map(|(event, seq)| Event { seq, ..event }).collect();
        problems.extend(timeline::check(&log).err().map(|problem| format!("{}: {problem}", path.display())));
    }
    assert!(problems.is_empty(), "{}", problems.join("\n\n"));
}

#[test]
fn a_selected_cell_has_its_timeline_but_not_before_its_run() {
    let served = Served::start();
    let learner = Learner::new(&served);
    let page = || learner.json::<MatrixPage>("/api/matrix/page?cell=pg-lease/long-pause");
    assert_eq!(page().timeline, None);
    assert_eq!(learner.post("/api/matrix/runs", &json!({ "cell": "pg-lease/long-pause" })).status, 202);
    let timeline = until_some("the cell's run", || page().timeline);
    let a = Lane::Replica("A".to_owned());
    assert!(
        [MarkKind::Pause, MarkKind::Unlocked, MarkKind::PaidAgain].into_iter().all(|kind| has(&timeline, &a, kind))
    );

    let systems = learner.page("/systems?cell=spring-shedlock/kill-in-job");
    let (picture, words) =
        (systems.find("never paid</text>").unwrap(), systems.find("The whole run in words").unwrap());
    assert!(picture < words && systems.contains("cannot see this program’s locks"));
    let other: Timeline = learner.json("/api/systems/spring-scheduled/healthy/timeline");
    assert!(has(&other, &Lane::Top, MarkKind::Overlap));
    let stopped = learner.json::<Timeline>("/api/systems/bullmq/store-emptied/timeline").list(None).join("\n");
    let (before, after) = stopped.split_once("loses all its keys").expect(&stopped);
    assert!(!before.contains("no replica runs it") && after.contains("no replica runs it"), "{stopped}");
    assert_eq!(served.get("/api/systems/quartz/nonsense/timeline").status, 404);
}
