//! The store's card: the real row or key, the time that the lease has left, and the state of the lock.

use domain::ids::Endpoint;
use domain::machine::LockState;
use film::{Cast, Claim, ClaimState, Frame, Node, Part, Scenery, Store, StoreKind, Tenant, seconds, time_of_day};
use leptos::prelude::*;

use super::history;
use super::layout::{Scene, foot};
use super::machine::{CLAIM, LOCK, PLAIN_LOCK, machine};
use super::marks::{alarm, badge, classes, colour, header};
use crate::ui::icons::Icon;
use crate::ui::{memo, reactive, rebuilt, with_code};

pub(super) fn card(scene: Scene) -> AnyView {
    let Scenery { store: kind, store_name, stores, schedule, cron, ignores_cron, cast, .. } = scene.scenery.get_value();
    let (place, body) = match kind {
        StoreKind::Catalog => ("one row in `schedules`", catalog(schedule, cron, ignores_cron)),
        StoreKind::PlainKey => ("one key", (key(scene, schedule), lock_state(scene)).into_any()),
        StoreKind::LeaseKey => ("one key", lease(scene)),
        StoreKind::LeaseRow => ("one row in `locks`", lease(scene)),
        StoreKind::Holder => ("", lease(scene)),
        StoreKind::Claim => ("a row in `slot_claims`", claim(scene)),
        StoreKind::Nodes(count) => ("five nodes", nodes(scene, count)),
        StoreKind::Hidden if cast == Cast::Application => ("", clients(scene)),
        StoreKind::Hidden => {
            ("", view! { <p class="st-blind">"Aegis sees your lock’s commands, but not who holds it."</p> }.into_any())
        }
    };
    let endpoint = stores.first().copied().unwrap_or(Endpoint::Postgres);
    let is_quorum = stores.len() > 1;
    let is_down = move || !is_quorum && scene.frame.read().is_down(endpoint);
    let is_frozen = move || !is_quorum && scene.frame.read().is_frozen(endpoint);
    let class = move || {
        classes(
            "st-card st-store",
            [("look", scene.is_looked_at(Part::Store)), ("crashed", is_down()), ("paused", is_frozen())],
        )
    };
    let aside = memo(move || {
        let frame = scene.frame.read();
        let lags = frame.faults.iter().filter_map(film::link_of).any(|(_, to)| to.primary() == Some(endpoint));
        match frame.store.holder().map(|holder| &holder.replica) {
            _ if is_down() => "Down".to_owned(),
            _ if is_frozen() => "Paused".to_owned(),
            _ if lags => "Its standby falls behind".to_owned(),
            Some(holder) if is_quorum => format!("{holder} holds {} of 5 nodes", frame.store.votes(holder)),
            _ => place.to_owned(),
        }
    });
    let icon = if matches!(endpoint, Endpoint::Redis(_)) { "node" } else { "db" };
    let name = if cast == Cast::Application && stores.is_empty() { "No store" } else { &store_name };
    let header = header(icon, name, reactive(move || with_code(&aside.get())));
    let past = history::view(memo(move || history::lines(&scene.scenery.read_value(), &scene.frame.read())));
    view! { <div class=class>{header}{body}{past}{foot(scene.slots.store, ())}</div> }.into_any()
}

/// How many commands each replica of an application has sent.
fn clients(scene: Scene) -> AnyView {
    if scene.scenery.read_value().stores.is_empty() {
        return view! { <p class="st-blind">"Your application’s replicas share no store."</p> }.into_any();
    }
    let row = move |name: String| {
        let count = scene.frame.read().replica(&name).map_or(0, |replica| replica.journal.traffic.total());
        let commands = format!("{count} {}", if count == 1 { "command" } else { "commands" });
        view! { <div><dt>{badge(&name)}" has sent"</dt><dd>{commands}</dd></div> }
    };
    view! {
        <div class="st-lease">
            <dl class="st-fields">{reactive(move || scene.seats.get().into_iter().map(row).collect_view())}</dl>
        </div>
        <p class="st-blind">"Aegis sees the application’s commands, but not who holds its lock."</p>
    }
    .into_any()
}

