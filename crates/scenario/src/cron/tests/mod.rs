mod dialects;
mod files;
mod pasted;

use domain::catalog::*;
use proptest::prelude::*;
use proptest::test_runner::RngSeed;

use super::timetable::{Timetable, parse_time};
use super::zone::Zone;
use crate::Scenario;
use crate::cron::{InvalidSchedule, crontab, to_toml};
use crate::read::schedule::parse;

fn in_berlin(cron: &str, from: &str, count: usize) -> Vec<String> {
    Timetable::new(cron, "europe/berlin").unwrap().preview(parse_time(from).unwrap(), count)
}

#[test]
fn fixed_time_fires_once_when_the_clocks_change() {
    assert_eq!(
        in_berlin("30 2,14 * * *", "2027-03-28", 2),
        ["Sun 2027-03-28 03:00:00 +02:00 (clocks went forward 60 min)", "Sun 2027-03-28 14:30:00 +02:00"]
    );
    assert_eq!(
        in_berlin("30 2,14 * * *", "2027-10-31", 2),
        ["Sun 2027-10-31 02:30:00 +02:00", "Sun 2027-10-31 14:30:00 +01:00 (clocks went back 60 min)"]
    );
}

#[test]
fn errors_name_the_mistake() {
    for (cron, zone, message) in [
        ("0 0 31 2 *", "UTC", "never fires, because month `2` has no day `31`"),
        ("0 6 * * * /bin/backup", "UTC", "leave the command out and write only `0 6 * * *`"),
        ("0 6 * * mon root monitor --all", "UTC", "write only `0 6 * * mon`"),
        ("@daily backup", "UTC", "write only `@daily`"),
        ("0 24 * * *", "UTC", "`24` is not a valid hour"),
        (", * * * *", "UTC", "`,` is not a valid minute"),
        ("*/0 * * * *", "UTC", "`*/0` is not a valid minute"),
        ("0 9 * * 1 Asia/Tokyo", "Europe/Paris", "names the time zone Asia/Tokyo"),
        ("0 9 * * 1–5", "UTC", "the character – is not allowed"),
        ("“0 9 * * *”", "UTC", "the character “ is not allowed"),
        ("* * * *", "UTC", "this one has 4"),
        ("@reboot", "UTC", "no fire times"),
        ("@DAILY", "Tokyo", "did you mean `Asia/Tokyo`"),
    ] {
        let error = Timetable::new(cron, zone).err().unwrap().to_string();
        assert!(error.contains(message), "{cron}: {error}");
    }
}

#[test]
fn crontab_from_windows_is_imported_and_skipped_lines_are_listed() {
    let text = "# jobs\r\nB=/opt/backup.sh\r\n0 1 * * * $B --password=x\r\nCRON_TZ = “Asia/Tokyo”\r\n\
        @daily\troot cd /srv && python3 send_mail.py\r\n@reboot start\r\nCRON_TZ=Mars/Base\r\n0 2 * * * lost\r\n";
    let Imported { schedules, skipped, notes } = crontab::read(text, "UTC", &[Schedule::new("backup", "@daily")]);
    let mail = Schedule { time_zone: "Asia/Tokyo".to_owned(), ..Schedule::new("send-mail", "@daily") };
    assert_eq!(schedules, [Schedule::new("backup-2", "0 1 * * *"), mail]);
    assert_eq!(skipped.iter().map(|(line, _)| *line).collect::<Vec<_>>(), [6, 8]);
    assert!(matches!(&notes[..], [(4, note)] if note.contains("Debian")), "{notes:?}");
}

#[test]
fn skipped_crontab_lines_name_the_mistake() {
    for (line, message) in [
        ("0 9 1, 15 * * job.sh", "remove the space"),
        ("O 2 * * * job", "not a valid minute"),
        ("0 2 * * /bin/job", "five time fields"),
        ("0 9 * * *", "no command"),
        ("@daily root", "no command"),
        ("0 0 9 * * FRI-MON /opt/weekend.sh", "six time fields"),
        ("0 0 9 * * monday /opt/weekly.sh", "six time fields"),
        ("0 0 9 * * mon-fry /opt/daily.sh", "six time fields"),
        ("0 12 * * ? * job", "six time fields"),
        ("H 4 * * * job", "not a valid minute"),
        ("CRON_TZ=Asia/Tokyo 30 4 * * * job", "a line of its own"),
        ("CRON_TZ=GMT+8\n0 9 * * * job", "east or west"),
        ("0 9 * * * # backup", "no command"),
    ] {
        let skipped = crontab::read(line, "UTC", &[]).skipped;
        assert!(skipped[0].1.contains(message), "{skipped:?}");
    }
}

