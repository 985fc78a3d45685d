//! The test cases of the exercise `optimistic`. A replica only ever names the version of a due slot, or a wrong one.

use crate::homework::conditions::{
    Call, Condition, LOOK_ALIKE_NUMBERS, MANY_ROWS, both_before_write, rival_after_read, rival_uncommitted,
};
use crate::homework::test_case::{Arg, CaseStep, Random, Replica, TestCase, learner};
use crate::homework::trace::with_note;

const RANDOM_CASE_COUNT: u64 = 10;

fn insert_due_slot(id: i64, version: i64) -> CaseStep {
    let sql = format!("insert into slot values ({id}, 'due', {version}, null)");
    CaseStep::Sql(with_note(&sql, &format!("adds tick {id}, with version {version}")))
}

fn make_due_again(id: i64) -> CaseStep {
    let sql = format!("update slot set state = 'due', claimed_by = null, version = version + 1 where id = {id}");
    CaseStep::Sql(with_note(&sql, &format!("makes tick {id} due again")))
}

fn call(replica: Replica, id: i64, version: i64) -> Call {
    (replica, vec![Arg::Int(id), Arg::Int(version), Arg::text(replica)])
}

fn claim(replica: Replica, id: i64, version: i64) -> CaseStep {
    CaseStep::Submit(replica, call(replica, id, version).1)
}

pub(super) fn test_cases() -> Vec<TestCase> {
    let case =
        |name: &str, title: &str, steps| TestCase::new(name, title, [vec![insert_due_slot(1, 7)], steps].concat());
    let during_claim = |end| rival_uncommitted(call("A", 1, 7), call("B", 1, 7), end);
    let large_number_steps = LOOK_ALIKE_NUMBERS.into_iter().flat_map(|[first, second]| {
        [
            insert_due_slot(first, first),
            insert_due_slot(second, first),
            claim("A", first, second),
            claim("A", first, first),
        ]
    });
    let insert_many_sql = format!("insert into slot select n, 'due', 0 from generate_series(2, {MANY_ROWS}) n");
    let claim_with_odd_name = CaseStep::Submit("A", vec![Arg::Int(MANY_ROWS), Arg::Int(0), Arg::text(" Node-a ")]);
    let mut cases = vec![
        case("1", "A claims a tick that nobody has changed", vec![claim("A", 1, 7)]),
        case("2", "A and B have read the same version, and A is first", vec![claim("A", 1, 7), claim("B", 1, 7)]),
        case("2-2", "A sends the same claim twice", vec![claim("A", 1, 7), claim("A", 1, 7)])
            .with_condition(Condition::Repeated),
        case(
            "3",
            "the tick was claimed and given back after A had read it",
            vec![claim("B", 1, 7), make_due_again(1), claim("A", 1, 7), claim("A", 1, 9)],
        )
        .with_condition(Condition::RowRewritten),
        case(
            "4",
            "other ticks have the same version",
            vec![insert_due_slot(2, 7), insert_due_slot(3, 7), claim("A", 2, 7)],
        ),
        case("4-2", "a tick that does not exist", vec![claim("A", 2, 7)]),
        case("5", "a version that the row has not reached", vec![claim("A", 1, 8)]),
        case("6", "B asks before A commits", during_claim(CaseStep::Commit(learner("A"))))
            .with_condition(Condition::RivalUncommitted),
        case("6-2", "B asks, and A crashes before its commit", during_claim(CaseStep::Rollback(learner("A"))))
            .with_condition(Condition::RivalUncommitted),
        case(
            "6-3",
            "A claims in the middle of B's statement",
            rival_after_read("slot", call("B", 1, 7), vec![claim("A", 1, 7)]),
        )
        .with_condition(Condition::RivalAfterRead),
        case(
            "6-4",
            "A and B have both compared before either writes",
            both_before_write(call("A", 1, 7), call("B", 1, 7)),
        )
        .with_condition(Condition::BothBeforeWrite),
        case(
            "6-5",
            "the tick is claimed and given back in the middle of A's statement",
            rival_after_read("slot", call("A", 1, 7), vec![claim("B", 1, 7), make_due_again(1)]),
        )
        .with_condition(Condition::RowRewritten),
        case("7", "large ids and versions that differ only at one end", large_number_steps.collect())
            .with_condition(Condition::LookAlikeNames),
        case(
            "8",
            "two thousand ticks, and a name with capitals and spaces",
            vec![CaseStep::Sql(with_note(&insert_many_sql, "adds many more ticks")), claim_with_odd_name],
        )
        .with_condition(Condition::ManyRows),
    ];
    cases.extend((1..=RANDOM_CASE_COUNT).map(random_series));
    cases
}

fn random_series(seed: u64) -> TestCase {
    let mut random = Random::from_seed(seed);
    let mut versions = [0, 2, 4];
    let mut steps: Vec<_> = (0..).zip(versions).map(|(id, version)| insert_due_slot(id, version)).collect();
    for _ in 0..10 {
        let id = random.between(0, 2);
        let version = &mut versions[id as usize];
        let read_version = if random.percent(50) { *version } else { random.between(0, 8) };
        steps.push(claim(random.choose(&["A", "B"]), id, read_version));
        if read_version == *version {
            steps.push(make_due_again(id));
            *version += 2;
        }
    }
    TestCase::random(seed, steps)
}
