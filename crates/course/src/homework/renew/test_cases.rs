//! The test cases of the exercise `renew`.

use crate::homework::conditions::{Condition, LAST_MOMENT_MS, NEAR_LIMIT_MS, UNEVEN_DURATIONS_MS};
use crate::homework::lua;
use crate::homework::test_case::{Arg, CaseStep, Random, Replica, TestCase};

const KEY: &str = "lock:settle";
const MINUTE_MS: i64 = 60_000;
/// The time on the replicas' clocks when a test case begins.
const START_MS: i64 = 5_000_000;
const RANDOM_CASE_COUNT: u64 = 40;

fn acquire(replica: Replica, key: &str, token: &str, lease_minutes: i64) -> CaseStep {
    lua::acquire(Some(replica), key, token.as_bytes(), Some((lease_minutes * MINUTE_MS).unsigned_abs()))
}

fn elapse(minutes: i64) -> CaseStep {
    CaseStep::Elapse(minutes * MINUTE_MS)
}

/// Returns the step in which a renewal arrives at Redis. The replica sent it at minute `sent_at_minute` of the test
/// case.
fn renew(replica: Replica, key: &str, token: &str, lease_minutes: i64, sent_at_minute: i64) -> CaseStep {
    let (lease, sent) = (Arg::Int(lease_minutes * MINUTE_MS), Arg::Int(START_MS + sent_at_minute * MINUTE_MS));
    CaseStep::Submit(replica, vec![Arg::text(key), Arg::text(token), lease, sent])
}

pub(super) fn test_cases(_scripts: usize) -> Vec<TestCase> {
    let a_acquires = || acquire("A", KEY, "A:1", 4);
    let a_renews = || renew("A", KEY, "A:1", 4, 2);
    let release = CaseStep::Redis(Some("A"), vec![b"DEL".to_vec(), KEY.into()]);
    let mut cases = vec![
        TestCase::new("1", "A renews in time", vec![a_acquires(), elapse(2), a_renews()]),
        TestCase::new("1-2", "A renews with less time left", vec![a_acquires(), elapse(3), a_renews()]),
        TestCase::new(
            "2",
            "the reply is late, so A sends its request again",
            vec![a_acquires(), elapse(2), a_renews(), elapse(1), a_renews()],
        )
        .with_condition(Condition::Repeated),
        TestCase::new(
            "3",
            "A's request arrives after B got the lock",
            vec![a_acquires(), elapse(5), acquire("B", KEY, "B:1", 2), a_renews()],
        ),
        TestCase::new(
            "4",
            "A's request arrives after its lease has expired",
            vec![a_acquires(), elapse(5), a_renews()],
        ),
        TestCase::new(
            "5",
            "A's renewal arrives after A has released the lock",
            vec![a_acquires(), elapse(2), release, a_renews()],
        ),
        TestCase::new(
            "6",
            "a delayed renewal arrives after a newer renewal has set a longer lease",
            vec![a_acquires(), elapse(3), renew("A", KEY, "A:1", 10, 3), a_renews()],
        ),
        TestCase::new(
            "7",
            "A's delayed renewal arrives after A has acquired the lock again",
            vec![a_acquires(), elapse(5), acquire("A", KEY, "A:12", 2), a_renews()],
        ),
    ];
    for (number, tokens) in (1..).zip(lua::look_alike_tokens()) {
        let mut steps = vec![acquire("B", KEY, &tokens.held_token, 2)];
        steps.extend(tokens.similar_tokens.iter().map(|token| renew("A", KEY, token, 4, 0)));
        cases
            .push(TestCase::new(format!("8-{number}"), tokens.title, steps).with_condition(Condition::LookAlikeTokens));
    }
    let punctuation_token = lua::token_with_all_punctuation();
    cases.extend([
        TestCase::new(
            "8-5",
            "A's own token has every punctuation mark",
            vec![acquire("A", KEY, &punctuation_token, 2), renew("A", KEY, &punctuation_token, 4, 0)],
        ),
        TestCase::new(
            "8-6",
            "tokens that look like a missing key",
            lua::TOKENS_LIKE_NO_KEY.map(|token| renew("A", KEY, token, 4, 0)).into(),
        ),
        TestCase::new(
            "9",
            "A holds two locks whose keys differ only in case",
            vec![
                acquire("A", KEY, "A:1", 2),
                acquire("A", "lock:Settle", "A:1", 2),
                renew("A", "lock:Settle", "A:1", 4, 0),
            ],
        )
        .with_condition(Condition::LookAlikeNames),
    ]);
    let keys = lua::look_alike_keys();
    let acquire_steps = keys.iter().map(|key| acquire("A", key, "A:1", 2));
    let steps = acquire_steps.chain(keys.iter().map(|key| renew("A", key, "A:1", 4, 0))).collect();
    cases.push(
        TestCase::new("9-2", "A holds several locks whose keys differ only a little", steps)
            .with_condition(Condition::LookAlikeNames),
    );
    cases.extend(uneven_time_cases());
    let elapse_almost_whole_lease = CaseStep::Elapse(4 * MINUTE_MS - LAST_MOMENT_MS);
    let steps = vec![a_acquires(), elapse_almost_whole_lease, renew("B", KEY, "B:1", 4, 3), a_renews()];
    cases.push(
        TestCase::new("11", "B and A renew in the last moment of A's lease", steps)
            .with_condition(Condition::LastMoment),
    );
    cases.extend((1..=RANDOM_CASE_COUNT).map(random_series));
    cases
}

fn uneven_time_cases() -> impl Iterator<Item = TestCase> {
    /// A replica whose clock counts from 1970.
    const SENT_MS: i64 = 1_790_000_000_123;
    // Each pair is the time that the key has left and the requested lease, in milliseconds.
    let long_extensions = UNEVEN_DURATIONS_MS.map(|lease_ms| (20_000, lease_ms));
    let borderline_extensions = [
        (62_000 - NEAR_LIMIT_MS, 62_000),
        (61_050 + NEAR_LIMIT_MS, 61_050),
        (NEAR_LIMIT_MS, 900),
        (61_990, 62_000),
        (62_000 - NEAR_LIMIT_MS, 61_050),
    ];
    (1..).zip(long_extensions.into_iter().chain(borderline_extensions)).map(|(number, (left_ms, lease_ms))| {
        let steps = vec![
            lua::acquire(Some("A"), KEY, b"A:1", Some(left_ms.unsigned_abs())),
            CaseStep::Submit("A", vec![Arg::text(KEY), Arg::text("A:1"), Arg::Int(lease_ms), Arg::Int(SENT_MS)]),
        ];
        let title = format!("A has {left_ms} ms left, and asks for {lease_ms} ms");
        TestCase::new(format!("10-{number}"), title, steps).with_condition(Condition::UnevenTimes)
    })
}

/// Generates random renewals. Each lease ends in a different minute, so that millisecond timing cannot change the
/// result.
fn random_series(seed: u64) -> TestCase {
    let (mut random, mut now_minute) = (Random::from_seed(seed), 0);
    let steps = (1..=12).map(|step| {
        let key = random.choose(&[KEY, "lock:dispatch"]);
        let (replica, token) = random.choose(&[("A", "A:1"), ("B", "B:1")]);
        let minutes = 20 * random.between(1, 6);
        match random.between(1, 10) {
            1..=3 => acquire(replica, key, token, minutes + step),
            4 | 5 => {
                now_minute += minutes;
                elapse(minutes)
            }
            _ => renew(replica, key, token, minutes + step, random.between(0, now_minute)),
        }
    });
    TestCase::random(seed, steps.collect())
}
