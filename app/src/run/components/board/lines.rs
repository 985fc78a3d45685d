//! The two lines below a board's stage: the caption or the outcome, and the moves with the hints.

use leptos::prelude::*;

use super::Board;
use crate::run::components::button::{button, face, when};
use crate::run::components::caption::chip;
use crate::run::puzzle::{Command, Round, Stand};
use crate::stage::controls::scrubber;
use crate::stage::marks::badge;
use crate::ui::icons::Icon;
use crate::ui::{memo, reactive, rebuilt};

pub(super) fn caption(board: Board) -> AnyView {
    let state = board.stage;
    let is_present = move || state.player.is_at_end() && board.busy_text().is_none();
    let stand = memo(move || if is_present() { board.shown.read().stand } else { Stand::Open });
    let result = memo(move || state.ending.get().filter(|_| stand.get() != Stand::Open).map(|ending| ending.result));
    let setback = move || match stand.get() {
        Stand::OtherHarm => Some("You found another way to do harm. "),
        Stand::DeadEnd => Some("This is a dead end. "),
        Stand::Open | Stand::Solved | Stand::Prevented => None,
    };
    let text = memo(move || {
        // The frames of a move pass too quickly to be read, so one sentence sums them up once they have been shown.
        let shown = board.shown.read();
        let sentence = if state.is_behind() {
            None
        } else if shown.is_won() || shown.text.is_none() {
            shown.last_move.clone()
        } else {
            shown.text.clone()
        };
        board.busy_text().or(sentence).unwrap_or_else(|| state.player.caption())
    });
    let alert = move || {
        let notice = state.notice.get()?;
        Some(view! { <p class="pz-alert" role="alert"><Icon name="oct" /><b>{notice.title}</b>{notice.detail}</p> })
    };
    let replay = move || {
        let skip = button("btn-quiet lab-replay", || face("last", "Skip to the end"), move || state.follow());
        (scrubber(state.player, Signal::stored(true)), skip).into_any()
    };
    view! {
        <div class="lab-line" class:pz-stuck=move || setback().is_some()>
            {reactive(alert)}
            <div class="lab-said oc-big" aria-atomic="true" aria-live=move || if state.is_replaying() { "off" } else { "polite" }>
                {reactive(move || result.get().map(|result| chip(result, 2)))}
                <p><b>{reactive(setback)}</b>{text}</p>
            </div>
            <div class="lab-tools">
                {when(move || state.is_behind(), replay)}
                {button("lab-undo", move || face("undo", "Undo").enabled_if(state.can_undo()), move || state.undo())}
                {button("btn-quiet pz-again", || face("", "Start again"), move || board.send(Command::StartAgain))}
            </div>
        </div>
    }
    .into_any()
}

pub(super) fn moves_and_hints(board: Board) -> AnyView {
    let moves = memo(move || board.latest.read().moves.clone());
    let item = |(replica, label): (Option<String>, String)| view! { <li>{replica.as_deref().map(badge)}{label}</li> };
    let title = move || match board.latest.read().round {
        _ if moves.read().is_empty() => "No moves yet",
        Round::Shown | Round::Remedy => "The moves",
        Round::Own | Round::Second => "Your moves",
    };
    let commands = move || {
        let address = move || format!("/runs/{}?tab=commands", board.stage.id.get());
        view! { <a class="btn btn-quiet" href=address target="_blank"><Icon name="term" />"See the real commands"</a> }
            .into_any()
    };
    let texts = move || {
        board.shown.with(|now| if now.is_won() || now.round == Round::Remedy { Vec::new() } else { now.hints.clone() })
    };
    view! {
        <div class="pz-played">
            <span class="lab-kicker" id="pz-moves">{reactive(title)}</span>
            <div class="pz-moves" role="group" aria-labelledby="pz-moves" tabindex="0">
                <ol>{reactive(move || moves.get().into_iter().map(item).collect_view())}</ol>
            </div>
            {rebuilt(texts, hints)}
            {when(move || board.shown.read().is_won(), commands)}
        </div>
    }
    .into_any()
}

fn hints(texts: Vec<String>) -> AnyView {
    let total = texts.len();
    let number = RwSignal::new(0_usize);
    let hint = move || {
        let text = texts.get(number.get().checked_sub(1)?)?.clone();
        Some(view! { <p class="pz-hint"><b>{format!("Hint {} of {total} ", number.get())}</b>{text}</p> })
    };
    let look = move || face("", if number.get() == 0 { "Hint" } else { "Next hint" }).enabled_if(number.get() < total);
    let next = button("pz-next-hint", look, move || *number.write() += 1);
    (total > 0).then(|| view! { <div class="pz-hints" role="status">{reactive(hint)}</div>{next} }).into_any()
}
