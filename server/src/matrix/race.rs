//! Keeps the runs of a race in step. A race can have any script, so nobody has written its beats: lanes in which the
//! same thing happens next move together, and a lane waits for the others to get there.

use std::cmp::Reverse;
use std::sync::Arc;

use domain::event::Event;
use domain::setup::Setup;
use film::{Change, Cut, Film, Frame, Reel, Show, Verb};

/// A lane waits for another that is at most this many frames behind.
const LOOKAHEAD: usize = 8;
/// The page gets all lanes at once, so a lane's frames times its replicas are limited.
const MAX_CARDS: usize = 600;

pub(super) struct RaceLane {
    pub setup: Setup,
    /// Empty if the lane has no run to show.
    pub events: Vec<Arc<Event>>,
}

pub(super) fn show(lanes: &[RaceLane]) -> Show {
    let reels: Vec<Reel> = lanes.iter().map(reel).collect();
    let titles: Vec<String> = lanes.iter().map(|lane| film::lock_title(&lane.setup.strategy)).collect();
    let cuts = cuts(&reels, &titles);
    Show { reels, cuts }
}

fn reel(lane: &RaceLane) -> Reel {
    let mut film = Film::of(lane.events.iter().map(Arc::as_ref)).unwrap_or_else(|| Film::before(&lane.setup, 0));
    film.keep_frames(|_, frame| !is_detail(frame));
    if film.frames.len() * lane.setup.replicas.len() > MAX_CARDS {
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
    frame.change != Change::Sent(Verb::Pay) && matches!(frame.change, Change::Sent(_) | Change::Replied(Verb::Look, _))
}

fn cuts(reels: &[Reel], titles: &[String]) -> Vec<Cut> {
    let opening = match reels.iter().any(|reel| reel.frames.len() > 1) {
        true => "These are separate runs of the same fault, one for each lock.",
        false => "The runs will play together, as soon as all of them have ended.",
    };
    let mut at = vec![0; reels.len()];
    let mut cuts = vec![Cut { frames: at.clone(), caption: opening.to_owned(), beat: 0, turn: None }];
    loop {
        let ahead: Vec<&[Frame]> = reels.iter().zip(&at).map(|(reel, at)| &reel.frames[at + 1..]).collect();
        let Some(next) = next_change(&ahead) else { return cuts };
        let mut told = Vec::new();
        for (lane, frames) in ahead.iter().enumerate().filter(|(_, frames)| distance(frames, next) == Some(0)) {
            at[lane] += 1;
            told.extend((frames[0].caption == next.caption).then_some(titles[lane].as_str()));
        }
        let caption = match told.len() {
            count if count == reels.len() => next.caption.clone(),
            ..=2 => format!("{}: {}", told.join(", "), next.caption),
            count => format!("{} and {} more: {}", told[0], count - 1, next.caption),
        };
        cuts.push(Cut { frames: at.clone(), caption, beat: cuts.len(), turn: None });
    }
}

/// Of the lanes' next frames, the one that the fewest lanes have yet to reach, and whose caption fits the most.
fn next_change<'a>(ahead: &[&'a [Frame]]) -> Option<&'a Frame> {
    let next = || ahead.iter().filter_map(|frames| frames.first());
    next().min_by_key(|frame| {
        let behind = ahead.iter().filter(|frames| distance(frames, frame) > Some(0)).count();
        (behind, Reverse(next().filter(|other| other.caption == frame.caption).count()))
    })
}

/// How many of `frames` come before the same change as in `wanted`.
fn distance(frames: &[Frame], wanted: &Frame) -> Option<usize> {
    frames.iter().take(LOOKAHEAD).position(|frame| frame.change == wanted.change && frame.who == wanted.who)
}

#[cfg(test)]
mod tests {
    use film::Change::{self, Checked, Crashed, Due, Expired, Opening};

    use super::*;

    fn reel(changes: &[Change]) -> Reel {
        let frame = |change: &Change| Frame { change: *change, caption: format!("{change:?}"), ..Frame::default() };
        Reel { frames: changes.iter().map(frame).collect(), ..Reel::default() }
    }

    #[test]
    fn lanes_meet_at_what_they_share_and_a_caption_names_those_that_it_is_about() {
        let reels = [reel(&[Opening, Due, Crashed, Expired]), reel(&[Opening, Due, Checked, Crashed])];
        let cuts = cuts(&reels, &["X".to_owned(), "Y".to_owned()]);
        let told: Vec<String> = cuts[1..].iter().map(|cut| format!("{:?} {}", cut.frames, cut.caption)).collect();
        assert_eq!(told, ["[1, 1] Due", "[1, 2] Y: Checked", "[2, 3] Crashed", "[3, 3] X: Expired"]);
    }

    #[test]
    fn lanes_in_opposite_orders_both_reach_their_end() {
        let reels = [reel(&[Opening, Crashed, Expired]), reel(&[Opening, Expired, Crashed]), reel(&[Opening])];
        assert_eq!(cuts(&reels, &vec![String::new(); 3]).last().unwrap().frames, [2, 2, 0]);
    }
}
