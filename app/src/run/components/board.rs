//! A puzzle's board: the goal, the lab's stage with the puzzle's controls, and the moves so far. It loads its own data,
//! so any page can add and remove it at any time.

mod goal;
mod lines;
mod state;

use leptos::prelude::*;

use self::state::Board;
use super::button::when;
use super::{controls, menu};
use crate::run::puzzle::PuzzleState;
use crate::stage::Stage;
use crate::stage::chart::{Chart, Marker};
use crate::stage::controls::is_shortcut;
use crate::stage::player::Player;
use crate::ui::{memo, rebuilt};

/// How the page around a board takes part.
#[derive(Clone, Copy, Default)]
pub(crate) struct Hooks {
    /// Draws the story that stands beside the goal.
    pub intro: Option<Callback<(), AnyView>>,
    /// Called when the stage shows a run that has reached the goal. The progress is stored by then.
    pub on_solved: Option<Callback<PuzzleState>>,
    /// Draws the button that leads on from a finished puzzle.
    pub onward: Option<Callback<(), AnyView>>,
}

pub(crate) fn board(id: &str, hooks: Hooks) -> AnyView {
    let board = Board::new(id);
    let state = board.stage;
    Effect::new(move |_| untrack(|| connect(board, hooks)));
    let has_run = move || state.log_complete.get();
    let stage = move || {
        let stage =
            view! { <Stage player=state.player fills=true shows_rules=true slots=controls::slots(state) /> }.into_any();
        if !board.latest.read_untracked().shows_machine {
            return stage;
        }
        view! { <div class="pz-beside">{stage}{outline(state.player)}</div> }.into_any()
    };
    view! {
        <div class="lab pz with-scripts" data-puzzle=id.to_owned() data-ready=move || has_run() && board.is_at_rest()>
            {goal::bar(board, hooks)}
            <section class="panel stage" class:lab-waits=move || board.busy_text().is_some() aria-label="The puzzle’s run">
                {when(has_run, stage)}
                {lines::caption(board)}
                {lines::moves_and_hints(board)}
            </section>
            {menu::open_menu(state)}
        </div>
        <form class="panel pz-plain without-scripts" method="post" action=format!("/puzzles/{id}/solution")>
            <p>"You need JavaScript to make your own moves."</p>
            <button class="btn btn-main">"Play a solution"</button>
        </form>
    }
    .into_any()
}

/// The outline of the lock's machine, if it has one.
fn outline(player: Player) -> AnyView {
    let scenery = move || player.show.read().reels.first().map(|reel| reel.scenery.clone()).unwrap_or_default();
    rebuilt(scenery, move |scenery| {
        let Some(outline) = scenery.outline() else { return ().into_any() };
        let marker = |replica: film::Replica| Marker {
            path: outline.path(&replica),
            tries: replica.tries,
            replica: replica.name,
            is_overlapping: false,
        };
        let markers = memo(move || player.frame(0).unwrap_or_default().replicas.into_iter().map(marker).collect());
        let chart = Chart::of_outline(outline).view(film::lock_title(&scenery.strategy.as_str().into()), markers);
        view! { <figure class="mach-outline">{chart}<figcaption>{outline.note}</figcaption></figure> }.into_any()
    })
}

/// Brings the board to life in the browser.
fn connect(board: Board, hooks: Hooks) {
    board.connect();
    let is_solved = memo(move || board.shown.read().is_won());
    Effect::new(move |_| {
        if let Some(on_solved) = hooks.on_solved.filter(|_| is_solved.get()) {
            untrack(|| on_solved.run(board.shown.get()));
        }
    });
    let keys = window_event_listener(leptos::ev::keydown, move |event| {
        if is_shortcut(&event) {
            untrack(|| press(board, &event.key()));
        }
    });
    on_cleanup(move || keys.remove());
}

fn press(board: Board, key: &str) {
    let state = board.stage;
    match key {
        _ if state.menu.read().is_some() || state.is_replaying() => {}
        "1" => controls::step(state, "A"),
        "2" => controls::step(state, "B"),
        "z" => state.undo(),
        _ => {}
    }
}
