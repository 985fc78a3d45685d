//! Tests of each tick's outcome, and of the names of faults. The lease is 3000 ms, and the work 200 ms.

use super::*;
use crate::event::{Blame, Problem};
use crate::guard::Guard;
use crate::outcome::TickOutcome;

impl TestLog {
    /// A has the lock, and is running tick 1.
    fn running() -> TestLog {
        let mut log = TestLog::default();
        log.process(0, "A.1.1", ProcessState::Started).process(0, "B.1.1", ProcessState::Started).takes(0, "A.1.1");
        log
    }

    fn fired(&mut self, ms: u64, attempt: &str) -> &mut Self {
        self.add(
            ms,
            Source::Runner,
            Kind::SlotFired { slot: slot(1), lock: "s".to_owned(), to: vec![id(attempt).replica] },
        );
        self.add(
            ms,
            by(attempt),
            Kind::SlotDue { attempt: id(attempt), slot: slot(1), lock: "s".to_owned(), by_timer: false },
        )
    }

    fn takes(&mut self, ms: u64, attempt: &str) -> &mut Self {
        self.fired(ms, attempt).acquired(ms + 1, attempt, None, Some(ms + 3000)).entered(ms + 2, attempt)
    }

    fn pays(&mut self, ms: u64, attempt: &str) -> &mut Self {
        self.accepted(ms, attempt, 1, None).left(ms + 1, attempt).finished(ms + 2, attempt, 1, Outcome::Executed)
    }

    fn plans_retry(&mut self, ms: u64, attempt: &str) -> &mut Self {
        self.fired(ms, attempt).add(ms, by(attempt), Kind::RetryPlanned { attempt: id(attempt), slot: slot(1) });
        self.finished(ms, attempt, 1, Outcome::Skipped)
    }

    fn crashes(&mut self, ms: u64, attempt: &str) -> &mut Self {
        self.fault(ms, Fault::Kill { process: ProcessName::Replica(id(attempt).replica) });
        self.process(ms, attempt, ProcessState::Gone)
    }

    fn skips_time(&mut self, at_ms: u64, ms: u64) -> &mut Self {
        self.add(at_ms, Source::Runner, Kind::StepBegan { step: 1, action: Action::Elapse { ms } })
    }

    fn says(&self) -> String {
        self.verdict().summary().map_or_else(|| "open".to_owned(), |summary| summary.to_string())
    }
}

#[test]
fn a_payment_is_late_a_lease_after_its_normal_time() {
    assert_eq!(TestLog::running().pays(3199, "A.1.1").says(), "paid once");
    assert_eq!(TestLog::running().pays(3200, "A.1.1").says(), "paid late");
}

#[test]
fn skipped_time_counts_if_it_came_before_the_payment() {
    assert_eq!(TestLog::running().skips_time(100, 3000).pays(210, "A.1.1").says(), "paid late");
    assert_eq!(TestLog::running().pays(210, "A.1.1").skips_time(300, 3000).says(), "paid once");
    let failed = Kind::StepEnded { step: 1, problem: Some(Problem { whose: Blame::Fault, text: String::new() }) };
    assert_eq!(
        TestLog::running().skips_time(100, 3000).add(101, Source::Runner, failed).pays(210, "A.1.1").says(),
        "paid once"
    );
}

#[test]
fn a_retry_is_late_however_soon_it_pays() {
    assert_eq!(TestLog::running().crashes(50, "A.1.1").takes(60, "B.1.1").pays(270, "B.1.1").says(), "paid late");
    assert_eq!(TestLog::default().plans_retry(0, "B.1.1").takes(60, "B.1.2").pays(270, "B.1.2").says(), "paid late");
    let beside = TestLog::running().takes(10, "B.1.1").crashes(50, "A.1.1").pays(270, "B.1.1").says();
    assert_eq!(beside, "paid once (both ran)");
}

