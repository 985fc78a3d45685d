//! Reads an answer: `[settings]` with `lease_ms`, `wait_ms` and `done_mark`, and `[scripts]` with `acquire`, `release` and
//! `renew`.

use domain::strategy::your_lock::{Script, Scripts};
use scenario::read::node::{Node, Table};
use scenario::read::problems::Problems;
use scenario::read::values;

use crate::homework::lua::{LuaExercise, split};
use crate::homework::{Language, Mistake, acquire, release, renew, toml_answer};

pub const LEASES_MS: [u64; 3] = [60_000, 300_000, 3_600_000];
/// The page does not offer the last of these.
pub const WAITS_MS: [u64; 3] = [0, 30_000, 600_000];

/// The learner's submission to the exercise `your-lock`: three Redis scripts and the lock's settings.
#[derive(Clone, Debug)]
pub struct LockAnswer {
    pub lease_ms: u64,
    /// How long a replica may wait for the lock.
    pub wait_ms: u64,
    /// Whether the job records each paid tick, and skips a tick that has such a record.
    pub done_mark: bool,
    pub scripts: Scripts,
}

impl LockAnswer {
    pub fn read(text: &str) -> Result<LockAnswer, Mistake> {
        let lock = toml_answer::read(text, "the answer contains no lock", read_tables)?;
        let new_mistake = |message: &str, line| Mistake { message: message.to_owned(), line, ..Mistake::default() };

        let max_bytes = Language::Lua.max_bytes();
        if let Some(script) = Script::ALL.into_iter().find(|script| lock.scripts.text(*script).len() > max_bytes) {
            return Err(new_mistake(&format!("The script is too long; at most {max_bytes} bytes are allowed"), None)
                .in_script(script));
        }
        if let Some((_, next_line)) = split(&lock.scripts.release).get(1) {
            let message = "A replica releases its lock with one script, so remove the three dashes that split yours";
            return Err(new_mistake(message, Some(next_line - 1)).in_script(Script::Release));
        }
        Ok(lock)
    }

    /// Such a lock pays twice without any fault.
    pub fn waits_without_mark(&self) -> bool {
        self.wait_ms > 0 && !self.done_mark
    }
}

/// The exercise whose test cases the script must pass.
pub fn exercise_of(script: Script) -> &'static LuaExercise {
    match script {
        Script::Acquire => &acquire::LUA,
        Script::Release => &release::LUA,
        Script::Renew => &renew::LUA,
    }
}

fn read_tables(root: &Node, problems: &mut Problems) -> Option<LockAnswer> {
    let mut top_table = Table::of(root, "the answer", problems)?;
    let mut settings = Table::of(top_table.require("settings", problems)?, "[settings]", problems)?;
    let mut scripts = Table::of(top_table.require("scripts", problems)?, "[scripts]", problems)?;
    let lease_ms = read_allowed_ms(&mut settings, "lease_ms", LEASES_MS, problems);
    let wait_ms = read_allowed_ms(&mut settings, "wait_ms", WAITS_MS, problems);
    let done_mark = settings.flag("done_mark", problems).unwrap_or(false);
    let [acquire, release, renew] = Script::ALL.map(Script::name).map(|name| {
        let text = values::text(scripts.require(name, problems)?, name, problems)?;
        // A script that was a file of its own may begin with a byte order mark, which its own exercise accepts.
        Some(text.trim_start_matches('\u{feff}').to_owned())
    });
    for table in [top_table, settings, scripts] {
        table.done(problems);
    }
    Some(LockAnswer {
        lease_ms: lease_ms?,
        wait_ms: wait_ms?,
        done_mark,
        scripts: Scripts { acquire: acquire?, release: release?, renew: renew? },
    })
}

fn read_allowed_ms(table: &mut Table, key: &'static str, allowed: [u64; 3], problems: &mut Problems) -> Option<u64> {
    let node = table.require(key, problems)?;
    let ms = node.to_json().and_then(|value| value.as_u64()).filter(|ms| allowed.contains(ms));
    if ms.is_none() {
        problems.add(
            &node.span,
            format!("`{key}` is not one of the allowed values"),
            allowed.map(|ms| ms.to_string()).join(", "),
        );
    }
    ms
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::homework::your_lock::{EXERCISE, take_home};

    #[test]
    fn a_file_from_windows_is_read() {
        let lock = LockAnswer::read(&EXERCISE.model.replace('\n', "\r\n")).unwrap();
        assert_eq!((lock.lease_ms, lock.wait_ms), (300_000, 30_000));
        assert_eq!(lock.scripts.renew.replace('\r', ""), renew::EXERCISE.model);
    }

    #[test]
    fn a_script_loses_its_byte_order_mark() {
        let marked = EXERCISE.model.replace("= '''\n", "= '''\n\u{feff}");
        assert_eq!(marked.matches('\u{feff}').count(), 3);
        assert_eq!(LockAnswer::read(&marked).unwrap().scripts, LockAnswer::read(EXERCISE.model).unwrap().scripts);
        assert_eq!(take_home::file(&marked), take_home::file(EXERCISE.model));
    }

    #[test]
    fn an_invalid_file_is_refused_with_advice() {
        for (right, wrong, says) in [
            ("300000", "5", "60000, 300000, 3600000"),
            ("= true", "= 'on'", "`true` or `false`"),
            ("[scripts]\n", "[scripts]\ndone_mark = true\n", "no key `done_mark`"),
            ("renew =", "extend =", "renew"),
            ("  return redis.call('DEL'", "---\n", "three dashes"),
            ("return 1", &" ".repeat(5000), "4096 bytes"),
        ] {
            let message = LockAnswer::read(&EXERCISE.model.replace(right, wrong)).unwrap_err().message;
            assert!(message.contains(says), "{message}");
        }
    }
}
