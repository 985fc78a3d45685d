//! The fields of the page. They keep what was typed, so that a mistake can be shown beside its field.

use film::span;
use strum::VariantArray;

use super::duration::{self, DurationError};
use super::{HOUR, LONGEST_PERIOD_MS, MINUTE, SECOND, SHORTEST_RENEWED_MS, Times};

#[derive(Clone, Copy, Debug, PartialEq, Eq, strum::IntoStaticStr, VariantArray)]
#[strum(serialize_all = "snake_case")]
pub enum TimesField {
    Period,
    Usual,
    Slowest,
    Late,
    AtLeast,
    AtMost,
}

#[derive(Clone, Debug, PartialEq, Eq)]
pub struct TimesForm {
    /// In the order of [`TimesField::ALL`].
    texts: [String; 6],
    pub is_renewed: bool,
}

/// Why a value cannot be played. Code stands between backticks.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct FieldProblem {
    pub field: TimesField,
    pub text: String,
}

impl TimesField {
    pub const ALL: [TimesField; Self::VARIANTS.len()] = *Self::VARIANTS.first_chunk().unwrap();

    /// Its name in the page's address.
    pub fn name(self) -> &'static str {
        self.into()
    }

    pub fn label(self) -> &'static str {
        match self {
            TimesField::Period => "It runs every",
            TimesField::Usual => "It usually takes",
            TimesField::Slowest => "Its slowest run takes",
            TimesField::Late => "A timer can be late by",
            TimesField::AtLeast => "`lockAtLeastFor`",
            TimesField::AtMost => "`lockAtMostFor`",
        }
    }

    pub fn hint(self) -> Option<&'static str> {
        match self {
            TimesField::AtLeast => Some("The minimum: it keeps the lock after a quick run."),
            TimesField::AtMost => {
                Some("The lease: it ends the lock, even during a run. If you omit it, `defaultLockAtMostFor` applies.")
            }
            _ => None,
        }
    }

    pub fn is_lock_time(self) -> bool {
        matches!(self, TimesField::AtLeast | TimesField::AtMost)
    }

    fn min_ms(self) -> u64 {
        match self {
            TimesField::Period => SECOND,
            TimesField::AtLeast => 0,
            TimesField::Usual | TimesField::Slowest | TimesField::Late | TimesField::AtMost => 1,
        }
    }

    /// A lease may have to be twice as long as any other time.
    pub(super) fn max_ms(self) -> u64 {
        if self == TimesField::AtMost { 2 * LONGEST_PERIOD_MS } else { LONGEST_PERIOD_MS }
    }

    /// The values that its slider offers.
    pub fn slider_values_ms(self) -> Vec<u64> {
        let seconds = [0, 1, 2, 3, 5, 10, 15, 20, 30, 45, 55].map(|count| count * SECOND);
        let minutes = [1, 2, 3, 4, 5, 10, 14, 15, 20, 30, 45, 55].map(|count| count * MINUTE);
        let hours = [1, 2, 3, 6, 12, 23, 24, 48, 168, 672].map(|count| count * HOUR);
        seconds.into_iter().chain(minutes).chain(hours).filter(|ms| *ms >= self.min_ms()).collect()
    }

    pub fn read(self, text: &str) -> Result<u64, String> {
        let (min_ms, max_ms) = (self.min_ms(), self.max_ms());
        let ms = duration::read(text).map_err(|error| self.explain(error))?;
        if !(min_ms..=max_ms).contains(&ms) {
            let max_text = if self == TimesField::Late { "just below the period".to_owned() } else { span(max_ms) };
            return Err(format!(
                "The lab supports values from {} to {max_text}. Choose one in that range.",
                span(min_ms)
            ));
        }
        Ok(ms)
    }

    fn explain(self, error: DurationError) -> String {
        let text = match error {
            DurationError::Empty if self == TimesField::AtLeast => {
                "Write a length of time such as `90s`, or 0 for no minimum."
            }
            DurationError::Empty => "Write a length of time, such as `90s` or `10 min`.",
            DurationError::Negative if self.is_lock_time() => "ShedLock refuses a negative duration. Remove the minus.",
            DurationError::Negative => "A length of time can’t be negative. Remove the minus.",
            DurationError::NoUnit => "Add a unit, as in `90s`. ShedLock and Spring read a bare number as milliseconds.",
            DurationError::Months => {
                "Without a `T`, the `M` means months, which ShedLock refuses. For ten minutes, write `PT10M`."
            }
            DurationError::Other => "We can’t read that. Write it like `90s`, `10 min`, `1h30m` or `PT10M`.",
        };
        text.to_owned()
    }
}

impl From<Times> for TimesForm {
    fn from(times: Times) -> TimesForm {
        TimesForm { texts: times.all_ms().map(span), is_renewed: times.is_renewed }
    }
}

impl TimesForm {
    pub fn text(&self, field: TimesField) -> &str {
        &self.texts[field as usize]
    }

    /// Of a text that is too long to be read, it keeps just enough to be refused.
    pub fn set(&mut self, field: TimesField, text: &str) {
        self.texts[field as usize] = text.chars().take(duration::MAX_CHARS + 1).collect();
    }

    pub fn read(&self) -> Result<Times, Vec<FieldProblem>> {
        let mut problems = Vec::new();
        let [period_ms, usual_ms, slowest_ms, late_ms, at_least_ms, at_most_ms] = TimesField::ALL.map(|field| {
            field.read(self.text(field)).map_err(|text| problems.push(FieldProblem { field, text })).unwrap_or_default()
        });
        let times =
            Times { period_ms, usual_ms, slowest_ms, late_ms, at_least_ms, at_most_ms, is_renewed: self.is_renewed };
        if problems.is_empty() {
            problems = conflicts_between_fields(&times);
        }
        if problems.is_empty() { Ok(times) } else { Err(problems) }
    }

    /// Like [`TimesForm::read`], but with the default lock in the place of the typed one, which may be wrong.
    pub fn read_job(&self) -> Result<Times, Vec<FieldProblem>> {
        let mut form = TimesForm::from(Times::default());
        for field in TimesField::ALL.into_iter().filter(|field| !field.is_lock_time()) {
            form.set(field, self.text(field));
        }
        form.read()
    }
}

fn conflicts_between_fields(times: &Times) -> Vec<FieldProblem> {
    let mut problems = Vec::new();
    let mut add = |field, text| problems.push(FieldProblem { field, text });
    if times.slowest_ms < times.usual_ms {
        add(
            TimesField::Slowest,
            format!("The slowest run takes at least as long as the usual one, {}.", span(times.usual_ms)),
        );
    }
    if times.late_ms >= times.period_ms {
        let period = span(times.period_ms);
        add(TimesField::Late, format!("A timer that is a whole period late is the next tick. Stay below {period}."));
    }
    if times.at_least_ms > times.at_most_ms {
        let text = "ShedLock throws at every tick if `lockAtLeastFor` is longer than `lockAtMostFor`, so the job \
            never runs. Lower the first, or raise the second.";
        add(TimesField::AtLeast, text.to_owned());
    }
    if times.is_renewed && times.at_most_ms < SHORTEST_RENEWED_MS {
        let text = "ShedLock’s `KeepAliveLockProvider` throws at every tick if `lockAtMostFor` is shorter than 30 s, \
            so the job never runs. Raise it, or turn renewal off.";
        add(TimesField::AtMost, text.to_owned());
    }
    problems
}
