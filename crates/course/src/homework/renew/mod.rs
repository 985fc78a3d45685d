//! The exercise about a Redis script that renews a lease, when requests and replies can be late.

mod judge;
mod reasons;
mod test_cases;

use domain::ids::Endpoint;

use super::definition::{Exercise, Language};
use super::lua::LuaExercise;
use super::test_case::ExerciseSettings;

pub const EXERCISE: Exercise = Exercise {
    number: 3,
    slug: "renew",
    title: "Renew when the reply is late",
    minutes: 10,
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
        "Return 0 unless GET equals ARGV[1]. Call PEXPIRE only if PTTL is less than tonumber(ARGV[2]).",
    ],
};

pub const LUA: LuaExercise = LuaExercise {
    exercise: &EXERCISE,
    settings: ExerciseSettings {
        strategy: "redis-set-nx",
        replicas: &["A", "B"],
        endpoint: Endpoint::Redis(1),
        lock: "settle",
        arguments: &["key", "token", "lease in ms", "sent at"],
    },
    allows_several_scripts: false,
    test_cases: test_cases::test_cases,
    judge: || Box::<judge::Model>::default(),
};
