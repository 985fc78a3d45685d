//! How scenario files read and write each action. An action with several values has a file of its own, except
//! that the actions on links share one.

mod advance;
mod assert;
mod call;
mod chaos;
mod clock;
mod drain;
mod elapse;
mod fire;
mod links;
mod node;
mod pass_lease;
mod pass_time;
mod postgres;
mod redis;
mod reset;
mod role;
mod schedule;
mod session;
mod set;
mod step;
mod wait;

use domain::action::Action;
use domain::ids::Endpoint;

use crate::read::node::Node;
use crate::read::problems::Problems;
pub use crate::read::read_json;
use crate::read::schedule::time;
use crate::read::values::{redis_node_or, replicas, text};
use crate::toml_text;

/// Format the action as a line of a scenario file: `pause = "A"`.
pub fn to_toml_inline(action: &Action) -> String {
    let value = match action {
        Action::Fire(fire) => fire::write(fire),
        Action::Advance(advance) => advance::write(advance),
        Action::Wait(wait) => wait::write(wait),
        Action::Assert(assert) => assert::write(assert),
        Action::Drain(drain) => drain::write(drain),
        Action::Call(call) => call::write(call),
        Action::Set(change) => set::write(change),
        Action::Step { replica, until } => step::write(std::slice::from_ref(replica), *until),
        Action::StepEach { replica, until } => step::write(replica, *until),
        Action::PassLease => pass_lease::write(),
        Action::Cut(links) | Action::LoseReply(links) => links::write_links_only(links),
        Action::ErrorReply { links, error, nth, lasts } => links::write_error_reply(links, *error, *nth, *lasts),
        Action::Heal { links, drop } => links::write_heal(links, *drop),
        Action::Delay { links, ms, jitter_ms } => links::write_delay(links, *ms, *jitter_ms),
        Action::Hold { links, what, nth } => links::write_hold(links, *what, *nth),
        Action::LetGo { links, what } => links::write_let_go(links, *what),
        Action::Node(action) => node::write(action),
        Action::Reset => reset::write(),
        Action::Chaos { seed, faults, limit_ms } => chaos::write(*seed, *faults, *limit_ms),
        Action::Session(session) => session::write(session),
        Action::Role(role) => role::write(role),
        Action::Schedule(update) => schedule::write(update),
        // Convert all other actions from their JSON form. A single replica is written without list brackets.
        _ => toml_text::action_arguments(action),
    };
    format!("{} = {value}", action.name())
}

/// The parser of each action. Error messages list the actions in this order. A test checks that none is missing.
pub(crate) const READERS: &[(&str, Reader)] = &[
    ("fire", fire::read),
    ("advance", advance::read),
    ("wait", wait::read),
    ("assert", assert::read),
    ("pause", |node, problems| replicas(node, "pause", problems).map(Action::Pause)),
    ("resume", |node, problems| replicas(node, "resume", problems).map(Action::Resume)),
    ("kill", |node, problems| replicas(node, "kill", problems).map(Action::Kill)),
    ("start", |node, problems| replicas(node, "start", problems).map(Action::Start)),
    ("cancel", |node, problems| replicas(node, "cancel", problems).map(Action::Cancel)),
    ("add", |node, problems| replicas(node, "add", problems).map(Action::Add)),
    ("remove", |node, problems| replicas(node, "remove", problems).map(Action::Remove)),
    ("drain", drain::read),
    ("clock", clock::read),
    ("terminate_backend", |node, problems| replicas(node, "terminate_backend", problems).map(Action::TerminateBackend)),
    ("set", set::read),
    ("cut", links::read_cut),
    ("heal", links::read_heal),
    ("delay", links::read_delay),
    ("hold", links::read_hold),
    ("let_go", links::read_let_go),
    ("node", node::read),
    ("failover", |node, problems| {
        redis_node_or(&[Endpoint::Postgres], node, "failover", problems).map(Action::Failover)
    }),
    ("postgres", postgres::read),
    ("elapse", elapse::read),
    ("reset", reset::read),
    ("sql", |node, problems| text(node, "sql", problems).map(Action::Sql)),
    ("redis", redis::read),
    ("chaos", chaos::read),
    ("session", session::read),
    ("role", role::read),
    ("schedule", schedule::read),
    ("time", |node, problems| time(node, "time", problems).map(Action::Time)),
    ("call", call::read),
    ("step", step::read),
    ("pass_lease", pass_lease::read),
    ("lose_reply", links::read_lose_reply),
    ("error_reply", links::read_error_reply),
    ("pass_time", pass_time::read),
];

type Reader = fn(&Node, &mut Problems) -> Option<Action>;

/// Imports shared by the actions' files.
mod prelude {
    pub(super) use domain::action::*;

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
        // Files write this one as a `step` with a list.
        actions.retain(|name| *name != "step_each");
        actions.sort_unstable();
        readers.sort_unstable();
        assert_eq!(actions, readers, "{error}");
    }
}
