//! Joins all stylesheets into one, so that the page needs only one request: replaces each `@import "file.css";` by that
//! file, within a layer if it ends with `layer(name);`. Any other form of import is an error.

use std::{
    fs,
    path::{Path, PathBuf},
};

use anyhow::{Context, Result, bail};

/// Returns the stylesheet `main` with all its imports inlined.
pub fn join(main: &Path) -> Result<String> {
    let mut css = String::new();
    append(main, &mut Vec::new(), &mut css)?;
    Ok(css)
}

/// Appends `file` to `css` and inlines its imports. `open` is the stack of importing files, used to detect cycles.
fn append(file: &Path, open: &mut Vec<PathBuf>, css: &mut String) -> Result<()> {
    if open.iter().any(|other| other == file) {
        bail!("{} imports itself", file.display());
    }
    let text = fs::read_to_string(file).with_context(|| format!("read {}", file.display()))?;
    open.push(file.to_owned());
    for (index, line) in text.lines().enumerate() {
        if line.trim_start().starts_with("@import") {
            let here = || format!("{}:{}", file.display(), index + 1);
            let expected = "expected @import \"file.css\"; or @import \"file.css\" layer(name);";
            let (name, layer) = imported(line).with_context(|| format!("{}: {expected}", here()))?;
            if let Some(layer) = layer {
                css.push_str(&format!("@layer {layer} {{\n"));
            }
            append(&file.with_file_name(name), open, css).with_context(here)?;
            if layer.is_some() {
                css.push_str("}\n");
            }
        } else {
            css.push_str(line);
            css.push('\n');
        }
    }
    open.pop();
    Ok(())
}

/// The file and the layer that an import names.
pub(crate) fn imported(line: &str) -> Option<(&str, Option<&str>)> {
    let import = line.trim().strip_prefix("@import")?.strip_suffix(';')?;
    let (name, rest) = import.trim_start().strip_prefix('"')?.split_once('"')?;
    let layer = match rest.trim() {
        "" => None,
        rest => Some(rest.strip_prefix("layer(")?.strip_suffix(')')?),
    };
    let is_name = |layer: &str| !layer.is_empty() && layer.chars().all(|c| c.is_ascii_lowercase() || c == '-');
    (!name.contains(':') && layer.is_none_or(is_name)).then_some((name, layer))
}

#[cfg(test)]
mod tests {
    use super::*;

    fn folder(files: &[(&str, &str)]) -> tempfile::TempDir {
        let folder = tempfile::tempdir().unwrap();
        for (name, text) in files {
            let path = folder.path().join(name);
            fs::create_dir_all(path.parent().unwrap()).unwrap();
            fs::write(path, text).unwrap();
        }
        folder
    }

    fn joined(files: &[(&str, &str)]) -> Result<String> {
        join(&folder(files).path().join("main.css"))
    }

    #[test]
    fn imports_are_replaced_in_place_and_are_relative_to_their_file() {
        let css = joined(&[
            ("main.css", "@import \"tokens.css\";\n@import \"parts/all.css\";\nbody {}\n"),
            ("tokens.css", ":root {}\n"),
            ("parts/all.css", "@import \"card.css\";\n"),
            ("parts/card.css", ".card {}\n"),
        ]);
        assert_eq!(css.unwrap(), ":root {}\n.card {}\nbody {}\n");
    }

    #[test]
    fn an_import_can_put_its_file_into_a_layer() {
        let css = joined(&[("main.css", "@import \"a.css\" layer(base);\r\nbody {}\n"), ("a.css", ".a {}")]);
        assert_eq!(css.unwrap(), "@layer base {\n.a {}\n}\nbody {}\n");
    }

    #[test]
    fn the_error_for_another_form_of_import_names_the_line() {
        for import in ["url(a.css)", "\"a.css\" print", "\"a.css\" layer()", "\"a.css\" layer(a) supports(b)"] {
            let error = joined(&[("main.css", &format!("\n@import {import};\n")), ("a.css", "")]).unwrap_err();
            assert!(format!("{error:#}").contains("main.css:2: expected @import"), "{import}");
        }
    }

    #[test]
    fn the_error_for_a_missing_file_names_the_importing_file() {
        let error = joined(&[("main.css", "@import \"none.css\";\n")]).unwrap_err();
        let text = format!("{error:#}");
        assert!(text.contains("main.css:1") && text.contains("none.css"), "{text}");
    }

    #[test]
    fn a_circular_import_is_an_error() {
        let error = joined(&[("main.css", "@import \"a.css\";\n"), ("a.css", "@import \"main.css\";\n")]);
        assert!(format!("{:#}", error.unwrap_err()).contains("imports itself"));
    }
}
