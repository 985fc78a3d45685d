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
const DURATION: [&str; 10] = ["interval", "make_interval", "secs", "=>", "cast", "as", "*", "||", "(", ")"];
/// The new ends of a lease, without their durations.
const LATER: [&str; 2] = ["NOW +", "+ NOW"];
const MINIMUM: [&str; 2] = ["case when locked_at + > NOW then locked_at + else NOW end", "greatest locked_at + , NOW"];

#[derive(Clone, Debug)]
pub(super) struct TableLayout {
    key: String,
    /// The column with the end of the lease, and whether the database's clock is compared with it.
    pub lease: Option<(String, bool)>,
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

pub(super) struct RowStatement<'a> {
    sql: &'a NormalizedSql,
    verb: Verb,
    pub table: &'a str,
    conflict: Option<&'a str>,
    set: BTreeMap<&'a str, &'a str>,
    /// Each condition compares a column with a value, by `=`, `<` or `>`.
    conditions: Vec<(char, ColumnValue<'a>)>,
}

impl<'a> RowStatement<'a> {
    pub fn read(sql: &'a NormalizedSql) -> Option<RowStatement<'a>> {
        let shape = sql.shape.split(" returning ").next()?;
        let (change, conditions) = shape.split_once(" where ").unwrap_or((shape, ""));
        let (change, assignments) = change.split_once(" set ").unwrap_or((change, ""));
        let mut set = BTreeMap::new();
        let (target, verb, conflict) = if let Some(rest) = change.strip_prefix("insert into ") {
            let (target, rest) = rest.split_once(" ( ")?;
            let (columns, rest) = rest.split_once(" ) values ( ")?;
            let (values, conflict) = rest.split_once(" on conflict ").unwrap_or((rest, "do nothing"));
            set.extend(list(columns)?.into_iter().zip(list(values.strip_suffix(" )")?)?));
            match conflict.split(' ').collect::<Vec<_>>()[..] {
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
        for assignment in list(assignments)? {
            // An upsert's `excluded.x` has become `x`, and keeps the inserted value.
            let (column, value) = assignment.split_once(" = ").filter(|(_, value)| !value.contains("from "))?;
            set.extend((column != value).then_some((column, value)));
        }
        let conditions = conditions.split_terminator(" and ").map(comparison).collect::<Option<_>>()?;
        let ([table] | [table, _] | [table, "as", _]) = target.split(' ').collect::<Vec<_>>()[..] else { return None };
        Some(RowStatement { sql, verb, table, conflict, set, conditions })
    }

    fn compared(&self, sign: char) -> Vec<ColumnValue<'a>> {
        self.conditions.iter().filter(|(other, _)| *other == sign).map(|(_, pair)| *pair).collect()
    }

    /// What this statement shows about its table, if it takes a row.
    pub fn layout(&self) -> Option<TableLayout> {
        let lease = self.lease().map(|(end, clock)| (end.to_owned(), clock == "NOW"));
        let key = match (self.verb, &self.compared('=')[..]) {
            (Verb::Insert, _) if self.set.len() == 1 => self.set.keys().next()?,
            (Verb::Insert, _) => self.conflict?,
            (Verb::Upsert, _) if lease.is_some() => self.conflict?,
            (Verb::Update, &[(key, _)]) if lease.is_some() => key,
            _ => return None,
        };
        Some(TableLayout { key: key.to_owned(), lease })
    }

    /// The column and the clock of a statement that sets a new end for a lease only if the old one has passed.
    fn lease(&self) -> Option<ColumnValue<'a>> {
        let ([(end, clock)], []) = (&self.compared('<')[..], &self.compared('>')[..]) else { return None };
        let value = self.set.get(end)?;
        let has_times = self.time(value).zip(self.time(clock)).is_some_and(|(end, now)| end != now);
        (has_times || (*clock == "NOW" && is_among(value, &LATER))).then_some((end, clock))
    }

    pub fn on(&self, table: &TableLayout) -> Option<LockRequest> {
        let equal = BTreeMap::from_iter(self.compared('='));
        let named_in = if matches!(self.verb, Verb::Insert | Verb::Upsert) { &self.set } else { &equal };
        let name = format!("{} in {}", self.sql.value(named_in.get(&*table.key)?)?, self.table);
        let (end, has_own_clock) = table.lease.as_ref().map_or(("", false), |(end, is)| (end.as_str(), *is));
        let operation = match (self.verb, self.set.get(end).copied()) {
            (Verb::Insert, _) => Operation::Take,
            _ if !self.compared('<').is_empty() => (self.lease()?.0 == end
                && equal.keys().all(|column| *column == table.key))
            .then_some(Operation::Take)?,
            (Verb::Delete, _) => Operation::Release,
            (Verb::Upsert, _) | (_, None) => return None,
            (_, Some(value)) if value == "null" || (value == "NOW" && has_own_clock) => Operation::Release,
            (_, Some(value)) if is_among(value, &MINIMUM) => Operation::ReleaseAfterMinimum,
            (_, Some(value)) if is_among(value, &LATER) => Operation::SetExpiry,
            (_, Some(value)) if self.time(value).is_none() => return None,
            // ShedLock's release differs from its renewal only in that it does not ask whether the lease still runs.
            _ if self.table == "shedlock" && self.compared('>').is_empty() => Operation::ReleaseAfterMinimum,
            _ => Operation::SetExpiry,
        };
        let times = self.lease().and_then(|(end, clock)| self.time(self.set[end]).zip(self.time(clock)));
        let lease_ms = times.filter(|(end, now)| end.0 == now.0).map(|(end, now)| end.1 - now.1);
        Some(LockRequest { kind: LockKind::Row, name, operation, has_lease: table.lease.is_some(), lease_ms })
    }

    /// Reads a value such as `2027-01-01 12:00:00.5+00` as its date and zone, and its millisecond of that day.
    fn time(&self, word: &str) -> Option<([&'a str; 2], i64)> {
        let (date, rest) = self.sql.value(word)?.split_once([' ', 'T'])?;
        let (time, zone) = rest.split_at(rest.find(['+', '-', 'Z', ' ']).unwrap_or(rest.len()));
        let parts: Vec<f64> = time.split(':').map(|part| part.parse().ok()).collect::<Option<_>>()?;
        let [hours @ 0.0..24.0, minutes @ 0.0..60.0, seconds @ 0.0..61.0] = parts[..] else { return None };
        Some(([date, zone], (((hours * 60.0 + minutes) * 60.0 + seconds) * 1000.0).round() as i64))
    }
}

/// Reads one comparison of a column with a value. It may also allow for a column that is still null.
fn comparison(condition: &str) -> Option<(char, ColumnValue<'_>)> {
    let (left, sign, right) = match condition.split(' ').collect::<Vec<_>>()[..] {
        [left, sign, right] | ["(", left, sign, right, ")"] => (left, sign, right),
        ["(", column, "is", "null", "or", left, sign, right, ")"]
        | ["(", left, sign, right, "or", column, "is", "null", ")"] => {
            (left, Some(sign).filter(|_| [left, right].contains(&column))?, right)
        }
        _ => return None,
    };
    let is_value = |word: &str| word == "NOW" || word.starts_with('?');
    let pair = if is_value(left) { (right, left) } else { (left, right) };
    match (sign, is_value(left)) {
        _ if is_value(left) == is_value(right) => None,
        ("=", _) => Some(('=', pair)),
        ("<" | "<=", false) | (">" | ">=", true) => Some(('<', pair)),
        ("<" | "<=", true) | (">" | ">=", false) => Some(('>', pair)),
        _ => None,
    }
}

fn is_among(value: &str, forms: &[&str]) -> bool {
    let words = value.split(' ').filter(|word| !word.starts_with('?') && !DURATION.contains(word));
    forms.contains(&words.collect::<Vec<_>>().join(" ").as_str())
}

/// Splits at the commas outside of brackets. `None` if a bracket closes the list before its end, as between two rows.
fn list(text: &str) -> Option<Vec<&str>> {
    let (mut depth, mut lowest) = (0, 0);
    let is_separator = |c: char| {
        depth += i32::from(c == '(') - i32::from(c == ')');
        lowest = depth.min(lowest);
        c == ',' && depth == 0
    };
    let items = text.split(is_separator).map(str::trim).filter(|item| !item.is_empty()).collect();
    (lowest == 0).then_some(items)
}
