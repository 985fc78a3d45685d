//! Parses the learner's transition table from TOML. The table says how a lock holder reacts to timers and replies.
//! Errors carry a line and column.

use scenario::read::node::{Node, Table, Value};
use scenario::read::problems::Problems;

use crate::homework::result::Mistake;
use crate::homework::toml_answer;

/// The state that a lock holder enters after a timer fires or the store replies.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Reaction {
    /// The replica ignores the store's reply. If this reaction is chosen for a timer, the timer is never set.
    Ignore,
    /// The replica stays in the critical section, and waits until the next renewal is due.
    Holding,
    /// Like [`Reaction::Holding`], but also recomputes the deadline. [`LeaseStart`] selects when the new lease starts.
    HoldingWithNewDeadline,
    /// The replica stays in the critical section, and sends a renewal.
    Renewing,
    /// The replica leaves the critical section.
    Stopped,
}

impl Reaction {
    const ALL: [(&'static str, Reaction); 5] = [
        ("Holding", Reaction::Holding),
        ("Holding+", Reaction::HoldingWithNewDeadline),
        ("Renewing", Reaction::Renewing),
        ("Stopped", Reaction::Stopped),
        ("-", Reaction::Ignore),
    ];
}

/// The moment at which the holder assumes that its lease started.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum LeaseStart {
    /// The lease counts from when the holder sent its request.
    Sent,
    /// The lease counts from when the holder read the reply.
    Answered,
}

/// The learner's transition table and timer settings. All durations are in seconds.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct TransitionTable {
    /// The safety margin: the holder's deadline is this many seconds before the lease ends.
    pub margin: u8,
    /// The holder renews the lease this many seconds after its last request to the store.
    pub renew_every: u8,
    /// How many seconds the holder waits for the store's reply to a renewal.
    pub timeout: u8,
    pub lease_start: LeaseStart,
    /// The reaction in `Holding` when the next renewal is due.
    pub renew_due: Reaction,
    /// The reaction in `Holding` when the deadline is reached.
    pub holding_deadline: Reaction,
    /// The reaction in `Renewing` when the store has extended the lease.
    pub ok: Reaction,
    /// The reaction in `Renewing` when the store updated zero rows, because the holder has lost the lock.
    pub zero: Reaction,
    /// The reaction in `Renewing` when the renewal fails with an error.
    pub error: Reaction,
    /// The reaction in `Renewing` when the renewal times out.
    pub timed_out: Reaction,
    /// The reaction in `Renewing` when the deadline is reached.
    pub renewing_deadline: Reaction,
}

impl TransitionTable {
    /// Parses the learner's transition table. Returns the first error if it is invalid.
    pub fn read(text: &str) -> Result<TransitionTable, Mistake> {
        toml_answer::read(text, "the table is empty", read_table)
    }
}

fn read_table(root: &Node, problems: &mut Problems) -> Option<TransitionTable> {
    let mut top_table = Table::of(root, "the file", problems)?;
    let margin = read_seconds(&mut top_table, "margin", 0, problems);
    let renew_every = read_seconds(&mut top_table, "renew_every", 1, problems);
    let timeout = read_seconds(&mut top_table, "timeout", 1, problems);
    let base = read_lease_start(&mut top_table, problems);
    let holding = top_table.require("Holding", problems).and_then(|node| Table::of(node, "[Holding]", problems));
    let renewing = top_table.require("Renewing", problems).and_then(|node| Table::of(node, "[Renewing]", problems));
    top_table.done(problems);
    let (mut holding, mut renewing) = (holding?, renewing?);
    let renew_due = read_reaction(&mut holding, "renew_due", problems);
    let holding_deadline = read_reaction(&mut holding, "deadline", problems);
    holding.done(problems);
    let ok = read_reaction(&mut renewing, "ok", problems);
    let zero = read_reaction(&mut renewing, "zero", problems);
    let error = read_reaction(&mut renewing, "error", problems);
    let timed_out = read_reaction(&mut renewing, "timeout", problems);
    let renewing_deadline = read_reaction(&mut renewing, "deadline", problems);
    renewing.done(problems);
    Some(TransitionTable {
        margin: margin?,
        renew_every: renew_every?,
        timeout: timeout?,
        lease_start: base?,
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
const MAX_SECONDS: u8 = 12;

fn read_seconds(table: &mut Table, key: &'static str, min: u8, problems: &mut Problems) -> Option<u8> {
    let node = table.require(key, problems)?;
    let found = match node.value {
        Value::Int(n) => u8::try_from(n).ok().filter(|n| (min..=MAX_SECONDS).contains(n)),
        _ => None,
    };
    if found.is_none() {
        problems.add(&node.span, format!("`{key}` must be a number of seconds"), format!("{min} to {MAX_SECONDS}"));
    }
    found
}

fn read_lease_start(table: &mut Table, problems: &mut Problems) -> Option<LeaseStart> {
    let node = table.require("base", problems)?;
    let options = [("sent", LeaseStart::Sent), ("answered", LeaseStart::Answered)];
    toml_answer::option(node, &options, "`base` must name the moment from which the lease is counted", problems)
}

fn read_reaction(table: &mut Table, key: &'static str, problems: &mut Problems) -> Option<Reaction> {
    let node = table.require(key, problems)?;
    toml_answer::option(node, &Reaction::ALL, &format!("`{key}` must name a state"), problems)
}
