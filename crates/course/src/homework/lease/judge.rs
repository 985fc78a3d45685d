//! Judges submissions to exercise `lease`.
//!
//! The model tracks the committed row of each lock, and reports only definite violations. If the old lease expired
//! while the learner's statement ran, the statement may either grant or refuse the lock.

use std::collections::BTreeMap;

use chrono::DateTime;

use super::reasons::Rule;
use crate::homework::reason::{BEYOND_ROUNDING_MS, Violation};
use crate::homework::sql::{Observation, QueryResult, RowChange, RowMap, SqlJudge, column, plain_text, row_in_words};
use crate::homework::test_case::{Arg, CaseSession, CaseStep, learner};

/// The tolerance for timestamps, because the learner's SQL may round times to milliseconds.
const ROUNDING_US: i64 = 1000;

#[derive(Clone, Debug)]
struct LeaseGrant {
    lock: String,
    holder: String,
    token: String,
    epoch: i64,
    /// The earliest and the latest time at which the lease may expire.
    expires_us: (i64, i64),
}

/// The judge's picture of the table `lease`: what has been committed, and what is still in progress.
#[derive(Default)]
pub struct Model {
    /// The committed expiry time of each lock.
    expiries_us: BTreeMap<String, i64>,
    /// The highest epoch seen so far for each lock.
    highest_epochs: BTreeMap<String, i64>,
    /// The parameters of each session's pending statement. The flag is true if another replica may have acquired the
    /// same lock while the statement was pending.
    pending_statements: BTreeMap<CaseSession, (Vec<Arg>, bool)>,
    /// The lock grants in each session's uncommitted transaction.
    open_transactions: BTreeMap<CaseSession, Vec<LeaseGrant>>,
    /// Committed grants that have not appeared in the audit log yet.
    unconfirmed_grants: Vec<LeaseGrant>,
    /// Row changes from the audit log that have not been matched to a grant yet.
    unmatched_changes: Vec<RowChange>,
}

impl SqlJudge for Model {
    fn check(&mut self, step: &CaseStep, seen: &Observation) -> Result<(), Violation> {
        if let Some(state) = &seen.state {
            self.expiries_us.clear();
            for row in state {
                let Some((name, expires_us, epoch)) = parse_lease_row(row) else { continue };
                self.expiries_us.insert(name.clone(), expires_us);
                let newest = self.highest_epochs.entry(name).or_insert(epoch);
                *newest = epoch.max(*newest);
            }
        }
        // Ignore updates that leave a row's values unchanged. They are not violations.
        self.unmatched_changes.extend(seen.changes.iter().filter(|change| change.old != change.new).cloned());
        match step {
            CaseStep::Begin(caller) => _ = self.open_transactions.insert(*caller, Vec::new()),
            CaseStep::Rollback(caller) => _ = self.open_transactions.remove(caller),
            CaseStep::Commit(caller) => {
                self.unconfirmed_grants.extend(self.open_transactions.remove(caller).unwrap_or_default())
            }
            CaseStep::Send(caller, args, _) => {
                let mut has_rival = self.is_granted_elsewhere(learner(caller), lock_name(args));
                for (_, had_rival) in
                    self.pending_statements.values_mut().filter(|(other, _)| lock_name(other) == lock_name(args))
                {
                    (has_rival, *had_rival) = (true, true);
                }
                self.pending_statements.insert(learner(caller), (args.clone(), has_rival));
            }
            CaseStep::Submit(caller, args) => {
                let had_rival = false;
                self.check_reply(learner(caller), args, had_rival, seen.reply.as_ref())?;
            }
            CaseStep::ReadReply(caller) => {
                // Another replica may have committed while this statement was blocked. Apply those changes before
                // judging the reply.
                self.check_changes(false)?;
                let (args, has_rival) = self.pending_statements.remove(caller).unwrap_or_default();
                self.check_reply(*caller, &args, has_rival, seen.reply.as_ref())?;
            }
            _ => {}
        }
        self.check_changes(self.pending_statements.is_empty())
    }
}

impl Model {
    fn is_granted_elsewhere(&self, caller: CaseSession, lock: &str) -> bool {
        let others = self.open_transactions.iter().filter(|(session, _)| **session != caller);
        others.flat_map(|(_, grants)| grants).any(|grant| grant.lock == lock)
    }

