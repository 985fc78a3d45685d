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

    fn menu(self, icon: &'static str, label: &'static str, how: &'static str, key: &'static str) -> Self {
        Description { menu: Some(MenuEntry { icon, label, how, key }), ..self }
    }

    fn mark(self, text: String) -> Self {
        Description { mark: Some(text), ..self }
    }

    fn victims(self, verb: &'static str, replicas: &'a [String]) -> Self {
        Description { victims: Some((verb, replicas)), ..self }
    }

    fn timeouts(self, timeouts: Timeouts<'a>) -> Self {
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
                .menu("pause", "Pause", "SIGSTOP", "p")
                .mark(format!("pause {}", names.join(", ")))
                .victims("paused", names)
                .timeouts(Timeouts::Of(names)),
            Action::Resume(names) => Description::new("resume")
                .menu("play", "Resume", "SIGCONT", "c")
                .mark(format!("resume {}", names.join(", "))),
            Action::Kill(names) => Description::new("kill")
                .menu("kill", "Crash", "SIGKILL", "k")
                .mark(format!("crash {}", names.join(", ")))
                .victims("killed", names)
                .timeouts(Timeouts::Of(names)),
            Action::Start(names) => Description::new("start")
                .menu("redo", "Start", "a new process", "s")
                .mark(format!("start {}", names.join(", "))),
            Action::Cancel(names) => Description::new("cancel")
                .menu("x", "Cancel its job", "", "x")
                .mark(format!("cancel {}", names.join(", ")))
                .victims("cancelled", names),
            Action::Add(names) => Description::new("add").mark(format!("add {}", names.join(", "))),
            Action::Remove(names) => Description::new("remove")
                .menu("minus", "Remove", "shut down", "r")
                .mark(format!("remove {}", names.join(", "))),
            Action::Drain(Drain { replica: names, .. }) => Description::new("drain")
                .menu("power", "Drain", "as a deployment does", "")
                .mark(format!("drain {}", names.join(", ")))
                .victims("drained", names),
            // The page already labels every change of the set-up, so this action needs no mark.
            Action::Set(_) => Description::new("set"),
            Action::Cut(links) => Description::new("cut")
                .mark(format!("cut {}", links.words()))
                .victims("disconnected", &links.replica)
                .timeouts(Timeouts::Of(&links.replica)),
            Action::Heal { links, .. } => Description::new("heal").mark(format!("heal {}", links.words())),
            Action::Delay { links, ms, .. } => {
                let description = Description::new("delay")
                    .mark(format!("delay {} {ms} ms", links.words()))
                    .timeouts(Timeouts::Of(&links.replica));
                if *ms > 0 { description.victims("slowed down", &links.replica) } else { description }
            }
            Action::Hold { links, .. } => Description::new("hold")
                .mark(format!("hold {}", links.words()))
                .victims("held messages of", &links.replica)
                .timeouts(Timeouts::Of(&links.replica)),
            Action::LetGo { links, .. } => Description::new("let_go").mark(format!("let go {}", links.words())),
            Action::Clock { replica: names, shift_ms } => {
                let description =
                    Description::new("clock").mark(format!("clock of {} {shift_ms:+} ms", names.join(", ")));
                if *shift_ms != 0 { description.victims("shifted the clock of", names) } else { description }
            }
            Action::Node(action) => node(action),
            Action::Failover(node) => {
                Description::new("failover").mark(format!("fail over {node}")).timeouts(Timeouts::Everywhere)
            }
            Action::Postgres(action) => postgres(*action),
            Action::TerminateBackend(names) => Description::new("terminate_backend")
                .menu("kill", "End its Postgres sessions", "", "")
                .mark(format!("backends of {}", names.join(", ")))
                .victims("ended the sessions of", names)
                .timeouts(Timeouts::Of(names)),
            Action::Elapse { .. } => Description::new("elapse"),
            Action::PassTime { .. } => Description::new("pass_time"),
            Action::Step { .. } | Action::StepEach { .. } => Description::new("step"),
            Action::PassLease => Description::new("pass_lease").mark("let the lease run out".to_owned()),
            Action::LoseReply(links) => Description::new("lose_reply")
                .mark(format!("lose a reply {}", links.words()))
                .victims("lost a reply to", &links.replica)
                .timeouts(Timeouts::Of(&links.replica)),
            Action::ErrorReply { links, .. } => Description::new("error_reply")
                .mark(format!("error reply {}", links.words()))
                .victims("failed a request of", &links.replica)
                .timeouts(Timeouts::Of(&links.replica)),
            Action::Reset => Description::new("reset").timeouts(Timeouts::Everywhere),
            Action::Chaos { .. } => Description::new("chaos").timeouts(Timeouts::Everywhere),
            Action::Sql(_) => Description::new("sql"),
            Action::Redis { .. } => Description::new("redis"),
            Action::Session(_) => Description::new("session"),
            Action::Call(call) => Description::new("call").mark(format!("{} {}", call.replica, call.request.name())),
            Action::Role(_) => Description::new("role"),
            Action::Schedule(update) => schedule(update),
            Action::Time(time) => Description::new("time").mark(format!("time is {time}")),
        }
    }
}

fn node(action: &NodeAction) -> Description<'static> {
    let text = match action {
        NodeAction::Kill(node) => format!("crash {node}"),
        NodeAction::Wipe(node) => format!("restart {node} empty"),
        NodeAction::Start(node) => format!("start {node}"),
        NodeAction::Pause(node) => format!("pause {node}"),
        NodeAction::Resume(node) => format!("resume {node}"),
        NodeAction::ScriptFlush(node) => format!("{node} forgets scripts"),
        NodeAction::ClockShift { clock_shift, ms } => format!("clock of {clock_shift} {ms:+} ms"),
    };
    Description::new("node").mark(text).timeouts(Timeouts::Everywhere)
}

fn postgres(action: PostgresAction) -> Description<'static> {
    let verb = match action {
        PostgresAction::Restart => "restart",
        PostgresAction::Kill => "crash",
        PostgresAction::Start => "start",
        PostgresAction::Pause => "pause",
        PostgresAction::Resume => "resume",
    };
    Description::new("postgres").mark(format!("{verb} postgres")).timeouts(Timeouts::Everywhere)
}

fn schedule(update: &CatalogUpdate) -> Description<'static> {
    let text = match &update.changes[..] {
        [change] => {
            let (verb, name) = change.verb_and_name();
            format!("{verb} {name}")
        }
        changes => format!("{} changes of the catalog", changes.len()),
    };
    Description::new("schedule").mark(text)
}