#[test]
fn a_tick_is_never_paid_only_when_nobody_will_try_again() {
    let waiting = || std::mem::take(TestLog::running().plans_retry(10, "B.1.1").crashes(50, "A.1.1"));
    assert_eq!(waiting().says(), "open");
    assert_eq!(waiting().crashes(60, "B.1.1").says(), "never paid");
    let dropped = Kind::RetryDropped { attempt: id("B.1.1"), slot: slot(1), is_done: false };
    assert_eq!(waiting().add(60, by("B.1.1"), dropped).says(), "never paid");
    assert_eq!(waiting().add(60, Source::Runner, Kind::Ended { why: EndReason::Closed }).says(), "open");
}

#[test]
fn a_paid_tick_is_over_when_its_last_replica_is() {
    let mut log = TestLog::running();
    assert!(!log.takes(3100, "B.1.1").pays(3310, "B.1.1").verdict().ticks[0].is_over);
    assert!(log.pays(3400, "A.1.1").verdict().ticks[0].is_over);
    assert_eq!(log.says(), "paid twice (both ran, by a former holder)");
}

#[test]
fn only_a_known_key_is_an_ignored_repeat() {
    let repeat = |guard| {
        let answer = EffectAnswer::Rejected(guard);
        TestLog::running().pays(210, "A.1.1").takes(300, "B.1.1").settled(510, "B.1.1", 1, answer).says()
    };
    assert_eq!(repeat(Guard::UniqueSlot), "paid once (repeat ignored)");
    assert_eq!(repeat(Guard::MaxSeen), "paid once");
}

#[test]
fn several_ticks_show_the_worst_and_its_count() {
    let mut log = TestLog::running();
    log.pays(210, "A.1.1").due(300, "A.1.2", 2).due(300, "A.1.3", 3).ended(900);
    assert_eq!(log.says(), "never paid (2 of 3 ticks)");
    assert_eq!(log.accepted(500, "B.1.1", 1, None).says(), "paid twice (1 of 3 ticks)");
}

#[test]
fn a_fault_is_named_after_the_moment_at_which_it_struck() {
    let told = |log: &mut TestLog| log.verdict().disturbances_in_words();
    let sent = Kind::EffectSent {
        attempt: id("A.1.1"),
        slot: slot(1),
        sink: SinkName::Bank,
        epoch: None,
        within: None,
        text: String::new(),
    };
    let pause = || Fault::Pause { process: ProcessName::Replica("A".to_owned()) };
    assert_eq!(told(TestLog::running().pays(210, "A.1.1")), "No fault");
    assert_eq!(told(TestLog::running().crashes(50, "A.1.1").crashes(60, "B.1.1")), "Crash before paying, Crash");
    assert_eq!(told(TestLog::running().add(210, by("A.1.1"), sent).crashes(220, "A.1.1")), "Crash after paying");
    assert_eq!(told(TestLog::running().fault(50, pause()).ended(100)), "Pause");
    assert_eq!(told(TestLog::running().fault(50, pause()).skips_time(60, 3000).ended(100)), "Long pause");
    assert_eq!(told(TestLog::running().pays(210, "A.1.1").fired(300, "B.1.1")), "B’s timer is late");
}

#[test]
fn a_waiter_that_asked_in_time_has_no_late_timer() {
    let mut log = TestLog::running();
    log.due(10, "B.1.1", 1).sent(11, "B.1.1", "acquire", Endpoint::Postgres);
    log.pays(210, "A.1.1").granted(300, "B.1.1", &[Endpoint::Postgres]);

    assert_eq!(log.verdict().disturbances_in_words(), "No fault");
}

#[test]
fn a_takeover_lasts_as_long_as_the_time_that_was_skipped() {
    let verdict = TestLog::running().crashes(50, "A.1.1").skips_time(60, 3000).takes(149, "B.1.1").verdict();
    assert_eq!(verdict.takeover_with_skips_ms, [Some(3100)]);
    assert_eq!(verdict.takeover_ms, [Some(100)]);
}

#[test]
fn a_former_holder_that_crashes_leaves_no_takeover_open() {
    let verdict = TestLog::running().takes(149, "B.1.1").crashes(200, "A.1.1").verdict();
    assert_eq!(verdict.takeover_ms, []);
}

