//! The matrix page's URL state: the selected guard, cell and strategy, and the scenario used to compare strategies.

use std::fmt;
use std::str::FromStr;

use locks::guard::{Guard, guard_name};
use serde::{Deserialize, Serialize};

/// The name of a cell: its strategy and its fault, such as `redlock/clock-jump`.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub struct CellName {
    pub strategy: String,
    pub fault: String,
}

impl CellName {
    pub fn new(strategy: &str, fault: &str) -> CellName {
        CellName { strategy: strategy.to_owned(), fault: fault.to_owned() }
    }

    /// The HTML id of the cell's button or link.
    pub(super) fn id(&self) -> String {
        format!("c-{}-{}", self.strategy.replace('/', "-"), self.fault)
    }
}

impl fmt::Display for CellName {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}/{}", self.strategy, self.fault)
    }
}

impl FromStr for CellName {
    type Err = String;
    fn from_str(text: &str) -> Result<CellName, String> {
        let (strategy, fault) = text.rsplit_once('/').ok_or_else(|| {
            format!("{text:?} is not a cell of the matrix. Use strategy/fault, such as `pg-lease/two-at-once`")
        })?;
        Ok(CellName::new(strategy, fault))
    }
}

/// The part of the matrix page's state that is stored in the query string.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct MatrixQuery {
    pub guard: Option<Guard>,
    /// The cell whose details panel is open.
    pub cell: Option<CellName>,
    /// The scenario on which all strategies are compared side by side, given as a fault name or a run id.
    pub race: Option<String>,
    /// The strategy to display on narrow screens, which fit only one column.
    pub strategy: Option<String>,
    pub columns: Columns,
}

/// Which strategies the page shows.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Columns {
    /// The baseline, the four strategies of the lesson, and the learner's own locks.
    #[default]
    Main,
    All,
}

impl MatrixQuery {
    pub fn href(&self) -> String {
        format!("/matrix{}", self.query())
    }

    /// Returns the query string including `?`, or an empty string for the default state. The values need no URL
    /// escaping.
    pub(super) fn query(&self) -> String {
        let mut parts = Vec::new();
        if self.guard.is_some() {
            parts.push(format!("guard={}", guard_name(self.guard)));
        }
        if let Some(cell) = &self.cell {
            parts.push(format!("cell={cell}"));
        }
        if let Some(race) = &self.race {
            parts.push(format!("race={race}"));
        }
        if let Some(strategy) = &self.strategy {
            parts.push(format!("strategy={strategy}"));
        }
        if self.columns == Columns::All {
            parts.push("columns=all".to_owned());
        }
        if parts.is_empty() { String::new() } else { format!("?{}", parts.join("&")) }
    }

    pub fn with_guard(&self, guard: Option<Guard>) -> MatrixQuery {
        MatrixQuery { guard, ..self.clone() }
    }

    /// Returns a copy with the details of `cell` open. Also selects the cell's strategy, so that narrow screens show
    /// its column.
    pub fn with_cell(&self, cell: Option<CellName>) -> MatrixQuery {
        let strategy = cell.as_ref().map(|cell| cell.strategy.clone()).or_else(|| self.strategy.clone());
        MatrixQuery { cell, strategy, ..self.clone() }
    }

    /// Returns a copy with the other set of columns. Deselects the cell and the strategy, which may not be among them.
    pub(super) fn with_other_columns(&self) -> MatrixQuery {
        let columns = if self.columns == Columns::All { Columns::Main } else { Columns::All };
        MatrixQuery { columns, cell: None, strategy: None, ..self.clone() }
    }

    pub fn with_race(&self, race: &str) -> MatrixQuery {
        MatrixQuery { race: Some(race.to_owned()), ..self.clone() }
    }

    pub fn with_strategy(&self, strategy: &str) -> MatrixQuery {
        MatrixQuery { strategy: Some(strategy.to_owned()), ..self.clone() }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn an_address_leaves_out_defaults() {
        assert_eq!(MatrixQuery::default().href(), "/matrix");
        let place = MatrixQuery::default()
            .with_guard(Some(Guard::MaxSeen))
            .with_cell(Some(CellName::new("redlock", "failover")));
        assert_eq!(place.href(), "/matrix?guard=max-seen&cell=redlock/failover&strategy=redlock");
        assert_eq!(place.with_cell(None).href(), "/matrix?guard=max-seen&strategy=redlock");
    }

    #[test]
    fn a_cell_name_reads_back() {
        let cell = CellName::new("pg-lease", "two-at-once");
        assert_eq!(cell.to_string().parse(), Ok(cell));
        assert!("pg-lease".parse::<CellName>().is_err());
    }
}
