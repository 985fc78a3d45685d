//! A strike counts only with its witness, and a late or missed tick only without load.

use domain::application::Witness::{Missed, RuledOut, Seen};
use domain::application::{DesignTrait, IntendedSituation, TargetStatus, Witness};
use domain::event::{Blame, Problem};
use domain::outcome::TickOutcome;

use super::*;
use crate::load::Restart;
use crate::start::{MeasuredStart, UpSignal};
use crate::strikes::{BeforeTick, ItemPlace, JobFailure, ReplicaOutage, StrikePlan, StrikeTry, witness};
use crate::verdict::AppRunResult;

impl LogBuilder {
    fn witness(&self, planned: StrikePlan, nth: StrikeTry) -> Witness {
        witness::of(&self.until(82.0), planned, nth).unwrap()
    }

    fn starved(&mut self, at_s: f64) -> &mut LogBuilder {
        self.note(at_s, Note::Starved { replica: "A".to_owned(), waited_ms: 1500 })
    }
}

/// A runs the tick of 20 s in this time.
fn struck(strike: Strike, job_s: Range<f64>) -> LogBuilder {
    named(Trial::Pause, &[20.0]).strike(20.0, strike, "A").job("A", 20.0, job_s, JobEnd::Pays).clone()
}

#[test]
fn a_fault_that_comes_too_late_or_ends_too_early_has_missed() {
    for (planned, strike, situation, hit, miss) in [
        (
            StrikePlan::OutageInJob(ReplicaOutage::Paused, ItemPlace::First),
            Strike::InJob,
            IntendedSituation::InJob,
            20.5..25.0,
            21.5..25.0,
        ),
        (
            StrikePlan::StoreAcrossTick(Endpoint::Postgres),
            Strike::AcrossTick,
            IntendedSituation::AcrossTick,
            19.5..23.0,
            20.1..23.0,
        ),
        (StrikePlan::AllDown, Strike::AcrossTick, IntendedSituation::AcrossTick, 19.5..23.0, 19.5..19.9),
        (
            StrikePlan::RestartAtTick(0, BeforeTick::ComesUp),
            Strike::RestartAtTick,
            IntendedSituation::BeforeTick,
            19.9..23.0,
            20.1..23.0,
        ),
        (
            StrikePlan::LateRollingRestart,
            Strike::LateInInterval,
            IntendedSituation::LateInInterval,
            19.0..19.5,
            20.5..21.0,
        ),
        (StrikePlan::SlowStart, Strike::AcrossTick, IntendedSituation::TickDuringStart, 19.0..25.0, 22.0..25.0),
    ] {
        let with = |span| struck(strike.clone(), 20.0..21.0).fault(span, pause("A")).witness(planned, StrikeTry::First);
        assert_eq!([hit, miss].map(with), [Seen(situation), Missed(situation)]);
    }
    let long = |until_s| struck(Strike::InJob, 20.0..until_s).witness(StrikePlan::LongJob, StrikeTry::First);
    assert_eq!([45.0, 25.0].map(long), [Seen(IntendedSituation::LongJob), Missed(IntendedSituation::LongJob)]);
    let failed = |at_s| {
        struck(Strike::InJob, 20.0..21.0)
            .bank_fails(at_s)
            .witness(StrikePlan::JobFailure(JobFailure::ErrorAfterPaying, ItemPlace::First), StrikeTry::First)
    };
    assert_eq!([21.0, 11.0].map(failed), [Seen(IntendedSituation::BankFailed), Missed(IntendedSituation::BankFailed)]);
}

#[test]
fn a_late_timer_must_wake_after_the_job_and_its_release() {
    let with = |job_s: Range<f64>, release_s, nth| {
        let late = Note::TimerLate { replica: "B".to_owned(), late_ms: 2500, is_after_job: job_s.end < 22.5 };
        struck(Strike::AcrossTick, job_s)
            .request(release_s, "A", "DEL lock")
            .note(22.5, late)
            .witness(StrikePlan::LateTimer(1), nth)
    };
    assert_eq!(with(20.0..21.0, 21.0, StrikeTry::First), Seen(IntendedSituation::JobFinished));
    assert_eq!(with(20.0..21.0, 23.0, StrikeTry::First), Missed(IntendedSituation::LockReleased));
    assert_eq!(with(22.0..23.0, 23.0, StrikeTry::Second), Missed(IntendedSituation::JobFinished));
    assert_eq!(with(22.6..23.0, 23.0, StrikeTry::First), Missed(IntendedSituation::JobFinished));
    assert_eq!(with(22.6..23.0, 23.0, StrikeTry::Second), RuledOut(DesignTrait::NoRival));
}

