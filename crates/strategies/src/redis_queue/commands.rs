//! The commands of `redis-queue`, and how they change a model of one job's Redis keys.

use std::collections::{BTreeMap, BTreeSet, VecDeque};

use domain::event::CommandName;
use domain::ids::{At, Slot, Token};
use domain::strategy::redis_queue::*;

use crate::contract::{CommandLanguage, Param, Reply, WireCommand, int, text};
use crate::recipe::{RecipeAction, RecipeRequest};

/// The age at which the script `REAP_BY_AGE` treats a worker as dead. The script tests `age > 1` in whole seconds.
const REAPED_AFTER_MS: u64 = 2000;

/// The commands of a worker. It enqueues the slot (`Ensure`), registers itself with a heartbeat (`Begin`), requeues the
/// slots of dead workers (`Reap`), and moves a slot from the queue to its own list (`Acquire`).
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub enum QueueAction {
    Ensure {
        clears_queue: bool,
    },
    Begin {
        lease_ms: u64,
    },
    Reap {
        by_age: bool,
    },
    Acquire,
    /// Blocks until the queue has a slot. If `wait_ms` is 0, Redis blocks forever.
    AcquireWaiting {
        wait_ms: u64,
    },
    Pop,
    Renew {
        lease_ms: u64,
    },
    Complete {
        unlocks: bool,
    },
    Release,
    /// Unregisters a worker that got no slot.
    Rollback,
}

#[derive(Clone, Debug, Default, PartialEq, Eq, Hash)]
pub struct QueueModel {
    enqueued_slots: BTreeSet<Slot>,
    /// The slots that wait for a worker. The front one is handed out next.
    queue: VecDeque<Slot>,
    /// The registered workers, each with the times at which it registered and at which its heartbeat expires.
    workers: BTreeMap<Token, (At, At)>,
    slots_in_progress: BTreeMap<Token, Slot>,
}

impl QueueModel {
    /// The token of a worker that has a slot and whose heartbeat has not expired.
    pub fn holder(&self, now: At) -> Option<&str> {
        self.slots_in_progress.keys().find(|token| self.is_alive(token, now)).map(|token| token.0.as_str())
    }

    fn is_alive(&self, token: &Token, now: At) -> bool {
        self.workers.get(token).is_some_and(|(_, until)| *until > now)
    }

    fn requeue_slot_of(&mut self, token: &Token) -> Option<Slot> {
        self.slots_in_progress.remove(token).inspect(|slot| self.queue.push_front(slot.clone()))
    }
}

impl RecipeAction for QueueAction {
    type Store = QueueModel;

    fn wire(&self, RecipeRequest { slot, token, .. }: &RecipeRequest) -> WireCommand {
        use CommandLanguage::{Lua, Redis};
        let key = |part: &str| Param::Key(key(&slot.schedule, part));
        let queue = key("queue");
        let workers = key("workers");
        let unique = key(&format!("unique:{}", slot.fire_ms));
        let alive = key(&format!("alive:{token}"));
        let working = key(&format!("working:{token}"));
        let token = text(token);
        let (name, language, text, params) = match *self {
            Self::Ensure { clears_queue } => (
                CommandName::Ensure,
                Lua,
                if clears_queue { ENSURE_LATEST } else { ENSURE },
                vec![unique, queue, text(slot)],
            ),
            Self::Begin { lease_ms } => (CommandName::Begin, Lua, BEGIN, vec![workers, alive, token, int(lease_ms)]),
            Self::Reap { by_age } => {
                let script = if by_age { REAP_BY_AGE } else { REAP };
                (CommandName::Reap, Lua, script, vec![workers, queue, key("alive:"), key("working:")])
            }
            Self::Acquire => (CommandName::Acquire, Redis, ACQUIRE, vec![queue, working]),
            Self::AcquireWaiting { wait_ms } => {
                let seconds = format!("{}.{:03}", wait_ms / 1000, wait_ms % 1000);
                (CommandName::Acquire, Redis, ACQUIRE_WAITING, vec![queue, working, text(seconds)])
            }
            Self::Pop => (CommandName::Acquire, Redis, POP, vec![queue]),
            Self::Renew { lease_ms } => (CommandName::Renew, Redis, RENEW, vec![alive, token, int(lease_ms)]),
            Self::Complete { unlocks: false } => {
                (CommandName::Complete, Lua, COMPLETE, vec![workers, alive, working, token])
            }
            Self::Complete { unlocks: true } => {
                (CommandName::Complete, Lua, COMPLETE_AND_UNLOCK, vec![workers, alive, working, unique, token])
            }
            Self::Release => (CommandName::Release, Lua, RELEASE, vec![workers, alive, working, queue, token]),
            Self::Rollback => (CommandName::Rollback, Lua, RELEASE, vec![workers, alive, working, queue, token]),
        };
        WireCommand { name, language, text, params }
    }

    fn apply(&self, RecipeRequest { slot, token, .. }: &RecipeRequest, model: &mut QueueModel, now: At) -> Reply {
        Reply::Redis(match *self {
            Self::Ensure { .. } if !model.enqueued_slots.insert(slot.clone()) => int(0),
            Self::Ensure { clears_queue } => {
                if clears_queue {
                    model.queue.clear();
                }
                model.queue.push_back(slot.clone());
                int(model.queue.len() as u64)
            }
            Self::Renew { .. } if !model.is_alive(token, now) => Param::Null,
            Self::Begin { lease_ms } => {
                model.workers.insert(token.clone(), (now, now.plus(lease_ms)));
                text("OK")
            }
            Self::Renew { lease_ms } => {
                model.workers.entry(token.clone()).and_modify(|(_, until)| *until = now.plus(lease_ms));
                text("OK")
            }
            Self::Reap { by_age } => {
                let dies_at = |(since, until): (At, At)| if by_age { since.plus(REAPED_AFTER_MS) } else { until };
                let mut requeued = 0;
                for (worker, times) in model.workers.clone() {
                    if dies_at(times) <= now && model.requeue_slot_of(&worker).is_some() {
                        requeued += 1;
                    }
                }
                int(requeued)
            }
            Self::Acquire | Self::AcquireWaiting { .. } => {
                let taken = model.queue.pop_front();
                model.slots_in_progress.extend(taken.clone().map(|slot| (token.clone(), slot)));
                taken.map_or(Param::Null, text)
            }
            Self::Pop => model.queue.pop_front().map_or(Param::Null, text),
            Self::Complete { unlocks } => {
                if unlocks {
                    model.enqueued_slots.remove(slot);
                }
                model.workers.remove(token);
                int(model.slots_in_progress.remove(token).is_some().into())
            }
            Self::Release | Self::Rollback => {
                model.workers.remove(token);
                model.requeue_slot_of(token).map_or(Param::Null, text)
            }
        })
    }

    fn blocks_ms(&self) -> u64 {
        if let Self::AcquireWaiting { wait_ms } = self { *wait_ms } else { 0 }
    }
}
