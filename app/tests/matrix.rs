//! Tests the server-rendered failure matrix page: its cells, the details of a selected cell, and the side-by-side
//! comparison of strategies.
#![cfg(feature = "ssr")]

use std::sync::Arc;

use app::matrix::{
    CellName, Expected, MatrixPage, MatrixQuery, Measured, OpenedCell, PendingRun, Prediction, Race, Row, Score,
    ShownCell,
};
use app::run::picture::strip::{RaceScale, strip};
use app::run::picture::timeline::{FinishedRun, active_period};
use app::{Page, document};
use locks::event::CommandName;
use locks::matrix::{Coverage, Figures, Limit};

use crate::sample::{self, collision, dead_holder, paused_holder, rejected_effect};

const FAULT: &str = "pause-past-lease";
/// The column of the matrix cell whose details are shown.
const OPENED: usize = 3;

fn runs() -> Vec<Arc<FinishedRun>> {
    [collision(), paused_holder(), rejected_effect(), dead_holder()]
        .iter()
        .map(|log| Arc::new(FinishedRun::of(&log.events)))
        .collect()
}

fn cell(strategy: &str) -> ShownCell {
    ShownCell { strategy: strategy.to_owned(), applies: true, prediction: None, measured: None, pending_run: None }
}

fn measured(coverage: Coverage) -> Option<Measured> {
    let figures = Some(Figures { overlaps: 1, effects_per_slot: 2, ..Figures::default() });
    Some(Measured { coverage, why: None, figures, run: Some("c51e".repeat(8)), outdated: false })
}

fn prediction(covered: bool) -> Option<Prediction> {
    Some(Prediction { covered, at_ms: 1_795_986_000_000 })
}

/// Builds a matrix row with one cell in each state: not applicable, awaiting a prediction, awaiting a run, predicted
/// wrongly, predicted correctly, inconclusive, running.
fn cells() -> Vec<ShownCell> {
    vec![
        ShownCell { applies: false, ..cell("none") },
        cell("pg-lease"),
        ShownCell { prediction: prediction(true), ..cell("pg-claim") },
        ShownCell { prediction: prediction(true), measured: measured(Coverage::NotCovered), ..cell("pg-row-lock") },
        ShownCell { prediction: prediction(false), measured: measured(Coverage::NotCovered), ..cell("redis-set-nx") },
        ShownCell { prediction: prediction(false), measured: measured(Coverage::Inconclusive), ..cell("redlock") },
        ShownCell { pending_run: Some(PendingRun::Runs), ..cell("k8s-lease") },
    ]
}

fn matrix(cells: Vec<ShownCell>) -> MatrixPage {
    let run = runs().swap_remove(1);
    let lines: Vec<_> = cells.iter().map(|cell| (cell.clone(), cell.measured.as_ref().map(|_| run.clone()))).collect();
    let row = Row { fault: FAULT.to_owned(), title: "A long pause".to_owned(), group: "Processes".to_owned(), cells };
    let expected = Expected { coverage: Coverage::Covered, limit: None, why: "the session <is> lost".to_owned() };
    MatrixPage {
        place: MatrixQuery { cell: Some(CellName::new("pg-row-lock", FAULT)), ..MatrixQuery::default() },
        strategies: row.cells.iter().map(|cell| cell.strategy.clone()).collect(),
        score: Score { predicted: 4, revealed: 2, right: 1 },
        opened: Some(OpenedCell::new(&row, &row.cells[OPENED], Some(expected), Some(&run))),
        race: Race::new(FAULT.to_owned(), row.title.clone(), "a <lock>".to_owned(), &lines),
        rows: vec![row],
    }
}

fn with_opened(cell: ShownCell) -> MatrixPage {
    let mut cells = cells();
    cells[OPENED] = ShownCell { strategy: "pg-row-lock".to_owned(), ..cell };
    matrix(cells)
}

/// The page's `main` element, without the markers that Leptos adds for hydration.
fn render(page: MatrixPage) -> String {
    let html = document(Page::Matrix(Box::new(page)));
    html[html.find("<main").unwrap()..html.find("</main>").unwrap()].replace("<!>", "")
}

fn row(html: &str) -> Vec<&str> {
    let row = html.split("<th scope=\"row\">").nth(1).unwrap().split("</tr>").next().unwrap();
    row.split("<td ").skip(1).collect()
}

#[test]
fn each_cell_offers_its_next_action() {
    let html = render(matrix(cells()));
    let cells = row(&html);
    assert!(cells[0].contains("n/a") && !cells[0].contains("<button"));
    assert!(cells[1].contains("Covered?") && cells[1].contains("value=\"pg-lease/pause-past-lease/not-covered\""));
    assert!(cells[2].contains("run to reveal") && cells[2].contains("name=\"run\""));
    assert!(cells[3].contains("disagrees with") && cells[3].contains("class=\"mx-b open\""));
    assert!(cells[4].contains("agrees with") && !cells[4].contains("disagrees"));
    assert!(cells[5].contains("not known yet") && cells[5].contains("inconclusive"));
    assert!(cells[6].contains("runs …") && !cells[6].contains("<button"));
    assert!(cells.iter().all(|cell| !cell.contains("harm")), "a wrong prediction is not shown as harm");
    assert!(html.contains("data-busy=\"true\"") && html.contains("1 running, 0 waiting"));
}

