//! The two views of the stage, and the switch between them.

use film::{MIN_FLEET_SIZE, WorkloadKind};
use leptos::prelude::*;

use super::player::AnimationPlayer;
use crate::ui::{client, memo, reactive};

#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub enum StageView {
    Code,
    Machine,
}

impl StageView {
    const ALL: [StageView; 2] = [StageView::Code, StageView::Machine];

    /// Returns the view's name in `?view=`, and its title.
    fn url_name_and_title(self) -> (&'static str, &'static str) {
        match self {
            StageView::Code => ("code", "Code"),
            StageView::Machine => ("machine", "State machine"),
        }
    }

    pub fn named(name: &str) -> Option<StageView> {
        StageView::ALL.into_iter().find(|view| view.url_name_and_title().0.eq_ignore_ascii_case(name))
    }

    /// Adds the view to an address, if one was chosen.
    pub fn link(chosen: Option<StageView>, address: &str) -> String {
        let Some(view) = chosen else { return address.to_owned() };
        format!("{address}{}view={}", if address.contains('?') { '&' } else { '?' }, view.url_name_and_title().0)
    }
}

/// Whose machine the view "State machine" shows. A strategy without an outline has only the task's.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub(crate) enum MachineKind {
    Task,
    Strategy,
}

#[derive(Clone, Copy)]
pub(crate) struct ViewChoice {
    /// `None` leaves the choice to the number of replicas.
    pub chosen: RwSignal<Option<StageView>>,
    pub shown: Memo<StageView>,
    pub kind: RwSignal<MachineKind>,
    /// The lab knows no machine of a user's application, nor of single calls to a lock.
    has_machine: Memo<bool>,
}

impl ViewChoice {
    pub(crate) fn new(player: AnimationPlayer) -> ViewChoice {
        let chosen = RwSignal::new(None);
        let has_machine = memo(move || {
            player.animation.read().tracks.iter().all(|track| track.config.workload == WorkloadKind::Jobs)
        });
        let is_fleet = move || {
            player
                .animation
                .read()
                .tracks
                .iter()
                .filter_map(|track| track.frames.last())
                .any(|frame| frame.replicas.len() >= MIN_FLEET_SIZE)
        };
        let shown = memo(move || match chosen.get() {
            _ if !has_machine.get() => StageView::Code,
            Some(view) => view,
            None if is_fleet() => StageView::Machine,
            None => StageView::Code,
        });
        ViewChoice { chosen, shown, kind: RwSignal::new(MachineKind::Strategy), has_machine }
    }

    /// Takes the view from the page's address, and keeps that up to date. Call this in the browser only.
    pub(crate) fn keep_in_address(self) {
        self.chosen.set(client::query_parameter("view").and_then(|name| StageView::named(&name)));
        let name = move || self.chosen.get().map(|view| view.url_name_and_title().0);
        Effect::watch(name, |name, _, _| client::set_query_parameter("view", *name), false);
    }

    pub(crate) fn switch(self) -> AnyView {
        let button = move |view: StageView| {
            let is_shown = move || (self.shown.get() == view).to_string();
            view! { <button type="button" aria-pressed=is_shown on:click=move |_| self.chosen.set(Some(view))>{view.url_name_and_title().1}</button> }
        };
        let switch = move || view! { <span class="seg st-views with-scripts" role="group" aria-label="View">{StageView::ALL.map(button)}</span> };
        reactive(move || self.has_machine.get().then(switch))
    }
}
