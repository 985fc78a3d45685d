//! The line below the stage. Its caption becomes the outcome line when the tick is over.
//!
//! The lab runs either *by hand*, where replicas wait for a click on Step, or *on timers*, where they run freely.

use leptos::prelude::*;

use super::button::{appearance, button, when};
use super::controls::control_button;
use super::view_state::{ViewState, view_state};
use crate::run::presentation::{Conclusion, OutcomeLine};
use crate::run::state::controls;
use crate::run::state::menu::Start;
use crate::stage::StageView;
use crate::stage::controls::scrubber;
use crate::stage::player::PlayMode;
use crate::ui::outcome::{self, Chip};
use crate::ui::{memo, reactive};

#[component]
pub(super) fn CaptionLine() -> impl IntoView {
    let state = view_state();
    let player = state.player;
    let outcome_line = memo(move || {
        let breach_frame = state.subject.read_value().first_breach().and_then(|breach| state.frame_of(breach.seq));
        let is_reached = player.is_at_end() || breach_frame == Some(player.at.get());
        state.outcome_line.get().filter(|_| is_reached && state.busy_text().is_none())
    });
    let text = memo(move || {
        let sentence = state.busy_text().map(str::to_owned).or_else(|| outcome_line.get()?.sentence);
        sentence.unwrap_or_else(|| player.caption() + first_move_hint(state))
    });
    let result = memo(move || outcome_line.get().map(|outcome_line| outcome_line.result));
    // A screen reader hears what the learner's own move has caused, and is not interrupted during playback.
    let is_announced =
        move || player.play_mode.get() == PlayMode::Paused || (state.is_by_hand.get() && !state.is_replaying());
    view! {
        <div class="lab-line">
            {state.view.switch()}
            <div class="lab-said oc-big" aria-atomic="true" aria-live=move || if is_announced() { "polite" } else { "off" }>
                {reactive(move || result.get().map(|result| chip(result, state.setup.read().replicas.len())))}
                <p>{text}</p>
            </div>
            {when(move || state.is_live() && !state.is_owner, || view! { <p class="lab-kicker">"You are watching live. Only the run’s owner can change it."</p> }.into_any())}
            <div class="lab-tools with-scripts">
                {when(move || !state.is_live() || state.is_behind(), move || scrubber(player, Signal::stored(true)))}
                {when(move || state.is_live() && state.is_by_hand.get(), move || by_hand_buttons(state, outcome_line))}
                {when(move || state.is_live() && !state.is_by_hand.get(), move || on_timers_buttons(state))}
            </div>
            {queued_clicks_note(state)}
        </div>
    }
    .into_any()
}

/// A move can take long, as when a fleet's requests time out one by one.
fn queued_clicks_note(state: ViewState) -> AnyView {
    let count = move || state.requests.read().clicks_behind_move();
    let text = memo(move || match count() {
        0 => String::new(),
        1 => "Your click is queued until this move ends.".to_owned(),
        count => format!("Your {count} clicks are queued until this move ends."),
    });
    view! { <p class="lab-queued" class:on=move || count() != 0 role="status">{text}</p> }.into_any()
}

fn first_move_hint(state: ViewState) -> &'static str {
    let is_untouched =
        state.with_live(|run| run.is_gated() && run.incident.is_none() && run.steps <= 1 && !run.slots.is_empty());
    match state.view.shown.get() {
        _ if !state.is_owner || !is_untouched => "",
        StageView::Code => " Step one of them, or play an incident.",
        StageView::Machine => " Step all of them, or play an incident.",
    }
}

pub(super) fn chip(result: Conclusion, replicas: usize) -> AnyView {
    match result {
        Conclusion::Paid(summary) => outcome::summary_among(&summary, replicas),
        Conclusion::Recorded(chip) => chip.view(),
        Conclusion::Night(night, is_passed, paid) => outcome::of_night(night, is_passed, paid),
        Conclusion::Inconclusive => Chip::Inconclusive.view(),
        Conclusion::PromiseBroken => Chip::PromiseBroken.view(),
        Conclusion::NoFinding => Chip::NoFinding.view(),
    }
}

fn by_hand_buttons(state: ViewState, outcome_line: Memo<Option<OutcomeLine>>) -> AnyView {
    let is_tick_over = move || outcome_line.read().is_some();
    let replay = move || {
        button(
            "btn-quiet lab-replay",
            move || {
                if state.is_behind() { appearance("last", "Skip to the end") } else { appearance("play", "Replay") }
            },
            move || if state.is_behind() { state.follow_end() } else { state.player.rewind(PlayMode::Reading) },
        )
    };
    let replay = when(move || is_tick_over() || state.is_behind(), replay);
    if !state.is_owner {
        return replay;
    }
    let undo = button(
        "lab-undo",
        move || {
            appearance("undo", "Undo")
                .disabled_because((!state.can_undo()).then(|| "There is no move to undo yet.".to_owned()))
        },
        move || state.undo(),
    );
    let start_again_button =
        button("btn-quiet hide-s", || appearance("", "Start again"), move || state.restart_lab(Start::with(|_| ())));
    let is_next_tick_offered = move || {
        !state.is_replaying()
            && state.busy_text().is_none()
            && state.with_live(|run| controls::next_tick(run, &state.schedule.read()).is_some())
    };
    let next_tick_button = move || button("btn-main", || appearance("", "Next tick"), move || state.next_tick());
    let step_all = move || control_button(state, "lab-all", || appearance("", "Step all"), controls::step_all);
    // Step all comes last, so that it stays under the pointer while other buttons come and go.
    let has_step_all = move || state.setup.read().replicas.len() > 1 && !state.is_replaying();
    (
        replay,
        undo,
        start_again_button,
        when(move || is_tick_over() || is_next_tick_offered(), next_tick_button),
        when(has_step_all, step_all),
    )
        .into_any()
}

fn on_timers_buttons(state: ViewState) -> AnyView {
    let pause_holder_button =
        move || button("", || appearance("snow", "Pause the next holder"), move || state.act_on_job("pause-holder"));
    let hold_picture_button = button(
        "lab-hold",
        move || {
            if state.is_behind() { appearance("last", "Back to live") } else { appearance("pause", "Hold the picture") }
        },
        move || if state.is_behind() { state.follow_end() } else { state.toggle_picture() },
    );
    (when(move || state.is_owner && !state.is_behind(), pause_holder_button), hold_picture_button).into_any()
}
