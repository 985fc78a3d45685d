//! The test cases of the exercise `pay`. The bank pays as soon as the learner's statement returns a row. A rollback
//! after the payment simulates a crash.

use crate::homework::schedule::{Arg, CaseStep, Random, Replica, Schedule, learner};
use crate::homework::trace::noted;

/// An invoice's customer and number.
type Invoice = (&'static str, i64);

const INVOICE: Invoice = ("acme", 7);
const RANDOM_SCHEDULES: u64 = 10;

/// Builds the steps of a test case, and gives every payment attempt its own token.
#[derive(Default)]
struct Steps(Vec<CaseStep>);

impl Steps {
    fn with(invoices: &[Invoice]) -> Steps {
        let insert = |(customer, number): &Invoice| {
            let sql = format!("insert into invoice values (default, '{customer}', {number}, 1200, false)");
            CaseStep::Sql(noted(&sql, &format!("adds invoice {number} of “{customer}”")))
        };
        Steps(invoices.iter().map(insert).collect())
    }

    fn then(mut self, step: CaseStep) -> Steps {
        self.0.push(step);
        self
    }

    fn args(&self, by: Replica, (customer, number): Invoice) -> Vec<Arg> {
        vec![Arg::text(customer), Arg::Int(number), Arg::Text(format!("{by}-{}", self.0.len()))]
    }

    fn begin(self, by: Replica, invoice: Invoice) -> Steps {
        let args = self.args(by, invoice);
        self.then(CaseStep::Begin(learner(by))).then(CaseStep::Submit(by, args))
    }

    fn pay(self, by: Replica, invoice: Invoice) -> Steps {
        self.begin(by, invoice).then(CaseStep::Commit(learner(by)))
    }

    fn crash(self, by: Replica, invoice: Invoice) -> Steps {
        self.begin(by, invoice).then(CaseStep::Rollback(learner(by)))
    }
}

/// B tries to pay while A's transaction is open. The step `end` ends A's transaction.
fn race(end: CaseStep) -> Steps {
    let (mut steps, b) = (Steps::with(&[INVOICE]).begin("A", INVOICE), learner("B"));
    let send = CaseStep::Send("B", steps.args("B", INVOICE), None);
    steps.0.extend([CaseStep::Begin(b), send, CaseStep::Settle(b), end, CaseStep::Answer(b), CaseStep::Commit(b)]);
    steps.pay("B", INVOICE)
}

fn pay_all(invoices: &[Invoice]) -> Steps {
    invoices.iter().fold(Steps::with(invoices), |steps, invoice| steps.pay("A", *invoice))
}

pub(super) fn schedules() -> Vec<Schedule> {
    let crashed = || Steps::with(&[INVOICE]).crash("A", INVOICE);
    let import = CaseStep::Sql(noted("update invoice set id = default, cents = 1250", "imports the invoice again"));
    let fixed = [
        ("1", "A pays and commits", pay_all(&[INVOICE])),
        ("2", "B tries to pay an invoice that is already paid", pay_all(&[INVOICE]).pay("B", INVOICE)),
        ("2-2", "A tries to pay an invoice that does not exist", Steps::default().pay("A", INVOICE)),
        ("3", "A pays and crashes, so its transaction rolls back; B tries again", crashed().pay("B", INVOICE)),
        ("4", "the invoice is imported again after A's crash", crashed().then(import).pay("B", INVOICE)),
        (
            "5",
            "different invoices share a customer or an invoice number",
            pay_all(&[INVOICE, ("acme", 8), ("zeta", 7)]),
        ),
        ("6", "A pays invoices of customers whose names end with digits", pay_all(&[("shop1", 12), ("shop11", 2)])),
        ("6-2", "A pays invoices of customers whose names begin with digits", pay_all(&[("24shop", 1), ("4shop", 12)])),
        ("7", "A and B pay at the same time, and A commits", race(CaseStep::Commit(learner("A")))),
        ("7-2", "A and B pay at the same time, and A crashes", race(CaseStep::Rollback(learner("A")))),
    ];
    let fixed = fixed.into_iter().map(|(name, title, steps)| Schedule::new(name, title, steps.0));
    fixed.chain((1..=RANDOM_SCHEDULES).map(random_series)).collect()
}

fn random_series(seed: u64) -> Schedule {
    const INVOICES: [Invoice; 4] = [INVOICE, ("ACME", 7), ("acme", 70), ("acme-east", 7)];
    let mut random = Random::from_seed(seed);
    let steps = (0..8).fold(Steps::with(&INVOICES), |steps, _| {
        let (by, invoice) = (random.choose(&["A", "B"]), random.choose(&INVOICES));
        if random.percent(50) { steps.crash(by, invoice) } else { steps.pay(by, invoice) }
    });
    Schedule::new(format!("seed-{seed}"), "a random series", steps.0)
}
