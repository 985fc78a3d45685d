//! What the lab's first view offers: five strategies and four faults. Each button plays one of the lesson's scenarios.

pub use film::LESSON_STRATEGIES as STRATEGIES;
use locks::action::Action;
use scenario::Scenario;

use crate::lesson::stages;

pub struct LabFault {
    /// The name of the fault's scenario.
    pub stage: &'static str,
    pub icon: &'static str,
    pub title: &'static str,
    pub detail: &'static str,
}

pub const FAULTS: [LabFault; 4] = [
    LabFault { stage: "pause-at-effect", icon: "snow", title: "Pause the holder", detail: "until its lease is over" },
    LabFault { stage: "race-before", icon: "power", title: "Crash before paying", detail: "in the middle of the job" },
    LabFault { stage: "race-after", icon: "power", title: "Crash after paying", detail: "before it can release" },
    LabFault { stage: "lost-reply", icon: "cut", title: "Lose the reply", detail: "when A asks for the lock" },
];

/// The scenario of one tick on two replicas. Returns `None` if the view does not offer this combination: the faults
/// strike a lock's holder, so they need a lock.
pub fn tick(strategy: &str, fault: Option<&str>) -> Option<Scenario> {
    let (strategy, _) = STRATEGIES.iter().find(|(name, _)| *name == strategy)?;
    let stage = match (*strategy, fault) {
        ("none", None) => "both",
        ("none", Some(_)) => return None,
        (_, None) => "meet",
        (_, Some(fault)) => FAULTS.iter().find(|known| known.stage == fault)?.stage,
    };
    let mut scenario = stages::find(&format!("{stage}@{strategy}"))?;
    scenario.setup.replicas = vec!["A".to_owned(), "B".to_owned()];
    // The lesson holds back messages to one Redis. Here it is whichever stores keep the lock.
    let stores = scenario.setup.info(&scenario.setup.strategy)?.uses;
    for step in &mut scenario.steps {
        if let Action::Hold { links, .. } | Action::LetGo { links, .. } = &mut step.action {
            links.endpoint = stores.to_vec();
        }
    }
    Some(scenario)
}
