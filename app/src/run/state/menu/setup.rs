//! The choices that start the lab again: locks, the bank's checks and incidents.

use domain::capability::{MissingCapabilities, MissingCapability};
use domain::guard::Guard;
use domain::incident::Incident;
use domain::setup::{Gated, Setup, SetupChange};
use domain::strategy;
use film::lock_title;
use serde::Serialize;
use serde_json::{Value, json};

use super::{DIVIDER, MenuItem, MenuItemKind, menu_item, stores_title, submenu};
use crate::ui::words;

/// The numbers of replicas that take one click.
pub const SIZES: [usize; 4] = [2, 5, 12, Setup::MAX_LIVE_REPLICAS];

/// The body of `POST /api/lab/start`. Everything else stays as the learner chose it.
#[derive(Clone, Debug, PartialEq, Serialize)]
#[serde(rename_all = "snake_case")]
pub enum Start {
    Set(SetupChange),
    Replicas(usize),
    Ticks(Ticks),
    Incident(Incident),
}

#[derive(Clone, Copy, Debug, PartialEq, Serialize)]
#[serde(rename_all = "snake_case")]
pub enum Ticks {
    ByHand,
    OnTimers,
}

impl Start {
    /// Returns a start with the settings that `change` sets.
    pub fn with(change: impl FnOnce(&mut SetupChange)) -> Start {
        let mut setup_change = SetupChange::default();
        change(&mut setup_change);
        Start::Set(setup_change)
    }

    pub fn lock(name: &str) -> Start {
        Start::with(|setup_change| setup_change.strategy = Some(name.into()))
    }

    /// The request of a lab with so many replicas. An incident keeps a fleet only if the request says so.
    pub fn body(&self, replicas: usize) -> Value {
        match self {
            Start::Incident(incident) if replicas > 2 => json!({ "incident": incident, "replicas": replicas }),
            _ => json!(self),
        }
    }

    /// Why the server will refuse this choice.
    pub fn missing_capability(&self, setup: &Setup, missing: &MissingCapabilities) -> Option<MissingCapability> {
        if let Start::Incident(incident) = self {
            return missing.needed_by_incident(setup, *incident);
        }
        let mut changed = setup.clone();
        self.preview(&mut changed);
        missing.needed_by_setup(&changed)
    }

    /// Changes a set-up as the server will, so that the controls can show a choice at once.
    pub fn preview(&self, setup: &mut Setup) {
        match self {
            Start::Set(change) => setup.apply(change),
            Start::Replicas(count) => setup.replicas = setup.replicas_resized(*count),
            Start::Ticks(Ticks::OnTimers) => setup.gated = Gated::No,
            Start::Ticks(Ticks::ByHand) | Start::Incident(_) => setup.gated = Gated::Yes(Vec::new()),
        }
    }
}

fn start_item(label: &str, note: &str, start: Start) -> MenuItem {
    menu_item(label, note, MenuItemKind::Start(Box::new(start)))
}

pub(super) fn all_locks(setup: &Setup) -> Vec<MenuItem> {
    let first = strategy::SHOWN_BY_DEFAULT.map(|name| start_item(&lock_title(&name.into()), "", Start::lock(name)));
    first.into_iter().chain([DIVIDER, submenu("More locks", more_locks(setup))]).collect()
}

pub(super) fn more_locks(setup: &Setup) -> Vec<MenuItem> {
    let title = |info: &strategy::StrategyInfo| lock_title(&info.name.into());
    let others = strategy::ALL.iter().filter(|info| !strategy::SHOWN_BY_DEFAULT.contains(&info.name));
    let mut items: Vec<MenuItem> =
        others.map(|info| start_item(&title(info), &stores_title(info.uses), Start::lock(info.name))).collect();
    if let Some(info) = strategy::info(&setup.strategy.strategy).filter(|info| !info.variants.is_empty()) {
        let variants = info.variants.iter().map(|variant| {
            let label = format!("`{}`{}", variant.name, if variant.broken { " (broken on purpose)" } else { "" });
            start_item(&label, variant.text, Start::lock(&format!("{}/{}", info.name, variant.name)))
        });
        items.extend([DIVIDER, submenu(&format!("Variants of {}", title(info)), variants)]);
    }
    if !setup.own_locks.is_empty() {
        let own_locks = setup
            .own_locks
            .iter()
            .map(|(name, lock)| start_item(name, &lock.title, Start::lock(&format!("own/{name}"))));
        items.push(submenu("Your own locks", own_locks));
    }
    items
}

pub(super) fn sizes() -> Vec<MenuItem> {
    SIZES.map(|size| start_item(&format!("{size} replicas"), "", Start::Replicas(size))).into()
}

pub(super) fn checks() -> Vec<MenuItem> {
    let check = |guards: &[Guard], note| {
        start_item(&words::checks(guards), note, Start::with(|setup_change| setup_change.guard = Some(guards.to_vec())))
    };
    vec![
        check(&[], "takes every payment"),
        check(&[Guard::UniqueSlot], "one payment per tick"),
        check(&[Guard::MaxSeen], "refuses older ones"),
        check(&[Guard::CurrentEpoch], "asks the store"),
    ]
}

pub(super) fn incidents(setup: &Setup, replicas: usize) -> Vec<MenuItem> {
    let replicas = setup.replicas_resized(replicas);
    let offer = |incident: Incident| match setup.allows(incident) {
        true => start_item(incident.title_among(&replicas), "", Start::Incident(incident)),
        false => menu_item(incident.title_among(&replicas), "not with this lock", MenuItemKind::Unavailable),
    };
    Incident::ALL.map(offer).into()
}
