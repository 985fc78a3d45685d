//! The page that compares two runs: their settings, verdicts and timelines. It works without JavaScript.

use domain::setup::Setup;
use leptos::prelude::*;
use serde_json::Value;

use super::short_id;
use crate::run::data::ComparedRun;
use crate::run::state::setup_period::SetupPeriod;
use crate::run::state::view::counters::{VerdictCounter, whole_run_counters};

pub(crate) mod choose;
mod table;
mod timelines;

/// Renders the comparison page, `/runs/compare?run=ID&run=ID`.
pub(crate) fn page(runs: [ComparedRun; 2]) -> AnyView {
    view! {
        <main id="main" class="cmp">
            {heading(&runs)}
            {timelines::timelines(&runs)}
            <section class="panel scroll-x" tabindex="0" aria-label="Set-ups and verdicts">
                {table::table(&runs)}
            </section>
        </main>
    }
    .into_any()
}

fn heading(runs: &[ComparedRun; 2]) -> AnyView {
    view! {
        <header class="cmp-h">
            <div class="grow"><h1>"Two runs side by side"</h1><p class="ink2">{summary(runs)}</p></div>
            <a class="btn" href=compare_href(&runs[1].id, &runs[0].id)>"Swap"</a>
            <a class="btn" href="/runs">"All runs"</a>
        </header>
    }
    .into_any()
}

fn compare_href(first: &str, second: &str) -> String {
    format!("/runs/compare?run={first}&run={second}")
}

fn outcome_of(run: &ComparedRun) -> AnyView {
    crate::ui::outcome::of_run(run.outcome.as_ref(), run.state.ended, run.state.replicas.len())
}

fn run_link(ComparedRun { id, state, .. }: &ComparedRun) -> AnyView {
    view! { <a href=format!("/runs/{id}")>{state.title.clone()}</a> " " <code class="muted">{short_id(id)}</code> }
        .into_any()
}

/// Returns a sentence that says in what the two runs differ.
fn summary(runs: &[ComparedRun; 2]) -> String {
    let [a, b] = runs.each_ref().map(|run| &run.state);
    let [verdict_a, verdict_b] = [a, b].map(|run| run.whole_verdict());
    let differing_settings = setup_differences(&a.setup, &b.setup).len();
    let periods_differ = |differs: fn(&SetupPeriod, &SetupPeriod) -> bool| {
        let has_unmatched_period = |one: &[SetupPeriod], other: &[SetupPeriod]| {
            one.iter().any(|candidate| other.iter().all(|period| differs(candidate, period)))
        };
        has_unmatched_period(&a.setup_periods, &b.setup_periods)
            || has_unmatched_period(&b.setup_periods, &a.setup_periods)
    };
    let parts = [
        (verdict_a.disturbances != verdict_b.disturbances, "their faults"),
        (periods_differ(|one, other| one.strategy != other.strategy), "the lock"),
        (periods_differ(|one, other| one.guard != other.guard), "the bank’s check"),
        (differing_settings == 1, "one setting"),
        (differing_settings > 1, "several settings"),
        (runs[0].outcome != runs[1].outcome, "their outcome"),
    ];
    let parts: Vec<&str> = parts.into_iter().filter(|(differs, _)| *differs).map(|(_, words)| words).collect();
    match parts.split_last() {
        None => "Both runs have the same set-up, the same kinds of faults and the same outcome.".to_owned(),
        Some((only, [])) => format!("The runs differ in {only}."),
        Some((last, others)) => format!("The runs differ in {} and in {last}.", others.join(", in ")),
    }
}

fn counter_pairs(runs: &[ComparedRun; 2]) -> impl Iterator<Item = (VerdictCounter, VerdictCounter)> {
    let [a, b] = runs.each_ref().map(|run| whole_run_counters(&run.state));
    a.into_iter().zip(b)
}