    /// Checks that the statement granted the lease if it was certainly free, and refused it if it was certainly held.
    /// `had_rival` says whether another replica may have acquired the lock while the statement was pending.
    fn check_reply(
        &mut self,
        caller: CaseSession,
        args: &[Arg],
        had_rival: bool,
        reply: Option<&QueryResult>,
    ) -> Result<(), Violation> {
        let Some(reply) = reply else { return Ok(()) };
        let [Arg::Text(lock), Arg::Text(holder), Arg::Text(token), Arg::Int(lease_ms), _] = args else { return Ok(()) };
        let own_uncommitted_grant = self
            .open_transactions
            .get(&caller)
            .and_then(|grants| grants.iter().rev().find(|grant| grant.lock == *lock));
        let expiry = own_uncommitted_grant
            .map(|grant| grant.expires_us)
            .or_else(|| self.expiries_us.get(lock).map(|us| (*us, *us)));
        let is_granted_elsewhere = self.is_granted_elsewhere(caller, lock);
        // If the lease expired while the statement ran, it is neither certainly held nor certainly free.
        let is_certainly_held =
            is_granted_elsewhere || expiry.is_some_and(|(earliest, _)| earliest > reply.answered_us + ROUNDING_US);
        let is_certainly_free = !is_granted_elsewhere
            && !had_rival
            && expiry.is_none_or(|(_, latest)| latest + ROUNDING_US <= reply.sent_us);
        let lease_state = match expiry {
            _ if is_granted_elsewhere => format!("another open transaction is acquiring the lease of {lock}"),
            None => format!("no replica has acquired the lease of {lock} yet"),
            Some(_) if is_certainly_held => format!("the lease of {lock} is still valid"),
            Some(_) => format!("the lease of {lock} has expired"),
        };
        let expected_grant = format!(
            "the statement returns one row with the columns `token` and `epoch`, in this order ({lease_state})"
        );
        match reply.rows.as_slice() {
            [] if is_certainly_free => {
                let rule = if expiry.is_none() { Rule::NotInserted } else { Rule::ExpiredNotTaken };
                Err(Violation::new(rule, expected_grant, "no row"))
            }
            [] => Ok(()),
            [row] => {
                let epoch = row.get(1).cloned().flatten().and_then(|text| text.parse::<i64>().ok());
                let (Some(Some(returned_token)), Some(epoch)) = (row.first(), epoch) else {
                    return Err(Violation::new(Rule::WrongReply, expected_grant, row_in_words(row)));
                };
                if is_certainly_held {
                    let rule = self.rule_for_granting_held_lease(caller, holder, own_uncommitted_grant.is_some());
                    let observed = format!("a row for {holder}: token {returned_token}, fencing token {epoch}");
                    return Err(Violation::new(
                        rule,
                        format!("the statement returns no row, because {lease_state}"),
                        observed,
                    ));
                }
                if returned_token != token {
                    return Err(Violation::new(
                        Rule::WrongReply,
                        expected_grant,
                        format!("the token {returned_token}, not {token}"),
                    ));
                }
                // Epochs must increase. A lock's first grant has no earlier epoch, so it may use any number.
                let newest = self.highest_epochs.get(lock).copied().max(own_uncommitted_grant.map(|grant| grant.epoch));
                if let Some(newest) = newest.filter(|newest| epoch <= *newest) {
                    let expected = format!("a fencing token above {newest}");
                    return Err(Violation::new(Rule::EpochNotIncreased, expected, format!("fencing token {epoch}")));
                }
                let expires_us =
                    (reply.sent_us + lease_ms * 1000 - ROUNDING_US, reply.answered_us + lease_ms * 1000 + ROUNDING_US);
                let (lock, holder, token) = (lock.clone(), holder.clone(), token.clone());
                let grant = LeaseGrant { lock, holder, token, epoch, expires_us };
                self.open_transactions.get_mut(&caller).unwrap_or(&mut self.unconfirmed_grants).push(grant);
                Ok(())
            }
            rows => {
                let is_other_lock =
                    |change: &RowChange| change.new.as_ref().is_some_and(|row| column(row, "name") != *lock);
                let rule = if self.unmatched_changes.iter().any(is_other_lock) {
                    Rule::OtherRowChanged
                } else {
                    Rule::WrongReply
                };
                Err(Violation::new(rule, expected_grant, format!("{} rows", rows.len())))
            }
        }
    }

