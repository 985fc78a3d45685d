//! The frames of attempts, their commands and their payments.

use super::*;

fn in_turn(second: EffectAnswer) -> TestLog {
    let mut log = under("none");
    log.pays(10, "A.1.1", 1, EffectAnswer::Accepted).pays(500, "B.1.1", 1, second).ended(600);
    log
}

#[test]
fn each_visible_change_is_one_frame() {
    let attempt = [
        FrameChange::Due,
        FrameChange::Starts,
        FrameChange::Sent(MessageVerb::Pay),
        FrameChange::Replied(MessageVerb::Pay, MessageAnswer::Yes),
        FrameChange::Ends,
    ];
    assert_eq!(changes(&in_turn(EffectAnswer::Accepted)), [attempt, attempt].concat());
}

#[test]
fn retries_of_a_waiting_replica_are_not_shown() {
    let mut log = under("redis-set-nx");
    log.due(10, "B.1.1", 1);
    for ms in [200, 400, 600] {
        log.command(ms, "B.1.1", "acquire", Reply::Redis(Param::Null));
    }
    assert_eq!(
        changes(&log),
        [FrameChange::Sent(MessageVerb::Acquire), FrameChange::Replied(MessageVerb::Acquire, MessageAnswer::No)]
    );
}

#[test]
fn a_rollback_does_not_hide_the_command_that_was_refused() {
    let mut log = under("pg-row-lock");
    let no_rows = || Reply::Rows { affected: 0, row: Vec::new() };
    log.due(10, "B.1.1", 1).command(20, "B.1.1", "acquire", no_rows()).command(30, "B.1.1", "rollback", no_rows());
    for event in &mut log.events {
        if let domain::event::Kind::Sent { command, .. } = &mut event.kind {
            command.text = "a statement".to_owned();
        }
    }
    let animation = Animation::of(film(&log));
    let last = animation.last_command(0, usize::MAX).and_then(|frame| frame.commands().next_back());
    assert_eq!(last.and_then(|message| message.verb), Some(MessageVerb::Acquire));
}

#[test]
fn a_late_reading_is_shown_with_the_reply_that_it_confirms() {
    let mut log = under("pg-lease");
    log.due(10, "A.1.1", 1).command(15, "A.1.1", "acquire", Reply::Rows { affected: 1, row: Vec::new() });
    log.granted(20, "A.1.1", &[Endpoint::Postgres]).paying(30, "A.1.1", 1);
    log.store_reports(300, LockState::Held, Some("A.1.1"));
    let holds: Vec<bool> = film(&log).frames.iter().map(|frame| frame.store.is_held_by("A")).collect();
    assert_eq!(holds, [false, false, true, true], "{:?}", changes(&log));
}

#[test]
fn a_holder_is_shown_even_if_it_is_read_just_before_its_release() {
    let mut log = under("pg-lease");
    let one_row = || Reply::Rows { affected: 1, row: Vec::new() };
    log.due(10, "A.1.1", 1).command(15, "A.1.1", "acquire", one_row());
    log.granted(20, "A.1.1", &[Endpoint::Postgres]).paying(30, "A.1.1", 1).command(900, "A.1.1", "release", one_row());
    log.events.last_mut().unwrap().at_us += 2000;
    log.store_reports(901, LockState::Held, Some("A.1.1")).store_reports(910, LockState::Free, None);
    let holds: Vec<bool> = film(&log).frames.iter().map(|frame| frame.store.is_held_by("A")).collect();
    assert_eq!(holds, [false, false, true, true, true, false], "{:?}", changes(&log));
}

#[test]
fn a_late_release_says_whose_lock_it_freed() {
    for (affected, says) in [(1, "has just freed B’s lock"), (0, "leaves it alone")] {
        let mut log = under("pg-lease");
        log.due(10, "A.1.1", 1).granted(20, "A.1.1", &[Endpoint::Postgres]);
        log.store_reports(20, LockState::Held, Some("A.1.1")).store_reports(3000, LockState::Expired, Some("A.1.1"));
        log.store_reports(4000, LockState::Held, Some("B.1.1"));
        log.command(5000, "A.1.1", "release", Reply::Rows { affected, row: Vec::new() });
        log.events.last_mut().unwrap().at_us += 2000;
        if affected == 1 {
            log.store_reports(5010, LockState::Free, None);
        }
        let caption = film(&log).frames.pop().unwrap().caption;
        assert!(caption.contains(says), "{caption}");
    }
}

