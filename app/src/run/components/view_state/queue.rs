//! The order in which a lab or a puzzle sends the learner's clicks. One request is under way at a time, so a slow link
//! cannot change that order.
//!
//! A *position* is the state of the run after some moves. A move or an Undo is meant for the position that the earlier
//! clicks lead to, so it is dropped if one of those fails, or if the run starts again.

use std::collections::VecDeque;
use std::sync::Arc;

use serde_json::Value;

use super::Notice;
use crate::run::puzzle::PuzzleCommand;
use crate::run::state::RunProjection;
use crate::run::state::controls::ActionOrReason;
use crate::run::state::menu::Start;

/// Takes the result of a move, in place of the page's usual notice.
pub(crate) type ResultHandler = Arc<dyn Fn(Result<(), Notice>) + Send + Sync>;

#[derive(Clone)]
pub(crate) enum QueuedRequest {
    /// Fetches the run's log when the page opens.
    Load,
    /// Starts the lab again, with a changed set-up or an incident.
    Start(Box<Start>),
    /// Takes so many moves back with one replay.
    Undo(usize),
    /// A route of the run, and the body to post.
    Move(&'static str, Value, Option<ResultHandler>),
    Puzzle(PuzzleCommand),
    /// A button or a key. What it does depends on how the run stands when its turn has come.
    Press(Arc<dyn Fn(&RunProjection) -> ActionOrReason + Send + Sync>),
}

impl QueuedRequest {
    pub fn is_move(&self) -> bool {
        matches!(
            self,
            QueuedRequest::Move(..) | QueuedRequest::Press(_) | QueuedRequest::Puzzle(PuzzleCommand::Move(_))
        )
    }

    pub fn is_start(&self) -> bool {
        matches!(
            self,
            QueuedRequest::Start(_)
                | QueuedRequest::Puzzle(PuzzleCommand::StartAgain | PuzzleCommand::ShowMe | PuzzleCommand::FollowUp)
        )
    }

    /// Whether the page sends it by itself, now and then.
    pub fn is_poll(&self) -> bool {
        matches!(self, QueuedRequest::Puzzle(PuzzleCommand::Look))
    }

    /// Whether it is meant for the position that the earlier requests lead to.
    fn needs_position(&self) -> bool {
        self.is_move() || matches!(self, QueuedRequest::Undo(_))
    }
}

#[derive(Default)]
pub(crate) struct RequestQueue {
    /// The request that has been sent, but not answered yet.
    in_flight: Option<QueuedRequest>,
    waiting: VecDeque<QueuedRequest>,
    pub last_sent_number: u64,
}

impl RequestQueue {
    pub fn push(&mut self, request: QueuedRequest) {
        if request.is_start() {
            // Earlier starts stay, because each changes its own part of the set-up.
            self.drop_moves();
        }
        if matches!(request, QueuedRequest::Start(_)) {
            // A lab's move names its run, so it cannot reach the new one, however late it arrives.
            self.in_flight.take_if(|request| request.needs_position());
        }
        // A double click must not start two runs.
        if let (QueuedRequest::Puzzle(new), Some(QueuedRequest::Puzzle(last))) = (&request, self.pending().last())
            && request.is_start()
            && new == last
        {
            return;
        }
        // An Undo does not cancel a waiting move. If that move turns out to be impossible, it means the one before.
        match (request, self.waiting.back_mut()) {
            (QueuedRequest::Undo(more), Some(QueuedRequest::Undo(count))) => *count += more,
            (request, _) => self.waiting.push_back(request),
        }
    }

    /// The request to send now, with its number. `None` while another is under way. `moves` is how many the run has.
    pub fn begin(&mut self, moves: usize) -> Option<(u64, QueuedRequest)> {
        if self.in_flight.is_some() {
            return None;
        }
        let request = match self.waiting.pop_front()? {
            // Undos were accepted for all waiting clicks, but some of those may not have become moves.
            QueuedRequest::Undo(_) if moves == 0 => return self.begin(moves),
            QueuedRequest::Undo(count) => QueuedRequest::Undo(count.min(moves)),
            request => request,
        };
        self.last_sent_number += 1;
        self.in_flight = Some(request.clone());
        Some((self.last_sent_number, request))
    }

    /// Returns the request with this number, unless a new start has made its answer pointless.
    pub fn finish(&mut self, number: u64) -> Option<QueuedRequest> {
        self.in_flight.take_if(|_| number == self.last_sent_number)
    }

    fn drop_moves(&mut self) -> bool {
        let before = self.waiting.len();
        self.waiting.retain(|request| !request.needs_position());
        self.waiting.len() < before
    }

    /// Drops the clicks that were meant for a position which has not come about. Returns whether there were any.
    pub fn drop_moves_after_failure(&mut self) -> bool {
        // Moves can wait only behind the last start.
        !self.waiting.iter().any(QueuedRequest::is_start) && self.drop_moves()
    }

