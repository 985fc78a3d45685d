//! The panel that goes with a board's stage: the goal, the story and the hints, and after a win the conclusion and
//! what comes next.

use leptos::html::Section;
use leptos::prelude::*;

use super::{BoardHooks, PuzzleBoard};
use crate::run::components::button::{appearance, button, when};
use crate::run::puzzle::{GoalStatus, PuzzleCommand, PuzzleRound, PuzzleState, WayStatus};
use crate::ui::icons::Icon;
use crate::ui::{memo, reactive, rebuilt, with_code};

pub(super) fn bar(board: PuzzleBoard, hooks: BoardHooks) -> AnyView {
    let puzzle = board.shown;
    let bar_ref = NodeRef::<Section>::new();
    // The pressed button goes away, so the bar takes the focus.
    let send = move |command| {
        _ = bar_ref.get_untracked().map(|bar| bar.focus());
        board.send(command);
    };
    let is_won = move || puzzle.read().is_won();
    let is_idle = move || !board.stage.is_replaying() && board.busy_text().is_none();
    let status_title = memo(move || status_title_of(&puzzle.read()));
    let icon = |is_won| view! { <Icon name=if is_won { "check" } else { "flag" } /> }.into_any();
    let ways = memo(move || puzzle.read().ways.clone());
    let conclusion = memo(move || puzzle.read().text.clone().filter(|_| is_won()));
    let conclusion_text = move || conclusion.get().map(|text| view! { <p>{with_code(&text)}</p> });
    // In the lesson, the button that has led here is gone.
    Effect::new(move |_| {
        let has_no_focus = matches!(document().query_selector(":focus"), Ok(None));
        if let Some(bar) = bar_ref.get().filter(|_| hooks.intro.is_some() && has_no_focus) {
            _ = bar.focus();
        }
    });
    // The button that leads on is then one Tab away.
    Effect::new(move |_| {
        if let Some(bar) = bar_ref.get().filter(|_| hooks.intro.is_some() && conclusion.read().is_some()) {
            _ = bar.focus();
        }
    });
    let show_me_button = move || {
        button(
            "btn-quiet pz-show",
            move || appearance("", "Show me").enabled_if(is_idle()),
            move || send(PuzzleCommand::ShowMe),
        )
    };
    let is_unsolved = move || !is_won() && puzzle.read().round != PuzzleRound::Remedy;
    let hints = memo(move || if is_unsolved() { puzzle.read().hints.clone() } else { Vec::new() });
    let hint_number = RwSignal::new(0_usize);
    Effect::watch(move || hints.get(), move |_, _, _| hint_number.set(0), false);
    let hint = move || {
        let text = hints.read().get(hint_number.get().checked_sub(1)?)?.clone();
        Some(
            view! { <p class="pz-hint"><b>{format!("Hint {} of {} ", hint_number.get(), hints.read().len())}</b>{text}</p> },
        )
    };
    let next_hint_button = move || {
        let is_last = move || hint_number.get() >= hints.read().len();
        let label = move || match hint_number.get() {
            0 => "Hint",
            _ if is_last() => "Hide the hint",
            _ => "Next hint",
        };
        button(
            "pz-next-hint",
            move || appearance("", label()),
            move || hint_number.set(if is_last() { 0 } else { hint_number.get() + 1 }),
        )
    };
    let another_way_button =
        move || button("pz-another", || appearance("", "Find another way"), move || send(PuzzleCommand::StartAgain));
    let follow_up = move || {
        let label = move || puzzle.read().follow_up.clone();
        view! {
            <button type="button" class="btn btn-main pz-sequel" on:click=move |_| send(PuzzleCommand::FollowUp)>
                {reactive(label)}<Icon name="arrow" />
            </button>
        }
        .into_any()
    };
    let commands_link = move || {
        let address = move || format!("/runs/{}?tab=commands", board.stage.id.get());
        view! { <a class="btn btn-quiet" href=address target="_blank">"See the real commands"</a> }.into_any()
    };
    let next_button = move || view! { <div class="pz-onward">{hooks.next_button.run(())}</div> }.into_any();
    view! {
        <section class="panel pz-goal" class:won=is_won node_ref=bar_ref tabindex="-1" aria-label="Your goal">
            {when(is_unsolved, move || hooks.intro.map(|intro| intro.run(())).into_any())}
            <div class="pz-aim">
                <p class="pz-kicker" role="status">{rebuilt(is_won, icon)}{status_title}</p>
                {when(move || !puzzle.read().goal.is_empty(), move || view! { <h2>{reactive(move || puzzle.read().goal.clone())}</h2> }.into_any())}
            </div>
            {reactive(move || way_chips(ways.get()))}
            <div class="pz-moral" role="status">{reactive(conclusion_text)}</div>
            <div class="pz-hints" role="status">{reactive(hint)}</div>
            <div class="pz-acts">
                {when(move || !hints.read().is_empty(), next_hint_button)}
                {when(move || !is_won() && puzzle.read().has_solution, show_me_button)}
                {when(move || is_idle() && puzzle.read().follow_up.is_some(), follow_up)}
                {when(move || is_finished(&puzzle.read()), next_button)}
                {when(move || is_won() && ways.read().contains(&WayStatus::Unknown), another_way_button)}
                {when(is_won, commands_link)}
            </div>
        </section>
    }
    .into_any()
}

/// Whether the puzzle has nothing more to offer, so that the learner can go on to the next one.
fn is_finished(state: &PuzzleState) -> bool {
    state.is_done && state.follow_up.is_none() && (state.round != PuzzleRound::Second || state.is_won())
}

fn status_title_of(state: &PuzzleState) -> &'static str {
    match state.goal_status {
        GoalStatus::Solved if state.round == PuzzleRound::Shown => "That’s how it’s done",
        GoalStatus::Solved => "You did it",
        GoalStatus::Prevented => "No harm done",
        _ if state.round == PuzzleRound::Remedy => "Watch",
        GoalStatus::Open | GoalStatus::OtherHarm | GoalStatus::DeadEnd => "Your goal",
    }
}

/// Draws a chip for each way to reach the goal, and how many the learner has found. `None` if there is only one way.
fn way_chips(ways: Vec<WayStatus>) -> Option<AnyView> {
    let total = ways.len();
    let count = match ways.iter().filter(|way| matches!(way, WayStatus::Found(_))).count() {
        0 => format!("There are {total} ways to do it"),
        found => format!("You found {found} of {total} ways"),
    };
    let known_way_chip = |icon, screen_reader_prefix: &'static str, title: String| {
        view! { <span class="pz-way known"><Icon name=icon /><span class="sr">{screen_reader_prefix}</span>{title}</span> }.into_any()
    };
    let chips = ways.into_iter().map(|way| match way {
        WayStatus::Unknown => view! { <span class="pz-way" aria-hidden="true">"?"</span> }.into_any(),
        WayStatus::Shown(title) => known_way_chip("play", "Shown: ", title),
        WayStatus::Found(title) => known_way_chip("check", "Found: ", title),
    });
    (total > 1).then(|| view! { <p class="pz-ways"><span>{count}</span>{chips.collect_view()}</p> }.into_any())
}
