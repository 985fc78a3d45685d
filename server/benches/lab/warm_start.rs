//! Measures a warm start: the time from launching the server to its first page, with an existing data folder.

use std::path::PathBuf;
use std::time::{Duration, Instant};

use crate::Failure;
use crate::figures::{Samples, seconds};
use crate::serve::BenchServer;
use crate::table::Measurement;

const STARTS: usize = 5;
const LIMIT: Duration = Duration::from_secs(1);

pub async fn measure(data: PathBuf) -> Result<Vec<Measurement>, Failure> {
    // Start once without measuring, to create the Postgres template cluster and the control plane's database.
    BenchServer::start(&data).await?.end().await?;
    let mut starts = Samples::default();
    for _ in 0..STARTS {
        let began = Instant::now();
        let serve = BenchServer::start(&data).await?;
        serve.get("/").await?;
        starts.push(began.elapsed());
        serve.end().await?;
    }
    let median = starts.median();
    Ok(vec![Measurement {
        what: "warm start to first page".to_owned(),
        measured: seconds(median),
        limit: Some("1 s"),
        over: median >= LIMIT,
        how: format!(
            "from starting `aegis serve` to the last byte of `/`; median of {STARTS}, longest {}",
            seconds(starts.longest())
        ),
    }])
}
