//! Writes a job's side effect to the `ledger` table in the run's Postgres. One statement calls the function `settle`,
//! which checks the guards and inserts the row. The function is defined in `migrations/arena`.

use domain::event::{EffectAnswer, Param, Reply};
use domain::guard::Guard;

use super::Effect;
use crate::replica::session::postgres::PostgresCall;

/// The statement that sends an effect to the ledger. It returns the name of the rejecting guard, or null on acceptance.
pub(in crate::replica) const LEDGER: &str = "select settle($1::text, $2::text, $3::text, $4::timestamptz, $5::text, \
                                             $6::bigint, string_to_array($7::text, ','))";

pub(super) fn call(effect: &Effect, guards: &[Guard]) -> PostgresCall {
    let guards: Vec<String> = guards.iter().map(Guard::to_string).collect();
    let params = vec![
        Param::Text(effect.attempt.to_string()),
        Param::Text(effect.lock.clone()),
        Param::Text(effect.slot.schedule.clone()),
        Param::Time(effect.slot.fire_ms.saturating_mul(1000)),
        Param::Text(effect.attempt.replica.clone()),
        // Epochs always fit into a `bigint`: stores count them up from zero, and adapters must stay below 2^63.
        effect.epoch.map_or(Param::Null, |epoch| Param::Int(i64::try_from(epoch).unwrap_or(i64::MAX))),
        Param::Text(guards.join(",")),
    ];
    PostgresCall { text: LEDGER, params }
}

/// The statement and its parameters as shown in the event log.
pub(super) fn text(call: &PostgresCall) -> String {
    let params: Vec<String> = call
        .params
        .iter()
        .map(|param| match param {
            Param::Text(text) | Param::Key(text) => format!("'{text}'"),
            Param::Int(int) => int.to_string(),
            Param::Time(us) => format!("{us} us"),
            Param::Bool(value) => value.to_string(),
            Param::Null | Param::WallClock => "null".to_owned(),
        })
        .collect();
    format!("{}\n-- {}", call.text, params.join(", "))
}

pub(super) fn answer(reply: Reply) -> EffectAnswer {
    let Reply::Rows { row, .. } = reply else { return EffectAnswer::Unknown };
    match row.first() {
        Some(Param::Null) => EffectAnswer::Accepted,
        Some(Param::Text(guard)) => guard.parse().map_or(EffectAnswer::Unknown, EffectAnswer::Rejected),
        _ => EffectAnswer::Unknown,
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_reply_names_the_guard_that_rejected() {
        let rows = |row| Reply::Rows { affected: 1, row };
        assert_eq!(answer(rows(vec![Param::Null])), EffectAnswer::Accepted);
        assert_eq!(answer(rows(vec![Param::Text("unique-slot".into())])), EffectAnswer::Rejected(Guard::UniqueSlot));
        assert_eq!(answer(Reply::Unknown), EffectAnswer::Unknown);
        assert_eq!(answer(rows(Vec::new())), EffectAnswer::Unknown);
    }
}
