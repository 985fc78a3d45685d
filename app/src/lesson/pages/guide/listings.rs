//! A file of the recommendation as highlighted lines. Only the heart of the job is open, and all else is folded.

use std::ops::Range;

use course::lesson::advice::recipe::{FileRole, RecipeFile};

use crate::ui::highlight;

/// How the comment above the code for the lab's bank begins.
const LAB_ONLY_COMMENT: &str = "Only the lab's bank";

pub(super) fn html(RecipeFile { role, path, text }: &RecipeFile, highlighted_snippets: &[&str]) -> String {
    let extension = path.rsplit('.').next().unwrap_or(path);
    let mut lines = lines(
        extension,
        text,
        if matches!(role, FileRole::Job | FileRole::Properties) { highlighted_snippets } else { &[] },
    );
    let source_lines: Vec<&str> = text.lines().collect();
    // The later fold comes first, so that the earlier one keeps its place.
    let folds = match role {
        FileRole::Job => [lab_only_fold(&source_lines), imports_fold(&source_lines)],
        _ => [Some((0..source_lines.len(), "lines")), None],
    };
    for (range, label) in folds.into_iter().flatten() {
        lines.insert(range.end, "</details>".to_owned());
        lines.insert(range.start, format!("<details><summary>{} {label}</summary>", range.len()));
    }
    lines.concat()
}

/// Renders one element for each line, so that a long one wraps with an indent. A line that contains one of
/// `highlighted_snippets` stands out.
pub(super) fn lines(extension: &str, text: &str, highlighted_snippets: &[&str]) -> Vec<String> {
    let line = |(html, plain): (&str, &str)| {
        let tag = if highlighted_snippets.iter().any(|snippet| plain.contains(snippet)) { "mark" } else { "span" };
        format!("<{tag} class=\"recipe-line\">{html}\n</{tag}>")
    };
    highlight::html(extension, text).lines().zip(text.lines()).map(line).collect()
}

/// The range of lines to collapse, and the label that follows their count, as in "12 lines of imports".
type Fold = (Range<usize>, &'static str);

/// The lines from the first import to the end of the last, if there are enough to be worth folding.
fn imports_fold(lines: &[&str]) -> Option<Fold> {
    let is_import = |line: &&str| line.starts_with("import ") || line.starts_with("from ");
    let first = lines.iter().position(is_import)?;
    let mut last = lines.iter().rposition(is_import)?;
    if lines[last].ends_with('(') {
        last += lines[last..].iter().position(|line| *line == ")")?;
    }
    Some((first..last + 1, "lines of imports")).filter(|(range, _)| range.len() > 3)
}

/// The functions that only the lab's bank needs. They come last, apart from the end of a class or Python's start.
fn lab_only_fold(lines: &[&str]) -> Option<Fold> {
    let first = lines.iter().position(|line| line.contains(LAB_ONLY_COMMENT))?;
    let is_in_class = lines[first].starts_with(' ');
    let follows = |line: &&str| line.starts_with("if __name__") || (is_in_class && *line == "}");
    let count = lines[first..].iter().take_while(|line| !follows(line)).count();
    Some((first..first + count, "lines for the lab’s bank"))
}

#[cfg(test)]
mod tests {
    use course::lesson::advice::recipe::{KeySupport, RecipeLanguage};
    use course::lesson::advice::{JobProfile, WorstFailure};

    use super::*;

    #[test]
    fn a_job_shows_its_work_and_folds_the_code_for_the_labs_bank() {
        for language in RecipeLanguage::ALL {
            for (worst_failure, key) in [
                (WorstFailure::Twice, KeySupport::Yes),
                (WorstFailure::Twice, KeySupport::No),
                (WorstFailure::Miss, KeySupport::No),
            ] {
                let html = html(&JobProfile { worst_failure, key, language, ..JobProfile::default() }.files()[0], &[]);
                let parts = html.split("<details>").filter_map(|part| part.split("</details>").last());
                let open: String = parts.collect();
                assert!(open.contains("Your work goes here") && open.contains("settle-invoices"), "{open}");
                assert!(!open.contains("FOLLOW_REDIRECTS"), "{open}");
                assert!(language == RecipeLanguage::Node || !open.contains(">import<"), "{open}");
            }
        }
    }
}
