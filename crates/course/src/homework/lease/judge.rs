//! Judges submissions to exercise `lease`.
//!
//! The model tracks the committed row of each lock, and reports only definite violations. If the old lease expired
//! while the learner's statement ran, the statement may either grant or refuse the lock.

use std::collections::BTreeMap;

use chrono::DateTime;

use super::reasons::Rule;
use crate::homework::reason::{BEYOND_ROUNDING_MS, Violation};
use crate::homework::sql::{Observation, QueryResult, RowChange, RowMap, SqlJudge, plain_text, row_in_words};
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

#[derive(Default)]
pub struct Model {
    /// The committed expiry time of each lock.
    rows: BTreeMap<String, i64>,
    /// The highest epoch seen so far for each lock.
    epochs: BTreeMap<String, i64>,
    /// The parameters of each session's pending statement. The flag is true if another replica may have acquired the
    /// same lock while the statement was pending.
    pending: BTreeMap<CaseSession, (Vec<Arg>, bool)>,
    /// The lock grants in each session's uncommitted transaction.
    open: BTreeMap<CaseSession, Vec<LeaseGrant>>,
    /// Committed grants that have not appeared in the audit log yet.
    unconfirmed: Vec<LeaseGrant>,
    /// Row changes from the audit log that have not been matched to a grant yet.
    changes: Vec<RowChange>,
}

impl SqlJudge for Model {
    fn check(&mut self, step: &CaseStep, seen: &Observation) -> Result<(), Violation> {
        if let Some(state) = &seen.state {
            self.rows.clear();
            for row in state {
                let Some((name, expires_us, epoch)) = read(row) else { continue };
                self.rows.insert(name.clone(), expires_us);
                let newest = self.epochs.entry(name).or_insert(epoch);
                *newest = epoch.max(*newest);
            }
        }
        // Ignore updates that leave a row's values unchanged. They are not violations.
        self.changes.extend(seen.changes.iter().filter(|change| change.old != change.new).cloned());
        match step {
            CaseStep::Begin(by) => _ = self.open.insert(*by, Vec::new()),
            CaseStep::Rollback(by) => _ = self.open.remove(by),
            CaseStep::Commit(by) => self.unconfirmed.extend(self.open.remove(by).unwrap_or_default()),
            CaseStep::Send(by, args, _) => {
                let mut overlaps = self.is_granted_elsewhere(learner(by), lock(args));
                for (_, overlapped) in self.pending.values_mut().filter(|(other, _)| lock(other) == lock(args)) {
                    (overlaps, *overlapped) = (true, true);
                }
                self.pending.insert(learner(by), (args.clone(), overlaps));
            }
            CaseStep::Submit(by, args) => self.check_reply(learner(by), args, false, seen.answer.as_ref())?,
            CaseStep::ReadReply(by) => {
                // Another replica may have committed while this statement was blocked. Apply those changes before
                // judging the reply.
                self.check_changes(false)?;
                let (args, overlaps) = self.pending.remove(by).unwrap_or_default();
                self.check_reply(*by, &args, overlaps, seen.answer.as_ref())?;
            }
            _ => {}
        }
        self.check_changes(self.pending.is_empty())
    }
}

impl Model {
    fn is_granted_elsewhere(&self, by: CaseSession, lock: &str) -> bool {
        let others = self.open.iter().filter(|(session, _)| **session != by);
        others.flat_map(|(_, grants)| grants).any(|grant| grant.lock == lock)
    }

