//! Tests of the set-ups that refuse `lock_at_least_ms`.

use insta::assert_snapshot;

use super::{FIRE, script};

#[test]
fn a_strategy_that_cannot_keep_its_lock_says_why() {
    assert_snapshot!(script("strategy = \"pg-row-lock\"\nlock_at_least_ms = 1000", &[FIRE]), @r"
    bad.toml:5:1: `lock_at_least_ms` does not work with `pg-row-lock`: its lock ends with the holder's transaction
        allowed: `lock_at_least_ms = 0`, or one of the strategies `pg-lease`, `redis-set-nx`, `redlock`
    ");
}

#[test]
fn a_set_step_is_refused_once_if_it_breaks_the_minimum() {
    let setup = "strategy = \"pg-lease\"\nlock_at_least_ms = 1000";
    assert_eq!(script(setup, &["set = { strategy = \"none\", lock_at_least_ms = 0 }"]), "no problem");
    let refused = script(setup, &["set = { lease_ms = 999 }", "set = { work_ms = 1 }"]);
    assert_eq!(refused.matches("`lock_at_least_ms` 1000 is above `lease_ms` 999").count(), 1, "{refused}");
    let refused = script(setup, &["set = { strategy = \"zookeeper\" }"]);
    assert!(refused.contains("does not work with `zookeeper`"), "{refused}");
}

#[test]
fn shedlocks_names_lead_to_the_right_strategy_and_keys() {
    let refused = script("strategy = \"ShedLock\"\nlockAtLeastFor = 1000\nlockAtMostFor = 2000", &[FIRE]);
    for part in ["ShedLock is `pg-lease`", "`lock_at_least_ms` below", "`lease_ms` below"] {
        assert!(refused.contains(part) && !refused.contains("did you mean"), "{refused}");
    }
}
