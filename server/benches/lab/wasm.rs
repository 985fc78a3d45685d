//! The size of the wasm file that a browser loads before the page is interactive.

use std::fs;
use std::path::PathBuf;

use crate::Failure;
use crate::table::Figure;

const LIMIT_BYTES: u64 = 1_000_000;

pub async fn measure() -> Result<Vec<Figure>, Failure> {
    let file = PathBuf::from(crate::TARGET).join("site/pkg/aegis.wasm.br");
    let bytes = fs::metadata(&file).map_err(|error| format!("{}: {error}", file.display()))?.len();
    Ok(vec![Figure {
        what: "wasm, as it is sent".to_owned(),
        measured: format!("{:.0} kB", bytes as f64 / 1000.0),
        limit: Some("1 MB"),
        over: bytes >= LIMIT_BYTES,
        how: "size of the file that was compressed with brotli".to_owned(),
    }])
}
