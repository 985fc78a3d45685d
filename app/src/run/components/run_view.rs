//! The page of one run. For the owner of a live run, this is the lab.

use leptos::prelude::*;

use super::caption::CaptionLine;
use super::drawer::Drawer;
use super::notice::Notices;
use super::view_state::ViewState;
use super::{animation_loop, controls, heading, incidents, keys, menu, setup, strip, tools};
use crate::run::data::RunPage;
use crate::stage::Stage;
use crate::timeline::{TimelineControl, below_stage, timelines_for_tracks};
#[cfg(feature = "ssr")]
use crate::ui::frame::IslandRoot;
use crate::ui::memo;

#[cfg(feature = "ssr")]
pub(crate) fn main(page: RunPage) -> AnyView {
    use super::sequence::Sequence;
    if let crate::run::heading::Subject::Steps(steps) = page.heading.subject.clone() {
        let title = heading::title(&page.heading, page.state.title.into_any());
        let picture = view! { <div class="panel"><Sequence steps /></div> };
        return view! { <main id="main" class="plain">{title}{picture}</main> }.into_any();
    }
    view! { <main id="main"><IslandRoot id="run"><RunView page /></IslandRoot></main> }.into_any()
}

#[island]
fn RunView(page: RunPage) -> impl IntoView {
    let mut page = page;
    let Ok(initial_frame) = serde_json::from_str(&page.initial_frame) else {
        return "This run cannot be drawn.".into_any();
    };
    let heading = page.heading.clone();
    let previous_run = page.previous_run.take();
    let has_successor = page.has_successor;
    let state = ViewState::new(page, initial_frame);
    provide_context(state);
    Effect::new(move |_| untrack(|| connect(state)));
    let breach = heading.subject.first_breach().map(|breach| (breach.promise, breach.seq));
    let (above_stage, below_stage_row) = match state.is_owner {
        true => (setup::bar(state), incidents::incidents(state)),
        false => (heading::header(state, &heading), heading::findings(state, heading)),
    };
    let is_ready = move || state.is_log_complete.get() && !state.is_busy();
    view! {
        <div class="lab" data-ready=is_ready data-at-end=move || state.player.is_at_end() data-seq=move || state.with_live(|run| run.seq)>
            {above_stage}
            <section class="panel stage" class:lab-waits=move || state.busy_text().is_some() aria-label="The run">
                {strip::job_tabs(state)}
                {strip::strip(state)}
                <Stage player=state.player control_slots=controls::control_slots(state) view=state.view selected=state.selected_replica breach />
                {below_stage(timelines_for_tracks(state.player), Signal::default(), TimelineControl::of_tracks(state.player, false))}
                <CaptionLine />
            </section>
            {below_stage_row}
            <Drawer />
            {without_scripts(state)}
            <Notices previous_run has_successor />
            {menu::open_menu(state)}
        </div>
    }
    .into_any()
}

/// Brings the page to life in the browser.
fn connect(state: ViewState) {
    state.view.keep_in_address();
    state.load();
    state.player.start();
    animation_loop::start(state);
    keys::listen(state);
    Effect::new(move |_| state.sync_playhead());
    let steps = memo(move || state.with_live(|run| run.steps));
    Effect::watch(move || steps.get(), move |_, _, _| state.refresh_move_history(), false);
}

/// Scripts read the id of their session from the first link to a run, so this one is always in the page.
fn without_scripts(state: ViewState) -> AnyView {
    view! {
        <div class="row without-scripts">
            <a class="btn run-id" href=move || format!("/runs/{}", state.id.get())>"Update the picture"</a>
            <a class="btn" href=format!("/runs/compare?run={}", state.id.get_untracked())>"Compare with …"</a>
            {state.is_owner.then(|| tools::end_run_form(state))}
        </div>
    }
    .into_any()
}