#[test]
fn a_timers_tick_keeps_its_time_when_it_is_retried_after_the_next_one() {
    let mut log = TestLog::default();
    log.began("live", None, crate::setup::Setup::default());
    for (ms, attempt, fire_ms, by_timer) in
        [(1000, "A.1.1", 1000, true), (2000, "A.1.2", 2000, true), (2500, "A.1.3", 1000, false)]
    {
        log.add(
            ms,
            by(attempt),
            Kind::SlotDue { attempt: id(attempt), slot: slot(fire_ms), lock: "s".to_owned(), by_timer },
        );
    }

    assert_eq!(RunClock::of(&log.events).tick_ms(&slot(1000)), 1000);
}

#[test]
fn a_reset_hides_no_tick() {
    let mut log = TestLog::default();
    log.takes(0, "A.1.1").pays(210, "A.1.1").takes(300, "B.1.1").pays(510, "B.1.1");
    log.add(600, Source::Runner, Kind::StepBegan { step: 1, action: Action::Reset });
    assert_eq!(log.due(700, "A.2.1", 2).accepted(910, "A.2.1", 2, None).says(), "paid twice (1 of 2 ticks)");
}

#[test]
fn what_was_undone_does_not_count() {
    let mut log = TestLog::running();
    log.pays(210, "A.1.1").takes(300, "B.1.1").pays(510, "B.1.1").crashes(550, "A.1.1");
    log.add(600, Source::Runner, Kind::Undone { wall_ms: 0, setup: Box::default(), catalog: Vec::new() });
    assert_eq!(log.takes(700, "A.1.1").pays(910, "A.1.1").says(), "paid once");
    assert_eq!(log.verdict().disturbances, []);
}

#[test]
fn a_run_that_is_left_judges_only_what_nobody_could_still_pay() {
    let leave = |log: &mut TestLog, living: &str| {
        log.add(100, Source::Runner, Kind::BrokenOff { cause: None }).process(101, living, ProcessState::Gone);
        log.add(102, Source::Runner, Kind::Ended { why: EndReason::Closed });
        (log.says(), log.verdict().missed_slots.len())
    };
    assert_eq!(leave(&mut TestLog::running(), "A.1.1"), ("open".to_owned(), 0));
    assert_eq!(
        leave(TestLog::running().plans_retry(10, "B.1.1").crashes(50, "A.1.1"), "B.1.1"),
        ("open".to_owned(), 0)
    );
    assert_eq!(leave(TestLog::running().crashes(50, "A.1.1"), "B.1.1"), ("never paid".to_owned(), 1));
}

#[test]
fn a_tick_that_nobody_has_begun_is_lost_with_its_last_replica() {
    let fired = |to: Vec<String>| Kind::SlotFired { slot: slot(1), lock: "s".to_owned(), to };
    assert_eq!(TestLog::default().add(0, Source::Runner, fired(Vec::new())).says(), "never paid");
    let mut log = TestLog::running();
    log.add(5, Source::Runner, fired(vec!["B".to_owned()])).crashes(50, "A.1.1").skips_time(5000, 1);
    assert_eq!(log.says(), "open");
    assert_eq!(log.crashes(6000, "B.1.1").says(), "never paid");
}

#[test]
fn a_payment_is_late_by_the_scripted_clock_too() {
    let paid_at =
        |time_ms| TestLog::running().add(5, Source::Runner, Kind::TimeSet { time_ms }).pays(210, "A.1.1").says();
    assert_eq!([paid_at(2000), paid_at(600_000)], ["paid once", "paid late"]);
}

#[test]
fn a_failure_of_the_lab_leaves_an_outcome_only_to_ticks_that_were_over() {
    for (whose, failed_ms, outcome) in [
        (Blame::Lab, 5000, Some(TickOutcome::Once)),
        (Blame::Lab, 300, None),
        (Blame::Yours, 300, Some(TickOutcome::Once)),
    ] {
        let mut log = TestLog::running();
        log.pays(200, "A.1.1");
        log.add(failed_ms, Source::Runner, Kind::Trouble { problem: Problem { whose, text: "full".to_owned() } });
        let verdict = log.verdict();
        assert_eq!(verdict.ticks[0].outcome, outcome);
        assert_eq!(verdict.summary().is_none(), whose == Blame::Lab);
    }
}
