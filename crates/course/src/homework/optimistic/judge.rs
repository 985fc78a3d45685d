//! Judges submissions to exercise `optimistic`. A claim must succeed if and only if it names the slot's committed version.
//!
//! A slot is the row of one scheduled job run, which the texts for learners call a tick.

use std::collections::BTreeMap;

use super::reasons::Rule;
use crate::homework::reason::Violation;
use crate::homework::sql::{Observation, QueryResult, RowMap, SqlJudge, column, row_in_words};
use crate::homework::test_case::{Arg, CaseSession, CaseStep, learner};

struct VersionClaim {
    id: i64,
    /// The slot's version after the claim.
    version: i64,
    replica: String,
}

/// The judge's picture of the table `slot`: what has been committed, and what is still in progress.
#[derive(Default)]
pub struct Model {
    /// The committed version of each slot.
    versions: BTreeMap<i64, i64>,
    pending_statements: BTreeMap<CaseSession, Vec<Arg>>,
    /// The claims of each open transaction.
    open_transactions: BTreeMap<CaseSession, Vec<VersionClaim>>,
    /// The rows that committed claims should have written, in words.
    expected_rows: Vec<String>,
    /// The rows that were really written.
    written_rows: Vec<String>,
}

impl SqlJudge for Model {
    fn check(&mut self, step: &CaseStep, seen: &Observation) -> Result<(), Violation> {
        if let Some(rows) = &seen.state {
            let version = |row: &RowMap| Some((row.get("id")?.as_i64()?, row.get("version")?.as_i64()?));
            self.versions = rows.iter().filter_map(version).collect();
        }
        let changes = seen.changes.iter().filter(|change| change.old != change.new);
        self.written_rows.extend(changes.filter_map(|change| change.new.as_ref()).map(describe_slot));
        match (step, &seen.reply) {
            (CaseStep::Begin(caller), _) => _ = self.open_transactions.entry(*caller).or_default(),
            (CaseStep::Commit(caller), _) => {
                self.open_transactions.remove(caller).into_iter().flatten().for_each(|claim| self.commit(claim))
            }
            (CaseStep::Rollback(caller), _) => _ = self.open_transactions.remove(caller),
            (CaseStep::Send(caller, args, _), _) => _ = self.pending_statements.insert(learner(caller), args.clone()),
            (CaseStep::Submit(caller, args), Some(reply)) => self.check_reply(learner(caller), args, reply)?,
            (CaseStep::ReadReply(caller), Some(reply)) => {
                let args = self.pending_statements.remove(caller).unwrap_or_default();
                self.check_reply(*caller, &args, reply)?;
            }
            _ => {}
        }
        if self.pending_statements.is_empty() { self.check_changes() } else { Ok(()) }
    }
}

impl Model {
    fn check_reply(&mut self, caller: CaseSession, args: &[Arg], reply: &QueryResult) -> Result<(), Violation> {
        let [Arg::Int(id), Arg::Int(read_version), Arg::Text(replica)] = args else { return Ok(()) };
        if self.versions.get(id) != Some(read_version) {
            let Some(row) = reply.rows.first() else { return Ok(()) };
            return Err(Violation::new(
                Rule::ClaimedChanged,
                format!("no row: there is no tick {id} with version {read_version}"),
                row_in_words(row),
            ));
        }
        let claim = VersionClaim { id: *id, version: read_version + 1, replica: replica.clone() };
        let expected = format!("one row, with the version {}", claim.version);
        match reply.rows.as_slice() {
            [] if self.expected_rows.is_empty() && !self.written_rows.is_empty() => {
                return Err(Violation::new(Rule::NoReply, expected, "no row"));
            }
            [] => return Err(Violation::new(Rule::NotClaimed, expected, "no row")),
            [row] if row.first() == Some(&Some(claim.version.to_string())) => {}
            [row] => return Err(Violation::new(Rule::WrongReply, expected, row_in_words(row))),
            rows => return Err(Violation::new(Rule::OtherRowChanged, expected, format!("{} rows", rows.len()))),
        }
        match self.open_transactions.get_mut(&caller) {
            Some(claims) => claims.push(claim),
            None => self.commit(claim),
        }
        Ok(())
    }

    fn commit(&mut self, VersionClaim { id, version, replica }: VersionClaim) {
        self.versions.insert(id, version);
        self.expected_rows.push(format!("tick {id}: state claimed, version {version}, claimed_by {replica}"));
    }

    fn check_changes(&mut self) -> Result<(), Violation> {
        for expected in std::mem::take(&mut self.expected_rows) {
            let Some(index) = self.written_rows.iter().position(|row| *row == expected) else {
                return Err(Violation::new(
                    Rule::NotWritten,
                    expected,
                    self.written_rows.first().map_or("nothing was changed", String::as_str),
                ));
            };
            self.written_rows.remove(index);
        }
        self.written_rows
            .first()
            .map_or(Ok(()), |row| Err(Violation::new(Rule::OtherRowChanged, "no other change", row)))
    }
}

fn describe_slot(slot: &RowMap) -> String {
    let [id, state, version, replica] = ["id", "state", "version", "claimed_by"].map(|name| column(slot, name));
    format!("tick {id}: state {state}, version {version}, claimed_by {replica}")
}
