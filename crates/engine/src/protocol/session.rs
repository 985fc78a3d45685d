//! Names the sessions (dedicated connections) that a replica keeps open. The link reads the name from the first bytes
//! of a connection and reports it with every message.

use std::fmt;
use std::str::FromStr;

use domain::ids::InvalidName;

/// Request header that carries a [`SessionName`] to the bank.
pub const SESSION_HEADER: &str = "x-aegis-session";

/// The setting with which a connection to Postgres asks for the run's pooler. It is sent among the `options` of the
/// startup message, and means nothing to Postgres.
pub const POOLER_SETTING: &str = "aegis.pooler";

/// Identifies a connection across all replicas. Prints as `<replica>.<incarnation>/<session>`, for example
/// `A.1/settle-invoices/lock`.
///
/// It is sent as `application_name` in Postgres' startup message, by `CLIENT SETNAME` to Redis, and as
/// [`SESSION_HEADER`] to the bank.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub struct SessionName {
    pub replica: String,
    /// 1 for the replica's first process, increased with each restart.
    pub incarnation: u32,
    /// The session's name within its replica, such as `settle-invoices/lock` or `audit`. Events use this name.
    pub session: String,
}

impl fmt::Display for SessionName {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}.{}/{}", self.replica, self.incarnation, self.session)
    }
}

impl FromStr for SessionName {
    type Err = InvalidName;
    fn from_str(text: &str) -> Result<Self, InvalidName> {
        let bad = || InvalidName { text: text.to_owned(), wanted: "a session, as `replica.incarnation/name`" };
        let (process, session) = text.split_once('/').ok_or_else(bad)?;
        let (replica, incarnation) = process.rsplit_once('.').ok_or_else(bad)?;
        let incarnation = incarnation.parse().map_err(|_| bad())?;
        Ok(SessionName { replica: replica.to_owned(), incarnation, session: session.to_owned() })
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn printed_session_names_parse() {
        for text in ["A.1/settle-invoices/lock", "a.b.2/audit"] {
            assert_eq!(text.parse::<SessionName>().unwrap().to_string(), text);
        }
        assert!("psql".parse::<SessionName>().is_err());
    }
}
