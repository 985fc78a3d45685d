//! Walks through the questions as users would.

use super::Symptom;
use super::answers::{Answers, ParsedQuery};
use super::causes::Cause;
use super::evidence::{self, AnswerPattern};
use super::questions::Answer::{self, *};
use super::questions::DiagnosisQuestion;
use super::{next, ranking};

/// Answers each question that the page asks, by way of the address that its link has.
fn walk(symptom: Symptom, mut pick: impl FnMut(&[Answer]) -> Option<Answer>) -> Answers {
    let mut answers = Answers::new(symptom);
    while let Some(question) = next::question(&answers) {
        let offered: Vec<Answer> = answers.choices(question).map(|choice| choice.answer).collect();
        let after = answers.with(question, pick(&offered));
        assert_eq!(after.all().count(), answers.all().count() + 1, "{question:?} after {answers:?}");
        answers = read(&after.address());
        assert_eq!(answers, after);
    }
    answers
}

fn read(address: &str) -> Answers {
    let read = ParsedQuery::read(address.trim_start_matches("/diagnose?"));
    assert!(!read.has_ignored_parameters, "{address}");
    read.answers.unwrap()
}

fn causes(answers: &Answers) -> Vec<&'static str> {
    ranking::likeliest(answers).into_iter().map(|pattern| pattern.cause).collect()
}

/// The result for a user who can give these answers, and knows nothing else.
fn result(symptom: Symptom, known: &[Answer]) -> Vec<&'static str> {
    causes(&walk(symptom, |offered| known.iter().copied().find(|answer| offered.contains(answer))))
}

/// A seeded generator, so that a failure repeats.
struct SeededRandom(u64);

impl SeededRandom {
    fn below(&mut self, limit: usize) -> usize {
        self.0 = self.0.wrapping_mul(6_364_136_223_846_793_005).wrapping_add(1_442_695_040_888_963_407);
        (self.0 >> 33) as usize % limit
    }
}

#[test]
fn the_evidence_names_the_causes_of_the_list_in_their_order() {
    for symptom in Symptom::ALL {
        let named: Vec<&str> = evidence::causes(symptom).map(|patterns| patterns[0].cause).collect();
        assert_eq!(named, Cause::all(symptom).map(Cause::anchor).collect::<Vec<_>>());
    }
}

#[test]
fn published_anchors_stay() {
    for (symptom, anchors) in [
        (
            Symptom::Twice,
            "nothing-keeps-the-schedulers-apart the-lock-is-not-in-effect a-timer-is-late-or-the-clocks-disagree
             the-schedule-does-not-mean-what-you-think a-deployment-or-a-new-leader-repeats-the-tick
             taking-the-lock-has-a-race the-job-outlasts-its-lease a-crash-or-an-error-came-after-the-work
             the-timer-woke-early there-are-two-leaders the-lock-was-cleared-with-the-cache
             missed-ticks-are-caught-up a-standby-had-not-seen-the-lock time-zones-differ-or-the-clocks-went-back
             each-replica-counts-its-own-interval the-next-tick-began-before-the-last-had-ended
             an-old-schedule-is-still-stored a-cronjob-started-a-second-pod the-lease-is-far-shorter-than-you-meant
             the-lock-was-taken-inside-an-open-transaction a-replica-released-anothers-lock
             the-lock-ended-with-its-connection the-lock-was-released-before-the-work-ended",
        ),
        (
            Symptom::Never,
            "the-application-was-asleep-being-deployed-or-without-a-leader an-exception-ended-the-run-or-the-timer
             an-earlier-run-hangs the-schedule-does-not-mean-what-you-think the-replica-died-in-the-job
             the-schedule-was-cleared-with-the-cache a-misfire-rule-dropped-the-tick
             the-lease-is-far-longer-than-the-period the-lock-never-expires the-interval-starts-again-with-the-pod
             the-clocks-went-forward the-scheduler-cannot-start-the-command the-job-or-its-lock-was-never-set-up
             another-job-held-the-only-thread the-locks-row-is-missing
             the-scheduler-has-stopped-or-this-version-has-a-bug no-worker-takes-the-job-from-the-queue
             a-replica-lacks-the-jobs-code the-unlock-went-to-another-connection",
        ),
        (
            Symptom::Late,
            "the-clock-is-wrong-or-the-process-was-stalled the-tick-was-caught-up-after-a-deployment
             the-tick-waited-for-a-dead-holders-lease the-schedule-is-read-in-another-time-zone
             the-schedule-does-not-mean-what-you-think the-scheduler-has-too-few-threads
             the-interval-counts-from-the-last-run-or-start the-scheduler-only-looks-now-and-then
             jobs-arrive-faster-than-the-workers-finish-them",
        ),
    ] {
        for anchor in anchors.split_whitespace() {
            assert!(Cause::find(symptom, anchor).is_some(), "{}#{anchor}", symptom.path());
        }
    }
}

