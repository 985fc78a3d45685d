//! Reads the statements of an advisory lock, and of a lock in one row. The log has a statement's parameters in a comment
//! behind it, and may have cut both short.

use super::{LockKind, LockRequest, Operation};

const ADVISORY: [(&str, LockKind, Operation); 5] = [
    ("pg_try_advisory_lock(", LockKind::Advisory, Operation::Take),
    ("pg_advisory_lock(", LockKind::Advisory, Operation::Take),
    ("pg_advisory_unlock(", LockKind::Advisory, Operation::Release),
    ("pg_try_advisory_xact_lock(", LockKind::Transaction, Operation::Take),
    ("pg_advisory_xact_lock(", LockKind::Transaction, Operation::Take),
];
/// Parts of the names of columns that hold the end of a lease, and of those that name its holder.
const LEASE_COLUMNS: [&str; 3] = ["until", "lease", "expire"];
const HOLDER_COLUMNS: [&str; 4] = ["_by", "owner", "holder", "token"];
/// Parts of the names of columns that say whether a job is running, and their values if it is not.
const FLAG_COLUMNS: [&str; 6] = ["locked", "running", "busy", "progress", "status", "state"];
const FREE: [&str; 7] = ["null", "false", "f", "0", "idle", "free", "unlocked"];
/// Values with which a lease is over.
const PAST: [&str; 7] =
    ["null", "now()", "current_timestamp", "clock_timestamp()", "locked_at", "'-infinity'", "'epoch'"];

pub(super) fn read(text: &str) -> Option<LockRequest> {
    let text = text.to_ascii_lowercase().replace("; -- ", " -- ").replace('"', "");
    text.split("; ").find_map(|statement| {
        let statement = with_parameters(statement);
        advisory(&statement).or_else(|| row(statement.trim_end_matches(';')))
    })
}

fn with_parameters(statement: &str) -> String {
    let Some((code, parameters)) = statement.rsplit_once(" -- ") else { return statement.to_owned() };
    let parameters: Vec<&str> = parameters.split(", ").collect();
    let mut pieces = code.split('$');
    let mut text = pieces.next().unwrap_or_default().to_owned();
    for piece in pieces {
        let rest = piece.trim_start_matches(|c: char| c.is_ascii_digit());
        let number = piece[..piece.len() - rest.len()].parse::<usize>().ok();
        text += number.and_then(|number| parameters.get(number.checked_sub(1)?)).unwrap_or(&"?");
        text += rest;
    }
    text
}

fn advisory(statement: &str) -> Option<LockRequest> {
    let called = statement.strip_prefix("select ")?.trim_start_matches("pg_catalog.");
    ADVISORY.into_iter().find_map(|(function, kind, operation)| {
        let arguments: Vec<&str> = list(called.strip_prefix(function)?).into_iter().map(plain).collect();
        Some(LockRequest { kind, name: arguments.join(", "), operation, lease_ms: None })
    })
}

fn row(statement: &str) -> Option<LockRequest> {
    let statement = statement.split(" returning ").next()?;
    let (change, condition) = statement.split_once(" where ").unwrap_or((statement, ""));
    let asks_if_free = ["<", " is null", "not ", "false"].iter().any(|part| condition.contains(part))
        || condition.split(" and ").any(says_free);
    let (table, name, operation) = if let Some(rest) = change.strip_prefix("insert into ") {
        let (_, values) = rest.split_once("values")?;
        (rest, plain(list(values.trim_start().strip_prefix('(')?).first()?), Operation::Take)
    } else if let Some(rest) = change.strip_prefix("delete from ") {
        // A deletion that compares a time only clears away what has expired.
        if condition.contains(['<', '>']) {
            return None;
        }
        (rest, name_in(condition)?, Operation::Release)
    } else {
        let (table, assignments) = change.strip_prefix("update ")?.split_once(" set ")?;
        let operation = if asks_if_free {
            Operation::Take
        } else if table.ends_with("shedlock") && !condition.contains('>') {
            Operation::ReleaseAfterMinimum
        } else {
            list(assignments).into_iter().find_map(operation_of)?
        };
        (table, name_in(condition)?, operation)
    };
    let table = table.split([' ', '(']).next()?;
    Some(LockRequest { kind: LockKind::Row, name: format!("{name} in {table}"), operation, lease_ms: None })
}

/// What an assignment does to a lock that the statement takes to be held.
fn operation_of(assignment: &str) -> Option<Operation> {
    let (column, value) = assignment.split_once('=')?;
    let value = value.trim();
    if is_among(column, &LEASE_COLUMNS) {
        Some(if PAST.contains(&value) {
            Operation::Release
        } else if value.starts_with("greatest(") && value.contains("_at") {
            Operation::ReleaseAfterMinimum
        } else {
            Operation::SetExpiry
        })
    } else {
        says_free(assignment).then_some(Operation::Release)
    }
}

/// Whether an assignment or a comparison has a flag or a holder with the value of a free lock.
fn says_free(equation: &str) -> bool {
    let Some((column, value)) = equation.split_once('=') else { return false };
    (is_among(column, &FLAG_COLUMNS) || is_among(column, &HOLDER_COLUMNS)) && FREE.contains(&plain(value))
}

/// The first value that a condition asks for, other than the holder or a flag.
fn name_in(condition: &str) -> Option<&str> {
    condition.split(" and ").find_map(|comparison| {
        let (column, value) = comparison.split_once('=')?;
        let is_name =
            !column.contains(['<', '>', '!']) && !is_among(column, &HOLDER_COLUMNS) && !is_among(column, &FLAG_COLUMNS);
        (is_name && !matches!(plain(value), "true" | "false")).then(|| plain(value))
    })
}

fn is_among(column: &str, parts: &[&str]) -> bool {
    parts.iter().any(|part| column.contains(part))
}

/// Splits at the commas outside of brackets, up to the bracket that closes the list.
fn list(text: &str) -> Vec<&str> {
    let mut items = Vec::new();
    let mut depth = 0;
    let mut start = 0;
    for (at, character) in text.char_indices() {
        match character {
            '(' => depth += 1,
            ')' if depth > 0 => depth -= 1,
            ')' => {
                items.push(&text[start..at]);
                return items;
            }
            ',' if depth == 0 => {
                items.push(&text[start..at]);
                start = at + 1;
            }
            _ => {}
        }
    }
    items.push(&text[start..]);
    items
}

/// A value without its quotes and its cast.
fn plain(value: &str) -> &str {
    let is_type = |name: &str| name.trim().chars().all(|c| c.is_ascii_alphanumeric());
    let uncast = value.rsplit_once("::").filter(|(_, name)| is_type(name)).map_or(value, |(value, _)| value);
    uncast.trim().trim_matches('\'')
}
