//! Guesses from its text whether SQL may write, and which error a real store could give it.

use crate::link::decoder::{ParsedRequest, one_line};
use crate::link::error_reply::SqlKind;

/// What may stand before a parenthesis without writing: keywords, types, and functions that only read.
const READ_ONLY_WORDS: &str = "all and any array as between by case cast distinct else except exists filter from \
    having in intersect join lateral like limit materialized not offset on or over row select some then union using \
    values when where zone char decimal interval numeric time timestamp timestamptz varchar varying abs age array_agg \
    array_length array_to_string array_upper avg bool_and bool_or ceil clock_timestamp coalesce concat count \
    current_database current_schema current_schemas current_setting current_timestamp date date_part date_trunc \
    extract floor format format_type generate_series greatest hashtext hashtextextended json_agg json_build_object \
    jsonb_agg jsonb_build_object least left length lower make_interval max md5 min now nullif pg_backend_pid \
    pg_get_expr pg_get_keywords pg_is_in_recovery pg_sleep pg_table_is_visible pg_type_is_visible random replace right \
    round row_number set_config split_part statement_timestamp string_agg substring sum timezone to_char to_regclass \
    to_regtype to_timestamp transaction_timestamp trim trunc unnest upper version";
const WRITE_KEYWORDS: [&str; 5] = ["for", "insert", "update", "delete", "merge"];

/// Classifies SQL by its whole text, and only then shortens it for the log.
pub(super) fn statement(sql: &str) -> ParsedRequest {
    let code = without_comments_and_strings(sql).to_ascii_lowercase();
    // Pools test their connections with an empty statement.
    let text = if sql.trim().is_empty() { "(ping)".to_owned() } else { one_line(sql) };
    ParsedRequest { text, may_write: code.split(';').any(may_write) }
}

/// Finds the first statement that touches rows or commits. Only statements that prepare a transaction may precede it.
pub(super) fn fallible(sql: &str) -> Option<SqlKind> {
    let mut prelude = String::new();
    for statement in sql.split_inclusive(';') {
        let code = without_comments_and_strings(statement).to_ascii_lowercase();
        match code.split(|c: char| !c.is_alphanumeric()).find(|word| !word.is_empty())? {
            "select" | "with" if !names_a_table(&code) => return Some(SqlKind::Tableless { prelude }),
            "select" | "with" | "insert" | "update" | "delete" | "merge" | "call" | "do" | "execute" => {
                return Some(SqlKind::Rows { prelude });
            }
            "commit" | "end" if prelude.is_empty() => return Some(SqlKind::Commit),
            "begin" | "start" | "set" | "savepoint" | "lock" => prelude.push_str(statement),
            _ => break,
        }
    }
    None
}

/// Replaces each comment and each string with a space.
fn without_comments_and_strings(mut sql: &str) -> String {
    const DELIMITERS: [(&str, &str); 3] = [("--", "\n"), ("/*", "*/"), ("'", "'")];
    let mut code = String::new();
    while let Some(first) = sql.chars().next() {
        match DELIMITERS.iter().find_map(|(open, close)| Some((sql.strip_prefix(open)?, close))) {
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
    let mut words = sql.split(is_word_separator).filter(|word| !word.is_empty());
    match words.next() {
        None | Some("begin" | "start" | "set" | "show" | "create" | "listen" | "deallocate") => false,
        Some("select" | "with") => words.any(|word| WRITE_KEYWORDS.contains(&word)) || calls_unknown_function(sql),
        Some(_) => true,
    }
}

fn is_word_separator(c: char) -> bool {
    !c.is_alphanumeric() && c != '_'
}

fn calls_unknown_function(sql: &str) -> bool {
    sql.match_indices('(').any(|(at, _)| {
        let name = sql[..at].trim_end().trim_end_matches('"').rsplit(is_word_separator).next().unwrap_or_default();
        !name.is_empty() && READ_ONLY_WORDS.split(' ').all(|known| known != name)
    })
}

/// Whether a query in lower case touches rows of the application. `from` may also precede a function or a catalog.
fn names_a_table(sql: &str) -> bool {
    let words: Vec<&str> = sql.split_whitespace().collect();
    let is_table =
        |name: &str| !name.contains('(') && !["pg_", "current_", "$"].iter().any(|start| name.starts_with(start));
    sql.split(is_word_separator).any(|word| WRITE_KEYWORDS.contains(&word))
        || words.windows(2).any(|pair| matches!(pair[0], "from" | "join") && is_table(pair[1]))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_a_known_function_is_taken_for_a_read() {
        for sql in ["select record_run($1)", "select * from app.\"Take\" (1)", "select pg_try_advisory_lock(now())"] {
            assert!(statement(sql).may_write, "{sql}");
        }
        for sql in ["select pg_catalog.version()", "select count(*) from t where a in (1) and (b > (now()))"] {
            assert!(!statement(sql).may_write, "{sql}");
        }
    }

    #[test]
    fn only_a_statement_with_a_table_can_conflict() {
        for sql in ["select 1", "select pg_advisory_unlock(1)", "select extract(epoch from now()) from pg_locks"] {
            assert!(matches!(fallible(sql), Some(SqlKind::Tableless { .. })), "{sql}");
        }
        for sql in ["begin; select 1\nfrom locks", "with a as (update l set b = 1) select 1"] {
            assert!(matches!(fallible(sql), Some(SqlKind::Rows { .. })), "{sql}");
        }
    }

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
