//! The expected result of each fault that is no incident, and the reason. Each strategy's folder has a file
//! `expected.toml` with one table per fault. A fault that cannot happen to the strategy has no table.
//!
//! `without-guard` is the result of the lock alone. A guard at the sink is listed only if it changes the result. If a
//! fault is covered only for some time, `limit` is that time in leases, and `no-limit-behind` lists the guards that
//! remove the limit.

use std::collections::BTreeMap;
use std::sync::LazyLock;

use domain::guard::Guard;
use domain::matrix::{Coverage, Limit};
use serde::Deserialize;

/// The expected result of one fault under one strategy.
#[derive(Clone, Debug, PartialEq, Eq, Deserialize)]
#[serde(rename_all = "kebab-case", deny_unknown_fields)]
pub struct ExpectedCoverage {
    without_guard: Coverage,
    /// The result with the guard `max-seen`. `None` means the same as `without_guard`, here and in the next two fields.
    max_seen: Option<Coverage>,
    current_epoch: Option<Coverage>,
    unique_slot: Option<Coverage>,
    limit: Option<Limit>,
    /// The guards that protect against the fault no matter how long it lasts.
    #[serde(default)]
    no_limit_behind: Vec<Guard>,
    /// What the lock does, in words that hold whatever the bank checks.
    pub why: String,
}

impl ExpectedCoverage {
    /// The expected result if the sink checks writes with `guard`. `None` gives the result of the lock alone.
    pub fn with_guard(&self, guard: Option<Guard>) -> Coverage {
        let own = match guard {
            None => None,
            Some(Guard::MaxSeen) => self.max_seen,
            Some(Guard::CurrentEpoch) => self.current_epoch,
            Some(Guard::UniqueSlot) => self.unique_slot,
        };
        own.unwrap_or(self.without_guard)
    }

    /// Returns the expected time limit with `guard`: the longest fault that the lock tolerates, or how long a takeover
    /// takes. `None` if there is no limit, or if the lock does not tolerate the fault at all.
    pub fn limit(&self, guard: Option<Guard>) -> Option<Limit> {
        let is_removed = guard.is_some_and(|guard| self.no_limit_behind.contains(&guard));
        self.limit.filter(|_| !is_removed && self.with_guard(guard) == Coverage::Covered)
    }
}

/// One strategy's expected results, keyed by fault name.
type StrategyExpectations = BTreeMap<String, ExpectedCoverage>;

/// The expected results, keyed by strategy name. A strategy with an invalid `expected.toml` gets no entries, which
/// makes a test fail.
static EXPECTATIONS: LazyLock<BTreeMap<&'static str, StrategyExpectations>> = LazyLock::new(|| {
    strategies::TEXTS
        .iter()
        .map(|texts| (texts.info.name, toml::from_str(texts.expected).unwrap_or_default()))
        .collect()
});

/// The expected result of a fault under a strategy. `None` if the fault cannot happen to the strategy.
pub fn of(fault: &str, strategy: &str) -> Option<&'static ExpectedCoverage> {
    EXPECTATIONS.get(strategy)?.get(fault)
}

#[cfg(test)]
mod tests {
    use std::fmt::Write as _;
    use std::path::Path;

    use super::*;
    use crate::matrix::{faults, incidents};

