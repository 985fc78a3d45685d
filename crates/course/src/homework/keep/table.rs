//! Parses the learner's transition table from TOML. The table says how a lock holder reacts to timers and replies.
//! Errors carry a line and column.

use scenario::read::node::{Node, Table as Entries, Value};
use scenario::read::problems::Problems;

use crate::homework::result::Mistake;

/// The state that a lock holder enters after a timer fires or the store replies.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Target {
    /// The replica ignores the store's reply. If this reaction is chosen for a timer, the timer is never set.
    Ignore,
    /// The replica stays in the critical section, and waits until the next renewal is due.
    Holding,
    /// Like [`Target::Holding`], but also recomputes the deadline. [`Base`] selects when the new lease starts.
    HoldingWithNewDeadline,
    /// The replica stays in the critical section, and sends a renewal.
    Renewing,
    /// The replica leaves the critical section.
    Stopped,
}

impl Target {
    const ALL: [(&'static str, Target); 5] = [
        ("Holding", Target::Holding),
        ("Holding+", Target::HoldingWithNewDeadline),
        ("Renewing", Target::Renewing),
        ("Stopped", Target::Stopped),
        ("-", Target::Ignore),
    ];
}

/// The moment at which the holder assumes that its lease started.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Base {
    /// The lease counts from when the holder sent its request.
    Sent,
    /// The lease counts from when the holder read the reply.
    Answered,
}

/// The learner's transition table and timer settings. All durations are in ticks.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Table {
    /// The safety margin: the holder's deadline is this many ticks before the lease ends.
    pub margin: u8,
    /// The holder renews the lease this many ticks after its last request to the store.
    pub renew_every: u8,
    /// How many ticks the holder waits for the store's reply to a renewal.
    pub timeout: u8,
    pub base: Base,
    /// The reaction in `Holding` when the next renewal is due.
    pub renew_due: Target,
    /// The reaction in `Holding` when the deadline is reached.
    pub holding_deadline: Target,
    /// The reaction in `Renewing` when the store has extended the lease.
    pub ok: Target,
    /// The reaction in `Renewing` when the store updated zero rows, because the holder has lost the lock.
    pub zero: Target,
    /// The reaction in `Renewing` when the renewal fails with an error.
    pub error: Target,
    /// The reaction in `Renewing` when the renewal times out.
    pub timed_out: Target,
    /// The reaction in `Renewing` when the deadline is reached.
    pub renewing_deadline: Target,
}

impl Table {
    /// Parses the learner's transition table. Returns the first error if it is invalid.
    pub fn read(text: &str) -> Result<Table, Mistake> {
        let mut problems = Problems::default();
        let root = Node::of_toml(text, &mut problems);
        let table = if problems.is_empty() { table(&root, &mut problems) } else { None };
        match (table, problems.in_text(text).into_iter().next()) {
            (Some(table), None) => Ok(table),
            (_, Some(problem)) => Err(Mistake::of(problem)),
            // The fallback is never used, because the parser records an error whenever it returns `None`.
            (None, None) => Err(Mistake { message: "the table is empty".to_owned(), ..Mistake::default() }),
        }
    }
}

fn table(root: &Node, problems: &mut Problems) -> Option<Table> {
    let mut top = Entries::of(root, "the file", problems)?;
    let margin = ticks(&mut top, "margin", 0, problems);
    let renew_every = ticks(&mut top, "renew_every", 1, problems);
    let timeout = ticks(&mut top, "timeout", 1, problems);
    let base = base(&mut top, problems);
    let holding = top.need("Holding", problems).and_then(|node| Entries::of(node, "[Holding]", problems));
    let renewing = top.need("Renewing", problems).and_then(|node| Entries::of(node, "[Renewing]", problems));
    top.done(problems);
    let (mut holding, mut renewing) = (holding?, renewing?);
    let renew_due = target(&mut holding, "renew_due", problems);
    let holding_deadline = target(&mut holding, "deadline", problems);
    holding.done(problems);
    let ok = target(&mut renewing, "ok", problems);
    let zero = target(&mut renewing, "zero", problems);
    let error = target(&mut renewing, "error", problems);
    let timed_out = target(&mut renewing, "timeout", problems);
    let renewing_deadline = target(&mut renewing, "deadline", problems);
    renewing.done(problems);
    Some(Table {
        margin: margin?,
        renew_every: renew_every?,
        timeout: timeout?,
        base: base?,
        renew_due: renew_due?,
        holding_deadline: holding_deadline?,
        ok: ok?,
        zero: zero?,
        error: error?,
        timed_out: timed_out?,
        renewing_deadline: renewing_deadline?,
    })
}

/// The upper limit of `margin`, `renew_every` and `timeout`: twice the lease.
const MAX_TICKS: u8 = 12;

fn ticks(table: &mut Entries, key: &'static str, min: u8, problems: &mut Problems) -> Option<u8> {
    let node = table.need(key, problems)?;
    let found = match node.value {
        Value::Int(n) => u8::try_from(n).ok().filter(|n| (min..=MAX_TICKS).contains(n)),
        _ => None,
    };
    if found.is_none() {
        problems.add(&node.span, format!("`{key}` must be a number of seconds"), format!("{min} to {MAX_TICKS}"));
    }
    found
}

fn base(table: &mut Entries, problems: &mut Problems) -> Option<Base> {
    let node = table.need("base", problems)?;
    match &node.value {
        Value::Text(text) if text == "sent" => Some(Base::Sent),
        Value::Text(text) if text == "answered" => Some(Base::Answered),
        _ => {
            problems.add(
                &node.span,
                "`base` must name the moment from which the lease is counted",
                "`\"sent\"`, `\"answered\"`",
            );
            None
        }
    }
}

fn target(table: &mut Entries, key: &'static str, problems: &mut Problems) -> Option<Target> {
    let node = table.need(key, problems)?;
    let found = match &node.value {
        Value::Text(text) => Target::ALL.iter().find(|(name, _)| name == text).map(|(_, target)| *target),
        _ => None,
    };
    if found.is_none() {
        let names: Vec<String> = Target::ALL.iter().map(|(name, _)| format!("`\"{name}\"`")).collect();
        problems.add(&node.span, format!("`{key}` must name a state"), names.join(", "));
    }
    found
}
