use crate::homework::conditions::{Condition, LAST_MOMENT_MS, NEAR_LIMIT_MS};
use crate::homework::lua::{self, look_alike_tokens, token_of_all_marks};
use crate::homework::test_case::{Arg, CaseStep, Random, Replica, TestCase, learner};

/// The lock key that most test cases use.
const KEY: &str = "lock:settle";
/// An unusual lease duration, so that the test notices if a script changes the expiry of another replica's lock.
const UNUSUAL_LEASE_MS: u64 = 47_123;
/// A lease duration that is long enough never to expire during a test.
const LEASE_MS: u64 = 60_000;
/// The number of randomly generated test cases.
const RANDOM_CASES: u64 = 200;

fn args(key: &str, token: &[u8]) -> Vec<Arg> {
    vec![Arg::Bytes(key.as_bytes().to_vec()), Arg::Bytes(token.to_vec())]
}

fn acquire(by: Replica, key: &str, token: &[u8], lease_ms: Option<u64>) -> CaseStep {
    lua::acquire(Some(by), key, token, lease_ms)
}

fn release(by: Replica, key: &str, token: &[u8]) -> CaseStep {
    CaseStep::Submit(by, args(key, token))
}

/// A releases after its lease has expired and B got the lock. Then C must find the lock busy.
fn late_release(a: &[u8], b: &[u8]) -> Vec<CaseStep> {
    // In one test case, both tokens name A.
    let next = if b.starts_with(b"replica-A") { "A" } else { "B" };
    vec![
        acquire("A", KEY, a, Some(LEASE_MS)),
        CaseStep::Elapse(LEASE_MS as i64 + 1),
        acquire(next, KEY, b, Some(UNUSUAL_LEASE_MS)),
        release("A", KEY, a),
        acquire("C", KEY, b"c0ffee", Some(LEASE_MS)),
    ]
}

