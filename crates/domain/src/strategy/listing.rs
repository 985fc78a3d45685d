//! A listing sketches in a few lines of Java what a replica does under a strategy. The stage marks the line at which
//! each replica is. Frames name a line by its [`Anchor`], never by its number.

use serde::{Deserialize, Serialize};

/// The part of an attempt that a line stands for.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Anchor {
    /// The job's annotation, which every listing gets from the run's schedule.
    Tick,
    Look,
    Acquire,
    Skip,
    /// Reads the done mark. Only a set-up with `done_mark` adds this line. One with `retry` also has that of `Mark`.
    ReadMark,
    Work,
    /// The last check before the payment.
    Check,
    Pay,
    Mark,
    Release,
    /// Takes the place of `Release` if there is no lock.
    Audit,
}

/// The body of the job's method. The stage adds the lines for what a run's set-up turns on.
pub type Listing = &'static [(Anchor, &'static str)];

/// For own locks, and for variants that have no listing of their own.
pub const GENERAL: Listing = &[
    (Anchor::Acquire, "var lock = acquire(JOB);"),
    (Anchor::Skip, "if (lock == null) return;"),
    (Anchor::Work, "var total = sumInvoices();"),
    (Anchor::Check, "if (lock.valid())"),
    (Anchor::Pay, "  bank.pay(total);"),
    (Anchor::Release, "lock.release();"),
];

/// A command in one line, without the casts of its parameters.
pub fn in_one_line(command: &str) -> String {
    command.split_whitespace().collect::<Vec<_>>().join(" ").replace("::text", "").replace("::bigint", "")
}

/// Whether `short` only leaves out parts of `command`, each marked with `…`. Ignores case, line breaks and casts.
pub fn abbreviates(short: &str, command: &str) -> bool {
    let command = in_one_line(command).to_lowercase();
    let mut parts = short.split('…').map(|part| part.trim().to_lowercase());
    parts.try_fold(command.as_str(), |rest, part| Some(rest.split_once(&part)?.1)).is_some()
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::strategy::ALL;

    #[test]
    fn every_strategy_has_a_listing_that_fits_the_stage() {
        for info in ALL {
            assert!(info.listings.iter().any(|(variant, _)| variant.is_none()), "{}", info.name);
            for (variant, lines) in info.listings {
                assert!(variant.is_none_or(|name| info.variant(name).is_some()), "{}: {variant:?}", info.name);
                assert!(lines.len() <= 6 && lines.iter().all(|(_, text)| text.len() <= 32), "{lines:?}");
                assert!(lines.iter().any(|(anchor, _)| *anchor == Anchor::Pay), "{lines:?}");
            }
        }
    }

    #[test]
    fn short_commands_quote_the_real_ones() {
        for info in ALL {
            for (name, short) in info.short_commands {
                assert!(abbreviates(short, info.text_of(None, *name)), "{}: {short:?}", info.name);
            }
        }
        assert!(!abbreviates("SET … UPDATE", "update locks set token = null"), "the order counts");
    }
}
