//! The test cases of the exercise `claim`. A slot is one scheduled run of a job, which the texts for learners call a
//! tick.

use std::collections::BTreeMap;

use crate::homework::conditions::{
    Call, Condition, LOOK_ALIKE_NUMBERS, MANY_ROWS, ZONES, ZONES_AT_END_OF_SUMMER, both_before_write, in_zones,
    look_alike_names, rival_after_read,
};
use crate::homework::test_case::{Arg, CaseStep, Random, Replica, TestCase, grader, learner};
use crate::homework::timing_window::align_to_tenth;
use crate::homework::trace::with_note;

const RANDOM_CASE_COUNT: u64 = 30;
/// The number of steps in a randomly generated test case.
const RANDOM_CASE_STEPS: usize = 25;

/// Groups of Postgres planner methods. Each group is disabled in turn, to force a different query plan.
const DISABLED_PLANS: [&[&str]; 7] = [
    &["enable_hashjoin"],
    &["enable_mergejoin", "enable_hashjoin"],
    &["enable_nestloop"],
    &["enable_material", "enable_memoize"],
    &["enable_seqscan"],
    &["enable_indexscan", "enable_bitmapscan", "enable_indexonlyscan"],
    &["enable_hashagg", "enable_sort"],
];

fn claim_args(replica: Replica, number: usize) -> Vec<Arg> {
    vec![Arg::text(replica), Arg::Text(format!("{replica}-{number}"))]
}

fn call(replica: Replica) -> Call {
    (replica, claim_args(replica, 1))
}

fn submit(replica: Replica, number: usize) -> CaseStep {
    CaseStep::Submit(replica, claim_args(replica, number))
}

/// Inserts one slot per `(id, seconds until it fires, state)` tuple. Negative seconds lie in the past.
fn insert_slots(rows: &[(i64, i64, &str)]) -> CaseStep {
    let rows = rows.iter().map(|(id, fires_in_s, state)| {
        let claimed_by_and_token = if *state == "due" { "null, null" } else { "'Z', 'Z-1'" };
        format!(
            "({id}, 'settle', clock_timestamp() + {fires_in_s} * interval '1 s', '{state}', {claimed_by_and_token})"
        )
    });
    let sql = format!("insert into slot values {}", rows.collect::<Vec<_>>().join(", "));
    CaseStep::Sql(with_note(&sql, "adds ticks"))
}

/// Inserts `count` due slots. Earlier slots have higher ids, so that a submission that sorts by id instead of fire time
/// fails the test.
fn insert_many(first_id: i64, count: i64) -> CaseStep {
    let sql = format!(
        "insert into slot select {first_id} + {count} - n, 'settle', clock_timestamp() - interval '1 day' + n * interval '1 s', \
         'due', null, null from generate_series(1, {count}) n"
    );
    CaseStep::Sql(with_note(&sql, &format!("adds {count} due ticks, the earliest with the highest id")))
}

/// The SQL prefix that [`lock_above`] writes and [`locked_above`] parses.
const LOCK_ABOVE_SQL_PREFIX: &str = "select from slot where id > ";

/// Makes `replica` lock every slot with an id above `id`, as if it were claiming them. The locks last until its
/// transaction ends.
fn lock_above(replica: Replica, id: i64) -> CaseStep {
    CaseStep::SendGraderSql(
        replica,
        with_note(
            &format!("{LOCK_ABOVE_SQL_PREFIX}{id} for update"),
            &format!("locks all ticks with an id above {id}"),
        ),
    )
}

/// Extracts the id from a statement that `lock_above` built.
pub fn locked_above(sql: &str) -> Option<i64> {
    sql.strip_prefix(LOCK_ABOVE_SQL_PREFIX)?.split(' ').next()?.parse().ok()
}

const NOW_SQL: &str = "clock_timestamp()";

/// Inserts one slot in state `due` per `(id, schedule, offset)` tuple. The slot fires `offset` microseconds after
/// `base`, a SQL expression.
fn insert_due(base: &str, rows: &[(i64, &str, i64)]) -> CaseStep {
    // A trace rounds times, and these can differ by a microsecond.
    let mut by_time = BTreeMap::<i64, Vec<String>>::new();
    for (id, _, offset_us) in rows {
        by_time.entry(*offset_us).or_default().push(id.to_string());
    }
    let order = by_time.values().map(|ids| ids.join(" together with ")).collect::<Vec<_>>().join(", ");
    let rows = rows.iter().map(|(id, schedule, offset_us)| format!("({id}, '{schedule}', {offset_us})"));
    let sql = format!(
        "insert into slot select id, schedule, {base} + in_us * interval '1 us', 'due', null, null from (values {}) as of \
         (id, schedule, in_us)",
        rows.collect::<Vec<_>>().join(", ")
    );
    CaseStep::Sql(with_note(&sql, &format!("adds ticks that fire in the order {order}")))
}

