//! Tests that every strategy must pass. They loop over the registry, so new strategies are included automatically.
//!
//! The main test runs each strategy and its variants against a fake driver that gives random, but possible, replies.

use domain::event::CommandName;
use domain::ids::SinkName;
use domain::setup::Handler;

use super::testing::*;
use crate::none::NoLock;

/// A small random number generator with a fixed seed, so that every run of the test is the same.
struct Rng(u64);

impl Rng {
    fn roll(&mut self, sides: usize) -> usize {
        self.0 = self.0.wrapping_mul(6_364_136_223_846_793_005).wrapping_add(1_442_695_040_888_963_407);
        (self.0 >> 33) as usize % sides
    }
    fn pick<T: Clone>(&mut self, of: &[T]) -> T {
        of[self.roll(of.len())].clone()
    }
}

/// A strategy output that still awaits the driver's response.
#[derive(Clone, Debug)]
enum Unanswered {
    Command { command: CommandId, sent: At, session: Session, language: CommandLanguage },
    Enter { not_after: Option<At> },
    Work { must_stop: bool },
    Effect { not_after: Option<At> },
    EffectAnswer,
    Leave,
}

/// Runs one attempt to completion, giving the strategy random replies.
fn run_attempt<S: Strategy>(driver: &mut FakeDriver<S>, rng: &mut Rng) {
    let mut unanswered: Vec<Unanswered> = Vec::new();
    let mut is_finished = false;
    let mut out = driver.due();
    for _ in 0..2000 {
        for output in &out {
            assert!(!is_finished, "{output:?} after the end of the attempt");
            match output {
                Output::Send { command, session, op, .. } => unanswered.push(Unanswered::Command {
                    command: *command,
                    sent: driver.now,
                    session: *session,
                    language: op.wire().language,
                }),
                Output::Enter { not_after, .. } => unanswered.push(Unanswered::Enter { not_after: *not_after }),
                Output::Stop { .. } => {
                    let work = unanswered.iter_mut().find(|one| matches!(one, Unanswered::Work { .. }));
                    *work.expect("only a working handler is stopped") = Unanswered::Work { must_stop: true };
                }
                Output::Effect { not_after, .. } => unanswered.push(Unanswered::Effect { not_after: *not_after }),
                Output::Leave { .. } => unanswered.push(Unanswered::Leave),
                Output::Finish { .. } => is_finished = true,
                Output::Discard { .. } | Output::Takes { .. } | Output::Extended { .. } => {}
            }
        }
        let mut busy_sessions: Vec<_> = unanswered
            .iter()
            .filter_map(|one| if let Unanswered::Command { session, .. } = one { Some(session) } else { None })
            .collect();
        busy_sessions.sort();
        assert!(busy_sessions.windows(2).all(|two| two[0] != two[1]), "two commands on one session: {unanswered:?}");
        if is_finished {
            assert_eq!(driver.strategy.state(), "idle");
            assert!(unanswered.is_empty(), "finished before the driver has answered {unanswered:?}");
            return;
        }
        // Inject `SessionLost` only for strategies whose lock is tied to a database session.
        out = match rng.roll(if matches!(S::info().lock_at, LockAt::RowLock | LockAt::Advisory | LockAt::JobRow) {
            11
        } else {
            10
        }) {
            0 => driver.cancel(),
            10 => driver.feed(Input::SessionLost { session: Session("lock") }),
            1 | 2 => {
                driver.now = driver.now.plus(rng.pick(&[1, 10, 100, 1000, 4000]));
                Vec::new()
            }
            3 | 4 => {
                if let Some(at) = driver.strategy.next_timer() {
                    driver.now = driver.now.max(at);
                }
                driver.fire_timer()
            }
            _ if unanswered.is_empty() => Vec::new(),
            _ => {
                let next = rng.roll(unanswered.len());
                answer(driver, unanswered.swap_remove(next), &mut unanswered, rng)
            }
        };
    }
    panic!("the attempt does not end: {:?}, unanswered: {unanswered:?}", driver.strategy);
}