#[test]
fn a_replica_gives_up_only_if_the_bank_has_not_answered() {
    for is_settled in [true, false] {
        let mut log = under("pg-lease");
        log.due(10, "A.1.1", 1).entered(20, "A.1.1").paying(30, "A.1.1", 1).left(31, "A.1.1");
        if is_settled {
            log.settled(33, "A.1.1", 1, EffectAnswer::Accepted);
        }
        assert_eq!(changes(&log).contains(&FrameChange::GivesUp), !is_settled);
    }
}

#[test]
fn a_holder_that_is_too_late_to_start_ends_at_its_release() {
    let mut log = under("redis-set-nx");
    log.due(10, "A.1.1", 1).command(15, "A.1.1", "acquire", Reply::Redis(Param::Text("OK".into())));
    log.granted(20, "A.1.1", &[Endpoint::Redis(1)]).task(4000, "A.1.1", TaskState::Skipped).ended(4100);
    let a = film(&log).frames.pop().unwrap().replicas.remove(0);
    assert_eq!((a.marker, a.note(Anchor::Check)), (Some(Anchor::Release), Some("false")));
}

#[test]
fn runs_side_by_side_wait_for_each_other() {
    let sync_point = |replica: &str, moment| SyncPoint {
        moment,
        replica: replica.to_owned(),
        caption: String::new(),
        code: Vec::new(),
        run: None,
    };
    let sync_points = [
        sync_point("", SyncMoment::Start),
        sync_point("A", SyncMoment::Settled),
        sync_point("B", SyncMoment::Settled),
        sync_point("", SyncMoment::End),
    ];
    let (whole, mut alone) = (in_turn(EffectAnswer::Accepted), under("none"));
    alone.pays(10, "A.1.1", 1, EffectAnswer::Accepted);
    let steps = |alone: &TestLog| -> Vec<Vec<usize>> {
        let animation = Animation::together(vec![film(&whole), film(alone)], &sync_points);
        assert_eq!(
            animation.tracks[0].frames.len(),
            animation.steps.last().unwrap().frames[0] + 1,
            "later frames are withheld"
        );
        animation.steps.into_iter().map(|step| step.frames).collect()
    };
    assert_eq!(steps(&alone), [[0, 0], [4, 4]], "B may still pay in the second run");
    alone.ended(600);
    assert_eq!(steps(&alone), [[0, 0], [4, 4], [9, 4], [10, 5]]);
}

#[test]
fn runs_side_by_side_show_the_clock_of_the_one_on_the_stage_or_else_the_furthest() {
    let skipping = |minutes: u64| {
        let mut log = under("none");
        log.pays(10, "A.1.1", 1, EffectAnswer::Accepted).step(100, json!({ "elapse": { "ms": minutes * 60_000 } }));
        film(log.pays(200, "B.1.1", 1, EffectAnswer::Accepted).ended(300))
    };
    let end = SyncPoint {
        moment: SyncMoment::End,
        replica: String::new(),
        caption: String::new(),
        code: Vec::new(),
        run: None,
    };
    let animation = Animation::together([10, 13, 10].map(skipping).into(), &[end]);

    let minute = |on_stage| animation.now(0, on_stage).map(|(track, time)| (track, time[..5].to_owned()));
    assert_eq!(minute(None), Some((1, "00:14".to_owned())));
    assert_eq!(minute(Some(2)), Some((2, "00:11".to_owned())));
}

#[test]
fn the_clock_of_a_timeline_that_counts_from_zero_has_no_time_of_day() {
    let mut film = Film::before(&domain::setup::Setup::default(), 0);
    film.timeline.count_from_zero();
    assert_eq!(Animation::of(film).now(0, None), Some((0, "0.0 s".to_owned())));
}