#[test]
fn page_says_what_to_do_next() {
    let only = |index: usize| {
        let mut page = matrix(cells());
        page.rows[0].cells = vec![cells().swap_remove(index)];
        render(page)
    };
    for (index, action) in [(1, "Press Yes or No"), (2, "Now press “run to"), (6, "takes a few"), (3, "Press a result")]
    {
        assert!(only(index).contains(action), "{action}");
    }
}

#[test]
fn page_speaks_the_words_of_the_lesson() {
    let html = render(matrix(cells()));
    let text: String = html.split('<').filter_map(|tag| tag.split_once('>')).map(|(_, text)| text).collect();
    for word in ["slot", "sink", "epoch", "effect", "guard", "inside", "stale"] {
        assert!(!text.to_lowercase().contains(word), "{word} is in {text}");
    }
    assert!(["Database lease", "Idempotency key", "payments per tick"].iter().all(|word| text.contains(word)));
}

#[test]
fn unexpected_result_is_harm_but_a_wrong_prediction_is_not() {
    let html = render(matrix(cells()));
    let facts = html.split("class=\"facts\"").nth(1).unwrap().split("</dl>").next().unwrap();
    assert_eq!(facts.matches("tr2 cut harm").count(), 1);
    let (predicted, expected) = facts.split_once("lab expects").unwrap();
    assert!(predicted.contains("class=\"tr2 cut\"") && predicted.contains("tr2 cut harm"), "{predicted}");
    assert!(expected.contains("from the model"));
    assert!(html.contains("The session &lt;is&gt; lost.") && html.contains("a &lt;lock&gt;"));
    assert!(html.contains("Open run at #") && html.contains("?at="));
}

#[test]
fn limit_is_shown_wherever_the_cell_is_shown() {
    let figures = Figures {
        effects_per_slot: 1,
        limit: Some(Limit::UpToLeases(3)),
        limit_run: Some("bead".repeat(8)),
        ..Figures::default()
    };
    let limited =
        Measured { coverage: Coverage::Covered, figures: Some(figures), ..measured(Coverage::Covered).unwrap() };
    let html = render(with_opened(ShownCell { measured: Some(limited), ..cell("pg-row-lock") }));
    assert!(html.contains("1 of 1 covered, 1 with a limit"));
    assert!(
        row(&html)[OPENED].contains("<span class=\"w\">covered</span><small> up to 3 leases</small>"),
        "{}",
        row(&html)[OPENED]
    );
    let (_, opened) = html.split_once("id=\"cell\"").unwrap();
    let (opened, race) = opened.split_once("id=\"race\"").unwrap();
    assert!(opened.contains("<b>covered up to 3 leases</b>") && opened.contains(&"bead".repeat(8)), "{opened}");
    assert!(opened.contains("tr2 cut harm"), "the lab expects no limit here: {opened}");
    assert!(race.contains("<b>Covered up to 3 leases</b>"), "the race must show the limit of the cell");
}

#[test]
fn result_of_an_older_script_is_marked() {
    let old = Measured { outdated: true, ..measured(Coverage::NotCovered).unwrap() };
    let html = render(with_opened(ShownCell { measured: Some(old), ..cell("pg-row-lock") }));
    assert!(row(&html)[OPENED].contains("older script") && row(&html)[OPENED].contains("class=\"mc inc"));
    let opened = html.split("id=\"cell\"").nth(1).unwrap();
    assert!(opened.contains("scenario or the lock has changed") && !opened.contains("tr2 cut harm"), "{opened}");
}

#[test]
fn expected_result_is_secret_while_the_cell_can_be_predicted() {
    let reveals = |column: usize| {
        let source = document(Page::Matrix(Box::new(with_opened(cells().swap_remove(column)))));
        source.contains("he session") || source.contains("lab expects")
    };
    let revealed: Vec<usize> = (1..cells().len()).filter(|column| reveals(*column)).collect();
    assert_eq!(revealed, [3, 4], "only these cells have a conclusive result");
}

#[test]
fn browser_can_read_the_data_of_the_page() {
    let page = matrix(cells());
    assert_eq!(serde_json::from_str::<MatrixPage>(&serde_json::to_string(&page).unwrap()).unwrap(), page);
}

#[test]
fn race_of_a_stored_run_counts_in_addition_to_the_table() {
    let waiting = ShownCell { pending_run: Some(PendingRun::Waits), ..cell("none") };
    let race = Race::new("c51e".repeat(8), "run c51e".to_owned(), String::new(), &[(waiting, None)]);
    assert!(render(MatrixPage { race, ..matrix(cells()) }).contains("1 running, 1 waiting"));
}

