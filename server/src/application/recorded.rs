//! The results and runs of the gallery and the recipes that are built into the program, and the format of a recorded run.

use std::collections::HashMap;
use std::io::{self, Write};
use std::path::{Path, PathBuf};
use std::sync::{Arc, LazyLock};

use app::lesson::pages::guide::{comparison, nights};
use app::lesson::pages::systems::RecordedApp;
use course::lesson::advice::recipe::RecipeVariant;
use domain::application::Trial;
use domain::event::{Event, Kind};
use flate2::Compression;
use flate2::read::GzDecoder;
use flate2::write::GzEncoder;
use include_dir::{Dir, include_dir};
use scheduler_rules::gallery::{self, Gallery, excerpt};
use scheduler_rules::manifest::{self, Manifest};
use sha2::{Digest, Sha256};

/// The source of each application, in a folder with its name.
pub static APPLICATIONS: Dir = include_dir!("$CARGO_MANIFEST_DIR/../gallery/schedulers");
/// The ordinary loops that the guide compares with `claim-per-row`. Only the fault that it shows is measured.
pub static LOOPS: Dir = include_dir!("$CARGO_MANIFEST_DIR/../gallery/loops");
static RECORDED: Dir = include_dir!("$CARGO_MANIFEST_DIR/../gallery/recorded");
/// More commands and lines of output than this never fit into the bytes that a recorded run may take.
const MAX_DETAIL_EVENTS: usize = 1000;

/// The recorded runs by their paths. `Dir::get_file` would compare the path with that of every file.
static PACKED_RUNS: LazyLock<HashMap<&Path, &[u8]>> = LazyLock::new(|| {
    let files = RECORDED.dirs().flat_map(Dir::dirs).flat_map(Dir::files);
    files.map(|file| (file.path(), file.contents())).collect()
});

pub static GALLERY_APPS: LazyLock<Vec<RecordedApp>> = LazyLock::new(|| apps_in(&APPLICATIONS));
static LOOP_APPS: LazyLock<Vec<RecordedApp>> = LazyLock::new(|| apps_in(&LOOPS));

fn apps_in(folders: &Dir) -> Vec<RecordedApp> {
    ExampleSet::Gallery.recorded_apps(folders.dirs().filter_map(|folder| {
        let manifest = folder.get_file(folder.path().join(manifest::FILE))?.contents_utf8()?;
        Some((folder.path().to_str()?.to_owned(), Manifest::parse(manifest).ok()?))
    }))
}

static RECIPES: LazyLock<Vec<RecordedApp>> = LazyLock::new(|| {
    ExampleSet::Recipes.recorded_apps(RecipeVariant::all().filter(|variant| variant.is_measured()).filter_map(
        |variant| {
            let manifest = variant.files().into_iter().find(|file| file.path == manifest::FILE)?;
            Some((variant.name(), Manifest::parse(&manifest.text).ok()?))
        },
    ))
});

/// The applications whose results share a file.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum ExampleSet {
    Gallery,
    Recipes,
}

impl ExampleSet {
    fn file(self) -> &'static Path {
        Path::new(match self {
            ExampleSet::Gallery => "measured.json",
            ExampleSet::Recipes => "recipes.json",
        })
    }

    /// How many bytes the run of a fault may take, or `None` if only its result is kept. All runs must fit into 3 MB,
    /// so a recipe keeps those of the finale's nights, and those in which its store loses data.
    pub fn max_run_bytes(self, trial: Trial) -> Option<usize> {
        let loses_data = trial.loses_data();
        match self {
            ExampleSet::Gallery => Some(12_000),
            ExampleSet::Recipes => (nights::is_night(trial) || loses_data).then_some(7_000),
        }
    }

    fn results(self) -> serde_json::Result<Gallery> {
        serde_json::from_slice(RECORDED.get_file(self.file()).map(|file| file.contents()).unwrap_or_default())
    }

    fn recorded_apps(self, applications: impl Iterator<Item = (String, Manifest)>) -> Vec<RecordedApp> {
        let mut gallery = self.results().unwrap_or_default();
        let recorded_app = |(name, manifest): (String, Manifest)| RecordedApp {
            profile: manifest.profile,
            results: gallery.remove(&name).unwrap_or_default(),
            runs: Trial::every().filter(|trial| packed_run(&name, *trial).is_some()).collect(),
            name,
        };
        applications.map(recorded_app).collect()
    }
}

