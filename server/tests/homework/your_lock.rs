//! Runs right, wrong and hostile locks through the nights of `your-lock`.

use app::homework::forms;
use course::homework::your_lock::EXERCISE;
use course::homework::{Graded, release, renew};
use domain::event::{CommandName, Kind};

use crate::common::{data_dir, grade, lab, processes_of};

/// The model answer with other values in some fields of its form.
fn lock(changes: &[(&str, &str)]) -> String {
    let mut sheet = forms::sheet(&EXERCISE, EXERCISE.model).unwrap();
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

#[tokio::test(flavor = "multi_thread")]
async fn three_right_locks_pass_and_pay_twice_in_the_seventh_night() {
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
        assert_eq!(graded.nights().iter().map(|night| night.payments).collect::<Vec<_>>(), [1, 1, 1, 1, 1, 1, 2]);
        for name in [CommandName::Acquire, CommandName::Renew, CommandName::Release] {
            let is_sent = |kind: &Kind| matches!(kind, Kind::Sent { command, .. } if command.name == name && text.contains(&command.text));
            assert!(graded.nights()[2].log.iter().any(|event| is_sent(&event.kind)), "{name}");
        }
    }
    lab.close().await;
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "scripts/test --all"]
async fn each_night_fails_its_wrong_locks() {
    let folder = data_dir();
    let lab = lab(folder.path()).await;
    let claims_success = renew::EXERCISE.model.replace("return 0", "return 1");
    let cases: [(_, _, &[u8], _); 13] = [
        ("scripts.acquire", "return redis.call('SETNX', 'lock:job', 1)", &[2, 3, 4, 5, 6], "no key of the name"),
        ("scripts.acquire", "redis.call('PSETEX', KEYS[1], ARGV[2], ARGV[1]) return 1", &[1, 3, 5, 6], "Both got in"),
        ("scripts.acquire", "return 0", &[1, 2, 3, 4, 5, 6], "The lock was free"),
        ("scripts.acquire", "return redis.call('SETNX', KEYS[1], ARGV[1])", &[2, 4, 5], "never expires"),
        ("settings.lease_ms", "3600000", &[2], "After 10 minutes"),
        ("scripts.renew", "return redis.call('GET', KEYS[1]) == ARGV[1] and 1 or 0", &[3], "key was gone"),
        ("scripts.renew", "return 0", &[3], "had lost the lock"),
        ("scripts.renew", renew::EXERCISE.starter, &[4], "changed the expiry"),
        ("scripts.renew", &claims_success, &[4], "still held the lock"),
        ("scripts.release", release::EXERCISE.starter, &[5], "freed B’s lock"),
        ("scripts.release", "return 0", &[6], "Did `release` free it"),
        ("settings.wait_ms", "0", &[6], "skipped its tick"),
        ("settings.wait_ms", "600000", &[6], "still waiting"),
    ];
    let mut wrong = Vec::new();
    for (field, value, nights, says) in cases {
        let graded = grade(&lab, &EXERCISE, lock(&[(field, value)]).as_bytes()).await;
        if graded.is_passed() || failed_nights(&graded) != nights || !findings(&graded).contains(says) {
            wrong.push(format!("{value}: {:?}, {}", failed_nights(&graded), findings(&graded)));
        }
    }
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
        assert_eq!(failed_nights(&graded), [3, 4, 6], "{script}: {}", findings(&graded));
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
