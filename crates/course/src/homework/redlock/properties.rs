//! Checks the learner's Redlock formulas against a fixed list of properties, and reports the first counterexample.

use super::expression::{self, FormulaValue, ParsedFormula, RequiredFormula, Type};
use crate::homework::result::{Failure, Graded, Mistake};

const VALIDITY_VARIABLES: &[(&str, Type)] =
    &[("n", Type::Number), ("granted", Type::Number), ("lease", Type::Number), ("elapsed", Type::Number)];
const ACQUIRED_VARIABLES: &[(&str, Type)] = &[
    ("n", Type::Number),
    ("granted", Type::Number),
    ("lease", Type::Number),
    ("elapsed", Type::Number),
    ("quorum", Type::Number),
    ("validity", Type::Number),
];
/// The variables that the timeout and the jitter may use.
const TIMING_VARIABLES: &[(&str, Type)] = &[("n", Type::Number), ("lease", Type::Number)];
const REQUIRED_FORMULAS: &[RequiredFormula] = &[
    RequiredFormula { name: "quorum", value_type: Type::Number, variables: &[("n", Type::Number)] },
    RequiredFormula { name: "validity", value_type: Type::Number, variables: VALIDITY_VARIABLES },
    RequiredFormula { name: "acquired", value_type: Type::Bool, variables: ACQUIRED_VARIABLES },
    RequiredFormula { name: "node_timeout_ms", value_type: Type::Number, variables: TIMING_VARIABLES },
    RequiredFormula { name: "retry_jitter_ms", value_type: Type::Number, variables: TIMING_VARIABLES },
];

const NODE_COUNTS: std::ops::RangeInclusive<i64> = 3..=9;
const MAX_LEASE_MS: i64 = 60_000;
/// The lease duration that is assumed when checking the learner's node timeout and retry jitter.
const LEASE_MS: i64 = 1500;
/// After waiting for a dead node, the replica must have at least this much of [`LEASE_MS`] left for the job.
const MIN_WORK_TIME_MS: i64 = 1150;
/// The latency of a slow but healthy node.
const SLOW_REPLY_MS: i64 = 40;

/// The number of test cases with random node latencies.
const RANDOM_CASE_COUNT: u64 = 50;
/// The longest random delay of a node's reply.
const MAX_DELAY_MS: u64 = 120;

/// The learner's parsed formulas and timeouts.
#[derive(Clone, Debug)]
pub struct Formulas {
    quorum: ParsedFormula,
    validity: ParsedFormula,
    acquired: ParsedFormula,
    /// How long a replica waits for one node.
    pub node_timeout_ms: i64,
    /// The longest random delay before a retry.
    pub retry_jitter_ms: i64,
}

/// The inputs of one attempt to acquire the lock: node count, granting nodes, lease and elapsed time in milliseconds.
#[derive(Clone, Copy)]
struct FormulaInputs {
    n: i64,
    granted: i64,
    lease: i64,
    elapsed: i64,
}

impl Formulas {
    pub fn read(text: &str) -> Result<Formulas, Mistake> {
        let read: [ParsedFormula; 5] = match expression::read(text, REQUIRED_FORMULAS)?.try_into() {
            Ok(read) => read,
            // Should never happen: `expression::read` returns one expression for each of the five names.
            Err(_) => return Err(Mistake { message: "the answer could not be read".to_owned(), ..Mistake::default() }),
        };
        let [quorum, validity, acquired, timeout, jitter] = read;
        let settings = |name: &str| Some(FormulaValue::Number(if name == "n" { 5 } else { LEASE_MS }));
        let node_timeout_ms = timeout.value(&settings)?.number();
        let retry_jitter_ms = jitter.value(&settings)?.number();
        Ok(Formulas { quorum, validity, acquired, node_timeout_ms, retry_jitter_ms })
    }