fn analyze() -> CaseStep {
    CaseStep::Sql(with_note("analyze slot", "updates the statistics of the query planner"))
}

pub fn test_cases() -> Vec<TestCase> {
    let insert_three_due = || insert_slots(&[(3, -30, "due"), (2, -20, "due"), (1, -10, "due")]);
    // B claims a slot while A's transaction is open. The step `end` then ends A's transaction, and C claims a slot.
    let while_a_is_open = |end: CaseStep| {
        vec![
            insert_three_due(),
            CaseStep::Begin(learner("A")),
            submit("A", 1),
            CaseStep::Send("B", claim_args("B", 1), None),
            CaseStep::WaitUntilDoneOrBlocked(learner("B")),
            CaseStep::ReadReply(learner("B")),
            end,
            submit("C", 1),
        ]
    };
    let mut cases = vec![
        TestCase::new(
            "1",
            "A claims three ticks, and the last one became due only 5 ms ago",
            vec![
                insert_slots(&[(9, -90, "done"), (8, -30, "due"), (7, -20, "due")]),
                submit("A", 1),
                submit("A", 2),
                align_to_tenth(),
                insert_due(NOW_SQL, &[(6, "settle", -5000)]),
                submit("A", 3),
            ],
        ),
        TestCase::new(
            "2",
            "claim until nothing is due",
            vec![
                insert_slots(&[(1, -10, "due"), (4, 3600, "due"), (2, -20, "due"), (3, -30, "due")]),
                submit("A", 1),
                submit("B", 1),
                submit("A", 2),
                submit("B", 2),
            ],
        ),
        TestCase::new(
            "3",
            "B claims a tick before A commits its claim",
            while_a_is_open(CaseStep::Commit(learner("A"))),
        )
        .with_condition(Condition::RivalUncommitted),
        TestCase::new(
            "4",
            "A's claim is rolled back, and C gets A's tick",
            while_a_is_open(CaseStep::Rollback(learner("A"))),
        )
        .with_condition(Condition::RivalUncommitted),
        TestCase::new(
            "5",
            "only future and claimed ticks",
            vec![insert_slots(&[(1, -50, "claimed"), (2, -40, "done"), (3, 3600, "due")]), submit("A", 1)],
        ),
        TestCase::new(
            "6",
            "A holds two of three ticks, B takes the third, and none is left for C",
            vec![
                insert_three_due(),
                CaseStep::Begin(learner("A")),
                submit("A", 1),
                submit("A", 2),
                CaseStep::Begin(learner("B")),
                CaseStep::Send("B", claim_args("B", 1), None),
                CaseStep::WaitUntilDoneOrBlocked(learner("B")),
                CaseStep::ReadReply(learner("B")),
                CaseStep::Send("C", claim_args("C", 1), None),
                CaseStep::WaitUntilDoneOrBlocked(learner("C")),
                CaseStep::ReadReply(learner("C")),
                CaseStep::Commit(learner("B")),
                CaseStep::Commit(learner("A")),
            ],
        )
        .with_condition(Condition::RivalUncommitted),
        TestCase::new(
            "7",
            "outdated statistics: Postgres expects one row, but the table has twenty",
            vec![insert_slots(&[(100, -86_500, "due")]), analyze(), insert_many(1, 19), submit("A", 1), submit("B", 1)],
        )
        .with_condition(Condition::OtherPlans),
    ];
    for (number, disabled_plans) in DISABLED_PLANS.iter().enumerate() {
        let mut steps = vec![insert_many(1, 20), analyze()];
        steps.extend(disabled_plans.iter().map(|setting| CaseStep::Set(learner("A"), setting, "off".to_owned())));
        steps.extend([submit("A", 1), submit("A", 2)]);
        cases.push(
            TestCase::new(
                format!("8-{}", number + 1),
                format!("plans without {}", disabled_plans.join(" and ").replace("enable_", "")),
                steps,
            )
            .with_condition(Condition::OtherPlans),
        );
    }
    cases.extend([
        TestCase::new("9-1", "two thousand ticks", vec![insert_many(1, MANY_ROWS), submit("A", 1), submit("B", 1)]).with_condition(Condition::ManyRows),
        TestCase::new(
            "9-2",
            "two thousand ticks, with statistics",
            vec![insert_many(1, MANY_ROWS), analyze(), submit("A", 1), submit("B", 1)],
        ).with_condition(Condition::ManyRows),
        TestCase::new(
            "10",
            "A and B both select a tick before either updates its row",
            [vec![insert_three_due()], both_before_write(call("A"), call("B"))].concat(),
        ).with_condition(Condition::BothBeforeWrite),
        TestCase::new(
            "11",
            "A claims after B has read the ticks and before B has picked one",
            [vec![insert_three_due()], rival_after_read("slot", call("B"), vec![
                submit("A", 1),
                ])].concat(),
        ).with_condition(Condition::RivalAfterRead),
        TestCase::new(
            "12",
            "two jobs have due ticks, and one due tick has the same fire time as a finished tick",
            vec![
                CaseStep::Sql(with_note(
                    "insert into slot select id, schedule, now() - in_s * interval '1 s', state, null, null from (values \
                     (1, 'settle', 50, 'done'), (2, 'settle', 40, 'done'), (3, 'settle', 40, 'due'), \
                     (4, 'dispatch', 30, 'due'), (5, 'settle', 40, 'done')) as of (id, schedule, in_s, state)",
                    "adds ticks",
                )),
                submit("A", 1),
                submit("B", 1),
            ],
        ),
    ]);
    cases.extend(ordering_cases());
    cases.extend([
        TestCase::new(
            "18",
            "a tick is claimed and given back after B has read it and before B has picked it",
            [
                vec![insert_three_due()],
                rival_after_read(
                    "slot",
                    call("B"),
                    vec![
                        CaseStep::Sql(with_note(
                            "update slot set state = 'claimed', claimed_by = 'Z', token = 'Z-1' where id = 3",
                            "lets Z claim tick 3",
                        )),
                        CaseStep::Sql(with_note(
                            "update slot set state = 'due', claimed_by = null, token = null where id = 3",
                            "lets Z give tick 3 back",
                        )),
                    ],
                ),
            ]
            .concat(),
        )
        .with_condition(Condition::RowRewritten),
        TestCase::new(
            "19",
            "the replica's name and its token have capitals and spaces",
            vec![insert_three_due(), CaseStep::Submit("A", vec![Arg::text(" Node-a "), Arg::text(" 7F-3a ")])],
        )
        .with_condition(Condition::LookAlikeNames),
    ]);
    cases.push(long_values_case());
    cases.extend((1..=RANDOM_CASE_COUNT).map(random_series));
    cases
}

