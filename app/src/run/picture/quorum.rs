//! Draws which replica's token each Redis node held over time, for multi-node strategies. Each node's line uses only
//! readings from that node.

use std::collections::BTreeMap;

use locks::event::{CommandName, Event, Kind, Param, Source};
use locks::ids::Endpoint;
use locks::strategy::LockAt;

use super::Shape;
use crate::run::state::RunState;
use crate::run::state::track::Span;
use crate::run::state::view::timeline::Scale;
use crate::ui::hue;

/// An interval during which a Redis node held one lock token.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct TokenPeriod {
    /// The number of the node, from 1.
    pub node: u8,
    /// The replica that sent the token, if the log names it.
    pub replica: Option<String>,
    pub span: Span,
}

/// The history of lock tokens on each Redis node.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Quorum {
    /// The number of nodes. 0 if the strategy uses fewer than two nodes.
    pub nodes: u8,
    /// The intervals during which a node held a token, sorted by start time.
    pub periods: Vec<TokenPeriod>,
}

impl Quorum {
    /// Builds the token history from the key changes in the log.
    pub fn of<'a>(stage: &RunState, events: impl IntoIterator<Item = &'a Event>) -> Quorum {
        let Some(LockAt::Keys { nodes: nodes @ 2.., .. }) = stage.strategy().map(|info| info.lock_at) else {
            return Quorum::default();
        };
        let mut periods: Vec<TokenPeriod> = Vec::new();
        let mut open: BTreeMap<(u8, String), (usize, String)> = BTreeMap::new();
        let mut senders: BTreeMap<String, String> = BTreeMap::new();
        for event in events {
            match (&event.source, &event.kind) {
                (Source::Replica { name, .. }, Kind::Sent { command, .. }) if command.name == CommandName::Acquire => {
                    for param in &command.params {
                        if let Param::Text(text) = param {
                            senders.insert(text.clone(), name.clone());
                        }
                    }
                }
                (Source::Store(Endpoint::Redis(node)), Kind::Key { key, value, .. }) if key.contains(Param::KEY) => {
                    let node_key = (*node, key.clone());
                    let previous = open.get(&node_key).map(|(_, value)| value);
                    if previous == value.as_ref() {
                        continue;
                    }
                    if let Some((at, _)) = open.remove(&node_key) {
                        periods[at].span.1 = Some(event.at_us);
                    }
                    if let Some(value) = value {
                        open.insert(node_key, (periods.len(), value.clone()));
                        let replica = senders.get(value).cloned();
                        periods.push(TokenPeriod { node: *node, replica, span: (event.at_us, None) });
                    }
                }
                _ => {}
            }
        }
        Quorum { nodes, periods }
    }

    /// Draws a thin line per Redis node, coloured by the replica whose token the node held.
    pub(super) fn shapes(&self, scale: &Scale, end_us: u64, top: f64, node_height: f64) -> Vec<Shape> {
        let line = |TokenPeriod { node, replica, span }: &TokenPeriod| {
            let (from, to) = (scale.x(span.0), scale.x(span.1.unwrap_or(end_us)));
            let y = top + f64::from(node.saturating_sub(1)) * node_height;
            let class = format!("f-{}", replica.as_deref().map_or('n', hue));
            Shape::Group {
                title: format!("redis-{node} has the token of {}", replica.as_deref().unwrap_or("an unknown replica")),
                shapes: vec![Shape::rect([from, y, (to - from).max(1.0), node_height * 0.7], &class)],
            }
        };
        self.periods.iter().map(line).collect()
    }
}
