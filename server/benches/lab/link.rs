//! Measures the latency that the lab's link adds to a SQL statement.

use domain::ids::Endpoint;
use engine::arena::Arena;

use crate::Failure;
use crate::figures::microseconds;
use crate::link_cost;
use crate::table::Measurement;

const ROUNDS: usize = 2_000;

pub async fn measure(arena: &Arena) -> Result<Measurement, Failure> {
    let postgres = arena.upstream(Endpoint::Postgres).ok_or("the arena has no Postgres")?;
    let cost = link_cost::measure(postgres, &arena.postgres_login(), ROUNDS).await?;
    Ok(Measurement {
        what: "what a link adds to a statement".to_owned(),
        measured: microseconds(cost.added()),
        limit: None,
        over: false,
        how: format!(
            "`select 1`, prepared: {} past the link by the store's own socket, {} through it; medians of {ROUNDS}, \
             in turns",
            microseconds(cost.bare),
            microseconds(cost.linked)
        ),
    })
}