    fn scripted() -> impl Iterator<Item = &'static faults::MatrixFault> {
        faults::ALL.iter().filter(|fault| fault.incident.is_none())
    }

    #[test]
    fn every_strategy_has_an_expectation_for_each_fault_that_concerns_it_and_for_no_other() {
        for strategies::Texts { info, expected, .. } in strategies::TEXTS {
            let column: StrategyExpectations =
                toml::from_str(expected).unwrap_or_else(|error| panic!("expected.toml of {}: {error}", info.name));
            let mut concerned: Vec<_> =
                scripted().filter(|fault| fault.concerns(info)).map(|fault| fault.name).collect();
            concerned.sort_unstable();
            assert_eq!(column.keys().collect::<Vec<_>>(), concerned, "expected.toml of {}", info.name);
            assert!(
                column
                    .values()
                    .all(|expected| (1..=incidents::MAX_WORDS).contains(&expected.why.split_whitespace().count())),
                "{}: a reason is missing, or too long for the detail bar",
                info.name
            );
        }
    }

    #[test]
    fn only_covered_cells_have_a_limit_and_a_guard_can_remove_it() {
        let text = "without-guard = 'covered'\nunique-slot = 'not-covered'\nlimit = { up-to-leases = 3 }\n\
                    no-limit-behind = ['current-epoch']\nwhy = 'x'";
        let expected: ExpectedCoverage = toml::from_str(text).unwrap();
        let limit = Some(Limit::UpToLeases(3));
        assert_eq!((expected.limit(None), expected.limit(Some(Guard::MaxSeen))), (limit, limit));
        assert_eq!((expected.limit(Some(Guard::CurrentEpoch)), expected.limit(Some(Guard::UniqueSlot))), (None, None));
    }

    /// The failure matrix as a Markdown table, without a guard.
    fn matrix_table() -> String {
        let names: Vec<&str> = domain::strategy::ALL.iter().map(|info| info.name).collect();
        let mut table = format!("| | {} |\n|---|{}\n", names.join(" | "), "---|".repeat(names.len()));
        for fault in scripted() {
            let _ = write!(table, "| {} (`{}`) |", fault.title, fault.name);
            for name in &names {
                let cell = match of(fault.name, name).map(|expected| (expected.with_guard(None), expected.limit(None)))
                {
                    None => "–".to_owned(),
                    Some((Coverage::Covered, None)) => "✓".to_owned(),
                    Some((Coverage::Covered, Some(limit))) => format!("✓ {limit}"),
                    Some(_) => "✗".to_owned(),
                };
                let _ = write!(table, " {cell} |");
            }
            table.push('\n');
        }
        table
    }

    /// The outcomes of the incidents under the locks of the first view, with and without Retry.
    fn incident_table() -> String {
        let names = domain::strategy::SHOWN_BY_DEFAULT;
        let mut table = format!("| | {} |\n|---|{}\n", names.join(" | "), "---|".repeat(names.len()));
        for incident in domain::incident::Incident::ALL {
            let outcome =
                |name, retry| incidents::expected(incident, name, retry).map_or("–", |it| it.outcome(None).name());
            let cells = names.map(|name| match (outcome(name, true), outcome(name, false)) {
                (on, off) if on == off => on.to_owned(),
                (on, off) => format!("{on} / {off}"),
            });
            let _ = writeln!(table, "| {} (`{}`) | {} |", incident.title(), incident.name(), cells.join(" | "));
        }
        table
    }

    fn sections() -> String {
        strategies::TEXTS.iter().map(|texts| format!("### `{}`\n\n{}\n", texts.info.name, texts.about)).collect()
    }

    /// Replace the text between the two comments that mark a generated part of a page.
    fn with_generated(page: &str, part: &str, content: &str) -> String {
        let (begin, end) = (format!("<!-- begin {part} -->\n"), format!("<!-- end {part} -->"));
        let (before, rest) = page.split_once(&begin).unwrap_or_else(|| panic!("the page lacks {begin:?}"));
        let (_, after) = rest.split_once(&end).unwrap_or_else(|| panic!("the page lacks {end:?}"));
        format!("{before}{begin}\n{}\n\n{end}{after}", content.trim_end())
    }

    /// Checks that the generated parts of `docs/reference/strategies.md` match the strategies' descriptions and
    /// expected results.
    #[test]
    fn the_strategies_page_is_up_to_date() {
        let path = Path::new(env!("CARGO_MANIFEST_DIR")).join("../../docs/reference/strategies.md");
        let page = std::fs::read_to_string(&path).unwrap();
        let expected = with_generated(&with_generated(&page, "strategies", &sections()), "matrix", &matrix_table());
        let expected = with_generated(&expected, "incidents", &incident_table());
        if std::env::var_os("UPDATE_DOCS").is_some() {
            std::fs::write(&path, &expected).unwrap();
        } else {
            assert!(
                page == expected,
                "docs/reference/strategies.md is out of date; run this test with UPDATE_DOCS=1 to write it"
            );
        }
    }
}
