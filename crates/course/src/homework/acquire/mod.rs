//! The exercise about the script that takes a Redis lock. Typical mistakes: no expiry, a lease in seconds, and a loser
//! who overwrites or prolongs the holder's key.

mod judge;
mod reasons;
mod test_cases;

use domain::ids::Endpoint;

use super::definition::{Exercise, Language};
use super::lua::LuaExercise;
use super::test_case::ExerciseSettings;

pub const EXERCISE: Exercise = Exercise {
    number: 1,
    slug: "acquire",
    title: "Take the lock",
    minutes: 10,
    step: 3,
    language: Language::Lua,
    starter: include_str!("starter.lua"),
    model: include_str!("model.lua"),
    text: include_str!("text.md"),
    hints: [
        "Three things must be true of your key: it did not exist before, it holds your token, and it goes away by \
         itself.",
        "One SET can do all three. Its reply is not 1 or 0, so put the call into the condition of an if.",
        "If redis.call('SET', KEYS[1], ARGV[1], 'NX', 'PX', ARGV[2]) succeeds, return 1. Otherwise return 0.",
    ],
};

pub const LUA: LuaExercise = LuaExercise {
    exercise: &EXERCISE,
    settings: ExerciseSettings {
        strategy: "redis-set-nx",
        replicas: &["A", "B"],
        endpoint: Endpoint::Redis(1),
        lock: "settle",
        arguments: &["key", "token", "lease in ms"],
    },
    allows_several_scripts: false,
    test_cases: test_cases::test_cases,
    judge: || Box::<judge::Model>::default(),
};
