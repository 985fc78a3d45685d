//! "Fix the job" on real stores.

use std::collections::BTreeSet;
use std::sync::Barrier;

use app::lesson::finale::data::{
    FinaleMainPage, FixStatus, NewJobPage, NewJobResult, NightLine, NightPage, NightStatus,
};
use app::lesson::finale::{NEW_JOB_PATH, PATH};
use course::lesson::finale::{Goal, Switches};
use domain::outcome::TickNote;

use crate::common::learner::{Learner, form};
use crate::common::served::Served;
use crate::common::{TRIES, until_some};

/// ¹ both ran, ² repeat ignored, ³ by a former holder
const TABLE: [(&str, &str, &str); 7] = [
    ("turn_off=lock", "twice¹ twice twice¹ once¹ twice¹ twice¹", "The job fails on five nights."),
    ("turn_on=lock", "once twice once never once late", "The lock saved four nights, and broke one."),
    ("turn_on=at-least", "once once once never once late", "Keeping the lock saved one night."),
    ("turn_on=retry", "once once twice¹³ late twice twice¹³", "The retry saved one night, and broke three."),
    ("ask=show", "once once once late twice twice¹³", "Renewal saved one night."),
    ("turn_on=key", "once once once late once² late¹²", "You fixed the job."),
    ("turn_off=lock", "once¹² once² once¹² once¹ once¹² once¹²", "The key alone pays every night once."),
];

pub fn press(learner: &Learner, form: &str) {
    let answer = learner.press(PATH, form);
    assert_eq!(answer.status, 303, "{form}: {}", answer.body);
}

/// The learner's page, once all nights have a result.
pub fn measured(learner: &Learner) -> FinaleMainPage {
    let page = || learner.json::<FinaleMainPage>("/api/lesson/fix");
    for _ in 0..TRIES {
        match until_some("six nights", || Some(page()).filter(|page| page.fix_status != FixStatus::Running)) {
            page if page.fix_status == FixStatus::Inconclusive => press(learner, "ask=again"),
            page => return page,
        }
    }
    panic!("the nights stay inconclusive: {:?}", page().nights);
}

fn cell(line: &NightLine) -> String {
    let summary = line.status.summary().unwrap();
    let notes = summary.notes.iter().map(|note| match note {
        TickNote::BothRan => "¹",
        TickNote::RepeatIgnored => "²",
        TickNote::ByFormerHolder => "³",
        other => other.title(),
    });
    [summary.outcome.name()].into_iter().chain(notes).collect()
}

pub fn runs(page: FinaleMainPage) -> Vec<String> {
    let runs = page.nights.into_iter().map(|line| match line.status {
        NightStatus::Measured { run, .. } => run,
        other => panic!("{other:?}"),
    });
    runs.collect()
}

#[test]
#[ignore = "scripts/test --all"]
fn each_switch_changes_the_nights_as_the_lesson_says() {
    let lab = Served::start();
    let learner = Learner::new(&lab);
    for (form, expected, headline) in TABLE {
        press(&learner, form);
        let page = measured(&learner);
        assert_eq!(page.nights.iter().map(cell).collect::<Vec<_>>().join(" "), expected, "{form}");
        assert_eq!(page.headline, headline);
        assert!(!page.is_reused && page.nights.iter().all(|line| line.cause.is_some()), "{page:?}");
        assert_eq!(page.steps.last().unwrap().is_done, page.score == 6, "{form}");
    }

    let other = Learner::new(&lab);
    let night: NightPage = other.json("/api/lesson/fix/crash-after-paying?on=lock,at-least,retry");
    assert_eq!(night.animation.tracks[0].frames.last().unwrap().bank.payments.len(), 2);
    assert!(other.page(&night.shown.path).contains("SchedulerLock"));

    let proved_nights = || other.page("/lesson/certificate").matches("href=\"/runs/").count();
    assert_eq!(proved_nights(), 0);
    assert_eq!(other.post("/api/lesson/progress", &learner.json("/api/lesson/progress")).status, 200);
    assert_eq!(proved_nights(), 6);
    assert_eq!(measured(&other).goal.label, "You have fixed the job");
}

