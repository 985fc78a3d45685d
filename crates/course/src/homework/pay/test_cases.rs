//! The test cases of the exercise `pay`. The bank pays as soon as the learner's statement returns a row. A rollback
//! after the payment simulates a crash.

use super::key_search::unsearched_case;
use crate::homework::conditions::{
    Condition, LOOK_ALIKE_NUMBERS, MANY_ROWS, ZONES_WITH_OTHER_DATES, both_before_write, in_zones, look_alike_names,
};
use crate::homework::test_case::{Arg, CaseStep, Random, Replica, TestCase, learner};
use crate::homework::trace::with_note;

/// An invoice's customer and number.
type Invoice<'a> = (&'a str, i64);

const INVOICE: Invoice = ("acme", 7);
const RANDOM_CASE_COUNT: u64 = 10;

pub(super) fn add_invoice((customer, number): &Invoice) -> CaseStep {
    let sql = format!("insert into invoice values (default, '{customer}', {number}, 1200, false)");
    CaseStep::Sql(with_note(&sql, &format!("adds invoice {number} of “{customer}”")))
}

pub(super) fn pay_invoices(invoices: &[Invoice]) -> Vec<CaseStep> {
    pay_all(invoices).0
}

/// Builds the steps of a test case, and gives every payment attempt its own token.
#[derive(Default)]
struct Steps(Vec<CaseStep>);

impl Steps {
    fn with_invoices(invoices: &[Invoice]) -> Steps {
        Steps(invoices.iter().map(add_invoice).collect())
    }

    fn then(mut self, step: CaseStep) -> Steps {
        self.0.push(step);
        self
    }

    fn args(&self, replica: Replica, (customer, number): Invoice) -> Vec<Arg> {
        vec![Arg::text(customer), Arg::Int(number), Arg::Text(format!("{replica}-{}", self.0.len()))]
    }

    fn begin_payment(self, replica: Replica, invoice: Invoice) -> Steps {
        let args = self.args(replica, invoice);
        self.then(CaseStep::Begin(learner(replica))).then(CaseStep::Submit(replica, args))
    }

    fn pay_and_commit(self, replica: Replica, invoice: Invoice) -> Steps {
        self.begin_payment(replica, invoice).then(CaseStep::Commit(learner(replica)))
    }

    fn pay_and_roll_back(self, replica: Replica, invoice: Invoice) -> Steps {
        self.begin_payment(replica, invoice).then(CaseStep::Rollback(learner(replica)))
    }
}

/// B tries to pay while A's transaction is open. The step `end` ends A's transaction.
fn race(end: CaseStep) -> Steps {
    let (mut steps, b) = (Steps::with_invoices(&[INVOICE]).begin_payment("A", INVOICE), learner("B"));
    let send = CaseStep::Send("B", steps.args("B", INVOICE), None);
    steps.0.extend([
        CaseStep::Begin(b),
        send,
        CaseStep::WaitUntilDoneOrBlocked(b),
        end,
        CaseStep::ReadReply(b),
        CaseStep::Commit(b),
    ]);
    steps.pay_and_commit("B", INVOICE)
}

fn pay_all(invoices: &[Invoice]) -> Steps {
    invoices.iter().fold(Steps::with_invoices(invoices), |steps, invoice| steps.pay_and_commit("A", *invoice))
}

