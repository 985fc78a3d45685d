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
    fn describe(&self) -> String {
        let LedgerEntry { id, lock, slot, epoch, cents, replica } = self;
        format!("entry {id}: lock {lock}, tick {slot}, fencing token {epoch}, {cents} cents, replica {replica}")
    }
}

/// The judge's picture of the locks and the ledger: what has been committed, and what is still in progress.
#[derive(Default)]
pub struct Model {
    /// The newest committed epoch and the holder of each lock.
    newest_grants: BTreeMap<String, (i64, String)>,
    /// The epoch of the latest accepted write for each lock.
    last_written_epochs: BTreeMap<String, i64>,
    /// The parameters of each session's pending statement.
    pending_statements: BTreeMap<CaseSession, Vec<Arg>>,
    /// Accepted writes in open transactions.
    open_transactions: BTreeMap<CaseSession, Vec<LedgerEntry>>,
    /// Committed writes that have not appeared in the audit log yet.
    unconfirmed_entries: Vec<LedgerEntry>,
    /// Row changes from the audit log that have not been matched to an accepted write yet.
    unmatched_changes: Vec<RowChange>,
}

impl SqlJudge for Model {
    fn check(&mut self, step: &CaseStep, seen: &Observation) -> Result<(), Violation> {
        if let Some(state) = &seen.state {
            let parse_grant = |row: &RowMap| {
                let epoch = row.get("epoch")?.as_i64()?;
                Some((column(row, "name"), (epoch, column(row, "holder"))))
            };
            self.newest_grants = state.iter().filter_map(parse_grant).collect();
        }
        let (ledger_entries, lock_row_changes): (Vec<_>, Vec<_>) =
            seen.changes.iter().cloned().partition(|change| change.table == "ledger");
        self.unmatched_changes.extend(ledger_entries);
        let is_rejected =
            matches!(step, CaseStep::Submit(..)) && seen.reply.as_ref().is_some_and(|reply| reply.rows.is_empty());
        match step {
            CaseStep::Begin(caller) => _ = self.open_transactions.insert(*caller, Vec::new()),
            CaseStep::Commit(caller) => {
                self.unconfirmed_entries.extend(self.open_transactions.remove(caller).unwrap_or_default())
            }
            CaseStep::Rollback(caller) => _ = self.open_transactions.remove(caller),
            CaseStep::Send(caller, args, _) => _ = self.pending_statements.insert(learner(caller), args.clone()),
            CaseStep::Submit(caller, args) => self.check_reply(learner(caller), args, seen.reply.as_ref())?,
            CaseStep::ReadReply(caller) if !caller.is_grader => {
                let args = self.pending_statements.remove(caller).unwrap_or_default();
                self.check_reply(*caller, &args, seen.reply.as_ref())?;
            }
            CaseStep::WaitUntilDoneOrBlocked(caller)
                if caller.is_grader
                    && !seen.is_blocked
                    && self.open_transactions.values().any(|ledger_entries| !ledger_entries.is_empty()) =>
            {
                return Err(Violation::new(
                    Rule::TakeoverBeforeCommit,
                    "replica B cannot take over the lock until A's write is committed or rolled back",
                    "replica B took over the lock after A's write passed your check, but before it committed",
                ));
            }
            _ => {}
        }
        if is_rejected && lock_row_changes.iter().any(|change| change.old != change.new) {
            return Err(Violation::new(Rule::TouchedWhenRejecting, "nothing is written", "the lock's row was changed"));
        }
        if self.pending_statements.is_empty() { self.check_changes() } else { Ok(()) }
    }
}

impl Model {
    fn check_reply(&mut self, caller: CaseSession, args: &[Arg], reply: Option<&QueryResult>) -> Result<(), Violation> {
        let Some(reply) = reply else { return Ok(()) };
        let [Arg::Text(lock), Arg::Text(slot), Arg::Int(epoch), Arg::Int(cents), Arg::Text(replica)] = args else {
            return Ok(());
        };
        let newest = self.newest_grants.get(lock);
        let is_current = newest.is_some_and(|(newest, _)| newest == epoch);
        // The learner's statement may reject a write from a replica that is not the holder, even if the write has the
        // newest epoch.
        let is_holder = newest.is_some_and(|(_, holder)| holder == replica);
        let lock_state = match newest {
            Some((newest, _)) => format!("whose newest fencing token is {newest}"),
            None => "which nobody ever took".to_owned(),
        };
        let write_description = format!("{replica}'s write with fencing token {epoch} to {lock}, {lock_state}");
        match (is_current, reply.rows.as_slice()) {
            (false, []) => Ok(()),
            (true, []) if !is_holder => Ok(()),
            (true, [row]) => {
                let id = row.first().cloned().flatten().filter(|id| id.parse::<i64>().is_ok());
                let Some(id) = id else {
                    return Err(Violation::new(Rule::WrongReply, "one row: the id", row_in_words(row)));
                };
                self.last_written_epochs.insert(lock.clone(), *epoch);
                let entry = LedgerEntry {
                    id,
                    lock: lock.clone(),
                    slot: slot.clone(),
                    epoch: epoch.to_string(),
                    cents: cents.to_string(),
                    replica: replica.clone(),
                };
                self.open_transactions.get_mut(&caller).unwrap_or(&mut self.unconfirmed_entries).push(entry);
                Ok(())
            }
            (true, []) => Err(Violation::new(Rule::Rejected, format!("accepted: {write_description}"), "no row")),
            (false, [row, ..]) => Err(Violation::new(
                match newest {
                    None => Rule::AcceptedUnknownLock,
                    Some((newest, _)) if epoch > newest => Rule::AcceptedUngrantedToken,
                    Some((newest, _)) if self.last_written_epochs.get(lock) != Some(newest) => {
                        Rule::AcceptedBeforeNewerWrote
                    }
                    Some(_) => Rule::StaleAccepted,
                },
                format!("no row: {write_description}"),
                format!("accepted: the statement returned {}", row_in_words(row)),
            )),
            (true, rows) => Err(Violation::new(Rule::WrongReply, "one row: the id", format!("{} rows", rows.len()))),
        }
    }

    /// Checks that the row changes in the audit log match the accepted writes.
    fn check_changes(&mut self) -> Result<(), Violation> {
        for change in std::mem::take(&mut self.unmatched_changes) {
            let entry = match (&change.old, &change.new) {
                (None, Some(row)) => parse_entry(row),
                _ => {
                    return Err(Violation::new(
                        Rule::NotWritten,
                        "the ledger is append-only",
                        "your statement changed or deleted a ledger entry",
                    ));
                }
            };
            match self.unconfirmed_entries.iter().position(|expected| *expected == entry) {
                Some(index) => drop(self.unconfirmed_entries.remove(index)),
                None => {
                    let rule = if self.unconfirmed_entries.is_empty() { Rule::StaleAccepted } else { Rule::NotWritten };
                    let observed = entry.describe();
                    return Err(Violation::new(
                        rule,
                        "the ledger contains only the writes that your statement reported as accepted",
                        observed,
                    ));
                }
            }
        }
        match self.unconfirmed_entries.first() {
            Some(entry) => Err(Violation::new(Rule::NotWritten, entry.describe(), "no such entry")),
            None => Ok(()),
        }
    }
}

fn parse_entry(row: &RowMap) -> LedgerEntry {
    let value_of = |name| column(row, name);
    let (id, lock, slot, epoch) = (value_of("id"), value_of("lock"), value_of("slot"), value_of("epoch"));
    LedgerEntry { id, lock, slot, epoch, cents: value_of("cents"), replica: value_of("replica") }
}
