//! Dates, and what people paste from Sidekiq, Celery, a CronJob and a crontab.

use domain::action::Action;
use domain::catalog::Dialect;

use crate::Scenario;
use crate::cron::crontab;
use crate::cron::timetable::{Timetable, parse_time};

fn times(dialect: Dialect, cron: &str, zone: &str, from: &str, count: usize) -> Vec<String> {
    let timetable = Timetable::in_dialect(cron, zone, dialect).unwrap();
    let lines = timetable.preview(timetable.preview_start_ms(from).unwrap(), count);
    lines.iter().map(|line| format!("{} {}", &line[9..20], &line[24..30])).collect()
}

#[test]
fn a_date_begins_at_midnight_in_the_zone_of_the_schedule() {
    let sydney = times(Dialect::Spring, "0 30 2 * * *", "Australia/Sydney", "2027-04-04", 2);
    assert_eq!(sydney, ["04-04 02:30 +11:00", "04-04 02:30 +10:00"]);
    assert_eq!(times(Dialect::Spring, "0 30 23 * * *", "America/New_York", "2027-03-12", 1), ["03-12 23:30 -05:00"]);
    assert_eq!(times(Dialect::Cron, "0 0 * * *", "Asia/Tokyo", "2027-03-12", 1), ["03-12 00:00 +09:00"]);
    // That day has no midnight.
    assert_eq!(times(Dialect::Cron, "0 * * * *", "America/Havana", "2027-03-14", 1), ["03-14 01:00 -04:00"]);
}

#[test]
fn the_dates_of_a_scenario_begin_at_midnight_in_the_zone_of_its_schedule() {
    let text = r#"
        name = "dates"
        title = "Dates"
        schedule = [{ name = "pay", cron = "0, 30 2 * * * Asia/Tokyo" }]
        step = [{ time = "2027-05-04" }]
        setup = { start_time = 2027-05-03 }"#;
    let scenario = Scenario::parse(text).unwrap();
    let schedule = &scenario.setup.schedules[0];
    assert_eq!((&*schedule.cron, &*schedule.time_zone), ("0,30 2 * * *", "Asia/Tokyo"));

    let Action::Time(time) = &scenario.steps[0].action else { panic!("{scenario:?}") };
    assert_eq!(parse_time(time), parse_time("2027-05-04T00:00:00+09:00"));
    assert_eq!(parse_time(scenario.setup.start_time.as_ref().unwrap()), parse_time("2027-05-03T00:00:00+09:00"));
}

#[test]
fn sidekiqs_zone_and_celerys_list_are_read() {
    assert_eq!(times(Dialect::Default, "0 6 * * * Europe/Paris", "UTC", "2027-07-01", 1), ["07-01 06:00 +02:00"]);
    let list = times(Dialect::Default, "0, 20, 40 * * * *", "UTC", "2027-07-01", 3);
    assert_eq!(list, ["07-01 00:00 +00:00", "07-01 00:20 +00:00", "07-01 00:40 +00:00"]);
    assert!(Timetable::in_dialect("0 0, 20 * * * *", "UTC", Dialect::Spring).is_err(), "Spring refuses it");
}

#[test]
fn a_cronjob_follows_the_clock_and_fires_on_either_day() {
    let berlin = |from| times(Dialect::Kubernetes, "30 2 * * *", "Europe/Berlin", from, 2);
    assert_eq!(berlin("2027-03-28"), ["03-29 02:30 +02:00", "03-30 02:30 +02:00"]);
    assert_eq!(berlin("2027-10-31"), ["10-31 02:30 +02:00", "10-31 02:30 +01:00"]);

    let either = times(Dialect::Kubernetes, "0 6 */10 ? mon", "UTC", "2027-01-02", 2);
    assert_eq!(either, ["01-04 06:00 +00:00", "01-11 06:00 +00:00"]);
    for cron in ["0 0 6 * * 1", "0 6 * * 7", "0 6 L * *", "0 6 * * mon#2", "0 6 * * monday"] {
        assert!(Timetable::in_dialect(cron, "UTC", Dialect::Kubernetes).is_err(), "{cron}");
    }
}

#[test]
fn a_job_is_named_after_its_task_and_not_after_a_loader_or_a_dispatcher() {
    let text = "0 2 * * * cd /srv && node --import tsx bin/run-task.ts mail:send\n\
                5 2 * * * npx tsx bin/run-task.ts files:purge\n\
                0 3 * * * shop-cron publish\n\
                0 4 * * * shop-cron report\n";
    let names: Vec<String> = crontab::read(text, "UTC", &[]).schedules.into_iter().map(|job| job.name).collect();
    assert_eq!(names, ["mail-send", "files-purge", "publish", "report"]);
}
