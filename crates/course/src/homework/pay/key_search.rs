//! Finds two invoices with the same idempotency key, if an answer's keys have too few bits.
//!
//! With 32 bits, it takes about 80,000 invoices until two keys are equal, and the statement needs seconds for that many.
//! A long key may be a short hash that was hashed again, so its length spares no key the search. Only keys that spell out
//! the invoice, or that [keep their bits](super::key_sources::keeps_its_bits), are spared.
//! What it finds becomes an ordinary test case, which alone decides the verdict.

use std::collections::BTreeMap;

use super::test_cases::{add_invoice, pay_invoices};
use crate::homework::conditions::Condition;
use crate::homework::test_case::{Arg, CaseStep, Random, TestCase};
use crate::homework::trace::without_note;

/// Among this many keys of 32 bits, two are equal in all but 3 of 100,000 cases.
const MAX_INVOICES: usize = 300_000;
const SAMPLE_SIZE: usize = 128;
const BATCH_SIZE: usize = 500;

/// The grader's statements before and after a search. Nobody reads the audit log of a search.
pub const BEFORE_SEARCH_SQL: &str = "alter table invoice disable trigger noted";
pub const AFTER_SEARCH_SQL: &str = "alter table invoice enable trigger noted";

/// An answer may hash the number, the customer, or both.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Invoice {
    WithNumber(i64),
    OfCustomer(i64),
}

impl Invoice {
    fn customer_and_number(self) -> (String, i64) {
        match self {
            Invoice::WithNumber(number) => ("acme".to_owned(), number),
            Invoice::OfCustomer(number) => (format!("customer-{number}"), 7),
        }
    }

    fn is_spelled_out_in(self, key: &str) -> bool {
        let (Invoice::WithNumber(digits) | Invoice::OfCustomer(digits)) = self;
        key.contains(&digits.to_string())
    }

    /// The parameters with which the learner's statement pays this invoice.
    pub fn args(self) -> Vec<Arg> {
        let (customer, number) = self.customer_and_number();
        vec![Arg::Text(customer), Arg::Int(number), Arg::text("search")]
    }
}

/// The grader's statement that leaves only these invoices in the table.
pub fn load_invoices_sql(invoices: &[Invoice]) -> String {
    let row = |invoice: &Invoice| {
        let (customer, number) = invoice.customer_and_number();
        format!("(default, '{customer}', {number}, 1200, false)")
    };
    format!("truncate invoice; insert into invoice values {}", invoices.iter().map(row).collect::<Vec<_>>().join(", "))
}

/// The test case as it is played if the search finds nothing.
pub fn unsearched_case() -> TestCase {
    case_with_invoices([Invoice::WithNumber(100_000_000_000_001), Invoice::OfCustomer(100_000_000_000_001)])
}

fn case_with_invoices(pair: [Invoice; 2]) -> TestCase {
    let pair = pair.map(Invoice::customer_and_number);
    let steps = pay_invoices(&pair.each_ref().map(|(customer, number)| (customer.as_str(), *number)));
    TestCase::new("10", "two invoices out of very many", steps).with_condition(Condition::SearchedKeys)
}

/// The step with this SQL, if it adds an invoice that a search can find. The step is built anew from the invoice's
/// digits, so a scenario file cannot smuggle other SQL in.
pub fn invoice_step_for_sql(sql: &str) -> Option<CaseStep> {
    let number = sql.split(|c: char| !c.is_ascii_digit()).find_map(|digits| digits.parse().ok())?;
    let mut steps = [Invoice::WithNumber(number), Invoice::OfCustomer(number)].into_iter().map(|invoice| {
        let (customer, number) = invoice.customer_and_number();
        add_invoice(&(&customer, number))
    });
    steps.find(|step| matches!(step, CaseStep::Sql(step_sql) if without_note(step_sql) == without_note(sql)))
}

/// A search through one kind of invoices. It always tries the same ones, in the same order.
pub struct KeySearch {
    kind: fn(i64) -> Invoice,
    random: Random,
    invoices_by_key: BTreeMap<String, Invoice>,
}

impl KeySearch {
    pub fn all() -> [KeySearch; 2] {
        let kinds: [fn(i64) -> Invoice; 2] = [Invoice::WithNumber, Invoice::OfCustomer];
        kinds.map(|kind| KeySearch { kind, random: Random::from_seed(1), invoices_by_key: BTreeMap::new() })
    }

    /// The invoices to try next, or `None` if the search is over.
    pub fn next_batch(&mut self) -> Option<Vec<Invoice>> {
        let size = match self.invoices_by_key.len() {
            0 => SAMPLE_SIZE,
            SAMPLE_SIZE if self.invoices_by_key.iter().all(|(key, invoice)| invoice.is_spelled_out_in(key)) => {
                return None;
            }
            MAX_INVOICES.. => return None,
            _ => BATCH_SIZE,
        };
        Some((0..size).map(|_| (self.kind)(self.random.between(100_000_000_000_000, 999_999_999_999_999))).collect())
    }

    /// Returns the test case with this invoice and an earlier one, if they have the same key.
    pub fn record_key(&mut self, invoice: Invoice, key: String) -> Option<TestCase> {
        let earlier = self.invoices_by_key.insert(key, invoice)?;
        Some(case_with_invoices([earlier, invoice]))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// The number of invoices that the search has tried, and whether it has found two.
    fn search(key: impl Fn(i64) -> String) -> (usize, bool) {
        let [mut search, _] = KeySearch::all();
        let mut count = 0;
        while let Some(batch) = search.next_batch() {
            for invoice in batch {
                count += 1;
                if search.record_key(invoice, key(invoice.customer_and_number().1)).is_some() {
                    return (count, true);
                }
            }
        }
        (count, false)
    }

    fn hash(number: i64) -> i64 {
        Random::from_seed(number.unsigned_abs()).between(i32::MIN.into(), i32::MAX.into())
    }

    #[test]
    fn keys_of_32_bits_are_searched_until_two_are_equal() {
        assert!(search(|number| format!("{:08x}", hash(number) as u32)).1);
        assert!(search(|number| format!("{} of the customer acme", hash(number))).1);
        assert!(search(|number| format!("{0:016x}{0:016x}", hash(number).wrapping_mul(0x1234_5678_9abc_def1))).1);
    }

    #[test]
    fn the_search_through_different_keys_ends() {
        let (count, has_found) = search(|number| format!("{number:x}"));
        assert!(!has_found && (MAX_INVOICES..MAX_INVOICES + BATCH_SIZE).contains(&count), "{count}");
    }

    #[test]
    fn keys_that_spell_out_the_invoice_are_only_sampled() {
        assert_eq!(search(|number| format!("acme/{number}")), (SAMPLE_SIZE, false));
    }

    #[test]
    fn a_scenario_file_may_insert_a_searched_invoice_but_run_no_other_sql() {
        for step in case_with_invoices([Invoice::WithNumber(123), Invoice::OfCustomer(456)]).steps {
            let CaseStep::Sql(sql) = &step else { continue };
            assert_eq!(invoice_step_for_sql(sql).as_ref(), Some(&step));
            assert_eq!(invoice_step_for_sql(&format!("{}; drop table invoice", without_note(sql))), None);
            assert_eq!(invoice_step_for_sql(&format!("{sql}\n; drop table invoice")).as_ref(), Some(&step));
        }
    }
}
