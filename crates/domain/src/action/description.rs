//! Metadata of each action: its name, its menu entry, its line among the commands, and the replicas that it affects.

use super::{Action, CatalogUpdate, Drain, NodeAction, PostgresAction};

/// How an action appears in menus, reports and the tab Commands.
#[derive(Clone, Debug)]
pub struct Description<'a> {
    /// The name in scenario files and in the log.
    pub name: &'static str,
    /// The action's entry in a replica's menu. Only set if a replica is the action's only argument. The menus of links
    /// and stores depend on the current state, so the page builds those itself.
    pub menu: Option<MenuEntry>,
    /// The text that stands for the action in a list of moves. `None` if the tab Commands leaves it out.
    pub mark: Option<String>,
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

/// The replicas whose store commands may time out because of an action.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Timeouts<'a> {
    None,
    Of(&'a [String]),
    /// The action disturbs a store, so any replica's commands may time out.
    Everywhere,
}

impl<'a> Description<'a> {
    fn new(name: &'static str) -> Self {
        Description { name, menu: None, mark: None, victims: None, timeouts: Timeouts::None }
    }

    fn with_menu(
        self,
        icon: &'static str,
        label: &'static str,
        mechanism: &'static str,
        shortcut: &'static str,
    ) -> Self {
        Description { menu: Some(MenuEntry { icon, label, how: mechanism, key: shortcut }), ..self }
    }

    fn with_mark(self, text: String) -> Self {
        Description { mark: Some(text), ..self }
    }

    fn with_victims(self, verb: &'static str, replicas: &'a [String]) -> Self {
        Description { victims: Some((verb, replicas)), ..self }
    }

    fn with_timeouts(self, timeouts: Timeouts<'a>) -> Self {
        Description { timeouts, ..self }
    }
}

