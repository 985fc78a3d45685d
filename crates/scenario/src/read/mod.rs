//! Parses scenario files, and single actions in JSON. Returns either a valid scenario or its first errors. Unknown keys
//! and impossible steps are errors.
//!
//! `typos` fixes typing slips such as curly quotes. `syntax` and `places` explain common mistakes. `node` is the syntax
//! tree for both TOML and JSON, and `values` parses single values. The other modules each parse one part of a scenario.
//! Finally, `ScriptState` checks that every step is possible.

mod action;
pub(crate) mod expect;
pub(crate) mod hints;
mod homework;
mod kinds;
pub mod node;
mod places;
pub mod problems;
pub(crate) mod schedule;
pub(crate) mod setup;
#[cfg(test)]
mod tests;
mod typos;
pub mod values;

use std::collections::BTreeSet;

use domain::action::Action;
use domain::setup::{Gated, Setup};

use self::hints::{hint, list};
use self::node::{Node, Table, Value};
use self::problems::Problems;
pub use self::typos::is_hidden;
use super::script_state::ScriptState;
use super::{Expect, FileProblem, MAX_BYTES, Scenario, Step};

const MAX_STEPS: usize = 1000;

impl Scenario {
    /// Reads a scenario file.
    pub fn parse(text: &str) -> Result<Scenario, Vec<FileProblem>> {
        let mut problems = Problems::default();
        if text.len() > MAX_BYTES {
            let what = "the file is too long".to_owned();
            let end = text.floor_char_boundary(MAX_BYTES);
            problems.add(&(end..end), what, format!("{MAX_BYTES} bytes at most"));
            return Err(problems.in_text(text));
        }
        let root = Node::of_toml(text, &mut problems);
        if !problems.is_empty() {
            return Err(problems.in_text(text));
        }
        let scenario = read_scenario(&root, &mut problems);
        match (scenario, problems.is_empty()) {
            (Some(scenario), true) => Ok(with_resolved_dates(scenario)),
            _ => Err(problems.in_text(text)),
        }
    }
}

fn with_resolved_dates(mut scenario: Scenario) -> Scenario {
    let step_times = scenario.steps.iter_mut().filter_map(|step| match &mut step.action {
        Action::Time(time) => Some(time),
        _ => None,
    });
    for time in step_times.chain(&mut scenario.setup.start_time) {
        crate::cron::timetable::resolve_date(time, &scenario.setup.schedules);
    }
    scenario
}

/// Reads an action from JSON, in the short form of scenario files: `{"pause": "A"}`. Does not check whether the
/// action is possible in a run.
pub fn read_json(json: &serde_json::Value) -> Result<Action, FileProblem> {
    let mut problems = Problems::default();
    let action = action::read_action(&Node::of_json(json), &mut problems);
    if let Some(action) = action.as_ref().filter(|action| !action.is_allowed_in_lab()) {
        problems.add(
            &(0..0),
            format!("`{}` is only allowed in homework scenarios, not in a live lab", action.name()),
            "",
        );
    }
    match (action, problems.first()) {
        (Some(action), None) => Ok(action),
        (_, Some(problem)) => Err(problem),
        // This should never happen, because every parser that returns `None` also reports an error.
        (None, None) => {
            Err(FileProblem { span: 0..0, line: 0, column: 0, what: "no action".into(), allowed: String::new() })
        }
    }
}

fn check_version(node: &Node, problems: &mut Problems) -> Option<()> {
    let what = match node.value {
        Value::Int(version @ 1..) => match domain::format::check(version.try_into().unwrap_or(u32::MAX)) {
            Ok(()) => return Some(()),
            Err(newer) => newer.to_string(),
        },
        _ => "`version` must be the number of the file's format version, or be left out".to_owned(),
    };
    problems.add(&node.span, what, "");
    None
}

fn read_scenario(root: &Node, problems: &mut Problems) -> Option<Scenario> {
    let mut table = Table::of(root, "a scenario", problems)?;
    if let Some(node) = table.get("version") {
        // The keys of a newer file would only be reported as mistakes.
        check_version(node, problems)?;
    }
    let name = table.require("name", problems).and_then(|node| read_name(node, problems));
    let title = table.require("title", problems).and_then(|node| values::text(node, "title", problems));
    let timed = table.flag("timed", problems).unwrap_or(false);
    let setup_node = table.get("setup");
    let mut setup = setup_node.map_or_else(Setup::default, |node| setup::setup(node, problems));
    if let Some(node) = setup_node {
        if setup.replica.len() > values::MAX_NAMES {
            let what = format!("`setup.replica` has {} entries", setup.replica.len());
            let span = node.find("replica").unwrap_or_else(|| node.span.clone());
            problems.add(&span, what, format!("{} at most", values::MAX_NAMES));
            setup.replica.clear();
        }
        setup::check_conflicts(&setup, node, problems);
    }
    if let Some(node) = table.get("schedule") {
        setup.schedules = schedule::schedules(node, problems);
    }
    let step_nodes = step_nodes(&mut table, problems);
    let homework_node = table.get("homework");
    let homework = homework_node.and_then(|node| homework::homework(node, problems));
    let expect_entry = table.entry("expect");
    let expect = expect_entry.map_or_else(Expect::default, |entry| expect::expect(&entry.node, problems));
    let span = table.span.clone();
    places::report_unknown_keys(table, problems);

    let steps = read_steps(step_nodes, problems);
    for (step, node) in &steps {
        homework::check_step(&step.action, homework_node.is_some(), node, problems);
    }
    if step_nodes.is_empty() && !setup.cron {
        problems.add(
            &span,
            "this scenario has no steps",
            "at least one `[[step]]`, or `cron = true` and `gated = false` to start jobs by timer",
        );
    }
    let script = check_script(&setup, step_nodes, &steps, problems);
    if let Some(entry) = expect_entry {
        if setup.gated == Gated::No || timed {
            let what = "`[expect]` needs `gated = true`, because other runs are not deterministic";
            problems.add(&entry.span, what, "`gated = true` in `[setup]`, in a file without `timed = true`");
        }
        let named_replicas =
            expect.outcomes.keys().chain(expect.event.iter().filter_map(|event| event.event.replica.as_ref()));
        if let Some(script) = &script {
            check_replicas(script, named_replicas, &entry.node, problems);
        }
    }
    if let Some((script, node)) = script.as_ref().zip(setup_node) {
        check_replicas(script, setup.replica.keys(), node, problems);
    }
    let steps = steps.into_iter().map(|(step, _)| step).collect();
    Some(Scenario { name: name?, title: title?, timed, setup, steps, expect, homework })
}

