//! Judges submissions to exercise `claim`.
//!
//! The model tracks all slots (scheduled job runs), and which ones are claimed in open transactions. The learner's
//! statement must claim exactly one slot, the earliest that is due and free, without waiting.

use std::collections::BTreeMap;

use chrono::DateTime;

use super::reasons::Rule;
use super::test_cases::locked_above;
use crate::homework::reason::Violation;
use crate::homework::sql::{LOOK, Observation, QueryResult, RowChange, RowMap, SqlJudge, plain_text, row_in_words};
use crate::homework::test_case::{Arg, CaseSession, CaseStep, grader, learner};

/// The tolerance for a slot's fire time, because the learner's SQL may round times to milliseconds.
const ROUNDING_US: i64 = 1000;

/// The committed state of a slot.
#[derive(Clone, Debug)]
struct SlotRow {
    fire_us: i64,
    is_due: bool,
}

/// A claim as `(slot id, replica, token)`.
type Claim = (i64, String, String);

/// The slots that the learner's statement is allowed to claim.
#[derive(Clone, Debug, Default)]
struct ClaimableSlots {
    /// The ids of the earliest due, unclaimed slots. There are several if they fire at the same time, and none if no
    /// slot is available.
    earliest: Vec<i64>,
    /// Whether the statement may claim nothing, because the slot only became due while the statement ran.
    is_optional: bool,
}

#[derive(Default)]
pub struct Model {
    slots: BTreeMap<i64, SlotRow>,
    /// Each session's pending statement, with its parameters and the slots that it may claim. If the statement was
    /// paused before it picked a slot, the slots are `None` and are computed when its reply arrives.
    pending: BTreeMap<CaseSession, (Vec<Arg>, Option<ClaimableSlots>)>,
    /// Claims in open transactions.
    open: BTreeMap<CaseSession, Vec<Claim>>,
    /// Committed claims that have not appeared in the audit log yet.
    unconfirmed: Vec<Claim>,
    /// Row changes from the audit log that have not been matched to a claim yet.
    changes: Vec<RowChange>,
}

impl SqlJudge for Model {
    fn check(&mut self, step: &CaseStep, seen: &Observation) -> Result<(), Violation> {
        if let Some(state) = &seen.state {
            self.slots = state.iter().filter_map(slot).collect();
        }
        self.changes.extend(seen.changes.iter().cloned());
        match step {
            CaseStep::Begin(by) => _ = self.open.insert(*by, Vec::new()),
            CaseStep::Rollback(by) => _ = self.open.remove(by),
            // The grader only locked these slots without claiming them, so its commit frees them.
            CaseStep::Commit(by) if by.is_grader => _ = self.open.remove(by),
            CaseStep::Commit(by) => {
                for claim in self.open.remove(by).unwrap_or_default() {
                    self.commit(claim);
                }
            }
            CaseStep::Send(by, args, gate) => {
                let available = (*gate != Some(LOOK)).then(|| self.available(seen.ended_us, seen.ended_us));
                self.pending.insert(learner(by), (args.clone(), available));
            }
            CaseStep::Submit(by, args) => self.check_reply(learner(by), args, None, seen.answer.as_ref())?,
            CaseStep::SendGraderSql(by, sql) => {
                let held = self.slots.keys().filter(|id| locked_above(sql).is_some_and(|above| **id > above));
                let held = held.map(|id| (*id, (*by).to_owned(), String::new())).collect();
                self.open.insert(grader(by), held);
            }
            CaseStep::ReadReply(by) if !by.is_grader => {
                let (args, available) = self.pending.remove(by).unwrap_or_default();
                self.check_reply(*by, &args, available, seen.answer.as_ref())?;
            }
            CaseStep::WaitUntilDoneOrBlocked(by) if seen.is_blocked => {
                return Err(Violation::new(
                    Rule::Waited,
                    format!("{} gets an answer without waiting", by.replica),
                    format!("{} waits for a row that another replica is claiming", by.replica),
                ));
            }
            _ => {}
        }
        if self.pending.is_empty() { self.check_changes() } else { Ok(()) }
    }
}

impl Model {
    fn is_held(&self, id: i64) -> bool {
        let mut claims = self.open.values().flatten();
        let mut pending = self.pending.values().filter_map(|(_, available)| available.as_ref());
        claims.any(|(held, ..)| *held == id) || pending.any(|available| available.earliest.contains(&id))
    }

