//! Explains Postgres' errors. One that a race causes is a broken rule, and the others are errors in the statement.

use super::conditions::Condition;
use super::reason::{Explain, Reason, uses, without_comments_and_quotes};
use super::sql::ExerciseTables;

/// An error that the statement gets only because another replica is at work at the same time.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum RaceError {
    Deadlock,
    RowLocked,
    DuplicateKey,
    Other,
}

impl RaceError {
    /// Reads an SQLSTATE. `has_rival` says whether the test case let something else happen while the statement ran.
    pub fn of(code: &str, has_rival: bool) -> Option<RaceError> {
        match code {
            "40P01" => Some(RaceError::Deadlock),
            "55P03" => Some(RaceError::RowLocked),
            "23505" if has_rival => Some(RaceError::DuplicateKey),
            // The classes of errors that depend on the data: cardinality, values, constraints and serialisation.
            _ if has_rival && matches!(code.get(..2), Some("21" | "22" | "23" | "40")) => Some(RaceError::Other),
            _ => None,
        }
    }
}

impl Explain for RaceError {
    fn reason(&self, _: Condition, _: &str) -> Reason {
        match self {
            RaceError::Deadlock => (
                "deadlock",
                "Both replicas had locked a row, and then each waited for the other to let go, until Postgres ended \
                 the deadlock. Two transactions can both hold a row `for share`, so lock it `for update` if you are \
                 going to change it.",
            ),
            RaceError::RowLocked => (
                "failed on a locked row",
                "Another replica had locked the row, and your statement failed because of that, as `nowait` does. \
                 Two replicas competing for a row is normal here, so it must not cause an error.",
            ),
            RaceError::DuplicateKey => (
                "two inserts raced",
                "Both replicas saw that there was no row, so both inserted one, and the second failed with a duplicate \
                 key. Neither `merge` nor `not exists` sees an uncommitted row. Only `on conflict` waits for it.",
            ),
            RaceError::Other => (
                "failed in a race",
                "Your statement works on its own, but it failed when another replica was working on the same row.",
            ),
        }
    }
}

/// Postgres' message, with the cause if the message does not name it.
pub fn explain(code: &str, message: &str, answer: &str, tables: &ExerciseTables) -> String {
    const SYNTAX_ERROR: &str = "42601";
    const UNKNOWN_OPERATOR: &str = "42883";
    const UNKNOWN_COLUMN: &str = "42703";
    const NOT_ALLOWED: &str = "42501";
    let sql = without_comments_and_quotes(answer).to_lowercase();
    match code {
        SYNTAX_ERROR if sql.split(';').filter(|part| !part.trim().is_empty()).count() > 1 => {
            "Write only one statement, without `begin` or `commit`: the replica begins and commits the transaction \
             itself"
                .to_owned()
        }
        SYNTAX_ERROR if uses(answer, &["merge"]) => {
            format!("{message}. Before Postgres 17, `merge` has no `returning`")
        }
        SYNTAX_ERROR | UNKNOWN_OPERATOR if sql.replace("::", "").contains(['?', ':']) => {
            format!("{message}. The parameters are called $1, $2 and so on, not ? or :name")
        }
        UNKNOWN_COLUMN if sql.contains('"') => {
            format!("{message}. Double quotes are for column names, and a string needs single ones")
        }
        NOT_ALLOWED => match assigned_columns(&sql).iter().find(|name| !tables.rights.contains(&format!("`{name}`"))) {
            Some(name) => format!("Your statement must not change the column `{name}`. It may {}", tables.rights),
            None => format!("{message} (allowed: {}; {})", tables.rights, tables.functions),
        },
        _ => message.to_owned(),
    }
}

/// The names in `set a = 1, b = 2`.
fn assigned_columns(sql: &str) -> Vec<String> {
    let spaced_sql = sql.replace(',', " , ").replace('=', " = ").replace('"', "");
    let words: Vec<&str> = spaced_sql.split_whitespace().collect();
    let mut is_in_set = false;
    let mut names = Vec::new();
    for window in words.windows(3) {
        is_in_set = window[0] == "set" || (is_in_set && !matches!(window[0], "from" | "where" | "returning"));
        if let (true, ["set" | ",", name, "="]) = (is_in_set, window) {
            names.push((*name).to_owned());
        }
    }
    names
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::homework::rescue;

    #[test]
    fn the_cause_is_named() {
        for (code, answer, says) in [
            ("42501", "update slot SET state='due',heartbeat_at=null", "the column `heartbeat_at`"),
            ("42501", "update slot set token = null returning pg_sleep(1), id = 1", "refused (allowed: "),
            ("42601", "select :id", "$1, $2"),
            ("42703", "select \"due\"", "single ones"),
            ("42601", "begin; select 1; commit;", "only one statement"),
            ("42601", "selec ';'; -- a; b", "refused"),
        ] {
            let explained = explain(code, "refused", answer, &rescue::SQL.tables);
            assert!(explained.contains(says), "{answer}: {explained}");
        }
    }
}
