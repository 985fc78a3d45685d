//! Formats the output of `aegis matrix` as one JSON object or as Markdown: one table per guard, followed by the details
//! of all unexpected, outdated and inconclusive cells.

use std::collections::{BTreeMap, BTreeSet};
use std::fmt::{self, Write};
use std::path::PathBuf;
use std::sync::Arc;

use domain::guard::{Guard, guard_name};
use domain::matrix::Coverage;
use domain::outcome::{Summary, TickNote, TickOutcome};
use domain::setup::StrategyName;
use engine::lab::Lab;
use engine::own::OwnLock;
use serde_json::{Value, json};

use crate::matrix::cell::{Expectation, MeasuredCell};
use crate::matrix::faults::{self, MatrixFault};

/// Why a run is inconclusive if it gives no other reason.
pub const UNKNOWN_ORDER: &str = "the event log does not show which of two events came first";

/// The measured cells, in the order of rows and columns.
#[derive(Default)]
pub struct Matrix {
    /// The strategies, one per table column.
    pub strategies: Vec<StrategyName>,
    /// The guards. Each has its own table.
    pub guards: Vec<Option<Guard>>,
    pub cells: Vec<MeasuredCell>,
    pub own_locks: Vec<Arc<OwnLock>>,
    /// The faults given with `--require`. Every user-supplied lock must survive them. If the user supplied no lock, the
    /// requirement applies to every strategy.
    pub required: Vec<&'static str>,
    /// The URL prefix and suffix that turn a cell's file name into a link to its run.
    pub link: Option<(String, &'static str)>,
}

impl Matrix {
    pub fn is_required(&self, measured: &MeasuredCell) -> bool {
        self.required.contains(&measured.cell.fault.name) && (measured.cell.own.is_some() || self.own_locks.is_empty())
    }

    /// Whether this cell fails `--require`: the fault is required, and the lock did not cover it or was not tested with
    /// it. If the fault cannot occur in this lock's store, the cell passes as long as another required lock was tested
    /// with that fault.
    pub fn misses_requirement(&self, measured: &MeasuredCell) -> bool {
        let mut row = self.cells.iter().filter(|other| other.cell.fault.name == measured.cell.fault.name);
        let applies_to_any = row.any(|other| self.is_required(other) && other.coverage != Coverage::NotApplicable);
        let is_untested = measured.coverage == Coverage::NotApplicable && (measured.why.is_some() || !applies_to_any);
        self.is_required(measured) && (measured.coverage == Coverage::NotCovered || is_untested)
    }

    /// The user-supplied locks in this matrix that had errors in the protocol check.
    pub fn flawed_locks(&self) -> impl Iterator<Item = &Arc<OwnLock>> {
        self.own_locks.iter().filter(|lock| self.strategies.contains(&lock.strategy()) && !lock.problems.is_empty())
    }

    /// The locks that fail `--require` whatever their cells say, which are all flawed ones.
    pub fn rejected_locks(&self) -> impl Iterator<Item = &Arc<OwnLock>> {
        self.flawed_locks().filter(|_| !self.required.is_empty())
    }

    /// Explains the result of a user-supplied lock, as lines of text.
    pub fn explanation(&self, measured: &MeasuredCell) -> Vec<String> {
        let Some(figures) = &measured.figures else { return Vec::new() };
        let mut lines = figures.adapter_failures.clone();
        if let Some(advice) = &figures.advice {
            lines.extend(advice.gap.map(|gap| gap.sentence().to_owned()));
            lines.extend([format!("Cost: {}", advice.cost), format!("What helps: {}", advice.remedy)]);
        }
        if !lines.is_empty() && measured.coverage == Coverage::Covered {
            lines.push(
                "The job was not harmed. However, a replica could not run it, because its lock adapter failed. If the \
                 adapter hangs, give its store commands a timeout."
                    .to_owned(),
            );
        }
        if !lines.is_empty() {
            lines.extend(self.link_to(measured).map(|link| format!("Run: {link}")));
        }
        lines
    }

    fn link_to(&self, measured: &MeasuredCell) -> Option<String> {
        let (prefix, suffix) = self.link.as_ref().filter(|_| measured.coverage != Coverage::NotApplicable)?;
        Some(format!("{prefix}{}{suffix}", measured.cell.file_stem()))
    }

