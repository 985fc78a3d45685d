//! The lesson's last page: the schedule in its code, and the recorded results beside it.

use app::lesson::job::JobPage;
use domain::application::Trial;
use scheduler_rules::gallery::Gallery;

use crate::common::learner::{Learner, form};
use crate::common::served::Served;

fn answer(learner: &Learner, fields: &[(&str, &str)]) -> JobPage {
    assert_eq!(learner.press("/lesson/guide", &form(fields)).status, 303);
    learner.json("/api/lesson/guide")
}

fn row<'a>(page: &'a JobPage, title: &str) -> &'a str {
    let found = page.nights_html.split("<li>").find(|row| row.contains(&format!("<b>{title}</b>")));
    found.unwrap_or_else(|| panic!("no {title} in {}", page.nights_html))
}

/// The address to which a row's link leads in the end.
fn run_of(lab: &Served, row: &str) -> String {
    lab.get(row.split('"').nth(1).unwrap()).header("location").unwrap().to_owned()
}

#[test]
fn the_schedule_is_filled_in_or_the_page_says_why_not() {
    let lab = Served::start();
    let learner = Learner::new(&lab);
    let page = answer(&learner, &[("cron", "30 6 * * mon"), ("zone", "asia/tokyo")]);
    let properties = &page.code.others[0].text;
    assert!(properties.contains("cron=0 30 6 * * MON\nsettle.zone=Asia/Tokyo\n"), "{properties}");
    assert_eq!(["<li>Mon ", "06:30:00 +09:00"].map(|text| page.ticks_html.matches(text).count()), [3, 3]);

    let page = answer(&learner, &[("cron", "0 0 2 15W * *"), ("language", "python")]);
    assert!(page.advice_html.contains("can’t express <code>15W") && !page.code.job.text.contains("15W"));

    let page = answer(&learner, &[("cron", "0 a\"><hr> * * *"), ("zone", "\"><hr>")]);
    assert!(page.ticks_html.contains("can’t read") && !page.code.job.text.contains("<hr>"));
    assert!(!learner.page("/lesson/guide").to_lowercase().contains("<hr>"));
    for cron in ["1".repeat(201), "\0".to_owned()] {
        let refused = learner.press("/lesson/guide", &form(&[("cron", &cron)]));
        assert!(refused.status == 422 && refused.body.contains("200 characters"), "{}", refused.body);
    }
}

#[test]
fn the_chips_are_the_recorded_results_and_open_their_runs() {
    let lab = Served::start();
    let learner = Learner::new(&lab);
    let recorded: Gallery = serde_json::from_str(include_str!("../../../gallery/recorded/recipes.json")).unwrap();
    let cases = [
        ("twice", "postgres", "yes", "shedlock"),
        ("twice", "redis", "no", "redis-claim-java"),
        ("miss", "redis", "no", "redis-lease-go-no-key"),
    ];
    for (worse, store, key, name) in cases {
        let page = answer(&learner, &[("worse", worse), ("store", store), ("key", key), ("length", "seconds")]);
        for trial in [Trial::KillInJob, Trial::KillAfterEffect, Trial::Failover, Trial::RollingRestart] {
            let mut verdict = recorded[name].faults[&trial].verdict.clone();
            // The finale's nights leave out what happens only because the test ticks every few seconds.
            if matches!(trial, Trial::KillInJob | Trial::KillAfterEffect) {
                verdict = verdict.nightly();
            }
            let outcome = verdict.outcome.unwrap().outcome;
            assert!(row(&page, trial.title()).contains(outcome.title()), "{name} under {trial:?}");
        }
        let run = learner.page(&run_of(&lab, row(&page, "Crash after paying")));
        assert!(run.contains(name) && run.contains("/lesson/guide"), "{run}");
    }
    let page = answer(&learner, &[("length", "hour")]);
    assert!(row(&page, "Deployment").contains("Not measured"));
    assert!(page.nights_html.contains("haven’t measured a job that takes an hour"));
    assert!(page.nights_html.contains("href=\"/lesson/times?period="));
}

#[test]
fn shedlock_ends_the_six_nights_as_in_the_finale() {
    let lab = Served::start();
    let learner = Learner::new(&lab);
    let page = answer(&learner, &[("worse", "neither"), ("zone", "Europe/Berlin")]);
    let chips = ["Paid once", "Paid once", "Paid once", "Never paid", "Paid once", "Paid late"];
    for (night, chip) in page.nights_html.split("<li>").skip(1).zip(chips) {
        assert!(night.contains(chip), "{night}");
    }
    assert!(row(&page, "Pause before the tick").contains("Paid twice"));
    assert!(page.nights_html.contains("of them went wrong.</small></summary>"), "{}", page.nights_html);
    let [holder, waiter] = ["Long pause", "Pause before the tick"].map(|title| run_of(&lab, row(&page, title)));
    assert!(holder.contains("?at=") && !waiter.contains("?at="), "{holder}");
    assert!(page.advice_html.contains("clocks change for daylight saving time in Europe/Berlin"));
}

#[test]
fn a_night_opens_at_its_own_tick_if_later_ticks_end_worse() {
    let lab = Served::start();
    let learner = Learner::new(&lab);
    let recorded: Gallery = serde_json::from_str(include_str!("../../../gallery/recorded/recipes.json")).unwrap();
    let verdict = &recorded["shedlock"].faults[&Trial::KillAfterEffect].verdict;
    let struck_ms = verdict.strikes[0].tick_ms.unwrap();
    assert!(verdict.worst_tick > Some(struck_ms), "the dead replica's lease should hold up the next tick");

    let page = answer(&learner, &[("worse", "twice")]);
    let night = row(&page, "Crash after paying");
    assert!(night.contains("Paid once") && night.contains(&format!("?tick={struck_ms}\"")), "{night}");
    assert!(run_of(&lab, night).contains("?at="));
    assert!(page.nights_html.contains("A whole recording can end worse"));
}

#[test]
fn the_fixed_job_pays_each_night_exactly_once_on_real_shedlock() {
    let lab = Served::start();
    let page = answer(&Learner::new(&lab), &[("worse", "twice")]);
    let nights = page.nights_html.split("<li>").skip(1).take(6);
    let paid = nights.filter(|night| night.contains("Paid once") || night.contains("Paid late"));
    assert_eq!(paid.count(), 6, "{}", page.nights_html);
    assert!(row(&page, Trial::AllDown.title()).contains("caught up"));
}

#[test]
fn every_link_to_the_lock_times_brings_the_learners_schedule() {
    let lab = Served::start();
    let learner = Learner::new(&lab);
    assert_eq!(learner.press("/lesson/guide", &form(&[("cron", "0 0 2 * * *")])).status, 303);
    let page = learner.page("/lesson/guide");
    let queries: Vec<&str> = page.split("<a href=\"/lesson/times").skip(1).collect();
    assert!(queries.len() >= 2 && queries.iter().all(|query| query.starts_with("?period=24h")), "{page}");
}
