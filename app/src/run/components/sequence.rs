//! Draws a homework test case as a sequence diagram. It is an ordered list, which the style sheet lays out in lanes: the
//! first replica, the store, the other replicas, and the bank.

use std::collections::BTreeSet;

use leptos::prelude::*;

use crate::run::test_case::{StepKind, StepLine, StoreLane, StoreRecord};
use crate::stage::badges::badge;
use crate::ui::icons::Icon;
use crate::ui::{hue, with_code};

#[component]
pub(crate) fn Sequence(
    steps: Vec<StepLine>,
    /// Marks the failing step in a few words. Without it, that step has the whole explanation.
    #[prop(optional)]
    mistake: Option<String>,
) -> impl IntoView {
    let mut replicas = Vec::from_iter(steps.iter().filter_map(|step| step.replica.clone()).collect::<BTreeSet<_>>());
    replicas.truncate(3);
    let lane_heading =
        |icon, name: String| view! { <div class="seq-thing"><span><Icon name=icon />{name}</span></div> }.into_any();
    let mut lane_headings: Vec<AnyView> = replicas.iter().cloned().map(replica_head).collect();
    lane_headings.insert(
        lane_headings.len().min(1),
        lane_heading("db", steps.first().map(|step| step.store.name.clone()).unwrap_or_default()),
    );
    if steps.iter().any(|step| step.payment.is_some()) {
        lane_headings.push(lane_heading("bank", "Bank".to_owned()));
    }
    let class = format!("seq seq-{}", lane_headings.len());
    let rows =
        (1..).zip(steps).map(|(number, step)| step_row(number, step, &replicas, mistake.as_deref())).collect_view();
    view! {
        <div class=class>
            <div class="seq-lanes" aria-hidden="true">{lane_headings}</div>
            <ol role="list" aria-label="The steps of the test case">{rows}</ol>
        </div>
    }
    .into_any()
}

fn replica_head(name: String) -> AnyView {
    let class = format!("seq-{}", hue(&name));
    view! { <div class=class>{badge(&name)}</div> }.into_any()
}

fn step_row(number: usize, step: StepLine, replicas: &[String], mistake: Option<&str>) -> AnyView {
    let lane = replicas.iter().position(|name| step.replica.as_ref() == Some(name));
    let lane_class =
        lane.map_or_else(|| "seq-outside".to_owned(), |lane| format!("seq-lane-{lane} seq-{}", hue(&replicas[lane])));
    let class = format!("{lane_class}{}", if step.violation.is_some() { " fail" } else { "" });
    let action = action_cell(&step);
    let store = (step.kind != StepKind::Session).then(|| store_lane(step.store));
    let payment = step.payment.map(|text| {
        view! { <div class="seq-pay"><i class="seq-arrow"></i><p><Icon name="bank" />{text}</p></div> }.into_any()
    });
    let violation = step.violation.map(|reason| {
        view! { <p class="viol"><Icon name="oct" /><span>{with_code(mistake.unwrap_or(&reason))}</span></p> }.into_any()
    });
    view! { <li class=class><span class="seq-n num" aria-hidden="true">{number}</span>{action}{store}{payment}{violation}</li> }.into_any()
}

fn action_cell(step: &StepLine) -> AnyView {
    let (class, icon) = match step.kind {
        StepKind::Time => ("seq-time", Some("clock")),
        StepKind::Crash => ("seq-crash", Some("power")),
        StepKind::Request | StepKind::Reply | StepKind::Session => ("", None),
    };
    let actor = match step.replica.clone() {
        Some(name) => badge(&name),
        None => (step.kind != StepKind::Time).then_some("The grader").into_any(),
    };
    let arrow = (step.kind == StepKind::Request && step.replica.is_some()).then(|| view! { <i class="seq-arrow"></i> });
    let calls = step.calls.iter().cloned().map(|call| view! { <p class="seq-call">{call}</p> }).collect_view();
    let waits =
        step.waits.clone().map(|reason| view! { <p class="seq-waits"><Icon name="pause" small=true />{reason}</p> });
    let reply = |text: &String| view! { <div>{field_list(&[("reply".to_owned(), text.clone())])}<i class="seq-arrow seq-back"></i></div> };
    view! {
        <div class="seq-act">
            <p class=class>{actor}{icon.map(|name| view! { <Icon name /> })}{format!(" {}", step.action)}</p>
            {field_list(&step.arguments)}{arrow}{calls}{waits}{step.replies.iter().map(reply).collect_view()}
        </div>
    }
    .into_any()
}

fn store_lane(StoreLane { name, records, notes }: StoreLane) -> AnyView {
    let notes = notes.into_iter().map(|note| view! { <p class="seq-note">{note}</p> }).collect_view();
    let records = records.into_iter().map(record_box).collect_view();
    view! { <div class="seq-store"><span class="sr">{format!("{name} then holds:")}</span>{records}{notes}</div> }
        .into_any()
}

fn record_box(record: StoreRecord) -> AnyView {
    let owner = record.owner.map(|name| format!(" seq-{}", hue(&name))).unwrap_or_default();
    let class = format!("seq-record{owner}{}", if record.is_changed { " changed" } else { "" });
    let gone = record.fields.is_empty().then_some(" is gone");
    let changed = record.is_changed.then(|| view! { <span class="sr">" (changed)"</span> });
    view! { <div class=class><b><span class="verbatim">{record.name}</span>{gone}{changed}</b>{field_list(&record.fields)}</div> }.into_any()
}

fn field_list(fields: &[(String, String)]) -> AnyView {
    let field =
        |(name, value): &(String, String)| view! { <span>{format!(" {name}: ")}<code>{value.clone()}</code></span> };
    view! { <p class="seq-fields">{fields.iter().map(field).collect_view()}</p> }.into_any()
}
