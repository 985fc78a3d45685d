use crate::homework::reason::{BrokenRule, Reason, WITHOUT_ZONE, uses};

pub fn reason(broken: &BrokenRule) -> Reason {
    match (broken.kind(), broken.rule) {
        ("7" | "8" | "9", "several") => (
            "claimed several",
            "One statement claimed more than one slot: under this query plan the sub-select runs once per row. Pick \
             the slot in a part of the statement that runs only once under every plan.",
        ),
        ("16", "several") => (
            "claimed several",
            "Two slots fire at the same time, and the statement claimed both. Only the id identifies a single slot.",
        ),
        (_, "several") => ("claimed several", "One statement claimed more than one slot."),
        (_, "waited") => (
            "waited",
            "A's claim is not committed yet, and B waits for it instead of taking the next slot. This way all replicas \
             queue behind the slowest one.",
        ),
        ("11", "twice") => (
            "claimed twice",
            "B read the slot as due, and A claimed it before B locked the row. Check the condition again where you \
             lock the row.",
        ),
        (_, "twice") => ("claimed twice", "Two replicas were given the same slot."),
        ("17", "not due" | "unclaimed") if uses(broken.answer, WITHOUT_ZONE) => (
            "zone-less time",
            "A timestamp without a time zone is interpreted in the session's zone. Sessions in other zones are off by \
             hours, and by one hour when daylight saving time ends.",
        ),
        ("13", "unclaimed") => (
            "free slot not claimed",
            "Another replica has locked most slots, but the last ones are free. A statement that looks only at the \
             first few rows misses them. Skip every locked row, however many there are.",
        ),
        (_, "not due") => ("not due", "The statement claimed a slot that is not due yet."),
        (_, "order") => (
            "not the earliest",
            "The statement must take the earliest slot that is due and free. Another slot was earlier, or this one was \
             not free.",
        ),
        (_, "unclaimed") => ("free slot not claimed", "A slot was due and free, and the statement did not take it."),
        (_, "written") => (
            "claim not written",
            "The slot's row does not show the claim. Set state, claimed_by and token of this slot, and change no \
             other.",
        ),
        _ => (
            "answer",
            "A claim returns one row with the slot's id in the first column. If no slot is free, it returns no row.",
        ),
    }
}
