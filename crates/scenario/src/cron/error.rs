//! Why an expression, a time zone or a time is refused.

use domain::catalog::Dialect;

/// The maximum length of an expression or a time zone.
pub(super) const MAX_BYTES: usize = 250;

#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum InvalidSchedule {
    #[error("{}, but this one has {found}{}", field_count_rule(*dialect), conversion_hint(*dialect, *found))]
    FieldCount { dialect: Dialect, found: usize },
    #[error(
        "`{text}` is not a valid {field}; use {values}, a list (1,5), an ascending range (1-5), `*` or a step (*/5)"
    )]
    Field { text: String, field: &'static str, values: &'static str },
    #[error("`{text}` is not a valid {field} in {}; use {values}", dialect.scheduler())]
    DialectField { dialect: Dialect, text: String, field: &'static str, values: &'static str },
    #[error("Quartz needs `?` in exactly one of the fields day of the month and day of the week")]
    QuestionMark,
    #[error(
        "{error}. If the expression comes from {}, which accepts it, set the dialect to `{}`",
        dialect.scheduler(),
        dialect.name()
    )]
    OtherDialect { error: Box<InvalidSchedule>, dialect: Dialect },
    #[error("a list must not contain spaces; remove the space after `{0}`")]
    SpaceInList(String),
    #[error("the character {0} is not allowed; type ranges with a plain hyphen (-), and leave out quotes")]
    Character(char),
    #[error("this looks like a crontab line with its command; leave the command out and write only `{0}`")]
    HasCommand(String),
    #[error(
        "`{0}` looks like a time zone, which cannot stand here; move it to the schedule's time zone \
         (--time-zone on the command line, `time_zone` in a file)"
    )]
    HasZone(String),
    #[error(
        "this expression never fires, because month `{month}` has no day `{day}`; use `L` for the last day of a month"
    )]
    Never { day: String, month: String },
    #[error("this expression never fires, because no date matches all of `{0}`; change one of these fields")]
    NoDate(String),
    #[error("`@reboot` runs when a machine starts and has no fire times; use a cron expression")]
    Reboot,
    #[error("`{0}` is unknown; use @hourly, @daily, @weekly, @monthly, @yearly or an interval such as `@every 45s`")]
    Nickname(String),
    #[error("{0}")]
    Interval(String),
    #[error("unknown time zone {name:?}{hint}")]
    Zone { name: String, hint: String },
    #[error(
        "schedulers disagree on whether {0:?} in CRON_TZ is east or west of Greenwich; use a name such as Asia/Shanghai"
    )]
    OffsetInCronTz(String),
    #[error("the expression names the time zone {prefix}, but the schedule has {setting}; remove one of them")]
    TwoZones { prefix: String, setting: String },
    #[error(
        "{0:?} is not a valid time; write it with its offset, such as 2027-03-28T02:30:00+01:00 (years 1970 to 2099)"
    )]
    Time(String),
    #[error("the expression or time zone is too long; use at most {MAX_BYTES} characters")]
    TooLong,
}

#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
#[error("the expression of the schedule `{name}` does not fit its dialect: {error}")]
pub struct InvalidCatalog {
    pub(super) name: String,
    pub(super) error: InvalidSchedule,
}

fn field_count_rule(dialect: Dialect) -> &'static str {
    match dialect {
        Dialect::Default | Dialect::Cron => {
            "a cron expression must have five fields (minute, hour, day, month, weekday), or six with seconds as the \
             first field"
        }
        Dialect::Kubernetes => "a CronJob's schedule must have five fields (minute, hour, day, month, weekday)",
        Dialect::Spring => "a Spring expression must have six fields (second, minute, hour, day, month, weekday)",
        Dialect::Quartz => {
            "a Quartz expression must have six fields (second, minute, hour, day, month, weekday), or seven with the \
             year"
        }
    }
}

/// How to turn the five fields of a crontab or a CronJob into an expression of this dialect.
fn conversion_hint(dialect: Dialect, fields: usize) -> &'static str {
    match (dialect, fields) {
        (Dialect::Spring, 5) => {
            "; put \"0 \" in front for the second, or set the dialect to `cron` for a crontab or `kubernetes` for a CronJob"
        }
        (Dialect::Quartz, 5) => {
            "; if it comes from a crontab, put \"0 \" in front for the second, write `?` for the day or \
             the weekday, and write weekdays as names"
        }
        _ => "",
    }
}
