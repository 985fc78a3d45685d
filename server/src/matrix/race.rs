//! Keeps the runs of a race in step. A race can have any script, so nobody has written its sync points: lanes in which the
//! same thing happens next move together, and a lane waits for the others to get there.
//!
//! A *race* plays the same fault under several locks side by side. Each lock's run is one *lane*.

use std::cmp::Reverse;
use std::sync::Arc;

use domain::event::Event;
use domain::setup::Setup;
use film::{Animation, AnimationStep, Film, Frame, FrameChange, MessageVerb, Track};

/// A lane waits for another that is at most this many frames behind.
const MAX_LOOKAHEAD_FRAMES: usize = 8;
/// The page gets all lanes at once, so a lane's frames times its replicas are limited.
const MAX_REPLICA_FRAMES_PER_LANE: usize = 600;

pub(super) struct RaceLane {
    pub setup: Setup,
    /// Empty if the lane has no run to show.
    pub events: Vec<Arc<Event>>,
}

pub(super) fn animation(lanes: &[RaceLane]) -> Animation {
    let tracks: Vec<Track> = lanes.iter().map(track).collect();
    let titles: Vec<String> = lanes.iter().map(|lane| film::lock_title(&lane.setup.strategy)).collect();
    let steps = synchronized_steps(&tracks, &titles);
    Animation { tracks, steps }
}

fn track(lane: &RaceLane) -> Track {
    let mut film = Film::of(lane.events.iter().map(Arc::as_ref)).unwrap_or_else(|| Film::before(&lane.setup, 0));
    film.keep_frames(|_, frame| !is_detail(frame));
    if film.frames.len() * lane.setup.replicas.len() > MAX_REPLICA_FRAMES_PER_LANE {
        film.keep_frames(|index, _| index == 0);
        film.frames[1].caption =
            "This is the end of a run that is too long for a race. “Watch alone” plays all of it.".to_owned();
    }
    // The runs were made at different times.
    film.timeline.count_from_zero();
    film.into()
}

/// Whether a race leaves the frame out: a command whose reply follows, or a reply that only prepares another command.
fn is_detail(frame: &Frame) -> bool {
    frame.change != FrameChange::Sent(MessageVerb::Pay)
        && matches!(frame.change, FrameChange::Sent(_) | FrameChange::Replied(MessageVerb::Look, _))
}

fn synchronized_steps(tracks: &[Track], titles: &[String]) -> Vec<AnimationStep> {
    let opening = match tracks.iter().any(|track| track.frames.len() > 1) {
        true => "These are separate runs of the same fault, one for each lock.",
        false => "The runs will play together, as soon as all of them have ended.",
    };
    let mut positions = vec![0; tracks.len()];
    let mut steps =
        vec![AnimationStep { frames: positions.clone(), caption: opening.to_owned(), sync_point: 0, turn: None }];
    loop {
        let remaining_frames: Vec<&[Frame]> =
            tracks.iter().zip(&positions).map(|(track, position)| &track.frames[position + 1..]).collect();
        let Some(next) = next_change(&remaining_frames) else { return steps };
        let mut captioned_lanes = Vec::new();
        for (lane, frames) in
            remaining_frames.iter().enumerate().filter(|(_, frames)| frames_until(frames, next) == Some(0))
        {
            positions[lane] += 1;
            captioned_lanes.extend((frames[0].caption == next.caption).then_some(titles[lane].as_str()));
        }
        let caption = match captioned_lanes.len() {
            count if count == tracks.len() => next.caption.clone(),
            ..=2 => format!("{}: {}", captioned_lanes.join(", "), next.caption),
            count => format!("{} and {} more: {}", captioned_lanes[0], count - 1, next.caption),
        };
        steps.push(AnimationStep { frames: positions.clone(), caption, sync_point: steps.len(), turn: None });
    }
}

/// Of the lanes' next frames, the one that the fewest lanes have yet to reach, and whose caption fits the most.
fn next_change<'a>(remaining_frames: &[&'a [Frame]]) -> Option<&'a Frame> {
    let next = || remaining_frames.iter().filter_map(|frames| frames.first());
    next().min_by_key(|frame| {
        let behind = remaining_frames.iter().filter(|frames| frames_until(frames, frame) > Some(0)).count();
        (behind, Reverse(next().filter(|other| other.caption == frame.caption).count()))
    })
}

/// How many of `frames` come before the same change as in `wanted`.
fn frames_until(frames: &[Frame], wanted: &Frame) -> Option<usize> {
    frames.iter().take(MAX_LOOKAHEAD_FRAMES).position(|frame| frame.change == wanted.change && frame.who == wanted.who)
}

#[cfg(test)]
mod tests {
    use film::FrameChange::{self, Checked, Crashed, Due, Expired, Opening};

    use super::*;

    fn track(changes: &[FrameChange]) -> Track {
        let frame =
            |change: &FrameChange| Frame { change: *change, caption: format!("{change:?}"), ..Frame::default() };
        Track { frames: changes.iter().map(frame).collect(), ..Track::default() }
    }

    #[test]
    fn lanes_meet_at_what_they_share_and_a_caption_names_those_that_it_is_about() {
        let tracks = [track(&[Opening, Due, Crashed, Expired]), track(&[Opening, Due, Checked, Crashed])];
        let steps = synchronized_steps(&tracks, &["X".to_owned(), "Y".to_owned()]);
        let captions: Vec<String> =
            steps[1..].iter().map(|step| format!("{:?} {}", step.frames, step.caption)).collect();
        assert_eq!(captions, ["[1, 1] Due", "[1, 2] Y: Checked", "[2, 3] Crashed", "[3, 3] X: Expired"]);
    }

    #[test]
    fn lanes_in_opposite_orders_both_reach_their_end() {
        let tracks = [track(&[Opening, Crashed, Expired]), track(&[Opening, Expired, Crashed]), track(&[Opening])];
        assert_eq!(synchronized_steps(&tracks, &vec![String::new(); 3]).last().unwrap().frames, [2, 2, 0]);
    }
}
