//! Tests that what the lesson says about each strategy and fault agrees with the failure matrix's expected results.
//! `aegis matrix` confirms those results with real runs.

use app::lesson::pages::Lesson;
use engine::matrix::expected;
use locks::guard::Guard;
use locks::matrix::Coverage;

#[test]
fn statements_in_the_text_match_the_matrix() {
    let lesson = Lesson::get().unwrap_or_else(|problems| panic!("{}", problems.join("\n")));
    let mut claims = 0;
    for (number, text) in &lesson.steps {
        for claim in &text.claims {
            let guard: Option<Guard> = claim.guard.as_ref().map(|guard| guard.parse().unwrap());
            let cell = expected::of(&claim.fault, &claim.strategy);
            let cell =
                cell.unwrap_or_else(|| panic!("step {number}: there is no cell {}/{}", claim.strategy, claim.fault));
            let claimed = if claim.outcome.is_good() { Coverage::Covered } else { Coverage::NotCovered };
            assert_eq!(cell.with_guard(guard), claimed, "step {number}: {claim:?}");
            // The lesson's claims can only say "covered" or "not covered". If a fault is covered only up to a time
            // limit, the lesson must explain that in prose instead.
            assert_eq!(cell.limit(guard), None, "step {number}: {claim:?} leaves out a limit");
            claims += 1;
        }
    }
    assert!(claims > 20, "only {claims} claims");
}

#[test]
fn statements_about_real_systems_match_the_matrix() {
    let (html, claims, problems) = app::lesson::pages::systems::text();
    assert_eq!((problems, claims.len()), (Vec::new(), 18));
    for claim in claims {
        let cell = expected::of(&claim.fault, &claim.strategy).unwrap_or_else(|| panic!("no cell for {claim:?}"));
        assert_eq!(
            (cell.with_guard(None) == Coverage::Covered, cell.limit(None)),
            (claim.outcome.is_good(), None),
            "{claim:?}"
        );
    }
    assert!(html.contains("/matrix?cell=pg-advisory/postgres-restart"));
}
