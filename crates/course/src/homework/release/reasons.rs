use crate::homework::reason::{BrokenRule, Reason};

pub fn reason(broken: &BrokenRule) -> Reason {
    match (broken.schedule, broken.rule) {
        (_, "freed") if broken.kind() == "5" => (
            "freed another's, acquired between two steps",
            "Between your two scripts, A's lease expired and B acquired the lock. The second script relied on an \
             outdated check and deleted B's key.",
        ),
        (_, "extended") => (
            "made its own lease longer",
            "Your first script extends A's lease. If A crashes before the second script, all other replicas wait \
             longer. The extension is not safe either: A can pause for longer than any lease, and then release another \
             replica's lock.",
        ),
        ("13" | "13-2" | "13-3", "freed") => (
            "freed another's (look-alike token)",
            "B's token differs from A's only by white space. White space is part of the token: do not trim it.",
        ),
        ("14" | "14-2", "freed") => (
            "freed another's (look-alike token)",
            "B's token differs from A's only after a NUL byte, which some functions treat as the end of the string. \
             Compare all bytes.",
        ),
        ("6" | "6-2" | "7" | "8" | "8-2" | "9" | "11" | "15", "freed") => (
            "freed another's (look-alike token)",
            "B's token is similar to A's, but not equal. Compare all bytes of the token, and nothing else.",
        ),
        (_, "freed") if broken.kind() == "16" => (
            "freed another's (look-alike token)",
            "The two tokens are spelled differently, so they belong to different grants. Compare them exactly as they \
             are, without dropping or changing any character.",
        ),
        ("12", "freed") => (
            "freed the newer grant of the same replica",
            "The replica acquired the lock a second time, with a new token. A release with its old token must not \
             free the lock.",
        ),
        ("10" | "10-2" | "17", "freed") => {
            ("freed another lock", "The script freed a lock that it was not asked to free.")
        }
        (_, "freed") if broken.kind() == "seed" => {
            ("freed another's", "Your script deleted a lock whose token was not the caller's.")
        }
        (_, "freed") => ("freed another's", "A's lease had expired and B held the lock. A's release freed B's lock."),
        (_, "lease") => {
            ("changed another's lease", "Your script changed the expiry of a lock that is not the caller's.")
        }
        (_, "made") => ("made a key", "A release must not create keys."),
        (_, "not freed") => ("own lock not freed", "The replica held the lock, but its release did not free it."),
        _ => (
            "answer",
            "Return the integer 1 if the script freed the lock, and the integer 0 otherwise. Do not return nil, a \
             string or a boolean.",
        ),
    }
}
