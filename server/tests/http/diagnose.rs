//! The links to and from `/diagnose`.

use std::collections::BTreeSet;

use app::diagnose::Symptom;

use crate::common::learner::Learner;
use crate::common::served::Served;

#[test]
fn every_link_leads_to_its_run_or_cause() {
    let lab = Served::start();
    let learner = Learner::new(&lab);
    let pages =
        Symptom::ALL.map(|symptom| learner.page(symptom.path()).split_once("<main").unwrap().1.to_owned()).concat();
    assert!(learner.page("/lesson/fix/in-effect").contains("@EnableSchedulerLock"));
    let mut links: BTreeSet<&str> = pages.split("href=\"").skip(1).filter_map(|rest| rest.split('"').next()).collect();
    links.extend(["/diagnose", app::diagnose::NOT_IN_EFFECT]);
    for link in links.into_iter().filter(|link| link.starts_with('/')) {
        match link.split_once('#') {
            Some((path, id)) => assert!(learner.page(path).contains(&format!("id=\"{id}\"")), "{link}"),
            None => assert!(learner.ask("GET", link, "text/plain", "").status < 400, "{link}"),
        }
    }
}
