//! The lab's first view, and the way between it and the full lab.

use app::lab::SimpleLab;
use app::theatre::screening::RunStatus;
use course::lab::{FAULTS, STRATEGIES};
use film::Frame;

use super::scenes::frames;
use crate::common::learner::{Learner, form};
use crate::common::served::{Answer, Served};
use crate::common::until_some;

fn in_browser(learner: &Learner, path: &str, cookie: &str) -> Answer {
    let (host, cookie) = (format!("localhost:{}", learner.lab.port), format!("{}; {cookie}", learner.cookie));
    learner.lab.ask("GET", path, &[("Host", &host), ("Cookie", &cookie), ("Accept", "text/html")], "")
}

/// Plays a tick, and returns its run and its last frame.
fn tick(learner: &Learner, strategy: &str, fault: &str) -> (String, Frame) {
    let answer = learner.press("/lab/tick", &form(&[("strategy", strategy), ("fault", fault)]));
    assert_eq!(answer.status, 303, "{}", answer.body);
    let lab = until_some("the tick", || {
        Some(learner.json::<SimpleLab>("/api/lab/tick")).filter(|lab| lab.screening.status != RunStatus::Playing)
    });
    assert_eq!((&*lab.strategy, &*lab.fault, &lab.screening.status), (strategy, fault, &RunStatus::Ended));
    let reel = &lab.screening.show.reels[0];
    (lab.screening.run.clone(), reel.frames.last().unwrap().clone())
}

#[test]
fn more_leads_to_the_full_lab_with_the_same_run_and_is_remembered() {
    let lab = Served::start();
    let learner = Learner::new(&lab);
    let is_simple = |answer: &Answer| answer.body.contains("Now break something");
    assert!(is_simple(&in_browser(&learner, "/lab", "")));
    assert!(lab.get("/metrics").body.contains("aegis_live_sessions 0\n"), "looking starts nothing");
    for body in ["strategy=none&fault=race-after", "strategy=etcd-lease", "strategy=redlock&fault=luck"] {
        assert_eq!(learner.press("/lab/tick", body).status, 422, "{body}");
    }

    let (run, last) = tick(&learner, "none", "");
    assert_eq!(last.bank.most_per_tick(), 2);
    frames::compare(&learner, &run, &learner.json::<SimpleLab>("/api/lab/tick").screening.show.reels[0], "no lock");
    assert!(in_browser(&learner, "/lab", "").body.contains("Paid twice"));
    let full = in_browser(&learner, "/lab?view=full", "");
    assert!(!is_simple(&full) && full.body.contains(&format!("/runs/{run}")));
    let cookie = full.header("set-cookie").unwrap().split(';').next().unwrap();
    assert!(!is_simple(&in_browser(&learner, "/lab", cookie)));
    let simple = in_browser(&learner, "/lab?view=simple", cookie);
    assert!(is_simple(&simple) && simple.header("set-cookie").unwrap().contains("Max-Age=0"));

    assert_eq!(learner.press("/lab", "gated=false").status, 303);
    let free = in_browser(&learner, "/lab", "");
    assert!(!is_simple(&free) && !free.body.contains("0 0 2 * * *"), "a lab that runs freely has its usual jobs");
}

#[test]
#[ignore = "takes two minutes: scripts/test --all runs it"]
fn every_button_does_what_it_says() {
    let lab = Served::start();
    let learner = Learner::new(&lab);
    for (strategy, _) in &STRATEGIES[1..] {
        assert_eq!(tick(&learner, strategy, "").1.bank.most_per_tick(), 1, "{strategy}");
        let payments = FAULTS.each_ref().map(|fault| tick(&learner, strategy, fault.stage).1.bank.most_per_tick());
        // After a lost reply, a claim reads its row again and finds that it is its own.
        assert_eq!(payments, if *strategy == "pg-claim" { [1, 0, 1, 1] } else { [2, 1, 2, 0] }, "{strategy}");
    }
}
