//! What the parsers of Spring and Quartz know about a field.

use domain::catalog::Dialect;

use crate::cron::InvalidSchedule;

pub(super) struct FieldSpec {
    pub(super) name: &'static str,
    pub(super) min: u32,
    pub(super) max: u32,
    /// What the field may contain, for error messages.
    pub(super) allowed_hint: &'static str,
}

const ZERO_TO_59_HINT: &str = "0 to 59, a list (1,5), a range (1-5), `*` or a step (0/5)";
pub(super) const SECOND: FieldSpec = FieldSpec { name: "second", min: 0, max: 59, allowed_hint: ZERO_TO_59_HINT };
pub(super) const MINUTE: FieldSpec = FieldSpec { name: "minute", min: 0, max: 59, allowed_hint: ZERO_TO_59_HINT };
pub(super) const HOUR: FieldSpec = FieldSpec {
    name: "hour",
    min: 0,
    max: 23,
    allowed_hint: "0 to 23, a list (1,5), a range (1-5), `*` or a step (0/5)",
};
pub(super) const DAY: FieldSpec = FieldSpec {
    name: "day of the month",
    min: 1,
    max: 31,
    allowed_hint: "1 to 31, a list (1,5), a range (1-5), `*`, `?`, a step (1/5), `L`, `L-3`, `LW` or `15W`",
};
pub(super) const MONTH: FieldSpec = FieldSpec {
    name: "month",
    min: 1,
    max: 12,
    allowed_hint: "1 to 12 or JAN to DEC, a list (1,5), a range (1-5), `*` or a step (1/3)",
};
pub(super) const YEAR: FieldSpec = FieldSpec {
    name: "year",
    min: 1970,
    max: 2199,
    allowed_hint: "1970 to 2199, a list (2027,2029), an ascending range (2027-2029), `*` or a step (2027/2)",
};

impl FieldSpec {
    /// Reads a number that is in the field's range.
    pub(super) fn parse_value(&self, text: &str) -> Option<u32> {
        number(text).filter(|value| (self.min..=self.max).contains(value))
    }

    pub(super) fn invalid_error(&self, text: &str, dialect: Dialect) -> InvalidSchedule {
        InvalidSchedule::DialectField { dialect, text: text.to_owned(), field: self.name, values: self.allowed_hint }
    }
}

pub(super) fn number(text: &str) -> Option<u32> {
    text.parse().ok().filter(|_| !text.starts_with('+'))
}

/// Splits `1-5/2` into the range and the step. `None` if the step is not a number.
pub(super) fn split_step(item: &str) -> Option<(&str, Option<u32>)> {
    match item.split_once('/') {
        Some((range, step)) => Some((range, Some(number(step)?))),
        None => Some((item, None)),
    }
}