fn catalog(schedule: String, cron: String, ignores_cron: bool) -> AnyView {
    let heading = if ignores_cron { "cron (timers off)" } else { "cron" };
    view! {
        <table class="st-row">
            <thead><tr><th>"name"</th><th>{heading}</th></tr></thead>
            <tbody><tr><td>{schedule}</td><td>{cron}</td></tr></tbody>
        </table>
        <p class="st-remark">"Whether the schedule is in a row or in the annotation, every replica sets its own timer from it. It says when the job runs, and that is all."</p>
    }
    .into_any()
}

fn holder_colour(store: &Store) -> String {
    store.holder().map_or_else(|| "c-none".to_owned(), |holder| colour(&holder.replica))
}

fn lock_state(scene: Scene) -> AnyView {
    let path = Signal::derive(move || {
        [LockState::Free].iter().chain(&scene.frame.read().store.path).copied().collect::<Vec<_>>()
    });
    let owner = move |state: LockState| {
        let store = &scene.frame.read().store;
        let held = store.holder().map(|holder| (LockState::Held, holder.replica.clone()));
        let expired = store.expired.clone().map(|(replica, _)| (LockState::Expired, replica));
        held.into_iter().chain(expired).find(|(of, _)| *of == state).map(|(_, replica)| replica)
    };
    let has_lease =
        scene.scenery.with_value(|all| all.has_lease && (all.store != StoreKind::PlainKey || all.cast == Cast::Calls));
    let can_expire = move || has_lease || scene.frame.read().store.path.contains(&LockState::Expired);
    let diagram =
        rebuilt(can_expire, move |can_expire| machine(if can_expire { &LOCK } else { &PLAIN_LOCK }, path, owner));
    view! { <footer class=move || holder_colour(&scene.frame.read().store)>{diagram}</footer> }.into_any()
}

/// A Redis key in large print.
fn key(scene: Scene, schedule: String) -> AnyView {
    let store = memo(move || scene.frame.read().store.clone());
    let value = move || match store.read().holder() {
        Some(holder) => (badge(&holder.replica), format!("\"{}\"", holder.token)).into_any(),
        None => "nil".into_any(),
    };
    let remark = move || match (&store.read().overwritten, store.read().holder()) {
        (Some(old), _) => format!("{}’s token \"{}\" was overwritten", old.replica, old.token),
        (None, Some(holder)) => format!("{}’s token", holder.replica),
        (None, None) => match &store.read().deleted {
            Some(old) => format!("{}’s token \"{}\" was deleted", old.replica, old.token),
            None => "the key does not exist".to_owned(),
        },
    };
    let name = if scene.cast() == Cast::Calls { schedule } else { format!("lock:{schedule}") };
    view! {
        <div class=move || classes(&format!("st-key {}", holder_colour(&store.read())), [("set", store.read().holder().is_some())])>
            <code>{name}</code>
            <b>{reactive(value)}</b>
            <span>{reactive(remark)}</span>
        </div>
    }
    .into_any()
}

fn lease(scene: Scene) -> AnyView {
    let fields = move || scene.scenery.with_value(|scenery| fields(scenery, &scene.frame.read()));
    view! {
        <div class="st-lease">{ring(scene)}<dl class="st-fields">{reactive(fields)}</dl></div>
        {lock_state(scene)}
    }
    .into_any()
}