#[test]
fn job_of_a_task_runner_is_named_after_its_task() {
    let text = "@daily python manage.py send_invoices\n@daily php artisan queue:prune\n\
        @daily bundle exec rake db:cleanup\n@daily npm run report\n@daily ./run.sh";
    let names: Vec<String> = crontab::read(text, "UTC", &[]).schedules.into_iter().map(|job| job.name).collect();
    assert_eq!(names, ["send-invoices", "queue-prune", "db-cleanup", "report", "run"]);
}

#[test]
fn job_is_named_after_the_program_that_does_the_work() {
    for (command, name) in [
        ("root if [ -x /opt/rotate ]; then /opt/rotate; fi", "rotate"),
        ("root command -v sample > /dev/null && sample 1", "sample"),
        (r"/bin/bash -l -c 'cd /srv/app && bin/rails runner -e production '\''Purge.run'\'''", "purge"),
        ("deploy . /home/deploy/.profile && mailer send", "mailer"),
        ("deploy /usr/local/bin/sync-stock", "sync-stock"),
        ("root test -x /usr/sbin/anacron || ( cd / && run-parts /etc/cron.daily )", "run-parts"),
        ("sudo -u shop python3.12 -u report.py 2>&1", "report"),
        ("su - shop -c 'export A=1; nohup prune'", "prune"),
        ("flock -w 10 /run/lock/pay /srv/payout", "payout"),
        ("CRONLOCK_PORT=6380 cronlock /srv/payout", "payout"),
        ("deploy consul lock -n 1 -name nightly jobs/pay /srv/payout.sh", "payout"),
        ("etcdctl --endpoints etcd:2379 lock --ttl 30 pay -- python3 payout.py", "payout"),
        ("consul snapshot save /backup/state", "consul"),
        ("find . -name '*.tmp' -delete", "find"),
        ("logrotate /etc/logrotate.conf", "logrotate"),
        ("with-lock /run/lock/a /usr/bin/php /srv/mail.php", "mail"),
        ("/opt/backup-wrapper.sh full > /var/log/out", "backup"),
        ("stats /opt/stats/cronic /opt/stats/collect-wrapper.py 4", "collect"),
        ("find /var/lib/php -mtime +1 -delete", "find"),
        ("shop curl -fsS https://shop.example/api/v2/send-mail/", "send-mail"),
        ("/usr/bin/wget -qO /dev/null 'https://me:secret@shop.example/expire.php?key=a/secret&all'", "expire"),
        ("curl https://shop.example/reindex/Zk3x9/secret", "reindex"),
        ("curl https://shop.example/qwhfkzuvnbxmdlrpt", "curl"),
        ("curl https://shop.example", "curl"),
        ("backup.sh --lock /run/a.lock /srv/data", "backup"),
        ("israel /usr/bin/report UTC", "report"),
        ("apache cd /srv; python26 manage.py cron count_apples", "count-apples"),
        ("python manage.py cron --all", "cron"),
        ("deploy docker exec -it -u www -e 'KEY=my secret' shop php artisan mail:send", "mail-send"),
        ("docker compose -f /srv/shop.yml exec -T db pg_dump shop", "pg-dump"),
        ("docker exec $(docker ps -qf name=shop) prune", "prune"),
        ("docker run --rm -v /a:/b shop/backup:2", "backup"),
        ("kubectl -n shop exec deploy/web -c app -- reindex", "reindex"),
        ("docker system prune", "docker"),
        ("java -cp app.jar com.shop.Billing", "billing"),
        ("etc/rotate", "rotate"),
        ("sat-solver", "sat-solver"),
        ("/opt/mon", "mon"),
    ] {
        let imported = crontab::read(&format!("0 1 * * * {command}"), "UTC", &[]);
        assert_eq!(imported.schedules, [Schedule::new(name, "0 1 * * *")], "{command}");
    }
}

