//! The wires from a replica to the store and to the bank, and the messages on them. A filled pill is a command. An
//! outlined pill is a reply, shown under the command that it answers.

use film::{Frame, Message, Part, Replica, Scenery, StoreKind};
use leptos::prelude::*;
use locks::ids::Endpoint;
use locks::strategy::Anchor;

use super::marks::{classes, colour};
use super::replica::marked_line;
use super::stage::Scene;
use crate::ui::icons::Icon;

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
    /// The message, with a number that changes whenever a new one sets off.
    message: Option<(u64, Message)>,
}

pub(super) fn of_replica(scene: Scene, index: usize) -> AnyView {
    let fan = match scene.scenery.with_value(|scenery| scenery.store) {
        StoreKind::Nodes(count) => {
            let wires = (1..=count).map(|number| wire(scene, index, Target::Node(number)));
            Some(view! { <div class=format!("st-fan from-{index}") aria-hidden="true">{wires.collect_view()}</div> })
        }
        _ => None,
    };
    (wire(scene, index, Target::Store), wire(scene, index, Target::Bank), fan).into_any()
}

fn wire(scene: Scene, index: usize, target: Target) -> AnyView {
    let name = scene.scenery.with_value(|scenery| scenery.replicas[index].clone());
    let wire = Memo::new(move |_| {
        let frame = scene.frame.read();
        let wire = |replica| scene.scenery.with_value(|scenery| Wire::of(scenery, &frame, replica, target));
        frame.replicas.get(index).map(wire).unwrap_or_default()
    });
    let (kind, curve) = match target {
        Target::Store => ("to-store", None),
        Target::Bank => ("to-bank", None),
        Target::Node(number) => ("to-node", Some(curve(number))),
    };
    let base = format!("st-wire {kind} from-{index} {}", colour(&name));
    let class = move || {
        let wire = wire.read();
        let is_looked_at = index == 0 && target == Target::Store && scene.is_looked_at(Part::Wire);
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
        <div class=class data-line=move || wire.read().line aria-hidden="true">
            {curve}
            <For each=move || wire.get().message key=Clone::clone children=|(_, message)| pill(message) />
        </div>
    }
    .into_any()
}

/// The curve from the line that asks for the lock to one of five nodes. Its box spans all nodes, 20 units each.
fn curve(number: u8) -> AnyView {
    let y = 20 * u32::from(number) - 10;
    let path = format!("M0 25C28 25 12 {y} 44 {y}H100");
    view! { <svg viewBox="0 0 100 100" preserveAspectRatio="none"><path d=path /></svg> }.into_any()
}

fn pill(Message { command, reply, is_stuck, .. }: Message) -> AnyView {
    let class = classes("st-message", [("reply", reply.is_some()), ("stuck", is_stuck)]);
    let (text, answered) = match reply {
        Some(reply) => (reply, Some(command).filter(|command| !command.is_empty())),
        None => (command, None),
    };
    view! {
        {answered.map(|command| view! { <span class="st-answered"><span>{command}</span></span> })}
        {is_stuck.then(|| view! { <span class=format!("st-break {class}")></span> })}
        <span class=class>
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
        let line = scenery.line_of(anchor);
        Wire {
            line,
            is_below_bar: replica.is_paused() && marked_line(scenery, replica).is_some_and(|marked| marked <= line),
            is_live: has_something || message.is_some(),
            is_broken: message.as_ref().is_some_and(|one| one.is_stuck)
                || replica.cut_from.iter().any(|to| leads_to(*to)),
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
    texts.sort_unstable();
    let counted: Vec<String> =
        texts.chunk_by(PartialEq::eq).map(|same| format!("{} ×{}", same[0], same.len())).collect();
    Some(match first.reply {
        Some(_) => Message { reply: Some(counted.join(", ")), ..first.clone() },
        None => Message { command: counted.join(", "), ..first.clone() },
    })
}
