//! Tests that what the lesson and the page of real systems say about a cell agrees with the matrix's expected results.
//! The tests of `aegis matrix` also compare these claims with the outcome of each cell that they play.

use app::lesson::pages::{Lesson, systems};
use domain::matrix::Coverage;
use testers::matrix::cell::{Cell, Expectation};
use testers::matrix::faults;

#[test]
fn statements_in_the_texts_match_the_matrix() {
    let lesson = Lesson::get().unwrap_or_else(|problems| panic!("{}", problems.join("\n")));
    let (html, mut claims, problems) = systems::text();
    assert_eq!((problems, claims.len()), (Vec::new(), 18));
    assert!(html.contains("/matrix?cell=pg-advisory/postgres-restart"));
    claims.extend(lesson.steps.values().flat_map(|text| text.claims.clone()));
    assert!(claims.len() > 38, "only {} claims", claims.len());
    for claim in claims {
        let guard = claim.guard.as_ref().map(|guard| guard.parse().unwrap());
        // A claim links to the page, which starts with Retry on.
        let cell =
            Cell::new(faults::find(&claim.fault).unwrap(), claim.strategy.as_str().into(), guard).with_retry(true);
        match cell.expected().unwrap_or_else(|| panic!("no cell for {claim:?}")) {
            Expectation::Outcome(expected) => assert_eq!(expected.outcome(guard), claim.outcome, "{claim:?}"),
            Expectation::Coverage(expected) => {
                assert_eq!(expected.with_guard(guard) == Coverage::Covered, claim.outcome.is_good(), "{claim:?}");
                assert_eq!(expected.limit(guard), None, "{claim:?} leaves out a limit");
            }
        }
    }
}
