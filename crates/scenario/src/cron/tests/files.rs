//! Which files the import takes for a crontab, and what it says about the others.

use domain::catalog::defaults;

use crate::cron::crontab;

#[test]
fn fifty_jobs_fit_beside_the_schedules_of_the_lab() {
    let text: String = (0..50).map(|minute| format!("{minute} 3 * * * backup.sh\n")).collect();
    let imported = crontab::read(&text, "UTC", &defaults());
    assert_eq!(imported.skipped, []);
    assert_eq!(imported.schedules[49].name, "backup-50");
}

#[test]
fn another_file_gets_one_message_that_names_it_and_quotes_nothing() {
    for (text, name) in [
        ("on:\n  schedule:\n    - cron: '45 3 2 * *'\nenv:\n  KEY: hunter2", "GitHub Actions"),
        ("class Job {\n/*\n * 0 0 * * * hunter2\n */\n@Scheduled(cron = \"0 0 * * * *\")\n}", "Spring source"),
        ("\u{feff}spring.datasource.password=hunter2\r\njob.cron=0 0 * * * *", "Spring configuration"),
        ("db.password=hunter2\njob.cron=0 0 * * * *", "settings"),
        ("jobs:\n  password: hunter2", "YAML"),
        ("{\n\"key\": \"hunter2\"\n}", "JSON"),
        ("<job key=\"hunter2\"/>", "XML"),
        ("import celery\n@hunter2\ndef job(): pass", "source code"),
        ("[Unit]\nDescription=hunter2\n[Timer]\nOnCalendar=daily", "systemd"),
        ("TZ=UTC\nPASSWORD=hunter2", "variables"),
        ("#!/bin/sh\nmysql -phunter2 -u a b", "script"),
        ("hunter2 is the key to it", "not a crontab"),
    ] {
        let skipped = crontab::read(text, "UTC", &[]).skipped;
        assert!(
            matches!(&skipped[..], [(1, why)] if why.contains(name) && !why.contains("hunter2")),
            "{text}: {skipped:?}"
        );
    }
}

#[test]
fn a_stray_line_of_a_crontab_is_skipped_without_being_quoted() {
    for line in ["hunter2 is the key to it", "0 1 * * PASSWORD=hunter2 dump", "export KEY=hunter2"] {
        let imported = crontab::read(&format!("{line}\n@daily backup"), "UTC", &[]);
        assert_eq!(imported.schedules.len(), 1);
        assert!(matches!(&imported.skipped[..], [(1, why)] if !why.contains("hunter2")), "{imported:?}");
    }
}
