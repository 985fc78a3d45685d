//! Writes JUnit reports, which continuous integration services can display.

use std::fs::File;
use std::io;
use std::path::Path;

use domain::guard::guard_name;
use domain::matrix::Coverage;
use engine::text::shortened;
use quick_junit::{NonSuccessKind, Report, TestCase, TestCaseStatus, TestSuite};
use testers::matrix::cell::MeasuredCell;
use testers::matrix::report::{Matrix, describe, shortfall};

pub(super) struct JunitCase {
    pub class: String,
    pub name: String,
    pub verdict: JunitStatus,
    /// The first line is the message.
    pub lines: Vec<String>,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum JunitStatus {
    Passed,
    Failure,
    Error,
    Skipped,
}

pub(super) fn write(file: &Path, cases: &[JunitCase]) -> io::Result<()> {
    let mut suite = TestSuite::new("aegis");
    suite.add_test_cases(cases.iter().map(JunitCase::to_test_case));

    let mut report = Report::new("aegis");
    report.add_test_suite(suite).serialize(File::create(file)?).map_err(io::Error::other)
}

impl JunitCase {
    /// The only case of a command that measured nothing, for example because an adapter could not be loaded.
    pub(super) fn not_measured() -> JunitCase {
        let lines = vec!["Nothing was measured. The output of aegis says why.".to_owned()];
        JunitCase { class: "own".to_owned(), name: "protocol check".to_owned(), verdict: JunitStatus::Error, lines }
    }

    fn to_test_case(&self) -> TestCase {
        // This also replaces the characters that XML does not allow even when escaped.
        let clean = |text: &String| shortened(text, 2000);
        let lines: Vec<String> = self.lines.iter().map(clean).collect();

        let mut status = match self.verdict {
            JunitStatus::Passed => TestCaseStatus::success(),
            JunitStatus::Failure => TestCaseStatus::non_success(NonSuccessKind::Failure),
            JunitStatus::Error => TestCaseStatus::non_success(NonSuccessKind::Error),
            JunitStatus::Skipped => TestCaseStatus::skipped(),
        };
        status.set_message(lines.first().cloned().unwrap_or_default()).set_description(lines.join("\n"));

        let mut case = TestCase::new(clean(&self.name), status);
        case.set_classname(clean(&self.class));
        if self.verdict == JunitStatus::Passed {
            case.set_system_out(lines.join("\n"));
        }
        case
    }
}

pub(super) fn matrix_cases(matrix: &Matrix) -> Vec<JunitCase> {
    let cells = matrix.cells.iter().map(|measured| {
        let cell = &measured.cell;
        let result = if matrix.misses_requirement(measured) { shortfall(measured) } else { describe(measured) };
        let retry = if cell.retry { ", retry" } else { "" };
        let lines = [result].into_iter().chain(measured.why.clone()).chain(cell.timing.note());
        JunitCase {
            class: cell.strategy.to_string(),
            name: format!("{}, guard {}{retry}", cell.fault.name, guard_name(cell.guard)),
            verdict: cell_status(matrix, measured),
            lines: lines.chain(matrix.explanation(measured)).collect(),
        }
    });
    let rejected = matrix.rejected_locks().map(|lock| JunitCase {
        class: lock.strategy().to_string(),
        name: "protocol check".to_owned(),
        verdict: JunitStatus::Failure,
        lines: vec![lock.problems.join(" ")],
    });
    cells.chain(rejected).collect()
}

/// An uncovered fault that is not in `--require` is reported as skipped, so that it neither fails the build nor looks
/// like a pass.
fn cell_status(matrix: &Matrix, measured: &MeasuredCell) -> JunitStatus {
    match measured.coverage {
        _ if measured.differs() || matrix.misses_requirement(measured) => JunitStatus::Failure,
        Coverage::Inconclusive => JunitStatus::Error,
        Coverage::NotApplicable | Coverage::NotCovered => JunitStatus::Skipped,
        Coverage::Covered => JunitStatus::Passed,
    }
}