pub(super) fn test_cases() -> Vec<TestCase> {
    let crashed = || Steps::with_invoices(&[INVOICE]).pay_and_roll_back("A", INVOICE);
    let import = CaseStep::Sql(with_note("update invoice set id = default, cents = 1250", "imports the invoice again"));
    let case = |name: &str, title: &str, steps: Steps| TestCase::new(name, title, steps.0);
    let next_day = Steps(in_zones(&ZONES_WITH_OTHER_DATES, crashed().pay_and_commit("B", INVOICE).0));
    let mut both_read_steps = Steps::with_invoices(&[INVOICE]);
    both_read_steps.0.extend(both_before_write(
        ("A", both_read_steps.args("A", INVOICE)),
        ("B", both_read_steps.args("B", INVOICE)),
    ));
    let names = look_alike_names();
    let names: Vec<Invoice> = names.iter().map(|name| (name.as_str(), 7)).collect();
    let numbers: Vec<Invoice> = LOOK_ALIKE_NUMBERS.as_flattened().iter().map(|number| ("acme", *number)).collect();
    let fixed_cases = [
        case("1", "A pays and commits", pay_all(&[INVOICE])),
        case("2", "B tries to pay an invoice that is already paid", pay_all(&[INVOICE]).pay_and_commit("B", INVOICE)),
        case("2-2", "A tries to pay an invoice that does not exist", Steps::default().pay_and_commit("A", INVOICE)),
        case(
            "3",
            "A pays and crashes, so its transaction rolls back; B tries again",
            crashed().pay_and_commit("B", INVOICE),
        ),
        case("3-2", "A pays and crashes, and B tries again in a time zone where it is already tomorrow", next_day)
            .with_condition(Condition::TimeZones),
        case("4", "the invoice is imported again after A's crash", crashed().then(import).pay_and_commit("B", INVOICE))
            .with_condition(Condition::RowRewritten),
        case(
            "5",
            "different invoices share a customer or an invoice number",
            pay_all(&[INVOICE, ("acme", 8), ("zeta", 7)]),
        ),
        case("5-2", "A pays the same invoices in the opposite order", pay_all(&[("zeta", 7), ("acme", 8), INVOICE])),
        case("6", "A pays invoices of customers whose names end with digits", pay_all(&[("shop1", 12), ("shop11", 2)])),
        case(
            "6-2",
            "A pays invoices of customers whose names begin with digits",
            pay_all(&[("24shop", 1), ("4shop", 12)]),
        ),
        case("7", "A and B pay at the same time, and A commits", race(CaseStep::Commit(learner("A"))))
            .with_condition(Condition::RivalUncommitted),
        case("7-2", "A and B pay at the same time, and A crashes", race(CaseStep::Rollback(learner("A"))))
            .with_condition(Condition::RivalUncommitted),
        case("7-3", "A and B have both read the invoice before either writes", both_read_steps)
            .with_condition(Condition::BothBeforeWrite),
        case("8", "customers whose names differ only a little", pay_all(&names))
            .with_condition(Condition::LookAlikeNames),
        case("8-2", "invoice numbers that differ only at one end", pay_all(&numbers))
            .with_condition(Condition::LookAlikeNames),
        case("9", "two thousand invoices, with very large amounts", many_invoices())
            .with_condition(Condition::ManyRows),
        unsearched_case(),
    ];
    fixed_cases.into_iter().chain((1..=RANDOM_CASE_COUNT).map(random_series)).collect()
}

fn many_invoices() -> Steps {
    let sql = format!(
        "insert into invoice select n, 'acme', n, 5000000000 + n, false from generate_series(1, {MANY_ROWS}) n"
    );
    let insert = CaseStep::Sql(with_note(&sql, &format!("adds {MANY_ROWS} invoices of “acme”")));
    Steps::default().then(insert).pay_and_commit("A", ("acme", MANY_ROWS))
}

fn random_series(seed: u64) -> TestCase {
    const INVOICES: [Invoice; 4] = [INVOICE, ("ACME", 7), ("acme", 70), ("acme-east", 7)];
    let mut random = Random::from_seed(seed);
    let steps = (0..8).fold(Steps::with_invoices(&INVOICES), |steps, _| {
        let (replica, invoice) = (random.choose(&["A", "B"]), random.choose(&INVOICES));
        if random.percent(50) {
            steps.pay_and_roll_back(replica, invoice)
        } else {
            steps.pay_and_commit(replica, invoice)
        }
    });
    TestCase::random(seed, steps.0)
}