#[test]
fn the_lease_ends_as_in_the_table_of_tradeoffs() {
    let lab = Served::start();
    let learner = Learner::new(&lab);
    let table = learner.page("/lesson/8?scene=t");
    for (form, query) in [("turn_on=lock", "retry=off&amp;"), ("turn_on=retry", "")] {
        press(&learner, form);
        let mut nights = measured(&learner).nights;
        nights.retain(|line| course::lesson::tradeoffs::INCIDENTS.contains(&line.night));
        assert_eq!(nights.len(), 5);
        for line in nights {
            let (_, rest) = table.split_once(&format!("/matrix?{query}cell=pg-lease/{}\"", line.night.name())).unwrap();
            let (link, _) = rest.split_once("</a>").unwrap();
            assert!(link.contains(line.status.summary().unwrap().outcome.title()), "{form}, {line:?}: {link}");
        }
    }
}

#[test]
fn a_question_stays_open_while_its_switch_can_be_turned_on() {
    let lab = Served::start();
    let learner = Learner::new(&lab);
    for (form, is_open) in
        [("turn_on=lock", false), ("consider=retry", true), ("turn_on=at-least", true), ("turn_off=lock", false)]
    {
        press(&learner, form);
        assert_eq!(learner.json::<FinaleMainPage>("/api/lesson/fix").question.is_some(), is_open, "{form}");
    }
}

#[test]
fn a_goal_must_be_reached_and_then_stays() {
    let mut lab = Served::start();
    let learner = Learner::new(&lab);
    press(&learner, "turn_on=lock");
    press(&learner, "ask=next");
    assert_eq!(learner.json::<FinaleMainPage>("/api/lesson/fix").goal.label, "Goal 1 of 3");
    press(&learner, "turn_on=at-least");
    let page = measured(&learner);
    assert!(page.goal.is_reached);
    assert_eq!(learner.json::<NightPage>(&format!("/api{}", page.nights[0].path)).back, PATH);

    let cookie = learner.cookie;
    lab.restart();
    let learner = Learner { lab: &lab, cookie };
    for form in ["ask=next", "ask=next", "turn_off=at-least"] {
        press(&learner, form);
        assert_eq!(learner.json::<FinaleMainPage>("/api/lesson/fix").goal.label, "Goal 2 of 3", "{form}");
    }
}

#[test]
fn a_link_frees_the_switches_but_the_key_alone_finishes_nothing() {
    let lab = Served::start();
    let learner = Learner::new(&lab);
    assert_eq!(learner.ask("GET", &format!("{PATH}?on=lock"), "text/plain", "").status, 303);
    assert!(learner.json::<FinaleMainPage>("/api/lesson/fix").switches.iter().all(|switch| switch.is_allowed));

    let other = Learner::new(&lab);
    press(&other, "turn_on=key");
    let page = measured(&other);
    assert_eq!((page.score, page.steps.last().unwrap().is_done), (6, false));
}

#[test]
fn a_class_shares_six_runs_which_outlast_a_restart() {
    let mut lab = Served::start();
    let class: Vec<Learner> = (0..30).map(|_| Learner::new(&lab)).collect();
    let start = Barrier::new(class.len());
    let visit = |learner| {
        start.wait();
        measured(learner)
    };
    let pages: Vec<FinaleMainPage> = std::thread::scope(|scope| {
        let visits: Vec<_> = class.iter().map(|learner| scope.spawn(move || visit(learner))).collect();
        visits.into_iter().map(|visit| visit.join().unwrap()).collect()
    });
    assert_eq!(pages.iter().filter(|page| !page.is_reused).count(), 1);
    let shared: BTreeSet<String> = pages.into_iter().flat_map(runs).collect();
    assert_eq!(shared.len(), 6);

    lab.restart();
    let latecomer = Learner::new(&lab);
    assert!(latecomer.page(PATH).contains("Real runs, reused."));
    assert_eq!(BTreeSet::from_iter(runs(measured(&latecomer))), shared);
}

