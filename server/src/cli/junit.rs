//! Writes JUnit reports, which continuous integration services can display.

use domain::guard::guard_name;
use domain::matrix::Coverage;
use engine::text::shortened;
use html_escape::encode_double_quoted_attribute as escape;
use testers::matrix::cell::MeasuredCell;
use testers::matrix::report::{Matrix, describe, shortfall};

/// The report of a command that measured nothing, for example because an adapter could not be loaded.
pub(super) const NOT_MEASURED: &str = r#"<?xml version="1.0" encoding="UTF-8"?>
<testsuite name="aegis" tests="1" failures="0" errors="1" skipped="0">
  <testcase classname="own" name="protocol check"><error message="Nothing was measured. The output of aegis says why."/></testcase>
</testsuite>
"#;

pub(super) struct JunitCase {
    pub class: String,
    pub name: String,
    pub verdict: JunitStatus,
    /// The first line is the message.
    pub lines: Vec<String>,
}

#[derive(Clone, Copy, PartialEq, Eq, strum::IntoStaticStr)]
#[strum(serialize_all = "lowercase")]
pub(super) enum JunitStatus {
    #[strum(serialize = "system-out")]
    Passed,
    Failure,
    Error,
    Skipped,
}

/// `shortened` also replaces the characters that XML does not allow even when escaped.
fn xml_text(text: &str) -> String {
    escape(&shortened(text, 2000)).into_owned()
}

pub(super) fn suite(cases: &[JunitCase]) -> String {
    let count = |verdict| cases.iter().filter(|case| case.verdict == verdict).count();
    let [failures, errors, skipped] = [JunitStatus::Failure, JunitStatus::Error, JunitStatus::Skipped].map(count);
    let tests = cases.len();
    let mut xml = "<?xml version=\"1.0\" encoding=\"UTF-8\"?>\n".to_owned();
    xml += &format!(
        r#"<testsuite name="aegis" tests="{tests}" failures="{failures}" errors="{errors}" skipped="{skipped}">"#
    );
    for JunitCase { class, name, verdict, lines } in cases {
        let element: &str = verdict.into();
        let [class, name] = [class, name].map(|text| xml_text(text));
        let lines: Vec<String> = lines.iter().map(|line| xml_text(line)).collect();
        let message_line = lines.first().filter(|_| *verdict != JunitStatus::Passed);
        let message = message_line.map(|line| format!(" message=\"{line}\"")).unwrap_or_default();
        xml += &format!("\n  <testcase classname=\"{class}\" name=\"{name}\">");
        xml += &format!("<{element}{message}>{}</{element}></testcase>", lines.join("\n"));
    }
    xml + "\n</testsuite>\n"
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
