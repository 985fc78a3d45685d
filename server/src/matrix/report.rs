//! Formats the output of `aegis matrix` as one JSON object or as Markdown: one table per guard, followed by the details
//! of all unexpected, outdated and inconclusive cells.

use std::fmt::{self, Write};

use app::matrix::place::guard_name;
use locks::guard::Guard;
use locks::matrix::{Coverage, Figures, Limit};
use locks::setup::StrategyName;
use serde_json::{Value, json};

use super::cell::Measured;
use super::faults::{self, Fault};

/// The measured cells, in the order of rows and columns.
pub struct Matrix {
    /// The strategies, one per table column.
    pub strategies: Vec<StrategyName>,
    /// The guards. Each has its own table.
    pub guards: Vec<Option<Guard>>,
    pub cells: Vec<Measured>,
}

impl Matrix {
    fn cell(&self, fault: &Fault, strategy: &StrategyName, guard: Option<Guard>) -> Option<&Measured> {
        self.cells.iter().find(|measured| {
            let cell = &measured.cell;
            cell.fault.name == fault.name && cell.strategy == *strategy && cell.guard == guard
        })
    }

    /// The tables as Markdown, aligned so that they can also be read in a terminal.
    pub fn markdown(&self) -> String {
        let mut out = String::new();
        // Writing to a string cannot fail.
        let _ = self.write(&mut out);
        out
    }

    fn write(&self, out: &mut String) -> fmt::Result {
        for guard in &self.guards {
            self.write_table(out, *guard)?;
        }
        for measured in &self.cells {
            let cell = &measured.cell;
            let at = format!("{}, {}, guard {}", cell.fault.title, cell.strategy, guard_name(cell.guard));
            if let (true, Some(expected)) = (measured.differs(), cell.expected()) {
                let wanted = word(expected.behind(cell.guard), expected.limit(cell.guard));
                writeln!(out, "- **{at}**: {}, expected {wanted} ({})", describe(measured), expected.why)?;
            } else if measured.outdated {
                writeln!(out, "- {at}: outdated, because the script has changed. Measure this cell again")?;
            } else if measured.coverage == Coverage::Inconclusive {
                let why = measured.why.as_deref().unwrap_or("the order of two events is unknown");
                writeln!(out, "- {at}: inconclusive: {why}")?;
            }
        }
        Ok(())
    }

    fn write_table(&self, out: &mut String, guard: Option<Guard>) -> fmt::Result {
        let mut rows = vec![vec![format!("guard {}", guard_name(guard))]];
        rows[0].extend(self.strategies.iter().map(ToString::to_string));
        for fault in faults::ALL {
            let cells: Vec<_> = self.strategies.iter().map(|name| self.cell(fault, name, guard)).collect();
            if cells.iter().any(Option::is_some) {
                let mut row = vec![fault.title.to_owned()];
                row.extend(cells.into_iter().map(|cell| cell.map_or(String::new(), short)));
                rows.push(row);
            }
        }
        writeln!(out, "{}", crate::output::table(&rows))
    }

    pub fn json(&self) -> Value {
        let cells: Vec<Value> = self.cells.iter().map(cell_json).collect();
        json!({ "cells": cells })
    }
}

fn cell_json(measured: &Measured) -> Value {
    let cell = &measured.cell;
    let expected = cell.expected();
    json!({
        "fault": cell.fault.name,
        "strategy": cell.strategy,
        "guard": guard_name(cell.guard),
        "measured": measured.coverage,
        "limit": measured.limit(),
        "outdated": measured.outdated,
        "figures": measured.figures,
        "inconclusive_because": measured.why,
        "expected": expected.map(|expected| expected.behind(cell.guard)),
        "expected_limit": expected.and_then(|expected| expected.limit(cell.guard)),
        "because": expected.map(|expected| &expected.why),
        "differs": measured.differs(),
    })
}

/// The text of a cell in a table. Marks unexpected and outdated results.
fn short(measured: &Measured) -> String {
    let mark = match (measured.outdated, measured.differs()) {
        (true, _) => "outdated: ",
        (false, true) => "≠ ",
        (false, false) => "",
    };
    format!("{mark}{}", describe(measured))
}

/// Formats a cell's result, followed by the damage done or the takeover time.
fn describe(measured: &Measured) -> String {
    let word = word(measured.coverage, measured.limit());
    match (&measured.figures, measured.coverage) {
        (Some(figures), Coverage::NotCovered) => format!("{word}: {}", harm(figures)),
        (Some(Figures { takeover_ms: Some(ms), .. }), Coverage::Covered) => {
            let tenths = (ms + 50) / 100;
            format!("{word}, takeover {}.{} s", tenths / 10, tenths % 10)
        }
        _ => word,
    }
}

/// The cell's result as text, including its time limit.
fn word(coverage: Coverage, limit: Option<Limit>) -> String {
    limit.map_or_else(|| coverage.to_string(), |limit| format!("{coverage} {limit}"))
}

/// The damage that a fault caused, in a few words.
fn harm(figures: &Figures) -> String {
    let mut parts = Vec::new();
    if figures.effects_per_slot > 1 {
        parts.push(format!("{} effects", figures.effects_per_slot));
    }
    if figures.stale_effects > 0 {
        parts.push(format!("{} stale", figures.stale_effects));
    }
    if figures.missed_slots > 0 {
        parts.push(format!("{} missed", figures.missed_slots));
    }
    if parts.is_empty() && figures.overlaps > 0 {
        parts.push(format!("{} replicas inside at once", figures.overlaps + 1));
    }
    parts.join(", ")
}
