//! Upgrades the rows of all learners that an earlier release has stored.

use course::homework::Graded;
use domain::format;
use engine::error::LabError;
use serde_json::{Value, json};
use sqlx::PgConnection;

use super::{matrix, progress, puzzle};
use crate::control::Control;
use crate::control::lesson::insert_proof;
use crate::tutor::progress::{ProgressFile, results_key};

/// Each learner is upgraded in a transaction of their own, so the work goes on after an interruption, and several
/// servers can start at once. When a learner was last seen does not change.
pub async fn database(control: &Control) -> Result<(), LabError> {
    let version = format::VERSION.cast_signed();
    let outdated = sqlx::query_scalar("select id from learners where format < $1").bind(version);
    let learners: Vec<String> = outdated.fetch_all(control.pool()).await?;

    for learner in learners {
        let mut transaction = Box::pin(control.pool().begin()).await?;
        let claim = sqlx::query("update learners set format = $2 where id = $1 and format < $2");
        if claim.bind(&learner).bind(version).execute(&mut *transaction).await?.rows_affected() == 0 {
            continue;
        }

        Box::pin(lesson(control, &mut transaction, &learner)).await?;
        Box::pin(submissions(&mut transaction, &learner)).await?;
        Box::pin(cells(control, &mut transaction, &learner)).await?;
        transaction.commit().await?;
    }
    Ok(())
}

async fn lesson(control: &Control, transaction: &mut PgConnection, learner: &str) -> Result<(), LabError> {
    let stored = ProgressFile::of_lesson(control, learner).await?;
    let mut upgraded = stored.clone();
    progress::progress(&mut upgraded);

    for proof in upgraded.proofs.iter().filter(|proof| !stored.proofs.contains(proof)) {
        insert_proof(learner, proof).execute(&mut *transaction).await?;
    }
    for (step, results) in &upgraded.results {
        if stored.results.get(step) != Some(results) {
            set_value(transaction, learner, &results_key(*step), json!(results)).await?;
        }
    }

    for (key, stored_value) in control.progress(learner).await? {
        let mut value = stored_value.clone();
        if let Some(puzzle) = crate::tutor::puzzle::of_key(&key) {
            puzzle::saved_game(&mut value, puzzle);
        } else if key.ends_with("/selection") {
            // The runs that were open may not fit today's scene. A finished scene opens its results instead.
            value = json!({ "scene": value["scene"] });
        }
        if value != stored_value {
            set_value(transaction, learner, &key, value).await?;
        }
    }
    Ok(())
}

async fn set_value(transaction: &mut PgConnection, learner: &str, key: &str, value: Value) -> Result<(), LabError> {
    let query = sqlx::query(
        "insert into progress (learner, key, value) values ($1, $2, $3) \
         on conflict (learner, key) do update set value = excluded.value",
    );
    query.bind(learner).bind(key).bind(value).execute(transaction).await?;
    Ok(())
}

async fn submissions(transaction: &mut PgConnection, learner: &str) -> Result<(), LabError> {
    let query = sqlx::query_as("select id, graded from homework_submissions where learner = $1 and graded ? 'nights'");
    let rows: Vec<(i64, Value)> = query.bind(learner).fetch_all(&mut *transaction).await?;

    for (id, json) in rows {
        let Ok(stored) = serde_json::from_value::<Graded>(json) else { continue };
        let mut graded = stored.clone();
        progress::graded(&mut graded);
        if graded != stored {
            let update = sqlx::query("update homework_submissions set graded = $2 where id = $1");
            update.bind(id).bind(json!(graded)).execute(&mut *transaction).await?;
        }
    }
    Ok(())
}

async fn cells(control: &Control, transaction: &mut PgConnection, learner: &str) -> Result<(), LabError> {
    for (key, row) in matrix::results(control, learner).await? {
        // A cell counts as measured when its run ended, because that tells a guess from hindsight.
        let query = key.query(
            learner,
            "insert into measured (learner, script, strategy, guard, retry, coverage, figures, run, script_hash, measured_at) \
             select $1, $2, $3, $4, $5, $6, $7, id, $9, ended_at from runs where id = $8 \
             on conflict (learner, script, strategy, guard, retry) do update \
             set figures = excluded.figures where measured.run = excluded.run",
        );
        let query = query.bind(row.coverage).bind(row.figures).bind(row.run).bind(row.script_hash);
        query.execute(&mut *transaction).await?;
    }
    Ok(())
}