/// An application of the gallery, or a recipe that is measured.
pub fn find(name: &str) -> Option<&'static RecordedApp> {
    all().find(|tested| tested.name == name)
}

fn all() -> impl Iterator<Item = &'static RecordedApp> {
    GALLERY_APPS.iter().chain(LOOP_APPS.iter()).chain(RECIPES.iter())
}

/// The faults whose results are recorded for this application.
pub fn faults_of(name: &str) -> Vec<Trial> {
    let applies = |trial: &Trial| find(name).is_none_or(|tested| tested.not_applicable(*trial).is_none());
    if LOOPS.contains(name) { vec![comparison::FAULT] } else { Trial::ALL.into_iter().filter(applies).collect() }
}

/// The SHA-256 of the paths and texts of a recipe's files.
pub fn digest(variant: RecipeVariant) -> String {
    let parts: Vec<String> = variant.files().into_iter().flat_map(|file| [file.path, file.text]).collect();
    hex::encode(Sha256::digest(parts.join("\0")))
}

/// Where the run is that belongs to a result in the file `results`.
pub fn run_file(results: &Path, name: &str, trial: Trial) -> PathBuf {
    results.with_extension("runs").join(name).join(format!("{}.json.gz", trial.name()))
}

pub fn packed_run(name: &str, trial: Trial) -> Option<&'static [u8]> {
    let file = |set: ExampleSet| PACKED_RUNS.get(run_file(set.file(), name, trial).as_path()).copied();
    file(ExampleSet::Gallery).or_else(|| file(ExampleSet::Recipes))
}

/// Compresses the longest excerpt of a run that fits into `max_bytes` bytes. `redact` gets its JSON first.
pub fn pack(events: &[Arc<Event>], max_bytes: usize, redact: impl Fn(String) -> String) -> io::Result<Vec<u8>> {
    let log: Vec<&Event> = events.iter().map(Arc::as_ref).collect();
    let mut max_details = MAX_DETAIL_EVENTS;
    loop {
        // The numbers follow from the order, and would compress badly.
        let kept: Vec<Event> =
            excerpt::cut(&log, max_details).into_iter().map(|event| Event { seq: 0, ..event.clone() }).collect();
        let mut encoder = GzEncoder::new(Vec::new(), Compression::best());
        encoder.write_all(redact(serde_json::to_string(&kept)?).as_bytes())?;
        let bytes = encoder.finish()?;
        if bytes.len() <= max_bytes || max_details == 0 {
            return Ok(bytes);
        }
        max_details = max_details * 2 / 3;
    }
}

pub fn unpack(bytes: &[u8]) -> io::Result<Vec<Arc<Event>>> {
    let mut events: Vec<Event> = serde_json::from_str(&io::read_to_string(GzDecoder::new(bytes))?)?;
    if let Some(Event { kind: Kind::Began { tag, .. }, .. }) = events.first_mut() {
        *tag = Some(gallery::TAG.to_owned());
    }
    Ok(events.into_iter().zip(1..).map(|(event, seq)| Arc::new(Event { seq, ..event })).collect())
}

#[cfg(test)]
mod tests {
    use app::application::gallery::{GalleryGrid, GalleryResult};
    use app::lesson::pages::systems;
    use app::run::data::RunPage;
    use app::run::presentation::{Conclusion, InitialFrame, OutcomeLine};
    use app::ui::outcome::Chip;
    use domain::outcome::TickOutcome;
    use scheduler_rules::history::History;
    use scheduler_rules::verdict::{AppVerdict, FindingKind};

    use super::*;

    /// How much the runs of all applications may take together.
    const MAX_BYTES: usize = 3_000_000;

