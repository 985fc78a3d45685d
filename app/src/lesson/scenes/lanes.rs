//! Draws a run as a swimlane diagram, with one column per snapshot of the run (`Frame`). This keeps the order of events
//! readable, whether they are a millisecond or three seconds apart.

use film::{Detail, Frame, Node, ReplicaLane, StoreLane};
use locks::ids::Slot;

use crate::ui::{hue, words};

/// Columns are added in batches of this size, so that the diagram is rarely rescaled.
const COLUMN_STEP: usize = 10;
const MIN_COLUMNS: usize = 20;
/// The CSS class of a diagram column during which the replica's process was paused.
const PAUSED_CLASS: &str = " halt";
/// A time gap between two frames gets a label above the lanes if it is at least this long, in microseconds.
const LONG_PAUSE_US: u64 = 800_000;
/// How many diagram columns a frame occupies if a long time passes before the next frame.
const LONG_PAUSE_COLUMNS: usize = 5;
/// The maximum number of time gap labels that fit side by side.
const MAX_PAUSE_LABELS: usize = 6;
/// The remaining lease time is hidden above this threshold, because such a long lease never expires during a scene.
const LONG_LEASE_US: u64 = 10_000_000;

#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Lane {
    /// What the swimlane shows: a replica's name, `store`, `links` (the network) or `bank`.
    pub id: String,
    /// The symbol to draw in each column of the swimlane, one per displayed frame.
    pub marks: Vec<LaneSymbol>,
    /// The status text of the swimlane in the current playback frame.
    pub status_text: String,
    /// Details such as the replica's slot and epoch, or the remaining lease time. May be empty.
    pub note: String,
    pub highlights: Vec<NumberedHighlight>,
    pub nodes: Vec<Node>,
    pub is_harm: bool,
    /// Whether this swimlane changed in the current playback frame.
    pub has_changed: bool,
}

#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct LaneSymbol {
    /// The CSS classes that give the symbol its shape and colour.
    pub class: String,
    /// The name of the replica that holds the lock or made the payment, so that the picture does not rely on colour
    /// alone.
    pub label: String,
}

/// A key event of the run. Its number appears both in the diagram and beside its description.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct NumberedHighlight {
    pub number: usize,
    pub column: usize,
    pub text: String,
}

/// Returns how many columns the diagram needs to show `frames` snapshots of a run.
pub fn columns(frames: usize) -> usize {
    frames.max(MIN_COLUMNS).next_multiple_of(COLUMN_STEP)
}

/// Repeats some frames so that they take more columns. Frames before a long time gap are repeated to make the gap
/// visible. Frames with a new highlight are doubled to make room for its number.
pub fn stretched(shown: &[Frame]) -> Vec<Frame> {
    let repeated = shown.iter().enumerate().flat_map(|(at, frame)| {
        let is_long = shown.get(at + 1).is_some_and(|next| next.at_us >= frame.at_us + LONG_PAUSE_US);
        let is_highlight = shown[..at].last().is_some_and(|before| before.highlights.len() < frame.highlights.len());
        std::iter::repeat_n(frame, if is_long { LONG_PAUSE_COLUMNS } else { 1 + usize::from(is_highlight) })
    });
    repeated.cloned().collect()
}

pub fn lanes(shown: &[Frame], detail: Detail) -> Vec<Lane> {
    let Some(last) = shown.last() else { return Vec::new() };
    let replicas = last.replicas.iter().map(|replica| {
        let epoch = last.epochs.get(&replica.name).filter(|_| detail == Detail::Epochs);
        let slot = slot_numbers(last, |slot| replica.slot.as_ref() == Some(slot));
        Lane { note: joined([slot, epoch.map(|epoch| format!("epoch {epoch}"))]), ..replica_lane(shown, replica) }
    });
    let store = last.store.as_ref().map(|store| {
        let left_us = last.lease_left_us.filter(|us| detail == Detail::LeaseTime && *us < LONG_LEASE_US);
        Lane {
            note: left_us.map(|us| format!("{} left", words::short(us))).unwrap_or_default(),
            ..store_lane(shown, store)
        }
    });
    let links = last.links.as_ref().map(|status_text| links_lane(shown, status_text));
    let lanes = replicas.chain(store).chain([bank_lane(shown, last)]).chain(links);
    lanes.map(|lane| Lane { highlights: highlights(shown, last, &lane.id), ..lane }).collect()
}

fn highlights(shown: &[Frame], last: &Frame, lane: &str) -> Vec<NumberedHighlight> {
    let in_lane = (1..).zip(&last.highlights).filter(|(_, highlight)| highlight.lane == lane);
    let numbered = in_lane.map(|(number, highlight)| NumberedHighlight {
        number,
        column: shown.partition_point(|frame| frame.highlights.len() < number),
        text: highlight.text.clone(),
    });
    numbered.collect()
}

/// Names the matching slots, for example "slots 1, 3". Returns `None` if none matches, or if the run has only one slot.
fn slot_numbers(frame: &Frame, matches: impl Fn(&Slot) -> bool) -> Option<String> {
    let matching = (1..).zip(&frame.slots).filter(|(_, slot)| frame.slots.len() > 1 && matches(slot));
    match matching.map(|(number, _): (usize, _)| number.to_string()).collect::<Vec<_>>().as_slice() {
        [] => None,
        [one] => Some(format!("slot {one}")),
        several => Some(format!("slots {}", several.join(", "))),
    }
}

fn joined(parts: [Option<String>; 2]) -> String {
    parts.into_iter().flatten().collect::<Vec<_>>().join(" · ")
}

