//! Fills the lesson's screen of trade-offs with the outcomes that the matrix expects.

use app::matrix::{MatrixQuery, Retry};
use domain::incident::Incident;
use domain::outcome::TickOutcome;
use testers::matrix::incidents;

pub fn html() -> String {
    app::matrix::tradeoffs::html(outcome)
}

/// The outcome under the set-up with which a link opens the matrix.
fn outcome(strategy: &str, incident: Incident) -> Option<TickOutcome> {
    let place = MatrixQuery::default();
    Some(incidents::expected(incident, strategy, place.retry == Retry::On)?.outcome(place.guard))
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeSet;

    use course::lesson::tradeoffs::{INCIDENTS, LOCKS};

    use super::*;

    /// The content of the link to a cell of the matrix.
    fn link(cell: &str) -> String {
        let html = html();
        let (_, rest) = html.split_once(&format!("href=\"/matrix?cell={cell}\"")).expect(cell);
        rest.split_once("</a>").unwrap().0.to_owned()
    }

    #[test]
    fn each_link_says_what_its_cell_expects_with_retry_and_without_a_check() {
        for lock in LOCKS {
            for incident in INCIDENTS {
                let expected = incidents::expected(incident, lock.strategy, true).unwrap().outcome(None);
                let link = link(&format!("{}/{}", lock.strategy, incident.name()));
                assert!(link.contains(expected.title()), "{} {incident:?}: {link}", lock.strategy);
            }
        }
    }

    #[test]
    fn the_minutes_count_all_words() {
        let words = course::lesson::minutes::words(&html());
        assert!(words <= app::lesson::pages::minutes::TRADEOFF_WORDS, "{words}");
    }

    #[test]
    fn no_two_locks_have_the_same_outcomes() {
        let rows = LOCKS.map(|lock| INCIDENTS.map(|incident| outcome(lock.strategy, incident)));
        assert_eq!(BTreeSet::from(rows).len(), LOCKS.len());
    }

    #[test]
    fn table_shows_what_the_notes_explain() {
        assert!(link("pg-lease/store-restarts").contains("Paid once"));
        assert!(link("redis-set-nx/store-restarts").contains("Paid twice"));
        assert!(link("redlock/store-restarts").contains("to-conditional"));
        assert!(link("pg-row-lock/late-timer").contains("Paid twice"));
        let row_lock = link("pg-row-lock/network-partition");
        assert!(row_lock.contains("Paid once") && row_lock.contains("if A lives"), "{row_lock}");
    }
}
