//! Reads the answers that are TOML files.

use scenario::read::node::{Node, Value};
use scenario::read::problems::Problems;

use super::Mistake;

/// Reads `text` with `read_root`, and reports the first problem. `empty_message` is for an answer that has neither a
/// problem nor any content.
pub(super) fn read<T>(
    text: &str,
    empty_message: &str,
    read_root: fn(&Node, &mut Problems) -> Option<T>,
) -> Result<T, Mistake> {
    let mut problems = Problems::default();
    let root = Node::of_toml(text, &mut problems);
    let answer = if problems.is_empty() { read_root(&root, &mut problems) } else { None };

    if let Some(problem) = problems.in_text(text).into_iter().next() {
        return Err(Mistake::of(problem));
    }
    answer.ok_or_else(|| Mistake { message: empty_message.to_owned(), ..Mistake::default() })
}

/// The value of the option that `node` names. Otherwise reports `problem`, with the names of all options.
pub(super) fn option<T: Copy>(node: &Node, options: &[(&str, T)], problem: &str, problems: &mut Problems) -> Option<T> {
    let found = options.iter().find(|(name, _)| matches!(&node.value, Value::Text(text) if text == name));
    if found.is_none() {
        let names: Vec<String> = options.iter().map(|(name, _)| format!("`\"{name}\"`")).collect();
        problems.add(&node.span, problem, names.join(", "));
    }
    found.map(|(_, value)| *value)
}
