//! Edits the `[[schedule]]` tables of a file. Comments and all other content stay as they are.

use std::fs;
use std::path::{Path, PathBuf};

use domain::catalog::{self, Change, Schedule};
use scenario::cron::crontab::{HASH_KEY, Hashes};
use scenario::{FileProblem, MAX_BYTES, cron};
use toml_edit::{ArrayOfTables, DocumentMut, Item, Table};

use crate::cli::command::read_text;

pub(crate) struct CatalogFile {
    path: PathBuf,
    text: String,
    pub(crate) schedules: Vec<Schedule>,
    pub(super) hashes: Hashes,
}

impl CatalogFile {
    pub(crate) fn open(path: &Path) -> Result<CatalogFile, String> {
        let text = read_text(path, MAX_BYTES)?;
        Ok(CatalogFile { path: path.to_owned(), schedules: parse(&text, path)?, hashes: read_hashes(&text), text })
    }

    pub(super) fn open_or_empty(path: &Path) -> Result<CatalogFile, String> {
        match path.exists() {
            true => CatalogFile::open(path),
            false => Ok(CatalogFile {
                path: path.to_owned(),
                text: String::new(),
                schedules: Vec::new(),
                hashes: Hashes::new(),
            }),
        }
    }

    /// Applies the changes and writes the file. Fails without writing if the result would be invalid.
    pub(super) fn save(&mut self, changes: &[Change]) -> Result<(), String> {
        let name = self.path.display();
        let schedules = catalog::apply(self.schedules.clone(), changes).map_err(|error| format!("{name}: {error}"))?;
        let mut text = with_schedules(&self.text, &schedules, &self.hashes)
            .map_err(|why| format!("{name} cannot be edited, because {why}"))?;
        if self.text.contains("\r\n") {
            text = text.replace("\r\n", "\n").replace('\n', "\r\n");
        }
        self.schedules = parse(&text, &self.path)
            .map_err(|error| format!("{name} was not changed, because it would become invalid:\n{error}"))?;
        write_atomically(&self.path, &text).map_err(|error| format!("cannot write {name}: {error}"))
    }
}

fn parse(text: &str, path: &Path) -> Result<Vec<Schedule>, String> {
    cron::parse(text).map_err(|problems| {
        let name = path.display().to_string();
        let is_toml = path.extension().is_some_and(|extension| extension.eq_ignore_ascii_case("toml"));
        // The problems of another file would quote its values, which may be passwords.
        if is_toml || text.to_ascii_lowercase().contains("[schedule]") {
            FileProblem::render_all(&problems, &name)
        } else {
            format!("{name} is not a catalog; name a TOML file with `[[schedule]]` tables")
        }
    })
}

/// The value of `HASH_KEY` in each schedule's table, by the schedule's name. Empty if the text is not strictly TOML.
/// Such a file cannot be edited either.
fn read_hashes(text: &str) -> Hashes {
    let tables = text.parse::<DocumentMut>().ok().and_then(|mut document| take_schedules(&mut document).ok());
    let hash = |table: Table| Some((lowercase_value(&table, "name")?, lowercase_value(&table, HASH_KEY)?));
    tables.into_iter().flatten().filter_map(hash).collect()
}

fn with_schedules(text: &str, schedules: &[Schedule], hashes: &Hashes) -> Result<String, String> {
    let parse = |text: &str| {
        text.parse::<DocumentMut>().map_err(|error| {
            format!("it is not valid TOML. Remove curly quotes, no-break spaces and Markdown fences. {error}")
        })
    };
    let mut document = parse(text)?;
    let old_tables = take_schedules(&mut document)?;
    let name = |table: &Table| lowercase_value(table, "name");
    let mut tables = ArrayOfTables::new();
    for mut new_table in take_schedules(&mut parse(&cron::to_toml(schedules))?)? {
        if let Some(hash) = name(&new_table).and_then(|name| hashes.get(&name)) {
            new_table[HASH_KEY] = toml_edit::value(hash.as_str());
        }
        let table =
            old_tables.iter().find(|old_table| name(old_table) == name(&new_table)).cloned().unwrap_or_default();
        tables.push(with_values(table, new_table));
    }
    // Keep a comment at the top of the file, even if the schedule below it is deleted.
    let deleted_first_table = old_tables.get(0).filter(|first| tables.iter().all(|table| name(table) != name(first)));
    let comment_above_deleted = deleted_first_table.and_then(|table| table.decor().prefix()?.as_str());
    let header = comment_above_deleted.filter(|comment| text.starts_with(comment));
    document.insert("schedule", Item::ArrayOfTables(tables));
    Ok(format!("{}{document}", header.unwrap_or_default()))
}

/// Replaces the entries of `table` with those of `new`. Keys that are in both keep their original capitalization and
/// comments.
fn with_values(mut table: Table, new: Table) -> Table {
    table.retain(|key, _| find_key(&new, key).is_some());
    for (key, mut item) in new {
        let key = find_key(&table, &key).unwrap_or_else(|| key.to_string());
        if let (Some(value), Some(old)) = (item.as_value_mut(), table.get(&key).and_then(Item::as_value)) {
            value.decor_mut().clone_from(old.decor());
        }
        table[key.as_str()] = item;
    }
    table
}

/// Looks up `key` in `table`, ignoring case, and returns the table's spelling of it.
fn find_key(table: &Table, key: &str) -> Option<String> {
    table.iter().map(|(other, _)| other).find(|other| other.eq_ignore_ascii_case(key)).map(str::to_owned)
}

/// The text that `key` has in `table`, in lower case.
fn lowercase_value(table: &Table, key: &str) -> Option<String> {
    Some(table.get(&find_key(table, key)?)?.as_str()?.to_ascii_lowercase())
}

fn take_schedules(document: &mut DocumentMut) -> Result<ArrayOfTables, String> {
    let has_comments = document.to_string().contains('#');
    match find_key(document, "schedule").and_then(|key| document.remove(&key)) {
        Some(Item::Value(_)) if has_comments => {
            Err("its comments would be lost. Write each schedule as a `[[schedule]]` table".to_owned())
        }
        Some(Item::Table(table)) => Ok([table].into_iter().collect()),
        item => Ok(item.and_then(|item| item.into_array_of_tables().ok()).unwrap_or_default()),
    }
}

/// Writes a temporary file and renames it, so that a failed write leaves the old file whole.
fn write_atomically(path: &Path, text: &str) -> std::io::Result<()> {
    let path = fs::canonicalize(path).unwrap_or_else(|_| path.to_owned());
    let temporary = path.with_extension(format!("{}.tmp", std::process::id()));
    fs::write(&temporary, text)?;
    if let Ok(old) = fs::metadata(&path) {
        fs::set_permissions(&temporary, old.permissions())?;
    }
    fs::rename(temporary, path)
}
