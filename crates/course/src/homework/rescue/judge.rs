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
    pending: BTreeMap<CaseSession, Vec<Arg>>,
    /// The slots that each open transaction has updated.
    locked: BTreeMap<CaseSession, BTreeSet<String>>,
    /// Slots that a committed statement reported as freed. `check_changes` has yet to verify their rows.
    rescued: BTreeSet<String>,
    /// The new versions of the rows that the learner's statement changed, by id.
    changed: BTreeMap<String, RowMap>,
}

impl SqlJudge for Model {
    fn check(&mut self, step: &CaseStep, seen: &Observation) -> Result<(), Violation> {
        let by_id = |row: &RowMap| (column(row, "id"), row.clone());
        if let Some(rows) = &seen.state {
            self.slots = rows.iter().map(by_id).collect();
        }
        let changes = seen.changes.iter().filter(|change| change.old != change.new);
        self.changed.extend(changes.filter_map(|change| change.new.as_ref()).map(by_id));
        match (step, &seen.answer) {
            (CaseStep::Begin(by), _) => _ = self.locked.entry(*by).or_default(),
            (CaseStep::Commit(by), _) if !by.is_grader => {
                self.rescued.extend(self.locked.remove(by).unwrap_or_default())
            }
            (CaseStep::Commit(by) | CaseStep::Rollback(by), _) => _ = self.locked.remove(by),
            (CaseStep::Send(by, args, _), _) => _ = self.pending.insert(learner(by), args.clone()),
            (CaseStep::Submit(by, args), Some(answer)) => self.check_reply(learner(by), args, answer)?,
            (CaseStep::ReadReply(by), Some(answer)) if by.is_grader => {
                self.locked.entry(*by).and_modify(|ids| ids.extend(answer.rows.iter().flatten().flatten().cloned()));
            }
            (CaseStep::ReadReply(by), Some(answer)) => {
                let args = self.pending.remove(by).unwrap_or_default();
                self.check_reply(*by, &args, answer)?;
            }
            (CaseStep::WaitUntilDoneOrBlocked(by), _) if seen.is_blocked => {
                let observed = format!("{} waits for a row that another transaction has locked", by.replica);
                return Err(Violation::new(Rule::Waited, "a reply without waiting", observed));
            }
            _ => {}
        }
        if self.pending.is_empty() { self.check_changes() } else { Ok(()) }
    }
}

impl Model {
    fn check_reply(&mut self, by: CaseSession, args: &[Arg], answer: &QueryResult) -> Result<(), Violation> {
        let [Arg::Int(limit_ms), _] = args else { return Ok(()) };
        let is_locked = |id: &String| self.rescued.contains(id) || self.locked.values().any(|ids| ids.contains(id));
        let mut returned = BTreeSet::new();
        for row in &answer.rows {
            let id = row.first().cloned().flatten().filter(|id| self.slots.contains_key(id) && !is_locked(id));
            if !id.is_some_and(|id| returned.insert(id)) {
                return Err(Violation::new(
                    Rule::WrongReply,
                    "the statement returns the id of each tick that it freed, one row per tick",
                    row_in_words(row),
                ));
            }
        }
        for (id, slot) in self.slots.iter().filter(|(id, _)| !is_locked(id)) {
            let heartbeat = DateTime::parse_from_rfc3339(&column(slot, "heartbeat_at"));
            let silent_at = |now_us: i64| heartbeat.map_or(0, |at| now_us / 1000 - at.timestamp_millis());
            let silent_ms = silent_at(answer.answered_us);
            // A claim that died while the statement ran may be rescued or left.
            let is_dead = if returned.contains(id) {
                silent_ms + 1 >= *limit_ms
            } else {
                silent_at(answer.sent_us) - 1 > *limit_ms
            };
            let silence = format!("the tick's last heartbeat is {silent_ms} ms old, and the limit is {limit_ms} ms");
            let state = column(slot, "state");
            let (rule, expected, observed) = match (returned.contains(id), state == "claimed", is_dead) {
                (true, false, _) => (Rule::RescuedUnclaimed, format!("is left alone: it is {state}"), "was rescued"),
                (true, true, false) => (Rule::RescuedLive, format!("stays claimed: {silence}"), "was rescued"),
                (false, true, true) => (Rule::DeadClaimLeft, format!("is rescued: {silence}"), "was not returned"),
                _ => continue,
            };
            return Err(Violation::new(rule, format!("tick {id} {expected}"), format!("tick {id} {observed}")));
        }
        self.locked.get_mut(&by).unwrap_or(&mut self.rescued).extend(returned);
        Ok(())
    }

    /// Checks that the statement freed the slots that it returned, and no others.
    fn check_changes(&mut self) -> Result<(), Violation> {
        for id in std::mem::take(&mut self.rescued) {
            self.slots.extend(self.changed.remove_entry(&id));
            let expected = format!("tick {id}: state due, claimed_by null, token null");
            let observed = self.slots.get(&id).map(describe).unwrap_or_default();
            if observed != expected {
                return Err(Violation::new(Rule::NotWritten, expected, observed));
            }
        }
        match self.changed.first_key_value() {
            Some((id, row)) => {
                Err(Violation::new(Rule::NotWritten, format!("tick {id} is not changed"), describe(row)))
            }
            None => Ok(()),
        }
    }
}

fn describe(slot: &RowMap) -> String {
    let [id, state, worker, token] = ["id", "state", "claimed_by", "token"].map(|name| column(slot, name));
    format!("tick {id}: state {state}, claimed_by {worker}, token {token}")
}
