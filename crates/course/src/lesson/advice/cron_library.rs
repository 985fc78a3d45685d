//! Writes a schedule so that a language's cron library gives it the same ticks. What all libraries read alike stays as
//! the learner typed it, and anything else becomes a list of its values.

use std::collections::BTreeSet;
use std::fmt;

use chrono::{DateTime, Datelike, Timelike, Utc};
use domain::catalog::Dialect;
use scenario::cron::timetable::Timetable;

use super::recipe::RecipeLanguage;
use super::schedule::CronSchedule;

/// The last second of 1999. Each field goes through all of its values from here on.
const END_OF_1999_MS: i64 = 946_684_799_000;
const WEEKDAYS: [&str; 7] = ["SUN", "MON", "TUE", "WED", "THU", "FRI", "SAT"];

/// What a library has no way to say.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Inexpressible {
    Part(String),
    DayAndWeekday,
    DayOrWeekday,
}

impl fmt::Display for Inexpressible {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Inexpressible::Part(part) => write!(f, "`{part}`"),
            Inexpressible::DayAndWeekday => f.write_str("that both the day of the month and the weekday must match"),
            Inexpressible::DayOrWeekday => f.write_str("that either the day of the month or the weekday may match"),
        }
    }
}

pub fn name(language: RecipeLanguage) -> &'static str {
    match language {
        RecipeLanguage::Java => "Spring",
        RecipeLanguage::Python => "Python’s cronsim",
        RecipeLanguage::Node => "Node’s croner",
        RecipeLanguage::Go => "Go’s go-cron",
    }
}

/// Returns six fields, the seconds first.
pub fn write(schedule: &CronSchedule, language: RecipeLanguage) -> Result<String, Inexpressible> {
    let dialect = schedule.dialect;
    if (dialect, language) == (Dialect::Spring, RecipeLanguage::Java) {
        return Ok(schedule.fields.join(" "));
    }
    let write_field =
        |field: CronField| FieldWriter { field, dialect, language }.write_list(&schedule.fields[field as usize]);
    let day = write_field(CronField::Day)?;
    let mut weekday = write_field(CronField::Weekday)?;
    if day != "*" && weekday != "*" {
        let [.., typed_day, _, typed_weekday] = &schedule.fields;
        // With both day fields set, some dialects fire only if both match, and others if either matches.
        let needs_both =
            dialect == Dialect::Spring || typed_day.starts_with('*') || typed_weekday.starts_with(['*', '+']);
        match (needs_both, language) {
            (false, RecipeLanguage::Java) => return Err(Inexpressible::DayOrWeekday),
            (false, _) | (true, RecipeLanguage::Java) => {}
            (true, RecipeLanguage::Node) => weekday.insert(0, '+'),
            (true, RecipeLanguage::Python) if day.starts_with('*') => {}
            (true, RecipeLanguage::Python | RecipeLanguage::Go) => return Err(Inexpressible::DayAndWeekday),
        }
    }
    let time =
        [write_field(CronField::Second)?, write_field(CronField::Minute)?, write_field(CronField::Hour)?].join(" ");
    Ok([time, day, write_field(CronField::Month)?, weekday].join(" "))
}

#[derive(Clone, Copy, PartialEq, Eq)]
enum CronField {
    Second,
    Minute,
    Hour,
    Day,
    Month,
    Weekday,
}

impl CronField {
    /// An expression that fires once for each value of `item`.
    fn expression_with_only(self, item: &str) -> String {
        match self {
            CronField::Second => format!("{item} * * * * *"),
            CronField::Minute => format!("0 {item} * * * *"),
            CronField::Hour => format!("0 0 {item} * * *"),
            CronField::Day => format!("0 0 0 {item} * *"),
            CronField::Month => format!("0 0 0 1 {item} *"),
            CronField::Weekday => format!("0 0 0 * * {item}"),
        }
    }

