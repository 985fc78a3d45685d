use crate::lesson::{Check, Evaluation, ScenarioRun, step};

fn check(task: &str, runs: &[ScenarioRun]) -> Evaluation {
    let Check::OwnRuns(check) = step(7).unwrap().task(task).unwrap().check else { panic!("task {task}") };
    check(runs)
}

fn run(script: &str, strategy: &str, exit: u8) -> ScenarioRun {
    ScenarioRun {
        script: script.to_owned(),
        strategy: strategy.to_owned(),
        exit,
        replicas: 2,
        is_holder_hit: true,
        has_chaos: false,
        is_chaos_idle: false,
        figures: format!("{exit}"),
        is_imported: false,
        run: format!("{script}-{strategy}"),
        event: 9,
    }
}

#[test]
fn one_script_must_hold_and_fail() {
    assert_eq!(check("a", &[]).hint, Some("nothing-run"));
    let mut runs = vec![run("s", "pg-lease", 3)];
    assert_eq!(check("a", &runs).hint, Some("no-verdict"));
    runs.push(ScenarioRun { replicas: 1, ..run("s", "pg-lease", 0) });
    assert_eq!(check("a", &runs).hint, Some("one-alone"));
    runs.push(ScenarioRun { is_holder_hit: false, ..run("s", "pg-lease", 0) });
    assert_eq!(check("a", &runs).hint, Some("no-fault"));
    runs.push(run("s", "pg-lease", 0));
    assert_eq!(check("a", &runs).hint, Some("never-failed"));
    runs.push(run("other", "none", 1));
    assert_eq!(check("a", &runs).hint, Some("never-held"), "runs of different scripts are not compared");
    runs.push(run("s", "none", 1));
    let proved = check("a", &runs).proved;
    assert_eq!(
        proved.iter().map(|proof| (proof.mark, proof.run.as_deref().unwrap())).collect::<Vec<_>>(),
        [("held", "s-pg-lease"), ("failed", "s-none")]
    );
}

#[test]
fn an_imported_run_must_match_script_and_figures() {
    let own = run("s", "pg-lease", 0);
    let file = ScenarioRun { is_imported: true, ..own.clone() };
    assert_eq!(check("b", std::slice::from_ref(&own)).hint, Some("nothing-imported"));
    assert_eq!(check("b", std::slice::from_ref(&file)).hint, Some("other-script"));
    let other = ScenarioRun { figures: "other".to_owned(), ..file.clone() };
    assert_eq!(check("b", &[own.clone(), other]).hint, Some("other-figures"));
    assert_eq!(check("b", &[own, file]).proved.len(), 1);
}

#[test]
fn two_runs_of_one_seed_must_have_the_same_figures() {
    let chaos = ScenarioRun { has_chaos: true, ..run("s", "pg-lease", 1) };
    assert_eq!(check("c", &[run("s", "pg-lease", 1)]).hint, Some("no-chaos"));
    assert_eq!(check("c", std::slice::from_ref(&chaos)).hint, Some("once"));
    let other = ScenarioRun { figures: "other".to_owned(), ..chaos.clone() };
    assert_eq!(check("c", &[chaos.clone(), other]).hint, Some("differs"));
    assert_eq!(check("c", &[chaos.clone(), chaos]).proved.len(), 1);
}

#[test]
fn an_earlier_run_with_other_figures_blocks_no_task() {
    let own = ScenarioRun { has_chaos: true, ..run("s", "pg-lease", 0) };
    let file = ScenarioRun { is_imported: true, ..own.clone() };
    let stopped = ScenarioRun { exit: 3, figures: "other".to_owned(), ..own.clone() };
    let unlucky = ScenarioRun { exit: 1, ..stopped.clone() };
    assert_eq!(check("b", &[stopped.clone(), file.clone()]).hint, Some("other-script"));
    for first in [stopped, unlucky] {
        assert_eq!(check("b", &[first.clone(), own.clone(), file.clone()]).hint, None);
        assert_eq!(check("c", &[first, own.clone(), own.clone()]).hint, None);
    }
}

#[test]
fn random_faults_that_hit_no_holder_do_not_count() {
    let idle = ScenarioRun { has_chaos: true, is_chaos_idle: true, ..run("s", "pg-lease", 1) };
    assert_eq!(super::same_seed_twice(&[idle.clone(), idle]).hint, Some("idle-chaos"));
}
