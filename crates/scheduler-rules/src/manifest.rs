//! Reads `aegis.toml`, the file that says how to start an application. It uses the parser of scenario files, and so
//! forgives the same typing slips.

use std::num::NonZeroU16;

use domain::application::{JobPromise, Profile, Store, StoreSet};
use domain::item;
use scenario::FileProblem;
use scenario::read::node::{Node, Table, Value};
use scenario::read::problems::Problems;
use scenario::read::values;

pub const FILE: &str = "aegis.toml";
pub const MAX_BYTES: usize = 128 << 10;
/// The variables that tell the application's own store its folder and its port, and the application that port.
pub const STORE_FOLDER: &str = "AEGIS_STORE_FOLDER";
pub const STORE_PORT: &str = "AEGIS_STORE_PORT";
/// The variable that tells the command `enqueue` the id of the new item.
pub const ITEM: &str = "AEGIS_ITEM";

const MAX_START_S: u16 = 900;
const MAX_COMMANDS: usize = 8;
const MAX_PERIOD_S: u16 = 300;
const MAX_RECOVER_S: u16 = 600;
const DEFAULT_RECOVER_S: u16 = 30;
/// The least time between two additions of items for a poller, which leaves room for a strike between them.
const MIN_ENQUEUE_PERIOD_S: u16 = 6;

/// Words that mean something only to a shell.
const SHELL_OPERATORS: [&str; 6] = ["&&", "||", "|", ";", "&", "<"];
/// Commands that only a shell has.
const SHELL_BUILTINS: [&str; 2] = ["cd", "source"];
/// Programs that run no application unless they get an argument.
const LAUNCHERS: [&str; 10] = ["bash", "go", "java", "node", "npm", "pnpm", "python", "python3", "sh", "yarn"];

/// Stores that users are likely to name, although the lab does not have them.
const UNSUPPORTED_STORES: [&str; 8] =
    ["cassandra", "mariadb", "mongo", "mongodb", "mssql", "mysql", "oracle", "sqlserver"];
const OTHER_STORE_HINT: &str = "store = \"other\", and at the end of the file a table [other_store] whose `run` starts it. \
    `aegis app example spring-shedlock-mariadb demo` writes a whole example";
const MONGO_HINT: &str = r#"store = "other", and at the end of the file a table [other_store] with a line such as run = "mongod --dbpath ${AEGIS_STORE_FOLDER} --port ${AEGIS_STORE_PORT}""#;

/// A program and its arguments.
pub type CommandLine = Vec<String>;

#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Manifest {
    pub profile: Profile,
    /// Runs once, before all runs.
    pub setup: Option<CommandLine>,
    /// Adds one item for a poller.
    pub enqueue: Option<CommandLine>,
    /// A replica is one process of each of these.
    pub run: Vec<CommandLine>,
    pub other_store: Option<StoreCommands<CommandLine>>,
    /// How long a replica may take to start.
    pub start_s: Option<u16>,
    /// The items that are due at every tick.
    pub items: Vec<String>,
}

/// The commands of a store that the lab does not have.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct StoreCommands<C> {
    /// Fills the store's empty folder. Runs once, before `setup`.
    pub prepare: Option<C>,
    pub run: C,
}

impl Manifest {
    pub fn parse(text: &str) -> Result<Manifest, Vec<FileProblem>> {
        let mut problems = Problems::default();
        let root = Node::of_toml(text, &mut problems);
        let manifest = if problems.is_empty() { read_manifest(&root, &mut problems) } else { None };
        manifest.filter(|_| problems.is_empty()).ok_or_else(|| problems.in_text(text))
    }
}

