//! Guesses from its text whether SQL may write, and whether it can fail with a serialization failure.

use crate::link::decoder::{Request, one_line};
use crate::link::error_reply::Sql;

/// Classifies SQL by its whole text, and only then shortens it for the log.
pub(super) fn statement(sql: &str) -> Request {
    let code = without_comments(sql).to_ascii_lowercase();
    // Pools test their connections with an empty statement.
    let text = if sql.trim().is_empty() { "(ping)".to_owned() } else { one_line(sql) };
    Request { text, may_write: code.split(';').any(may_write) }
}

/// Finds the first statement that touches rows or commits. Only statements that prepare a transaction may precede it.
pub(super) fn fallible(sql: &str) -> Option<Sql> {
    let mut prelude = String::new();
    for statement in sql.split_inclusive(';') {
        let code = without_comments(statement).to_ascii_lowercase();
        match code.split(|c: char| !c.is_alphanumeric()).find(|word| !word.is_empty())? {
            "select" | "with" | "insert" | "update" | "delete" | "merge" | "call" | "do" | "execute" => {
                return Some(Sql::Rows { prelude });
            }
            "commit" | "end" if prelude.is_empty() => return Some(Sql::Commit),
            "begin" | "start" | "set" | "savepoint" | "lock" => prelude.push_str(statement),
            _ => break,
        }
    }
    None
}

/// Replaces each comment and each string with a space.
fn without_comments(mut sql: &str) -> String {
    const PAIRS: [(&str, &str); 3] = [("--", "\n"), ("/*", "*/"), ("'", "'")];
    let mut code = String::new();
    while let Some(first) = sql.chars().next() {
        match PAIRS.iter().find_map(|(open, close)| Some((sql.strip_prefix(open)?, close))) {
            Some((inside, close)) => {
                code.push(' ');
                sql = inside.split_once(close).map_or("", |(_, after)| after);
            }
            None => {
                code.push(first);
                sql = &sql[first.len_utf8()..];
            }
        }
    }
    code
}

/// Guesses whether a statement in lower case can take, extend or release a lock.
fn may_write(sql: &str) -> bool {
    const WRITING: [&str; 5] = ["for", "insert", "update", "delete", "merge"];
    let mut words = sql.split(|c: char| !c.is_alphanumeric() && c != '_').filter(|word| !word.is_empty());
    match words.next() {
        None | Some("begin" | "start" | "set" | "show" | "create" | "listen" | "deallocate") => false,
        Some("select" | "with") => {
            words.any(|word| WRITING.contains(&word))
                || ["advisory", "lock(", "acquire", "release("].iter().any(|part| sql.contains(part))
        }
        Some(_) => true,
    }
}

#[cfg(test)]
mod tests {
    use super::statement;

    #[test]
    fn comments_and_length_do_not_change_what_may_write() {
        let long = format!("select {} from locks\nFOR UPDATE", "a, ".repeat(400));
        for sql in [&long, "-- take it\nupdate locks set a = 1", "/* x */ with a as (update l set b = 1) select 1"] {
            assert!(statement(sql).may_write, "{sql}");
        }
        for sql in ["/* look */ select 1", "with a as (select 1) select * from a", "select 'for update' -- for update"]
        {
            assert!(!statement(sql).may_write, "{sql}");
        }
    }
}
