//! What the lesson calls the strategies and the bank's checks. Commands and files use their technical names.

use locks::guard::Guard;

/// The baseline and the lesson's four strategies, each with its title.
pub const LESSON_STRATEGIES: [(&str, &str); 5] = [
    ("none", "No lock"),
    ("pg-lease", "Database lease"),
    ("pg-claim", "Optimistic claim"),
    ("redis-set-nx", "Redis SET NX"),
    ("redlock", "Redlock"),
];

/// `None` if the lesson does not introduce the strategy.
pub fn strategy_title(name: &str) -> Option<&'static str> {
    LESSON_STRATEGIES.iter().find(|(known, _)| *known == name).map(|(_, title)| *title)
}

pub fn guard_title(guard: Option<Guard>) -> &'static str {
    match guard {
        None => "No check",
        Some(Guard::MaxSeen) => "Highest token",
        Some(Guard::CurrentEpoch) => "Current token",
        Some(Guard::UniqueSlot) => "Idempotency key",
    }
}
