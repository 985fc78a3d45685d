//! The wires from a replica to the store and to the bank. Messages travel beside a wire, so that none can cover a break
//! in it.

use domain::action::Direction;
use domain::event::Fault;
use domain::ids::Endpoint;
use film::{
    Frame, KeepReason, ReplicaSnapshot, StageConfig, StageElement, StoreKind, WireMessage, WorkloadKind, link_of, span,
};
use leptos::prelude::*;

use super::badges::{classes, colour};
use super::layout::{StageContext, WireTo};
use super::message::{Pill, merge_messages};
use crate::ui::icons::Icon;
use crate::ui::keyed::Keyed;
use crate::ui::{memo, reactive};

/// Where a wire leads.
#[derive(Clone, Copy, PartialEq, Eq)]
enum WireTarget {
    /// For a quorum lock, all its nodes as one.
    Store,
    Node(u8),
    Bank,
}

#[derive(Clone, Default, PartialEq, Eq)]
struct WireState {
    /// The wire carries a message, or the target has something of this replica.
    is_active: bool,
    obstacle: Option<WireObstacle>,
    /// Names the latest fault on the wire.
    fault: Option<String>,
    /// The message that is on its way, or else the reply that has kept the replica out.
    passing_message: Option<Pill>,
    /// The message that a fault has stopped.
    stopped_message: Option<Pill>,
}

/// What is drawn into a wire.
#[derive(Clone, Copy, PartialEq, Eq)]
enum WireObstacle {
    Cut,
    Hold,
    Loss,
}

pub(super) fn of_replica(stage: StageContext, side: usize, replica: Memo<ReplicaSnapshot>) -> AnyView {
    let node_wires = match stage.config.with_value(|config| config.store) {
        StoreKind::Nodes(count) => {
            let wires = (1..=count).map(|number| wire(stage, side, replica, WireTarget::Node(number)));
            Some(view! { <div class=format!("st-fan from-{side}") aria-hidden="true">{wires.collect_view()}</div> })
        }
        _ => None,
    };
    let to_bank = (stage.workload() != WorkloadKind::Calls).then(|| wire(stage, side, replica, WireTarget::Bank));
    (wire(stage, side, replica, WireTarget::Store), to_bank, node_wires).into_any()
}

fn wire(stage: StageContext, side: usize, replica: Memo<ReplicaSnapshot>, target: WireTarget) -> AnyView {
    let name = replica.read_untracked().name.clone();
    let wire = memo(move || {
        let replica = replica.read();
        WireState::of(stage.config.read_value().of_replica(&replica.name), &stage.frame.read(), &replica, target)
    });
    let menu_button = |to| {
        stage
            .control_slots
            .wire
            .map(|control_slot| view! { <span class="st-knob">{control_slot.run((name.clone(), to))}</span> })
            .into_any()
    };
    let (kind, control) = match target {
        WireTarget::Store => ("to-store", menu_button(WireTo::Store)),
        WireTarget::Bank => ("to-bank", menu_button(WireTo::Bank)),
        WireTarget::Node(_) => ("to-node", ().into_any()),
    };
    let base_class = format!("st-wire {kind} from-{side} {}", colour(&name));
    let class = move || {
        let wire = wire.read();
        let is_highlighted = side == 0 && target == WireTarget::Store && stage.is_highlighted(StageElement::Wire);
        classes(
            &base_class,
            [
                ("live", wire.is_active),
                ("broken", wire.obstacle.is_some()),
                ("cut", wire.obstacle == Some(WireObstacle::Cut)),
                ("look", is_highlighted),
            ],
        )
    };
    let obstacle = move || {
        let icon = match wire.read().obstacle? {
            WireObstacle::Cut => None,
            WireObstacle::Hold => Some("pause"),
            WireObstacle::Loss => Some("x"),
        };
        Some(view! { <i class="st-break">{icon.map(|name| view! { <Icon name /> })}</i> })
    };
    let pill = move |select: fn(WireState) -> Option<Pill>| {
        view! { <Keyed each=move || select(wire.get()) key=Clone::clone children=Pill::view /> }.into_any()
    };
    view! {
        <div class=class>
            {control}
            {reactive(obstacle)}
            <div class="st-traffic">
                <div class="st-passing">{pill(|wire| wire.passing_message)}</div>
                <div class="st-stopped">
                    {reactive(move || wire.get().fault.map(|text| view! { <span class="st-fault">{text}</span> }))}
                    {pill(|wire| wire.stopped_message)}
                </div>
            </div>
        </div>
    }
    .into_any()
}

