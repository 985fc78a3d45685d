//! Tests of the places at which `drain` is impossible.

use super::steps;

#[test]
fn only_a_running_replica_can_be_drained_and_it_is_gone_afterwards() {
    for (script, problem) in [
        (["pause = \"A\"", "drain = \"A\""], "`A` is paused, so it cannot finish its job"),
        (["kill = \"A\"", "drain = { replica = \"A\", grace_ms = 5 }"], "`A` is killed, so it cannot finish its job"),
        (["drain = [\"A\", \"B\"]", "pause = \"B\""], "`B` was removed"),
        (["drain = \"A\"", "add = \"A\""], "no problem"),
    ] {
        assert!(steps(&script).contains(problem), "{}", steps(&script));
    }
}
