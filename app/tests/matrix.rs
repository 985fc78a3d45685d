//! Tests the server-rendered matrix page: its cells, and the bar that explains the selected one.
#![cfg(feature = "ssr")]

use app::matrix::{
    CellName, CellResult, Guess, MatrixPage, MatrixQuery, MatrixRow, PendingRun, RowHeading, ShownCell, WhyImpossible,
};
use app::{Page, document};
use domain::matrix::{Coverage, Figures, Limit};
use domain::outcome::TickOutcome::{self, Late, Once, Twice};
use domain::outcome::{Summary, TickNote};

fn open(strategy: &str) -> ShownCell {
    ShownCell { name: CellName::new(strategy, "long-pause"), ..ShownCell::default() }
}

fn result(outcome: TickOutcome) -> CellResult {
    let summary = Summary::single(outcome, [TickNote::BothRan].into());
    let figures = Some(Figures { summary: Some(summary), ..Figures::default() });
    CellResult { coverage: Coverage::NotCovered, why: None, figures, run: Some("c51e".to_owned()), outdated: false }
}

fn guessed(guess: Guess, result: CellResult) -> ShownCell {
    ShownCell { guess: Some(guess), measured: Some(result), ..open("pg-lease") }
}

/// The `<main>` of a page with one row, whose last cell is selected.
fn render(cells: &[ShownCell]) -> String {
    let heading =
        RowHeading { fault: "long-pause".to_owned(), title: "Long pause".to_owned(), ..RowHeading::default() };
    let page = MatrixPage {
        query: MatrixQuery::default().with_cell(cells.last().unwrap().name.clone()),
        strategies: cells.iter().map(|cell| cell.name.strategy.clone()).collect(),
        rows: vec![MatrixRow { heading, cells: cells.to_vec() }],
        explanation: "A <slept>.".to_owned(),
        ..MatrixPage::default()
    };
    let html = document(Page::Matrix(Box::new(page)), None).replace("<!>", "");
    html[html.find("<main").unwrap()..html.find("</main>").unwrap()].to_owned()
}

#[track_caller]
fn check(cell: ShownCell, shown: &[&str], hidden: &[&str]) {
    let html = render(&[cell]);
    shown.iter().for_each(|text| assert!(html.contains(text), "{text} is missing: {html}"));
    hidden.iter().for_each(|text| assert!(!html.contains(text), "{text} is shown: {html}"));
}

#[test]
fn colour_shows_the_outcome_and_words_compare_the_guess() {
    let wrong = guessed(Guess::Outcome(Once), result(Late));
    check(
        wrong,
        &["oc-late", "both ran", "You said “once”", "/runs/c51e", "A &lt;slept&gt;."],
        &["covered", "predict"],
    );
    check(guessed(Guess::Outcome(Twice), result(Twice)), &["oc-twice", "You were right"], &["You said", "run-all"]);
}

#[test]
fn guess_of_covered_stays_visible_and_keeps_its_meaning() {
    check(guessed(Guess::Covered(true), result(Once)), &["You said “covered”"], &[]);
    check(guessed(Guess::Covered(false), result(Once)), &["You were right"], &[]);
    check(ShownCell { guess: Some(Guess::Covered(false)), ..open("none") }, &["You said “not covered”", "Run it"], &[]);
}

#[test]
fn result_that_proves_nothing_decides_no_guess_and_can_be_run_again() {
    let guess = Guess::Outcome(Twice);
    let unsure = CellResult { coverage: Coverage::Inconclusive, ..result(Twice) };
    check(guessed(guess, unsure), &["Inconclusive", "run-all"], &["Paid twice", "You were right"]);
    let older = CellResult { outdated: true, ..result(Twice) };
    check(guessed(guess, older), &["Paid twice", "older script", "run-all"], &["You were right"]);
    let again = ShownCell { pending_run: Some(PendingRun::Runs), ..guessed(guess, result(Twice)) };
    check(again, &["Running", "You said “twice”"], &["Paid twice", "slept", "Watch the run"]);
}

#[test]
fn limit_stands_beside_the_outcome_and_links_to_the_longer_run() {
    let mut limited = result(Late);
    let figures = limited.figures.as_mut().unwrap();
    figures.limit = Some(Limit::UpToLeases(3));
    figures.limit_run = Some("beef".to_owned());
    check(guessed(Guess::Outcome(Late), limited), &["up to 3 leases", "/runs/beef"], &[]);
}

#[test]
fn every_open_cell_takes_four_guesses_and_one_offers_them_unasked() {
    let impossible = ShownCell { obstacle: Some(WhyImpossible::NeedsStore), ..open("none") };
    let html = render(&[impossible, open("pg-claim"), open("redlock"), guessed(Guess::Outcome(Once), result(Once))]);
    let count = |text| html.split("<td").skip(1).map(|cell| cell.matches(text).count()).collect::<Vec<_>>();
    assert_eq!(count("needs a store"), [1, 0, 0, 0]);
    assert_eq!(count("name=\"predict\""), [0, 4, 4, 0]);
    assert_eq!(count("mx-next"), [0, 1, 0, 0]);
}