/// The results of some users who give the pattern's typical answers, name any scheduler and lock if it has none,
/// and know no more. Each result is computed only when it is needed, because a walk is slow in a debug build.
fn typical_results(symptom: Symptom, pattern: &AnswerPattern) -> impl Iterator<Item = Vec<&'static str>> {
    let mut random = SeededRandom(1);
    let mut typical = move |offered: &[Answer]| {
        let typical: Vec<Answer> = offered.iter().copied().filter(|answer| pattern.typical.contains(answer)).collect();
        if !typical.is_empty() {
            return Some(typical[random.below(typical.len())]);
        }
        let is_about_set_up = offered.contains(&Spring) || offered.contains(&NoLock);
        is_about_set_up.then(|| offered[random.below(offered.len())])
    };
    (0..30).map(move |_| causes(&walk(symptom, &mut typical)))
}

#[test]
fn every_pattern_is_offered_and_every_cause_can_come_first_for_its_typical_answers() {
    for symptom in Symptom::ALL {
        for patterns in evidence::causes(symptom) {
            let cause = patterns[0].cause;
            for pattern in patterns {
                assert!(typical_results(symptom, pattern).any(|offered| offered.contains(&cause)), "{pattern:?}");
            }
            let mut results = patterns.iter().flat_map(|pattern| typical_results(symptom, pattern));
            assert!(results.any(|offered| offered[0] == cause), "{cause}");
        }
    }
}

#[test]
fn every_walk_ends_soon_with_one_to_three_causes() {
    let mut random = SeededRandom(7);
    for symptom in Symptom::ALL {
        for unknown_in_ten in [0, 3, 6, 10] {
            for _ in 0..40 {
                let answers = walk(symptom, |offered| {
                    (random.below(10) >= unknown_in_ten).then(|| offered[random.below(offered.len())])
                });
                assert!(answers.all().count() <= next::MAX_QUESTIONS, "{answers:?}");
                assert!(answers.is_answered(DiagnosisQuestion::Scheduler), "{answers:?}");
                assert!((1..=3).contains(&causes(&answers).len()), "{answers:?}");
            }
        }
    }
}

#[test]
fn a_question_keeps_its_number_when_its_answer_is_changed() {
    use DiagnosisQuestion::{Gap, Process, Scheduler};
    let answers = Answers::new(Symptom::Twice).with(Scheduler, Some(Spring)).with(Process, None);
    assert_eq!([Scheduler, Process, Gap].map(|question| next::number_of(&answers, question)), [1, 2, 3]);
}

#[test]
fn without_any_answer_the_commonest_causes_are_offered() {
    for symptom in Symptom::ALL {
        let commonest: Vec<String> = Cause::all(symptom).take(3).map(Cause::anchor).collect();
        assert_eq!(result(symptom, &[]), commonest);
    }
}

