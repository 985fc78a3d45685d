//! Fills the lesson's screen of trade-offs with the outcomes that the matrix expects.

use app::matrix::{MatrixQuery, Retry};
use domain::incident::Incident;
use domain::outcome::TickOutcome;
use testers::matrix::incidents;

pub fn html() -> String {
    app::matrix::tradeoffs::html(outcome)
}

/// The outcome under the set-up with which a link opens the matrix.
fn outcome(strategy: &str, incident: Incident, retry: Retry) -> Option<TickOutcome> {
    Some(incidents::expected(incident, strategy, retry == Retry::On)?.outcome(MatrixQuery::default().guard))
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeSet;

    use course::lesson::tradeoffs::{GUESSED_CELLS, INCIDENTS, KEY_INCIDENT, LOCKS};

    use super::*;

    /// The content of the link to a cell of the matrix.
    fn link(cell: &str) -> String {
        link_to(&format!("cell={cell}"))
    }

    fn link_to(query: &str) -> String {
        let html = html();
        let (_, rest) = html.split_once(&format!("href=\"/matrix?{query}\"")).expect(query);
        rest.split_once("</a>").unwrap().0.to_owned()
    }

    #[test]
    fn each_link_says_what_its_cell_expects_without_a_check() {
        for lock in LOCKS {
            for incident in INCIDENTS {
                for (retry, query) in [(true, ""), (false, "retry=off&amp;")] {
                    let Some(expected) = incidents::expected(incident, lock.strategy, retry) else {
                        assert_eq!(lock.strategy, "none");
                        continue;
                    };
                    let expected = expected.outcome(None);
                    let link = link_to(&format!("{query}cell={}/{}", lock.strategy, incident.name()));
                    assert!(link.contains(expected.title()), "{} {incident:?}: {link}", lock.strategy);
                    assert!(
                        expected.is_good() || !link.contains("to-conditional"),
                        "only a good outcome has a condition"
                    );
                }
            }
        }
    }

    #[test]
    fn the_reading_time_covers_all_words_of_the_table() {
        let html = html();
        // Nobody reads the whole table again after flipping the switch.
        let (first, rest) = html.split_once("</table>").unwrap();
        let words = course::lesson::minutes::words(&format!("{first} {}", rest.split_once("</table>").unwrap().1));
        assert!(words <= app::lesson::pages::minutes::TRADEOFF_WORDS, "{words}");
    }

    #[test]
    fn no_two_locks_have_the_same_outcomes() {
        let rows = LOCKS.map(|lock| INCIDENTS.map(|incident| outcome(lock.strategy, incident, Retry::On)));
        assert_eq!(BTreeSet::from(rows).len(), LOCKS.len());
    }

    #[test]
    fn the_first_view_shows_the_contrast_of_the_partition() {
        assert!(html().contains(" checked"));
        for lease in ["pg-lease", "redis-set-nx", "redlock"] {
            assert_eq!(outcome(lease, KEY_INCIDENT, Retry::On), Some(TickOutcome::Twice), "{lease}");
        }
        assert_eq!(outcome("pg-row-lock", KEY_INCIDENT, Retry::On), Some(TickOutcome::Once));
    }

    #[test]
    fn the_right_guess_is_what_the_matrix_expects_of_its_cell() {
        let guesses = &app::lesson::pages::Lesson::step(8).unwrap().scene("t").unwrap().guesses;
        let right = guesses.iter().flat_map(|guess| guess.right()).map(|choice| choice.value.as_str());
        let expected = GUESSED_CELLS.map(|(strategy, incident)| outcome(strategy, incident, Retry::On).unwrap().name());
        assert_eq!(right.collect::<Vec<_>>(), expected);
    }

    #[test]
    fn only_no_lock_fails_when_replicas_wake_together() {
        for lock in LOCKS {
            let is_once = link_to(&format!("retry=off&amp;cell={}/wake-together", lock.strategy)).contains("Paid once");
            assert_eq!(is_once, lock.strategy != "none");
        }
    }

    #[test]
    fn a_good_outcome_names_the_condition_that_it_depends_on() {
        for (cell, says) in [
            ("pg-lease/crash-after-paying", Some("nobody retries")),
            ("redis-set-nx/long-pause", Some("nobody retries")),
            ("redlock/network-partition", Some("nobody retries")),
            ("none/crash-before-paying", Some("B runs anyway")),
            ("redlock/store-fails-over", Some("only 1 of 5 fails")),
            ("pg-row-lock/network-partition", Some("if A survives")),
            ("pg-lease/late-timer", Some("released at once")),
            ("pg-claim/crash-after-paying", None),
            ("pg-lease/store-restarts", None),
        ] {
            let link = link_to(&format!("retry=off&amp;cell={cell}"));
            assert!(says.map_or(!link.contains("<small>"), |says| link.contains(says)), "{cell}: {link}");
        }
    }

    #[test]
    fn table_shows_what_the_notes_explain() {
        for lock in LOCKS {
            let loses = |incident| outcome(lock.strategy, incident, Retry::On) == Some(TickOutcome::Never);
            assert_eq!(INCIDENTS.into_iter().any(loses), lock.strategy == "pg-claim");
        }
        assert!(link("pg-lease/store-restarts").contains("Paid once"));
        assert!(link("redis-set-nx/store-restarts").contains("Paid twice"));
        assert!(link("redlock/store-restarts").contains("to-conditional"));
        assert!(link("pg-row-lock/late-timer").contains("Paid twice"));
        let row_lock = link("pg-row-lock/network-partition");
        assert!(row_lock.contains("Paid once") && row_lock.contains("if A survives"), "{row_lock}");
    }
}
