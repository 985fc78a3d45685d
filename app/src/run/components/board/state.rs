//! The state of a board. It sends the learner's commands one at a time, and hands the events of each answer to the stage.

use std::collections::VecDeque;
use std::time::Duration;

use domain::packed::unpack_text;
use leptos::prelude::*;
use leptos::task::spawn_local;
use serde_json::json;

use crate::run::components::view_state::{Notice, Rules, ViewState};
use crate::run::puzzle::{Command, PuzzleState};
use crate::theatre::player::Pace;
use crate::theatre::screening::RunStatus;
use crate::ui::client::http::{self, Body};
use crate::ui::client::{performance_ms, reveal, sleep};
use crate::ui::memo;

/// How often a board asks for what has happened without a move, such as a timeout.
const LOOK_INTERVAL: Duration = Duration::from_secs(2);
/// After this long without a command, the board lets its session close. That makes room for others, and happens well
/// before a lease would run out by itself. The next move opens another session.
const ATTENTION_MS: f64 = 120_000.0;
const HIDDEN_WAIT_MS: i32 = 500;

#[derive(Clone, Copy)]
pub(super) struct Board {
    id: StoredValue<String>,
    pub stage: ViewState,
    /// The server's latest answer.
    pub latest: RwSignal<PuzzleState>,
    /// The latest answer whose last frame the stage has reached. Results come from here, so that none is given away.
    pub shown: Memo<PuzzleState>,
    /// The first command is under way.
    commands: RwSignal<VecDeque<Command>>,
    wait: RwSignal<Option<RunStatus>>,
    commanded_ms: StoredValue<f64>,
}

impl Board {
    pub fn new(id: &str) -> Board {
        let latest = RwSignal::new(PuzzleState::default());
        let itself = StoredValue::new(None::<Board>);
        let stage = ViewState::of_puzzle(Rules {
            tools: memo(move || latest.read().tools.clone()),
            make_move: Callback::new(move |click| {
                if let Some(board) = itself.get_value() {
                    board.send(Command::Move(click));
                }
            }),
        });
        let shown = Memo::new(move |before: Option<&PuzzleState>| match (before, latest.get()) {
            (Some(before), now) if !stage.player.is_at_end() && before.run == now.run => before.clone(),
            (Some(before), now) if !stage.player.is_at_end() => {
                PuzzleState { goal: now.goal, round: now.round, stand: Default::default(), ..before.clone() }
            }
            (_, now) => now,
        });
        let board = Board {
            id: StoredValue::new(id.to_owned()),
            stage,
            latest,
            shown,
            commands: RwSignal::default(),
            wait: RwSignal::new(None),
            commanded_ms: StoredValue::new(0.0),
        };
        itself.set_value(Some(board));
        board
    }

    /// Call this in the browser only.
    pub fn connect(self) {
        self.stage.player.start();
        Effect::new(move |_| self.stage.let_head_follow());
        self.enqueue(Command::Look);
        self.send(Command::Open);
        let look = move || {
            let is_attended = performance_ms() - self.commanded_ms.get_value() < ATTENTION_MS && !document().hidden();
            if is_attended && self.commands.read_untracked().is_empty() {
                self.enqueue(Command::Look);
            }
        };
        if let Ok(timer) = set_interval_with_handle(look, LOOK_INTERVAL) {
            on_cleanup(move || timer.clear());
        }
    }

    pub fn send(self, command: Command) {
        self.commanded_ms.set_value(performance_ms());
        self.stage.notice.set(None);
        // A double click must not start two runs.
        if !starts_run(&command) || !self.commands.read_untracked().contains(&command) {
            self.enqueue(command);
        }
    }

    pub fn can_undo(self) -> bool {
        self.latest.read().moves.len()
            > self.commands.read().iter().filter(|command| **command == Command::Undo).count()
    }

    pub fn undo(self) {
        if self.can_undo() {
            self.send(Command::Undo);
            self.show_undos();
        }
    }