    /// Evaluates the learner's `acquired` formula for `granted` out of five nodes. `lease` and `elapsed` are in
    /// milliseconds.
    pub fn is_acquired(&self, granted: i64, lease: i64, elapsed: i64) -> Result<bool, Mistake> {
        self.acquired(&FormulaInputs { n: 5, granted, lease, elapsed })
    }

    fn quorum(&self, n: i64) -> Result<i64, Mistake> {
        let value = self.quorum.value(&|name| (name == "n").then_some(FormulaValue::Number(n)));
        Ok(value.map_err(|mistake| with_input_values(mistake, &format!("n = {n}")))?.number())
    }

    fn validity(&self, inputs: &FormulaInputs) -> Result<i64, Mistake> {
        Ok(self
            .validity
            .value(&|name| inputs.number(name))
            .map_err(|mistake| with_input_values(mistake, &inputs.describe()))?
            .number())
    }

    fn acquired(&self, inputs: &FormulaInputs) -> Result<bool, Mistake> {
        let (quorum, validity) = (self.quorum(inputs.n)?, self.validity(inputs)?);
        let variables = |name: &str| match name {
            "quorum" => Some(FormulaValue::Number(quorum)),
            "validity" => Some(FormulaValue::Number(validity)),
            name => inputs.number(name),
        };
        Ok(self.acquired.value(&variables).map_err(|mistake| with_input_values(mistake, &inputs.describe()))?.bool())
    }
}

/// Adds the input values to the message of a failed computation.
fn with_input_values(mistake: Mistake, numbers: &str) -> Mistake {
    Mistake { message: format!("{}, with {numbers}", mistake.message), ..mistake }
}

impl FormulaInputs {
    fn number(&self, name: &str) -> Option<FormulaValue> {
        Some(FormulaValue::Number(match name {
            "n" => self.n,
            "granted" => self.granted,
            "lease" => self.lease,
            "elapsed" => self.elapsed,
            _ => return None,
        }))
    }

    fn describe(&self) -> String {
        let FormulaInputs { n, granted, lease, elapsed } = self;
        format!("n = {n}, granted = {granted}, lease = {lease}, elapsed = {elapsed}")
    }
}

/// Parses a submission and checks it against every property.
pub fn grade(text: &str) -> Graded {
    let formulas = match Formulas::read(text) {
        Ok(formulas) => formulas,
        Err(mistake) => return Graded::YourError(mistake),
    };
    let mut case_count = 0;
    for property in [
        quorums_overlap,
        majority_suffices,
        validity_is_exact,
        validity_is_checked,
        node_timeout,
        retry_jitter,
        random_delays,
    ] {
        match property(&formulas, &mut case_count) {
            Ok(None) => {}
            Ok(Some(failure)) => return Graded::Failed(Box::new(failure)),
            Err(mistake) => return Graded::YourError(mistake),
        }
    }
    let details = format!(
        "Checked for {case_count} combinations of nodes (3 to 9), grants, leases (10 ms to 60 s) and elapsed \
         times, and {RANDOM_CASE_COUNT} random sequences of delays with a dead node. Every submission is checked with the \
         same numbers."
    );
    Graded::Passed { case_count, score: None, details: Some(details), nights: Vec::new() }
}

type PropertyResult = Result<Option<Failure>, Mistake>;

fn failure(name: &str, reason: &str, why: &str, steps: String, expected: String, observed: String) -> Failure {
    Failure {
        test_case: name.to_owned(),
        title: why.to_owned(),
        reason: reason.to_owned(),
        why: why.to_owned(),
        expected,
        observed,
        steps,

        ..Failure::default()
    }
}

