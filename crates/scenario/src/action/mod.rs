//! How scenario files read and write each action, one file per action.

mod add;
mod advance;
mod assert;
mod cancel;
mod chaos;
mod clock;
mod cut;
mod delay;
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

use locks::action::Action;

use crate::read::node::Node;
use crate::read::problems::Problems;
pub use crate::read::read_json;
use crate::toml_text;

/// Format the action as a line of a scenario file: `pause = "A"`.
pub fn to_toml_inline(action: &Action) -> String {
    let value = match action {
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
        _ => toml_text::serialised(action),
    };
    format!("{} = {value}", action.name())
}

/// The parser of each action. Error messages list the actions in this order. A test checks that none is missing.
pub(crate) const READERS: &[(&str, Reader)] = &[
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

type Reader = fn(&Node, &mut Problems) -> Option<Action>;

/// Imports shared by the actions' files.
mod prelude {
    pub(super) use locks::action::*;

    pub(super) use super::links;
    pub(super) use crate::read::expect::pattern;
    pub(super) use crate::read::node::{Node, Table, Value as NodeValue};
    pub(super) use crate::read::problems::Problems;
    pub(super) use crate::read::schedule::{schedule_name, schedule_settings};
    pub(super) use crate::read::values::*;
}

#[cfg(test)]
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