    fn write_own_lock(&self, out: &mut String, strategy: &StrategyName) -> fmt::Result {
        let cells = || self.cells.iter().filter(|measured| measured.cell.strategy == *strategy);
        writeln!(out, "## {strategy}: {}\n", tally(cells()))?;
        for problem in self.own_locks.iter().filter(|lock| lock.strategy() == *strategy).flat_map(|lock| &lock.problems)
        {
            writeln!(out, "- **Found without any fault:** {problem}")?;
        }
        for (measured, lines) in
            cells().map(|measured| (measured, self.explanation(measured))).filter(|(_, lines)| !lines.is_empty())
        {
            let MatrixFault { title, name, .. } = measured.cell.fault;
            writeln!(
                out,
                "- **{title}** (`{name}`, bank’s check `{}`): {}",
                guard_name(measured.cell.guard),
                describe(measured)
            )?;
            lines.iter().try_for_each(|line| writeln!(out, "  - {line}"))?;
        }
        let untested = cells()
            .filter(|measured| measured.coverage == Coverage::NotApplicable)
            .filter_map(|measured| measured.why.as_ref());
        for why in untested.collect::<BTreeSet<_>>() {
            writeln!(out, "- Some cells were not tested: {why}.")?;
        }
        writeln!(out)
    }
    fn cell(&self, fault: &MatrixFault, strategy: &StrategyName, guard: Option<Guard>) -> Option<&MeasuredCell> {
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
        if let Some(measured) = self.cells.iter().find(|measured| measured.cell.fault.incident.is_some()) {
            writeln!(out, "Retry is {} for the everyday faults.\n", if measured.cell.retry { "on" } else { "off" })?;
        }
        if let Some(note) = self.cells.first().and_then(|measured| measured.cell.timing.note()) {
            writeln!(out, "{note}\n")?;
        }
        for strategy in self.strategies.iter().filter(|name| name.own().is_some()) {
            self.write_own_lock(out, strategy)?;
        }
        for measured in &self.cells {
            let cell = &measured.cell;
            let cell_label =
                format!("{}, {}, bank’s check `{}`", cell.fault.title, cell.strategy, guard_name(cell.guard));
            if self.misses_requirement(measured) {
                writeln!(out, "- **{cell_label}**: {}", shortfall(measured))?;
            } else if measured.differs()
                && let Some(expected) = cell.expected()
            {
                let wanted = describe_expectation(expected, cell.guard);
                writeln!(out, "- **{cell_label}**: {}, expected {wanted} ({})", describe(measured), expected.why())?;
            } else if measured.outdated {
                writeln!(
                    out,
                    "- {cell_label}: this result is outdated, because the fault script has changed. Run it again"
                )?;
            } else if measured.coverage == Coverage::Inconclusive {
                let why = measured.why.as_deref().unwrap_or(UNKNOWN_ORDER);
                writeln!(out, "- {cell_label}: inconclusive: {why}")?;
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
                row.extend(cells.into_iter().map(|cell| cell.map_or(String::new(), table_cell_text)));
                rows.push(row);
            }
        }
        writeln!(out, "{}", engine::output::table(&rows))
    }

