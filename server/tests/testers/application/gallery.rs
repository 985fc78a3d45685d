//! `aegis app gallery`, and the page that shows what it has recorded.

use std::fs;
use std::path::Path;

use domain::application::Trial;
use scheduler_rules::gallery::{Gallery, GalleryResults, RecordedVerdict};
use scheduler_rules::verdict::{AppVerdict, FindingKind};

use super::{TestFolder, assert_says};
use crate::common;
use crate::common::learner::Learner;
use crate::common::served::{Served, serve};

#[test]
#[ignore = "scripts/test --all"]
fn resuming_measures_only_what_is_outdated_or_inconclusive() {
    let folder = TestFolder(common::data_dir());
    let runs = folder.0.path().join("results.runs/shell");
    fs::create_dir_all(&runs).unwrap();
    let run = |trial: Trial| runs.join(format!("{}.json.gz", trial.name()));
    Trial::ALL.into_iter().for_each(|trial| fs::write(run(trial), "").unwrap());
    let settled = RecordedVerdict::new(&AppVerdict::default(), "2020-01-01".to_owned());
    let mut results =
        GalleryResults { faults: Trial::ALL.map(|trial| (trial, settled.clone())).into(), ..GalleryResults::default() };
    results.faults.insert(Trial::Healthy, RecordedVerdict { rules: 1, ..settled.clone() });
    results
        .faults
        .insert(Trial::SlowStart, RecordedVerdict { verdict: AppVerdict::inconclusive("Busy."), ..settled.clone() });
    folder.write("results.json", &serde_json::json!({ "shell": results }).to_string());

    let mut resume = folder.command("app gallery shell --update results.json --resume");
    resume.env("XDG_CACHE_HOME", folder.0.path().join("cache"));
    assert_says(&common::output_with_status(&mut resume, 0), &["shell, healthy: paid once"]);
    let gallery: Gallery = serde_json::from_str(&folder.read("results.json")).unwrap();
    for trial in Trial::ALL {
        let was_open = matches!(trial, Trial::Healthy | Trial::SlowStart);
        assert_eq!(gallery["shell"].faults[&trial].verdict.has(FindingKind::Once), was_open, "{trial:?}");
        assert_eq!(fs::read(run(trial)).unwrap().is_empty(), !was_open, "{trial:?}");
    }
    assert_says(&common::output_with_status(&mut resume, 0), &["all results are up to date"]);
}

#[test]
#[ignore = "scripts/test --all"]
fn resuming_skips_a_recipe_only_if_its_files_are_the_measured_ones() {
    let folder = TestFolder(common::data_dir());
    let recorded: Gallery = serde_json::from_str(include_str!("../../../../gallery/recorded/recipes.json")).unwrap();
    let runs = folder.0.path().join("results.runs/redis-claim-go");
    fs::create_dir_all(&runs).unwrap();
    Trial::ALL.into_iter().for_each(|trial| fs::write(runs.join(format!("{}.json.gz", trial.name())), "").unwrap());
    let mut resume = folder.command("app recipes redis-claim-go --update results.json --resume");
    // Nothing can be installed into a file, so a new measurement ends as soon as it begins.
    resume.env("XDG_CACHE_HOME", folder.0.path().join("results.json"));
    for (measured, status, says) in [("redis-claim-go", 0, "up to date"), ("redis-claim-node", 3, "writable folder")] {
        folder.write("results.json", &serde_json::json!({ "redis-claim-go": recorded[measured] }).to_string());
        assert_says(&common::output_with_status(&mut resume, status), &[says]);
    }
}

#[test]
fn manual_has_the_recorded_outcomes() {
    let gallery: Gallery = serde_json::from_str(include_str!("../../../../gallery/recorded/measured.json")).unwrap();
    let faults = ["kill-in-job", "kill-after-effect", "pause"];
    let head = format!("| name | `{}` |", faults.join("` | `"));
    let (_, table) = include_str!("../../../../docs/reference/gallery.md").split_once(&head).unwrap();
    // The loops that the guide shows are recorded under one fault only, and are no schedulers.
    for (name, results) in gallery.iter().filter(|(_, results)| results.faults.len() > 1) {
        let outcomes = faults.map(|fault| {
            let recorded = results.get(Trial::every().find(|trial| trial.name() == fault).unwrap()).unwrap();
            recorded.verdict.outcome.as_ref().unwrap().outcome.to_string()
        });
        let row = table.lines().find(|row| row.contains(&format!("`{name}`"))).expect(name);
        assert!(row.ends_with(&format!("| {} |", outcomes.join(" | "))), "{name} has {outcomes:?}, not {row}");
    }
}

#[test]
fn a_file_with_other_content_is_left_alone() {
    let folder = TestFolder(common::data_dir());
    let other = r#"{"scripts": {"start": "node app.js"}}"#;
    folder.write("package.json", other);
    assert_says(&folder.run(2, "app gallery shell --update package.json"), &["has no results of the gallery"]);
    assert_eq!(folder.read("package.json"), other);
}

#[test]
fn a_cell_opens_its_run_if_that_is_recorded() {
    let data = common::data_dir();
    let lab = Served::spawn(&mut serve(data.path(), 0), data);
    let learner = Learner::new(&lab);
    let runs = Path::new(env!("CARGO_MANIFEST_DIR")).join("../gallery/recorded/measured.runs");
    for cell in ["shell/kill-in-job", "quartz/kill-in-job", "quartz/store-emptied"] {
        let is_recorded = runs.join(format!("{cell}.json.gz")).exists();
        assert_eq!(learner.page(&format!("/systems?cell={cell}")).contains("Watch the run"), is_recorded, "{cell}");
        let link = lab.get(&format!("/systems/{cell}"));
        assert_eq!(link.status, if is_recorded { 303 } else { 404 }, "{cell}");
        if let Some(run) = link.header("location") {
            assert_says(&learner.page(run), &[&format!("/systems?cell={cell}"), " crashes<"]);
        }
    }
}
