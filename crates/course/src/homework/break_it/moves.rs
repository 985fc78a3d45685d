//! Parses the moves that the learner wrote in TOML, such as `pause A`, and translates each into a scenario step. Every
//! scenario begins with an extra step that triggers the job.

use scenario::Scenario;
use scenario::read::node::{Node, Table, Value};
use scenario::read::problems::Problems;

use super::played;
use crate::homework::result::Mistake;
use crate::homework::toml_answer;

/// The parts of the exercise whose moves are run as scenarios. An answer may leave out the first.
pub const PARTS: [BreakPart; 2] = [
    BreakPart { name: "part1", puzzle: "break-set-nx", strategy: "redis-set-nx", can_elapse: true, fewest_moves: 4 },
    BreakPart { name: "part2", puzzle: "break-redlock", strategy: "redlock", can_elapse: false, fewest_moves: 5 },
];

/// The maximum number of moves in each part of the exercise.
const MAX_MOVES: usize = 20;

/// The maximum number of actions from the stage in each part, including the waits between them.
const MAX_STAGE_ACTIONS: usize = 120;

/// The lease is so long that it never expires by itself during a run, even on a slow machine.
const LEASE_MS: u64 = 600_000;

/// The multiple-choice answers for part 3, which asks why the guard `current-epoch` rejects a former holder's write.
pub const REASONS: [ReasonOption; 5] = [
    ReasonOption {
        name: "renewal",
        text: "A renews its lease in time.",
        is_right: false,
        explanation: "A is stopped just before its payment, so it does not renew its lease",
    },
    ReasonOption {
        name: "told",
        text: "A is told that it lost the lock, and stops.",
        is_right: false,
        explanation: "A is never told that it lost the lock, so it still sends its payment",
    },
    ReasonOption {
        name: "lock-row",
        text: "The bank reads the lock’s row, which changed when B got the lock.",
        is_right: true,
        explanation: "the bank compares A's fencing token with the one in the lock's row, which changed when B got \
            the lock",
    },
    ReasonOption {
        name: "written",
        text: "The bank has already seen a payment with a larger fencing token.",
        is_right: false,
        explanation: "it describes the check for the highest fencing token, which accepts a former holder's payment \
            if it arrives before the new holder's",
    },
    ReasonOption {
        name: "once",
        text: "This check makes any second payment impossible.",
        is_right: false,
        explanation: "the bank's check allows duplicates: a later holder has the current fencing token, and can pay \
            the same tick again",
    },
];

/// One part of the exercise: a lock that the learner must break by moving replicas and injecting faults.
#[derive(Debug)]
pub struct BreakPart {
    /// The name of the TOML table that holds this part's moves, such as `part1`.
    pub name: &'static str,
    /// The id of the puzzle in which this part is played on the stage.
    pub puzzle: &'static str,
    pub strategy: &'static str,
    /// Whether the learner may use the `elapse` move, which expires all leases.
    pub can_elapse: bool,
    /// The number of moves in the shortest known solution.
    pub fewest_moves: usize,
}

/// One of the multiple-choice answers in part 3 of the exercise.
#[derive(Clone, Copy, Debug)]
pub struct ReasonOption {
    pub name: &'static str,
    /// The answer as the form offers it.
    pub text: &'static str,
    pub is_right: bool,
    pub explanation: &'static str,
}

#[derive(Clone, Debug)]
pub struct BreakAnswer {
    /// For each of its [`parts`], the scenario built from the learner's moves, and the number of those moves.
    pub parts: Vec<(&'static BreakPart, Scenario, usize)>,
    /// The multiple-choice answer that the learner picked in part 3 of the exercise.
    pub because: ReasonOption,
}

/// The text of one submitted move, such as `pause A`, and its position in the file.
pub(super) struct SubmittedMove {
    pub text: String,
    pub span: std::ops::Range<usize>,
}

impl BreakAnswer {
    /// Parses the learner's submission. Returns the first error if it is invalid.
    pub fn read(text: &str) -> Result<BreakAnswer, Mistake> {
        toml_answer::read(text, "no moves", read_answer)
    }
}

/// The parts that this answer is shown and graded with.
pub fn parts(root: &Node) -> &'static [BreakPart] {
    let top_table = Table::of(root, "the file", &mut Problems::default());
    if top_table.is_some_and(|top_table| top_table.has(PARTS[0].name)) { &PARTS } else { &PARTS[1..] }
}

fn read_answer(root: &Node, problems: &mut Problems) -> Option<BreakAnswer> {
    let mut top_table = Table::of(root, "the file", problems)?;
    let required_parts = parts(root);
    let mut parts = Vec::new();
    for part in required_parts {
        let parsed = top_table.require(part.name, problems).and_then(|node| part.read(node, problems));
        parts.extend(parsed.map(|(scenario, moves)| (part, scenario, moves)));
    }
    let part3_table = top_table.require("part3", problems).and_then(|node| Table::of(node, "[part3]", problems));
    let because = part3_table.and_then(|mut table| {
        let because = table.require("because", problems).and_then(|node| read_reason(node, problems));
        table.done(problems);
        because
    });
    top_table.done(problems);
    (parts.len() == required_parts.len()).then_some(BreakAnswer { parts, because: because? })
}