#[test]
fn a_wrong_request_is_refused_with_the_reason() {
    let lab = Served::start();
    let learner = Learner::new(&lab);
    for (answer, status, says) in [
        (lab.get("/lesson/fix?on=luck"), 422, "Choose from lock, at-least"),
        (lab.get("/lesson/fix/long-job?on=renew"), 422, "needs the lock"),
        (lab.get("/lesson/fix/lost-reply"), 404, "night"),
        (learner.press(PATH, "jump=high"), 422, "does not know this button"),
        (learner.press(PATH, "turn_on=retry"), 422, "needs the lock"),
    ] {
        assert_eq!((answer.status, answer.body.contains(says)), (status, true), "{says}");
    }
}

#[test]
#[ignore = "scripts/test --all"]
fn every_setting_is_explained_and_only_all_switches_reach_the_extra_goal() {
    let lab = Served::start();
    let learner = Learner::new(&lab);
    for switches in Switches::all() {
        assert_eq!(learner.ask("GET", &format!("{PATH}?on={switches}"), "text/plain", "").status, 303);
        let page = measured(&learner);
        assert!(page.nights.iter().all(|line| line.cause.is_some()), "{switches}: {:?}", page.nights);
        let is_best = matches!(page.fix_status, FixStatus::Fixed { repeats, allowed } if repeats <= allowed);
        assert_eq!(is_best, switches.first_off().is_none(), "{switches}");
        assert_eq!(page.has_more_hints, !is_best, "{switches}");
    }
}

#[test]
fn the_key_alone_costs_more_jobs_and_calls_than_the_key_with_the_lock() {
    let lab = Served::start();
    let learner = Learner::new(&lab);
    let costs = |on: &str| {
        assert_eq!(learner.ask("GET", &format!("{PATH}?on={on}"), "", "").status, 303);
        let tallies: Vec<_> = measured(&learner).nights.iter().map(|line| line.status.tally().unwrap()).collect();
        (tallies.iter().map(|tally| tally.jobs).sum::<u32>(), tallies.iter().map(|tally| tally.bank_calls).sum::<u32>())
    };
    assert_eq!(costs("key"), (12, 11));
    assert_eq!(costs("lock,at-least,retry,renew,key"), (9, 8));
}

#[test]
fn after_the_key_alone_the_finale_stays_finished_and_leads_back_to_the_learners_own_fix() {
    let lab = Served::start();
    let learner = Learner::new(&lab);
    let open = |on: &str| {
        assert_eq!(learner.ask("GET", &format!("{PATH}?on={on}"), "", "").status, 303);
        measured(&learner)
    };
    assert_eq!(open("key").goal.label, Goal::Free.label());
    assert!(open("lock,retry,key").goal.is_reached);

    let page = open("key");
    assert_eq!(page.goal.label, "You have fixed the job");
    assert_eq!(page.fix_path, format!("{PATH}?on=lock,retry,key"));
}

#[test]
fn the_finales_solution_fails_the_last_job_and_a_claim_passes_it_but_not_the_homework() {
    let lab = Served::start();
    let learner = Learner::new(&lab);
    let page = || learner.json::<NewJobPage>(&format!("/api{NEW_JOB_PATH}"));
    let homework = learner.page("/homework");
    let first_choice = page().progress.choice;
    let run_with = |strategy: &str| {
        let mut choice = first_choice.clone();
        choice.insert("story5.strategy".to_owned(), strategy.to_owned());
        let fields: Vec<(&str, &str)> = choice.iter().map(|(name, value)| (&**name, &**value)).collect();
        learner.press(NEW_JOB_PATH, &form(&fields)).status
    };

    assert_eq!(run_with("\"pg-claim\"\nlease_ms = 1"), 422);
    assert_eq!(page().progress.result, None);

    assert_eq!(run_with(&first_choice["story5.strategy"]), 303);
    assert!(page().headline.contains("only one job run at a time"), "{:?}", page().progress);

    assert_eq!(run_with("\"pg-claim\""), 303);
    let progress = page().progress;
    assert_eq!(progress.result, Some(NewJobResult::Passed));
    let timeline: film::timeline::Timeline = learner.json(&format!("/api/runs/{}/timeline", progress.run.unwrap()));
    assert_eq!(timeline.marks.iter().filter(|mark| mark.kind == film::timeline::MarkKind::Paid).count(), 2);
    assert_eq!(learner.page("/homework"), homework);
}
