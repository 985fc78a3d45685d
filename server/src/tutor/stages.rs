//! Looks up the lesson's scenario files, which are called stages. The lesson runs a stage by opening a live session
//! with the file's set-up, and then executing the file's steps.
//!
//! A stage name may override the strategy and the guard of the file: `pause-at-effect@redlock+unique-slot`. A name with
//! `@` but no `+` runs without a guard.

use scenario::{Problem, Scenario};

/// Returns the lesson scenario with this name, or `None` if the file, strategy or guard does not exist.
pub fn find(name: &str) -> Option<Scenario> {
    let (file, overrides) = match name.split_once('@') {
        Some((file, overrides)) => (file, Some(overrides)),
        None => (name, None),
    };
    let mut scenario = read(file)?.ok()?;
    if let Some(overrides) = overrides {
        let (strategy, guard) = overrides.split_once('+').unwrap_or((overrides, "none"));
        scenario.setup.strategy = strategy.into();
        scenario.setup.guard = match guard {
            "none" => Vec::new(),
            guard => vec![guard.parse().ok()?],
        };
    }
    locks::strategy::find(&scenario.setup.strategy).ok()?;
    Some(scenario)
}

fn read(name: &str) -> Option<Result<Scenario, Vec<Problem>>> {
    course::lesson::stage(name).map(Scenario::parse)
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeSet;

    use app::lesson::pages::Lesson;
    use course::lesson::STEPS;
    use locks::setup::Setup;

    use super::*;

    fn names() -> impl Iterator<Item = &'static str> {
        STEPS.iter().flat_map(|step| step.stages).map(|(name, _)| *name)
    }

    #[test]
    fn every_stage_is_valid_and_fits_a_live_session() {
        for name in names() {
            let scenario =
                read(name).unwrap().unwrap_or_else(|problems| panic!("{}", Problem::render_all(&problems, name)));
            assert_eq!(scenario.name, name);
            assert!(scenario.setup.replicas.len() <= Setup::MAX_LIVE_REPLICAS, "{name}");
        }
    }

    #[test]
    fn the_text_opens_existing_stages_and_uses_all_of_them() {
        let lesson = Lesson::get().unwrap();
        let opened: BTreeSet<&str> = lesson
            .steps
            .values()
            .flat_map(|text| &text.page.scenes)
            .flat_map(|scene| &scene.runs)
            .map(|run| run.stage.as_str())
            .collect();
        for name in &opened {
            assert!(find(name).is_some(), "there is no stage {name}");
        }
        let files: BTreeSet<&str> = opened.iter().map(|name| name.split('@').next().unwrap()).collect();
        assert_eq!(files, names().collect());
        assert_eq!(files.len(), names().count(), "two stages have the same name");
    }

    #[test]
    fn a_stage_name_can_override_strategy_and_guard() {
        let plain = find("alone").unwrap();
        let other = find("alone@pg-lease/no-owner-check+unique-slot").unwrap();
        assert_eq!(other.setup.strategy.to_string(), "pg-lease/no-owner-check");
        assert_eq!(other.setup.guard, [locks::guard::Guard::UniqueSlot]);
        assert_eq!((plain.steps, plain.setup.replicas), (other.steps, other.setup.replicas));
        assert!(find("one-replica@no-such-lock").is_none() && find("no-such-file").is_none());
    }
}
