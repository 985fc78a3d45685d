//! Lets a learner who has passed run one test case again with their own code, and look at its picture.

use leptos::prelude::*;
use leptos::task::spawn_local;

use crate::homework::session::ExerciseSession;
use crate::run::components::sequence::Sequence;
use crate::run::test_case::StepLine;
use crate::ui::reactive;

#[derive(Clone)]
enum ViewerState {
    Nothing,
    Running,
    Steps(Vec<StepLine>),
    Problem(String),
}

pub(super) fn viewer(session: ExerciseSession, answer: String, cases: Vec<(String, String)>) -> Option<AnyView> {
    let selected_case = RwSignal::new(cases.first()?.0.clone());
    let viewer_state = RwSignal::new(ViewerState::Nothing);
    let run_selected_case = move |_| {
        if matches!(*viewer_state.read_untracked(), ViewerState::Running) {
            return;
        }
        viewer_state.set(ViewerState::Running);
        let answer = answer.clone();
        let name = selected_case.get_untracked();
        spawn_local(async move {
            _ = viewer_state
                .try_set(session.play_case(&name, &answer).await.map_or_else(ViewerState::Problem, ViewerState::Steps))
        });
    };
    let status = move || match viewer_state.get() {
        ViewerState::Nothing => String::new(),
        ViewerState::Running => "Running …".to_owned(),
        ViewerState::Steps(_) => "This is how your code ran:".to_owned(),
        ViewerState::Problem(why) => why,
    };
    let picture = move || match viewer_state.get() {
        ViewerState::Steps(steps) => Some(view! { <Sequence steps /> }),
        _ => None,
    };
    let option = |(name, title)| {
        let label = format!("{name}: {title}");
        view! { <option value=name>{label}</option> }
    };
    let options = cases.into_iter().map(option).collect_view();
    let viewer = view! {
        <div class="res-f res-cases with-scripts">
            <label for="h-case">"Look at a test case"</label>
            <select class="pick" id="h-case" on:change=move |event| selected_case.set(event_target_value(&event))>
                {options}
            </select>
            <button class="btn" on:click=run_selected_case>"Show it"</button>
            <span class="ink2" role="status">{reactive(status)}</span>
        </div>
        {reactive(picture)}
    };
    Some(viewer.into_any())
}