    pub fn is_empty(&self) -> bool {
        self.in_flight.is_none() && self.waiting.is_empty()
    }

    /// What the learner waits for, in order.
    pub fn pending(&self) -> impl Iterator<Item = &QueuedRequest> {
        self.in_flight.iter().chain(&self.waiting).filter(|request| !request.is_poll())
    }

    /// How many clicks wait for the end of a move.
    pub fn clicks_behind_move(&self) -> usize {
        if !self.in_flight.as_ref().is_some_and(QueuedRequest::is_move) {
            return 0;
        }
        self.pending().skip(1).map(|request| if let QueuedRequest::Undo(count) = request { *count } else { 1 }).sum()
    }

    /// How many moves are taken back before anything else happens.
    pub fn leading_undos(&self) -> usize {
        self.pending()
            .map_while(|request| if let QueuedRequest::Undo(count) = request { Some(count) } else { None })
            .sum()
    }

    /// How many moves a run that has `moves` now will have when the queue is empty.
    pub fn moves_after(&self, moves: usize) -> usize {
        self.pending().fold(moves, |moves, request| match request {
            QueuedRequest::Undo(count) => moves.saturating_sub(*count),
            _ if request.is_start() => 0,
            _ => moves + usize::from(request.is_move()),
        })
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// A page and its server. A capital is a move, `x` a button that is disabled at its turn, `z` Undo and `s` a start.
    /// `.` answers the request that is under way, and `!` refuses it.
    #[derive(Default)]
    struct FakeLab {
        queue: RequestQueue,
        moves: String,
        replays: usize,
    }

    fn play(keys: &str) -> FakeLab {
        let mut lab = FakeLab::default();
        for key in keys.chars().chain(std::iter::repeat_n('.', keys.len())) {
            match key {
                'z' if lab.queue.moves_after(lab.moves.len()) == 0 => {}
                'z' => lab.queue.push(QueuedRequest::Undo(1)),
                'x' => lab.queue.push(QueuedRequest::Press(Arc::new(|_| Err(String::new())))),
                's' => lab.queue.push(QueuedRequest::Start(Box::new(Start::Replicas(2)))),
                '.' | '!' => match lab.queue.finish(lab.queue.last_sent_number) {
                    Some(_) if key == '!' => _ = lab.queue.drop_moves_after_failure(),
                    Some(QueuedRequest::Move(_, name, _)) => lab.moves += name.as_str().unwrap(),
                    Some(QueuedRequest::Undo(count)) => {
                        lab.moves.truncate(lab.moves.len() - count);
                        lab.replays += 1;
                    }
                    Some(_) => lab.moves.clear(),
                    None => {}
                },
                name => lab.queue.push(QueuedRequest::Move("actions", name.to_string().into(), None)),
            }
            while let Some((number, QueuedRequest::Press(_))) = lab.queue.begin(lab.moves.len()) {
                lab.queue.finish(number);
            }
        }
        lab
    }

    #[test]
    fn the_result_does_not_depend_on_when_the_answers_come() {
        const KEYS: [char; 6] = ['A', 'B', 'x', 'z', 's', '.'];
        for number in 0..KEYS.len().pow(6) {
            let keys: String = (0..6).map(|place| KEYS[number / KEYS.len().pow(place) % KEYS.len()]).collect();
            let mut meant = String::new();
            for key in keys.chars() {
                match key {
                    'z' => _ = meant.pop(),
                    's' => meant.clear(),
                    '.' | 'x' => {}
                    name => meant.push(name),
                }
            }
            assert_eq!(play(&keys).moves, meant, "{keys}");
        }
    }

    #[test]
    fn waiting_undos_cost_one_replay() {
        let lab = play(&("A.".repeat(11) + &"z".repeat(10)));
        assert_eq!((lab.moves.as_str(), lab.replays), ("A", 2));
    }

    #[test]
    fn the_undo_of_a_refused_move_leaves_the_move_before_it() {
        assert_eq!(play("A.Bz!").moves, "A");
        assert_eq!(play("ssA!").moves, "A");
    }

    #[test]
    fn a_start_overtakes_a_move_in_the_lab_but_not_in_a_puzzle() {
        let mut queue = RequestQueue::default();
        queue.push(QueuedRequest::Undo(1));
        let (number, _) = queue.begin(1).unwrap();
        queue.push(QueuedRequest::Puzzle(PuzzleCommand::StartAgain));
        queue.push(QueuedRequest::Puzzle(PuzzleCommand::StartAgain));
        assert!(queue.begin(1).is_none() && queue.pending().count() == 2);
        queue.push(QueuedRequest::Start(Box::new(Start::Replicas(2))));
        assert!(queue.begin(1).is_some() && queue.finish(number).is_none());
    }
}
