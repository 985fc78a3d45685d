//! The lesson's last page: the schedule in its code, and the recorded results beside it.

use app::lesson::job::JobPage;
use domain::application::Trial;
use domain::outcome::TickOutcome;
use film::timeline::{MarkKind, Timeline};
use scheduler_rules::gallery::Gallery;

use crate::common::learner::{Learner, form};
use crate::common::served::Served;

fn answer(learner: &Learner, fields: &[(&str, &str)]) -> JobPage {
    learner.press_for_json("/lesson/guide", &form(fields))
}

fn job_text(page: &JobPage) -> &str {
    &page.code.steps.iter().find(|step| step.is_job).unwrap().text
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
    let properties = &page.code.steps.iter().find(|step| step.title.contains("properties")).unwrap().text;
    assert!(properties.contains("cron=0 30 6 * * MON\nsettle-invoices.zone=Asia/Tokyo\n"), "{properties}");
    assert_eq!(["<li>Mon ", "06:30:00 +09:00"].map(|text| page.ticks_html.matches(text).count()), [3, 3]);

    let page = answer(&learner, &[("cron", "0 0 2 15W * *"), ("language", "python")]);
    assert!(page.advice_html.contains("can’t express <code>15W") && !job_text(&page).contains("15W"));

    let page = answer(&learner, &[("cron", "0 a\"><hr> * * *"), ("zone", "\"><hr>"), ("name", "\"><hr>")]);
    assert!(page.ticks_html.contains("can’t read") && !job_text(&page).contains("<hr>"));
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
fn plain_shedlock_shows_its_harm_in_the_six_nights() {
    let lab = Served::start();
    let learner = Learner::new(&lab);
    let page = answer(&learner, &[("worse", "neither")]);
    let chips = ["Paid once", "Paid once", "Jobs overlap", "Never paid", "Paid once", "Paid late"];
    for (night, chip) in page.nights_html.split("<li>").skip(1).zip(chips) {
        assert!(night.contains(chip), "{night}");
    }
    assert!(row(&page, "Pause before the tick").contains("Paid twice"));
    assert!(page.nights_html.contains("of them went wrong.</small></summary>"), "{}", page.nights_html);
    let [holder, waiter] = ["Long pause", "Pause before the tick"].map(|title| run_of(&lab, row(&page, title)));
    assert!(holder.contains("?at=") && !waiter.contains("?at="), "{holder}");
}

#[test]
fn summer_time_is_mentioned_only_if_it_affects_a_tick() {
    let lab = Served::start();
    let learner = Learner::new(&lab);
    let advice = |cron| answer(&learner, &[("cron", cron), ("zone", "Europe/Berlin")]).advice_html;
    assert!(advice("30 2 * * *").contains("has no 02:30. The code runs that tick once, at 03:00."));
    assert!(!advice("30 4 * * *").contains("Berlin"));
}

#[test]
fn a_night_in_which_jobs_overlapped_is_not_green() {
    let lab = Served::start();
    let page = answer(&Learner::new(&lab), &[("key", "no")]);
    assert!(row(&page, "Job longer than its period").contains(TickOutcome::Overlap.title()), "{}", page.nights_html);
}

#[test]
fn a_job_that_works_through_rows_sees_the_loop_fail_where_the_recipe_does_not() {
    let lab = Served::start();
    let learner = Learner::new(&lab);
    for (work, harm) in [("batch", TickOutcome::Never), ("outbox", TickOutcome::Twice)] {
        for (language, key) in [("java", "yes"), ("python", "yes"), ("node", "yes"), ("go", "yes"), ("go", "no")] {
            let page = answer(&learner, &[("work", work), ("language", language), ("key", key)]);
            assert!(page.advice_html.contains("/homework/claim") && page.advice_html.contains("/homework/rescue"));

            let runs = page.comparison.unwrap().runs;
            assert!(runs[0].heading_html.contains(harm.title()), "{}", runs[0].heading_html);
            assert!(
                [TickOutcome::Once, TickOutcome::Late].iter().any(|good| runs[1].heading_html.contains(good.title()))
            );
            for run in runs {
                let timeline: Timeline = learner.json(&format!("/api{}/timeline", run.path));
                let lanes_with = |kind| {
                    Vec::from_iter(timeline.marks.iter().filter(|mark| mark.kind == kind).map(|mark| &mark.lane))
                };
                let has_payer_crashed =
                    lanes_with(MarkKind::Paid).iter().any(|lane| lanes_with(MarkKind::Crash).contains(lane));
                assert!(has_payer_crashed, "{}", run.path);
            }
        }
    }
}

#[test]
fn the_address_decides_and_stored_answers_are_only_the_starting_values() {
    let lab = Served::start();
    let learner = Learner::new(&lab);
    let stored = learner.press("/lesson/guide", "work=local");
    assert!(stored.header("location").unwrap().contains("work=local"));

    assert!(learner.page("/lesson/guide?work=outbox").contains("Claim each row"));
    assert!(learner.page("/lesson/guide").contains("Use no lock"));
    for query in ["work=local", "name=%22%0D%0A", "cron=nonsense", "work=all"] {
        assert_eq!(lab.get(&format!("/lesson/guide/project.zip?{query}")).status, 422, "{query}");
    }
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