    fn value_at(self, time: DateTime<Utc>) -> u32 {
        match self {
            CronField::Second => time.second(),
            CronField::Minute => time.minute(),
            CronField::Hour => time.hour(),
            CronField::Day => time.day(),
            CronField::Month => time.month(),
            CronField::Weekday => time.weekday().num_days_from_sunday(),
        }
    }
}

struct FieldWriter {
    field: CronField,
    dialect: Dialect,
    language: RecipeLanguage,
}

impl FieldWriter {
    fn write_list(&self, text: &str) -> Result<String, Inexpressible> {
        let text = text.trim_start_matches('+');
        if matches!(text, "*" | "?") {
            return Ok("*".to_owned());
        }
        // Within a list, some libraries take a star for the whole field.
        let write = |item: &str| match item != text && item.starts_with('*') {
            true => self.expand_values(item).map(|values| self.as_value_list(&values)),
            false => self.write_item(item),
        };
        let items = text.split(',').map(|item| write(item).ok_or_else(|| Inexpressible::Part(item.to_owned())));
        Ok(items.collect::<Result<Vec<_>, _>>()?.join(","))
    }

    fn write_item(&self, item: &str) -> Option<String> {
        match self.field {
            CronField::Day if item.contains(['L', 'W']) => self.write_special_day(item),
            CronField::Weekday if item.contains(['L', '#']) => self.write_special_weekday(item),
            _ => {
                let values = self.expand_values(item)?;
                Some(if self.is_portable(item, &values) { item.to_owned() } else { self.as_value_list(&values) })
            }
        }
    }

    /// Whether all libraries read `item` the same way. They differ on `5/10`, on a step that leaves its range, on long
    /// names, and on where a week begins.
    fn is_portable(&self, item: &str, values: &BTreeSet<u32>) -> bool {
        let is_number = |word: &str| (1..=2).contains(&word.len()) && word.chars().all(|c| c.is_ascii_digit());
        let is_name = |word: &str| word.len() == 3 && word.chars().all(|c| c.is_ascii_uppercase());
        match item.split_once('/') {
            Some((range, step)) => {
                let is_range = range == "*" || (range.contains('-') && range.split('-').all(is_number));
                self.field != CronField::Weekday && is_range && is_number(step) && values.len() > 1
            }
            None if self.field == CronField::Weekday && item.contains('-') && values.contains(&0) => false,
            None => item.split('-').all(is_number) || item.split('-').all(is_name),
        }
    }

    /// Returns the values that `item` matches, according to the parser of the learner's dialect. No field has more than
    /// 60 values.
    fn expand_values(&self, item: &str) -> Option<BTreeSet<u32>> {
        let timetable = Timetable::in_dialect(&self.field.expression_with_only(item), "UTC", self.dialect).ok()?;
        let mut values = BTreeSet::new();
        for ms in timetable.times_after(END_OF_1999_MS).take(60) {
            if !values.insert(self.field.value_at(DateTime::from_timestamp_millis(ms)?)) {
                break;
            }
        }
        Some(values)
    }

    fn as_value_list(&self, values: &BTreeSet<u32>) -> String {
        let word = |value: &u32| match self.field {
            CronField::Weekday => WEEKDAYS[*value as usize].to_owned(),
            _ => value.to_string(),
        };
        values.iter().map(word).collect::<Vec<_>>().join(",")
    }

    /// `L`, `LW`, `L-3` or `15W`.
    fn write_special_day(&self, item: &str) -> Option<String> {
        let is_at_most =
            |word: Option<&str>, max: u8| word.and_then(|word| word.parse::<u8>().ok()).is_some_and(|n| n <= max);
        // Only Spring drops `30W` in a month that ends on Sunday the 30th.
        let involves_spring = self.dialect == Dialect::Spring || self.language == RecipeLanguage::Java;
        let is_workday = is_at_most(item.strip_suffix('W'), if involves_spring { 27 } else { 31 });
        let is_supported = match self.language {
            _ if matches!(item, "L" | "LW") => true,
            RecipeLanguage::Java | RecipeLanguage::Go => is_workday || is_at_most(item.strip_prefix("L-"), 30),
            RecipeLanguage::Node => is_workday,
            RecipeLanguage::Python => false,
        };
        is_supported.then(|| item.to_owned())
    }

