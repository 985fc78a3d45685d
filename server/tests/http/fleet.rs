//! The lab with a fleet: Step all, incidents, and the films of both.

use app::run::state::{RunProjection, controls};
use domain::event::Kind;
use domain::incident::Incident;
use domain::strategy::SHOWN_BY_DEFAULT;
use film::{Film, Frame, Tally};
use serde_json::{Value, json};

use super::by_hand::Run;
use crate::common::learner::Learner;
use crate::common::served::Served;
use crate::common::until_some;

impl Run<'_> {
    fn step_all(&self) -> Frame {
        self.act(controls::request(&controls::step_all(&RunProjection::of(&self.log())).unwrap()));
        self.picture()
    }

    fn film(&self) -> Film {
        Film::of(&self.log()).unwrap()
    }

    fn picture(&self) -> Frame {
        self.film().frames.pop().unwrap()
    }

    /// The names of the replicas in a state of the lock's outline.
    fn names_in(&self, state: &str) -> String {
        let outline = self.film().config.outline().unwrap();
        let there = self.picture().replicas.into_iter().filter(|one| outline.path(one).last() == Some(&state));
        there.map(|one| one.name).collect()
    }
}

#[test]
fn a_clean_up_is_not_called_a_request_for_the_lock() {
    let served = Served::start();
    let learner = Learner::new(&served);
    let run = Run::start(&learner, json!({ "replicas": 4 }));
    run.act(json!({ "cut": { "replica": ["A", "B"], "endpoint": "postgres" } }));
    let step = || {
        run.act(json!({ "step": { "replica": ["A", "B"] } }));
        run.picture().caption
    };
    assert_eq!(step(), "A and B get no answer in time.");
    assert_eq!(step(), "A and B try to clean up, in case they got the lock.");
}

#[test]
fn a_commit_behind_a_cut_wire_frees_no_row() {
    let served = Served::start();
    let learner = Learner::new(&served);
    for (is_cut, state) in [(false, "Done"), (true, "Sent")] {
        let run = Run::start(&learner, json!({ "replicas": 5, "set": { "strategy": "pg-row-lock" } }));
        run.step_all();
        if is_cut {
            run.act(json!({ "cut": { "replica": "A", "endpoint": "postgres" } }));
        }
        while !run.picture().replicas[0].state().is_final() {
            run.step_all();
        }
        assert_eq!(run.names_in(state), "A");
        assert_eq!(run.picture().store.is_held_by("A"), is_cut);
        let sentence = run.film().outcome_sentence(&run.verdict().ticks[0]);
        assert_eq!(sentence.contains("Postgres still holds the row"), is_cut, "{sentence}");
    }
}

#[test]
fn an_incident_keeps_the_names_of_the_replicas() {
    let served = Served::start();
    let learner = Learner::new(&served);
    Run::start(&learner, json!({})).act(json!({ "add": "api-eu-1" }));
    let run = Run::start(&learner, json!({ "incident": "long-pause", "replicas": 3 }));
    assert_eq!(run.setup().replicas, ["A", "B", "api-eu-1"]);
    assert_eq!(Run::start(&learner, json!({})).setup().replicas, ["A", "B", "api-eu-1"]);
}

#[test]
fn step_all_is_one_move_for_undo_and_links() {
    let served = Served::start();
    let learner = Learner::new(&served);
    let run = Run::start(&learner, json!({ "replicas": 12 }));
    run.act(json!({ "pause": "A" }));
    assert_eq!(run.step_all().caption, "B gets the lock. C, D and 8 others have to skip the tick.");
    assert_eq!(["Acquiring", "Running", "Skipped"].map(|state| run.names_in(state)), ["A", "B", "CDEFGHIJKL"]);

    let retried = run.step_all();
    assert_eq!(retried.caption, "B adds up the invoices. C, D and 8 others retry, and have to skip the tick.");
    assert_eq!(retried.tallies, [Tally { jobs: 1, bank_calls: 0, commands: 21, retries: 10 }]);

    assert_eq!(run.step_all().tallies[0].bank_calls, 1);
    assert_eq!(run.post("back", json!({}), 202)["left"], 3);
    assert_eq!(run.picture().tallies, retried.tallies);

    let moves: Value = learner.json(&format!("/api/runs/{}/moves", run.id));
    let (_, query) = moves["address"].as_str().unwrap().split_once('?').unwrap();
    let other = Learner::new(&served);
    assert_eq!(other.press("/lab/moves", query).status, 303);
    let copy = Run { learner: &other, id: other.live_run() };
    until_some("the link has made its moves", || (copy.picture().tallies == retried.tallies).then_some(()));
}

#[test]
fn long_jobs_that_run_side_by_side_skip_their_time_once() {
    let served = Served::start();
    let learner = Learner::new(&served);
    let run = Run::start(&learner, json!({ "replicas": 4, "set": { "strategy": "none", "work_ms": 60_000 } }));
    assert_eq!(run.step_all().running(), 4);
    let began_ms = run.picture().time_ms;
    assert_eq!(run.step_all().tallies[0].bank_calls, 0);
    assert_eq!(run.step_all().caption, "All 4 replicas pay, so this tick is now paid 4 times.");
    assert!((50_000..120_000).contains(&(run.picture().time_ms - began_ms)));
}

