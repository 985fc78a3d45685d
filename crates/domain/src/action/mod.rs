//! Actions: what a click in the lab or a step of a scenario does to a run.
//!
//! Here an action is data, with a [`Description`]. The crate `scenario` reads and writes it, and `engine` performs
//! it.

use std::collections::BTreeMap;

use borsh::{BorshDeserialize, BorshSerialize};
use serde::{Deserialize, Serialize};
use serde_json::Value;

use crate::ids::Endpoint;
use crate::setup::SetupChange;

mod arguments;
mod call;
mod description;
mod links;
mod pattern;
mod step;
mod store_error;

pub use arguments::{Advance, Assert, CatalogUpdate, Drain, Fire, NodeAction, PostgresAction, Role, RoleStep, Wait};
pub use call::{ANSWER_LIMIT_MS, Call, Request};
pub use description::{Description, MenuEntry, Timeouts};
pub use links::{Direction, LinkSet};
pub use pattern::EventPattern;
pub use step::{Milestone, NextMove};
pub use store_error::StoreError;

/// One action. JSON logs use the same names as scenario files, except for `step_each`. The packed form of the log
/// depends on the order of the variants and of their fields: add new ones at the end.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, BorshSerialize, BorshDeserialize)]
#[serde(rename_all = "snake_case")]
pub enum Action {
    Fire(Fire),
    Advance(Advance),
    Wait(Wait),
    Assert(Assert),
    Pause(Vec<String>),
    Resume(Vec<String>),
    Kill(Vec<String>),
    Start(Vec<String>),
    Cancel(Vec<String>),
    Add(Vec<String>),
    Remove(Vec<String>),
    Set(SetupChange),
    Cut(LinkSet),
    Heal {
        #[serde(flatten)]
        links: LinkSet,
        /// Whether to reset the connections instead of delivering the waiting bytes.
        #[serde(default)]
        drop: bool,
    },
    Delay {
        #[serde(flatten)]
        links: LinkSet,
        ms: u64,
        /// The maximum random delay that is added to `ms`. The run's seed determines the random values.
        #[serde(default)]
        jitter_ms: u64,
    },
    Hold {
        #[serde(flatten)]
        links: LinkSet,
        what: Direction,
        /// With an own lock: the adapter's request at which the hold begins, counted from 1 on each link. `None`: its
        /// first request that may write.
        #[serde(default, skip_serializing_if = "Option::is_none")]
        nth: Option<u64>,
    },
    LetGo {
        #[serde(flatten)]
        links: LinkSet,
        /// The direction in which held messages are released. `None` releases both directions.
        #[serde(default, skip_serializing_if = "Option::is_none")]
        what: Option<Direction>,
    },
    Clock {
        replica: Vec<String>,
        /// The offset of the replicas' wall clocks from the host's clock.
        shift_ms: i64,
    },
    Node(NodeAction),
    Failover(Endpoint),
    Postgres(PostgresAction),
    TerminateBackend(Vec<String>),
    Elapse {
        ms: u64,
    },
    Reset,
    Chaos {
        seed: u64,
        faults: u64,
        limit_ms: u64,
    },
    Sql(String),
    Redis {
        command: String,
        node: Endpoint,
    },
    Session(
        #[borsh(serialize_with = "crate::packed::fields::write", deserialize_with = "crate::packed::fields::read")]
        BTreeMap<String, Value>,
    ),
    Role(RoleStep),
    Schedule(CatalogUpdate),
    Time(String),
    Drain(Drain),
    Call(Call),
    Step {
        replica: String,
        /// `None`: one move.
        #[serde(default, skip_serializing_if = "Option::is_none")]
        until: Option<Milestone>,
    },
    PassLease,
    LoseReply(LinkSet),
    ErrorReply {
        #[serde(flatten)]
        links: LinkSet,
        error: StoreError,
        /// The adapter's request that fails, as in `Hold`. If it cannot get this error, the next one that can does.
        #[serde(default, skip_serializing_if = "Option::is_none")]
        nth: Option<u64>,
        /// Whether all later requests that can get this error fail too, until `LetGo`.
        #[serde(default, skip_serializing_if = "std::ops::Not::not")]
        lasts: bool,
    },
    PassTime {
        ms: u64,
    },
    /// A `step` with a list of replicas. They take turns, one move each, in the order of the list.
    StepEach {
        replica: Vec<String>,
        #[serde(default, skip_serializing_if = "Option::is_none")]
        until: Option<Milestone>,
    },
}