/// Returns all test cases for a submission that consists of `scripts` Lua scripts.
pub fn test_cases(scripts: usize) -> Vec<TestCase> {
    const A: &[u8] = b"7f3a9c21";
    const B: &[u8] = b"e05d44b8";
    const LONG: [u8; 64] = {
        let mut token = [b'x'; 64];
        token[63] = b'y';
        token
    };
    let mut all = vec![
        TestCase::new("1", "A works and releases", vec![acquire("A", KEY, A, Some(LEASE_MS)), release("A", KEY, A)]),
        TestCase::new(
            "2",
            "A releases twice",
            vec![acquire("A", KEY, A, Some(LEASE_MS)), release("A", KEY, A), release("A", KEY, A)],
        ),
        TestCase::new("3", "A releases after its lease has expired and B got the lock", late_release(A, B)),
        TestCase::new(
            "4",
            "A releases after its lease has expired, and the lock is free",
            vec![acquire("A", KEY, A, Some(LEASE_MS)), CaseStep::Elapse(LEASE_MS as i64 + 1), release("A", KEY, A)],
        ),
    ];
    for step in 2..=scripts {
        let gate = ["", "", "release-2", "release-3", "release-4"].get(step).copied().unwrap_or("release-2");
        all.push(
            TestCase::new(
                format!("5-{step}"),
                format!("A's lease expires and B acquires the lock before A runs script {step} of its release"),
                vec![
                    acquire("A", KEY, A, Some(LEASE_MS)),
                    CaseStep::Send("A", args(KEY, A), Some(gate)),
                    CaseStep::Elapse(LEASE_MS as i64 + 1),
                    acquire("B", KEY, B, Some(UNUSUAL_LEASE_MS)),
                    CaseStep::ReadReply(learner("A")),
                ],
            )
            .with_condition(Condition::RivalAfterRead),
        );
    }
    let both = |name: &str, title: &str, a: &[u8], b: &[u8]| {
        TestCase::new(
            name,
            title,
            [late_release(a, b), vec![CaseStep::Elapse(LEASE_MS as i64 * 2)], late_release(b, a)].concat(),
        )
        .with_condition(Condition::LookAlikeTokens)
    };
    all.extend([
        both("6", "one token is a prefix of the other", b"7f3a", b"7f3a9c"),
        both("6-2", "64-byte tokens that differ only in the last byte", &[b'x'; 64], &LONG),
        both("7", "one token is a suffix of the other", b"b7f3", b"7f3"),
        both("8", "tokens that differ in case", b"ab", b"AB"),
        both("8-2", "tokens that differ in a punctuation mark", b"a-1", b"a_1"),
        both("9", "tokens that spell the same number differently, such as 1e2 and 100", b"1e2", b"100"),
        TestCase::new(
            "10",
            "A releases its lock while B holds a different lock",
            vec![
                acquire("A", "lock:dispatch", A, Some(LEASE_MS)),
                acquire("B", "lock:settle", B, Some(UNUSUAL_LEASE_MS)),
                release("A", "lock:dispatch", A),
            ],
        )
        .with_condition(Condition::OtherLocks),
        TestCase::new(
            "10-2",
            "A holds two locks with the same token",
            vec![
                acquire("A", "lock:dispatch", A, Some(UNUSUAL_LEASE_MS)),
                acquire("A", "lock:settle", A, Some(LEASE_MS)),
                release("A", "lock:dispatch", A),
                release("A", "lock:dispatch", A),
            ],
        )
        .with_condition(Condition::OtherLocks),
        both("11", "tokens that look like patterns", b"a.c", b"abc"),
    ]);
    for (number, token) in [&b"a-1.c%w*[x]"[..], b"\0\xff", b" ", b"0"].into_iter().enumerate() {
        let steps = [
            late_release(token, B),
            vec![CaseStep::Elapse(LEASE_MS as i64 * 2)],
            vec![acquire("A", KEY, token, Some(LEASE_MS)), release("A", KEY, token)],
        ];
        all.push(TestCase::new(format!("11-{}", number + 1), "a token of any bytes", steps.concat()));
    }
    all.extend([
        both(
            "12",
            "a replica has taken the lock again, and releases it with its old token",
            b"replica-A:1",
            b"replica-A:2",
        )
        .with_condition(Condition::SameReplica),
        TestCase::new(
            "12-2",
            "a lock without expiry",
            vec![acquire("A", KEY, A, None), release("B", KEY, B), release("A", KEY, A)],
        )
        .with_condition(Condition::NoExpiry),
        both("13", "tokens that differ in a trailing line break", b"7f3a", b"7f3a\n"),
        both("13-2", "tokens that differ in a leading space", b"7f3a", b" 7f3a"),
        both("13-3", "two tokens differ only by a space in the middle", b"7f 3a", b"7f3a"),
        both("14", "tokens that differ after a NUL byte", b"7f\x003a", b"7f\x009c"),
        both("14-2", "tokens that differ in a trailing NUL byte", b"7f3a", b"7f3a\0"),
        both("15", "tokens that differ in the first byte", b"7f3a9c21", b"af3a9c21"),
    ]);
    for (number, tokens) in (1..).zip(look_alike_tokens()) {
        let mut steps = vec![acquire("B", KEY, tokens.held.as_bytes(), Some(UNUSUAL_LEASE_MS))];
        steps.extend(tokens.others.iter().map(|token| release("A", KEY, token.as_bytes())));
        all.push(TestCase::new(format!("16-{number}"), tokens.title, steps).with_condition(Condition::LookAlikeTokens));
    }
    let marks = token_of_all_marks().into_bytes();
    all.extend([
        TestCase::new(
            "16-5",
            "A's own token has every punctuation mark",
            vec![acquire("A", KEY, &marks, Some(LEASE_MS)), release("A", KEY, &marks)],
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
                acquire("A", KEY, A, Some(UNUSUAL_LEASE_MS)),
                acquire("A", "lock:Settle", A, Some(LEASE_MS)),
                release("A", "lock:Settle", A),
            ],
        )
        .with_condition(Condition::OtherLocks),
    ]);
    let keys = lua::look_alike_keys();
    let takes = keys.iter().map(|key| acquire("A", key, A, Some(LEASE_MS)));
    let steps = takes.chain(keys.iter().map(|key| release("A", key, A))).collect();
    all.push(
        TestCase::new("17-2", "A holds several locks whose keys differ only a little", steps)
            .with_condition(Condition::LookAlikeNames),
    );
    let before_end = |left_ms| {
        vec![
            acquire("A", KEY, A, Some(LEASE_MS)),
            CaseStep::Elapse(LEASE_MS as i64 - left_ms),
            release("B", KEY, B),
            release("A", KEY, A),
        ]
    };
    all.extend([
        TestCase::new("18", "B and A release shortly before A's lease ends", before_end(NEAR_LIMIT_MS))
            .with_condition(Condition::UnevenTimes),
        TestCase::new("18-2", "B and A release in the last moment of A's lease", before_end(LAST_MOMENT_MS))
            .with_condition(Condition::LastMoment),
    ]);
    all.extend((1..=RANDOM_CASES).map(random_series));
    all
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