fn replica_lane(shown: &[Frame], replica: &ReplicaLane) -> Lane {
    let class = |frame: &Frame| {
        let then = frame.replica(&replica.name)?;
        let does = match then {
            ReplicaLane { is_dead: true, .. } => "dead",
            ReplicaLane { is_inside: true, .. } => "works",
            ReplicaLane { is_asking: true, .. } => "asks",
            ReplicaLane { is_stopped: true, .. } => "rests",
            _ => return None,
        };
        Some(format!("{does} {}{}", hue(&replica.name), if then.is_stopped { PAUSED_CLASS } else { "" }))
    };
    Lane {
        id: replica.name.clone(),
        marks: bars(shown, |frame| LaneSymbol { class: class(frame).unwrap_or_default(), label: String::new() }),
        status_text: replica.status_text.clone(),
        has_changed: has_changed(shown, |frame| frame.replica(&replica.name)),
        ..Lane::default()
    }
}

fn store_lane(shown: &[Frame], store: &StoreLane) -> Lane {
    let mark = |frame: &Frame| {
        let (class, label) = match &frame.store {
            Some(StoreLane { holders, .. }) if !holders.is_empty() => {
                (format!("held {}", hue(&holders[0])), holders.join("+"))
            }
            Some(StoreLane { is_expired: true, .. }) => ("expired".to_owned(), String::new()),
            Some(StoreLane { has_done_claim: true, .. }) => ("held kept".to_owned(), "done".to_owned()),
            _ => ("free".to_owned(), String::new()),
        };
        LaneSymbol { class, label }
    };
    Lane {
        id: "store".to_owned(),
        marks: bars(shown, mark),
        status_text: store.status_text.clone(),
        nodes: store.nodes.clone(),
        has_changed: has_changed(shown, |frame| &frame.store),
        ..Lane::default()
    }
}

fn links_lane(shown: &[Frame], status_text: &str) -> Lane {
    let class = |frame: &Frame| if frame.has_link_fault { "cut" } else { "free" };
    Lane {
        id: "links".to_owned(),
        marks: bars(shown, |frame| LaneSymbol { class: class(frame).to_owned(), label: String::new() }),
        status_text: status_text.to_owned(),
        has_changed: has_changed(shown, |frame| &frame.links),
        ..Lane::default()
    }
}

/// Builds the bank's swimlane, with a symbol for each payment in the column in which it arrived.
fn bank_lane(shown: &[Frame], last: &Frame) -> Lane {
    let mut before = 0;
    let marks = shown.iter().map(|frame| {
        let payments = &frame.bank.payments;
        let is_new = std::mem::replace(&mut before, payments.len()) < payments.len();
        let Some(payment) = payments.last().filter(|_| is_new) else { return LaneSymbol::default() };
        let kind = match payments.iter().filter(|one| one.is_accepted && one.slot == payment.slot).count() {
            _ if !payment.is_accepted => "refused",
            1 => "paid",
            _ => "paid again",
        };
        LaneSymbol { class: format!("{kind} {}", hue(&payment.from)), label: payment.from.clone() }
    });
    Lane {
        id: "bank".to_owned(),
        marks: marks.collect(),
        status_text: last.bank.status_text.clone(),
        note: joined([
            slot_numbers(last, |slot| last.bank.has_paid(slot)).map(|slots| format!("paid: {slots}")),
            slot_numbers(last, |slot| !last.bank.has_paid(slot)).map(|slots| format!("not paid: {slots}")),
        ]),
        is_harm: last.bank.is_double,
        has_changed: has_changed(shown, |frame| &frame.bank),
        ..Lane::default()
    }
}

fn has_changed<'a, T: PartialEq>(shown: &'a [Frame], part: impl Fn(&'a Frame) -> T) -> bool {
    matches!(shown, [.., before, last] if part(before) != part(last))
}

/// Joins equal symbols in neighbouring columns into bars. A bar's first column gets the label and the CSS class `from`,
/// and its last column gets the class `to`.
fn bars(shown: &[Frame], mark: impl Fn(&Frame) -> LaneSymbol) -> Vec<LaneSymbol> {
    let marks: Vec<LaneSymbol> = shown.iter().map(mark).collect();
    // A paused replica is still in its critical section, so a pause does not split its bar.
    let kind = |at: usize| marks.get(at).map(|mark| (mark.class.trim_end_matches(PAUSED_CLASS), &mark.label));
    let bars = marks.iter().enumerate().map(|(at, mark)| {
        if mark.class.is_empty() {
            return LaneSymbol::default();
        }
        let begins = at == 0 || kind(at - 1) != kind(at);
        let ends = at + 1 < marks.len() && kind(at + 1) != kind(at);
        LaneSymbol {
            class: format!("{}{}{}", mark.class, if begins { " from" } else { "" }, if ends { " to" } else { "" }),
            label: if begins { mark.label.clone() } else { String::new() },
        }
    });
    bars.collect()
}

/// Returns a label for each column that comes after a long time gap. Where labels would overlap, only the longest gap
/// gets one.
pub fn pauses(shown: &[Frame]) -> Vec<String> {
    let width = columns(shown.len()) / MAX_PAUSE_LABELS;
    let begins = std::iter::once(0).chain(shown.iter().map(|frame| frame.at_us));
    let passed: Vec<u64> = begins.zip(shown).map(|(before, frame)| frame.at_us.saturating_sub(before)).collect();
    let is_longest_nearby = |column: usize| {
        let near = column.saturating_sub(width)..passed.len().min(column + width + 1);
        near.filter(|other| *other != column).all(|other| passed[other] < passed[column])
    };
    let label = |column: usize| match passed[column] >= LONG_PAUSE_US && is_longest_nearby(column) {
        true => format!("← {} →", words::short(passed[column])),
        false => String::new(),
    };
    (0..passed.len()).map(label).collect()
}
