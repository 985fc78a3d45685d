//! Collects parse errors and computes their line and column numbers.

use std::ops::Range;

use crate::FileProblem;

/// How many errors of one file are shown.
const MAX_SHOWN_PROBLEMS: usize = 20;

/// The first errors, sorted by position. One more is kept than is shown, to know whether the list is complete.
#[derive(Debug, Default)]
pub struct Problems(Vec<FileProblem>);

impl Problems {
    pub fn add(&mut self, span: &Range<usize>, what: impl Into<String>, allowed: impl Into<String>) {
        let index = self.insertion_index(span);
        let problem =
            FileProblem { span: span.clone(), line: 0, column: 0, what: what.into(), allowed: allowed.into() };
        self.0.insert(index, problem);
        self.0.truncate(MAX_SHOWN_PROBLEMS + 1);
    }

    /// Whether an error at `span` would be kept. If not, a loop over the rest of the file can stop.
    pub(crate) fn has_room_at(&self, span: &Range<usize>) -> bool {
        self.insertion_index(span) <= MAX_SHOWN_PROBLEMS
    }

    fn insertion_index(&self, span: &Range<usize>) -> usize {
        self.0.partition_point(|problem| problem.span.start <= span.start)
    }

    pub fn is_empty(&self) -> bool {
        self.0.is_empty()
    }

    /// Returns the errors sorted by position, with line and column numbers filled in. If there are too many to show,
    /// the last one says where the list ends.
    pub fn in_text(mut self, text: &str) -> Vec<FileProblem> {
        if let Some(next) = self.0.get_mut(MAX_SHOWN_PROBLEMS) {
            next.what =
                format!("there are more mistakes from here on; correct the first {MAX_SHOWN_PROBLEMS} to see them");
            next.allowed.clear();
        }
        for problem in &mut self.0 {
            // Spans refer to the text after curly quotes were replaced. In the original text, a span may start in the
            // middle of a multi-byte quote.
            let before = &text[..text.floor_char_boundary(problem.span.start)];
            let line_start = before.rfind('\n').map_or(0, |at| at + 1);
            problem.line = before.matches('\n').count() + 1;
            problem.column = before[line_start..].chars().count() + 1;
        }
        self.0
    }

    pub(crate) fn first(self) -> Option<FileProblem> {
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
