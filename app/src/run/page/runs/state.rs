//! The list of runs in the browser, and the requests that change it.

use leptos::html;
use leptos::prelude::*;
use leptos::task::spawn_local;
use serde::Deserialize;
use web_sys::HtmlInputElement;

use crate::run::data::RunLine;
use crate::run::page::short_id;
use crate::ui::client;
use crate::ui::client::http::{self, RequestBody};

#[derive(Clone, Copy, Default)]
pub(super) struct RunList {
    pub runs: RwSignal<Vec<RunLine>>,
    pub filter: RwSignal<String>,
    /// A message that reports the result of the user's last action.
    pub status: RwSignal<Option<String>>,
    pub status_line: NodeRef<html::P>,
}

#[derive(Deserialize)]
struct ImportedRun {
    run: String,
}

impl RunList {
    pub fn new(runs: Vec<RunLine>) -> RunList {
        RunList { runs: RwSignal::new(runs), ..RunList::default() }
    }

    pub fn report(self, text: String) {
        self.status.set(Some(text));
    }

    /// Imports the file that the user chose, and opens the imported run.
    pub fn import(self, input: HtmlInputElement) {
        let Some(file) = input.files().and_then(|files| files.get(0)) else { return };
        let name = file.name();
        self.report(format!("Importing {name} …"));
        spawn_local(async move {
            match http::json("POST", "/api/runs/import", RequestBody::File(&file)).await {
                Ok(ImportedRun { run }) => {
                    self.report(format!("{name} was imported."));
                    _ = window().location().assign(&format!("/runs/{run}"));
                }
                Err(error) => self.report(format!("{name} was not imported. {}: {}", error.title, error.detail)),
            }
            // Allow the same file to be chosen again.
            input.set_value("");
        });
    }

    pub fn delete(self, id: String) {
        spawn_local(async move {
            let deleted = http::send("DELETE", &format!("/api/runs/{id}"), RequestBody::Empty).await;
            // Refetch the list even if the request failed: another tab may already have deleted the run.
            match http::json("GET", "/api/runs", RequestBody::Empty).await {
                Ok(runs) => self.runs.set(runs),
                Err(_) if deleted.is_ok() => self.runs.write().retain(|run| run.id != id),
                Err(_) => {}
            }
            let is_listed = self.runs.read_untracked().iter().any(|run| run.id == id);
            let name = short_id(&id);
            match deleted {
                Err(error) if is_listed => {
                    self.report(format!("Run {name} was not deleted. {}: {}", error.title, error.detail));
                }
                _ => {
                    self.report(format!("Run {name} was deleted."));
                    // Move the focus, because the Delete button is removed along with its row.
                    self.status_line.get_untracked().inspect(|line| client::focus_without_scrolling(line));
                }
            }
        });
    }
}