#[test]
fn a_rival_must_read_before_the_winner_writes() {
    let with = |at_s, request, nth| {
        let mut log = struck(Strike::AcrossTick, 21.0..22.0);
        log.request(20.0, "A", "GET ran:20").request(20.1, "A", "SET ran:20 1").fault(20.1..20.9, hold("A"));
        log.request(20.0, "A", "PING").request(20.0, "B", "PING");
        log.request(at_s, "B", request).witness(StrikePlan::Race { first: 0 }, nth)
    };
    assert_eq!(with(20.5, "GET ran:20", StrikeTry::First), Seen(IntendedSituation::BothRead));
    assert_eq!(with(23.0, "GET ran:20", StrikeTry::Last), Missed(IntendedSituation::BothRead));
    assert_eq!(with(20.5, "GET leader", StrikeTry::First), Missed(IntendedSituation::BothRead));
    assert_eq!(with(20.5, "GET leader", StrikeTry::Last), RuledOut(DesignTrait::NoRival));
}

#[test]
fn a_late_read_is_excused_only_behind_a_lock_for_which_both_asked() {
    let with = |first: &str, is_held| {
        let mut log = struck(Strike::AcrossTick, 21.5..22.0);
        log.request(20.0, "A", first).request(20.0, "B", first);
        if is_held {
            log.fault(20.0..20.2, hold("A"));
        }
        log.request(20.3, "A", "GET ran:20").request(20.4, "A", "SET ran:20 1").fault(20.4..21.2, hold("A"));
        log.request(23.0, "B", "GET ran:20").witness(StrikePlan::Race { first: 0 }, StrikeTry::Last)
    };
    assert_eq!(with("SET lock x NX", true), Seen(IntendedSituation::BothRead));
    assert_eq!(with("GET config", false), Missed(IntendedSituation::BothRead));
    for heartbeat in ["SET alive 1 EX 30", "setex alive 30 1", "HSET workers pod 1", "ZADD workers 20 pod"] {
        assert_eq!(with(heartbeat, true), Missed(IntendedSituation::BothRead), "{heartbeat}");
    }
}

#[test]
fn simultaneous_heartbeats_do_not_count_as_a_race_for_the_tick() {
    let with = |request: &str, is_held| {
        let mut log = struck(Strike::AcrossTick, 21.5..22.0);
        log.request(20.0, "A", "SET alive 1").request(20.0, "B", "SET alive 1").fault(20.0..20.2, hold("A"));
        log.request(20.3, "A", request).request(23.0, "B", request);
        if is_held {
            log.fault(20.3..21.2, hold("A"));
        }
        log.witness(StrikePlan::Race { first: 0 }, StrikeTry::Second)
    };
    assert_eq!(with("SET ran:20 1 NX", true), RuledOut(DesignTrait::OneCommand));
    assert_eq!(with("INCR ran:20", true), RuledOut(DesignTrait::OneCommand));
    assert_eq!(with("GET alive", false), Missed(IntendedSituation::BothRead));
}

#[test]
fn an_application_passes_if_its_design_rules_out_the_situation() {
    let race = |request: &str, is_held| {
        let mut log = struck(Strike::AcrossTick, 21.0..22.0);
        log.request(20.0, "A", request).request(23.0, "B", request);
        if is_held {
            log.fault(20.0..20.9, hold("A"));
        }
        [StrikeTry::First, StrikeTry::Second].map(|nth| log.witness(StrikePlan::Race { first: 0 }, nth))
    };
    assert_eq!(race("GET leader", false), [Missed(IntendedSituation::BothRead), RuledOut(DesignTrait::NoWrite)]);
    assert_eq!(race("SET ran:20 x NX", true), [Missed(IntendedSituation::BothRead), RuledOut(DesignTrait::OneCommand)]);

    let mut cancelled = named(Trial::LongJob, &[20.0]);
    cancelled.strike(20.0, Strike::InJob, "A").job("A", 20.0, 20.0..25.0, JobEnd::Cancelled);
    assert_eq!(cancelled.witness(StrikePlan::LongJob, StrikeTry::First), RuledOut(DesignTrait::CancelsJob));

    let reset = |target| {
        struck(Strike::AcrossTick, 20.0..21.0)
            .note(25.0, Note::Target { target })
            .witness(StrikePlan::ResetConnections(0), StrikeTry::First)
    };
    let wanted = [Seen(IntendedSituation::ConnectionOpen), RuledOut(DesignTrait::NoConnection)];
    assert_eq!([TargetStatus::Struck, TargetStatus::Absent].map(reset), wanted);
}

