//! Reads the learner's schedule and zone, and computes the ticks that the recommended code will have. Six fields mean
//! what they mean in Spring, and five what they mean in a crontab, whichever language is chosen.

use std::fmt;

use domain::catalog::Dialect;
use scenario::cron::timetable::{Timetable, split_zone};
use scenario::cron::zone::Zone;
use scenario::cron::{InvalidSchedule, nickname};

use super::interval;

const DAY_MS: i64 = 86_400_000;

#[derive(Clone, Debug, PartialEq, Eq)]
pub struct CronSchedule {
    /// Second, minute, hour, day, month and weekday, in capitals.
    pub(super) fields: [String; 6],
    pub dialect: Dialect,
    pub zone: Zone,
    /// If the learner gave an interval: its length, and the period of the expression that stands for it.
    interval_ms: Option<(u64, u64)>,
}

/// Who computes the ticks. They differ when the clocks change.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum TickSource {
    Spring,
    Helper,
}

#[derive(Clone, Debug, PartialEq, Eq)]
pub enum ScheduleError {
    Cron(InvalidSchedule),
    /// It names an interval, but its length cannot be read.
    Interval,
    /// All of `@Scheduled(…)`, or a placeholder for a property.
    Annotation,
    ZoneInCron,
    Zone,
    /// An offset or an abbreviation, which the four languages do not read alike.
    ZoneNotRegion,
}

impl ScheduleError {
    pub fn is_about_zone(&self) -> bool {
        matches!(self, ScheduleError::Zone | ScheduleError::ZoneNotRegion)
    }
}

impl fmt::Display for ScheduleError {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            ScheduleError::Cron(InvalidSchedule::Nickname(name)) => {
                write!(f, "We don’t know `{name}`. Use a cron expression, or a name such as `@hourly` or `@daily`.")
            }
            // The usual remedy names a setting that this page does not have.
            ScheduleError::Cron(InvalidSchedule::OtherDialect { error, .. }) => write!(
                f,
                "We can’t read the schedule: {error}. Write it as for Spring, with six fields and weekdays by name."
            ),
            ScheduleError::Cron(error) => write!(f, "We can’t read the schedule: {error}."),
            ScheduleError::Interval => f.write_str("We can’t read the interval. Write it like `fixedDelay 30s`, or as a cron expression such as `0 0 2 * * *`."),
            ScheduleError::Annotation => {
                f.write_str("Enter only the cron expression of `@Scheduled`, such as `0 30 2 * * *`.")
            }
            ScheduleError::ZoneInCron => f.write_str("Move the time zone from the schedule into its own field."),
            ScheduleError::Zone => {
                f.write_str("We don’t know this time zone. Use a name such as `Europe/Berlin`, or `UTC`.")
            }
            ScheduleError::ZoneNotRegion => f.write_str(
                "Not all libraries read an offset or a short name the same way. Use a name such as `Europe/Berlin`, \
                 or `UTC`.",
            ),
        }
    }
}

impl CronSchedule {
    pub fn read(cron: &str, zone: &str) -> Result<CronSchedule, ScheduleError> {
        let cron = unquoted(cron);
        let typed_ms = interval::read_ms(cron).filter(|ms| *ms > 0 && nickname(cron).is_none());
        let nearest = typed_ms.map(interval::nearest_cron);
        let (fields, dialect) = read_cron(nearest.as_ref().map_or(cron, |(cron, _)| cron))?;
        let interval_ms = typed_ms.zip(nearest.map(|(_, period_ms)| period_ms));

        let zone = Zone::parse(unquoted(zone)).map_err(|_| ScheduleError::Zone)?;
        let name = zone.to_string();
        if !name.contains('/') && !["UTC", "GMT"].contains(&name.as_str()) {
            return Err(ScheduleError::ZoneNotRegion);
        }
        Ok(CronSchedule { fields, dialect, zone, interval_ms })
    }

    /// Says what has become of an interval.
    pub fn interval_note(&self) -> Option<String> {
        let (typed_ms, period_ms) = self.interval_ms?;
        let mut note = format!(
            "Each pod would count an interval from its own start, so the code follows the clock instead: `{}`.",
            self.fields.join(" ")
        );
        if typed_ms != period_ms {
            note += &format!(" That is the nearest that cron can keep evenly to {}.", film::span(typed_ms));
        }
        Some(note)
    }

    fn timetable(&self, tick_source: TickSource) -> Option<Timetable> {
        let timetable = Timetable::in_dialect(&self.fields.join(" "), &self.zone.to_string(), self.dialect).ok()?;
        let [_, _, hour, ..] = &self.fields;
        Some(match tick_source {
            TickSource::Helper if hour != "*" => timetable.once_at_clock_changes(),
            TickSource::Helper | TickSource::Spring => timetable.ignoring_clock_changes(),
        })
    }

    pub fn next_ticks(&self, tick_source: TickSource, now_ms: i64, count: usize) -> Vec<String> {
        self.timetable(tick_source).map(|timetable| timetable.preview(now_ms, count)).unwrap_or_default()
    }

    /// The shortest time between two of the first ticks, without clock changes. These ticks cover two rounds of seconds
    /// or minutes, or else two years.
    pub(super) fn shortest_gap_ms(&self) -> Option<i64> {
        let timetable = Timetable::in_dialect(&self.fields.join(" "), "UTC", self.dialect).ok()?;
        let ticks: Vec<i64> = timetable.times_after(0).take(121).take_while(|ms| *ms < 2 * 366 * DAY_MS).collect();
        ticks.windows(2).map(|pair| pair[1] - pair[0]).min()
    }
}

