//! Judges submissions to exercise `fence`.
//!
//! The model tracks the committed epoch (fencing token) of each lock. A write must be accepted if and only if it
//! carries that epoch, and a takeover must wait for a write that is not committed yet.

use std::collections::BTreeMap;

use super::reasons::Rule;
use crate::homework::reason::Violation;
use crate::homework::sql::{Observation, QueryResult, RowChange, RowMap, SqlJudge, column, row_in_words};
use crate::homework::test_case::{Arg, CaseSession, CaseStep, learner};

/// A row of the table `ledger`, which the learner's statement writes to.
#[derive(Clone, Debug, PartialEq)]
struct LedgerEntry {
    id: String,
    lock: String,
    slot: String,
    epoch: String,
    cents: String,
    replica: String,
}

impl LedgerEntry {
    fn words(&self) -> String {
        let LedgerEntry { id, lock, slot, epoch, cents, replica } = self;
        format!("entry {id}: lock {lock}, tick {slot}, fencing token {epoch}, {cents} cents, replica {replica}")
    }
}

#[derive(Default)]
pub struct Model {
    /// The newest committed epoch and the holder of each lock.
    newest: BTreeMap<String, (i64, String)>,
    /// The epoch of the latest accepted write for each lock.
    written: BTreeMap<String, i64>,
    /// The parameters of each session's pending statement.
    pending: BTreeMap<CaseSession, Vec<Arg>>,
    /// Accepted writes in open transactions.
    open: BTreeMap<CaseSession, Vec<LedgerEntry>>,
    /// Committed writes that have not appeared in the audit log yet.
    unconfirmed: Vec<LedgerEntry>,
    /// Row changes from the audit log that have not been matched to an accepted write yet.
    changes: Vec<RowChange>,
}

impl SqlJudge for Model {
    fn check(&mut self, step: &CaseStep, seen: &Observation) -> Result<(), Violation> {
        if let Some(state) = &seen.state {
            let newest = |row| Some((column(row, "name"), (row.get("epoch")?.as_i64()?, column(row, "holder"))));
            self.newest = state.iter().filter_map(newest).collect();
        }
        let (entries, touches): (Vec<_>, Vec<_>) =
            seen.changes.iter().cloned().partition(|change| change.table == "ledger");
        self.changes.extend(entries);
        let is_rejected =
            matches!(step, CaseStep::Submit(..)) && seen.answer.as_ref().is_some_and(|answer| answer.rows.is_empty());
        match step {
            CaseStep::Begin(by) => _ = self.open.insert(*by, Vec::new()),
            CaseStep::Commit(by) => self.unconfirmed.extend(self.open.remove(by).unwrap_or_default()),
            CaseStep::Rollback(by) => _ = self.open.remove(by),
            CaseStep::Send(by, args, _) => _ = self.pending.insert(learner(by), args.clone()),
            CaseStep::Submit(by, args) => self.check_reply(learner(by), args, seen.answer.as_ref())?,
            CaseStep::ReadReply(by) if !by.is_grader => {
                let args = self.pending.remove(by).unwrap_or_default();
                self.check_reply(*by, &args, seen.answer.as_ref())?;
            }
            CaseStep::WaitUntilDoneOrBlocked(by)
                if by.is_grader && !seen.is_blocked && self.open.values().any(|entries| !entries.is_empty()) =>
            {
                return Err(Violation::new(
                    Rule::TakeoverBeforeCommit,
                    "replica B cannot take over the lock until A's write is committed or rolled back",
                    "replica B took over the lock after A's write passed your check, but before it committed",
                ));
            }
            _ => {}
        }
        if is_rejected && touches.iter().any(|change| change.old != change.new) {
            return Err(Violation::new(Rule::TouchedWhenRejecting, "nothing is written", "the lock's row was changed"));
        }
        if self.pending.is_empty() { self.check_changes() } else { Ok(()) }
    }
}