    /// Returns the slots that a statement running from `from_us` to `to_us` may claim.
    fn available(&self, from_us: i64, to_us: i64) -> ClaimableSlots {
        let free =
            || self.slots.iter().filter(|(id, slot)| slot.is_due && slot.fire_us <= to_us && !self.is_held(**id));
        let Some(first_us) = free().map(|(_, slot)| slot.fire_us).min() else { return ClaimableSlots::default() };
        ClaimableSlots {
            earliest: free().filter(|(_, slot)| slot.fire_us == first_us).map(|(id, _)| *id).collect(),
            is_optional: first_us + ROUNDING_US > from_us,
        }
    }

    fn commit(&mut self, claim: Claim) {
        if let Some(slot) = self.slots.get_mut(&claim.0) {
            slot.is_due = false;
        }
        self.unconfirmed.push(claim);
    }

    fn check_reply(
        &mut self,
        by: CaseSession,
        args: &[Arg],
        available: Option<ClaimableSlots>,
        answer: Option<&QueryResult>,
    ) -> Result<(), Violation> {
        let Some(answer) = answer else { return Ok(()) };
        let [Arg::Text(replica), Arg::Text(token)] = args else { return Ok(()) };
        let available = available.unwrap_or_else(|| self.available(answer.sent_us, answer.answered_us));
        let ids = available.earliest.iter().map(i64::to_string).collect::<Vec<_>>().join(" or ");
        let expected = match available.earliest.is_empty() {
            true => "the statement returns no row, because no due tick is free".to_owned(),
            false => format!("the statement returns one row, with the id {ids}"),
        };
        // A statement writes its token into each row that it claims, so the token identifies its slots.
        let has_token = |change: &&RowChange| {
            change.new.as_ref().is_some_and(|row| row.get("token").map(plain_text).as_ref() == Some(token))
        };
        let claimed = answer.rows.len().max(self.changes.iter().filter(has_token).count());
        if claimed > 1 {
            return Err(Violation::new(
                Rule::ClaimedSeveral,
                expected,
                format!("one statement claimed {claimed} ticks"),
            ));
        }
        let Some(row) = answer.rows.first() else {
            return match available.earliest.is_empty() || available.is_optional {
                true => Ok(()),
                false => Err(Violation::new(Rule::NotClaimed, expected, "no row")),
            };
        };
        let id = row.first().cloned().flatten().and_then(|text| text.parse::<i64>().ok());
        let Some(id) = id else { return Err(Violation::new(Rule::WrongReply, expected, row_in_words(row))) };
        if !available.earliest.contains(&id) {
            let rule = match self.slots.get(&id) {
                _ if self.is_held(id) || self.unconfirmed.iter().any(|(made, ..)| *made == id) => Rule::ClaimedTwice,
                None => Rule::WrongReply,
                Some(slot) if slot.fire_us > answer.answered_us => Rule::NotDue,
                Some(_) => Rule::NotEarliest,
            };
            return Err(Violation::new(rule, expected, format!("tick {id}")));
        }
        let claim = (id, replica.clone(), token.clone());
        match self.open.get_mut(&by) {
            Some(open) => open.push(claim),
            None => self.commit(claim),
        }
        Ok(())
    }

    /// Checks that the row changes in the audit log match the claims that the statements returned.
    fn check_changes(&mut self) -> Result<(), Violation> {
        for change in std::mem::take(&mut self.changes) {
            let row = change.new.unwrap_or_default();
            let of = |column: &str| row.get(column).map(plain_text).unwrap_or_default();
            let found = (of("id"), of("state"), of("claimed_by"), of("token"));
            let is_same = |(id, by, token): &Claim| {
                (id.to_string(), "claimed", by.as_str(), token.as_str())
                    == (found.0.clone(), found.1.as_str(), found.2.as_str(), found.3.as_str())
            };
            match self.unconfirmed.iter().position(is_same) {
                Some(at) => drop(self.unconfirmed.remove(at)),
                None => {
                    let (id, state, by, token) = found;
                    let observed = format!("tick {id}: state {state}, claimed_by {by}, token {token}");
                    let expected = self.unconfirmed.first().map_or("no tick is changed".to_owned(), in_words);
                    return Err(Violation::new(Rule::NotWritten, expected, observed));
                }
            }
        }
        match self.unconfirmed.first() {
            Some(claim) => Err(Violation::new(Rule::NotWritten, in_words(claim), "nothing was changed")),
            None => Ok(()),
        }
    }
}

fn in_words((id, by, token): &Claim) -> String {
    format!("tick {id}: state claimed, claimed_by {by}, token {token}")
}

fn slot(row: &RowMap) -> Option<(i64, SlotRow)> {
    let fire = DateTime::parse_from_rfc3339(row.get("fire_at")?.as_str()?).ok()?;
    let is_due = row.get("state")?.as_str()? == "due";
    Some((row.get("id")?.as_i64()?, SlotRow { fire_us: fire.timestamp_micros(), is_due }))
}