#[test]
fn time_passes_for_a_lock_that_does_not_expire_beside_one_that_does() {
    let skipping = |state| {
        let mut log = under("pg-lease");
        log.holds(10, "A.1.1", 1).strike(50, "pause", "A").step(100, json!({ "elapse": { "ms": 600_000 } }));
        film(log.store_reports(110, state, Some("A.1.1")).due(200, "B.1.1", 1).ended(300))
    };
    let expired = SyncPoint {
        moment: SyncMoment::Expired,
        replica: String::new(),
        caption: String::new(),
        code: Vec::new(),
        run: None,
    };
    let paused = SyncPoint { moment: SyncMoment::Paused, replica: "A".to_owned(), ..expired.clone() };
    let turns = [0, 1].map(|run| SyncPoint { run: Some(run), ..paused.clone() });
    let in_turn = Animation::together(vec![skipping(LockState::Held); 2], &turns).steps;
    let moved =
        |step: &crate::AnimationStep| (step.turn, step.frames.iter().map(|frame| *frame > 0).collect::<Vec<_>>());
    assert_eq!([moved(&in_turn[0]), moved(&in_turn[1])], [(Some(0), vec![true, false]), (Some(1), vec![true, true])]);
    let sync_points = [paused, expired];
    assert_eq!(
        Animation::together(vec![skipping(LockState::Held)], &sync_points).steps.len(),
        1,
        "alone, nothing expires"
    );
    let animation = Animation::together([LockState::Expired, LockState::Held].map(skipping).into(), &sync_points);
    assert_eq!(
        [0, 1].map(|track| animation.frame(track, 1).unwrap().change),
        [FrameChange::Expired, FrameChange::TimeSkips(600_000)]
    );
}

#[test]
fn a_command_that_was_not_sent_is_not_the_last_one_of_the_store() {
    for (reply, commands) in [(Reply::Busy, 1), (Reply::NotSent, 0)] {
        let mut log = under("redis-set-nx");
        log.due(10, "A.1.1", 1).command(20, "A.1.1", "acquire", reply);
        let mut frame = film(&log).frames.into_iter().rfind(|frame| !frame.messages.is_empty()).unwrap();
        frame.messages[0].statement = "SET".to_owned();
        assert_eq!(frame.commands().count(), commands);
    }
}

/// A page may read a log at any moment, and an imported log may lack any event.
#[test]
fn every_part_of_a_log_gives_frames_in_order_of_time() {
    let events = in_turn(EffectAnswer::Accepted).events;
    for (end, gap) in (1..=events.len()).flat_map(|end| (1..=end).map(move |gap| (end, gap))) {
        let part = events[..end].iter().enumerate().filter(|(index, _)| *index != gap).map(|(_, event)| event);
        let frames = Film::of(part).unwrap().frames;
        assert!(frames.is_sorted_by_key(|frame| frame.time_ms), "up to {end}, without {gap}");
    }
    assert_eq!(Film::of(&events[1..]), None);
}

#[test]
fn the_marker_leaves_a_call_when_it_has_returned() {
    let frames = film(&in_turn(EffectAnswer::Accepted)).frames;
    let marker = |change| frames.iter().find(|frame| frame.change == change).unwrap().replicas[0].marker;
    assert_eq!(marker(FrameChange::Sent(MessageVerb::Pay)), Some(Anchor::Pay));
    assert_eq!(marker(FrameChange::Replied(MessageVerb::Pay, MessageAnswer::Yes)), Some(Anchor::Audit));
}

#[test]
fn a_release_after_a_timeout_belongs_to_the_line_that_asked() {
    let mut log = under("redis-set-nx");
    log.due(10, "A.1.1", 1).command(15, "A.1.1", "acquire", Reply::Unknown);
    log.command(900, "A.1.1", "release", Reply::Redis(Param::Int(0)));
    assert!(film(&log).frames[1..].iter().all(|frame| frame.replicas[0].marker == Some(Anchor::Acquire)));
    assert_says(&log, "it never got the lock");
}

