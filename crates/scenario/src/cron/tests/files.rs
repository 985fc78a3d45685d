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
fn another_file_gets_one_message_that_names_a_line_and_quotes_nothing() {
    for (text, line) in [
        ("on:\n  schedule:\n    - cron: '45 3 2 * *'\nenv:\n  KEY: hunter2", 1),
        ("class Job {\n/*\n * 0 0 * * * hunter2\n */\n@Scheduled(cron = \"0 0 * * * *\")\n}", 1),
        ("# settings\r\nspring.datasource.password=hunter2\r\njob.cron=0 0 * * * *", 2),
        ("import celery\n@hunter2\ndef job(): pass", 1),
        ("#!/bin/sh\nKEY=hunter2\nmysql -phunter2 -u a b", 3),
    ] {
        let skipped = crontab::read(text, "UTC", &[]).skipped;
        let [(number, why)] = &skipped[..] else { panic!("{text}: {skipped:?}") };
        assert!(*number == line && why.contains("not a crontab") && !why.contains("hunter2"), "{text}: {why}");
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
