//! The choices that start the lab again: locks, the bank's checks and incidents.

use domain::capability::{MissingCapabilities, MissingCapability};
use domain::guard::Guard;
use domain::incident::Incident;
use domain::setup::{Gated, Setup, SetupChange};
use domain::strategy;
use film::lock_title;
use serde::Serialize;
use serde_json::{Value, json};

use super::{DIVIDER, MenuItem, MenuItemKind, entry, stores_title, submenu};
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
    pub fn with(change: impl FnOnce(&mut SetupChange)) -> Start {
        let mut set = SetupChange::default();
        change(&mut set);
        Start::Set(set)
    }

    pub fn lock(name: &str) -> Start {
        Start::with(|set| set.strategy = Some(name.into()))
    }

    /// The request of a lab with so many replicas. An incident keeps a fleet only if the request says so.
    pub fn body(&self, replicas: usize) -> Value {
        match self {
            Start::Incident(incident) if replicas > 2 => json!({ "incident": incident, "replicas": replicas }),
            _ => json!(self),
        }
    }

    /// Why the server will refuse this choice.
    pub fn lack(&self, setup: &Setup, lacks: &MissingCapabilities) -> Option<MissingCapability> {
        if let Start::Incident(incident) = self {
            return lacks.of_incident(setup, *incident);
        }
        let mut changed = setup.clone();
        self.preview(&mut changed);
        lacks.of_setup(&changed)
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

fn choice(label: &str, how: &str, start: Start) -> MenuItem {
    entry(label, how, MenuItemKind::Start(Box::new(start)))
}

pub(super) fn all_locks(setup: &Setup) -> Vec<MenuItem> {
    let first = strategy::FIRST_VIEW.map(|name| choice(&lock_title(&name.into()), "", Start::lock(name)));
    first.into_iter().chain([DIVIDER, submenu("More locks", more_locks(setup))]).collect()
}

pub(super) fn more_locks(setup: &Setup) -> Vec<MenuItem> {
    let title = |info: &strategy::StrategyInfo| lock_title(&info.name.into());
    let others = strategy::ALL.iter().filter(|info| !strategy::FIRST_VIEW.contains(&info.name));
    let mut list: Vec<MenuItem> =
        others.map(|info| choice(&title(info), &stores_title(info.uses), Start::lock(info.name))).collect();
    if let Some(info) = strategy::info(&setup.strategy.strategy).filter(|info| !info.variants.is_empty()) {
        let variants = info.variants.iter().map(|variant| {
            let label = format!("`{}`{}", variant.name, if variant.broken { " (broken on purpose)" } else { "" });
            choice(&label, variant.text, Start::lock(&format!("{}/{}", info.name, variant.name)))
        });
        list.extend([DIVIDER, submenu(&format!("Variants of {}", title(info)), variants)]);
    }
    if !setup.own_locks.is_empty() {
        let own =
            setup.own_locks.iter().map(|(name, lock)| choice(name, &lock.title, Start::lock(&format!("own/{name}"))));
        list.push(submenu("Your own locks", own));
    }
    list
}

pub(super) fn sizes() -> Vec<MenuItem> {
    SIZES.map(|size| choice(&format!("{size} replicas"), "", Start::Replicas(size))).into()
}

pub(super) fn checks() -> Vec<MenuItem> {
    let check = |guards: &[Guard], how| {
        choice(&words::checks(guards), how, Start::with(|set| set.guard = Some(guards.to_vec())))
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
        true => choice(incident.title_among(&replicas), "", Start::Incident(incident)),
        false => entry(incident.title_among(&replicas), "not with this lock", MenuItemKind::Unavailable),
    };
    Incident::ALL.map(offer).into()
}
