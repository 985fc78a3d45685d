//! The wires from a replica to the store and to the bank, and the messages on them. A filled pill is a command. An
//! outlined pill is a reply, shown under the command that it answers.

use domain::action::Direction;
use domain::event::Fault;
use domain::ids::Endpoint;
use domain::strategy::Anchor;
use film::{Cast, Frame, Message, Part, Replica, Scenery, StoreKind, link_of, span};
use leptos::prelude::*;

use super::journal::JOB_ROW;
use super::listing::marked_line;
use super::marks::{classes, colour};
use super::stage::{Scene, WireTo};
use crate::ui::icons::Icon;
use crate::ui::keyed::Keyed;
use crate::ui::{memo, reactive};

/// Where a wire leads.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Target {
    /// For a quorum lock, all its nodes as one.
    Store,
    Node(u8),
    Bank,
}

#[derive(Clone, Default, PartialEq, Eq)]
struct Wire {
    /// The index of the line at which the wire starts.
    line: usize,
    /// The bar of a pause has pushed that line down.
    is_below_bar: bool,
    /// The wire carries a message, or the target has something of this replica.
    is_live: bool,
    is_broken: bool,
    /// Names the latest fault on the wire.
    fault: Option<String>,
    /// The message, with a number that changes whenever a new one sets off.
    message: Option<(u64, Message)>,
}

pub(super) fn of_replica(scene: Scene, side: usize, replica: Memo<Replica>) -> AnyView {
    let fan = match scene.scenery.with_value(|scenery| scenery.store) {
        StoreKind::Nodes(count) => {
            let wires = (1..=count).map(|number| wire(scene, side, replica, Target::Node(number)));
            Some(view! { <div class=format!("st-fan from-{side}") aria-hidden="true">{wires.collect_view()}</div> })
        }
        _ => None,
    };
    let to_bank = (scene.cast() != Cast::Calls).then(|| wire(scene, side, replica, Target::Bank));
    (wire(scene, side, replica, Target::Store), to_bank, fan).into_any()
}

fn wire(scene: Scene, side: usize, replica: Memo<Replica>, target: Target) -> AnyView {
    let name = replica.read_untracked().name.clone();
    let wire = memo(move || {
        let replica = replica.read();
        Wire::of(scene.scenery.read_value().of_replica(&replica.name), &scene.frame.read(), &replica, target)
    });
    let knob = |to| {
        scene.slots.wire.map(|slot| view! { <span class="st-knob">{slot.run((name.clone(), to))}</span> }).into_any()
    };
    let (kind, fitting) = match target {
        Target::Store => ("to-store", knob(WireTo::Store)),
        Target::Bank => ("to-bank", knob(WireTo::Bank)),
        Target::Node(_) => ("to-node", curves()),
    };
    let base = format!("st-wire {kind} from-{side} {}", colour(&name));
    let class = move || {
        let wire = wire.read();
        let is_looked_at = side == 0 && target == Target::Store && scene.is_looked_at(Part::Wire);
        classes(
            &base,
            [
                ("live", wire.is_live),
                ("broken", wire.is_broken),
                ("below-bar", wire.is_below_bar),
                ("look", is_looked_at),
            ],
        )
    };
    view! {
        <div class=class data-line=move || wire.read().line>
            {fitting}
            {reactive(move || wire.get().fault.map(|text| view! { <span class="st-fault">{text}</span> }))}
            <Keyed each=move || wire.get().message key=Clone::clone children=|(_, message)| pill(message) />
        </div>
    }
    .into_any()
}

/// The curves from a line of code down and up to a node. The style sheet gives a height to the one that fits.
fn curves() -> AnyView {
    let curve =
        |path: &'static str| view! { <svg viewBox="0 0 100 100" preserveAspectRatio="none"><path d=path /></svg> };
    (curve("M0 0C38 0 22 100 64 100H100"), curve("M0 100C38 100 22 0 64 0H100")).into_any()
}

fn label(fault: &Fault) -> Option<String> {
    Some(match fault {
        Fault::Cut { .. } => "cut".to_owned(),
        Fault::Delay { ms, jitter_ms, .. } => format!("+{}", span(ms.saturating_add(*jitter_ms))),
        Fault::Hold { direction: Direction::Request, .. } => "holds requests".to_owned(),
        Fault::Hold { direction: Direction::Reply, .. } => "holds replies".to_owned(),
        Fault::LoseReply { .. } => "loses a reply".to_owned(),
        Fault::ErrorReply { .. } => "error".to_owned(),
        Fault::Pause { .. }
        | Fault::Kill { .. }
        | Fault::Restart { .. }
        | Fault::Clock { .. }
        | Fault::NodeClock { .. }
        | Fault::Failover { .. }
        | Fault::Terminate { .. } => return None,
    })
}

