//! The matrix page's URL state: the set-up, what is shown and selected, and the script of a race.

use std::fmt;
use std::str::FromStr;

use domain::guard::Guard;
use serde::{Deserialize, Serialize};

/// The name of a cell: its strategy and its fault, such as `redlock/clock-jump`.
#[derive(Clone, Debug, Default, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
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
    pub retry: Retry,
    /// The cell that the detail bar explains.
    pub cell: Option<CellName>,
    /// The fault that a phone shows while no cell is selected.
    pub fault: Option<String>,
    /// The fault's name or the run's id whose race is shown instead of the grid.
    pub race: Option<String>,
    pub rows: Subset,
    pub columns: Subset,
}

/// How many of the faults, or of the locks, the page shows.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Subset {
    /// Those of the lesson, and the learner's own locks.
    #[default]
    Main,
    All,
}

/// The position of the Retry switch.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Retry {
    #[default]
    On,
    Off,
}

impl MatrixQuery {
    pub fn href(&self) -> String {
        format!("/matrix{}", self.query_string())
    }

    /// Returns the query string including `?`, or an empty string for the default state. The values need no URL
    /// escaping.
    pub(super) fn query_string(&self) -> String {
        let parts = [
            self.guard.map(|guard| format!("guard={guard}")),
            (self.retry == Retry::Off).then(|| "retry=off".to_owned()),
            self.cell.as_ref().map(|cell| format!("cell={cell}")),
            self.fault.as_ref().map(|fault| format!("fault={fault}")),
            self.race.as_ref().map(|race| format!("race={race}")),
            (self.rows == Subset::All).then(|| "rows=all".to_owned()),
            (self.columns == Subset::All).then(|| "columns=all".to_owned()),
        ];
        let parts: Vec<String> = parts.into_iter().flatten().collect();
        if parts.is_empty() { String::new() } else { format!("?{}", parts.join("&")) }
    }

    pub fn named_fault(&self) -> Option<&String> {
        self.cell.as_ref().map(|cell| &cell.fault).or(self.fault.as_ref())
    }

    pub fn with_cell(self, cell: CellName) -> MatrixQuery {
        MatrixQuery { cell: Some(cell), fault: None, ..self }
    }

    pub(super) fn with_fault(self, fault: Option<String>) -> MatrixQuery {
        MatrixQuery { cell: None, fault, ..self }
    }

    /// Where a button of the page's form leads: a guess selects its cell, and a race opens.
    pub fn after(self, fields: &[(String, String)]) -> MatrixQuery {
        match fields {
            [(name, script)] if name == "race" => MatrixQuery { race: Some(script.clone()), ..self },
            [(name, value)] if name == "predict" => match value.rsplit_once('/').map(|(cell, _)| cell.parse()) {
                Some(Ok(cell)) => self.with_cell(cell),
                _ => self,
            },
            _ => self,
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_guess_selects_its_cell_and_keeps_the_setup() {
        assert_eq!(MatrixQuery::default().href(), "/matrix");
        let query = MatrixQuery { guard: Some(Guard::MaxSeen), retry: Retry::Off, ..MatrixQuery::default() };
        let query = query.after(&[("predict".to_owned(), "own/x/failover/late".to_owned())]);
        assert_eq!(query.cell, Some(CellName::new("own/x", "failover")));
        assert_eq!(query.href(), "/matrix?guard=max-seen&retry=off&cell=own/x/failover");
    }
}
