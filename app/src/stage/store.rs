//! The store's card: the real row or key, the last command, and the state of the lock. Also the card of the done marks.

use domain::event::CommandName;
use domain::ids::Endpoint;
use domain::machine::LockState;
use domain::strategy::Anchor;
use film::{
    ClaimState, Frame, FrameChange, LockHolder, MessageAnswer, MessageVerb, NodeSnapshot, StageConfig, StageElement,
    StoreKind, WorkloadKind, seconds, time_of_day,
};
use leptos::prelude::*;

use super::badges::{alarm, badge, classes, colour, header};
use super::layout::{StageContext, footer};
use super::machine::{self, MachineDefinition, Marker};
use super::{StageView, command, store_history};
use crate::ui::icons::Icon;
use crate::ui::{memo, reactive};

/// The class of a column's cells, its heading, and its value.
type TableColumn = (&'static str, &'static str, AnyView);

pub(super) fn card(stage: StageContext) -> AnyView {
    let StageConfig { store: kind, store_name, stores, workload, .. } = stage.config.get_value();
    let remark = |class: &'static str, text: &'static str| view! { <p class=class>{text}</p> }.into_any();
    let data = move || data(stage, kind);
    let body = match kind {
        StoreKind::Catalog => (
            data(),
            remark(
                "st-remark",
                "Every replica sets its own timer from the schedule, which only says when the job runs.",
            ),
        )
            .into_any(),
        StoreKind::Nodes(count) => {
            view! { <div class="st-nodes">{(1..=count).map(|number| node(stage, number)).collect_view()}</div> }
                .into_any()
        }
        StoreKind::Hidden if workload != WorkloadKind::Application => {
            remark("st-empty", "Aegis sees your lock’s commands, but not who holds it.")
        }
        StoreKind::Hidden if stores.is_empty() => remark("st-empty", "Your application’s replicas share no store."),
        StoreKind::Hidden => remark("st-empty", "Aegis sees the application’s commands, but not who holds its lock."),
        _ => data(),
    };
    let table_name = match kind {
        StoreKind::Catalog => Some("schedules"),
        StoreKind::LeaseRow => Some("locks"),
        StoreKind::Claim => Some("slot_claims"),
        _ => None,
    };
    let endpoint = stores.first().copied().unwrap_or(Endpoint::Postgres);
    let is_single_store = stores.len() <= 1;
    let class = move || {
        let frame = stage.frame.read();
        let states = [
            ("look", stage.is_highlighted(StageElement::Store)),
            ("crashed", is_single_store && frame.is_down(endpoint)),
            ("paused", is_single_store && frame.is_frozen(endpoint)),
        ];
        classes("st-card st-store", states)
    };
    let icon = if matches!(endpoint, Endpoint::Redis(_)) { "node" } else { "db" };
    let name = if workload == WorkloadKind::Application && stores.is_empty() { "No store" } else { &store_name };
    // In the other view, each node's wires show its vote, and the code tells the runs apart.
    let header_note = move || {
        let votes = Some(votes(&stage.frame.read())).filter(|votes| !votes.is_empty());
        votes.or_else(|| stage.title.get_value()).filter(|_| stage.view.shown.get() == StageView::Machine)
    };
    let history_line = memo(move || store_history::line(&stage.config.read_value(), &stage.frame.read()));
    view! {
        <div class=class>
            {header(icon, name, (table_name.map(|name| view! { <code>{name}</code> }), reactive(header_note)).into_any())}
            {body}
            {(workload == WorkloadKind::Jobs && kind != StoreKind::Catalog).then(|| command::latest_command(stage))}
            {reactive(move || history_line.get().map(|(name, text)| view! { <p class="st-past" data-icon=name><Icon name />{text}</p> }))}
            {(!matches!(kind, StoreKind::Catalog | StoreKind::Hidden)).then(|| lock_state(stage))}
            {footer(stage.control_slots.store, ())}
        </div>
    }
    .into_any()
}