/// Public incidents, each with its thread on GitHub. The answers are model-labelled: one model described what the
/// reporter could have seen, filling gaps in the thread, and another answered without knowing the cause. Where the
/// questions have since gained a better answer, that stands in its place. The weights were set with these in view.
#[rustfmt::skip]
const INCIDENTS: [(&str, Symptom, &[Answer], &str); 18] = [
    ("digitalocean/DOKS#12", Symptom::Late,
        &[CronJob, WholeHours, Always, Idle],
        "the-schedule-is-read-in-another-time-zone"),
    ("spring-projects/spring-framework#27347", Symptom::Late,
        &[Spring, SameDelay, Always, OtherRun],
        "the-scheduler-has-too-few-threads"),
    ("gzigzigzeo/sidekiq-grouping#23", Symptom::Never,
        &[Queue, AllTicks, NothingLogged, RestartFails, OnlyThisJob, Deployed, InRedis, NoExpiry, NoName],
        "the-lock-never-expires"),
    ("istio/istio#11657", Symptom::Never,
        &[CronJob, AllTicks, NothingLogged, OnlySidecar, ConfigChanged, NoLock],
        "a-sidecar-keeps-the-job-active"),
    ("lukas-krecan/ShedLock#2031", Symptom::Twice,
        &[OwnCode, OtherProcess, Together, Always, Finished, NoChange, InShedLockTable, ExpiredWhenTaken],
        "the-lease-had-already-ended-when-it-was-taken"),
    ("naiba/bonds#89", Symptom::Twice,
        &[Library, OtherProcess, Together, Always, StillRunning, ReplicasAdded, OtherStore, NotTaken],
        "taking-the-lock-has-a-race"),
    ("rq/rq#1354", Symptom::Twice,
        &[Queue, OtherProcess, InRedis, HolderChanges],
        "the-job-outlasts-its-lease"),
    ("redisson/redisson#3521", Symptom::Never,
        &[OwnCode, AllTicks, ErrorThenLocked, RestartHelps, Crashed, InRedis, ExpiryMoves],
        "a-living-holder-renews-the-lock-for-ever"),
    ("resque/resque-scheduler#576", Symptom::Never,
        &[Queue, NeverRan, NothingLogged, AllJobs, NoChange, InRedis, ExpiryMoves, UnknownHolder],
        "another-application-or-environment-holds-the-lock"),
    ("quartz-scheduler/quartz#799", Symptom::Never,
        &[Quartz, OneTick, Asleep, Outage, OtherStore, Free],
        "each-start-overwrites-the-stored-trigger"),
    ("postalserver/postal#3627", Symptom::Twice,
        &[OwnCode, OtherProcess, Together, Always, StillRunning, OtherStore, HeldThroughout],
        "all-replicas-use-one-owner-name"),
    ("kuberhealthy/kuberhealthy#1533", Symptom::Never,
        &[OwnCode, AllTicks, LostLeadership, RestartHelps, StoreTrouble, InKubernetesLease, Free],
        "the-leader-stepped-down-and-nobody-stands-again"),
    ("HangfireIO/Hangfire#667", Symptom::Never,
        &[Hangfire, AllTicks, Asleep, NoChange, OtherStore, NotFound],
        "the-application-was-asleep-being-deployed-or-without-a-leader"),
    ("micronaut-projects/micronaut-core#9874", Symptom::Twice,
        &[Spring, SameProcess, Together, Always, NoChange, NoLock],
        "nothing-keeps-the-schedulers-apart"),
    ("laravel/framework#19419", Symptom::Never,
        &[Laravel, AllTicks, ErrorThenLocked, RestartFails, Crashed, OtherStore, ExpiryFixed, NoName],
        "the-lease-is-far-longer-than-the-period"),
    ("lukas-krecan/ShedLock#27", Symptom::Never,
        &[Spring, AllTicks, LoggedLocked, OnlyThisJob, StoreEditedByHand, InShedLockTable, NotFound],
        "the-locks-row-is-missing"),
    ("mozilla/telemetry-analysis-service#417", Symptom::Twice,
        &[Queue, OtherProcess, Together, Sometimes, StillRunning, InRedis, NotTaken],
        "the-lease-is-far-shorter-than-you-meant"),
    ("kirodotdev/KiroCrew#3651", Symptom::Late,
        &[OwnCode, SecondsLate, Sometimes, Idle, NoLock],
        "the-scheduler-only-looks-now-and-then"),
];

#[test]
fn the_cause_of_each_public_incident_is_offered() {
    let mut missed = Vec::new();
    for (source, symptom, known, cause) in INCIDENTS {
        let offered = result(symptom, known);
        if !offered.contains(&cause) {
            missed.push(format!("{source}: {offered:?}"));
        }
    }
    assert!(missed.is_empty(), "{missed:#?}");
}

