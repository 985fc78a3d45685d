//! Tests server start-up, and the waiting queue that visitors join when the limit of live sessions is reached.

use std::fs::File;

use serde_json::json;

use crate::common::data_dir;
use crate::common::learner::Learner;
use crate::common::served::{Served, serve};

fn position(learner: &Learner) -> usize {
    learner.post("/api/lab/line", &json!({})).body.parse().unwrap()
}

#[test]
fn sixteen_visitors_get_a_lab_or_a_place_in_the_queue() {
    let data = data_dir();
    let lab = Served::spawn(serve(data.path(), 0).args(["--labs", "2"]), data);
    let learners: Vec<Learner> = (0..16).map(|_| Learner::new(&lab)).collect();
    let pages: Vec<String> = std::thread::scope(|scope| {
        let visits: Vec<_> = learners.iter().map(|learner| scope.spawn(|| learner.page("/lab"))).collect();
        visits.into_iter().map(|visit| visit.join().unwrap()).collect()
    });
    assert_eq!(pages.iter().filter(|page| page.contains("You are number")).count(), 14);
    let positions = || learners.iter().map(position).collect::<Vec<_>>();
    let before = positions();
    assert!((1..=14).all(|place| before.contains(&place)), "{before:?}");
    let at = |place| &learners[before.iter().position(|other| *other == place).unwrap()];

    // Neither switching to step-by-step mode nor starting a lesson may send the learner to the waiting queue, even on a
    // full server.
    assert_eq!(at(0).press("/lab", "gated=true").status, 303);
    assert_eq!(at(9).press("/lesson/3", "open=order-aabb").status, 303);
    assert_eq!(positions(), before);

    assert_eq!(at(0).press(&format!("/runs/{}/end", at(0).live_run()), "").status, 303);
    assert!(at(2).press("/lab", "gated=true").body.contains("You are number 1 in"), "the lab is kept for the first");
    assert_eq!(position(at(0)), 14);
    assert!(at(1).page("/lab").contains("Pause the next holder"));
}

#[test]
fn the_server_says_that_it_is_setting_up_its_stores() {
    let (data, messages) = (data_dir(), tempfile::NamedTempFile::new().unwrap());
    let _lab = Served::spawn(serve(data.path(), 0).stderr(File::create(&messages).unwrap()), data);
    assert!(std::fs::read_to_string(messages).unwrap().starts_with("aegis: setting up the stores"));
}