/// Checks that two replicas cannot both acquire the lock from disjoint sets of nodes.
fn quorums_overlap(formulas: &Formulas, case_count: &mut u32) -> PropertyResult {
    for n in NODE_COUNTS {
        let quorum = formulas.quorum(n)?;
        for granted in 1..=n / 2 {
            let inputs = FormulaInputs { n, granted, lease: 3000, elapsed: 5 };
            let both_acquire = formulas.acquired(&inputs)?;
            *case_count += 1;
            if both_acquire || quorum <= granted {
                let steps = format!(
                    "n = {n}, lease = 3000, elapsed = 5\nA gets the lock on {granted} of the nodes, B on {granted} \
                     others\nquorum = {quorum}, and both replicas conclude that they have {}\n",
                    if both_acquire { "the lock" } else { "a quorum" }
                );
                return Ok(Some(failure(
                    "quorum",
                    "two disjoint quorums",
                    "Two replicas hold the lock at the same time, each granted by different nodes.",
                    steps,
                    format!(
                        "Any two quorums of the {n} nodes must overlap, so that only one replica can hold the lock."
                    ),
                    format!(
                        "A holds the lock on {granted} of the nodes and B on {granted} others, and both sets \
                        count as a quorum."
                    ),
                )));
            }
        }
    }
    Ok(None)
}

/// Checks that a majority of the nodes is enough to acquire the lock while the lease is valid.
fn majority_suffices(formulas: &Formulas, case_count: &mut u32) -> PropertyResult {
    for n in NODE_COUNTS {
        let quorum = formulas.quorum(n)?;
        for granted in n / 2 + 1..=n {
            let inputs = FormulaInputs { n, granted, lease: 3000, elapsed: 5 };
            *case_count += 1;
            if quorum > granted || !formulas.acquired(&inputs)? {
                return Ok(Some(failure(
                    "majority",
                    "majority refused",
                    "A majority of the nodes granted the lock, but your answer says that it was not acquired.",
                    format!("{}\nquorum = {quorum}\n", inputs.describe()),
                    format!(
                        "The replica must get the lock: {granted} of {n} nodes are a majority, so no other replica can \
                         have a majority."
                    ),
                    "The replica does not get the lock. If the nodes that did not grant it were dead, no replica \
                     could ever get the lock."
                        .to_owned(),
                )));
            }
        }
    }
    Ok(None)
}

/// The longest validity that is still safe. If a node's clock runs 1 % fast, the lease expires after `lease / 1.01`.
/// One more millisecond is subtracted for rounding.
fn max_validity(inputs: &FormulaInputs) -> i64 {
    (100 * inputs.lease).div_euclid(101) - 1 - inputs.elapsed
}

/// The lease lengths to test: every value from 10 to 1200 ms, then steps of 97 ms to cover every remainder modulo 100.
fn leases() -> impl Iterator<Item = i64> {
    (10..=1200).chain((1200..=MAX_LEASE_MS).step_by(97))
}

/// Checks that the validity is safe if a node's clock runs fast, and is not much shorter than necessary.
fn validity_is_exact(formulas: &Formulas, case_count: &mut u32) -> PropertyResult {
    for inputs in sample_inputs() {
        let FormulaInputs { lease, elapsed, .. } = inputs;
        let validity = formulas.validity(&inputs)?;
        *case_count += 1;
        if validity <= 0 {
            continue;
        }
        // Compute the lower bound for `validity` in hundredths of a millisecond, to avoid rounding.
        let (max, min_hundredths) = (max_validity(&inputs), 98 * lease - 100 * elapsed - 1000);
        let steps = format!("{}\nvalidity = {validity}\n", inputs.describe());
        if validity > max {
            return Ok(Some(failure(
                "validity",
                "trusted too long",
                "The validity is too long: the replica still relies on the lock after the lease may have expired on a \
                 node.",
                steps,
                format!(
                    "`validity` must be at most {max} ms. The lease of {lease} ms started {elapsed} ms ago, before the \
                     first request. A node whose clock runs 1 % fast ends the lease early, and rounding may cost \
                     another millisecond."
                ),
                format!(
                    "`validity` is {validity} ms, so another replica can get the lock while this one still relies on \
                     it."
                ),
            )));
        }
        if 100 * validity < min_hundredths {
            return Ok(Some(failure(
                "validity",
                "too timid",
                "Your `validity` is too short: it subtracts much more from the lease than clock drift requires.",
                steps,
                format!(
                    "`validity` must be at least {} ms. A drift margin of 2 % of the lease plus 10 ms is enough.",
                    (min_hundredths + 99).div_euclid(100)
                ),
                format!("{validity} ms."),
            )));
        }
    }
    Ok(None)
}