    #[test]
    fn in_step_7_the_plain_job_fails_even_when_healthy_and_the_finales_job_passes() {
        use app::lesson::pages::{app_tests, minutes};
        use scheduler_rules::requirement::Standing;

        let [plain, fixed] = app_tests::EXAMPLES.map(|[name, ..]| find(name).unwrap());
        assert_eq!([plain, fixed].map(|app| app_tests::conclusion(app).standing), [Standing::Failed, Standing::Passed]);
        assert!(!plain.results.faults[&Trial::Healthy].verdict.is_good());

        let words = course::lesson::minutes::words(&app_tests::html(find));
        assert!(words <= minutes::APP_TEST_WORDS, "{words}");
    }

    #[test]
    fn a_tick_that_was_paid_is_not_shown_as_never_paid() {
        let grid = systems::grid(&GALLERY_APPS, None);
        for (name, chip) in [
            ("spring-shedlock/kill-after-effect", Chip::NextSkipped),
            ("spring-shedlock/long-job", Chip::Tick(TickOutcome::Overlap)),
            ("celery-redbeat/all-down", Chip::Gap),
            ("celery-redbeat/kill-in-job", Chip::Tick(TickOutcome::Never)),
            ("spring-shedlock/kill-in-job", Chip::Tick(TickOutcome::Never)),
            ("spring-shedlock/all-down", Chip::Tick(TickOutcome::Never)),
        ] {
            assert_eq!(chip_of_cell(&grid, name), Some(chip), "{name}");
        }
    }

    fn chip_of_cell(grid: &GalleryGrid, name: &str) -> Option<Chip> {
        let (row, column) = grid.position(name).unwrap();
        let GalleryResult::Current(result) = &grid.columns[column].cells[row].finding else { return None };
        result.chip.or(Some(Chip::Tick(result.outcome.as_ref()?.outcome)))
    }

    #[test]
    fn each_application_has_a_column_and_each_result_an_application() {
        assert_eq!(systems::grid(&GALLERY_APPS, None).columns.len(), APPLICATIONS.dirs().count());
        assert!(ExampleSet::Gallery.results().unwrap().keys().all(|name| find(name).is_some()));
        assert!(ExampleSet::Recipes.results().unwrap().keys().all(|name| find(name).is_some()));
    }

    #[test]
    fn each_recorded_run_proves_its_result_and_all_fit_the_limit() {
        let mut total = 0;
        let mut invented = Vec::new();
        for RecordedApp { name, results, runs, profile } in all() {
            for &trial in runs {
                let bytes = packed_run(name, trial).unwrap();
                total += bytes.len();
                let text = io::read_to_string(GzDecoder::new(bytes)).unwrap();
                assert!(!text.contains("/home/") && !text.contains("/root/"), "{name} under {trial:?} names a home");
                let judged = AppVerdict::of(&History::of(unpack(bytes).unwrap().iter().map(Arc::as_ref)).unwrap());
                if results.has_current_result(trial, profile) {
                    let whole = &results.faults[&trial].verdict;
                    assert_eq!(judged.label(), whole.label(), "{name} under {trial:?}");
                    let causes = judged.causes.iter().filter(|cause| !whole.causes.contains(cause));
                    invented.extend(causes.map(|cause| format!("{name} under {trial:?}: {cause:?}")));
                }
            }
        }
        assert!(invented.is_empty(), "only the excerpt of the run shows these causes: {invented:#?}");
        assert!(total <= MAX_BYTES, "{total} bytes");
    }

    #[test]
    fn each_run_opens_on_the_outcome_of_its_cell_which_is_good_only_if_it_passes() {
        let grid = systems::grid(&GALLERY_APPS, None);
        for RecordedApp { name, results, runs, .. } in GALLERY_APPS.iter() {
            for &trial in runs {
                let verdict = results.get(trial).unwrap().verdict;
                let outcome = verdict.outcome.as_ref().map(|summary| summary.outcome);
                assert_eq!(
                    outcome.is_some_and(|outcome| outcome.is_good()),
                    verdict.is_good(),
                    "{name} under {trial:?}"
                );
                let log: Vec<Event> =
                    unpack(packed_run(name, trial).unwrap()).unwrap().into_iter().map(Arc::unwrap_or_clone).collect();
                let initial_frame: InitialFrame =
                    serde_json::from_str(&RunPage::new(String::new(), &log, false, false).initial_frame).unwrap();
                let OutcomeLine { result, sentence } = initial_frame.outcome_line.unwrap();
                let opened = match result {
                    Conclusion::Paid(summary) => Some(Chip::Tick(summary.outcome)),
                    Conclusion::Recorded(chip) => Some(chip),
                    _ => None,
                };
                assert_eq!(opened, chip_of_cell(&grid, &format!("{name}/{}", trial.name())), "{name} under {trial:?}");

                let blames_pause = sentence.is_some_and(|sentence| sentence.contains("was paused"));
                assert!(!(blames_pause && trial == Trial::KillInJob), "{name} crashed, and was not just paused");
            }
        }
    }

