//! The statements of `pg-advisory`, and their effect on a model of one advisory lock.

use locks::ids::At;
use locks::strategy::pg_advisory::CONFIRM;

use crate::contract::{Language, Reply, Session, Wire};
use crate::recipe::{Action, LOCK, Request, found, int, nothing, text};

#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub enum AdvisoryAction {
    Acquire { sql: &'static str, idle_ms: u64 },
    Confirm { idle_ms: u64 },
    Release { sql: &'static str, session: Session },
}

#[derive(Clone, Debug, Default, PartialEq, Eq, Hash)]
pub struct AdvisoryLock {
    /// The replica whose session holds the lock, and the time at which that session's idle timeout expires.
    pub held: Option<(String, At)>,
}

impl AdvisoryLock {
    pub fn holder(&self, now: At) -> Option<&str> {
        self.held.as_ref().filter(|(_, until)| *until > now).map(|(replica, _)| replica.as_str())
    }
}

impl Action for AdvisoryAction {
    type Store = AdvisoryLock;

    fn wire(&self, request: &Request) -> Wire {
        let (name, text, params) = match *self {
            Self::Acquire { sql, idle_ms } => ("acquire", sql, vec![text(&request.lock), text(idle_ms)]),
            Self::Confirm { .. } => ("confirm", CONFIRM, Vec::new()),
            Self::Release { sql, .. } => ("release", sql, vec![text(&request.lock)]),
        };
        Wire { name, language: Language::Sql, text, params }
    }

    fn apply(&self, request: &Request, lock: &mut AdvisoryLock, now: At) -> Reply {
        let replica = &request.attempt.replica;
        match (self, lock.holder(now).map(|holder| holder == replica)) {
            (Self::Acquire { idle_ms, .. }, None | Some(true)) | (Self::Confirm { idle_ms }, Some(true)) => {
                lock.held = Some((replica.clone(), now.plus(*idle_ms)));
                found(vec![int(1)])
            }
            (Self::Release { session: LOCK, .. }, Some(true)) => {
                lock.held = None;
                found(vec![text(0)])
            }
            // The lock is gone because Postgres closed the connection, so no reply arrives.
            (Self::Confirm { .. }, _) => Reply::Unknown,
            _ => nothing(),
        }
    }

    fn needs_same_connection(&self) -> bool {
        matches!(self, Self::Confirm { .. })
    }

    fn session(&self) -> Session {
        match self {
            Self::Release { session, .. } => *session,
            _ => LOCK,
        }
    }
}
