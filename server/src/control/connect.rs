//! The first connection to a database that the user has named.

use std::io::ErrorKind;

use engine::address;
use engine::error::LabError;
use sqlx::postgres::{PgConnectOptions, PgSslMode};
use sqlx::{ConnectOptions, PgConnection};
use tokio::time::timeout;

use super::CONNECT_TIMEOUT;

const TLS_ADVICE: &str = "check sslmode in the URL. With verify-full, the host must be a name in the server's \
    certificate, and sslrootcert=FILE must name the certificate of its issuer unless this machine trusts that already";

/// Connects to the database at `url`, which came from the environment variable `variable`, and also returns the options
/// that have worked. Unlike a pool, which would retry and report only a timeout, this gives the real cause of a
/// failure.
pub(super) async fn connect(variable: &'static str, url: &str) -> Result<(PgConnection, PgConnectOptions), LabError> {
    let mut options = address::postgres(variable, url)?;
    let connecting = async {
        let first_try = options.connect().await;
        if first_try.is_ok() || !matches!(options.get_ssl_mode(), PgSslMode::Prefer) {
            return first_try;
        }
        // This is the default mode. Like `psql`, it does without TLS if the server offers it in a way that fails.
        options = options.clone().ssl_mode(PgSslMode::Disable);
        options.connect().await.or(first_try)
    };
    match timeout(CONNECT_TIMEOUT, connecting).await {
        Ok(Ok(connection)) => Ok((connection, options)),
        Ok(Err(error)) if is_about_tls(&error, &options) => {
            Err(address::config_error(variable, url, error, TLS_ADVICE))
        }
        Ok(Err(error)) => Err(address::connection_error(variable, url, error)),
        Err(_) => {
            Err(address::connection_error(variable, url, format_args!("it did not answer within {CONNECT_TIMEOUT:?}")))
        }
    }
}

fn is_about_tls(error: &sqlx::Error, options: &PgConnectOptions) -> bool {
    match error {
        sqlx::Error::Tls(_) => true,
        // The handshake has failed, or a certificate's file cannot be read.
        sqlx::Error::Io(error) => {
            let kinds = [ErrorKind::InvalidData, ErrorKind::NotFound, ErrorKind::PermissionDenied];
            address::needs_tls(options) && kinds.contains(&error.kind())
        }
        _ => false,
    }
}
