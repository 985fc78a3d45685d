//! The size of the wasm file that a browser loads before the page is interactive.

use std::path::PathBuf;

use crate::Failure;
use crate::serve::BenchServer;
use crate::table::Measurement;

const LIMIT_BYTES: usize = 1_200_000;

pub async fn measure(data: PathBuf) -> Result<Vec<Measurement>, Failure> {
    let serve = BenchServer::start(&data).await?;
    let bytes = serve.get("/pkg/aegis.wasm").await?.len();
    serve.end().await?;
    Ok(vec![Measurement {
        what: "wasm, as it is sent".to_owned(),
        measured: format!("{:.0} kB", bytes as f64 / 1000.0),
        limit: Some("1.2 MB"),
        over: bytes >= LIMIT_BYTES,
        how: "the body of the response; the limit is for brotli, which the debug build does not use".to_owned(),
    }])
}
