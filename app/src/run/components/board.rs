//! A puzzle's board: the goal, the lab's stage with the puzzle's controls, and the timeline with the moves so far. It
//! loads its own data, so any page can add and remove it at any time.

mod caption_line;
mod goal;
mod state;

use domain::tool::PuzzleTool;
use film::timeline::Alignment;
use leptos::prelude::*;

use self::state::PuzzleBoard;
use super::{controls, menu};
use crate::run::puzzle::PuzzleState;
use crate::stage::controls::is_shortcut;
use crate::stage::{ControlSlots, MachineKind, Stage, StageView};
use crate::timeline::{TimelineControl, below_stage};
use crate::ui::{memo, rebuilt};

/// How the page around a board takes part.
#[derive(Clone, Copy)]
pub(crate) struct BoardHooks {
    /// Draws the story that stands beside the goal.
    pub intro: Option<Callback<(), AnyView>>,
    /// Called when the stage shows a run that has reached the goal. The progress is stored by then.
    pub on_solved: Callback<PuzzleState>,
    /// Draws the button that leads on from a finished puzzle.
    pub next_button: Callback<(), AnyView>,
}

pub(crate) fn board(puzzle_id: &str, hooks: BoardHooks) -> AnyView {
    let board = PuzzleBoard::new(puzzle_id);
    let state = board.stage;
    Effect::new(move |_| untrack(|| connect(board, hooks)));
    let has_run = move || state.is_log_complete.get();
    let stage = move |has_run| {
        let control_slots = if has_run { controls::control_slots(state) } else { ControlSlots::default() };
        view! { <Stage player=state.player view=state.view selected=state.selected_replica control_slots /> }.into_any()
    };
    view! {
        <div class="lab pz with-scripts" data-puzzle=puzzle_id.to_owned() data-ready=move || has_run() && board.is_at_rest()>
            {goal::bar(board, hooks)}
            <section class="panel stage" class:lab-waits=move || board.busy_text().is_some() aria-label="The puzzle’s run">
                {rebuilt(has_run, stage)}
                {timeline(board)}
                {caption_line::caption(board)}
            </section>
            {menu::open_menu(state)}
        </div>
        <form class="panel pz-plain without-scripts" method="post" action=format!("/puzzles/{puzzle_id}/solution")>
            <p>"You need JavaScript to make your own moves."</p>
            <button class="btn btn-main">"Play a solution"</button>
        </form>
    }
    .into_any()
}

/// The timeline names each move. It is to scale only once time has been skipped, because the rest is the learner's thinking.
fn timeline(board: PuzzleBoard) -> AnyView {
    let player = board.stage.player;
    let timelines = memo(move || {
        let latest = board.latest.read();
        let moves = || {
            latest
                .move_seqs
                .iter()
                .zip(&latest.moves)
                .map(|(seq, (replica, label))| (*seq, replica.clone(), label.clone()))
        };
        player.animation.read().tracks.iter().map(|track| track.timeline_with(moves())).collect()
    });
    let alignment = memo(move || {
        let has_skip =
            player.animation.read().tracks.iter().flat_map(|track| &track.frames).any(|frame| frame.skipped_ms > 0);
        if has_skip { Alignment::Moments } else { Alignment::Order }
    });
    below_stage(timelines, alignment.into(), TimelineControl::of_tracks(player, true))
}

/// Brings the board to life in the browser.
fn connect(board: PuzzleBoard, hooks: BoardHooks) {
    board.connect();
    let shows_machine = memo(move || board.latest.read().shows_machine);
    Effect::new(move |_| {
        let view = board.stage.view;
        view.kind.set(if shows_machine.get() { MachineKind::Strategy } else { MachineKind::Task });
        // A puzzle about single nodes needs their wires.
        view.chosen
            .set((shows_machine.get() && !board.stage.offers(PuzzleTool::RestartNode)).then_some(StageView::Machine));
    });
    let is_solved = memo(move || board.shown.read().is_won());
    Effect::new(move |_| {
        if is_solved.get() {
            untrack(|| hooks.on_solved.run(board.shown.get()));
        }
    });
    let key_listener = window_event_listener(leptos::ev::keydown, move |event| {
        if is_shortcut(&event) {
            untrack(|| handle_key(board, &event.key()));
        }
    });
    on_cleanup(move || key_listener.remove());
}

fn handle_key(board: PuzzleBoard, key: &str) {
    let state = board.stage;
    match key {
        _ if state.menu.read().is_some() || state.is_replaying() => {}
        "1" => controls::step(state, "A"),
        "2" => controls::step(state, "B"),
        "z" => state.undo(),
        _ => {}
    }
}
