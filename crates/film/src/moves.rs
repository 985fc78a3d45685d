//! Names a learner's moves on the timeline, and says in one sentence what came of a move. A move has up to six frames,
//! which pass too quickly to be read.

use domain::event::Fault;
use domain::ids::Endpoint;
use domain::machine::TaskState;
use domain::strategy::Anchor;

use crate::caption::capitalized;
use crate::timeline::label::Label;
use crate::timeline::{Mark, MarkKind, Timeline};
use crate::{Film, Frame, FrameChange, MessageVerb, ReplicaSnapshot, Track, endpoint_title, rounded_span};

impl Track {
    /// The timeline with one more mark for each move. A move is given as the `seq` of its first event, its replica and
    /// its label. Its mark stands just before the first mark that the move has caused.
    pub fn timeline_with(&self, moves: impl Iterator<Item = (u64, Option<String>, String)>) -> Timeline {
        let mut timeline = self.timeline.clone();
        let marks = &mut timeline.marks;
        let first_item = marks.iter().map(|mark| mark.item + 1).max().unwrap_or(0);
        let mut min_index = 0;
        for (number, (seq, replica, label)) in moves.enumerate() {
            let frame = self.frames.iter().position(|frame| frame.seq >= seq);
            let insert_index =
                (min_index..marks.len()).find(|insert_index| marks[*insert_index].seq >= seq).unwrap_or(marks.len());
            // The mark takes the time of its frame, but must stay between its two neighbours.
            let time_ms = frame.map_or(timeline.end_ms, |frame| self.frames[frame].time_ms);
            let time_ms = time_ms.min(marks.get(insert_index).map_or(i64::MAX, |next| next.time_ms));
            let time_ms = time_ms.max(marks[..insert_index].last().map_or(i64::MIN, |before| before.time_ms));
            let mark = Mark {
                seq,
                frame: frame.unwrap_or(self.frames.len().saturating_sub(1)),
                time_ms,
                item: first_item + number,
                kind: MarkKind::Move,
                label: Label::Move(number + 1, replica.clone(), label),
                holder: replica,
                ..Mark::default()
            };
            marks.insert(insert_index, mark);
            min_index = insert_index + 1;
            timeline.end_ms = timeline.end_ms.max(time_ms);
        }
        timeline
    }
}

impl Film {
    /// Sums up the frames from the event `seq` on.
    pub fn sentence_since(&self, seq: u64) -> String {
        let first = self.first(|frame| frame.seq >= seq).unwrap_or(self.frames.len());
        let frames = &self.frames[first..];
        if let Some(sentence) = lost_message_sentence(frames) {
            return sentence;
        }
        let Some((main_frame, last_frame)) =
            frames.iter().max_by_key(|frame| importance(frame.change)).zip(frames.last())
        else {
            return "That move changes nothing on the stage.".to_owned();
        };
        let name = main_frame.who.first().map_or("", String::as_str);
        let replica = last_frame.replica(name).cloned().unwrap_or_default();
        let clause = main_frame.caption.trim_end_matches('.');
        let has_dropped_retry = |other: &&ReplicaSnapshot| {
            other.plans_retry && last_frame.replica(&other.name).is_some_and(|now| !now.plans_retry)
        };
        if let (FrameChange::Expired, Some(other)) =
            (main_frame.change, frames[0].replicas.iter().find(has_dropped_retry))
        {
            return format!(
                "{name}’s lease runs out, but {name} has paid and finishes the job, so {} drops its retry.",
                other.name
            );
        }
        match main_frame.change {
            FrameChange::TimeSkips(ms) => format!("The clock moves on by {}, but no lease runs out.", rounded_span(ms)),
            FrameChange::Starts if last_frame.running() > 1 => {
                format!("{name} starts the job too, so now both are running it.")
            }
            FrameChange::Starts if replica.marker == Some(Anchor::Pay) => {
                format!("{name} adds up the invoices, and is ready to pay.")
            }
            FrameChange::Replied(MessageVerb::Look | MessageVerb::Acquire, _) if replica.plans_retry => {
                format!("{clause}, and {name} will retry later.")
            }
            FrameChange::Replied(MessageVerb::Look | MessageVerb::Acquire, _)
                if replica.state() == TaskState::Skipped =>
            {
                format!("{clause}, and {name} skips the tick.")
            }
            _ => main_frame.caption.clone(),
        }
    }
}

/// How much a change says about the result of its move. Among equals, the later frame counts.
fn importance(change: FrameChange) -> u8 {
    match change {
        FrameChange::Replied(MessageVerb::Pay, _) => 6,
        FrameChange::Expired | FrameChange::GivesUp | FrameChange::StoreBack(_) => 5,
        FrameChange::Replied(MessageVerb::Auxiliary(_), _) => 2,
        FrameChange::Replied(..) | FrameChange::WorkDone | FrameChange::Checked => 4,
        FrameChange::Ends | FrameChange::Sent(_) | FrameChange::Due => 1,
        FrameChange::TimeSkips(_) | FrameChange::Slept(_) | FrameChange::TimePasses | FrameChange::StoreChanged => 0,
        _ => 3,
    }
}

/// The sentence of a move that sends a message and loses it, or its reply.
fn lost_message_sentence(frames: &[Frame]) -> Option<String> {
    let verb = frames.iter().find_map(|frame| match frame.change {
        FrameChange::Sent(verb) => Some(verb),
        _ => None,
    })?;
    let last_frame = frames.last()?;
    let is_repeated = frames.iter().any(|frame| matches!(frame.change, FrameChange::Replied(MessageVerb::Release, _)));
    match frames.first()?.changed_faults.first()? {
        Fault::Cut { replica, .. } | Fault::LoseReply { replica, .. } if is_repeated => {
            Some(format!("{replica} gets no answer to its release, so it sends it again, and that one gets through."))
        }
        Fault::Cut { replica, endpoint } => {
            let to = endpoint_title(*endpoint);
            Some(format!("{replica}’s request never reaches {to}, and all that {replica} sees is a timeout."))
        }
        Fault::LoseReply { replica, endpoint } => {
            let effect = match verb {
                MessageVerb::Acquire if last_frame.store.is_held_by(replica) => format!("gives {replica} the lock"),
                MessageVerb::Acquire => "says no".to_owned(),
                _ if *endpoint == Endpoint::Bank => "gets the payment".to_owned(),
                _ => "runs the command".to_owned(),
            };
            let from = capitalized(endpoint_title(*endpoint));
            Some(format!("{from} {effect}, but the reply is lost, so {replica} can’t tell."))
        }
        _ => None,
    }
}
