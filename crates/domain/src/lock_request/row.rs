//! Reads the statements of a lock in one row. The one that takes it shows which column names it, and which ends its lease.
//!
//! ```text
//! insert into T (KEY, …) values (…) on conflict (KEY) do nothing
//! update T set END = now() + '5 s', … where KEY = 'job' and END < now()         also as an upsert
//! ```

use std::collections::BTreeMap;

use super::sql::NormalizedSql;
use super::{LockKind, LockRequest, Operation};

/// The words with which a duration is written, apart from its values.
const DURATION_WORDS: [&str; 10] = ["interval", "make_interval", "secs", "=>", "cast", "as", "*", "||", "(", ")"];
/// The expressions that move the end of a lease into the future, without their durations.
const EXTENDED_LEASE_FORMS: [&str; 2] = ["NOW +", "+ NOW"];
/// The expressions that end a lease now, but not before a minimum hold is over. Durations are left out.
const MINIMUM_HOLD_FORMS: [&str; 2] =
    ["case when locked_at + > NOW then locked_at + else NOW end", "greatest locked_at + , NOW"];

/// What the columns of a lock table mean.
#[derive(Clone, Debug)]
pub(super) struct TableLayout {
    key_column: String,
    pub lease: Option<LeaseColumn>,
}

/// The column that holds the end of the lease.
#[derive(Clone, Debug)]
pub(super) struct LeaseColumn {
    name: String,
    /// Whether the column is compared with the database's clock, and not with a time that the client sends.
    uses_database_clock: bool,
}

#[derive(Clone, Copy)]
enum Verb {
    Insert,
    Upsert,
    Update,
    Delete,
}

/// A column, and the words of its value.
type ColumnValue<'a> = (&'a str, &'a str);

/// An `insert`, `update` or `delete`, split into its parts.
pub(super) struct RowStatement<'a> {
    sql: &'a NormalizedSql,
    verb: Verb,
    pub table: &'a str,
    conflict_column: Option<&'a str>,
    assigned: BTreeMap<&'a str, &'a str>,
    /// Each condition compares a column with a value, by `=`, `<` or `>`.
    conditions: Vec<(char, ColumnValue<'a>)>,
}

impl<'a> RowStatement<'a> {
    pub fn read(sql: &'a NormalizedSql) -> Option<RowStatement<'a>> {
        let shape = sql.shape.split(" returning ").next()?;
        let (change, conditions) = shape.split_once(" where ").unwrap_or((shape, ""));
        let (change, assignments) = change.split_once(" set ").unwrap_or((change, ""));
        let mut assigned = BTreeMap::new();
        let (target, verb, conflict_column) = if let Some(rest) = change.strip_prefix("insert into ") {
            let (target, rest) = rest.split_once(" ( ")?;
            let (columns, rest) = rest.split_once(" ) values ( ")?;
            let (values, conflict_action) = rest.split_once(" on conflict ").unwrap_or((rest, "do nothing"));
            assigned.extend(split_list(columns)?.into_iter().zip(split_list(values.strip_suffix(" )")?)?));
            match conflict_action.split(' ').collect::<Vec<_>>()[..] {
                ["do", "nothing"] => (target, Verb::Insert, None),
                ["(", key, ")", "do", "nothing"] => (target, Verb::Insert, Some(key)),
                ["(", key, ")", "do", "update"] => (target, Verb::Upsert, Some(key)),
                _ => return None,
            }
        } else if let Some(target) = change.strip_prefix("update ") {
            (target, Verb::Update, None)
        } else {
            (change.strip_prefix("delete from ")?, Verb::Delete, None)
        };
        for assignment in split_list(assignments)? {
            // An upsert's `excluded.x` has become `x`, and keeps the inserted value.
            let (column, value) = assignment.split_once(" = ").filter(|(_, value)| !value.contains("from "))?;
            assigned.extend((column != value).then_some((column, value)));
        }
        let conditions = conditions.split_terminator(" and ").map(parse_comparison).collect::<Option<_>>()?;
        let ([table] | [table, _] | [table, "as", _]) = target.split(' ').collect::<Vec<_>>()[..] else { return None };
        Some(RowStatement { sql, verb, table, conflict_column, assigned, conditions })
    }

    fn conditions_with(&self, operator: char) -> Vec<ColumnValue<'a>> {
        self.conditions.iter().filter(|(other, _)| *other == operator).map(|(_, pair)| *pair).collect()
    }

    /// What this statement shows about its table, if it takes a row.
    pub fn layout(&self) -> Option<TableLayout> {
        let lease = self
            .lease_takeover()
            .map(|(end, clock)| LeaseColumn { name: end.to_owned(), uses_database_clock: clock == "NOW" });
        let key = match (self.verb, &self.conditions_with('=')[..]) {
            (Verb::Insert, _) if self.assigned.len() == 1 => self.assigned.keys().next()?,
            (Verb::Insert, _) => self.conflict_column?,
            (Verb::Upsert, _) if lease.is_some() => self.conflict_column?,
            (Verb::Update, &[(key, _)]) if lease.is_some() => key,
            _ => return None,
        };
        Some(TableLayout { key_column: key.to_owned(), lease })
    }

