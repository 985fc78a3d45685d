//! Reads an application's `aegis.toml` from disk.

use std::path::Path;

use engine::text::is_unprintable;
use scenario::FileProblem;
use scheduler_rules::manifest::{self, CommandLine, Manifest, StoreCommands};
use testers::application::Application;

use crate::cli::command::read_text;
use crate::cli::lock_options;

/// The number of replicas, unless `--replicas` says otherwise.
pub const REPLICAS: u8 = 2;

/// `path` is the file, or the folder that contains it.
pub fn read(path: &Path, replicas: u8) -> Result<Application, String> {
    let file = if path.is_dir() { path.join(manifest::FILE) } else { path.to_owned() };
    let file_name = file.display().to_string();
    if !file.exists() {
        return Err(format!(
            "{file_name} does not exist; name your file, or write one with `aegis app example FOLDER`"
        ));
    }
    if file.extension().is_some_and(|extension| extension == "zip") {
        return Err(format!("{file_name} is an archive; unzip it, build the project, and name its folder"));
    }

    let text = read_text(&file, manifest::MAX_BYTES)?;
    let Manifest { profile, setup, enqueue, run, other_store, start_s, items } =
        Manifest::parse(&text).map_err(|problems| FileProblem::render_all(&problems, &file_name))?;
    let folder = Path::new(".").join(file.parent().unwrap_or(&file));
    let to_program =
        |words: &CommandLine| lock_options::program(words, &folder).map_err(|error| format!("{file_name}: {error}"));
    let run: Vec<_> = run.iter().map(to_program).collect::<Result<_, _>>()?;
    let name = name_of(&run[0].folder);
    let to_optional_program = |words: Option<CommandLine>| words.as_ref().map(to_program).transpose();
    let other_store = match other_store {
        Some(store) => {
            Some(StoreCommands { prepare: to_optional_program(store.prepare)?, run: to_program(&store.run)? })
        }
        None => None,
    };
    Ok(Application {
        name,
        profile,
        setup: to_optional_program(setup)?,
        enqueue: to_optional_program(enqueue)?,
        run,
        other_store,
        start_s,
        items,
        replicas: replicas.into(),
        jobs: None,
    })
}

/// An application is named after its folder.
fn name_of(folder: &Path) -> String {
    let name = folder.file_name().unwrap_or_default().to_string_lossy().to_lowercase();
    // Outside ASCII, more than letters must stay: an accent can be a character of its own.
    let is_separator = |c: char| c.is_ascii_punctuation() || c.is_whitespace() || is_unprintable(c);
    let words: Vec<&str> = name.split(is_separator).filter(|word| !word.is_empty()).collect();
    if words.is_empty() { "mine".to_owned() } else { words.join("-").chars().take(30).collect() }
}