impl Action {
    pub fn describe(&self) -> Description<'_> {
        match self {
            Action::Fire(_) => Description::new("fire"),
            Action::Advance(_) => Description::new("advance"),
            Action::Wait(_) => Description::new("wait"),
            Action::Assert(_) => Description::new("assert"),
            Action::Pause(names) => Description::new("pause")
                .with_menu("pause", "Pause", "SIGSTOP", "p")
                .with_mark(format!("pause {}", names.join(", ")))
                .with_victims("paused", names)
                .with_timeouts(Timeouts::Of(names)),
            Action::Resume(names) => Description::new("resume")
                .with_menu("play", "Resume", "SIGCONT", "c")
                .with_mark(format!("resume {}", names.join(", "))),
            Action::Kill(names) => Description::new("kill")
                .with_menu("kill", "Crash", "SIGKILL", "k")
                .with_mark(format!("crash {}", names.join(", ")))
                .with_victims("killed", names)
                .with_timeouts(Timeouts::Of(names)),
            Action::Start(names) => Description::new("start")
                .with_menu("redo", "Start", "a new process", "s")
                .with_mark(format!("start {}", names.join(", "))),
            Action::Cancel(names) => Description::new("cancel")
                .with_menu("x", "Cancel its job", "", "x")
                .with_mark(format!("cancel {}", names.join(", ")))
                .with_victims("cancelled", names),
            Action::Add(names) => Description::new("add").with_mark(format!("add {}", names.join(", "))),
            Action::Remove(names) => Description::new("remove")
                .with_menu("minus", "Remove", "shut down", "r")
                .with_mark(format!("remove {}", names.join(", "))),
            Action::Drain(Drain { replica: names, .. }) => Description::new("drain")
                .with_menu("power", "Drain", "as a deployment does", "")
                .with_mark(format!("drain {}", names.join(", ")))
                .with_victims("drained", names),
            // The page already labels every change of the set-up, so this action needs no mark.
            Action::Set(_) => Description::new("set"),
            Action::Cut(links) => Description::new("cut")
                .with_mark(format!("cut {}", links.label()))
                .with_victims("disconnected", &links.replica)
                .with_timeouts(Timeouts::Of(&links.replica)),
            Action::Heal { links, .. } => Description::new("heal").with_mark(format!("heal {}", links.label())),
            Action::Delay { links, ms, .. } => {
                let description = Description::new("delay")
                    .with_mark(format!("delay {} {ms} ms", links.label()))
                    .with_timeouts(Timeouts::Of(&links.replica));
                if *ms > 0 { description.with_victims("slowed down", &links.replica) } else { description }
            }
            Action::Hold { links, .. } => Description::new("hold")
                .with_mark(format!("hold {}", links.label()))
                .with_victims("held messages of", &links.replica)
                .with_timeouts(Timeouts::Of(&links.replica)),
            Action::LetGo { links, .. } => Description::new("let_go").with_mark(format!("let go {}", links.label())),
            Action::Clock { replica: names, shift_ms } => {
                let description =
                    Description::new("clock").with_mark(format!("clock of {} {shift_ms:+} ms", names.join(", ")));
                if *shift_ms != 0 { description.with_victims("shifted the clock of", names) } else { description }
            }
            Action::Node(action) => describe_node_action(action),
            Action::Failover(node) => {
                Description::new("failover").with_mark(format!("fail over {node}")).with_timeouts(Timeouts::Everywhere)
            }
            Action::Postgres(action) => describe_postgres_action(*action),
            Action::TerminateBackend(names) => Description::new("terminate_backend")
                .with_menu("kill", "End its Postgres sessions", "", "")
                .with_mark(format!("backends of {}", names.join(", ")))
                .with_victims("ended the sessions of", names)
                .with_timeouts(Timeouts::Of(names)),
            Action::Elapse { .. } => Description::new("elapse"),
            Action::PassTime { .. } => Description::new("pass_time"),
            Action::Step { .. } | Action::StepEach { .. } => Description::new("step"),
            Action::PassLease => Description::new("pass_lease").with_mark("let the lease run out".to_owned()),
            Action::LoseReply(links) => Description::new("lose_reply")
                .with_mark(format!("lose a reply {}", links.label()))
                .with_victims("lost a reply to", &links.replica)
                .with_timeouts(Timeouts::Of(&links.replica)),
            Action::ErrorReply { links, .. } => Description::new("error_reply")
                .with_mark(format!("error reply {}", links.label()))
                .with_victims("failed a request of", &links.replica)
                .with_timeouts(Timeouts::Of(&links.replica)),
            Action::Reset => Description::new("reset").with_timeouts(Timeouts::Everywhere),
            Action::Chaos { .. } => Description::new("chaos").with_timeouts(Timeouts::Everywhere),
            Action::Sql(_) => Description::new("sql"),
            Action::Redis { .. } => Description::new("redis"),
            Action::Session(_) => Description::new("session"),
            Action::Call(call) => {
                Description::new("call").with_mark(format!("{} {}", call.replica, call.request.name()))
            }
            Action::Role(_) => Description::new("role"),
            Action::Schedule(update) => describe_catalog_update(update),
            Action::Time(time) => Description::new("time").with_mark(format!("time is {time}")),
        }
    }
}

fn describe_node_action(action: &NodeAction) -> Description<'static> {
    let text = match action {
        NodeAction::Kill(node) => format!("crash {node}"),
        NodeAction::Wipe(node) => format!("restart {node} empty"),
        NodeAction::Start(node) => format!("start {node}"),
        NodeAction::Pause(node) => format!("pause {node}"),
        NodeAction::Resume(node) => format!("resume {node}"),
        NodeAction::ScriptFlush(node) => format!("{node} forgets scripts"),
        NodeAction::ClockShift { clock_shift, ms } => format!("clock of {clock_shift} {ms:+} ms"),
    };
    Description::new("node").with_mark(text).with_timeouts(Timeouts::Everywhere)
}

fn describe_postgres_action(action: PostgresAction) -> Description<'static> {
    let verb = match action {
        PostgresAction::Restart => "restart",
        PostgresAction::Kill => "crash",
        PostgresAction::Start => "start",
        PostgresAction::Pause => "pause",
        PostgresAction::Resume => "resume",
    };
    Description::new("postgres").with_mark(format!("{verb} postgres")).with_timeouts(Timeouts::Everywhere)
}

fn describe_catalog_update(update: &CatalogUpdate) -> Description<'static> {
    let text = match &update.changes[..] {
        [change] => {
            let (verb, name) = change.verb_and_name();
            format!("{verb} {name}")
        }
        changes => format!("{} changes of the catalog", changes.len()),
    };
    Description::new("schedule").with_mark(text)
}
