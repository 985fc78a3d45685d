//! The requests of `etcd-lease`, and how each one changes the model of the waiting queue.

use domain::event::CommandName;
use domain::ids::{At, Token};
use domain::strategy::etcd_lease::*;

use crate::contract::{CommandLanguage, Reply, WireCommand};
use crate::recipe::{RecipeAction, RecipeRequest, found, int, nothing, text};
use crate::wait_queue::WaitQueue;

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
    token
        .0
        .bytes()
        .fold(0xcbf2_9ce4_8422_2325, |hash: u64, byte| (hash ^ u64::from(byte)).wrapping_mul(0x100_0000_01b3))
        >> 1
}

fn first_key(line: &WaitQueue) -> Reply {
    let first = line.places.iter().take(1).flat_map(|(revision, token)| [text(token), int(*revision)]);
    found([int(line.last_number)].into_iter().chain(first).collect())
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

    fn apply(&self, RecipeRequest { token, .. }: &RecipeRequest, line: &mut WaitQueue, now: At) -> Reply {
        line.drop_expired(now);
        match *self {
            Self::Grant { seconds } if !line.has_lease(token) => line.grant(token, seconds * 1000, now),
            Self::Acquire if line.has_lease(token) && !line.has_place(token) => {
                line.join(token);
                return first_key(line);
            }
            Self::Look if line.has_place(token) => return first_key(line),
            Self::LookUnchecked => return first_key(line),
            Self::Renew if line.extend(token, now) => {}
            Self::Release | Self::Rollback if line.revoke(token) => {}
            Self::DeleteAll => line.places.clear(),
            _ => return nothing(),
        }
        found(Vec::new())
    }
}