#[test]
fn script_with_a_generic_name_is_named_after_its_argument() {
    for (command, name) in [
        ("/srv/script/run_rake mail:deliver", "mail-deliver"),
        ("/srv/script/run_script watch_load", "watch-load"),
        ("./run.sh STAGE=live python3 jobs/purge.py --all", "purge"),
        ("shop /usr/local/bin/cron-task reindex > /var/log/out", "reindex"),
        ("/srv/run_backup full", "run-backup"),
        ("/srv/run_script > out", "run-script"),
        // Each of these arguments may be a secret.
        ("/srv/run_script --password secret", "run-script"),
        ("/srv/run_script hunter2", "run-script"),
        ("/srv/run_script KEY='my secret'", "run-script"),
        ("/srv/run_script $KEY", "run-script"),
        ("/srv/run_script https://shop.example/Zk3x9/secret", "run-script"),
    ] {
        let imported = crontab::read(&format!("KEY=secret\n0 1 * * * {command}"), "UTC", &[]);
        assert_eq!(imported.schedules, [Schedule::new(name, "0 1 * * *")], "{command}");
    }
}

#[test]
fn other_job_at_the_same_times_is_no_duplicate() {
    let guarded = |job: &str| format!("*/5 * * * * root if [ -x /opt/{job} ]; then /opt/{job}; fi\n");
    let first = crontab::read(&guarded("a"), "UTC", &[]).schedules;
    assert_eq!(crontab::read(&guarded("b"), "UTC", &first).schedules, [Schedule::new("b", "*/5 * * * *")]);
}

#[test]
fn only_the_same_command_at_the_same_times_is_a_duplicate() {
    let mut catalog = Vec::new();
    let mut hashes = crontab::Hashes::new();
    for (text, added) in [
        ("@daily /opt/backup --db shop", 1),
        ("MAILTO=ops\n@daily  /opt/backup\t--db shop # again", 0),
        ("@daily /opt/backup --db crm", 1),
        ("@daily /srv/backup --db shop", 1),
        ("@hourly /opt/backup --db shop", 1),
        ("DB=a\n@daily /opt/backup $DB", 1),
        ("DB=b\n@daily /opt/backup $DB", 1),
        ("@daily /opt/backup --db crm\n@daily /opt/backup --db shop", 0),
    ] {
        let imported = crontab::read_new(text, "UTC", &catalog, &mut hashes);
        assert_eq!(imported.schedules.len(), added, "{text}");
        catalog.extend(imported.schedules);
    }
}

#[test]
fn job_that_looks_like_a_schedule_without_a_hash_is_imported_with_a_warning() {
    let imported = crontab::read("@daily backup --db crm", "UTC", &[Schedule::new("backup", "@daily")]);
    assert_eq!(imported.schedules, [Schedule::new("backup-2", "@daily")]);
    assert!(matches!(&imported.notes[..], [(1, note)] if note.contains("as the schedule backup;")), "{imported:?}");
}

#[test]
fn mistyped_weekday_is_not_taken_for_a_command() {
    for weekday in ["FRI-MON", "MON-FRY", "mon-fry", "fry", "Mo-Fr", "thurs", "wensday", "MON,WEN", "weekdays"] {
        let error = Timetable::new(&format!("0 0 9 * * {weekday}"), "UTC").err().unwrap().to_string();
        assert!(error.contains("not a valid day of the week"), "{weekday}: {error}");
    }
}

#[test]
fn full_names_and_a_zone_prefix_are_read() {
    let first =
        |cron: &str| Timetable::new(cron, "UTC").unwrap().preview(parse_time("2027-01-01").unwrap(), 1).concat();
    assert_eq!(first("0 9 * * monday"), "Mon 2027-01-04 09:00:00 +00:00");
    assert_eq!(first("0 0 9 * February Tuesday-THURSDAY"), "Tue 2027-02-02 09:00:00 +00:00");
    assert_eq!(first("CRON_TZ=Asia/Tokyo 30 04 * * *"), "Sat 2027-01-02 04:30:00 +09:00");

    let catalog = |zone: &str| parse(&format!("[[schedule]]\nname = 'a'\ncron = 'TZ=Asia/Tokyo @daily'\n{zone}"));
    let in_tokyo = Schedule { time_zone: "Asia/Tokyo".to_owned(), ..Schedule::new("a", "@daily") };
    assert_eq!(catalog("").unwrap(), [in_tokyo]);
    assert!(catalog("time_zone = 'Europe/Berlin'").is_err());
}

