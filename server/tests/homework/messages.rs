//! A mistake is named, at its line or in the picture of its test case.

use app::run::test_case::{StepKind, StepLine, steps};
use course::homework::{Graded, exercise};

use crate::common::{data_dir, grade, lab};

#[tokio::test(flavor = "multi_thread")]
async fn a_beginners_error_in_lua_is_explained_at_its_line() {
    let data = data_dir();
    let lab = lab(data.path()).await;
    for (script, line, says) in [
        ("\nif (ARGV[1] == 'a') {\n  return 1\n}", 2, "without braces"),
        ("\nif ARGV[1] == 'a'\n  return 1\nend", 2, "ends with “then”"),
        ("if ARGV[1] = 'a' then return 1 end", 1, "compares with =="),
        ("\nif ARGV[1] then\n  print(1)\n\nreturn 0", 2, "needs an “end”"),
        ("if a then\nelse if b then\nend", 2, "“elseif”"),
        ("\nreturn redis.call(“DEL”, KEYS[1])", 2, "curly quote"),
        ("return\u{a0}1", 1, "no-break space"),
        ("-- mine\r\n\u{feff}return 1\r\n", 2, "invisible character U+FEFF in column 1"),
        ("return\u{200b} 1", 1, "invisible character U+200B in column 7"),
        ("\nreturn ARGV[1] ≠ 'a'", 2, "~= instead of ≠"),
        ("if ARGV[1] ≠ 'a' then return 0 end", 1, "~= instead of ≠"),
        ("if ARGV[1] then\n  return 1\n\u{feff}end", 3, "invisible character U+FEFF"),
        ("if ARGV[1] then\n  return 1\u{a0}\nend", 2, "no-break space in column 11"),
        ("if ARGV[1] then\n  return 1 – mine\nend", 2, "the dash –"),
        ("return redis.call('GET’, KEYS[1])", 1, "curly quote"),
        ("return K\u{415}YS[1]", 1, "(U+0415)"),
        ("-- Zürich\nif ARGV[1] == 'ü'\n  return 1\nend", 2, "ends with “then”"),
        ("— mine\nreturn 1", 1, "the dash —"),
        ("String held = 'a'", 1, "without a type"),
        ("\nheld = 1", 2, "write “local”"),
        ("\n\nreturn 5 < ARGV[1]", 3, "tonumber"),
        ("\n\nreturn redis.call('GET', KEYS[0])", 3, "count from 1"),
        ("\nreturn redis.call('EXPIRE', KEYS[1], 1.5)", 2, "whole number"),
        ("redis.call('PSETEX', KEYS[1], ARGV[1], 100)", 1, "time before the value"),
        ("redis.call('PEXPIRE', KEYS[1], ARGV[1])", 1, "ARGV[1] is the token"),
        ("return 'lock:' || ARGV[1]", 1, "two dots"),
        ("return ARGV[1] == 'a' || false", 1, "“or”"),
        ("\nreturn min(1, 2)", 2, "math.min"),
        ("if ARGV[1] <> 'a' then return 0 end", 1, "~= instead of <>"),
        ("if ARGV[1] then\n  print(1)\nend if;\nreturn 0", 3, "just “end”"),
        ("return redis.get(KEYS[1])", 1, "redis.call"),
        ("\nreturn redis.call('DELEX', KEYS[1], 'IFEQ', ARGV[1])", 2, "from Redis 8.4 on. This exercise wants"),
        ("return redis.call('DELIFEQ', KEYS[1], ARGV[1])", 1, "from Valkey 9 on. This exercise wants"),
        ("local mine = 1\n---\nreturn mine", 3, "three dashes"),
        ("return 1 end local function other()", 1, "expected"),
    ] {
        let graded = grade(&lab, exercise("release").unwrap(), script.as_bytes()).await;
        let Graded::YourError(mistake) = graded else { panic!("{script}: {}", graded.name()) };
        assert!(mistake.line == Some(line) && mistake.message.contains(says), "{script}: {mistake:?}");
        assert!(!mistake.message.contains('\u{fffd}'), "{script}: {mistake:?}");
    }
    lab.close().await;
}

