//! The test cases of the exercise `release`.

use crate::homework::conditions::{Condition, LAST_MOMENT_MS, NEAR_LIMIT_MS};
use crate::homework::lua::{self, look_alike_tokens, token_with_all_punctuation};
use crate::homework::test_case::{Arg, CaseStep, Random, Replica, TestCase, learner};

/// The lock key that most test cases use.
const KEY: &str = "lock:settle";
/// An unusual lease duration, so that the test notices if a script changes the expiry of another replica's lock.
const UNUSUAL_LEASE_MS: u64 = 47_123;
/// A lease duration that is long enough never to expire during a test.
const LEASE_MS: u64 = 60_000;
const RANDOM_CASE_COUNT: u64 = 200;

fn args(key: &str, token: &[u8]) -> Vec<Arg> {
    vec![Arg::Bytes(key.as_bytes().to_vec()), Arg::Bytes(token.to_vec())]
}

fn acquire(replica: Replica, key: &str, token: &[u8], lease_ms: Option<u64>) -> CaseStep {
    lua::acquire(Some(replica), key, token, lease_ms)
}

fn release(replica: Replica, key: &str, token: &[u8]) -> CaseStep {
    CaseStep::Submit(replica, args(key, token))
}

/// A releases after its lease has expired and B got the lock. Then C must find the lock busy.
fn late_release(old_token: &[u8], new_token: &[u8]) -> Vec<CaseStep> {
    // In one test case, both tokens name A.
    let next_holder = if new_token.starts_with(b"replica-A") { "A" } else { "B" };
    vec![
        acquire("A", KEY, old_token, Some(LEASE_MS)),
        CaseStep::Elapse(LEASE_MS as i64 + 1),
        acquire(next_holder, KEY, new_token, Some(UNUSUAL_LEASE_MS)),
        release("A", KEY, old_token),
        acquire("C", KEY, b"c0ffee", Some(LEASE_MS)),
    ]
}

