//! Animates messages on the map, using the timestamps in the log.
//!
//! A request moves to the middle of its link, and waits there while the link delays it. It then moves on to the store,
//! and the reply returns the same way. Each direction takes at least 300 ms, so that the eye can follow. On a slow link
//! the movement takes up to 1.2 s.

use std::cmp::Reverse;

use locks::action::Direction;
use locks::event::EffectAnswer;

use super::labels::{LabelSpace, MapLabel};
use super::{MapView, links};
use crate::run::state::replica::Process;
use crate::run::state::topology::{Link, Packet};
use crate::run::state::view::rows::result;
use crate::run::state::wire::WireReply;
use crate::ui::words;

/// The minimum and maximum time that an animated message takes to travel half of its link, in microseconds.
const HALF_LINK_US: (u64, u64) = (150_000, 600_000);
/// After this many microseconds of waiting, a message's label shows the waiting time.
const SHOW_WAIT_AFTER_US: u64 = 150_000;

#[derive(Clone, Copy, Debug, PartialEq)]
pub struct PacketPosition {
    pub direction: Direction,
    /// How far the message is along the line, from 0 (at the replica) to 1 (at the store).
    pub part: f64,
    /// When the message started waiting, in microseconds. `None` while it is moving.
    pub waits_us: Option<u64>,
}

/// Compute a message's position on its link. `None` if the message is not in flight. `still` turns animation off, so
/// that the position follows the log exactly.
pub fn place(packet: &Packet, link: Option<&Link>, stopped: bool, now_us: u64, still: bool) -> Option<PacketPosition> {
    let then = |stamp: Option<u64>| stamp.filter(|at| *at <= now_us);
    let (passed, replied, answered) = (then(packet.passed_us), then(packet.replied_us), then(packet.answered_us));
    let at = |direction, part, waits_us| Some(PacketPosition { direction, part, waits_us });
    let since = now_us.checked_sub(packet.sent_us)?;
    let holds_back = |direction| link.is_some_and(|link| link.holds_back(direction));
    let slow = packet.delay_ms > 0;
    let half = if still { 0 } else { (packet.delay_ms * 500).clamp(HALF_LINK_US.0, HALF_LINK_US.1) };

    let Some(passed) = passed else {
        // After the sender times out, draw the request only while the link still buffers it.
        if answered.is_some() && !holds_back(Direction::Request) && !slow {
            return None;
        }
        let waits = since >= half;
        let part = if waits { 0.5 } else { 0.5 * part_of(since, half) };
        let part = if still && !holds_back(Direction::Request) && !slow { 0.25 } else { part };
        return at(Direction::Request, part, waits.then_some(packet.sent_us + half));
    };
    let arrives = if passed - packet.sent_us <= half { packet.sent_us + 2 * half } else { passed + half };
    if now_us < arrives {
        let part = 1.0 - 0.5 * part_of(arrives - now_us, half);
        return at(Direction::Request, part, None);
    }
    let Some(replied) = replied else {
        return if answered.is_some() { None } else { at(Direction::Request, 0.86, Some(arrives.max(passed))) };
    };
    let leaves = replied.max(arrives);
    let back = if still { 0 } else { 2 * HALF_LINK_US.0 };
    if now_us < leaves + back {
        return at(Direction::Reply, 1.0 - part_of(now_us - leaves, back), None);
    }
    match answered {
        None if stopped => at(Direction::Reply, 0.14, Some(leaves + back)),
        None if still => at(Direction::Reply, 0.4, None),
        Some(answered) if still && answered == now_us => at(Direction::Reply, 0.14, None),
        _ => None,
    }
}

fn part_of(some: u64, whole: u64) -> f64 {
    if whole == 0 { 1.0 } else { some as f64 / whole as f64 }
}

/// The position of a message on this map.
pub(super) fn placed(view: &MapView<'_>, packet: &Packet) -> Option<PacketPosition> {
    let stage = view.stage;
    let link = stage.topology.link(&packet.replica, packet.to);
    let stopped = stage.replicas.get(&packet.replica).is_some_and(|replica| replica.process == Process::Stopped);
    place(packet, link, stopped, view.now_us, view.still)
}

