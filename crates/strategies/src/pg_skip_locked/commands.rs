//! The statements of `pg-skip-locked`, and their effect on a model of the table `slot_jobs`.

use std::collections::BTreeMap;

use domain::event::CommandName;
use domain::ids::{At, Slot};
use domain::strategy::pg_skip_locked::*;

use crate::contract::{CommandLanguage, Param, Reply, WireCommand, int, no_rows, one_row, text};
use crate::recipe::{RecipeAction, RecipeRequest};

#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub enum JobAction {
    Ensure,
    Begin {
        idle_ms: u64,
    },
    Look,
    Acquire {
        sql: &'static str,
    },
    AcquireChosen(Slot),
    Confirm,
    Commit,
    /// Rolls back the transaction, so that the locked slot is due again.
    Undo,
    /// Ends a transaction that got no slot.
    Rollback,
}

#[derive(Clone, Debug, Default, PartialEq, Eq, Hash)]
pub struct JobTable {
    /// For each slot, whether it is done.
    rows: BTreeMap<Slot, bool>,
    /// The open transaction of each replica.
    pub open: BTreeMap<String, JobTransaction>,
}

#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub struct JobTransaction {
    locked_slot: Option<Slot>,
    idle_ms: u64,
    pub idle_deadline: At,
}

impl JobTable {
    /// Returns a replica whose open transaction has locked a row, if there is one.
    pub fn holder(&self, now: At) -> Option<&str> {
        self.open
            .iter()
            .find(|(_, transaction)| transaction.locked_slot.is_some() && transaction.idle_deadline > now)
            .map(|(name, _)| name.as_str())
    }

    fn is_free(&self, slot: &Slot) -> bool {
        self.open.values().all(|transaction| transaction.locked_slot.as_ref() != Some(slot))
    }

    fn due_slots(&self) -> impl Iterator<Item = &Slot> {
        self.rows.iter().filter(|(_, is_done)| !**is_done).map(|(slot, _)| slot)
    }

    fn lock(&mut self, replica: &str, slot: Option<Slot>) -> Reply {
        let Some((transaction, slot)) = self.open.get_mut(replica).zip(slot) else { return no_rows() };
        let reply = one_row(vec![text(&slot)]);
        transaction.locked_slot = Some(slot);
        reply
    }
}

impl RecipeAction for JobAction {
    type Store = JobTable;

    fn wire(&self, RecipeRequest { slot, .. }: &RecipeRequest) -> WireCommand {
        let (name, text, params) = match self {
            Self::Ensure => {
                (CommandName::Ensure, ENSURE, vec![text(slot), text(&slot.schedule), Param::Int(slot.fire_ms)])
            }
            Self::Begin { .. } => (CommandName::Begin, BEGIN, Vec::new()),
            Self::Look => (CommandName::Look, LOOK, vec![text(&slot.schedule)]),
            Self::Acquire { sql } => (CommandName::Acquire, *sql, vec![text(&slot.schedule)]),
            Self::AcquireChosen(chosen) => (CommandName::Acquire, ACQUIRE_CHOSEN, vec![text(chosen)]),
            Self::Confirm => (CommandName::Confirm, CONFIRM, Vec::new()),
            Self::Commit => (CommandName::Release, COMMIT, Vec::new()),
            Self::Undo => (CommandName::Release, ROLLBACK, Vec::new()),
            Self::Rollback => (CommandName::Rollback, ROLLBACK, Vec::new()),
        };
        WireCommand { name, language: CommandLanguage::Sql, text, params }
    }

    fn apply(&self, request: &RecipeRequest, table: &mut JobTable, now: At) -> Reply {
        let replica = &request.attempt.replica;
        table.open.retain(|_, transaction| transaction.idle_deadline > now);
        match table.open.get_mut(replica) {
            Some(transaction) => transaction.idle_deadline = now.plus(transaction.idle_ms),
            // The transaction is gone because Postgres closed the connection, so no reply arrives.
            None if self.needs_same_connection() => return Reply::Unknown,
            None => {}
        }
        match self {
            Self::Ensure if table.rows.contains_key(&request.slot) => no_rows(),
            Self::Ensure => {
                table.rows.insert(request.slot.clone(), false);
                one_row(Vec::new())
            }
            &Self::Begin { idle_ms } => {
                table.open.insert(
                    replica.clone(),
                    JobTransaction { locked_slot: None, idle_ms, idle_deadline: now.plus(idle_ms) },
                );
                no_rows()
            }
            Self::Look => table.due_slots().next().map_or_else(no_rows, |slot| one_row(vec![text(slot)])),
            Self::Acquire { .. } => {
                let oldest = table.due_slots().find(|slot| table.is_free(slot)).cloned();
                table.lock(replica, oldest)
            }
            Self::AcquireChosen(slot) => table.lock(replica, table.is_free(slot).then(|| slot.clone())),
            Self::Confirm => one_row(vec![int(1)]),
            Self::Commit | Self::Undo | Self::Rollback => {
                if let Some(slot) = table.open.remove(replica).and_then(|transaction| transaction.locked_slot)
                    && *self == Self::Commit
                {
                    table.rows.insert(slot, true);
                }
                no_rows()
            }
        }
    }

    /// On a new connection, `acquire` would run outside the transaction and be committed at once. That would mark the
    /// slot as done although its job never ran.
    fn needs_same_connection(&self) -> bool {
        !matches!(self, Self::Ensure | Self::Begin { .. })
    }
}