    fn check_reply(
        &mut self,
        by: CaseSession,
        args: &[Arg],
        overlapped: bool,
        answer: Option<&QueryResult>,
    ) -> Result<(), Violation> {
        let Some(answer) = answer else { return Ok(()) };
        let [Arg::Text(lock), Arg::Text(holder), Arg::Text(token), Arg::Int(lease_ms), _] = args else { return Ok(()) };
        let own = self.open.get(&by).and_then(|grants| grants.iter().rev().find(|grant| grant.lock == *lock));
        let expiry = own.map(|grant| grant.expires_us).or_else(|| self.rows.get(lock).map(|us| (*us, *us)));
        let elsewhere = self.is_granted_elsewhere(by, lock);
        let is_live = elsewhere || expiry.is_some_and(|(earliest, _)| earliest > answer.answered_us + ROUNDING_US);
        let is_expired =
            !elsewhere && !overlapped && expiry.is_none_or(|(_, latest)| latest + ROUNDING_US <= answer.sent_us);
        let state = match expiry {
            _ if elsewhere => format!("another open transaction is acquiring the lease of {lock}"),
            None => format!("no replica has acquired the lease of {lock} yet"),
            Some(_) if is_live => format!("the lease of {lock} is still valid"),
            Some(_) => format!("the lease of {lock} has expired"),
        };
        let granted =
            format!("the statement returns one row with the columns `token` and `epoch`, in this order ({state})");
        match answer.rows.as_slice() {
            [] if is_expired => {
                let rule = if expiry.is_none() { Rule::NotInserted } else { Rule::ExpiredNotTaken };
                Err(Violation::new(rule, granted, "no row"))
            }
            [] => Ok(()),
            [row] => {
                let epoch = row.get(1).cloned().flatten().and_then(|text| text.parse::<i64>().ok());
                let (Some(Some(returned)), Some(epoch)) = (row.first(), epoch) else {
                    return Err(Violation::new(Rule::WrongReply, granted, row_in_words(row)));
                };
                if is_live {
                    // Distinguish two mistakes: the statement overwrote an unexpired lease, or it changed nothing but
                    // returned a row.
                    let has_written = self.open.contains_key(&by) || !self.changes.is_empty();
                    let was_own =
                        |change: &RowChange| change.old.as_ref().is_some_and(|row| text(row, "holder") == *holder);
                    let rule = if own.is_some() || self.changes.iter().any(was_own) {
                        Rule::TakenAgain
                    } else if has_written {
                        Rule::TakenWhileValid
                    } else {
                        Rule::WrongReply
                    };
                    let observed = format!("a row for {holder}: token {returned}, fencing token {epoch}");
                    return Err(Violation::new(
                        rule,
                        format!("the statement returns no row, because {state}"),
                        observed,
                    ));
                }
                if returned != token {
                    return Err(Violation::new(
                        Rule::WrongReply,
                        granted,
                        format!("the token {returned}, not {token}"),
                    ));
                }
                // Epochs must increase. A lock's first grant has no earlier epoch, so it may use any number.
                let newest = self.epochs.get(lock).copied().max(own.map(|grant| grant.epoch));
                if let Some(newest) = newest.filter(|newest| epoch <= *newest) {
                    let expected = format!("a fencing token above {newest}");
                    return Err(Violation::new(Rule::EpochNotIncreased, expected, format!("fencing token {epoch}")));
                }
                let expires_us = (
                    answer.sent_us + lease_ms * 1000 - ROUNDING_US,
                    answer.answered_us + lease_ms * 1000 + ROUNDING_US,
                );
                let (lock, holder, token) = (lock.clone(), holder.clone(), token.clone());
                let grant = LeaseGrant { lock, holder, token, epoch, expires_us };
                self.open.get_mut(&by).unwrap_or(&mut self.unconfirmed).push(grant);
                Ok(())
            }
            rows => {
                let is_other = |change: &RowChange| change.new.as_ref().is_some_and(|row| text(row, "name") != *lock);
                let rule = if self.changes.iter().any(is_other) { Rule::OtherRowChanged } else { Rule::WrongReply };
                Err(Violation::new(rule, granted, format!("{} rows", rows.len())))
            }
        }
    }

    /// Matches the row changes in the audit log to the grants. `is_complete` means that no statement is pending, so any
    /// unmatched change or grant is a violation.
    fn check_changes(&mut self, is_complete: bool) -> Result<(), Violation> {
        let mut unmatched = Vec::new();
        for change in std::mem::take(&mut self.changes) {
            let Some(row) = &change.new else {
                return Err(Violation::new(Rule::OtherRowChanged, "rows are never deleted", "a row was deleted"));
            };
            let Some((name, expires_us, epoch)) = read(row) else { continue };
            let of = |column: &str| text(row, column);
            let is_same = |grant: &LeaseGrant| grant.lock == name && grant.token == of("token");
            let Some(at) = self.unconfirmed.iter().position(is_same) else {
                unmatched.push(change);
                continue;
            };
            let grant = self.unconfirmed.remove(at);
            let held = (of("holder"), epoch);
            if held != (grant.holder.clone(), grant.epoch) {
                let expected = format!("holder {}, fencing token {}", grant.holder, grant.epoch);
                return Err(Violation::new(
                    Rule::NotWritten,
                    expected,
                    format!("holder {}, fencing token {}", held.0, held.1),
                ));
            }
            let (earliest, latest) = grant.expires_us;
            if !(earliest..=latest).contains(&expires_us) {
                let off = if expires_us < earliest { expires_us - earliest } else { expires_us - latest };
                let expected = "expires_at must be the time of the statement plus the lease duration";
                let side = if off < 0 { "early" } else { "late" };
                let observed = format!("expires_at is {} too {side}", film::span(off.unsigned_abs().div_ceil(1000)));
                let rule =
                    if off.abs() < BEYOND_ROUNDING_MS * 1000 { Rule::LengthSlightlyOff } else { Rule::WrongLength };
                return Err(Violation::new(rule, expected, observed));
            }
            self.rows.insert(name.clone(), expires_us);
            let newest = self.epochs.entry(name).or_insert(epoch);
            *newest = epoch.max(*newest);
        }
        if !is_complete {
            self.changes = unmatched;
            return Ok(());
        }
        if let Some(row) = unmatched.first().and_then(|change| change.new.as_ref()) {
            let name = text(row, "name");
            let rule = if self.unconfirmed.iter().any(|grant| grant.lock == name) {
                Rule::NotWritten
            } else {
                Rule::OtherRowChanged
            };
            let observed = format!("the row of {name} was changed");
            return Err(Violation::new(rule, "a lock's row must change only when the lock is acquired", observed));
        }
        match self.unconfirmed.first() {
            Some(grant) => {
                let expected =
                    format!("the row of {} has holder {} and token {}", grant.lock, grant.holder, grant.token);
                Err(Violation::new(Rule::NotWritten, expected, "no such change"))
            }
            None => Ok(()),
        }
    }
}

fn text(row: &RowMap, column: &str) -> String {
    row.get(column).map(plain_text).unwrap_or_default()
}

fn lock(args: &[Arg]) -> &str {
    match args.first() {
        Some(Arg::Text(lock)) => lock,
        _ => "",
    }
}

fn read(row: &RowMap) -> Option<(String, i64, i64)> {
    let expires = DateTime::parse_from_rfc3339(row.get("expires_at")?.as_str()?).ok()?;
    Some((plain_text(row.get("name")?), expires.timestamp_micros(), row.get("epoch")?.as_i64()?))
}