#[test]
fn a_done_mark_has_a_frame_and_stays_in_the_store() {
    let mut log = TestLog::new(json!({ "strategy": "pg-lease", "retry": true }));
    log.holds(10, "A.1.1", 1).by(50, "A.1.1", "marked_done", json!({ "slot": log::slot(1) }));
    assert!(changes(&log).contains(&FrameChange::MarksDone));
    assert_eq!(last(log.due(60, "B.1.1", 1)).store.done_marks, [(0, "A".to_owned())]);
}

#[test]
fn only_an_answer_that_means_paid_leads_to_the_done_mark() {
    let answered = |answer: EffectAnswer| {
        let mut log = TestLog::new(json!({ "strategy": "redis-set-nx", "done_mark": true }));
        log.holds(10, "A.1.1", 1).paying(20, "A.1.1", 1);
        log.by(30, "A.1.1", "effect_answered", json!({ "answer": answer, "took_us": 1 }));
        last(&log)
    };
    for answer in [EffectAnswer::Accepted, EffectAnswer::Rejected(Guard::UniqueSlot)] {
        let a = answered(answer).replicas.remove(0);
        assert_eq!((a.marker, a.note(Anchor::Mark)), (Some(Anchor::Mark), None));
    }
    let Frame { replicas, caption, .. } = answered(EffectAnswer::Unknown);
    assert_eq!((replicas[0].marker, replicas[0].note(Anchor::Mark)), (Some(Anchor::Release), Some("not reached")));
    assert!(caption.ends_with("so it writes no done mark."), "{caption}");
}

#[test]
fn a_payment_without_an_answer_is_told_with_its_key_its_missing_mark_and_its_failure() {
    let mut log = TestLog::new(json!({ "strategy": "redis-set-nx", "done_mark": true, "guard": ["unique-slot"] }));
    log.holds(10, "A.1.1", 1).task(12, "A.1.1", TaskState::Running).paying(20, "A.1.1", 1);
    log.by(30, "A.1.1", "effect_answered", json!({ "answer": EffectAnswer::Unknown, "took_us": 1 }));
    log.left(31, "A.1.1").command(40, "A.1.1", "release", Reply::Redis(Param::Int(1)));
    log.store_reports(41, LockState::Free, None).task(42, "A.1.1", TaskState::Failed);
    log.finished(42, "A.1.1", 1, Outcome::Failed);
    assert_says(&log, "with the tick’s time as its idempotency key");
    assert_says(&log, "free again, and A records a failure");
    let story = film(&log).timeline.list(None).join("\n");
    assert!(story.contains("so it writes no done mark"), "{story}");
}

#[test]
fn skipped_time_is_told_to_the_second() {
    let mut log = under("redis-set-nx");
    assert_says(log.holds(10, "A.1.1", 1).step(20, json!({ "elapse": { "ms": 100_000 } })), "by 100 s.");
}

#[test]
fn an_ignored_repeat_is_a_success() {
    let log = in_turn(EffectAnswer::Rejected(Guard::UniqueSlot));
    assert_says(&log, "ignores B’s repeat");
    assert_eq!(last(&log).replicas[1].state(), TaskState::Executed);
}

#[test]
fn a_check_that_cannot_be_made_does_not_blame_the_token() {
    let log = in_turn(EffectAnswer::GuardUnreachable(Guard::CurrentEpoch));
    assert_says(&log, "cannot look up the current fencing token");
    assert_eq!(last(&log).replicas[1].state(), TaskState::Failed);
}

#[test]
fn a_late_timer_is_no_retry_and_a_third_payment_is_counted() {
    let mut log = in_turn(EffectAnswer::Accepted);
    assert_eq!(film(&log).outcome_sentence(&log.results()[0]), "A paid. Then B paid again.");
    assert_says(log.pays(700, "C.1.1", 1, EffectAnswer::Accepted), "paid 3 times");
}

#[test]
fn renewals_share_a_frame_until_one_fails() {
    let mut log = under("redis-set-nx");
    let before = changes(log.holds(10, "A.1.1", 1)).len();
    for (ms, count) in [(1000, 1), (2000, 1), (3000, 1), (7000, 0)] {
        log.command(ms, "A.1.1", "renew", Reply::Redis(Param::Int(count)));
    }
    let renew = MessageVerb::Auxiliary(domain::event::CommandName::Renew);
    assert_eq!(
        changes(&log)[before..],
        [FrameChange::Replied(renew, MessageAnswer::Yes), FrameChange::Replied(renew, MessageAnswer::No)]
    );
    assert!(last(&log).store.was_renewed && !film(&log).frames[before].store.was_renewed);
}

