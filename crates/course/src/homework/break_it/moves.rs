//! Parses the moves that the learner wrote in TOML, such as `pause A`, and translates each into a scenario step. Every
//! scenario begins with an extra step that triggers the job.

use scenario::Scenario;
use scenario::read::node::{Node, Table, Value};
use scenario::read::problems::Problems;

use crate::homework::result::Mistake;

/// The parts of the exercise whose moves are run as scenarios.
pub const PARTS: [Part; 2] = [
    Part { name: "part1", strategy: "redis-set-nx", can_elapse: true, fewest_moves: 4 },
    Part { name: "part2", strategy: "redlock", can_elapse: false, fewest_moves: 5 },
];

/// The maximum number of moves in each part of the exercise.
const MAX_MOVES: usize = 20;

/// The lease is so long that it never expires by itself during a run, even on a slow machine.
const LEASE_MS: u64 = 600_000;

/// The multiple-choice answers for part 3, which asks why the guard `current-epoch` rejects a former holder's write.
const REASONS: [Reason; 5] = [
    Reason {
        name: "lock-row",
        is_right: true,
        explanation: "the bank compares A's fencing token with the one in the lock's row, which changed when B got the lock",
    },
    Reason { name: "renewal", is_right: false, explanation: "A waits at a gate, so it does not renew its lease" },
    Reason {
        name: "told",
        is_right: false,
        explanation: "A is never told that it lost the lock, so it still sends its payment",
    },
    Reason {
        name: "written",
        is_right: false,
        explanation: "you chose the description of the check `max-seen`, which accepts a former holder's write if it \
            arrives before the new holder's",
    },
    Reason {
        name: "once",
        is_right: false,
        explanation: "the bank's check allows duplicates, because a later lock holder has the current fencing token \
            and can pay for the same tick again",
    },
];

#[derive(Debug)]
pub struct Part {
    /// The name of the TOML table that holds this part's moves, such as `part1`.
    pub name: &'static str,
    pub strategy: &'static str,
    /// Whether the learner may use the `elapse` move, which expires all leases.
    pub can_elapse: bool,
    /// The number of moves in the shortest known solution.
    pub fewest_moves: usize,
}

/// One of the multiple-choice answers in part 3 of the exercise.
#[derive(Clone, Copy, Debug)]
pub struct Reason {
    pub name: &'static str,
    pub is_right: bool,
    pub explanation: &'static str,
}

#[derive(Clone, Debug)]
pub struct BreakAnswer {
    /// For each entry of [`PARTS`], the scenario built from the learner's moves, and the number of those moves.
    pub parts: Vec<(Scenario, usize)>,
    /// The multiple-choice answer that the learner picked in part 3 of the exercise.
    pub because: Reason,
}

/// The text of one submitted move, such as `pause A`, and its position in the file.
struct SubmittedMove {
    text: String,
    span: std::ops::Range<usize>,
}

impl BreakAnswer {
    /// Parses the learner's submission. Returns the first error if it is invalid.
    pub fn read(text: &str) -> Result<BreakAnswer, Mistake> {
        let mut problems = Problems::default();
        let root = Node::of_toml(text, &mut problems);
        let read = if problems.is_empty() { answer(&root, &mut problems) } else { None };
        match (read, problems.in_text(text).into_iter().next()) {
            (Some(read), None) => Ok(read),
            (_, Some(problem)) => Err(Mistake::of(problem)),
            // The fallback is never used, because the parser records an error whenever it returns `None`.
            (None, None) => Err(Mistake { message: "no moves".to_owned(), ..Mistake::default() }),
        }
    }
}

fn answer(root: &Node, problems: &mut Problems) -> Option<BreakAnswer> {
    let mut top = Table::of(root, "the file", problems)?;
    let mut parts = Vec::new();
    for part in &PARTS {
        let table =
            top.need(part.name, problems).and_then(|node| Table::of(node, format!("[{}]", part.name), problems));
        let Some(mut table) = table else { continue };
        let moves = table.need("moves", problems).map(|node| read_moves(node, problems)).unwrap_or_default();
        table.done(problems);
        parts.extend(scenario(part, &moves, problems).map(|scenario| (scenario, moves.len())));
    }
    let third = top.need("part3", problems).and_then(|node| Table::of(node, "[part3]", problems));
    let because = third.and_then(|mut table| {
        let because = table.need("because", problems).and_then(|node| reason(node, problems));
        table.done(problems);
        because
    });
    top.done(problems);
    (parts.len() == PARTS.len()).then_some(BreakAnswer { parts, because: because? })
}

