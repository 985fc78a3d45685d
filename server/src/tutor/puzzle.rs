//! Plays a learner's puzzle on a live session, and stores what they have found. The session waits in the lesson's
//! queue, and leaves the learner's lab alone.
//!
//! A *board* is the part of a page on which the learner plays a puzzle. It sends one command per click.

mod forms;
mod game;

use std::num::NonZeroUsize;
use std::sync::Arc;
use std::time::Duration;

use app::run::puzzle::{GoalStatus, PuzzleCommand, PuzzleMove, PuzzleRound, PuzzleState};
use app::run::state::RunProjection;
use app::stage::run_status::RunStatus;
use course::lesson::puzzle::{Puzzle, PuzzleStatus};
use course::lesson::{Evaluation, Proof, RunRecord, scripts};
use domain::event::{Event, Kind, in_force};
use engine::run::ActionError;
use engine::run::log::new_run_id;
use engine::run::move_list::short_form;
use film::{Animation, Film};
use serde::Deserialize;
use serde_json::{Value, json};
use tokio::time::timeout;

use self::game::SavedGame;
use super::run_queue::{RunMode, RunRequest};
use super::service::{Tutor, TutorError};
use crate::live::{LiveSession, SessionLabel};

/// How long a request waits for a session before it reports the place in the queue.
const SESSION_READY_TIMEOUT: Duration = Duration::from_secs(2);

/// How much of which log a board has.
#[derive(Default, Deserialize)]
#[serde(default)]
pub struct KnownEvents {
    run: String,
    after: u64,
    /// How many of its moves an Undo takes back. `None`: one.
    count: Option<NonZeroUsize>,
}

enum PuzzleSession {
    Closed,
    Starting(RunStatus),
    Ready(Arc<LiveSession>),
}

/// One request's work on a learner's puzzle.
struct PuzzleRequest<'a> {
    tutor: &'a Tutor,
    learner: &'a str,
    puzzle: &'static Puzzle,
    game: SavedGame,
}

impl Tutor {
    /// Carries out a board's command. The caller must not cancel the future.
    pub async fn play_puzzle(
        &self,
        learner: &str,
        puzzle: &'static Puzzle,
        command: PuzzleCommand,
        known: &KnownEvents,
    ) -> Result<PuzzleState, TutorError> {
        let _guard = self.0.run_queue.lock_learner(learner).await;
        let key = game_key(puzzle.id);
        let game_before: SavedGame = self.stored(learner, &key).await?;
        let mut request = PuzzleRequest { tutor: self, learner, puzzle, game: game_before.clone() };
        let state = request.handle(command, known).await;
        if request.game != game_before {
            self.store(learner, &key, &request.game).await?;
        }
        let mut state = state?;
        if let Some((step, task)) = puzzle.task().filter(|_| !state.is_done) {
            // The proof may be there without the moves.
            state.is_done = self.lesson_progress(learner).await?.is_done(step.number, task);
        }
        Ok(state)
    }

    pub(super) async fn shows_solution(&self, learner: &str, puzzle: &str) -> Result<bool, TutorError> {
        Ok(self.stored::<SavedGame>(learner, &game_key(puzzle)).await?.round == PuzzleRound::Shown)
    }

    async fn prove_puzzle(&self, learner: &str, puzzle: &Puzzle, record: &RunRecord) -> Result<(), TutorError> {
        let Some((step, task)) = puzzle.task() else { return Ok(()) };
        // Without a selection, the page would move on to the first scene that is not done.
        self.select(learner, step, task.tab).await?;
        let proved = task.marks.iter().map(|mark| Proof { mark, event: record.seq, run: Some(record.run.clone()) });
        let evaluation = Evaluation { proved: proved.collect(), hint: None };
        Ok(self.store_proofs(learner, step, task.id, &evaluation).await?)
    }
}

fn game_key(puzzle: &str) -> String {
    format!("puzzle/{puzzle}")
}

/// The puzzle whose game is stored under this key.
pub(crate) fn of_key(key: &str) -> Option<&'static Puzzle> {
    key.strip_prefix("puzzle/").and_then(course::lesson::puzzle::find)
}

pub(super) fn portable_game(puzzle: &Puzzle, game: Value) -> Value {
    json!(SavedGame::deserialize(game).unwrap_or_default().portable(puzzle))
}

pub(super) fn merged_games(stored: &Value, imported: &Value) -> Value {
    let [own, imported] = [stored, imported].map(|game| SavedGame::deserialize(game).unwrap_or_default());
    let merged = own.clone().merge(imported);
    if merged == own { stored.clone() } else { json!(merged) }
}

