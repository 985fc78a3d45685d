//! Checks the lab's own stylesheet against the rules in `style/README.md`.

use std::collections::{BTreeMap, BTreeSet};
use std::fs;
use std::path::{Path, PathBuf};

use crate::stylesheet::imported;

const WINDOW_WIDTHS: [u32; 3] = [760, 1100, 1440];
const WINDOW_HEIGHTS: [u32; 1] = [800];
const CONTAINER_WIDTHS: [u32; 3] = [600, 900, 1200];
const LAYERS: [&str; 4] = ["base", "controls", "components", "pages"];
/// Whoever uses a class of these layers, or of `status.css`, may adjust it.
const SHARED_LAYERS: [&str; 3] = ["base", "controls", ""];

struct Sheet {
    name: String,
    /// Empty if the file has no layer.
    layer: String,
    /// The text before each block: a condition, or a list of selectors.
    heads: Vec<String>,
}

fn folder() -> PathBuf {
    Path::new(env!("CARGO_MANIFEST_DIR")).join("../../style")
}

fn read(name: &str) -> String {
    fs::read_to_string(folder().join(name)).expect(name)
}

fn sheets() -> Vec<Sheet> {
    let sheet = |(name, layer): (&str, Option<&str>)| Sheet {
        name: name.to_owned(),
        layer: layer.unwrap_or_default().to_owned(),
        heads: heads(&read(name)),
    };
    read("main.css").lines().filter_map(imported).map(sheet).collect()
}

fn heads(css: &str) -> Vec<String> {
    let code: String = css.split("*/").filter_map(|part| part.split("/*").next()).collect();
    let before_blocks = code.split_inclusive(['{', '}', ';']).filter_map(|part| part.strip_suffix('{'));
    before_blocks.map(|head| head.split_whitespace().collect::<Vec<_>>().join(" ")).collect()
}

/// Whether a condition compares sizes only with the listed thresholds, and puts each threshold itself on the larger side.
fn has_listed_thresholds(condition: &str) -> bool {
    let (widths, heights): (&[u32], &[u32]) = match condition.split([' ', '(']).next() {
        Some("@media") => (&WINDOW_WIDTHS, &WINDOW_HEIGHTS),
        Some("@container") => (&CONTAINER_WIDTHS, &[]),
        _ => return true,
    };
    let is_listed = |dimension: &str, size: &str| {
        let listed = if dimension == "width" { widths } else { heights };
        listed.iter().any(|px| size == format!("{px}px"))
    };
    let mut features = condition.split('(').skip(1).filter_map(|rest| Some(rest.split_once(')')?.0));
    features.all(|feature| match feature.split(' ').collect::<Vec<_>>()[..] {
        [dimension @ ("width" | "height"), "<" | ">=", size] => is_listed(dimension, size),
        [from, "<=", dimension @ ("width" | "height"), "<", to] => {
            is_listed(dimension, from) && is_listed(dimension, to)
        }
        ["prefers-reduced-motion:" | "pointer:", _] => true,
        _ => false,
    })
}

/// Splits at the commas outside of parentheses.
fn members(list: &str) -> Vec<&str> {
    let mut depth = 0;
    let is_separator = |c| {
        depth += i32::from(c == '(') - i32::from(c == ')');
        c == ',' && depth == 0
    };
    list.split(is_separator).map(str::trim).collect()
}

/// The selectors of a list, with `:is` and `:where` written out, and without the arguments of other pseudo-classes.
fn selectors(list: &str) -> Vec<String> {
    let mut open: Vec<String> = members(list).into_iter().map(str::to_owned).collect();
    let mut done = Vec::new();
    while let Some(selector) = open.pop() {
        let Some(end) = selector.find(')') else {
            done.push(selector);
            continue;
        };
        let (before, arguments) = selector[..end].rsplit_once('(').unwrap();
        let (before, pseudo_class) = before.rsplit_once(':').unwrap();
        let choices = if matches!(pseudo_class, "is" | "where") { members(arguments) } else { vec![""] };
        open.extend(choices.iter().map(|choice| format!("{before}{choice}{}", &selector[end + 1..])));
    }
    done
}

/// The classes of each element in a selector, from the innermost element outwards.
fn elements(selector: &str) -> impl Iterator<Item = Vec<&str>> {
    let classes = selector.rsplit([' ', '>', '+', '~']).map(|element| element.split(['.', '#']).skip(1));
    classes.map(|classes| classes.filter_map(|rest| rest.split([':', '[']).next()).collect())
}