/// Returns all test cases for a submission that consists of `script_count` Lua scripts.
pub fn test_cases(script_count: usize) -> Vec<TestCase> {
    const TOKEN_A: &[u8] = b"7f3a9c21";
    const TOKEN_B: &[u8] = b"e05d44b8";
    const LONG_TOKEN: [u8; 64] = {
        let mut token = [b'x'; 64];
        token[63] = b'y';
        token
    };
    let mut cases = vec![
        TestCase::new(
            "1",
            "A works and releases",
            vec![acquire("A", KEY, TOKEN_A, Some(LEASE_MS)), release("A", KEY, TOKEN_A)],
        ),
        TestCase::new(
            "2",
            "A releases twice",
            vec![acquire("A", KEY, TOKEN_A, Some(LEASE_MS)), release("A", KEY, TOKEN_A), release("A", KEY, TOKEN_A)],
        ),
        TestCase::new("3", "A releases after its lease has expired and B got the lock", late_release(TOKEN_A, TOKEN_B)),
        TestCase::new(
            "4",
            "A releases after its lease has expired, and the lock is free",
            vec![
                acquire("A", KEY, TOKEN_A, Some(LEASE_MS)),
                CaseStep::Elapse(LEASE_MS as i64 + 1),
                release("A", KEY, TOKEN_A),
            ],
        ),
    ];
    for step in 2..=script_count {
        let gate = ["", "", "release-2", "release-3", "release-4"].get(step).copied().unwrap_or("release-2");
        cases.push(
            TestCase::new(
                format!("5-{step}"),
                format!("A's lease expires and B acquires the lock before A runs script {step} of its release"),
                vec![
                    acquire("A", KEY, TOKEN_A, Some(LEASE_MS)),
                    CaseStep::Send("A", args(KEY, TOKEN_A), Some(gate)),
                    CaseStep::Elapse(LEASE_MS as i64 + 1),
                    acquire("B", KEY, TOKEN_B, Some(UNUSUAL_LEASE_MS)),
                    CaseStep::ReadReply(learner("A")),
                ],
            )
            .with_condition(Condition::RivalAfterRead),
        );
    }
    let look_alike_case = |name: &str, title: &str, old_token: &[u8], new_token: &[u8]| {
        TestCase::new(
            name,
            title,
            [
                late_release(old_token, new_token),
                vec![CaseStep::Elapse(LEASE_MS as i64 * 2)],
                late_release(new_token, old_token),
            ]
            .concat(),
        )
        .with_condition(Condition::LookAlikeTokens)
    };
    cases.extend([
        look_alike_case("6", "one token is a prefix of the other", b"7f3a", b"7f3a9c"),
        look_alike_case("6-2", "64-byte tokens that differ only in the last byte", &[b'x'; 64], &LONG_TOKEN),
        look_alike_case("7", "one token is a suffix of the other", b"b7f3", b"7f3"),
        look_alike_case("8", "tokens that differ in case", b"ab", b"AB"),
        look_alike_case("8-2", "tokens that differ in a punctuation mark", b"a-1", b"a_1"),
        look_alike_case("9", "tokens that spell the same number differently, such as 1e2 and 100", b"1e2", b"100"),
        TestCase::new(
            "10",
            "A releases its lock while B holds a different lock",
            vec![
                acquire("A", "lock:dispatch", TOKEN_A, Some(LEASE_MS)),
                acquire("B", "lock:settle", TOKEN_B, Some(UNUSUAL_LEASE_MS)),
                release("A", "lock:dispatch", TOKEN_A),
            ],
        )
        .with_condition(Condition::OtherLocks),
        TestCase::new(
            "10-2",
            "A holds two locks with the same token",
            vec![
                acquire("A", "lock:dispatch", TOKEN_A, Some(UNUSUAL_LEASE_MS)),
                acquire("A", "lock:settle", TOKEN_A, Some(LEASE_MS)),
                release("A", "lock:dispatch", TOKEN_A),
                release("A", "lock:dispatch", TOKEN_A),
            ],
        )
        .with_condition(Condition::OtherLocks),
        look_alike_case("11", "tokens that look like patterns", b"a.c", b"abc"),
    ]);
    for (number, token) in [&b"a-1.c%w*[x]"[..], b"\0\xff", b" ", b"0"].into_iter().enumerate() {
        let steps = [
            late_release(token, TOKEN_B),
            vec![CaseStep::Elapse(LEASE_MS as i64 * 2)],
            vec![acquire("A", KEY, token, Some(LEASE_MS)), release("A", KEY, token)],
        ];
        cases.push(TestCase::new(format!("11-{}", number + 1), "a token of any bytes", steps.concat()));
    }
    cases.extend([
        look_alike_case(
            "12",
            "a replica has taken the lock again, and releases it with its old token",
            b"replica-A:1",
            b"replica-A:2",
        )
        .with_condition(Condition::SameReplica),
        TestCase::new(
            "12-2",
            "a lock without expiry",
            vec![acquire("A", KEY, TOKEN_A, None), release("B", KEY, TOKEN_B), release("A", KEY, TOKEN_A)],
        )
        .with_condition(Condition::NoExpiry),
        look_alike_case("13", "tokens that differ in a trailing line break", b"7f3a", b"7f3a\n"),
        look_alike_case("13-2", "tokens that differ in a leading space", b"7f3a", b" 7f3a"),
        look_alike_case("13-3", "two tokens differ only by a space in the middle", b"7f 3a", b"7f3a"),
        look_alike_case("14", "tokens that differ after a NUL byte", b"7f\x003a", b"7f\x009c"),
        look_alike_case("14-2", "tokens that differ in a trailing NUL byte", b"7f3a", b"7f3a\0"),
        look_alike_case("15", "tokens that differ in the first byte", b"7f3a9c21", b"af3a9c21"),
    ]);
    for (number, tokens) in (1..).zip(look_alike_tokens()) {
        let mut steps = vec![acquire("B", KEY, tokens.held_token.as_bytes(), Some(UNUSUAL_LEASE_MS))];
        steps.extend(tokens.similar_tokens.iter().map(|token| release("A", KEY, token.as_bytes())));
        cases.push(
            TestCase::new(format!("16-{number}"), tokens.title, steps).with_condition(Condition::LookAlikeTokens),
        );
    }
    let punctuation_token = token_with_all_punctuation().into_bytes();
    cases.extend([
        TestCase::new(
            "16-5",
            "A's own token has every punctuation mark",
            vec![acquire("A", KEY, &punctuation_token, Some(LEASE_MS)), release("A", KEY, &punctuation_token)],
        ),
        TestCase::new(
            "16-6",
            "tokens that look like a missing key",
            lua::TOKENS_LIKE_NO_KEY.map(|token| release("A", KEY, token.as_bytes())).into(),
        ),
        TestCase::new(
            "17",
            "A holds two locks whose keys differ only in case",
            vec![
                acquire("A", KEY, TOKEN_A, Some(UNUSUAL_LEASE_MS)),
                acquire("A", "lock:Settle", TOKEN_A, Some(LEASE_MS)),
                release("A", "lock:Settle", TOKEN_A),
            ],
        )
        .with_condition(Condition::OtherLocks),
    ]);
    let keys = lua::look_alike_keys();
    let acquire_steps = keys.iter().map(|key| acquire("A", key, TOKEN_A, Some(LEASE_MS)));
    let steps = acquire_steps.chain(keys.iter().map(|key| release("A", key, TOKEN_A))).collect();
    cases.push(
        TestCase::new("17-2", "A holds several locks whose keys differ only a little", steps)
            .with_condition(Condition::LookAlikeNames),
    );
    let before_end = |left_ms| {
        vec![
            acquire("A", KEY, TOKEN_A, Some(LEASE_MS)),
            CaseStep::Elapse(LEASE_MS as i64 - left_ms),
            release("B", KEY, TOKEN_B),
            release("A", KEY, TOKEN_A),
        ]
    };
    cases.extend([
        TestCase::new("18", "B and A release shortly before A's lease ends", before_end(NEAR_LIMIT_MS))
            .with_condition(Condition::UnevenTimes),
        TestCase::new("18-2", "B and A release in the last moment of A's lease", before_end(LAST_MOMENT_MS))
            .with_condition(Condition::LastMoment),
    ]);
    cases.extend((1..=RANDOM_CASE_COUNT).map(random_series));
    cases
}

/// Generates a test case that randomly acquires, releases and expires three locks. The tokens are deliberately similar.
fn random_series(seed: u64) -> TestCase {
    const KEYS: [&str; 3] = ["lock:settle", "lock:dispatch", "lock:digest"];
    const TOKENS: [&[u8]; 8] = [b"7f3a", b"7f3a9c", b"7F3A", b"100", b"1e2", b"a.c", b"abc", b"replica-A:1"];
    let mut random = Random::from_seed(seed);
    let steps = (0..random.between(4, 12)).map(|_| {
        let (key, token) = (random.choose(&KEYS), random.choose(&TOKENS));
        match random.between(1, 10) {
            1..=4 => {
                lua::acquire(None, key, token, (!random.percent(10)).then_some(random.between(10_000, 90_000) as u64))
            }
            5 => CaseStep::Elapse(random.between(5_000, 95_000)),
            _ => release(random.choose(&["A", "B", "C"]), key, token),
        }
    });
    let steps = steps.collect();
    TestCase::random(seed, steps)
}
