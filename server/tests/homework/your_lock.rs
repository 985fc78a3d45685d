//! Runs right, wrong and hostile locks through the nights of `your-lock`.

use std::sync::Arc;

use app::homework::forms;
use course::homework::your_lock::EXERCISE;
use course::homework::your_lock::answer::{LEASES_MS, LockAnswer, WAITS_MS};
use course::homework::your_lock::nights::{NightScript, tag};
use course::homework::{Graded, acquire, release, renew};
use domain::event::{CommandName, EndReason, Kind};
use domain::grading::Night;
use domain::setup::{Gated, Setup};
use engine::run::export::judged;
use engine::run::sandboxed;
use film::Film;
use grader::{GradingProgress, grade_with_progress};

use crate::common::{data_dir, grade, lab, processes_of, until};

/// The model answer with other values in some fields of its form.
fn lock(changes: &[(&str, &str)]) -> String {
    let mut sheet = forms::parse_answer(&EXERCISE, EXERCISE.model).unwrap();
    for (name, value) in changes {
        sheet.set((*name).to_owned(), (*value).to_owned());
    }
    sheet.text()
}

fn failed_nights(graded: &Graded) -> Vec<u8> {
    graded.nights().iter().filter(|night| !night.is_passed).map(|night| night.night.number()).collect()
}

fn findings(graded: &Graded) -> String {
    serde_json::to_string(&graded.clone().stored_as(None)).unwrap()
}

