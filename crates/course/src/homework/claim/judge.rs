//! Judges submissions to exercise `claim`.
//!
//! The model tracks all slots (scheduled job runs), and which ones are claimed in open transactions. The learner's
//! statement must claim exactly one slot, the earliest that is due and free, without waiting.

use std::collections::BTreeMap;

use chrono::DateTime;

use super::reasons::Rule;
use super::test_cases::locked_above;
use crate::homework::reason::Violation;
use crate::homework::sql::{
    AFTER_READ_GATE, Observation, QueryResult, RowChange, RowMap, SqlJudge, column, plain_text, row_in_words,
};
use crate::homework::test_case::{Arg, CaseSession, CaseStep, grader, learner};

/// The tolerance for a slot's fire time, because the learner's SQL may round times to milliseconds.
const ROUNDING_US: i64 = 1000;

/// The committed state of a slot.
#[derive(Clone, Debug)]
struct SlotRow {
    fire_us: i64,
    is_due: bool,
}

/// A replica's claim on a slot.
struct Claim {
    slot_id: i64,
    replica: String,
    token: String,
}

/// The slots that the learner's statement is allowed to claim.
#[derive(Clone, Debug, Default)]
struct ClaimableSlots {
    /// The ids of the earliest due, unclaimed slots. There are several if they fire at the same time, and none if no
    /// slot is available.
    earliest: Vec<i64>,
    /// Whether the statement may claim nothing, because the slot only became due while the statement ran.
    is_optional: bool,
}

/// The judge's picture of the table `slot`: what has been committed, and what is still in progress.
#[derive(Default)]
pub struct Model {
    slots: BTreeMap<i64, SlotRow>,
    /// Each session's pending statement, with its parameters and the slots that it may claim. If the statement was
    /// paused before it picked a slot, the slots are `None` and are computed when its reply arrives.
    pending_statements: BTreeMap<CaseSession, (Vec<Arg>, Option<ClaimableSlots>)>,
    /// Claims in open transactions.
    open_transactions: BTreeMap<CaseSession, Vec<Claim>>,
    /// Committed claims that have not appeared in the audit log yet.
    unconfirmed_claims: Vec<Claim>,
    /// Row changes from the audit log that have not been matched to a claim yet.
    unmatched_changes: Vec<RowChange>,
}

impl SqlJudge for Model {
    fn check(&mut self, step: &CaseStep, seen: &Observation) -> Result<(), Violation> {
        if let Some(state) = &seen.state {
            self.slots = state.iter().filter_map(parse_slot).collect();
        }
        self.unmatched_changes.extend(seen.changes.iter().cloned());
        match step {
            CaseStep::Begin(caller) => _ = self.open_transactions.insert(*caller, Vec::new()),
            CaseStep::Rollback(caller) => _ = self.open_transactions.remove(caller),
            // The grader only locked these slots without claiming them, so its commit frees them.
            CaseStep::Commit(caller) if caller.is_grader => _ = self.open_transactions.remove(caller),
            CaseStep::Commit(caller) => {
                for claim in self.open_transactions.remove(caller).unwrap_or_default() {
                    self.commit(claim);
                }
            }
            CaseStep::Send(caller, args, gate) => {
                let claimable =
                    (*gate != Some(AFTER_READ_GATE)).then(|| self.claimable_slots(seen.ended_us, seen.ended_us));
                self.pending_statements.insert(learner(caller), (args.clone(), claimable));
            }
            CaseStep::Submit(caller, args) => self.check_reply(learner(caller), args, None, seen.reply.as_ref())?,
            CaseStep::SendGraderSql(caller, sql) => {
                let locked_ids = self.slots.keys().filter(|id| locked_above(sql).is_some_and(|above| **id > above));
                let claims = locked_ids
                    .map(|id| Claim { slot_id: *id, replica: (*caller).to_owned(), token: String::new() })
                    .collect();
                self.open_transactions.insert(grader(caller), claims);
            }
            CaseStep::ReadReply(caller) if !caller.is_grader => {
                let (args, claimable) = self.pending_statements.remove(caller).unwrap_or_default();
                self.check_reply(*caller, &args, claimable, seen.reply.as_ref())?;
            }
            CaseStep::WaitUntilDoneOrBlocked(caller) if seen.is_blocked => {
                return Err(Violation::new(
                    Rule::Waited,
                    format!("{} gets an answer without waiting", caller.replica),
                    format!("{} waits for a row that another replica is claiming", caller.replica),
                ));
            }
            _ => {}
        }
        if self.pending_statements.is_empty() { self.check_changes() } else { Ok(()) }
    }
}

impl Model {
    fn is_held(&self, id: i64) -> bool {
        let mut claims = self.open_transactions.values().flatten();
        let mut pending = self.pending_statements.values().filter_map(|(_, claimable)| claimable.as_ref());
        claims.any(|claim| claim.slot_id == id) || pending.any(|claimable| claimable.earliest.contains(&id))
    }

