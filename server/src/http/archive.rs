//! Answers a request with a folder of text files, as a ZIP archive.

use std::io::{Cursor, Write};

use axum::http::header;
use axum::response::{IntoResponse, Response};
use zip::ZipWriter;
use zip::write::SimpleFileOptions;

use super::problem::ApiError;

/// `folder` also names the archive, so it must be fit for a header. Each file is its path and its content.
pub(super) fn zip(folder: &str, files: impl IntoIterator<Item = (String, String)>) -> Result<Response, ApiError> {
    let mut zip = ZipWriter::new(Cursor::new(Vec::new()));
    for (path, content) in files {
        zip.start_file(format!("{folder}/{path}"), SimpleFileOptions::default()).map_err(ApiError::lab)?;
        zip.write_all(content.as_bytes()).map_err(ApiError::lab)?;
    }

    let headers = [
        (header::CONTENT_TYPE, "application/zip".to_owned()),
        (header::CONTENT_DISPOSITION, format!("attachment; filename=\"{folder}.zip\"")),
    ];
    Ok((headers, zip.finish().map_err(ApiError::lab)?.into_inner()).into_response())
}