/// Checks that the stage says these things in this order.
#[track_caller]
fn assert_captions(graded: &Graded, night: usize, parts: &[&str]) {
    let film = Film::of(&graded.nights()[night - 1].log).unwrap();
    let captions: Vec<_> = film.frames.iter().map(|frame| &frame.caption).collect();
    let mut rest = captions.iter();
    for part in parts {
        assert!(rest.any(|caption| caption.contains(part)), "{part}: {captions:#?}");
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn waiting_passes_night_6_but_fails_night_1_without_the_done_mark() {
    let folder = data_dir();
    let lab = lab(folder.path()).await;
    let first = [("settings.lease_ms", "3600000"), ("settings.wait_ms", "0"), ("settings.done_mark", "false")];
    let graded = grade(&lab, &EXERCISE, lock(&first).as_bytes()).await;
    assert_eq!(failed_nights(&graded), [2, 6], "{}", findings(&graded));
    assert!(graded.nights()[1].finding.contains("The lease is 1 h"));
    assert_eq!(Film::of(&graded.nights()[1].log).unwrap().config.store, film::StoreKind::LeaseKey);

    let graded = grade(&lab, &EXERCISE, EXERCISE.model.replace("done_mark = true\n", "").as_bytes()).await;
    let text = findings(&graded);
    assert_eq!(failed_nights(&graded), [1, 3, 5], "{text}");
    assert!(text.contains("`done_mark = true`") && !text.contains("Your `release`"), "{text}");
    assert_captions(
        &graded,
        1,
        &["so B waits", "accepts A’s", "B has kept asking", "already paid, so B starts", "paid twice"],
    );

    let progress = GradingProgress::default();
    let graded = grade_with_progress(&lab, &EXERCISE, EXERCISE.model.as_bytes(), &progress).await;
    assert!(matches!(graded, Graded::Passed { case_count: 300.., .. }), "{}", findings(&graded));
    assert_eq!(progress.get().done, Night::all().count(), "unchanged scripts run no test cases");
    assert_captions(
        &graded,
        1,
        &["no done mark", "A writes the done mark", "A sends its release", "B finds the done mark"],
    );
    assert_captions(&graded, 2, &["A renews", "A crashes", "gives up", "lease runs out", "fires it again on B"]);
    assert_captions(&graded, 4, &["A sees that its lease is over", "fires it again on B", "Redis says no"]);
    assert_captions(&graded, 7, &["no done mark", "pauses", "fires it again", "B writes the done mark", "paid twice"]);
    let frames = Film::of(&graded.nights()[6].log).unwrap().frames;
    let mut before_repeat = frames.iter().take_while(|frame| !frame.caption.contains("A sends its own payment"));
    assert!(before_repeat.all(|frame| !frame.caption.contains("renew")), "A pays without asking Redis");
    lab.close().await;
}

#[tokio::test(flavor = "multi_thread")]
async fn nights_with_unfinished_scripts_say_what_redis_has() {
    let folder = data_dir();
    let lab = lab(folder.path()).await;

    let graded = grade(&lab, &EXERCISE, lock(&[("scripts.acquire", "return 0")]).as_bytes()).await;
    let story = Film::of(&graded.nights()[0].log).unwrap().timeline.list(None).join("\n");
    assert!(story.contains("its acquire says no") && !story.contains("the lock is taken"), "{story}");

    let without_expiry = "return redis.call('SETNX', KEYS[1], ARGV[1])";
    let changes = [("scripts.acquire", without_expiry), ("scripts.renew", "return 1")];
    let graded = grade(&lab, &EXERCISE, lock(&changes).as_bytes()).await;
    let text = findings(&graded);
    assert!(text.contains("A’s key never expires") && !text.contains("by renewing it"), "{text}");
    lab.close().await;
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "scripts/test --all"]
async fn two_of_the_eighteen_settings_pass_and_each_failed_night_names_its_setting() {
    let folder = data_dir();
    let lab = lab(folder.path()).await;
    let mut passed = Vec::new();
    for lease_ms in LEASES_MS {
        for (wait_ms, has_mark) in WAITS_MS.into_iter().flat_map(|ms| [(ms, false), (ms, true)]) {
            let text = lock(&[
                ("settings.lease_ms", &lease_ms.to_string()),
                ("settings.wait_ms", &wait_ms.to_string()),
                ("settings.done_mark", &has_mark.to_string()),
            ]);
            let graded = grade(&lab, &EXERCISE, text.as_bytes()).await;
            for result in &graded.nights()[..6] {
                let cause = match result.night.number() {
                    1 | 3 | 5 if wait_ms > 0 && !has_mark => Some("again. The done mark is off"),
                    2 if lease_ms == 3_600_000 => Some("never paid. The lease is 1 h"),
                    2 if wait_ms == 600_000 => Some("a minute. A replica waits for up to 10 min"),
                    6 if wait_ms == 0 => Some("never paid. The wait for the lock is off"),
                    _ => None,
                };
                assert_eq!(result.is_passed, cause.is_none(), "{text}{}", result.finding);
                assert!(result.finding.contains(cause.unwrap_or_default()), "{text}{}", result.finding);
                assert!(!result.is_passed || result.outcome.unwrap().is_good());
            }
            passed.extend(graded.is_passed().then_some((lease_ms, wait_ms, has_mark)));
        }
    }
    assert_eq!(passed, [(60_000, 30_000, true), (300_000, 30_000, true)]);
    lab.close().await;
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "scripts/test --all"]
async fn five_free_running_replicas_pay_each_tick_once_only_with_the_mark() {
    const TICKS: usize = 20;
    let folder = data_dir();
    let lab = lab(folder.path()).await;
    let payments = async |lease_ms, done_mark| {
        let lock = LockAnswer { lease_ms, done_mark, ..LockAnswer::read(EXERCISE.model).unwrap() };
        let mut scenario = NightScript::of(Night::WakeTogether, &lock).scenario();
        let replicas = ["A", "B", "C", "D", "E"].map(str::to_owned).into();
        scenario.setup = Setup { replicas, gated: Gated::No, cron: true, every_s: 2, work_ms: 100, ..scenario.setup };
        let env = sandboxed::open(&lab, &scenario, lock.scripts, tag(Night::WakeTogether)).await.unwrap();
        let log = env.recorder.log();
        let finished = || log.after(0).iter().filter(|event| matches!(event.kind, Kind::Finished { .. })).count();
        // The first tick may fire while replicas are still starting, and the last is cut short.
        for ticks in 1..=TICKS + 2 {
            until("the next tick", || finished() >= 5 * ticks).await;
        }
        env.end(EndReason::Done).await;
        let verdict = judged(&log.after(0));
        assert!(verdict.overlaps.is_empty(), "{:?}", verdict.overlaps);
        verdict.ticks[1..=TICKS].iter().map(|tick| tick.payments.len()).collect::<Vec<_>>()
    };
    for lease_ms in [60_000, 300_000] {
        let (with_mark, without) = tokio::join!(payments(lease_ms, true), payments(lease_ms, false));
        assert_eq!(with_mark, [1; TICKS]);
        assert!(without.iter().all(|payments| *payments > 1), "{without:?}");
    }
    lab.close().await;
}

#[tokio::test(flavor = "multi_thread")]
async fn three_right_locks_pass_and_pay_twice_after_a_pause_or_a_lost_reply() {
    let folder = data_dir();
    let lab = lab(folder.path()).await;
    let in_two_commands = [
        ("settings.lease_ms", "60000"),
        (
            "scripts.acquire",
            "local got = redis.call('SETNX', KEYS[1], ARGV[1])\nprint(got)
             if got == 1 then redis.call('PEXPIRE', KEYS[1], ARGV[2]) end\nreturn got",
        ),
        ("scripts.release", "return redis.call('get', KEYS[1]) == ARGV[1] and redis.call('unlink', KEYS[1]) or 0"),
    ];
    let looking_first = [
        (
            "scripts.acquire",
            "if redis.call('EXISTS', KEYS[1]) > 0 then return 0 end
             redis.call('PSETEX', KEYS[1], ARGV[2], ARGV[1])\nreturn 1",
        ),
        (
            "scripts.renew",
            "if redis.pcall('GET', KEYS[1]) ~= ARGV[1] then return 0 end
             local ms = math.max(redis.call('PTTL', KEYS[1]), ARGV[2])
             redis.call('SET', KEYS[1], ARGV[1], 'PX', ms)\nreturn ARGV[3] + ms",
        ),
    ];
    for text in [lock(&[]), lock(&in_two_commands), lock(&looking_first)] {
        let graded = grade(&lab, &EXERCISE, text.as_bytes()).await;
        assert!(graded.is_passed(), "{text}\n{}", findings(&graded));
        assert_eq!(graded.nights().iter().map(|night| night.payments).collect::<Vec<_>>(), [1, 1, 1, 1, 1, 1, 2, 2, 1]);
        for night in &graded.nights()[7..] {
            let count = |is_meant: fn(&Kind) -> bool| night.log.iter().filter(|event| is_meant(&event.kind)).count();
            assert_eq!(count(|kind| matches!(kind, Kind::EffectSent { .. })), 2, "the waiter repeats the payment");
            assert_eq!(count(|kind| matches!(kind, Kind::SlotDue { .. })), 2, "nobody fires the tick again");
            assert!(judged(&night.log.iter().cloned().map(Arc::new).collect::<Vec<_>>()).overlaps.is_empty());
        }
        for name in [CommandName::Acquire, CommandName::Renew, CommandName::Release] {
            let is_sent = |kind: &Kind| matches!(kind, Kind::Sent { command, .. } if command.name == name && text.contains(&command.text));
            assert!(graded.nights()[2].log.iter().any(|event| is_sent(&event.kind)), "{name}");
        }
    }
    lab.close().await;
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "scripts/test --all"]
async fn each_wrong_script_fails_the_expected_nights_and_is_blamed() {
    let folder = data_dir();
    let lab = lab(folder.path()).await;
    let claims_success = renew::EXERCISE.model.replace("return 0", "return 1");
    let never_expires = renew::EXERCISE.model.replace("'PEXPIRE', KEYS[1], lease", "'SET', KEYS[1], ARGV[1]");
    let loser_extends =
        "local got = redis.call('SETNX', KEYS[1], ARGV[1]) redis.call('PEXPIRE', KEYS[1], ARGV[2]) return got";
    let acquire_with = |right, wrong| acquire::EXERCISE.model.replace(right, wrong);
    let cases: [(_, _, &[u8], _); 14] = [
        ("acquire", "return redis.call('SETNX', 'lock:job', 1)", &[2, 3, 4, 5, 6], "no key of the name"),
        ("acquire", &acquire_with("'NX', ", ""), &[1, 2, 3, 5, 6], "overwrite"),
        ("acquire", &acquire_with("ARGV[1]", "'taken'"), &[3, 6], "did not store the caller’s token"),
        ("acquire", &acquire_with("ARGV[2]", "45000"), &[2, 3], "but the lease is 5 min"),
        ("acquire", loser_extends, &[2], "let B change the expiry of A’s key"),
        ("acquire", "return 0", &[1, 2, 3, 4, 5, 6], "the lock was free"),
        ("acquire", "return redis.call('SETNX', KEYS[1], ARGV[1])", &[4, 5], "never expires"),
        ("renew", "return redis.call('GET', KEYS[1]) == ARGV[1] and 1 or 0", &[3], "but the lease is 5 min"),
        ("renew", &never_expires, &[2], "never expires"),
        ("renew", "return 0", &[3], "the lock was its own"),
        ("renew", renew::EXERCISE.starter, &[4], "let A change the expiry of B’s key"),
        ("renew", &claims_success, &[4], "told A yes"),
        ("release", release::EXERCISE.starter, &[5], "let A delete B’s key"),
        ("release", "return 0", &[6], "left A’s key in Redis"),
    ];
    let mut wrong = Vec::new();
    for (script, value, nights, says) in cases {
        let graded = grade(&lab, &EXERCISE, lock(&[(&format!("scripts.{script}"), value)]).as_bytes()).await;
        let blames_only_it = graded.nights().iter().filter(|night| !night.is_passed).all(|night| {
            let blamed: Vec<_> = night.finding.split("Your `").skip(1).collect();
            matches!(blamed[..], [only] if only.starts_with(script) && only.contains(says))
        });
        if graded.is_passed() || failed_nights(&graded) != nights || !blames_only_it {
            wrong.push(format!("{value}: {:?}, {}", failed_nights(&graded), findings(&graded)));
        }
    }
    let in_seconds =
        lock(&[("settings.lease_ms", "60000"), ("scripts.acquire", &acquire_with("ARGV[2]", "ARGV[2] / 1000"))]);
    let text = findings(&grade(&lab, &EXERCISE, in_seconds.as_bytes()).await);
    assert!(text.contains("Your `acquire`") && !text.contains("Your `release`") && !text.contains("of 0 ms"), "{text}");
    let idle = [("scripts.renew", "return 1"), ("scripts.release", "return 1")];
    let graded = grade(&lab, &EXERCISE, lock(&idle).as_bytes()).await;
    assert_captions(&graded, 3, &["the key lasts no longer than before", "the key is still there"]);
    lab.close().await;
    assert!(wrong.is_empty(), "{}", wrong.join("\n"));
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "scripts/test --all"]
async fn a_hostile_script_ends_its_night_with_a_message_and_a_small_log() {
    let folder = data_dir();
    let lab = lab(folder.path()).await;
    let before = processes_of(folder.path()).len();
    for (script, says) in [
        ("redis.call('SET', KEYS[1], 1) while true do end", "endless loop"),
        ("\nreturn redis.call('FLUSHALL')", "failed in line 2"),
        ("return redis.call('GET', 'other')", "KEYS[1]"),
        ("redis.call('SET', KEYS[1], string.rep('x', 900000)) return string.rep('x', 900000)", "needs its deadline"),
        ("for n = 1, 20000 do redis.call('SET', 'lock:' .. n, n) redis.call('SET', KEYS[1], n) end", "nothing"),
        ("local text = 'x' while true do text = text .. text end", "our `renew`"),
    ] {
        let graded = grade(&lab, &EXERCISE, lock(&[("scripts.renew", script)]).as_bytes()).await;
        assert_eq!(failed_nights(&graded), [2, 3, 4], "{script}: {}", findings(&graded));
        let night = &graded.nights()[2];
        assert!(night.finding.contains(says), "{script}: {}", night.finding);
        assert!(serde_json::to_string(&night.log).unwrap().len() < 100_000, "{script}");
        assert_eq!(processes_of(folder.path()).len(), before, "{script}");
    }
    let waits = "while not redis.call('SET', KEYS[1], ARGV[1], 'NX', 'PX', ARGV[2]) do end return 1";
    let graded = grade(&lab, &EXERCISE, lock(&[("scripts.acquire", waits)]).as_bytes()).await;
    assert!(graded.nights()[4].finding.contains("`acquire` did not end"), "{}", findings(&graded));
    lab.close().await;
}