/// Generates test inputs that combine each lease length with many elapsed times. The node and grant counts vary too, to
/// catch a `validity` formula that wrongly depends on them.
fn sample_inputs() -> impl Iterator<Item = FormulaInputs> {
    leases().flat_map(|lease| {
        let elapsed = [0, 1, 2, lease / 100, lease / 10, lease / 3, lease / 2, lease - 3, lease - 1, lease, 2 * lease];
        let nodes = [(5, 5), (5, 3), (3, 2), (9, 7)];
        elapsed
            .into_iter()
            .flat_map(move |elapsed| nodes.map(|(n, granted)| FormulaInputs { n, granted, lease, elapsed }))
    })
}

/// Checks that `acquired` is false whenever `validity <= 0`, even if all nodes granted the lock.
fn validity_is_checked(formulas: &Formulas, case_count: &mut u32) -> PropertyResult {
    for lease in [10, 99, 100, 101, 1500, 3000] {
        for elapsed in 0..=lease + 5 {
            let inputs = FormulaInputs { n: 5, granted: 5, lease, elapsed };
            let validity = formulas.validity(&inputs)?;
            *case_count += 1;
            if validity <= 0 && formulas.acquired(&inputs)? {
                return Ok(Some(failure(
                    "acquired",
                    "grant without validity",
                    "The lock counts as acquired although its lease has expired.",
                    format!("{}\nvalidity = {validity}\n", inputs.describe()),
                    "`acquired` must be false, so that the replica releases the lock on all nodes and tries again."
                        .to_owned(),
                    "The lock counts as acquired, although the nodes may have granted it to another replica by now."
                        .to_owned(),
                )));
            }
        }
    }
    Ok(None)
}

/// Checks that the node timeout is long enough for slow nodes, but does not let a dead node use up the lease.
fn node_timeout(formulas: &Formulas, case_count: &mut u32) -> PropertyResult {
    let timeout = formulas.node_timeout_ms;
    *case_count += 2;
    if timeout <= SLOW_REPLY_MS {
        return Ok(Some(failure(
            "slow nodes",
            "live nodes given up",
            "All five nodes are alive and answer after 40 ms, but the replica's timeout expires first.",
            format!("all five nodes answer after {SLOW_REPLY_MS} ms\nnode_timeout_ms = {timeout}\n"),
            format!("`node_timeout_ms` must be above {SLOW_REPLY_MS}, so that the nodes' replies arrive in time."),
            format!("No node answers within the timeout of {timeout} ms, so the replica can never acquire the lock."),
        )));
    }
    let inputs = FormulaInputs { n: 5, granted: 4, lease: LEASE_MS, elapsed: timeout };
    let validity_left_ms = formulas.validity(&inputs)?;
    if validity_left_ms < MIN_WORK_TIME_MS {
        return Ok(Some(failure(
            "one node dead",
            "nothing left",
            "One of five nodes is dead, and waiting for it uses up the lease.",
            format!(
                "one node is dead, the others answer at once\n{}\nvalidity = {validity_left_ms}\n",
                inputs.describe()
            ),
            format!("At least {MIN_WORK_TIME_MS} ms of the {LEASE_MS} ms lease must be left for the work."),
            format!("{} ms are left.", validity_left_ms.max(0)),
        )));
    }
    Ok(None)
}

