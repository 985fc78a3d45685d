//! Control experiments for the lesson. If a text attributes a run's outcome to one factor, such as a crash or the lock,
//! then the same run without that factor must end differently.

use app::lesson::pages::Lesson;
use course::lesson::finale::{self, Switch, Switches};
use course::lesson::puzzle::{self, PuzzleStatus};
use course::lesson::scene::ExpectedEnding;
use course::lesson::{RunRecord, scripts};
use domain::action::{Action, Advance, Milestone};
use domain::ids::Gate;
use domain::incident::Incident;
use domain::outcome::TickOutcome;
use domain::setup::{Handler, Setup};
use engine::lab::Lab;
use engine::run::runner::{RunOutcome, run};
use film::Film;
use scenario::{Scenario, Step};

use crate::common::{self, TRIES};

#[derive(Clone, Copy, Debug)]
enum Factor {
    SecondReplica,
    Lock,
    LongJob,
    Renewal,
    Retry,
    /// Nobody retries.
    NoRetry,
    /// The job checks its lease.
    Check,
    BankCheck,
    /// The bug of a broken variant.
    Variant,
    Pause,
    Crash,
    Cut,
    LostReply,
    Restart,
}

/// Each run of a main scene, with what its text holds responsible for its ending.
const SCENES: &[(&str, Factor)] = &[
    ("both", Factor::SecondReplica),
    ("m3@pg-lease", Factor::Lock),
    ("restart", Factor::Restart),
    ("restart@pg-lease", Factor::Lock),
    ("crash-alone", Factor::Crash),
    ("crash-alone", Factor::NoRetry),
    ("crash-retry", Factor::Retry),
    ("lease-slow-2", Factor::LongJob),
    ("lease-slow-5", Factor::LongJob),
    ("lease-slow-8", Factor::LongJob),
    ("lease-slow-12", Factor::LongJob),
    ("lease-slow-14", Factor::LongJob),
    ("lease-slow-5-renewed", Factor::Renewal),
    ("pause-at-enter", Factor::Check),
    ("late-release@pg-lease/no-owner-check", Factor::Variant),
    ("late-release@pg-lease/no-owner-check", Factor::Pause),
    ("race-after@pg-lease", Factor::Crash),
    ("race-after@pg-claim", Factor::Lock),
    ("race-after@redis-set-nx", Factor::Crash),
    ("race-after@redlock", Factor::Crash),
    ("race-both@none", Factor::SecondReplica),
    ("race-both@pg-lease", Factor::Lock),
    ("race-both@redis-set-nx", Factor::Lock),
    ("race-both@pg-claim", Factor::Lock),
    ("race-both@redlock", Factor::Lock),
    ("two-down", Factor::Lock),
    ("row", Factor::Lock),
    ("cut-alive", Factor::Cut),
    ("cut-dead@pg-row-lock/no-bound", Factor::Cut),
    ("cut-dead@pg-row-lock/no-bound", Factor::Crash),
    ("pause-at-effect@pg-lease+max-seen", Factor::BankCheck),
];

fn step(action: Action) -> Step {
    Step { span: 0..0, action }
}

fn without(cause: Factor, mut scenario: Scenario) -> Scenario {
    let Scenario { setup, steps, .. } = &mut scenario;
    // Skipped time in which a healthy replica stands still is a pause. Only a long job works through it.
    let stands_still = setup.work_ms < setup.lease_ms;
    let mut remove = |is_meant: fn(&Action) -> bool| steps.retain(|step| !is_meant(&step.action));
    match cause {
        Factor::SecondReplica => {
            remove(|action| !matches!(action, Action::Fire(_)));
            setup.replicas.truncate(1);
        }
        Factor::Lock => {
            remove(|action| action.name() == "wait" || matches!(action, Action::Node(_)));
            setup.strategy = "none".into();
        }
        // As much time passes as before, but the job fits into its lease.
        Factor::LongJob => setup.lease_ms = 2 * setup.work_ms,
        Factor::Renewal => setup.renew = false,
        Factor::Retry => setup.retry = false,
        Factor::NoRetry => setup.retry = true,
        // A job without a check has no gate before it, so A pauses before its payment.
        Factor::Check => {
            setup.handler = Handler::Stubborn;
            for step in steps.iter_mut() {
                if let Action::Advance(Advance { until: until @ Some(Gate::Check), .. }) = &mut step.action {
                    *until = Some(Gate::Effect);
                }
            }
        }
        Factor::BankCheck => setup.guard.clear(),
        Factor::Variant => setup.strategy.variant = None,
        Factor::Pause => remove(|action| matches!(action, Action::Pause(_) | Action::Resume(_) | Action::PassLease)),
        Factor::Crash if stands_still => remove(|action| matches!(action, Action::Kill(_) | Action::PassLease)),
        Factor::Crash => remove(|action| matches!(action, Action::Kill(_))),
        // The skipped time stays, so that a pause cannot pass for one of these.
        Factor::Cut => remove(|action| matches!(action, Action::Cut(_) | Action::Heal { .. })),
        Factor::LostReply => remove(|action| matches!(action, Action::LoseReply(_))),
        Factor::Restart => remove(|action| matches!(action, Action::Node(_) | Action::Postgres(_))),
    }
    if steps.iter().all(|step| !matches!(step.action, Action::Kill(_))) {
        steps.push(step(Action::Step { replica: "A".to_owned(), until: Some(Milestone::Done) }));
    }
    scenario
}