/// The columns of the lock's row, or its key. An expired row keeps its values, and an expired key is gone.
fn fields(scenery: &Scenery, frame: &Frame) -> AnyView {
    let store = &frame.store;
    let nothing = |word: &'static str| view! { <span class="muted">{word}</span> }.into_any();
    let or_else = |word, text: Option<String>| text.map_or_else(|| nothing(word), IntoAny::into_any);
    let owner = |tenant: Option<&Tenant>| tenant.map_or_else(|| nothing("null"), |tenant| badge(&tenant.replica));
    let (holder, tenant) = (store.holder(), store.tenant.as_ref());
    let mut fields = match scenery.store {
        StoreKind::LeaseKey => {
            let value = holder.map(|holder| (badge(&holder.replica), format!("\"{}\"", holder.token)).into_any());
            vec![
                ("key", or_else("none", holder.map(|_| "lock:…".to_owned()))),
                ("value", value.unwrap_or_else(|| nothing("nil"))),
                (
                    "PTTL",
                    or_else("–", holder.and_then(|holder| holder.left_ms(frame.time_ms)).map(|ms| ms.to_string())),
                ),
            ]
        }
        StoreKind::LeaseRow => vec![
            ("token", or_else("null", tenant.map(|tenant| tenant.token.clone()))),
            ("owner", if tenant.is_some() { owner(tenant) } else { nothing("–") }),
            ("expires_at", or_else("–", tenant.and_then(Tenant::end_ms).map(time_of_day))),
        ],
        _ => vec![("holder", owner(holder))],
    };
    if scenery.is_fenced() {
        // The stage calls only one thing a token at a time.
        fields.retain(|(name, _)| *name != "token");
        fields.push(("fencing token", or_else("–", store.fencing_token.map(|token| token.to_string()))));
    }
    fields
        .into_iter()
        .map(|(name, value)| view! { <div><dt>{name}</dt><dd>{value}</dd></div> })
        .collect_view()
        .into_any()
}

/// How much of the tenant's lease is left, in per cent. A lock without an end is always full.
fn percent_left(tenant: Option<&Tenant>, now_ms: i64) -> i64 {
    let Some(tenant) = tenant else { return 0 };
    let lease_ms = tenant.until_ms.map(|until_ms| (until_ms - tenant.since_ms).max(1));
    tenant
        .left_ms(now_ms)
        .zip(lease_ms)
        .map_or(100, |(left_ms, lease_ms)| (left_ms.saturating_mul(100) / lease_ms).min(100))
}

fn ring(scene: Scene) -> AnyView {
    let words = memo(move || {
        let frame = scene.frame.read();
        match (frame.store.state(), frame.store.holder()) {
            (LockState::Expired, _) => (seconds(0), "expired".to_owned()),
            (_, Some(holder)) => match holder.left_ms(frame.time_ms) {
                Some(ms) => (seconds(ms), format!("left for {}", holder.replica)),
                None => ("held".to_owned(), format!("by {}", holder.replica)),
            },
            (LockState::Held, None) => ("held".to_owned(), String::new()),
            (_, None) => ("–".to_owned(), "no lease".to_owned()),
        }
    });
    let used = move || scene.frame.with(|frame| 100 - percent_left(frame.store.holder(), frame.time_ms));
    view! {
        <div class=move || format!("st-ring {}", holder_colour(&scene.frame.read().store))>
            <svg viewBox="0 0 80 80" aria-hidden="true">
                <circle cx="40" cy="40" r="35" />
                <circle class="left" cx="40" cy="40" r="35" pathLength="100" stroke-dashoffset=used />
            </svg>
            <span><b>{reactive(move || words.get().0)}</b><small>{reactive(move || words.get().1)}</small></span>
        </div>
    }
    .into_any()
}

