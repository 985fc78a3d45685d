//! The lab's page and its forms, as a browser without scripts and a script see them.

use serde_json::{Value, json};

use super::by_hand::Run;
use crate::common::learner::{FORM, Learner, form};
use crate::common::served::{Answer, Served};
use crate::common::until_some;

fn in_browser(learner: &Learner, method: &str, path: &str, body: &str) -> Answer {
    let host = format!("localhost:{}", learner.lab.port);
    let headers = [("Host", &*host), ("Cookie", &learner.cookie), ("Accept", "text/html"), ("Content-Type", FORM)];
    learner.lab.ask(method, path, &headers, body)
}

fn setup(learner: &Learner) -> Value {
    learner.json::<Value>(&format!("/api/runs/{}/log?limit=1", learner.live_run()))[0]["setup"].take()
}

#[test]
fn lab_opens_by_hand_and_timers_change_nothing_else() {
    let lab = Served::start();
    let learner = Learner::new(&lab);
    let pages = ["/lab", "/lab?view=simple", "/lab?view=full"].map(|path| in_browser(&learner, "GET", path, "").body);
    let run = learner.live_run();
    assert!(pages.iter().all(|page| page.contains("data-step=\"A\"") && page.contains(&run)));
    assert!(!lab.get(&format!("/runs/{run}")).body.contains("data-step"), "a guest only watches");

    let mut expected = setup(&learner);
    assert_eq!((&expected["strategy"], &expected["retry"]), (&json!("pg-lease"), &json!(true)));
    assert_eq!(in_browser(&learner, "POST", "/lab", "gated=false").status, 303);
    expected["gated"] = json!("no");
    expected["cron"] = json!(true);
    assert_eq!(expected.as_object_mut().unwrap().remove("lockstep"), Some(json!(true)), "timers do not wait");
    assert_eq!(setup(&learner), expected);
    assert_eq!(setup(&Learner::new(&lab))["replicas"], json!(["A", "B", "C"]), "a script gets its usual session");
}

#[test]
fn incident_ends_with_its_outcome() {
    let lab = Served::start();
    let learner = Learner::new(&lab);
    for body in ["strategy=none&fault=lost-reply", "strategy=luck", "strategy=redlock&fault=luck"] {
        assert_eq!(learner.press("/lab/tick", body).status, 422, "{body}");
    }
    for (strategy, fault, outcome) in [
        ("none", "wake-together", "Paid twice"),
        ("pg-claim", "crash-before-paying", "Never paid"),
        ("redis-set-nx", "lost-reply", "Paid late"),
    ] {
        assert_eq!(learner.press("/lab/tick", &form(&[("strategy", strategy), ("fault", fault)])).status, 303);
        until_some(outcome, || {
            let page = learner.page("/lab");
            let line = page.split_once("lab-said")?.1.split("</div>").next()?;
            line.contains(outcome).then_some(())
        });
        assert_eq!(setup(&learner)["strategy"], strategy);
    }
}

#[test]
fn a_link_outlasts_new_starts_and_leads_on_until_the_owner_ends_a_run() {
    let lab = Served::start();
    let [owner, guest] = [(); 2].map(|()| Learner::new(&lab));
    let start = || Run::start(&owner, json!({})).id;
    let named = start();
    owner.ask("PUT", &format!("/api/runs/{named}/name"), "text/plain", "Monday");
    let copied = start();
    owner.ask("PUT", &format!("/api/runs/{copied}/link"), "text/plain", "");
    let opened = start();
    guest.page(&format!("/runs/{opened}"));
    let streamed = start();
    drop(guest.listen(&format!("/api/runs/{streamed}/events")));
    let present = format!("/runs/{}", start());
    for run in [&named, &copied, &opened, &streamed] {
        let latest = format!("/runs/{run}/latest");
        assert!(guest.page(&format!("/runs/{run}")).contains(&latest));
        assert_eq!(lab.get(&latest).header("location"), Some(&*present));
    }

    owner.press(&format!("{present}/end"), "");
    start();
    assert_eq!(lab.get(&format!("/runs/{named}/latest")).status, 404);
    assert!(!guest.page(&format!("/runs/{named}")).contains("/latest"));
}