async fn played(lab: &Lab, scenario: &Scenario) -> (Film, RunRecord) {
    for _ in 0..TRIES {
        let finished = run(lab, scenario, None).await;
        if finished.outcome == RunOutcome::Held {
            let events = || finished.events.iter().map(|event| &**event);
            return (Film::of(events()).unwrap(), RunRecord::of(events()));
        }
        assert!(matches!(finished.outcome, RunOutcome::Inconclusive(_)), "{}: {:?}", scenario.name, finished.outcome);
    }
    panic!("{} stays inconclusive", scenario.to_toml())
}

async fn outcome(lab: &Lab, scenario: &Scenario) -> TickOutcome {
    played(lab, scenario).await.1.verdict().summary().unwrap().outcome
}

#[tokio::test]
async fn a_scene_ends_differently_without_its_cause() {
    let data = common::data_dir();
    let lab = common::lab(data.path()).await;
    let mut controlled = 0;
    for text in Lesson::get().unwrap().steps.values() {
        let main = text.page.scenes.iter().filter(|scene| !scene.is_extra && scene.activity.is_none());
        for script in main.flat_map(|scene| &scene.runs).map(|run| &run.script) {
            let ending = text.endings[script];
            let causes: Vec<_> = SCENES.iter().filter(|(of, _)| of == script).collect();
            assert!(
                !causes.is_empty() || !matches!(ending, ExpectedEnding::Twice | ExpectedEnding::Missed),
                "{script} has no control"
            );
            for (_, cause) in causes {
                let (film, record) = played(&lab, &without(*cause, scripts::find(script).unwrap())).await;
                let opposite = match ending {
                    ExpectedEnding::Once if matches!(cause, Factor::Retry) => ExpectedEnding::Missed,
                    ExpectedEnding::Once => ExpectedEnding::Twice,
                    ExpectedEnding::Together => ExpectedEnding::Apart,
                    _ => ExpectedEnding::Once,
                };
                assert!(opposite.holds(&film, &record), "{script} without {cause:?}: {:?}", record.verdict().summary());
                controlled += 1;
            }
        }
    }
    assert_eq!(controlled, SCENES.len());
    lab.close().await;
}

#[tokio::test]
async fn a_solution_fails_without_its_cause() {
    let data = common::data_dir();
    let lab = common::lab(data.path()).await;
    for (id, way, cause) in [
        ("ignored-payment", 0, Factor::BankCheck),
        ("both-inside", 0, Factor::Variant),
        ("lost-message", 0, Factor::LostReply),
        ("lost-message", 1, Factor::Cut),
        ("pay-twice", 0, Factor::Pause),
        ("pay-twice", 1, Factor::Crash),
        ("forgetful-node", 0, Factor::Restart),
    ] {
        let puzzle = puzzle::find(id).unwrap();
        let moves = puzzle.approaches[way].solution.unwrap()().into_iter().flat_map(|one| one.actions);
        let solution =
            Scenario { setup: (puzzle.setup)(), steps: moves.map(step).collect(), ..scripts::find("both").unwrap() };
        let mut control = without(cause, solution);
        control.steps.splice(..0, puzzle.opening().into_iter().map(step));
        let standing = puzzle.status(&played(&lab, &control).await.1);
        assert!(!matches!(standing, PuzzleStatus::Solved { .. }), "{id} without {cause:?}: {standing:?}");
    }
    lab.close().await;
}

#[tokio::test]
async fn the_partition_does_no_harm_without_its_cut() {
    let data = common::data_dir();
    let lab = common::lab(data.path()).await;
    for strategy in &domain::strategy::SHOWN_BY_DEFAULT[1..] {
        let setup = Setup { strategy: (*strategy).into(), retry: true, ..Setup::by_hand() };
        let script = scenario::incident::script(Incident::NetworkPartition, &setup).unwrap();
        assert_eq!(outcome(&lab, &without(Factor::Cut, script)).await, TickOutcome::Once, "{strategy}");
    }
    lab.close().await;
}

#[tokio::test]
async fn each_switch_of_the_finale_saves_its_night() {
    let data = common::data_dir();
    let lab = common::lab(data.path()).await;
    let nights = [
        Incident::WakeTogether,
        Incident::LateTimer,
        Incident::CrashBeforePaying,
        Incident::LongJob,
        Incident::CrashAfterPaying,
    ];
    let mut off = Switches::default();
    for (switch, night) in Switch::ALL.into_iter().zip(nights) {
        let on = off.with(switch).unwrap();
        for switches in [off, on] {
            let outcome = outcome(&lab, &finale::script(switches, night).unwrap()).await;
            assert_eq!(outcome.is_good(), switches == on, "{night:?} with {switches}");
        }
        off = on;
    }
    lab.close().await;
}