#[tokio::test(flavor = "multi_thread")]
async fn the_picture_has_calls_waits_crashes_and_payments() {
    let data = data_dir();
    let lab = lab(data.path()).await;
    let picture = async |slug, right, wrong| -> Vec<StepLine> {
        let exercise = exercise(slug).unwrap();
        let graded = grade(&lab, exercise, exercise.model.replace(right, wrong).as_bytes()).await;
        let Graded::Failed(failure) = graded else { panic!("{graded:?}") };
        steps(failure.evidence.iter()).unwrap()
    };

    let release = picture("release", " == ARGV[1] then", " then print('mine?', 1)").await;
    assert_eq!(release[1].action, "1 min passes, and the key expires");
    assert_eq!(release[2].store.records[0].owner.as_deref(), Some("B"));
    assert_eq!(release[3].arguments[1], ("token".to_owned(), "7f3a9c21 (A’s)".to_owned()));
    assert_eq!(release[3].calls, ["GET lock:settle → 'e05d44b8'", "print → mine? 1", "DEL lock:settle → 1"]);
    assert!(release[3].violation.is_some() && release[3].store.records[0].fields.is_empty());

    let pay = picture("pay", "customer || '/' || number", "gen_random_uuid()").await;
    assert_eq!(pay.iter().filter(|step| step.payment.is_some()).count(), 2);
    assert!(pay.iter().any(|step| step.kind == StepKind::Crash));

    let rescue = picture("rescue", "for update", "for share").await;
    assert!(rescue.iter().any(|step| step.waits.as_ref().is_some_and(|why| why.contains("locked"))), "{rescue:?}");
    assert!(rescue.last().unwrap().replies[0].contains("deadlock"), "{rescue:?}");
    lab.close().await;
}

#[tokio::test(flavor = "multi_thread")]
async fn a_key_computed_from_the_clock_fails_and_other_uses_of_the_clock_pass() {
    let data = data_dir();
    let lab = lab(data.path()).await;
    let pay = exercise("pay").unwrap();
    let case = course::homework::named_cases("pay", "").into_iter().find(|case| case.name == "3-2").unwrap();
    for (suffix, from, is_wrong) in [
        ("century", "", true),
        ("extract(century from date 'today')", "", true),
        ("(select left(current_date::text, 2))", "", true),
        ("length(timeofday()) / 100", "", true),
        ("b", ", (values (1, date_part('century', clock_timestamp()))) v (a, b)", true),
        ("a", ", (values (1, date_part('century', clock_timestamp()))) v (a, b)", false),
        ("b", ", lateral (select 1 as b where false union select century) v", true),
        ("'now()'", "where now() is not null", false),
    ] {
        let text = format!(
            "with done as (update invoice set paid = true where customer = $1 and number = $2 and not paid
             returning extract(century from now()) as century, customer || '/' || number as key, cents)
             select key || '/' || {suffix}, cents from done {from}"
        );
        let log = grader::play_case(&lab, pay, &text, case.clone()).await.unwrap().unwrap();
        let why = steps(log.iter()).unwrap().pop().unwrap().violation;
        assert_eq!(why.map(|why| why.contains("from the clock")), is_wrong.then_some(true), "{text}");
    }
    lab.close().await;
}