#[test]
fn one_firing_reaches_its_replicas_in_one_frame() {
    let mut log = under("redis-set-nx");
    log.json(5, "runner", "slot_fired", json!({ "slot": log::slot(1), "to": ["A", "B"] }));
    for (ms, attempt) in [(10, "A.1.1"), (200, "B.1.1")] {
        log.due(ms, attempt, 1).task(ms, attempt, TaskState::Due).command(ms + 1, attempt, "acquire", Reply::Busy);
    }
    assert_says(&log, "the tick fires on A and B.");
}

#[test]
fn a_quick_move_has_a_sentence_of_its_own() {
    let mut log = under("pg-lease");
    log.due(10, "A.1.1", 1).command(15, "A.1.1", "acquire", Reply::Rows { affected: 1, row: Vec::new() });
    let seq = log.granted(16, "A.1.1", &[Endpoint::Postgres]).events.len() as u64 + 1;
    log.step(17, json!(domain::action::Action::Step { replica: "A".to_owned(), until: None }));
    assert_eq!(film(&log).sentence_since(seq), "That move changes nothing on the stage.");
    log.entered(18, "A.1.1").task(18, "A.1.1", TaskState::Running);
    assert_eq!(film(&log).sentence_since(seq), "A starts adding up the invoices.");
}

#[test]
fn a_row_lock_that_outlives_its_replica_keeps_its_holder() {
    let mut log = under("pg-row-lock");
    log.holds(10, "A.1.1", 1).strike(500, "kill", "A").store_reports(900, LockState::Held, None);
    assert!(last(&log).store.is_held_by("A"));
}

#[test]
fn a_renewal_after_skipped_time_does_not_lengthen_the_first_lease() {
    let mut log = under("pg-lease");
    let has_ten_minutes = |log: &mut TestLog, ms| {
        log.store_reports(ms, LockState::Held, Some("A.1.1"));
        let Kind::StoreSays { ttl_ms, .. } = &mut log.events.last_mut().unwrap().kind else { unreachable!() };
        *ttl_ms = Some(600_000);
    };
    let one_row = || Reply::Rows { affected: 1, row: Vec::new() };
    log.due(10, "A.1.1", 1).command(15, "A.1.1", "acquire", one_row()).granted(16, "A.1.1", &[Endpoint::Postgres]);
    has_ten_minutes(log.entered(17, "A.1.1"), 18);
    log.step(20, json!(domain::action::Action::Elapse { ms: 200_000 })).command(30, "A.1.1", "renew", one_row());
    has_ten_minutes(&mut log, 31);
    let left = film(&log).frames.into_iter().filter_map(|frame| frame.store.holder()?.left_ms(frame.time_ms));
    assert_eq!(left.map(seconds).collect::<Vec<_>>(), ["10 min", "6 min 40 s", "10 min"]);
}

#[test]
fn a_hold_has_its_holders_fencing_token_although_the_lab_has_read_the_one_before() {
    let reading = json!({ "lock": log::JOB, "state": "held", "owner": "B.1.1", "epoch": 3, "ttl_ms": 3000 });
    let grant = json!({ "lock": log::JOB, "token": "t", "epoch": 4, "nodes": [] });
    let new_log = || TestLog::new(json!({ "strategy": "redis-set-nx", "guard": ["max-seen"] }));
    let (mut read_first, mut granted_first) = (new_log(), new_log());
    read_first.due(0, "B.1.1", 1).json(10, "store redis-1", "store_says", reading.clone());
    read_first.by(20, "B.1.1", "granted", grant.clone());
    granted_first.due(0, "B.1.1", 1).by(10, "B.1.1", "granted", grant).json(20, "store redis-1", "store_says", reading);
    for log in [read_first, granted_first] {
        let story = film(&log).timeline.list(None).join("\n");
        assert!(story.contains("fencing token 4") && !story.contains("fencing token 3"), "{story}");
    }
}
