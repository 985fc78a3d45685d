//! The finale's rules that need no run. `server/tests/http/finale.rs` measures the nights.

use std::collections::BTreeSet;

use domain::outcome::{Summary, TickNote, TickOutcome};

use super::review::Review;
use super::*;

fn on(names: &str) -> Switches {
    names.parse().unwrap()
}

fn code(switches: Switches) -> String {
    listing::of(switches).into_iter().map(|line| line.text + "\n").collect()
}

#[test]
fn every_flip_leads_to_a_setting_that_can_be_read_back() {
    for before in Switches::all() {
        assert_eq!(before.flipped_since(before), None);
        for switch in Switch::ALL.into_iter().filter(|switch| before.allows(*switch)) {
            let after = if before.has(switch) { before.without(switch) } else { before.with(switch).unwrap() };
            assert_eq!(on(&after.to_string()), after);
            assert_eq!(after.flipped_since(before), Some(switch), "from {before} to {after}");
        }
    }
    assert_eq!(on("Key, retry,lock").without(Switch::Lock), on("key"));
    assert_eq!("retry".parse::<Switches>(), Err(InvalidSwitches::NeedsLock(Switch::Retry)));
    assert_eq!("lock,luck".parse::<Switches>(), Err(InvalidSwitches::Unknown("luck".to_owned())));
}

#[test]
fn a_late_night_with_an_ignored_repeat_says_why_it_is_late() {
    let notes = BTreeSet::from([TickNote::RepeatIgnored]);
    for (outcome, says) in [(TickOutcome::Late, "B retried"), (TickOutcome::Once, "the bank knew the key")] {
        let night = Summary::single(outcome, notes.clone());
        let review = Review { switches: on("lock,retry,key"), nights: [(Incident::LongPause, night)].into() };
        assert!(review.cause(Incident::LongPause).unwrap().contains(says), "{outcome:?}");
    }
}

#[test]
fn the_listing_says_what_is_run() {
    assert_eq!(Switches::all().into_iter().map(code).collect::<BTreeSet<_>>().len(), 18);
    for switches in Switches::all() {
        let code = code(switches);
        assert_eq!(code.matches(['{', '(']).count(), code.matches(['}', ')']).count(), "{code}");
        assert_eq!(code.matches("bank.pay(").count(), 1, "{code}");
        assert!(!code.contains("${"), "{code}");
        let staged: String = listing::on_stage(switches).into_iter().map(|line| line.text).collect();
        for text in [&code, &staged] {
            assert_eq!(["var key", "key)"].map(|part| text.contains(part)), [switches.has(Switch::Key); 2], "{text}");
            assert_eq!(text.contains("retry()"), switches.has(Switch::Retry), "{text}");
        }
        for night in NIGHTS {
            let setup = Scenario::parse(&script(switches, night).unwrap().to_toml()).unwrap().setup;
            for (part, is_set) in [
                (&*format!("lockAtMostFor = \"{}m\"", setup.lease_ms / 60_000), setup.strategy.strategy != "none"),
                ("lockAtLeastFor = \"1m\"", setup.lock_at_least_ms == 60_000),
                ("void retry()", setup.retry),
                ("markDone", setup.retry),
                ("KeepAliveLockProvider", setup.renew),
                ("total, key", setup.guard == [Guard::UniqueSlot]),
            ] {
                assert_eq!(code.contains(part), is_set, "{part} in {code}");
            }
        }
    }
}

#[test]
fn a_setting_that_is_ahead_of_the_goal_moves_it_on_and_never_back() {
    for (goal, names, fitted) in [
        (Goal::NeverTwice, "", Goal::NeverTwice),
        (Goal::NeverTwice, "lock,at-least", Goal::NeverTwice),
        (Goal::NeverTwice, "lock,renew", Goal::NeverUnpaid),
        (Goal::NeverTwice, "lock,key", Goal::ExactlyOnce),
        (Goal::NeverTwice, "key", Goal::Free),
        (Goal::NeverUnpaid, "", Goal::Free),
        (Goal::ExactlyOnce, "lock", Goal::ExactlyOnce),
        (Goal::Free, "lock", Goal::Free),
    ] {
        assert_eq!(goal.first_that_permits(on(names)), fitted, "{goal:?} with {names}");
    }
}

#[test]
fn a_switch_adds_the_same_lines_whatever_else_is_on() {
    for switch in [Switch::AtLeast, Switch::Retry, Switch::Renew, Switch::Key] {
        let added = |off: Switches| {
            let before = listing::of(off);
            let new = listing::of(off.with(switch).ok()?).into_iter().filter(|line| !before.contains(line));
            Some(new.map(|line| line.text).collect::<Vec<_>>())
        };
        let changes: BTreeSet<_> =
            Switches::all().into_iter().filter(|off| !off.has(switch)).filter_map(added).collect();
        assert_eq!(changes.len(), 1, "{switch:?}: {changes:#?}");
    }
}
