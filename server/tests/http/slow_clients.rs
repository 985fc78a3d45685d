//! Tests that the server closes connections of clients that stop in the middle of a request.

use std::io::{Read, Write};
use std::time::Instant;

use crate::common::served::Served;

#[test]
fn incomplete_headers_time_out() {
    let lab = Served::start();
    let host = format!("localhost:{}", lab.port);
    let whole = format!("GET /healthz HTTP/1.1\r\nHost: {host}\r\n\r\n");
    // Three clients stall: during their first request, during their second request, and before sending anything.
    let begun = ["GET / HTTP/1.1\r\nHo".to_owned(), format!("{whole}GET / HT"), String::new()];
    let began = Instant::now();
    let open = begun.map(|sent| {
        let mut connection = lab.connect();
        connection.write_all(sent.as_bytes()).unwrap();
        connection
    });
    for mut connection in open {
        let mut answer = Vec::new();
        // The read times out unless the server closes the connection.
        let ended = connection.read_to_end(&mut answer);
        assert!(ended.is_ok(), "the connection was still open after {:?}: {ended:?}", began.elapsed());
    }
    assert_eq!(lab.get("/healthz").status, 200);
}

#[test]
fn incomplete_body_times_out() {
    let lab = Served::start();
    let host = format!("localhost:{}", lab.port);
    let began = Instant::now();
    // Cover three kinds of route: an ordinary one, one with a longer timeout, and one that accepts large files.
    let paths = ["/lab", "/homework/release", "/api/runs/import"];
    let open = paths.map(|path| {
        let head = format!("POST {path} HTTP/1.1\r\nHost: {host}\r\nContent-Type: application/json");
        let mut connection = lab.connect();
        connection.write_all(format!("{head}\r\nContent-Length: 100\r\n\r\n{{").as_bytes()).unwrap();
        connection
    });
    for (mut connection, path) in open.into_iter().zip(paths) {
        let mut answer = String::new();
        let ended = connection.read_to_string(&mut answer);
        assert!(ended.is_ok(), "{path} was still open after {:?}: {ended:?}", began.elapsed());
        assert!(answer.starts_with("HTTP/1.1 4"), "{path}: {answer}");
    }
    assert_eq!(lab.get("/healthz").status, 200);
}
