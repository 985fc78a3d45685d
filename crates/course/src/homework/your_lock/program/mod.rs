//! The Python program that a learner takes home: a job around the three scripts of a lock that has passed.
//!
//! `job.py` and `aegis.toml` are whole files with the model's times, so that they can be linted and run as they are.

use domain::strategy::your_lock::Script;
use film::span;

use super::answer::LockAnswer;

const ADDED_MARK_NOTE: &str = "\nYour lock has no done mark. This job uses the mark \
    anyway, because without it a replica that gets the lock after the payment would pay again.\n";

/// The wait beside the test's lease of 6 s. It compares with that lease as the learner's wait does with theirs.
fn test_wait_seconds(lock: &LockAnswer) -> u64 {
    if lock.wait_ms == 0 {
        0
    } else if lock.wait_ms < lock.lease_ms {
        3
    } else {
        30
    }
}

/// The name and the content of each file in the program's folder.
pub fn files(lock: &LockAnswer) -> Vec<(String, String)> {
    let job = include_str!("job.py")
        .replace("\"LEASE_S\", 300,", &format!("\"LEASE_S\", {},", lock.lease_ms / 1000))
        .replace("\"WAIT_S\", 30,", &format!("\"WAIT_S\", {},", lock.wait_ms / 1000));
    let test = include_str!("aegis.toml").replace("WAIT_S=3", &format!("WAIT_S={}", test_wait_seconds(lock)));
    let mut files = vec![
        ("README.md".to_owned(), readme(lock)),
        ("job.py".to_owned(), job),
        ("aegis.toml".to_owned(), test),
        ("schema.sql".to_owned(), include_str!("schema.sql").to_owned()),
        ("requirements.txt".to_owned(), include_str!("requirements.txt").to_owned()),
    ];
    for script in Script::ALL {
        files.push((format!("{}.lua", script.name()), lock.scripts.text(script).to_owned()));
    }
    files
}

fn readme(lock: &LockAnswer) -> String {
    include_str!("README.md")
        .replace("{lease}", &span(lock.lease_ms))
        .replace("{wait}", &span(lock.wait_ms))
        .replace("{lease_s}", &(lock.lease_ms / 1000).to_string())
        .replace("{wait_s}", &(lock.wait_ms / 1000).to_string())
        .replace("{test_wait_s}", &test_wait_seconds(lock).to_string())
        .replace("{added_mark}", if lock.done_mark { "" } else { ADDED_MARK_NOTE })
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeMap;

    use super::*;
    use crate::homework::your_lock::EXERCISE;

    fn files_of(answer: &str) -> BTreeMap<String, String> {
        files(&LockAnswer::read(answer).unwrap()).into_iter().collect()
    }

    #[test]
    fn the_job_keeps_the_learners_times_and_its_test_scales_them_down() {
        for (lease_s, wait_s, in_test_s, readme_says) in [
            (300, 30, 3, "lease of 5 min and your wait of 30 s"),
            (60, 0, 0, "lease of 1 min and your wait of 0"),
            (60, 600, 30, "your wait of 10 min"),
        ] {
            let times = format!("lease_ms = {}\nwait_ms = {}", lease_s * 1000, wait_s * 1000);
            let files = files_of(&EXERCISE.model.replace("lease_ms = 300000\nwait_ms = 30000", &times));
            assert!(files["job.py"].contains(&format!("seconds(\"LEASE_S\", {lease_s},")));
            assert!(files["job.py"].contains(&format!("seconds(\"WAIT_S\", {wait_s},")));
            assert!(files["aegis.toml"].contains(&format!("PERIOD_S=10 LEASE_S=6 WAIT_S={in_test_s} ")));
            let readme = &files["README.md"];
            assert!(readme.contains(readme_says) && !readme.contains('{'), "{readme}");
        }
    }

    #[test]
    fn a_lock_without_the_done_mark_gets_the_same_job_and_is_told_so() {
        let model = files_of(EXERCISE.model);
        let old = files_of(&EXERCISE.model.replace("done_mark = true\n", ""));
        assert_eq!(old["job.py"], model["job.py"]);
        assert_eq!([&old, &model].map(|files| files["README.md"].contains(ADDED_MARK_NOTE)), [true, false]);
    }

    #[test]
    fn files_from_windows_give_the_same_program() {
        let marked = format!("\u{feff}{}", EXERCISE.model.replace("= '''\n", "= '''\n\u{feff}"));
        let mut files = files_of(&marked.replace('\n', "\r\n"));
        for text in files.values_mut() {
            *text = text.replace("\r\n", "\n");
        }
        assert_eq!(files, files_of(EXERCISE.model));
    }
}