fn reason(node: &Node, problems: &mut Problems) -> Option<Reason> {
    let found = match &node.value {
        Value::Text(text) => REASONS.into_iter().find(|reason| reason.name == text),
        _ => None,
    };
    if found.is_none() {
        let names: Vec<String> = REASONS.iter().map(|reason| format!("`\"{}\"`", reason.name)).collect();
        problems.add(&node.span, "`because` must be one of the reasons that the exercise lists", names.join(", "));
    }
    found
}

fn read_moves(node: &Node, problems: &mut Problems) -> Vec<SubmittedMove> {
    let Value::List(items) = &node.value else {
        problems.add(&node.span, "`moves` must be a list of strings", "`[\"A until effect\", \"elapse\"]`");
        return Vec::new();
    };
    if items.is_empty() || items.len() > MAX_MOVES {
        problems.add(
            &node.span,
            format!("`moves` has too few or too many entries: {}", items.len()),
            format!("1 to {MAX_MOVES}"),
        );
    }
    let mut moves = Vec::new();
    for item in items.iter().take(MAX_MOVES) {
        match &item.value {
            Value::Text(text) => moves.push(SubmittedMove { text: text.clone(), span: item.span.clone() }),
            _ => problems.add(&item.span, "a move must be a string", "`\"A done\"`"),
        }
    }
    moves
}

/// Builds a scenario from the moves. A move that is impossible after the earlier ones is reported with its position in
/// the file.
fn scenario(part: &Part, moves: &[SubmittedMove], problems: &mut Problems) -> Option<Scenario> {
    let mut text = format!(
        "name = \"homework-break-{}\"\ntitle = \"Break it: {}\"\n[setup]\nstrategy = \"{}\"\nreplicas = [\"A\", \"B\"]\n\
         lease_ms = {LEASE_MS}\nstore_timeout_ms = 2000\nnode_timeout_ms = 500\n\
         [expect]\neffects_per_slot = {{ min = 2 }}\nstale_effects = {{ min = 1 }}\n\
         [[step]]\nfire = {{ schedule = \"settle-invoices\" }}\n",
        part.name, part.strategy, part.strategy
    );
    let mut scenario = None;
    for one in moves {
        match step(part, &one.text) {
            Some(step) => text.push_str(&format!("[[step]]\n{step}\n")),
            None => {
                problems.add(&one.span, format!("`{}` is not a move", one.text), allowed_moves(part));
                return None;
            }
        }
        match Scenario::parse(&text) {
            Ok(valid) => scenario = Some(valid),
            Err(found) => {
                let what = found.into_iter().next().map_or_else(String::new, |problem| problem.what);
                problems.add(&one.span, format!("`{}` cannot be done here: {what}", one.text), "");
                return None;
            }
        }
    }
    scenario
}

fn allowed_moves(part: &Part) -> String {
    let mut forms = vec!["`A until effect`", "`A done`", "`pause A`", "`resume A`"];
    forms.extend(if part.can_elapse { &["`elapse`"][..] } else { &["`hold A 1 2`", "`jump 3`"][..] });
    forms.join(", ") + "; the replica can be `A` or `B`, and the gate after `until` can be `enter`, `effect` or `leave`"
}

/// Translates a move such as `pause A` into a scenario step in TOML. Returns `None` if the move is malformed, or not
/// allowed in `part`.
fn step(part: &Part, text: &str) -> Option<String> {
    let words: Vec<&str> = text.split_whitespace().collect();
    let is_replica = |name: &&str| matches!(*name, "A" | "B");
    let node = |number: &str| number.parse::<u8>().ok().filter(|n| (1..=5).contains(n));
    match words.as_slice() {
        [name, "done"] if is_replica(name) => {
            Some(format!("advance = {{ replica = \"{name}\", until = \"done\", limit_ms = 15000 }}"))
        }
        [name, "until", gate @ ("enter" | "effect" | "leave")] if is_replica(name) => {
            Some(format!("advance = {{ replica = \"{name}\", until = \"{gate}\", limit_ms = 15000 }}"))
        }
        ["pause", name] if is_replica(name) => Some(format!("pause = \"{name}\"")),
        ["resume", name] if is_replica(name) => Some(format!("resume = \"{name}\"")),
        ["elapse"] if part.can_elapse => Some(format!("elapse = {{ ms = {} }}", LEASE_MS + 1000)),
        ["jump", number] if !part.can_elapse => {
            let node = node(number)?;
            Some(format!("node = {{ clock_shift = \"redis-{node}\", ms = {} }}", LEASE_MS + 1000))
        }
        ["hold", name, numbers @ ..] if is_replica(name) && !part.can_elapse && !numbers.is_empty() => {
            let nodes: Option<Vec<String>> =
                numbers.iter().map(|number| Some(format!("\"redis-{}\"", node(number)?))).collect();
            Some(format!("hold = {{ replica = \"{name}\", endpoint = [{}], what = \"request\" }}", nodes?.join(", ")))
        }
        _ => None,
    }
}
