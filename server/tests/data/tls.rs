//! `--database-url` with TLS, against a local Postgres whose certificate is for `localhost`.

use std::fs;
use std::net::TcpListener;
use std::process::Command;

use domain::ids::Endpoint;
use sqlx::ConnectOptions;

use crate::common::learner::Learner;
use crate::common::served::{Served, serve};
use crate::common::{OwnArena, aegis, data_dir, output_with_status};

const CERTIFICATES: &str = r#"
openssl req -x509 -newkey rsa:2048 -nodes -subj /CN=authority -keyout ca.key -out ca.crt
openssl req -newkey rsa:2048 -nodes -subj /CN=localhost -keyout server.key -out server.csr
echo subjectAltName=DNS:localhost >names
openssl x509 -req -in server.csr -CA ca.crt -CAkey ca.key -set_serial 1 -extfile names -out server.crt
chmod 600 server.key
chown "$(ls -nd . | awk '{ print $3 }')" server.key server.crt"#;

/// Lets the arena's Postgres listen on a port, for connections of this `kind` in `pg_hba.conf`. Returns its URL.
async fn listen(arena: &OwnArena, kind: &str) -> String {
    sqlx::query("create database control").execute(&mut arena.connect_postgres().await.unwrap()).await.unwrap();
    let data = arena.folder().join("postgres");
    output_with_status(Command::new("sh").args(["-ec", CERTIFICATES]).current_dir(&data), 0);
    let port = TcpListener::bind("127.0.0.1:0").unwrap().local_addr().unwrap().port();
    let settings = format!("ssl = on\nlisten_addresses = '127.0.0.1'\nport = {port}\n");
    fs::write(data.join("postgresql.auto.conf"), settings).unwrap();
    fs::write(data.join("pg_hba.conf"), format!("{kind} all all 127.0.0.1/32 scram-sha-256\n")).unwrap();
    arena.store(Endpoint::Postgres).unwrap().restart().await.unwrap();
    format!("postgres://aegis:{}@localhost:{port}/control", arena.postgres_options().to_url_lossy().password().unwrap())
}

fn doctor(options: &[&str], status: i32) -> String {
    let data = data_dir();
    output_with_status(
        Command::new(aegis()).args(["doctor", "--port", "0", "--data-dir"]).arg(data.path()).args(options),
        status,
    )
}

fn assert_serves(url: &str) {
    let data = data_dir();
    let lab = Served::spawn(serve(data.path(), 0).args(["--database-url", url]), data);
    assert_eq!(Learner::new(&lab).page("/api/runs"), "[]");
}

#[tokio::test(flavor = "multi_thread")]
async fn database_that_demands_tls_is_used_and_its_certificate_is_checked() {
    let arena = OwnArena::open().await;
    let url = listen(&arena, "hostssl").await;
    let verified = format!("{url}?sslmode=verify-full&sslrootcert={}/postgres/ca.crt", arena.folder().display());
    for url in [&url, &format!("{url}?sslmode=require"), &verified] {
        assert_serves(url);
    }
    for (url, cause, advice) in [
        (format!("{url}?sslmode=disable"), "no encryption", "accepts this login"),
        (format!("{url}?sslmode=verify_full"), "there is no sslmode", "verify-ca or verify-full"),
        (format!("{url}?sslmode=verify-full"), "UnknownIssuer", "sslrootcert=FILE"),
        (verified.replace("localhost", "127.0.0.1"), "not valid for name", "the host must be"),
        (verified.replace("ca.crt", "absent.crt"), "No such file", "sslrootcert=FILE"),
    ] {
        let report = doctor(&["--database-url", &url], 1);
        assert!(report.contains(cause) && report.contains(advice), "{url}: {report}");
    }
    let shared = doctor(&["--postgres-url", &verified, "--redis-urls", "unused"], 1);
    assert!(shared.contains("runs cannot use TLS"), "{shared}");
    arena.close().await;
}

#[tokio::test(flavor = "multi_thread")]
async fn only_a_url_that_does_not_ask_for_tls_falls_back_to_plain_text() {
    let arena = OwnArena::open().await;
    let url = listen(&arena, "hostnossl").await;
    assert_serves(&url);
    doctor(&["--database-url", &format!("{url}?sslmode=require")], 1);
    for (query, is_warned) in [("ssl=true", true), ("sslmod=verify-full", true), ("sslmode=disable", false)] {
        let report = doctor(&["--database-url", &format!("{url}?{query}")], 0);
        assert_eq!(report.contains("does not enforce TLS"), is_warned, "{report}");
    }
    arena.close().await;
}
