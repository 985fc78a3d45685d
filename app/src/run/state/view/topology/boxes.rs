//! Draws a box for each store on the topology map. Replicas get a box only if their cards are not directly above the
//! map.

use std::fmt::Write;

use locks::event::EffectAnswer;
use locks::ids::Endpoint;
use locks::machine::LockState;
use locks::strategy::LockAt;

use super::geometry::Area;
use super::labels::badge;
use super::{MapView, is_used};
use crate::run::state::replica::Process;
use crate::run::state::topology::Recovery;
use crate::ui::html::escaped;
use crate::ui::words;

/// How long a store's box shows a notice after a restart or failover, in microseconds.
const RESTART_SHOWN_US: u64 = 6_000_000;

/// The content of a store's box.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct BoxContent {
    /// CSS classes of the box.
    pub class: &'static str,
    /// The name of an icon before the text.
    pub icon: Option<&'static str>,
    /// The replica whose badge is shown. For a store, this is the lock holder. For the bank, it is the sender of the
    /// accepted effect.
    pub of: Option<String>,
    pub text: String,
}

/// Compute the content of a store's box.
pub fn box_content(view: &MapView<'_>, endpoint: Endpoint) -> BoxContent {
    let store = view.stage.topology.store(endpoint);
    let ago = |at: u64| words::short(view.now_us.saturating_sub(at) / 10_000 * 10_000);
    let short = view.geometry.small;
    let narrow = view.geometry.store(endpoint).is_none_or(|area| area.w < 100);
    let plain = |class, icon, text: String| BoxContent { class, icon, of: None, text };
    if let Some(store) = store {
        let since = if narrow { String::new() } else { format!(" {}", ago(store.since_us)) };
        match store.process {
            Process::Stopped => return plain("stopped", Some("pause"), format!("paused{since}")),
            Process::Dead => return plain("dead", Some("kill"), format!("dead{since}")),
            _ => {}
        }
    }
    let held = held(view, endpoint);
    // The box shows either the lock's holder or a restart notice. The holder takes precedence.
    let back = recent_restart(view, endpoint).filter(|_| held.as_ref().is_none_or(|held| held.of.is_none()));
    if let Some(back) = back {
        let text = match (back, short, narrow) {
            (_, true, _) => "back",
            (Recovery::Empty, _, true) => "empty",
            (Recovery::Empty, ..) => "restarted empty",
            (Recovery::Kept, ..) => "restarted",
            (Recovery::Promoted, ..) => "took over",
        };
        return plain("", Some("redo"), text.to_owned());
    }
    if let Some(held) = held {
        return held;
    }
    if !is_used(view.stage, endpoint) {
        return plain("idle", None, if short { "unused" } else { "not used" }.to_owned());
    }
    if view.stage.hides_the_lock() && view.stage.strategy().is_some_and(|info| info.uses.contains(&endpoint)) {
        return plain("", None, "in use".to_owned());
    }
    let text = match endpoint {
        Endpoint::Postgres => match view.stage.tables.audit.len() {
            _ if short => String::new(),
            0 => "no row yet".to_owned(),
            1 => "audit 1 row".to_owned(),
            n @ 2..24 => format!("audit {n} rows"),
            _ => "audit: latest 24 rows".to_owned(),
        },
        Endpoint::Redis(_) => match store.map_or(0, |store| store.jumped_ms) {
            0 => "free".to_owned(),
            _ if narrow => "jumped".to_owned(),
            ms => format!("clock {}", words::signed(ms)),
        },
        Endpoint::Etcd | Endpoint::ZooKeeper => "free".to_owned(),
        Endpoint::RedisReplica(_) | Endpoint::PostgresReplica => "copies".to_owned(),
        Endpoint::Bank => "no effect".to_owned(),
    };
    plain("", None, text)
}

/// How a store recovered from a restart or failover, if that happened within the last `RESTART_SHOWN_US`.
pub(super) fn recent_restart(view: &MapView<'_>, endpoint: Endpoint) -> Option<Recovery> {
    let (back, at) = view.stage.topology.store(endpoint)?.back?;
    (view.now_us.saturating_sub(at) < RESTART_SHOWN_US).then_some(back)
}

/// The content of a store's box for the shown schedule: its lock, or the effects that the bank accepted.
fn held(view: &MapView<'_>, endpoint: Endpoint) -> Option<BoxContent> {
    match endpoint {
        Endpoint::Postgres | Endpoint::Etcd | Endpoint::ZooKeeper => as_observed(view, endpoint),
        Endpoint::Redis(_) if view.stage.strategy().is_some_and(|info| info.lock_at == LockAt::Queue) => {
            as_observed(view, endpoint)
        }
        Endpoint::PostgresReplica => None,
        Endpoint::Redis(_) | Endpoint::RedisReplica(_) => in_redis(view, endpoint),
        Endpoint::Bank => at_bank(view),
    }
}

