//! Formats lists of allowed names and "did you mean" suggestions for error messages.

/// Joins names for a message: each in backticks, with commas between them.
pub(crate) fn list<'a>(names: impl IntoIterator<Item = &'a str>) -> String {
    names.into_iter().map(|name| format!("`{name}`")).collect::<Vec<_>>().join(", ")
}

/// Returns `, did you mean ...?` if one of the names is similar to what was written, otherwise an empty text.
pub(crate) fn hint<'a>(written: &str, names: impl IntoIterator<Item = &'a str>) -> String {
    let written = written.to_lowercase();
    let length = written.chars().count();
    let limit = if length < 3 { 0 } else { (length / 3).max(1) };
    names
        .into_iter()
        .filter(|name| name.chars().count().abs_diff(length) <= limit)
        .map(|name| (strsim::osa_distance(&written, &name.to_lowercase()), name))
        .filter(|(distance, _)| *distance <= limit)
        .min()
        .map(|(_, name)| format!(", did you mean `{name}`?"))
        .unwrap_or_default()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_similar_names_are_suggested() {
        assert_eq!(hint("puase", ["pause", "resume"]), ", did you mean `pause`?");
        assert_eq!(hint("settle-invoice", ["settle-invoices", "send-digests"]), ", did you mean `settle-invoices`?");
        assert_eq!(hint("redlock", ["none", "pg-lease"]), "");
    }
}
