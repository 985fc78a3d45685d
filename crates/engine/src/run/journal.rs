//! Writes the log of a live session to disk, so that a server crash loses at most a tenth of a second.
//!
//! Each log segment has its own file, which is deleted once the run is stored in the database. Any file that exists at
//! start-up therefore belongs to an interrupted run. [`read_interrupted`] recovers those runs.

use std::fs;
use std::io::{self, Write};
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::time::Duration;

use domain::event::{EndReason, Event};
use serde::{Deserialize, Serialize};
use tokio::time::sleep;
use tokio_util::task::AbortOnDropHandle;

use super::log::{Log, RunId, end_copy};

/// How often new events are written to the file.
const FLUSH_INTERVAL: Duration = Duration::from_millis(100);

/// The first line of the file. All other lines are events.
#[derive(Debug, Serialize, Deserialize)]
struct JournalHeader {
    owner: String,
}

/// Writes one log to its file in the background. Dropping it stops the writing and keeps the file.
pub struct Journal {
    path: PathBuf,
    task: AbortOnDropHandle<()>,
}

impl Journal {
    /// Creates the run's journal file and starts writing `log` to it. Creates `folder` if needed.
    pub fn start(folder: &Path, id: &RunId, owner: &str, log: Arc<Log>) -> io::Result<Journal> {
        fs::create_dir_all(folder)?;
        let path = folder.join(format!("{id}.jsonl"));
        let mut file = fs::File::create(&path)?;
        let mut header = serde_json::to_vec(&JournalHeader { owner: owner.to_owned() })?;
        header.push(b'\n');
        file.write_all(&header)?;
        Ok(Journal { path, task: AbortOnDropHandle::new(tokio::spawn(append(file, log))) })
    }

    /// Deletes the file. Call this when the run is stored in the database.
    pub fn discard(self) {
        self.task.abort();
        if let Err(error) = fs::remove_file(&self.path) {
            tracing::warn!(path = %self.path.display(), %error, "cannot delete a saved run's temporary log file");
        }
    }
}

/// Appends new events to the file until the log has ended.
async fn append(mut file: fs::File, log: Arc<Log>) {
    let mut last_written_seq = 0;
    loop {
        let has_ended = log.is_ended();
        let events = log.after(last_written_seq);
        if let Some(last) = events.last() {
            last_written_seq = last.seq;
            match tokio::task::spawn_blocking(move || file.write_all(&to_json_lines(&events)?).map(|()| file)).await {
                Ok(Ok(returned)) => file = returned,
                Ok(Err(error)) => return tracing::error!(%error, "a run's log cannot be written to disk"),
                Err(_) => return,
            }
        }
        if has_ended {
            return;
        }
        sleep(FLUSH_INTERVAL).await;
    }
}

/// Serializes events as JSON Lines.
pub fn to_json_lines(events: &[Arc<Event>]) -> io::Result<Vec<u8>> {
    let mut text = Vec::new();
    for event in events {
        serde_json::to_writer(&mut text, event)?;
        text.push(b'\n');
    }
    Ok(text)
}

/// A run that was not stored before the server ended.
pub struct InterruptedRun {
    /// The learner whose run it was.
    pub owner: String,
    /// The log. Its last event is `ended`.
    pub events: Vec<Arc<Event>>,
    path: PathBuf,
    /// Whether `events` has every complete line of the file.
    is_fully_parsed: bool,
}

impl InterruptedRun {
    /// Deletes the file, or renames it if a part could not be read. Call this when the run is stored in the database.
    pub fn discard(self) {
        let discarded =
            if self.is_fully_parsed { fs::remove_file(&self.path) } else { rename_as_unreadable(&self.path) };
        if let Err(error) = discarded {
            tracing::warn!(path = %self.path.display(), %error, "cannot delete a saved run's temporary log file");
        }
    }
}

/// Reads all interrupted runs of a folder. A file that cannot be read is renamed to `*.unreadable`, not deleted.
pub fn read_interrupted(folder: &Path) -> io::Result<Vec<InterruptedRun>> {
    let mut found = Vec::new();
    let entries = match fs::read_dir(folder) {
        Err(error) if error.kind() == io::ErrorKind::NotFound => return Ok(found),
        entries => entries?,
    };
    for entry in entries {
        let path = entry?.path();
        if path.extension().is_none_or(|extension| extension != "jsonl") {
            continue;
        }
        match parse_and_end(&fs::read(&path)?, &path) {
            Some(run) => found.push(run),
            None => rename_as_unreadable(&path)?,
        }
    }
    Ok(found)
}

fn rename_as_unreadable(path: &Path) -> io::Result<()> {
    tracing::warn!(path = %path.display(), "cannot read the whole run in this file; renaming it to *.unreadable");
    fs::rename(path, path.with_extension("unreadable"))
}

/// Parses a journal file up to its first damaged line, and appends an `ended` event if there is none.
fn parse_and_end(text: &[u8], path: &Path) -> Option<InterruptedRun> {
    let mut lines = text.split_inclusive(|byte| *byte == b'\n').filter(|line| line.ends_with(b"\n"));
    let header: JournalHeader = serde_json::from_slice(lines.next()?).ok()?;
    let mut events: Vec<Arc<Event>> = Vec::new();
    for line in lines.clone() {
        match serde_json::from_slice::<Event>(line) {
            Ok(event) if event.seq == events.len() as u64 + 1 => events.push(Arc::new(event)),
            _ => break,
        }
    }
    let is_fully_parsed = events.len() == lines.count();
    end_copy(&mut events, EndReason::Interrupted);
    (!events.is_empty()).then(|| InterruptedRun { owner: header.owner, events, path: path.to_owned(), is_fully_parsed })
}

#[cfg(test)]
mod tests {
    use domain::event::Kind;

    use super::*;
    use crate::run::log::Recorder;

    #[tokio::test]
    async fn events_survive_a_crash_and_the_run_is_ended_as_interrupted() {
        let folder = tempfile::tempdir().unwrap();
        let recorder = Recorder::default();
        (0..10).for_each(|_| assert!(recorder.note(Kind::Ready).is_some()));
        let journal = Journal::start(folder.path(), &"f".repeat(32), "learner", recorder.log()).unwrap();
        let path = journal.path.clone();
        let whole = to_json_lines(&recorder.log().after(0)).unwrap();
        let written = async {
            while fs::metadata(&path).unwrap().len() < whole.len() as u64 {
                sleep(Duration::from_millis(5)).await;
            }
        };
        tokio::time::timeout(Duration::from_secs(60), written).await.unwrap();
        drop(journal);
        let mut cut = fs::read(&path).unwrap();
        cut.extend_from_slice(br#"{"seq":11,"at_us":"#);
        fs::write(&path, cut).unwrap();

        let mut found = read_interrupted(folder.path()).unwrap();
        let run = found.pop().unwrap();
        assert_eq!((run.owner.as_str(), run.events.len()), ("learner", 11));
        assert_eq!(run.events[10].kind, Kind::Ended { why: EndReason::Interrupted });
        run.discard();
        assert_eq!(fs::read_dir(folder.path()).unwrap().count(), 0);
    }

    #[test]
    fn an_unreadable_file_is_renamed() {
        let folder = tempfile::tempdir().unwrap();
        fs::write(folder.path().join("x.jsonl"), "nonsense\n").unwrap();
        assert!(read_interrupted(folder.path()).unwrap().is_empty());
        assert!(folder.path().join("x.unreadable").exists());
    }
}
