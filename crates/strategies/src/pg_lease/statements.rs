//! The statements of `pg-lease`, and their effect on a model of the tables `locks` and `lock_epochs`.

use std::collections::BTreeMap;

use domain::event::CommandName;
use domain::ids::{At, AttemptId, LockName, Token};

use crate::contract::{CommandLanguage, Op, Param, Reply, WireCommand, int, no_rows, one_row, text};

#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub struct LeaseStatement {
    pub action: LeaseAction,
    pub text: &'static str,
    pub lock: LockName,
    /// The holder's token, or `None` if the statement does not check the owner.
    pub token: Option<Token>,
    /// If set, the statement uses the replica's clock instead of the database's. The value is how many milliseconds the
    /// replica's clock is ahead.
    pub replica_clock_ahead_ms: Option<i64>,
}

#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub enum LeaseAction {
    /// Take the lock if it is free or has expired.
    Acquire {
        owner: AttemptId,
        lease_ms: u64,
        /// Whether to also succeed if the lock is already held under the same token.
        re_entrant: bool,
    },
    /// Extend the lease to `lease_ms` from now.
    Renew {
        lease_ms: u64,
    },
    Release,
    /// Let the lease expire `rest_ms` from now.
    ReleaseAfter {
        rest_ms: u64,
    },
}

#[derive(Clone, Debug, Default, PartialEq, Eq, Hash)]
pub struct LeaseTables {
    /// The rows of the table `locks`, by lock name.
    pub locks: BTreeMap<LockName, LeaseRow>,
    /// The rows of the table `lock_epochs`: the current epoch of each lock.
    pub epochs: BTreeMap<LockName, u64>,
}

/// A row of `locks`, with the columns that the statements read.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub struct LeaseRow {
    /// The holder's token, or `None` if the lock was released.
    pub token: Option<Token>,
    pub owner: AttemptId,
    /// When the lease expires, in milliseconds on the store's clock.
    pub expires_at: i64,
}

impl Op for LeaseStatement {
    type Store = LeaseTables;

    fn wire(&self) -> WireCommand {
        let mut params = vec![text(&self.lock)];
        params.extend(self.token.as_ref().map(|token| text(&token.0)));
        let name = match &self.action {
            LeaseAction::Acquire { owner, lease_ms, .. } => {
                params.extend([text(owner), int(*lease_ms)]);
                CommandName::Acquire
            }
            LeaseAction::Renew { lease_ms } => {
                params.push(int(*lease_ms));
                CommandName::Renew
            }
            LeaseAction::Release => CommandName::Release,
            LeaseAction::ReleaseAfter { rest_ms } => {
                params.push(int(*rest_ms));
                CommandName::Release
            }
        };
        params.extend(self.replica_clock_ahead_ms.map(|_| Param::WallClock));
        WireCommand { name, language: CommandLanguage::Sql, text: self.text, params }
    }

    fn apply(&self, store: &mut LeaseTables, store_now: At) -> Reply {
        let now =
            i64::try_from(store_now.0).unwrap_or(i64::MAX).saturating_add(self.replica_clock_ahead_ms.unwrap_or(0));
        let expiry_after = |lease_ms: u64| now.saturating_add_unsigned(lease_ms);
        let row = store.locks.get_mut(&self.lock);
        let is_ours = |row: &&mut LeaseRow| row.expires_at > now && (self.token.is_none() || row.token == self.token);
        match &self.action {
            LeaseAction::Acquire { owner, lease_ms, re_entrant } => {
                let is_held = row.is_some_and(|row| {
                    let may_re_enter = *re_entrant && row.token == self.token;
                    row.token.is_some() && row.expires_at > now && !may_re_enter
                });
                if is_held {
                    return no_rows();
                }
                let row =
                    LeaseRow { token: self.token.clone(), owner: owner.clone(), expires_at: expiry_after(*lease_ms) };
                store.locks.insert(self.lock.clone(), row);
                let epoch = store.epochs.entry(self.lock.clone()).or_default();
                *epoch += 1;
                one_row(vec![int(*epoch)])
            }
            LeaseAction::Renew { lease_ms } | LeaseAction::ReleaseAfter { rest_ms: lease_ms } => {
                let Some(row) = row.filter(is_ours) else { return no_rows() };
                row.expires_at = expiry_after(*lease_ms);
                one_row(Vec::new())
            }
            LeaseAction::Release => {
                let Some(row) = row.filter(is_ours) else { return no_rows() };
                row.token = None;
                row.expires_at = now;
                one_row(Vec::new())
            }
        }
    }
}
