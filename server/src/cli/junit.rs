//! Formats the matrix as a JUnit report, which continuous integration services can display.

use engine::matrix::cell::Measured;
use engine::text::shortened;
use html_escape::encode_double_quoted_attribute as escape;
use locks::guard::guard_name;
use locks::matrix::Coverage;

use crate::matrix::report::{Matrix, describe};

/// The report of a matrix that did not begin, because an adapter could not be loaded.
pub(super) const NOT_MEASURED: &str = r#"<?xml version="1.0" encoding="UTF-8"?>
<testsuite name="aegis" tests="1" failures="0" errors="1" skipped="0">
  <testcase classname="own" name="protocol check"><error message="Nothing was measured. The output of aegis says why."/></testcase>
</testsuite>
"#;

pub(super) fn report(matrix: &Matrix) -> String {
    let count = |name| matrix.cells.iter().filter(|measured| element(matrix, measured) == name).count();
    let (tests, failures, errors, skipped) = (matrix.cells.len(), count("failure"), count("error"), count("skipped"));
    let rejected = matrix.rejected_locks().count();
    let (tests, failures) = (tests + rejected, failures + rejected);
    let mut xml = "<?xml version=\"1.0\" encoding=\"UTF-8\"?>\n".to_owned();
    xml += &format!(
        r#"<testsuite name="aegis" tests="{tests}" failures="{failures}" errors="{errors}" skipped="{skipped}">"#
    );
    for measured in &matrix.cells {
        let (cell, element) = (&measured.cell, element(matrix, measured));
        let lines = [describe(measured)]
            .into_iter()
            .chain(measured.why.clone())
            .chain(cell.timing.note())
            .chain(matrix.explanation(measured));
        // `shortened` also replaces control characters, which XML does not allow even when escaped.
        let lines: Vec<String> = lines.map(|line| escape(&shortened(&line, 2000)).into_owned()).collect();
        let message = if element == "system-out" { String::new() } else { format!(" message=\"{}\"", lines[0]) };
        xml += &format!(
            "\n  <testcase classname=\"{}\" name=\"{}, guard {}\">",
            cell.strategy,
            cell.fault.name,
            guard_name(cell.guard)
        );
        xml += &format!("<{element}{message}>{}</{element}></testcase>", lines.join("\n"));
    }
    for lock in matrix.rejected_locks() {
        let text = shortened(&lock.problems.join(" "), 2000);
        xml += &format!("\n  <testcase classname=\"{}\" name=\"protocol check\">", lock.strategy());
        xml += &format!("<failure message=\"{}\"/></testcase>", escape(&text));
    }
    xml + "\n</testsuite>\n"
}

/// The JUnit element name for a cell's result. An uncovered fault that is not in `--require` is reported as skipped, so
/// that it neither fails the build nor looks like a pass.
fn element(matrix: &Matrix, measured: &Measured) -> &'static str {
    match measured.coverage {
        _ if measured.differs() || matrix.misses_requirement(measured) => "failure",
        Coverage::Inconclusive => "error",
        Coverage::NotApplicable | Coverage::NotCovered => "skipped",
        Coverage::Covered => "system-out",
    }
}