/// People paste both answers from their code.
fn unquoted(text: &str) -> &str {
    text.trim_matches(|c: char| c.is_whitespace() || "\"'`“”‘’".contains(c))
}

fn read_cron(text: &str) -> Result<([String; 6], Dialect), ScheduleError> {
    let text = nickname(text).unwrap_or(text);
    let uppercase = text.to_ascii_uppercase();
    if ["EVERY", "FIXEDDELAY", "FIXEDRATE"].iter().any(|word| uppercase.contains(word)) {
        return Err(ScheduleError::Interval);
    }
    if uppercase.starts_with("@SCHEDULED") || uppercase.starts_with("${") {
        return Err(ScheduleError::Annotation);
    }
    let uppercase = match split_zone(&uppercase, Dialect::Cron) {
        Ok((None, fields)) if !uppercase.contains("TZ=") => fields,
        _ => return Err(ScheduleError::ZoneInCron),
    };

    let mut field_texts: Vec<String> = uppercase.split_whitespace().map(str::to_owned).collect();
    let found = field_texts.len();
    let dialect = if found == 6 { Dialect::Spring } else { Dialect::Cron };
    if let Err(error) = Timetable::in_dialect(&uppercase, "UTC", dialect) {
        // The reader of crontabs recognises what else people paste along with five fields.
        return Err(match Timetable::in_dialect(text, "UTC", Dialect::Cron) {
            Err(InvalidSchedule::HasZone(_)) => ScheduleError::ZoneInCron,
            Err(other @ InvalidSchedule::HasCommand(_)) => ScheduleError::Cron(other),
            _ => ScheduleError::Cron(Timetable::in_dialect(text, "UTC", dialect).err().unwrap_or(error)),
        });
    }
    if dialect == Dialect::Cron {
        field_texts.insert(0, "0".to_owned());
    }
    let fields =
        field_texts.try_into().map_err(|_| ScheduleError::Cron(InvalidSchedule::FieldCount { dialect, found }))?;
    Ok((fields, dialect))
}

#[cfg(test)]
mod tests {
    use scenario::cron::timetable::parse_time;

    use super::*;

    #[test]
    fn the_helper_has_one_tick_on_the_days_when_spring_has_none_or_two() {
        let schedule = CronSchedule::read(" “0 30 2 * * *”\r\n", "europe/berlin").unwrap();
        let ticks = |tick_source, day: &str| {
            let all = schedule.next_ticks(tick_source, parse_time(day).unwrap() - DAY_MS, 4);
            all.iter().filter(|tick| tick.contains(day)).map(|tick| tick[15..30].to_owned()).collect::<Vec<_>>()
        };
        assert_eq!(ticks(TickSource::Helper, "2027-03-28"), ["03:00:00 +02:00"]);
        assert_eq!(ticks(TickSource::Helper, "2027-10-31"), ["02:30:00 +02:00"]);
        assert_eq!(["2027-03-28", "2027-10-31"].map(|day| ticks(TickSource::Spring, day).len()), [0, 2]);
    }

    #[test]
    fn an_interval_becomes_a_cron_expression_and_says_so() {
        let note = |text| CronSchedule::read(text, "UTC").unwrap().interval_note();
        assert!(note("fixedRate = 300000").unwrap().ends_with("`0 */5 * * * *`."));
        assert!(note("fixedDelay 45s").unwrap().ends_with("evenly to 45 s."));
        assert_eq!((note("@daily"), note("0 2 * * *")), (None, None));
    }

    #[test]
    fn the_shortest_gap_follows_all_fields() {
        for (cron, minutes) in [
            ("0 */5 * * * *", Some(5)),
            ("0 0,58 * * * *", Some(2)),
            ("0 0,58 2 * * *", Some(58)),
            ("0 0 2,20 * * *", Some(6 * 60)),
            ("0 2 * * MON-FRI", Some(24 * 60)),
            ("@weekly", Some(7 * 24 * 60)),
            ("0 0 2 29 2 *", None),
        ] {
            let gap_ms = CronSchedule::read(cron, "Europe/Berlin").unwrap().shortest_gap_ms();
            assert_eq!(gap_ms.map(|ms| ms / 60_000), minutes, "{cron}");
        }
    }

    #[test]
    fn an_invalid_schedule_or_zone_is_refused_with_advice() {
        let cases = [
            ("", "UTC", "five fields"),
            ("0 0 25 * * *", "UTC", "0 to 23"),
            ("0 2 * * * /bin/pay", "UTC", "leave the command out"),
            (r#"@Scheduled(cron = "0 30 2 * * *")"#, "UTC", "only the cron expression"),
            ("${app.cron:0 0 4 * * *}", "UTC", "only the cron expression"),
            ("0 0 30 2 *", "UTC", "never"),
            ("0 2 * * ? *", "UTC", "not a valid month"),
            ("0 0 2 * * ? 2030", "UTC", "six"),
            ("fixedDelay = ${delay}", "UTC", "like `fixedDelay 30s`"),
            ("CRON_TZ=Asia/Tokyo 0 2 * * *", "UTC", "Move the time zone"),
            ("0 2 * * * Asia/Tokyo", "UTC", "Move the time zone"),
            ("@daily", "Mars", "don’t know this time zone"),
            ("@daily", "+08:00", "an offset"),
            ("@daily", "EST", "a short name"),
        ];
        for (cron, zone, remedy) in cases {
            let said = CronSchedule::read(cron, zone).unwrap_err().to_string();
            assert!(said.contains(remedy) && !said.contains("dialect") && !said.contains("@every"), "{cron}: {said}");
        }
    }
}