/// Whether the message is a stale side effect: the lock has since been granted with a higher epoch.
fn is_stale(view: &MapView<'_>, packet: &Packet) -> bool {
    let Some(id) = packet.attempt.as_ref().filter(|_| packet.command.is_none()) else { return false };
    let attempts = view.stage.replicas.get(&packet.replica).map(|replica| &replica.attempts);
    let mine = attempts.and_then(|attempts| attempts.values().find(|attempt| attempt.id == *id));
    let lock = mine.and_then(|attempt| view.stage.locks.get(&attempt.lock));
    lock.is_some_and(|lock| lock.epoch > packet.epoch && packet.epoch.is_some())
}

/// Render the messages in flight. Messages stuck on a faulty link are skipped, because the link's label shows them.
pub fn svg(view: &MapView<'_>) -> String {
    let mut out = String::new();
    let mut space = links::space(view);
    let mut in_flight: Vec<(&Packet, PacketPosition)> =
        view.stage.topology.packets.iter().filter_map(|packet| Some((packet, placed(view, packet)?))).collect();
    // Lay out waiting messages first, then the others from newest to oldest.
    in_flight.sort_by_key(|(packet, place)| (place.waits_us.is_none(), Reverse(packet.sent_us)));
    for (packet, place) in in_flight {
        draw(view, packet, place, &mut space, &mut out);
    }
    out
}

fn joined(one: String, other: String) -> String {
    if one.is_empty() { other } else { one + ", " + &other }
}

fn draw(view: &MapView<'_>, packet: &Packet, place: PacketPosition, space: &mut LabelSpace, out: &mut String) {
    let Some(curve) = view.geometry.curve(&packet.replica, packet.to) else { return };
    let link = view.stage.topology.link(&packet.replica, packet.to);
    let is_request = place.direction == Direction::Request;
    if place.part == 0.5 && place.waits_us.is_some() && link.is_some_and(|link| link.holds_back(Direction::Request)) {
        // Do not draw a held-back message: the label of the faulty link already shows it.
        return;
    }
    let answer = packet.answer.as_ref().map(result).filter(|answer| answer.chars().count() <= 14);
    let mut text = String::new();
    let waits =
        place.waits_us.map(|since| view.now_us.saturating_sub(since)).filter(|long| *long >= SHOW_WAIT_AFTER_US);
    if let (true, Some(epoch)) = (is_request, packet.epoch) {
        text = format!("epoch {epoch}");
    }
    let stale = is_request && is_stale(view, packet);
    if is_request && packet.passed_us.is_none_or(|passed| passed > view.now_us) && packet.delay_ms > 0 {
        let left = (packet.sent_us + packet.delay_ms * 1000).saturating_sub(view.now_us);
        text = joined(text, format!("{} to go", words::short(left)));
    } else if let (true, Some(_)) = (is_request, waits) {
        let since = view.now_us.saturating_sub(packet.sent_us);
        text = joined(text, words::short(since / 10_000 * 10_000));
    } else if !is_request && place.waits_us.is_some() {
        "unread".clone_into(&mut text);
    }
    let small = view.geometry.small;
    let label = MapLabel {
        badge: is_request.then_some(packet.replica.as_str()),
        icon: (!is_request && place.waits_us.is_some()).then_some("pause"),
        code: match (&answer, is_request) {
            _ if small => "",
            (_, true) => &packet.verb,
            (Some(answer), false) => answer,
            (None, false) => "reply",
        },
        bold: if stale && packet.answer != Some(WireReply::Sink(EffectAnswer::Accepted)) { "stale" } else { "" },
        text: if small && place.waits_us.is_none() { String::new() } else { text },
        class: if stale { "stale" } else { "" },
    };
    let near = [place.part, place.part - 0.1, place.part - 0.2, place.part - 0.3];
    let parts = if place.waits_us.is_some() { &near[..] } else { &near[..1] };
    space.put(&label, curve, parts, out);
}
