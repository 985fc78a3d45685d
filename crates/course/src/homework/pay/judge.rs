//! Judges submissions to exercise `pay`. The model simulates the bank: it pays once for each idempotency key that the
//! learner's statement returns, and a rollback does not undo a payment. Invoices are identified by display names such
//! as `invoice 7 of acme`.

use std::collections::{BTreeMap, BTreeSet};

use super::key_sources::reads_clock;
use super::reasons::Rule;
use crate::homework::reason::{Violation, truncated};
use crate::homework::sql::{Observation, QueryResult, RowMap, SqlJudge, column, row_in_words};
use crate::homework::test_case::{Arg, CaseSession, CaseStep, learner};

#[derive(Default)]
pub struct Model {
    /// The amount of each invoice that is unpaid in the committed state.
    unpaid_cents: BTreeMap<String, String>,
    /// The idempotency key with which the bank paid each invoice.
    keys_used_at_bank: BTreeMap<String, String>,
    pending_statements: BTreeMap<CaseSession, PaymentAttempt>,
    /// The invoices that each open transaction has paid.
    transactions: BTreeMap<CaseSession, BTreeSet<String>>,
    /// Invoices whose payment was committed. `check_changes` has yet to verify that their rows were updated.
    committed_invoices: BTreeSet<String>,
    /// Invoices whose rows the learner's statement changed.
    changed_invoices: BTreeSet<String>,
    /// What the bank did in the latest step.
    latest_payment_note: Option<String>,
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
            self.unpaid_cents = unpaid.map(|row| (invoice_of(row), column(row, "cents"))).collect();
        }
        let changes = seen.changes.iter().filter(|change| change.old != change.new);
        self.changed_invoices.extend(changes.filter_map(|change| change.new.as_ref()).map(invoice_of));
        match (step, &seen.reply) {
            (CaseStep::Set(..), _) => self.has_other_dates = true,
            (CaseStep::Begin(caller), _) => _ = self.transactions.entry(*caller).or_default(),
            (CaseStep::Commit(caller), _) => {
                self.committed_invoices.extend(self.transactions.remove(caller).unwrap_or_default())
            }
            (CaseStep::Rollback(caller), _) => _ = self.transactions.remove(caller),
            (CaseStep::Send(caller, args, _), _) => {
                _ = self.pending_statements.insert(learner(caller), self.new_attempt(args))
            }
            (CaseStep::Submit(caller, args), Some(reply)) => {
                self.check_reply(learner(caller), self.new_attempt(args), reply)?
            }
            (CaseStep::ReadReply(caller), Some(reply)) => {
                let attempt = self.pending_statements.remove(caller).unwrap_or_default();
                self.check_reply(*caller, attempt, reply)?;
            }
            _ => {}
        }
        self.unpaid_cents.retain(|invoice, _| !self.committed_invoices.contains(invoice));
        if self.pending_statements.is_empty() { self.check_changes() } else { Ok(()) }
    }

    fn take_payment(&mut self) -> Option<String> {
        self.latest_payment_note.take()
    }
}

impl Model {
    fn new_attempt(&self, args: &[Arg]) -> PaymentAttempt {
        let [Arg::Text(customer), Arg::Int(number), _] = args else { return PaymentAttempt::default() };
        let invoice = invoice_name(customer, &number.to_string());
        PaymentAttempt { may_skip: self.transactions.values().any(|paid| paid.contains(&invoice)), invoice }
    }

    fn check_reply(
        &mut self,
        caller: CaseSession,
        attempt: PaymentAttempt,
        reply: &QueryResult,
    ) -> Result<(), Violation> {
        let PaymentAttempt { invoice, may_skip } = attempt;
        let Some(cents) = self.unpaid_cents.get(&invoice) else {
            let expected = format!("no row: {invoice} is not open");
            return reply
                .rows
                .first()
                .map_or(Ok(()), |row| Err(Violation::new(Rule::NotOpen, expected, row_in_words(row))));
        };
        let expected = format!("one row for {invoice}: a key, and {cents}");
        let key = match reply.rows.as_slice() {
            [] if may_skip => return Ok(()),
            [] => return Err(Violation::new(Rule::NotPaid, expected, "no row")),
            [row] => match row.as_slice() {
                [Some(key), Some(amount)] if !key.is_empty() && amount == cents => truncated(key),
                _ => return Err(Violation::new(Rule::WrongReply, expected, row_in_words(row))),
            },
            rows => return Err(Violation::new(Rule::WrongReply, expected, format!("{} rows", rows.len()))),
        };
        self.pay(&invoice, key, &reply.tree)?;
        self.transactions.get_mut(&caller).unwrap_or(&mut self.committed_invoices).insert(invoice);
        Ok(())
    }

    fn pay(&mut self, invoice: &str, key: String, tree: &str) -> Result<(), Violation> {
        self.latest_payment_note = Some(if self.keys_used_at_bank.values().any(|used_key| *used_key == key) {
            format!("The bank has seen the key {key}, and ignores the payment.")
        } else {
            let again = if self.keys_used_at_bank.contains_key(invoice) { " again" } else { "" };
            format!("The bank pays {invoice}{again}, with the key {key}.")
        });
        let expected = format!("the bank pays {invoice} once");
        if let Some(first_key) = self.keys_used_at_bank.get(invoice).filter(|first_key| **first_key != key) {
            let observed =
                format!("the bank paid the invoice twice: with the key `{first_key}`, and with the key `{key}`");
            let rule = if reads_clock(tree) { Rule::ClockInKey } else { Rule::NewKey };
            return Err(Violation::new(rule, expected, observed));
        }
        // Another date is as far as the sandbox can move time. A key that changes less often shows only in the tree.
        if self.has_other_dates && self.keys_used_at_bank.contains_key(invoice) && reads_clock(tree) {
            let observed =
                format!("the key `{key}` stayed the same this time, but Postgres computes it from the clock");
            return Err(Violation::new(Rule::ClockInKey, "a key that is the same whenever the retry comes", observed));
        }
        if let Some((other, _)) =
            self.keys_used_at_bank.iter().find(|(other, used_key)| *other != invoice && **used_key == key)
        {
            let observed =
                format!("the bank ignored the payment, because the key `{key}` was already used for {other}");
            return Err(Violation::new(Rule::SharedKey, expected, observed));
        }
        self.keys_used_at_bank.insert(invoice.to_owned(), key);
        Ok(())
    }

    /// Checks that the statement marked an invoice as paid if and only if its payment was committed.
    fn check_changes(&mut self) -> Result<(), Violation> {
        let (committed, changed) =
            (std::mem::take(&mut self.committed_invoices), std::mem::take(&mut self.changed_invoices));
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