#[test]
fn zone_after_the_fields_is_named_where_it_cannot_be_read() {
    for fields in ["0 22 * * *", "0 0 22 ? * MON", "0 0 22 * * ? 2030", "@daily", "@every 1h", "@every 1h +5m"] {
        for zone in ["Europe/Zagreb", "europe/zagreb", "(Europe/Zagrb)", "in Zagreb", "utc", "CEST", "GMT+2", "+02:00"]
        {
            let cron = format!("{fields} {zone}");
            let is_sidekiqs = ["europe/zagreb", "utc"].contains(&&*zone.to_lowercase());
            let is_read = |dialect: &Dialect| is_sidekiqs && matches!(dialect, Dialect::Default | Dialect::Cron);
            for dialect in Dialect::ALL.into_iter().filter(|dialect| !is_read(dialect)) {
                let error = Timetable::in_dialect(&cron, "UTC", dialect).err();
                assert!(matches!(error, Some(InvalidSchedule::HasZone(_))), "{cron}: {error:?}");
            }
            let skipped = crontab::read(&format!("{cron} backup.sh"), "UTC", &[]).skipped;
            assert!(matches!(&skipped[..], [(1, why)] if why.contains("CRON_TZ")), "{cron}: {skipped:?}");
        }
    }
    for cron in ["0 22 * * * +2", "0 22 * * * TZ=Europe/Zagreb"] {
        assert!(matches!(Timetable::new(cron, "UTC"), Err(InvalidSchedule::HasZone(_))), "{cron}");
    }
    assert!(Timetable::new("0 0 9 1 * +1", "UTC").is_ok());
}

#[test]
fn zone_of_a_command_gets_a_warning() {
    let imported = crontab::read("0 22 * * * TZ=Europe/Zagreb backup.sh", "UTC", &[]);
    assert_eq!(imported.schedules, [Schedule::new("backup", "0 22 * * *")]);
    assert!(matches!(&imported.notes[..], [(1, note)] if note.contains("fires in UTC")), "{imported:?}");
}

#[test]
fn imported_interval_keeps_its_offset() {
    assert_eq!(crontab::read("@every 45s +15s poll", "UTC", &[]).schedules, [Schedule::new("poll", "@every 45s +15s")]);
}

#[test]
fn job_is_recognised_under_another_name() {
    let mut hashes = crontab::Hashes::new();
    crontab::read_new("@daily backup", "UTC", &[], &mut hashes);
    let mut renamed = [("old".to_owned(), hashes["backup"].clone())].into();
    assert_eq!(
        crontab::read_new("@daily backup", "UTC", &[Schedule::new("old", "@daily")], &mut renamed).schedules,
        []
    );
}