/// The done marks are data of the job, so they have a card of their own, which no fault of the lock's store reaches.
pub(super) fn done_marks(stage: StageContext) -> Option<AnyView> {
    let marks = memo(move || {
        let frame = stage.frame.read();
        frame.store.done_marks.last().map(|(tick, replica)| (frame.tick_name(*tick), replica.clone()))
    });
    let latest = move || match marks.get() {
        Some((tick, replica)) => {
            view! { <span>{tick}<span class="st-long">" tick, set"</span>" by"</span>{badge(&replica)} }.into_any()
        }
        None => "none yet".into_any(),
    };
    let has_marks = stage.config.read_value().has_line(Anchor::Mark);
    let title =
        if stage.config.read_value().has_line(Anchor::ReadMark) { "Done mark" } else { "Done mark for retries" };
    has_marks
        .then(|| view! { <div class="st-card st-marks">{header("check", title, reactive(latest))}</div> }.into_any())
}

/// As in "A has 3 of 5, B has 2 of 5".
fn votes(Frame { store, replicas, .. }: &Frame) -> String {
    let voted_for =
        replicas.iter().map(|replica| (&replica.name, store.votes(&replica.name))).filter(|(_, votes)| *votes > 0);
    voted_for.map(|(name, votes)| format!("{name} has {votes} of {}", store.nodes.len())).collect::<Vec<_>>().join(", ")
}

/// The row or key of the lock, or the job's row in the catalog.
pub(super) fn data(stage: StageContext, kind: StoreKind) -> AnyView {
    reactive(move || table(columns(kind, &stage.config.read_value(), &stage.frame.read())))
}

fn table(columns: Vec<TableColumn>) -> AnyView {
    let cells = |(class, name, value): TableColumn| {
        (view! { <th class=class>{name}</th> }, view! { <td class=class>{value}</td> })
    };
    let (names, values): (Vec<_>, Vec<_>) = columns.into_iter().map(cells).unzip();
    view! { <table class="st-row"><thead><tr>{names}</tr></thead><tbody><tr>{values}</tr></tbody></table> }.into_any()
}

/// The lock's row, or its key. An expired row keeps its values, and an expired key is gone.
fn columns(kind: StoreKind, config: &StageConfig, frame: &Frame) -> Vec<TableColumn> {
    let store = &frame.store;
    let or_placeholder = |word: &'static str, value: Option<AnyView>| {
        value.unwrap_or_else(|| view! { <span class="muted">{word}</span> }.into_any())
    };
    let text_column = |name, value: Option<String>| ("", name, or_placeholder("–", value.map(IntoAny::into_any)));
    let owner_column = |name: Option<&String>| ("", "owner", or_placeholder("–", name.map(|name| badge(name))));
    let (holder, last_holder) = (store.holder(), store.last_holder.as_ref());
    let expires_in = text_column("expires in", holder.and_then(|holder| holder.left_ms(frame.time_ms)).map(seconds));
    let job = Some(config.schedule.clone());
    let mut columns = match kind {
        StoreKind::Catalog => {
            let heading = if config.ignores_cron { "cron (timers off)" } else { "cron" };
            return vec![text_column("name", job), text_column(heading, Some(config.cron.clone()))];
        }
        StoreKind::PlainKey | StoreKind::LeaseKey => {
            let key = if config.workload == WorkloadKind::Calls { job } else { job.map(|job| format!("lock:{job}")) };
            let value = holder.map(|holder| (badge(&holder.replica), format!(" {}", holder.token)).into_any());
            let mut columns = vec![text_column("Redis key", key), ("", "owner token", or_placeholder("nil", value))];
            columns.extend((kind == StoreKind::LeaseKey && !config.is_fenced()).then_some(expires_in));
            columns
        }
        StoreKind::LeaseRow => {
            let token = or_placeholder("null", last_holder.map(|holder| holder.token.clone().into_any()));
            let mut columns = vec![text_column("name", job), owner_column(last_holder.map(|holder| &holder.replica))];
            columns.extend((!config.is_fenced()).then_some(("st-detail", "owner token", token)));
            columns.push(text_column("expires_at", last_holder.and_then(LockHolder::end_ms).map(time_of_day)));
            columns
        }
        StoreKind::Claim => {
            let claim = store.claims.last();
            let version = claim.map(|claim| match claim.version {
                0 => "0".to_owned(),
                version => format!("{} → {version}", version - 1),
            });
            return vec![
                text_column("tick", claim.map(|claim| frame.tick_name(claim.tick))),
                text_column("state", claim.map(|claim| claim.state().name().to_owned())),
                owner_column(claim.and_then(|claim| claim.owner.as_ref())),
                ("decides", "version", text_column("", version).2),
            ];
        }
        _ => {
            let mut columns = vec![text_column("lock", job), owner_column(holder.map(|holder| &holder.replica))];
            columns.extend(config.has_lease.then_some(expires_in));
            columns
        }
    };
    if config.is_fenced() {
        columns.push(text_column("fencing token", store.fencing_token.map(|token| token.to_string())));
    }
    columns
}

