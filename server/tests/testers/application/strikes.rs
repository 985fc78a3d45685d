//! Each way of striking finds the mistake that it is meant for, and lets a correct design pass. The designs are the
//! functions of `designs.sh`.

use serde_json::Value;

use super::{TestFolder, assert_says, result_of};
use crate::common;

pub(super) const REDIS: &str = "store = 'redis'";
const POSTGRES: &str = "store = 'postgres'\nsetup = 'psql -c \"create table ticks (tick bigint primary key)\"'";

pub(super) fn application(store: &str, design: &str) -> TestFolder {
    let folder = TestFolder(common::data_dir());
    folder.write("designs.sh", include_str!("designs.sh"));
    folder.write("aegis.toml", &format!("{store}\nrun = 'bash designs.sh {design}'\nperiod_s = 3\nrecover_s = 2"));
    folder
}

/// Returns the results of these faults, which are separated by commas.
fn results(store: &str, design: &str, faults: &str) -> Vec<Value> {
    let report = application(store, design).results(&format!("--faults {faults}"));
    faults.split(',').map(|fault| result_of(&report, fault).clone()).collect()
}

fn words(result: &Value) -> Vec<&str> {
    result["words"].as_array().unwrap().iter().map(|word| word.as_str().unwrap()).collect()
}

fn assert_good(result: &Value) {
    assert!(matches!(words(result)[..], ["once" | "late"]), "{result:#}");
}

/// Under each fault, the broken design gets `word` and the correct one passes. Returns the broken one's results.
fn assert_tells_apart(faults: &str, broken: &str, word: &str, correct: &str) -> String {
    std::thread::scope(|scope| {
        scope.spawn(|| results(REDIS, correct, faults).iter().for_each(assert_good));
        let found = results(REDIS, broken, faults);
        found.iter().for_each(|result| assert!(words(result).contains(&word), "{result:#}"));
        Value::from(found).to_string()
    })
}

#[test]
#[ignore = "scripts/test --all"]
fn a_late_timer_finds_a_lock_that_is_released_at_once() {
    assert_tells_apart("late-timer", "released_lock", "twice", "short_claim");
}

#[test]
#[ignore = "scripts/test --all"]
fn a_race_finds_a_check_that_is_apart_from_its_write() {
    assert_tells_apart("race", "check_then_set", "twice", "short_claim");
}

#[test]
#[ignore = "scripts/test --all"]
fn a_race_passes_the_turn_when_a_request_blocks() {
    assert_eq!(words(&results(POSTGRES, "claim_in_transaction", "race")[0]), ["once"]);
}

#[test]
#[ignore = "scripts/test --all"]
fn bank_errors_reach_the_timer_of_each_replica() {
    assert_tells_apart("bank-error,bank-error-after-paying", "error_ends_timer", "stopped", "retry");
}

#[test]
#[ignore = "scripts/test --all"]
fn a_retry_in_the_next_period_finds_a_key_from_the_clock() {
    let found = assert_tells_apart("bank-error-after-paying", "retry_with_key_from_clock", "twice", "retry");
    assert_says(&found, &["the retry falls into the next period"]);
}

#[test]
#[ignore = "scripts/test --all"]
fn a_job_that_does_not_follow_the_clock_is_struck_on_each_replica() {
    let settings = format!("{REDIS}\naligned = false");
    let broken = results(&settings, "leader", "cut,late-timer");
    assert_eq!(words(&broken[0])[0], "gap", "{:#}", broken[0]);
    assert_eq!(words(&broken[1]), ["not_applicable"]);
    assert_good(&results(&settings, "claim", "cut")[0]);
}

#[test]
#[ignore = "scripts/test --all"]
fn only_catching_up_survives_all_replicas_being_down() {
    assert_tells_apart("all-down", "claim", "skipped", "claim catch_up");
}

#[test]
#[ignore = "scripts/test --all"]
fn a_reset_finds_a_connection_that_is_never_opened_again() {
    assert_tells_apart("connection-reset", "never_reconnects connect", "stopped", "claim");
}

#[test]
#[ignore = "scripts/test --all"]
fn faults_strike_a_leader_that_never_runs_the_job() {
    let found = assert_tells_apart("cut,pause,rolling-restart", "leader", "skipped", "claim");
    assert_says(&found, &["across a tick"]);
}

#[test]
#[ignore = "scripts/test --all"]
fn a_kill_also_strikes_the_leader() {
    let skips = |design| words(&results(REDIS, design, "kill-in-job")[0]).contains(&"skipped");
    assert_eq!(["leader", "claim"].map(skips), [true, false]);
}

#[test]
#[ignore = "scripts/test --all"]
fn a_start_just_before_a_tick_finds_a_claim_that_has_expired() {
    assert_tells_apart("rolling-restart", "short_claim catch_up", "twice", "claim catch_up");
}

