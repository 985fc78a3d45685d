//! The statements of `pg-advisory`, and their effect on a model of one advisory lock.

use domain::event::CommandName;
use domain::ids::At;
use domain::strategy::pg_advisory::CONFIRM;

use crate::contract::{CommandLanguage, Reply, Session, WireCommand, int, no_rows, one_row, text};
use crate::recipe::{LOCK, RecipeAction, RecipeRequest};

#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub enum AdvisoryAction {
    Acquire {
        sql: &'static str,
        idle_ms: u64,
    },
    Confirm {
        idle_ms: u64,
    },
    Release {
        sql: &'static str,
        session: Session,
    },
    /// The statement goes through a pooler, which runs it in a session that all replicas share.
    Pooled(Box<AdvisoryAction>),
}

#[derive(Clone, Debug, Default, PartialEq, Eq, Hash)]
pub struct AdvisoryLock {
    /// The replica whose session holds the lock, and the time at which that session's idle timeout expires.
    pub held: Option<(String, At)>,
    pooler_hold: Option<SharedHold>,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
struct SharedHold {
    /// How often the session has taken the lock. It must unlock as often.
    depth: u32,
    /// When the session's idle timeout expires. `None` after an unlock, which turns the timeout off.
    until: Option<At>,
}

impl AdvisoryLock {
    pub fn is_held_by_pooler(&self, now: At) -> bool {
        self.pooler_hold.is_some_and(|hold| hold.until.is_none_or(|until| until > now))
    }

    fn apply_in_shared_session(&mut self, action: &AdvisoryAction, now: At) -> Reply {
        match (action, self.pooler_hold.filter(|_| self.is_held_by_pooler(now))) {
            (AdvisoryAction::Acquire { idle_ms, .. }, hold) if self.holder(now).is_none() => {
                let depth = hold.map_or(0, |hold| hold.depth) + 1;
                self.pooler_hold = Some(SharedHold { depth, until: Some(now.plus(*idle_ms)) });
                one_row(vec![int(1)])
            }
            (AdvisoryAction::Confirm { idle_ms }, Some(hold)) => {
                self.pooler_hold = Some(SharedHold { until: hold.until.map(|_| now.plus(*idle_ms)), ..hold });
                one_row(vec![int(1)])
            }
            (AdvisoryAction::Release { .. }, Some(hold)) => {
                self.pooler_hold = (hold.depth > 1).then_some(SharedHold { depth: hold.depth - 1, until: None });
                one_row(vec![text(0)])
            }
            (AdvisoryAction::Confirm { .. }, None) => Reply::Unknown,
            _ => no_rows(),
        }
    }

    pub fn holder(&self, now: At) -> Option<&str> {
        self.held.as_ref().filter(|(_, until)| *until > now).map(|(replica, _)| replica.as_str())
    }
}

impl RecipeAction for AdvisoryAction {
    type Store = AdvisoryLock;

    fn wire(&self, request: &RecipeRequest) -> WireCommand {
        let (name, text, params) = match *self {
            Self::Acquire { sql, idle_ms } => (CommandName::Acquire, sql, vec![text(&request.lock), text(idle_ms)]),
            Self::Confirm { .. } => (CommandName::Confirm, CONFIRM, Vec::new()),
            Self::Release { sql, .. } => (CommandName::Release, sql, vec![text(&request.lock)]),
            Self::Pooled(ref action) => return action.wire(request),
        };
        WireCommand { name, language: CommandLanguage::Sql, text, params }
    }

    fn apply(&self, request: &RecipeRequest, lock: &mut AdvisoryLock, now: At) -> Reply {
        let replica = &request.attempt.replica;
        match (self, lock.holder(now).map(|holder| holder == replica)) {
            (Self::Pooled(action), _) => lock.apply_in_shared_session(action, now),
            (Self::Acquire { .. }, _) if lock.is_held_by_pooler(now) => no_rows(),
            (Self::Acquire { idle_ms, .. }, None | Some(true)) | (Self::Confirm { idle_ms }, Some(true)) => {
                lock.held = Some((replica.clone(), now.plus(*idle_ms)));
                one_row(vec![int(1)])
            }
            (Self::Release { session: LOCK, .. }, Some(true)) => {
                lock.held = None;
                one_row(vec![text(0)])
            }
            // The lock is gone because Postgres closed the connection, so no reply arrives.
            (Self::Confirm { .. }, _) => Reply::Unknown,
            _ => no_rows(),
        }
    }

    fn needs_same_connection(&self) -> bool {
        match self {
            Self::Pooled(action) => action.needs_same_connection(),
            _ => matches!(self, Self::Confirm { .. }),
        }
    }

    fn session(&self) -> Session {
        match self {
            Self::Release { session, .. } => *session,
            _ => LOCK,
        }
    }
}