#[test]
fn a_lock_that_is_lost_during_a_run_points_to_its_lease_however_little_else_is_known() {
    for scheduler in DiagnosisQuestion::Scheduler.text().choices {
        for store in [InRedis, InShedLockTable, InKubernetesLease, OtherStore] {
            for seen in [EndsEarly, HolderChanges] {
                for known in [&[scheduler.answer, store, seen, OtherProcess][..], &[scheduler.answer, store, seen]] {
                    let offered = result(Symptom::Twice, known);
                    assert!(offered.contains(&"the-job-outlasts-its-lease"), "{known:?}: {offered:?}");
                }
            }
        }
    }
}

#[test]
fn the_result_is_not_filled_up_with_causes_that_contradict_an_answer() {
    let known = [Spring, SameProcess, Together, Always, NoChange, NoLock];
    assert!(!result(Symptom::Twice, &known).contains(&"taking-the-lock-has-a-race"));
    let known = [OwnCode, SecondsLate, Sometimes, Idle, NoLock];
    assert!(!result(Symptom::Late, &known).contains(&"the-schedule-is-read-in-another-time-zone"));
    let known = [CronJob, WholeHours, Once, Idle];
    assert!(!result(Symptom::Late, &known).contains(&"the-tick-waited-for-a-dead-holders-lease"));
}

#[test]
fn the_holder_is_asked_for_if_it_can_confirm_the_first_cause() {
    let answers = read(
        "symptom=never&runner=queue&missing=ever&logs=nothing&others=stopped&before=nothing&lock=redis&look=moves",
    );
    assert_eq!(next::question(&answers), Some(DiagnosisQuestion::Holder));
}

#[test]
fn a_lock_without_a_name_rules_out_only_a_shared_name() {
    let answers = read("symptom=twice&process=other&gap=together&often=always&first=running&lock=redis&during=held");
    let shared = "all-replicas-use-one-owner-name";
    assert!(causes(&answers).contains(&shared));
    assert!(!causes(&answers.with(DiagnosisQuestion::Holder, Some(NoName))).contains(&shared));
    let answers = read("symptom=never&missing=all&lock=redis&look=endless");
    assert_eq!(causes(&answers.with(DiagnosisQuestion::Holder, Some(NoName))), causes(&answers));
}

#[test]
fn a_rare_pattern_does_not_push_aside_the_common_cause_with_the_same_signs() {
    let known = [Queue, OtherProcess, Together, Always, NoLock];
    assert_eq!(result(Symptom::Twice, &known)[0], "nothing-keeps-the-schedulers-apart");
}

#[test]
fn one_misread_log_does_not_erase_a_cause() {
    let known = [Spring, SameProcess, MinutesApart, Sometimes, Slow, NoChange, InShedLockTable, EndsEarly];
    assert!(result(Symptom::Twice, &known).contains(&"the-job-outlasts-its-lease"));
    let known = [Queue, OneTick, LoggedLocked, Crashed, InRedis, NoExpiry, DeadHolder];
    assert!(result(Symptom::Never, &known).contains(&"the-lock-never-expires"));
}

#[test]
fn an_impossible_cause_is_not_offered_however_well_the_rest_fits() {
    let known = [Spring, OtherProcess, Together, Always, StillRunning, NoChange, NoLock];
    assert!(!result(Symptom::Twice, &known).contains(&"the-lock-is-not-in-effect"));
    let known = [Cron, OtherProcess, SecondsApart, Once, Failed, Crashed, NoLock];
    assert!(!result(Symptom::Twice, &known).contains(&"a-cronjob-started-a-second-pod"));
}

/// What follows from the meaning of an answer alone: the answer, and the start of each cause that cannot be true with it.
const RULED_OUT: [(Symptom, Answer, &str); 15] = [
    (
        Symptom::Twice,
        NoLock,
        "the-lock-is-not the-lock-does-not a-timer-is-late taking-the-lock there-are-two-leaders \
        the-lock-was a-standby the-lease- a-replica-released the-lock-ended all-replicas-use each-replica-counts",
    ),
    (Symptom::Twice, SameProcess, "a-timer-is-late the-lock-does-not there-are-two each-replica-counts a-cronjob"),
    (Symptom::Twice, OtherProcess, "the-timer-woke-early"),
    (Symptom::Twice, Finished, "the-next-tick-began"),
    (Symptom::Twice, ByClock, "each-replica-counts two-runs-read"),
    (Symptom::Twice, CronJob, "each-replica-counts"),
    (Symptom::Twice, Spring, "a-cronjob"),
    (
        Symptom::Never,
        NeverRan,
        "an-earlier-run the-replica-died the-schedule-was-cleared the-lease-is-far \
        the-clocks-went the-locks-row the-unlock a-living-holder a-sidecar",
    ),
    (
        Symptom::Never,
        NoLock,
        "the-lease-is-far the-lock-never the-locks-row the-unlock a-living-holder \
        another-application the-leader-",
    ),
    (Symptom::Never, NoExpiry, "the-lease-is-far a-living-holder"),
    (Symptom::Never, ExpiryMoves, "the-lock-never"),
    (Symptom::Never, ExpiryFixed, "the-lock-never"),
    (Symptom::Never, DeadHolder, "a-living-holder the-leader-does-not"),
    (Symptom::Never, Spring, "a-sidecar"),
    (Symptom::Late, NoLock, "the-tick-waited"),
];