    /// Shows where the next Undos will lead.
    fn show_undos(self) {
        let commands = self.commands.get_untracked().into_iter().filter(|command| *command != Command::Look);
        let undos = commands.take_while(|command| *command == Command::Undo).count();
        let actions = self.latest.read_untracked().action_counts.iter().rev().take(undos).sum();
        self.stage.show_before(actions);
    }

    fn pending(self) -> Option<Command> {
        self.commands.read().iter().find(|command| **command != Command::Look).cloned()
    }

    pub fn is_at_rest(self) -> bool {
        self.pending().is_none() && self.stage.player.is_at_end()
    }

    /// What the learner is waiting for.
    pub fn busy_text(self) -> Option<String> {
        let text = match (self.pending()?, self.wait.get()) {
            (_, Some(status @ RunStatus::InLine(_))) => return status.notice(),
            (Command::Move(_), None) => return None,
            (Command::Undo, _) => "Taking that move back …",
            (Command::ShowMe, _) => "Playing the moves on fresh stores …",
            _ => "Starting the replicas …",
        };
        Some(text.to_owned())
    }

    fn enqueue(self, command: Command) {
        self.commands.write().push_back(command);
        if self.commands.read_untracked().len() == 1 {
            spawn_local(async move { _ = self.work().await });
        }
    }

    /// Sends the commands until none is left, or until the board is removed.
    async fn work(self) -> Option<()> {
        loop {
            let command = self.commands.try_with_untracked(|commands| commands.front().cloned())??;
            let answer = self.ask(&command).await?;
            self.wait.set(None);
            self.commands.write().pop_front();
            match answer.and_then(|answer| untrack(|| self.take(answer, &command))) {
                Err(notice) if command != Command::Look => {
                    // Later clicks were meant for a position that has not come about.
                    self.commands.write().clear();
                    self.stage.notice.set(Some(notice));
                }
                _ => {}
            }
            if command == Command::Undo || untrack(|| self.pending()) == Some(Command::Undo) {
                self.show_undos();
            }
        }
    }

    /// Asks until the session is ready. Returns `None` if the board has been removed meanwhile.
    async fn ask(self, mut command: &Command) -> Option<Result<PuzzleState, Notice>> {
        loop {
            // A learner has one session, and a hidden tab must not take it from the one in use.
            while document().hidden() {
                sleep(HIDDEN_WAIT_MS).await;
            }
            let id = self.id.try_get_value()?;
            let path =
                format!("/api/puzzles/{id}?run={}&after={}", self.stage.id.get_untracked(), self.stage.last_seq());
            let answer = http::json("POST", &path, Body::Json(&json!(command).to_string())).await;
            match answer {
                _ if self.id.is_disposed() => return None,
                Ok(PuzzleState { wait: Some(status), .. }) if *command != Command::Look => self.wait.set(Some(status)),
                answer => return Some(answer),
            }
            if starts_run(command) {
                command = &Command::Open;
            }
        }
    }

    fn take(self, mut answer: PuzzleState, command: &Command) -> Result<(), Notice> {
        let Some(run) = answer.run.clone() else {
            if self.latest.read().run.is_none() {
                self.latest.set(answer);
            }
            return Ok(());
        };
        let events = unpack_text(&std::mem::take(&mut answer.events)).map_err(|_| ViewState::unreadable_log())?;
        let stage = self.stage;
        if run != stage.id.get() {
            stage.replace_run(&run, events);
        } else {
            if matches!(command, Command::Move(_)) {
                stage.follow();
            }
            stage.extend(events);
            stage.roll();
        }
        if matches!(command, Command::ShowMe | Command::Sequel) && !answer.moves.is_empty() {
            stage.player.jump(stage.frame_of(answer.opening_seq).unwrap_or(0));
            stage.player.pace.set(Pace::Reading);
            reveal(".pz");
        }
        if *self.latest.read() != answer {
            self.latest.set(answer);
        }
        Ok(())
    }
}

fn starts_run(command: &Command) -> bool {
    matches!(command, Command::StartAgain | Command::ShowMe | Command::Sequel)
}
