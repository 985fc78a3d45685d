//! Actions: what a click in the lab or a step of a scenario does to a run.
//!
//! Every action has a file here: its data, its [`Description`], and how scenario files write and read it. The function
//! that performs it is in the server, in a file of the same name under `server/src/run/actions`. [`Action`] and the
//! tables below it list all actions.

use std::collections::BTreeMap;

use borsh::{BorshDeserialize, BorshSerialize};
use serde::{Deserialize, Serialize};
use serde_json::Value;

use crate::ids::Endpoint;
use crate::scenario::toml_text;
use crate::setup::SetupChange;

mod add;
mod advance;
mod assert;
mod cancel;
mod chaos;
mod clock;
mod cut;
mod delay;
mod description;
mod elapse;
mod failover;
mod fire;
mod heal;
mod hold;
mod kill;
mod let_go;
mod links;
mod node;
mod pause;
mod postgres;
mod redis;
mod remove;
mod reset;
mod resume;
mod role;
mod schedule;
mod session;
mod set;
mod sql;
mod start;
mod terminate_backend;
mod time;
mod wait;

pub use self::advance::Advance;
pub use self::assert::Assert;
pub use self::description::{Description, MarkKind, MenuEntry, Timeouts};
pub use self::fire::Fire;
pub use self::links::{Direction, Links};
pub use self::node::NodeAction;
pub use self::postgres::PostgresAction;
pub use self::role::RoleStep;
pub use self::schedule::CatalogUpdate;
pub use self::wait::Wait;
pub use crate::pattern::EventPattern;

/// One action. JSON logs use the same names as scenario files. The packed form of the log depends on the order of the
/// variants and of their fields: add new ones at the end.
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
    Cut(Links),
    Heal {
        #[serde(flatten)]
        links: Links,
        /// Whether to reset the connections instead of delivering the waiting bytes.
        #[serde(default)]
        drop: bool,
    },
    Delay {
        #[serde(flatten)]
        links: Links,
        ms: u64,
        /// The maximum random delay that is added to `ms`. The run's seed determines the random values.
        #[serde(default)]
        jitter_ms: u64,
    },
    Hold {
        #[serde(flatten)]
        links: Links,
        what: Direction,
    },
    LetGo {
        #[serde(flatten)]
        links: Links,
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
}