/// The class of the innermost element that has one of its own. Further classes of that element are its states.
fn styled_class<'a>(selector: &'a str, shared: &BTreeSet<&str>) -> Option<&'a str> {
    elements(selector).flatten().find(|class| !shared.contains(class))
}

/// The innermost classes of a selector, and their variants around them, as in `.oc-big .oc`.
fn defined_classes(selector: &str) -> Vec<&str> {
    let own = elements(selector).find(|classes| !classes.is_empty()).unwrap_or_default();
    elements(selector).flatten().filter(|class| own.iter().any(|own| class.starts_with(own))).collect()
}

fn selectors_of(sheet: &Sheet) -> Vec<String> {
    sheet.heads.iter().filter(|head| !head.starts_with('@')).flat_map(|head| selectors(head)).collect()
}

#[test]
fn each_file_is_imported_into_the_layer_of_its_folder() {
    let main = read("main.css");
    assert!(main.contains(&format!("@layer {};", LAYERS.join(", "))) && heads(&main).is_empty());
    let mut files = BTreeSet::from([("status.css".to_owned(), String::new())]);
    for layer in LAYERS {
        for file in fs::read_dir(folder().join(layer)).unwrap() {
            let name = file.unwrap().file_name().into_string().unwrap();
            if name.ends_with(".css") {
                files.insert((format!("{layer}/{name}"), layer.to_owned()));
            }
        }
    }
    let imports: BTreeSet<_> = sheets().into_iter().map(|sheet| (sheet.name, sheet.layer)).collect();
    let wrong: Vec<_> = files.symmetric_difference(&imports).collect();
    assert!(wrong.is_empty(), "main.css and the folders differ: {wrong:?}");
}

#[test]
fn conditions_use_only_the_listed_thresholds() {
    for sheet in sheets() {
        for head in &sheet.heads {
            assert!(has_listed_thresholds(head), "{}: `{head}` needs a threshold from style/README.md", sheet.name);
        }
    }
}

#[test]
fn no_rule_depends_on_the_number_of_a_step() {
    for sheet in sheets() {
        let head = sheet.heads.iter().find(|head| head.contains("[data-step"));
        assert_eq!(head, None, "{}: give the step a `StageOption` instead", sheet.name);
    }
}

#[test]
fn each_component_is_styled_in_one_file() {
    let sheets = sheets();
    let shared_sheets = sheets.iter().filter(|sheet| SHARED_LAYERS.contains(&sheet.layer.as_str()));
    let shared_selectors: Vec<String> = shared_sheets.flat_map(selectors_of).collect();
    let shared: BTreeSet<&str> = shared_selectors.iter().flat_map(|selector| defined_classes(selector)).collect();
    let mut files: BTreeMap<String, BTreeSet<&str>> = BTreeMap::new();
    for sheet in &sheets {
        for selector in selectors_of(sheet) {
            if let Some(class) = styled_class(&selector, &shared) {
                files.entry(class.to_owned()).or_default().insert(&sheet.name);
            }
        }
    }
    assert!(files.contains_key("st-store"));
    files.retain(|_, files| files.len() > 1);
    assert!(files.is_empty(), "move the rules of each of these classes into one file: {files:#?}");
}

#[test]
fn other_thresholds_are_found() {
    let css =
        "/* @media (width < 1px) { */ @media (760px <= width < 1100px) and (not (pointer: coarse)) { a { b: c; } }";
    assert_eq!(heads(css).len(), 2);
    assert!(heads(css).iter().all(|head| has_listed_thresholds(head)));
    for wrong in ["(width < 700px)", "(width <= 760px)", "(max-width: 760px)", "(height < 760px)", "(width < 600px)"] {
        assert!(!has_listed_thresholds(&format!("@media (width >= 760px) and {wrong}")), "{wrong}");
    }
    assert!(!has_listed_thresholds("@container stage (width < 760px)"));
}

#[test]
fn a_rule_styles_its_innermost_own_class() {
    let shared = BTreeSet::from(["btn"]);
    for (list, expected) in [
        (".page>.card.wrong > header", vec!["card"]),
        (".card:has(.row, :is(.a, .b)) .btn:hover", vec!["card"]),
        (".page :is(.row, footer), .btn.more[hidden]", vec!["more", "page", "row"]),
        (".btn", vec![]),
    ] {
        let selectors = selectors(list);
        let styled: BTreeSet<&str> = selectors.iter().filter_map(|selector| styled_class(selector, &shared)).collect();
        assert_eq!(Vec::from_iter(styled), expected, "{list}");
    }
}
