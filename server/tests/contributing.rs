//! Checks the guides in `docs/extending` against the sources, so that a rename or a move cannot silently break one.
//! Their scenario files are parsed. Their Rust examples are fragments and cannot be compiled, so only the names in them
//! are checked.

use std::collections::{BTreeMap, BTreeSet};
use std::fs;
use std::path::Path;

use scenario::Scenario;

const GUIDE: &str = concat!(
    include_str!("../../docs/extending/strategy.md"),
    include_str!("../../docs/extending/fault.md"),
    include_str!("../../docs/extending/lesson-step.md"),
    include_str!("../../docs/extending/exercise.md")
);

/// The words in the source code of each module. Modules with the same name share an entry.
type Modules = BTreeMap<String, BTreeSet<String>>;

fn words(text: &str) -> impl Iterator<Item = &str> {
    text.split(|c: char| !c.is_ascii_alphanumeric() && c != '_').filter(|word| !word.is_empty())
}

/// Removes comments and single-line string literals.
fn code_only(source: &str) -> String {
    let without_strings = |line: &str| line.split('"').step_by(2).collect::<Vec<_>>().join(" ");
    let without_comment = |line: String| line.split("//").next().unwrap().to_owned();
    source.lines().map(without_strings).map(without_comment).collect::<Vec<_>>().join("\n")
}

fn read_modules(folder: &Path, modules: &mut Modules) {
    for entry in fs::read_dir(folder).unwrap() {
        let path = entry.unwrap().path();
        if path.is_dir() {
            read_modules(&path, modules);
        } else if path.extension().is_some_and(|extension| extension == "rs") {
            let name = match path.file_name().unwrap().to_str() {
                Some("lib.rs") => folder.parent().unwrap().file_name(),
                Some("mod.rs") => folder.file_name(),
                _ => path.file_stem(),
            };
            let code = code_only(&fs::read_to_string(&path).unwrap());
            let module = modules.entry(name.unwrap().to_str().unwrap().to_owned()).or_default();
            module.extend(words(&code).map(str::to_owned));
        }
    }
}

fn modules() -> Modules {
    let mut modules = Modules::new();
    for folder in ["../crates", "src"] {
        read_modules(&Path::new(env!("CARGO_MANIFEST_DIR")).join(folder), &mut modules);
    }
    modules
}

fn examples() -> String {
    let blocks = GUIDE.split("```rust").skip(1).map(|block| block.split("```").next().unwrap());
    let code = code_only(&blocks.collect::<String>());
    assert!(code.lines().count() > 100, "the examples of the guide were not found");
    code
}

/// Returns the identifiers that are defined within the guide's code examples.
fn defined(code: &str) -> BTreeSet<&str> {
    let words: Vec<&str> = words(code).collect();
    let definitions =
        words.windows(2).filter(|pair| ["const", "fn", "let", "mod", "struct", "type"].contains(&pair[0]));
    // No keyword precedes the definition of an enum variant or a file.
    definitions.map(|pair| pair[1]).chain(["Restart", "redis_basic"]).collect()
}

#[test]
fn examples_use_only_names_that_exist() {
    let (code, modules) = (examples(), modules());
    let defined = defined(&code);
    let exists = |word: &str| defined.contains(word) || modules.values().any(|module| module.contains(word));
    let unknown: BTreeSet<&str> = words(&code).filter(|word| !exists(word)).collect();
    assert!(unknown.is_empty(), "docs/extending uses names that the code does not have: {unknown:?}");
}

#[test]
fn examples_import_names_from_the_right_modules() {
    let (code, modules) = (examples(), modules());
    let imports = code.lines().filter_map(|line| line.strip_prefix("use ")?.rsplit_once("::"));
    for (path, names) in imports {
        let module = path.rsplit("::").next().unwrap();
        // What `super` and `crate` refer to depends on the example's folder, and a glob import has no names to check.
        if !["super", "crate", "redis_basic"].contains(&module) && names != "*;" {
            let content = modules.get(module).unwrap_or_else(|| panic!("docs/extending: there is no module {path}"));
            let missing: Vec<&str> = words(names).filter(|name| !content.contains(*name)).collect();
            assert!(missing.is_empty(), "docs/extending: the module {path} does not have {missing:?}");
        }
    }
}

/// The paths from the repository's root that stand in backticks in this text.
fn paths_in(text: &str) -> impl Iterator<Item = &str> {
    let folders = ["app/", "crates/", "docs/", "server/"];
    text.split('`').filter(move |part| folders.iter().any(|folder| part.starts_with(folder)))
}

#[test]
fn each_file_that_a_guide_changes_exists() {
    let created = ["redis_basic", "restart.rs", "step9", "unlock"];
    let root = Path::new(env!("CARGO_MANIFEST_DIR")).join("..");
    assert!(paths_in(GUIDE).count() > 30, "the paths of the guides were not found");
    for path in paths_in(GUIDE) {
        let existing = created.iter().find_map(|name| path.split_once(name)).map_or(path, |(folder, _)| folder);
        assert!(root.join(existing).exists(), "docs/extending names {path}, but {existing} does not exist");
    }
}

#[test]
fn the_scenario_files_of_the_guides_are_valid() {
    let files: Vec<&str> = GUIDE.split("```toml").skip(1).map(|block| block.split("```").next().unwrap()).collect();
    assert!(!files.is_empty());
    for file in files {
        // The guide itself adds the action `restart`.
        let text = file.replace("restart =", "kill =");
        Scenario::parse(&text).unwrap_or_else(|problems| panic!("{file}\n{problems:#?}"));
    }
}
