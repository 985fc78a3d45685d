//! Adapts the strategies that acquire a lock with several commands (see `strategy::recipe`) to the model. For these,
//! the model reads the holder from the store instead of from a reply.

use domain::ids::{At, Endpoint};

use super::command::{LockChange, ModelCommand};
use crate::contract::{Reply, Session};
use crate::etcd_lease::EtcdAction;
use crate::k8s_lease::LeaseObjectAction;
use crate::pg_advisory::AdvisoryAction;
use crate::pg_skip_locked::JobAction;
use crate::recipe::{RecipeAction, RecipeCommand};
use crate::redis_queue::QueueAction;
use crate::zookeeper::ZnodeAction;

#[diagnostic::on_unimplemented(note = "implement `ModelAction` for this type in strategies/src/model/recipes.rs")]
pub trait ModelAction: RecipeAction {
    const LOCK_SESSION: Option<Session> = None;
    /// The command that commits the lock's transaction, if there is one.
    const COMMIT: Option<&'static Self> = None;

    /// The holder's name or token. In the model, every token ends with the name of its replica.
    fn holder(store: &Self::Store, now: At) -> Option<&str>;

    fn close_connection(_store: &mut Self::Store, _replica: &str) {}

    fn has_session(_store: &Self::Store, _replica: &str, _now: At) -> bool {
        false
    }
}

impl<A: ModelAction> ModelCommand for RecipeCommand<A> {
    const LOCK_SESSION: Option<Session> = A::LOCK_SESSION;
    const HAS_TRANSACTION: bool = A::COMMIT.is_some();

    fn epoch(store: &Self::Store, lock: &str) -> Option<u64> {
        store.epochs.published.get(lock).copied()
    }

    fn lock_change(&self, _: &Reply) -> LockChange {
        LockChange::None
    }

    fn holds(store: &Self::Store, replica: &str, now: At) -> Option<bool> {
        Some(A::holder(&store.lock, now).is_some_and(|holder| holder.ends_with(replica)))
    }

    fn close_connection(store: &mut Self::Store, host: &str) {
        A::close_connection(&mut store.lock, host);
    }

    fn has_session(store: &Self::Store, host: &str, now: At) -> bool {
        A::has_session(&store.lock, host, now)
    }

    fn commits(&self) -> bool {
        matches!(self, RecipeCommand::Lock(_, action) if Some(action) == A::COMMIT)
    }

    /// Simulates the store losing its data. Clock jumps are not modelled for these strategies.
    fn inject_fault(store: &mut Self::Store, _: Endpoint, clock_jump_ms: Option<u64>) -> bool {
        clock_jump_ms.is_none() && std::mem::take(&mut store.lock) != A::Store::default()
    }
}

impl ModelAction for AdvisoryAction {
    const LOCK_SESSION: Option<Session> = Some(Session("lock"));

    fn holder(store: &Self::Store, now: At) -> Option<&str> {
        store.holder(now)
    }

    fn close_connection(store: &mut Self::Store, replica: &str) {
        store.held.take_if(|(holder, _)| holder == replica);
    }

    fn has_session(store: &Self::Store, replica: &str, now: At) -> bool {
        store.holder(now) == Some(replica) || store.is_held_by_pooler(now)
    }
}

impl ModelAction for JobAction {
    const COMMIT: Option<&'static Self> = Some(&JobAction::Commit);
    const LOCK_SESSION: Option<Session> = Some(Session("lock"));

    fn holder(store: &Self::Store, now: At) -> Option<&str> {
        store.holder(now)
    }

    fn close_connection(store: &mut Self::Store, replica: &str) {
        store.open.remove(replica);
    }

    fn has_session(store: &Self::Store, replica: &str, now: At) -> bool {
        store.open.get(replica).is_some_and(|open| open.idle_deadline > now)
    }
}

impl ModelAction for QueueAction {
    fn holder(store: &Self::Store, now: At) -> Option<&str> {
        store.holder(now)
    }
}

impl ModelAction for LeaseObjectAction {
    fn holder(store: &Self::Store, _: At) -> Option<&str> {
        Some(&store.holder)
    }
}

impl ModelAction for EtcdAction {
    fn holder(store: &Self::Store, now: At) -> Option<&str> {
        store.holder(now)
    }
}

impl ModelAction for ZnodeAction {
    fn holder(store: &Self::Store, now: At) -> Option<&str> {
        store.holder(now)
    }
}