fn long_values_case() -> TestCase {
    let ticks: Vec<_> =
        (1..).zip(LOOK_ALIKE_NUMBERS.as_flattened()).map(|(age, id)| (*id, -age * 8_640_000, "due")).collect();
    let names = look_alike_names().into_iter().rev().take(ticks.len());
    let claims = names.map(|name| CaseStep::Submit("A", vec![Arg::text(&name), Arg::Text(name)]));
    let steps = [insert_slots(&ticks)].into_iter().chain(claims).collect();
    TestCase::new("19-2", "very old ticks with large ids, and long names", steps)
        .with_condition(Condition::LookAlikeNames)
}

/// Returns test cases in which the submission must claim the earliest slot that is due and unlocked.
fn ordering_cases() -> [TestCase; 6] {
    const MINUTE_US: i64 = 60_000_000;

    [
        TestCase::new(
            "13",
            "C has locked all but the last two of two thousand ticks",
            vec![
                insert_many(1, MANY_ROWS),
                CaseStep::Begin(grader("C")),
                lock_above("C", 2),
                CaseStep::ReadReply(grader("C")),
                submit("A", 1),
                submit("B", 1),
                submit("A", 2),
                CaseStep::Rollback(grader("C")),
                submit("B", 2),
            ],
        )
        .with_condition(Condition::ManyRows),
        TestCase::new(
            "14",
            "one tick became due 5 ms ago; others are due in 600 ms, 2 s and 10 min",
            vec![
                align_to_tenth(),
                insert_due(
                    NOW_SQL,
                    &[
                        (4, "settle", -5000),
                        (3, "settle", 600_000),
                        (2, "settle", 2_000_000),
                        (1, "settle", 10 * MINUTE_US),
                    ],
                ),
                submit("A", 1),
                submit("B", 1),
                submit("A", 2),
            ],
        )
        .with_condition(Condition::UnevenTimes),
        TestCase::new(
            "15",
            "five ticks of one second",
            vec![
                insert_due(
                    "date_trunc('second', now()) - interval '1 min'",
                    &[
                        (1, "settle", 900_000),
                        (2, "settle", 500_000),
                        (3, "settle", 2003),
                        (4, "settle", 2001),
                        (5, "settle", 0),
                    ],
                ),
                submit("A", 1),
                submit("B", 1),
                submit("A", 2),
                submit("B", 2),
            ],
        )
        .with_condition(Condition::UnevenTimes),
        TestCase::new(
            "16",
            "two due ticks have the same fire time",
            vec![
                insert_due(
                    "now()",
                    &[(1, "settle", -MINUTE_US), (2, "dispatch", -MINUTE_US), (3, "digest", -1_000_000)],
                ),
                submit("A", 1),
                submit("B", 1),
                submit("A", 2),
            ],
        )
        .with_condition(Condition::EqualTimes),
        TestCase::new(
            "17",
            "sessions in three time zones",
            in_zones(
                &ZONES,
                vec![
                    insert_due(
                        NOW_SQL,
                        &[
                            (3, "settle", -60 * MINUTE_US),
                            (2, "settle", -10 * MINUTE_US),
                            (1, "settle", 30 * MINUTE_US),
                        ],
                    ),
                    submit("A", 1),
                    submit("B", 1),
                    submit("A", 2),
                    submit("C", 1),
                ],
            ),
        )
        .with_condition(Condition::TimeZones),
        TestCase::new(
            "17-2",
            "daylight saving time is about to end in A's time zone, and has just ended in B's",
            in_zones(
                &ZONES_AT_END_OF_SUMMER[..2],
                vec![
                    insert_due(
                        NOW_SQL,
                        &[(3, "settle", -10 * MINUTE_US), (2, "settle", -5 * MINUTE_US), (1, "settle", 30 * MINUTE_US)],
                    ),
                    submit("B", 1),
                    submit("A", 1),
                    submit("A", 2),
                    submit("B", 2),
                ],
            ),
        )
        .with_condition(Condition::EndOfSummerTime),
    ]
}

