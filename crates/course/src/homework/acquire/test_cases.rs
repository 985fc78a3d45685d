//! The test cases of the exercise `acquire`.

use crate::homework::conditions::{Condition, LAST_MOMENT_MS, NEAR_LIMIT_MS, UNEVEN_DURATIONS_MS};
use crate::homework::lua;
use crate::homework::test_case::{Arg, CaseStep, Random, Replica, TestCase};

const KEY: &str = "lock:settle";
const LEASE_MS: i64 = 60_000;
const RANDOM_CASE_COUNT: u64 = 30;

fn acquire_step(replica: Replica, key: &str, token: &str, lease_ms: i64) -> CaseStep {
    CaseStep::Submit(replica, vec![Arg::text(key), Arg::text(token), Arg::Int(lease_ms)])
}

pub(super) fn test_cases(_scripts: usize) -> Vec<TestCase> {
    let a_acquires = || acquire_step("A", KEY, "7f3a9c21", LEASE_MS);
    let b_acquires = || acquire_step("B", KEY, "e05d44b8", LEASE_MS);
    let release = CaseStep::Redis(Some("A"), vec![b"DEL".to_vec(), KEY.into()]);
    let mut cases = vec![
        TestCase::new("1", "the lock is free", vec![a_acquires()]),
        TestCase::new("2", "B asks while A holds the lock", vec![a_acquires(), CaseStep::Elapse(20_000), b_acquires()]),
        TestCase::new(
            "3",
            "A has crashed, and B asks after the lease",
            vec![a_acquires(), CaseStep::Elapse(LEASE_MS + 10), b_acquires()],
        ),
        TestCase::new("4", "B asks after A has released the lock", vec![a_acquires(), release, b_acquires()]),
    ];
    for (number, ms) in (1..).zip(UNEVEN_DURATIONS_MS.into_iter().chain([NEAR_LIMIT_MS, 20])) {
        let steps = vec![acquire_step("A", KEY, "7f3a9c21", ms)];
        cases.push(
            TestCase::new(format!("5-{number}"), format!("a lease of {ms} ms"), steps)
                .with_condition(Condition::UnevenTimes),
        );
    }
    cases.extend([
        TestCase::new(
            "6",
            "B asks shortly before A's lease ends",
            vec![a_acquires(), CaseStep::Elapse(LEASE_MS - NEAR_LIMIT_MS), b_acquires()],
        )
        .with_condition(Condition::UnevenTimes),
        TestCase::new(
            "6-2",
            "B asks in the last moment of A's lease",
            vec![
                lua::acquire(Some("A"), KEY, b"7f3a9c21", Some(LEASE_MS.unsigned_abs())),
                CaseStep::Elapse(LEASE_MS - LAST_MOMENT_MS),
                b_acquires(),
            ],
        )
        .with_condition(Condition::LastMoment),
        TestCase::new(
            "7",
            "A's key has no expiry",
            vec![lua::acquire(Some("A"), KEY, b"7f3a9c21", None), b_acquires()],
        ),
        TestCase::new(
            "7-2",
            "A's key has an empty value",
            vec![lua::acquire(Some("A"), KEY, b"", Some(90_000)), b_acquires()],
        ),
    ]);
    for (number, tokens) in (1..).zip(lua::look_alike_tokens()) {
        let mut steps = vec![acquire_step("A", KEY, &tokens.held_token, LEASE_MS)];
        steps.extend(tokens.similar_tokens.iter().map(|token| acquire_step("B", KEY, token, LEASE_MS)));
        cases
            .push(TestCase::new(format!("8-{number}"), tokens.title, steps).with_condition(Condition::LookAlikeTokens));
    }
    let tokens = [lua::token_with_all_punctuation().repeat(3), " 7F 3a ".to_owned(), "001e2".to_owned()];
    let unusual_token_steps =
        tokens.iter().flat_map(|token| [acquire_step("A", KEY, token, LEASE_MS), CaseStep::Elapse(LEASE_MS + 10)]);
    let similar_key_steps = (1..)
        .zip(lua::look_alike_keys())
        .map(|(number, key)| acquire_step("A", &key, &format!("A:{number}"), LEASE_MS));
    cases.extend([
        TestCase::new("8-5", "tokens with unusual characters", unusual_token_steps.collect()),
        TestCase::new("9", "locks whose keys differ only a little", similar_key_steps.collect())
            .with_condition(Condition::LookAlikeNames),
    ]);
    cases.extend((1..=RANDOM_CASE_COUNT).map(random_series));
    cases
}

/// Leases last an odd number of minutes, and time passes in even ones, so no key expires by itself.
fn random_series(seed: u64) -> TestCase {
    let mut random = Random::from_seed(seed);
    let steps = (1..=10).map(|step| {
        let ms = 2 * LEASE_MS * random.between(1, 4);
        if random.percent(30) {
            return CaseStep::Elapse(ms);
        }
        let replica = random.choose(&["A", "B"]);
        acquire_step(replica, random.choose(&[KEY, "lock:dispatch"]), &format!("{replica}:{step}"), ms + LEASE_MS)
    });
    TestCase::random(seed, steps.collect())
}
