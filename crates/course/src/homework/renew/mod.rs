//! The exercise about a Redis script that renews a lease, when requests and replies can be late.

mod judge;
mod schedules;

use domain::ids::Endpoint;

use super::definition::{Exercise, Language};
use super::lua::LuaExercise;
use super::reason::{BrokenRule, Reason};
use super::schedule::ExerciseSettings;

pub const EXERCISE: Exercise = Exercise {
    number: 9,
    slug: "renew",
    title: "Renew when the reply is late",
    minutes: 20,
    step: 5,
    language: Language::Lua,
    starter: include_str!("starter.lua"),
    model: include_str!("model.lua"),
    text: include_str!("text.md"),
    hints: [
        "A request can arrive twice, after a newer request, or after the lease has ended. What must happen in each \
         case?",
        "Compare the token first. Then use PTTL to check whether the key's remaining time already exceeds the \
         requested lease.",
        "Return 0 unless GET equals ARGV[1]. Call PEXPIRE only if PTTL is less than ARGV[2]. Return ARGV[3] + \
         ARGV[2].",
    ],
};

pub const LUA: LuaExercise = LuaExercise {
    exercise: &EXERCISE,
    environment: ExerciseSettings {
        strategy: "redis-set-nx",
        replicas: &["A", "B"],
        endpoint: Endpoint::Redis(1),
        lock: "settle",
    },
    allows_several_scripts: false,
    schedules: schedules::schedules,
    judge: || Box::<judge::Model>::default(),
    reason,
};

fn reason(broken: &BrokenRule) -> Reason {
    match (broken.kind(), broken.rule) {
        ("9", "foreign") => (
            "changed another lock",
            "Your script changed a lock that it was not asked to renew. Use the key exactly as it is given.",
        ),
        (_, "foreign") => (
            "changed another's lock",
            "The key did not hold the caller's token, but your script changed the key or its expiry.",
        ),
        (_, "created") => (
            "created a key",
            "A renewal must not create a missing key. The lease has already ended, so another replica may have taken \
             the lock, done the work and released the lock in the meantime.",
        ),
        (_, "lost") => ("lost its own lock", "After a renewal, the key must still hold the caller's token."),
        (_, "shortened") => (
            "shortened the lease",
            "Your script shortened the key's expiry. The replica relies on the longer lease that it already has, so a \
             delayed renewal must not shorten it.",
        ),
        (_, "short") => ("not renewed", "After a renewal, the key must last for at least the requested lease."),
        ("2", "long") => (
            "retries add up",
            "The first reply was late, so A retried its renewal, and your script added the lease twice. If A crashes \
             now, all other replicas wait longer than one lease.",
        ),
        (_, "long") => (
            "lease too long",
            "Your script set the key's expiry later than requested. If the holder crashes, all other replicas wait too \
             long.",
        ),
        (_, "refusal") => (
            "no refusal",
            "The caller does not hold the lock. Return the integer 0, so that the caller stops its work.",
        ),
        _ => (
            "wrong deadline",
            "Return the lease's deadline on the replica's clock: the time at which the request was sent, plus the \
             lease. If the reply arrives late, a duration or a plain “yes” may no longer be true.",
        ),
    }
}