/// Three replicas claim slots at random, inside and outside of transactions, while new slots are added.
fn random_series(seed: u64) -> TestCase {
    const REPLICAS: [Replica; 3] = ["A", "B", "C"];
    let mut random = Random::from_seed(seed);
    let mut has_open_transaction: BTreeMap<Replica, bool> = BTreeMap::new();
    let mut next_id = 1000;
    let mut steps =
        vec![insert_slots(&[(900, -900, "due"), (901, -890, "due"), (902, 3600, "due"), (903, -880, "done")])];
    for number in 0..RANDOM_CASE_STEPS {
        let replica = random.choose(&REPLICAS);
        let is_open = has_open_transaction.entry(replica).or_insert(false);
        match random.between(1, 10) {
            1..=2 if !*is_open => {
                *is_open = true;
                steps.push(CaseStep::Begin(learner(replica)));
            }
            1..=3 if *is_open => {
                *is_open = false;
                steps.push(if random.percent(60) {
                    CaseStep::Commit(learner(replica))
                } else {
                    CaseStep::Rollback(learner(replica))
                });
            }
            4..=5 => {
                next_id -= 1;
                let state = if random.percent(80) { "due" } else { "claimed" };
                let fires_in_s = if random.percent(80) { -random.between(10, 800) } else { 3600 };
                // All firing times differ, so exactly one slot is the earliest.
                steps.push(insert_slots(&[(next_id, fires_in_s * 1000 - number as i64, state)]));
            }
            _ => steps.push(submit(replica, number)),
        }
    }
    let still_open = has_open_transaction.into_iter().filter(|(_, is_open)| *is_open);
    steps.extend(still_open.map(|(replica, _)| CaseStep::Commit(learner(replica))));
    TestCase::random(seed, steps)
}
