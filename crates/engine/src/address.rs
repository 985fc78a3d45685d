//! Parses the store addresses that environment variables contain. Error messages name the variable and what to do, and
//! never contain a password.

use sqlx::postgres::{PgConnectOptions, PgSslMode};

use crate::error::LabError;

pub fn postgres(variable: &'static str, url: &str) -> Result<PgConnectOptions, LabError> {
    let expected = "write it as postgres://user:password@host:5432/database";
    if !["postgres://", "postgresql://"].iter().any(|scheme| url.starts_with(scheme)) {
        return Err(config_error(variable, url, "this is not a Postgres URL", expected));
    }
    for (name, mode) in parameters(url) {
        if ["sslmode", "ssl-mode"].contains(&&*name) && mode.parse::<PgSslMode>().is_err() {
            let modes = "choose disable, allow, prefer, require, verify-ca or verify-full";
            return Err(config_error(variable, url, format_args!("there is no {name} {mode:?}"), modes));
        }
    }
    url.parse().map_err(|error: sqlx::Error| config_error(variable, url, error, expected))
}

fn parameters(url: &str) -> form_urlencoded::Parse<'_> {
    form_urlencoded::parse(url.split(['?', '#']).nth(1).unwrap_or_default().as_bytes())
}

/// Finds a parameter such as JDBC's `ssl=true`, which seems to ask for TLS in a URL that allows plain text.
pub fn ineffective_tls_parameter(url: &str) -> Option<String> {
    let mut names = parameters(url).map(|(name, _)| name.into_owned());
    if names.clone().any(|name| name == "sslmode" || name == "ssl-mode") || needs_tls(&url.parse().ok()?) {
        return None;
    }
    names.find(|name| ["ssl", "tls"].iter().any(|word| name.to_ascii_lowercase().contains(word)))
}

pub fn needs_tls(options: &PgConnectOptions) -> bool {
    matches!(options.get_ssl_mode(), PgSslMode::Require | PgSslMode::VerifyCa | PgSslMode::VerifyFull)
}

pub(crate) fn redis(variable: &'static str, url: &str) -> Result<redis::ConnectionInfo, LabError> {
    let info = redis::IntoConnectionInfo::into_connection_info(url);
    info.map_err(|error| config_error(variable, url, error, "write it as redis://user:password@host:6379"))
}

/// The error for a store that cannot be reached, or refuses the login.
pub fn connection_error(variable: &'static str, url: &str, error: impl std::fmt::Display) -> LabError {
    config_error(
        variable,
        url,
        error,
        "check that the store runs and accepts this login from this machine, or correct the URL",
    )
}

pub fn config_error(variable: &'static str, url: &str, error: impl std::fmt::Display, remedy: &str) -> LabError {
    LabError::Config(unsuitable_store_message(variable, &[url], format_args!("{error}; {remedy}")))
}

/// The error message for a store that is reachable, but unsuitable for the lab.
pub(crate) fn unsuitable_store_message(variable: &'static str, urls: &[&str], why: impl std::fmt::Display) -> String {
    let urls: Vec<String> = urls.iter().map(|url| without_password(url)).collect();
    format!("{variable} ({}): {why}", urls.join(", "))
}

/// Removes the password from a URL. Also removes the query parameters, because they may contain a password.
pub fn without_password(url: &str) -> String {
    let url = url.split(['?', '#']).next().unwrap_or_default();
    let (scheme, rest) = match url.split_once("://") {
        Some((scheme, rest)) => (format!("{scheme}://"), rest),
        None => (String::new(), url),
    };
    match rest.rsplit_once('@') {
        Some((login, host_and_path)) => {
            format!("{scheme}{}@{host_and_path}", login.split(':').next().unwrap_or_default())
        }
        None => format!("{scheme}{rest}"),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn passwords_are_removed_from_addresses() {
        for (url, shown) in [
            ("postgres://me:se:cr@et@host:1/db?password=secret", "postgres://me@host:1/db"),
            ("redis://:secret@host:6379", "redis://@host:6379"),
            ("redis://host", "redis://host"),
            ("me:secret@host", "me@host"),
        ] {
            assert_eq!(without_password(url), shown);
        }
    }

    #[test]
    fn errors_name_the_variable_and_what_to_do() {
        for url in ["host/db", "mysql://me:secret@host/db", "postgres://me:secret@host:port/db"] {
            let error = postgres("DATABASE_URL", url).unwrap_err().to_string();
            assert!(error.starts_with("DATABASE_URL (") && error.contains("postgres://user"), "{error}");
            assert!(!error.contains("secret"), "{error}");
        }
        let error = redis("AEGIS_REDIS_URLS", "http://me:secret@host").unwrap_err().to_string();
        assert!(error.starts_with("AEGIS_REDIS_URLS (http://me@host)") && !error.contains("secret"), "{error}");
    }
}
