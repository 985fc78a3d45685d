//! The applications that `aegis app example` writes: the gallery's, from `gallery/`, and the recipes, from
//! `examples`. Their libraries are downloaded on demand.

use std::fs;
use std::path::{Path, PathBuf};

use course::lesson::advice::recipe::RecipeVariant;
use engine::output;
use include_dir::{Dir, File};

use crate::application::recorded::{self, APPLICATIONS, LOOPS};
use crate::cli::toolchain::Toolchain;

pub(super) const DEFAULT: &str = "shell";

#[derive(Clone)]
pub(super) struct Example {
    pub name: String,
    /// Each path within the application's folder, with its content.
    pub files: Vec<(PathBuf, Vec<u8>)>,
    /// What a recipe's results are recorded with.
    pub digest: Option<String>,
}

pub(super) fn gallery() -> Vec<Example> {
    let example = |folder: &'static Dir<'static>| {
        let relative_path = |file: &File| file.path().strip_prefix(folder.path()).unwrap_or(file.path()).to_owned();
        let files = files_in(folder).into_iter().map(|file| (relative_path(file), file.contents().to_vec()));
        Example { name: folder.path().display().to_string(), files: files.collect(), digest: None }
    };
    APPLICATIONS.dirs().chain(LOOPS.dirs()).map(example).collect()
}

pub(super) fn recipes() -> Vec<Example> {
    let example = |variant: RecipeVariant| Example {
        name: variant.name(),
        files: variant.files().into_iter().map(|file| (file.path.into(), file.text.into())).collect(),
        digest: Some(recorded::digest(variant)),
    };
    RecipeVariant::all().map(example).collect()
}

pub(super) fn find(examples: &[Example], name: &str) -> Result<Example, String> {
    examples.iter().find(|example| example.name.eq_ignore_ascii_case(name)).cloned().ok_or_else(|| {
        let names: Vec<_> = examples.iter().map(|example| example.name.as_str()).collect();
        format!("no example is called {name:?}; choose from {}", names.join(", "))
    })
}

fn files_in(folder: &'static Dir<'static>) -> Vec<&'static File<'static>> {
    folder.files().chain(folder.dirs().flat_map(files_in)).collect()
}

impl Example {
    /// Writes the files, downloads the libraries and compiles the application. Replaces no file that differs.
    pub(super) fn install(&self, folder: &Path) -> Result<(), String> {
        let files: Vec<_> = self.files.iter().map(|(path, content)| (folder.join(path), content)).collect();
        if let Some((target, _)) =
            files.iter().find(|(target, content)| fs::read(target).is_ok_and(|existing| existing != **content))
        {
            return Err(format!("{} exists already; choose another folder", target.display()));
        }
        for (target, content) in files {
            let written =
                fs::create_dir_all(target.parent().unwrap_or(folder)).and_then(|()| fs::write(&target, content));
            written.map_err(|error| format!("{}: {error}; choose a writable folder", target.display()))?;
        }
        let is_used = |toolchain: &Toolchain| {
            self.files.iter().any(|(path, _)| path == Path::new(toolchain.project_file_and_command().0))
        };
        let Some(toolchain) = Toolchain::ALL.into_iter().find(is_used) else { return Ok(()) };
        let (_, command) = toolchain.project_file_and_command();
        output::error(format_args!("installing {}: {command}", self.name));
        toolchain.install(&self.name, &command.split(' ').collect::<Vec<_>>(), folder)
    }
}