fn as_observed(view: &MapView<'_>, endpoint: Endpoint) -> Option<BoxContent> {
    let lock = view.stage.locks.get(&view.stage.lock_of(view.schedule))?;
    let here = lock.endpoint == Some(endpoint) && lock.state == LockState::Held;
    let short = view.geometry.small || matches!(endpoint, Endpoint::Redis(_));
    let left = lock.expires_us.map(|at| words::short(at.saturating_sub(view.now_us) / 10_000 * 10_000));
    let text = match (here, lock.epoch, left) {
        (true, Some(epoch), Some(left)) if !short => format!("epoch {epoch}, {left}"),
        (true, _, Some(_)) => tenths(lock.expires_us.unwrap_or(0).saturating_sub(view.now_us)),
        (true, Some(epoch), None) => format!("epoch {epoch}"),
        (true, None, None) => "locked".to_owned(),
        (false, Some(epoch), _) if endpoint == Endpoint::Postgres => format!("epoch {epoch}"),
        (false, ..) => return None,
    };
    let of = lock.owner.as_ref().filter(|_| here).map(|owner| owner.replica.clone());
    Some(BoxContent { of, text, ..BoxContent::default() })
}

fn in_redis(view: &MapView<'_>, endpoint: Endpoint) -> Option<BoxContent> {
    let keys = view.stage.tables.keys.get(&endpoint)?;
    let lock = view.stage.lock_of(view.schedule);
    let is_alive =
        |key: &crate::run::state::tables::Key| key.pttl_ms < 0 || key.at_us + key.pttl_ms as u64 * 1000 > view.now_us;
    let setup = &view.stage.setup;
    let own_key = setup.profile(&setup.strategy).and_then(|profile| profile.key_of(&lock));
    let is_lock = |name: &String| {
        own_key.as_ref() == Some(name) || name.strip_suffix(&lock).is_some_and(|rest| rest.ends_with(':'))
    };
    let (_, key) = keys.iter().find(|(name, key)| is_lock(name) && is_alive(key))?;
    let left = (key.at_us + key.pttl_ms.max(0) as u64 * 1000).saturating_sub(view.now_us) / 10_000 * 10_000;
    let text = match (key.pttl_ms < 0, view.geometry.small) {
        (true, true) => String::new(),
        (true, false) => "no expiry".to_owned(),
        (false, true) => tenths(left),
        (false, false) => words::short(left),
    };
    Some(BoxContent { of: owner_of_token(view, &key.value), text, ..BoxContent::default() })
}

/// The replica that owns a lock token, or `None` if no event in the log names its owner.
fn owner_of_token(view: &MapView<'_>, token: &str) -> Option<String> {
    let stage = view.stage;
    let by_lock = stage.locks.values().filter(|lock| lock.token.as_ref().is_some_and(|known| known.0 == token));
    let by_grant = stage.replicas.iter().filter(|(_, replica)| {
        replica.attempts.values().any(|attempt| attempt.token.as_ref().is_some_and(|own| own.0 == token))
    });
    let is_token = |param: &locks::event::Param| matches!(param, locks::event::Param::Text(text) if text == token);
    let by_wire = stage.wire.rows.iter().rev().filter(|row| row.params.iter().any(is_token));
    by_lock
        .filter_map(|lock| lock.owner.as_ref().map(|owner| owner.replica.clone()))
        .chain(by_grant.map(|(name, _)| name.clone()))
        .chain(by_wire.map(|row| row.replica.clone()))
        .next()
}

fn at_bank(view: &MapView<'_>) -> Option<BoxContent> {
    let slot = view.stage.slots.get(view.schedule)?;
    if !is_used(view.stage, Endpoint::Bank) {
        return None;
    }
    let accepted = view.stage.track.effects.iter().rev().filter(|effect| effect.answer == EffectAnswer::Accepted);
    let mut of_slot = accepted.filter(|effect| effect.slot == *slot);
    // Show the job's scheduled time only if the bank's box is wide enough.
    let wide = view.geometry.stores.iter().any(|(of, area)| *of == Endpoint::Bank && area.w >= WIDTH_WITH_SLOT);
    let at = if wide { format!("slot {}: ", words::clock(slot.fire_ms)) } else { String::new() };
    let Some(last) = of_slot.next() else {
        let text = format!("{at}none yet");
        return Some(BoxContent { text, ..BoxContent::default() });
    };
    let count = of_slot.count() + 1;
    let class = if count > 1 { "harm" } else { "" };
    let icon = (count > 1).then_some("oct");
    // A narrow screen has room for only one symbol. Prefer the warning about a duplicate to the replica's badge.
    let of = (count == 1 || !view.geometry.small).then(|| last.attempt.replica.clone());
    let text = match (view.geometry.small, count) {
        (true, _) => format!("{count} ×"),
        (false, 1) => format!("{at}1 effect"),
        (false, _) => format!("{at}{count} effects"),
    };
    Some(BoxContent { class, icon, of, text })
}

