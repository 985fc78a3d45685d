//! Judges submissions to exercise `rescue`. The statement must free exactly those claims whose heartbeat has expired
//! and whose row no other transaction has locked. It must never wait for a row lock.

use std::collections::{BTreeMap, BTreeSet};

use chrono::DateTime;

use super::reasons::Rule;
use crate::homework::reason::Violation;
use crate::homework::sql::{Observation, QueryResult, RowMap, SqlJudge, column, row_in_words};
use crate::homework::test_case::{Arg, CaseSession, CaseStep, learner};

#[derive(Default)]
pub struct Model {
    /// The committed rows of the table `slot`, by id.
    slots: BTreeMap<String, RowMap>,
    /// The parameters of each session's pending statement.
    pending_statements: BTreeMap<CaseSession, Vec<Arg>>,
    /// The slots that each open transaction has updated.
    locked_by_transaction: BTreeMap<CaseSession, BTreeSet<String>>,
    /// Slots that a committed statement reported as freed. `check_changes` has yet to verify their rows.
    rescued_ids: BTreeSet<String>,
    /// The new versions of the rows that the learner's statement changed, by id.
    changed_rows: BTreeMap<String, RowMap>,
}

impl SqlJudge for Model {
    fn check(&mut self, step: &CaseStep, seen: &Observation) -> Result<(), Violation> {
        let by_id = |row: &RowMap| (column(row, "id"), row.clone());
        if let Some(rows) = &seen.state {
            self.slots = rows.iter().map(by_id).collect();
        }
        let changes = seen.changes.iter().filter(|change| change.old != change.new);
        self.changed_rows.extend(changes.filter_map(|change| change.new.as_ref()).map(by_id));
        match (step, &seen.reply) {
            (CaseStep::Begin(caller), _) => _ = self.locked_by_transaction.entry(*caller).or_default(),
            (CaseStep::Commit(caller), _) if !caller.is_grader => {
                self.rescued_ids.extend(self.locked_by_transaction.remove(caller).unwrap_or_default())
            }
            (CaseStep::Commit(caller) | CaseStep::Rollback(caller), _) => _ = self.locked_by_transaction.remove(caller),
            (CaseStep::Send(caller, args, _), _) => _ = self.pending_statements.insert(learner(caller), args.clone()),
            (CaseStep::Submit(caller, args), Some(reply)) => self.check_reply(learner(caller), args, reply)?,
            (CaseStep::ReadReply(caller), Some(reply)) if caller.is_grader => {
                self.locked_by_transaction
                    .entry(*caller)
                    .and_modify(|ids| ids.extend(reply.rows.iter().flatten().flatten().cloned()));
            }
            (CaseStep::ReadReply(caller), Some(reply)) => {
                let args = self.pending_statements.remove(caller).unwrap_or_default();
                self.check_reply(*caller, &args, reply)?;
            }
            (CaseStep::WaitUntilDoneOrBlocked(caller), _) if seen.is_blocked => {
                let observed = format!("{} waits for a row that another transaction has locked", caller.replica);
                return Err(Violation::new(Rule::Waited, "a reply without waiting", observed));
            }
            _ => {}
        }
        if self.pending_statements.is_empty() { self.check_changes() } else { Ok(()) }
    }
}

impl Model {
    fn check_reply(&mut self, caller: CaseSession, args: &[Arg], reply: &QueryResult) -> Result<(), Violation> {
        let [Arg::Int(limit_ms), _] = args else { return Ok(()) };
        let is_locked = |id: &String| {
            self.rescued_ids.contains(id) || self.locked_by_transaction.values().any(|ids| ids.contains(id))
        };
        let mut returned_ids = BTreeSet::new();
        for row in &reply.rows {
            let id = row.first().cloned().flatten().filter(|id| self.slots.contains_key(id) && !is_locked(id));
            if !id.is_some_and(|id| returned_ids.insert(id)) {
                return Err(Violation::new(
                    Rule::WrongReply,
                    "the statement returns the id of each tick that it freed, one row per tick",
                    row_in_words(row),
                ));
            }
        }
        for (id, slot) in self.slots.iter().filter(|(id, _)| !is_locked(id)) {
            let heartbeat = DateTime::parse_from_rfc3339(&column(slot, "heartbeat_at"));
            let heartbeat_age_ms_at = |now_us: i64| heartbeat.map_or(0, |at| now_us / 1000 - at.timestamp_millis());
            let heartbeat_age_ms = heartbeat_age_ms_at(reply.answered_us);
            // A claim that died while the statement ran may be rescued or left.
            let is_dead = if returned_ids.contains(id) {
                heartbeat_age_ms + 1 >= *limit_ms
            } else {
                heartbeat_age_ms_at(reply.sent_us) - 1 > *limit_ms
            };
            let age_description =
                format!("the tick's last heartbeat is {heartbeat_age_ms} ms old, and the limit is {limit_ms} ms");
            let state = column(slot, "state");
            let (rule, expected, observed) = match (returned_ids.contains(id), state == "claimed", is_dead) {
                (true, false, _) => (Rule::RescuedUnclaimed, format!("is left alone: it is {state}"), "was rescued"),
                (true, true, false) => (Rule::RescuedLive, format!("stays claimed: {age_description}"), "was rescued"),
                (false, true, true) => {
                    (Rule::DeadClaimLeft, format!("is rescued: {age_description}"), "was not returned")
                }
                _ => continue,
            };
            return Err(Violation::new(rule, format!("tick {id} {expected}"), format!("tick {id} {observed}")));
        }
        self.locked_by_transaction.get_mut(&caller).unwrap_or(&mut self.rescued_ids).extend(returned_ids);
        Ok(())
    }

    /// Checks that the statement freed the slots that it returned, and no others.
    fn check_changes(&mut self) -> Result<(), Violation> {
        for id in std::mem::take(&mut self.rescued_ids) {
            self.slots.extend(self.changed_rows.remove_entry(&id));
            let expected = format!("tick {id}: state due, claimed_by null, token null");
            let observed = self.slots.get(&id).map(describe_slot).unwrap_or_default();
            if observed != expected {
                return Err(Violation::new(Rule::NotWritten, expected, observed));
            }
        }
        match self.changed_rows.first_key_value() {
            Some((id, row)) => {
                Err(Violation::new(Rule::NotWritten, format!("tick {id} is not changed"), describe_slot(row)))
            }
            None => Ok(()),
        }
    }
}

fn describe_slot(slot: &RowMap) -> String {
    let [id, state, worker, token] = ["id", "state", "claimed_by", "token"].map(|name| column(slot, name));
    format!("tick {id}: state {state}, claimed_by {worker}, token {token}")
}