fn read_manifest(root: &Node, problems: &mut Problems) -> Option<Manifest> {
    let mut file = Table::of(root, "the file", problems)?;
    let store_node = required_key(&mut file, "store", r#"store = "postgres", "redis", "other" or "none""#, problems);
    let store = store_node.and_then(|node| read_stores(node, problems));
    let other_store_node = file.get("other_store");
    match (store_node.zip(store), other_store_node) {
        (Some((node, store)), None) if store.contains(Store::Other) => {
            problems.add(&node.span, "the file does not say how to start the other store", OTHER_STORE_HINT);
        }
        (Some((node, store)), Some(_)) if !store.contains(Store::Other) => {
            let example = r#"store = "other", or a list such as ["other", "redis"]"#;
            problems.add(&node.span, "the file has [other_store], but `store` does not name it", example);
        }
        _ => {}
    }
    let other_store = other_store_node.and_then(|node| read_store_commands(node, problems));
    let setup = file.get("setup").and_then(|node| read_command(node, "setup", problems));
    let run = required_key(&mut file, "run", r#"a line such as run = ["java -jar target/app.jar"]"#, problems)
        .and_then(|node| read_commands(node, problems));
    let enqueue_node = file.get("enqueue");
    let enqueue = enqueue_node.and_then(|node| read_command(node, "enqueue", problems));
    let is_poller = enqueue_node.is_some();
    let period_s = if is_poller {
        // An item may wait for a whole interval of the poller, and must then be paid before the next ones come.
        let poll_s = file.get("period_s").and_then(|node| read_period(node, problems));
        Some(MIN_ENQUEUE_PERIOD_S.max(2 * poll_s.unwrap_or(0)))
    } else {
        let example = "the job's period in seconds, as in period_s = 10; or `enqueue`, if it drains a table or a queue";
        required_key(&mut file, "period_s", example, problems).and_then(|node| read_period(node, problems))
    };
    let promises = JobPromise::ALL.map(|promise| (promise.name(), promise));
    let promise = file.get("promise").and_then(|node| values::word(node, "promise", &promises, problems));
    let is_aligned = file.get("aligned").and_then(|node| values::flag(node, "aligned", problems));
    let recover_s =
        file.get("recover_s").and_then(|node| values::number(node, "recover_s", 1..=MAX_RECOVER_S, problems));
    let start_s = file.get("start_s").and_then(|node| values::number(node, "start_s", 1..=MAX_START_S, problems));
    let items_node = file.get("items");
    let items = items_node.map(|node| read_items(node, problems)).unwrap_or_default();
    if let Some(node) = items_node.filter(|_| is_poller) {
        problems.add(&node.span, "with `enqueue`, Aegis names the items itself, so leave `items` out", "");
    }
    file.done(problems);
    let profile = Profile {
        store: store?,
        period_s: NonZeroU16::new(period_s?)?,
        is_aligned: is_poller || is_aligned.unwrap_or(true),
        recover_s: recover_s.unwrap_or(DEFAULT_RECOVER_S),
        promise,
        is_poller,
    };
    Some(Manifest { profile, setup, enqueue, run: run?, other_store, start_s, items })
}

fn read_period(node: &Node, problems: &mut Problems) -> Option<u16> {
    if let Value::Int(seconds) = node.value
        && seconds > MAX_PERIOD_S.into()
    {
        let what = format!(
            "`period_s` is {seconds}, but the test waits for real ticks. Let a nightly or hourly job run about every 10 s \
             for the test, and write period_s = 10"
        );
        problems.add(&node.span, what, format!("1 to {MAX_PERIOD_S}"));
        return None;
    }
    values::number(node, "period_s", 1..=MAX_PERIOD_S, problems)
}

/// A single value stands for a list of one.
fn elements(node: &Node) -> &[Node] {
    if let Value::List(elements) = &node.value { elements } else { std::slice::from_ref(node) }
}

fn read_stores(node: &Node, problems: &mut Problems) -> Option<StoreSet> {
    let words = Store::ALL.map(|store| (store.name(), store));
    let store = |node: &Node| match &node.value {
        Value::Text(name) if UNSUPPORTED_STORES.contains(&name.to_lowercase().as_str()) => {
            let example = if name.to_lowercase().starts_with("mongo") { MONGO_HINT } else { OTHER_STORE_HINT };
            problems.add(&node.span, format!("the lab has no {name}, but it can start yours"), example);
            None
        }
        Value::Text(names) if names.contains(',') => {
            problems.add(&node.span, "several stores need a list", r#"store = ["postgres", "redis"]"#);
            None
        }
        _ => values::word(node, "store", &words, problems),
    };
    let stores: Vec<Store> = elements(node).iter().map(store).collect::<Option<_>>()?;
    if stores.len() > 1 && stores.contains(&Store::None) {
        problems.add(&node.span, "`none` cannot stand beside another store", "");
    }
    Some(stores.into_iter().collect())
}

fn read_store_commands(node: &Node, problems: &mut Problems) -> Option<StoreCommands<CommandLine>> {
    let mut table = Table::of(node, "[other_store]", problems)?;
    let mut read_single_command = |node: &Node, key| match elements(node) {
        [only] => read_command(only, key, problems),
        _ => read_command(node, key, problems),
    };
    let prepare = table.get("prepare").and_then(|node| read_single_command(node, "prepare"));
    let run = table.get("run").map(|node| read_single_command(node, "run"));
    if run.is_none() {
        problems.add(&node.span, "[other_store] needs `run`", OTHER_STORE_HINT);
    }
    for key in ["setup", "enqueue", "period_s", "promise", "aligned", "recover_s", "start_s", "items"] {
        // `get` alone would offer the key among those that the table allows.
        if table.has(key)
            && let Some(node) = table.get(key)
        {
            problems.add(&node.span, format!("`{key}` must stand above the line [other_store]"), "");
        }
    }
    table.done(problems);
    Some(StoreCommands { prepare, run: run.flatten()? })
}

fn read_items(node: &Node, problems: &mut Problems) -> Vec<String> {
    let count = elements(node).len();
    if count > item::MAX_PER_TICK {
        problems.add(&node.span, format!("`items` has {count} names"), format!("at most {}", item::MAX_PER_TICK));
        return Vec::new();
    }

    let mut items = Vec::new();
    for node in elements(node) {
        if !matches!(node.value, Value::Text(_)) {
            problems.add(&node.span, "`items` must list names", r#"items = ["invoice-1", "invoice-2"]"#);
            continue;
        }
        let Some(name) = values::text(node, "items", problems) else { continue };
        if !item::is_valid(&name) {
            problems.add(
                &node.span,
                format!("{name:?} cannot be the name of an item"),
                format!("1 to {} bytes on one line", item::MAX_BYTES),
            );
        } else if items.contains(&name) {
            problems.add(&node.span, format!("`items` lists {name:?} twice"), "");
        }
        items.push(name);
    }
    items
}

fn required_key<'n>(
    file: &mut Table<'n>,
    key: &'static str,
    example: &str,
    problems: &mut Problems,
) -> Option<&'n Node> {
    let node = file.get(key);
    if node.is_none() {
        problems.add(&file.span, format!("the file needs `{key}`"), example);
    }
    node
}

fn read_commands(node: &Node, problems: &mut Problems) -> Option<Vec<CommandLine>> {
    let Value::List(items) = &node.value else { return Some(vec![read_command(node, "run", problems)?]) };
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
    items.iter().map(|item| read_command(item, "run", problems)).collect()
}

/// Whether a text looks like an option or a file name, rather than a command.
fn is_an_argument(text: &str) -> bool {
    text.starts_with('-') || (text.contains('.') && !text.contains([' ', '/']))
}

fn is_operator(word: &str) -> bool {
    SHELL_OPERATORS.contains(&word) || word.starts_with('>') || word.starts_with("2>")
}

/// Splits a command into words as a shell would, but expands nothing.
fn read_command(node: &Node, key: &str, problems: &mut Problems) -> Option<CommandLine> {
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
    let built_in = words.first().filter(|word| SHELL_BUILTINS.contains(&word.as_str()));
    if let Some(operator) = built_in.or(operator) {
        let quoted = shlex::try_quote(&text).unwrap_or_default();
        let what = format!("no shell runs the command, so `{operator}` does not work");
        problems.add(&node.span, what, format!("a script, or sh -c {quoted}"));
        return None;
    }
    Some(words)
}