/// An impossible answer gives a pattern the score zero, so this holds for every path. The walks check that it does.
#[test]
fn no_path_offers_a_cause_that_one_of_its_answers_rules_out() {
    let mut random = SeededRandom(11);
    for (symptom, answer, starts) in RULED_OUT {
        let question = DiagnosisQuestion::ALL.into_iter().find(|question| question.has_any(&[answer])).unwrap();
        for start in starts.split_whitespace() {
            let patterns: Vec<_> =
                evidence::causes(symptom).flatten().filter(|one| one.cause.starts_with(start)).collect();
            assert!(!patterns.is_empty(), "{start}");
            for pattern in patterns {
                assert_eq!(pattern.fit(question, answer), Some(evidence::Fit::Impossible), "{answer:?}: {pattern:?}");
            }
        }

        for _ in 0..10 {
            let pick = |offered: &[Answer]| {
                Some(if offered.contains(&answer) { answer } else { offered[random.below(offered.len())] })
            };
            let answers = walk(symptom, pick);
            let is_ruled_out = |cause: &&str| starts.split_whitespace().any(|start| cause.starts_with(start));
            assert!(!answers.has_any(&[answer]) || !causes(&answers).iter().any(is_ruled_out), "{answers:?}");
        }
    }
}

#[test]
fn the_textbook_cause_and_each_cause_with_signs_of_its_own_come_first() {
    let late = [Spring, OtherProcess, SecondsApart, Always, Finished, NoChange, InShedLockTable];
    let slow = [Spring, OtherProcess, Sometimes, Slow, InShedLockTable, EndsEarly];
    let overlap = [Quartz, OtherProcess, PeriodApart, Sometimes, ByClock, Slow, OtherStore, SeveralLocks];
    for (symptom, known, first) in [
        (Symptom::Twice, late.to_vec(), "a-timer-is-late"),
        (Symptom::Twice, [&late[..], &[ByClock]].concat(), "a-timer-is-late"),
        (Symptom::Twice, [&late[..], &[ByInterval]].concat(), "each-replica-counts"),
        (Symptom::Twice, slow.to_vec(), "the-job-outlasts"),
        (Symptom::Twice, [&slow[..], &[SecondsApart, NoChange]].concat(), "the-job-outlasts"),
        (Symptom::Twice, overlap.to_vec(), "the-next-tick-began"),
        (Symptom::Twice, vec![Spring, OtherProcess, Together, Sometimes, PollsRows, NoLock], "two-runs-read"),
        (
            Symptom::Twice,
            vec![Library, OtherProcess, Together, Always, NoChange, OtherStore, HeldThroughout],
            "the-lock-does-not-cover",
        ),
        (
            Symptom::Never,
            vec![Queue, AllTicks, NothingLogged, AllJobs, OtherStore, ExpiryMoves, OneReplica],
            "the-leader-does-not-have",
        ),
        (Symptom::Never, vec![Laravel, AllTicks, LoggedLocked, OtherStore, ExpiryFixed], "the-lease-is-far-longer"),
    ] {
        let offered = result(symptom, &known);
        assert!(offered[0].starts_with(first), "{known:?}: {offered:?}");
    }
}

