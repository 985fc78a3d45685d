//! Measures how long it takes to set up the stores of one run (an arena): a Postgres and five Redis nodes.

use std::collections::BTreeMap;
use std::time::{Duration, Instant};

use engine::arena::Arena;
use engine::lab::Lab;

use crate::Failure;
use crate::figures::{Samples, seconds};
use crate::table::Measurement;

const ARENAS: usize = 10;
const LIMIT: Duration = Duration::from_millis(500);

/// Times the set-up of a run's stores repeatedly. Also returns the last [`Arena`], for other benchmarks to reuse.
pub async fn measure(lab: &Lab) -> Result<(Measurement, Arena), Failure> {
    let mut made = Samples::default();
    let arena = loop {
        let began = Instant::now();
        let arena = lab.arena(&BTreeMap::new()).await?;
        made.push(began.elapsed());
        if made.count() == ARENAS {
            break arena;
        }
        arena.close().await;
    };
    let median = made.median();
    let figure = Measurement {
        what: "new arena".to_owned(),
        measured: seconds(median),
        limit: Some("0.5 s"),
        over: median >= LIMIT,
        how: format!(
            "Postgres and five Redis nodes, made when asked for (none kept ready); median of {ARENAS}, longest {}",
            seconds(made.longest())
        ),
    };
    Ok((figure, arena))
}