#[test]
fn a_retry_that_relies_on_its_key_must_name_its_tick() {
    let with = |mut log: LogBuilder| {
        log.strike(20.0, Strike::InJob, "A").job("A", 20.0, 20.0..21.0, JobEnd::Pays).bank_fails(21.0);
        log.job("B", 20.0, 24.0..25.0, JobEnd::Refused)
            .witness(StrikePlan::JobFailure(JobFailure::ErrorAfterPaying, ItemPlace::First), StrikeTry::First)
    };
    assert_eq!(with(without(Trial::BankErrorAfterPaying, &[20.0])), Missed(IntendedSituation::NamedRetry));
    assert_eq!(with(named(Trial::BankErrorAfterPaying, &[20.0])), Seen(IntendedSituation::BankFailed));
}

#[test]
fn a_timeout_is_blamed_for_a_miss_only_if_the_job_gave_up() {
    let blames_timeout = |has_given_up| {
        let mut log = named(Trial::Pause, &[]);
        if has_given_up {
            log.job("B", 20.0, 20.0..20.5, JobEnd::Cancelled);
        }
        let history = log.strike(20.0, Strike::InJob, "B").until(82.0);
        witness::remedy(&history, &history.strikes[0], IntendedSituation::InJob).contains("timeout")
    };
    assert_eq!([true, false].map(blames_timeout), [true, false]);
}

#[test]
fn a_late_retry_must_begin_in_the_next_period() {
    let planned = StrikePlan::LateJobFailure(JobFailure::KillAfterPaying);
    let with = |at_s: f64| {
        struck(Strike::LateRetry, 20.0..30.0)
            .job("B", 20.0, at_s..at_s + 1.0, JobEnd::Refused)
            .witness(planned, StrikeTry::First)
    };
    assert_eq!(
        [31.0, 25.0, 99.0].map(with),
        [Seen(IntendedSituation::LateRetry), Missed(IntendedSituation::LateRetry), RuledOut(DesignTrait::NoRetry)]
    );
}

#[test]
fn a_write_that_was_not_sent_has_not_been_tried() {
    let with = |target| {
        struck(Strike::AcrossTick, 20.0..21.0)
            .note(25.0, Note::Target { target })
            .witness(StrikePlan::SingleRequests, StrikeTry::Second)
    };
    let wanted = [
        Seen(IntendedSituation::RequestStruck),
        Missed(IntendedSituation::RequestStruck),
        RuledOut(DesignTrait::OneOffRequest),
    ];
    assert_eq!([TargetStatus::Struck, TargetStatus::Overdue, TargetStatus::Absent].map(with), wanted);
}

#[test]
fn only_a_good_result_needs_its_witness() {
    let miss = Missed(IntendedSituation::JobFinished);
    let with = |witness, missing: &[f64]| {
        let mut log = without(Trial::LateTimer, missing);
        log.strike(20.0, Strike::AcrossTick, "A").note(32.0, Note::Witnessed { witness: miss, is_tried_again: true });
        log.strike(40.0, Strike::AcrossTick, "A")
            .note(52.0, Note::Witnessed { witness, is_tried_again: false })
            .verdict()
    };
    assert_eq!(with(Seen(IntendedSituation::JobFinished), &[]).label(), "paid once");
    assert_report_has(Trial::LateTimer, with(RuledOut(DesignTrait::NoRival), &[]), &["paid once", "no other competed"]);
    assert_report_has(Trial::LateTimer, with(miss, &[]), &["inconclusive", "Lengthen the job's period"]);
    assert_eq!(with(miss, &[40.0]).result(), AppRunResult::Failed(TickOutcome::Never));
}

