//! The sentence and the excerpt of a breach.

use domain::action::Request;

use super::log::*;
use crate::judge::first_breach;

#[test]
fn an_excerpt_folds_a_loop_and_keeps_row_counts_and_the_end_of_a_path() {
    let path = "exists /locks/job/_c_0b5c1e52-7d55-4c6e-lock-0000000007";
    let poll = |log: LogBuilder, nth| {
        log.exchange("B", NODE, &format!("UPDATE job {nth}"), "UPDATE 0").sends_to_store("B", path)
    };
    let polled = (0..30).fold(holding(GRANTED).send("B", SHORT), poll);
    let transcript = polled.exchange("B", NODE, "UPDATE job 31", "UPDATE 1").answer("B", SHORT, GRANTED).transcript();
    assert_eq!(
        first_breach(&transcript).unwrap().excerpt(&transcript)[2..],
        [
            "B   UPDATE job 0 → UPDATE 0  (30 times)",
            "B   exists /locks/j…c6e-lock-0000000007 → 1  (30 times)",
            "B   UPDATE job 31 → UPDATE 1",
            r#"B acquire: {"granted":true}"#,
        ]
    );
}

#[test]
fn a_sentence_names_the_faults_that_were_injected() {
    let struck = holding(GRANTED).renew_without_reply().kill().heal(false);
    let transcript = struck.polls("B", WAITS, 8000, REFUSED).transcript();
    assert_eq!(
        first_breach(&transcript).unwrap().sentence(&transcript),
        "The reply to request 1 of A's renew (`EVAL`) was held up, A was killed, and the lock outlived the lease that A's \
         renew had asked for."
    );
}

#[test]
fn an_excerpt_shows_what_a_script_calls_and_how_long_nothing_happened() {
    let script = "EVAL if redis.call('getex', KEYS[1], 'PX', ARGV[2]) == ARGV[1] then return 1 end 1 job 9c1d 2000";
    let late = holding(GRANTED).sleep(2100).call("B", LONG, GRANTED).send("A", RENEW).sends_to_store("A", script);
    let greeted = late.answer("A", RENEW, r#"{"held":false}"#).sends_to_store("C", "HELLO 3");
    let transcript = greeted.sleep(2900).call("C", LONG, GRANTED).transcript();
    let breach = first_breach(&transcript).unwrap();
    assert_eq!(breach.consequence(), "A's renew cut B's lease short");
    let text = breach.excerpt(&transcript).join("\n");
    assert!(text.contains("A   EVAL [getex] … 1 job 9c1d 2000") && text.contains("(2.9 s later)"), "{text}");
    assert!(!text.contains("HELLO"), "{text}");
}

#[test]
fn a_long_excerpt_keeps_its_fault_and_drops_pings() {
    let busy = |log: LogBuilder| log.sends_to_store("C", "PING").call("C", LONG, REFUSED);
    let struck = holding(RENEWS).repeat(9, busy).cut().repeat(9, busy);
    let transcript = struck.sleep(2100).call("B", LONG, GRANTED).sleep(3000).transcript();
    let text = first_breach(&transcript).unwrap().excerpt(&transcript).join("\n");
    assert!(text.contains("…\nA is cut off\n…") && !text.contains("PING"), "{text}");
}

#[test]
fn an_excerpt_names_a_fault_from_long_before() {
    let released = holding(GRANTED).error_reply("A").call("A", Request::Release, RELEASED).sleep(9000);
    let transcript = released.call("B", LONG, GRANTED).call("A", LONG, GRANTED).transcript();
    let first = first_breach(&transcript).unwrap().excerpt(&transcript).remove(0);
    assert!(first.starts_with("(9.0 s earlier, the store answered"), "{first}");
}
