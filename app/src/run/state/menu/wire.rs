//! The menu of a wire.

use domain::ids::Endpoint;
use serde_json::{Value, json};

use super::{DIVIDER, Entry, action, node_title, submenu};
use crate::run::state::RunState;
use crate::run::state::topology::Link;
use crate::ui::words;

/// If the lock has several nodes, the menu first asks which of them.
pub(super) fn to_lock(run: &RunState, replica: &str) -> Vec<Entry> {
    let stores = run.lock_stores();
    let all = link_entries(run, replica, stores);
    if stores.len() == 1 {
        return all;
    }
    let each = stores.iter().map(|store| submenu(&node_title(*store), link_entries(run, replica, &[*store])));
    [submenu("All nodes", all), DIVIDER].into_iter().chain(each).collect()
}

/// Each entry acts on those of the links that it would change. `from` is a replica, or the primary of a standby.
pub(super) fn link_entries(run: &RunState, from: &str, ends: &[Endpoint]) -> Vec<Entry> {
    let is_of_replica = ends.iter().all(|end| end.primary().is_none());
    let offer = |label: &str, how: &str, verb: &str, mut fields: Value, applies: &dyn Fn(Link) -> bool| {
        let ends: Vec<_> = ends.iter().filter(|end| applies(run.topology.link(from, **end))).collect();
        fields["endpoint"] = json!(ends);
        if is_of_replica {
            fields["replica"] = json!(from);
        }
        (!ends.is_empty()).then(|| action(label, how, json!({ verb: fields })))
    };
    let delays = [0, 50, 300, 1750, 5000].into_iter().filter_map(|ms| {
        let label = if ms == 0 { "No delay".to_owned() } else { format!("{} ms each way", words::grouped(ms)) };
        offer(&label, "", "delay", json!({ "ms": ms }), &|link| link.delay_ms != ms)
    });
    let holds = [
        offer("Requests", "", "hold", json!({ "what": "request" }), &|link| !link.holds_requests),
        offer("Replies", "", "hold", json!({ "what": "reply" }), &|link| !link.holds_replies),
    ];
    let entries = [
        offer("Lose the next reply", "", "lose_reply", json!({}), &|link| is_of_replica && !link.is_cut),
        offer("Cut", "nothing gets through", "cut", json!({}), &|link| !link.is_cut),
        offer("Heal", "waiting messages arrive", "heal", json!({}), &|link| link.is_cut),
        offer("Heal with a reset", "they are lost", "heal", json!({ "drop": true }), &|link| link.is_cut),
        Some(submenu("Delay", delays)),
        holds.iter().any(Option::is_some).then(|| submenu("Let messages get stuck", holds.into_iter().flatten())),
        offer("Let the requests go", "", "let_go", json!({ "what": "request" }), &|link| link.holds_requests),
        offer("Let the replies go", "", "let_go", json!({ "what": "reply" }), &|link| link.holds_replies),
    ];
    entries.into_iter().flatten().collect()
}