impl BreakPart {
    /// The name of the part's test case in a result.
    pub fn case(&self) -> &'static str {
        self.name.trim_start_matches("part")
    }

    /// Reads this part's table, which has either written `moves` or actions that were `played` on the stage. Returns
    /// the scenario and the number of moves.
    pub fn read(&self, node: &Node, problems: &mut Problems) -> Option<(Scenario, usize)> {
        let mut table = Table::of(node, format!("[{}]", self.name), problems)?;
        let parsed = if table.has("played") {
            let actions = read_moves(table.get("played")?, "played", MAX_STAGE_ACTIONS, problems);
            played::scenario(self, &actions, problems).map(|scenario| {
                let count = played::in_words(&scenario).len();
                (scenario, count)
            })
        } else {
            let moves = table.require("moves", problems).map(|node| read_moves(node, "moves", MAX_MOVES, problems));
            moves.and_then(|moves| Some((scenario_from_moves(self, &moves, problems)?, moves.len())))
        };
        table.done(problems);
        parsed
    }

    /// The scenario file up to the first move.
    pub(super) fn scenario_header(&self) -> String {
        let BreakPart { name, strategy, .. } = self;
        let title = film::strategy_title(strategy).unwrap_or(strategy);
        format!(
            "name = \"homework-break-{name}\"\ntitle = \"Break it: {title}\"\n\
             [setup]\nstrategy = \"{strategy}\"\nreplicas = [\"A\", \"B\"]\n\
             lease_ms = {LEASE_MS}\nstore_timeout_ms = 2000\nnode_timeout_ms = 500\n\
             [expect]\neffects_per_slot = {{ min = 2 }}\nstale_effects = {{ min = 1 }}\n\
             [[step]]\nfire = {{ schedule = \"settle-invoices\" }}\n"
        )
    }
}

fn read_reason(node: &Node, problems: &mut Problems) -> Option<ReasonOption> {
    let options = REASONS.map(|reason| (reason.name, reason));
    toml_answer::option(node, &options, "`because` must be one of the reasons that the exercise lists", problems)
}

fn read_moves(node: &Node, key: &str, max: usize, problems: &mut Problems) -> Vec<SubmittedMove> {
    let Value::List(items) = &node.value else {
        problems.add(&node.span, format!("`{key}` must be a list of strings"), "`[\"A until effect\", \"elapse\"]`");
        return Vec::new();
    };
    if items.is_empty() || items.len() > max {
        problems.add(
            &node.span,
            format!("`{key}` has too few or too many entries: {}", items.len()),
            format!("1 to {max}"),
        );
    }
    let mut moves = Vec::new();
    for item in items.iter().take(max) {
        match &item.value {
            Value::Text(text) => moves.push(SubmittedMove { text: text.clone(), span: item.span.clone() }),
            _ => problems.add(&item.span, "a move must be a string", "`\"A done\"`"),
        }
    }
    moves
}

/// Builds a scenario from the moves. A move that is impossible after the earlier ones is reported with its position in
/// the file.
fn scenario_from_moves(part: &BreakPart, moves: &[SubmittedMove], problems: &mut Problems) -> Option<Scenario> {
    let mut text = part.scenario_header();
    let mut scenario = None;
    for submitted_move in moves {
        match move_to_step(part, &submitted_move.text) {
            Some(step) => text.push_str(&format!("[[step]]\n{step}\n")),
            None => {
                problems.add(
                    &submitted_move.span,
                    format!("`{}` is not a move", submitted_move.text),
                    allowed_moves(part),
                );
                return None;
            }
        }
        match Scenario::parse(&text) {
            Ok(valid) => scenario = Some(valid),
            Err(parse_problems) => {
                let what = parse_problems.into_iter().next().map_or_else(String::new, |problem| problem.what);
                problems.add(
                    &submitted_move.span,
                    format!("`{}` cannot be done here: {what}", submitted_move.text),
                    "",
                );
                return None;
            }
        }
    }
    scenario
}

fn allowed_moves(part: &BreakPart) -> String {
    let mut forms = vec!["`A until effect`", "`A done`", "`pause A`", "`resume A`"];
    forms.extend(if part.can_elapse { &["`elapse`"][..] } else { &["`hold A 1 2`", "`jump 3`"][..] });
    forms.join(", ") + "; the replica can be `A` or `B`, and the gate after `until` can be `enter`, `effect` or `leave`"
}

/// Translates a move such as `pause A` into a scenario step in TOML. Returns `None` if the move is malformed, or not
/// allowed in `part`.
fn move_to_step(part: &BreakPart, text: &str) -> Option<String> {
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
