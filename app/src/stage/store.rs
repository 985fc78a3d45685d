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

use super::layout::{StageContext, foot};
use super::machine::{self, MachineDefinition, Marker};
use super::marks::{alarm, badge, classes, colour, header};
use super::{StageView, command, history};
use crate::ui::icons::Icon;
use crate::ui::{memo, reactive};

/// The class of a column's cells, its heading, and its value.
type TableColumn = (&'static str, &'static str, AnyView);

pub(super) fn card(scene: StageContext) -> AnyView {
    let StageConfig { store: kind, store_name, stores, cast, .. } = scene.scenery.get_value();
    let remark = |class: &'static str, text: &'static str| view! { <p class=class>{text}</p> }.into_any();
    let data = move || data(scene, kind);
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
            view! { <div class="st-nodes">{(1..=count).map(|number| node(scene, number)).collect_view()}</div> }
                .into_any()
        }
        StoreKind::Hidden if cast != WorkloadKind::Application => {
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
    let is_single = stores.len() <= 1;
    let class = move || {
        let frame = scene.frame.read();
        let states = [
            ("look", scene.is_looked_at(StageElement::Store)),
            ("crashed", is_single && frame.is_down(endpoint)),
            ("paused", is_single && frame.is_frozen(endpoint)),
        ];
        classes("st-card st-store", states)
    };
    let icon = if matches!(endpoint, Endpoint::Redis(_)) { "node" } else { "db" };
    let name = if cast == WorkloadKind::Application && stores.is_empty() { "No store" } else { &store_name };
    // In the other view, each node's wires show its vote, and the code tells the runs apart.
    let aside = move || {
        let votes = Some(votes(&scene.frame.read())).filter(|votes| !votes.is_empty());
        votes.or_else(|| scene.title.get_value()).filter(|_| scene.view.shown.get() == StageView::Machine)
    };
    let past = memo(move || history::line(&scene.scenery.read_value(), &scene.frame.read()));
    view! {
        <div class=class>
            {header(icon, name, (table_name.map(|name| view! { <code>{name}</code> }), reactive(aside)).into_any())}
            {body}
            {(cast == WorkloadKind::Jobs && kind != StoreKind::Catalog).then(|| command::last(scene))}
            {reactive(move || past.get().map(|(name, text)| view! { <p class="st-past" data-icon=name><Icon name />{text}</p> }))}
            {(!matches!(kind, StoreKind::Catalog | StoreKind::Hidden)).then(|| lock_state(scene))}
            {foot(scene.slots.store, ())}
        </div>
    }
    .into_any()
}

/// The done marks are data of the job, so they have a card of their own, which no fault of the lock's store reaches.
pub(super) fn done_marks(scene: StageContext) -> Option<AnyView> {
    let marks = memo(move || {
        let frame = scene.frame.read();
        frame.store.done_marks.last().map(|(tick, replica)| (frame.tick_name(*tick), replica.clone()))
    });
    let latest = move || match marks.get() {
        Some((tick, replica)) => {
            view! { <span>{tick}<span class="st-long">" tick, set"</span>" by"</span>{badge(&replica)} }.into_any()
        }
        None => "none yet".into_any(),
    };
    let has_marks = scene.scenery.read_value().has_line(Anchor::Mark);
    let title =
        if scene.scenery.read_value().has_line(Anchor::ReadMark) { "Done mark" } else { "Done mark for retries" };
    has_marks
        .then(|| view! { <div class="st-card st-marks">{header("check", title, reactive(latest))}</div> }.into_any())
}

/// As in "A has 3 of 5, B has 2 of 5".
fn votes(Frame { store, replicas, .. }: &Frame) -> String {
    let voted_for = replicas.iter().map(|one| (&one.name, store.votes(&one.name))).filter(|(_, votes)| *votes > 0);
    voted_for.map(|(name, votes)| format!("{name} has {votes} of {}", store.nodes.len())).collect::<Vec<_>>().join(", ")
}

/// The row or key of the lock, or the job's row in the catalog.
pub(super) fn data(scene: StageContext, kind: StoreKind) -> AnyView {
    reactive(move || table(columns(kind, &scene.scenery.read_value(), &scene.frame.read())))
}

fn table(columns: Vec<TableColumn>) -> AnyView {
    let cells = |(class, name, value): TableColumn| {
        (view! { <th class=class>{name}</th> }, view! { <td class=class>{value}</td> })
    };
    let (names, values): (Vec<_>, Vec<_>) = columns.into_iter().map(cells).unzip();
    view! { <table class="st-row"><thead><tr>{names}</tr></thead><tbody><tr>{values}</tr></tbody></table> }.into_any()
}

