//! Picks the lines of a process's output that explain its end. The last lines often do not: a framework goes on to log
//! its shutdown, or prints pages of advice.

use std::collections::VecDeque;

const MAX_LAST_LINES: usize = 8;
const MAX_ERROR_LINES: usize = 4;
/// How programs mark an error, and a port that is taken, in lower case.
const ERROR_MARKS: [&str; 7] = ["error", "exception", "caused by", "fatal", "panic", "failed", "already in use"];
const PORT_IN_USE_MARKS: [&str; 3] = ["address already in use", "eaddrinuse", "was already in use"];

#[derive(Default)]
pub(super) struct OutputExcerpt {
    last_lines: VecDeque<String>,
    /// Of the lines before `last_lines` that look like errors, the first and the newest.
    earlier_errors: Vec<String>,
}

impl OutputExcerpt {
    pub(super) fn push(&mut self, line: &str) {
        // The frames of a stack trace and the lines of a banner would push out the cause.
        let is_frame = ["at ", "... "].iter().any(|start| line.trim_start().starts_with(start));
        if is_frame || !line.contains(char::is_alphanumeric) {
            return;
        }
        self.last_lines.push_back(line.to_owned());
        if self.last_lines.len() > MAX_LAST_LINES {
            self.earlier_errors.extend(self.last_lines.pop_front().filter(|old| has_mark(old, &ERROR_MARKS)));
        }
        if self.earlier_errors.len() > MAX_ERROR_LINES {
            self.earlier_errors.remove(1);
        }
    }

    /// The end of a message.
    pub(super) fn text(&self) -> String {
        let lines = || self.earlier_errors.iter().chain(&self.last_lines);
        let hint = match lines().any(|line| has_mark(line, &PORT_IN_USE_MARKS)) {
            true => {
                "A port seems to be taken: all copies run on this machine, so each replica gets a free one in $PORT. "
            }
            false => "",
        };
        let heading = match (self.earlier_errors.is_empty(), self.last_lines.is_empty()) {
            (_, true) => "It wrote nothing.",
            (true, _) => "Its last lines:",
            (false, _) => "Its errors and last lines:",
        };
        lines().fold(format!("{hint}{heading}"), |text, line| text + "\n    " + line)
    }
}

fn has_mark(line: &str, marks: &[&str]) -> bool {
    let line = line.to_lowercase();
    marks.iter().any(|mark| line.contains(mark))
}