/// Checks that retries have jitter. Three simultaneous replicas can split the nodes 2:2:1, so that none has a quorum.
/// Without jitter, every retry repeats the split.
fn retry_jitter(formulas: &Formulas, case_count: &mut u32) -> PropertyResult {
    *case_count += 1;
    if formulas.retry_jitter_ms > 0 && formulas.retry_jitter_ms <= LEASE_MS {
        return Ok(None);
    }
    let steps = "A, B and C request the lock at the same moment: nodes 1 and 2 grant it to A, 3 and 4 to B, and 5 to \
                 C\nno replica has a majority, so all three release their nodes, wait, and try again\n";
    let jitter = formulas.retry_jitter_ms;
    Ok(Some(match jitter > LEASE_MS {
        false => failure(
            "retries in step",
            "retries in step",
            "Three replicas always retry at the same moment. Each gets some of the nodes, and none gets a majority.",
            format!("{steps}retry_jitter_ms = {jitter}\n"),
            "`retry_jitter_ms` must be above 0, so that the replicas retry at different times.".to_owned(),
            "All replicas wait equally long, so their retries collide again.".to_owned(),
        ),
        true => failure(
            "retries in step",
            "waits too long",
            "Your retry jitter is too large: a replica may wait longer than a whole lease before it retries.",
            format!("{steps}retry_jitter_ms = {jitter}\n"),
            format!("`retry_jitter_ms` must be at most {LEASE_MS}, the length of the lease."),
            format!("A retry waits up to {jitter} ms, although the lock may be free."),
        ),
    }))
}

/// Checks the formulas with one dead node and four nodes with random latency. The lock must count as acquired if and
/// only if a majority replied in time.
fn random_delays(formulas: &Formulas, case_count: &mut u32) -> PropertyResult {
    for seed in 1..=RANDOM_CASE_COUNT {
        let mut state = seed.wrapping_mul(0x9e37_79b9_7f4a_7c15);
        let mut random_below = |limit: u64| {
            state = state.wrapping_mul(6_364_136_223_846_793_005).wrapping_add(1_442_695_040_888_963_407);
            (state >> 33) % limit
        };
        let (lease, dead) = (50 + random_below(3000) as i64, random_below(5) as usize);
        let delays_ms: Vec<i64> = (0..5).map(|_| random_below(MAX_DELAY_MS) as i64).collect();
        let timeout = formulas.node_timeout_ms;
        let answered = delays_ms.iter().enumerate().filter(|(node, ms)| *node != dead && **ms <= timeout);
        // The dead node never replies, so acquiring takes the full node timeout.
        let inputs = FormulaInputs { n: 5, granted: answered.count() as i64, lease, elapsed: timeout };
        let (acquired, validity) = (formulas.acquired(&inputs)?, formulas.validity(&inputs)?);
        *case_count += 1;
        // If the lease has almost expired, the check accepts both `true` and `false` from the `acquired` formula.
        let (is_valid, is_expired) = (98 * lease - 100 * timeout - 1000 > 0, max_validity(&inputs) <= 0);
        let expected = match inputs.granted >= 3 {
            true if is_valid => true,
            true if !is_expired => continue,
            _ => false,
        };
        if acquired != expected {
            let delays_ms: Vec<String> = delays_ms.iter().map(i64::to_string).collect();
            let describe_result =
                |acquired| if acquired { "The replica holds the lock." } else { "The replica does not hold the lock." };
            return Ok(Some(failure(
                &format!("seed-{seed}"),
                "counted wrongly",
                "Your `acquired` formula gives the wrong result when the nodes reply with these delays.",
                format!(
                    "the nodes answer after {} ms; node {} is dead\n{}\nvalidity = {validity}\n",
                    delays_ms.join(", "),
                    dead + 1,
                    inputs.describe()
                ),
                describe_result(expected).to_owned(),
                describe_result(acquired).to_owned(),
            )));
        }
    }
    Ok(None)
}
