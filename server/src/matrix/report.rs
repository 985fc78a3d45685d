//! Formats the output of `aegis matrix` as one JSON object or as Markdown: one table per guard, followed by the details
//! of all unexpected, outdated and inconclusive cells.

use std::fmt::{self, Write};
use std::path::PathBuf;
use std::sync::Arc;

use engine::lab::Lab;
use engine::matrix::cell::Measured;
use engine::matrix::faults::{self, Fault};
use engine::own::OwnLock;
use locks::guard::{Guard, guard_name};
use locks::matrix::{Coverage, Figures, Limit};
use locks::setup::StrategyName;
use serde_json::{Value, json};

/// The measured cells, in the order of rows and columns.
#[derive(Default)]
pub struct Matrix {
    /// The strategies, one per table column.
    pub strategies: Vec<StrategyName>,
    /// The guards. Each has its own table.
    pub guards: Vec<Option<Guard>>,
    pub cells: Vec<Measured>,
    pub own_locks: Vec<Arc<OwnLock>>,
    /// The faults given with `--require`. Every user-supplied lock must survive them. If the user supplied no lock, the
    /// requirement applies to every strategy.
    pub required: Vec<&'static str>,
    /// The URL prefix and suffix that turn a cell's file name into a link to its run.
    pub link: Option<(String, &'static str)>,
}

impl Matrix {
    pub fn is_required(&self, measured: &Measured) -> bool {
        self.required.contains(&measured.cell.fault.name) && (measured.cell.own.is_some() || self.own_locks.is_empty())
    }

    /// Whether this cell fails `--require`: the fault is required, and the lock did not cover it or was not tested with
    /// it. If the fault cannot occur in this lock's store, the cell passes as long as another required lock was tested
    /// with that fault.
    pub fn misses_requirement(&self, measured: &Measured) -> bool {
        let mut row = self.cells.iter().filter(|other| other.cell.fault.name == measured.cell.fault.name);
        let applies_to_any = row.any(|other| self.is_required(other) && other.coverage != Coverage::NotApplicable);
        let is_untested = measured.coverage == Coverage::NotApplicable && (measured.why.is_some() || !applies_to_any);
        self.is_required(measured) && (measured.coverage == Coverage::NotCovered || is_untested)
    }

    /// The user-supplied locks in this matrix that had errors in the protocol check. They always fail `--require`.
    pub fn rejected_locks(&self) -> impl Iterator<Item = &Arc<OwnLock>> {
        let measured = self.own_locks.iter().filter(|lock| self.strategies.contains(&lock.strategy()));
        measured.filter(|lock| !self.required.is_empty() && !lock.problems.is_empty())
    }

    /// Explains the result of a user-supplied lock, as lines of text.
    pub fn explanation(&self, measured: &Measured) -> Vec<String> {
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

    fn link_to(&self, measured: &Measured) -> Option<String> {
        let (before, after) = self.link.as_ref().filter(|_| measured.coverage != Coverage::NotApplicable)?;
        Some(format!("{before}{}{after}", measured.cell.file_stem()))
    }

    fn write_own_lock(&self, out: &mut String, strategy: &StrategyName) -> fmt::Result {
        let cells = || self.cells.iter().filter(|measured| measured.cell.strategy == *strategy);
        let count = |coverage| cells().filter(|measured| measured.coverage == coverage).count();
        let (covered, not_covered) = (count(Coverage::Covered), count(Coverage::NotCovered));
        writeln!(out, "## {strategy}: {covered} covered, {not_covered} not covered\n")?;
        for problem in self.own_locks.iter().filter(|lock| lock.strategy() == *strategy).flat_map(|lock| &lock.problems)
        {
            writeln!(out, "- **Found without any fault:** {problem}")?;
        }
        for (measured, lines) in
            cells().map(|measured| (measured, self.explanation(measured))).filter(|(_, lines)| !lines.is_empty())
        {
            let Fault { title, name, .. } = measured.cell.fault;
            writeln!(
                out,
                "- **{title}** (`{name}`, guard {}): {}",
                guard_name(measured.cell.guard),
                measured.coverage
            )?;
            lines.iter().try_for_each(|line| writeln!(out, "  - {line}"))?;
        }
        let untested = cells()
            .filter(|measured| measured.coverage == Coverage::NotApplicable)
            .filter_map(|measured| measured.why.as_ref());
        for why in untested.collect::<std::collections::BTreeSet<_>>() {
            writeln!(out, "- Some cells were not tested: {why}.")?;
        }
        writeln!(out)
    }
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
        if let Some(note) = self.cells.first().and_then(|measured| measured.cell.timing.note()) {
            writeln!(out, "{note}\n")?;
        }
        for strategy in self.strategies.iter().filter(|name| name.own().is_some()) {
            self.write_own_lock(out, strategy)?;
        }
        for measured in &self.cells {
            let cell = &measured.cell;
            let at = format!("{}, {}, guard {}", cell.fault.title, cell.strategy, guard_name(cell.guard));
            if self.misses_requirement(measured) {
                writeln!(out, "- **{at}**: required, but {}", describe(measured))?;
            } else if let (true, Some(expected)) = (measured.differs(), cell.expected()) {
                let wanted = word(expected.with_guard(cell.guard), expected.limit(cell.guard));
                writeln!(out, "- **{at}**: {}, expected {wanted} ({})", describe(measured), expected.why)?;
            } else if measured.outdated {
                writeln!(out, "- {at}: this result is outdated, because the fault script has changed. Run it again")?;
            } else if measured.coverage == Coverage::Inconclusive {
                let why =
                    measured.why.as_deref().unwrap_or("the event log does not show which of two events came first");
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
        "expected": expected.map(|expected| expected.with_guard(cell.guard)),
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
    let gap = measured.figures.as_ref().and_then(|figures| figures.advice.as_ref()?.gap);
    format!("{mark}{}{}", describe(measured), gap.map(|gap| format!(" ({})", gap.name())).unwrap_or_default())
}

/// Formats a cell's result, followed by the damage done or the takeover time.
pub fn describe(measured: &Measured) -> String {
    let word = word(measured.coverage, measured.limit());
    match (&measured.figures, measured.coverage) {
        (Some(figures), Coverage::NotCovered) => format!("{word}: {}", harm(figures)),
        (Some(Figures { takeover_ms: Some(ms), .. }), Coverage::Covered) => {
            let tenths = (ms + 50) / 100;
            format!("{word}, takeover {}.{} s", tenths / 10, tenths % 10)
        }
        (_, Coverage::NotApplicable) if measured.why.is_some() && measured.cell.strategy.own().is_some() => {
            "not tested".to_owned()
        }
        _ => word,
    }
}

/// Formats a matrix cell's result, followed by its limit if it has one, such as `up to 3 leases`.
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
        parts.push("replicas inside at once".to_owned());
    }
    if !figures.adapter_failures.is_empty() {
        parts.push("adapter failed".to_owned());
    }
    parts.join(", ")
}

/// The folder for recorded runs if `--record` is not given.
pub fn default_folder(lab: &Lab) -> PathBuf {
    lab.data_dir().root().join("matrix")
}
