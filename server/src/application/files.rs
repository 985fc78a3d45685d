//! Names the files in which `aegis app test` records its runs. Each test of an application has a number, so that it
//! replaces no run to which an earlier report links.
//!
//! ```text
//! race--app.demo.json     began--app.demo.txt       the first test
//! race--app.demo.2.json   began--app.demo.2.txt     the second
//! ```
//!
//! In the folder that the lab serves, a random part follows the number, as in `race--app.demo.1.9f86d081884c7d65.json`.

use std::collections::BTreeMap;
use std::path::{Path, PathBuf};
use std::{fs, io};

use domain::application::Trial;
use testers::application::Application;

/// Stands in place of a fault in the name of the file that a test writes when it begins. Only its time matters.
const START_MARKER: &str = "began";

/// The files of one application in a folder.
pub struct RunFiles {
    /// What follows the fault in the name of the first test's files.
    ending: String,
    /// The newest file of each fault, with the number of its test.
    newest: BTreeMap<String, (u32, PathBuf)>,
}

impl RunFiles {
    /// A folder that cannot be read has no files.
    pub fn list(folder: &Path, application: &Application) -> RunFiles {
        // The name is part of an address, and must differ between applications.
        let ascii = |c: char| if c.is_ascii() { c.to_string() } else { format!("{:x}", u32::from(c)) };
        let ending = format!("--app.{}", String::from_iter(application.name.chars().map(ascii)));

        let mut newest: BTreeMap<String, (u32, PathBuf)> = BTreeMap::new();
        for file in fs::read_dir(folder).into_iter().flatten().flatten().map(|entry| entry.path()) {
            let Some((fault, number)) = fault_and_number(&file, &ending) else { continue };
            if newest.get(&fault).is_none_or(|(known, _)| *known < number) {
                newest.insert(fault, (number, file));
            }
        }
        RunFiles { ending, newest }
    }

    pub fn latest_run(&self, trial: Trial) -> Option<&Path> {
        self.newest.get(trial.name()).map(|(_, file)| file.as_path())
    }

    pub fn latest_start_marker(&self) -> Option<&Path> {
        self.newest.get(START_MARKER).map(|(_, file)| file.as_path())
    }

    /// The names for a new test.
    pub fn next_test(self) -> RunNames {
        match self.next_number() {
            1 => RunNames(self.ending),
            number => RunNames(format!("{}.{number}", self.ending)),
        }
    }

    /// Names that no visitor of the lab can guess. A run has the application's output, which can hold secrets.
    pub fn next_served_test(self) -> RunNames {
        RunNames(format!("{}.{}.{:016x}", self.ending, self.next_number(), rand::random::<u64>()))
    }

    fn next_number(&self) -> u32 {
        self.newest.values().map(|(number, _)| number.saturating_add(1)).max().unwrap_or(1)
    }
}

fn fault_and_number(file: &Path, ending: &str) -> Option<(String, u32)> {
    let (fault, rest) = file.file_stem()?.to_str()?.split_once(ending)?;
    let number = if rest.is_empty() { 1 } else { rest.strip_prefix('.')?.split('.').next()?.parse().ok()? };
    Some((fault.to_owned(), number))
}

/// The names of the files of one test.
pub struct RunNames(String);

impl RunNames {
    /// The name of a fault's run, without its extension.
    pub fn stem(&self, fault: &str) -> String {
        format!("{fault}{}", self.0)
    }

    pub fn write_start_marker(&self, folder: &Path) -> io::Result<()> {
        fs::create_dir_all(folder)?;
        let text = "A test of this application began when this file was written.\n";
        fs::write(folder.join(self.stem(START_MARKER) + ".txt"), text)
    }
}
