//! The gallery's applications, which `aegis app example` writes. Their files are in `server/applications`, and their
//! libraries are downloaded on demand.

use std::fs;
use std::path::Path;

use engine::output;
use include_dir::{Dir, File, include_dir};

use crate::cli::language::Language;

static FILES: Dir = include_dir!("$CARGO_MANIFEST_DIR/applications");

pub(super) const DEFAULT: &str = "shell";

#[derive(Clone, Copy)]
pub(super) struct Example(&'static Dir<'static>);

pub(super) fn all() -> impl Iterator<Item = Example> {
    FILES.dirs().map(Example)
}

pub(super) fn find(name: &str) -> Result<Example, String> {
    all().find(|example| example.name().eq_ignore_ascii_case(name)).ok_or_else(|| {
        let names: Vec<_> = all().map(Example::name).collect();
        format!("no example is called {name:?}; choose from {}", names.join(", "))
    })
}

fn files_in(folder: &'static Dir<'static>) -> Vec<&'static File<'static>> {
    folder.files().chain(folder.dirs().flat_map(files_in)).collect()
}

impl Example {
    pub(super) fn name(self) -> &'static str {
        self.0.path().to_str().unwrap_or_default()
    }

    /// Writes the files, downloads the libraries and compiles the application. Replaces no file that differs.
    pub(super) fn install(self, folder: &Path) -> Result<(), String> {
        let place = |file: &File| folder.join(file.path().strip_prefix(self.0.path()).unwrap_or(file.path()));
        let files = files_in(self.0);
        let differs = |file: &&&File| fs::read(place(file)).is_ok_and(|found| found != file.contents());
        if let Some(file) = files.iter().find(differs) {
            return Err(format!("{} exists already; choose another folder", place(file).display()));
        }
        for file in files {
            let place = place(file);
            let written =
                fs::create_dir_all(place.parent().unwrap_or(folder)).and_then(|()| fs::write(&place, file.contents()));
            written.map_err(|error| format!("{}: {error}; choose a writable folder", place.display()))?;
        }
        let is_used = |language: &Language| self.0.contains(self.0.path().join(language.project().0));
        let Some(language) = Language::ALL.into_iter().find(is_used) else { return Ok(()) };
        let (_, command) = language.project();
        output::error(format_args!("installing {}: {command}", self.name()));
        language.install(self.name(), &command.split(' ').collect::<Vec<_>>(), folder)
    }
}

#[cfg(test)]
mod tests {
    use locks::application::Trial;
    use schedulers::gallery::Gallery;
    use schedulers::manifest::{FILE, Manifest};
    use schedulers::verdict::Verdict;

    use super::*;

    #[test]
    fn each_example_has_a_recorded_result_for_each_fault_that_applies() {
        let gallery: Gallery = serde_json::from_slice(FILES.get_file("measured.json").unwrap().contents()).unwrap();
        assert_eq!(gallery.len(), all().count());
        for name in all().map(Example::name) {
            let text = FILES.get_file(format!("{name}/{FILE}")).unwrap().contents_utf8().unwrap();
            let profile = Manifest::parse(text).unwrap().profile;
            let applicable = Trial::ALL.iter().filter(|trial| Verdict::not_applicable(**trial, &profile, 2).is_none());
            assert!(gallery[name].verdicts.keys().eq(applicable), "{name}");
        }
    }
}