fn lock_state(stage: StageContext) -> AnyView {
    let StageConfig { store: kind, has_lease, workload, rules, .. } = stage.config.get_value();
    let marker = memo(move || {
        let Frame { store, change, .. } = &*stage.frame.read();
        let mut replica = store.last_holder.as_ref().map(|holder| holder.replica.clone());
        let mut path: Vec<_> = [LockState::Free].iter().chain(&store.path).map(|state| state.name()).collect();
        if kind == StoreKind::Claim {
            let claim = store.claims.last();
            replica = claim.and_then(|claim| claim.owner.clone());
            path = claim
                .iter()
                .flat_map(|claim| [ClaimState::Due].iter().chain(&claim.path))
                .map(|state| state.name())
                .collect();
        }
        path.dedup();
        if *change == FrameChange::Replied(MessageVerb::Auxiliary(CommandName::Renew), MessageAnswer::Yes) {
            path.extend(path.last().copied());
        }
        Marker { replica: replica.unwrap_or_default(), path, has_looped: store.was_renewed, ..Marker::default() }
    });
    let has_lease = has_lease && (kind != StoreKind::PlainKey || workload == WorkloadKind::Calls);
    let machine = memo(move || match kind {
        StoreKind::Claim => MachineDefinition::of_claim(),
        _ => MachineDefinition::of_lock(
            has_lease || marker.read().path.contains(&LockState::Expired.name()),
            rules.renews,
        ),
    });
    machine::small(stage, if kind == StoreKind::Claim { "Claim state" } else { "Lock state" }, machine, marker)
}

fn node(stage: StageContext, number: u8) -> AnyView {
    let node = memo(move || stage.frame.read().store.nodes.get(usize::from(number) - 1).cloned().unwrap_or_default());
    let is_down = move || stage.frame.read().is_down(Endpoint::Redis(number));
    let is_frozen = move || stage.frame.read().is_frozen(Endpoint::Redis(number));
    let class = move || {
        let NodeSnapshot { holder, has_voted_twice, .. } = node.get();
        let states = [
            ("set", holder.is_some()),
            ("crashed", is_down()),
            ("paused", is_frozen()),
            ("wrong", has_voted_twice),
            ("look", stage.is_highlighted(StageElement::Node(number))),
        ];
        classes(&format!("st-card st-node {}", colour(&holder.unwrap_or_default().replica)), states)
    };
    let content = move || match node.get() {
        _ if is_down() => "Crashed".into_any(),
        _ if is_frozen() => "Paused".into_any(),
        NodeSnapshot { has_voted_twice: true, .. } => alarm("Voted twice"),
        NodeSnapshot { holder: Some(holder), .. } => {
            let time_left = holder.left_ms(stage.frame.read().time_ms).map(|ms| format!(", {} left", seconds(ms)));
            format!("owner token {}{}", holder.token, time_left.unwrap_or_default()).into_any()
        }
        NodeSnapshot { lost_key_of: Some(_), .. } => "Restarted, with no keys".into_any(),
        NodeSnapshot { .. } => "No key".into_any(),
    };
    let owner = move || match &node.read().holder {
        Some(holder) => badge(&holder.replica),
        None if is_down() => view! { <span class="st-badge none"><Icon name="power" /></span> }.into_any(),
        None => view! { <span class="st-badge none" aria-hidden="true">"–"</span> }.into_any(),
    };
    view! {
        <div class=class>
            <b>{format!("Node {number}")}</b>
            {reactive(owner)}
            <span class="st-node-key">{reactive(content)}</span>
            {stage.control_slots.node.map(|control_slot| control_slot.run(number))}
        </div>
    }
    .into_any()
}
