//! Judges submissions to exercise `pay`. The model simulates the bank: it pays once for each idempotency key that the
//! learner's statement returns, and a rollback does not undo a payment. Invoices are identified by display names such
//! as `invoice 7 of acme`.

use std::collections::{BTreeMap, BTreeSet};

use super::clock_in_key::reads_clock;
use super::reasons::Rule;
use crate::homework::reason::{Violation, truncated};
use crate::homework::sql::{Observation, QueryResult, RowMap, SqlJudge, column, row_in_words};
use crate::homework::test_case::{Arg, CaseSession, CaseStep, learner};

#[derive(Default)]
pub struct Model {
    /// The amount of each invoice that is unpaid in the committed state.
    unpaid: BTreeMap<String, String>,
    /// The idempotency key with which the bank paid each invoice.
    bank: BTreeMap<String, String>,
    pending: BTreeMap<CaseSession, PaymentAttempt>,
    /// The invoices that each open transaction has paid.
    transactions: BTreeMap<CaseSession, BTreeSet<String>>,
    /// Invoices whose payment was committed. `check_changes` has yet to verify that their rows were updated.
    committed: BTreeSet<String>,
    /// Invoices whose rows the learner's statement changed.
    changed: BTreeSet<String>,
    /// What the bank did in the latest step.
    payment: Option<String>,
    /// Whether the sessions are in time zones with different dates.
    has_other_dates: bool,
}

#[derive(Default)]
struct PaymentAttempt {
    invoice: String,
    /// Whether the statement may return no row. That is allowed if another open transaction was already paying the
    /// invoice.
    may_skip: bool,
}

impl SqlJudge for Model {
    fn check(&mut self, step: &CaseStep, seen: &Observation) -> Result<(), Violation> {
        if let Some(rows) = &seen.state {
            let unpaid = rows.iter().filter(|row| column(row, "paid") == "false");
            self.unpaid = unpaid.map(|row| (invoice_of(row), column(row, "cents"))).collect();
        }
        let changes = seen.changes.iter().filter(|change| change.old != change.new);
        self.changed.extend(changes.filter_map(|change| change.new.as_ref()).map(invoice_of));
        match (step, &seen.answer) {
            (CaseStep::Set(..), _) => self.has_other_dates = true,
            (CaseStep::Begin(by), _) => _ = self.transactions.entry(*by).or_default(),
            (CaseStep::Commit(by), _) => self.committed.extend(self.transactions.remove(by).unwrap_or_default()),
            (CaseStep::Rollback(by), _) => _ = self.transactions.remove(by),
            (CaseStep::Send(by, args, _), _) => _ = self.pending.insert(learner(by), self.attempt(args)),
            (CaseStep::Submit(by, args), Some(answer)) => self.check_reply(learner(by), self.attempt(args), answer)?,
            (CaseStep::ReadReply(by), Some(answer)) => {
                let attempt = self.pending.remove(by).unwrap_or_default();
                self.check_reply(*by, attempt, answer)?;
            }
            _ => {}
        }
        self.unpaid.retain(|invoice, _| !self.committed.contains(invoice));
        if self.pending.is_empty() { self.check_changes() } else { Ok(()) }
    }

    fn take_payment(&mut self) -> Option<String> {
        self.payment.take()
    }
}

impl Model {
    fn attempt(&self, args: &[Arg]) -> PaymentAttempt {
        let [Arg::Text(customer), Arg::Int(number), _] = args else { return PaymentAttempt::default() };
        let invoice = invoice_name(customer, &number.to_string());
        PaymentAttempt { may_skip: self.transactions.values().any(|paid| paid.contains(&invoice)), invoice }
    }

    fn check_reply(&mut self, by: CaseSession, attempt: PaymentAttempt, answer: &QueryResult) -> Result<(), Violation> {
        let PaymentAttempt { invoice, may_skip } = attempt;
        let Some(cents) = self.unpaid.get(&invoice) else {
            let expected = format!("no row: {invoice} is not open");
            return answer
                .rows
                .first()
                .map_or(Ok(()), |row| Err(Violation::new(Rule::NotOpen, expected, row_in_words(row))));
        };
        let expected = format!("one row for {invoice}: a key, and {cents}");
        let key = match answer.rows.as_slice() {
            [] if may_skip => return Ok(()),
            [] => return Err(Violation::new(Rule::NotPaid, expected, "no row")),
            [row] => match row.as_slice() {
                [Some(key), Some(amount)] if !key.is_empty() && amount == cents => truncated(key),
                _ => return Err(Violation::new(Rule::WrongReply, expected, row_in_words(row))),
            },
            rows => return Err(Violation::new(Rule::WrongReply, expected, format!("{} rows", rows.len()))),
        };
        self.pay(&invoice, key, &answer.tree)?;
        self.transactions.get_mut(&by).unwrap_or(&mut self.committed).insert(invoice);
        Ok(())
    }

    fn pay(&mut self, invoice: &str, key: String, tree: &str) -> Result<(), Violation> {
        self.payment = Some(if self.bank.values().any(|used| *used == key) {
            format!("The bank has seen the key {key}, and ignores the payment.")
        } else {
            let again = if self.bank.contains_key(invoice) { " again" } else { "" };
            format!("The bank pays {invoice}{again}, with the key {key}.")
        });
        let expected = format!("the bank pays {invoice} once");
        if let Some(first) = self.bank.get(invoice).filter(|first| **first != key) {
            let observed = format!("the bank paid the invoice twice: with the key `{first}`, and with the key `{key}`");
            let rule = if reads_clock(tree) { Rule::ClockInKey } else { Rule::NewKey };
            return Err(Violation::new(rule, expected, observed));
        }
        // Another date is as far as the sandbox can move time. A key that changes less often shows only in the tree.
        if self.has_other_dates && self.bank.contains_key(invoice) && reads_clock(tree) {
            let observed =
                format!("the key `{key}` stayed the same this time, but Postgres computes it from the clock");
            return Err(Violation::new(Rule::ClockInKey, "a key that is the same whenever the retry comes", observed));
        }
        if let Some((other, _)) = self.bank.iter().find(|(other, used)| *other != invoice && **used == key) {
            let observed =
                format!("the bank ignored the payment, because the key `{key}` was already used for {other}");
            return Err(Violation::new(Rule::SharedKey, expected, observed));
        }
        self.bank.insert(invoice.to_owned(), key);
        Ok(())
    }

    /// Checks that the statement marked an invoice as paid if and only if its payment was committed.
    fn check_changes(&mut self) -> Result<(), Violation> {
        let (committed, changed) = (std::mem::take(&mut self.committed), std::mem::take(&mut self.changed));
        if let Some(invoice) = committed.difference(&changed).next() {
            return Err(Violation::new(Rule::NotWritten, format!("{invoice} is marked as paid"), "it is still open"));
        }
        match changed.difference(&committed).next() {
            Some(invoice) => {
                Err(Violation::new(Rule::NotWritten, format!("{invoice} is not changed"), "`paid` was changed"))
            }
            None => Ok(()),
        }
    }
}

fn invoice_name(customer: &str, number: &str) -> String {
    format!("invoice {number} of {customer}")
}

fn invoice_of(row: &RowMap) -> String {
    invoice_name(&column(row, "customer"), &column(row, "number"))
}