impl Action {
    /// The `step` of one replica or of several.
    pub fn step(replicas: &[String], until: Option<Milestone>) -> Action {
        match replicas {
            [only] => Action::Step { replica: only.clone(), until },
            _ => Action::StepEach { replica: replicas.to_vec(), until },
        }
    }

    /// The replicas and the milestone, if this is a `step`.
    pub fn as_step(&self) -> Option<(&[String], Option<Milestone>)> {
        match self {
            Action::Step { replica, until } => Some((std::slice::from_ref(replica), *until)),
            Action::StepEach { replica, until } => Some((replica, *until)),
            _ => None,
        }
    }

    pub fn only_passes_time(&self) -> bool {
        matches!(self, Action::Elapse { .. } | Action::Wait(Wait::Ms(_)) | Action::PassTime { .. })
    }

    /// The action's name in scenario files.
    pub fn name(&self) -> &'static str {
        self.describe().name
    }

    /// The replicas that the action disturbs.
    pub fn victims(&self) -> &[String] {
        self.describe().victims.map_or(&[], |(_, names)| names)
    }

    /// The network links that the action affects, if any.
    pub fn links(&self) -> Option<&LinkSet> {
        match self {
            Action::Cut(links)
            | Action::LoseReply(links)
            | Action::ErrorReply { links, .. }
            | Action::Heal { links, .. }
            | Action::Delay { links, .. }
            | Action::Hold { links, .. }
            | Action::LetGo { links, .. } => Some(links),
            _ => None,
        }
    }

    /// The names of the existing replicas that this action refers to. Names that `add` and `role` introduce are not
    /// included.
    fn replicas_mut(&mut self) -> &mut [String] {
        match self {
            Action::Pause(names)
            | Action::Resume(names)
            | Action::Kill(names)
            | Action::Start(names)
            | Action::Cancel(names)
            | Action::Remove(names)
            | Action::Drain(Drain { replica: names, .. })
            | Action::TerminateBackend(names)
            | Action::Fire(Fire { to: Some(names), .. })
            | Action::Schedule(CatalogUpdate { to: Some(names), .. })
            | Action::Advance(Advance { replica: names, .. })
            | Action::Clock { replica: names, .. }
            | Action::StepEach { replica: names, .. }
            | Action::Cut(LinkSet { replica: names, .. })
            | Action::LoseReply(LinkSet { replica: names, .. })
            | Action::ErrorReply { links: LinkSet { replica: names, .. }, .. }
            | Action::Heal { links: LinkSet { replica: names, .. }, .. }
            | Action::Delay { links: LinkSet { replica: names, .. }, .. }
            | Action::Hold { links: LinkSet { replica: names, .. }, .. }
            | Action::LetGo { links: LinkSet { replica: names, .. }, .. } => names,
            Action::Wait(
                Wait::Blocked { replica, .. }
                | Wait::Lease { replica, .. }
                | Wait::Answer { replica }
                | Wait::Event { event: EventPattern { replica: Some(replica), .. }, .. },
            )
            | Action::Call(Call { replica, .. })
            | Action::Step { replica, .. }
            | Action::Assert(Assert::Holder(replica)) => std::slice::from_mut(replica),
            Action::Fire(_)
            | Action::Wait(_)
            | Action::Assert(_)
            | Action::Add(_)
            | Action::Set(_)
            | Action::Node(_)
            | Action::Failover(_)
            | Action::Postgres(_)
            | Action::Elapse { .. }
            | Action::PassLease
            | Action::PassTime { .. }
            | Action::Reset
            | Action::Chaos { .. }
            | Action::Sql(_)
            | Action::Redis { .. }
            | Action::Session(_)
            | Action::Schedule(_)
            | Action::Time(_)
            | Action::Role(_) => &mut [],
        }
    }

    /// The same action with each replica's name replaced.
    pub fn renamed(mut self, new_name: impl Fn(&str) -> String) -> Action {
        for name in self.replicas_mut() {
            *name = new_name(name);
        }
        self
    }

    /// Whether the action is allowed outside homework grading. True for every action except `session`.
    pub fn is_allowed_in_lab(&self) -> bool {
        !matches!(self, Action::Session(_))
    }
}
