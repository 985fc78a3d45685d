//! The menu of a wire.

use domain::action::Direction::{Reply, Request};
use domain::action::{Action, LinkSet};
use domain::ids::Endpoint;
use domain::situation::LinkFaults;

use super::{DIVIDER, MenuItem, action_item, node_title, submenu};
use crate::run::state::RunProjection;
use crate::ui::words;

/// If the lock has several nodes, the menu first asks which of them.
pub(super) fn to_lock(run: &RunProjection, replica: &str) -> Vec<MenuItem> {
    let stores = run.lock_stores();
    let all_nodes_items = link_entries(run, replica, stores);
    if stores.len() == 1 {
        return all_nodes_items;
    }
    let node_submenus = stores.iter().map(|store| submenu(&node_title(*store), link_entries(run, replica, &[*store])));
    [submenu("All nodes", all_nodes_items), DIVIDER].into_iter().chain(node_submenus).collect()
}

/// Each entry acts on those of the links that it would change. `from` is a replica, or the primary of a standby.
pub(super) fn link_entries(run: &RunProjection, from: &str, endpoints: &[Endpoint]) -> Vec<MenuItem> {
    let is_of_replica = endpoints.iter().all(|target| target.primary().is_none());
    // Builds an item that acts on the links for which `applies_to` is true. `None` if there is no such link.
    let link_item =
        |label: &str, note: &str, make_action: &dyn Fn(LinkSet) -> Action, applies_to: &dyn Fn(LinkFaults) -> bool| {
            let endpoint: Vec<_> =
                endpoints.iter().copied().filter(|target| applies_to(run.situation.link(from, *target))).collect();
            let replica = if is_of_replica { vec![from.to_owned()] } else { Vec::new() };
            (!endpoint.is_empty()).then(|| action_item(run, label, note, make_action(LinkSet { replica, endpoint })))
        };
    let delays = [0, 50, 300, 1750, 5000].into_iter().filter_map(|ms| {
        let label = if ms == 0 { "No delay".to_owned() } else { format!("{} ms each way", words::grouped(ms)) };
        link_item(&label, "", &|links| Action::Delay { links, ms, jitter_ms: 0 }, &|link| link.delay_ms != ms)
    });
    let holds = [
        link_item("Requests", "", &|links| Action::Hold { links, what: Request, nth: None }, &|link| {
            !link.holds_requests
        }),
        link_item("Replies", "", &|links| Action::Hold { links, what: Reply, nth: None }, &|link| !link.holds_replies),
    ];
    let entries = [
        link_item("Lose the next reply", "", &Action::LoseReply, &|link| is_of_replica && !link.is_cut),
        link_item("Cut", "nothing gets through", &Action::Cut, &|link| !link.is_cut),
        link_item("Heal", "waiting messages arrive", &|links| Action::Heal { links, drop: false }, &|link| link.is_cut),
        link_item("Heal with a reset", "they are lost", &|links| Action::Heal { links, drop: true }, &|link| {
            link.is_cut
        }),
        Some(submenu("Delay", delays)),
        holds.iter().any(Option::is_some).then(|| submenu("Let messages get stuck", holds.into_iter().flatten())),
        link_item("Let the requests go", "", &|links| Action::LetGo { links, what: Some(Request) }, &|link| {
            link.holds_requests
        }),
        link_item("Let the replies go", "", &|links| Action::LetGo { links, what: Some(Reply) }, &|link| {
            link.holds_replies
        }),
    ];
    entries.into_iter().flatten().collect()
}
