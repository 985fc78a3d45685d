//! Collects parse errors and computes their line and column numbers.

use std::ops::Range;

use crate::Problem;

#[derive(Debug, Default)]
pub struct Problems(Vec<Problem>);

impl Problems {
    pub fn add(&mut self, span: &Range<usize>, what: impl Into<String>, allowed: impl Into<String>) {
        let (span, what, allowed) = (span.clone(), what.into(), allowed.into());
        self.0.push(Problem { span, line: 0, column: 0, what, allowed });
    }

    pub fn is_empty(&self) -> bool {
        self.0.is_empty()
    }

    /// Returns the errors sorted by position, with line and column numbers filled in.
    pub fn in_text(mut self, text: &str) -> Vec<Problem> {
        self.0.sort_by_key(|problem| problem.span.start);
        for problem in &mut self.0 {
            // Spans refer to the text after curly quotes were replaced. In the original text, a span may start in the
            // middle of a multi-byte quote.
            let before = &text[..text.floor_char_boundary(problem.span.start)];
            let line_start = before.rfind('\n').map_or(0, |at| at + 1);
            problem.line = before.matches('\n').count() + 1;
            // A byte order mark does not count as a column.
            problem.column = before[line_start..].chars().filter(|c| *c != '\u{feff}').count() + 1;
        }
        self.0
    }

    pub(crate) fn first(self) -> Option<Problem> {
        self.0.into_iter().next()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn columns_count_characters_not_bytes() {
        let mut problems = Problems::default();
        problems.add(&("a\nüü".len().."a\nüüx".len()), "what", "");
        let problems = problems.in_text("a\nüüx");
        assert_eq!((problems[0].line, problems[0].column), (2, 3));
    }
}
