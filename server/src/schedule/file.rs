//! Edits the `[[schedule]]` tables of a file. Comments and all other content stay as they are.

use std::fs;
use std::path::{Path, PathBuf};

use locks::catalog::{self, Change, Schedule};
use locks::scenario::{MAX_BYTES, Problem};
use toml_edit::{ArrayOfTables, DocumentMut, Item, Table, TomlError};

use crate::command::read_text;

pub(crate) struct CatalogFile {
    path: PathBuf,
    text: String,
    pub(crate) schedules: Vec<Schedule>,
}

impl CatalogFile {
    pub(crate) fn open(path: &Path) -> Result<CatalogFile, String> {
        let text = read_text(path, MAX_BYTES)?;
        Ok(CatalogFile { path: path.to_owned(), schedules: parse(&text, path)?, text })
    }

    pub(super) fn open_or_empty(path: &Path) -> Result<CatalogFile, String> {
        match path.exists() {
            true => CatalogFile::open(path),
            false => Ok(CatalogFile { path: path.to_owned(), text: String::new(), schedules: Vec::new() }),
        }
    }

    /// Applies the changes and writes the file. Fails without writing if the result would be invalid.
    pub(super) fn save(&mut self, changes: &[Change]) -> Result<(), String> {
        let name = self.path.display();
        let schedules = catalog::apply(self.schedules.clone(), changes).map_err(|error| format!("{name}: {error}"))?;
        let mut text = with_schedules(&self.text, &schedules).map_err(|error| {
            format!("{name} can only be edited if it is strict TOML, with straight quotes: {error}")
        })?;
        if self.text.contains("\r\n") {
            text = text.replace("\r\n", "\n").replace('\n', "\r\n");
        }
        self.schedules = parse(&text, &self.path)
            .map_err(|error| format!("{name} was not changed, because it would become invalid:\n{error}"))?;
        replace(&self.path, &text).map_err(|error| format!("cannot write {name}: {error}"))
    }
}

fn parse(text: &str, path: &Path) -> Result<Vec<Schedule>, String> {
    catalog::parse(text).map_err(|problems| Problem::render_all(&problems, &path.display().to_string()))
}

fn with_schedules(text: &str, schedules: &[Schedule]) -> Result<String, TomlError> {
    let mut document: DocumentMut = text.parse()?;
    let old = take_schedules(&mut document);
    let name = |table: &Table| Some(table.get("name")?.as_str()?.to_ascii_lowercase());
    let mut tables = ArrayOfTables::new();
    for new in take_schedules(&mut catalog::to_toml(schedules).parse()?) {
        let mut table = old.iter().find(|old| name(old) == name(&new)).cloned().unwrap_or_default();
        table.retain(|key, _| new.contains_key(key));
        for (key, mut item) in new {
            // Preserve the old value's trailing comment.
            if let (Some(value), Some(old)) = (item.as_value_mut(), table.get(&key).and_then(Item::as_value)) {
                value.decor_mut().clone_from(old.decor());
            }
            table[key.as_str()] = item;
        }
        tables.push(table);
    }
    document.insert("schedule", Item::ArrayOfTables(tables));
    Ok(document.to_string())
}

fn take_schedules(document: &mut DocumentMut) -> ArrayOfTables {
    let key = document.iter().map(|(key, _)| key.to_owned()).find(|key| key.eq_ignore_ascii_case("schedule"));
    key.and_then(|key| document.remove(&key)?.into_array_of_tables().ok()).unwrap_or_default()
}

/// Writes a temporary file and renames it, so that a failed write leaves the old file whole.
fn replace(path: &Path, text: &str) -> std::io::Result<()> {
    let path = fs::canonicalize(path).unwrap_or_else(|_| path.to_owned());
    let temporary = path.with_extension(format!("{}.tmp", std::process::id()));
    fs::write(&temporary, text)?;
    if let Ok(old) = fs::metadata(&path) {
        fs::set_permissions(&temporary, old.permissions())?;
    }
    fs::rename(temporary, path)
}