    /// Returns the slots that a statement running from `from_us` to `to_us` may claim.
    fn claimable_slots(&self, from_us: i64, to_us: i64) -> ClaimableSlots {
        let free =
            || self.slots.iter().filter(|(id, slot)| slot.is_due && slot.fire_us <= to_us && !self.is_held(**id));
        let Some(first_us) = free().map(|(_, slot)| slot.fire_us).min() else { return ClaimableSlots::default() };
        ClaimableSlots {
            earliest: free().filter(|(_, slot)| slot.fire_us == first_us).map(|(id, _)| *id).collect(),
            is_optional: first_us + ROUNDING_US > from_us,
        }
    }

    fn commit(&mut self, claim: Claim) {
        if let Some(slot) = self.slots.get_mut(&claim.slot_id) {
            slot.is_due = false;
        }
        self.unconfirmed_claims.push(claim);
    }

    fn check_reply(
        &mut self,
        caller: CaseSession,
        args: &[Arg],
        claimable: Option<ClaimableSlots>,
        reply: Option<&QueryResult>,
    ) -> Result<(), Violation> {
        let Some(reply) = reply else { return Ok(()) };
        let [Arg::Text(replica), Arg::Text(token)] = args else { return Ok(()) };
        let claimable = claimable.unwrap_or_else(|| self.claimable_slots(reply.sent_us, reply.answered_us));
        let ids = claimable.earliest.iter().map(i64::to_string).collect::<Vec<_>>().join(" or ");
        let expected = match claimable.earliest.is_empty() {
            true => "the statement returns no row, because no due tick is free".to_owned(),
            false => format!("the statement returns one row, with the id {ids}"),
        };
        // A statement writes its token into each row that it claims, so the token identifies its slots.
        let has_token = |change: &&RowChange| {
            change.new.as_ref().is_some_and(|row| row.get("token").map(plain_text).as_ref() == Some(token))
        };
        let claimed_count = reply.rows.len().max(self.unmatched_changes.iter().filter(has_token).count());
        if claimed_count > 1 {
            return Err(Violation::new(
                Rule::ClaimedSeveral,
                expected,
                format!("one statement claimed {claimed_count} ticks"),
            ));
        }
        let Some(row) = reply.rows.first() else {
            return match claimable.earliest.is_empty() || claimable.is_optional {
                true => Ok(()),
                false => Err(Violation::new(Rule::NotClaimed, expected, "no row")),
            };
        };
        let id = row.first().cloned().flatten().and_then(|text| text.parse::<i64>().ok());
        let Some(id) = id else { return Err(Violation::new(Rule::WrongReply, expected, row_in_words(row))) };
        if !claimable.earliest.contains(&id) {
            let rule = match self.slots.get(&id) {
                _ if self.is_held(id) || self.unconfirmed_claims.iter().any(|claim| claim.slot_id == id) => {
                    Rule::ClaimedTwice
                }
                None => Rule::WrongReply,
                Some(slot) if slot.fire_us > reply.answered_us => Rule::NotDue,
                Some(_) => Rule::NotEarliest,
            };
            return Err(Violation::new(rule, expected, format!("tick {id}")));
        }
        let claim = Claim { slot_id: id, replica: replica.clone(), token: token.clone() };
        match self.open_transactions.get_mut(&caller) {
            Some(claims) => claims.push(claim),
            None => self.commit(claim),
        }
        Ok(())
    }

    /// Checks that the row changes in the audit log match the claims that the statements returned.
    fn check_changes(&mut self) -> Result<(), Violation> {
        for change in std::mem::take(&mut self.unmatched_changes) {
            let row = change.new.unwrap_or_default();
            let [id, state, claimed_by, token] = ["id", "state", "claimed_by", "token"].map(|name| column(&row, name));
            let is_same = |claim: &Claim| {
                claim.slot_id.to_string() == id
                    && state == "claimed"
                    && claim.replica == claimed_by
                    && claim.token == token
            };
            match self.unconfirmed_claims.iter().position(is_same) {
                Some(index) => drop(self.unconfirmed_claims.remove(index)),
                None => {
                    let observed = format!("tick {id}: state {state}, claimed_by {claimed_by}, token {token}");
                    let expected =
                        self.unconfirmed_claims.first().map_or("no tick is changed".to_owned(), describe_claim);
                    return Err(Violation::new(Rule::NotWritten, expected, observed));
                }
            }
        }
        match self.unconfirmed_claims.first() {
            Some(claim) => Err(Violation::new(Rule::NotWritten, describe_claim(claim), "nothing was changed")),
            None => Ok(()),
        }
    }
}

fn describe_claim(Claim { slot_id, replica, token }: &Claim) -> String {
    format!("tick {slot_id}: state claimed, claimed_by {replica}, token {token}")
}

fn parse_slot(row: &RowMap) -> Option<(i64, SlotRow)> {
    let fire = DateTime::parse_from_rfc3339(row.get("fire_at")?.as_str()?).ok()?;
    let is_due = row.get("state")?.as_str()? == "due";
    Some((row.get("id")?.as_i64()?, SlotRow { fire_us: fire.timestamp_micros(), is_due }))
}
