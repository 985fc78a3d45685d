//! "Try your own lock times" on real stores.

use app::lesson::times::compose::{self, TimesRequest};
use app::lesson::times::data::TimesFinding::{
    self, EveryTickOnce, OutlastsLock, Overlap, PaidTwice, Skipped, TickLost,
};
use app::lesson::times::data::{TimesPage, TimesRunResult, TimesRunStatus};
use film::timeline::MarkKind;
use rand::prelude::*;

use crate::common::TRIES;
use crate::common::learner::Learner;
use crate::common::served::Served;

const ORDINARY: usize = 0;
const LATE: usize = 1;
const SLOWEST: usize = 2;
const CRASH: usize = 3;

/// The page, once all its runs have a result. Inconclusive ones are run again.
fn played(learner: &Learner, query: &str) -> (TimesPage, Vec<TimesRunResult>) {
    let mut tries = 0;
    loop {
        let page: TimesPage = learner.json(&format!("/api/lesson/times?{query}&wait_for=all"));
        assert_eq!(page.runs.len(), 4, "{query}: {:?}", page.fields);
        let measured = page.runs.iter().filter_map(|run| match &run.status {
            TimesRunStatus::Measured(measured) => Some(measured.clone()),
            _ => None,
        });
        let measured: Vec<TimesRunResult> = measured.collect();
        if measured.len() == page.runs.len() {
            return (page, measured);
        }
        tries += 1;
        let open = page.runs.iter().filter(|run| !matches!(run.status, TimesRunStatus::Measured(_)));
        assert!(tries < 2 * TRIES, "{query}: {:?}", open.collect::<Vec<_>>());
    }
}

fn count(run: &TimesRunResult, signs: &[MarkKind]) -> usize {
    run.timeline.items().iter().filter(|item| signs.contains(&item.kind)).count()
}

fn check(settings: &[(&str, usize, &[TimesFinding])]) {
    let lab = Served::start();
    let learner = Learner::new(&lab);
    for &(query, run, expected) in settings {
        assert_eq!(played(&learner, query).1[run].results, expected, "{query}");
    }
}

#[test]
fn the_default_times_show_an_overlap_that_the_suggested_ones_prevent() {
    let lab = Served::start();
    let learner = Learner::new(&lab);
    let results = |runs: &[TimesRunResult]| runs.iter().map(|run| run.results.clone()).collect::<Vec<_>>();
    let (_, runs) = played(&learner, "");
    assert_eq!(results(&runs), [[EveryTickOnce], [EveryTickOnce], [Overlap], [TickLost]]);
    assert_eq!(runs.iter().map(|run| count(run, &[MarkKind::Paid])).collect::<Vec<_>>(), [3, 3, 3, 2]);
    assert_eq!((count(&runs[SLOWEST], &[MarkKind::Overlap]), count(&runs[CRASH], &[MarkKind::Crash])), (1, 1));

    let (page, runs) = played(&learner, "at_most=nonsense&fill=suggestion");
    assert_eq!(results(&runs), [[EveryTickOnce], [EveryTickOnce], [Skipped(1)], [TickLost]]);
    assert!(page.is_renewed && page.is_filled_in && page.reasons[1].contains("is renewed"), "{:?}", page.reasons);
    assert!(page.code.as_ref().unwrap().renewal[0].text.contains("new KeepAliveLockProvider("));
    let (shared, again) = played(&Learner::new(&lab), &page.query);
    assert_eq!((shared.reasons, again), (page.reasons, runs), "the address leads to the same runs");
}

#[test]
fn a_lock_that_is_too_short_or_too_long_does_its_own_harm() {
    check(&[
        ("period=1m&usual=2s&slowest=2s&at_least=1m&at_most=5m", ORDINARY, &[Skipped(1)]),
        ("period=1m&usual=2s&slowest=2s&late=5s&at_least=150s&at_most=5m", ORDINARY, &[Skipped(2)]),
        ("late=5s&at_least=0&at_most=10m", LATE, &[PaidTwice]),
        ("late=5s&at_least=30s&at_most=10m", LATE, &[EveryTickOnce]),
        ("at_least=1m&at_most=40m", CRASH, &[TickLost, Skipped(2)]),
        ("period=1h", SLOWEST, &[OutlastsLock]),
        ("period=5m&slowest=12m&at_least=1m&at_most=11m", SLOWEST, &[OutlastsLock, Skipped(2)]),
        ("renew=on", SLOWEST, &[Skipped(1)]),
        ("period=1m&usual=5s&slowest=10s&late=30s&at_least=45s&at_most=45s", ORDINARY, &[Skipped(1)]),
        ("period=1m&usual=18s&slowest=18s&late=23s&at_least=30s&at_most=30s&renew=on", LATE, &[PaidTwice]),
        ("period=1m&usual=18s&slowest=18s&late=23s&at_least=30s&at_most=30s", LATE, &[EveryTickOnce]),
        ("period=1s&usual=200ms&slowest=1500ms&late=100ms&at_least=0&at_most=900ms", SLOWEST, &[Overlap]),
        ("period=daily&usual=1h&slowest=30h&at_most=10m&renew=on", SLOWEST, &[Skipped(1)]),
        ("period=monthly&usual=1h&slowest=30h&at_most=40d", CRASH, &[TickLost, Skipped(1)]),
        ("at_least=3m&at_most=6m&renew=on", ORDINARY, &[EveryTickOnce]),
        // After a third of this lease, A would have renewed it before its crash, and B would miss the next tick.
        ("usual=12m&renew=on", CRASH, &[TickLost]),
    ]);
}