#[test]
fn a_question_is_skipped_only_if_it_cannot_change_the_result() {
    let mut random = SeededRandom(3);
    let mut skipped = 0;
    for symptom in Symptom::ALL.repeat(40) {
        let answers = walk(symptom, |offered| Some(offered[random.below(offered.len())]));
        let offered = causes(&answers);
        for question in
            DiagnosisQuestion::ALL.into_iter().filter(|&open| answers.applies(open) && !answers.is_answered(open))
        {
            skipped += 1;
            for choice in answers.choices(question) {
                let after = causes(&answers.with(question, Some(choice.answer)));
                assert!(after[0] == offered[0] && after.iter().all(|cause| offered.contains(cause)), "{answers:?}");
            }
        }
    }
    assert!(skipped > 0);
}

#[test]
fn the_answers_of_a_testers_link_are_kept_and_not_asked_again() {
    for (query, question, answer) in [
        ("process=same&symptom=twice", DiagnosisQuestion::Process, SameProcess),
        ("symptom=twice&process=other", DiagnosisQuestion::Process, OtherProcess),
        ("symptom=never&missing=one", DiagnosisQuestion::Missing, OneTick),
        ("symptom=never&missing=all", DiagnosisQuestion::Missing, AllTicks),
    ] {
        let answers = read(query);
        assert_eq!(
            (answers.answer_to(question), next::question(&answers)),
            (Some(answer), Some(DiagnosisQuestion::Scheduler))
        );
        assert_ne!(next::question(&answers.with(DiagnosisQuestion::Scheduler, Some(Spring))), Some(question));
    }
}

#[test]
fn unknown_and_contradictory_parameters_are_dropped() {
    for (query, kept) in [
        ("symptom=twice&runner=cobol&gap=hours", "symptom=twice&gap=hours"),
        ("symptom=twice&missing=all&ask=logs", "symptom=twice"),
        ("symptom=twice&process=same&process=other", "symptom=twice"),
        ("symptom=never&lock=none&look=moves&holder=ours", "symptom=never&lock=none"),
        ("symptom=never&lock=advisory&look=moves", "symptom=never&lock=advisory"),
        ("symptom=late&%ff=%00&=&ask=", "symptom=late"),
    ] {
        assert_eq!(
            ParsedQuery::read(query),
            ParsedQuery { answers: Some(read(kept)), asked: None, has_ignored_parameters: true }
        );
    }
    for query in ["runner=spring", "symptom=often", "symptom=twice&symptom=never"] {
        assert_eq!(ParsedQuery::read(query), ParsedQuery { answers: None, asked: None, has_ignored_parameters: true });
    }
    assert!(
        !ParsedQuery::read("").has_ignored_parameters
            && !ParsedQuery::read("symptom=late&symptom=late").has_ignored_parameters
    );
}

#[test]
fn a_changed_answer_keeps_the_later_ones_that_still_apply() {
    let answers = read("symptom=never&missing=all&restart=no&before=crash&lock=redis&look=stays&holder=dead");
    let changed = answers
        .with(DiagnosisQuestion::Missing, Some(OneTick))
        .with(DiagnosisQuestion::LockWhileOverdue, Some(NotFound));
    assert_eq!(changed, read("symptom=never&missing=one&before=crash&lock=redis&look=none"));
}

#[test]
fn another_store_needs_another_look() {
    let answers = read("/diagnose?symptom=twice&lock=redis&during=gone");
    assert!(answers.with(DiagnosisQuestion::Lock, Some(Answer::InRedis)).is_answered(DiagnosisQuestion::LockDuringRun));
    assert!(
        !answers.with(DiagnosisQuestion::Lock, Some(Answer::Advisory)).is_answered(DiagnosisQuestion::LockDuringRun)
    );
}

#[test]
fn a_lock_that_ends_during_a_slow_run_points_first_to_its_lease() {
    let address = "/diagnose?symptom=twice&runner=own&process=other&gap=minutes&often=sometimes&first=slow&lock=redis&during=gone";
    assert_eq!(causes(&read(address))[0], "the-job-outlasts-its-lease");
}

#[test]
fn a_store_that_takes_a_duration_cannot_be_given_an_end_in_the_past() {
    for store in ["redis", "lease"] {
        let answers = read(&format!("/diagnose?symptom=twice&often=always&first=running&lock={store}&during=changes"));
        assert!(!causes(&answers).contains(&"the-lease-had-already-ended-when-it-was-taken"), "{store}");
    }
}