#[test]
fn ids_are_unique_and_coordinates_are_finite() {
    let html = render(with_opened(cell("pg-row-lock")));
    let ids: Vec<&str> = html.split(" id=\"").skip(1).filter_map(|rest| rest.split('"').next()).collect();
    let mut once = ids.clone();
    once.sort_unstable();
    once.dedup();
    assert_eq!(once.len(), ids.len(), "duplicate id");
    assert!(!html.contains("NaN") && !html.contains("inf\""));
}

#[test]
fn all_lines_of_a_race_share_one_scale() {
    let runs = runs();
    let scale = RaceScale::new(runs.iter().map(Arc::as_ref), 1032.0);
    let grid = |run| strip(run, scale, true, "a line").shapes.swap_remove(0);
    for run in &runs {
        let (from, to) = active_period(&run.stage);
        assert!(to - from <= scale.duration_us);
        assert_eq!(grid(run), grid(&runs[0]));
    }
}

/// Render the side-by-side strategy comparison with a single run. Returns the HTML for wide and for narrow screens.
fn race_pictures(run: Arc<FinishedRun>) -> (String, String) {
    let line = (ShownCell { measured: measured(Coverage::NotCovered), ..cell("none") }, Some(run));
    let race = Race::new(FAULT.to_owned(), String::new(), String::new(), &[line]);
    let html = render(MatrixPage { race, ..matrix(cells()) });
    let (wide, narrow) = html.split_once("none, scrolls sideways").unwrap().1.split_once("show-s").unwrap();
    (wide.to_owned(), narrow.to_owned())
}

#[test]
fn line_of_a_race_shows_its_events() {
    let expected: [&[&str]; 3] = [
        &["no lock", "× for this tick", "url(#vi)"],
        &["class=\"hollow s-a\"", "class=\"frost\""],
        &["rejected by current-epoch"],
    ];
    for (run, parts) in runs().into_iter().zip(expected) {
        let (wide, narrow) = race_pictures(run);
        assert!(parts.iter().all(|part| wide.contains(part)), "{parts:?} are not all in {wide}");
        assert!(!narrow.contains("<text"), "a narrow screen has no room for labels");
    }
}

/// A locks three of five Redis nodes, which is a quorum, and B locks two. The log records each node's state separately.
#[test]
fn quorum_is_shown_per_node() {
    use locks::event::{Kind, Param, Source, StoreCommand};
    use locks::ids::{CommandId, Endpoint};
    let mut log = sample::Log::new(locks::setup::Setup { strategy: "redlock".into(), ..locks::setup::Setup::live() });
    let key = format!("{}{}", Param::KEY, sample::SETTLE);
    for (name, token) in [("A", "aaaa"), ("B", "bbbb")] {
        let go = log.due(1000.0, name, sample::SETTLE);
        let command = StoreCommand {
            command: CommandId(1),
            name: CommandName::Acquire.into(),
            to: Endpoint::Redis(1),
            session: "lock".to_owned(),
            text: "SET $1 $2 NX PX $3".to_owned(),
            params: vec![Param::Text(key.clone()), Param::Text(token.to_owned()), Param::Int(1500)],
            timeout_ms: 100,
            binding: None,
        };
        log.replica(1001.0, name, Kind::Sent { attempt: Some(go.id), lock: sample::SETTLE.to_owned(), command });
    }
    for (node, token) in [(1, "aaaa"), (2, "aaaa"), (3, "aaaa"), (4, "bbbb"), (5, "bbbb")] {
        let value = Some(token.to_owned());
        log.record(1002.0, Source::Store(Endpoint::Redis(node)), Kind::Key { key: key.clone(), value, pttl_ms: 1500 });
    }
    log.record(1400.0, Source::Store(Endpoint::Redis(4)), Kind::Key { key: key.clone(), value: None, pttl_ms: -2 });
    let run = FinishedRun::of(&log.events);
    assert_eq!(run.quorum.nodes, 5);
    let of = |name: &str| run.quorum.periods.iter().filter(|one| one.replica.as_deref() == Some(name)).count();
    assert_eq!((of("A"), of("B")), (3, 2));
    let ended: Vec<u8> = run.quorum.periods.iter().filter(|one| one.span.1.is_some()).map(|one| one.node).collect();
    assert_eq!(ended, [4], "released on this node only");
    let timeline = run.timeline(306.0, "a run".to_owned());
    assert!(timeline.has_nodes);
    assert_eq!(format!("{timeline:?}").matches("has the token of A").count(), 3);
    assert!(race_pictures(Arc::new(run)).0.contains("<title>redis-4 has the token of B</title>"));
    assert_eq!(FinishedRun::of(&paused_holder().events).quorum.nodes, 0, "one store has no quorum");
}
