//! Reads `aegis.toml`, the file that says how to start an application. It uses the parser of scenario files, and so
//! forgives the same typing slips.

use std::num::NonZeroU16;

use locks::application::{Profile, Store};
use scenario::Problem;
use scenario::cron::foreign::is_kubernetes;
use scenario::read::node::{Node, Table, Value};
use scenario::read::problems::Problems;
use scenario::read::values;

pub const FILE: &str = "aegis.toml";
pub const MAX_BYTES: usize = 16 << 10;

const MAX_COMMANDS: usize = 8;
const MAX_PERIOD_S: u16 = 300;
const MAX_RECOVER_S: u16 = 600;
const DEFAULT_RECOVER_S: u16 = 30;

/// Words that mean something only to a shell.
const OPERATORS: [&str; 6] = ["&&", "||", "|", ";", "&", "<"];
/// Commands that only a shell has.
const BUILT_IN: [&str; 2] = ["cd", "source"];
/// Programs that run no application unless they get an argument.
const LAUNCHERS: [&str; 10] = ["bash", "go", "java", "node", "npm", "pnpm", "python", "python3", "sh", "yarn"];

const KUBERNETES: &str = "this is a Kubernetes manifest, which Aegis does not read. It starts your program itself, \
    without a cluster: write an aegis.toml with `aegis app example FOLDER`, and put the container's command into `run`";

/// A program and its arguments.
pub type Command = Vec<String>;

#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Manifest {
    pub profile: Profile,
    /// Runs once, before all runs.
    pub setup: Option<Command>,
    /// A replica is one process of each of these.
    pub run: Vec<Command>,
}

impl Manifest {
    pub fn parse(text: &str) -> Result<Manifest, Vec<Problem>> {
        let mut problems = Problems::default();
        let root = Node::of_toml(text, &mut problems);
        if !problems.is_empty() && is_kubernetes(text) {
            problems = Problems::default();
            problems.add(&(0..0), KUBERNETES, "");
        }
        let manifest = if problems.is_empty() { read(&root, &mut problems) } else { None };
        manifest.filter(|_| problems.is_empty()).ok_or_else(|| problems.in_text(text))
    }
}

fn read(root: &Node, problems: &mut Problems) -> Option<Manifest> {
    let mut file = Table::of(root, "the file", problems)?;
    let stores = Store::ALL.map(|store| (store.name(), store));
    let store = need(&mut file, "store", r#"store = "postgres", "redis" or "none""#, problems)
        .and_then(|node| values::word(node, "store", &stores, problems));
    let setup = file.get("setup").and_then(|node| command(node, "setup", problems));
    let run = need(&mut file, "run", r#"a line such as run = ["java -jar target/app.jar"]"#, problems)
        .and_then(|node| commands(node, problems));
    let period_s = need(&mut file, "period_s", "the job's period in seconds, as in period_s = 10", problems)
        .and_then(|node| values::number(node, "period_s", 1..=MAX_PERIOD_S, problems));
    let is_aligned = file.get("aligned").and_then(|node| values::flag(node, "aligned", problems));
    let recover_s =
        file.get("recover_s").and_then(|node| values::number(node, "recover_s", 1..=MAX_RECOVER_S, problems));
    file.done(problems);
    let profile = Profile {
        store: store?,
        period_s: NonZeroU16::new(period_s?)?,
        is_aligned: is_aligned.unwrap_or(true),
        recover_s: recover_s.unwrap_or(DEFAULT_RECOVER_S),
    };
    Some(Manifest { profile, setup, run: run? })
}

fn need<'n>(file: &mut Table<'n>, key: &'static str, example: &str, problems: &mut Problems) -> Option<&'n Node> {
    let node = file.get(key);
    if node.is_none() {
        problems.add(&file.span, format!("the file needs `{key}`"), example);
    }
    node
}

fn commands(node: &Node, problems: &mut Problems) -> Option<Vec<Command>> {
    let Value::List(items) = &node.value else { return Some(vec![command(node, "run", problems)?]) };
    let texts: Vec<String> = items.iter().map(|item| values::text(item, "run", problems)).collect::<Option<_>>()?;
    if texts.windows(2).any(|pair| LAUNCHERS.contains(&pair[0].as_str()) || is_an_argument(&pair[1])) {
        let joined = shlex::try_join(texts.iter().map(String::as_str)).unwrap_or_default();
        problems.add(&node.span, "each item of `run` is a whole command, not one word", format!("run = [{joined:?}]"));
        return None;
    }
    if !(1..=MAX_COMMANDS).contains(&items.len()) {
        problems.add(&node.span, format!("`run` has {} commands", items.len()), format!("1 to {MAX_COMMANDS}"));
        return None;
    }
    items.iter().map(|item| command(item, "run", problems)).collect()
}

/// Whether a text looks like an option or a file name, rather than a command.
fn is_an_argument(text: &str) -> bool {
    text.starts_with('-') || (text.contains('.') && !text.contains([' ', '/']))
}

fn is_operator(word: &str) -> bool {
    OPERATORS.contains(&word) || word.starts_with('>') || word.starts_with("2>")
}

/// Splits a command into words as a shell would, but expands nothing.
fn command(node: &Node, key: &str, problems: &mut Problems) -> Option<Command> {
    let text = values::text(node, key, problems)?;
    let Some(words) = shlex::split(&text).filter(|words| !words.is_empty()) else {
        problems.add(&node.span, format!("the command of `{key}` is empty, or has an unclosed quote"), "");
        return None;
    };
    if words[0].contains('=') {
        problems.add(
            &node.span,
            "no shell runs the command, so it cannot begin with a variable",
            format!("env {text}"),
        );
        return None;
    }
    let has_bare_operator = text.split_whitespace().any(is_operator);
    let operator = words.iter().find(|word| has_bare_operator && is_operator(word));
    let built_in = words.first().filter(|word| BUILT_IN.contains(&word.as_str()));
    if let Some(operator) = built_in.or(operator) {
        let quoted = shlex::try_quote(&text).unwrap_or_default();
        let what = format!("no shell runs the command, so `{operator}` does not work");
        problems.add(&node.span, what, format!("a script, or sh -c {quoted}"));
        return None;
    }
    Some(words)
}
