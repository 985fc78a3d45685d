use domain::event::CommandName;
use domain::guard::Guard;
use domain::ids::{At, AttemptId, Token};
use domain::setup::Setup;
use domain::strategy::own::INFO;
use domain::strategy::own::protocol::{self, AdapterReply};
use proptest::prelude::*;
use proptest::test_runner::RngSeed;

use super::OwnLockMachine;
use crate::{EffectAnswer, Input, Op, Output, Param, Reply, Session, Strategy as _, WorkEnd};

#[test]
fn lock_name_stays_one_json_string() {
    let line = protocol::request(protocol::RENEW, &[Param::Text("a\"$2\n".to_owned()), Param::Int(5)]);
    assert_eq!(line, r#"{"op":"renew","lock":"a\"$2\n","lease_ms":5}"#);
}

#[test]
fn invalid_answers_are_explained() {
    for (line, expected) in [
        (r#"{"granted":"yes"}"#, r#"{"granted":true}"#),
        (r#"{"granted":true,"valid_until_ms":3000}"#, "not a duration"),
        (r#"{"granted":true,"fence":"7"}"#, "without quotes"),
    ] {
        assert!(AdapterReply::parse("acquire", line).unwrap_err().contains(expected), "{line}");
    }
}

/// A reply to the request `name`. `choice` selects the kind of reply, and most values select a success.
fn reply(name: &str, choice: usize, now: At) -> Reply {
    let line = match (name, choice % 6) {
        ("publish", 0) => return Reply::Unknown,
        ("publish", _) => return Reply::Rows { affected: 1, row: Vec::new() },
        (_, 0) => r#"{"error":"x"}"#.to_owned(),
        (_, choice) => format!(r#"{{"{}":{},"fence":3}}"#, protocol::expected(name).0, choice > 1),
    };
    Reply::Adapter { line, valid_until: choice.is_multiple_of(2).then(|| now.plus(3000)) }
}

proptest! {
    #![proptest_config(ProptestConfig { rng_seed: RngSeed::Fixed(1), cases: 2000, ..ProptestConfig::default() })]

    /// Answers the machine's outputs in random order, mixed with timers, cancellations and lost locks.
    #[test]
    fn machine_asks_one_request_at_a_time_and_releases_each_grant_once(choices in prop::collection::vec(0..1000_usize, 30), guarded: bool) {
        let guard = if guarded { vec![Guard::MaxSeen] } else { Vec::new() };
        let mut machine = OwnLockMachine::new(&Setup { renew: true, guard, ..Setup::default() }, None, "A");
        let attempt = || "A.1.1".parse::<AttemptId>().unwrap();
        let slot = "s@1".parse().unwrap();
        let mut pending = vec![Input::Due { attempt: attempt(), slot, lock: "s".into(), token: Token("t".into()), jitter: 0 }];
        let (mut now, mut held, mut finished) = (At(0), 0, 0);
        for choice in choices.into_iter().chain([999; 30]) {
            let input = match choice {
                0..200 => { now = now.plus(1100); Input::Timer }
                200..230 => Input::Cancel { attempt: attempt() },
                230..260 => Input::SessionLost { session: Session(domain::strategy::own::SESSION) },
                _ if pending.is_empty() => break,
                _ => pending.remove(choice % pending.len()),
            };
            match input {
                Input::Entered { .. } => pending.push(Input::WorkEnded { attempt: attempt(), how: WorkEnd::Done }),
                Input::EffectSent { .. } => pending.push(Input::EffectAnswered { attempt: attempt(), answer: EffectAnswer::Accepted }),
                _ => {}
            }
            let before = machine.state();
            for output in machine.on(now, input) {
                match output {
                    Output::Send { command, op, .. } => {
                        assert!(!pending.iter().any(|input| matches!(input, Input::Reply { .. })));
                        let name = op.wire().name;
                        held += i32::from(name == CommandName::Acquire && choice % 6 > 1) - i32::from(name == CommandName::Release);
                        pending.push(Input::Reply { command, sent: now, reply: reply(name.as_str(), choice, now) });
                    }
                    Output::Enter { attempt, .. } => { assert_eq!(held, 1); pending.push(Input::Entered { attempt }) }
                    Output::Effect { attempt, .. } => pending.push(Input::EffectSent { attempt }),
                    Output::Leave { attempt, .. } => pending.push(Input::Left { attempt }),
                    Output::Finish { .. } => finished += 1,
                    _ => {}
                }
            }
            let after = machine.state();
            assert!(before == after || INFO.on(before, after).is_some(), "{before} to {after}");
        }
        prop_assert_eq!((held, finished), (0, 1));
    }
}
