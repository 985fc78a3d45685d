//! Chooses where the control plane keeps its data.
//!
//! Many projects use the variable `DATABASE_URL`, so it may be set for another one. It counts only if its database
//! already has the lab's tables. `AEGIS_DATABASE_URL` and `--database-url` always count.

use std::fmt;
use std::path::PathBuf;

use engine::address;
use engine::data_dir::default_data_dir;
use engine::error::LabError;
use engine::lab::LabConfig;
use sqlx::{Connection, PgConnection};
use tokio::time::timeout;

use super::connect::connect;
use super::{CONNECT_TIMEOUT, MIGRATIONS};

/// The names of the environment variables that hold the control plane's URL. Used in messages.
pub(super) const AEGIS_URL_VARIABLE: &str = "AEGIS_DATABASE_URL";
const GENERIC_URL_VARIABLE: &str = "DATABASE_URL";

/// Null if sqlx's list of migrations does not exist.
const CAN_READ_MIGRATIONS_SQL: &str = "select has_table_privilege(to_regclass('_sqlx_migrations')::oid, 'select')";

/// Where learners' progress and stored runs are kept. It is displayed as a sentence for the user, without passwords.
pub enum Place {
    /// A private Postgres in this data folder.
    Private {
        folder: PathBuf,
        ignored: Option<IgnoreReason>,
    },
    Database {
        variable: &'static str,
        url: String,
    },
}

/// Why `DATABASE_URL` does not count, although it is set.
pub enum IgnoreReason {
    NotPostgres,
    NoTables { url: String },
}

impl Place {
    /// Reads the catalog of the database in `DATABASE_URL`, if there is one. Changes nothing in it.
    pub async fn choose(config: &LabConfig) -> Result<Place, LabError> {
        if let Some(url) = &config.database_url {
            return Ok(Place::Database { variable: AEGIS_URL_VARIABLE, url: url.clone() });
        }
        let ignored = match config.common_database_url.as_deref() {
            None | Some("") => None,
            Some(url) if has_other_scheme(url) => Some(IgnoreReason::NotPostgres),
            Some(url) => match is_ours(GENERIC_URL_VARIABLE, url).await {
                Ok(true) => return Ok(Place::Database { variable: GENERIC_URL_VARIABLE, url: url.to_owned() }),
                Ok(false) => Some(IgnoreReason::NoTables { url: url.to_owned() }),
                // The database may hold the lab's data. Going on without it would split that data between two places.
                Err(error) => {
                    return Err(LabError::Config(format!(
                        "{error}. If {GENERIC_URL_VARIABLE} is meant for another program, start the lab without it: \
                         env -u {GENERIC_URL_VARIABLE} ..."
                    )));
                }
            },
        };
        Ok(Place::Private { folder: config.data_dir.clone().unwrap_or_else(default_data_dir), ignored })
    }
}

impl fmt::Display for Place {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("progress and runs are stored in ")?;
        match self {
            Place::Database { variable, url } => {
                write!(f, "{} ({variable})", address::without_password(url))?;
                if let Some(name) = address::ineffective_tls_parameter(url) {
                    write!(
                        f,
                        ". Warning: the parameter {name:?} does not enforce TLS; add sslmode=verify-full for that"
                    )?;
                }
                Ok(())
            }
            Place::Private { folder, ignored } => {
                write!(f, "a private Postgres in {}", folder.display())?;
                ignored
                    .iter()
                    .try_for_each(|ignored| write!(f, ". {GENERIC_URL_VARIABLE} is ignored, because {ignored}"))
            }
        }
    }
}

impl fmt::Display for IgnoreReason {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            IgnoreReason::NotPostgres => f.write_str("it does not begin with postgres://"),
            IgnoreReason::NoTables { url } => write!(
                f,
                "{} does not have the lab's tables. To use that database anyway, set {AEGIS_URL_VARIABLE}",
                address::without_password(url)
            ),
        }
    }
}

/// Checks that the database in `variable` accepts a connection.
pub async fn check_database(variable: &'static str, url: &str) -> Result<(), LabError> {
    with_connection(variable, url, PgConnection::close).await
}

/// Whether a lab has ever used the database in `variable`.
pub(super) async fn is_ours(variable: &'static str, url: &str) -> Result<bool, LabError> {
    with_connection(variable, url, has_our_tables).await
}

/// Connects to the database in `variable`, and hands the connection to `action`. Each has a time limit.
async fn with_connection<T, F: Future<Output = sqlx::Result<T>>>(
    variable: &'static str,
    url: &str,
    action: impl FnOnce(PgConnection) -> F,
) -> Result<T, LabError> {
    let (connection, _) = connect(variable, url).await?;
    match timeout(CONNECT_TIMEOUT, action(connection)).await {
        Ok(answer) => answer.map_err(|error| address::connection_error(variable, url, error)),
        Err(_) => Err(LabError::Silent { what: format!("the database in {variable}"), limit: CONNECT_TIMEOUT }),
    }
}

/// Whether this is a URL for something else than Postgres, such as `mysql://...` or `sqlite:app.db`.
fn has_other_scheme(url: &str) -> bool {
    let is_scheme = |text: &str| text.chars().all(|c| c.is_ascii_alphanumeric() || "+-.".contains(c));
    url.split_once(':').is_some_and(|(scheme, _)| is_scheme(scheme) && !["postgres", "postgresql"].contains(&scheme))
}

/// The lab's tables are recognised by the checksums of its migrations, because names such as `runs` are common.
async fn has_our_tables(mut connection: PgConnection) -> sqlx::Result<bool> {
    let can_read: Option<bool> = sqlx::query_scalar(CAN_READ_MIGRATIONS_SQL).fetch_one(&mut connection).await?;
    let mut checksums: Vec<Vec<u8>> = Vec::new();
    if can_read == Some(true) {
        checksums = sqlx::query_scalar("select checksum from _sqlx_migrations").fetch_all(&mut connection).await?;
    }
    connection.close().await?;

    Ok(MIGRATIONS.iter().any(|migration| checksums.iter().any(|checksum| **checksum == *migration.checksum)))
}

#[cfg(test)]
mod tests {
    use super::has_other_scheme;

    #[test]
    fn urls_of_other_databases_and_drivers_are_recognised() {
        for url in
            ["mysql://host/db", "sqlite:app.db", "file:./dev.db", "jdbc:postgresql://h/db", "postgresql+asyncpg://h"]
        {
            assert!(has_other_scheme(url), "{url}");
        }
        for url in ["postgres://host/db", "postgresql://me:secret@host", "postgres:/host", "host/db"] {
            assert!(!has_other_scheme(url), "{url}");
        }
    }
}