fn fault_label(fault: &Fault) -> Option<String> {
    Some(match fault {
        Fault::Cut { .. } => "cut off".to_owned(),
        Fault::Delay { ms, jitter_ms, .. } => format!("+{}", span(ms.saturating_add(*jitter_ms))),
        Fault::Hold { direction: Direction::Request, .. } => "holds requests".to_owned(),
        Fault::Hold { direction: Direction::Reply, .. } => "holds replies".to_owned(),
        Fault::LoseReply { .. } => "will lose a reply".to_owned(),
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

impl WireTarget {
    fn includes(self, endpoint: Endpoint) -> bool {
        match self {
            WireTarget::Store => endpoint != Endpoint::Bank,
            WireTarget::Node(number) => endpoint == Endpoint::Redis(number),
            WireTarget::Bank => endpoint == Endpoint::Bank,
        }
    }
}

impl WireState {
    fn of(config: &StageConfig, frame: &Frame, replica: &ReplicaSnapshot, target: WireTarget) -> WireState {
        let name = &replica.name;
        let (passing_message, stopped_message) = pills(frame, replica, target);
        let has_lock_or_payment = match target {
            WireTarget::Bank => frame.bank.has_paid(name),
            WireTarget::Store => frame.store.is_held_by(name),
            WireTarget::Node(number) => {
                let holder = frame.store.nodes.get(usize::from(number) - 1).and_then(|node| node.holder.as_ref());
                holder.is_some_and(|holder| holder.replica == *name)
            }
        };
        let is_drawn = |to: Endpoint| to == Endpoint::Bank || config.stores.is_empty() || config.stores.contains(&to);
        let is_on_wire = |fault: &&Fault| {
            link_of(fault).is_some_and(|(from, to)| from == name && target.includes(to) && is_drawn(to))
        };
        let is_cut = |fault: &&Fault| is_on_wire(fault) && matches!(fault, Fault::Cut { .. });
        let fault = frame.faults.iter().find(is_cut).or(frame.faults.iter().rfind(is_on_wire));
        let obstacle = match (fault, &stopped_message) {
            (Some(Fault::Cut { .. }), _) => Some(WireObstacle::Cut),
            (Some(Fault::Hold { .. }), _) | (_, Some(Pill { keep_reason: None, .. })) => Some(WireObstacle::Hold),
            (_, Some(Pill { keep_reason: Some(KeepReason::Lost), .. })) => Some(WireObstacle::Loss),
            _ => None,
        };
        let cut_nodes = frame.faults.iter().filter(is_cut).count();
        let fault = match (fault, obstacle) {
            (_, Some(WireObstacle::Cut)) if target == WireTarget::Store && cut_nodes < frame.store.nodes.len() => {
                Some(format!("{cut_nodes} of {} cut off", frame.store.nodes.len()))
            }
            // The message says so itself.
            (_, Some(WireObstacle::Hold | WireObstacle::Loss)) if stopped_message.is_some() => None,
            (Some(fault), _) => fault_label(fault),
            (None, _) => frame.past_faults.iter().find(is_cut).map(|_| "was cut off".to_owned()),
        };
        WireState {
            is_active: has_lock_or_payment || passing_message.is_some() || stopped_message.is_some(),
            obstacle,
            fault,
            passing_message,
            stopped_message,
        }
    }
}

/// The message that passes on a wire, and the one that has been stopped there.
fn pills(frame: &Frame, replica: &ReplicaSnapshot, target: WireTarget) -> (Option<Pill>, Option<Pill>) {
    let pill = |keep_reason: Option<KeepReason>, is_stuck: bool| {
        let kept = frame.kept_messages.iter().map(|(keep_reason, message)| (Some(*keep_reason), message));
        let all = frame.messages.iter().map(|message| (None, message)).chain(kept);
        let matching = all
            .filter(|(reason, message)| *reason == keep_reason && message.is_stuck == is_stuck)
            .map(|(_, message)| message);
        let on_this_wire: Vec<&WireMessage> =
            matching.filter(|message| message.replica == replica.name && target.includes(message.to)).collect();
        let seq = if keep_reason.is_none() && !is_stuck { frame.seq } else { 0 };
        Some(Pill { seq, message: merge_messages(&on_this_wire)?, keep_reason, has_grant: replica.has_grant })
    };
    let moving = pill(None, false);
    let refused = pill(Some(KeepReason::Decisive), false);
    let late = pill(Some(KeepReason::Late), false).filter(|late| !frame.messages.contains(&late.message));
    // The reason for an ending matters more than the reply to the tidying up that followed it.
    let passing_message = if replica.state().is_final() { refused.or(moving) } else { moving.or(refused) };
    (passing_message, pill(None, true).or(pill(Some(KeepReason::Lost), false)).or(late))
}
