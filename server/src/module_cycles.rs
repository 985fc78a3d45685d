//! Tests that there are no import cycles between this crate's top-level modules.

use std::collections::{BTreeMap, BTreeSet};
use std::fs;
use std::path::Path;

/// Each module with the names that it imports from the crate.
type Imports = BTreeMap<String, BTreeSet<String>>;

/// The names after `crate::`, including all names in a list such as `use crate::{output, text};`.
fn imported(source: &str) -> BTreeSet<String> {
    let code: Vec<&str> = source.lines().filter(|line| !line.trim_start().starts_with("//")).collect();
    let mut names = BTreeSet::new();
    for path in code.join("\n").split("crate::").skip(1) {
        let mut words = path.split(|c: char| !c.is_ascii_alphanumeric() && c != '_');
        match path.strip_prefix('{').and_then(|list| list.split(';').next()) {
            Some(list) => names.extend(list.split([',', '{', '}', ':']).map(|name| name.trim().to_owned())),
            None => names.extend(words.next().map(str::to_owned)),
        }
    }
    names
}

fn read(path: &Path, module: &str, imports: &mut Imports) {
    if path.is_dir() {
        fs::read_dir(path).unwrap().for_each(|entry| read(&entry.unwrap().path(), module, imports));
    } else if path.extension().is_some_and(|extension| extension == "rs") {
        let names = imported(&fs::read_to_string(path).unwrap());
        imports.entry(module.to_owned()).or_default().extend(names);
    }
}

/// Repeatedly removes modules that import none of the remaining modules. Only modules that are in a cycle, or depend on
/// one, are left.
fn remove_layers(mut imports: Imports) -> Imports {
    loop {
        let modules: BTreeSet<String> = imports.keys().cloned().collect();
        for (module, names) in &mut imports {
            names.retain(|name| name != module && modules.contains(name));
        }
        imports.retain(|_, names| !names.is_empty());
        if imports.len() == modules.len() {
            return imports;
        }
    }
}

#[test]
fn modules_do_not_import_each_other_in_a_circle() {
    let mut imports = Imports::new();
    for entry in fs::read_dir(concat!(env!("CARGO_MANIFEST_DIR"), "/src")).unwrap() {
        let path = entry.unwrap().path();
        let module = path.file_stem().unwrap().to_str().unwrap().to_owned();
        // `lib` and `main` import every module.
        if !["lib", "main"].contains(&module.as_str()) {
            read(&path, &module, &mut imports);
        }
    }
    assert!(imports.len() > 10, "{imports:?}");
    let circles = remove_layers(imports);
    assert!(circles.is_empty(), "these modules import each other, or import modules that do: {circles:#?}");
}

#[test]
fn imports_are_found_in_every_form() {
    let source =
        "use crate::lab::Lab;\nuse crate::{\n    output, text,\n};\n// crate::run\nfn a() { crate::bank::b() }";
    let names: Vec<String> = imported(source).into_iter().filter(|name| !name.is_empty()).collect();
    assert_eq!(names, ["bank", "lab", "output", "text"]);
    let circle = [("a", "b"), ("b", "a"), ("c", "a"), ("d", "text")];
    let imports = circle.map(|(module, name)| (module.to_owned(), BTreeSet::from([name.to_owned()])));
    assert_eq!(remove_layers(Imports::from(imports)).into_keys().collect::<Vec<_>>(), ["a", "b", "c"]);
}
