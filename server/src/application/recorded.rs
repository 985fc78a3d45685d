//! The gallery's results and runs that are built into the program, and the format of a recorded run.

use std::io::{self, Write};
use std::path::{Path, PathBuf};
use std::sync::{Arc, LazyLock};

use app::lesson::pages::systems::Tested;
use flate2::Compression;
use flate2::read::GzDecoder;
use flate2::write::GzEncoder;
use include_dir::{Dir, include_dir};
use locks::application::Trial;
use locks::event::{Event, Kind};
use schedulers::gallery::{self, Gallery, excerpt};
use schedulers::manifest::{self, Manifest};

/// The source of each application, in a folder with its name.
pub static APPLICATIONS: Dir = include_dir!("$CARGO_MANIFEST_DIR/applications");
static RECORDED: Dir = include_dir!("$CARGO_MANIFEST_DIR/recorded");
const RESULTS: &str = "measured.json";
/// How much the runs of all applications may take together.
const MAX_BYTES: usize = 2_000_000;
/// More commands and lines of output than this never fit into a run's share.
const MAX_DETAILS: usize = 1000;

pub static TESTED: LazyLock<Vec<Tested>> = LazyLock::new(|| {
    let mut gallery = results().unwrap_or_default();
    let tested = |folder: &Dir| {
        let name = folder.path().to_str()?;
        let manifest = Manifest::parse(folder.get_file(folder.path().join(manifest::FILE))?.contents_utf8()?).ok()?;
        Some(Tested {
            name: name.to_owned(),
            profile: manifest.profile,
            results: gallery.remove(name).unwrap_or_default(),
            runs: Trial::every().filter(|trial| packed(name, *trial).is_some()).collect(),
        })
    };
    APPLICATIONS.dirs().filter_map(tested).collect()
});

fn results() -> serde_json::Result<Gallery> {
    serde_json::from_slice(RECORDED.get_file(RESULTS).map(|file| file.contents()).unwrap_or_default())
}

/// Where the run is that belongs to a result in the file `results`.
pub fn run_file(results: &Path, name: &str, trial: Trial) -> PathBuf {
    results.with_extension("runs").join(name).join(format!("{}.json.gz", trial.name()))
}

pub fn packed(name: &str, trial: Trial) -> Option<&'static [u8]> {
    Some(RECORDED.get_file(run_file(Path::new(RESULTS), name, trial))?.contents())
}

/// Compresses the longest excerpt of a run that fits its share of [`MAX_BYTES`]. `redact` gets its JSON first.
pub fn pack(events: &[Arc<Event>], redact: impl Fn(String) -> String) -> io::Result<Vec<u8>> {
    let share = MAX_BYTES / (APPLICATIONS.dirs().count() * Trial::ALL.len());
    let log: Vec<&Event> = events.iter().map(Arc::as_ref).collect();
    let mut details = MAX_DETAILS;
    loop {
        // The numbers follow from the order, and would compress badly.
        let kept: Vec<Event> =
            excerpt::cut(&log, details).into_iter().map(|event| Event { seq: 0, ..event.clone() }).collect();
        let mut encoder = GzEncoder::new(Vec::new(), Compression::best());
        encoder.write_all(redact(serde_json::to_string(&kept)?).as_bytes())?;
        let bytes = encoder.finish()?;
        if bytes.len() <= share || details == 0 {
            return Ok(bytes);
        }
        details = details * 2 / 3;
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
    use app::lesson::pages::systems;
    use schedulers::history::History;
    use schedulers::verdict::Verdict;

    use super::*;

    #[test]
    fn each_application_has_a_column_and_each_result_an_application() {
        assert_eq!(systems::grid(&TESTED, None).columns.len(), APPLICATIONS.dirs().count());
        assert!(results().unwrap().keys().all(|name| APPLICATIONS.contains(name)));
    }

    #[test]
    fn each_recorded_run_proves_its_result_and_all_fit_the_limit() {
        let mut total = 0;
        for Tested { name, results, runs, .. } in TESTED.iter() {
            for &trial in runs {
                let bytes = packed(name, trial).unwrap();
                total += bytes.len();
                let text = io::read_to_string(GzDecoder::new(bytes)).unwrap();
                assert!(!text.contains("/home/") && !text.contains("/root/"), "{name} under {trial:?} names a home");
                let judged = Verdict::of(&History::of(unpack(bytes).unwrap().iter().map(Arc::as_ref)).unwrap());
                if results.is_settled(trial) {
                    assert_eq!(judged.label(), results.faults[&trial].verdict.label(), "{name} under {trial:?}");
                }
            }
        }
        assert!(total <= MAX_BYTES, "{total} bytes");
    }

    #[test]
    #[ignore = "scripts/test --all"]
    fn no_recorded_result_is_missing_outdated_or_inconclusive() {
        let mut open = Vec::new();
        for tested in TESTED.iter() {
            let applicable = Trial::ALL.into_iter().filter(|trial| tested.not_applicable(*trial).is_none());
            let unsettled =
                applicable.filter(|trial| !tested.results.is_settled(*trial) || !tested.runs.contains(trial));
            open.extend(unsettled.map(|trial| format!("{}/{}", tested.name, trial.name())));
        }
        assert!(open.is_empty(), "run `aegis app gallery --update server/recorded/{RESULTS} --resume` for {open:?}");
    }
}