/// Format a duration compactly, in tenths of a second: `1.1s`.
fn tenths(us: u64) -> String {
    format!("{}.{}s", us / 1_000_000, us / 100_000 % 10)
}

/// The minimum width, in pixels, at which the bank's box also shows the job's scheduled time.
const WIDTH_WITH_SLOT: i32 = 200;

/// Render the boxes of the stores and replicas as SVG.
pub fn svg(view: &MapView<'_>) -> String {
    let mut out = String::new();
    for (endpoint, area) in &view.geometry.stores {
        let box_content = box_content(view, *endpoint);
        let mut name = endpoint.to_string();
        if endpoint.primary().is_some() {
            "replica".clone_into(&mut name);
        }
        store(view, *area, &name, &box_content, &mut out);
    }
    if view.geometry.has_replica_boxes {
        for (name, area) in &view.geometry.replicas {
            replica_box(view, name, *area, &mut out);
        }
    }
    out
}

/// Draws a store's box as a nested `svg` element, so that long text is clipped.
fn store(view: &MapView<'_>, area: Area, name: &str, box_content: &BoxContent, out: &mut String) {
    let Area { x, y, w, h } = area;
    let pad = if view.geometry.small { 3 } else { 8 };
    _ = write!(
        out,
        r#"<svg x="{x}" y="{y}" width="{w}" height="{h}" class="sto {}"><rect x=".5" y="1.5" width="{}" height="{}" class="sto-b"/><rect width="{w}" height="3" class="sto-t"/>"#,
        box_content.class,
        w - 1,
        h - 2
    );
    if box_content.class == "stopped" {
        _ = write!(out, r#"<rect x="1" y="3" width="{}" height="{}" fill="url(#fr)" opacity=".3"/>"#, w - 2, h - 4);
    }
    _ = write!(out, r#"<text x="{pad}" y="19" class="sto-n">{name}</text>"#);
    let mut at = pad;
    let base = h - 11;
    // On a narrow screen, omit the icon unless it warns of a violation.
    let icon = box_content.icon.filter(|_| !view.geometry.small || box_content.class == "harm");
    if let Some(icon) = icon {
        _ = write!(
            out,
            r##"<svg x="{at}" y="{}" width="12" height="12" viewBox="0 0 16 16" class="ic-in ic-2"><use href="#i-{icon}"/></svg>"##,
            base - 10
        );
        at += 16;
    }
    if let Some(of) = &box_content.of {
        badge(of, at, base - 11, out);
        at += 18;
    }
    _ = write!(out, r#"<text x="{at}" y="{base}" class="sto-d">{}</text></svg>"#, escaped(&box_content.text));
}

fn replica_box(view: &MapView<'_>, name: &str, area: Area, out: &mut String) {
    let Area { x, y, w, h } = area;
    let replica = view.stage.replicas.get(name);
    let process = replica.map(|replica| replica.process).unwrap_or_default();
    let (class, icon) = match process {
        Process::Stopped => ("stopped", Some("pause")),
        Process::Dead => ("dead", Some("kill")),
        _ => ("", None),
    };
    let state = replica.and_then(|replica| replica.attempts.get(view.schedule)).map(|attempt| attempt.state.name());
    let word = match process {
        Process::Stopped => "stopped",
        Process::Dead => "dead",
        Process::Starting => "Starting",
        Process::Running => state.unwrap_or("Scheduled"),
    };
    let top = (h - 14) / 2;
    _ = write!(
        out,
        r#"<svg x="{x}" y="{y}" width="{w}" height="{h}" class="sto port {class}"><rect x=".5" y=".5" width="{}" height="{}" rx="5" class="sto-b"/>"#,
        w - 1,
        h - 1
    );
    if class == "stopped" {
        _ = write!(
            out,
            r#"<rect x="1" y="1" width="{}" height="{}" rx="4" fill="url(#fr)" opacity=".3"/>"#,
            w - 2,
            h - 2
        );
    }
    let bare = w < 78;
    let at = match (bare, icon) {
        (true, Some(_)) => (w - 30) / 2,
        (true, None) => (w - 14) / 2,
        (false, _) => 6,
    };
    badge(name, at, top, out);
    if let Some(icon) = icon {
        _ = write!(
            out,
            r##"<svg x="{}" y="{}" width="12" height="12" viewBox="0 0 16 16" class="ic-in"><use href="#i-{icon}"/></svg>"##,
            at + 18,
            top + 1
        );
    }
    if !bare {
        let shift = if icon.is_some() { 36 } else { 20 };
        _ = write!(out, r#"<text x="{}" y="{}" class="sto-d">{word}</text>"#, at + shift, top + 11);
    }
    out.push_str("</svg>");
}
