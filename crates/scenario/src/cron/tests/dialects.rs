use domain::catalog::{Dialect, Schedule};

use crate::cron::timetable::{Timetable, parse_time};
use crate::cron::{InvalidSchedule, parse, warnings};
use crate::{FileProblem, Scenario};

/// Computes the last column of `answers.tsv`.
fn answer(dialect: &str, cron: &str, zone: &str, start_s: &str) -> String {
    let dialect = Dialect::ALL.into_iter().find(|known| known.name() == dialect).unwrap();
    let timetable = match Timetable::in_dialect(cron, zone, dialect) {
        Ok(timetable) => timetable,
        Err(InvalidSchedule::NoDate(_)) => return "never".to_owned(),
        Err(_) => return "refused".to_owned(),
    };
    let end_ms = parse_time("2090-01-01").unwrap();
    let mut last_ms = start_s.parse::<i64>().unwrap() * 1000;
    let times = timetable.times_after(last_ms).take(6).take_while(|ms| *ms <= end_ms);
    let gaps: Vec<String> = times.map(|ms| ((ms - std::mem::replace(&mut last_ms, ms)) / 1000).to_string()).collect();
    if gaps.is_empty() { "never".to_owned() } else { gaps.join(" ") }
}

#[test]
fn spring_and_quartz_fire_like_their_libraries() {
    let answers = std::fs::read_to_string(concat!(env!("CARGO_MANIFEST_DIR"), "/src/cron/tests/answers.tsv")).unwrap();
    assert!(answers.lines().count() >= 1200);
    let wrong = answers.lines().filter_map(|line| {
        let [dialect, cron, zone, start_s, expected] = line.split('\t').collect::<Vec<_>>()[..] else {
            panic!("{line}")
        };
        let found = answer(dialect, cron, zone, start_s);
        (found != expected).then(|| format!("{line}\tfound {found}\n"))
    });
    let wrong: String = wrong.collect();
    assert!(wrong.is_empty(), "{wrong}");
}

fn warned(cron: &str, time_zone: &str, dialect: Dialect) -> String {
    let schedule = Schedule { time_zone: time_zone.to_owned(), dialect, ..Schedule::new("a", cron) };
    Timetable::of(&schedule).unwrap();
    warnings(&schedule, parse_time("2027-01-01").unwrap()).iter().map(|warning| format!("{warning}\n")).collect()
}

#[test]
fn expression_without_a_dialect_warns_where_another_would_fire_at_other_times() {
    for (cron, zone, scheduler, difference) in [
        ("0 0 0 13 * FRI", "UTC", "Spring", "does not fire on Fri 2027-01-08 00:00:00"),
        ("0 0 0 * * */2", "UTC", "Spring", "does not fire on Sat 2027-01-02"),
        ("0 15 10 ? * 2-6", "UTC", "Quartz", "does not fire on Sat 2027-01-02"),
        ("0 15 10 ? * 6#3", "UTC", "Quartz", "fires on Fri 2027-01-15"),
        ("0 30 2 * * *", "Europe/Berlin", "Spring", "does not fire on Sun 2027-03-28 03:00:00 +02:00"),
        ("0 0 0-23 * * *", "Europe/Berlin", "Spring", "fires on Sun 2027-10-31 02:00:00 +01:00"),
        ("* * * * * ?", "Europe/Berlin", "Quartz", "does not fire on Sun 2027-10-31 02:"),
    ] {
        let text = warned(cron, zone, Dialect::Default);
        let expected = format!("{scheduler} reads this expression differently: it {difference}");
        assert!(text.contains(&expected), "{cron}: {text}");
        assert_eq!(warned(cron, zone, Dialect::Cron), "", "{cron}");
    }
    for cron in [
        "0 0 13 * +FRI",
        "0 0 */2 * FRI",
        "0 0 13 * *",
        "0 0 9 ? * MON-FRI",
        "*/5 * * * * *",
        "@daily",
        "@every 5s",
        "0 0 0 29 2 ?",
    ] {
        assert_eq!(warned(cron, "Europe/Berlin", Dialect::Default), "", "{cron}");
    }
}

#[test]
fn day_and_weekday_in_five_fields_warn_about_celery_and_apscheduler() {
    for cron in ["0 9 13 * fri", "CRON_TZ=Asia/Tokyo 0 9 13 * fri"] {
        let text = warned(cron, "Asia/Tokyo", Dialect::Default);
        assert!(text.contains("Celery and APScheduler") && text.contains("Fri 2027-08-13 09:00:00 +09:00"), "{text}");
        assert_eq!(warned(cron, "Asia/Tokyo", Dialect::Cron), "");
    }
}

#[test]
fn valid_schedules_that_mislead_get_a_warning() {
    for (cron, zone, dialect, warning) in [
        ("0 0 9 ? * MONDAY-FRIDAY", "UTC", Dialect::Quartz, "Quartz ignores `DAY-FRIDAY`"),
        ("0 0 9 1 JAN/3 ?", "UTC", Dialect::Quartz, "Quartz ignores `/3`"),
        ("0 0 9 * * ? 2005", "UTC", Dialect::Quartz, "no further fire times"),
        ("0 9 * * *", "Etc/GMT+8", Dialect::Cron, "Etc/GMT+8 is UTC-08:00"),
    ] {
        assert!(warned(cron, zone, dialect).contains(warning), "{cron}");
    }
    assert_eq!(warned("0 0 9 ? * MONDAY", "UTC", Dialect::Quartz), "");
}

#[test]
fn refusals_name_the_field_or_the_scheduler() {
    for (dialect, cron, message) in [
        (Dialect::Spring, "0 0 9 * * MON-FRY", "`MON-FRY` is not a valid day of the week in Spring"),
        (Dialect::Spring, "0 9 * * *", "must have six fields"),
        (Dialect::Spring, "0 9 * * *", "put \"0 \" in front"),
        (Dialect::Quartz, "0 9 * * *", "put \"0 \" in front"),
        (Dialect::Spring, "0 0 0 30 2 *", "no date matches all of `30 2 *`"),
        (Dialect::Quartz, "0 0 9 * * MON", "needs `?`"),
        (Dialect::Quartz, "0 0 9 ? * 0", "`0` is not a valid day of the week in Quartz"),
        (Dialect::Default, "0 15 10 * * ? *", "comes from Quartz, which accepts it, set the dialect to `quartz`"),
    ] {
        let error = Timetable::in_dialect(cron, "UTC", dialect).err().unwrap().to_string();
        assert!(error.contains(message), "{cron}: {error}");
    }
}

#[test]
fn edit_is_checked_against_the_dialect_and_expression_that_it_keeps() {
    let edited = |change: &str| {
        let text = format!(
            "name = 'x'\ntitle = 'x'\nschedule = [{{ name = 'a', cron = '0 0 9 ? * 2 *', dialect = 'quartz' }}]\n\
             step = [{{ schedule = {{ edit = 'a', {change} }} }}]"
        );
        Scenario::parse(&text).err().map(|problems| FileProblem::render_all(&problems, "x")).unwrap_or_default()
    };
    assert_eq!(edited("cron = '0 0 22-2 * * ? *'"), "");
    assert_eq!(edited("cron = '0 9 * * *', dialect = 'default'"), "");
    assert!(edited("cron = '0 9 * * *'").contains("a Quartz expression must have"));
    assert!(edited("dialect = 'spring'").contains("a Spring expression must have"));
    assert!(parse("schedule = [{ name = 'send-digests', dialect = 'quartz' }]").is_err());
}
