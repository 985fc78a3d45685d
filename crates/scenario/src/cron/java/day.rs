//! One item of the field for the day of the month or the day of the week.

use chrono::{Datelike, NaiveDate, Weekday};

/// Weekdays are counted from Sunday, which is 0.
#[derive(Clone, Copy)]
pub(super) enum Day {
    Any,
    OfMonth(u32),
    /// `L-3`: so many days before the last day of the month.
    BeforeLast(u32),
    /// `15W`: the day from Monday to Friday that is nearest to this day, in the same month.
    WorkdayNear(u32),
    /// `15W` in Spring, which leaves out a month if this day is its last day and a Sunday.
    WorkdayNearUnlessLastSunday(u32),
    /// `LW` and `L-3W`.
    WorkdayNearLast(u32),
    OfWeek(u32),
    /// `FRI#3`.
    Nth {
        weekday: u32,
        nth: u32,
    },
    /// `FRIL`.
    LastOfWeekday(u32),
}

impl Day {
    pub(super) fn matches(self, date: NaiveDate) -> bool {
        let day = date.day();
        let last = u32::from(date.num_days_in_month());
        let is_on = |weekday: u32| date.weekday().num_days_from_sunday() == weekday;
        match self {
            Day::Any => true,
            Day::OfMonth(wanted) => day == wanted,
            Day::BeforeLast(days) => last - day == days,
            Day::WorkdayNear(wanted) => workday_near(date, wanted) == Some(day),
            Day::WorkdayNearUnlessLastSunday(wanted) => workday_near(date, wanted) == Some(day) && day + 2 != wanted,
            Day::WorkdayNearLast(days) => workday_near(date, last.saturating_sub(days)) == Some(day),
            Day::OfWeek(weekday) => is_on(weekday),
            Day::Nth { weekday, nth } => is_on(weekday) && day.div_ceil(7) == nth,
            Day::LastOfWeekday(weekday) => is_on(weekday) && day + 7 > last,
        }
    }
}

/// The workday that is nearest to `day` in the month of `date`. `None` if the month has no such day.
fn workday_near(date: NaiveDate, day: u32) -> Option<u32> {
    Some(match date.with_day(day)?.weekday() {
        Weekday::Sat if day == 1 => 3,
        Weekday::Sat => day - 1,
        Weekday::Sun if day == u32::from(date.num_days_in_month()) => day - 2,
        Weekday::Sun => day + 1,
        _ => day,
    })
}