#[test]
#[ignore = "scripts/test --all"]
fn a_flush_finds_what_an_outage_hides() {
    let found = assert_tells_apart("store-emptied", "late_claim", "twice", "claim_with_key");
    assert_says(&found, &["a flush and no outage"]);
}

#[test]
#[ignore = "scripts/test --all"]
fn a_failed_request_finds_an_error_that_is_taken_for_a_yes() {
    let found = assert_tells_apart("request-fails", "takes_error_for_yes", "twice", "claim");
    assert_says(&found, &["SET claimed:?"]);
}

#[test]
#[ignore = "scripts/test --all"]
fn a_stalled_request_finds_a_claim_that_expires() {
    assert_tells_apart("request-stalls", "short_claim", "twice", "claim");
}

#[test]
#[ignore = "scripts/test --all"]
fn a_late_timer_is_stopped_for_longer_if_the_job_is_slow() {
    assert_tells_apart("late-timer", "slow_released_lock", "twice", "slow_claim");
}

#[test]
#[ignore = "scripts/test --all"]
fn a_race_in_which_the_replicas_never_meet_is_inconclusive() {
    let text = application(REDIS, "check_far_apart").run(3, "app test --require race");
    assert_says(&text, &["What was not tried", "does not show that two replicas asked"]);
}

#[test]
#[ignore = "scripts/test --all"]
fn a_short_lease_does_not_keep_the_retry_out_of_the_next_period() {
    assert_tells_apart("bank-error-after-paying", "leased_with_key_from_clock", "twice", "leased_with_key");
}

#[test]
#[ignore = "scripts/test --all"]
fn a_write_after_the_job_is_stalled_although_it_equals_one_before() {
    let found = assert_tells_apart("request-stalls", "leased", "twice", "leased_with_key");
    assert_says(&found, &["`SET claimed:?` after the job", "retried"]);
}

#[test]
#[ignore = "scripts/test --all"]
fn an_outage_across_a_tick_finds_a_timer_that_an_error_ends() {
    assert_tells_apart("store-restart", "outage_ends_timer", "stopped", "outwaits_outage");
}

#[test]
#[ignore = "scripts/test --all"]
fn a_late_deployment_finds_an_interval_that_counts_from_the_start() {
    let folder = TestFolder(common::data_dir());
    let script = r#"trap exit TERM; curl -fsS "$AEGIS_JOB_URL/ready"
        while sleep 6 & wait $!; do curl -fsSL "$AEGIS_JOB_URL/run"; done"#;
    folder.write("app.sh", script);
    folder.write("aegis.toml", "store = 'none'\nrun = 'sh app.sh'\nperiod_s = 6\nrecover_s = 1\naligned = false");
    let text = folder.run(1, "app test --replicas 1 --require rolling-restart,race");
    assert_says(
        &text,
        &["late in an interval", "begins anew with each process", "--require names race, which cannot be tried"],
    );
}

#[test]
#[ignore = "scripts/test --all"]
fn a_job_that_gives_up_between_two_steps_does_not_hold_up_the_next_strike() {
    let folder = TestFolder(common::data_dir());
    let script = r#"curl -fsS "$AEGIS_JOB_URL/ready"
        [ $AEGIS_REPLICA = A ] || exec sleep 999
        while tick=$(( $(date +%s) / 4 * 4 + 4 )) && sleep $(( tick - $(date +%s) )); do
            next=$(curl -fsS -o /dev/null -w '%{redirect_url}' "$AEGIS_JOB_URL/run?slot=$tick")
            [ $(date +%s) -gt $(( tick + 3 )) ] || curl -fsSL "$next"
        done"#;
    folder.write("app.sh", script);
    folder.write("aegis.toml", "store = 'none'\nrun = 'sh app.sh'\nperiod_s = 4\nrecover_s = 4");
    let text = folder.run(0, "app test --faults pause");
    assert!(text.contains("did not pay") && !text.contains("left out"), "{text}");
}

#[test]
#[ignore = "scripts/test --all"]
fn a_long_job_finds_a_wrong_release_and_does_not_blame_a_right_one() {
    for (design, cause) in [
        ("loser_releases", "freed_others_lock"),
        ("work_not_awaited", "released_early"),
        ("released_lock", "not_made_up"),
    ] {
        let result = &results(REDIS, design, "long-job")[0];
        assert_eq!(result["causes"][0], cause, "{result:#}");
    }
}

#[test]
#[ignore = "scripts/test --all"]
fn an_unlock_on_another_connection_is_named_and_the_wait_is_not_silent() {
    let text = application(POSTGRES, "unlocks_elsewhere").run(1, "app test --require healthy");
    assert_says(&text, &["and got `f`", "Change this first: unlock on the connection that locked", "s] waiting for "]);
}