#[tokio::test(flavor = "multi_thread")]
async fn a_failure_names_its_cause_and_not_a_similar_one() {
    let data = data_dir();
    let lab = lab(data.path()).await;
    let set = "redis.call('SET', KEYS[1], ARGV[1], 'NX', 'PX', ARGV[2]) then";
    for (slug, right, wrong, says) in [
        (
            "acquire",
            "return 0",
            "if redis.call('TTL', KEYS[1]) < 0 then redis.call('PEXPIRE', KEYS[1], 9000) end return 0",
            "gave the holder's key an expiry",
        ),
        (
            "acquire",
            set,
            "redis.call('SETNX', KEYS[1], ARGV[1]) then redis.call('PEXPIRE', KEYS[1], ARGV[2])",
            "0 counts as true",
        ),
        ("acquire", "'NX'", "'XX'", "With XX"),
        ("acquire", "'PX'", "'EX'", "count seconds"),
        (
            "acquire",
            set,
            "redis.call('SETNX', KEYS[1], ARGV[1]) == 1 then redis.call('EXPIRE', KEYS[1], ARGV[2])",
            " seconds",
        ),
        ("acquire", set, "redis.call('GET', KEYS[1]) == nil then", "not `nil`"),
        ("acquire", "ARGV[2]", "math.min(ARGV[2], 3600000)", "expires before the lease"),
        ("fence", "for share", "FOR KEY\nSHARE", "too weak"),
        ("fence", "for share", "and (true or exists (select from lock for update))", "did not reach the lock's row"),
        ("fence", "for share", "-- for share", "Nothing in your statement"),
        ("lease", "<= clock_timestamp()", "<= least(clock_timestamp(), $5)", "the caller's own clock"),
        ("renew", "'PEXPIRE'", "'EXPIRE'", "EXPIRE counts seconds"),
        ("renew", "'PEXPIRE', KEYS[1], ", "'PEXPIREAT', KEYS[1], ARGV[3] + ", "not the replica's clock"),
        ("optimistic", "version = $2", "version = $2 and state = 'free'", "matched no row"),
        ("optimistic", "version = $2", "state = 'due' and $2 = (select version from slot where id = $1)", "sub-select"),
    ] {
        let exercise = exercise(slug).unwrap();
        let graded = grade(&lab, exercise, exercise.model.replace(right, wrong).as_bytes()).await;
        let Graded::Failed(failure) = graded else { panic!("{wrong}: {graded:?}") };
        assert_eq!(failure.why.matches(says).count(), 1, "{wrong}: {}", failure.why);
    }
    lab.close().await;
}

#[tokio::test(flavor = "multi_thread")]
async fn the_feedback_says_that_a_persisted_key_has_no_expiry() {
    let data = data_dir();
    let lab = lab(data.path()).await;
    let release = exercise("release").unwrap();
    let wrong = release.model.replace("return 0", "redis.call('GETEX', KEYS[1], 'PERSIST') return 0");
    let graded = grade(&lab, release, wrong.as_bytes()).await;
    let Graded::Failed(failure) = graded else { panic!("{graded:?}") };
    assert!(failure.observed.contains("it has no expiry"), "{}", failure.observed);
    lab.close().await;
}

#[tokio::test(flavor = "multi_thread")]
async fn only_the_hints_name_the_solution() {
    let data = data_dir();
    let lab = lab(data.path()).await;
    for (slug, first_idea, solution) in [
        ("lease", ("clock_timestamp()", "now()"), "clock_timestamp"),
        ("optimistic", ("version = $2", "true"), "sub-select"),
        ("fence", ("for share", ""), "for share"),
    ] {
        let exercise = exercise(slug).unwrap();
        let graded = grade(&lab, exercise, exercise.model.replace(first_idea.0, first_idea.1).as_bytes()).await;
        let Graded::Failed(failure) = graded else { panic!("{slug}: {graded:?}") };
        let (task, _) = exercise.text.split_once(":::discussion").unwrap();
        for text in [task, exercise.starter, &failure.why] {
            assert!(!text.contains(solution), "{slug}: {text}");
        }
        assert!(exercise.hints.concat().contains(solution), "{slug}");
    }
    lab.close().await;
}

#[tokio::test(flavor = "multi_thread")]
async fn a_key_that_is_about_to_expire_is_drawn_with_its_remaining_time() {
    let data = data_dir();
    let lab = lab(data.path()).await;
    let acquire = exercise("acquire").unwrap();
    let case = course::homework::named_cases("acquire", "").into_iter().find(|case| case.name == "6-2").unwrap();
    // It looks at the key only after far more than the 10 ms.
    let slow = format!("for turn = 1, 20000000 do end\n{}", acquire.model);
    let log = grader::play_case(&lab, acquire, &slow, case).await.unwrap().unwrap();
    lab.close().await;
    let last = steps(log.iter()).unwrap().pop().unwrap();
    assert_eq!((last.violation, last.replies), (None, vec!["0".to_owned()]));
    assert!(last.store.records[0].fields.iter().any(|(_, value)| value == "in 10 ms"), "{:?}", last.store);
}
