//! The statements of `pg-claim`, and their effect on a model of the tables `slot_claims` and `lock_epochs`.

use std::collections::BTreeMap;

use domain::event::CommandName;
use domain::ids::{At, AttemptId, LockName, Token};
use domain::strategy::pg_claim::sql;

use crate::contract::{CommandLanguage, Op, Param, Reply, WireCommand, int, no_rows, one_row, text};

#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub struct ClaimStatement {
    /// The name of the slot's lock, which identifies the row.
    pub slot: LockName,
    pub action: ClaimAction,
}

/// The replica that claims a slot or takes over an expired claim.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub struct Claimer {
    /// Lets the replica recognize its own claim in the row if the reply is lost.
    pub token: Token,
    pub owner: AttemptId,
    /// The claim expires when its last heartbeat is this many milliseconds old.
    pub lease_ms: u64,
}

/// The operations on a slot's row. Unless stated otherwise, `version` is the row version that this replica's claim
/// wrote.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub enum ClaimAction {
    /// Read the slot's row. Create it first if it is missing.
    Look,
    /// Claim a slot that is due.
    Claim {
        by: Claimer,
        /// The row version that `Look` read, which must be unchanged. `None` skips this check.
        version: Option<u64>,
    },
    /// Take over a claim whose heartbeat is overdue. If its effect may have been sent, mark the slot as doubtful
    /// instead.
    Rescue {
        by: Claimer,
        /// The row version that `Look` read. The takeover succeeds only if the row still has this version.
        version: u64,
    },
    /// Send a heartbeat.
    Renew { version: u64 },
    /// Write the slot's idempotency key, which records that the effect is about to be sent.
    Key { version: u64 },
    /// Set the slot's final state.
    Complete { how: FinalState, version: u64, check: CompletionCheck },
    /// Give the claim back, so that the slot is due again.
    Release { version: u64 },
}

/// The condition under which `Complete` may set a slot's final state.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub enum CompletionCheck {
    /// The row's version must be unchanged, and the idempotency key must have been written.
    Key,
    /// The row's version must be unchanged. Used by the broken variant that writes no idempotency key.
    Claim,
    Nothing,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub enum FinalState {
    /// The effect was accepted.
    Done,
    /// The effect may or may not have been applied, so the slot never runs again.
    Doubtful,
}

#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Hash)]
pub enum SlotState {
    #[default]
    Due,
    Claimed,
    /// The idempotency key is written, so the effect may have been sent.
    Sending,
    Ended(FinalState),
}

impl SlotState {
    pub const ALL: [SlotState; 5] = [
        SlotState::Due,
        SlotState::Claimed,
        SlotState::Sending,
        SlotState::Ended(FinalState::Done),
        SlotState::Ended(FinalState::Doubtful),
    ];

    /// The value in the column `state`.
    pub fn name(self) -> &'static str {
        match self {
            SlotState::Due => "due",
            SlotState::Claimed => "claimed",
            SlotState::Sending => "sending",
            SlotState::Ended(FinalState::Done) => "done",
            SlotState::Ended(FinalState::Doubtful) => "doubtful",
        }
    }
}

#[derive(Clone, Debug, Default, PartialEq, Eq, Hash)]
pub struct ClaimTables {
    /// The rows of the table `slot_claims`, by the name of the slot's lock.
    pub slots: BTreeMap<LockName, ClaimRow>,
    /// The rows of the table `lock_epochs`: the current epoch of each lock.
    pub epochs: BTreeMap<LockName, u64>,
}

/// A row of `slot_claims`.
#[derive(Clone, Debug, Default, PartialEq, Eq, Hash)]
pub struct ClaimRow {
    pub state: SlotState,
    /// Incremented whenever a replica claims the slot or takes over a claim.
    pub version: u64,
    /// The token of the current claim.
    pub picked_by: Option<Token>,
    pub owner: Option<AttemptId>,
    pub heartbeat_at: Option<At>,
    pub lease_ms: u64,
    /// Every final state that was written to this row. More than one means that the slot was wrongly completed twice.
    pub ended: Vec<FinalState>,
}

impl ClaimRow {
    /// Whether the claim's heartbeat is overdue. Returns `None` if the row has no heartbeat.
    pub fn is_dead(&self, now: At) -> Option<bool> {
        self.heartbeat_at.map(|at| at.plus(self.lease_ms) <= now)
    }

    fn is_claimed(&self) -> bool {
        matches!(self.state, SlotState::Claimed | SlotState::Sending)
    }

    fn end(&mut self, how: FinalState) {
        self.state = SlotState::Ended(how);
        self.ended.push(how);
    }

    fn assign(&mut self, claimer: &Claimer, now: At) {
        self.version += 1;
        self.picked_by = Some(claimer.token.clone());
        self.owner = Some(claimer.owner.clone());
        self.heartbeat_at = Some(now);
        self.lease_ms = claimer.lease_ms;
    }
}

/// A slot's row, parsed from the reply to the command `look`.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) struct ObservedClaim {
    pub state: SlotState,
    pub version: u64,
    pub picked_by: Option<Token>,
    pub is_dead: bool,
}