/// The syntax nodes of the scenario's steps. If there are too many, reports that and leaves out the excess.
fn step_nodes<'n>(table: &mut Table<'n>, problems: &mut Problems) -> &'n [Node] {
    let nodes = match table.get("step") {
        None => &[],
        Some(Node { value: Value::List(items), .. }) => items.as_slice(),
        // Accept `[step]` instead of `[[step]]` if there is only one step.
        Some(only @ Node { value: Value::Table(_), .. }) => std::slice::from_ref(only),
        Some(other) => {
            problems.add(&other.span, "`step` must be a list of tables", "`[[step]]` before each step");
            &[]
        }
    };
    let limit = MAX_STEPS + nodes.iter().filter(|node| is_time_between_moves(node)).count().min(MAX_STEPS);
    if let Some(first_excess) = nodes.get(limit) {
        let what = format!("the scenario is too long: {} steps", nodes.len());
        problems.add(&first_excess.extent(), what, format!("{MAX_STEPS} steps at most"));
    }
    &nodes[..nodes.len().min(limit)]
}

/// Parses a scenario's name. Few characters are allowed, because the name is also used as a file name.
fn read_name(node: &Node, problems: &mut Problems) -> Option<String> {
    let name = values::text(node, "name", problems)?;
    let is_valid = !name.is_empty()
        && name.len() <= 64
        && name.chars().all(|c| c.is_ascii_lowercase() || c.is_ascii_digit() || c == '-');
    if !is_valid {
        let words = name.split(|c: char| !c.is_ascii_alphanumeric()).filter(|word| !word.is_empty());
        let suggestion = words.map(str::to_ascii_lowercase).collect::<Vec<_>>().join("-");
        let suggestion = if suggestion.is_empty() || suggestion.len() > 64 {
            String::new()
        } else {
            format!(", such as `{suggestion}`")
        };
        let allowed = format!("a name of up to 64 lower-case letters, digits and `-`{suggestion}");
        problems.add(&node.span, format!("`name` is {name:?}"), allowed);
    }
    is_valid.then_some(name)
}

/// A saved session may have such a step after each move, so they do not count towards [`MAX_STEPS`].
fn is_time_between_moves(step: &Node) -> bool {
    matches!(&step.value, Value::Table(entries) if entries.iter().any(|entry| entry.key == "pass_time"))
}

fn read_steps<'n>(nodes: &'n [Node], problems: &mut Problems) -> Vec<(Step, &'n Node)> {
    let mut steps = Vec::new();
    for node in nodes {
        if !problems.has_room_at(&node.span) {
            break;
        }
        steps.extend(action::read_action(node, problems).map(|action| (Step { span: node.extent(), action }, node)));
    }
    steps
}

/// Simulates the steps in order, and reports each one that is impossible after the earlier ones. `nodes` has the syntax
/// nodes of all steps, and `steps` has only those that parsed successfully.
///
/// Gives up and returns `None` after too many errors or too many replicas. The scenario is refused in both cases.
fn check_script(
    setup: &Setup,
    nodes: &[Node],
    steps: &[(Step, &Node)],
    problems: &mut Problems,
) -> Option<ScriptState> {
    let mut script = ScriptState::new(setup);
    let mut steps = steps.iter().peekable();
    for node in nodes {
        let has_too_many_replicas = !problems.is_empty() && script.names().count() > Setup::MAX_REPLICAS;
        if has_too_many_replicas || !problems.has_room_at(&node.span) {
            return None;
        }
        let Some((step, _)) = steps.next_if(|(_, read)| std::ptr::eq(*read, node)) else {
            script.is_uncertain = true;
            continue;
        };
        for impossible in script.apply(&step.action) {
            let span = impossible.highlighted_word.and_then(|word| node.find(&word));
            let key = || node.find(step.action.name()).unwrap_or_else(|| node.span.clone());
            problems.add(&span.unwrap_or_else(key), impossible.what, impossible.allowed);
        }
    }
    Some(script)
}

/// Reports each of `names` that is never a replica of the scenario, at its first place in `node`.
fn check_replicas<'a>(
    script: &ScriptState,
    names: impl Iterator<Item = &'a String>,
    node: &Node,
    problems: &mut Problems,
) {
    let mut unknown: BTreeSet<&str> = names.map(String::as_str).filter(|name| !script.knows(name)).collect();
    node.visit_words(&mut |word, span| {
        if unknown.remove(word) && problems.has_room_at(span) {
            let suggestion = hint(word, script.names());
            problems.add(span, format!("no replica is called `{word}`{suggestion}"), list(script.names()));
        }
    });
}