fn claim(scene: Scene) -> AnyView {
    let claim = memo(move || scene.frame.read().store.claims.last().cloned());
    let row = move || match claim.get() {
        Some(claim) => claim_row(&claim, scene.frame.read_untracked().tick_name(claim.tick)),
        None => view! { <tr><td colspan="4" class="st-empty">"No row for this tick yet"</td></tr> }.into_any(),
    };
    let remark = move || match claim.get() {
        _ if scene.frame.read().store.state() == LockState::Expired => "The owner’s heartbeat is overdue.".to_owned(),
        Some(claim) if claim.state() == ClaimState::Doubtful => "A person has to ask the bank.".to_owned(),
        Some(Claim { version: version @ 1.., .. }) => {
            format!("An update that still expects version {} matches nothing.", version - 1)
        }
        _ => "Nobody has claimed this tick yet.".to_owned(),
    };
    let path = Signal::derive(move || {
        claim.get().map(|claim| [&[ClaimState::Due], &claim.path[..]].concat()).unwrap_or_default()
    });
    view! {
        <table class="st-row claim">
            <thead><tr><th>"tick"</th><th>"state"</th><th>"owner"</th><th class="decides">"version"</th></tr></thead>
            <tbody>{reactive(row)}</tbody>
        </table>
        <p class="st-remark">{reactive(remark)}</p>
        <footer class=move || holder_colour(&scene.frame.read().store)>{machine(&CLAIM, path, |_| None)}</footer>
    }
    .into_any()
}

fn claim_row(claim: &Claim, tick: String) -> AnyView {
    let before = claim.version.checked_sub(1).map(|version| view! { <small>{format!("{version} → ")}</small> });
    view! {
        <tr>
            <td>{tick}</td>
            <td>{claim.state().name()}</td>
            <td>{claim.owner.as_deref().map_or_else(|| "null".into_any(), badge)}</td>
            <td class="decides">{before}<b>{claim.version}</b></td>
        </tr>
    }
    .into_any()
}

fn nodes(scene: Scene, count: u8) -> AnyView {
    view! {
        <div class="st-nodes">{(1..=count).map(|number| node(scene, number)).collect_view()}</div>
        {lock_state(scene)}
    }
    .into_any()
}

fn node(scene: Scene, number: u8) -> AnyView {
    let node = memo(move || scene.frame.read().store.nodes.get(usize::from(number) - 1).cloned().unwrap_or_default());
    let is_down = move || scene.frame.read().is_down(Endpoint::Redis(number));
    let is_frozen = move || scene.frame.read().is_frozen(Endpoint::Redis(number));
    let class = move || {
        let Node { tenant, has_voted_twice, .. } = node.get();
        let colour = tenant.as_ref().map_or_else(|| "c-none".to_owned(), |tenant| colour(&tenant.replica));
        let is_looked_at = scene.is_looked_at(Part::Node(number));
        classes(
            &format!("st-card st-node {colour}"),
            [
                ("set", tenant.is_some()),
                ("crashed", is_down()),
                ("paused", is_frozen()),
                ("wrong", has_voted_twice),
                ("look", is_looked_at),
            ],
        )
    };
    let content = move || match node.get() {
        _ if is_down() => "Crashed".into_any(),
        _ if is_frozen() => "Paused".into_any(),
        Node { has_voted_twice: true, .. } => alarm("Voted twice"),
        Node { tenant: Some(tenant), .. } => view! { <code>{format!("lock:… = {}", tenant.token)}</code> }.into_any(),
        Node { forgot: Some(_), .. } => "Restarted, with no keys".into_any(),
        Node { .. } => "No key".into_any(),
    };
    let now_ms = move || scene.frame.read().time_ms;
    let left = move || node.read().tenant.as_ref().and_then(|tenant| tenant.left_ms(now_ms())).map(seconds);
    let owner = move || match &node.read().tenant {
        Some(tenant) => badge(&tenant.replica),
        None if is_down() => view! { <span class="st-badge none"><Icon name="power" /></span> }.into_any(),
        None => view! { <span class="st-badge none" aria-hidden="true">"–"</span> }.into_any(),
    };
    view! {
        <div class=class>
            <b><Icon name="node" />{format!("Node {number}")}</b>
            <span class="st-node-key">
                {reactive(content)}
                <span class="st-ttl">
                    <svg viewBox="0 0 100 4" preserveAspectRatio="none" aria-hidden="true">
                        <rect height="4" width=move || percent_left(node.read().tenant.as_ref(), now_ms()) />
                    </svg>
                    {reactive(left)}
                </span>
            </span>
            {reactive(owner)}
            {scene.slots.node.map(|slot| slot.run(number))}
        </div>
    }
    .into_any()
}
