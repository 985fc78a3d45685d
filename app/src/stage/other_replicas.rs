//! The replicas that have no card. A click gives one a card. In a large run they are grouped by what they are doing.

use std::collections::BTreeMap;

use leptos::prelude::*;

use super::badges::{badge, classes};
use super::layout::StageContext;
use super::replica::status_label;
use crate::ui::icons::Icon;
use crate::ui::keyed::Keyed;
use crate::ui::{memo, reactive, rebuilt};

/// More replicas than this do not fit side by side.
const MAX_UNGROUPED: usize = 9;

pub(super) fn row(stage: StageContext) -> AnyView {
    let names = memo(move || {
        let cards = stage.cards.get();
        stage.names().into_iter().filter(|name| !cards.contains(name)).collect::<Vec<_>>()
    });
    let is_grouped = move || names.read().len() + stage.cards.read().len() > MAX_UNGROUPED;
    let list = move |is_grouped| {
        match is_grouped {
        true => groups(stage, names),
        false => {
            view! { <Keyed each=move || names.get() key=Clone::clone children=move |name| compact_replica(stage, name) /> }
                .into_any()
        }
    }
    };
    view! {
        <div class="st-others" role="group" aria-label="Other replicas">
            <span class="st-label" aria-hidden="true">"Other replicas"</span>
            {rebuilt(is_grouped, list)}
            {stage.control_slots.add.map(|control_slot| control_slot.run(()))}
        </div>
    }
    .into_any()
}

fn compact_replica(stage: StageContext, name: String) -> AnyView {
    let replica = stage.replica(name.clone());
    let icon_and_label = memo(move || match status_label(&replica.read(), &stage.frame.read(), stage.workload()) {
        (None, _) if replica.read().paused_ms.is_some() && replica.read().state().is_final() => {
            (Some("snow"), "Was paused")
        }
        status_label => status_label,
    });
    let class = move || {
        classes("st-card st-other", [("paused", replica.read().is_paused()), ("crashed", !replica.read().is_alive())])
    };
    let label = view! { {reactive(move || icon_and_label.get().0.map(|icon| view! { <Icon name=icon /> }))}<span>{reactive(move || icon_and_label.get().1)}</span> };
    let button = pin_button(stage, name.clone(), label.into_any());
    let menu = stage.control_slots.compact.map(|control_slot| control_slot.run(name.clone()));
    view! { <div class=class data-replica=name>{button}{menu}</div> }.into_any()
}

fn groups(stage: StageContext, names: Memo<Vec<String>>) -> AnyView {
    let groups = memo(move || {
        let names = names.get();
        let frame = stage.frame.read();
        let mut groups: BTreeMap<&'static str, Vec<String>> = BTreeMap::new();
        for replica in names.iter().filter_map(|name| frame.replica(name)) {
            groups.entry(status_label(replica, &frame, stage.workload()).1).or_default().push(replica.name.clone());
        }
        groups
    });
    let group = move |status: &'static str| {
        let members = move || groups.read().get(status).cloned().unwrap_or_default();
        view! {
            <details class="st-group" name="replicas">
                <summary>{reactive(move || format!("{} {}", members().len(), status.to_lowercase()))}</summary>
                <div><Keyed each=members key=Clone::clone children=move |name| pin_button(stage, name, ().into_any()) /></div>
            </details>
        }
        .into_any()
    };
    view! { <Keyed each=move || groups.get().into_keys() key=|status| *status children=group /> }.into_any()
}

fn pin_button(stage: StageContext, name: String, label: AnyView) -> AnyView {
    let title = format!("Show {name} on a card");
    let name_badge = badge(&name);
    let pin = move |_| stage.pin_to_card(name.clone());
    view! { <button type="button" class="st-seat" title=title on:click=pin>{name_badge}{label}</button> }.into_any()
}