#[test]
fn a_fleet_waits_for_a_crashed_store_side_by_side() {
    let served = Served::start();
    let learner = Learner::new(&served);
    let run = Run::start(&learner, json!({ "replicas": 5 }));
    run.act(json!({ "postgres": "kill" }));
    let before = run.log().len();
    run.step_all();
    let unanswered =
        run.log().into_iter().skip(before).take_while(|event| !matches!(event.kind, Kind::Answered { .. }));
    assert_eq!(unanswered.filter(|event| matches!(event.kind, Kind::GatePassed { .. })).count(), 5);
    run.act(json!({ "postgres": "start" }));
    run.post("back", json!({}), 202);
}

#[test]
fn an_incident_keeps_the_fleet_only_if_the_request_names_it() {
    let served = Served::start();
    let learner = Learner::new(&served);
    let run =
        Run::start(&learner, json!({ "incident": "wake-together", "replicas": 12, "set": { "strategy": "none" } }));
    assert_eq!(run.summary().to_string(), "paid 12 times (ran side by side)");
    assert_eq!(json!(run.verdict().ticks[0].outcome), "twice");
    assert!(learner.page("/lab").contains("Paid 12 times"));
    let log = run.log();
    let before_paying = log.iter().take_while(|event| !matches!(event.kind, Kind::EffectSent { .. }));
    assert_eq!(before_paying.filter(|event| matches!(event.kind, Kind::Entered { .. })).count(), 12);

    assert_eq!(Run::start(&learner, json!({ "incident": "wake-together" })).setup().replicas, ["A", "B"]);
    assert_eq!(Run::start(&learner, json!({})).setup().replicas.len(), 12);
    assert!(learner.post("/api/lab/start", &json!({ "replicas": 25 })).body.contains("1 to 24 replicas"));
}

#[test]
fn the_list_of_runs_names_the_size_of_a_fleet_and_an_import() {
    let served = Served::start();
    let learner = Learner::new(&served);
    let set = json!({ "strategy": "none", "guard": ["unique-slot"] });
    let run = Run::start(&learner, json!({ "incident": "wake-together", "replicas": 5, "set": set }));
    run.summary();
    let export: Value = learner.json(&format!("/api/runs/{}/export", run.id));
    assert_eq!(learner.post("/api/runs/import", &export).status, 201);
    Run::start(&learner, json!({}));
    let page = learner.page("/runs");
    for text in [">5 replicas<", ">5 replicas, imported<"] {
        assert_eq!(page.matches(text).count(), 1, "{text}");
    }
    assert!(page.contains("ran side by side") && !page.contains("both ran"));
}

#[test]
fn a_lab_keeps_its_set_up_through_a_restart_and_a_crash_of_the_server() {
    let mut served = Served::start();
    let learner = Learner::new(&served);
    let start = json!({ "replicas": 4, "ticks": "on_timers", "set": { "strategy": "redis-set-nx" } });
    Run::start(&learner, start).act(json!({ "add": "E" }));
    let cookie = learner.cookie;
    let go_on = |served: &Served, replicas: &str| {
        let headers = [("Host", "localhost"), ("Cookie", &cookie), ("Accept", "text/html")];
        assert!(served.ask("GET", "/lab", &headers, "").body.contains("with the same set-up"));
        let learner = Learner { lab: served, cookie: cookie.clone() };
        let run = Run { id: learner.live_run(), learner: &learner };
        let setup = run.setup();
        assert_eq!((setup.replicas.concat(), setup.strategy.to_string()), (replicas.into(), "redis-set-nx".into()));
        until_some("a timer fires", || run.verdict().ticks.pop());
    };
    served.restart();
    go_on(&served, "ABCDE");
    Run::start(&Learner { lab: &served, cookie: cookie.clone() }, json!({ "replicas": 3 }));
    let journals = || std::fs::read_dir(served.data.path().join("live")).unwrap().flatten();
    let has_begun =
        |file: &std::fs::DirEntry| std::fs::read_to_string(file.path()).is_ok_and(|log| log.contains("began"));
    until_some("the new run is on disk", || journals().find(has_begun));
    served.process.kill().unwrap();
    served.process.wait().unwrap();
    served.start_again();
    go_on(&served, "ABC");
}

#[test]
fn some_incidents_end_with_twelve_as_with_two() {
    compare([
        ("pg-lease", Incident::LongPause),
        ("pg-claim", Incident::WakeTogether),
        ("redlock", Incident::LateTimer),
    ]);
}

#[test]
#[ignore = "scripts/test --all"]
fn every_incident_ends_with_twelve_as_with_two() {
    compare(SHOWN_BY_DEFAULT[1..].iter().flat_map(|lock| Incident::ALL.map(|incident| (*lock, incident))));
}

/// The outcome, its notes and the payers must be the same, and the film of twelve about as long.
fn compare(cases: impl IntoIterator<Item = (&'static str, Incident)>) {
    let served = Served::start();
    let learner = Learner::new(&served);
    let mut differences = Vec::new();
    for (lock, incident) in cases {
        let [(two, short), (twelve, long)] = [2, 12].map(|replicas| {
            let run = Run::start(
                &learner,
                json!({ "incident": incident, "replicas": replicas, "set": { "strategy": lock } }),
            );
            let summary = run.summary();
            let last = run.picture();
            assert_eq!(last.replicas.iter().filter(|one| one.tick.is_some()).count(), replicas);
            let payers: String = last.bank.accepted().map(|payment| payment.replica.as_str()).collect();
            (format!("{summary} by {payers}"), run.film().frames.len())
        });
        if two != twelve || long > short + short / 4 {
            differences.push(format!("{lock}, {incident:?}: {two} in {short} frames, but {twelve} in {long}"));
        }
    }
    assert!(differences.is_empty(), "{differences:#?}");
}