    #[test]
    fn each_run_that_illustrates_a_cause_shows_the_harm_that_is_described() {
        let described = [
            ("spring-scheduled/healthy", FindingKind::Twice),
            ("spring-shedlock/slow-start", FindingKind::Twice),
            ("bullmq/slow-start", FindingKind::Twice),
            ("quartz/pause", FindingKind::Twice),
            ("bullmq/kill-after-effect", FindingKind::Twice),
            ("quartz/all-down", FindingKind::Late),
            ("quartz/failover", FindingKind::Twice),
            ("bullmq/long-job", FindingKind::Overlap),
            ("spring-shedlock/all-down", FindingKind::Skipped),
            ("spring-shedlock/bank-error", FindingKind::Lost),
            ("db-scheduler/long-job", FindingKind::Skipped),
            ("shell/kill-in-job", FindingKind::Lost),
            ("bullmq/store-emptied", FindingKind::Stopped),
            ("spring-shedlock/kill-in-job", FindingKind::Skipped),
            ("shell/pause", FindingKind::Late),
            ("quartz/all-down", FindingKind::Late),
            ("bullmq/kill-in-job", FindingKind::Late),
            ("quartz/long-job", FindingKind::Late),
        ];
        let causes = include_str!("../../../app/src/diagnose/causes.md");
        let links: Vec<&str> = causes.split("(/systems/").skip(1).filter_map(|rest| rest.split(')').next()).collect();
        assert_eq!(links, described.map(|(link, _)| link));
        for (link, harm) in described {
            let (name, fault) = link.split_once('/').unwrap();
            let trial = Trial::every().find(|trial| trial.name() == fault).unwrap();
            let verdict = &find(name).unwrap().results.faults[&trial].verdict;
            assert!(verdict.has(harm), "/diagnose expects {harm:?} of {link}, which has: {}", verdict.label());
        }
    }

    #[test]
    fn no_recorded_result_is_missing_outdated_or_inconclusive() {
        for (set, command, all) in [
            (ExampleSet::Gallery, "gallery", &*GALLERY_APPS),
            (ExampleSet::Gallery, "gallery", &*LOOP_APPS),
            (ExampleSet::Recipes, "recipes", &*RECIPES),
        ] {
            let mut open = Vec::new();
            for tested in all {
                let lacks_run = |trial: Trial| set.max_run_bytes(trial).is_some() && !tested.runs.contains(&trial);
                let unsettled = faults_of(&tested.name)
                    .into_iter()
                    .filter(|trial| !tested.results.has_current_result(*trial, &tested.profile) || lacks_run(*trial));
                open.extend(unsettled.map(|trial| format!("{}/{}", tested.name, trial.name())));
            }
            let file = set.file().display();
            assert!(
                open.is_empty(),
                "run `aegis app {command} --update gallery/recorded/{file} --resume` for {open:?}"
            );
        }
    }

    #[test]
    fn no_recipe_has_changed_since_its_measurement() {
        let has_changed =
            |variant: &RecipeVariant| find(&variant.name()).unwrap().results.digest != Some(digest(*variant));
        let changed: Vec<_> = RecipeVariant::all()
            .filter(|variant| variant.is_measured())
            .filter(has_changed)
            .map(RecipeVariant::name)
            .collect();
        assert!(
            changed.is_empty(),
            "run `aegis app recipes --update gallery/recorded/recipes.json --resume` for {changed:?}"
        );
    }
}