/// Returns the settings that differ, named as in scenario files. Strategy and guard are omitted because they have their
/// own table row.
fn setup_differences(a: &Setup, b: &Setup) -> Vec<(String, [String; 2])> {
    let values = |setup: &Setup| match serde_json::to_value(setup) {
        Ok(Value::Object(values)) => values,
        _ => serde_json::Map::new(),
    };
    let (a, b) = (values(a), values(b));
    // A setting that has its default may be missing on one side.
    let names = a
        .keys()
        .chain(b.keys().filter(|name| !a.contains_key(*name)))
        .filter(|name| !matches!(name.as_str(), "strategy" | "guard"));
    let both = names.map(|name| (name, [a.get(name), b.get(name)]));
    both.filter(|(_, [a, b])| a != b).map(|(name, both)| (name.clone(), both.map(as_text))).collect()
}

fn as_text(value: Option<&Value>) -> String {
    match value {
        None | Some(Value::Null) => "–".to_owned(),
        Some(Value::String(text)) => text.clone(),
        Some(Value::Bool(yes)) => if *yes { "yes" } else { "no" }.to_owned(),
        Some(Value::Array(all)) if all.is_empty() => "none".to_owned(),
        Some(Value::Array(all)) => all.iter().map(|one| as_text(Some(one))).collect::<Vec<_>>().join(", "),
        Some(Value::Object(parts)) => {
            let part = |(name, value): (&String, &Value)| match value {
                Value::Array(all) if all.is_empty() => name.clone(),
                value => format!("{name}: {}", as_text(Some(value))),
            };
            parts.iter().filter(|(_, value)| !value.is_null()).map(part).collect::<Vec<_>>().join(", ")
        }
        Some(other) => other.to_string(),
    }
}

#[cfg(test)]
mod tests {
    use domain::event::{Blame, CommandName, Event, Fault, Kind, Problem, ProcessState, Source};
    use domain::guard::Guard;
    use domain::ids::Endpoint;
    use domain::setup::Gated;
    use domain::test_log::TestLog;
    use serde::Deserialize;

    use super::*;
    use crate::run::data::RunLine;
    use crate::run::state::RunProjection;

    /// The page's HTML without the markers that Leptos adds for hydration.
    fn page(runs: [ComparedRun; 2]) -> String {
        super::page(runs).to_html().replace("<!>", "")
    }

    fn choose(first: &ComparedRun, stored: &[RunLine]) -> String {
        choose::page(first, stored).to_html()
    }

    #[derive(Deserialize)]
    struct Recorded {
        events: Vec<Event>,
    }

    fn compared(id: &str, log: &[Event]) -> ComparedRun {
        ComparedRun::new(id.repeat(16), log, RunProjection::of(log).whole_verdict().summary())
    }

    /// Loads the start page's recorded run and applies `change` to its set-up.
    fn run(id: &str, change: impl FnOnce(&mut Setup)) -> ComparedRun {
        let mut recorded: Recorded = serde_json::from_str(include_str!("../../../home/collision.json")).unwrap();
        let Kind::Began { setup, .. } = &mut recorded.events[0].kind else { panic!("the first event is not `Began`") };
        change(setup);
        compared(id, &recorded.events)
    }

    /// An imported log can contain arbitrary timestamps, and a huge time span must not inflate the page.
    #[test]
    fn huge_time_span_does_not_inflate_the_page() {
        let mut recorded: Recorded = serde_json::from_str(include_str!("../../../home/collision.json")).unwrap();
        let century_us = 1 << 52;
        let apart = century_us / recorded.events.len() as u64;
        for (event, nth) in recorded.events.iter_mut().zip(0..) {
            event.at_us = nth * apart;
        }
        let long = || compared("a1", &recorded.events);
        let size = page([long(), run("b2", |_| ())]).len();
        assert!(size < 1_000_000, "{size} bytes");
    }

    #[test]
    fn runs_with_one_set_up_differ_in_their_faults() {
        let mut recorded: Recorded = serde_json::from_str(include_str!("../../../home/collision.json")).unwrap();
        let what = Fault::Failover { node: Endpoint::Postgres };
        recorded.events.last_mut().unwrap().kind = Kind::FaultBegan { fault: 1, what };
        let page = page([run("a1", |_| ()), compared("b2", &recorded.events)]);
        for part in ["The runs differ in their faults.", "No fault", "The store fails over", "Paid twice"] {
            assert!(page.contains(part), "{part} is not in {page}");
        }
    }

