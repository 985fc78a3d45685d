//! The script that releases a Redis lock. Typical mistakes: a plain DEL, a check and a DEL in two
//! steps, and a wrong comparison.

mod judge;
mod reasons;
mod test_cases;

use domain::ids::Endpoint;

use super::definition::{Exercise, Language};
use super::lua::LuaExercise;
use super::test_case::ExerciseSettings;

pub const EXERCISE: Exercise = Exercise {
    number: 2,
    slug: "release",
    title: "Release only if it is yours",
    minutes: 5,
    step: 5,
    language: Language::Lua,
    starter: include_str!("starter.lua"),
    model: include_str!("model.lua"),
    text: include_str!("text.md"),
    hints: [
        "Your lease may have run out while you worked. Whose token does the key hold then?",
        "Compare the key's value with your token in the same script that deletes the key: no other command can run in \
         the middle of a script.",
        "If GET of the key equals ARGV[1], return the result of DEL; otherwise return 0.",
    ],
};

pub const LUA: LuaExercise = LuaExercise {
    exercise: &EXERCISE,
    settings: ExerciseSettings {
        strategy: "redis-set-nx",
        replicas: &["A", "B", "C"],
        endpoint: Endpoint::Redis(1),
        lock: "settle",
        arguments: &["key", "token"],
    },
    allows_several_scripts: true,
    test_cases: test_cases::test_cases,
    judge: || Box::<judge::Model>::default(),
};
