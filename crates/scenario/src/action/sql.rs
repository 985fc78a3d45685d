//! `sql = "..."`: run a SQL statement as a client that is not a replica.

use super::prelude::*;

pub(super) fn read(node: &Node, problems: &mut Problems) -> Option<Action> {
    text(node, "sql", problems).map(Action::Sql)
}
