//! Owners that work only in the test, or only in pods.

use super::*;
use crate::owner::{self, ProcessIds};

/// A wins each tick with the first claim, and B loses with the second. `read` is the reply to a look at the lock.
fn problem_of(claims: [&str; 2], read: Option<&str>) -> Option<AppProblem> {
    let mut log = named(Trial::Healthy, &[]);
    let replies = if claims[0].starts_with("SET") { ["OK", "(nil)"] } else { ["UPDATE 1", "UPDATE 0"] };
    log.request(19.9, "A", claims[0]).reply(replies[0]).request(19.95, "B", claims[1]).reply(replies[1]);
    if let Some(owner) = read {
        log.request(19.99, "B", "GET lock").reply(owner);
    }

    let pids: ProcessIds = [("A".to_owned(), [4711].into()), ("B".to_owned(), [4712].into())].into();
    owner::problem(&log.until(82.0), &pids, "laptop").map(|(problem, _)| problem)
}

#[test]
fn an_owner_is_a_finding_if_only_the_process_id_tells_the_replicas_apart() {
    for (owners, expected) in [
        (["4711", "4712"], Some(AppProblem::OwnerIsProcessId)),
        (["worker-4711", "worker-4712"], Some(AppProblem::OwnerIsProcessId)),
        (["4711@laptop", "4712@laptop"], None),
        (["4711-f3a9", "4712-9c01"], None),
        (["4711 17203", "4712 880"], None),
        (["laptop", "laptop"], Some(AppProblem::OwnerIsHostName)),
        (["1", "1"], None),
    ] {
        let claims = owners.map(|owner| format!("SET lock:1798761620 {owner} NX"));
        assert_eq!(problem_of([&claims[0], &claims[1]], Some(owners[0])), expected, "{owners:?}");
    }
}

#[test]
fn times_in_a_claim_do_not_tell_the_replicas_apart() {
    let claims = [
        "update locks set owner = $1, until = $2 where owner = $1 or until < $3 -- 4711, 2027-01-01 00:00:24.901+00, 1798761619901",
        "update locks set owner = $1, until = $2 where owner = $1 or until < $3 -- 4712, 2027-01-01 00:00:24.957+00, 1798761619957",
    ];
    assert_eq!(problem_of(claims, None), Some(AppProblem::OwnerIsProcessId));
}

#[test]
fn a_process_id_that_nothing_reads_is_only_remarked_on() {
    assert_eq!(problem_of(["SET lock 4711 NX", "SET lock 4712 NX"], None), Some(AppProblem::UnreadOwnerIsProcessId));
}

#[test]
fn the_host_name_is_mentioned_only_beside_a_double_payment() {
    let mut log = named(Trial::Healthy, &[]);
    log.app_problem(AppProblem::OwnerIsHostName, "the host name");
    assert!(log.verdict().remarks.is_empty());

    log.request(20.0, "A", "EVALSHA 5f 1 lock laptop").job("B", 20.0, 20.1..21.1, JobEnd::Pays);
    assert_eq!(log.verdict().remarks, ["the host name"]);
}
