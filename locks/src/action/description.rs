//! Metadata of each action: its name, its menu entry, its icon on the timeline, and the replicas that it affects.

use borsh::{BorshDeserialize, BorshSerialize};

/// How an action appears in menus, reports and the timeline. Each action's module builds its own description.
#[derive(Clone, Debug)]
pub struct Description<'a> {
    /// The name in scenario files and in the log.
    pub name: &'static str,
    /// The action's entry in a replica's menu. Only set if a replica is the action's only argument. The menus of links
    /// and stores depend on the current state, so the page builds those itself.
    pub menu: Option<MenuEntry>,
    /// The icon and text that represent the action on the timeline. `None` if the timeline does not show the action.
    pub mark: Option<(MarkKind, String)>,
    /// How reports describe the fault: a verb such as `paused`, and the affected replicas.
    pub victims: Option<(&'static str, &'a [String])>,
    pub timeouts: Timeouts<'a>,
}

#[derive(Clone, Copy, Debug)]
pub struct MenuEntry {
    /// The icon's SVG id, without the `i-` prefix.
    pub icon: &'static str,
    pub label: &'static str,
    /// How the action is implemented, such as `SIGSTOP`. Shown next to the menu label.
    pub how: &'static str,
    /// The keyboard shortcut that applies the action to the selected replica. Empty if there is none.
    pub key: &'static str,
}

/// Selects the icon that represents an action on the timeline.
#[derive(Clone, Copy, Debug, PartialEq, Eq, BorshSerialize, BorshDeserialize)]
pub enum MarkKind {
    /// A scheduled job became due.
    Slot,
    /// The set-up was changed.
    Set,
    Pause,
    /// A process was resumed or started, or a network fault ended.
    Go,
    Kill,
    Cut,
    Delay,
    Hold,
    Other,
}

/// The replicas whose store commands may time out because of an action.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Timeouts<'a> {
    None,
    Of(&'a [String]),
    /// The action disturbs a store, so any replica's commands may time out.
    Everywhere,
}

impl<'a> Description<'a> {
    pub(super) fn new(name: &'static str) -> Self {
        Description { name, menu: None, mark: None, victims: None, timeouts: Timeouts::None }
    }

    pub(super) fn menu(self, icon: &'static str, label: &'static str, how: &'static str, key: &'static str) -> Self {
        Description { menu: Some(MenuEntry { icon, label, how, key }), ..self }
    }

    pub(super) fn mark(self, kind: MarkKind, text: String) -> Self {
        Description { mark: Some((kind, text)), ..self }
    }

    pub(super) fn victims(self, verb: &'static str, replicas: &'a [String]) -> Self {
        Description { victims: Some((verb, replicas)), ..self }
    }

    pub(super) fn timeouts(self, timeouts: Timeouts<'a>) -> Self {
        Description { timeouts, ..self }
    }
}