/// Returns three sets of possible replies to a read of a slot's row: for an unclaimed slot, an expired claim and a live
/// claim.
fn slot_rows<O: Op>(sent: &[(CommandId, At, O)]) -> Vec<[Reply; 4]> {
    let token = sent.iter().rev().find_map(|(_, _, op)| {
        let wire = op.wire();
        (wire.name == CommandName::Acquire).then(|| wire.params[1].clone())
    });
    let row = |state: &str, picked_by: Option<Param>, is_dead: bool| {
        let row =
            vec![Param::Text(state.to_owned()), Param::Int(1), picked_by.unwrap_or(Param::Null), Param::Bool(is_dead)];
        Reply::Rows { affected: 1, row }
    };
    vec![
        [row("due", None, false), row("due", None, false), row("done", None, false), rows(0)],
        [row("claimed", None, true), row("claimed", None, true), row("sending", None, true), Reply::Busy],
        [row("claimed", None, false), row("claimed", token.clone(), false), row("sending", token, false), rows(0)],
    ]
}

/// Strategies that parse the values in replies. Random values would be invalid, so their replies come from the
/// simulated store.
const RECIPE_STRATEGIES: [&str; 6] =
    ["pg-advisory", "pg-skip-locked", "redis-queue", "k8s-lease", "etcd-lease", "zookeeper"];

/// Returns the simulated store's reply to the latest command, assuming that all commands arrived and no other replica
/// uses the store.
fn reply_without_rivals<O: Op>(sent: &[(CommandId, At, O)]) -> Reply {
    let mut store = O::Store::default();
    sent.iter().fold(Reply::Unknown, |_, (_, at, op)| op.apply(&mut store, *at))
}

fn rescued(state: &str) -> Reply {
    Reply::Rows { affected: 1, row: vec![Param::Int(1), Param::Text(state.to_owned())] }
}

/// Feeds the strategy a random response to `output`. Any follow-up that also needs a response is added to `unanswered`.
fn answer<S: Strategy>(
    driver: &mut FakeDriver<S>,
    output: Unanswered,
    unanswered: &mut Vec<Unanswered>,
    rng: &mut Rng,
) -> Vec<Output<S::Op>> {
    let attempt = attempt(driver.attempts);
    let now = driver.now;
    let is_in_time = |not_after: Option<At>| not_after.is_none_or(|limit| now < limit);
    match output {
        Unanswered::Command { command, sent, language, .. } => {
            let refused = Reply::Refused { code: "57014".to_owned(), message: String::new() };
            let name =
                driver.sent.iter().find(|(sent, ..)| *sent == command).map_or("", |(_, _, op)| op.wire().name.as_str());
            let from_store = match language {
                _ if RECIPE_STRATEGIES.contains(&S::info().name) => {
                    let usual = reply_without_rivals(&driver.sent);
                    [usual.clone(), usual.clone(), usual, rng.pick(&[rows(0), Reply::Busy])]
                }
                CommandLanguage::Sql if name == "look" => rng.pick(&slot_rows(&driver.sent)),
                CommandLanguage::Sql if name == "rescue" => {
                    [rescued("claimed"), rescued("claimed"), rescued("doubtful"), rows(0)]
                }
                CommandLanguage::Sql => [granted(1), granted(2), rows(0), Reply::Busy],
                _ => [ok(), count(1), count(0), nil()],
            };
            // Inject fewer errors if the strategy sends many commands per attempt. Otherwise few attempts would get the
            // lock.
            let is_spared = RECIPE_STRATEGIES.contains(&S::info().name) && rng.roll(3) > 0;
            let reply = match if is_spared { 0 } else { rng.roll(7) } {
                4 => Reply::NotSent,
                5 => Reply::Unknown,
                6 => refused,
                n => from_store[n].clone(),
            };
            driver.feed(Input::Reply { command, sent, reply })
        }
        Unanswered::Enter { not_after } if is_in_time(not_after) && rng.roll(8) > 0 => {
            unanswered.push(Unanswered::Work { must_stop: false });
            driver.feed(Input::Entered { attempt })
        }
        Unanswered::Enter { .. } => driver.feed(Input::EnterRefused { attempt }),
        Unanswered::Work { must_stop: false } => {
            driver.work_ended(rng.pick(&[WorkEnd::Done, WorkEnd::Done, WorkEnd::Failed]))
        }
        Unanswered::Work { must_stop: true } => {
            driver.work_ended(rng.pick(&[WorkEnd::Stopped, WorkEnd::Done, WorkEnd::Failed]))
        }
        Unanswered::Effect { not_after } if is_in_time(not_after) && rng.roll(8) > 0 => {
            unanswered.push(Unanswered::EffectAnswer);
            driver.feed(Input::EffectSent { attempt })
        }
        Unanswered::Effect { .. } => driver.feed(Input::EffectRefused { attempt }),
        Unanswered::EffectAnswer => {
            let answers = [
                EffectAnswer::Accepted,
                EffectAnswer::Rejected(Guard::MaxSeen),
                EffectAnswer::GuardUnreachable(Guard::CurrentEpoch),
                EffectAnswer::Unknown,
            ];
            driver.answered(rng.pick(&answers))
        }
        Unanswered::Leave => driver.left(),
    }
}