    /// `FRI#2`, or the last Friday as `FRIL` or `FRI#L`.
    fn write_special_weekday(&self, item: &str) -> Option<String> {
        let (days, nth) = item.split_once('#').or_else(|| Some((item.strip_suffix('L')?, "L")))?;
        let suffix = match (nth, self.language) {
            ("L", RecipeLanguage::Java | RecipeLanguage::Python) => "L".to_owned(),
            ("L" | "1" | "2" | "3" | "4" | "5", _) => format!("#{nth}"),
            _ => return None,
        };
        let days = self.expand_values(Some(days).filter(|days| !days.is_empty())?)?;
        Some(days.iter().map(|day| format!("{day}{suffix}")).collect::<Vec<_>>().join(","))
    }
}

#[cfg(test)]
mod tests {
    use super::super::schedule::TickSource;
    use super::*;
    use crate::lesson::scripts::TICK_MS;

    #[test]
    fn each_library_gets_the_form_that_it_reads() {
        const NONE: &str = "";
        // In the order Java, Python, Node, Go.
        let cases = [
            ("*/15 9-17 * * mon-fri", ["0 */15 9-17 * * MON-FRI"; 4]),
            ("@daily", ["0 0 0 * * *"; 4]),
            ("5/20 */24 * january 6-7", ["0 5,25,45 0 * 1 SUN,SAT"; 4]),
            ("0 0 2 ? * */4", ["0 0 2 ? * */4", "0 0 2 * * MON,FRI", "0 0 2 * * MON,FRI", "0 0 2 * * MON,FRI"]),
            ("0 0 2 * * FRIL", ["0 0 2 * * FRIL", "0 0 2 * * 5L", "0 0 2 * * 5#L", "0 0 2 * * 5#L"]),
            ("0 0 2 L-3 * *", ["0 0 2 L-3 * *", NONE, NONE, "0 0 2 L-3 * *"]),
            ("0 0 2 31W * *", ["0 0 2 31W * *", NONE, NONE, NONE]),
            ("0 0 2 1-7 * MON", ["0 0 2 1-7 * MON", NONE, "0 0 2 1-7 * +MON", NONE]),
            ("0 2 1 * MON", [NONE, "0 0 2 1 * MON", "0 0 2 1 * MON", "0 0 2 1 * MON"]),
        ];
        for (cron, expected) in cases {
            let schedule = CronSchedule::read(cron, "UTC").unwrap();
            assert_eq!(RecipeLanguage::ALL.map(|language| write(&schedule, language).unwrap_or_default()), expected);
        }
    }

    #[test]
    fn a_crontab_line_keeps_its_ticks_in_spring() {
        let ticks = |schedule: &CronSchedule| schedule.next_ticks(TickSource::Helper, TICK_MS, 20);
        for day in ["*", "*/2", "3/10", "1,*/20", "10-20/3", "31", "L", "15W"] {
            for weekday in ["*", "*/2", "0", "7", "5-7", "sun-tue", "1/2", "friday", "0#2", "5L", "+mon"] {
                let typed = CronSchedule::read(&format!("30 2 {day} * {weekday}"), "Europe/Berlin").unwrap();
                match write(&typed, RecipeLanguage::Java) {
                    Ok(cron) => {
                        assert_eq!(ticks(&CronSchedule::read(&cron, "Europe/Berlin").unwrap()), ticks(&typed), "{cron}")
                    }
                    Err(why) => {
                        assert!(why == Inexpressible::DayOrWeekday && day != "*" && weekday != "*", "{typed:?}")
                    }
                }
            }
        }
    }
}