fn pill(Message { command, reply, is_stuck, .. }: Message) -> AnyView {
    let class = classes("st-message", [("reply", reply.is_some()), ("stuck", is_stuck)]);
    let (text, answered) = match reply {
        Some(reply) => (reply, Some(command).filter(|command| !command.is_empty())),
        None => (command, None),
    };
    view! {
        {answered.map(|command| view! { <span class="st-answered" aria-hidden="true"><span>{command}</span></span> })}
        {is_stuck.then(|| view! { <span class=format!("st-break {class}")></span> })}
        <span class=class aria-hidden="true">
            <span class="st-pill"><span>{text}</span><Icon name="arrow" /></span>
            {is_stuck.then(|| view! { <small>"stuck"</small> })}
        </span>
    }
    .into_any()
}

impl Wire {
    fn of(scenery: &Scenery, frame: &Frame, replica: &Replica, target: Target) -> Wire {
        let name = &replica.name;
        let leads_to = |endpoint: Endpoint| match target {
            Target::Store => endpoint != Endpoint::Bank,
            Target::Node(number) => endpoint == Endpoint::Redis(number),
            Target::Bank => endpoint == Endpoint::Bank,
        };
        let messages: Vec<&Message> =
            frame.messages.iter().filter(|one| one.replica == *name && leads_to(one.to)).collect();
        let message = as_one(&messages);
        let (anchor, has_something) = match target {
            Target::Bank => (Anchor::Pay, frame.bank.has_paid(name)),
            Target::Store if !scenery.has_lock() => (Anchor::Tick, false),
            Target::Store => (replica.port.unwrap_or(Anchor::Look), frame.store.is_held_by(name)),
            Target::Node(number) => {
                let tenant = frame.store.nodes.get(usize::from(number) - 1).and_then(|node| node.tenant.as_ref());
                (Anchor::Acquire, tenant.is_some_and(|tenant| tenant.replica == *name))
            }
        };
        let line = match (scenery.cast, target) {
            (Cast::Jobs, _) => scenery.line_of(anchor),
            (Cast::Application, Target::Bank) => JOB_ROW,
            (Cast::Application, _) => 0,
            (Cast::Calls, _) => replica.journal.traffic.entries.len().saturating_sub(1),
        };
        let is_drawn = |to: Endpoint| to == Endpoint::Bank || scenery.stores.is_empty() || scenery.stores.contains(&to);
        let is_on_wire =
            |fault: &&Fault| link_of(fault).is_some_and(|(from, to)| from == name && leads_to(to) && is_drawn(to));
        let fault = frame.faults.iter().rfind(is_on_wire);
        Wire {
            line,
            is_below_bar: replica.is_paused() && marked_line(scenery, replica).is_some_and(|marked| marked <= line),
            is_live: has_something || message.is_some(),
            is_broken: message.as_ref().is_some_and(|one| one.is_stuck) || fault.is_some(),
            fault: fault.filter(|_| message.is_none()).and_then(label),
            message: message.map(|message| (if message.is_stuck { 0 } else { frame.seq }, message)),
        }
    }
}

/// Folds the messages to several nodes into one pill, such as `OK ×3, nil ×2`. Stuck ones show only if none travels.
fn as_one(messages: &[&Message]) -> Option<Message> {
    let first = *messages.iter().min_by_key(|message| message.is_stuck)?;
    let alike: Vec<_> = messages.iter().filter(|one| one.is_stuck == first.is_stuck).collect();
    if alike.len() == 1 {
        return Some(first.clone());
    }
    let mut texts: Vec<&str> = alike.iter().map(|one| one.reply.as_deref().unwrap_or(&one.command)).collect();
    // A script answers 1 where it has released or renewed the key, and 0 elsewhere.
    if texts.iter().all(|text| matches!(*text, "0" | "1")) {
        let done = texts.iter().filter(|text| **text == "1").count();
        return Some(Message { reply: Some(format!("{done} of {}", texts.len())), ..first.clone() });
    }
    texts.sort_unstable();
    let counted: Vec<String> =
        texts.chunk_by(PartialEq::eq).map(|same| format!("{} ×{}", same[0], same.len())).collect();
    Some(match first.reply {
        Some(_) => Message { reply: Some(counted.join(", ")), ..first.clone() },
        None => Message { command: counted.join(", "), ..first.clone() },
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_replies_of_several_nodes_are_counted_in_words() {
        let folded = |replies: [&str; 3]| {
            let messages = replies.map(|reply| Message {
                replica: "A".to_owned(),
                to: Endpoint::Redis(1),
                command: String::new(),
                reply: Some(reply.to_owned()),
                is_stuck: false,
            });
            as_one(&messages.each_ref()).unwrap().reply.unwrap()
        };
        assert_eq!(folded(["1", "0", "1"]), "2 of 3");
        assert_eq!(folded(["OK", "nil", "OK"]), "OK ×2, nil ×1");
    }
}
