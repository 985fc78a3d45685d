//! The bank's own database. It records every payment request (settlement), and the per-slot and per-lock state that the
//! guards check. Reading that state locks the slot's row and then the lock's row, which serializes payments for the
//! same slot.

use std::sync::LazyLock;

use domain::event::EffectAnswer;
use domain::guard::{Guard, SinkState};
use domain::ids::{Slot, Token};
use sqlx::migrate::Migrator;
use sqlx::postgres::{PgConnectOptions, PgRow};
use sqlx::{PgConnection, Row};

use super::BankError;
use crate::protocol::bank::{Settlement, SettlementRecord};

pub static MIGRATIONS: LazyLock<Migrator> = LazyLock::new(|| crate::migrations::embedded("bank"));

/// Returns the connection options for the bank's database: the run's database name plus `_bank`, on the same server.
pub fn database_of(run_database: &PgConnectOptions) -> PgConnectOptions {
    let name = format!("{}_bank", run_database.get_database().unwrap_or("aegis"));
    run_database.clone().database(&name).application_name("bank")
}

pub(super) async fn delete_all(connection: &mut PgConnection) -> Result<(), BankError> {
    sqlx::query("truncate settlements, slots, fences").execute(connection).await?;
    Ok(())
}

/// Reads the state that the duplicate and fencing checks need, and locks its rows until the transaction ends.
pub(super) async fn read_sink_state(connection: &mut PgConnection, slot: &Slot, lock: &str) -> sqlx::Result<SinkState> {
    let effects: i32 = sqlx::query_scalar(
        "insert into slots (schedule, fire_ms) values ($1, $2)
         on conflict (schedule, fire_ms) do update set accepted = slots.accepted
         returning accepted",
    )
    .bind(&slot.schedule)
    .bind(slot.fire_ms)
    .fetch_one(&mut *connection)
    .await?;
    let highest: Option<i64> = sqlx::query_scalar(
        "insert into fences (lock) values ($1)
         on conflict (lock) do update set highest_epoch = fences.highest_epoch
         returning highest_epoch",
    )
    .bind(lock)
    .fetch_one(connection)
    .await?;
    Ok(SinkState {
        highest_epoch: highest.and_then(|epoch| u64::try_from(epoch).ok()),
        current_epoch: None,
        effects_of_slot: u32::try_from(effects).unwrap_or_default(),
    })
}

/// Records a payment request and its result. Returns the record's id, and how many payments have been accepted for the
/// same job occurrence.
pub(super) async fn record(
    connection: &mut PgConnection,
    settlement: &Settlement,
    answer: &EffectAnswer,
) -> Result<(i64, u32), BankError> {
    let accepted = *answer == EffectAnswer::Accepted;
    let (rejected_by, unreachable) = match answer {
        EffectAnswer::Rejected(guard) => (Some(guard.to_string()), None),
        EffectAnswer::GuardUnreachable(guard) => (None, Some(guard.to_string())),
        EffectAnswer::Accepted | EffectAnswer::Unknown => (None, None),
    };
    let epoch = settlement.epoch.map(i64::try_from).transpose().map_err(|_| {
        // This closure only runs if the epoch is `Some`, so the default is never used.
        BankError::Epoch(settlement.epoch.unwrap_or_default())
    })?;
    let nth: i32 = sqlx::query_scalar(
        "update slots set accepted = accepted + $3::boolean::int where schedule = $1 and fire_ms = $2
         returning accepted",
    )
    .bind(&settlement.slot.schedule)
    .bind(settlement.slot.fire_ms)
    .bind(accepted)
    .fetch_one(&mut *connection)
    .await?;
    if accepted {
        sqlx::query("update fences set highest_epoch = greatest(highest_epoch, $2) where lock = $1")
            .bind(&settlement.lock)
            .bind(epoch)
            .execute(&mut *connection)
            .await?;
    }
    let id = sqlx::query_scalar(
        "insert into settlements
            (attempt, lock, schedule, fire_ms, epoch, token, accepted, rejected_by, guard_unreachable, nth)
         values ($1, $2, $3, $4, $5, $6, $7, $8, $9, $10)
         returning id",
    )
    .bind(settlement.attempt.to_string())
    .bind(&settlement.lock)
    .bind(&settlement.slot.schedule)
    .bind(settlement.slot.fire_ms)
    .bind(epoch)
    .bind(settlement.token.as_ref().map(|token| &token.0))
    .bind(accepted)
    .bind(rejected_by)
    .bind(unreachable)
    .bind(nth)
    .fetch_one(connection)
    .await?;
    Ok((id, u32::try_from(nth).unwrap_or_default()))
}

pub(super) async fn is_recorded(connection: &mut PgConnection, id: i64) -> sqlx::Result<bool> {
    sqlx::query_scalar("select exists (select from settlements where id = $1)").bind(id).fetch_one(connection).await
}

/// The latest settlements, newest first.
pub(super) async fn list(connection: &mut PgConnection, limit: u32) -> sqlx::Result<Vec<SettlementRecord>> {
    let rows = sqlx::query(
        "select id, attempt, lock, schedule, fire_ms, epoch, token, rejected_by, guard_unreachable, nth
           from settlements order by id desc limit $1",
    )
    .bind(i64::from(limit))
    .fetch_all(connection)
    .await?;
    rows.iter().map(record_from).collect()
}

fn record_from(row: &PgRow) -> sqlx::Result<SettlementRecord> {
    let bad_name = |error: domain::ids::InvalidName| sqlx::Error::Decode(Box::new(error));
    let guard = |column| -> sqlx::Result<Option<Guard>> {
        row.try_get::<Option<String>, _>(column)?.map(|name| name.parse()).transpose().map_err(bad_name)
    };
    let answer = match (guard("rejected_by")?, guard("guard_unreachable")?) {
        (Some(guard), _) => EffectAnswer::Rejected(guard),
        (None, Some(guard)) => EffectAnswer::GuardUnreachable(guard),
        (None, None) => EffectAnswer::Accepted,
    };
    Ok(SettlementRecord {
        id: row.try_get("id")?,
        settlement: Settlement {
            attempt: row.try_get::<String, _>("attempt")?.parse().map_err(bad_name)?,
            lock: row.try_get("lock")?,
            slot: Slot { schedule: row.try_get("schedule")?, fire_ms: row.try_get("fire_ms")? },
            epoch: row.try_get::<Option<i64>, _>("epoch")?.and_then(|epoch| u64::try_from(epoch).ok()),
            token: row.try_get::<Option<String>, _>("token")?.map(Token),
        },
        answer,
        nth: u32::try_from(row.try_get::<i32, _>("nth")?).unwrap_or_default(),
    })
}