/// Runs attempts of a strategy and its variants until every transition in its table has happened.
struct ExploreTransitions;

impl Visitor for ExploreTransitions {
    type Out = ();

    fn visit<S: Strategy>(self, _: Option<&'static str>) {
        let info = S::info();
        let mut seen = Transitions::new();
        let mut rng = Rng(1);
        let variants: Vec<_> = info.variants.iter().map(|variant| Some(variant.name)).chain([None]).collect();
        for round in 0..240 {
            for variant in &variants {
                let handler = if round % 3 == 0 { Handler::Stubborn } else { Handler::Cooperative };
                let acquire_timeout_ms = if round % 4 < 2 { 500 } else { 0 };
                let guard = if round % 5 < 3 { vec![Guard::CurrentEpoch] } else { Vec::new() };
                let sink = if round % 7 < 4 { SinkName::Bank } else { SinkName::Ledger };
                let setup = Setup { handler, renew: round % 2 == 0, acquire_timeout_ms, guard, sink, ..setup() };
                let mut driver = FakeDriver::<S>::new(&setup, *variant);
                for _ in 0..10 {
                    run_attempt(&mut driver, &mut rng);
                }
                seen.append(&mut driver.transitions);
            }
        }
        let table: Transitions = info.transitions.iter().map(|row| (row.0, row.2)).collect();
        assert_eq!(table.len(), info.transitions.len(), "{}: two rows for one pair of states", info.name);
        let never: Vec<_> = table.difference(&seen).collect();
        assert!(never.is_empty(), "{}: transitions that never happened: {never:?}", info.name);
    }
}

#[test]
fn every_strategy_makes_exactly_the_transitions_in_its_table() {
    for info in ALL {
        dispatch(&info.name.into(), ExploreTransitions).unwrap();
    }
}

#[test]
fn every_folder_of_a_strategy_is_in_the_registry() {
    let folder = std::path::Path::new(env!("CARGO_MANIFEST_DIR")).join("src");
    let entries = std::fs::read_dir(folder).unwrap().map(|entry| entry.unwrap());
    let mut folders: Vec<_> = entries
        .filter(|entry| entry.path().join("expected.toml").exists())
        .map(|entry| entry.file_name().into_string().unwrap().replace('_', "-"))
        .collect();
    folders.sort();
    let mut names: Vec<_> = ALL.iter().map(|info| info.name).collect();
    names.sort_unstable();
    assert_eq!(folders, names, "add a missing folder to `registry!` in registry.rs");
}

#[test]
fn unknown_names_are_answered_with_the_known_ones() {
    assert!(find(&"pg-lease/host-token".into()).is_ok());
    let names: Vec<_> = ALL.iter().map(|info| info.name).collect();
    assert_eq!(
        find(&"pg-lock".into()).unwrap_err().to_string(),
        format!("no strategy is called \"pg-lock\"; the strategies are {}", names.join(", "))
    );
    assert_eq!(
        find(&"pg-lease/plain".into()).unwrap_err().to_string(),
        "pg-lease has no mutant \"plain\"; it has replica-clock, zone-less, no-owner-check, host-token, \
         timeout-as-granted, leads-on, sync-standby"
    );
    assert_eq!(
        find(&"none/plain".into()).unwrap_err().to_string(),
        "none has no mutant \"plain\"; use the plain strategy name"
    );
}

#[test]
fn unanswered_effect_ends_the_attempt_as_failed() {
    // Outcome `open` is only for attempts that are unfinished when a run ends. A strategy never returns it.
    let mut driver = FakeDriver::<NoLock>::new(&setup(), None);
    driver.due();
    driver.entered();
    driver.work_ended(WorkEnd::Done);
    driver.effect_sent();
    driver.answered(EffectAnswer::Unknown);
    match &driver.left()[..] {
        [Output::Finish { outcome, .. }] => assert_eq!(*outcome, Outcome::Failed),
        other => panic!("{other:?}"),
    }
}
