//! The commands of [`domain::strategy::epochs`] as data, and what they do to a model of the store.

use std::collections::BTreeMap;

use domain::event::CommandName;
use domain::ids::{Endpoint, LockName};
use domain::strategy::epochs::{MINT, MINT_AND_READ, PUBLISH, PUBLISH_IF_UNCHANGED};

use crate::contract::{CommandLanguage, Param, Reply, Session, SessionSpec, WireCommand, int, one_row};

/// The Postgres session for epochs. Its statements commit at once, independently of any transaction of the lock.
pub(crate) const EPOCHS: Session = Session("epochs");

#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub enum EpochStatement {
    Mint,
    /// Publish `epoch`, unless a higher one is published.
    Publish {
        lock: LockName,
        epoch: u64,
    },
    /// Takes a new epoch from the sequence, and reads the published one.
    MintAndRead {
        lock: LockName,
    },
    /// Publish `epoch`, but only if the published epoch is still `seen` and is lower than `epoch`.
    PublishIfUnchanged {
        lock: LockName,
        epoch: u64,
        /// The published epoch at the time `epoch` was minted, or `None` if the lock had no row.
        seen: Option<u64>,
    },
}

/// A model of the sequence `lock_epochs_minted` and the table `lock_epochs`.
#[derive(Clone, Debug, Default, PartialEq, Eq, Hash)]
pub struct EpochTables {
    /// The last value of the sequence.
    pub minted: u64,
    pub published: BTreeMap<LockName, u64>,
}

impl EpochStatement {
    /// The session for epochs, with all epoch statements prepared.
    pub fn session() -> SessionSpec {
        SessionSpec::new(EPOCHS, Endpoint::Postgres, vec![MINT, PUBLISH, MINT_AND_READ, PUBLISH_IF_UNCHANGED])
    }

    /// Returns the SQL text and parameters to send. See [`Op::wire`](crate::Op::wire).
    pub fn wire(&self) -> WireCommand {
        let lock_param = |lock: &LockName| Param::Text(lock.clone());
        let (name, text, params) = match self {
            EpochStatement::Mint => (CommandName::Mint, MINT, Vec::new()),
            EpochStatement::MintAndRead { lock } => (CommandName::Mint, MINT_AND_READ, vec![lock_param(lock)]),
            EpochStatement::Publish { lock, epoch } => {
                (CommandName::Publish, PUBLISH, vec![lock_param(lock), int(*epoch)])
            }
            EpochStatement::PublishIfUnchanged { lock, epoch, seen } => (
                CommandName::Publish,
                PUBLISH_IF_UNCHANGED,
                vec![lock_param(lock), int(*epoch), seen.map_or(Param::Null, int)],
            ),
        };
        WireCommand { name, language: CommandLanguage::Sql, text, params }
    }

    /// Simulates the statement on the in-memory `tables`, and returns the reply that Postgres would give.
    pub fn apply(&self, tables: &mut EpochTables) -> Reply {
        match self {
            EpochStatement::Mint => one_row(vec![tables.mint()]),
            EpochStatement::MintAndRead { lock } => {
                let seen = tables.published.get(lock).map_or(Param::Null, |epoch| int(*epoch));
                one_row(vec![tables.mint(), seen])
            }
            EpochStatement::Publish { lock, epoch } => tables.publish(lock, *epoch, |_| true),
            EpochStatement::PublishIfUnchanged { lock, epoch, seen } => {
                tables.publish(lock, *epoch, |published| Some(published) == *seen)
            }
        }
    }
}

impl EpochTables {
    fn mint(&mut self) -> Param {
        self.minted += 1;
        int(self.minted)
    }

    fn publish(&mut self, lock: &LockName, epoch: u64, may_replace: impl Fn(u64) -> bool) -> Reply {
        let is_newer = self.published.get(lock).is_none_or(|&published| may_replace(published) && published < epoch);
        if is_newer {
            self.published.insert(lock.clone(), epoch);
        }
        Reply::Rows { affected: u64::from(is_newer), row: Vec::new() }
    }
}

/// The new epoch in the reply to [`EpochStatement::Mint`] or [`EpochStatement::MintAndRead`].
pub(crate) fn minted_epoch(reply: &Reply) -> Option<u64> {
    epoch_in_column(reply, 0)
}

/// The published epoch in the reply to [`EpochStatement::MintAndRead`].
pub(crate) fn published_epoch(reply: &Reply) -> Option<u64> {
    epoch_in_column(reply, 1)
}

fn epoch_in_column(reply: &Reply, column: usize) -> Option<u64> {
    match reply {
        Reply::Rows { row, .. } => match row.get(column) {
            Some(Param::Int(epoch)) => u64::try_from(*epoch).ok(),
            _ => None,
        },
        _ => None,
    }
}
