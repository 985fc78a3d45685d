//! The requests of `etcd-lease`, and how each one changes the model of the waiting queue.

use domain::event::CommandName;
use domain::ids::{At, Token};
use domain::strategy::etcd_lease::*;

use crate::contract::{CommandLanguage, Reply, WireCommand, int, no_rows, one_row, text};
use crate::recipe::{RecipeAction, RecipeRequest};
use crate::wait_queue::WaitQueue;

/// The requests that an attempt sends to etcd. `Look` reads the oldest key of the lock if the attempt's own key still
/// exists. `LookUnchecked` omits that check.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub enum EtcdAction {
    Grant {
        seconds: u64,
    },
    Acquire,
    Look,
    LookUnchecked,
    Renew,
    Release,
    /// Revokes the lease of a waiter that never got the lock.
    Rollback,
    DeleteAll,
}

/// Derives an etcd lease id from a token: its FNV-1a hash, cut to 63 bits. Because the replica chooses the id, it can
/// revoke the lease even if etcd's reply is lost.
fn lease_id(token: &Token) -> u64 {
    const FNV_OFFSET_BASIS: u64 = 0xcbf2_9ce4_8422_2325;
    const FNV_PRIME: u64 = 0x100_0000_01b3;
    let hash = token.0.bytes().fold(FNV_OFFSET_BASIS, |hash, byte| (hash ^ u64::from(byte)).wrapping_mul(FNV_PRIME));
    hash >> 1
}

/// Builds etcd's reply to a read of the oldest key: the store's revision, then that key's value and revision.
fn first_key_reply(queue: &WaitQueue) -> Reply {
    let mut row = vec![int(queue.last_sequence_number)];
    if let Some((revision, token)) = queue.waiters.first_key_value() {
        row.extend([text(token), int(*revision)]);
    }
    one_row(row)
}

impl RecipeAction for EtcdAction {
    type Store = WaitQueue;

    fn wire(&self, RecipeRequest { lock, token, .. }: &RecipeRequest) -> WireCommand {
        let id = text(lease_id(token));
        let (name, text, params) = match *self {
            Self::Grant { seconds } => (CommandName::Begin, GRANT, vec![id, int(seconds)]),
            Self::Acquire => (CommandName::Acquire, ACQUIRE, vec![text(lock), text(token), id]),
            Self::Look => (CommandName::Look, LOOK, vec![text(lock), text(token)]),
            Self::LookUnchecked => (CommandName::Look, LOOK_UNCHECKED, vec![text(lock)]),
            Self::Renew => (CommandName::Renew, RENEW, vec![id]),
            Self::Release => (CommandName::Release, REVOKE, vec![id]),
            Self::Rollback => (CommandName::Rollback, REVOKE, vec![id]),
            Self::DeleteAll => (CommandName::Release, DELETE_ALL, vec![text(lock)]),
        };
        WireCommand { name, language: CommandLanguage::Etcd, text, params }
    }

    fn apply(&self, RecipeRequest { token, .. }: &RecipeRequest, queue: &mut WaitQueue, now: At) -> Reply {
        queue.drop_expired(now);
        match *self {
            Self::Grant { seconds } if !queue.has_lease(token) => queue.grant(token, seconds * 1000, now),
            Self::Acquire if queue.has_lease(token) && !queue.has_waiter(token) => {
                queue.join(token);
                return first_key_reply(queue);
            }
            Self::Look if queue.has_waiter(token) => return first_key_reply(queue),
            Self::LookUnchecked => return first_key_reply(queue),
            Self::Renew if queue.extend(token, now) => {}
            Self::Release | Self::Rollback if queue.revoke(token) => {}
            Self::DeleteAll => queue.waiters.clear(),
            _ => return no_rows(),
        }
        one_row(Vec::new())
    }
}
