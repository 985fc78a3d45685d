use std::collections::{BTreeMap, BTreeSet};

use domain::action::{Action, Call, Request};
use domain::ids::Endpoint;
use domain::strategy::own::AdapterProfile;
use scenario::Scenario;

use super::HistorySession;
use super::shrink::{Shrinker, starting_points};
use crate::plan::{LEASE_MS, LeaseBehaviour, LockBaseline, RenewalMode, RequestCounts};

fn baseline(profile: AdapterProfile) -> LockBaseline {
    LockBaseline {
        uses_cached_scripts: profile.uses.contains(&Endpoint::Redis(1)),
        profile,
        plain: LeaseBehaviour { lease_ms: LEASE_MS, renewal: RenewalMode::OnRequest },
        renewing: LeaseBehaviour { lease_ms: LEASE_MS, renewal: RenewalMode::ByItself },
        requests: RequestCounts { first_acquire: 4, acquire: 2, wait: 5, renew: 1, release: 2 },
    }
}

fn capable(nodes: u8) -> LockBaseline {
    let uses = (1..=nodes).map(Endpoint::Redis).collect();
    baseline(AdapterProfile { uses, can_cancel: true, several_locks: true, ..AdapterProfile::default() })
}

fn plain() -> LockBaseline {
    baseline(AdapterProfile { uses: vec![Endpoint::Etcd], ..AdapterProfile::default() })
}

fn histories(baseline: &LockBaseline, seed: u64, number: u64) -> Vec<Vec<Action>> {
    let mut session = HistorySession::new(baseline, seed, number);
    std::iter::from_fn(|| session.next_history()).collect()
}

fn calls(steps: &[Action]) -> impl Iterator<Item = &Call> {
    steps.iter().filter_map(|step| if let Action::Call(call) = step { Some(call) } else { None })
}

fn assert_valid(steps: &[Action]) {
    let text = super::scenario("own/mine".into(), steps.to_vec()).to_toml();
    let read = Scenario::parse(&text).unwrap_or_else(|problems| panic!("{problems:?}"));
    assert!(read.steps.iter().map(|step| &step.action).eq(steps));
}

fn shrunk(histories: &[Vec<Action>], width: usize, shows: impl Fn(&[Action]) -> bool) -> Vec<Action> {
    let mut shrinker = Shrinker::new(histories);
    let mut best = histories.concat();
    loop {
        let mut scripts = shrinker.propose(width);
        if scripts.is_empty() {
            return best;
        }
        let showed: Vec<bool> = scripts.iter().map(|script| shows(script)).collect();
        if let Some(index) = shrinker.record_results(&showed) {
            best = scripts.swap_remove(index);
        }
    }
}

#[test]
fn seed_and_number_decide_a_session() {
    let of = |seed, number| histories(&capable(1), seed, number);
    assert!(of(1, 0) == of(1, 0));
    assert!(of(1, 0) != of(2, 0));
    assert!(of(1, 0) != of(1, 60));
}

#[test]
fn a_full_session_is_a_valid_scenario_file() {
    for baseline in [capable(1), capable(5), plain()] {
        (0..4).for_each(|number| assert_valid(&histories(&baseline, 1, number).concat()));
    }
}

#[test]
fn a_plain_adapter_gets_one_name_per_process_and_only_faults_that_apply() {
    let mut all_names = BTreeSet::new();
    for number in 0..40 {
        let steps = histories(&plain(), 1, number).concat();
        let mut names = BTreeMap::new();
        for call in calls(&steps) {
            assert_eq!(*names.entry(&call.replica).or_insert(&call.lock), &call.lock);
            assert_ne!(call.request, Request::Cancel);
            all_names.insert(call.lock.clone());
        }
        assert!(!steps.iter().any(|step| matches!(step, Action::ErrorReply { .. } | Action::Node(_))));
    }
    assert_eq!(all_names.len(), 2);
}

#[test]
fn a_history_has_up_to_two_faults_and_releases_what_it_has_asked_for() {
    let mut fault_counts = BTreeSet::new();
    let mut holds_two = false;
    for history in (0..100).flat_map(|number| histories(&capable(1), 1, number)) {
        let is_fault = |step: &&Action| {
            matches!(step, Action::Hold { .. } | Action::ErrorReply { .. } | Action::Heal { drop: false, .. })
        };
        fault_counts.insert(history.iter().filter(is_fault).count());
        let mut unreleased = BTreeSet::new();
        for step in &history {
            match step {
                Action::Call(Call { replica, lock, request: Request::Acquire { .. }, .. }) => {
                    holds_two |= unreleased.iter().any(|(holder, other)| *holder == replica && *other != lock);
                    unreleased.insert((replica, lock));
                }
                Action::Call(Call { replica, lock, request: Request::Release, .. }) => {
                    _ = unreleased.remove(&(replica, lock))
                }
                Action::Kill(names) => unreleased.retain(|(replica, _)| !names.contains(replica)),
                _ => {}
            }
        }
        assert!(unreleased.is_empty(), "{unreleased:?} in {history:?}");
    }
    assert_eq!(fault_counts, BTreeSet::from([0, 1, 2]));
    assert!(holds_two);
}

#[test]
fn shrinking_keeps_just_the_earlier_call_that_a_breach_needs() {
    let marked = |lock: &str| Call {
        replica: "A".to_owned(),
        request: Request::Acquire { lease_ms: LEASE_MS, wait_ms: 0, renew: false },
        background: false,
        lock: Some(lock.to_owned()),
    };
    let needed = [marked("cause"), marked("effect")];
    for (number, width) in [(0, 1), (1, 4), (2, 8), (3, 20)] {
        let mut histories = histories(&capable(1), 1, number)[..6].to_vec();
        histories[1].push(Action::Call(marked("cause")));
        // Either of the two may go, but not both.
        histories[3].push(Action::Call(marked("cause")));
        histories[5].push(Action::Call(marked("effect")));
        let best = shrunk(&histories, width, |steps| needed.iter().all(|call| calls(steps).any(|other| other == call)));
        assert!(calls(&best).eq(&needed), "{best:?}");
        assert!(best.iter().all(|step| matches!(step, Action::Call(_) | Action::Wait(_))), "{best:?}");
    }
}

#[test]
fn whatever_the_shrinker_proposes_is_a_valid_scenario_file() {
    for number in 0..3 {
        for starting_point in starting_points(&histories(&capable(5), 2, number)[..2]) {
            shrunk(&starting_point, 4, |steps| {
                if calls(steps).next().is_some() {
                    assert_valid(steps);
                }
                steps.len().is_multiple_of(3)
            });
        }
    }
}

#[test]
fn a_few_rounds_shorten_a_long_history_that_needs_all_its_processes() {
    let call = |replica: &str, request| {
        Action::Call(Call { replica: replica.to_owned(), request, background: false, lock: None })
    };
    let acquire_and_release = |replica, wait_ms| {
        [call(replica, Request::Acquire { lease_ms: LEASE_MS, wait_ms, renew: false }), call(replica, Request::Release)]
    };
    let steps: Vec<Action> =
        (0..48).flat_map(|nth| acquire_and_release(["A", "B", "C"][nth % 3], nth as u64)).collect();
    let mut shrinker = Shrinker::new(std::slice::from_ref(&steps));
    let mut length = steps.len();
    for _ in 0..4 {
        let scripts = shrinker.propose(10);
        let showed: Vec<bool> = scripts.iter().map(|script| script.ends_with(&steps[90..])).collect();
        if let Some(best) = shrinker.record_results(&showed) {
            length = scripts[best].len();
        }
    }
    assert!(length <= 12, "{length}");
}
