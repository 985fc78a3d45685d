//! Tests that a payment in flight reaches the bank after its sender is killed, unless a network fault blocks it.

use super::{assert_held, run_text};

/// Builds a scenario that injects `fault` between replica A and the bank, lets A send its payment, and then executes
/// `then`.
fn scenario(fault: &str, then: &str, expect: &str) -> String {
    format!(
        r#"
name = "killed"
title = "A is killed as soon as it has sent its effect"
[setup]
strategy = "pg-lease"
replicas = ["A"]
lease_ms = 60000
work_ms = 20
store_timeout_ms = 10000
[[step]]
fire = {{ schedule = "settle-invoices" }}
[[step]]
advance = {{ replica = "A", until = "effect" }}
[[step]]
{fault}
[[step]]
advance = {{ replica = "A" }}
[[step]]
wait = {{ event = {{ kind = "effect_sent", replica = "A" }} }}
[[step]]
# A logs the effect before it sends it. This step waits for an answer from A, so A cannot be stalled between the two.
clock = {{ replica = "A", shift_ms = 1 }}
[[step]]
# No event shows when the link has received the effect, so give it plenty of time.
wait = {{ ms = 1000 }}
[[step]]
{then}
[expect]
{expect}
outcomes = {{ A = ["open"] }}
"#
    )
}

const HOLD: &str = r#"hold = { replica = "A", endpoint = "bank", what = "request" }"#;
const SETTLED: &str = "effects_per_slot = 1\nmissed_slots = 0";

/// The scenario's last step releases a payment that the link held back. The bank must accept the payment, although the
/// run ends immediately afterwards.
#[tokio::test]
#[ignore = "scripts/test --all"]
async fn an_effect_that_is_released_by_the_last_step_is_accepted() {
    let then = "kill = \"A\"\n[[step]]\nlet_go = { replica = \"A\", endpoint = \"bank\" }";
    for _ in 0..5 {
        assert_held(&run_text(&scenario(HOLD, then, SETTLED)).await);
    }
}

#[tokio::test]
async fn an_effect_on_a_slow_link_is_accepted_after_its_sender_is_gone() {
    let delay = r#"delay = { replica = "A", endpoint = "bank", ms = 2000 }"#;
    for then in ["kill = \"A\"", "remove = \"A\""] {
        let mut text = scenario(delay, then, SETTLED);
        if then.starts_with("remove") {
            // Do not check A's outcome, because the bank's reply may arrive before A has shut down.
            text = text.replace("outcomes = { A = [\"open\"] }", "");
        }
        assert_held(&run_text(&text).await);
    }
}

#[tokio::test]
async fn an_effect_that_is_held_until_the_end_never_arrives() {
    assert_held(&run_text(&scenario(HOLD, "kill = \"A\"", "effects_per_slot = 0\nmissed_slots = 1")).await);
}