    /// The column and the clock of a statement that sets a new end for a lease only if the old one has passed.
    fn lease_takeover(&self) -> Option<ColumnValue<'a>> {
        let ([(end, clock)], []) = (&self.conditions_with('<')[..], &self.conditions_with('>')[..]) else {
            return None;
        };
        let value = self.assigned.get(end)?;
        let has_distinct_timestamps =
            self.parse_timestamp(value).zip(self.parse_timestamp(clock)).is_some_and(|(end, now)| end != now);
        (has_distinct_timestamps || (*clock == "NOW" && has_form(value, &EXTENDED_LEASE_FORMS))).then_some((end, clock))
    }

    pub fn lock_request(&self, table: &TableLayout) -> Option<LockRequest> {
        let equalities = BTreeMap::from_iter(self.conditions_with('='));
        let values_with_key =
            if matches!(self.verb, Verb::Insert | Verb::Upsert) { &self.assigned } else { &equalities };
        let key_value = self.sql.value(values_with_key.get(&*table.key_column)?)?;
        let name = format!("{key_value} in {}", self.table);
        let (end, uses_database_clock) = match &table.lease {
            Some(column) => (column.name.as_str(), column.uses_database_clock),
            None => ("", false),
        };
        let operation = match (self.verb, self.assigned.get(end).copied()) {
            (Verb::Insert, _) => Operation::Take,
            _ if !self.conditions_with('<').is_empty() => {
                let (compared_column, _) = self.lease_takeover()?;
                if compared_column != end || !equalities.keys().all(|column| *column == table.key_column) {
                    return None;
                }
                Operation::Take
            }
            (Verb::Delete, _) => Operation::Release,
            (Verb::Upsert, _) | (_, None) => return None,
            (_, Some(value)) if value == "null" || (value == "NOW" && uses_database_clock) => Operation::Release,
            (_, Some(value)) if has_form(value, &MINIMUM_HOLD_FORMS) => Operation::ReleaseAfterMinimum,
            (_, Some(value)) if has_form(value, &EXTENDED_LEASE_FORMS) => Operation::SetExpiry,
            (_, Some(value)) if self.parse_timestamp(value).is_none() => return None,
            // ShedLock's release differs from its renewal only in that it does not ask whether the lease still runs.
            _ if self.table == "shedlock" && self.conditions_with('>').is_empty() => Operation::ReleaseAfterMinimum,
            _ => Operation::SetExpiry,
        };
        let times = self
            .lease_takeover()
            .and_then(|(end, clock)| self.parse_timestamp(self.assigned[end]).zip(self.parse_timestamp(clock)));
        let lease_ms = times.filter(|(end, now)| end.0 == now.0).map(|(end, now)| end.1 - now.1);
        Some(LockRequest { kind: LockKind::Row, name, operation, has_lease: table.lease.is_some(), lease_ms })
    }

    /// Reads a value such as `2027-01-01 12:00:00.5+00` as its date and zone, and its millisecond of that day.
    fn parse_timestamp(&self, word: &str) -> Option<([&'a str; 2], i64)> {
        let (date, rest) = self.sql.value(word)?.split_once([' ', 'T'])?;
        let (time, zone) = rest.split_at(rest.find(['+', '-', 'Z', ' ']).unwrap_or(rest.len()));
        let parts: Vec<f64> = time.split(':').map(|part| part.parse().ok()).collect::<Option<_>>()?;
        let [hours @ 0.0..24.0, minutes @ 0.0..60.0, seconds @ 0.0..61.0] = parts[..] else { return None };
        Some(([date, zone], (((hours * 60.0 + minutes) * 60.0 + seconds) * 1000.0).round() as i64))
    }
}

/// Reads one comparison of a column with a value. It may also allow for a column that is still null.
fn parse_comparison(condition: &str) -> Option<(char, ColumnValue<'_>)> {
    let (left, operator, right) = match condition.split(' ').collect::<Vec<_>>()[..] {
        [left, operator, right] | ["(", left, operator, right, ")"] => (left, operator, right),
        ["(", column, "is", "null", "or", left, operator, right, ")"]
        | ["(", left, operator, right, "or", column, "is", "null", ")"] => {
            (left, Some(operator).filter(|_| [left, right].contains(&column))?, right)
        }
        _ => return None,
    };
    let is_value = |word: &str| word == "NOW" || word.starts_with('?');
    let pair = if is_value(left) { (right, left) } else { (left, right) };
    match (operator, is_value(left)) {
        _ if is_value(left) == is_value(right) => None,
        ("=", _) => Some(('=', pair)),
        ("<" | "<=", false) | (">" | ">=", true) => Some(('<', pair)),
        ("<" | "<=", true) | (">" | ">=", false) => Some(('>', pair)),
        _ => None,
    }
}

fn has_form(value: &str, forms: &[&str]) -> bool {
    let words = value.split(' ').filter(|word| !word.starts_with('?') && !DURATION_WORDS.contains(word));
    forms.contains(&words.collect::<Vec<_>>().join(" ").as_str())
}

/// Splits at the commas outside of brackets. `None` if a bracket closes the list before its end, as between two rows.
fn split_list(text: &str) -> Option<Vec<&str>> {
    let (mut depth, mut min_depth) = (0, 0);
    let is_separator = |c: char| {
        depth += i32::from(c == '(') - i32::from(c == ')');
        min_depth = depth.min(min_depth);
        c == ',' && depth == 0
    };
    let items = text.split(is_separator).map(str::trim).filter(|item| !item.is_empty()).collect();
    (min_depth == 0).then_some(items)
}