#[test]
fn load_makes_a_late_or_missed_tick_inconclusive_but_not_a_double_payment() {
    let skipped = || without(Trial::Cut, &[40.0]);
    assert_report_has(
        Trial::Cut,
        skipped().starved(41.0).verdict(),
        &["inconclusive", "A had to wait 1.5 s for a core"],
    );
    assert_eq!(skipped().starved(61.0).verdict().summary(), "skipped");
    let late = skipped().starved(41.0).job("A", 40.0, 52.0..53.0, JobEnd::Pays).verdict();
    assert!(late.is_under_load && late.result() == AppRunResult::Inconclusive);
    assert_report_has(
        Trial::Cut,
        skipped().starved(41.0).on_time(&[40.0, 40.0]).verdict(),
        &["paid twice", "under load"],
    );
    let killed = skipped()
        .starved(41.0)
        .strike(40.0, Strike::InJob, "A")
        .job("A", 40.0, 40.0..40.1, JobEnd::Cancelled)
        .verdict();
    assert_eq!(killed.summary(), "lost");
}

#[test]
fn an_outage_that_is_longer_than_planned_proves_nothing() {
    let slow = Note::SlowRestart { name: "A".to_owned(), took_ms: 12_000, planned_ms: 3000 };
    let verdict = without(Trial::AllDown, &[40.0, 50.0]).note(57.0, slow).verdict();
    assert_report_has(Trial::AllDown, verdict, &["inconclusive", "took 12 s, instead of at most 3 s"]);
    for (trial, took_ms, waited_ms, is_overrun) in [
        (Trial::AllDown, 3000, 0, false),
        (Trial::AllDown, 9000, 0, true),
        (Trial::KillInJob, 9000, 0, false),
        (Trial::KillInJob, 9000, 6000, true),
    ] {
        let usual = MeasuredStart { took_ms: 2000, signal: UpSignal::Ready };
        let overrun = Restart { took_ms, waited_ms, is_up: true }.overrun(usual, &without(trial, &[]).until(82.0));
        assert_eq!(overrun.is_some(), is_overrun, "{trial:?} {took_ms}");
    }
}

#[test]
fn a_double_payment_still_counts_if_the_lab_fails_in_a_later_strike() {
    let with = |tick_s| {
        let mut log = cut_thrice(&[30.0]);
        let problem = Problem { whose: Blame::Fault, text: "too slow".to_owned() };
        log.events.push((65.0, Source::Runner, Kind::Trouble { problem }));
        log.on_time(&[tick_s]).verdict().summary()
    };
    assert_eq!([20.0, 60.0].map(with), ["twice", "inconclusive"]);
}

#[test]
fn a_tick_that_is_dropped_because_the_lab_stopped_all_replicas_is_no_lost_race() {
    for witness in [Missed(IntendedSituation::BothRead), Seen(IntendedSituation::BothRead)] {
        let with = |fault| {
            without(Trial::Race, &[40.0])
                .strike(40.0, Strike::AcrossTick, "A")
                .fault(39.0..42.5, fault)
                .note(52.0, Note::Witnessed { witness, is_tried_again: false })
                .verdict()
                .summary()
        };
        assert_eq!([pause("A"), hold("A")].map(with), ["inconclusive", "skipped"], "{witness}");
    }
}

#[test]
fn a_start_that_never_ends_is_put_down_to_load_only_if_it_waited_for_a_core() {
    let usual = MeasuredStart { took_ms: 2000, signal: UpSignal::Ready };
    let history = without(Trial::KillInJob, &[]).until(82.0);
    let is_starved =
        |waited_ms| Restart { took_ms: 60_000, waited_ms, is_up: false }.overrun(usual, &history).is_some();
    assert_eq!([1000, 30_000].map(is_starved), [false, true]);
}

#[test]
fn heartbeats_alone_witness_no_race_in_any_try() {
    let with = |request, replies: [&str; 2]| {
        let mut log = struck(Strike::AcrossTick, 21.5..22.0);
        log.request(20.0, "A", request).reply(replies[0]).request(20.0, "B", request).reply(replies[1]);
        log.fault(20.0..20.2, hold("A")).request(20.3, "A", "GET ran:20");
        log.request(20.4, "A", "SET ran:20 1").fault(20.4..21.2, hold("A"));
        [StrikeTry::First, StrikeTry::Second, StrikeTry::Last]
            .map(|nth| log.witness(StrikePlan::Race { first: 0 }, nth))
    };
    let unseen =
        [Missed(IntendedSituation::BothRead), Missed(IntendedSituation::BothRead), RuledOut(DesignTrait::NoRival)];
    assert_eq!(with("SET alive 1", ["OK"; 2]), unseen);
    assert_eq!(with("update pods set seen = now()", ["UPDATE 1"; 2]), unseen);
    assert_eq!(with("update locks set owner = $1", ["UPDATE 1", "UPDATE 0"]), [Seen(IntendedSituation::BothRead); 3]);
}