/// The lock's row, or its key. An expired row keeps its values, and an expired key is gone.
fn columns(kind: StoreKind, scenery: &StageConfig, frame: &Frame) -> Vec<TableColumn> {
    let store = &frame.store;
    let or_else = |word: &'static str, value: Option<AnyView>| {
        value.unwrap_or_else(|| view! { <span class="muted">{word}</span> }.into_any())
    };
    let text = |name, value: Option<String>| ("", name, or_else("–", value.map(IntoAny::into_any)));
    let owner = |name: Option<&String>| ("", "owner", or_else("–", name.map(|name| badge(name))));
    let (holder, tenant) = (store.holder(), store.tenant.as_ref());
    let left = text("expires in", holder.and_then(|holder| holder.left_ms(frame.time_ms)).map(seconds));
    let job = Some(scenery.schedule.clone());
    let mut columns = match kind {
        StoreKind::Catalog => {
            let heading = if scenery.ignores_cron { "cron (timers off)" } else { "cron" };
            return vec![text("name", job), text(heading, Some(scenery.cron.clone()))];
        }
        StoreKind::PlainKey | StoreKind::LeaseKey => {
            let key = if scenery.cast == WorkloadKind::Calls { job } else { job.map(|job| format!("lock:{job}")) };
            let value = holder.map(|holder| (badge(&holder.replica), format!(" {}", holder.token)).into_any());
            let mut columns = vec![text("Redis key", key), ("", "owner token", or_else("nil", value))];
            columns.extend((kind == StoreKind::LeaseKey && !scenery.is_fenced()).then_some(left));
            columns
        }
        StoreKind::LeaseRow => {
            let token = or_else("null", tenant.map(|tenant| tenant.token.clone().into_any()));
            let mut columns = vec![text("name", job), owner(tenant.map(|tenant| &tenant.replica))];
            columns.extend((!scenery.is_fenced()).then_some(("st-detail", "owner token", token)));
            columns.push(text("expires_at", tenant.and_then(LockHolder::end_ms).map(time_of_day)));
            columns
        }
        StoreKind::Claim => {
            let claim = store.claims.last();
            let version = claim.map(|claim| match claim.version {
                0 => "0".to_owned(),
                version => format!("{} → {version}", version - 1),
            });
            return vec![
                text("tick", claim.map(|claim| frame.tick_name(claim.tick))),
                text("state", claim.map(|claim| claim.state().name().to_owned())),
                owner(claim.and_then(|claim| claim.owner.as_ref())),
                ("decides", "version", text("", version).2),
            ];
        }
        _ => {
            let mut columns = vec![text("lock", job), owner(holder.map(|holder| &holder.replica))];
            columns.extend(scenery.has_lease.then_some(left));
            columns
        }
    };
    if scenery.is_fenced() {
        columns.push(text("fencing token", store.fencing_token.map(|token| token.to_string())));
    }
    columns
}

fn lock_state(scene: StageContext) -> AnyView {
    let StageConfig { store: kind, has_lease, cast, rules, .. } = scene.scenery.get_value();
    let marker = memo(move || {
        let Frame { store, change, .. } = &*scene.frame.read();
        let mut replica = store.tenant.as_ref().map(|tenant| tenant.replica.clone());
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
        if *change == FrameChange::Replied(MessageVerb::Upkeep(CommandName::Renew), MessageAnswer::Yes) {
            path.extend(path.last().copied());
        }
        Marker { replica: replica.unwrap_or_default(), path, has_looped: store.was_renewed, ..Marker::default() }
    });
    let has_lease = has_lease && (kind != StoreKind::PlainKey || cast == WorkloadKind::Calls);
    let machine = memo(move || match kind {
        StoreKind::Claim => MachineDefinition::of_claim(),
        _ => MachineDefinition::of_lock(
            has_lease || marker.read().path.contains(&LockState::Expired.name()),
            rules.renews,
        ),
    });
    machine::small(scene, if kind == StoreKind::Claim { "Claim state" } else { "Lock state" }, machine, marker)
}

fn node(scene: StageContext, number: u8) -> AnyView {
    let node = memo(move || scene.frame.read().store.nodes.get(usize::from(number) - 1).cloned().unwrap_or_default());
    let is_down = move || scene.frame.read().is_down(Endpoint::Redis(number));
    let is_frozen = move || scene.frame.read().is_frozen(Endpoint::Redis(number));
    let class = move || {
        let NodeSnapshot { tenant, has_voted_twice, .. } = node.get();
        let states = [
            ("set", tenant.is_some()),
            ("crashed", is_down()),
            ("paused", is_frozen()),
            ("wrong", has_voted_twice),
            ("look", scene.is_looked_at(StageElement::Node(number))),
        ];
        classes(&format!("st-card st-node {}", colour(&tenant.unwrap_or_default().replica)), states)
    };
    let content = move || match node.get() {
        _ if is_down() => "Crashed".into_any(),
        _ if is_frozen() => "Paused".into_any(),
        NodeSnapshot { has_voted_twice: true, .. } => alarm("Voted twice"),
        NodeSnapshot { tenant: Some(tenant), .. } => {
            let left = tenant.left_ms(scene.frame.read().time_ms).map(|ms| format!(", {} left", seconds(ms)));
            format!("owner token {}{}", tenant.token, left.unwrap_or_default()).into_any()
        }
        NodeSnapshot { forgot: Some(_), .. } => "Restarted, with no keys".into_any(),
        NodeSnapshot { .. } => "No key".into_any(),
    };
    let owner = move || match &node.read().tenant {
        Some(tenant) => badge(&tenant.replica),
        None if is_down() => view! { <span class="st-badge none"><Icon name="power" /></span> }.into_any(),
        None => view! { <span class="st-badge none" aria-hidden="true">"–"</span> }.into_any(),
    };
    view! {
        <div class=class>
            <b>{format!("Node {number}")}</b>
            {reactive(owner)}
            <span class="st-node-key">{reactive(content)}</span>
            {scene.slots.node.map(|slot| slot.run(number))}
        </div>
    }
    .into_any()
}