    pub fn json(&self) -> Value {
        let cells = self.cells.iter().map(|measured| {
            let mut cell = cell_json(measured);
            cell["required"] = json!(self.is_required(measured));
            cell["run"] = json!(self.link_to(measured));
            cell
        });
        let locks = self
            .own_locks
            .iter()
            .map(|lock| json!({ "strategy": lock.strategy(), "profile": lock.profile, "problems": lock.problems }));
        json!({ "cells": cells.collect::<Value>(), "own_locks": locks.collect::<Value>() })
    }
}

fn cell_json(measured: &MeasuredCell) -> Value {
    let cell = &measured.cell;
    let (expected, outcome) = match cell.expected() {
        Some(Expectation::Coverage(expected)) => (Some(expected), None),
        Some(Expectation::Outcome(expected)) => (None, Some(expected.outcome(cell.guard))),
        None => (None, None),
    };
    json!({
        "fault": cell.fault.name,
        "strategy": cell.strategy,
        "guard": guard_name(cell.guard),
        "retry": cell.fault.incident.map(|_| cell.retry),
        "outcome": measured.summary().map(|summary| summary.outcome),
        "notes": notes_of(measured.summary()),
        "measured": measured.coverage,
        "limit": measured.limit(),
        "outdated": measured.outdated,
        "figures": measured.figures,
        "inconclusive_because": measured.why,
        "expected": expected.map(|expected| expected.with_guard(cell.guard)),
        "expected_limit": expected.and_then(|expected| expected.limit(cell.guard)),
        "expected_outcome": outcome,
        "because": cell.expected().map(Expectation::why),
        "differs": measured.differs(),
    })
}

/// The text of a cell in a table. Marks unexpected and outdated results.
fn table_cell_text(measured: &MeasuredCell) -> String {
    let mark = match (measured.outdated, measured.differs()) {
        (true, _) => "outdated: ",
        (false, true) => "≠ ",
        (false, false) => "",
    };
    let gap = measured.figures.as_ref().and_then(|figures| figures.advice.as_ref()?.gap);
    format!("{mark}{}{}", describe(measured), gap.map(|gap| format!("; {}", gap.name())).unwrap_or_default())
}

pub fn notes_of(summary: Option<&Summary>) -> Vec<TickNote> {
    summary.iter().flat_map(|summary| &summary.notes).copied().collect()
}

/// A cell's outcome with its notes, its limit and its takeover time, or why it has no outcome.
pub fn describe(measured: &MeasuredCell) -> String {
    let mut parts = vec![measured.summary().map_or_else(|| no_outcome_label(measured).to_owned(), Summary::to_string)];
    parts.extend(measured.limit().map(|limit| limit.to_string()));
    match (&measured.figures, measured.coverage) {
        (Some(figures), Coverage::NotCovered) if !figures.adapter_failures.is_empty() => {
            parts.push("adapter failed".to_owned())
        }
        (Some(figures), Coverage::Covered) => {
            let tenths = figures.takeover_ms.map(|ms| (ms + 50) / 100);
            parts.extend(tenths.map(|tenths| format!("takeover {}.{} s", tenths / 10, tenths % 10)));
        }
        _ => {}
    }
    parts.join(", ")
}

fn no_outcome_label(measured: &MeasuredCell) -> &'static str {
    match measured.coverage {
        Coverage::NotApplicable if measured.why.is_some() && measured.cell.strategy.own().is_some() => "not tested",
        Coverage::NotApplicable | Coverage::Inconclusive => measured.coverage.name(),
        Coverage::Covered | Coverage::NotCovered => "without an outcome",
    }
}

/// Names the outcome or the notes by which a cell fails `--require`.
pub fn shortfall(measured: &MeasuredCell) -> String {
    let is_harm = |note: &TickNote| match note {
        TickNote::ByFormerHolder | TickNote::TicksSkipped => true,
        TickNote::BothRan | TickNote::TicksOverlap => measured.cell.guard.is_none(),
        TickNote::RepeatIgnored => false,
    };
    let notes = notes_of(measured.summary().filter(|summary| summary.outcome.is_good()));
    let notes: Vec<String> = notes.into_iter().filter(is_harm).map(|note| format!("“{}”", note.title())).collect();
    let reason = if notes.is_empty() { String::new() } else { format!("; it fails by {}", notes.join(" and ")) };
    format!("required, but {}{reason}", describe(measured))
}

fn describe_expectation(expected: Expectation, guard: Option<Guard>) -> String {
    match expected {
        Expectation::Outcome(expected) => expected.outcome(guard).to_string(),
        Expectation::Coverage(expected) => match (expected.with_guard(guard), expected.limit(guard)) {
            (Coverage::Covered, Some(limit)) => format!("to meet --require {limit}"),
            (Coverage::Covered, None) => "to meet --require".to_owned(),
            _ => "to fail --require".to_owned(),
        },
    }
}

/// Counts cells by outcome, as in "3 paid once, 1 paid twice, 2 n/a".
pub fn tally<'a>(cells: impl Iterator<Item = &'a MeasuredCell>) -> String {
    let mut counts: BTreeMap<Result<TickOutcome, &str>, usize> = BTreeMap::new();
    for measured in cells {
        let outcome = measured.summary().map(|summary| summary.outcome);
        *counts.entry(outcome.ok_or(no_outcome_label(measured))).or_default() += 1;
    }
    let parts = counts.into_iter().map(|(result, count)| match result {
        Ok(outcome) => format!("{count} {outcome}"),
        Err(words) => format!("{count} {words}"),
    });
    parts.collect::<Vec<_>>().join(", ")
}

/// The folder for recorded runs if `--record` is not given.
pub fn default_folder(lab: &Lab) -> PathBuf {
    lab.data_dir().root().join("matrix")
}
