use crate::homework::reason::{BrokenRule, Reason, WITHOUT_ZONE, uses};

pub fn reason(broken: &BrokenRule) -> Reason {
    match (broken.kind(), broken.rule) {
        ("7" | "8" | "9", "several") => (
            "claimed several",
            "One statement claimed more than one tick: under this query plan the sub-select runs once per row. Pick \
             the tick in a part of the statement that runs only once under every plan.",
        ),
        ("16", "several") => (
            "claimed several",
            "Two ticks have the same `fire_at`, and your statement claimed both. Select the tick by its id, which is \
             unique.",
        ),
        (_, "several") => ("claimed several", "One statement claimed more than one tick."),
        (_, "waited") => (
            "waited",
            "A's claim is not committed yet, and B waits for that commit instead of taking the next tick. As a result, \
             all replicas queue behind the slowest one.",
        ),
        ("11", "twice") => (
            "claimed twice",
            "B saw that the tick was due, but A claimed it before B locked the row, so both got it. Check the tick's \
             state in the part of your statement that locks the row.",
        ),
        (_, "twice") => ("claimed twice", "Two replicas were given the same tick."),
        ("17", "not due" | "unclaimed") if uses(broken.answer, WITHOUT_ZONE) => (
            "zone-less time",
            "A timestamp without a time zone is interpreted in the session's zone. Sessions in different zones \
             therefore read the same value as times that are hours apart. Even within one zone, the time can be wrong \
             by one hour when daylight saving time ends.",
        ),
        ("13", "unclaimed") => (
            "free slot not claimed",
            "Another replica has locked most ticks, but the last ones are free. A statement that looks only at the \
             first few rows misses the free ticks. Skip every locked row, however many there are.",
        ),
        ("18", "unclaimed") => (
            "free slot not claimed",
            "The tick was free again, but its row had been rewritten since your statement began. Every update gives a \
             row a new `ctid` and a new `xmin`, so find the row that you picked by its id.",
        ),
        (_, "not due") => ("not due", "The statement claimed a tick that is not due yet."),
        (_, "order") => (
            "not the earliest",
            "Your statement must claim the earliest tick that is due and free. It skipped an earlier tick, or took one \
             that was not free.",
        ),
        (_, "unclaimed") => ("free slot not claimed", "A tick was due and free, and the statement did not take it."),
        (_, "written") => (
            "claim not written",
            "Your statement did not record the claim correctly. It must set `state`, `claimed_by` and `token` in the \
             claimed tick's row, and change no other row.",
        ),
        _ => (
            "answer",
            "Your statement must return one row with the claimed tick's id in the first column, or no row if no tick \
             is free.",
        ),
    }
}