#[test]
fn manifest_is_refused_once_but_a_job_may_mention_one() {
    let skipped = crontab::read("apiVersion: batch/v1\r\nkind: CronJob\r\nspec:\r\n", "UTC", &[]).skipped;
    assert!(matches!(&skipped[..], [(1, why)] if why.contains("not a crontab")), "{skipped:?}");
    assert_eq!(crontab::read(r#"@daily post '{"apiVersion":"v1","kind":"Pod"}'"#, "UTC", &[]).skipped, []);
}

#[test]
fn offsets_are_read_as_in_java() {
    for (written, name) in [
        ("GMT+8", "UTC+08:00"),
        ("utc +5:30", "UTC+05:30"),
        ("-0330", "UTC-03:30"),
        ("UTC−03:00", "UTC-03:00"),
        ("Etc/GMT+8", "Etc/GMT+8"),
    ] {
        assert_eq!(Zone::parse(written).unwrap().to_string(), name);
        assert_eq!(Zone::parse(name), Zone::parse(written));
    }
}

#[test]
fn offset_of_a_time_needs_no_colon() {
    assert_eq!(parse_time("2027-03-28T02:30:00+0200").unwrap(), parse_time("2027-03-28T00:30:00Z").unwrap());
}

#[test]
fn step_beyond_its_field_gets_a_warning() {
    for (cron, is_long) in
        [("*/90 * * * *", true), ("0 0 */36 * * *", true), ("*/60 * * * *", false), ("0 */36 * * * *", false)]
    {
        let warnings = super::warnings(&Schedule::new("a", cron), 0);
        assert_eq!(warnings.iter().any(|one| matches!(one, super::Warning::LongStep { .. })), is_long, "{cron}");
    }
}

#[test]
fn zone_is_suggested_only_beyond_doubt() {
    for (written, meant) in
        [("Europe/Berln", "Europe/Berlin"), ("new york", "America/New_York"), ("Aisa/Tokyo", "Asia/Tokyo")]
    {
        assert!(Zone::parse(written).unwrap_err().to_string().contains(&format!("did you mean `{meant}`")));
    }
    for written in
        ["IST", "PST", "Asia/Mumbai", "Asia/Delhi", "America/Dallas", "GMT+25", "GMT+5:3", "Etc/GMT+15", "GMT8"]
    {
        let error = Zone::parse(written).unwrap_err().to_string();
        assert!(!error.contains("did you mean"), "{error}");
    }
}

#[test]
fn scenario_keeps_its_catalog_when_it_is_written_and_read() {
    let text = r#"name = "x"
        title = "x"
        setup = { start_time = 2027-01-01T00:00:00Z, replica.B.zone_rules = { UTC = "Asia/Tokyo" } }
        schedule = [{ name = "send-digests" }, { name = "Mail", cron = "@daily", dialect = "spring", misfire_grace_ms = 5000, work_ms = 7, misfire = "all", paused = true }]
        step = [{ schedule = { edit = "mail", work_ms = "default", misfire_grace_ms = "default", dialect = "default", to = "A" } }, { time = "2027-01-02" }]"#;
    let scenario = Scenario::parse(text).unwrap();
    let again = Scenario::parse(&scenario.to_toml()).unwrap();
    assert_eq!((&again.setup, &again.steps[0].action), (&scenario.setup, &scenario.steps[0].action));
    assert_eq!(again.setup.schedules[1].misfire, Misfire::All);
}

#[test]
fn impossible_changes_are_refused() {
    let one = || vec![Schedule::new("a", "@daily")];
    assert_eq!(apply(one(), &[Change::Delete("a".into())]), Err(CatalogError::Empty));
    assert_eq!(apply(one(), &[Change::adding(&one()[0])]), Err(CatalogError::Exists("a".into())));
    assert_eq!(apply(one(), &[Change::Add("b".into(), Edit::default())]), Err(CatalogError::NoExpression("b".into())));
}

proptest! {
    #![proptest_config(ProptestConfig { rng_seed: RngSeed::Fixed(1), ..ProptestConfig::default() })]

    #[test]
    fn any_crontab_gives_a_valid_catalog(text in r"((([*1-5] ){4}[*1-7]|([*0-9,/LW#é-]{1,4} ){5}|@daily) \PC{0,40}\n){0,30}") {
        prop_assume!(crontab::check_format(&text).is_ok());
        let imported = crontab::read(&text, "UTC", &defaults());
        prop_assert_eq!(imported.schedules.len() + imported.skipped.len(), text.lines().filter(|line| !line.starts_with('#')).count());
        let catalog = apply(defaults(), &imported.schedules.iter().map(Change::adding).collect::<Vec<_>>()).unwrap();
        prop_assert_eq!(parse(&to_toml(&catalog)).unwrap(), catalog);
    }

    #[test]
    fn any_text_is_read_or_refused(cron in r"(([*?0-9,/LW#é-]{1,4}|MON|JAN) ){5,7}|@every [0-9.hmsé+ ]{0,30}", zone in r"UTC|(GMT)?[+é-][0-9:é]{0,6}") {
        for dialect in Dialect::ALL {
            let next = Timetable::in_dialect(&cron, &zone, dialect).ok().and_then(|timetable| timetable.after(0));
            prop_assert!(next.is_none_or(|ms| ms > 0));
        }
    }

    #[test]
    fn searching_back_finds_the_times_of_searching_ahead(
        cron in r"(0|\*/20) (30|\*/20) (2|\*) (\*|L) \* \?",
        day in "2027-03-28|2027-10-31",
        ms in -20_000_000..20_000_000_i64,
    ) {
        let now_ms = parse_time(&day).unwrap() + ms;
        // A CronJob has no seconds.
        for dialect in Dialect::ALL.into_iter().filter(|dialect| *dialect != Dialect::Kubernetes) {
            let timetable = Timetable::in_dialect(&cron, "Europe/Berlin", dialect).unwrap();
            let last_ms = timetable.at_or_before(now_ms).unwrap();
            prop_assert!(last_ms <= now_ms && timetable.after(last_ms - 1) == Some(last_ms));
            prop_assert_eq!(timetable.after(last_ms), timetable.after(now_ms));
        }
    }

    #[test]
    fn wildcard_keeps_even_gaps_through_clock_changes(day in "2027-03-28|2027-10-31", ms in -20_000_000..20_000_000_i64) {
        let now_ms = parse_time(&day).unwrap() + ms;
        let next = Timetable::new("*/20 * * * *", "Europe/Berlin").unwrap().after(now_ms);
        prop_assert_eq!(next, Some((now_ms / 1_200_000 + 1) * 1_200_000));
    }
}
