//! How the values that pages store by key travel in a progress file. A key that is not named here travels as it is,
//! and an import never replaces its value.

use serde_json::{Value, json};

use super::progress::DECISION_KEY;
use super::{finale, puzzle};

/// The value without what only this server understands, such as the runs that were open.
pub(super) fn portable(key: &str, value: Value) -> Value {
    if let Some(puzzle) = puzzle::of_key(key) {
        return puzzle::portable_game(puzzle, value);
    }
    if key.ends_with("/selection") {
        return json!({ "scene": value["scene"] });
    }
    value
}

/// What an import makes of a value that the learner has too.
pub(super) fn merge(key: &str, stored: &Value, imported: &Value) -> Value {
    if puzzle::of_key(key).is_some() {
        return puzzle::merged_games(stored, imported);
    }
    // A visit alone stores something.
    if stored.is_null()
        || (key == finale::PROGRESS_KEY && finale::is_untouched(stored) && !finale::is_untouched(imported))
    {
        return imported.clone();
    }

    match (stored, imported) {
        (Value::Object(stored), Value::Object(imported)) if key.ends_with("/results") || key == DECISION_KEY => {
            imported.clone().into_iter().chain(stored.clone()).collect()
        }
        _ => stored.clone(),
    }
}
