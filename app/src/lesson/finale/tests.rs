//! The finale's page with given results. `server/tests/http/finale.rs` measures the same results on real stores.

use std::collections::BTreeSet;

use course::lesson::finale::{FinaleAnswer, Goal, MINUTES, NIGHTS, new_job};
use domain::outcome::{Summary, TickNote, TickOutcome};

use super::compose::{self, FinaleProgress, NightRuns};
use super::data::{FinaleMainPage, NewJobProgress, NewJobResult, NightStatus};
use super::main_page::FinaleView;
use crate::ui::static_html;
use leptos::prelude::*;

/// Each page of a learner who makes no mistake. One click leads from each to the next.
const WALK: [(Goal, &str); 8] = [
    (Goal::NeverTwice, ""),
    (Goal::NeverTwice, "lock"),
    (Goal::NeverTwice, "lock,at-least"),
    (Goal::NeverUnpaid, "lock,at-least"),
    (Goal::NeverUnpaid, "lock,at-least,retry"),
    (Goal::NeverUnpaid, "lock,at-least,retry,renew"),
    (Goal::ExactlyOnce, "lock,at-least,retry,renew"),
    (Goal::Free, "lock,at-least,retry,renew,key"),
];

/// How long the six nights of a new setting run on two cores.
const WAIT_SECONDS: usize = 5;

fn runs(on: &str) -> NightRuns {
    let cells = match on {
        "" => "twice¹ twice twice¹ once¹ twice¹ twice¹",
        "lock" => "once twice once never once late",
        "lock,at-least" => "once once once never once late",
        "lock,at-least,retry" => "once once twice¹³ late twice twice¹³",
        "lock,at-least,retry,renew" => "once once once late twice twice¹³",
        "lock,at-least,retry,renew,key" => "once once once late once² late¹²",
        "key" => "once¹² once² once¹² once¹ once¹² once¹²",
        _ => panic!("no results for {on}"),
    };
    NightRuns { switches: on.parse().unwrap(), nights: NIGHTS.into_iter().zip(cells.split(' ').map(status)).collect() }
}

fn status(cell: &str) -> NightStatus {
    let outcome = TickOutcome::OF_A_TICK.into_iter().find(|outcome| cell.starts_with(outcome.name())).unwrap();
    let signs = [('¹', TickNote::BothRan), ('²', TickNote::RepeatIgnored), ('³', TickNote::ByFormerHolder)];
    let notes = signs.into_iter().filter(|(sign, _)| cell.contains(*sign)).map(|(_, note)| note).collect();
    NightStatus::Measured {
        run: String::new(),
        last_event: 1,
        summary: Summary::single(outcome, notes),
        tally: Default::default(),
    }
}

fn page(goal: Goal, now: &NightRuns, before: &NightRuns) -> FinaleMainPage {
    let progress = FinaleProgress {
        goal,
        switches: now.switches,
        previous_switches: before.switches,
        ..FinaleProgress::default()
    };
    compose::main_page(progress, now, &before.review(), Vec::new())
}

fn walk() -> Vec<FinaleMainPage> {
    let before = [""].into_iter().chain(WALK.map(|(_, on)| on));
    WALK.into_iter().zip(before).map(|((goal, on), before)| page(goal, &runs(on), &runs(before))).collect()
}

fn running() -> FinaleMainPage {
    page(
        Goal::NeverTwice,
        &NightRuns { nights: NIGHTS.map(|night| (night, NightStatus::Running)).into(), ..runs("") },
        &runs(""),
    )
}

/// The texts of the rendered page, without the listing.
fn lines(page: FinaleMainPage) -> Vec<String> {
    let page = FinaleMainPage { code: Vec::new(), ..page };
    let html = static_html(|| view! { <FinaleView page /> }.into_any());
    html.split('<').filter_map(|tag| Some(tag.split_once('>')?.1.to_owned())).collect()
}

#[test]
fn each_goal_unlocks_its_switches_and_takes_all_of_them() {
    let expected = [
        ("lock", false),
        ("lock at-least", false),
        ("lock at-least", true),
        ("at-least retry renew", false),
        ("at-least retry renew", false),
        ("at-least retry renew", true),
        ("at-least retry renew key", false),
        ("lock at-least retry renew key", true),
    ];
    for (page, expected) in walk().into_iter().zip(expected) {
        let free: Vec<_> =
            page.switches.iter().filter(|switch| switch.is_allowed).map(|switch| &*switch.name).collect();
        assert_eq!((&*free.join(" "), page.goal.is_reached), expected);
        assert_eq!(page.has_more_hints, !page.goal.is_reached, "{expected:?}");
    }
    assert!(!running().goal.is_reached);
}

#[test]
fn the_key_alone_is_neither_a_win_nor_luck_and_has_no_lease() {
    let alone = page(Goal::Free, &runs("key"), &runs(""));
    assert_eq!((alone.score, alone.goal.is_reached), (6, false));
    let nights = format!("{:?}", alone.nights);
    assert!(!nights.contains("luck") && !nights.contains("lease"), "{nights}");
    assert!(!lines(running()).concat().contains("its lease"));
}

#[test]
fn the_minutes_are_those_of_the_text() {
    let mut lines: BTreeSet<String> = walk().into_iter().chain([running()]).flat_map(lines).collect();
    // This button appears only without scripts.
    lines.retain(|line| line.trim() != "Update the results");
    let answers = [FinaleAnswer::SeveralNights, FinaleAnswer::PlannedTick];
    let open_question = answers.iter().flat_map(|answer| {
        let question = answer.question();
        [question.text(), answer.reply()].into_iter().chain(question.answers().map(FinaleAnswer::label))
    });
    let words = lines.iter().flat_map(|line| line.split_whitespace()).count()
        + open_question.flat_map(str::split_whitespace).count();
    let clicks = WALK.len() + answers.len();
    let pictures = 1;
    let puzzles = Goal::IN_TURN.len();
    let effort = course::lesson::minutes::LearnerEffort { words, clicks, pictures, puzzles }.seconds() as usize;
    let seconds = effort + WAIT_SECONDS * BTreeSet::from(WALK.map(|(_, on)| on)).len();
    let minutes = (seconds + 30) / 60;
    assert_eq!(usize::from(MINUTES), minutes, "{words} words, {seconds} s");
    assert!(minutes <= 6);
}

#[test]
fn the_minutes_of_the_last_job_are_those_of_its_text() {
    let failed = NewJobResult::Failed { why: "word ".repeat(18), observed: "word ".repeat(25) };
    let texts = [None, Some(failed), Some(NewJobResult::Passed)].map(|result| {
        let page = compose::new_job(NewJobProgress { result, ..NewJobProgress::default() }, Vec::new());
        format!("{} {}", page.headline, page.comment)
    });
    let words = course::lesson::minutes::words(&format!("{} {}", new_job::STORY.text, texts.join(" ")));

    let effort = course::lesson::minutes::LearnerEffort { words, clicks: 5, pictures: 1, puzzles: 1 };
    assert_eq!((effort.seconds() / 60.0).round(), f64::from(new_job::MINUTES), "{words} words");
}