impl PuzzleRequest<'_> {
    async fn handle(&mut self, command: PuzzleCommand, known: &KnownEvents) -> Result<PuzzleState, TutorError> {
        match command {
            PuzzleCommand::StartAgain => self.game.begin_again(self.puzzle),
            PuzzleCommand::ShowMe => self.game.begin_solution(self.puzzle)?,
            PuzzleCommand::FollowUp => self.game.begin_follow_up(self.puzzle)?,
            PuzzleCommand::Look | PuzzleCommand::Open | PuzzleCommand::Undo | PuzzleCommand::Move(_) => {}
        }
        if command != PuzzleCommand::Look {
            self.open().await?;
        }
        let live = match self.session().await? {
            PuzzleSession::Ready(live) => live,
            PuzzleSession::Starting(status) => {
                return Ok(PuzzleState { wait: Some(status), ..self.state_without_session() });
            }
            PuzzleSession::Closed if command == PuzzleCommand::Look => return Ok(self.state_without_session()),
            PuzzleSession::Closed => return Err(ActionError::Ended.into()),
        };
        let _keep_open = live.watch();
        match command {
            PuzzleCommand::Move(click) => self.make_move(&live, click).await?,
            PuzzleCommand::Undo => self.undo(&live, known.count.map_or(1, NonZeroUsize::get)).await?,
            _ => {}
        }
        // Keep the time that passed between the moves, so that a later session can replay it.
        let entries = live.move_list().await.moves.into_iter().enumerate();
        self.game.times =
            entries.filter(|(_, entry)| !entry.is_move()).map(|(index, entry)| (index, entry.action)).collect();
        self.evaluate(&live, known).await
    }

    fn state_without_session(&self) -> PuzzleState {
        let animation = Animation::of(Film::before(&(self.puzzle.setup)(), scripts::TICK_MS));
        PuzzleState { idle: Some(animation), ..self.game.overview(self.puzzle) }
    }

    /// Asks for a session unless there is one, and gives it a moment to get ready.
    async fn open(&mut self) -> Result<(), TutorError> {
        let shared = &self.tutor.0;
        if matches!(self.session().await?, PuzzleSession::Closed) {
            let scenario = self.game.scenario(self.puzzle);
            self.game.run = new_run_id();
            let label = SessionLabel {
                id: self.game.run.clone(),
                tag: self.puzzle.tag(),
                title: format!("Puzzle: {}", scenario.title),
            };
            let requests = vec![RunRequest { label, scenario }];
            shared.tasks.spawn(shared.run_queue.join(
                self.learner,
                RunMode::Board,
                requests,
                shared.shutdown.child_token(),
            )?);
        }
        _ = timeout(SESSION_READY_TIMEOUT, shared.run_queue.played(&self.game.run)).await;
        Ok(())
    }

    async fn session(&mut self) -> Result<PuzzleSession, TutorError> {
        let shared = &self.tutor.0;
        match shared.run_queue.status(&self.game.run) {
            Some(RunStatus::Failed(why)) => return Err(self.abandon(why)),
            Some(status) => return Ok(PuzzleSession::Starting(status)),
            None if shared.run_queue.is_playing(&self.game.run) => {
                return Ok(PuzzleSession::Starting(RunStatus::Playing));
            }
            None => {}
        }
        let Some(live) = shared.sessions.get(&self.game.run).filter(|live| !live.is_over()) else {
            return Ok(PuzzleSession::Closed);
        };
        if let Some(why) = RunRecord::of(live.log().after(0).iter().map(Arc::as_ref)).lab_failure() {
            return Err(self.abandon(format!("The lab itself failed: {why}.")));
        }
        if live.move_summary().await.count != self.puzzle.opening().len() + self.game.actions().count() {
            let failed = RunRecord::of(live.log().after(0).iter().map(Arc::as_ref)).failed_step;
            let why = failed.map(|(_, problem)| format!(": {}", problem.text)).unwrap_or_default();
            return Err(self.abandon(format!("The moves could not be played{why}.")));
        }
        Ok(PuzzleSession::Ready(live))
    }

    /// Gives up the session, so that the next command starts another.
    fn abandon(&mut self, why: String) -> TutorError {
        self.game.run.clear();
        TutorError::Bad(format!("{why} Press “Start again”."))
    }

    async fn make_move(&mut self, live: &LiveSession, click: PuzzleMove) -> Result<(), TutorError> {
        let run = RunProjection::of(live.log().after(0).iter().map(Arc::as_ref));
        let chosen = self.game.move_of(self.puzzle, &run, click)?;
        for action in &chosen.actions {
            // A failed move may be half made. The next session begins from the move before it.
            live.act(action.clone()).await.inspect_err(|_| self.game.run.clear())?;
        }
        self.game.moves.push(chosen);
        live.wait_until_quiet().await;
        Ok(())
    }

    async fn undo(&mut self, live: &LiveSession, count: usize) -> Result<(), TutorError> {
        let move_count = self.game.moves.len();
        let remaining_count = move_count.checked_sub(count).ok_or_else(|| ActionError::bad_undo_count(move_count))?;
        let action_count = self.game.moves.drain(remaining_count..).map(|game_move| game_move.actions.len()).sum();
        live.undo_actions(action_count).await.inspect_err(|_| self.game.run.clear())?;
        if self.game.moves.is_empty() && self.game.round == PuzzleRound::Shown {
            self.game.round = PuzzleRound::Own;
        }
        live.wait_until_quiet().await;
        Ok(())
    }

    async fn evaluate(&mut self, live: &LiveSession, known: &KnownEvents) -> Result<PuzzleState, TutorError> {
        let log = live.log().after(0);
        let record = RunRecord::of(log.iter().map(Arc::as_ref));
        let status = self.puzzle.status(&record);
        if matches!(status, PuzzleStatus::Solved { .. }) && !self.game.is_done() {
            self.tutor.prove_puzzle(self.learner, self.puzzle, &record).await?;
        }
        self.game.record_status(&status);
        let (goal_status, text) = match self.game.status_for_current_goal(self.puzzle, status) {
            PuzzleStatus::Open => {
                (GoalStatus::Open, self.game.moves.is_empty().then(|| self.puzzle.situation.to_owned()))
            }
            PuzzleStatus::Halfway(text) => (GoalStatus::Open, Some(text)),
            PuzzleStatus::Solved { text, .. } => (GoalStatus::Solved, Some(text)),
            PuzzleStatus::OtherHarm(text) => (GoalStatus::OtherHarm, Some(text)),
            PuzzleStatus::DeadEnd(text) => (GoalStatus::DeadEnd, Some(text)),
            PuzzleStatus::Prevented(text) => (GoalStatus::Prevented, Some(text)),
        };
        let is_step = |event: &&Arc<Event>| matches!(event.kind, Kind::StepBegan { step: 1.., .. });
        let first_move = in_force(&log).iter().filter(is_step).nth(self.puzzle.opening().len());
        let after = if known.run == record.run { known.after } else { 0 };
        let events: Vec<Event> =
            log.iter().filter(|event| event.seq > after).map(|event| Event::clone(event)).collect();
        Ok(PuzzleState {
            run: Some(record.run),
            opening_seq: first_move.map_or(record.seq, |event| event.seq - 1),
            round: self.game.round,
            goal_status,
            last_move: self.last_move(&log),
            text,
            moves: self
                .game
                .moves
                .iter()
                .map(|game_move| (game_move.replica.clone(), game_move.label.clone()))
                .collect(),
            move_seqs: self.move_seqs(&log),
            actions: self.game.actions().map(short_form).collect(),
            action_counts: self.game.moves.iter().map(|game_move| game_move.actions.len()).collect(),
            events: domain::packed::pack_text(&events),
            ..self.game.overview(self.puzzle)
        })
    }

    /// The first event of each move. The log also has steps that are no moves, such as the time that an Undo repeats.
    fn move_seqs(&self, log: &[Arc<Event>]) -> Vec<u64> {
        let steps = in_force(log).iter().filter_map(|event| match &event.kind {
            Kind::StepBegan { step: 1.., action, .. } => Some((event.seq, action)),
            _ => None,
        });
        let mut steps = steps.skip(self.puzzle.opening().len());
        let mut seqs = Vec::new();
        for game_move in &self.game.moves {
            let matching_steps =
                game_move.actions.iter().filter_map(|action| steps.find(|(_, logged_action)| *logged_action == action));
            seqs.extend(matching_steps.map(|(seq, _)| seq).min());
        }
        seqs
    }

    /// Says what came of the last move.
    fn last_move(&self, log: &[Arc<Event>]) -> Option<String> {
        let first = self.game.moves.last()?.actions.first()?;
        let began =
            log.iter().rfind(|event| matches!(&event.kind, Kind::StepBegan { action, .. } if action == first))?;
        Some(Film::of(log.iter().map(Arc::as_ref))?.sentence_since(began.seq))
    }
}