impl Action {
    pub fn describe(&self) -> Description<'_> {
        match self {
            Action::Fire(_) => fire::describe(),
            Action::Advance(_) => advance::describe(),
            Action::Wait(_) => wait::describe(),
            Action::Assert(_) => assert::describe(),
            Action::Pause(names) => pause::describe(names),
            Action::Resume(names) => resume::describe(names),
            Action::Kill(names) => kill::describe(names),
            Action::Start(names) => start::describe(names),
            Action::Cancel(names) => cancel::describe(names),
            Action::Add(names) => add::describe(names),
            Action::Remove(names) => remove::describe(names),
            Action::Set(_) => set::describe(),
            Action::Cut(links) => cut::describe(links),
            Action::Heal { links, .. } => heal::describe(links),
            Action::Delay { links, ms, .. } => delay::describe(links, *ms),
            Action::Hold { links, .. } => hold::describe(links),
            Action::LetGo { links, .. } => let_go::describe(links),
            Action::Clock { replica, shift_ms } => clock::describe(replica, *shift_ms),
            Action::Node(action) => node::describe(action),
            Action::Failover(node) => failover::describe(*node),
            Action::Postgres(action) => postgres::describe(*action),
            Action::TerminateBackend(names) => terminate_backend::describe(names),
            Action::Elapse { .. } => elapse::describe(),
            Action::Reset => reset::describe(),
            Action::Chaos { .. } => chaos::describe(),
            Action::Sql(_) => sql::describe(),
            Action::Redis { .. } => redis::describe(),
            Action::Session(_) => session::describe(),
            Action::Role(_) => role::describe(),
            Action::Schedule(update) => schedule::describe(update),
            Action::Time(to) => time::describe(to),
        }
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
    pub fn links(&self) -> Option<&Links> {
        match self {
            Action::Cut(links)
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
            | Action::TerminateBackend(names)
            | Action::Fire(Fire { to: Some(names), .. })
            | Action::Schedule(CatalogUpdate { to: Some(names), .. })
            | Action::Advance(Advance { replica: names, .. })
            | Action::Clock { replica: names, .. }
            | Action::Cut(Links { replica: names, .. })
            | Action::Heal { links: Links { replica: names, .. }, .. }
            | Action::Delay { links: Links { replica: names, .. }, .. }
            | Action::Hold { links: Links { replica: names, .. }, .. }
            | Action::LetGo { links: Links { replica: names, .. }, .. } => names,
            Action::Wait(
                Wait::Blocked { replica, .. }
                | Wait::Lease { replica, .. }
                | Wait::Event { event: EventPattern { replica: Some(replica), .. }, .. },
            )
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
    pub fn renamed(mut self, new: impl Fn(&str) -> String) -> Action {
        for name in self.replicas_mut() {
            *name = new(name);
        }
        self
    }

    /// Whether the action is allowed outside homework grading. True for every action except `session`.
    pub fn is_allowed_in_lab(&self) -> bool {
        !matches!(self, Action::Session(_))
    }

    /// Format the action as a line of a scenario file: `pause = "A"`.
    pub fn to_toml_inline(&self) -> String {
        let value = match self {
            Action::Fire(fire) => fire::write(fire),
            Action::Advance(advance) => advance::write(advance),
            Action::Wait(wait) => wait::write(wait),
            Action::Assert(assert) => assert::write(assert),
            Action::Set(change) => set::write(change),
            Action::Cut(links) => cut::write(links),
            Action::Heal { links, drop } => heal::write(links, *drop),
            Action::Delay { links, ms, jitter_ms } => delay::write(links, *ms, *jitter_ms),
            Action::Hold { links, what } => hold::write(links, *what),
            Action::LetGo { links, what } => let_go::write(links, *what),
            Action::Node(action) => node::write(action),
            Action::Reset => reset::write(),
            Action::Chaos { seed, faults, limit_ms } => chaos::write(*seed, *faults, *limit_ms),
            Action::Session(session) => session::write(session),
            Action::Role(role) => role::write(role),
            Action::Schedule(update) => schedule::write(update),
            // Convert all other actions from their JSON form. A single replica is written without list brackets.
            _ => toml_text::serialised(self),
        };
        format!("{} = {value}", self.name())
    }
}

/// The parser of each action. Error messages list the actions in this order. A test checks that none is missing.
#[cfg(feature = "scenario")]
pub(crate) const READERS: &[(&str, reading::Reader)] = &[
    ("fire", fire::read),
    ("advance", advance::read),
    ("wait", wait::read),
    ("assert", assert::read),
    ("pause", pause::read),
    ("resume", resume::read),
    ("kill", kill::read),
    ("start", start::read),
    ("cancel", cancel::read),
    ("add", add::read),
    ("remove", remove::read),
    ("clock", clock::read),
    ("terminate_backend", terminate_backend::read),
    ("set", set::read),
    ("cut", cut::read),
    ("heal", heal::read),
    ("delay", delay::read),
    ("hold", hold::read),
    ("let_go", let_go::read),
    ("node", node::read),
    ("failover", failover::read),
    ("postgres", postgres::read),
    ("elapse", elapse::read),
    ("reset", reset::read),
    ("sql", sql::read),
    ("redis", redis::read),
    ("chaos", chaos::read),
    ("session", session::read),
    ("role", role::read),
    ("schedule", schedule::read),
    ("time", time::read),
];

/// Imports shared by the action parsers.
#[cfg(feature = "scenario")]
mod reading {
    pub(super) use super::{Action, links};
    pub(super) use crate::scenario::read::expect::pattern;
    pub(super) use crate::scenario::read::node::{Node, Table, Value as NodeValue};
    pub(super) use crate::scenario::read::problems::Problems;
    pub(super) use crate::scenario::read::schedule::{schedule_name, schedule_settings};
    pub(super) use crate::scenario::read::values::*;

    pub(crate) type Reader = fn(&Node, &mut Problems) -> Option<Action>;
}

#[cfg(all(test, feature = "scenario"))]
mod tests {
    use super::*;

    /// Checks that `READERS` has a parser for every action. Serde's "unknown variant" error supplies the list of
    /// actions.
    #[test]
    fn every_action_has_a_reader() {
        let error = serde_json::from_str::<Action>(r#"{"?":1}"#).unwrap_err().to_string();
        let mut actions: Vec<&str> = error.split('`').skip(1).step_by(2).skip(1).collect();
        let mut readers: Vec<&str> = READERS.iter().map(|(name, _)| *name).collect();
        actions.sort_unstable();
        readers.sort_unstable();
        assert_eq!(actions, readers, "{error}");
    }
}