#[test]
fn a_long_wait_is_counted_and_many_renewals_are_shortened() {
    let lab = Served::start();
    let learner = Learner::new(&lab);
    let crash = played(&learner, "period=1m&usual=20s&slowest=20s&at_least=0&at_most=3h").1.remove(CRASH);
    assert_eq!(crash.results, [TickLost, Skipped(180)]);
    assert_eq!((count(&crash, &[MarkKind::Tick, MarkKind::Unpaid]), count(&crash, &[MarkKind::Paid])), (4, 1));
    let lines = crash.timeline.list(None);
    assert!(lines[0].ends_with(": 02:00 tick: never paid."), "{lines:?}");
    assert_eq!(lines.iter().filter(|line| line.contains("180 ticks are skipped")).count(), 1, "{lines:?}");
    assert!(crash.notes[0].contains("178 ticks"), "{:?}", crash.notes);

    let (_, runs) = played(&learner, "period=1w&usual=17s&slowest=1d&late=20s&at_least=28s&at_most=30s&renew=on");
    assert_eq!(runs[SLOWEST].results, [EveryTickOnce]);
    assert!(runs[SLOWEST].notes[0].contains("at most 50 renewals") && runs[ORDINARY].notes.is_empty());
}

#[test]
fn a_suggestion_that_costs_a_tick_says_what_that_buys_also_at_its_address() {
    let lab = Served::start();
    let learner = Learner::new(&lab);
    let suggested: TimesPage = learner.json("/api/lesson/times?fill=suggestion");
    assert!(suggested.reasons[2].contains("In return, no run outlasts its lock"), "{:?}", suggested.reasons);
    assert_eq!(learner.json::<TimesPage>(&format!("/api/lesson/times?{}", suggested.query)).reasons, suggested.reasons);
}

#[test]
fn a_bad_value_starts_no_run_and_stays_text() {
    let lab = Served::start();
    let learner = Learner::new(&lab);
    let path = "/lesson/times?period=%22%3E%3Cb%3E%3C%2Fscript%3E&at_least=1h&wait_for=all";
    let page: TimesPage = learner.json(&format!("/api{path}"));
    assert!(page.runs.is_empty() && page.code.is_none() && page.fields[0].problem.is_some(), "{page:?}");
    assert!(page.query.starts_with("period=%22%3E%3Cb%3E"), "{}", page.query);
    assert!(!learner.page(path).contains("><b></script>"));
}

/// Suggestions rely on what the plans expect, so this compares that with the real stores.
#[test]
#[ignore = "scripts/test --all"]
fn seeded_settings_all_get_a_result() {
    let lab = Served::start();
    let learner = Learner::new(&lab);
    let mut random = StdRng::seed_from_u64(1);
    let seconds = [1, 2, 9, 10, 30, 31, 59, 60, 61, 120, 840, 900, 1800, 3600, 86_400];
    for _ in 0..40 {
        let mut pick = || *seconds.choose(&mut random).unwrap();
        let [period, one, other, late, lock, other_lock] = std::array::from_fn::<u32, 6, _>(|_| pick());
        let (period, at_most) = (period.max(10), lock.max(other_lock));
        let renew = if at_most >= 30 && random.random() { "on" } else { "off" };
        let (usual, slowest, late, at_least) =
            (one.min(other), one.max(other), late.min(period - 1), lock.min(other_lock));
        let query = format!(
            "period={period}s&usual={usual}s&slowest={slowest}s&late={late}s&at_least={at_least}s&at_most={at_most}s&renew={renew}"
        );
        let fields: Vec<(String, String)> = url::form_urlencoded::parse(query.as_bytes()).into_owned().collect();
        for (run, plan) in played(&learner, &query).1.into_iter().zip(TimesRequest::new(&fields).plans()) {
            assert_eq!(
                run.results,
                compose::measured(&plan, plan.expected_findings, run.timeline.clone()).results,
                "{query}"
            );
            assert!((1..=30).contains(&count(&run, &[MarkKind::Tick, MarkKind::Unpaid])), "{query}");
        }
    }
}