impl ObservedClaim {
    /// Parses the reply to `look`. Returns `None` if the reply contains no valid row.
    pub fn from_reply(reply: &Reply) -> Option<ObservedClaim> {
        let Reply::Rows { row, .. } = reply else { return None };
        let [Param::Text(state), version, picked_by, dead] = &row[..] else { return None };
        Some(ObservedClaim {
            state: SlotState::ALL.into_iter().find(|known| known.name() == state)?,
            version: read_version(version)?,
            picked_by: match picked_by {
                Param::Text(token) => Some(Token(token.clone())),
                _ => None,
            },
            is_dead: *dead == Param::Bool(true),
        })
    }
}

/// Reads a version from a reply.
pub(super) fn read_version(param: &Param) -> Option<u64> {
    match param {
        Param::Int(n) => u64::try_from(*n).ok(),
        _ => None,
    }
}

fn claimer_params(claimer: &Claimer) -> [Param; 3] {
    [text(&claimer.token.0), text(&claimer.owner), int(claimer.lease_ms)]
}

impl Op for ClaimStatement {
    type Store = ClaimTables;

    fn wire(&self) -> WireCommand {
        let mut params = vec![text(&self.slot)];
        let (name, sql) = match &self.action {
            ClaimAction::Look => (CommandName::Look, sql::LOOK),
            ClaimAction::Claim { by, version } => {
                params.extend(claimer_params(by));
                params.extend(version.map(int));
                (CommandName::Acquire, if version.is_some() { sql::CLAIM } else { sql::CLAIM_BY_ID })
            }
            ClaimAction::Rescue { by, version } => {
                params.extend(claimer_params(by));
                params.push(int(*version));
                (CommandName::Rescue, sql::RESCUE)
            }
            ClaimAction::Renew { version } => {
                params.push(int(*version));
                (CommandName::Renew, sql::RENEW)
            }
            ClaimAction::Key { version } => {
                params.push(int(*version));
                (CommandName::Key, sql::KEY)
            }
            ClaimAction::Complete { how, version, check } => {
                params.push(text(SlotState::Ended(*how).name()));
                params.extend((*check != CompletionCheck::Nothing).then(|| int(*version)));
                (CommandName::Complete, check.sql())
            }
            ClaimAction::Release { version } => {
                params.push(int(*version));
                (CommandName::Release, sql::RELEASE)
            }
        };
        WireCommand { name, language: CommandLanguage::Sql, text: sql, params }
    }

    fn apply(&self, store: &mut ClaimTables, now: At) -> Reply {
        let epochs = &mut store.epochs;
        let row = match self.action {
            ClaimAction::Look => store.slots.entry(self.slot.clone()).or_default(),
            _ => match store.slots.get_mut(&self.slot) {
                Some(row) => row,
                None => return no_rows(),
            },
        };
        let mut publish_epoch = |version| {
            epochs.insert(self.slot.clone(), version);
        };
        let returned_row = match &self.action {
            ClaimAction::Look => Some(vec![
                text(row.state.name()),
                int(row.version),
                row.picked_by.as_ref().map_or(Param::Null, |token| text(&token.0)),
                row.is_dead(now).map_or(Param::Null, Param::Bool),
            ]),
            ClaimAction::Claim { by, version } => {
                let is_free = version.is_none_or(|version| version == row.version && row.state == SlotState::Due);
                is_free.then(|| {
                    row.state = SlotState::Claimed;
                    row.assign(by, now);
                    publish_epoch(row.version);
                    vec![int(row.version)]
                })
            }
            ClaimAction::Rescue { by, version } => {
                let is_dead = row.version == *version && row.is_claimed() && row.is_dead(now) == Some(true);
                is_dead.then(|| {
                    if row.state == SlotState::Sending {
                        row.end(FinalState::Doubtful);
                    }
                    row.assign(by, now);
                    publish_epoch(row.version);
                    vec![int(row.version), text(row.state.name())]
                })
            }
            ClaimAction::Renew { version } => (row.version == *version && row.is_claimed()).then(|| {
                row.heartbeat_at = Some(now);
                Vec::new()
            }),
            ClaimAction::Key { version } => (row.version == *version && row.state == SlotState::Claimed).then(|| {
                row.state = SlotState::Sending;
                Vec::new()
            }),
            ClaimAction::Complete { how, version, check } => {
                let is_allowed = match check {
                    CompletionCheck::Key => row.version == *version && row.state == SlotState::Sending,
                    CompletionCheck::Claim => row.version == *version && row.state == SlotState::Claimed,
                    CompletionCheck::Nothing => true,
                };
                is_allowed.then(|| {
                    row.end(*how);
                    Vec::new()
                })
            }
            ClaimAction::Release { version } => (row.version == *version && row.is_claimed()).then(|| {
                row.state = SlotState::Due;
                (row.picked_by, row.owner, row.heartbeat_at) = (None, None, None);
                Vec::new()
            }),
        };
        returned_row.map_or_else(no_rows, one_row)
    }
}

impl CompletionCheck {
    fn sql(self) -> &'static str {
        match self {
            CompletionCheck::Key => sql::COMPLETE,
            CompletionCheck::Claim => sql::COMPLETE_WITHOUT_KEY,
            CompletionCheck::Nothing => sql::COMPLETE_ANY,
        }
    }
}