impl Model {
    fn check_reply(&mut self, by: CaseSession, args: &[Arg], answer: Option<&QueryResult>) -> Result<(), Violation> {
        let Some(answer) = answer else { return Ok(()) };
        let [Arg::Text(lock), Arg::Text(slot), Arg::Int(epoch), Arg::Int(cents), Arg::Text(replica)] = args else {
            return Ok(());
        };
        let newest = self.newest.get(lock);
        let is_current = newest.is_some_and(|(newest, _)| newest == epoch);
        // The learner's statement may reject a write from a replica that is not the holder, even if the write has the
        // newest epoch.
        let is_holder = newest.is_some_and(|(_, holder)| holder == replica);
        let is = match newest {
            Some((newest, _)) => format!("whose newest fencing token is {newest}"),
            None => "which nobody ever took".to_owned(),
        };
        let what = format!("{replica}'s write with fencing token {epoch} to {lock}, {is}");
        match (is_current, answer.rows.as_slice()) {
            (false, []) => Ok(()),
            (true, []) if !is_holder => Ok(()),
            (true, [row]) => {
                let id = row.first().cloned().flatten().filter(|id| id.parse::<i64>().is_ok());
                let Some(id) = id else {
                    return Err(Violation::new(Rule::WrongReply, "one row: the id", row_in_words(row)));
                };
                self.written.insert(lock.clone(), *epoch);
                let entry = LedgerEntry {
                    id,
                    lock: lock.clone(),
                    slot: slot.clone(),
                    epoch: epoch.to_string(),
                    cents: cents.to_string(),
                    replica: replica.clone(),
                };
                self.open.get_mut(&by).unwrap_or(&mut self.unconfirmed).push(entry);
                Ok(())
            }
            (true, []) => Err(Violation::new(Rule::Rejected, format!("accepted: {what}"), "no row")),
            (false, [row, ..]) => Err(Violation::new(
                match newest {
                    None => Rule::AcceptedUnknownLock,
                    Some((newest, _)) if epoch > newest => Rule::AcceptedUngrantedToken,
                    Some((newest, _)) if self.written.get(lock) != Some(newest) => Rule::AcceptedBeforeNewerWrote,
                    Some(_) => Rule::StaleAccepted,
                },
                format!("no row: {what}"),
                format!("accepted: the statement returned {}", row_in_words(row)),
            )),
            (true, rows) => Err(Violation::new(Rule::WrongReply, "one row: the id", format!("{} rows", rows.len()))),
        }
    }

    /// Checks that the row changes in the audit log match the accepted writes.
    fn check_changes(&mut self) -> Result<(), Violation> {
        for change in std::mem::take(&mut self.changes) {
            let entry = match (&change.old, &change.new) {
                (None, Some(row)) => entry(row),
                _ => {
                    return Err(Violation::new(
                        Rule::NotWritten,
                        "the ledger is append-only",
                        "your statement changed or deleted a ledger entry",
                    ));
                }
            };
            match self.unconfirmed.iter().position(|expected| *expected == entry) {
                Some(at) => drop(self.unconfirmed.remove(at)),
                None => {
                    let rule = if self.unconfirmed.is_empty() { Rule::StaleAccepted } else { Rule::NotWritten };
                    let observed = entry.words();
                    return Err(Violation::new(
                        rule,
                        "the ledger contains only the writes that your statement reported as accepted",
                        observed,
                    ));
                }
            }
        }
        match self.unconfirmed.first() {
            Some(entry) => Err(Violation::new(Rule::NotWritten, entry.words(), "no such entry")),
            None => Ok(()),
        }
    }
}

fn entry(row: &RowMap) -> LedgerEntry {
    let of = |name| column(row, name);
    let (id, lock, slot, epoch) = (of("id"), of("lock"), of("slot"), of("epoch"));
    LedgerEntry { id, lock, slot, epoch, cents: of("cents"), replica: of("replica") }
}
