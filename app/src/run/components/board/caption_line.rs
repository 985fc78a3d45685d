//! The line below a board's timeline, with the caption or the outcome.

use leptos::prelude::*;

use super::PuzzleBoard;
use crate::run::components::button::{appearance, button, when};
use crate::run::components::caption::chip;
use crate::run::puzzle::{GoalStatus, PuzzleCommand};
use crate::stage::controls::scrubber;
use crate::ui::icons::Icon;
use crate::ui::{memo, reactive};

pub(super) fn caption(board: PuzzleBoard) -> AnyView {
    let state = board.stage;
    let is_idle_at_end = move || state.player.is_at_end() && board.busy_text().is_none();
    let goal_status = memo(move || if is_idle_at_end() { board.shown.read().goal_status } else { GoalStatus::Open });
    // Beside a dead end, a good outcome would look like a win.
    let has_result = move || !matches!(goal_status.get(), GoalStatus::Open | GoalStatus::DeadEnd);
    let result =
        memo(move || state.outcome_line.get().filter(|_| has_result()).map(|outcome_line| outcome_line.result));
    let setback_text = move || match goal_status.get() {
        GoalStatus::OtherHarm => Some("You found another way to do harm. "),
        GoalStatus::DeadEnd => Some("This is a dead end. "),
        GoalStatus::Open | GoalStatus::Solved | GoalStatus::Prevented => None,
    };
    let text = memo(move || {
        // The frames of a move pass too quickly to be read, so one sentence sums them up once they have been shown.
        let puzzle = board.shown.read();
        let sentence = if state.is_behind() {
            None
        } else if puzzle.is_won() || puzzle.text.is_none() {
            puzzle.last_move.clone()
        } else {
            puzzle.text.clone()
        };
        board.busy_text().or(sentence).unwrap_or_else(|| state.player.caption())
    });
    let alert = move || {
        let notice = state.notice.get()?;
        Some(view! { <p class="pz-alert" role="alert"><Icon name="oct" /><b>{notice.title}</b>{notice.detail}</p> })
    };
    let replay_controls = move || {
        let skip = button("btn-quiet lab-replay", || appearance("last", "Skip to the end"), move || state.follow_end());
        (scrubber(state.player, Signal::stored(true)), skip).into_any()
    };
    view! {
        <div class="lab-line" class:pz-stuck=move || setback_text().is_some()>
            {reactive(alert)}
            {state.view.switch()}
            <div class="lab-said oc-big" aria-atomic="true" aria-live=move || if state.is_replaying() { "off" } else { "polite" }>
                {reactive(move || result.get().map(|result| chip(result, 2)))}
                <p><b>{reactive(setback_text)}</b>{text}</p>
            </div>
            <div class="lab-tools">
                {when(move || state.is_behind(), replay_controls)}
                {button("lab-undo", move || appearance("undo", "Undo").enabled_if(state.can_undo()), move || state.undo())}
                {button("btn-quiet pz-again", || appearance("", "Start again"), move || board.send(PuzzleCommand::StartAgain))}
            </div>
        </div>
    }
    .into_any()
}