    /// Names the mistake of a statement that returned a row although the lease was held. Either it overwrote the
    /// unexpired lease, or it changed nothing.
    fn rule_for_granting_held_lease(&self, caller: CaseSession, holder: &str, has_own_grant: bool) -> Rule {
        let has_written = self.open_transactions.contains_key(&caller) || !self.unmatched_changes.is_empty();
        let was_held_by_caller =
            |change: &RowChange| change.old.as_ref().is_some_and(|row| column(row, "holder") == holder);
        if has_own_grant || self.unmatched_changes.iter().any(was_held_by_caller) {
            Rule::TakenAgain
        } else if has_written {
            Rule::TakenWhileValid
        } else {
            Rule::WrongReply
        }
    }

    /// Matches the row changes in the audit log to the grants. `is_complete` means that no statement is pending, so any
    /// unmatched change or grant is a violation.
    fn check_changes(&mut self, is_complete: bool) -> Result<(), Violation> {
        let mut unmatched = Vec::new();
        for change in std::mem::take(&mut self.unmatched_changes) {
            let Some(row) = &change.new else {
                return Err(Violation::new(Rule::OtherRowChanged, "rows are never deleted", "a row was deleted"));
            };
            let Some((name, expires_us, epoch)) = parse_lease_row(row) else { continue };
            let is_same = |grant: &LeaseGrant| grant.lock == name && grant.token == column(row, "token");
            let Some(index) = self.unconfirmed_grants.iter().position(is_same) else {
                unmatched.push(change);
                continue;
            };
            let grant = self.unconfirmed_grants.remove(index);
            let holder = column(row, "holder");
            if holder != grant.holder || epoch != grant.epoch {
                let expected = format!("holder {}, fencing token {}", grant.holder, grant.epoch);
                return Err(Violation::new(
                    Rule::NotWritten,
                    expected,
                    format!("holder {holder}, fencing token {epoch}"),
                ));
            }
            let (earliest, latest) = grant.expires_us;
            if !(earliest..=latest).contains(&expires_us) {
                let error_us = if expires_us < earliest { expires_us - earliest } else { expires_us - latest };
                let expected = "expires_at must be the time of the statement plus the lease duration";
                let side = if error_us < 0 { "early" } else { "late" };
                let observed =
                    format!("expires_at is {} too {side}", film::rounded_span(error_us.unsigned_abs().div_ceil(1000)));
                let rule = if error_us.abs() < BEYOND_ROUNDING_MS * 1000 {
                    Rule::LengthSlightlyOff
                } else {
                    Rule::WrongLength
                };
                return Err(Violation::new(rule, expected, observed));
            }
            self.expiries_us.insert(name.clone(), expires_us);
            let newest = self.highest_epochs.entry(name).or_insert(epoch);
            *newest = epoch.max(*newest);
        }
        if !is_complete {
            self.unmatched_changes = unmatched;
            return Ok(());
        }
        if let Some(row) = unmatched.first().and_then(|change| change.new.as_ref()) {
            let name = column(row, "name");
            let rule = if self.unconfirmed_grants.iter().any(|grant| grant.lock == name) {
                Rule::NotWritten
            } else {
                Rule::OtherRowChanged
            };
            let observed = format!("the row of {name} was changed");
            return Err(Violation::new(rule, "a lock's row must change only when the lock is acquired", observed));
        }
        match self.unconfirmed_grants.first() {
            Some(grant) => {
                let expected =
                    format!("the row of {} has holder {} and token {}", grant.lock, grant.holder, grant.token);
                Err(Violation::new(Rule::NotWritten, expected, "no such change"))
            }
            None => Ok(()),
        }
    }
}

fn lock_name(args: &[Arg]) -> &str {
    match args.first() {
        Some(Arg::Text(lock)) => lock,
        _ => "",
    }
}

/// Returns the lock's name, its expiry in Unix microseconds, and its epoch (fencing token).
fn parse_lease_row(row: &RowMap) -> Option<(String, i64, i64)> {
    let expires = DateTime::parse_from_rfc3339(row.get("expires_at")?.as_str()?).ok()?;
    Some((plain_text(row.get("name")?), expires.timestamp_micros(), row.get("epoch")?.as_i64()?))
}