    #[test]
    fn a_run_in_which_the_lab_failed_is_inconclusive_and_has_lost_no_tick() {
        let mut log = TestLog { events: Vec::new(), job: "settle-invoices", period_ms: 60_000, by_timer: false };
        let problem = Problem { whose: Blame::Lab, text: "replica A crashed".to_owned() };
        log.began("", None, Setup::default()).due(10, "A.1.1", 1).entered(11, "A.1.1");
        log.add(20, Source::Runner, Kind::Trouble { problem }).process(20, "A.1.1", ProcessState::Gone).ended(5000);
        let failed = compared("a1", &log.events);
        assert_eq!(failed.state.whole_verdict().missed_slots.len(), 1);

        let never_paid = whole_run_counters(&failed.state).pop().unwrap();
        assert_eq!((never_paid.value.as_str(), never_paid.is_violation), ("–", false));
        assert_eq!(page([failed, run("b2", |_| ())]).matches("Inconclusive").count(), 2);
    }

    #[test]
    fn unset_values_of_a_replica_are_left_out() {
        let replicas = serde_json::json!({ "B": { "host": null, "work_ms": 200 } });
        assert_eq!(as_text(Some(&replicas)), "B: work_ms: 200");
    }

    #[test]
    fn only_differing_values_are_listed() {
        let other = run("b2", |setup| {
            setup.lease_ms = 9000;
            setup.retry = true;
            setup.guard = vec![Guard::UniqueSlot];
            setup.gated = Gated::Yes(vec![CommandName::Look]);
        });
        let page = page([run("a1", |_| ()), other]);
        let row = |name: &str, a: &str, b: &str| {
            let is = format!("<th scope=\"row\">{name}</th><td class=\"b\">{a}</td>");
            assert!(page.contains(&is), "{is} is not in {page}");
            assert!(page.contains(&format!("<td class=\"b\">{b}</td>")), "{b} is not in {page}");
        };
        row("<code>lease_ms</code>", "3000", "9000");
        row("<code>retry</code>", "–", "yes");
        row("<code>gated</code>", "yes", "yes: look");
        row("lock and bank’s check", "No lock", "No lock, Idempotency key");
        assert!(!page.contains(">work_ms<"), "work_ms is equal in both runs");
        assert!(page.contains("differ in the bank’s check and in several settings."), "{page}");
    }

    #[test]
    fn both_timelines_start_at_the_same_position_and_link_to_their_run() {
        let page = page([run("a1", |_| ()), run("b2", |_| ())]);
        let drawings: Vec<&str> = page.split("<div class=\"tl-wide\">").skip(2).collect();
        let place_of_repeat = |svg: &str| svg.split_once("is-paid-again").map(|(_, rest)| rest[..30].to_owned());
        assert_eq!(drawings.len(), 2, "the runs share one axis");
        assert_eq!(place_of_repeat(drawings[0]).unwrap(), place_of_repeat(drawings[1]).unwrap());
        for id in ["a1", "b2"] {
            assert!(page.contains(&format!("href=\"/runs/{}\">Open the run", id.repeat(16))), "{page}");
        }
        assert!(
            page.contains("/runs/a1a1a1a1a1a1a1a1a1a1a1a1a1a1a1a1?at="),
            "a figure links to the event that proves it"
        );
    }

    #[test]
    fn first_run_is_not_offered_as_the_second() {
        let line = |id: &str| RunLine {
            id: id.repeat(16),
            name: "live".to_owned(),
            title: "A <session>".to_owned(),
            strategy: "none".to_owned(),
            began_ms: 0,
            events: 9,
            ended: None,
            counted: None,
            outcome: None,
            judged: true,
            replicas: 2,
            imported: false,
            tag: None,
        };
        let page = choose(&run("a1", |_| ()), &[line("a1"), line("b2")]);
        assert_eq!(page.matches("/runs/compare?run=").count(), 1);
        assert!(page.contains("A &lt;session&gt;"));
        assert!(choose(&run("a1", |_| ()), &[]).contains("No other run"));
    }
}
